/*
 * Finds the bodies of a mail group that are due for an object: every message
 * with such a body is old, by the earlier of its date and its save time.
 *
 * They come by mailbox and UID. A scan reads one row of each mailbox, and
 * otherwise only messages that are new or have become old since the last one.
 */
#ifndef SERVER_OBJECTS_DUE_H
#define SERVER_OBJECTS_DUE_H

#include "base/slice_set.h"
#include "cluster/mailgroup/mailgroup.h"

#define DUE_BATCH_MAX 256 /* bodies of one step */

/* Of one group. Each scan reads all messages of further mailboxes. */
#define DUE_MAILBOXES_MAX (1u << 20)

#define DUE_STRIDE_MAX_MS (30ull * 24 * 3600 * 1000)

/* How far a mailbox was read. */
struct due_mark {
	uint64_t mailbox;
	uint32_t young; /* the first message that was not old; 0: none */
	uint32_t seen;  /* the last one that was read */
};

struct due_body {
	struct sha256 hash;
	uint64_t size;
	uint64_t mailbox;
	uint32_t uid;
};

struct due_scan {
	/* The results of the last step. A body may come more than once. */
	struct due_body bodies[DUE_BATCH_MAX];
	size_t count;
	bool is_done;

	/* private */
	uint64_t cutoff_ms;
	uint64_t stride_ms;
	struct slice old_marks;
	struct buf marks;
	struct due_mark mark; /* of the current mailbox */
	uint32_t next_uid;    /* in it; 0: it is finished */
	uint32_t last_uid;
	struct slice_set shared; /* bodies with many messages, once judged */
};

/*
 * `marks` are those of the last scan, and are borrowed. They pass over what it
 * gave, so give none unless all of that was placed. They also pass over rare
 * cases, such as a recalled body, so give none from time to time.
 *
 * For each mailbox, the cutoff advances in steps of `stride_ms`, unless that
 * is 0. Its messages then come in few, long runs.
 */
void due_scan_init(struct due_scan *scan, uint64_t cutoff_ms,
		   uint64_t stride_ms, struct slice marks);

/* Is the body not to be placed, because a message with it is not due? */
bool due_body_must_stay(struct store_txn *txn, uint64_t cutoff_ms,
			const struct sha256 *hash);

/* Reads a bounded number of rows. Needs the reference index. */
void due_scan_step(struct due_scan *scan, struct store_txn *txn);

/* Replaces `marks` by those of a scan that is done. */
void due_scan_take_marks(struct due_scan *scan, struct buf *marks);

/* Also of a zeroed scan, or one that is not done. */
void due_scan_fini(struct due_scan *scan);

#endif
