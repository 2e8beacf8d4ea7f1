/*
 * Inside of object_reads.h: a run of records that is read with one request.
 *
 *   object_reads.c   the requests for ranges; on the courier's loop
 *   object_ahead.c   how far a range reads ahead; on the same loop
 *   object_plan.c    the records of a range; on a worker
 *   object_runs.c    the ranges of a mailbox in many objects; on a worker
 *   object_decode.c  their bytes into the cache; on a worker
 */
#ifndef NODE_OBJECT_RANGE_H
#define NODE_OBJECT_RANGE_H

#include "node/objects/objects.h"
#include "store/objects/object_cache.h"
#include "store/objects/object_record.h"

/*
 * Bytes of read-ahead. Each window is four times the one before, until it takes
 * a whole object of the usual size: each one costs a round trip.
 */
#define OBJECT_WINDOW_FIRST (1u << 20)
#define OBJECT_WINDOW_MAX (20u << 20)

/* Records of a range: a limit for the time that a worker lists them. */
#define OBJECT_RANGE_RECORDS_MAX 8192

/* The records of an object that begin at `from` to `to` - 1. */
struct object_window {
	uint32_t group;
	struct object_id object;
	uint64_t from;
	uint64_t to;
	bool goes_back; /* the reader moves towards lower offsets */
	bool is_run;    /* of object_runs, so no window follows it */
};

/* The size of the window after `last`, whose bodies may take `ahead_max`. */
uint64_t object_window_next_size(const struct object_window *last,
				 uint64_t ahead_max);

#define OBJECT_RUNS_MAX 16 /* that are read at once for one reader */

/* Zeroed at first. The windows have no group. */
struct object_runs {
	struct object_window at[OBJECT_RUNS_MAX];
	size_t count;
	uint64_t bytes;
};

/*
 * If `wanted` is the first record in its object for a reader of a mailbox, adds
 * its run and those that the reader will want next.
 */
void object_runs_plan(struct store_txn *txn, struct object_cache *cache,
		      const struct mailgroup_place *wanted, uint64_t ahead_max,
		      struct object_runs *runs);

/* One of the messages with this body. False: there is none. */
bool object_body_position(struct store_txn *txn, const struct sha256 *hash,
			  struct mailgroup_body_position *at_r);

struct range_record {
	struct mailgroup_place place;
	/* After decoding: ERR_NONE, ERR_CORRUPT, ERR_UNAVAILABLE (the cache),
	 * or ERR_CANCELLED (it was skipped). */
	enum err err;
};

struct object_range {
	/* set by the caller; the rest is zero */
	struct node *node;
	struct object_cache *cache;
	uint64_t ahead_max; /* bytes of bodies, except for `wanted` */
	struct object_window window;
	bool is_single;       /* one record, and no read-ahead */
	struct sha256 wanted; /* a reader waits for it; zeroes: none */

	/* from the plan */
	const struct cipher *cipher;
	struct range_record *records; /* by offset */
	size_t count;
	struct object_window *next; /* to read when `marked` is read; or NULL */
	size_t marked;

	/* decoding */
	size_t done;     /* records */
	uint64_t offset; /* in the object, of the next byte */
	uint64_t cached; /* bytes */
	bool is_reading; /* `reader` is in use */
	struct object_reader reader;
	struct cached_body *body;
};

/*
 * Lists the records that are not in the cache, which may be none. ERR_NOTFOUND:
 * the group does not list the object. ERR_DENIED: this node lacks its key.
 * ERR_UNAVAILABLE.
 */
must_use enum err object_range_plan(struct object_range *range);

static inline uint64_t object_range_end(const struct object_range *range)
{
	const struct mailgroup_place *last =
		&range->records[range->count - 1].place;

	return last->offset + last->length;
}

/* Takes the bytes of the object from range->offset on. */
void object_range_decode(struct object_range *range, struct body_codec *codec,
			 struct slice bytes);

/* May block if decoding has stopped inside a record. */
void object_range_fini(struct object_range *range);

#endif
