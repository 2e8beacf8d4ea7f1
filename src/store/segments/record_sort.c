/*
 * The external sort of records (record_sort.h). Its files are never synced, so
 * a checksum in memory shows whether the disk has kept them.
 */
#include "store/segments/record_sort.h"

#include <stdlib.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"

#define PARTS 256
#define PART_BUFFER ((size_t)48 * 1024) /* bytes that are written at once */

struct part {
	struct buf tail;  /* encoded records that are not in the file */
	uint64_t written; /* bytes; 0: there is no file */
	size_t count;
	uint64_t sum; /* of the checksums of its records */
};

struct record_sort {
	struct disk *disk;
	const char *directory;
	struct buf path;
	struct part parts[PARTS];
	unsigned loaded; /* parts */

	/* The part that was loaded last. */
	struct body_record *records;
	size_t count;
	size_t next;
};

static void record_pack(const struct body_record *record, struct buf *out)
{
	bool held = !body_hold_is_none(&record->hold);

	buf_add_slice(out, sha256_slice(&record->hash));
	pack_u8(out, record->kind);
	pack_u8(out, record->codec);
	pack_var(out, record->segment);
	pack_var(out, record->offset);
	pack_var(out, record->stored);
	pack_var(out, record->length);
	pack_u8(out, held);
	if (held)
		body_hold_encode(&record->hold, out);
}

static void record_unpack(struct unpack *in, struct body_record *record)
{
	for (size_t i = 0; i < SHA256_SIZE; i++)
		record->hash.octets[i] = unpack_u8(in);
	record->kind = unpack_u8(in);
	record->codec = unpack_u8(in);
	record->segment = unpack_var(in, UINT64_MAX);
	record->offset = unpack_var(in, UINT64_MAX);
	record->stored = unpack_var(in, UINT64_MAX);
	record->length = unpack_var(in, UINT64_MAX);
	if (unpack_u8(in))
		body_hold_decode(in, &record->hold);
}

static int record_order(const void *first, const void *second)
{
	const struct body_record *a = first;
	const struct body_record *b = second;
	int order = memcmp(a->hash.octets, b->hash.octets, SHA256_SIZE);

	if (order != 0)
		return order;
	if (a->segment != b->segment)
		return a->segment < b->segment ? -1 : 1;
	return a->offset < b->offset ? -1 : a->offset > b->offset;
}

/* ---- one part ---- */

static const char *part_path(struct record_sort *sort, const struct part *part)
{
	buf_clear(&sort->path);
	buf_printf(&sort->path, "%s/sort.%02x", sort->directory,
		   (unsigned)(part - sort->parts));
	return buf_cstr(&sort->path);
}

static enum err part_write(struct record_sort *sort, struct part *part)
{
	struct disk *disk = sort->disk;
	struct slice bytes = buf_slice(&part->tail);
	int fd;
	enum err err =
		disk->open(disk, part_path(sort, part), DISK_CREATE, &fd);

	if (err)
		return err;
	err = disk->write(disk, fd, part->written, &bytes, 1);
	disk->close(disk, fd);
	part->written += bytes.len;
	buf_clear(&part->tail);
	return err;
}

/* Appends the file to the tail: the order of records does not matter. */
static enum err part_read(struct record_sort *sort, struct part *part)
{
	struct disk *disk = sort->disk;
	int fd;
	enum err err = disk->open(disk, part_path(sort, part), DISK_READ, &fd);

	if (err)
		return err;
	err = disk->read(disk, fd, 0, buf_reserve(&part->tail, part->written),
			 part->written);
	disk->close(disk, fd);
	part->tail.len += part->written;
	return err;
}

static bool part_decode(const struct part *part, struct body_record *records)
{
	struct unpack in = unpack_of(buf_slice(&part->tail));
	struct buf bytes = { 0 };
	uint64_t sum = 0;

	for (size_t i = 0; i < part->count; i++) {
		record_unpack(&in, &records[i]);
		buf_clear(&bytes);
		record_pack(&records[i], &bytes);
		sum += xxh3(buf_slice(&bytes));
	}
	buf_fini(&bytes);
	return sum == part->sum;
}

static void part_clear(struct record_sort *sort, struct part *part)
{
	if (part->written > 0) /* the disk logs a failure */
		(void)!sort->disk->unlink(sort->disk, part_path(sort, part));
	buf_fini(&part->tail);
	*part = (struct part){ 0 };
}

static enum err part_load(struct record_sort *sort, struct part *part)
{
	mem_free(sort->records);
	sort->records = mem_zalloc(part->count + 1, sizeof(*sort->records));
	if ((part->written > 0 && part_read(sort, part)) ||
	    !part_decode(part, sort->records)) {
		LOG_ERROR("%s does not read back as it was written; check the "
			  "disk",
			  part_path(sort, part));
		return ERR_IO;
	}
	sort->count = part->count;
	sort->next = 0;
	part_clear(sort, part);
	qsort(sort->records, sort->count, sizeof(*sort->records), record_order);
	return ERR_NONE;
}

/* ---- the interface ---- */

struct record_sort *record_sort_new(struct disk *disk, const char *directory)
{
	struct record_sort *sort = mem_zalloc(1, sizeof(*sort));

	sort->disk = disk;
	sort->directory = directory;
	return sort;
}

void record_sort_free(struct record_sort **sortp)
{
	struct record_sort *sort = *sortp;

	*sortp = NULL;
	for (unsigned i = 0; i < PARTS; i++)
		part_clear(sort, &sort->parts[i]);
	mem_free(sort->records);
	buf_fini(&sort->path);
	mem_free(sort);
}

enum err record_sort_add(struct record_sort *sort,
			 const struct body_record *record)
{
	struct part *part = &sort->parts[record->hash.octets[0]];
	size_t start = part->tail.len;

	record_pack(record, &part->tail);
	part->sum += xxh3(slice_from(buf_slice(&part->tail), start));
	part->count++;
	if (part->tail.len < TUNED(body_sort_buffer, PART_BUFFER))
		return ERR_NONE;
	return part_write(sort, part);
}

enum err record_sort_next(struct record_sort *sort,
			  struct body_record *record_r)
{
	while (sort->next == sort->count) {
		enum err err;

		if (sort->loaded == PARTS)
			return ERR_END;
		err = part_load(sort, &sort->parts[sort->loaded++]);
		if (err)
			return err;
	}
	*record_r = sort->records[sort->next++];
	return ERR_NONE;
}
