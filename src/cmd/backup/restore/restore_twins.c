/*
 * Finds the events and contacts that have moved since the snapshot.
 *
 * A UID names one object of a collection, and one meeting of all of a user's
 * calendars (RFC 6638 3.2.4.1). A twin is an object of the cluster that has the
 * UID of one in the snapshot, but is stored under another name or calendar.
 */
#include "base/text/base64.h"
#include "base/text/printable.h"
#include "cmd/backup/restore/restore.h"
#include "backup/stored.h"
#include "server/admin/backup/sharee.h"
#include "vobject/accept.h"

/* A row's key in `restore->twins`. A sharee's row has that of its event. */
static const char *key_of(const struct row *row, struct buf *key)
{
	struct sha256 hash = backup_uid_hash(row->record);

	buf_clear(key);
	hex_encode(sha256_slice(&hash), key);
	return buf_cstr(key);
}

static bool is_in(const json_t *twin, const json_t *mailbox)
{
	return json_equal(json_object_get(twin, "mailbox"),
			  json_object_get(mailbox, "name"));
}

/* ---- what the user has today ---- */

struct collection {
	json_t *twins;
	json_t *name;
};

static enum err add_objects(void *arg, struct rows *rows)
{
	const struct collection *collection = arg;
	json_t *twins = collection->twins;
	struct buf key = { 0 };

	for (const struct row *row = rows->at; row < rows->at + rows->count;
	     row++) {
		if (backup_sharee_of(row->name) != 0)
			continue;
		if (!json_object_get(twins, key_of(row, &key)))
			field_set(twins, buf_cstr(&key), json_array());
		field_append(json_object_get(twins, buf_cstr(&key)),
			     FIELDS("mailbox", json_incref(collection->name),
				    "tagged", backup_is_meeting(row->record),
				    "name", field_of_text(row->name)));
	}
	buf_fini(&key);
	return ERR_NONE;
}

static enum err add_collection(struct restore *restore, const json_t *mailbox)
{
	struct collection collection = { restore->twins,
					 json_object_get(mailbox, "name") };
	enum err err =
		request_all_rows(restore->ctl, field_number(mailbox, "id"),
				 ALL_UIDS, add_objects, &collection);

	return err == ERR_GONE ? ERR_NONE : err;
}

/* Marks the twins that the snapshot has too, such as imported copies. */
static void mark_old(struct restore *restore, const json_t *record)
{
	struct stored *stored = stored_begin(&restore->archive.blobs,
					     json_object_get(record, "mail"));
	struct buf key = { 0 };
	const struct row *row;
	json_t *twin;

	while ((row = stored_next(stored))) {
		json_t *twins =
			json_object_get(restore->twins, key_of(row, &key));

		FIELD_EACH (twins, twin)
			if (is_in(twin, record))
				json_object_set_new(twin, "old", json_true());
	}
	stored_end(&stored);
	buf_fini(&key);
}

static enum err load(struct restore *restore, const json_t *tree)
{
	json_t *now;
	enum err err = request_tree(restore->ctl, field_string(tree, "name"),
				    field_string(tree, "user"), false, &now);
	const json_t *record;

	restore->twins = json_object();
	FIELD_EACH (json_object_get(now, "mailboxes"), record)
		if (!err && backup_has_objects(field_string(record, "name")) &&
		    field_number(record, "id") != 0 &&
		    !field_flag(record, "quarantined"))
			err = add_collection(restore, record);
	FIELD_EACH (json_object_get(tree, "mailboxes"), record)
		if (!err && json_object_size(restore->twins) > 0 &&
		    !json_object_get(record, "held") &&
		    backup_is_calendar(field_string(record, "name")))
			mark_old(restore, record);
	json_decref(now);
	if (err)
		restore_twins_forget(restore);
	return err;
}

void restore_twins_forget(struct restore *restore)
{
	json_decref(restore->twins);
	restore->twins = NULL;
}

/* ---- what must stay out ---- */

/* A meeting has no Schedule-Tag if it was imported, or scheduling is off. */
static bool has_organizer(struct blobs *blobs, const struct row *row)
{
	struct buf text = { 0 };
	struct blob blob;
	bool has = check_body(blobs, row, &blob) &&
		   blobs_load_text(blobs, &row->hash, &text) &&
		   vobject_has_organizer(buf_slice(&text));

	buf_fini(&text);
	return has;
}

