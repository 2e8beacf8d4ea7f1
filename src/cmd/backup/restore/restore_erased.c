/*
 * Finds the users of a snapshot who have been erased since. Snapshots never
 * change, so the records come from the newest one of each site, and from the
 * cluster (docs/design/buckets/erasure.md).
 */
#include "backup/moment.h"
#include "backup/sites.h"
#include "base/time_units.h"
#include "cmd/backup/restore/restore.h"
#include "io/clock.h"

/* ---- reading the records ---- */

static void add_erasures(const json_t *records, json_t *erasures)
{
	json_t *record;

	FIELD_EACH (records, record)
		if (field_is(record, "kind", "erasure"))
			json_array_append(erasures, record);
}

/* False: the snapshot has some that cannot be read. */
static bool read_snapshot(struct restore *restore, const char *name)
{
	struct archive *archive = &restore->archive;
	json_t *summary = archive_peek(archive, name);
	bool good = summary != NULL;
	struct tree_list trees = { 0 };
	json_t *root = NULL;
	const json_t *hash;

	if (field_flag(summary, "has_erasures")) {
		root = archive_bare_root(archive, name, &trees);
		good = root != NULL;
	}
	FIELD_EACH (json_object_get(root, "before"), hash) {
		json_t *records = blobs_get(&archive->blobs, hash);

		good &= records != NULL;
		add_erasures(records, restore->erasures);
		json_decref(records);
	}
	tree_list_fini(&trees);
	json_decref(root);
	json_decref(summary);
	return good;
}

static bool refuse_unread(const char *name)
{
	return tell("cannot read which users snapshot %s lists as erased; "
		    "nothing was changed. Name the newest snapshot that is "
		    "whole with --erasures-from",
		    name);
}

/* The cluster knows its own erasures. */
static bool read_newest(struct restore *restore)
{
	struct archive *archive = &restore->archive;
	const size_t count = json_array_size(archive->snapshots);
	struct sites sites;
	uint64_t taken_ms;
	bool good = true;

	sites_read(&sites, archive, count);
	for (size_t i = 0; good && i < sites.count; i++) {
		const char *name = archive_name(archive, sites.at[i].last);

		good = read_snapshot(restore, name) ||
		       site_is_same(sites.at[i].summary, restore->info) ||
		       refuse_unread(name);
	}
	/* No cluster has made a file that is dated in the future. */
	for (size_t n = count; good && n-- > 0 && !sites_maker(&sites, n);)
		if (restore_is_foreign(restore) &&
		    moment_of_name(archive_name(archive, n), &taken_ms) &&
		    taken_ms <= clock_wall_ms(io_clock()) + DAY_MS)
			good = refuse_unread(archive_name(archive, n));
	sites_fini(&sites);
	return good;
}

static bool read_named(struct restore *restore, const char *name)
{
	if (!archive_find(&restore->archive, name) ||
	    !read_snapshot(restore, name))
		return tell("--erasures-from: snapshot %s is missing or "
			    "damaged; nothing was changed",
			    name);
	(void)tell("warning: users who were erased after snapshot %s may be "
		   "restored; erase them again",
		   name);
	return true;
}

static bool read_cluster(struct restore *restore, json_t *erasures)
{
	json_t *page;

	if (!field_lists(restore->info, "kinds", "erasure"))
		return true;
	if (request_document(restore->ctl, "backup.directory",
			     FIELDS("part", "erasures"), &page))
		return false;
	add_erasures(json_object_get(page, "records"), erasures);
	json_decref(page);
	return true;
}

/* ---- matching them ---- */

static void mark(struct restore *restore, uint64_t id, const json_t *record,
		 bool by_name)
{
	const struct tree_entry *entry = tree_list_find_id(&restore->trees, id);

	if (id == 0 || !entry || restore_is_erased(restore, id))
		return;
	field_set(restore->people, id_key_of(id).text,
		  FIELDS("name", entry->user, "missing", json_true(), "removed",
			 json_true(), "erased_ms",
			 field_number(record, "time_ms"), "by_name",
			 json_boolean(by_name)));
	restore->has_erased = true;
}

/* False: the record has no id for the snapshot's cluster. */
static bool match_ids(struct restore *restore, const json_t *record)
{
	const char *cluster = field_string(restore->root, "cluster");
	const json_t *identity;
	bool has_ids = false;

	FIELD_EACH (json_object_get(record, "identities"), identity) {
		if (!field_is(identity, "cluster", cluster))
			continue;
		has_ids = true;
		mark(restore, field_number(identity, "id"), record, false);
	}
	return has_ids;
}

static void match_name(struct restore *restore, const json_t *record)
{
	struct arena arena = { 0 };
	uint64_t taken_ms;

	if (moment_of_name(restore->snapshot, &taken_ms) &&
	    taken_ms < field_number(record, "time_ms"))
		mark(restore,
		     restore_id_of_name(restore,
					field_text(record, "name", &arena)),
		     record, true);
	arena_fini(&arena);
}

/*
 * A name may be another person's. Whoever chooses one user, and this very
 * snapshot for the erasures, has decided that it is.
 */
static void match(struct restore *restore, const json_t *records)
{
	const bool only_ids =
		!restore->everybody && restore->erasures_from &&
		strcmp(restore->erasures_from, restore->snapshot) == 0;
	json_t *without_ids = json_array();
	json_t *record;

	FIELD_EACH (records, record)
		if (!match_ids(restore, record) && !only_ids)
			json_array_append(without_ids, record);
	FIELD_EACH (without_ids, record)
		match_name(restore, record);
	json_decref(without_ids);
}

bool restore_find_erased(struct restore *restore)
{
	const char *from = restore->erasures_from;
	json_t *all = json_array();
	bool good;

	restore->erasures = json_array();
	good = (from ? read_named(restore, from) : read_newest(restore)) &&
	       read_cluster(restore, all);
	/* Damage in the chosen one is found when that is checked. */
	if (good)
		(void)read_snapshot(restore, restore->snapshot);
	json_array_extend(all, restore->erasures);
	match(restore, all);
	json_decref(all);
	return good;
}

/* ---- using them ---- */

enum err restore_send_erasures(struct restore *restore)
{
	if (!field_lists(restore->info, "kinds", "erasure"))
		return ERR_NONE;
	return restore_records(restore, json_incref(restore->erasures), false);
}

bool restore_is_erased(const struct restore *restore, uint64_t id)
{
	return json_object_get(
		       json_object_get(restore->people, id_key_of(id).text),
		       "erased_ms") != NULL;
}

void restore_tell_erased(struct restore *restore,
			 const struct tree_entry *entry, const char *verdict)
{
	const json_t *person =
		json_object_get(restore->people, id_key_of(entry->id).text);
	struct buf date = { 0 };

	moment_format(field_number(person, "erased_ms"), &date);
	ctl_end_progress(restore->ctl);
	(void)tell("%s %s: erased on %s", verdict, entry->user,
		   buf_cstr(&date));
	if (field_flag(person, "by_name")) {
		(void)tell("only the name says so; if this %s is another "
			   "person, restore that user alone, with --user and "
			   "--at %s --erasures-from %s",
			   entry->user, restore->snapshot, restore->snapshot);
		restore_note_loss(restore,
				  "%s, who has the name of an erased user",
				  entry->user);
	}
	buf_fini(&date);
}
