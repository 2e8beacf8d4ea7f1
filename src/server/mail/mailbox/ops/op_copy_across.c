/*
 * COPY to a mailbox of another group: the bodies are with others already, so it
 * is an APPEND there of what the rows say. If the source is elsewhere, its rows
 * come over the session's channel.
 *
 * More messages than one command takes are staged, and op_copy.c reveals or
 * drops them.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/move/mailgroup_claim.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/imap_copy.h"
#include "node/core/node.h"
#include "server/mail/mailbox/ops/op_copy.h"
#include "server/mail/mailbox/mail_save.h"

struct copy_across {
	struct copy_op *op;
	struct save *save;
	struct arena arena; /* of this chunk's messages */
	struct mailgroup_message *messages;
	size_t count;
	struct late_structures late; /* has messages if theirs did not fit */
	struct uidset source;        /* their UIDs */
	struct imap_ask_rows rows;   /* of a source that is elsewhere */
};

void copy_across_free(struct copy_across **acrossp)
{
	struct copy_across *across = *acrossp;

	*acrossp = NULL;
	save_free(&across->save);
	uidset_fini(&across->source);
	arena_fini(&across->arena);
	mem_free(across);
}

/* ---- rows ---- */

/* With the flags and keywords that the user may set at the target. */
static enum err read_rows(struct flow *flow, struct store_txn *txn)
{
	struct copy_op *op = flow->owner;
	struct copy_across *across = op->across;
	struct mailgroup_left_out left_out = copy_left_out(op);

	across->messages = mailgroup_messages(
		txn, copy_ask(op)->mailbox_id, op->op.access->user.id,
		&op->chunk, &left_out, &across->arena, &across->source,
		&across->count);
	return ERR_NONE;
}

static enum err rows_work(struct flow *flow)
{
	return imap_op_read_mailbox(flow, read_rows);
}

/* The request for the rows of a source on another node. */
static struct imap_ask *rows_from(struct copy_across *across, uint32_t uid)
{
	across->rows = (struct imap_ask_rows){
		.ask = { .kind = IMAP_ASK_ROWS, .arena = &across->arena },
		.mailbox_id = copy_ask(across->op)->mailbox_id,
		.uids = &across->op->chunk,
		.from = uid,
		.want = IMAP_ROWS_FIXED | IMAP_ROWS_STRUCTURE,
	};
	return &across->rows.ask;
}

static struct mailgroup_message message_of(const struct imap_ask_rows *rows,
					   const struct imap_row *row,
					   const struct mailgroup_left_out *out)
{
	struct mailgroup_message message = {
		.hash = row->body,
		.size = row->size,
		.date_s = row->internal_date_s,
		.zone_min = (int16_t)row->internal_zone_min,
		.flags = imap_flags_to(row->flags) & (uint8_t)~out->flags,
		.structure = row->structure,
	};
	struct mailgroup_keyword_list *list = &message.keywords;
	struct slice *names =
		arena_zalloc(rows->ask.arena, imap_row_keyword_count(row) + 1,
			     sizeof(*names));

	for (unsigned n = 0; !out->keywords && imap_row_next_keyword(row, &n) &&
			     n < rows->keyword_count;
	     n++)
		names[list->count++] = rows->keywords[n];
	list->names = names;
	return message;
}

static void take_rows(struct copy_across *across)
{
	const struct mailgroup_left_out out = copy_left_out(across->op);
	const struct imap_ask_rows *rows = &across->rows;

	for (size_t i = 0; i < rows->count; i++) {
		MUST(across->count < uidset_size(&across->op->chunk));
		across->messages[across->count++] =
			message_of(rows, &rows->rows[i], &out);
		uidset_add(&across->source, rows->rows[i].uid,
			   rows->rows[i].uid);
	}
}

/* ---- the command ---- */

static enum err encode(struct copy_across *across, struct save_command *command)
{
	struct copy_op *op = across->op;
	struct mailgroup_append append = {
		.target = op->found.target,
		.user = op->op.access->user.id,
		.holders = command->holders,
		.messages = across->messages,
		.count = across->count,
		.source = copy_ask(op)->mailbox_id,
	};
	struct mailgroup_append_stage stage = {
		.copy = op->copy,
		.target = append.target,
		.user = append.user,
		.staged = op->staged,
		.holders = append.holders,
		.messages = append.messages,
		.count = append.count,
	};

	command->kind = op->stages ? MAILGROUP_APPEND_STAGE : MAILGROUP_APPEND;
	if (op->stages)
		return mailgroup_append_stage_encode(&stage, command->out);
	return mailgroup_append_encode(&append, command->out);
}

/* Half of them are left for the next chunk. */
static void halve(struct copy_across *across)
{
	uint32_t first = uidset_nth(&across->source, across->count / 2);
	struct uidset later = { 0 };

	uidset_copy(&later, &across->source);
	uidset_remove(&later, 1, first - 1);
	uidset_remove_set(&across->source, &later);
	uidset_add_set(&across->op->rest, &later);
	uidset_fini(&later);
	across->count = (size_t)uidset_size(&across->source);
	across->op->stages = true;
}

