/*
 * UIDLs that were carried over from another server, by IMAP UID.
 *
 * Most servers make a UIDL of fixed text and the UID, so they are stored as
 * runs: a whole mailbox then takes some 30 bytes. Runs are packed into parts:
 *
 *   part  UIDVALIDITY, time of the migration in seconds, run...
 *   run   first UID, last - first, enum uidl_digits, prefix, suffix
 *
 * A part applies if INBOX has that UIDVALIDITY. When INBOX gets another and
 * keeps its UIDs, the directory rewrites the part, with the time 0. An old part
 * may have missed that; see `renewed`.
 */
#ifndef POP3_UIDL_H
#define POP3_UIDL_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

/* RFC 1939 allows 70 bytes, but file names make longer ones. */
#define UIDL_MAX 250

/* Not empty, within the limit, and printable ASCII without spaces. */
bool uidl_is_valid(struct slice uidl);

/* Does it contain the UID, as a decimal number or as 8 hexadecimal digits? */
bool uidl_names_uid(struct slice uidl, uint32_t uid);

/* How a run writes the UID. Stored. */
enum uidl_digits {
	UIDL_DIGITS_NONE,
	UIDL_DIGITS_DECIMAL,
	UIDL_DIGITS_HEX,
};

struct uidl_run {
	uint32_t first;
	uint32_t last;
	enum uidl_digits digits;
	struct slice prefix;
	struct slice suffix;
};

/* ---- writing ---- */

/* Zeroed, with the first three fields set. */
struct uidl_writer {
	uint32_t uidvalidity;
	int64_t now_s;
	size_t part_max; /* bytes; at least 1024 */

	struct buf *parts; /* the result, after uidl_writer_end */
	size_t count;

	/* private */
	struct uidl_run run; /* first 0: none; borrows `text` */
	struct buf text;
};

/* In rising order of UIDs. False: the UIDL is invalid, or out of order. */
bool uidl_writer_add(struct uidl_writer *writer, uint32_t uid,
		     struct slice uidl);
void uidl_writer_end(struct uidl_writer *writer);
void uidl_writer_fini(struct uidl_writer *writer);

/* ---- reading ---- */

/* Zeroed: empty. */
struct uidl_map {
	struct buf runs; /* struct uidl_run, sorted */
	struct arena arena;
	uint32_t uidvalidity;
	int64_t carried_s;
	/* INBOX was restored: the runs apply to messages before `carried_s`. */
	bool renewed;
};

/* Copies the next part. ERR_CORRUPT: it is damaged from some run on. */
must_use enum err uidl_map_add(struct uidl_map *map, struct slice part);

/* Appends the UIDL of a message; false: it has no carried one. */
bool uidl_map_find(const struct uidl_map *map, uint32_t uidvalidity,
		   uint32_t uid, int64_t date_s, struct buf *out);

/* The bytes that it occupies. */
size_t uidl_map_memory(const struct uidl_map *map);

/* Frees its memory and leaves it empty. */
void uidl_map_fini(struct uidl_map *map);

#endif
