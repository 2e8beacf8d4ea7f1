/*
 * Compressed bodies: their formats, reading parts, damage, the cache, and the
 * conversion of older segments.
 */
#include <criterion/criterion.h>

#include "base/text/base64.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "body_world.h"
#include "store/bodies/body_cache.h"
#include "store/bodies/body_codec.h"
#include "store/bodies/body_packed.h"
#include "store/bodies/body_bulk.h"
/* tidy: allow layers: the converter is linked into the store */
#include "upgrade/bodies/body_convert.h"

static struct body_world world;

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static void setup(void)
{
	log_set_sink(quiet, NULL);
	body_world_init(&world);
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
}

static void teardown(void)
{
	body_world_fini(&world);
}

TestSuite(body_packed, .init = setup, .fini = teardown);

static const size_t sizes[] = {
	0, 1, 1100, BODY_CHUNK, BODY_CHUNK + 1, (size_t)2 * BODY_CHUNK, 300000
};

#define SAMPLES (2 * ARRAY_LEN(sizes))

/* Each size, compressible and not. */
static struct buf sample(size_t number)
{
	size_t len = sizes[number / 2];

	return number % 2 ? body_text(number, len) : body_octets(number, len);
}

static void samples_write(void)
{
	for (size_t i = 0; i < SAMPLES; i++) {
		struct body_hold hold = body_hold_of(i);
		struct buf body = sample(i);

		cr_assert_eq(
			body_world_put(&world, buf_slice(&body), &hold).err,
			ERR_NONE);
		buf_fini(&body);
	}
}

static void count_hold(void *arg, const struct sha256 *hash unused_arg,
		       const struct body_hold *hold)
{
	*(uint64_t *)arg |= (uint64_t)1 << (hold->turn - 1);
}

static void samples_expect(void)
{
	uint64_t holds = 0;

	for (size_t i = 0; i < SAMPLES; i++) {
		struct buf body = sample(i);
		struct sha256 hash;

		sha256(buf_slice(&body), &hash);
		cr_assert(body_world_is(&world, buf_slice(&body)), "%zu", i);
		cr_assert_eq(body_check(world.store, &hash), ERR_NONE);
		buf_fini(&body);
	}
	cr_assert_eq(body_holds(world.store, NULL, count_hold, &holds),
		     ERR_NONE);
	cr_assert_eq(holds, ((uint64_t)1 << SAMPLES) - 1);
}

static void rebuild_index(void)
{
	struct disk *disk = disk_sim_disk(world.sim);
	int fd;

	body_world_crash(&world, NULL, DISK_SIM_DROP);
	cr_assert_eq(disk->open(disk, "bodies/index.bad", DISK_CREATE, &fd),
		     ERR_NONE);
	disk->close(disk, fd);
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
}

static struct body_stats stats(void)
{
	struct body_stats now;

	cr_assert_eq(body_world_checkpoint(&world), ERR_NONE);
	body_store_get_stats(world.store, &now);
	return now;
}

Test(body_packed, the_dictionary_never_changes)
{
	static const uint8_t pinned[] = { 0xfd, 0x92, 0xf9, 0x8b,
					  0x5b, 0xb2, 0xb2, 0x5c };
	struct buf dictionary = { 0 };
	struct sha256 hash;

	body_dictionary(&dictionary);
	sha256(buf_slice(&dictionary), &hash);
	cr_assert_arr_eq(hash.octets, pinned, sizeof(pinned));
	buf_fini(&dictionary);
}

Test(body_packed, a_frame_has_exactly_its_declared_length)
{
	struct body_codec *codec = body_codec_new();
	struct buf text = body_text(1, 5000);
	struct buf noise = body_octets(1, 5000);
	struct slice frame = body_frame_encode(codec, buf_slice(&text));

	cr_assert_lt(frame.len, 2500);
	for (size_t len = 4999; len <= 5001; len++) {
		uint8_t *out = mem_alloc(len);

		cr_assert_eq(body_frame_decode(codec, frame, out, len),
			     len == 5000);
		mem_free(out);
	}
	cr_assert_eq(body_frame_encode(codec, buf_slice(&noise)).data,
		     noise.data);
	buf_fini(&text);
	buf_fini(&noise);
	body_codec_free(&codec);
}

