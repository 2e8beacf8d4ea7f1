/*
 * Stores the trees of the directory's pages, with their mailboxes
 * (take_pages.h).
 */
#include "cmd/backup/take/take_pages.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cmd/backup/take/take_ahead.h"
#include "cmd/backup/take/take_cut.h"
#include "cmd/backup/take/take_listing.h"
#include "cmd/backup/take/take_watches.h"

#define NAMED_MAX 250 /* trees of one request */

/* An array of records ends where a name says so, or when it is full. */
#define RECORDS_TYPICAL 512
#define RECORDS_MAX 4096

/* A tree of the current page of the directory. */
struct visit {
	const struct listing *listing;
	const struct listed_tree *listed;
	const struct tree_entry *last; /* in last_trees, or NULL */
	json_t *early; /* borrowed: its cut from the start of the pass, or NULL
			*/

	/* NULL if the tree is unchanged */
	json_t *tree;
	json_t *statuses; /* in the order of its mailboxes */
	json_t *stored;   /* the mailbox records of `last`, by id */
};

static struct id_key key_of(const json_t *object, const char *field)
{
	return id_key_of(field_number(object, field));
}

/* ---- mailboxes ---- */

/* UIDs below UIDNEXT for which the backup has no message. */
static uint64_t unused_uids(const json_t *mail)
{
	return field_number(mail, "uidnext") - 1 -
	       field_number(mail, "messages") - field_number(mail, "lost");
}

static enum err take_vacation(struct backup *backup, json_t *record,
			      const json_t *status)
{
	json_t *records;
	enum err err;

	if (!json_object_get(status, "vacation"))
		return ERR_NONE;
	err = request_document(backup->taker.ctl, "backup.read",
			       json_pack("{s:s, s:O}", "what", "vacation",
					 "mailbox",
					 json_object_get(record, "id")),
			       &records);
	if (json_array_size(records) > 0)
		json_object_set(record, "vacation", records);
	json_decref(records);
	return err;
}

/* True: all arrivals since `uidnext` were delivered or appended. */
static bool only_new_mail(const struct backup *backup, uint64_t uidnext)
{
	uint64_t below = backup->taker.moved_below;

	return !backup->moves_unknown && below != 0 && below <= uidnext;
}

/* Its "mail" in the pass before, or else in the last snapshot; or NULL. */
static json_t *stored_mail(const struct backup *backup,
			   const struct visit *visit, const json_t *record)
{
	struct id_key id = key_of(record, "id");
	const json_t *stored = json_object_get(visit->stored, id.text);

	if (backup->passes == 0 && field_number(stored, "uidvalidity") !=
					   field_number(record, "uidvalidity"))
		return NULL;
	return json_object_get(stored, "mail");
}

/* Announces the read that take_mailbox will need. */
static void plan_mailbox(struct backup *backup, const json_t *record,
			 json_t *status, const json_t *mail)
{
	if (field_flag(status, "halted"))
		return;
	if (backup->passes == 0 || !mail)
		take_plan_mail(&backup->taker, record, mail, status);
	else if (field_number(status, "uidnext") !=
		 field_number(mail, "uidnext"))
		take_plan_arrivals(&backup->taker, record, mail, status);
}

static enum err take_mailbox(struct backup *backup, json_t *record,
			     const json_t *status, json_t *mail)
{
	uint64_t unused = 0;
	uint64_t uidnext = 0;
	enum err err = take_vacation(backup, record, status);

	if (err) {
		backup->tree_missed = true;
		return err;
	}
	if (json_is_object(status) && !json_object_get(status, "moved_below"))
		backup->moves_unknown = true;
	backup->taker.moved_below = 0;
	if (backup->passes > 0 && mail) {
		uidnext = field_number(mail, "uidnext");
		backup->found_again++;
		unused = unused_uids(json_incref(mail));
		if (field_number(status, "uidnext") != uidnext)
			err = take_arrivals(&backup->taker, record, mail);
	} else {
		err = take_mail(&backup->taker, record, mail, status, &mail);
	}
	backup->tree_missed |= err || (unused_uids(mail) != unused &&
				       !only_new_mail(backup, uidnext));
	json_object_del(record, "group");
	field_set(record, "mail", mail);
	CRASH_POINT("backup_mailbox_read");
	return err;
}

