/*
 * What a restore has to know about other sites, and what the cluster remembers
 * of it. BACKUP_SETTING_SITE is an object with:
 *
 *   snapshot     the last one of another cluster that was restored as a whole
 *   began_ms     when the restore into the new cluster began
 *   lacks        "mail" or "credentials": what a merge of that one could add
 *   takes_over   the first backup ends all other histories
 *   generation   of the UIDs (uid_floor.h)
 */
#include <poll.h>

#include "base/fault.h"
#include "base/uid_floor.h"
#include "backup/dates.h"
#include "backup/moment.h"
#include "backup/owner.h"
#include "cmd/backup/restore/restore.h"
#include "backup/sites.h"
#include "io/clock.h"

/* An empty file in the backup, followed by a generation that is in use. */
#define GENERATION_FILE "restored."

/* The next snapshot of a continuous backup is awaited up to this period. */
#define PERIOD_MAX_MS (5 * UINT64_C(60000))
#define PERIOD_SAMPLES 3
#define SLACK_MIN_MS 5000
#define POLL_MS 1000

/* ---- choosing the snapshot ---- */

static void tell_history(const struct sites *sites, const struct site *site)
{
	struct buf origin = { 0 };

	if (site_born_ms(site->summary) != 0) {
		buf_add_str(&origin, ", restored or moved on ");
		moment_format(site_born_ms(site->summary), &origin);
	}
	(void)tell("  --at %s: %llu messages of the cluster %.8s%s",
		   archive_name(sites->archive, site->last),
		   (unsigned long long)field_number(site->summary, "messages"),
		   field_string(site->summary, "cluster"), buf_cstr(&origin));
	buf_fini(&origin);
}

/* `name` is the newest snapshot that the command line allows. */
static const char *choose_history(struct restore *restore, const char *name)
{
	struct archive *archive = &restore->archive;
	const struct site *own;
	struct sites sites;
	size_t n = archive_number(archive, name);

	sites_read(&sites, archive, n + 1);
	own = sites_find(&sites, restore->info);
	if (own && sites_maker(&sites, n)) {
		name = archive_name(archive, own->last);
	} else if (sites.heads > 1) {
		name = NULL;
		(void)tell("%s has %zu histories, each of which may have mail "
			   "that another lacks; nothing was changed. Name the "
			   "snapshot of the site that was last in service:",
			   archive->path, sites.heads);
		for (size_t i = 0; i < sites.count; i++)
			if (sites.at[i].is_head)
				tell_history(&sites, &sites.at[i]);
	} else if (sites.heads == 1 && sites_maker(&sites, n)) {
		name = archive_name(archive, sites_newest_head(&sites)->last);
	}
	sites_fini(&sites);
	return name;
}

static bool is_own_backup(struct restore *restore)
{
	struct sites sites;
	bool found;

	sites_read(&sites, &restore->archive,
		   json_array_size(restore->archive.snapshots));
	found = sites_find(&sites, restore->info) != NULL;
	sites_fini(&sites);
	return found;
}

/* The cluster's own snapshots lack what its restore has left out. */
static const char *choose_remembered(struct restore *restore)
{
	const char *name = field_string(restore->site, "snapshot");
	const char *found = archive_find(&restore->archive, name);

	if (restore->whole)
		return archive_find(&restore->archive,
				    field_string(restore->info, "restoring"));
	if (!restore->everybody ||
	    !(field_is(restore->site, "lacks", "mail") ||
	      (field_is(restore->site, "lacks", "credentials") &&
	       restore->with_credentials)))
		return NULL;
	if (found) {
		(void)tell("completing the restore of snapshot %s; --at "
			   "chooses another",
			   found);
	} else if (is_own_backup(restore)) {
		restore_note_loss(restore,
				  "what the restore of snapshot %s has "
				  "left out, as that is no longer here",
				  name);
		json_object_del(restore->site, "lacks");
	}
	return found;
}

const char *restore_choose_snapshot(struct restore *restore, const char *at)
{
	const char *name;

	restore->site = json_object();
	json_object_update(restore->site,
			   json_object_get(restore->info, "site"));
	name = at ? archive_find(&restore->archive, at)
		  : choose_remembered(restore);
	if (name)
		return name;
	name = archive_choose(&restore->archive, at);
	return name ? choose_history(restore, name) : NULL;
}

/* ---- an old site that still writes ---- */