/* Frees `bytes`. */
static void attach(struct buf *mail, struct buf bytes, size_t width)
{
	struct slice rest = buf_slice(&bytes);

	buf_add_str(mail, "--b\r\nContent-Transfer-Encoding: base64\r\n\r\n");
	while (rest.len > 0) {
		struct slice line = slice_first(rest, width / 4 * 3);

		base64_encode(line, mail);
		buf_add_str(mail, "\r\n");
		rest = slice_from(rest, line.len);
	}
	buf_fini(&bytes);
}

/* Returns the stored size. */
static size_t split_round_trip(struct body_codec *codec, struct slice raw)
{
	struct slice frame = body_split_encode(codec, raw);
	uint8_t *out = mem_alloc(raw.len);

	if (!body_split_decode(codec, frame, out, raw.len) ||
	    !slice_eq(slice_of(out, raw.len), raw) ||
	    body_split_decode(codec, frame, out + 1, raw.len - 1))
		cr_assert_fail("a frame of %zu bytes", raw.len);
	mem_free(out);
	return frame.len;
}

Test(body_packed, base64_of_each_width_takes_the_space_of_its_bytes)
{
	struct body_codec *codec = body_codec_new();

	for (size_t width = 4; width <= 140; width += 4) {
		struct buf mail = { 0 };
		size_t stored;

		attach(&mail, body_octets(width, 20000), width);
		stored = split_round_trip(codec, buf_slice(&mail));
		if (width >= 32 && width <= 128)
			cr_assert_lt(stored, 20100, "width %zu", width);
		attach(&mail, body_text(width, 10000), 76);
		cr_assert_lt(split_round_trip(codec, buf_slice(&mail)),
			     stored + 5500);
		buf_fini(&mail);
	}
	body_codec_free(&codec);
}

Test(body_packed, base64_with_any_stray_byte_or_cut_is_restored)
{
	struct body_codec *codec = body_codec_new();
	struct buf mail = { 0 };

	attach(&mail, body_octets(1, 4000), 76);
	for (size_t at = 2700; at < 2700 + 78; at++) {
		split_round_trip(codec, slice_first(buf_slice(&mail), at));
		split_round_trip(codec, slice_from(buf_slice(&mail), at));
		for (unsigned i = 0; i < 256; i++) {
			mail.data[at]++;
			split_round_trip(codec, buf_slice(&mail));
		}
	}
	buf_fini(&mail);
	body_codec_free(&codec);
}

Test(body_packed, attachments_are_split_once_allowed_and_survive_a_rebuild)
{
	struct buf mail[2] = { 0 };
	struct body_location place;
	struct sha256 hash;

	body_store_allow_packing(world.store);
	for (unsigned i = 0; i < 2; i++) {
		struct body_hold hold = body_hold_of(i);

		attach(&mail[i], body_octets(i, 900000), 76);
		cr_assert_eq(
			body_world_put(&world, buf_slice(&mail[i]), &hold).err,
			ERR_NONE);
		body_store_allow_splitting(world.store);
	}
	rebuild_index();
	for (unsigned i = 0; i < 2; i++) {
		sha256(buf_slice(&mail[i]), &hash);
		cr_assert(body_world_is(&world, buf_slice(&mail[i])));
		cr_assert_eq(body_check(world.store, &hash), ERR_NONE);
		cr_assert(body_find_location(world.store, &hash, &place));
		cr_assert_eq(place.stored < 902000, i == 1);
		buf_fini(&mail[i]);
	}
}

