/*
 * The cache of placed bodies: bounded, readable, and never a replica's copy.
 */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "body_world.h"
#include "host_disk.h"
#include "store/objects/object_cache.h"

#define CACHE_BYTES ((size_t)4 << 20)
#define RESERVE ((uint64_t)1 << 20)

struct bench {
	struct body_world world;
	struct host_disk host;
	char *dir;
	struct object_cache *cache;
	unsigned reached;
	uint64_t free_bytes; /* of counted_space */
};

static void reached(void *arg, void *mark)
{
	((struct bench *)arg)->reached++;
	mem_free(mark);
}

static void bench_init(struct bench *bench, uint64_t min_free)
{
	*bench = (struct bench){ .dir = host_dir_new() };
	host_disk_init(&bench->host);
	bench->cache = object_cache_new(&(const struct object_cache_options){
		.disk = &bench->host.disk,
		.directory = bench->dir,
		.bytes_max = CACHE_BYTES,
		.min_free = min_free,
		.reserve = RESERVE,
		.reached = reached,
		.arg = bench,
	});
	body_world_init(&bench->world);
	cr_assert_eq(body_world_open(&bench->world, false), ERR_NONE);
	body_store_set_fallback(bench->world.store,
				object_cache_fallback(bench->cache));
}

static void bench_fini(struct bench *bench)
{
	body_world_fini(&bench->world);
	object_cache_free(&bench->cache);
	host_dir_free(&bench->dir);
}

static struct cached_body *write_body(struct bench *bench, uint64_t number,
				      size_t len, struct sha256 *hash_r)
{
	struct buf bytes = body_octets(number, len);
	struct cached_body *body;

	sha256(buf_slice(&bytes), hash_r);
	cr_assert_eq(object_cache_begin(bench->cache, hash_r, len, &body),
		     ERR_NONE);
	for (size_t at = 0; at < len; at += BODY_CHUNK)
		cr_assert_eq(
			object_cache_add(
				bench->cache, body,
				slice_first(slice_from(buf_slice(&bytes), at),
					    BODY_CHUNK)),
			ERR_NONE);
	buf_fini(&bytes);
	return body;
}

static struct sha256 add(struct bench *bench, uint64_t number, size_t len)
{
	struct sha256 hash;
	struct cached_body *body = write_body(bench, number, len, &hash);

	object_cache_commit(bench->cache, &body, NULL);
	return hash;
}

static enum err touch(struct bench *bench, const struct sha256 *hash)
{
	uint8_t byte;
	size_t got;

	return body_read(bench->world.store, hash, 0, &byte, 1, &got);
}

Test(object_cache, any_range_is_read_and_the_store_has_no_copy)
{
	static const size_t offsets[] = { 0,          1,      BODY_CHUNK - 1,
					  BODY_CHUNK, 199999, 200000,
					  300000 };
	const struct body_hold hold = body_hold_of(1);
	struct buf body = body_octets(1, 200000);
	struct buf out = { 0 };
	struct bench bench;
	struct sha256 hash;
	uint64_t length;

	bench_init(&bench, 0);
	hash = add(&bench, 1, body.len);
	for (size_t i = 0; i < ARRAY_LEN(offsets); i++) {
		size_t from = offsets[i] < body.len ? offsets[i] : body.len;

		buf_clear(&out);
		cr_assert_eq(body_read(bench.world.store, &hash, offsets[i],
				       buf_reserve(&out, 140000), 140000,
				       &out.len),
			     ERR_NONE);
		cr_assert(
			slice_eq(buf_slice(&out),
				 slice_first(slice_from(buf_slice(&body), from),
					     140000)));
	}
	cr_assert_eq(body_readable_length(bench.world.store, &hash, &length),
		     ERR_NONE);
	cr_assert_eq(length, body.len);
	cr_assert_eq(body_length(bench.world.store, &hash, &length),
		     ERR_MISSING_BODY);
	cr_assert_eq(body_check(bench.world.store, &hash), ERR_MISSING_BODY);
	cr_assert_eq(body_world_have(&bench.world, &hash, &hold),
		     ERR_MISSING_BODY);
	cr_assert_not(body_keep(bench.world.store, &hash));
	buf_fini(&out);
	buf_fini(&body);
	bench_fini(&bench);
}

