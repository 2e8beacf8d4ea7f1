/*
 * `murderctl backup DIR`: adds a snapshot of the running cluster.
 *
 * Mailboxes are read one after another, so a message can move from one that is
 * still to be read into one that was. Further passes therefore add what has
 * arrived since, until one of them has missed no arrival, or has made up for
 * that with a cut. See "Consistency" in docs/design/backup.md.
 */
#include "cmd/backup/take.h"

#include <inttypes.h>

#include "base/fault.h"
#include "cmd/backup/archive.h"
#include "cmd/backup/dates.h"
#include "cmd/backup/heal.h"
#include "cmd/backup/moment.h"
#include "cmd/backup/take_cut.h"
#include "cmd/backup/take_departures.h"
#include "cmd/ctl_command.h"

#define PASSES_MAX 10

/* Trees are objects by name, with the entries of a snapshot's root. */
struct backup {
	struct taker taker;
	struct archive archive;
	json_t *old_trees; /* of the last snapshot, if it can be built on */

	bool moves_unknown; /* some group has not recorded all arrivals by MOVE
			     */

	json_t *busy; /* as keys: trees in which a pass may have missed mail */

	/* of the pass before; NULL during the first */
	json_t *last_trees;
	uint64_t last_mailboxes;

	/* of this pass */
	json_t *trees;
	json_t *before; /* hashes of the records that precede the trees */
	json_t *after;
	json_t *kinds;      /* as keys */
	json_t *statuses;   /* by mailbox id, of one page of the directory */
	json_t *departures; /* by group, at the start */
	json_t *whole;      /* busy trees that were cut at the start, by name */
	struct coverage coverage;
	uint64_t users;
	uint64_t mailboxes;
	uint64_t found_again; /* mailboxes of the pass before */
	uint64_t messages;
	uint64_t lost;
	bool missed;      /* a message came and went */
	bool tree_missed; /* the same, in the current tree */
};

static struct id_key key_of(const json_t *object, const char *field)
{
	return id_key_of(field_number(object, field));
}

/* ---- the status of many mailboxes at once ---- */

static enum err read_statuses(struct backup *backup, json_t *records)
{
	json_t *ids = json_array();
	const json_t *record;
	json_t *answer;
	enum err err;

	FIELD_EACH (records, record)
		json_array_append(ids, json_object_get(record, "id"));
	err = request_document(
		backup->taker.ctl, "backup.read",
		json_pack("{s:s, s:O, s:o}", "what", "status", "group",
			  json_object_get(json_array_get(records, 0), "group"),
			  "mailboxes", ids),
		&answer);
	FIELD_EACH (records, record) {
		struct id_key id = key_of(record, "id");

		json_object_set(backup->statuses, id.text,
				json_array_get(answer, record_at));
	}
	json_decref(answer);
	json_array_clear(records);
	return err;
}

/* Collects the record under its group, and asks when there are enough. */
static enum err queue_status(struct backup *backup, json_t *groups,
			     json_t *record)
{
	struct id_key group = key_of(record, "group");
	json_t *queue = json_object_get(groups, group.text);

	if (!json_object_get(backup->departures, group.text))
		field_set_number(backup->departures, group.text, 0);
	if (!queue) {
		queue = json_array();
		json_object_set_new(groups, group.text, queue);
	}
	json_array_append(queue, record);
	return json_array_size(queue) == BACKUP_STATUS_MAX
		       ? read_statuses(backup, queue)
		       : ERR_NONE;
}

static enum err read_page_statuses(struct backup *backup, const json_t *trees)
{
	json_t *groups = json_object();
	enum err err = ERR_NONE;
	const json_t *tree;
	json_t *record;

	json_object_clear(backup->statuses);
	FIELD_EACH (trees, tree)
		FIELD_EACH (json_object_get(tree, "mailboxes"), record)
			if (!err)
				err = queue_status(backup, groups, record);
	for (void *it = json_object_iter(groups); it && !err;
	     it = json_object_iter_next(groups, it))
		if (json_array_size(json_object_iter_value(it)) > 0)
			err = read_statuses(backup, json_object_iter_value(it));
	json_decref(groups);
	return err;
}

/* ---- trees ---- */

/* NULL if there is no such tree. */
static json_t *stored_tree(struct backup *backup, const json_t *trees,
			   const char *name)
{
	const json_t *entry = json_object_get(trees, name);

	return blobs_get(backup->taker.blobs, json_object_get(entry, "blob"));
}

/* UIDs below UIDNEXT for which the backup has no message. */
static uint64_t unused_uids(const json_t *mail)
{
	return field_number(mail, "uidnext") - 1 -
	       field_number(mail, "messages") - field_number(mail, "lost");
}

