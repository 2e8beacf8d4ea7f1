/*
 * Keeps node->settings up to date (settings_watch.h).
 *
 * Other threads may hold any earlier version, so none is freed before the node
 * ends. A version that comes again is used again.
 */
#include "server/core/settings/settings_watch.h"

#include <string.h>

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/members/roles.h"
#include "node/core/keeper.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "node/flow/job.h"
#include "server/core/conn/server.h"
#include "server/core/settings/config_defaults.h"
#include "server/core/settings/differences.h"
#include "server/core/settings/settings_report.h"
#include "upgrade/defaults/created.h"
#include "upgrade/defaults/former.h"

#define TICK_MS 1000

struct version {
	struct version *older;
	struct settings settings; /* borrows from a file's */
};

struct settings_watch {
	struct node *node;
	const struct settings *file;
	struct version *versions;
	uint32_t created;
	bool reports_former;  /* former_defaults_are_in_use */
	bool keeps_addresses; /* the former default of local_addresses */
	bool only_votes;
	bool has_read; /* the directory, at the last attempt */

	struct settings own; /* what this node reports */
	_Atomic uint64_t files[CONFIG_FILES];
	_Atomic uint64_t agreed[SETTINGS_ROWS_MAX];
	struct settings_report report;
	struct settings_differences differences;

	struct keeper_write write;
	bool writing;

	bool running;
	struct job *_Atomic job; /* NULL: it has not started */
	atomic_bool is_outdated;
};

/* ---- what a start must know without the directory ---- */

static void note_in_identity(struct settings_watch *watch);

static void noted(struct keeper_write *write)
{
	struct settings_watch *watch =
		container_of(write, struct settings_watch, write);

	watch->writing = false;
	note_in_identity(watch);
}

static void note_in_identity(struct settings_watch *watch)
{
	struct identity_file *identity = &watch->node->identity;

	if (!watch->has_read || watch->writing ||
	    (identity->created_level == watch->created &&
	     identity->only_votes == watch->only_votes))
		return;
	identity->created_level = watch->created;
	identity->only_votes = watch->only_votes;
	watch->writing = true;
	keeper_write(watch->node->keeper, &watch->write, noted);
}

/* ---- the values in force ---- */

/* Both are copies of one struct, so their padding is the same too. */
static bool is_same(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct settings)) == 0;
}

/* Takes `version`. */
static const struct settings *keep(struct settings_watch *watch,
				   struct version *version)
{
	const struct settings *known = NULL;

	if (is_same(watch->file, &version->settings))
		known = watch->file;
	for (struct version *it = watch->versions; it && !known; it = it->older)
		if (is_same(&it->settings, &version->settings))
			known = &it->settings;
	if (known) {
		mem_free(version);
		return known;
	}
	version->older = watch->versions;
	watch->versions = version;
	return &version->settings;
}

static uint64_t now_ms(const struct settings_watch *watch)
{
	return clock_mono_ms(io_loop_clock(watch->node->main));
}

/*
 * Beside release 0.26, a node reports the defaults that those nodes have, or
 * each would find that the settings differ.
 */
static void take_own(struct settings_watch *watch, struct settings *settings_r)
{
	memcpy(&watch->own, watch->file, sizeof(watch->own));
	config_defaults_apply(&watch->own, watch->created);
	if (watch->keeps_addresses)
		config_defaults_revert(&watch->own, watch->created,
				       "local_addresses");
	memcpy(settings_r, &watch->own, sizeof(*settings_r));
	if (watch->reports_former)
		config_defaults_revert(&watch->own, watch->created, NULL);
}

/*
 * Nodes with addresses of their own would outvote each other. So addresses are
 * compared only once all have had the same; the node's own report remembers it.
 */
static bool compares_addresses(const struct settings_watch *watch,
			       struct store_txn *txn)
{
	const struct config_row *row = config_row_find("local_addresses");
	const struct config_files files = settings_watch_files(watch);
	struct settings comparing = *watch->file;
	struct electorate electorate;
	uint64_t digest;