/* By when a living `backup --every` adds its next snapshot; 0: not known. */
static uint64_t next_snapshot_ms(struct archive *archive)
{
	size_t n = json_array_size(archive->snapshots) - 1;
	uint64_t last_ms = dates_order_ms(archive, n);
	uint64_t now_ms = clock_wall_ms(io_clock());
	uint64_t period_ms = 0;

	for (unsigned i = 0; i < PERIOD_SAMPLES && n > 0; i++, n--) {
		json_t *summary =
			archive_peek(archive, archive_name(archive, n));
		json_t *before =
			archive_peek(archive, archive_name(archive, n - 1));
		uint64_t gap_ms = dates_order_ms(archive, n) -
				  dates_order_ms(archive, n - 1);
		bool counts = json_object_get(summary, "listed") &&
			      json_object_get(before, "listed") &&
			      site_is_same(summary, before) &&
			      gap_ms <= PERIOD_MAX_MS;

		json_decref(summary);
		json_decref(before);
		if (!counts)
			break;
		if (gap_ms > period_ms)
			period_ms = gap_ms;
	}
	if (period_ms == 0)
		return 0;
	return (last_ms < now_ms ? last_ms : now_ms) + period_ms +
	       (period_ms / 2 > SLACK_MIN_MS ? period_ms / 2 : SLACK_MIN_MS);
}

/* False, with a message: one has been added since the archive was opened. */
static bool has_no_new_snapshot(struct archive *archive)
{
	const char *last =
		archive_name(archive, json_array_size(archive->snapshots) - 1);
	const struct storage_query query = { .folder = "snapshots/",
					     .suffix = ".json",
					     .from = last };
	json_t *files = storage_list(archive->storage, &query);
	bool good = files != NULL;

	FIELD_EACH_KEY (files, it) {
		const char *file = json_object_iter_key(it);
		const char *name = arena_printf(
			&archive->paths, "%.*s",
			(int)(strlen(file) - strlen(query.suffix)), file);

		if (good && archive_is_snapshot(name) &&
		    !archive_find(archive, name))
			good = tell(
				"the old site still runs: it has just added "
				"snapshot %s to %s; nothing was changed. For a "
				"test, add --drill. Otherwise stop that site "
				"first, or end its backups with --take-over",
				name, archive->path);
	}
	json_decref(files);
	return good;
}

bool restore_old_site_is_silent(struct restore *restore)
{
	struct archive *archive = &restore->archive;
	uint64_t now_ms = clock_wall_ms(io_clock());
	uint64_t left_ms = 0;
	uint64_t due_ms;

	if (!restore->whole || restore->drill || restore->takes_over ||
	    restore->dry || json_object_get(restore->info, "restoring"))
		return true;
	CRASH_POINT("restore_watches");
	due_ms = restore->has_watched ? 0 : next_snapshot_ms(archive);
	restore->has_watched = true;
	if (due_ms > now_ms) {
		left_ms = due_ms - now_ms;
		(void)tell("the last snapshot is recent; waiting up to %llu s "
			   "to see whether the old site still runs",
			   (unsigned long long)left_ms / 1000 + 1);
	}
	for (uint64_t waited_ms = 0; has_no_new_snapshot(archive);
	     waited_ms += POLL_MS) {
		if (waited_ms >= left_ms)
			return true;
		(void)poll(NULL, 0, POLL_MS);
	}
	return false;
}

/* ---- the generation of the UIDs ---- */

/* The lowest that is above those of all other clusters, as far as is known. */
static uint64_t free_generation(struct restore *restore, uint64_t own)
{
	const struct storage_query query = { .folder = "",
					     .prefix = GENERATION_FILE };
	json_t *files = storage_list(restore->archive.storage, &query);
	uint64_t lowest = own > 0 ? own : 1;
	struct sites sites;
	uint64_t used;

	FIELD_EACH_KEY (files, it)
		if (slice_to_u64(slice_str(json_object_iter_key(it) +
					   strlen(GENERATION_FILE)),
				 INT32_MAX, &used) &&
		    used != own && used >= lowest)
			lowest = used + 1;
	json_decref(files);
	sites_read(&sites, &restore->archive,
		   json_array_size(restore->archive.snapshots));
	for (size_t i = 0; i < sites.count; i++) {
		used = field_number(sites.at[i].summary, "generation");
		if (!site_is_same(sites.at[i].summary, restore->info) &&
		    used >= lowest && used <= INT32_MAX)
			lowest = used + 1;
	}
	sites_fini(&sites);
	return lowest;
}

