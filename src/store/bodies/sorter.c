/*
 * An external merge sort with one merge pass. Each full buffer is sorted and
 * appended to the file as a run. The runs then share the memory for reading.
 *
 * The file is never synced, so only a checksum in memory shows a lost write.
 */
#include "store/bodies/sorter.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/tree.h"
#include "store/tables/copy.h"

struct run {
	struct tree_node node; /* first; ordered by the next record */
	size_t record_size;
	uint8_t *share;    /* of the sorter's buffer */
	struct slice rest; /* the records in `share` that are not taken */
	uint64_t start;    /* in the file */
	uint64_t offset;   /* of the next read */
	uint64_t end;
};

struct sorter {
	char *directory;
	size_t record_size;
	size_t run_size;
	struct buf buffer;
	struct store_copy *file; /* NULL: all records are in `buffer` */
	uint64_t sum; /* of the checksums of the records that are not taken */
	enum err err;

	struct run *runs; /* NULL until the first sorter_next */
	size_t share_size;
	struct tree heads;
};

static int run_order(const void *a, const void *b)
{
	const struct run *left = a;
	const struct run *right = b;
	int order =
		memcmp(left->rest.data, right->rest.data, left->record_size);

	return order != 0 ? order : (left > right) - (left < right);
}

struct sorter *sorter_new(const char *directory, size_t record_size)
{
	struct sorter *sorter = mem_zalloc(1, sizeof(*sorter));
	size_t records = TUNED(sorter_memory, SORTER_MEMORY) / record_size;

	MUST(records > 0);
	sorter->directory = mem_dup(directory, strlen(directory));
	sorter->record_size = record_size;
	sorter->run_size = records * record_size;
	tree_init(&sorter->heads, run_order, TREE_WHOLE(struct run, node));
	return sorter;
}

void sorter_free(struct sorter **sorterp)
{
	struct sorter *sorter = *sorterp;

	*sorterp = NULL;
	if (!sorter)
		return;
	if (sorter->file)
		store_copy_close(&sorter->file);
	buf_fini(&sorter->buffer);
	mem_free(sorter->runs);
	mem_free(sorter->directory);
	mem_free(sorter);
}

static int record_order(const void *a, const void *b, void *size)
{
	return memcmp(a, b, *(size_t *)size);
}

static void sort_buffer(struct sorter *sorter)
{
	if (sorter->buffer.len > 0)
		qsort_r(sorter->buffer.data,
			sorter->buffer.len / sorter->record_size,
			sorter->record_size, record_order,
			&sorter->record_size);
}

static void write_run(struct sorter *sorter)
{
	sort_buffer(sorter);
	if (!sorter->file)
		sorter->err = store_copy_new(sorter->directory, &sorter->file);
	if (!sorter->err)
		sorter->err = store_copy_append(sorter->file,
						buf_slice(&sorter->buffer));
	/* The disk may be full, and the caller may go on adding for hours. */
	if (sorter->err && sorter->file)
		store_copy_close(&sorter->file);
	buf_clear(&sorter->buffer);
}

void sorter_add(struct sorter *sorter, const void *record)
{
	MUST(!sorter->runs);
	sorter->sum += xxh3(slice_of(record, sorter->record_size));
	if (sorter->buffer.len == sorter->run_size)
		write_run(sorter);
	if (!sorter->err)
		buf_add(&sorter->buffer, record, sorter->record_size);
}

enum err sorter_error(const struct sorter *sorter)
{
	return sorter->err;
}

/* Adds the run to `heads`, unless it has ended. */
static void queue_run(struct sorter *sorter, struct run *run)
{
	uint64_t left = run->end - run->offset;
	size_t len = left < sorter->share_size ? left : sorter->share_size;
	size_t got;

	if (run->rest.len == 0 && len > 0) {
		sorter->err = store_copy_read(sorter->file, run->offset,
					      run->share, len, &got);
		if (!sorter->err && got < len)
			sorter->err = ERR_IO;
		run->rest = slice_of(run->share, len);
		run->offset += len;
		store_copy_discard(sorter->file, run->start, run->offset);
	}
	if (!sorter->err && run->rest.len > 0)
		MUST(!tree_insert(&sorter->heads, &run->node));
}

static void merge_buffer(struct sorter *sorter)
{
	sort_buffer(sorter);
	sorter->runs = mem_zalloc(1, sizeof(*sorter->runs));
	sorter->runs->rest = buf_slice(&sorter->buffer);
	queue_run(sorter, sorter->runs);
}

static void merge_file(struct sorter *sorter)
{
	uint64_t size = store_copy_size(sorter->file) + sorter->buffer.len;
	size_t count = (size + sorter->run_size - 1) / sorter->run_size;
	size_t records = sorter->run_size / sorter->record_size / count;
	uint8_t *shares;

	write_run(sorter);
	sorter->share_size = (records > 0 ? records : 1) * sorter->record_size;
	shares = buf_reserve(&sorter->buffer, count * sorter->share_size);
	sorter->runs = mem_zalloc(count, sizeof(*sorter->runs));
	for (size_t i = 0; i < count && !sorter->err; i++) {
		sorter->runs[i] = (struct run){
			.record_size = sorter->record_size,
			.share = shares + i * sorter->share_size,
			.start = i * sorter->run_size,
			.offset = i * sorter->run_size,
			.end = i + 1 < count ? (i + 1) * sorter->run_size
					     : size,
		};
		queue_run(sorter, &sorter->runs[i]);
	}
}

enum err sorter_next(struct sorter *sorter, void *record_r)
{
	struct run *run;

	if (!sorter->err && !sorter->runs) {
		if (sorter->file)
			merge_file(sorter);
		else
			merge_buffer(sorter);
	}
	if (!sorter->err && tree_empty(&sorter->heads) && sorter->sum != 0) {
		LOG_ERROR("%s: a temporary file does not read back as it was "
			  "written; check the disk",
			  sorter->directory);
		sorter->err = ERR_IO;
	}
	if (sorter->err)
		return sorter->err;
	if (tree_empty(&sorter->heads))
		return ERR_END;
	run = TREE_ENTRY(tree_first(&sorter->heads), struct run, node);
	tree_remove(&sorter->heads, &run->node);
	memcpy(record_r, run->rest.data, sorter->record_size);
	sorter->sum -= xxh3(slice_of(record_r, sorter->record_size));
	run->rest = slice_from(run->rest, sorter->record_size);
	queue_run(sorter, run);
	return ERR_NONE;
}
