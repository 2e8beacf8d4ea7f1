/*
 * Change feeds: how a node learns that mailboxes have changed in groups of
 * which it has no replica.
 *
 * A feed is a stream on the bulk link. The other node writes the id (u64) of
 * each mailbox that changes in any of its replicas, or 0 for "any may have
 * changed". This node wakes its watchers as if the change were its own. A feed
 * carries no state, so one that is late, lost or repeated cannot mislead.
 *
 * A node takes feeds from all replicas of a group. When one of them dies, the
 * others already report the next change.
 */
#ifndef SERVER_MAILBOX_FEEDS_H
#define SERVER_MAILBOX_FEEDS_H

#include "node/core/node.h"

struct notify_feeds;

/* On the main loop. `watches` counts the users of feeds; at 0 they close. */
struct notify_feeds *notify_feeds_new(struct node *node,
				      const atomic_uint *watches);
void notify_feeds_stop(struct notify_feeds *feeds);
bool notify_feeds_are_busy(const struct notify_feeds *feeds);
void notify_feeds_free(struct notify_feeds **feedsp);

/* Before the links are up. */
void notify_feeds_serve(struct node *node);

/*
 * From any thread: opens the feeds that are missing for this group. Feeds that
 * break are not opened again until the next call.
 */
void notify_feeds_want(struct notify_feeds *feeds, uint32_t group);

#endif