/* Structures can follow in other commands; keywords cannot. */
static enum err encode_to_fit(void *op, struct save_command *command)
{
	struct copy_across *across = ((struct copy_op *)op)->across;
	enum err err = encode(across, command);

	if (err == ERR_LIMIT && !across->late.messages) {
		across->late.messages = across->messages;
		across->messages = late_structures_omit(
			across->messages, across->count, &across->arena);
		err = encode(across, command);
	}
	while (err == ERR_LIMIT && across->count > 1) {
		halve(across);
		err = encode(across, command);
	}
	return err;
}

static void take_uids(struct copy_op *op, uint32_t first_uid)
{
	copy_add_pairs(op, &op->across->source, first_uid);
	op->across->late.first_uid = first_uid;
}

static enum err take_appended(struct copy_op *op, struct slice payload)
{
	struct mailgroup_append_result result;
	enum err err =
		command_payload_err(mailgroup_append_result(payload, &result));

	if (!err)
		take_uids(op, result.first_uid);
	return err;
}

static enum err take_staged(struct copy_op *op, struct slice payload)
{
	struct mailgroup_copy_stage_result result = { 0 };
	enum err err = command_payload_err(
		mailgroup_copy_stage_result(payload, &result));

	if (op->copy.turn == 0)
		op->copy = save_proposal(op->across->save)->op;
	uidset_fini(&result.copied);
	if (!err) {
		op->staged = result.staged;
		take_uids(op, result.first_uid);
	}
	return err;
}

/* ---- the steps ---- */

enum {
	NEXT,
	READ,
	RECEIVE,
	SAVE,
	RESULT,
	STRUCTURES,
};

static struct flow_next next_chunk(struct flow *flow)
{
	struct copy_op *op = flow->owner;

	if (op->across)
		copy_across_free(&op->across);
	if (!imap_op_next_chunk(&op->rest, &op->chunk))
		return flow_end(flow, ERR_NONE);
	op->across = mem_zalloc(1, sizeof(*op->across));
	op->across->op = op;
	return flow_go(flow, READ);
}

static struct flow_next read_source(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct copy_across *across = op->across;

	op->op.lost = false;
	if (!mail_handle_is_away(op->op.handle)) {
		op->op.replica = node_replica(flow->node, op->op.group);
		return imap_op_on_worker(flow, rows_work, SAVE);
	}
	across->messages =
		arena_zalloc(&across->arena, (size_t)uidset_size(&op->chunk),
			     sizeof(*across->messages));
	return imap_op_far(flow, rows_from(across, 1), RECEIVE);
}

static struct flow_next receive(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct copy_across *across = op->across;

	if (flow->err)
		return flow_end(flow, ERR_UNAVAILABLE);
	take_rows(across);
	if (across->rows.next == 0)
		return flow_go(flow, SAVE);
	return imap_op_far(flow, rows_from(across, across->rows.next), RECEIVE);
}

static struct flow_next save(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct copy_across *across = op->across;

	if (op->op.lost) /* the replica has left, and nothing was read */
		return flow_go(flow, READ);
	if (flow->err || across->count == 0)
		return flow_check(flow, flow->err, NEXT);
	if (MUTANT("copy_loses_keywords"))
		across->messages[0].keywords.count = 0;
	across->save = mail_save_new(flow->node, flow->loop);
	for (size_t i = 0; i < across->count; i++)
		save_add_stored(across->save, op->op.group,
				&across->messages[i].hash);
	return imap_op_insert(flow, &op->found.permit, across->save,
			      op->found.group, encode_to_fit, RESULT);
}

static struct flow_next read_result(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct copy_across *across = op->across;
	struct slice payload = mail_save_result(across->save);

	if (flow->err)
		return flow_end(flow, flow->err == ERR_GONE ? ERR_NOTFOUND
							    : flow->err);
	mail_access_wrote(op->op.access, op->found.group,
			  save_proposal(across->save)->index);
	return flow_check(flow,
			  op->stages ? take_staged(op, payload)
				     : take_appended(op, payload),
			  across->late.messages ? STRUCTURES : NEXT);
}

static struct flow_next add_structures(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct late_structures *late = &op->across->late;

	late->group = op->found.group;
	late->mailbox = op->found.target.mailbox;
	late->count = op->across->count;
	return mail_save_structures(flow, *late, NEXT);
}

static const struct flow_step steps[] = {
	[NEXT] = { "take the next messages", next_chunk, THEN(READ) },
	[READ] = { "read their rows", read_source, THEN(RECEIVE, SAVE) },
	[RECEIVE] = { "receive more rows", receive, THEN(RECEIVE, SAVE),
		      TAKES_ERRORS },
	[SAVE] = { "store the copies", save, THEN(NEXT, READ, RESULT),
		   TAKES_ERRORS },
	[RESULT] = { "note the new UIDs", read_result, THEN(NEXT, STRUCTURES),
		     TAKES_ERRORS },
	[STRUCTURES] = { "add the MIME structures", add_structures,
			 THEN(NEXT) },
};

const struct flow_table copy_to_group =
	FLOW_TABLE("COPY to another group", steps);
