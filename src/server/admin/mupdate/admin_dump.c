/*
 * mupdate import, mupdate export: Cyrus's list of mailboxes (mupdate/dump.h).
 *
 *   request  {"cmd":"mupdate.import","args":{"server":"be1.example.org"}}
 *   then, as often as wanted, a line with a number and so many octets of the
 *   list; "0" ends it
 *   answer   {"ok":true,"result":{"names":n,"changed":c,"refused":r,..}}
 *
 *   request  {"cmd":"mupdate.export"}
 *   answer   {"progress":{"text":".."}}, as often as there is more
 *   then     a line "more" for each of them, when the peer has taken it
 *   answer   {"ok":true,"result":{"names":n}}
 *
 * A backend's own list has no server in it: the argument names it. What is
 * exported has one in each line, also for the mailboxes of this cluster: they
 * are told as to servers of a murder.
 *
 * Failures: lines that cannot be read and names that cannot be had are told in
 * the answer; the others are in.
 */
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "mupdate/dump.h"
#include "server/admin/admin_call.h"
#include "server/migration/federation/intake.h"
#include "server/protocols/mupdate/mupdate_op.h"

#define HEAD_MAX 10 /* digits */

/* ---- import ---- */

struct dump_import {
	struct admin_call *call;
	struct intake intake;
	struct mupdate_dump dump;
	struct buf head;
	uint64_t left; /* octets of the list that are still to come */
	bool whole;
	bool broken; /* what came is not framed as it should */
	uint64_t bad;
	struct buf told; /* the first bad ones, a line each */
};

static void import_fini(struct admin_call *call)
{
	struct dump_import *import = call->state;

	intake_fini(&import->intake);
	mupdate_dump_fini(&import->dump);
	buf_fini(&import->head);
	buf_fini(&import->told);
	mem_free(import);
}

static void tell_bad(struct dump_import *import, const char *error)
{
	if (import->bad++ < TALLY_LIST_MAX)
		buf_printf(&import->told, "line %llu: %s\n",
			   (unsigned long long)import->dump.line, error);
}

static void take_mailbox(struct dump_import *import)
{
	struct mupdate_record record = import->dump.record;
	struct slice server = admin_text_or_none(import->call, "server");
	struct buf location = { 0 };

	if (record.state == MUPDATE_GONE)
		return;
	if (slice_find(record.location, '!') == record.location.len) {
		if (server.len == 0) {
			tell_bad(import, "the location has no server name; "
					 "give one with `murderctl mupdate "
					 "import --server NAME`");
			return;
		}
		buf_add_slice(&location, server);
		buf_add_octet(&location, '!');
		buf_add_slice(&location, record.location);
		record.location = buf_slice(&location);
	}
	intake_add(&import->intake, &record);
	buf_fini(&location);
}

static void take_event(struct dump_import *import, enum mupdate_dump_read event)
{
	if (event == MUPDATE_DUMP_BAD)
		tell_bad(import, import->dump.error);
	else
		take_mailbox(import);
}

static void end_list(struct dump_import *import)
{
	enum mupdate_dump_read event;

	while ((event = mupdate_dump_end(&import->dump)) != MUPDATE_DUMP_MORE)
		take_event(import, event);
	import->whole = true;
	intake_flush(&import->intake);
}

static void answer(struct dump_import *import)
{
	json_t *result = tally_json(&import->intake.tally, false);

	json_object_set_new(result, "bad",
			    json_integer((json_int_t)import->bad));
	json_object_set_new(result, "bad_lines", tally_lines(&import->told));
	admin_ok(import->call, result);
}

static void moved(struct intake *intake)
{
	struct dump_import *import = intake->owner;
	struct admin_call *call = import->call;

	if (intake_is_busy(intake)) {
		admin_resume(call);
		return;
	}
	if (err_outcome(intake->err) == OUTCOME_UNKNOWN)
		admin_outcome_unknown(call);
	if (intake->err)
		admin_fail(call, intake->err,
			   "%s; %llu names were already changed",
			   err_text(intake->err),
			   (unsigned long long)intake->tally.changed);
	else if (admin_is_gone(call))
		admin_fail(call, ERR_CLOSED, "connection");
	else if (import->broken)
		admin_fail(call, ERR_SYNTAX,
			   "protocol error: expected a byte count");
	else if (import->whole)
		answer(import);
	else
		admin_resume(call);
}

/* A line with a number: octets that follow. 0: there are none. */
static void take_head(struct dump_import *import, uint8_t octet)
{
	bool whole = octet == '\n';

	if (!whole)
		buf_add_octet(&import->head, octet);
	import->broken = whole ? !slice_to_u64(buf_slice(&import->head),
					       UINT32_MAX, &import->left)
			       : import->head.len > HEAD_MAX;
	if (whole)
		buf_clear(&import->head);
	if (import->broken || (whole && import->left == 0))
		end_list(import);
}

