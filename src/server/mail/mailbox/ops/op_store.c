/*
 * STORE and EXPUNGE: commands of the log, MAILGROUP_ROWS_MAX messages each.
 *
 * UNCHANGEDSINCE is checked by apply (M26). A later chunk that is refused ends
 * the op with its error; what the earlier ones did is done, and the session
 * shows it before the NO (architecture.md 7).
 *
 * EXPUNGE first reads which messages have \Deleted, after a read index. Apply
 * checks the flag again. If the read fails, all UIDs are proposed, so only the
 * log ever refuses an EXPUNGE.
 *
 * EXPUNGE, and a STORE of \Deleted, need a read index of the directory before
 * their first command: the mailbox may have been renamed at another node.
 */
#include "cluster/mailgroup/mailgroup_kept.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_stores.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/mail_log.h"
#include "node/core/node.h"
#include "server/mail/mailbox/imap_reroute.h"
#include "server/mail/mailbox/mail_rights.h"
#include "server/mail/query/query_deleted.h"

/*
 * Messages that a MOVE has claimed are soon somewhere else, or here as they
 * were: STORE waits for that (architecture.md 7).
 */
#define STORE_INUSE_MS 5000 /* of one command: then NO [INUSE] */
#define STORE_AGAIN_MS 50

struct store_op {
	struct imap_op op;
	uint64_t patient_until_ms; /* 0: nothing was in use yet */
	struct uidset rest;        /* UIDs not proposed yet */
	struct uidset chunk;
	bool several;   /* the command is a STORES */
	bool deletes;   /* it expunges, or sets \Deleted */
	bool refreshed; /* the directory's read index was requested */

	/* EXPUNGE */
	struct query query;
	uint32_t from; /* of the query's next page */
	struct uidset deleted;
};

static void store_fini(struct imap_op *base)
{
	struct store_op *op = (struct store_op *)base;

	uidset_fini(&op->rest);
	uidset_fini(&op->chunk);
	uidset_fini(&op->deleted);
	query_fini(&op->query);
}

/* ---- STORE ---- */

/* True: the command is to be sent again. */
static bool store_waits(struct store_op *op, enum err err)
{
	const struct imap_ask_store *ask =
		container_of(op->op.ask, struct imap_ask_store, ask);
	struct server_loop *loop = op->op.access->loop;
	uint64_t now = clock_mono_ms(io_loop_clock(loop->io));

	if (err != ERR_INUSE || ask->implied || loop->stop)
		return false;
	if (op->patient_until_ms == 0)
		op->patient_until_ms =
			now + TUNED(store_inuse_ms, STORE_INUSE_MS);
	return now < op->patient_until_ms;
}

/* Chunks are few: the array is made anew for each. */
static void add_modseq(struct imap_ask_store *ask, uint64_t modseq)
{
	size_t count = ask->modseq_count;
	uint64_t *modseqs =
		arena_alloc(ask->ask.arena, (count + 1) * sizeof(*modseqs));

	if (!modseq)
		return;
	for (size_t i = 0; i < count; i++)
		modseqs[i] = ask->modseqs[i];
	modseqs[count] = modseq;
	ask->modseqs = modseqs;
	ask->modseq_count = count + 1;
}

static enum err take_one_result(struct imap_ask_store *ask,
				struct slice payload)
{
	struct mailgroup_store_result result = { 0 };
	enum err err =
		command_payload_err(mailgroup_store_result(payload, &result));

	if (!err) {
		ask->done = true;
		add_modseq(ask, result.modseq);
		uidset_add_set(&ask->modified, &result.modified);
		uidset_add_set(&ask->expunged, &result.missing);
	}
	uidset_fini(&result.modified);
	uidset_fini(&result.missing);
	return err;
}

static enum err take_store_result(struct store_op *op, struct slice payload)
{
	struct imap_ask_store *ask =
		container_of(op->op.ask, struct imap_ask_store, ask);
	struct mailgroup_stores_result result;
	enum err err;

	if (!op->several)
		return take_one_result(ask, payload);
	err = command_payload_err(mailgroup_stores_result(payload, &result));
	for (size_t i = 0; !err && ask && i < result.count;
	     i++, ask = ask->next)
		err = take_one_result(ask, result.payloads[i]);
	return err;
}

static enum mailgroup_store_mode mode_of(enum imap_store_op op)
{
	switch (op) {
	case IMAP_STORE_REPLACE:
		return MAILGROUP_STORE_REPLACE;
	case IMAP_STORE_ADD:
		return MAILGROUP_STORE_ADD;
	case IMAP_STORE_REMOVE:
		break;
	}
	return MAILGROUP_STORE_REMOVE;
}

static enum err encode_one(const struct store_op *op,
			   const struct imap_ask_store *ask,
			   const struct uidset *uids, struct buf *out)
{
	struct mailgroup_store command = {
		.mailbox = ask->mailbox_id,
		.user = op->op.access->user.id,
		.mode = mode_of(ask->op),
		.flags = imap_flags_to(ask->flags),
		.mask = ask->op == IMAP_STORE_REPLACE
				? imap_flags_to(ask->flags_mask)
				: (uint8_t)MAILGROUP_FLAGS_ALL,
		.may_keywords = !ask->keywords_kept,
		.conditional = ask->conditional,
		.unchangedsince = ask->unchangedsince,
		.keywords = { ask->keywords, ask->keyword_count },
		.uids = *uids,
	};

	return mailgroup_store_encode(&command, out);
}

