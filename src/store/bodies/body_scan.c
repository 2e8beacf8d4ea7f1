/*
 * At the start: what the segments say and the index does not know.
 *
 * The happy path: each file that is not closed in the index is walked from
 * where the index ends; records go to the index; the file is cut behind its
 * last record and closed, since a later process never appends to it. It is read
 * from the disk: after the death of a process the page cache may show octets
 * that the disk has never seen.
 *
 * If the index knows all files below seg/ (fan_out.h), only the top directory
 * is listed, and lost files are left to the survey. An empty index is filled in
 * the order of hashes, or nearly every row would copy a page. The scan makes no
 * checkpoint, so a crash leaves none of its rows.
 *
 * Failures: a file without any record is an upload that never ended, and goes.
 * A row whose file is missing means that the index is not of these segments:
 * ERR_CORRUPT, and it is made again.
 */
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "store/bodies/body_impl.h"
#include "store/tables/checkpoint.h"
#include "store/tables/flush.h"
#include "store/flag_file.h"
#include "store/bodies/sorter.h"

#define SCAN_BATCH 256 /* records of one index transaction */

/* A start reads no larger store than this if peers can serve meanwhile. */
#define START_FILES_MAX 4096
#define START_BYTES_MAX ((uint64_t)1 << 30)

struct scan {
	struct body_store *store;
	struct store_env *index;
	bool read_only;          /* the store is running */
	const atomic_bool *stop; /* may be NULL */
	bool relists; /* a census has found files that the index lacks */
	struct segment_list files;
	struct sorter *sort; /* NULL unless the index was empty */

	struct body_index_write write;
	struct body_totals totals;
	unsigned batched; /* records in it */
	uint64_t records; /* in this segment */
	bool scanned;     /* some segment: its name may not be durable */
};

static bool is_stopped(const struct scan *scan)
{
	return scan->stop && atomic_load(scan->stop);
}

/* ---- files ---- */

/* No number is given out twice. */
static uint64_t next_number(const struct scan *scan, struct store_txn *txn)
{
	const struct segment_list *files = &scan->files;
	uint64_t moved_below = scan->store->fan_out.file.moved_below;
	uint64_t next = files->count > 0 ? files->at[files->count - 1] + 1 : 0;
	struct body_segment_row row;
	struct store_cursor cursor;
	struct store_key key;
	uint64_t last;

	body_index_segment_key(&key, UINT64_MAX);
	store_cursor_init(&cursor, txn, BODY_TABLE_SEGMENT);
	if (store_cursor_seek_before(&cursor, store_key_slice(&key)) &&
	    body_index_segment_row(&cursor, &last, &row) && last >= next)
		next = last + 1;
	store_cursor_fini(&cursor);
	return next > moved_below ? next : moved_below;
}

/* Rows without files. */
static void rows_compare(struct scan *scan, struct store_txn *txn)
{
	struct body_segment_row row;
	struct store_cursor cursor;
	uint64_t segment;
	bool more;

	body_index_drop_summary(txn);
	store_cursor_init(&cursor, txn, BODY_TABLE_SEGMENT);
	for (more = store_cursor_seek(&cursor, SLICE_NONE);
	     more && body_index_segment_row(&cursor, &segment, &row);
	     more = store_cursor_next(&cursor)) {
		if (segment_list_has(&scan->files, segment))
			continue;
		if (row.live > 0) {
			LOG_ERROR("%s: segment %llu is missing",
				  scan->store->path,
				  (unsigned long long)segment);
			store_txn_fail(txn, ERR_CORRUPT);
		}
		store_cursor_del(&cursor);
	}
	store_cursor_fini(&cursor);
}

/* Lists the files that the index may not know, and reads its totals. */
static enum err scan_list(struct scan *scan)
{
	struct body_store *store = scan->store;
	uint64_t round = store->fan_out.file.round;
	enum err err = round > 0 ? body_index_totals(scan->index, &scan->totals)
				 : ERR_NONE;
	bool knows_tree =
		round > 0 && scan->totals.round >= round && !scan->relists;
	struct store_txn *txn;

