/*
 * A wipe of the log: no file keeps a record that was cut, and no needed record
 * is lost, whenever the power fails.
 */
#include <criterion/criterion.h>
#include <string.h>

#include "../wal_bench.h"
#include "base/mem.h"
#include "raft/wal/wal_internal.h"
#include "raft/wal/wal_wipe.h"

#define SECRET_GROUP 7 /* which the bench's model does not have */
#define SECRET "a text that must leave the disk"
#define POLLS_MAX 50

struct search {
	struct disk *disk;
	unsigned found;
};

static void search_file(void *arg, const char *name)
{
	struct search *search = arg;
	struct disk *disk = search->disk;
	struct buf path = { 0 };
	uint64_t size;
	uint8_t *bytes;
	int fd;

	buf_printf(&path, "data/wal/%s", name);
	cr_assert(!disk->open(disk, buf_cstr(&path), DISK_READ, &fd));
	cr_assert(!disk->size(disk, fd, &size));
	bytes = mem_alloc(size + 1);
	cr_assert(!disk->read(disk, fd, 0, bytes, size));
	search->found += memmem(bytes, size, SECRET, strlen(SECRET)) != NULL;
	disk->close(disk, fd);
	mem_free(bytes);
	buf_fini(&path);
}

static unsigned files_with_secret(struct wal_bench *bench)
{
	struct search search = { disk_sim_disk(bench->disk), 0 };

	cr_assert(!search.disk->list(search.disk, "data/wal", search_file,
				     &search));
	return search.found;
}

/* The secret is in every file, recycled ones too. Group 1 needs the oldest. */
static struct wal_bench *bench_with_secrets(void)
{
	struct wal_bench *bench = bench_new(60);
	struct wal_group *group = wal_group_open(bench->wal, SECRET_GROUP);
	const struct wal_entry entry = { 1, 1, SLICE_LIT(SECRET) };
	struct wal_marker marker = { .term = 1 };
	struct wal_op op;

	bench_term(bench, 0, 1);
	bench_term(bench, 1, 1);
	bench_append(bench, 1, 3, 100);
	while (marker.index < 70) {
		wal_append(group, &op, ++marker.index, &entry, 1, NULL);
		bench_drain(bench);
		wal_put_marker(group, &op, &marker, marker.index + 1, false,
			       NULL);
		bench_drain(bench);
	}
	bench_append(bench, 0, 2, 500);
	bench_drain(bench);
	cr_assert_geq(files_with_secret(bench), 4);
	return bench;
}

static enum err poll_often(struct wal_bench *bench, bool with_writes)
{
	enum err err = ERR_BUSY;

	for (unsigned i = 0; i < POLLS_MAX && err == ERR_BUSY; i++) {
		if (with_writes)
			bench_append(bench, 0, 1, 200);
		err = wal_wipe_poll(bench->wal);
		bench_drain(bench);
	}
	return err;
}

static enum err wipe(struct wal_bench *bench, bool with_writes)
{
	uint64_t position = wal_wipe_begin(bench->wal);
	enum err err = poll_often(bench, with_writes);

	wal_wipe_end(bench->wal);
	return err ? err : wal_wipe_finish(bench->wal, position);
}

static void expect_whole(struct wal_bench *bench, enum disk_sim_crash how)
{
	const char *wrong = bench_crash(bench, how);

	cr_assert_null(wrong, "%s", wrong);
}

Test(wal_wipe, leaves_only_what_is_needed)
{
	for (unsigned with_writes = 0; with_writes < 2; with_writes++) {
		struct wal_bench *bench = bench_with_secrets();

		cr_assert_eq(wipe(bench, with_writes), ERR_NONE);
		cr_expect_eq(files_with_secret(bench), 0);
		expect_whole(bench, DISK_SIM_DROP);
		cr_expect_eq(files_with_secret(bench), 0);
		cr_expect_eq(bench->groups[1].last, 3);
		bench_free(bench);
	}
}

Test(wal_wipe, loses_nothing_in_a_crash_at_any_change)
{
	static const enum disk_sim_crash kinds[] = { DISK_SIM_KILL,
						     DISK_SIM_DROP,
						     DISK_SIM_TEAR };
	bool was_cut = true;

	for (uint64_t n = 0; was_cut; n++) {
		struct wal_bench *bench = bench_with_secrets();
		enum disk_sim_crash how = kinds[n % ARRAY_LEN(kinds)];
		uint64_t nth = n / ARRAY_LEN(kinds) + 1;
		enum err err;

		if (how == DISK_SIM_KILL)
			disk_sim_kill_at(bench->disk, nth);
		else
			disk_sim_cut_at(bench->disk, nth);
		err = wipe(bench, true);
		was_cut = disk_sim_is_cut(bench->disk);
		cr_assert(was_cut || (!err && nth > 20));
		expect_whole(bench, how);
		cr_assert_eq(wipe(bench, false), ERR_NONE);
		expect_whole(bench, DISK_SIM_DROP);
		cr_assert_eq(files_with_secret(bench), 0);
		bench_free(bench);
	}
}

Test(wal_wipe, waits_for_a_reader)
{
	struct wal_bench *bench = bench_with_secrets();
	uint64_t position = wal_wipe_begin(bench->wal);

	cr_assert_lt(wal_hold(bench->wal), position);
	cr_expect_eq(poll_often(bench, false), ERR_BUSY);
	cr_expect_gt(files_with_secret(bench), 0);
	wal_unhold(bench->wal);
	cr_expect_eq(poll_often(bench, false), ERR_NONE);
	cr_expect_eq(files_with_secret(bench), 0);
	bench_free(bench);
}

Test(wal_wipe, fails_while_a_file_cannot_be_deleted)
{
	struct wal_bench *bench = bench_with_secrets();

	disk_sim_fail(bench->disk, DISK_SIM_UNLINK, 1, 1000, ERR_IO);
	cr_expect_eq(wipe(bench, false), ERR_IO);
	disk_sim_fail(bench->disk, DISK_SIM_UNLINK, 1, 0, ERR_IO);
	cr_expect_eq(wipe(bench, false), ERR_NONE);
	cr_expect_eq(files_with_secret(bench), 0);
	expect_whole(bench, DISK_SIM_DROP);
	bench_free(bench);
}

Test(wal_wipe, gives_way_to_a_full_disk)
{
	struct wal_bench *bench = bench_with_secrets();

	(void)wal_wipe_begin(bench->wal);
	wal_set_denied(bench->wal, true);
	bench_wait(bench, WAL_SPACE_MS);
	cr_expect_eq(poll_often(bench, true), ERR_FULL);
	wal_wipe_end(bench->wal);
	cr_expect_eq(wipe(bench, true), ERR_FULL);
	cr_expect_eq(bench->acked, bench->issued);
	expect_whole(bench, DISK_SIM_DROP);
	bench_free(bench);
}
