/*
 * A body that travels compressed is stored as if it had come plain.
 */
#include <criterion/criterion.h>

#include "body_world.h"
#include "store/bodies/body_codec.h"
#include "store/bodies/body_transit.h"

static void world_new(struct body_world *world, bool splits)
{
	body_world_init(world);
	cr_assert_eq(body_world_open(world, false), ERR_NONE);
	if (splits) {
		body_store_allow_packing(world->store);
		body_store_allow_splitting(world->store);
	}
}

static struct buf encoded(struct body_world *world, struct slice bytes,
			  size_t step)
{
	struct body_transit transit = { 0 };
	struct buf out = { 0 };

	for (size_t at = 0; at < bytes.len; at += step)
		body_transit_add(&transit, world->store,
				 slice_first(slice_from(bytes, at), step),
				 &out);
	body_transit_end(&transit, world->store, &out);
	return out;
}

static void ignore(struct body_write *write unused_arg)
{
}

/* The disk works only when the write has no room, so pieces queue up. */
static enum err receive(struct body_world *world, struct slice rest,
			size_t step)
{
	struct body_write write = { .home = &world->queue.executor,
				    .hold = body_hold_of(1),
				    .err = ERR_BUSY };

	body_write_begin(world->store, &write, ignore);
	body_write_expect_transit(&write);
	while (rest.len > 0) {
		struct slice piece;

		if (body_write_room(&write) == 0)
			task_queue_drain(&world->queue);
		piece = slice_first(slice_first(rest, step),
				    body_write_room(&write));
		cr_assert_gt(piece.len, 0);
		body_write_add(&write, piece);
		rest = slice_from(rest, piece.len);
	}
	body_write_finish(&write, ignore);
	task_queue_drain(&world->queue);
	return write.err;
}

static void check_arrival(struct body_world *world, struct buf body,
			  size_t step)
{
	struct buf wire = encoded(world, buf_slice(&body), step);

	cr_assert_eq(receive(world, buf_slice(&wire), step), ERR_NONE);
	cr_assert(body_world_is(world, buf_slice(&body)));
	buf_fini(&wire);
	buf_fini(&body);
}

Test(body_transit, any_size_arrives_in_any_split)
{
	static const size_t sizes[] = { 1, BODY_CHUNK, BODY_CHUNK + 1,
					(size_t)2 * BODY_CHUNK,
					(size_t)5 * BODY_CHUNK + 7 };
	static const size_t steps[] = { 7, BODY_CHUNK, (size_t)9 * BODY_CHUNK };

	for (int splits = 0; splits < 2; splits++) {
		struct body_world world;
		uint64_t number = 0;

		world_new(&world, splits);
		for (size_t i = 0; i < ARRAY_LEN(sizes); i++)
			for (size_t k = 0; k < ARRAY_LEN(steps); k++) {
				check_arrival(&world,
					      body_text(++number, sizes[i]),
					      steps[k]);
				check_arrival(&world,
					      body_octets(++number, sizes[i]),
					      steps[k]);
			}
		body_world_fini(&world);
	}
}

Test(body_transit, text_travels_and_is_stored_compressed)
{
	struct buf body = body_text(1, (size_t)8 * BODY_CHUNK);
	struct body_world world;
	struct buf wire;

	world_new(&world, true);
	wire = encoded(&world, buf_slice(&body), BODY_CHUNK);
	cr_assert_lt(wire.len, body.len * 3 / 4);
	cr_assert_eq(receive(&world, buf_slice(&wire), BODY_CHUNK), ERR_NONE);
	cr_assert_lt(body_world_size(&world), wire.len + 4096);
	buf_fini(&wire);
	buf_fini(&body);
	body_world_fini(&world);
}

static void check_refusal(struct body_world *world, struct slice wire)
{
	cr_assert_eq(receive(world, wire, BODY_CHUNK), ERR_INVALID);
	cr_assert_eq(body_world_size(world), 0);
}

Test(body_transit, damaged_pieces_store_nothing)
{
	struct buf body = body_text(1, (size_t)2 * BODY_CHUNK + 100);
	struct body_transit_header first;
	struct body_world world;
	struct buf twice = { 0 };
	struct buf wire;

	world_new(&world, true);
	wire = encoded(&world, buf_slice(&body), BODY_CHUNK);
	cr_assert(body_transit_header_decode(buf_slice(&wire), &first));
	for (size_t at = 0; at < BODY_TRANSIT_HEADER + 4; at++) {
		wire.data[at] ^= 1;
		check_refusal(&world, buf_slice(&wire));
		wire.data[at] ^= 1;
	}
	check_refusal(&world, SLICE_NONE);
	check_refusal(&world, slice_first(buf_slice(&wire), wire.len - 1));
	check_refusal(&world, slice_first(buf_slice(&wire),
					  BODY_TRANSIT_HEADER + first.stored));
	buf_add_slice(&twice, buf_slice(&wire));
	buf_add_slice(&twice, buf_slice(&wire));
	check_refusal(&world, buf_slice(&twice));
	buf_fini(&twice);
	buf_fini(&wire);
	buf_fini(&body);
	body_world_fini(&world);
}

Test(body_transit, a_damaged_piece_of_a_small_body_stores_nothing)
{
	struct buf body = body_text(1, 5000);
	struct body_world source;
	struct body_world world;
	struct buf wire = { 0 };
	struct sha256 hash;

	world_new(&source, true);
	world_new(&world, true);
	sha256(buf_slice(&body), &hash);
	cr_assert_eq(body_world_put(&source, buf_slice(&body), NULL).err,
		     ERR_NONE);
	cr_assert_eq(body_transit_read(source.store, &hash, body.len, 0, &wire),
		     ERR_NONE);
	cr_assert_lt(wire.len, body.len);
	for (size_t at = 0; at < BODY_TRANSIT_HEADER + 4; at++) {
		wire.data[at] ^= 1;
		check_refusal(&world, buf_slice(&wire));
		wire.data[at] ^= 1;
	}
	check_refusal(&world, slice_first(buf_slice(&wire), wire.len - 1));
	cr_assert_eq(receive(&world, buf_slice(&wire), 7), ERR_NONE);
	cr_assert(body_world_is(&world, buf_slice(&body)));
	buf_fini(&wire);
	buf_fini(&body);
	body_world_fini(&world);
	body_world_fini(&source);
}
