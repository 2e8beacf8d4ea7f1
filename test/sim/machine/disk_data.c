/*
 * What files held before each write since their last sync, in memory.
 *
 * A loss of power goes through these records from the newest to the oldest. Of
 * each sector it takes back some of the last writes, drawn for each on its own;
 * the end of the file is one that it had since the sync. A file that was cut
 * short is so, with all before that, or none of it has happened.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/panic.h"
#include "disk.h"

#define NEVER UINT64_MAX

struct record {
	struct list link;
	uint64_t at;
	uint64_t len;
	uint64_t size;       /* of the file before */
	uint64_t durable_us; /* when a sync that is for it returns, or NEVER */
	uint64_t begins_us;  /* see data_begins_at */
	bool shrinks;
	bool doomed; /* its sync has failed, and no later one is for it */
	uint8_t old[];
};

struct disk_file {
	struct list link;
	uint64_t ino;
	int fd; /* our own: the file may have lost its name */
	struct list records;
	uint64_t next_us; /* when some of them are durable; or NEVER */
};

struct disk_file *data_track(struct list *files, int fd, const char *path)
{
	struct disk_file *file;
	struct stat st;

	MUST(fstat(fd, &st) == 0);
	LIST_FOREACH (files, it) {
		file = LIST_ENTRY(it, struct disk_file, link);
		if (file->ino == st.st_ino)
			return file;
	}
	file = mem_zalloc(1, sizeof(*file));
	file->ino = st.st_ino;
	file->fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDWR | O_CLOEXEC);
	MUST(file->fd >= 0);
	file->next_us = NEVER;
	list_init(&file->records);
	list_append(files, &file->link);
	return file;
}

static uint64_t size_of(const struct disk_file *file)
{
	struct stat st;

	MUST(fstat(file->fd, &st) == 0);
	return (uint64_t)st.st_size;
}

static void keep(struct disk_file *file, uint64_t at, uint64_t len,
		 bool shrinks)
{
	struct record *record = mem_zalloc(1, sizeof(*record) + len);

	record->at = at;
	record->len = len;
	record->size = size_of(file);
	record->durable_us = NEVER;
	record->shrinks = shrinks;
	if (at < record->size && len > 0)
		MUST(pread(file->fd, record->old, len, (off_t)at) >= 0);
	list_append(&file->records, &record->link);
}

void data_keep(struct disk_file *file, uint64_t at, uint64_t len)
{
	data_settle(file, sim_now_us());
	keep(file, at, len, false);
}

void data_shrink(struct disk_file *file, uint64_t size)
{
	uint64_t before = size_of(file);

	if (size < before)
		keep(file, size, before - size, true);
	else
		keep(file, before, 0, false);
}

static void forget(struct record *record)
{
	list_remove(&record->link);
	mem_free(record);
}

static struct record *newest(const struct disk_file *file)
{
	return list_empty(&file->records)
		       ? NULL
		       : LIST_ENTRY(file->records.prev, struct record, link);
}

void data_begins_at(struct disk_file *file, uint64_t at_us)
{
	newest(file)->begins_us = at_us;
}

/* The page cache writes whole pages. */
#define PAGE 4096

/* A page that was written again is as a whole on the disk now. */
static void redeem(struct disk_file *file, const struct record *synced)
{
	uint64_t end = (synced->at + synced->len + PAGE - 1) / PAGE * PAGE;

	LIST_FOREACH_SAFE (&file->records, it) {
		struct record *record = LIST_ENTRY(it, struct record, link);

		if (record->doomed && record->at < end &&
		    record->at + record->len > synced->at / PAGE * PAGE)
			forget(record);
	}
}

void data_synced(struct disk_file *file, uint64_t at_us)
{
	if (file->next_us > at_us)
		file->next_us = at_us;
	LIST_FOREACH (&file->records, it) {
		struct record *record = LIST_ENTRY(it, struct record, link);

		if (!record->doomed && record->durable_us > at_us)
			record->durable_us = at_us;
	}
}

void data_settle(struct disk_file *file, uint64_t now_us)
{
	if (file->next_us > now_us)
		return;
	file->next_us = NEVER;
	LIST_FOREACH_SAFE (&file->records, it) {
		struct record *record = LIST_ENTRY(it, struct record, link);

		if (record->durable_us > now_us) {
			if (record->durable_us < file->next_us)
				file->next_us = record->durable_us;
			continue;
		}
		redeem(file, record); /* only of those before it */
		forget(record);
	}
}