static size_t take_octets(struct admin_call *call, struct slice in)
{
	struct dump_import *import = call->state;
	enum mupdate_dump_read event;
	struct slice piece;
	size_t len;

	if (import->whole || !intake_has_room(&import->intake))
		return 0;
	if (in.len == 0) { /* the peer is gone */
		intake_flush(&import->intake);
		return 0;
	}
	if (import->left == 0) {
		take_head(import, in.data[0]);
		return 1;
	}
	piece = slice_first(in, import->left < in.len ? (size_t)import->left
						      : in.len);
	len = piece.len;
	import->left -= len;
	while ((event = mupdate_dump_feed(&import->dump, &piece)) !=
	       MUPDATE_DUMP_MORE)
		take_event(import, event);
	return len;
}

/* The copy here has all that was acknowledged: it can be compared. */
static void begin(struct admin_call *call)
{
	struct dump_import *import;

	if (admin_is_gone(call)) {
		admin_fail(call, ERR_CLOSED, "the client has disconnected");
		return;
	}
	import = mem_zalloc(1, sizeof(*import));
	import->call = call;
	call->state = import;
	call->fini = import_fini;
	intake_init(&import->intake, call->node, moved, import);
	admin_set_raw(call, take_octets);
}

void admin_mupdate_import(struct admin_call *call)
{
	admin_read_index(call, 0, begin);
}

/* ---- export ---- */

#define PIECE_OCTETS (256 * 1024)

struct dump_export {
	struct mupdate_dump_writer writer;
	struct buf text;
	struct buf after;
	uint64_t names;
	bool whole;
	bool busy; /* a worker reads */
	enum err err;
};

static void export_fini(struct admin_call *call)
{
	struct dump_export *export = call->state;

	buf_fini(&export->text);
	buf_fini(&export->after);
	mem_free(export);
}

static void write_mailbox(struct dump_export *export, struct store_txn *txn,
			  struct arena *arena,
			  const struct directory_mailbox *mailbox)
{
	struct mupdate_record record = mupdate_record_of(mailbox, arena);

	if (mailbox->group != 0)
		record.location =
			mupdate_group_location(txn, mailbox->group, arena);
	mupdate_dump_write(&export->writer, &record, mailbox->id,
			   &export->text);
	export->names++;
}

static void write_mailboxes(struct dump_export *export, struct store_txn *txn)
{
	struct directory_mailbox mailbox = { 0 };
	struct arena arena = { 0 };
	struct directory_walk walk;
	bool more = true;

	directory_mailbox_walk(&walk, txn, SLICE_NONE,
			       buf_slice(&export->after));
	while (export->text.len < PIECE_OCTETS &&
	       (more = directory_mailbox_next(&walk, &mailbox)))
		if (mailbox.group == 0 || directory_is_served(&mailbox))
			write_mailbox(export, txn, &arena, &mailbox);
	export->whole = !more;
	buf_clear(&export->after);
	if (more)
		buf_add_slice(&export->after, mailbox.name);
	directory_walk_end(&walk);
	arena_fini(&arena);
}

static void read_piece(struct admin_call *call)
{
	struct dump_export *export = call->state;
	struct store_env *env = replica_env(node_directory(call->node));
	struct store_txn *txn;

	export->err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;
	if (export->err)
		return;
	write_mailboxes(export, txn);
	export->err = store_txn_error(txn);
	store_end(&txn);
	if (export->whole)
		mupdate_dump_write_end(&export->writer, &export->text);
}

static void piece_read(struct admin_call *call)
{
	struct dump_export *export = call->state;

	export->busy = false;
	if (admin_is_gone(call))
		export->err = ERR_CLOSED;
	if (export->err) {
		admin_fail(call, export->err, "the directory cannot be read");
		return;
	}
	admin_progress(call, json_pack("{s:o}", "text",
				       admin_string(buf_slice(&export->text))));
	buf_clear(&export->text);
	admin_resume(call); /* until the peer says "more" */
}

static void read_next(struct admin_call *call)
{
	struct dump_export *export = call->state;

	export->busy = true;
	admin_on_pool(call, read_piece, piece_read);
}

/* The peer has taken a piece. Empty: it is gone. */
static size_t more(struct admin_call *call, struct slice in)
{
	const struct dump_export *export = call->state;
	size_t len = slice_find(in, '\n');

	if (export->busy)
		return 0;
	if (in.len == 0)
		admin_fail(call, ERR_CLOSED, "connection");
	else if (len == in.len)
		return in.len;
	else if (export->whole)
		admin_ok(call, json_pack("{s:I}", "names",
					 (json_int_t) export->names));
	else
		read_next(call);
	return len + 1;
}

void admin_mupdate_export(struct admin_call *call)
{
	struct dump_export *export = mem_zalloc(1, sizeof(*export));
	bool text = admin_text_or_none(call, "text").len > 0;

	call->state = export;
	call->fini = export_fini;
	mupdate_dump_write_begin(&export->writer,
				 text ? MUPDATE_DUMP_TEXT : MUPDATE_DUMP_JSON,
				 &export->text);
	admin_set_raw(call, more);
	export->busy = true;
	admin_read_index(call, 0, read_next);
}