static bool is_same_meeting(struct restore *restore, const struct row *row,
			    const json_t *twin)
{
	bool tagged = backup_is_meeting(row->record);

	if (!backup_is_calendar(field_string(twin, "mailbox")))
		return false;
	if (field_flag(twin, "old"))
		return tagged && field_flag(twin, "tagged");
	return tagged || field_flag(twin, "tagged") ||
	       has_organizer(&restore->archive.blobs, row);
}

/* The one of `twins` that keeps the row out, or NULL. */
static const json_t *choose_twin(struct restore *restore, const json_t *record,
				 const struct row *row, const json_t *twins)
{
	const json_t *twin;

	FIELD_EACH (twins, twin)
		if (is_in(twin, record))
			return slice_eq(slice_str(field_string(twin, "name")),
					row->name)
				       ? NULL
				       : twin;
	if (backup_is_calendar(field_string(record, "name")))
		FIELD_EACH (twins, twin)
			if (is_same_meeting(restore, row, twin))
				return twin;
	return NULL;
}

static void report(struct restore *restore, const json_t *record,
		   const struct row *row, const json_t *twin)
{
	struct buf text = { 0 };
	struct buf shown = { 0 };

	buf_printf(&text, "%s: %.*s, because %s in %s has its UID",
		   field_string(record, "name"), SLICE_FMT(row->name),
		   field_string(twin, "name"), field_string(twin, "mailbox"));
	printable_add(buf_slice(&text), &shown);
	restore_note_loss(restore, "%s", buf_cstr(&shown));
	restore->harmless++;
	buf_fini(&text);
	buf_fini(&shown);
}

/* Adds the sharees' rows of the events whose keys are in `moved`. */
static void skip_personal(struct restore *restore, const json_t *mail,
			  const json_t *moved, struct uidset *skipped)
{
	struct stored *stored = stored_begin(&restore->archive.blobs, mail);
	struct buf key = { 0 };
	const struct row *row;

	while ((row = stored_next(stored)))
		if (backup_sharee_of(row->name) != 0 &&
		    json_object_get(moved, key_of(row, &key)))
			uidset_add(skipped, row->uid, row->uid);
	stored_end(&stored);
	buf_fini(&key);
}

enum err restore_twins_find(struct restore *restore, const json_t *tree,
			    const json_t *record, struct uidset *skipped)
{
	const json_t *mail = json_object_get(record, "mail");
	struct buf key = { 0 };
	struct stored *stored;
	const struct row *row;
	json_t *moved;
	enum err err;

	if (restore->whole || !backup_has_objects(field_string(record, "name")))
		return ERR_NONE;
	err = restore->twins ? ERR_NONE : load(restore, tree);
	if (err)
		return err;
	moved = json_object();
	stored = stored_begin(&restore->archive.blobs, mail);
	while ((row = stored_next(stored))) {
		const json_t *twin;

		if (backup_sharee_of(row->name) != 0)
			continue;
		twin = choose_twin(
			restore, record, row,
			json_object_get(restore->twins, key_of(row, &key)));
		if (!twin)
			continue;
		report(restore, record, row, twin);
		uidset_add(skipped, row->uid, row->uid);
		if (!is_in(twin, record))
			json_object_set_new(moved, buf_cstr(&key), json_true());
	}
	stored_end(&stored);
	if (json_object_size(moved) > 0)
		skip_personal(restore, mail, moved, skipped);
	json_decref(moved);
	buf_fini(&key);
	return ERR_NONE;
}

/* ---- what has come back ---- */

/* Another cluster may be a test copy, which must mail no guest. */
void restore_announce(struct restore *restore, const char *mailbox,
		      const json_t *meetings)
{
	struct buf text = { 0 };
	json_t *name;

	if (restore->whole || json_array_size(meetings) == 0)
		return;
	if (restore_is_foreign(restore)) {
		(void)tell("warning: the meetings in %s are from another "
			   "cluster, so they invite nobody and book no room",
			   mailbox);
		return;
	}
	FIELD_EACH (meetings, name) {
		json_t *answer = NULL;

		if (request(restore->ctl, "restore.meeting",
			    json_pack("{s:s, s:O}", "name", mailbox, "entry",
				      name),
			    &answer) ||
		    !field_flag(answer, "announced")) {
			buf_clear(&text);
			printable_add(field_slice(name), &text);
			restore_note_loss(restore,
					  "%s: the invitations and replies of "
					  "%s; delete and undelete it",
					  mailbox, buf_cstr(&text));
		}
		json_decref(answer);
	}
	buf_fini(&text);
}