Test(object_cache, it_stays_bounded_and_keeps_what_is_read)
{
	struct bench bench;
	struct sha256 used;
	struct sha256 unused;

	bench_init(&bench, 0);
	used = add(&bench, 1, 100000);
	unused = add(&bench, 2, 100000);
	for (unsigned i = 3; i < 400; i++) {
		(void)add(&bench, i, i % 10 ? 20000 : 300000);
		cr_assert_leq(object_cache_size(bench.cache), CACHE_BYTES);
		cr_assert_eq(touch(&bench, &used), ERR_NONE);
	}
	cr_assert_eq(touch(&bench, &unused), ERR_MISSING_BODY);
	bench_fini(&bench);
}

Test(object_cache, a_body_larger_than_the_cache_can_be_read)
{
	struct bench bench;
	struct sha256 hash;

	bench_init(&bench, 0);
	hash = add(&bench, 1, CACHE_BYTES + 1);
	(void)add(&bench, 2, 100);
	cr_assert_eq(touch(&bench, &hash), ERR_NONE);
	bench_fini(&bench);
}

Test(object_cache, it_shrinks_when_the_disk_is_short)
{
	struct bench bench;
	struct sha256 first;
	struct sha256 second;

	bench_init(&bench, UINT64_MAX / 2);
	first = add(&bench, 1, 100000);
	second = add(&bench, 2, 100000);
	cr_assert_eq(touch(&bench, &first), ERR_MISSING_BODY);
	cr_assert_eq(touch(&bench, &second), ERR_NONE);
	bench_fini(&bench);
}

Test(object_cache, only_a_commit_in_time_makes_a_body_visible)
{
	struct cached_body *body;
	struct bench bench;
	struct sha256 hash;

	bench_init(&bench, 0);
	body = write_body(&bench, 1, 100, &hash);
	cr_assert_eq(touch(&bench, &hash), ERR_MISSING_BODY);
	object_cache_abort(bench.cache, &body);
	cr_assert_eq(touch(&bench, &hash), ERR_MISSING_BODY);

	body = write_body(&bench, 2, 100, &hash);
	for (unsigned i = 3; i < 10; i++)
		(void)add(&bench, i, CACHE_BYTES / 4);
	object_cache_commit(bench.cache, &body, mem_alloc(1));
	cr_assert_eq(touch(&bench, &hash), ERR_MISSING_BODY);
	bench_fini(&bench);
}

Test(object_cache, large_bodies_do_not_evict_each_other_while_they_come)
{
	struct cached_body *bodies[4];
	struct sha256 hashes[4] = { 0 };
	struct bench bench;

	bench_init(&bench, 0);
	for (unsigned i = 0; i < 3; i++)
		bodies[i] = write_body(&bench, i, CACHE_BYTES / 2, &hashes[i]);
	cr_assert_eq(object_cache_begin(bench.cache, &hashes[3], CACHE_BYTES,
					&bodies[3]),
		     ERR_FULL);
	for (unsigned i = 10; i < 100; i++)
		(void)add(&bench, i, 50000);
	for (unsigned i = 0; i < 3; i++) {
		object_cache_commit(bench.cache, &bodies[i], NULL);
		cr_assert_eq(touch(&bench, &hashes[i]), ERR_NONE);
	}
	hashes[3] = add(&bench, 3, CACHE_BYTES);
	cr_assert_eq(touch(&bench, &hashes[3]), ERR_NONE);
	bench_fini(&bench);
}

static enum err little_space(struct disk *disk unused_arg,
			     const char *path unused_arg, uint64_t *bytes_r)
{
	*bytes_r = CACHE_BYTES / 8;
	return ERR_NONE;
}

Test(object_cache, a_large_body_does_not_fill_the_disk)
{
	const struct sha256 hash = { { 1 } };
	struct cached_body *body;
	struct bench bench;

	bench_init(&bench, 0);
	bench.host.disk.free_space = little_space;
	cr_assert_eq(object_cache_begin(bench.cache, &hash, CACHE_BYTES, &body),
		     ERR_FULL);
	bench_fini(&bench);
}

