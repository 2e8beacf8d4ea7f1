/*
 * The directory of the history (files.h).
 *
 *   N.open -> N.tmp, synced -> N.seg -> N+1.open -> N.open is deleted
 */
#include "server/logbook/files.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/time_units.h"
#include "server/logbook/segment.h"

#define OPEN_BYTES_MAX \
	(SEGMENT_HEAD_MAX + SEGMENT_FRAMES_MAX * SEGMENT_FRAME_BYTES)
#define NUMBER_DIGITS 8
#define MARK_SUFFIX "run" /* of an empty file with the number 0 */

struct summary {
	uint32_t number;
	uint64_t size;
	uint64_t since_ms; /* the history has no line that is missing since */
	uint64_t after_ms;
	uint64_t first_ms; /* above `last_ms`: it has no record */
	uint64_t last_ms;
};

struct logbook_files {
	struct disk *disk;
	struct clock *clock;
	char *directory;
	struct segment_reader *reader;

	bool is_loaded;
	bool is_expected;
	bool has_begun; /* a mark is this process's own */
	bool is_marked;
	struct summary *sealed; /* the oldest first */
	size_t count;
	size_t cap;
	uint32_t open_number;
	struct segment_head open;

	struct buf path;
	struct buf stored;
	struct buf records; /* of the frame that was read last */
};

/* A segment that is being read. */
struct source {
	int fd;
	bool is_sealed;
	bool is_damaged; /* its head: it has one frame, which cannot be read */
	struct segment_head head;
};

struct logbook_files *logbook_files_new(struct disk *disk, struct clock *clock,
					const char *path)
{
	struct logbook_files *files = mem_zalloc(1, sizeof(*files));

	files->disk = disk;
	files->clock = clock;
	files->directory = mem_dup(path, strlen(path));
	files->reader = segment_reader_new();
	return files;
}

void logbook_files_free(struct logbook_files **filesp)
{
	struct logbook_files *files = *filesp;

	segment_reader_free(&files->reader);
	buf_fini(&files->path);
	buf_fini(&files->stored);
	buf_fini(&files->records);
	mem_free(files->sealed);
	mem_free(files->directory);
	mem_free(files);
	*filesp = NULL;
}

void logbook_files_expect(struct logbook_files *files)
{
	files->is_expected = true;
}

/* ---- single files ---- */

/* Valid until the next call. */
static const char *path_of(struct logbook_files *files, uint32_t number,
			   const char *suffix)
{
	buf_clear(&files->path);
	buf_printf(&files->path, "%s/%0*" PRIu32 ".%s", files->directory,
		   NUMBER_DIGITS, number, suffix);
	return buf_cstr(&files->path);
}

static enum err remove_file(struct logbook_files *files, uint32_t number,
			    const char *suffix)
{
	enum err err = files->disk->unlink(files->disk,
					   path_of(files, number, suffix));

	return err == ERR_NOTFOUND ? ERR_NONE : err;
}

static enum err sync_names(struct logbook_files *files)
{
	return files->disk->sync_dir(files->disk, files->directory);
}

/* Into `files->stored`, which is empty after a failure. */
static enum err read_range(struct logbook_files *files, int fd, uint64_t offset,
			   size_t size)
{
	enum err err;

	buf_clear(&files->stored);
	err = files->disk->read(files->disk, fd, offset,
				buf_reserve(&files->stored, size), size);
	files->stored.len = err ? 0 : size;
	return err;
}

static enum err read_start(struct logbook_files *files, int fd, size_t most,
			   uint64_t *size_r)
{
	enum err err = files->disk->size(files->disk, fd, size_r);

	return err ? err : read_range(files, fd, 0, min_u64(*size_r, most));
}

/* Cuts the file at `offset`, adds `bytes`, and syncs it. */
static enum err replace_end(struct logbook_files *files, const char *path,
			    uint64_t offset, struct slice bytes)
{
	struct disk *disk = files->disk;
	int fd;
	enum err err = disk->open(disk, path, DISK_CREATE, &fd);

	if (err)
		return err;
	err = disk->truncate(disk, fd, offset);
	if (!err && bytes.len > 0)
		err = disk->write(disk, fd, offset, &bytes, 1);
	if (!err)
		err = disk->sync(disk, fd);
	disk->close(disk, fd);
	return err;
}

