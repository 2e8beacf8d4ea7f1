/*
 * Compares the segment files with the index (body_damage.h).
 *
 *   CLOSE (writer) -> FLUSH (indexer) -> COMPARE (pool) <-> home
 *
 * Compaction changes a segment's row before its file. So a file counts as too
 * short only against a row that was read after its size.
 */
#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/flag_file.h"

#define SURVEY_SLICE 64  /* files of one step */
#define SAMPLE_SLICES 64 /* of a sample, and of a probe in its first pass */
#define SURVEY_LOGGED_MAX 10
#define SURVEY_END UINT64_MAX

#define CENSUS_PROBES 120     /* of one pass, after the first */
#define CENSUS_BUDGET 4096    /* files that one step may open */
#define CENSUS_LISTING_COST 8 /* a listing counts as so many */

struct extent {
	uint64_t segment;
	uint64_t end; /* bytes that the file must have */
	bool closed;
};

/* Up to `max` segments with bodies, from `*next` on, which it moves. */
static enum err list_indexed(struct body_store *store, uint64_t *next,
			     struct extent *list, unsigned max,
			     unsigned *count_r)
{
	struct body_segment_row row;
	struct store_cursor cursor;
	struct store_key key;
	struct store_txn *txn;
	enum err err = store_read_begin(store->index, &txn);
	bool more;

	*count_r = 0;
	if (err != ERR_NONE)
		return err;
	body_index_segment_key(&key, *next);
	store_cursor_init(&cursor, txn, BODY_TABLE_SEGMENT);
	more = store_cursor_seek(&cursor, store_key_slice(&key));
	while (more && body_index_segment_row(&cursor, next, &row) &&
	       max-- > 0) {
		if (row.live > 0)
			list[(*count_r)++] =
				(struct extent){ *next, row.end, row.closed };
		more = store_cursor_next(&cursor);
	}
	if (!more)
		*next = SURVEY_END;
	store_cursor_fini(&cursor);
	err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

/* BODY_SEGMENT_WHOLE if it is long enough; 0 if it cannot be opened. */
static uint64_t measure(struct body_store *store, const struct extent *extent)
{
	struct disk *disk = store->disk;
	enum err err = ERR_IO;
	uint64_t size = 0;

	for (unsigned i = 0; i < BODY_READ_TRIES && err == ERR_IO; i++) {
		int fd;

		err = body_segment_open(disk, store->path, extent->segment,
					DISK_READ, &fd);
		if (err != ERR_NONE)
			continue;
		err = disk->size(disk, fd, &size);
		disk->close(disk, fd);
	}
	if (err == ERR_NOTFOUND || err == ERR_IO)
		return 0;
	if (err != ERR_NONE) /* says nothing about the file */
		return body_gaps_size(store, extent->segment);
	return size < extent->end ? size : BODY_SEGMENT_WHOLE;
}

/* Records the size of the file as a gap, and counts a new loss. */
static enum err compare(struct body_store *store, const struct extent *extent,
			uint64_t *lost)
{
	uint64_t known = body_gaps_size(store, extent->segment);
	uint64_t size = measure(store, extent);
	uint64_t from = extent->segment;
	struct extent now;
	unsigned count;
	enum err err;

	if (size > known)
		body_gaps_set_size(store, extent->segment, size);
	if (size >= known)
		return ERR_NONE;
	err = list_indexed(store, &from, &now, 1, &count);
	if (err || count == 0 || now.segment != extent->segment ||
	    size >= now.end)
		return err;
	body_gaps_set_size(store, extent->segment, size);
	if ((*lost)++ < SURVEY_LOGGED_MAX)
		LOG_ERROR("%s: segment %" PRIu64 " is missing or truncated: "
			  "%" PRIu64 " of %" PRIu64 " bytes can be read",
			  store->path, extent->segment, size, now.end);
	return ERR_NONE;
}

/* Repair needs a place to write to, even if the directory was deleted. */
static void restore_directory(struct disk *disk, const char *path)
{
	if (disk->mkdir(disk, path) == ERR_NONE)
		LOG_ERROR("%s was deleted; creating it again: %s", path,
			  err_text(body_directory_make(disk, path)));
}

static void restore_directories(struct body_store *store)
{
	body_store_check_volume(store);
	restore_directory(store->disk, store->path);
	restore_directory(store->disk, store->index_path);
}

/* ---- the census ---- */

/* Returns the number of files that it had to open. */
static unsigned find_lost(struct body_store *store, uint64_t first,
			  const struct segment_list *files, uint64_t *lost,
			  enum err *err_r)
{
	struct extent list[SEGMENT_LEAF_FILES];
	uint64_t next = first;
	unsigned opened = 0;
	unsigned count;

	*err_r = list_indexed(store, &next, list, SEGMENT_LEAF_FILES, &count);
	for (unsigned i = 0; i < count && !*err_r &&
			     segment_shares_leaf(first, list[i].segment);
	     i++) {
		bool expected = body_gaps_size(store, list[i].segment) > 0;

		/* Only a survey takes an open file from its writer. */
		if (!list[i].closed ||
		    segment_list_has(files, list[i].segment) == expected)
			continue;
		opened++;
		*err_r = compare(store, &list[i], lost);
	}
	return opened;
}

static bool is_known(struct store_txn *txn, uint64_t segment)
{
	struct body_segment_row row;
	uint64_t dropped = segment;

	return body_index_segment(txn, segment, &row) ||
	       (body_index_next_dropped(txn, &dropped) && dropped == segment) ||
	       store_txn_error(txn);
}

/* Such a file was away while the index was rebuilt. */
static void find_unknown(struct body_store *store,
			 const struct segment_list *files)
{
	struct extent file = { .end = 1 };
	struct store_txn *txn;
	bool found = false;

	if (store->census.found_unknown || store_read_begin(store->index, &txn))
		return;
	for (size_t i = 0; i < files->count && !found; i++) {
		file.segment = files->at[i];
		/* It may have been deleted since the listing. */
		found = !is_known(txn, file.segment) &&
			measure(store, &file) > 0;
	}
	store_end(&txn);
	if (found)
		atomic_store(&store->has_strays, true);
	if (!found ||
	    flag_file_set(store->disk, store->path, FAN_OUT_RELIST_NAME))
		return;
	store->census.found_unknown = true;
	LOG_WARN("%s: segment %" PRIu64 " is not in the body index; restart "
		 "murderd to read all such files",
		 store->path, file.segment);
}

/* Counts its files against `*budget`. */
static enum err census_leaf(struct body_store *store, int *budget,
			    uint64_t *lost)
{
	uint64_t first = store->census.leaf * SEGMENT_LEAF_FILES;
	struct segment_list files = { 0 };
	struct buf path = { 0 };
	enum err err;

	/* Without the listing, each file is opened. */
	if (!segment_list_top(store->disk,
			      segment_leaf(store->path, first, &path), &files))
		find_unknown(store, &files);
	*budget -= CENSUS_LISTING_COST +
		   (int)find_lost(store, first, &files, lost, &err);
	segment_list_fini(&files);
	buf_fini(&path);
	return err;
}

/* One listing covers 1,024 files, so a pass takes minutes on any store. */
static void census_step(struct body_store *store)
{
	struct body_census *census = &store->census;
	uint64_t leaves =
		atomic_load(&store->next_segment) / SEGMENT_LEAF_FILES + 1;
	uint64_t due = (census->credit + leaves) / CENSUS_PROBES;
	int budget = CENSUS_BUDGET;
	uint64_t lost = 0;

	census->credit = (census->credit + leaves) % CENSUS_PROBES;
	if (atomic_load(&census->pending))
		due = leaves - census->leaf;
	for (; due > 0 && budget > 0; due--) {
		if (body_store_refusal(store) ||
		    census_leaf(store, &budget, &lost))
			break;
		census->leaf = (census->leaf + 1) % leaves;
		if (census->leaf == 0)
			atomic_store(&census->pending, false);
	}
	if (lost > 0)
		restore_directories(store);
}

bool body_census_is_pending(struct body_store *store)
{
	return atomic_load(&store->census.pending);
}

/* ---- the probe ---- */

static bool any_changed(struct body_store *store, const struct extent *list,
			unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		if (measure(store, &list[i]) ==
		    body_gaps_size(store, list[i].segment))
			continue;
		atomic_store(&store->probe_found, list[i].segment + 1);
		return true;
	}
	return false;
}