Test(body_packed, a_record_notices_every_changed_byte_and_a_wrong_position)
{
	struct body_record record = {
		.kind = BODY_KIND_BODY,
		.segment = 3,
		.offset = 72,
		.length = 8,
	};
	struct buf out = { 0 };
	struct slice frame;

	body_packed_encode(&record, SLICE_LIT("12345678"), &out);
	cr_assert_eq(out.len, BODY_PACKED_HEADER + 8);
	cr_assert(body_packed_decode(buf_slice(&out), 3, 72, &record, &frame));
	cr_assert(!body_packed_decode(buf_slice(&out), 4, 72, &record, &frame));
	cr_assert(!body_packed_decode(buf_slice(&out), 3, 80, &record, &frame));
	for (size_t i = 0; i < out.len; i++) {
		out.data[i] ^= 1;
		cr_assert(!body_packed_decode(buf_slice(&out), 3, 72, &record,
					      &frame));
		out.data[i] ^= 1;
	}
	buf_fini(&out);
}

Test(body_packed, bodies_and_holds_survive_a_rebuild_of_the_index)
{
	body_store_allow_packing(world.store);
	samples_write();
	samples_expect();
	rebuild_index();
	samples_expect();
	cr_assert_eq(stats().old_bytes, 0);
	cr_assert_lt(stats().live_octets, stats().raw_bytes / 4 * 3);
}

Test(body_packed, any_part_of_a_large_body_can_be_read)
{
	struct buf body = body_text(1, 150000);
	struct buf noise = body_octets(2, 150000);
	struct body_result result;
	uint8_t *out = mem_alloc(70000);

	buf_add_slice(&body, buf_slice(&noise));
	body_store_allow_packing(world.store);
	result = body_world_put(&world, buf_slice(&body), NULL);
	for (size_t at = 0; at <= body.len; at += 4093) {
		size_t len = 1 + at * 7 % 70000;
		size_t got;

		cr_assert_eq(body_read(world.store, &result.hash, at, out, len,
				       &got),
			     ERR_NONE);
		cr_assert(slice_eq(
			slice_of(out, got),
			slice_first(slice_from(buf_slice(&body), at), len)));
	}
	mem_free(out);
	buf_fini(&noise);
	buf_fini(&body);
}

static void flip(uint64_t segment, uint64_t offset)
{
	struct disk *disk = disk_sim_disk(world.sim);
	uint8_t byte;
	struct slice bytes = slice_of(&byte, 1);
	int fd;

	cr_assert_eq(
		disk->open(disk, body_world_segment(segment), DISK_WRITE, &fd),
		ERR_NONE);
	cr_assert_eq(disk->read(disk, fd, offset, &byte, 1), ERR_NONE);
	byte ^= 4;
	cr_assert_eq(disk->write(disk, fd, offset, &bytes, 1), ERR_NONE);
	disk->close(disk, fd);
}

Test(body_packed, a_check_finds_damage_that_the_cache_hides)
{
	body_store_allow_packing(world.store);
	for (uint64_t segment = 0; segment < 2; segment++) {
		struct buf body = body_text(1, segment ? 200000 : 5000);
		struct slice bytes = buf_slice(&body);
		struct sha256 hash = body_world_put(&world, bytes, NULL).hash;

		cr_assert(body_world_is(&world, bytes));
		cr_assert(body_world_is(&world, bytes));
		flip(segment, 500);
		cr_assert(body_world_is(&world, bytes));
		cr_assert_eq(body_check(world.store, &hash), ERR_CORRUPT);
		task_queue_drain(&world.queue);
		cr_assert_eq(body_check(world.store, &hash), ERR_MISSING_BODY);
		if (segment > 0) {
			cr_assert_eq(body_world_put(&world, bytes, NULL).err,
				     ERR_NONE);
			cr_assert_eq(body_check(world.store, &hash), ERR_NONE);
		}
		buf_fini(&body);
	}
}