	comparing.local_addresses = false;
	electorate_read(&electorate, watch->node, &comparing, txn);
	for (unsigned i = 0; i < electorate.count; i++)
		if (electorate.voters[i].is_self &&
		    config_report_digest(
			    electorate.voters[i].parts[CONFIG_DIGESTS], row,
			    &digest) &&
		    digest == config_digest(&comparing, &files, row))
			return true;
	return electorate_has_same_addresses(&electorate);
}

static void note_agreement(struct settings_watch *watch,
			   const struct electorate *electorate)
{
	uint64_t digest = 0;

	for (size_t i = 0; i < config_schema_count; i++)
		if (electorate_is_unanimous(electorate, &config_schema[i],
					    &digest))
			watch->agreed[i] = digest;
}

/* A directory without this node's row has only begun to arrive. */
static bool read_directory(struct settings_watch *watch,
			   struct settings *settings_r)
{
	const struct config_files files = settings_watch_files(watch);
	const struct node *node = watch->node;
	struct electorate electorate;
	struct directory_member self;
	struct store_txn *txn;
	uint32_t created;
	bool reports_former;
	bool is_member;

	if (!node_read_begin(node, 0, &txn))
		return false;
	created = upgrade_created_level(txn);
	reports_former = former_defaults_are_in_use(txn);
	is_member = directory_member_find(txn, node->identity.node, &self);
	if (is_member && !store_txn_error(txn)) {
		watch->created = created;
		watch->reports_former = reports_former;
		watch->keeps_addresses =
			reports_former || !compares_addresses(watch, txn);
		watch->only_votes = trust_restricts_self(node, txn);
		take_own(watch, settings_r);
		electorate_read(&electorate, node, &watch->own, txn);
		electorate_moderate(&electorate, settings_r);
		note_agreement(watch, &electorate);
		differences_update(&watch->differences, &electorate,
				   &watch->own, &files, now_ms(watch));
	}
	return node_read_end(&txn) && is_member;
}

/* Without the directory, no limit gets stricter than it was or is by default.
 */
static void stay_lenient(struct settings_watch *watch,
			 struct settings *settings)
{
	struct settings defaults;

	if (watch->created != UINT32_MAX) {
		majority_keep_safer(settings, watch->node->settings);
		return;
	}
	settings_init(&defaults);
	majority_keep_safer(settings, &defaults);
	settings_fini(&defaults);
}

static void resolve(struct settings_watch *watch)
{
	struct version *version = mem_alloc(sizeof(*version));

	watch->has_read =
		watch->running && read_directory(watch, &version->settings);
	if (!watch->has_read)
		take_own(watch, &version->settings);
	if (!watch->has_read && watch->running)
		stay_lenient(watch, &version->settings);
	watch->node->settings = keep(watch, version);
}

void settings_watch_refresh(struct settings_watch *watch)
{
	const struct settings *before = watch->node->settings;

	if (!watch->running)
		return;
	resolve(watch);
	note_in_identity(watch);
	job_run_within(watch->job, TICK_MS);
	if (watch->created != UINT32_MAX)
		settings_report_start(&watch->report);
	if (watch->node->settings != before)
		node_announce(&watch->node->events,
			      NODE_EVENT_SETTINGS_CHANGED);
}

const struct settings *settings_watch_file(const struct settings_watch *watch)
{
	return watch->file;
}

void settings_watch_set_file(struct settings_watch *watch,
			     const struct settings *file)
{
	watch->file = file;
	watch->report.is_current = false;
	if (watch->running)
		job_run_within(watch->job, TICK_MS);
	resolve(watch);
}

uint32_t settings_watch_created(const struct settings_watch *watch)
{
	return watch->created;
}

/* ---- the other nodes ---- */

bool settings_watch_is_reporting(const struct settings_watch *watch)
{
	return settings_report_is_busy(&watch->report);
}

bool settings_watch_has_reported(const struct settings_watch *watch)
{
	return watch->report.is_current;
}

uint64_t settings_watch_agreed(const struct settings_watch *watch,
			       const struct config_row *row)
{
	return watch->agreed[row - config_schema];
}

