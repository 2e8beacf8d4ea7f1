/*
 * Restores damaged bodies (restore_bodies.h).
 */
#include "cmd/backup/restore/restore_bodies.h"

#include <inttypes.h>

#include "base/mem.h"

/* ---- one body ---- */

struct sender {
	struct ctl *ctl;
	enum err err; /* the answer has the reason */
};

static void send_piece(void *arg, struct slice bytes)
{
	struct sender *sender = arg;

	if (!sender->err)
		sender->err = admin_client_send(&sender->ctl->client, bytes);
}

enum err restore_body(struct ctl *ctl, struct blobs *blobs,
		      const struct sha256 *hash, json_t *where)
{
	enum err err = ERR_MISSING_BODY;
	uint64_t since_ms = 0;
	struct blob blob;
	bool again = blob_find(blobs, hash, &blob) && check_blob(blobs, &blob);

	while (again) {
		struct sender sender = { .ctl = ctl };
		json_t *answer;

		json_object_set_new(where, "hash", field_of_hash(hash));
		field_set_number(where, "size", blob.entry.size);
		sender.err = admin_client_request(&ctl->client, "restore.body",
						  json_incref(where));
		if (!blob_read(blobs, &blob, send_piece, &sender)) {
			(void)tell("%s can no longer be read",
				   buf_cstr(&blob.pack->path));
			err = ERR_CORRUPT;
			break;
		}
		err = request_answer(ctl, &answer);
		again = err && request_may_repeat(ctl, err, answer, &since_ms);
		json_decref(answer);
	}
	json_decref(where);
	return err;
}

/* ---- a group ---- */

enum err absent_bodies_each(struct ctl *ctl, json_int_t group, bool awaited,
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

/* ---- a mailbox ---- */

struct scan {
	struct body_sink sink; /* first */
	struct restore *restore;
	const char *name;
	uint64_t mailbox;
	enum err err; /* of restoring a body */
	struct rows rows;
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

static enum err scan_mailbox(struct scan *scan, uint64_t mailbox)
{
	struct ctl *ctl = scan->restore->ctl;
	struct uid_range range = { 1, UINT32_MAX };
	enum err err;

	scan->mailbox = mailbox;
	while (!(err = request_rows(ctl, mailbox, range, &scan->rows)) &&
	       scan->rows.count > 0) {
		range.first = scan->rows.at[scan->rows.count - 1].uid + 1;
		err = request_bodies(ctl, mailbox, &scan->rows, &scan->sink);
		if (err)
			break;
	}
	if (scan->err)
		return scan->err;
	return err == ERR_GONE ? ERR_NONE : err;
}

enum err restore_bodies(struct restore *restore, const char *name)
{
	struct scan *scan = mem_zalloc(1, sizeof(*scan));
	json_t *now;
	enum err err = request(restore->ctl, "restore.look",
			       json_pack("{s:s}", "name", name), &now);
	uint64_t id = field_flag(now, "served") ? field_number(now, "id") : 0;

	scan->sink = (struct body_sink){ scan_wants, scan_begin, scan_discard,
					 scan_end, NULL };
	scan->restore = restore;
	scan->name = name;
	if (!err && id)
		err = scan_mailbox(scan, id);
	if (!err && id)
		err = scan_mailbox(scan, id | BACKUP_KEPT_BIT);
	json_decref(now);
	rows_fini(&scan->rows);
	mem_free(scan);
	return err;
}
