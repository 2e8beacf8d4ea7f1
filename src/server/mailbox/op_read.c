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

/*
 * CACHE -> the other PIECES (worker) -> done; or some bodies are not here, or
 * damaged: FETCH them, all at once -> PIECES that failed (worker) -> done
 */
struct read_op {
	struct imap_op op;
	struct body_piece *pieces; /* one for each of the request */
	size_t cached; /* so many, from the first on, needed no worker */
	struct courier_fetch *fetches; /* one a body; NULL: none were tried */
	size_t fetching;
	bool *damaged; /* of the pieces, at the first reading */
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

static void read_work(struct imap_op *base)
{
	struct read_op *op = (struct read_op *)base;

	read_range(op, op->cached, read_ask(base)->count);
}

static void read_again_work(struct imap_op *base)
{
	const struct imap_ask_read *ask = read_ask(base);

	for (size_t i = 0; i < ask->count; i++)
		if (courier_can_fetch(ask->pieces[i].err))
			read_range((struct read_op *)base, i, i + 1);
}

/* The pieces keep their own errors, in case no other replica can help. */
static void read_end(struct imap_op *op)
{
	const struct imap_ask_read *ask = read_ask(op);

	for (size_t i = 0; i < ask->count; i++)
		if (ask->pieces[i].err &&
		    !courier_can_fetch(ask->pieces[i].err))
			op->unreadable = true;
	imap_op_end(op, ERR_NONE);
}

/*
 * The store has forgotten what it found damaged; if nobody else has it, that is
 * what the client is told.
 */
static void read_again_done(struct imap_op *base)
{
	struct read_op *op = (struct read_op *)base;
	struct imap_ask_read *ask = read_ask(base);

	for (size_t i = 0; i < ask->count; i++)
		if (op->damaged[i] && ask->pieces[i].err == ERR_MISSING_BODY)
			ask->pieces[i].err = ERR_CORRUPT;
	read_end(base);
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

static void read_fetched(struct courier_fetch *fetch)
{
	struct read_op *op = fetch->owner;

	note_failure(&op->op, fetch);
	if (--op->fetching == 0)
		imap_op_on_pool(&op->op, read_again_work, read_again_done);
}

static bool is_fetching(const struct read_op *op, const struct sha256 *hash)
{
	for (size_t i = 0; i < op->fetching; i++)
		if (sha256_eq(&op->fetches[i].hash, hash))
			return true;
	return false;
}

static void read_fetch(struct read_op *op)
{
	struct mail_handle *handle = op->op.handle;
	struct imap_ask_read *ask = read_ask(&op->op);

	op->fetches =
		arena_zalloc(ask->ask.arena, ask->count, sizeof(*op->fetches));
	op->damaged =
		arena_zalloc(ask->ask.arena, ask->count, sizeof(*op->damaged));
	for (size_t i = 0; i < ask->count; i++) {
		struct courier_fetch *fetch = &op->fetches[op->fetching];

		op->damaged[i] = ask->pieces[i].err == ERR_CORRUPT;
		if (!courier_can_fetch(ask->pieces[i].err) ||
		    is_fetching(op, &ask->pieces[i].body))
			continue;
		fetch->hash = ask->pieces[i].body;
		op->fetching++;
	}
	/* Answers come from later turns: `fetching` stands still meanwhile. */
	for (size_t i = 0, count = op->fetching; i < count; i++)
		imap_op_fetch_body(&op->op, handle->group, &op->fetches[i],
				   read_fetched);
}

static void read_done(struct imap_op *base)
{
	const struct imap_ask_read *ask = read_ask(base);

	for (size_t i = 0; i < ask->count; i++)
		if (courier_can_fetch(ask->pieces[i].err)) {
			read_fetch((struct read_op *)base);
			return;
		}
	read_end(base);
}

void op_read_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct read_op *op = imap_op_new(handle, ask, sizeof(*op));
	struct imap_ask_read *read = read_ask(&op->op);

	op->pieces = arena_alloc(ask->arena, read->count * sizeof(*op->pieces));
	for (size_t i = 0; i < read->count; i++)
		op->pieces[i] = (struct body_piece){
			.hash = read->pieces[i].body,
			.offset = read->pieces[i].offset,
			.len = read->pieces[i].len,
			.out = arena_alloc(ask->arena, read->pieces[i].len),
		};
	op->cached = body_read_cached(handle->access->loop->node->bodies,
				      op->pieces, read->count);
	for (size_t i = 0; i < op->cached; i++)
		give_piece(&op->pieces[i], &read->pieces[i]);
	if (op->cached == read->count)
		imap_op_end(&op->op, ERR_NONE);
	else
		imap_op_on_pool(&op->op, read_work, read_done);
}

/* ---- STRUCTURE ---- */

#define STRUCTURE_CHUNK 65536 /* octets read and parsed at a time */

struct structure_op {
	struct imap_op op;
	struct courier_fetch fetch;
	bool fetched; /* or tried */
	struct structure_maker maker;
	bool made;
	enum err err;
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
	if (!err)
		err = mail_structure_encode(mime_parser_finish(maker->parser),
					    MAIL_STRUCTURE_MAX, out);
	structure_maker_reset(maker);
	return err;
}

static void structure_work(struct imap_op *base)
{
	struct structure_op *op = (struct structure_op *)base;
	struct imap_ask_structure *ask =
		container_of(base->ask, struct imap_ask_structure, ask);
	uint64_t end_ms = clock_mono_ms(io_clock()) + WORKER_SLICE_MS;
	struct buf octets = { 0 };

	op->err = structure_maker_run(&op->maker,
				      base->access->loop->node->bodies,
				      &ask->body, end_ms, &octets);
	op->made = octets.len > 0;
	if (op->made)
		ask->structure =
			arena_slice(ask->ask.arena, buf_slice(&octets));
	buf_fini(&octets);
}

static void structure_done(struct imap_op *base);

static void structure_fetched(struct courier_fetch *fetch)
{
	struct structure_op *op = fetch->owner;

	if (fetch->err)
		imap_op_end_unread(&op->op, fetch->err);
	else
		imap_op_on_pool(&op->op, structure_work, structure_done);
}

static void structure_done(struct imap_op *base)
{
	struct structure_op *op = (struct structure_op *)base;
	struct imap_ask_structure *ask =
		container_of(base->ask, struct imap_ask_structure, ask);

	if (!op->err && !op->made) {
		if (mail_access_is_deserted(base->access))
			imap_op_end(base, ERR_UNAVAILABLE);
		else
			imap_op_on_pool(base, structure_work, structure_done);
		return;
	}
	if (op->fetched || !courier_can_fetch(op->err)) {
		base->unreadable = op->err == ERR_IO || op->err == ERR_BUSY;
		imap_op_end(base, op->err);
		return;
	}
	op->fetched = true;
	op->fetch.hash = ask->body;
	imap_op_fetch_body(base, base->handle->group, &op->fetch,
			   structure_fetched);
}

static void structure_fini(struct imap_op *base)
{
	structure_maker_reset(&((struct structure_op *)base)->maker);
}

void op_structure_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct structure_op *op = imap_op_new(handle, ask, sizeof(*op));

	op->op.fini = structure_fini;
	imap_op_on_pool(&op->op, structure_work, structure_done);
}