static struct summary summarize(uint32_t number,
				const struct segment_head *head, uint64_t size)
{
	struct summary summary = {
		.number = number,
		.size = size,
		.since_ms =
			head->after_ms ? head->after_ms + 1 : head->opened_ms,
		.after_ms = head->after_ms,
		.first_ms = UINT64_MAX,
	};

	for (uint32_t i = 0; i < head->count; i++) {
		summary.first_ms =
			min_u64(summary.first_ms, head->frames[i].first_ms);
		summary.last_ms =
			max_u64(summary.last_ms, head->frames[i].last_ms);
	}
	return summary;
}

/* The open segment follows the sealed ones. */
static struct summary summary_at(const struct logbook_files *files, size_t i)
{
	return i < files->count ? files->sealed[i]
				: summarize(files->open_number, &files->open,
					    segment_end(&files->open));
}

/* Those that are damaged in their head keep the times of the summary. */
static enum err source_open(struct logbook_files *files, size_t i,
			    struct source *source, uint64_t *size_r)
{
	struct summary summary = summary_at(files, i);
	enum err err;

	source->is_sealed = i < files->count;
	source->is_damaged = false;
	err = files->disk->open(files->disk,
				path_of(files, summary.number,
					source->is_sealed ? "seg" : "open"),
				DISK_READ, &source->fd);
	*size_r = 0;
	if (err)
		return err;
	if (!source->is_sealed) {
		source->head = files->open;
	} else if (read_start(files, source->fd, SEGMENT_HEAD_MAX, size_r) ||
		   !segment_head_read(buf_slice(&files->stored),
				      &source->head)) {
		source->is_damaged = true;
		source->head = (struct segment_head){
			.opened_ms = summary.since_ms,
			.after_ms = summary.after_ms,
			.count = 1,
			.frames[0] = { .first_ms = summary.first_ms,
				       .last_ms = summary.last_ms },
		};
	}
	return ERR_NONE;
}

/* Into `files->records`. False: it is damaged, and that has a gap instead. */
static bool read_frame(struct logbook_files *files, const struct source *source,
		       uint32_t number)
{
	const struct segment_frame *frame = &source->head.frames[number];

	if (!source->is_damaged &&
	    !read_range(files, source->fd, frame->offset, frame->size) &&
	    segment_frame_read(files->reader, source->is_sealed,
			       buf_slice(&files->stored), &files->records))
		return true;
	buf_clear(&files->records);
	if (frame->first_ms <= frame->last_ms)
		logbook_record_add_gap(frame->first_ms, frame->last_ms,
				       "damage", &files->records);
	return false;
}

/* ---- writing ---- */

static enum err begin_open(struct logbook_files *files, uint32_t number,
			   uint64_t after_ms)
{
	files->open_number = number;
	files->open.opened_ms = clock_wall_ms(files->clock);
	files->open.after_ms = after_ms;
	files->open.count = 0;
	buf_clear(&files->stored);
	segment_head_add(&files->open, &files->stored);
	return replace_end(files, path_of(files, number, "open"), 0,
			   buf_slice(&files->stored));
}

static enum err install(struct logbook_files *files, uint32_t number,
			struct slice file)
{
	const char *path = path_of(files, number, "tmp");
	char *draft = mem_dup(path, strlen(path));
	struct disk *disk = files->disk;
	enum err err = replace_end(files, draft, 0, file);

	if (!err)
		err = disk->rename(disk, draft, path_of(files, number, "seg"));
	if (!err)
		err = sync_names(files);
	else if (remove_file(files, number, "tmp"))
		err = ERR_IO;
	mem_free(draft);
	return err;
}

/* Replaces `files->records` by their edited form. False: nothing changes. */
static bool edit_frame(struct logbook_files *files, logbook_edit *edit,
		       void *arg)
{
	struct slice rest = buf_slice(&files->records);
	struct logbook_record record;
	struct buf edited = { 0 };
	bool has_changed = false;

	for (struct slice at = rest; logbook_record_next(&rest, &record);
	     at = rest) {
		size_t before = edited.len;

		if (record.text.len > 0)
			edit(arg, &record, &edited);
		if (edited.len > before)
			has_changed = true;
		else
			buf_add(&edited, at.data, at.len - rest.len);
	}
	buf_fini(&files->records);
	files->records = edited;
	return has_changed || rest.len > 0;
}

