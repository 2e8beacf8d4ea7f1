#include "feature.h"

#include <string.h>

#include "../support/drivers.h"
#include "base/digest.h"
#include "clients/mail_features.h"
#include "fail.h"
#include "judges/judge.h"
#include "mupdate/mupdate.h"
#include "objects/objects.h"
#include "web/web.h"

#define SETTLE_MS 60000
#define DONE_MS 60000

/* One row for each feature. The order does not affect their random streams. */
static const struct sim_feature *const table[] = {
	&feature_copy,        &feature_idle,
	&feature_quota,       &feature_sieve,
	&feature_upgrade,     &feature_dav,
	&feature_invitations, &feature_jmap,
	&feature_mupdate,     &feature_objects,
	&feature_stale,       &feature_served,
	&feature_wipe,        NULL,
};

static struct row {
	bool forced;
	bool chosen;
	struct random_seeded stream;
} rows[ARRAY_LEN(table)];

static bool has_begun;

static struct row *row_named(struct slice name)
{
	for (size_t i = 0; table[i]; i++)
		if (slice_eq(name, slice_str(table[i]->name)))
			return &rows[i];
	return NULL;
}

bool features_force(const char *name)
{
	struct row *row = row_named(slice_str(name));

	if (row)
		row->forced = true;
	return row != NULL;
}

bool features_start_old(void)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->starts_old)
			return true;
	return false;
}

bool features_have_frontends(void)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->has_frontends)
			return true;
	return false;
}

bool features_choose(uint64_t seed, struct slice script)
{
	for (size_t i = 0; table[i]; i++) {
		struct random_seeded *stream = &rows[i].stream;
		bool drawn;

		random_seeded_init(stream,
				   seed ^ xxh3(slice_str(table[i]->name)));
		drawn = random_range(&stream->random, 0, 99) <
			table[i]->percent;
		rows[i].chosen = rows[i].forced || (drawn && script.len == 0 &&
						    seed > FEATURES_PLAIN);
	}
	while (script.len > 0) {
		struct slice line = slice_cut(&script, '\n');
		struct row *row;

		if (!slice_has_prefix(line, slice_str(FEATURES_WITH)))
			continue;
		row = row_named(slice_from(line, strlen(FEATURES_WITH)));
		if (!row)
			return false;
		row->chosen = true;
	}
	/* No shape of an old release has frontends. */
	for (size_t i = 0; table[i] && features_start_old(); i++)
		rows[i].chosen &= !table[i]->has_frontends;
	return true;
}

void features_write(struct buf *script)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen)
			buf_printf(script, FEATURES_WITH "%s\n",
				   table[i]->name);
}

void features_tune(uint64_t seed, struct buf *tune)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->tune)
			table[i]->tune(seed, tune);
}

void features_tune_storm(uint64_t seed, struct buf *tune)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->tune_storm)
			table[i]->tune_storm(seed, tune);
}

void features_configure(struct world *world)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->configure)
			table[i]->configure(world, &rows[i].stream.random);
}

void features_prepare(struct world *world)
{
	for (size_t i = 0; table[i]; i++) {
		if (!rows[i].chosen || !table[i]->prepare)
			continue;
		world_settle(world, SETTLE_MS);
		table[i]->prepare(world);
	}
}

void features_begin(struct world *world, uint32_t ms)
{
	has_begun = true;
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->begin)
			table[i]->begin(world, ms);
}

void features_step(struct world *world)
{
	if (!has_begun)
		return;
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->step)
			table[i]->step(world);
}

void features_stop(struct world *world)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->stop)
			table[i]->stop(world);
}

static bool is_done(struct world *world, void *arg)
{
	return table[*(size_t *)arg]->is_done(world);
}

void features_await(struct world *world)
{
	for (size_t i = 0; table[i]; i++) {
		if (!rows[i].chosen || !table[i]->is_done)
			continue;
		if (world_await(world, DONE_MS, is_done, &i))
			continue;
		judge_tell(world);
		fail("%s: an operation does not end", table[i]->name);
	}
}

void features_heal(struct world *world)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->heal)
			table[i]->heal(world);
}

void features_judge(struct world *world)
{
	for (size_t i = 0; table[i]; i++)
		if (rows[i].chosen && table[i]->judge)
			table[i]->judge(world);
}