/* False: `ask` has to go alone. Any that is left out gets its own turn. */
static bool encode_several(const struct store_op *op,
			   struct imap_ask_store *ask, struct buf *out)
{
	struct mailgroup_stores command = { .count = 0 };
	struct arena arena = { 0 };
	struct buf body = { 0 };
	bool encoded;

	for (; ask && command.count < MAILGROUP_STORES_MAX; ask = ask->next) {
		buf_clear(&body);
		if (mail_rights_check(op->op.handle, &ask->ask) ||
		    encode_one(op, ask, ask->uids, &body))
			break;
		command.bodies[command.count++] =
			arena_slice(&arena, buf_slice(&body));
	}
	encoded = command.count > 1 && !mailgroup_stores_encode(&command, out);
	buf_fini(&body);
	arena_fini(&arena);
	return encoded;
}

static enum err encode_store(struct store_op *op, struct buf *out,
			     uint16_t *kind_r)
{
	struct imap_ask_store *ask =
		container_of(op->op.ask, struct imap_ask_store, ask);

	op->several = ask->next && encode_several(op, ask, out);
	*kind_r = op->several ? MAILGROUP_STORES : MAILGROUP_STORE;
	return op->several ? ERR_NONE : encode_one(op, ask, &op->chunk, out);
}

/* ---- EXPUNGE ---- */

static enum err encode_expunge_of(struct store_op *op, struct slice deleter,
				  struct buf *out, uint16_t *kind_r)
{
	const struct imap_ask_expunge *ask =
		container_of(op->op.ask, struct imap_ask_expunge, ask);
	const struct node *node = op->op.access->loop->node;
	struct mailgroup_expunge_keep command = {
		.keep_ms = node->settings->keep_expunged_ms,
		.expunge = { .mailbox = ask->mailbox_id,
			     .only_deleted = !ask->unflagged,
			     .uids = op->chunk },
		.deleter = deleter,
	};
	struct mailgroup_expunge_by by = { op->op.access->cause, command };
	bool keeps = command.keep_ms > 0 && !op->op.access->keeps_nothing;

	if (by.cause != MAILGROUP_BY_CLIENT && !op->op.access->keeps_nothing &&
	    node->settings->keep_removed_ms > 0) {
		if (by.keep.keep_ms < node->settings->keep_removed_ms)
			by.keep.keep_ms = node->settings->keep_removed_ms;
		*kind_r = MAILGROUP_EXPUNGE_BY;
		return mailgroup_expunge_by_encode(&by, out);
	}
	*kind_r = keeps ? MAILGROUP_EXPUNGE_KEEP : MAILGROUP_EXPUNGE;
	return keeps ? mailgroup_expunge_keep_encode(&command, out)
		     : mailgroup_expunge_encode(&command.expunge, out);
}

static enum err encode_expunge(struct store_op *op, struct buf *out,
			       uint16_t *kind_r)
{
	struct buf deleter = { 0 };
	enum err err;

	mail_log_deleter(op->op.access, &deleter);
	err = encode_expunge_of(op, buf_slice(&deleter), out, kind_r);
	buf_fini(&deleter);
	return err;
}

static enum err take_expunge_result(struct store_op *op, struct slice payload)
{
	struct imap_ask_expunge *ask =
		container_of(op->op.ask, struct imap_ask_expunge, ask);
	struct mailgroup_expunge_result result = { 0 };
	enum err err =
		command_payload_err(mailgroup_expunge_result(payload, &result));

	if (!err && result.modseq)
		ask->modseq = result.modseq;
	if (!err) {
		ask->count += uidset_size(&result.expunged);
		mail_log_expunge(op->op.access, ask->mailbox_id,
				 &result.expunged, ERR_NONE);
	}
	uidset_fini(&result.expunged);
	return err;
}

/* ---- the steps of both ---- */

static bool is_store(const struct store_op *op)
{
	return op->op.ask->kind == IMAP_ASK_STORE;
}

enum {
	BEGIN,
	FIND_DELETED,
	NARROW,
	NEXT,
	PROPOSE,
	RESULT,
	REPEAT,
};

static bool fits_one_command(const struct store_op *op)
{
	return uidset_size(&op->rest) <= MAILGROUP_ROWS_MAX;
}

static struct flow_next begin_store(struct flow *flow, struct store_op *op)
{
	const struct imap_ask_store *ask =
		container_of(op->op.ask, struct imap_ask_store, ask);

	uidset_copy(&op->rest, ask->uids);
	for (; ask; ask = ask->next)
		if (ask->op != IMAP_STORE_REMOVE &&
		    (ask->flags & IMAP_FLAG_DELETED))
			op->deletes = op->op.handle->has_deleted = true;
	return flow_go(flow, NEXT);
}