/* The first pass is faster, because the start has only taken a sample. */
static bool probe_in_turn(struct body_store *store)
{
	struct extent list[SURVEY_SLICE];
	unsigned slices = 0;
	unsigned count;

	do {
		if (list_indexed(store, &store->probe_next, list, SURVEY_SLICE,
				 &count))
			return false;
		if (store->probe_next == SURVEY_END) {
			store->probe_next = 0;
			store->probed_all = true;
		}
		if (any_changed(store, list, count))
			return true;
	} while (!store->probed_all && ++slices < SAMPLE_SLICES);
	return false;
}

bool body_damage_probe(struct body_store *store)
{
	struct extent list[SURVEY_SLICE];
	unsigned count = 0;
	uint64_t suspect;

	mutex_lock(&store->lock);
	suspect = store->suspect_segment;
	TREE_FOREACH (&store->fresh.segments, it) {
		const struct pending_segment *note =
			TREE_ENTRY(it, struct pending_segment, node);

		if (count < SURVEY_SLICE)
			list[count++] = (struct extent){ note->segment,
							 note->end, false };
	}
	mutex_unlock(&store->lock);
	if (any_changed(store, list, count))
		return true;
	if (!list_indexed(store, &suspect, list, 1, &count) &&
	    any_changed(store, list, count))
		return true;
	if (probe_in_turn(store))
		return true;
	census_step(store);
	return false;
}