Test(body_packed, the_cache_is_bounded_and_ignores_a_scan)
{
	struct body_cache *cache = body_cache_new(80000);
	struct buf frame = body_text(1, 1000);
	unsigned kept[2] = { 0, 0 };
	uint8_t byte;

	for (unsigned pass = 0; pass < 2; pass++) {
		struct body_cache_key key = { .frame = 0 };

		for (key.frame = 0; key.frame < 500; key.frame++)
			body_cache_offer(cache, &key, buf_slice(&frame), false);
		for (key.frame = 0; key.frame < 500; key.frame++)
			kept[pass] +=
				body_cache_get(cache, &key, 999, &byte, 1);
	}
	cr_assert_eq(kept[0], 0);
	cr_assert(kept[1] > 40 && kept[1] <= 80, "%u", kept[1]);
	cr_assert_eq(byte, frame.data[999]);
	buf_fini(&frame);
	body_cache_free(&cache);
}

Test(body_packed, frames_that_are_read_in_turns_all_enter_the_cache)
{
	const unsigned count = 2000;
	struct body_cache *cache = body_cache_new(BODY_CACHE_MAX);
	struct body_cache_key key = { .frame = 0 };
	unsigned kept = 0;
	uint8_t byte;

	for (unsigned i = 0; i < 2 * count; i++) {
		key.frame = i % count;
		body_cache_offer(cache, &key, SLICE_LIT("frame"), false);
	}
	for (key.frame = 0; key.frame < count; key.frame++)
		kept += body_cache_get(cache, &key, 0, &byte, 1);
	cr_assert_eq(kept, count);
	body_cache_free(&cache);
}

Test(body_packed, a_cached_read_needs_no_disk_and_ends_with_damage)
{
	struct buf body = body_text(1, 200000);
	struct slice bytes = buf_slice(&body);
	struct body_piece pieces[2] = { { .offset = 60000, .len = 140000 } };
	uint64_t reads;

	body_store_allow_packing(world.store);
	pieces[0].hash = body_world_put(&world, bytes, NULL).hash;
	pieces[0].out = mem_alloc(body.len);
	pieces[1] = pieces[0];
	pieces[1].len++; /* past the end */
	cr_assert_eq(body_read_cached(world.store, pieces, 2), 0);
	cr_assert(body_world_is(&world, bytes));
	cr_assert(body_world_is(&world, bytes));
	reads = disk_sim_calls(world.sim, DISK_SIM_READ);
	cr_assert_eq(body_read_cached(world.store, pieces, 2), 1);
	cr_assert_eq(disk_sim_calls(world.sim, DISK_SIM_READ), reads);
	cr_assert(slice_eq(slice_of(pieces[0].out, pieces[0].got),
			   slice_from(bytes, 60000)));
	flip(0, 500);
	cr_assert_eq(body_check(world.store, &pieces[0].hash), ERR_CORRUPT);
	task_queue_drain(&world.queue);
	cr_assert_eq(body_read_cached(world.store, pieces, 2), 0);
	mem_free(pieces[0].out);
	buf_fini(&body);
}

/* ---- conversion ---- */

static void convert_done(struct body_convert *convert)
{
	*(bool *)convert->owner = true;
}

/* Returns the number of steps. */
static unsigned convert_all(void)
{
	unsigned steps = 0;

	while (body_store_convert_due(world.store)) {
		bool done = false;
		struct body_convert convert = {
			.home = &world.queue.executor,
			.owner = &done,
		};

		body_store_convert(world.store, &convert, convert_done);
		task_queue_drain(&world.queue);
		cr_assert(done);
		cr_assert_lt(++steps, 100);
	}
	return steps;
}

static bool all_named(void *arg unused_arg,
		      const struct sha256 *hash unused_arg)
{
	return true;
}

static bool none_named(void *arg unused_arg,
		       const struct sha256 *hash unused_arg)
{
	return false;
}

Test(body_packed, old_bodies_are_converted_once_it_is_allowed)
{
	uint64_t before;

	samples_write();
	before = stats().live_octets;
	cr_assert_eq(stats().old_bytes, before);
	cr_assert_eq(convert_all(), 0);
	body_store_allow_packing(world.store);
	cr_assert_gt(convert_all(), 0);
	cr_assert_eq(stats().old_bytes, 0);
	cr_assert_lt(stats().segment_octets, before / 4 * 3);
	samples_expect();
	rebuild_index();
	samples_expect();
}