void settings_watch_describe(const struct settings_watch *watch,
			     struct buf *out)
{
	differences_describe(&watch->differences, now_ms(watch), out);
	if (out->len == 0 && watch->report.is_cut)
		buf_add_str(out, "expire.folders and special_use are too long "
				 "to be compared, so other nodes do not count "
				 "this node's rules of expiry");
}

struct config_files settings_watch_files(const struct settings_watch *watch)
{
	struct config_files files;

	for (size_t i = 0; i < CONFIG_FILES; i++)
		files.digests[i] = watch->files[i];
	return files;
}

/* ---- when to look ---- */

static enum err look(struct job *job)
{
	struct settings_watch *watch = job->node->server->settings_watch;

	if (atomic_exchange(&watch->is_outdated, false) || !watch->has_read ||
	    !watch->report.is_current)
		settings_watch_refresh(watch);
	else if (settings_report_polls(&watch->report))
		settings_report_start(&watch->report);
	if (settings_watch_is_reporting(watch))
		job_run_within(job, TICK_MS);
	return ERR_NONE;
}

/* Any thread. */
static void wake(struct settings_watch *watch)
{
	struct job *job = watch->job;

	watch->is_outdated = true;
	if (job)
		job_wake(job);
}

void settings_watch_note_file(struct settings_watch *watch,
			      enum config_file file, uint64_t digest)
{
	if (atomic_exchange(&watch->files[file], digest) != digest)
		wake(watch);
}

static bool matters(const struct directory_event *event)
{
	if (event->kind != DIRECTORY_EVENT_SETTING)
		return event->kind == DIRECTORY_EVENT_MEMBER ||
		       event->kind == DIRECTORY_EVENT_MANY;
	return event->name.len == 0 /* the level has risen */ ||
	       slice_has_prefix(event->name, SLICE_LIT(CONFIG_REPORT_PREFIX)) ||
	       slice_eq(event->name, SLICE_LIT(CREATED_LEVEL_SETTING)) ||
	       slice_eq(event->name, SLICE_LIT(ROLES_SETTING));
}

/* On the directory's applier. */
static void on_applied(void *arg, const struct node_event *event)
{
	struct settings_watch *watch = arg;

	for (size_t i = 0; i < event->directory.count; i++)
		if (matters(&event->directory.events[i]))
			wake(watch);
}

/* ---- life ---- */

struct settings_watch *settings_watch_new(struct node *node)
{
	struct settings_watch *watch = mem_zalloc(1, sizeof(*watch));

	watch->node = node;
	watch->created = UINT32_MAX;
	for (size_t i = 0; i < config_schema_count; i++)
		watch->agreed[i] = UINT64_MAX;
	settings_report_init(&watch->report, node, &watch->own);
	settings_watch_set_file(watch, node->settings);
	return watch;
}

static void start(struct job *job)
{
	struct settings_watch *watch = job->node->server->settings_watch;

	watch->job = job;
	watch->running = true;
	node_subscribe(&job->node->events, NODE_EVENT_DIRECTORY_APPLIED,
		       on_applied, watch);
	settings_watch_refresh(watch);
}

static void stop(struct job *job)
{
	job->node->server->settings_watch->running = false;
}

static bool is_reporting(struct job *job)
{
	return settings_watch_is_reporting(job->node->server->settings_watch);
}

static void forget_job(struct job *job)
{
	job->node->server->settings_watch->job = NULL;
	stop(job);
}

const struct job_type settings_watch_job = {
	.name = "settings",
	.run = look,
	.is_basic = true,
	.init = start,
	.stop = stop,
	.is_busy = is_reporting,
	.fini = forget_job,
};

void settings_watch_free(struct settings_watch **watchp)
{
	struct settings_watch *watch = *watchp;

	*watchp = NULL;
	watch->node->settings = watch->file;
	while (watch->versions) {
		struct version *version = watch->versions;

		watch->versions = version->older;
		mem_free(version);
	}
	differences_fini(&watch->differences);
	mem_free(watch);
}