/* Writes segment `i` as a sealed one, unless it is that and does not change. */
static enum err rebuild(struct logbook_files *files, size_t i,
			logbook_edit *edit, void *arg)
{
	uint32_t number = summary_at(files, i).number;
	struct segment_builder *builder;
	struct buf file = { 0 };
	struct source source;
	bool has_changed;
	uint64_t size;
	enum err err = source_open(files, i, &source, &size);

	if (err)
		return err;
	has_changed = !source.is_sealed;
	builder = segment_builder_new(&source.head);
	for (uint32_t n = 0; n < source.head.count; n++) {
		has_changed |= !read_frame(files, &source, n);
		has_changed |= edit && edit_frame(files, edit, arg);
		segment_builder_add(builder, buf_slice(&files->records));
	}
	files->disk->close(files->disk, source.fd);
	segment_builder_finish(&builder, &file);
	if (has_changed)
		err = install(files, number, buf_slice(&file));
	if (has_changed && !err) {
		MUST(segment_head_read(buf_slice(&file), &source.head));
		ARRAY_RESERVE(files->sealed, files->cap, i + 1);
		files->sealed[i] = summarize(number, &source.head, file.len);
		files->count = max_size(files->count, i + 1);
	}
	buf_fini(&file);
	return err;
}

static uint64_t end_ms(const struct summary *summary)
{
	return max_u64(summary->last_ms, summary->after_ms);
}

static enum err seal(struct logbook_files *files)
{
	uint32_t number = files->open_number;
	enum err err;

	if (files->open.count == 0)
		return ERR_NONE;
	err = rebuild(files, files->count, NULL, NULL);
	if (!err)
		err = begin_open(files, number + 1,
				 end_ms(&files->sealed[files->count - 1]));
	if (!err)
		err = remove_file(files, number, "open");
	return err ? err : sync_names(files);
}

static enum err append_block(struct logbook_files *files, struct slice *records)
{
	struct disk *disk = files->disk;
	struct slice rest = *records;
	struct logbook_record record;
	struct slice block;
	size_t room;
	size_t len;
	enum err err;
	int fd;

	MUST(logbook_record_next(&rest, &record));
	len = records->len - rest.len;
	room = segment_room(&files->open, len);
	if (room == 0)
		return seal(files);
	while (logbook_record_next(&rest, &record) &&
	       records->len - rest.len <= room)
		len = records->len - rest.len;
	buf_clear(&files->stored);
	segment_block_add(slice_first(*records, len), &files->stored);
	block = buf_slice(&files->stored);
	err = disk->open(disk, path_of(files, files->open_number, "open"),
			 DISK_WRITE, &fd);
	if (err)
		return err;
	err = disk->write(disk, fd, segment_end(&files->open), &block, 1);
	disk->close(disk, fd);
	if (err)
		return err;
	MUST(segment_note_block(&files->open, slice_first(*records, len)));
	*records = slice_from(*records, len);
	return ERR_NONE;
}

/* ---- loading ---- */

struct listing {
	struct logbook_files *files;
	bool drops; /* every file */
	uint32_t open_number;
	uint32_t last_open; /* also if it was sealed */
	enum err err;
};

/* Names come in order, so N.open is before N.seg. */
static void take_name(void *arg, const char *name)
{
	struct listing *listing = arg;
	struct logbook_files *files = listing->files;
	struct slice suffix = slice_str(name);
	struct slice digits = slice_cut(&suffix, '.');
	uint64_t number;

	if (listing->err || digits.len != NUMBER_DIGITS ||
	    !slice_to_u64(digits, UINT32_MAX, &number) || number == 0 ||
	    !slice_has_word(SLICE_LIT("open seg tmp"), suffix))
		return;
	if (listing->drops || slice_eq(suffix, SLICE_LIT("tmp"))) {
		listing->err = remove_file(files, (uint32_t)number,
					   (const char *)suffix.data);
		return;
	}
	if (listing->open_number)
		listing->err = remove_file(files, listing->open_number, "open");
	listing->open_number = 0;
	if (slice_eq(suffix, SLICE_LIT("open"))) {
		listing->open_number = listing->last_open = (uint32_t)number;
		return;
	}
	ARRAY_RESERVE(files->sealed, files->cap, files->count + 1);
	files->sealed[files->count++] =
		(struct summary){ .number = (uint32_t)number };
}

static enum err list(struct listing *listing)
{
	struct logbook_files *files = listing->files;
	enum err err;