/* A mailbox in a halted group stays as the last snapshot has it. */
static void keep_mailbox(struct backup *backup, const struct visit *visit,
			 json_t *record)
{
	struct id_key id = key_of(record, "id");
	const json_t *stored = json_object_get(visit->stored, id.text);
	json_t *mail = stored_mail(backup, visit, record);

	backup->unread++;
	backup->found_again += backup->passes > 0 && mail;
	json_object_del(record, "group");
	json_object_set(record, "vacation",
			json_object_get(stored, "vacation"));
	field_set(record, "mail", take_unread_mail(mail));
}

/* ---- trees ---- */

static void note_kinds(struct backup *backup, const json_t *records)
{
	const json_t *record;

	FIELD_EACH (records, record)
		field_set(backup->kinds, field_string(record, "kind"),
			  json_true());
}

/* Valid until the next call. */
static struct slice watch_of(struct backup *backup, const struct visit *visit)
{
	buf_clear(&backup->watch);
	feed_add_watch(visit->listing, visit->listed, &backup->watch);
	return buf_slice(&backup->watch);
}

static void store_tree(struct backup *backup, const json_t *tree,
		       struct tree_stamp stamp, struct slice watch)
{
	const json_t *mailboxes = json_object_get(tree, "mailboxes");
	json_t *hash = blobs_put(backup->taker.blobs, tree);
	struct tree_entry entry = {
		.name = field_string(tree, "name"),
		.user = field_string(tree, "user"),
		.id = field_number(tree, "id"),
		.mailboxes = (uint32_t)json_array_size(mailboxes),
		.stamp = stamp,
		.watch = watch,
	};
	const json_t *record;

	FIELD_EACH (mailboxes, record) {
		const json_t *mail = json_object_get(record, "mail");

		coverage_add(&backup->coverage, field_number(record, "id"));
		entry.messages += field_number(mail, "messages");
		backup->deferred += field_number(mail, "deferred");
		backup->lost += field_number(mail, "lost") -
				field_number(mail, "deferred");
		note_kinds(backup, json_object_get(record, "annotations"));
	}
	note_kinds(backup, mailboxes);
	note_kinds(backup, json_object_get(tree, "records"));
	(void)field_to_hash(hash, &entry.blob);
	json_decref(hash);
	tree_list_add(&backup->listed, &entry);
}

/* Reads the tree's mailboxes one by one, and sets `tree_missed`. */
static enum err take_mailboxes(struct backup *backup, const struct visit *visit)
{
	uint64_t expected =
		backup->found_again + json_object_size(visit->stored);
	json_t *tree = visit->tree;
	json_t *kept = json_array();
	enum err err = ERR_NONE;
	json_t *record;

	backup->tree_missed = false;
	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		const json_t *status =
			json_array_get(visit->statuses, record_at);

		if (field_flag(status, "halted"))
			keep_mailbox(backup, visit, record);
		else
			err = take_mailbox(backup, record, status,
					   stored_mail(backup, visit, record));
		if (!err)
			json_array_append(kept, record);
		else if (err == ERR_GONE)
			err = ERR_NONE;
		else
			break;
	}
	field_set(tree, "mailboxes", kept);
	backup->tree_missed |= backup->found_again < expected;
	return err;
}

bool take_may_cut(const struct backup *backup)
{
	return backup->passes > 0 && !backup->moves_unknown;
}

void take_note_busy(json_t *busy, const char *name)
{
	json_object_del(busy, name);
	if (json_object_size(busy) == CUT_BUSY_MAX)
		json_object_del(busy,
				json_object_iter_key(json_object_iter(busy)));
	field_set(busy, name, json_true());
}

/* Gives the tree's cut, if it needs one and gets one. */
static enum err read_tree(struct backup *backup, const struct visit *visit,
			  json_t **whole_r)
{
	uint64_t found_before = backup->found_again;
	uint64_t unread_before = backup->unread;
	enum err err;

	*whole_r = json_incref(visit->early);
	if (*whole_r)
		return ERR_NONE;
	err = take_mailboxes(backup, visit);
	if (err || !backup->tree_missed)
		return err;
	/* A tree without any of the old mailboxes may just have their name. */
	if (take_may_cut(backup) && backup->unread == unread_before &&
	    (!visit->last || backup->found_again > found_before)) {
		err = cut_tree(&backup->taker, backup->departures, visit->tree,
			       whole_r);
		if (!*whole_r)
			take_note_busy(backup->busy, visit->listed->name);
	}
	backup->missed |= !*whole_r;
	return err;
}