	if (!err && knows_tree)
		err = segment_list_top(store->disk, store->path, &scan->files);
	else if (!err)
		err = segment_list_all(store->disk, store->path, &scan->files);
	if (!err)
		err = store_write_begin(scan->index, &txn);
	if (err)
		return err;
	atomic_store(&store->next_segment, next_number(scan, txn));
	atomic_store(&store->census.pending, knows_tree);
	if (!knows_tree)
		rows_compare(scan, txn);
	err = store_commit(&txn);
	return err ? err : body_index_totals(scan->index, &scan->totals);
}

/* 0 if the file cannot be opened. */
static uint64_t file_size(const struct scan *scan, uint64_t segment)
{
	struct disk *disk = scan->store->disk;
	uint64_t size;
	int fd;

	if (body_segment_open(disk, scan->store->path, segment, DISK_READ, &fd))
		return 0;
	if (disk->size(disk, fd, &size))
		size = 0;
	disk->close(disk, fd);
	return size;
}

static bool is_large(const struct scan *scan)
{
	uint64_t total = 0;

	if (scan->files.count > TUNED(body_start_files, START_FILES_MAX))
		return true;
	for (size_t i = 0; i < scan->files.count; i++)
		total += file_size(scan, scan->files.at[i]);
	return total > START_BYTES_MAX;
}

/* Then a second record of the body is its repair, and must replace it. */
static bool is_lost(const struct scan *scan, const struct body_place *place)
{
	return file_size(scan, place->segment) < body_place_end(place);
}

/* ---- sorting ---- */

/* A body_record that sorts by hash and then by position. It has no padding. */
struct sorted_record {
	struct sha256 hash;
	uint64_t segment; /* big-endian */
	uint64_t offset;  /* likewise */
	uint64_t stored;
	uint64_t length;
	struct body_hold hold;
	uint32_t kind;
	uint32_t codec;
};

static enum err sort_add(struct sorter *sort, const struct body_record *record)
{
	const struct sorted_record sorted = {
		.hash = record->hash,
		.segment = sorter_big_endian(record->segment),
		.offset = sorter_big_endian(record->offset),
		.stored = record->stored,
		.length = record->length,
		.hold = record->hold,
		.kind = record->kind,
		.codec = record->codec,
	};

	sorter_add(sort, &sorted);
	return sorter_error(sort);
}

static enum err sort_next(struct sorter *sort, struct body_record *record_r)
{
	struct sorted_record sorted = { 0 };
	enum err err = sorter_next(sort, &sorted);

	*record_r = (struct body_record){
		.hash = sorted.hash,
		.segment = sorter_big_endian(sorted.segment),
		.offset = sorter_big_endian(sorted.offset),
		.stored = sorted.stored,
		.length = sorted.length,
		.hold = sorted.hold,
		.kind = (uint8_t)sorted.kind,
		.codec = (uint8_t)sorted.codec,
	};
	return err;
}

/* ---- records ---- */

static void record_put(struct scan *scan, const struct body_record *record)
{
	struct body_index_write *write = &scan->write;
	struct body_place new = body_place_of(record);
	struct body_place old;

	if (!body_hold_is_none(&record->hold))
		body_index_put_hold(write, &record->hash, &record->hold);
	if (record->kind == BODY_KIND_HOLD)
		return;
	if (scan->sort)
		body_index_put_counted(write, &record->hash, &new);
	else if (!body_index_find(write->txn, &record->hash, &old) ||
		 old.damaged || is_lost(scan, &old))
		body_index_put(write, &record->hash, &new);
}

static enum err scan_record(struct scan *scan, const struct body_record *record)
{
	struct body_place place = body_place_of(record);

	scan->records++;
	if (!scan->sort) {
		record_put(scan, record);
		return ERR_NONE;
	}
	if (record->kind != BODY_KIND_HOLD)
		body_index_count(&scan->write, &place);
	return sort_add(scan->sort, record);
}

static enum err scan_batch_begin(struct scan *scan)
{
	return body_index_begin(scan->index, &scan->totals, &scan->write);
}

static enum err scan_batch_end(struct scan *scan, struct body_walk *walk)
{
	body_index_note(&scan->write, walk->segment, walk->end, false);
	scan->batched = 0;
	CRASH_POINT("body_scan_before_commit");
	return body_index_commit(&scan->write, &scan->totals);
}

