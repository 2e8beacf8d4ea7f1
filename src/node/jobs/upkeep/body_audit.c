/*
 * The audit of a node's bodies (body_audit.h). This file watches the store, and
 * gives each group (group_audit.h) its work.
 *
 *   LOAD -> SURVEY -> idle
 *   news, or every PROBE_MS: PROBE -> SURVEY -> CHECKPOINT -> idle
 *
 * SURVEY runs if a file has changed, and CHECKPOINT if a body is damaged: the
 * index must still know that after a crash. A step that fails is repeated after
 * the next probe.
 *
 * A disk may accept a new copy and fail to read that too. After read errors the
 * node therefore stays unverified until PROBE has read some of the new copies.
 */
#include "node/jobs/upkeep/body_audit.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/core/body_volume.h"
#include "node/core/node.h"
#include "node/jobs/upkeep/audit_file.h"
#include "node/jobs/upkeep/group_audit.h"
#include "node/jobs/upkeep/read_check.h"
#include "raft/replica/replica_report.h"
#include "raft/replica/replica_witness.h"
#include "store/bodies/body_damage.h"
#include "store/bodies/index_rebuild.h"

#define TICK_MS 250
#define PROBE_MS 5000

/* Sets the tokens of this file apart from those of the planner. */
#define OWN_TOKEN (1ull << 63)

struct body_audit {
	struct node *node;
	struct timer timer;
	struct list groups; /* struct group_audit, of retired replicas too */
	struct audit_turn turn;
	struct read_check *reads;
	bool stopped;
	bool busy; /* one of the steps is under way */
	bool loaded;
	bool suspicious; /* of all groups, until the steps have ended */
	bool survey_due;
	bool checkpoint_due;
	bool reads_unproven;
	bool reads_fail;
	uint64_t probe_at_ms;

	/* A worker's during LOAD and PROBE. */
	struct audit_file file;
	bool saves;
	bool files_changed;
	struct body_damage damage;
	struct body_sample sample; /* bodies that had read errors */
	bool sample_repaired;      /* before this probe began */
	bool sample_fails;

	struct task task;
	struct body_survey survey;
	struct body_checkpoint checkpoint;
};

static void advance(struct body_audit *audit);

static struct executor *home_of(const struct body_audit *audit)
{
	return io_loop_executor(audit->node->main);
}

/* ---- the groups ---- */

static struct group_audit *audit_of(struct body_audit *audit,
				    struct node_group *group)
{
	if (!group->audit) {
		group->audit = group_audit_new(group, &audit->turn);
		list_append(&audit->groups, &group->audit->link);
	}
	return group->audit;
}

static struct group_audit *audit_at(struct body_audit *audit, unsigned place)
{
	return audit_of(audit, node_group(audit->node, place));
}

static bool store_is_suspect(const struct body_audit *audit)
{
	struct body_stats stats;

	if (MUTANT("damage_unrecorded"))
		return false;
	body_store_get_stats(audit->node->bodies, &stats);
	return audit->suspicious || stats.parked ||
	       body_damage_is_pending(audit->node->bodies);
}

/* One of two voters reads its bodies (replica_report.h). */
static void check_for_replica(struct body_audit *audit,
			      struct group_audit *group)
{
	uint64_t due = replica_read_check_due(group->replica);

	if (due &&
	    read_check_ask(audit->reads, group->group, due | OWN_TOKEN) &&
	    !store_is_suspect(audit) && !group_audit_suspects(group))
		replica_read_check_done(group->replica, due);
}

static void advance_groups(struct body_audit *audit)
{
	bool suspect = body_census_is_pending(audit->node->bodies) ||
		       store_is_suspect(audit) || audit->reads_unproven;

	for (unsigned i = 1; i < audit->node->group_count; i++) {
		struct group_audit *group = audit_at(audit, i);

		if (!index_is_absent(audit->node->bodies))
			group_audit_advance(group);
		replica_set_unverified(group->replica,
				       suspect || group_audit_suspects(group));
		check_for_replica(audit, group);
	}
}

static void turn_ended(struct audit_turn *turn)
{
	advance(container_of(turn, struct body_audit, turn));
}

static void reads_ended(void *arg, struct node_group *group, bool lacks)
{
	if (lacks)
		group_audit_add_all(audit_of(arg, group));
	advance(arg);
}

