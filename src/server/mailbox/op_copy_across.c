/*
 * COPY to a mailbox of another group: the bodies are with others already, so it
 * is an APPEND there of what the rows say. If the source is elsewhere, its rows
 * come over the session's channel.
 *
 * RESERVE a slot -> ROWS -> OFFER (offer.h): holds on the bodies at the target
 * group, then APPEND -> done
 * more than one command takes:
 * RESERVE -> ROWS -> OFFER: APPEND_STAGE -> RESERVE ... -> REVEAL -> done
 *
 * COPY is all or nothing: a staged one that is refused on the way is dropped.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_claim.h"
#include "server/mailbox/channel_near.h"
#include "server/mailbox/imap_copy.h"
#include "node/core/node.h"
#include "node/bodies/offer.h"
#include "server/mailbox/op_copy.h"
#include "server/mailbox/imap_reroute.h"

struct copy_across {
	struct copy_op *op;
	bool stages; /* in chunks that nobody sees yet */
	struct proposal proposal;
	bool reserved;
	struct arena arena; /* of this chunk's messages */
	struct mailgroup_message *messages;
	size_t count;
	struct uidset source; /* their UIDs */
	struct offer offer;
	enum err err;              /* of the worker */
	struct imap_ask_rows rows; /* of a source that is elsewhere */
	struct imap_ask *ask;      /* the client's, while they are asked for */
};

void copy_across_free(struct copy_across **acrossp)
{
	struct copy_across *across = *acrossp;

	*acrossp = NULL;
	if (across->reserved)
		proposer_release(across->op->proposer, &across->proposal);
	proposal_fini(&across->proposal);
	uidset_fini(&across->source);
	arena_fini(&across->arena);
	mem_free(across);
}

static void chunk(struct copy_across *across);

static void fail(struct copy_across *across, enum err err)
{
	if (across->stages)
		copy_give_up(across->op, err);
	else
		imap_op_end(&across->op->op, err);
}

/* ---- the command ---- */

static void appended(struct copy_across *across, enum err err)
{
	struct mailgroup_append_result result;

	if (!err)
		err = command_payload_err(mailgroup_append_result(
			buf_slice(&across->proposal.result), &result));
	if (!err)
		copy_add_pairs(across->op, &across->source, result.first_uid);
	imap_op_end(&across->op->op, err == ERR_GONE ? ERR_NOTFOUND : err);
}

static void staged(struct copy_across *across, enum err err)
{
	struct copy_op *op = across->op;
	struct mailgroup_copy_stage_result result = { 0 };

	if (!err && op->copy.turn == 0)
		op->copy = across->proposal.op;
	if (!err)
		err = command_payload_err(mailgroup_copy_stage_result(
			buf_slice(&across->proposal.result), &result));
	uidset_fini(&result.copied);
	if (err) {
		fail(across, err == ERR_GONE ? ERR_NOTFOUND : err);
		return;
	}
	op->staged = result.staged;
	copy_add_pairs(op, &across->source, result.first_uid);
	chunk(across);
}

static enum err encode(struct copy_across *across, struct buf *out)
{
	struct copy_op *op = across->op;
	const struct courier_holders *holders = &across->offer.holders;
	struct mailgroup_append append = {
		.target = copy_target(op),
		.user = op->op.access->user.id,
		.holders = { holders->raft_ids, holders->count },
		.messages = across->messages,
		.count = across->count,
		.source = copy_source(op),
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

	if (across->stages)
		return mailgroup_append_stage_encode(&stage, out);
	return mailgroup_append_encode(&append, out);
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
	across->stages = true;
}

/* Structures are made from the bodies when asked for; keywords are needed. */
static enum err encode_to_fit(struct offer *offer, struct buf *out)
{
	struct copy_across *across = offer->owner;
	enum err err = encode(across, out);