void data_unsynced(struct disk_file *file)
{
	LIST_FOREACH (&file->records, it) {
		struct record *record = LIST_ENTRY(it, struct record, link);

		record->doomed |= record->durable_us == NEVER;
	}
}

/* ---- a loss of power ---- */

static void put_back(const struct disk_file *file, const struct record *record,
		     uint64_t at, uint64_t end)
{
	const uint8_t *old = record->old + (at - record->at);

	MUST(syscall(SYS_pwrite64, file->fd, old, end - at, at) ==
	     (long)(end - at));
}

void data_evict(struct disk_file *file)
{
	uint64_t size = size_of(file);

	data_settle(file, sim_now_us());
	while (newest(file) && newest(file)->doomed) {
		struct record *record = newest(file);

		put_back(file, record, record->at, record->at + record->len);
		forget(record);
	}
	MUST(syscall(SYS_ftruncate, file->fd, size) == 0);
}

/* All of a record, and the file ends where it did. */
static void undo(struct disk_file *file, struct record *record)
{
	put_back(file, record, record->at, record->at + record->len);
	if (!record->doomed) /* else it may have grown behind, and been synced
			      */
		MUST(syscall(SYS_ftruncate, file->fd, record->size) == 0);
	forget(record);
}

/* Goes back to before the last time that the file was cut short, or not. */
static void undo_shrinks(struct disk_file *file)
{
	LIST_FOREACH (&file->records, it) {
		struct record *record = LIST_ENTRY(it, struct record, link);

		if (!record->shrinks || sim_percent(SIM_DISK, 50))
			continue;
		while (newest(file) != record)
			undo(file, newest(file));
		undo(file, record);
		return;
	}
}

/* Of a sector's versions: is the newest that is left taken back? */
static bool loses(uint8_t *fate, unsigned keep_percent)
{
	enum {
		OPEN,
		KEPT
	};

	if (*fate == OPEN && sim_percent(SIM_DISK, keep_percent))
		*fate = KEPT;
	return *fate == OPEN;
}

static void tear(struct disk_file *file)
{
	static const uint64_t units[] = { 512, 4096 };
	static const unsigned keeps[] = { 0, 10, 50, 90, 100 };
	uint64_t unit = units[sim_draw(SIM_DISK, 0, 1)];
	unsigned keep_percent = keeps[sim_draw(SIM_DISK, 0, 4)];
	uint64_t size = size_of(file);
	uint64_t most = size;
	uint8_t *fates;

	LIST_FOREACH (&file->records, it) {
		const struct record *record =
			LIST_ENTRY(it, struct record, link);

		if (record->at + record->len > most)
			most = record->at + record->len;
	}
	fates = mem_zalloc(most / unit + 1, 1);
	while (newest(file) && !newest(file)->shrinks) {
		struct record *record = newest(file);
		uint64_t end = record->at + record->len;

		for (uint64_t at = record->at; at < end;) {
			uint64_t next = (at / unit + 1) * unit;

			next = next < end ? next : end;
			if (loses(&fates[at / unit], keep_percent))
				put_back(file, record, at, next);
			at = next;
		}
		if (!record->doomed && sim_percent(SIM_DISK, 50))
			size = record->size;
		forget(record);
	}
	MUST(syscall(SYS_ftruncate, file->fd, size) == 0);
	mem_free(fates);
}

void data_lose(struct list *files, enum disk_loss loss)
{
	LIST_FOREACH (files, it) {
		struct disk_file *file = LIST_ENTRY(it, struct disk_file, link);

		data_settle(file, sim_now_us());
		while (newest(file) && newest(file)->begins_us > sim_now_us())
			undo(file, newest(file));
		if (list_empty(&file->records))
			continue;
		if (loss == DISK_LOSS_TORN) {
			undo_shrinks(file);
			tear(file);
		}
		while (loss == DISK_LOSS_ALL && newest(file))
			undo(file, newest(file));
		while (newest(file)) /* before one that has cut it short */
			forget(newest(file));
	}
}