static enum err scan_records(struct scan *scan, struct body_walk *walk)
{
	struct body_record record;
	struct slice octets;
	enum err err;

	while ((err = body_walk_next(walk, &record, &octets)) == ERR_NONE) {
		err = scan_record(scan, &record);
		if (err != ERR_NONE)
			return err;
		if (++scan->batched < TUNED(scan_batch, SCAN_BATCH))
			continue;
		err = scan_batch_end(scan, walk);
		if (err == ERR_NONE)
			err = scan_batch_begin(scan);
		if (err != ERR_NONE)
			return err;
	}
	return err == ERR_END ? ERR_NONE : err;
}

/* ---- one segment ---- */

/* Cuts behind the last record; a stream is as long as it is. */
static enum err segment_trim(struct scan *scan, int fd,
			     const struct body_walk *walk)
{
	struct disk *disk = scan->store->disk;
	enum err err;

	if (walk->end >= walk->size || scan->read_only)
		return ERR_NONE;
	err = disk->truncate(disk, fd, walk->end);
	return err == ERR_NONE && !MUTANT("M57") ? disk->sync(disk, fd) : err;
}

static enum err segment_read(struct scan *scan, int fd, uint64_t segment,
			     uint64_t from)
{
	struct disk *disk = scan->store->disk;
	struct body_walk walk;
	enum err err;

	scan->records = 0;
	err = body_walk_init(&walk, disk, fd, segment, from);
	if (err == ERR_NONE)
		err = scan_batch_begin(scan);
	if (err != ERR_NONE)
		goto out;
	err = scan_records(scan, &walk);
	if (err == ERR_NONE && (scan->records > 0 || from > 0)) {
		body_index_note(&scan->write, segment, walk.end, true);
		err = segment_trim(scan, fd, &walk);
	}
	if (err != ERR_NONE && scan->write.txn)
		store_end(&scan->write.txn);
	else if (err == ERR_NONE)
		err = body_index_commit(&scan->write, &scan->totals);
	scan->batched = 0;
out:
	body_walk_fini(&walk);
	return err;
}

static enum err segment_scan(struct scan *scan, uint64_t segment, uint64_t from)
{
	struct body_store *store = scan->store;
	struct disk *disk = store->disk;
	int fd;
	enum err err =
		body_segment_open(disk, store->path, segment, DISK_WRITE, &fd);

	if (err == ERR_NOTFOUND && scan->read_only)
		return ERR_NONE; /* an upload was aborted */
	if (err != ERR_NONE)
		return err;
	if (!MUTANT("M57"))
		err = disk->evict(disk, fd);
	if (err == ERR_NONE)
		err = segment_read(scan, fd, segment, from);
	disk->close(disk, fd);
	scan->scanned = true;
	if (err == ERR_NONE && scan->records == 0 && from == 0 &&
	    !scan->read_only)
		body_segment_remove(store, segment);
	return err;
}

static enum err segment_row(struct store_env *index, uint64_t segment,
			    struct body_segment_row *row_r)
{
	struct store_txn *txn;
	enum err err = store_read_begin(index, &txn);

	if (err != ERR_NONE)
		return err;
	if (!body_index_segment(txn, segment, row_r))
		*row_r = (struct body_segment_row){ 0 };
	err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

/*
 * If writing to a damaged page crashed the last process, it must do so again
 * now, while crashes are counted. On a full disk the rows wait in memory.
 */
static enum err scan_flush(struct body_store *store)
{
	enum err err = store_env_flush(store->index);

	return err == ERR_FULL ? ERR_NONE : err;
}

/* ---- all segments ---- */

static void report_progress(struct scan *scan, size_t done)
{
	struct body_store *store = scan->store;
	unsigned percent = (unsigned)(done * 100 / scan->files.count);

	if (atomic_exchange(&store->rebuilt_percent, percent) != percent &&
	    scan->files.count > START_FILES_MAX)
		LOG_INFO(
			"%s: rebuilding the body index: %u%% of %zu files read",
			store->path, percent, scan->files.count);
}

static enum err read_files(struct scan *scan)
{
	struct body_store *store = scan->store;
	enum err err = ERR_NONE;

