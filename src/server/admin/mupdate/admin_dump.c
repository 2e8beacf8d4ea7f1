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

	field_set(result, "bad", import->bad);
	field_set(result, "bad_lines",
		  admin_strings(buf_slice(&import->told), '\n'));
	admin_shortfall(import->call, "refused",
			import->intake.tally.refused + import->bad,
			"not all lines were imported");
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
	import = admin_new_state(call, sizeof(*import), import_fini);
	import->call = call;
	intake_init(&import->intake, call->node, moved, import);
	admin_set_raw(call, take_octets);
}

void admin_mupdate_import(struct admin_call *call)
{
	admin_read_index(call, begin);
}

/* ---- export ---- */

#define PIECE_OCTETS (256 * 1024)

struct dump_export {
	struct mupdate_dump_writer writer;
	struct buf text;
	struct buf after;
	uint64_t names;
	bool whole;
};

static void export_fini(struct admin_call *call)
{
	struct dump_export *export = call->state;

	buf_fini(&export->text);
	buf_fini(&export->after);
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

static enum err write_mailboxes(struct flow *flow, struct store_txn *txn)
{
	struct dump_export *export = admin_state(flow);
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
	if (export->whole)
		mupdate_dump_write_end(&export->writer, &export->text);
	return ERR_NONE;
}

enum {
	READ,
	SEND
};

static struct flow_next read_piece(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, write_mailboxes, SEND);
}

/* The peer answers each piece with the line "more". */
static struct flow_next send_piece(struct flow *flow)
{
	struct dump_export *export = admin_state(flow);

	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "the directory cannot be read");
	admin_progress(flow->owner, FIELDS("text", buf_slice(&export->text)));
	buf_clear(&export->text);
	return admin_await_line(flow, export->whole ? FLOW_DONE : READ);
}

static const struct flow_step steps[] = {
	[READ] = { "read a piece", read_piece, THEN(SEND) },
	[SEND] = { "send it", send_piece, THEN(READ), TAKES_ERRORS,
		   WAITS_LONG },
};

static void export_ended(struct admin_call *call)
{
	const struct dump_export *export = call->state;

	if (call->flow.err)
		admin_fail(call, call->flow.err, "%s",
			   call->node->stopping ? "this node is stopping"
						: "connection");
	else
		admin_ok(call, FIELDS("names", export->names));
}

void admin_mupdate_export(struct admin_call *call)
{
	struct dump_export *export =
		admin_new_state(call, sizeof(*export), export_fini);
	bool text = admin_filled(call, "text");

	mupdate_dump_write_begin(&export->writer,
				 text ? MUPDATE_DUMP_TEXT : MUPDATE_DUMP_JSON,
				 &export->text);
	admin_start(call, steps, ARRAY_LEN(steps), export_ended);
}