static enum err take_vacation(struct backup *backup, json_t *record,
			      json_t *status)
{
	json_t *records;
	enum err err;

	if (json_object_del(status, "vacation") != 0)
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

/* `stored` is its record in the pass before, or else in the last snapshot. */
static enum err take_mailbox(struct backup *backup, json_t *record,
			     const json_t *stored)
{
	struct id_key id = key_of(record, "id");
	json_t *status = json_object_get(backup->statuses, id.text);
	json_t *mail = json_object_get(stored, "mail");
	uint64_t unused = 0;
	uint64_t uidnext = 0;
	enum err err = take_vacation(backup, record, status);

	if (err) {
		backup->tree_missed = true;
		return err;
	}
	if (json_is_object(status) &&
	    json_object_del(status, "moved_below") != 0)
		backup->moves_unknown = true;
	backup->taker.moved_below = 0;
	if (backup->last_trees && mail) {
		uidnext = field_number(mail, "uidnext");
		backup->found_again++;
		unused = unused_uids(json_incref(mail));
		if (field_number(status, "uidnext") != uidnext)
			err = take_arrivals(&backup->taker, record, mail);
	} else {
		if (field_number(stored, "uidvalidity") !=
		    field_number(record, "uidvalidity"))
			mail = NULL;
		err = take_mail(&backup->taker, record, mail, status, &mail);
	}
	backup->tree_missed |= err || (unused_uids(mail) != unused &&
				       !only_new_mail(backup, uidnext));
	json_object_del(record, "group");
	json_object_set_new(record, "mail", mail);
	CRASH_POINT("backup_mailbox_read");
	return err;
}

static void note_kinds(struct backup *backup, const json_t *records)
{
	const json_t *record;

	FIELD_EACH (records, record)
		json_object_set_new(backup->kinds, field_string(record, "kind"),
				    json_true());
}

static void store_tree(struct backup *backup, const json_t *tree)
{
	const json_t *mailboxes = json_object_get(tree, "mailboxes");
	const json_t *record;
	uint64_t messages = 0;

	FIELD_EACH (mailboxes, record) {
		const json_t *mail = json_object_get(record, "mail");

		coverage_add(&backup->coverage, field_number(record, "id"));
		messages += field_number(mail, "messages");
		backup->lost += field_number(mail, "lost");
		note_kinds(backup, json_object_get(record, "annotations"));
	}
	backup->users += json_object_get(tree, "user") != NULL;
	backup->mailboxes += json_array_size(mailboxes);
	backup->messages += messages;
	note_kinds(backup, mailboxes);
	note_kinds(backup, json_object_get(tree, "records"));
	json_object_set_new(backup->trees, field_string(tree, "name"),
			    json_pack("{s:o, s:O*, s:O*, s:I}", "blob",
				      blobs_put(backup->taker.blobs, tree),
				      "user", json_object_get(tree, "user"),
				      "id", json_object_get(tree, "id"),
				      "messages", (json_int_t)messages));
}

/* Reads the tree's mailboxes one by one, and sets `tree_missed`. */
static enum err take_mailboxes(struct backup *backup, json_t *tree,
			       const json_t *old)
{
	json_t *stored = take_mailboxes_by_id(old);
	uint64_t expected = backup->found_again + json_object_size(stored);
	json_t *kept = json_array();
	enum err err = ERR_NONE;
	json_t *record;

	backup->tree_missed = false;
	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		struct id_key id = key_of(record, "id");

		err = take_mailbox(backup, record,
				   json_object_get(stored, id.text));
		if (!err)
			json_array_append(kept, record);
		else if (err == ERR_GONE)
			err = ERR_NONE;
		else
			break;
	}
	json_decref(stored);
	json_object_set_new(tree, "mailboxes", kept);
	backup->tree_missed |= backup->found_again < expected;
	return err;
}

static bool may_cut(const struct backup *backup)
{
	return backup->last_trees && !backup->moves_unknown;
}

/* The tree that was noted first gives way. */
static void note_busy(json_t *busy, const char *name)
{
	json_object_del(busy, name);
	if (json_object_size(busy) == CUT_BUSY_MAX)
		json_object_del(busy,
				json_object_iter_key(json_object_iter(busy)));
	json_object_set_new(busy, name, json_true());
}

/* Gives the tree's cut, if it needs one and gets one. */
static enum err read_tree(struct backup *backup, json_t *tree,
			  const json_t *old, json_t **whole_r)
{
	const char *name = field_string(tree, "name");
	json_t *early = json_object_get(backup->whole, name);
	uint64_t found_before = backup->found_again;
	enum err err;

	*whole_r = NULL;
	if (early && field_number(early, "id") == field_number(tree, "id")) {
		*whole_r = json_incref(early);
		return ERR_NONE;
	}
	err = take_mailboxes(backup, tree, old);
	if (err || !backup->tree_missed)
		return err;
	/* A tree without any of the old mailboxes may just have their name. */
	if (may_cut(backup) && (!old || backup->found_again > found_before)) {
		err = cut_tree(&backup->taker, backup->departures, tree,
			       whole_r);
		if (!*whole_r)
			note_busy(backup->busy, name);
	}
	backup->missed |= !*whole_r;
	return err;
}

