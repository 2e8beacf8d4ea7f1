/*
 * The directory of the history: numbered segments (segment.h), of which the
 * last is open. All calls block, and are for one thread at a time. After an
 * error, the next call reads the directory again.
 */
#ifndef SERVER_LOGBOOK_FILES_H
#define SERVER_LOGBOOK_FILES_H

#include "base/clock.h"
#include "base/disk.h"
#include "server/logbook/record.h"

struct logbook_files;

/* No file is touched yet. `clock` gives the times of records as wall time. */
struct logbook_files *logbook_files_new(struct disk *disk, struct clock *clock,
					const char *path);
void logbook_files_free(struct logbook_files **filesp);

/* The node has served before, so an empty directory means that lines are lost.
 */
void logbook_files_expect(struct logbook_files *files);

/* Takes off `records` what it has written. It does not sync. */
must_use enum err logbook_files_append(struct logbook_files *files,
				       struct slice *records);

must_use enum err logbook_files_sync(struct logbook_files *files);

/*
 * Marks the files as being written; safe to repeat. The mark of an earlier
 * process becomes a gap, as that may have died with lines in its buffer.
 */
must_use enum err logbook_files_mark(struct logbook_files *files);

/* When every line is written and synced. */
must_use enum err logbook_files_unmark(struct logbook_files *files);

struct logbook_bounds {
	uint64_t seal_before_ms; /* a segment that was opened earlier */
	uint64_t drop_before_ms; /* a segment that has ended earlier */
	uint64_t bytes_max;
	uint64_t free_min; /* on the disk */
};

/* Deletes the oldest sealed segments until the bounds hold. */
must_use enum err logbook_files_trim(struct logbook_files *files,
				     const struct logbook_bounds *bounds,
				     uint64_t *free_r);

/* Deletes all, durably. */
must_use enum err logbook_files_drop(struct logbook_files *files);

/* ---- searching ---- */

/* The search goes on before this record. It stays valid when files change. */
struct logbook_cursor {
	uint32_t segment; /* 0: the search has ended */
	uint32_t frame;
	uint32_t record;
};

#define LOGBOOK_CURSOR_START \
	((struct logbook_cursor){ UINT32_MAX, UINT32_MAX, UINT32_MAX })

struct logbook_page {
	struct logbook_cursor cursor;
	size_t bytes_max; /* it may be exceeded by one record */
	uint64_t time_max_ms;

	struct buf records; /* the last written first; damage is a gap */
	uint64_t since_ms;  /* the files begin then */
	bool has_lost;      /* they once had lines of the range before that */
};

must_use enum err logbook_files_search(struct logbook_files *files,
				       const struct logbook_query *query,
				       struct logbook_page *page);

/* ---- rewriting ---- */

/* Appends the one record that replaces this one, or nothing to keep it. */
typedef void logbook_edit(void *arg, const struct logbook_record *record,
			  struct buf *out);

/* Seals the open segment, and returns the number of the last sealed one. */
must_use enum err logbook_files_seal(struct logbook_files *files,
				     uint32_t *number_r);

/*
 * Edits the last segment up to `*number`, durably, and lowers `*number` below
 * it; 0: none is left. What is damaged becomes a gap.
 */
must_use enum err logbook_files_rewrite(struct logbook_files *files,
					uint32_t *number, logbook_edit *edit,
					void *arg);

#endif