static void fetch_failed(void *arg, const struct courier_fetch *fetch,
			 bool scrub)
{
	struct body_audit *audit = arg;
	struct node_group *group = node_group_find(audit->node, fetch->group);

	if (!group)
		return;
	if (scrub || fetch->err == ERR_MISSING_BODY)
		group_audit_add(audit_of(audit, group), &fetch->hash,
				AUDIT_NOT_FOUND);
	else if (fetch->err == ERR_UNAVAILABLE)
		group_audit_add(audit_of(audit, group), &fetch->hash,
				AUDIT_UNREACHABLE);
}

/* ---- the steps ---- */

static void steps_end(struct body_audit *audit)
{
	audit->busy = false;
	audit->suspicious = audit->survey_due;
	advance(audit);
}

static void checkpoint_done(struct body_checkpoint *checkpoint)
{
	struct body_audit *audit = checkpoint->owner;

	audit->checkpoint_due = checkpoint->err != ERR_NONE;
	steps_end(audit);
}

static void checkpoint_if_due(struct body_audit *audit)
{
	if (!audit->checkpoint_due || audit->stopped) {
		steps_end(audit);
		return;
	}
	audit->checkpoint = (struct body_checkpoint){ .home = home_of(audit),
						      .owner = audit };
	body_store_checkpoint(audit->node->bodies, &audit->checkpoint,
			      checkpoint_done);
}

static void survey_done(struct body_survey *survey)
{
	struct body_audit *audit = survey->owner;

	audit->survey_due = survey->err != ERR_NONE;
	if (audit->files_changed) /* a file may also have come back */
		repair_wake(audit->node->repair);
	checkpoint_if_due(audit);
}

static void survey_if_due(struct body_audit *audit)
{
	if (!audit->survey_due || audit->stopped) {
		checkpoint_if_due(audit);
		return;
	}
	audit->survey = (struct body_survey){
		.home = home_of(audit),
		.owner = audit,
		.sample = !audit->survey.owner, /* the first since the start */
	};
	body_survey(audit->node->bodies, &audit->survey, survey_done);
}

static bool is_repaired(struct body_audit *audit)
{
	for (unsigned i = 1; i < audit->node->group_count; i++)
		if (group_audit_suspects(audit_at(audit, i)) ||
		    replica_has_damage(audit_at(audit, i)->replica))
			return false;
	return !store_is_suspect(audit);
}

static void sample_prepare(struct body_audit *audit)
{
	const struct body_sample *news = &audit->damage.unreadable;
	struct body_sample *sample = &audit->sample;

	if (!audit->reads_unproven)
		sample->count = 0;
	for (unsigned i = 0; i < news->count && sample->count < BODY_SAMPLE_MAX;
	     i++)
		sample->hashes[sample->count++] = news->hashes[i];
	audit->reads_unproven = sample->count > 0;
	audit->sample_repaired = news->count == 0 && is_repaired(audit);
}

static bool sample_fails(const struct body_audit *audit)
{
	for (unsigned i = 0; i < audit->sample.count; i++)
		if (body_read_fails(audit->node->bodies,
				    &audit->sample.hashes[i]))
			return true;
	return false;
}

static void probe_done(struct task *task)
{
	struct body_audit *audit = container_of(task, struct body_audit, task);
	const struct body_damage *damage = &audit->damage;

	for (unsigned i = 1; i < audit->node->group_count; i++) {
		struct group_audit *group = audit_at(audit, i);

		if (damage->widespread)
			group_audit_add_all(group);
		for (unsigned n = 0; n < damage->count; n++)
			group_audit_add(group, &damage->suspects[n],
					AUDIT_DAMAGED);
	}
	audit->reads_fail = audit->sample_fails;
	if (audit->sample_repaired && !audit->sample_fails)
		audit->reads_unproven = false;
	audit->survey_due |= audit->files_changed;
	audit->checkpoint_due |= damage->widespread || damage->count > 0;
	survey_if_due(audit);
}