/* Notes the mailboxes in which a cut has passed over old mail. */
static void note_gaps(struct backup *backup, const json_t *cut)
{
	const char *name = field_string(cut, "name");
	json_t *old = stored_tree(backup, backup->last_trees, name);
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

static enum err take_tree(struct backup *backup, json_t *tree)
{
	json_t *old = stored_tree(backup,
				  backup->last_trees ? backup->last_trees
						     : backup->old_trees,
				  field_string(tree, "name"));
	uint64_t all_found = backup->found_again +
			     json_array_size(json_object_get(old, "mailboxes"));
	json_t *whole;
	enum err err = read_tree(backup, tree, old, &whole);

	if (whole) {
		backup->found_again = all_found;
		note_gaps(backup, whole);
	}
	if (!err)
		store_tree(backup, whole ? whole : tree);
	json_decref(whole);
	json_decref(old);
	return !err && backup->taker.blobs->failed ? ERR_IO : err;
}

/* ---- passes ---- */

static enum err take_page(struct backup *backup, const json_t *page,
			  json_t *hashes)
{
	const json_t *records = json_object_get(page, "records");
	const json_t *trees = json_object_get(page, "trees");
	enum err err = read_page_statuses(backup, trees);
	json_t *tree;

	note_kinds(backup, records);
	if (json_array_size(records) > 0)
		json_array_append_new(hashes,
				      blobs_put(backup->taker.blobs, records));
	FIELD_EACH (trees, tree)
		if (!err)
			err = take_tree(backup, tree);
	return err;
}

static enum err begin_cuts(struct backup *backup)
{
	json_t *trees = json_array();
	enum err err;

	FIELD_EACH_KEY (backup->busy, it) {
		json_t *tree = stored_tree(backup, backup->last_trees,
					   json_object_iter_key(it));

		if (tree)
			json_array_append_new(trees, tree);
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

static enum err take_pass(struct backup *backup)
{
	json_t *args;
	json_t *hashes = backup->before;
	enum err err = ERR_NONE;

	json_decref(backup->last_trees);
	backup->last_trees = backup->trees;
	backup->last_mailboxes = backup->mailboxes;
	backup->trees = json_object();
	json_array_clear(backup->before);
	json_array_clear(backup->after);
	backup->users = backup->mailboxes = backup->found_again = 0;
	backup->messages = backup->lost = 0;
	backup->missed = false;
	json_object_clear(backup->whole);
	if (may_cut(backup))
		err = begin_cuts(backup);
	CRASH_POINT("backup_pass_begun");
	args = err ? NULL : json_pack("{s:s}", "part", "cluster");
	while (args) {
		json_t *page;

		err = request_document(backup->taker.ctl, "backup.directory",
				       args, &page);
		if (!err)
			err = take_page(backup, page, hashes);
		args = err ? NULL : json_incref(json_object_get(page, "next"));
		hashes = backup->after;
		json_decref(page);
	}
	backup->missed |= !backup->last_trees ||
			  backup->found_again < backup->last_mailboxes;
	if (!err && may_cut(backup))
		err = check_departures(backup);
	coverage_fini(&backup->coverage);
	json_object_clear(backup->old_trees);
	return err;
}

/* ---- the snapshot ---- */

/* A new cluster must not bury the backups that it is to be restored from. */
static bool may_continue(const struct backup *backup, const json_t *info,
			 const json_t *root)
{
	const char *last = field_string(root, "cluster");

	if (!root || strcmp(last, field_string(info, "cluster")) == 0 ||
	    strcmp(last, field_string(info, "origin")) == 0)
		return true;
	return tell("%s has the backups of another cluster; restore them "
		    "first, or choose another directory",
		    backup->archive.path);
}

/*
 * Finds what the new snapshot can build on. A copy
 * that was made during a backup can have the last snapshot without all its
 * packs; its inventory then has neither.
 */
static bool read_last(struct backup *backup, const json_t *info)
{
	struct archive *archive = &backup->archive;
	size_t count = json_array_size(archive->snapshots);
	json_t *root;
	bool good;

	if (count == 0)
		return true;
	root = archive_root(archive, archive_name(archive, count - 1));
	good = may_continue(backup, info, root);
	if (!archive->complete)
		(void)tell("warning: the backup is incomplete; this run stores "
			   "again what the cluster still has");
	else if (archive->last_listed &&
		 json_equal(json_object_get(root, "cluster"),
			    json_object_get(info, "cluster")))
		backup->old_trees = json_incref(json_object_get(root, "trees"));
	json_decref(root);
	return good;
}

static json_t *summary_of(struct backup *backup, const json_t *info)
{
	json_t *root = json_pack(
		"{s:s, s:O, s:O, s:O, s:O}", "cluster",
		field_string(info, "cluster"), "kinds", backup->kinds, "before",
		backup->before, "trees", backup->trees, "after", backup->after);
	json_t *summary = json_pack("{s:o}", "root",
				    blobs_put(backup->taker.blobs, root));

	json_decref(root);
	json_object_set(summary, "index", json_object_get(info, "index"));
	field_set_number(summary, "users", backup->users);
	field_set_number(summary, "mailboxes", backup->mailboxes);
	field_set_number(summary, "messages", backup->messages);
	field_set_number(summary, "lost", backup->lost);
	json_object_set_new(summary, "settled", json_boolean(!backup->missed));
	if (blobs_seal(backup->taker.blobs))
		field_set_number(summary, "written",
				 backup->taker.blobs->written);
	return summary;
}

static void report(const struct ctl *ctl, const char *name, json_t *summary)
{
	ctl_end_progress(ctl);
	json_object_set_new(summary, "snapshot", json_string(name));
	json_object_del(summary, "root");
	json_object_del(summary, "index");
	if (ctl->json) {
		ctl_print_json(summary);
		return;
	}
	printf("snapshot %s: ", name);
	tell_counts(summary);
	ctl_print_size("; wrote ", field_number(summary, "written"), "\n");
}

static bool finish(struct backup *backup, const json_t *info, uint64_t began_ms)
{
	json_t *summary = summary_of(backup, info);
	struct buf name = { 0 };
	bool good;

	moment_name(dates_of_new(&backup->archive, info, began_ms, summary),
		    &name);
	good = archive_add(&backup->archive, buf_cstr(&name), summary);
	if (good)
		report(backup->taker.ctl, buf_cstr(&name), summary);
	json_decref(summary);
	buf_fini(&name);
	if (good && backup->lost > 0)
		return tell("the snapshot lacks %" PRIu64 " unreadable "
			    "message(s); see `murderctl status`",
			    backup->lost);
	if (good && backup->missed)
		return tell(
			"the snapshot may be incomplete: messages were being "
			"moved all the time, and one that was moved during "
			"each of %d passes is missing; run the backup again",
			PASSES_MAX);
	if (good &&
	    request(backup->taker.ctl, "backup.done",
		    json_pack("{s:I}", "time", (json_int_t)(began_ms / 1000)),
		    NULL))
		(void)tell("warning: the snapshot is complete, but monitoring "
			   "does not know of it");
	return good;
}

static bool run(struct backup *backup, const json_t *info)
{
	uint64_t began_ms = dates_now_ms(info);
	unsigned passes = 0;
	const json_t *group;
	enum err err;

	/* Mail can also pass through a group that has no mailbox yet. */
	FIELD_EACH (json_object_get(info, "groups"), group) {
		struct id_key key =
			id_key_of((uint64_t)json_integer_value(group));

		field_set_number(backup->departures, key.text, 0);
	}
	heal_begin(&backup->archive);
	if (!read_last(backup, info))
		return false;
	do
		err = take_pass(backup);
	while (!err && backup->missed &&
	       ++passes < TUNED(backup_passes, PASSES_MAX));
	if (!err)
		return finish(backup, info, began_ms);
	return tell("the backup is incomplete; run it again to %s",
		    blobs_seal(backup->taker.blobs)
			    ? "continue"
			    : "continue, once the files can be written");
}

enum ctl_status ctl_run_backup(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	struct backup backup = {
		.taker = { .ctl = ctl,
			   .blobs = &backup.archive.blobs,
			   .progress.ctl = ctl },
	};
	json_t *info;
	bool good = !request(ctl, "backup.info", json_object(), &info);

	if (good && json_object_get(info, "restoring"))
		good = tell("the restore of snapshot %s has not finished; run "
			    "`murderctl restore` again first",
			    field_string(info, "restoring"));
	if (good) {
		backup.before = json_array();
		backup.after = json_array();
		backup.kinds = json_object();
		backup.statuses = json_object();
		backup.busy = json_object();
		backup.departures = json_object();
		backup.whole = json_object();
		good = archive_open(&backup.archive, line->args[0],
				    ARCHIVE_ADD) &&
		       run(&backup, info);
		if (good)
			heal_finish(ctl, &backup.archive);
		archive_close(&backup.archive);
	}
	json_decref(backup.before);
	json_decref(backup.after);
	json_decref(backup.kinds);
	json_decref(backup.statuses);
	json_decref(backup.busy);
	json_decref(backup.departures);
	json_decref(backup.whole);
	json_decref(backup.trees);
	json_decref(backup.last_trees);
	json_decref(backup.old_trees);
	json_decref(info);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