/* ---- the survey ---- */

/* Skips to the next slice of a sample, which ends with the newest files. */
static void sample_advance(struct body_survey *survey)
{
	struct body_store *store = survey->store;
	uint64_t slices = TUNED(body_sample_slices, SAMPLE_SLICES);
	uint64_t end = atomic_load(&store->next_segment);
	uint64_t size = slices * SURVEY_SLICE;
	uint64_t files;

	mutex_lock(&store->lock);
	files = store->totals.segments;
	mutex_unlock(&store->lock);
	if (survey->lost > 0) {
		survey->sample = false;
		survey->next = 0;
	} else if (files > size && survey->next < end - size) {
		survey->next += end / slices;
		if (survey->next > end - size)
			survey->next = end - size;
	}
}

static void survey_step(struct task *task);

static void compare_from(struct body_survey *survey, uint64_t *next,
			 unsigned max)
{
	struct extent list[SURVEY_SLICE];
	unsigned count;

	survey->err = list_indexed(survey->store, next, list, max, &count);
	for (unsigned i = 0; i < count && !survey->err; i++)
		survey->err = compare(survey->store, &list[i], &survey->lost);
}

static void survey_compare(struct task *task)
{
	struct body_survey *survey =
		container_of(task, struct body_survey, task);
	uint64_t found = atomic_exchange(&survey->store->probe_found, 0);

	/* The turn of the probe's finding may be hours away. */
	if (found > 0)
		compare_from(survey, &(uint64_t){ found - 1 }, 1);
	if (!survey->err)
		compare_from(survey, &survey->next, SURVEY_SLICE);
	if (survey->sample)
		sample_advance(survey);
	task_post(survey->home, task, survey_step);
}

static void survey_step(struct task *task)
{
	struct body_survey *survey =
		container_of(task, struct body_survey, task);

	if (!survey->err && survey->next != SURVEY_END) {
		if (!survey->stop) {
			task_post(survey->store->pool, task, survey_compare);
			return;
		}
		survey->err = ERR_CANCELLED;
	}
	body_background_end(survey->store);
	survey->done(survey);
}

static void survey_flush(struct task *task)
{
	struct body_survey *survey =
		container_of(task, struct body_survey, task);

	survey->err = body_index_flush(survey->store);
	task_post(survey->home, task, survey_step);
}

static void survey_close(struct task *task)
{
	struct body_survey *survey =
		container_of(task, struct body_survey, task);
	struct body_store *store = survey->store;

	restore_directories(store);
	body_writer_release_all(store);
	body_files_forget_all(&store->files);
	if (survey->retry)
		body_gaps_clear(store, false);
	task_post(&store->serial.executor, task, survey_flush);
}

void body_survey(struct body_store *store, struct body_survey *survey,
		 body_survey_done *done)
{
	survey->store = store;
	survey->done = done;
	survey->lost = 0;
	survey->next = 0;
	body_background_begin(store);
	task_post(store->writer, &survey->task, survey_close);
}