	for (size_t i = 0; err == ERR_NONE && i < scan->files.count; i++) {
		struct body_segment_row row;

		if (is_stopped(scan))
			return ERR_CANCELLED;
		err = segment_row(scan->index, scan->files.at[i], &row);
		if (err != ERR_NONE || row.closed || MUTANT("M49"))
			continue;
		err = segment_scan(scan, scan->files.at[i], row.end);
		if (scan->sort)
			report_progress(scan, i);
	}
	if (err == ERR_NONE && scan->scanned)
		err = store->disk->sync_dir(store->disk, store->path);
	return err;
}

static enum err put_sorted(struct scan *scan)
{
	struct body_record record;
	enum err next = sort_next(scan->sort, &record);

	while (next == ERR_NONE) {
		enum err err = is_stopped(scan) ? ERR_CANCELLED
						: scan_batch_begin(scan);

		if (err != ERR_NONE)
			return err;
		for (unsigned i = 0; i < SCAN_BATCH && next == ERR_NONE; i++) {
			record_put(scan, &record);
			next = sort_next(scan->sort, &record);
		}
		err = body_index_commit(&scan->write, &scan->totals);
		if (err != ERR_NONE)
			return err;
	}
	return next == ERR_END ? ERR_NONE : next;
}

/* After a full listing the index knows every file below seg/. */
static enum err restore_summary(struct scan *scan)
{
	uint64_t round = scan->store->fan_out.file.round;
	enum err err;

	if (scan->totals.round > 0 || (round == 0 && !scan->files.has_tree))
		return ERR_NONE;
	scan->totals.round = round > 0 ? round : 1;
	err = scan_batch_begin(scan);
	return err ? err : body_index_commit(&scan->write, &scan->totals);
}

static bool needs_rebuild(const struct scan *scan)
{
	return scan->totals.segments == 0 && scan->totals.bodies == 0 &&
	       scan->files.count > 0;
}

static enum err index_files(struct scan *scan)
{
	enum err err;

	if (needs_rebuild(scan))
		scan->sort = sorter_new(scan->store->index_path,
					sizeof(struct sorted_record));
	err = read_files(scan);
	if (err == ERR_NONE && scan->sort)
		err = put_sorted(scan);
	/* It has closed segments without their bodies, so no open may use it.
	 */
	if (err && scan->sort &&
	    store_env_remove(scan->store->disk, scan->store->index_path))
		err = ERR_IO;
	sorter_free(&scan->sort);
	atomic_store(&scan->store->rebuilt_percent, 0);
	return err ? err : restore_summary(scan);
}

enum err body_scan(struct body_store *store, bool may_defer)
{
	struct scan scan = {
		.store = store,
		.index = store->index,
		.relists = !flag_file_find(store->disk, store->path,
					   FAN_OUT_RELIST_NAME),
	};
	enum err err = scan_list(&scan);

	if (!err && may_defer && needs_rebuild(&scan) && is_large(&scan))
		atomic_store(&store->index_absent, true);
	else if (!err)
		err = index_files(&scan);
	if (!err && scan.relists)
		err = flag_file_clear(store->disk, store->path,
				      FAN_OUT_RELIST_NAME);
	segment_list_fini(&scan.files);
	return err == ERR_NONE ? scan_flush(store) : err;
}

enum err body_scan_sealed(struct body_store *store, struct store_env *index,
			  const atomic_bool *stop)
{
	struct scan scan = {
		.store = store,
		.index = index,
		.read_only = true,
		.stop = stop,
	};
	struct segment_list *files = &scan.files;
	uint64_t end = atomic_load(&store->sealed_below);
	enum err err = segment_list_all(store->disk, store->path, files);

	while (files->count > 0 && files->at[files->count - 1] >= end)
		files->count--;
	if (err == ERR_NONE)
		err = index_files(&scan);
	segment_list_fini(files);
	return err;
}

void body_upload_file_remove(struct body_store *store, uint64_t segment)
{
	if (segment >= atomic_load(&store->sealed_below))
		body_segment_remove(store, segment);
}