	files->count = 0;
	err = files->disk->list(files->disk, files->directory, take_name,
				listing);
	return err ? err : listing->err;
}

/* A segment without a head has had the lines since the one before. */
static enum err load_sealed(struct logbook_files *files, size_t i)
{
	struct summary *summary = &files->sealed[i];
	struct source source;
	uint64_t size;
	enum err err;

	summary->first_ms = i > 0 ? end_ms(summary - 1) : 0;
	summary->last_ms = clock_wall_ms(files->clock);
	err = source_open(files, i, &source, &size);
	if (err)
		return err;
	files->disk->close(files->disk, source.fd);
	*summary = summarize(summary->number, &source.head, size);
	if (i > 0 && summary->after_ms)
		summary[-1].last_ms =
			min_u64(summary[-1].last_ms, summary->after_ms);
	return ERR_NONE;
}

/* From the last line until now. */
static enum err add_gap(struct logbook_files *files, const char *reason)
{
	struct summary summary = summary_at(files, files->count);
	struct buf gap = { 0 };
	struct slice rest;
	enum err err = ERR_NONE;

	logbook_record_add_gap(end_ms(&summary), clock_wall_ms(files->clock),
			       reason, &gap);
	for (rest = buf_slice(&gap); rest.len > 0 && !err;)
		err = append_block(files, &rest);
	buf_fini(&gap);
	return err;
}

static enum err load_open(struct logbook_files *files, uint32_t number,
			  uint64_t after_ms)
{
	const char *path = path_of(files, number, "open");
	struct slice blocks;
	struct slice records;
	uint64_t size;
	int fd;
	enum err err = files->disk->open(files->disk, path, DISK_READ, &fd);

	if (err)
		return err;
	err = read_start(files, fd, OPEN_BYTES_MAX, &size);
	files->disk->close(files->disk, fd);
	if (err)
		return err;
	blocks = buf_slice(&files->stored);
	if (!segment_head_read(blocks, &files->open) || files->open.count) {
		err = begin_open(files, number, after_ms);
	} else {
		files->open_number = number;
		blocks = slice_from(blocks, segment_end(&files->open));
		while (segment_block_next(&blocks, &records) &&
		       segment_note_block(&files->open, records))
			continue;
		err = replace_end(files, path, segment_end(&files->open),
				  SLICE_NONE);
	}
	buf_fini(&files->stored);
	return err || size <= segment_end(&files->open)
		       ? err
		       : add_gap(files, "damage");
}

static enum err load(struct logbook_files *files)
{
	struct listing listing = { .files = files };
	struct summary last = { 0 };
	enum err err;

	if (files->is_loaded)
		return ERR_NONE;
	files->is_marked = false;
	err = files->disk->mkdir(files->disk, files->directory);
	if (!err || err == ERR_EXISTS)
		err = list(&listing);
	for (size_t i = 0; i < files->count && !err; i++) {
		err = load_sealed(files, i);
		last = files->sealed[i];
	}
	if (!err && listing.open_number)
		err = load_open(files, listing.open_number, end_ms(&last));
	else if (!err && files->count == 0 && files->is_expected)
		err = begin_open(files, 1, clock_wall_ms(files->clock));
	else if (!err)
		err = begin_open(files, last.number + 1, end_ms(&last));
	if (!err && listing.last_open < last.number)
		err = add_gap(files, "deleted");
	return err ? err : sync_names(files);
}

/* Ends each call that began with load. */
static enum err settle(struct logbook_files *files, enum err err)
{
	files->is_loaded = err == ERR_NONE;
	files->is_expected |= files->is_loaded;
	return err;
}

/* ---- changes ---- */

enum err logbook_files_append(struct logbook_files *files,
			      struct slice *records)
{
	enum err err = load(files);

	while (!err && records->len > 0)
		err = append_block(files, records);
	return settle(files, err);
}

static enum err note_crash(struct logbook_files *files)
{
	int fd;
	enum err err = files->disk->open(
		files->disk, path_of(files, 0, MARK_SUFFIX), DISK_READ, &fd);

	if (err)
		return err == ERR_NOTFOUND ? ERR_NONE : err;
	files->disk->close(files->disk, fd);
	return add_gap(files, "crash");
}

enum err logbook_files_mark(struct logbook_files *files)
{
	enum err err = load(files);