Test(body_packed, the_conversion_waits_for_disk_space)
{
	samples_write();
	cr_assert_gt(stats().old_bytes, 0);
	body_store_allow_packing(world.store);
	disk_sim_set_space(world.sim, body_world_size(&world) + 100000);
	convert_all();
	cr_assert_gt(stats().old_bytes, 0);
	samples_expect();
	disk_sim_set_space(world.sim, UINT64_MAX);
	cr_assert_eq(body_world_sweep(&world, all_named, NULL), ERR_NONE);
	convert_all();
	cr_assert_eq(stats().old_bytes, 0);
}

/* False: the conversion has fewer such calls. */
static bool convert_with_full_disk_at(enum disk_sim_call call, uint64_t nth)
{
	uint64_t before;
	bool hit;

	teardown();
	setup();
	samples_write();
	cr_assert_gt(stats().old_bytes, 0);
	body_store_allow_packing(world.store);
	before = disk_sim_calls(world.sim, call);
	disk_sim_fail(world.sim, call, nth, 1, ERR_FULL);
	convert_all();
	hit = disk_sim_calls(world.sim, call) - before >= nth;
	disk_sim_fail(world.sim, call, 1, 0, ERR_FULL);
	samples_expect();
	cr_assert_eq(body_world_sweep(&world, none_named, NULL), ERR_NONE);
	/* A clean stop removes the writer's spare segment, and no other. */
	cr_assert_eq(body_store_close(&world.store, true), ERR_NONE);
	cr_assert_eq(body_world_size(&world), 0, "call %d, number %u", call,
		     (unsigned)nth);
	return hit;
}

Test(body_packed, a_round_that_finds_the_disk_full_leaks_no_file)
{
	for (uint64_t n = 1; convert_with_full_disk_at(DISK_SIM_WRITE, n); n++)
		cr_assert_lt(n, 200);
}

Test(body_packed, a_failed_checkpoint_leaks_no_source)
{
	for (uint64_t n = 1; convert_with_full_disk_at(DISK_SIM_RENAME, n); n++)
		cr_assert_lt(n, 200);
}

Test(body_packed, a_damaged_old_body_does_not_stop_the_conversion)
{
	struct buf body = body_text(99, 200000);
	struct sha256 hash =
		body_world_put(&world, buf_slice(&body), NULL).hash;

	samples_write();
	flip(0, 500);
	cr_assert_gt(stats().old_bytes, 1000000);
	body_store_allow_packing(world.store);
	convert_all();
	cr_assert_eq(stats().old_bytes, body_record_size(body.len));
	cr_assert_eq(body_check(world.store, &hash), ERR_CORRUPT);
	samples_expect();
	buf_fini(&body);
}

#ifdef ENABLE_FAULTS
Test(body_packed, a_step_of_the_conversion_is_bounded)
{
	fault_set_tune("convert_step=200000");
	samples_write();
	cr_assert_gt(stats().old_bytes, 1000000);
	body_store_allow_packing(world.store);
	cr_assert_geq(convert_all(), 4);
	cr_assert_eq(stats().old_bytes, 0);
}
#endif

/* What keeps an older program from cutting packed records off. */
Test(body_packed, each_batch_begins_with_a_header_of_version_2)
{
	struct disk *disk = disk_sim_disk(world.sim);
	uint8_t header[5];
	int fd;

	body_store_allow_packing(world.store);
	cr_assert_eq(body_world_put(&world, SLICE_LIT("a"), NULL).err, 0);
	cr_assert_eq(body_world_put(&world, SLICE_LIT("b"), NULL).err, 0);
	cr_assert_eq(disk->open(disk, body_world_segment(0), DISK_READ, &fd),
		     ERR_NONE);
	for (uint64_t at = 0; at <= 4096; at += 4096) {
		cr_assert_eq(disk->read(disk, fd, at, header, 5), ERR_NONE);
		cr_assert_arr_eq(header, "BoBd\2", 5);
	}
	disk->close(disk, fd);
}