/* A suspect may have been fetched since, or its read error has passed. */
static void probe_run(struct task *task)
{
	struct body_audit *audit = container_of(task, struct body_audit, task);
	struct body_store *store = audit->node->bodies;
	struct body_damage *damage = &audit->damage;
	unsigned kept = 0;

	for (unsigned i = 0; i < damage->count; i++)
		if (body_check(store, &damage->suspects[i]) != ERR_NONE)
			damage->suspects[kept++] = damage->suspects[i];
	damage->count = kept;
	audit->sample_fails = sample_fails(audit);
	audit->files_changed = body_damage_probe(store);
	if (audit->saves)
		audit_file_write(audit->node, &audit->file);
	task_post(home_of(audit), task, probe_done);
}

/* Until the file says so, each start as a witness counts as the first. */
static bool was_witness(struct body_audit *audit)
{
	bool any = false;

	for (unsigned i = 1; i < audit->node->group_count; i++) {
		if (audit_at(audit, i)->unread)
			return false;
		any |= audit_at(audit, i)->was_witness;
	}
	return any;
}

static void probe_if_due(struct body_audit *audit)
{
	struct node *node = audit->node;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(node->main));
	uint64_t checked = audit->file.scrub.checked;
	bool sample_due = audit->reads_unproven && !audit->reads_fail &&
			  is_repaired(audit);
	bool role_changed = audit->file.was_witness != was_witness(audit);

	if (now_ms < audit->probe_at_ms && !sample_due && !role_changed &&
	    !body_damage_is_pending(node->bodies))
		return;
	audit->busy = true;
	audit->probe_at_ms = now_ms + TUNED(body_probe_ms, PROBE_MS);
	body_damage_take(node->bodies, &audit->damage);
	audit->suspicious |=
		audit->damage.widespread || audit->damage.count > 0;
	sample_prepare(audit);
	audit->file.scrub = repair_scrub_progress(node->repair);
	audit->file.was_witness = was_witness(audit);
	audit->saves = role_changed || (!node->awaits_upgrade &&
					audit->file.scrub.checked != checked);
	task_post(io_pool_executor(node->pool), &audit->task, probe_run);
}

static void load_done(struct task *task)
{
	struct body_audit *audit = container_of(task, struct body_audit, task);
	struct node *node = audit->node;
	struct audit_file *file = &audit->file;

	audit->loaded = true;
	audit->suspicious =
		file->clean_start == 0 ||
		file->clean_start + 1 != node_start_count(node) ||
		file->fingerprint != body_fingerprint_at_open(node->bodies);
	file->clean_start = 0;
	if (audit->suspicious && node->identity.ready && !node->is_witness)
		LOG_INFO("checking that each message has its body");
	else if (!audit->suspicious)
		LOG_INFO("the body index is as the last stop left it");
	for (unsigned i = 1; i < node->group_count; i++) {
		struct group_audit *group = audit_at(audit, i);

		group->was_witness |= file->was_witness;
		group->unread &= !file->was_witness;
		if (audit->suspicious && group->group->reopened)
			group_audit_add_all(group);
	}
	repair_scrub_resume(node->repair, &file->scrub);
	survey_if_due(audit);
}

static void load_run(struct task *task)
{
	struct body_audit *audit = container_of(task, struct body_audit, task);

	audit_file_read(audit->node, &audit->file);
	task_post(home_of(audit), task, load_done);
}

static void advance(struct body_audit *audit)
{
	if (audit->stopped)
		return;
	if (!audit->busy && audit->loaded) {
		probe_if_due(audit);
	} else if (!audit->busy) {
		audit->busy = true;
		task_post(io_pool_executor(audit->node->pool), &audit->task,
			  load_run);
	}
	advance_groups(audit);
}

static void tick(struct timer *timer)
{
	struct body_audit *audit =
		container_of(timer, struct body_audit, timer);

	advance(audit);
	timer_repeat(io_loop_timers(audit->node->main), timer, TICK_MS);
}

/* ---- for other services ---- */

void body_audit_request(struct body_audit *audit, uint32_t group)
{
	struct node_group *found = node_group_find(audit->node, group);

	if (found)
		group_audit_add_all(audit_of(audit, found));
	advance(audit);
}

uint64_t body_audit_read_index(struct body_audit *audit, uint32_t group,
			       uint64_t token)
{
	struct node_group *found = node_group_find(audit->node, group);
	struct group_audit *own;
	uint64_t index;

	if (!found || group == 0)
		return 0;
	own = audit_of(audit, found);
	if (own->was_witness || audit->node->is_witness)
		return 0;
	index = read_check_ask(audit->reads, found, token);
	if (store_is_suspect(audit) || group_audit_suspects(own) ||
	    replica_has_damage(own->replica))
		return 0;
	return index;
}