	if (!err && !files->has_begun)
		err = note_crash(files);
	if (err || files->is_marked)
		return settle(files, err);
	files->has_begun = true;
	err = replace_end(files, path_of(files, 0, MARK_SUFFIX), 0, SLICE_NONE);
	if (!err)
		err = sync_names(files);
	files->is_marked = !err;
	return settle(files, err);
}

enum err logbook_files_unmark(struct logbook_files *files)
{
	enum err err;

	if (!files->is_loaded || !files->is_marked)
		return ERR_NONE;
	files->is_marked = false;
	err = remove_file(files, 0, MARK_SUFFIX);
	return err ? err : sync_names(files);
}

enum err logbook_files_sync(struct logbook_files *files)
{
	if (!files->is_loaded)
		return ERR_NONE;
	return settle(files,
		      replace_end(files,
				  path_of(files, files->open_number, "open"),
				  segment_end(&files->open), SLICE_NONE));
}

enum err logbook_files_trim(struct logbook_files *files,
			    const struct logbook_bounds *bounds,
			    uint64_t *free_r)
{
	struct disk *disk = files->disk;
	uint64_t total = 0;
	enum err err = load(files);

	if (!err)
		err = disk->free_space(disk, files->directory, free_r);
	if (!err && files->open.opened_ms < bounds->seal_before_ms &&
	    *free_r >= bounds->free_min)
		err = seal(files);
	for (size_t i = 0; i < files->count; i++)
		total += files->sealed[i].size;
	while (!err && files->count > 0 &&
	       (files->sealed[0].last_ms < bounds->drop_before_ms ||
		total > bounds->bytes_max || *free_r < bounds->free_min)) {
		err = remove_file(files, files->sealed[0].number, "seg");
		total -= files->sealed[0].size;
		*free_r += files->sealed[0].size;
		memmove(files->sealed, files->sealed + 1,
			--files->count * sizeof(*files->sealed));
	}
	return settle(files, err);
}

enum err logbook_files_drop(struct logbook_files *files)
{
	struct listing listing = { .files = files, .drops = true };
	enum err err = list(&listing);

	files->is_loaded = false;
	files->is_expected = true;
	if (!err)
		err = remove_file(files, 0, MARK_SUFFIX);
	if (err)
		return err == ERR_NOTFOUND ? ERR_NONE : err;
	return sync_names(files);
}

enum err logbook_files_seal(struct logbook_files *files, uint32_t *number_r)
{
	enum err err = load(files);

	if (!err)
		err = seal(files);
	/* Expired segments must not come back. */
	if (!err)
		err = sync_names(files);
	*number_r = files->open_number - 1;
	return settle(files, err);
}

enum err logbook_files_rewrite(struct logbook_files *files, uint32_t *number,
			       logbook_edit *edit, void *arg)
{
	enum err err = load(files);
	size_t i = files->count;

	if (err)
		return settle(files, err);
	while (i > 0 && files->sealed[i - 1].number > *number)
		i--;
	if (i == 0)
		err = sync_names(files);
	else
		err = rebuild(files, i - 1, edit, arg);
	if (!err)
		*number = i > 1 ? files->sealed[i - 2].number : 0;
	return settle(files, err);
}

/* ---- searching ---- */

struct search {
	struct logbook_files *files;
	const struct logbook_query *query;
	struct logbook_page *page;
	uint64_t deadline_ms;
	struct slice *found; /* in one frame */
	size_t cap;
};

/* A line can stand for repeats until the full hour. */
static bool overlaps(const struct logbook_query *query, uint64_t first_ms,
		     uint64_t last_ms)
{
	return first_ms <= last_ms && first_ms <= query->until_ms &&
	       last_ms >= query->since_ms - query->since_ms % HOUR_MS;
}

static bool is_over(const struct search *search)
{
	return search->page->records.len >= search->page->bytes_max ||
	       clock_mono_ms(search->files->clock) > search->deadline_ms;
}

static struct segment_bits find_frames(const struct search *search,
				       const struct source *source)
{
	const struct logbook_query *query = search->query;
	struct logbook_files *files = search->files;
	struct segment_bits all;

	memset(&all, 0xff, sizeof(all));
	for (unsigned bit = 1; bit <= UINT8_MAX; bit <<= 1) {
		struct segment_bits any = { 0 };
		bool is_used = false;

		for (size_t i = 0; i < query->count; i++) {
			uint32_t key = query->keys[i].key;
			uint32_t offset;
			uint32_t size;

			if (query->keys[i].condition != bit ||
			    !source->is_sealed || source->is_damaged)
				continue;
			is_used = true;
			segment_page_of(&source->head, key, &offset, &size);
			(void)read_range(files, source->fd, offset, size);
			segment_page_mark(buf_slice(&files->stored), key, &any);
		}
		for (size_t i = 0; is_used && i < sizeof(all.at); i++)
			all.at[i] &= any.at[i];
	}
	return all;
}