/* The read is skipped where it is unlikely to save a command. */
static struct flow_next begin_expunge(struct flow *flow, struct store_op *op)
{
	const struct imap_ask_expunge *ask =
		container_of(op->op.ask, struct imap_ask_expunge, ask);
	bool has_deleted = op->op.handle->has_deleted;

	uidset_copy(&op->rest, ask->uids);
	op->deletes = true;
	op->op.handle->has_deleted = false;
	if (ask->unflagged || op->rest.count == 0 ||
	    (has_deleted && fits_one_command(op)))
		return flow_go(flow, NEXT);
	op->from = 1;
	return flow_go(flow, FIND_DELETED);
}

static struct flow_next begin(struct flow *flow)
{
	struct store_op *op = flow->owner;

	return is_store(op) ? begin_store(flow, op) : begin_expunge(flow, op);
}

static struct flow_next find_deleted(struct flow *flow)
{
	struct store_op *op = flow->owner;

	buf_clear(&op->query.request);
	deleted_query_request(op->op.mailbox, op->from, &op->query.request);
	op->query.handler = &deleted_query;
	op->query.group = op->op.group;
	op->query.user = op->op.access->user.id;
	return query_await(flow, &op->query, NARROW);
}

static enum err take_page(struct store_op *op)
{
	struct deleted_page page;
	enum err err = deleted_query_page(buf_slice(&op->query.answer), &page);

	if (!err) {
		uidset_add_set(&op->deleted, &page.uids);
		op->from = page.next;
		/* The client must see what others have expunged before it. */
		mail_access_wrote(op->op.access, op->op.group, page.applied);
		mail_handle_is_behind(op->op.handle);
	}
	uidset_fini(&page.uids);
	return err;
}

static struct flow_next narrow(struct flow *flow)
{
	struct store_op *op = flow->owner;

	if (flow->err || take_page(op))
		return flow_go(flow, NEXT);
	if (op->from != 0)
		return flow_go(flow, FIND_DELETED);
	uidset_intersect(&op->deleted, &op->rest);
	/* One command for the whole set is atomic, and costs no more. */
	if (op->deleted.count == 0 || !fits_one_command(op))
		uidset_copy(&op->rest, &op->deleted);
	return flow_go(flow, NEXT);
}

static struct flow_next next_chunk(struct flow *flow)
{
	struct store_op *op = flow->owner;

	if (!imap_op_next_chunk(&op->rest, &op->chunk))
		return flow_end(flow, ERR_NONE);
	if (!op->deletes || op->refreshed || !open_name_is_set(op->op.handle))
		return flow_go(flow, PROPOSE);
	op->refreshed = true;
	return imap_op_refresh(flow, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct store_op *op = flow->owner;
	uint16_t kind;
	enum err err = op->op.stale ? ERR_UNAVAILABLE : ERR_NONE;

	if (!err && op->deletes)
		err = open_name_confirm(op->op.handle);
	if (err)
		return flow_end(flow, err);
	err = is_store(op) ? encode_store(op, flow_command(flow), &kind)
			   : encode_expunge(op, flow_command(flow), &kind);
	return imap_op_propose(flow, &op->op.permit,
			       mail_rights_action(op->op.ask),
			       op->op.handle->group, kind, err, RESULT);
}

static struct flow_next read_result(struct flow *flow)
{
	struct store_op *op = flow->owner;
	enum err err = flow->err;

	if (err == ERR_MOVED)
		return flow_call(flow, &imap_reroute, REPEAT);
	if (is_store(op) && store_waits(op, err))
		return flow_delay(flow, STORE_AGAIN_MS, PROPOSE);
	if (!err)
		err = is_store(op) ? take_store_result(op, flow_result(flow))
				   : take_expunge_result(op, flow_result(flow));
	if (err && !is_store(op))
		mail_log_expunge(op->op.access, op->op.mailbox, &op->chunk,
				 err);
	return flow_check(flow, err, NEXT);
}

static struct flow_next repeat(struct flow *flow)
{
	struct store_op *op = flow->owner;

	if (op->op.handle->gone)
		return flow_end(flow, ERR_GONE);
	return flow_go(flow, PROPOSE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "copy the UIDs", begin, THEN(FIND_DELETED, NEXT) },
	[FIND_DELETED] = { "find the deleted messages", find_deleted,
			   THEN(NARROW) },
	[NARROW] = { "leave out the others", narrow, THEN(FIND_DELETED, NEXT),
		     TAKES_ERRORS },
	[NEXT] = { "take the next messages", next_chunk, THEN(PROPOSE) },
	[PROPOSE] = { "commit the change", propose, THEN(RESULT) },
	[RESULT] = { "read the result", read_result,
		     THEN(NEXT, PROPOSE, REPEAT), TAKES_ERRORS },
	[REPEAT] = { "repeat it after a move", repeat, THEN(PROPOSE) },
};

const struct imap_op_type op_store =
	IMAP_OP("STORE", steps, struct store_op, store_fini);

const struct imap_op_type op_expunge =
	IMAP_OP("EXPUNGE", steps, struct store_op, store_fini);
