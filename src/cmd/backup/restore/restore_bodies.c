/*
 * Restores damaged bodies (restore_bodies.h).
 */
#include "cmd/backup/restore/restore_bodies.h"

#include <inttypes.h>

/* ---- one body ---- */

bool restore_send_blob(struct blobs *blobs, const struct blob *blob,
		       struct request_input *input)
{
	return blob_read(blobs, blob, request_input_add, input) ||
	       tell("%s can no longer be read", buf_cstr(&blob->pack->path));
}

struct stored_body {
	struct blobs *blobs;
	struct blob blob;
};

static bool write_body(struct request_input *input)
{
	const struct stored_body *body = input->arg;

	return restore_send_blob(body->blobs, &body->blob, input);
}

enum err restore_body(struct ctl *ctl, struct blobs *blobs,
		      const struct sha256 *hash, json_t *where)
{
	struct stored_body body = { .blobs = blobs };
	struct request_input input = { .write = write_body, .arg = &body };

	if (!blob_find(blobs, hash, &body.blob) ||
	    !check_blob(blobs, &body.blob)) {
		json_decref(where);
		return ERR_MISSING_BODY;
	}
	field_set(where, "hash", field_of_hash(hash));
	field_set(where, "size", body.blob.entry.size);
	return request_with(ctl, "restore.body", where, &input, NULL);
}

/* ---- all groups ---- */

static enum err visit_group(struct ctl *ctl, json_int_t group, bool awaited,
			    absent_visit *visit, void *arg)
{
	json_t *from = json_object();
	enum err err = ERR_NONE;

	while (from && !err) {
		json_t *message;
		json_t *page;

		err = request_document(ctl, "backup.read",
				       json_pack("{s:s, s:I, s:b, s:o}", "what",
						 "absent", "group", group,
						 "awaited", awaited, "from",
						 from),
				       &page);
		FIELD_EACH (json_object_get(page, "messages"), message)
			if (!err)
				err = visit(arg, group, message);
		from = json_incref(json_object_get(page, "next"));
		json_decref(page);
	}
	json_decref(from);
	return err;
}

enum err absent_bodies_each(struct ctl *ctl, bool awaited, absent_visit *visit,
			    void *arg)
{
	json_t *status;
	enum err last = request(ctl, "status", json_object(), &status);
	const json_t *groups = json_object_get(status, "cluster_groups");
	const json_t *group;

	if (!last && json_array_size(groups) == 0) {
		(void)tell("this node cannot read the list of groups; see "
			   "`murderctl status`");
		last = ERR_UNAVAILABLE;
	}
	FIELD_EACH (groups, group) {
		json_int_t number = (json_int_t)field_number(group, "group");
		enum err err = ERR_NONE;

		ctl_draw_progress(ctl, group_at, json_array_size(groups),
				  "repairing groups");
		if (number != 0)
			err = visit_group(ctl, number, awaited, visit, arg);
		if (err)
			last = err;
		if (err == ERR_CORRUPT || err == ERR_CLOSED)
			break; /* the connection is of no more use */
	}
	json_decref(status);
	return last;
}

/* ---- a mailbox ---- */

struct scan {
	struct body_sink sink; /* first */
	struct restore *restore;
	const char *name;
	uint64_t mailbox;
	enum err err; /* of restoring a body */
};

static bool scan_wants(struct body_sink *sink unused_arg,
		       const struct row *row unused_arg)
{
	return true;
}

static void scan_begin(struct body_sink *sink, const struct row *row unused_arg)
{
	struct scan *scan = (struct scan *)sink;

	progress_add(&scan->restore->progress, 0, scan->name);
}

static void scan_discard(struct body_sink *sink unused_arg,
			 struct slice bytes unused_arg)
{
}

static bool scan_end(struct body_sink *sink, const struct row *row,
		     enum body_end how)
{
	struct scan *scan = (struct scan *)sink;
	struct restore *restore = scan->restore;
	enum err err;

	if (how != BODY_LOST)
		return true;
	err = restore_body(
		restore->ctl, &restore->archive.blobs, &row->hash,
		json_pack("{s:I}", "mailbox", (json_int_t)scan->mailbox));
	restore->repaired += !err;
	if (err != ERR_MISSING_BODY) {
		scan->err = err;
		return !err;
	}
	restore->unreadable++;
	(void)tell("%s: the %smessage with UID %" PRIu32 " cannot be read, and "
		   "the backup does not have it",
		   scan->name,
		   scan->mailbox & BACKUP_KEPT_BIT ? "expunged " : "",
		   row->uid);
	return true;
}

static enum err scan_rows(void *arg, struct rows *rows)
{
	struct scan *scan = arg;

	return request_bodies(scan->restore->ctl, scan->mailbox, rows,
			      &scan->sink);
}

static enum err scan_mailbox(struct scan *scan, uint64_t mailbox)
{
	enum err err;

	scan->mailbox = mailbox;
	err = request_all_rows(scan->restore->ctl, mailbox, ALL_UIDS, scan_rows,
			       scan);
	if (scan->err)
		return scan->err;
	return err == ERR_GONE ? ERR_NONE : err;
}

enum err restore_bodies(struct restore *restore, const char *name)
{
	struct scan scan = {
		.sink = { scan_wants, scan_begin, scan_discard, scan_end,
			  NULL },
		.restore = restore,
		.name = name,
	};
	json_t *now;
	enum err err = request(restore->ctl, "restore.look",
			       json_pack("{s:s}", "name", name), &now);
	uint64_t id = field_flag(now, "served") ? field_number(now, "id") : 0;

	if (!err && id)
		err = scan_mailbox(&scan, id);
	if (!err && id)
		err = scan_mailbox(&scan, id | BACKUP_KEPT_BIT);
	json_decref(now);
	return err;
}
