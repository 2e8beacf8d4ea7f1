/*
 * Tells the sweep which references to bodies one writer adds and releases.
 *
 * Added references are marked in the running sweep's filter, and its safety
 * depends on that. Released ones are queued in memory, and are only hints about
 * where garbage may be. Any thread; no call waits for I/O.
 */
#ifndef STORE_BODY_WATCH_H
#define STORE_BODY_WATCH_H

#include "base/buf.h"
#include "store/bodies/body_filter.h"

#define BODY_WATCH_QUEUE_MAX ((size_t)1 << 20) /* releases, of 8 bytes each */

struct body_watch;

struct body_watch *body_watch_new(void);
void body_watch_free(struct body_watch **watchp);

/* ---- for the writer ---- */

/* Both are called before the transaction commits. */
void body_watch_add(struct body_watch *watch, const struct sha256 *hash);
void body_watch_release(struct body_watch *watch, const struct sha256 *hash);

/* The transaction is visible to readers, or was undone. */
void body_watch_end(struct body_watch *watch);

/* References may have been released without a call. */
void body_watch_set_incomplete(struct body_watch *watch);

/* ---- for the sweep ---- */

/*
 * Marks in `filter` what the open transaction and all later ones add. NULL ends
 * that. One filter at a time.
 */
void body_watch_attach(struct body_watch *watch, struct body_filter *filter);

size_t body_watch_queued(struct body_watch *watch);

/*
 * Moves the releases of ended transactions to `prefixes`, as uint64_t. False:
 * some since the last call are missing.
 */
bool body_watch_take(struct body_watch *watch, struct buf *prefixes);

#endif