/* Notes the mailboxes in which a cut has passed over old mail. */
static void note_gaps(struct backup *backup, const struct tree_entry *last,
		      const json_t *cut)
{
	const char *name = field_string(cut, "name");
	json_t *old = archive_tree(&backup->archive, last);
	json_t *by_id = take_mailboxes_by_id(old);
	json_t *record;

	FIELD_EACH (json_object_get(cut, "mailboxes"), record) {
		struct id_key id = key_of(record, "id");
		const json_t *was = json_object_get(
			json_object_get(by_id, id.text), "mail");
		uint64_t uidnext = was ? field_number(was, "uidnext") : 1;
		uint64_t unused = was ? unused_uids(was) : 0;

		if (field_number(record, "moved_below") > uidnext &&
		    unused_uids(json_object_get(record, "mail")) != unused)
			coverage_add_gap(&backup->coverage,
					 field_number(record, "id"), name);
		json_object_del(record, "moved_below");
	}
	json_decref(by_id);
	json_decref(old);
}

/* The tree is stored as its listing and statuses have shown it. */
static bool is_current(const struct visit *visit)
{
	const json_t *mailboxes = json_object_get(visit->tree, "mailboxes");
	const json_t *record;

	FIELD_EACH (mailboxes, record) {
		const json_t *status =
			json_array_get(visit->statuses, record_at);

		if (!take_is_current(json_object_get(record, "mail"), status) ||
		    !json_object_get(status, "moved_below"))
			return false;
	}
	return json_array_size(mailboxes) == visit->listed->count;
}

/*
 * A stamp promises that the same listing and statuses would lead to the same
 * stored tree again, without a request.
 */
static bool may_stamp(const struct visit *visit)
{
	const json_t *status;

	FIELD_EACH (visit->statuses, status)
		if (json_object_get(status, "vacation"))
			return false;
	return true;
}

static enum err take_tree(struct backup *backup, const struct visit *visit)
{
	uint64_t all_found =
		backup->found_again + json_object_size(visit->stored);
	struct tree_stamp stamp = { 0 };
	struct slice watch = SLICE_NONE;
	json_t *whole;
	enum err err = read_tree(backup, visit, &whole);

	if (whole) {
		backup->found_again = all_found;
		note_gaps(backup, visit->last, whole);
	} else if (is_current(visit)) {
		watch = watch_of(backup, visit);
		if (may_stamp(visit))
			stamp = visit->listed->stamp;
	}
	if (!err)
		store_tree(backup, whole ? whole : visit->tree, stamp, watch);
	json_decref(whole);
	return !err && backup->taker.blobs->failed ? ERR_IO : err;
}

/* What take_tree comes to for an unchanged tree. */
static void keep_tree(struct backup *backup, const struct listing *listing,
		      const struct visit *visit)
{
	const struct listed_tree *listed = visit->listed;
	struct tree_entry entry = *visit->last;

	for (size_t i = 0; i < listed->count; i++) {
		coverage_add(&backup->coverage,
			     listing->mailboxes[listed->first + i].id);
		CRASH_POINT("backup_mailbox_read");
	}
	entry.mailboxes = (uint32_t)listed->count;
	entry.watch = watch_of(backup, visit);
	entry.is_doubted = false;
	tree_list_add(&backup->listed, &entry);
	backup->found_again += listed->count;
	progress_add(&backup->taker.progress,
		     backup->passes == 0 ? entry.messages : 0, entry.name);
}

/* ---- pages of the directory ---- */

static const struct tree_entry *find_last(struct backup *backup,
					  const char *name, uint64_t user)
{
	if (backup->follows_users && user != 0)
		return tree_list_find_id(&backup->last_trees, user);
	return tree_list_find(&backup->last_trees, name);
}

static bool is_unchanged(struct backup *backup, const struct visit *visit)
{
	const struct tree_entry *last = visit->last;
	struct blob blob;

	return last && last->stamp.is_set &&
	       memcmp(last->stamp.bytes, visit->listed->stamp.bytes,
		      TREE_STAMP_SIZE) == 0 &&
	       blob_find(backup->taker.blobs, &last->blob, &blob);
}

/* Parses the tree if it has changed, and announces the reads that it needs. */
static enum err plan_visit(struct backup *backup, const struct listing *listing,
			   const struct listed_tree *listed,
			   struct visit *visit)
{
	json_t *early = json_object_get(backup->whole, listed->name);
	const json_t *mailboxes;
	const json_t *record;
	json_t *old;

