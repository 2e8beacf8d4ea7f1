/*
 * Keeps a relayed session from changing the old copy of another tree: folders
 * that another user shares, or public ones. A write passes the gate of that
 * tree, so a migration waits for it. After the switch it is refused.
 *
 * On the session loop of the connection.
 */
#ifndef SERVER_FOREIGN_FENCE_H
#define SERVER_FOREIGN_FENCE_H

#include "proxy/backend_view.h"
#include "proxy/relay.h"
#include "server/accounts/foreign/gate.h"

/* Trees in which one session has writes under way; more writes wait. */
#define FENCE_TREES_MAX 64

struct fence;

/* The wait is over; `err` is as of gate_wake. May free the fence. */
typedef void fence_wake(struct fence *fence, enum err err);

/* Embedded in its owner. */
struct fence {
	/* private */
	struct buf backend; /* its name */
	struct backend_view view;
	struct server_loop *loop;
	fence_wake *wake;
	struct list passes;
	unsigned count;
};

/* Copies `view`. */
void fence_init(struct fence *fence, struct server_loop *loop,
		struct slice backend, const struct backend_view *view,
		fence_wake *wake);
void fence_fini(struct fence *fence);

/*
 * Answers a relay_fence for the session of `user`. After RELAY_WAIT, `wake`
 * follows. `txn` is as of gate_enter.
 */
enum relay_verdict fence_judge(struct fence *fence, struct store_txn *txn,
			       struct slice user, struct slice mailbox,
			       bool writes);

/* No further write may be judged before fence_release. */
bool fence_is_full(const struct fence *fence);

/* All commands have their replies: leaves the gates. */
void fence_release(struct fence *fence);

#endif