Test(object_cache, only_a_few_oversized_bodies_exceed_it)
{
	const size_t len = 2 * CACHE_BYTES;
	struct bench bench;

	bench_init(&bench, 0);
	for (unsigned i = 0; i < 2 * OBJECT_CACHE_OVERSIZED_MAX; i++) {
		(void)add(&bench, i, len);
		(void)add(&bench, 100 + i, 50000);
		cr_assert_leq(object_cache_size(bench.cache),
			      OBJECT_CACHE_OVERSIZED_MAX * len +
				      CACHE_BYTES / 4);
	}
	bench_fini(&bench);
}

static enum err counted_space(struct disk *disk, const char *path unused_arg,
			      uint64_t *bytes_r)
{
	*bytes_r = container_of(disk, struct bench, host.disk)->free_bytes;
	return ERR_NONE;
}

static enum err add_octet(struct bench *bench)
{
	const struct sha256 hash = { { 2 } };
	struct cached_body *body;
	enum err err;

	cr_assert_eq(object_cache_begin(bench->cache, &hash, 1, &body),
		     ERR_NONE);
	err = object_cache_add(bench->cache, body, SLICE_LIT("x"));
	object_cache_abort(bench->cache, &body);
	return err;
}

Test(object_cache, a_body_stops_before_the_reserve_when_mail_takes_its_space)
{
	const uint64_t len = 8 * (uint64_t)OBJECT_CACHE_UNCHECKED_MAX;
	struct buf frame = body_octets(1, BODY_CHUNK);
	const struct sha256 hash = { { 1 } };
	struct cached_body *body;
	struct bench bench;
	enum err err;

	bench_init(&bench, 0);
	bench.host.disk.free_space = counted_space;
	bench.free_bytes = 2 * len;
	cr_assert_eq(object_cache_begin(bench.cache, &hash, len, &body),
		     ERR_NONE);
	bench.free_bytes = len / 2;
	while (!(
		err = object_cache_add(bench.cache, body, buf_slice(&frame)))) {
		bench.free_bytes -= frame.len;
		cr_assert_geq(bench.free_bytes, RESERVE);
	}
	cr_assert_eq(err, ERR_FULL);
	object_cache_abort(bench.cache, &body);

	/* The next body is refused too, until there is room again. */
	cr_assert_eq(add_octet(&bench), ERR_FULL);
	cr_assert_eq(add_octet(&bench), ERR_FULL);
	bench.free_bytes = len;
	cr_assert_eq(add_octet(&bench), ERR_NONE);
	buf_fini(&frame);
	bench_fini(&bench);
}

Test(object_cache, an_aborted_body_does_not_count_as_space_to_be_freed)
{
	const struct sha256 hash = { { 1 } };
	struct cached_body *body;
	struct bench bench;

	bench_init(&bench, 0);
	bench.host.disk.free_space = counted_space;
	bench.free_bytes = 2 * CACHE_BYTES;
	cr_assert_eq(object_cache_begin(bench.cache, &hash, CACHE_BYTES, &body),
		     ERR_NONE);
	object_cache_abort(bench.cache, &body);
	cr_assert_eq(
		object_cache_begin(bench.cache, &hash, 2 * CACHE_BYTES, &body),
		ERR_FULL);
	bench_fini(&bench);
}

Test(object_cache, a_mark_is_reached_once)
{
	struct cached_body *body;
	struct bench bench;
	struct sha256 hash;

	bench_init(&bench, 0);
	body = write_body(&bench, 1, 100, &hash);
	object_cache_commit(bench.cache, &body, mem_alloc(1));
	cr_assert(object_cache_has(bench.cache, &hash));
	cr_assert_eq(bench.reached, 0);
	cr_assert_eq(touch(&bench, &hash), ERR_NONE);
	cr_assert_eq(touch(&bench, &hash), ERR_NONE);
	cr_assert_eq(bench.reached, 1);
	bench_fini(&bench);
}

static enum err read_zeroes(struct disk *disk unused_arg, int fd unused_arg,
			    uint64_t offset unused_arg, void *out, size_t len)
{
	memset(out, 0, len);
	return ERR_NONE;
}

Test(object_cache, damage_is_a_miss)
{
	struct bench bench;
	struct sha256 hash;

	bench_init(&bench, 0);
	hash = add(&bench, 1, 100);
	bench.host.disk.read = read_zeroes;
	cr_assert_eq(touch(&bench, &hash), ERR_MISSING_BODY);
	cr_assert_not(object_cache_has(bench.cache, &hash));
	bench_fini(&bench);
}