	visit->listing = listing;
	visit->listed = listed;
	visit->last = find_last(backup, listed->name, listed->id);
	if (early && field_number(early, "id") == listed->id &&
	    visit->last == tree_list_find(&backup->last_trees, listed->name))
		visit->early = early;
	else if (is_unchanged(backup, visit))
		return ERR_NONE;
	CRASH_POINT("backup_tree_changed");
	visit->tree = field_parse(listed->text);
	mailboxes = json_object_get(visit->tree, "mailboxes");
	if (!mailboxes || json_array_size(mailboxes) != listed->count)
		return request_malformed();
	old = archive_tree(&backup->archive, visit->last);
	visit->stored = take_mailboxes_by_id(old);
	json_decref(old);
	if (visit->early)
		return ERR_NONE;
	visit->statuses = json_array();
	FIELD_EACH (mailboxes, record) {
		json_t *status = field_parse(
			listing->mailboxes[listed->first + record_at].status);

		field_append(visit->statuses, status ? status : json_null());
		plan_mailbox(backup, record, status,
			     stored_mail(backup, visit, record));
	}
	return ERR_NONE;
}

static void store_records(struct backup *backup, json_t *hashes)
{
	if (json_array_size(backup->records) > 0)
		field_append(hashes,
			     blobs_put(backup->taker.blobs, backup->records));
	json_array_clear(backup->records);
}

/* A record that comes or goes changes only its own array. */
static void add_records(struct backup *backup, const json_t *records,
			json_t *hashes)
{
	json_t *record;

	note_kinds(backup, records);
	FIELD_EACH (records, record) {
		uint64_t hash = xxh3(slice_str(field_string(record, "name")));

		backup->cluster_has_secrets |=
			*field_string(record, "proxy_user") ||
			(field_is(record, "kind", "dkim") &&
			 field_flag(record, "published"));
		json_array_append(backup->records, record);
		if (hash % RECORDS_TYPICAL == 0 ||
		    json_array_size(backup->records) == RECORDS_MAX)
			store_records(backup, hashes);
	}
}

static enum err take_page(struct backup *backup, const struct listing *listing,
			  json_t *hashes)
{
	size_t count = listing->tree_count;
	struct visit *visits = mem_zalloc(count + 1, sizeof(*visits));
	enum err err = ERR_NONE;

	json_object_update_missing(backup->departures, listing->groups);
	json_object_update(backup->kinds, listing->kinds);
	backup->listings += count;
	add_records(backup, listing->records, hashes);
	feed_add_tokens(listing->foreign_reads, &backup->feed.foreign_reads);
	for (size_t i = 0; !err && i < count; i++)
		err = plan_visit(backup, listing, &listing->trees[i],
				 &visits[i]);
	for (size_t i = 0; i < count; i++) {
		if (!err && visits[i].tree)
			err = take_tree(backup, &visits[i]);
		else if (!err)
			keep_tree(backup, listing, &visits[i]);
		json_decref(visits[i].tree);
		json_decref(visits[i].statuses);
		json_decref(visits[i].stored);
	}
	ahead_clear(&backup->taker);
	mem_free(visits);
	return err;
}

enum err take_pages(struct backup *backup, json_t *args, bool alone,
		    json_t *hashes)
{
	enum err err = ERR_NONE;

	while (args) {
		struct listing listing;

		field_mark(args, "trace", backup->has_feed);
		err = listing_read(&listing, &backup->taker, args);
		if (!err)
			err = take_page(backup, &listing, hashes);
		args = err || alone ? NULL : json_incref(listing.next);
		listing_fini(&listing);
	}
	store_records(backup, hashes);
	return err;
}

enum err take_to_end(struct backup *backup, const char *part)
{
	json_array_clear(backup->after);
	buf_clear(&backup->feed.foreign_reads);
	return take_pages(backup, FIELDS("part", part), false, backup->after);
}

enum err take_changed(struct backup *backup)
{
	json_t *trees = backup->feed.trees;
	void *it = json_object_iter(trees);
	enum err err = ERR_NONE;

	while (!err && it) {
		json_t *some = json_object();

		for (; it && json_object_size(some) < NAMED_MAX;
		     it = json_object_iter_next(trees, it))
			json_object_set(some, json_object_iter_key(it),
					json_object_iter_value(it));
		err = take_pages(backup, FIELDS("part", "named", "trees", some),
				 false, backup->after);
	}
	if (!err && backup->feed.foreign_changed)
		err = take_to_end(backup, "foreign");
	return err;
}
