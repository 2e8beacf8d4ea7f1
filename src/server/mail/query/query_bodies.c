/*
 * Reading bodies with queries (query_bodies.h), one batch at a time.
 *
 *   request  for each piece: hash, offset (var), length (var)
 *   answer   for each piece: error (u8), then the bytes unless it failed;
 *            it may end before the last piece
 */
#include "server/mail/query/query_bodies.h"

#include "base/pack.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/node.h"
#include "node/objects/object_reads.h"
#include "store/bodies/cold/body_batch.h"

#define BATCH_PIECES_MAX 1024
#define BATCH_BYTES_MAX ((size_t)1 << 20)

/* ---- the handler ---- */

static bool decode_wants(struct slice request, struct buf *wants)
{
	struct unpack in = unpack_of(request);
	size_t room = BATCH_BYTES_MAX;

	for (unsigned n = 0; in.rest.len > 0; n++) {
		struct slice name = unpack_raw(&in, SHA256_SIZE);
		uint64_t offset = unpack_var(&in, BODY_MAX);
		uint64_t len = unpack_var(&in, room);
		struct body_want want;
		struct sha256 hash;

		if (!unpack_ok(&in) || n == BATCH_PIECES_MAX)
			return false;
		room -= (size_t)len;
		memcpy(&hash, name.data, SHA256_SIZE);
		want = body_want_range(&hash, offset, len);
		buf_add(wants, &want, sizeof(want));
	}
	return true;
}

static struct body_want want_at(const void *wants, size_t index)
{
	return ((const struct body_want *)wants)[index];
}

/* The placed bodies of one answer must be in the cache at the same time. */
static size_t count_fitting(const struct query_run *run,
			    const struct body_want *wants, size_t count)
{
	struct mailgroup_place place;
	uint64_t bytes = 0;

	for (size_t i = 0; run->node->objects && i < count; i++) {
		if (mailgroup_place_find(run->txn, &wants[i].hash, &place))
			bytes += place.length;
		if (i > 0 && bytes > object_reads_batch_max(run->node))
			return i;
	}
	return count;
}

static enum err read_wants(struct query_run *run, const struct body_want *wants,
			   size_t count)
{
	struct body_batch batch;

	count = count_fitting(run, wants, count);
	batch = body_batch_of(run->node->bodies, want_at, wants, count);
	for (size_t i = 0; i < count; i++) {
		size_t at = run->answer->len;
		enum err err;

		pack_u8(run->answer, 0);
		err = query_read_body(run, &wants[i].hash, wants[i].offset,
				      (size_t)wants[i].len, run->answer);
		if (err == ERR_UNAVAILABLE)
			return err;
		run->answer->data[at] = (uint8_t)err;
		body_batch_note(&batch, i);
	}
	return ERR_NONE;
}

static enum err run_batch(struct query_run *run)
{
	struct buf wants = { 0 };
	enum err err = ERR_SYNTAX;

	if (decode_wants(run->request, &wants))
		err = read_wants(run, (const void *)wants.data,
				 wants.len / sizeof(struct body_want));
	buf_fini(&wants);
	return err;
}

/* A body never changes. */
static bool skips_index(struct slice request unused_arg)
{
	return true;
}

const struct query_handler bodies_query = {
	.kind = QUERY_BODIES,
	.answer_max = BATCH_BYTES_MAX + BATCH_PIECES_MAX,
	.run = run_batch,
	.skips_index = skips_index,
};

/* ---- the caller ---- */

static void batch_start(struct bodies_read *read);

/* The bytes of `piece` that go into a batch with `room` bytes left. */
static size_t batch_share(const struct body_piece *piece, size_t room)
{
	size_t rest = piece->len - piece->got;

	return rest < room ? rest : room;
}

static enum err batch_take(struct bodies_read *read, struct slice answer)
{
	struct unpack in = unpack_of(answer);
	size_t room = BATCH_BYTES_MAX;

	while (in.rest.len > 0 && read->next < read->count) {
		struct body_piece *piece = &read->pieces[read->next];
		size_t len = batch_share(piece, room);
		struct slice bytes;

		room -= len;
		piece->err = (enum err)unpack_u8(&in);
		bytes = unpack_raw(&in, piece->err ? 0 : len);
		if (!unpack_ok(&in))
			break;
		if (bytes.len > 0)
			memcpy((uint8_t *)piece->out + piece->got, bytes.data,
			       len);
		piece->got = piece->err ? 0 : piece->got + len;
		if (piece->err || piece->got == piece->len)
			read->next++;
	}
	return unpack_end(&in) ? ERR_NONE : ERR_SYNTAX;
}

static void batch_answered(struct query *query)
{
	struct bodies_read *read = query->owner;

	read->err = query->err;
	if (!read->err)
		read->err = batch_take(read, buf_slice(&query->answer));
	if (!read->err && read->next < read->count) {
		batch_start(read);
		return;
	}
	query_fini(query);
	read->done(read);
}

static void batch_start(struct bodies_read *read)
{
	size_t room = BATCH_BYTES_MAX;

	buf_clear(&read->query.request);
	for (size_t i = read->next;
	     i < read->count && i - read->next < BATCH_PIECES_MAX && room > 0;
	     i++) {
		const struct body_piece *piece = &read->pieces[i];
		size_t len = batch_share(piece, room);

		buf_add_slice(&read->query.request, sha256_slice(&piece->hash));
		pack_var(&read->query.request, piece->offset + piece->got);
		pack_var(&read->query.request, len);
		room -= len;
	}
	query_start(&read->query, batch_answered);
}

void bodies_read_start(struct bodies_read *read, bodies_read_done *done)
{
	read->done = done;
	read->next = 0;
	read->query = (struct query){ .node = read->node,
				      .home = read->home,
				      .owner = read,
				      .handler = &bodies_query,
				      .group = read->group,
				      .user = read->user };
	for (size_t i = 0; i < read->count; i++)
		read->pieces[i].got = 0;
	batch_start(read);
}
