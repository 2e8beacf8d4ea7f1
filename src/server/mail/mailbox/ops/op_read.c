/*
 * Octets of bodies for FETCH, and structures that are too large to keep.
 *
 * Both read the disk only on a worker. A body that is not on this node, or
 * is damaged here, is fetched from another replica first (courier.h); what
 * nobody has stays ERR_MISSING_BODY. If this node cannot read or store a body,
 * another replica answers the request (imap_op_detour), unless the object store
 * has failed.
 */
#include "server/mail/mailbox/ops/op_read.h"

#include "node/bodies/inspection.h"
#include "server/mail/mailbox/imap_copy.h"
#include "node/core/node.h"
#include "store/bodies/body_fallback.h"
#include "store/bodies/cold/body_batch.h"

/* ---- READ ---- */

struct read_op {
	struct imap_op op;
	struct body_piece *pieces; /* one for each of the request */
	size_t cached; /* so many, from the first on, needed no worker */
	struct courier_fetch *fetches; /* one a body; NULL: none were tried */
	size_t fetch_count;
	size_t fetching; /* of those */
	size_t missing;  /* pieces, before those fetches */
	bool has_waited; /* for the disk */
};

static struct imap_ask_read *read_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_read, ask);
}

static void give_piece(const struct body_piece *piece,
		       struct imap_read_piece *to)
{
	to->err = piece->err;
	if (!to->err && piece->got != to->len)
		to->err = ERR_CORRUPT;
	to->octets = slice_of(piece->out, piece->got);
}

static void read_range(struct read_op *op, size_t from, size_t to)
{
	body_read_many(op->op.access->loop->node->bodies, op->pieces + from,
		       to - from);
	for (size_t i = from; i < to; i++)
		give_piece(&op->pieces[i], &read_ask(&op->op)->pieces[i]);
}

static enum err read_work(struct flow *flow)
{
	struct read_op *op = flow->owner;
	uint64_t waits = body_store_waits(flow->node->bodies);

	read_range(op, op->cached, read_ask(&op->op)->count);
	op->has_waited = body_store_waits(flow->node->bodies) != waits;
	return ERR_NONE;
}

/*
 * The store has forgotten what it found damaged. If no other replica has it
 * either, the client is told of the damage.
 */
static enum err read_again_work(struct flow *flow)
{
	struct imap_ask_read *ask = read_ask(flow->owner);

	for (size_t i = 0; i < ask->count; i++) {
		enum err before = ask->pieces[i].err;

		if (courier_can_fetch(before))
			read_range(flow->owner, i, i + 1);
		if (before == ERR_CORRUPT &&
		    ask->pieces[i].err == ERR_MISSING_BODY)
			ask->pieces[i].err = ERR_CORRUPT;
	}
	return ERR_NONE;
}

static const struct courier_fetch *fetch_of(const struct read_op *op,
					    const struct sha256 *hash)
{
	for (size_t i = 0; i < op->fetch_count; i++)
		if (sha256_eq(&op->fetches[i].hash, hash))
			return &op->fetches[i];
	return NULL;
}

static void read_fetched(struct courier_fetch *fetch)
{
	struct flow *flow = fetch->owner;
	struct read_op *op = flow->owner;

	if (--op->fetching == 0)
		flow_resume(flow, ERR_NONE);
}

enum {
	READ,
	FETCH,
	REREAD,
	CHECK,
};

static struct flow_next read_pieces(struct flow *flow)
{
	struct read_op *op = flow->owner;
	struct imap_ask_read *ask = read_ask(&op->op);
	struct arena *arena = ask->ask.arena;

	op->pieces = arena_alloc(arena, ask->count * sizeof(*op->pieces));
	for (size_t i = 0; i < ask->count; i++)
		op->pieces[i] = (struct body_piece){
			.hash = ask->pieces[i].body,
			.offset = ask->pieces[i].offset,
			.len = ask->pieces[i].len,
			.out = arena_alloc(arena, ask->pieces[i].len),
		};
	op->cached =
		body_read_cached(flow->node->bodies, op->pieces, ask->count);
	for (size_t i = 0; i < op->cached; i++)
		give_piece(&op->pieces[i], &ask->pieces[i]);
	if (op->cached == ask->count)
		return flow_end(flow, ERR_NONE);
	return imap_op_on_worker(flow, read_work, FETCH);
}

static size_t count_missing(const struct imap_ask_read *ask)
{
	size_t count = 0;

	for (size_t i = 0; i < ask->count; i++)
		count += courier_can_fetch(ask->pieces[i].err);
	return count;
}

static struct flow_next fetch_missing(struct flow *flow)
{
	struct read_op *op = flow->owner;
	struct imap_ask_read *ask = read_ask(&op->op);