/* A restore needs no right to write, so a failure does not end it. */
static void note_generation(struct restore *restore, uint64_t generation)
{
	struct storage *storage = restore->archive.storage;
	const struct storage before = *storage;

	storage->handles_failure = true;
	if (!storage_write(storage,
			   arena_printf(&restore->archive.paths,
					GENERATION_FILE "%llu",
					(unsigned long long)generation),
			   SLICE_LIT("")))
		(void)tell("warning: the restore goes on without leaving a "
			   "note in the backup. A later one can then allow "
			   "only for one new message a second in each folder");
	*storage = before;
}

bool restore_is_foreign(const struct restore *restore)
{
	return !field_is(restore->root, "cluster",
			 field_string(restore->info, "cluster"));
}

/* ---- what the cluster remembers ---- */

static enum err store_site(struct restore *restore)
{
	struct buf text = { 0 };
	enum err err;

	if (json_object_size(restore->site) == 0 ||
	    json_equal(restore->site, json_object_get(restore->info, "site")))
		return ERR_NONE;
	field_dump(restore->site, &text);
	err = restore_setting(restore, BACKUP_SETTING_SITE, buf_cstr(&text));
	buf_fini(&text);
	field_set(restore->info, "site", json_copy(restore->site));
	return err;
}

enum err restore_site_begin(struct restore *restore)
{
	json_t *site = restore->site;
	uint64_t generation = field_number(site, "generation");
	bool resumes = restore->whole && json_object_get(site, "began_ms") &&
		       json_object_get(restore->info, "restoring");

	/* A restore that resumes must treat each mailbox as before. */
	if (resumes)
		restore->began_ms = field_number(site, "began_ms");
	if (!resumes && !restore->to && restore_is_foreign(restore)) {
		uint64_t own = generation;

		generation = free_generation(restore, own);
		field_set_number(site, "generation", generation);
		if (generation != own && !restore->dry && !restore->drill &&
		    !json_object_get(restore->info, "copy_of"))
			note_generation(restore, generation);
	}
	restore->uid_floor = uid_floor(restore->began_ms, (uint32_t)generation);
	if (restore->whole) {
		field_set_number(site, "began_ms", restore->began_ms);
		field_set(site, "snapshot", json_string(restore->snapshot));
		field_set(site, "lacks", json_string("mail"));
	}
	if (restore->takes_over)
		field_set(site, "takes_over", json_true());
	return store_site(restore);
}

static enum err store_origin(struct restore *restore)
{
	struct buf time = { 0 };
	enum err err;

	buf_add_u64(&time, owner_now_ms(&restore->archive, restore->info));
	err = restore_setting(restore, BACKUP_SETTING_RESTORED,
			      buf_cstr(&time));
	buf_fini(&time);
	return err ? err
		   : restore_setting(restore, BACKUP_SETTING_ORIGIN,
				     field_string(restore->root, "cluster"));
}

static void note_lacks(struct restore *restore, bool is_damaged)
{
	json_t *site = restore->site;
	bool lacked = field_is(site, "lacks", "credentials") ||
		      field_is(site, "lacks", "mail");

	if (is_damaged || restore->refused > 0)
		field_set(site, "lacks", json_string("mail"));
	else if (lacked && !restore->with_credentials &&
		 (!restore->whole ||
		  json_array_size(restore->losses) > restore->harmless))
		field_set(site, "lacks", json_string("credentials"));
	else
		json_object_del(site, "lacks");
}

enum err restore_site_end(struct restore *restore, bool is_damaged)
{
	json_t *site = restore->site;
	bool is_origin = field_is(restore->root, "cluster",
				  field_string(restore->info, "origin"));
	enum err err;

	if (!restore->whole && !restore_is_foreign(restore))
		return ERR_NONE;
	/* After a merge of a later snapshot, the site continues that one. */
	if (!is_origin ||
	    strcmp(restore->snapshot, field_string(site, "snapshot")) >= 0) {
		field_set(site, "snapshot", json_string(restore->snapshot));
		note_lacks(restore, is_damaged);
	}
	err = store_site(restore);
	return err || is_origin ? err : store_origin(restore);
}
