/*
 * Shares a node's LMTP connections among the foreign backends.
 *
 * A backend gets another connection only while it has fewer than are free. One
 * that hangs therefore holds half of them at most, the next one a quarter, and
 * mail for the others still flows. Any thread may call these functions.
 */
#ifndef SERVER_LMTP_FORWARD_SHARE_H
#define SERVER_LMTP_FORWARD_SHARE_H

#include <stdbool.h>

#include "base/slice.h"

#define FORWARD_CONNECTIONS_MAX 512 /* of a node */

/* Backends are counted by a hash of their name. Two that collide share. */
#define FORWARD_SHARE_BUCKETS 1024

struct forward_share {
	unsigned total;
	unsigned by_backend[FORWARD_SHARE_BUCKETS];
};

/* False: the backend has its share, and nothing was taken. */
bool forward_share_take(struct forward_share *share, struct slice backend);
void forward_share_return(struct forward_share *share, struct slice backend);

#endif