	op->op.handle->is_cold = op->has_waited;
	op->missing = count_missing(ask);
	op->fetch_count = 0;
	for (size_t i = 0; i < ask->count; i++) {
		if (!courier_can_fetch(ask->pieces[i].err) ||
		    fetch_of(op, &ask->pieces[i].body))
			continue;
		if (!op->fetches)
			op->fetches = arena_zalloc(ask->ask.arena, ask->count,
						   sizeof(*op->fetches));
		op->fetches[op->fetch_count++] =
			(struct courier_fetch){ .hash = ask->pieces[i].body };
	}
	op->fetching = op->fetch_count;
	for (size_t i = 0; i < op->fetch_count; i++)
		imap_op_fetch_body(flow, &op->fetches[i], read_fetched);
	return op->fetches ? flow_wait(REREAD) : flow_go(flow, CHECK);
}

static struct flow_next reread(struct flow *flow)
{
	return imap_op_on_worker(flow, read_again_work, CHECK);
}

/* Placed bodies may not fit the cache all at once. Each round reads some. */
static bool needs_another_round(struct read_op *op)
{
	size_t missing = count_missing(read_ask(&op->op));
	bool has_placed = false;

	for (size_t i = 0; i < op->fetch_count; i++) {
		if (op->fetches[i].store_failed ||
		    courier_can_fetch(op->fetches[i].err))
			return false;
		has_placed |= op->fetches[i].is_placed;
	}
	return has_placed && missing > 0 && missing < op->missing;
}

/* The pieces keep their own errors, in case no other replica can help. */
static struct flow_next check(struct flow *flow)
{
	struct read_op *op = flow->owner;
	struct imap_ask_read *ask = read_ask(&op->op);

	if (needs_another_round(op))
		return flow_go(flow, FETCH);
	for (size_t i = 0; i < ask->count; i++) {
		struct imap_read_piece *piece = &ask->pieces[i];
		const struct courier_fetch *fetch =
			piece->err ? fetch_of(op, &piece->body) : NULL;

		if (fetch)
			piece->err = courier_reread_err(fetch, piece->err);
		if (piece->err && !courier_can_fetch(piece->err) &&
		    !(fetch && fetch->store_failed))
			op->op.unreadable = true;
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step read_steps[] = {
	[READ] = { "read the bodies", read_pieces, THEN(FETCH) },
	[FETCH] = { "fetch missing bodies", fetch_missing,
		    THEN(REREAD, CHECK) },
	[REREAD] = { "read the fetched bodies", reread, THEN(CHECK) },
	[CHECK] = { "check the pieces", check, THEN(FETCH) },
};

const struct imap_op_type op_read =
	IMAP_OP("FETCH", read_steps, struct read_op, NULL);

/* ---- STRUCTURE ---- */

struct structure_op {
	struct imap_op op;
	struct courier_fetch fetch;
	bool fetched; /* or tried */
};

enum err structure_make(struct body_store *bodies, const struct sha256 *hash,
			uint64_t mailbox, uint32_t uid, struct buf *out)
{
	const struct inspection how = { .bodies = bodies };
	struct inspected message = { .hash = *hash,
				     .mailbox = mailbox,
				     .uid = uid };
	enum err err = body_readable_length(bodies, hash, &message.size);

	return err ? err : inspection_parse(&how, &message, out);
}

static enum err structure_work(struct flow *flow)
{
	struct structure_op *op = flow->owner;
	struct imap_ask_structure *ask =
		container_of(op->op.ask, struct imap_ask_structure, ask);
	struct buf octets = { 0 };
	enum err err = structure_make(flow->node->bodies, &ask->body,
				      op->op.mailbox, 0, &octets);

	if (!err) {
		ask->structure = buf_slice(&octets);
		arena_adopt(ask->ask.arena, octets.data, octets.len);
	} else {
		buf_fini(&octets);
	}
	return err;
}

enum {
	PARSE,
	CONTINUE,
};

static struct flow_next parse(struct flow *flow)
{
	struct structure_op *op = flow->owner;

	if (op->fetch.err)
		return flow_end(flow, op->fetch.err);
	return imap_op_on_worker(flow, structure_work, CONTINUE);
}

static struct flow_next continue_parsing(struct flow *flow)
{
	struct structure_op *op = flow->owner;
	struct imap_ask_structure *ask =
		container_of(op->op.ask, struct imap_ask_structure, ask);
	enum err err = op->fetched ? courier_reread_err(&op->fetch, flow->err)
				   : flow->err;

	if (op->fetched || !courier_can_fetch(err)) {
		op->op.unreadable = err == ERR_IO || err == ERR_BUSY ||
				    err == ERR_UNAVAILABLE;
		return flow_end(flow, err);
	}
	op->fetched = true;
	op->fetch.hash = ask->body;
	return imap_op_await_body(flow, &op->fetch, PARSE);
}

static const struct flow_step structure_steps[] = {
	[PARSE] = { "parse the body", parse, THEN(CONTINUE) },
	[CONTINUE] = { "fetch the body", continue_parsing, THEN(PARSE),
		       TAKES_ERRORS },
};

const struct imap_op_type op_structure =
	IMAP_OP("FETCH", structure_steps, struct structure_op, NULL);
