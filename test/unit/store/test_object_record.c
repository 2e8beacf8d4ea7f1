/*
 * A record gives back its body, and nothing else passes for it.
 */
#include <criterion/criterion.h>

#include "body_world.h"
#include "store/objects/object_record.h"

struct bench {
	struct body_world world;
	struct cipher *cipher;
	struct body_codec *codec;
	struct buf body;
	struct sha256 hash;
	struct buf record;
};

static struct cipher *cipher_of(uint8_t number)
{
	const uint8_t key[CIPHER_KEY_SIZE] = { number };

	return cipher_new(CIPHER_OBJECTS, key);
}

/* Takes the body. */
static void bench_init(struct bench *bench, struct buf body)
{
	const struct body_hold hold = body_hold_of(1);
	struct object_writer writer;

	*bench = (struct bench){ .cipher = cipher_of(1),
				 .codec = body_codec_new(),
				 .body = body };
	body_world_init(&bench->world);
	cr_assert_eq(body_world_open(&bench->world, false), ERR_NONE);
	body_store_allow_packing(bench->world.store);
	body_store_allow_splitting(bench->world.store);
	bench->hash =
		body_world_put(&bench->world, buf_slice(&body), &hold).hash;
	object_writer_init(&writer, bench->cipher, random_secure(),
			   &bench->hash, body.len);
	while (!writer.is_done)
		cr_assert_eq(object_writer_read(&writer, bench->world.store,
						&bench->record),
			     ERR_NONE);
	object_writer_fini(&writer);
	cr_assert_leq(bench->record.len, object_record_size_max(body.len));
}

static void bench_fini(struct bench *bench)
{
	body_world_fini(&bench->world);
	cipher_free(&bench->cipher);
	body_codec_free(&bench->codec);
	buf_fini(&bench->body);
	buf_fini(&bench->record);
}

static bool reads(struct bench *bench, size_t step)
{
	struct slice rest = buf_slice(&bench->record);
	struct slice in = SLICE_NONE;
	struct object_reader reader;
	enum object_read result;
	struct buf body = { 0 };

	object_reader_init(&reader, bench->cipher, &bench->hash, rest.len);
	do {
		struct object_frame frame;

		result = object_reader_feed(&reader, bench->codec, &in, &frame);
		if (result == OBJECT_READ_MORE) {
			in = slice_first(rest, step);
			rest = slice_from(rest, in.len);
		} else if (result != OBJECT_READ_BAD) {
			buf_add_slice(&body, frame.bytes);
		}
	} while (result == OBJECT_READ_MORE || result == OBJECT_READ_FRAME);
	if (result == OBJECT_READ_LAST)
		cr_assert(slice_eq(buf_slice(&body), buf_slice(&bench->body)));
	object_reader_fini(&reader);
	buf_fini(&body);
	return result == OBJECT_READ_LAST;
}

Test(object_record, any_size_is_read_in_any_split)
{
	/* With its headers, the third fills a chunk exactly. */
	static const size_t sizes[] = { 0,
					1,
					OBJECT_CHUNK - 13,
					BODY_CHUNK,
					BODY_CHUNK + 1,
					(size_t)3 * BODY_CHUNK };

	for (size_t i = 0; i < 2 * ARRAY_LEN(sizes); i++) {
		struct bench bench;

		bench_init(&bench,
			   (i % 2 ? body_text : body_octets)(i, sizes[i / 2]));
		cr_assert(reads(&bench, 7));
		cr_assert(reads(&bench, OBJECT_CHUNK + CIPHER_OVERHEAD));
		cr_assert(reads(&bench, SIZE_MAX));
		if (i % 2 && sizes[i / 2] > 1)
			cr_assert_lt(bench.record.len, bench.body.len * 7 / 8);
		bench_fini(&bench);
	}
}

Test(object_record, every_changed_byte_and_every_cut_is_refused)
{
	struct bench bench;

	bench_init(&bench, body_text(1, 300));
	for (size_t i = 0; i < bench.record.len; i++) {
		bench.record.data[i] ^= 1;
		cr_assert_not(reads(&bench, SIZE_MAX));
		bench.record.data[i] ^= 1;
	}
	cr_assert(reads(&bench, SIZE_MAX));
	while (bench.record.len-- > 0)
		cr_assert_not(reads(&bench, SIZE_MAX));
	bench.record.len = 0;
	bench_fini(&bench);
}

Test(object_record, chunks_cannot_be_swapped_or_dropped)
{
	const size_t size = OBJECT_CHUNK + CIPHER_OVERHEAD;
	struct bench bench;
	struct buf whole;

	bench_init(&bench, body_octets(1, (size_t)3 * BODY_CHUNK));
	whole = bench.record;
	bench.record = (struct buf){ 0 };
	buf_add(&bench.record, whole.data, 2 * size);
	cr_assert_not(reads(&bench, SIZE_MAX));
	bench.record.len = size;
	buf_add(&bench.record, whole.data + 2 * size, size);
	buf_add(&bench.record, whole.data + size, size);
	buf_add(&bench.record, whole.data + 3 * size, whole.len - 3 * size);
	cr_assert_not(reads(&bench, SIZE_MAX));
	buf_fini(&whole);
	bench_fini(&bench);
}

Test(object_record, it_needs_its_own_hash_and_key)
{
	struct bench bench;

	bench_init(&bench, body_text(1, 300));
	bench.hash.octets[0] ^= 1;
	cr_assert_not(reads(&bench, SIZE_MAX));
	bench.hash.octets[0] ^= 1;
	cipher_free(&bench.cipher);
	bench.cipher = cipher_of(2);
	cr_assert_not(reads(&bench, SIZE_MAX));
	bench_fini(&bench);
}

Test(object_record, other_bytes_under_the_right_seal_are_refused)
{
	struct object_writer writer;
	struct bench bench;

	bench_init(&bench, body_text(1, 5));
	buf_clear(&bench.record);
	object_writer_init(&writer, bench.cipher, random_secure(), &bench.hash,
			   5);
	object_writer_add(&writer, SLICE_LIT("other"), &bench.record);
	object_writer_fini(&writer);
	cr_assert_not(reads(&bench, SIZE_MAX));
	bench_fini(&bench);
}
