/*
 * Reads the running cluster for one snapshot (take_pass.h).
 *
 * Mailboxes are read one after another, so a message can move from one that is
 * still to be read into one that was. Further passes therefore add what has
 * arrived since, until one of them has missed no arrival, or has made up for
 * that with a cut. See "Consistency" in docs/design/backup.md.
 *
 * If the feed knows what has changed, a pass lists only those trees. For any
 * other, the feed's answer is as good as a listing with the same result.
 */
#include "cmd/backup/take/take_pass.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cmd/backup/take/take_ahead.h"
#include "cmd/backup/take/take_cut.h"
#include "cmd/backup/take/take_listing.h"
#include "cmd/backup/take/take_watches.h"
#include "cmd/backup/tree_layers.h"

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

static bool may_cut(const struct backup *backup)
{
	return backup->passes > 0 && !backup->moves_unknown;
}

/* The tree that was noted first gives way. */
static void note_busy(json_t *busy, const char *name)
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
	if (may_cut(backup) && backup->unread == unread_before &&
	    (!visit->last || backup->found_again > found_before)) {
		err = cut_tree(&backup->taker, backup->departures, visit->tree,
			       whole_r);
		if (!*whole_r)
			note_busy(backup->busy, visit->listed->name);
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

/* Takes over `args`. If `alone`, the pages after that one are left out. */
static enum err take_pages(struct backup *backup, json_t *args, bool alone,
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

/* "users" is followed by the shared trees and the foreign mailboxes. */
static enum err take_to_end(struct backup *backup, const char *part)
{
	json_array_clear(backup->after);
	buf_clear(&backup->feed.foreign_reads);
	return take_pages(backup, FIELDS("part", part), false, backup->after);
}

static enum err take_changed(struct backup *backup)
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

/* ---- passes ---- */

static enum err begin_cuts(struct backup *backup)
{
	json_t *trees = json_array();
	enum err err;

	FIELD_EACH_KEY (backup->busy, it) {
		json_t *tree =
			archive_tree(&backup->archive,
				     tree_list_find(&backup->trees,
						    json_object_iter_key(it)));

		if (tree)
			field_append(trees, tree);
	}
	err = coverage_begin(&backup->coverage, backup->taker.ctl);
	if (!err)
		err = cut_begin_pass(&backup->taker, backup->departures, trees,
				     backup->whole);
	if (!err)
		err = coverage_note_cuts(&backup->coverage, backup->taker.ctl,
					 backup->departures, backup->whole);
	json_decref(trees);
	return err;
}

static enum err check_departures(struct backup *backup)
{
	json_t *busy = json_array();
	const json_t *name;
	bool missed;
	enum err err = coverage_check(&backup->coverage, backup->taker.ctl,
				      backup->departures, busy, &missed);

	backup->missed |= missed;
	FIELD_EACH (busy, name)
		note_busy(backup->busy, json_string_value(name));
	json_decref(busy);
	return err;
}

static enum err read_feed(struct backup *backup)
{
	enum err err = ERR_NONE;

	if (!backup->has_feed)
		feed_fini(&backup->feed);
	if (backup->passes == 0 && feed_has_begun(&backup->feed) &&
	    !backup->has_resumed)
		err = recheck_step(&backup->recheck, backup->taker.ctl,
				   &backup->trees, &backup->feed);
	if (!err && backup->has_feed)
		err = feed_read(&backup->feed, &backup->taker,
				backup->departures);
	if (err)
		return err;
	/* Such a name is not UTF-8, and no request can ask for it. */
	for (size_t i = 0; backup->feed.is_known && i < backup->trees.count;
	     i++)
		backup->feed.is_known = *backup->trees.at[i].name != 0;
	if (backup->passes == 0 && !backup->feed.is_known) {
		recheck_reset(&backup->recheck);
		json_object_clear(backup->kinds);
	}
	return ERR_NONE;
}

static bool needs_listing(void *arg, const struct tree_entry *entry)
{
	struct backup *backup = arg;

	if (json_object_get(backup->whole, entry->name))
		field_set(backup->feed.trees, entry->name, entry->user);
	return feed_selects(&backup->feed, entry);
}

/*
 * A user who is renamed during a pass can be listed twice in it. Later passes
 * therefore follow users only if coverage_check would notice such a rename.
 */
static void build_on_last_pass(struct backup *backup)
{
	struct tree_list *last = &backup->last_trees;

	if (backup->feed.is_known) {
		tree_list_take(&backup->trees, needs_listing, backup, last);
		backup->coverage.unchanged = &backup->trees;
	} else {
		*last = backup->trees;
		backup->trees = (struct tree_list){ 0 };
	}
	backup->follows_users = backup->passes == 0 ||
				(backup->counts_renames && may_cut(backup));
	backup->last_mailboxes = 0;
	for (size_t i = 0; i < last->count; i++)
		if (!backup->follows_users || last->at[i].id == 0 ||
		    tree_list_find_id(last, last->at[i].id) == &last->at[i])
			backup->last_mailboxes += last->at[i].mailboxes;
}

static void end_pass(struct backup *backup)
{
	if (backup->archive.is_layered)
		tree_layers_compare(&backup->last_trees, &backup->listed,
				    backup->stores_feed, backup->removed);
	coverage_fini(&backup->coverage);
	tree_list_fini(&backup->last_trees);
	tree_list_join(&backup->trees, &backup->listed);
	backup->passes++;
}

static enum err take_pass(struct backup *backup)
{
	enum err err = ERR_NONE;

	json_array_clear(backup->before);
	backup->found_again = backup->lost = backup->unread = 0;
	backup->deferred = 0;
	backup->missed = false;
	json_object_clear(backup->whole);
	if (may_cut(backup))
		err = begin_cuts(backup);
	CRASH_POINT("backup_pass_begun");
	if (!err)
		err = read_feed(backup);
	if (err) {
		coverage_fini(&backup->coverage);
		return err;
	}
	build_on_last_pass(backup);
	err = take_pages(backup, FIELDS("part", "cluster"), true,
			 backup->before);
	if (!err)
		err = backup->feed.is_known ? take_changed(backup)
					    : take_to_end(backup, "users");
	feed_end_listing(&backup->feed, !err);
	/* A name that the daemon refuses would fail every later snapshot. */
	if (err == ERR_SYNTAX)
		feed_fini(&backup->feed);
	backup->missed |= backup->passes == 0 ||
			  backup->found_again < backup->last_mailboxes ||
			  (backup->follows_users && !may_cut(backup));
	if (!err && may_cut(backup))
		err = check_departures(backup);
	end_pass(backup);
	return err;
}

/* ---- a snapshot ---- */

void backup_init(struct backup *backup, struct ctl *ctl)
{
	*backup = (struct backup){
		.taker = { .ctl = ctl,
			   .blobs = &backup->archive.blobs,
			   .progress.ctl = ctl },
		.layers = json_array(),
		.removed = json_object(),
		.watches = json_array(),
		.records = json_array(),
		.before = json_array(),
		.after = json_array(),
		.kinds = json_object(),
		.busy = json_object(),
		.departures = json_object(),
		.whole = json_object(),
	};
}

/*
 * A watch speaks of a tree's contents, whichever snapshot has them. Those that
 * the snapshot has stored belong to other positions than this feed's.
 */
static void keep_watches(struct backup *backup, struct tree_list *trees)
{
	static const struct tree_entry unread;

	for (size_t i = 0; i < trees->count; i++) {
		struct tree_entry *stored = &trees->at[i];
		const struct tree_entry *read =
			tree_list_find(&backup->trees, stored->name);
		struct blob blob;

		if (!read || !sha256_eq(&stored->blob, &read->blob) ||
		    !blob_find(backup->taker.blobs, &read->blob, &blob))
			read = &unread;
		if (backup->stores_feed &&
		    !slice_eq(stored->watch, read->watch))
			stored->layer = 0;
		tree_list_copy_watch(trees, stored, read);
	}
	for (size_t i = 0; i < backup->trees.count; i++) {
		const struct tree_entry *read = &backup->trees.at[i];
		const struct tree_entry *stored =
			tree_list_find(trees, read->name);

		if (!stored || stored->watch.len == 0)
			field_set(backup->feed.trees, read->name, read->user);
	}
}

void backup_build_on(struct backup *backup, const json_t *root,
		     struct tree_list *trees)
{
	if (backup->stores_feed) {
		json_decref(backup->watches);
		backup->watches =
			watches_load(backup->taker.blobs, root, trees);
	}
	if (feed_has_begun(&backup->feed))
		keep_watches(backup, trees);
	backup->feed.foreign_changed |=
		!json_equal(backup->after, json_object_get(root, "after"));
	tree_list_fini(&backup->trees);
	backup->trees = *trees;
	*trees = (struct tree_list){ 0 };
	json_array_clear(backup->layers);
	json_object_clear(backup->removed);
	json_array_extend(backup->layers, json_object_get(root, "layers"));
	json_object_update(backup->removed, json_object_get(root, "removed"));
}

/* The daily listing, which is due at once, follows the first snapshot. */
void backup_resume(struct backup *backup, const json_t *root,
		   const json_t *summary, const json_t *info)
{
	const json_t *feed = json_object_get(summary, "feed");

	if (!backup->stores_feed ||
	    !json_equal(json_object_get(feed, "default_domain"),
			json_object_get(info, "default_domain")))
		return;
	feed_resume(&backup->feed, json_object_get(feed, "positions"));
	json_object_update(backup->kinds, json_object_get(root, "kinds"));
	backup->has_resumed = true;
}

json_t *backup_feed(const struct backup *backup, const json_t *info)
{
	if (!backup->stores_feed || !backup->has_feed)
		return NULL;
	return FIELDS("positions", feed_positions(&backup->feed),
		      "default_domain",
		      json_incref(json_object_get(info, "default_domain")));
}

void backup_forget(struct backup *backup)
{
	feed_fini(&backup->feed);
	json_array_clear(backup->layers);
	json_object_clear(backup->removed);
	json_array_clear(backup->watches);
	tree_list_fini(&backup->trees);
	json_object_clear(backup->kinds);
}

void backup_fini(struct backup *backup)
{
	backup_forget(backup);
	recheck_reset(&backup->recheck);
	buf_fini(&backup->watch);
	json_decref(backup->layers);
	json_decref(backup->removed);
	json_decref(backup->watches);
	json_decref(backup->records);
	json_decref(backup->before);
	json_decref(backup->after);
	json_decref(backup->kinds);
	json_decref(backup->busy);
	json_decref(backup->departures);
	json_decref(backup->whole);
}

static void begin_snapshot(struct backup *backup, const json_t *info)
{
	const json_t *group;

	json_object_clear(backup->busy);
	json_object_clear(backup->departures);
	/* Mail can also pass through a group that has no mailbox yet. */
	FIELD_EACH (json_object_get(info, "groups"), group) {
		struct id_key key =
			id_key_of((uint64_t)json_integer_value(group));

		field_set_number(backup->departures, key.text, 0);
	}
	backup->passes = 0;
	backup->listings = 0;
	backup->has_feed =
		field_flag(info, "has_feed") && TUNED(backup_feed, 1) != 0;
	backup->moves_unknown = false;
	backup->counts_renames = json_object_get(info, "groups") != NULL;
	backup->taker.halted = json_object_get(info, "halted");
	backup->taker.waited_in_vain = backup->taker.defers = false;
	backup->taker.progress.done = 0;
}

static void count_trees(struct backup *backup)
{
	backup->users = backup->mailboxes = backup->messages = 0;
	for (size_t i = 0; i < backup->trees.count; i++) {
		const struct tree_entry *entry = &backup->trees.at[i];

		backup->users += entry->id != 0;
		backup->mailboxes += entry->mailboxes;
		backup->messages += entry->messages;
	}
}

enum err backup_take(struct backup *backup, const json_t *info)
{
	enum err err;

	begin_snapshot(backup, info);
	lanes_init(&backup->taker.lanes, backup->taker.ctl);
	do
		err = take_pass(backup);
	while (!err && backup->missed &&
	       backup->passes < TUNED(backup_passes, BACKUP_PASSES_MAX));
	lanes_fini(&backup->taker.lanes);
	count_trees(backup);
	backup->has_resumed = false;
	return err;
}

json_t *backup_store_root(struct backup *backup, const json_t *info)
{
	json_t *root =
		json_pack("{s:s, s:O, s:O, s:O}", "cluster",
			  field_string(info, "cluster"), "kinds", backup->kinds,
			  "before", backup->before, "after", backup->after);
	struct blobs *blobs = backup->taker.blobs;
	json_t *hash;

	if (backup->archive.is_layered) {
		size_t n = tree_layers_store(blobs, backup->layers,
					     &backup->trees, backup->removed);

		if (backup->stores_feed && n > 0)
			watches_store(blobs, backup->watches, n,
				      &backup->trees);
		if (backup->stores_feed)
			json_object_set(root, "watches", backup->watches);
		json_object_set(root, "layers", backup->layers);
		hash = blobs_put(blobs, root);
	} else {
		hash = tree_layers_put(blobs, root, &backup->trees,
				       field_flag(info, "hints"));
	}
	json_decref(root);
	return hash;
}