/* False: the page is full, and the cursor is within the frame. */
static bool search_frame(struct search *search)
{
	struct logbook_page *page = search->page;
	struct slice rest = buf_slice(&search->files->records);
	struct logbook_record record;
	uint32_t count = 0;

	for (struct slice at = rest;
	     count < page->cursor.record && logbook_record_next(&rest, &record);
	     at = rest) {
		ARRAY_RESERVE(search->found, search->cap, count + 1);
		search->found[count++] = slice_first(
			at, logbook_query_matches(search->query, &record)
				    ? at.len - rest.len
				    : 0);
	}
	while (count > 0 && page->records.len < page->bytes_max)
		buf_add_slice(&page->records, search->found[--count]);
	page->cursor.record = count;
	return count == 0;
}

/* False: the page has ended within the segment. */
static bool search_source(struct search *search, const struct source *source)
{
	struct logbook_cursor *cursor = &search->page->cursor;
	struct segment_bits bits = find_frames(search, source);

	if (cursor->frame >= source->head.count)
		*cursor = (struct logbook_cursor){ cursor->segment,
						   source->head.count, 0 };
	for (bool may_end = false;; cursor->record = 0) {
		const struct segment_frame *frame;

		if (cursor->record == 0 && cursor->frame == 0)
			return true;
		if (cursor->record == 0) {
			cursor->frame--;
			cursor->record = UINT32_MAX;
		}
		frame = &source->head.frames[cursor->frame];
		if (!overlaps(search->query, frame->first_ms, frame->last_ms) ||
		    !(frame->has_gap ||
		      (bits.at[cursor->frame / 8] >> cursor->frame % 8 & 1)))
			continue;
		if (may_end && is_over(search))
			return false;
		may_end = true;
		(void)read_frame(search->files, source, cursor->frame);
		if (!search_frame(search))
			return false;
	}
}

static enum err search_segments(struct search *search)
{
	struct logbook_files *files = search->files;
	struct logbook_cursor *cursor = &search->page->cursor;
	bool may_end = false;

	for (size_t i = files->count + 1; i-- > 0;) {
		struct summary summary = summary_at(files, i);
		struct source source;
		uint64_t size;
		bool is_done;
		enum err err;

		if (summary.number > cursor->segment ||
		    !overlaps(search->query, summary.first_ms, summary.last_ms))
			continue;
		if (summary.number < cursor->segment)
			*cursor = (struct logbook_cursor){ summary.number,
							   UINT32_MAX, 0 };
		if (may_end && is_over(search))
			return ERR_NONE;
		may_end = true;
		err = source_open(files, i, &source, &size);
		if (err)
			return err;
		is_done = search_source(search, &source);
		files->disk->close(files->disk, source.fd);
		if (!is_done)
			return ERR_NONE;
	}
	cursor->segment = 0;
	return ERR_NONE;
}

/* Segments that someone has deleted from between others. */
static void add_holes(const struct logbook_files *files, struct buf *records)
{
	for (size_t i = 0; i < files->count; i++) {
		struct summary next = summary_at(files, i + 1);

		if (next.number != files->sealed[i].number + 1)
			logbook_record_add_gap(end_ms(&files->sealed[i]),
					       next.since_ms, "deleted",
					       records);
	}
}

enum err logbook_files_search(struct logbook_files *files,
			      const struct logbook_query *query,
			      struct logbook_page *page)
{
	struct search search = {
		.files = files,
		.query = query,
		.page = page,
		.deadline_ms = clock_mono_ms(files->clock) + page->time_max_ms,
	};
	enum err err = load(files);

	if (!err) {
		struct summary oldest = summary_at(files, 0);

		page->since_ms = oldest.since_ms;
		page->has_lost =
			oldest.after_ms && oldest.after_ms >= query->since_ms;
		if (page->cursor.segment == UINT32_MAX)
			add_holes(files, &page->records);
		err = search_segments(&search);
	}
	mem_free(search.found);
	return settle(files, err);
}
