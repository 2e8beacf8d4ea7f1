/*
 * Octets of bodies for FETCH, and structures that are too large to keep.
 *
 * Both read the disk only on a worker. A body that is not on this node, or
 * is damaged here, is fetched from another replica first (courier.h); what
 * nobody has stays ERR_MISSING_BODY. If this node cannot read or store a body,
 * another replica answers the request (imap_op_detour).
 */
#include "server/mailbox/op_read.h"

#include "base/mem.h"
#include "io/clock.h"
#include "mail/mime.h"
#include "mail/structure.h"
#include "server/mailbox/imap_copy.h"
#include "node/core/node.h"

/* ---- READ ---- */

struct read_op {
	struct imap_op op;
	struct body_piece *pieces; /* one for each of the request */
	size_t cached; /* so many, from the first on, needed no worker */
	struct courier_fetch *fetches; /* one a body; NULL: none were tried */
	size_t fetching;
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

	read_range(op, op->cached, read_ask(&op->op)->count);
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

/* What could not be fetched now is another thing than what is lost. */
static void note_failure(struct imap_op *op, const struct courier_fetch *fetch)
{
	struct imap_ask_read *ask = read_ask(op);

	if (!fetch->err || courier_can_fetch(fetch->err))
		return;
	for (size_t i = 0; i < ask->count; i++)
		if (courier_can_fetch(ask->pieces[i].err) &&
		    sha256_eq(&ask->pieces[i].body, &fetch->hash))
			ask->pieces[i].err = ERR_UNAVAILABLE;
}

static bool is_fetching(const struct read_op *op, const struct sha256 *hash)
{
	for (size_t i = 0; i < op->fetching; i++)
		if (sha256_eq(&op->fetches[i].hash, hash))
			return true;
	return false;
}

static void read_fetched(struct courier_fetch *fetch)
{
	struct flow *flow = fetch->owner;
	struct read_op *op = flow->owner;

	note_failure(&op->op, fetch);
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

/* Answers come in later turns, so `fetching` only grows here. */
static struct flow_next fetch_missing(struct flow *flow)
{
	struct read_op *op = flow->owner;
	struct imap_ask_read *ask = read_ask(&op->op);

	for (size_t i = 0; i < ask->count; i++) {
		if (!courier_can_fetch(ask->pieces[i].err) ||
		    is_fetching(op, &ask->pieces[i].body))
			continue;
		if (!op->fetches)
			op->fetches = arena_zalloc(ask->ask.arena, ask->count,
						   sizeof(*op->fetches));
		op->fetches[op->fetching++].hash = ask->pieces[i].body;
	}
	for (size_t i = 0; i < op->fetching; i++)
		imap_op_fetch_body(flow, &op->fetches[i], read_fetched);
	return op->fetches ? flow_wait(REREAD) : flow_go(flow, CHECK);
}

static struct flow_next reread(struct flow *flow)
{
	return imap_op_on_worker(flow, read_again_work, CHECK);
}

/* The pieces keep their own errors, in case no other replica can help. */
static struct flow_next check(struct flow *flow)
{
	struct read_op *op = flow->owner;
	struct imap_ask_read *ask = read_ask(&op->op);

	for (size_t i = 0; i < ask->count; i++)
		if (ask->pieces[i].err &&
		    !courier_can_fetch(ask->pieces[i].err))
			op->op.unreadable = true;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step read_steps[] = {
	[READ] = { "read the bodies", read_pieces, THEN(FETCH) },
	[FETCH] = { "fetch missing bodies", fetch_missing,
		    THEN(REREAD, CHECK) },
	[REREAD] = { "read the fetched bodies", reread, THEN(CHECK) },
	[CHECK] = { "check the pieces", check, THEN_END },
};

const struct imap_op_type op_read =
	IMAP_OP("FETCH", read_steps, struct read_op, NULL);

/* ---- STRUCTURE ---- */

#define STRUCTURE_CHUNK 65536 /* octets read and parsed at a time */

struct structure_op {
	struct imap_op op;
	struct courier_fetch fetch;
	bool fetched; /* or tried */
	struct structure_maker maker;
	bool made;
};

void structure_maker_reset(struct structure_maker *maker)
{
	if (maker->parser)
		mime_parser_free(&maker->parser);
	arena_fini(&maker->arena);
	maker->offset = 0;
}

enum err structure_maker_run(struct structure_maker *maker,
			     struct body_store *bodies,
			     const struct sha256 *hash, uint64_t end_ms,
			     struct buf *out)
{
	uint8_t *chunk = mem_alloc(STRUCTURE_CHUNK);
	size_t got = 0;
	enum err err;

	if (!maker->parser)
		maker->parser = mime_parser_new(&maker->arena);
	do {
		err = body_read(bodies, hash, maker->offset, chunk,
				STRUCTURE_CHUNK, &got);
		if (err)
			break;
		mime_parser_feed(maker->parser, slice_of(chunk, got));
		maker->offset += got;
	} while (got == STRUCTURE_CHUNK && clock_mono_ms(io_clock()) < end_ms);
	mem_free(chunk);
	if (!err && got == STRUCTURE_CHUNK)
		return ERR_NONE;
	if (!err) {
		const struct mime_part *root =
			mime_parser_finish(maker->parser);

		/* Growing in steps would leave as much again in this heap. */
		buf_reserve(out, arena_used(&maker->arena));
		err = mail_structure_encode(root, MAIL_STRUCTURE_MAX, out);
	}
	structure_maker_reset(maker);
	return err;
}

static enum err structure_work(struct flow *flow)
{
	struct structure_op *op = flow->owner;
	struct imap_ask_structure *ask =
		container_of(op->op.ask, struct imap_ask_structure, ask);
	uint64_t end_ms = clock_mono_ms(io_clock()) + WORKER_SLICE_MS;
	struct buf octets = { 0 };
	enum err err = structure_maker_run(&op->maker, flow->node->bodies,
					   &ask->body, end_ms, &octets);

	op->made = octets.len > 0;
	if (op->made) {
		ask->structure = buf_slice(&octets);
		arena_adopt(ask->ask.arena, octets.data, octets.len);
	} else {
		buf_fini(&octets);
	}
	return err;
}

static void structure_fini(struct imap_op *base)
{
	structure_maker_reset(&((struct structure_op *)base)->maker);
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
	enum err err = flow->err;

	if (!err && !op->made)
		return mail_access_is_deserted(op->op.access)
			       ? flow_end(flow, ERR_UNAVAILABLE)
			       : flow_go(flow, PARSE);
	if (op->fetched || !courier_can_fetch(err)) {
		op->op.unreadable = err == ERR_IO || err == ERR_BUSY;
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
	IMAP_OP("FETCH", structure_steps, struct structure_op, structure_fini);