bool body_audit_is_checking(const struct body_audit *audit,
			    const struct node_group *group,
			    unsigned *permille_r)
{
	if (group->number != 0 && audit->node->is_witness)
		return group->audit ? group->audit->unread : group->reopened;
	return read_check_progress(audit->reads, group, permille_r);
}

bool body_audit_is_settled(struct body_audit *audit)
{
	advance(audit);
	for (unsigned i = 1; i < audit->node->group_count; i++)
		if (group_audit_suspects(audit_at(audit, i)))
			return false;
	return !store_is_suspect(audit);
}

bool body_audit_has_damage(struct body_audit *audit)
{
	advance(audit);
	return !is_repaired(audit) || audit->reads_unproven;
}

bool body_audit_is_working(const struct body_audit *audit)
{
	return audit->busy || audit->turn.taken;
}

uint64_t body_audit_count(const struct body_audit *audit)
{
	const struct node *node = audit->node;
	struct repair_status repair;
	uint64_t count = 0;

	repair_get_status(node->repair, &repair);
	for (unsigned i = 1; i < node->group_count; i++) {
		const struct group_audit *group = node_group(node, i)->audit;

		/* A former witness lacks bodies without being damaged. */
		if (group && group->was_witness && !repair.failing)
			continue;
		if (group && group->found_damage &&
		    replica_has_damage(group->replica))
			count += replica_missing(group->replica);
	}
	return count;
}

void body_audit_describe(const struct body_audit *audit, struct buf *out)
{
	uint64_t count = body_audit_count(audit);
	struct buf path = { 0 };

	body_volume_path(audit->node->settings, &path);
	if (count > 0)
		buf_printf(out,
			   "message bodies are missing or damaged (%" PRIu64
			   " in %s)",
			   count, buf_cstr(&path));
	else if (audit->reads_fail)
		buf_printf(out,
			   "the disk fails to read message bodies, even new "
			   "copies (I/O errors in %s)",
			   buf_cstr(&path));
	buf_fini(&path);
}

/* ---- life ---- */

struct body_audit *body_audit_new(struct node *node)
{
	struct body_audit *audit = mem_zalloc(1, sizeof(*audit));

	audit->node = node;
	audit->suspicious = true;
	audit->survey_due = true;
	audit->turn.ended = turn_ended;
	audit->reads = read_check_new(node, reads_ended, audit);
	list_init(&audit->groups);
	repair_on_failure(node->repair, fetch_failed, audit);
	timer_init(&audit->timer, tick);
	timer_set(io_loop_timers(node->main), &audit->timer, 0);
	return audit;
}

void body_audit_stop(struct body_audit *audit)
{
	audit->stopped = true;
	audit->turn.stopped = true;
	audit->survey.stop = true;
	read_check_stop(audit->reads);
	timer_stop(io_loop_timers(audit->node->main), &audit->timer);
}

bool body_audit_is_busy(const struct body_audit *audit)
{
	return audit->busy || audit->turn.active > 0 ||
	       read_check_is_busy(audit->reads);
}

/* The node may be a full one at its next start, and must then be audited. */
static bool has_witness_replica(const struct node *node)
{
	for (unsigned i = 1; i < node->group_count; i++)
		if (replica_is_witness(node_group(node, i)->replica))
			return true;
	return false;
}

static void save(struct body_audit *audit)
{
	struct node *node = audit->node;
	struct audit_file *file = &audit->file;

	if (node->awaits_upgrade)
		return;
	file->scrub = repair_scrub_progress(node->repair);
	if (!body_fingerprint_at_close(node->bodies, &file->fingerprint) &&
	    !body_audit_has_damage(audit) && !has_witness_replica(node))
		file->clean_start = node_start_count(node);
	audit_file_write(node, file);
}

void body_audit_free(struct body_audit **auditp)
{
	struct body_audit *audit = *auditp;
	struct list *link;

	*auditp = NULL;
	body_audit_stop(audit);
	if (audit->loaded && audit->node->stopped)
		save(audit);
	while ((link = list_take(&audit->groups)))
		group_audit_free(LIST_ENTRY(link, struct group_audit, link));
	read_check_free(&audit->reads);
	mem_free(audit);
}