	for (size_t i = 0; err == ERR_LIMIT && i < across->count; i++)
		across->messages[i].structure = SLICE_NONE;
	if (err == ERR_LIMIT)
		err = encode(across, out);
	while (err == ERR_LIMIT && across->count > 1) {
		halve(across);
		err = encode(across, out);
	}
	offer->kind =
		across->stages ? MAILGROUP_APPEND_STAGE : MAILGROUP_APPEND;
	return err;
}

static void across_answered(struct offer *offer)
{
	struct copy_across *across = offer->owner;

	if (across->stages)
		staged(across, offer->err);
	else
		appended(across, offer->err);
}

static void hash_at(const struct offer *offer, size_t n, struct sha256 *hash_r)
{
	const struct copy_across *across = offer->owner;

	*hash_r = across->messages[n].hash;
}

static void across_offer(struct copy_across *across)
{
	struct copy_op *op = across->op;
	struct server_loop *loop = op->op.access->loop;

	across->offer = (struct offer){
		.courier = loop->node->courier,
		.clock = io_loop_clock(loop->io),
		.home = loop->executor,
		.owner = across,
		.proposer = op->proposer,
		.proposal = &across->proposal,
		.group = op->found.group,
		.source = op->op.handle->group,
		.count = across->count,
		.version = MAILGROUP_COMMAND_VERSION,
		.hash_at = hash_at,
		.encode = encode_to_fit,
	};
	across->reserved = false; /* the slot goes with the offer */
	mail_access_expects(op->op.access);
	offer_submit(&across->offer, across_answered);
}

/* ---- rows ---- */

/* With the flags and keywords that the user may set at the target. */
static void read_rows(struct copy_across *across, struct store_txn *txn)
{
	struct copy_op *op = across->op;
	struct mailgroup_left_out left_out = copy_left_out(op);

	across->messages = mailgroup_messages(
		txn, copy_ask(op)->mailbox_id, op->op.access->user.id,
		&op->chunk, &left_out, &across->arena, &across->source,
		&across->count);
}

static void rows_work(struct imap_op *base)
{
	struct copy_across *across = ((struct copy_op *)base)->across;
	struct replica *source =
		node_replica(base->access->loop->node, base->handle->group);
	struct store_env *env = imap_op_env(base, source);
	struct store_txn *txn;

	across->err = imap_op_read_begin(
		base, env, copy_ask(across->op)->mailbox_id, &txn);
	if (across->err)
		return;
	read_rows(across, txn);
	across->err = store_txn_error(txn);
	store_end(&txn);
}

static void rows_done(struct imap_op *base)
{
	struct copy_across *across = ((struct copy_op *)base)->across;

	if (across->err)
		fail(across, ERR_UNAVAILABLE);
	else if (across->count == 0)
		chunk(across); /* all of them have gone */
	else
		across_offer(across);
}

/* ---- rows of a source that is elsewhere ---- */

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
	struct slice *names = arena_zalloc(
		rows->ask.arena, rows->keyword_count + 1, sizeof(*names));

	for (size_t n = 0; n < rows->keyword_count && !out->keywords; n++)
		if (row->keywords[n / 64] & 1ull << n % 64)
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

static void ask_rows(struct copy_across *across, uint32_t from);

static void rows_came(struct imap_op *base)
{
	struct copy_across *across = ((struct copy_op *)base)->across;

	base->ask = across->ask;
	across->err = across->rows.ask.err;
	if (!across->err)
		take_rows(across);
	if (!across->err && across->rows.next)
		ask_rows(across, across->rows.next);
	else
		rows_done(base);
}

static void ask_rows(struct copy_across *across, uint32_t from)
{
	struct copy_op *op = across->op;
	uint64_t mailbox = copy_ask(op)->mailbox_id;

	across->rows = (struct imap_ask_rows){
		.ask = { .kind = IMAP_ASK_ROWS, .arena = &across->arena },
		.mailbox_id = mailbox,
		.uids = &op->chunk,
		.from = from,
		.want = IMAP_ROWS_FIXED | IMAP_ROWS_STRUCTURE,
	};
	across->ask = op->op.ask;
	op->op.ask = &across->rows.ask;
	imap_op_far(&op->op, op->op.handle->group, mailbox, rows_came);
}

static void read_from_afar(struct copy_across *across)
{
	across->count = 0;
	across->messages = arena_zalloc(&across->arena,
					(size_t)uidset_size(&across->op->chunk),
					sizeof(*across->messages));
	ask_rows(across, 1);
}

/* ---- chunks ---- */

static void read_source(struct copy_across *across);

/* The copy may have left this node meanwhile: then nothing was read. */
static void rows_read(struct imap_op *base)
{
	struct copy_across *across = ((struct copy_op *)base)->across;

	if (base->lost)
		read_source(across);
	else
		rows_done(base);
}

static void read_source(struct copy_across *across)
{
	if (mail_handle_is_away(across->op->op.handle))
		read_from_afar(across);
	else
		imap_op_on_pool(&across->op->op, rows_work, rows_read);
}

static void reserved(struct proposal *proposal)
{
	struct copy_across *across = proposal->owner;

	across->reserved = !proposal->err;
	if (proposal->err)
		fail(across, proposal->err);
	else
		read_source(across);
}

static void chunk(struct copy_across *across)
{
	struct copy_op *op = across->op;

	if (across->reserved)
		proposer_release(op->proposer, &across->proposal);
	across->reserved = false;
	if (!imap_op_next_chunk(&op->rest, &op->chunk)) {
		if (op->copy.turn)
			copy_reveal(op);
		else
			imap_op_end(&op->op, ERR_NONE);
		return;
	}
	uidset_clear(&across->source);
	arena_clear(&across->arena);
	proposal_fini(&across->proposal);
	proposal_init(&across->proposal, op->op.access->loop->executor, across);
	proposer_reserve(op->proposer, &across->proposal, reserved);
}

void copy_across(struct copy_op *op)
{
	struct copy_across *across;

	if (!op->proposer) {
		imap_op_end(&op->op, ERR_UNAVAILABLE);
		return;
	}
	across = mem_zalloc(1, sizeof(*across));
	op->across = across;
	across->op = op;
	across->stages = uidset_size(&op->rest) > MAILGROUP_ROWS_MAX;
	proposal_init(&across->proposal, op->op.access->loop->executor, across);
	chunk(across);
}
