/*
 * Walks the bodies that mail groups refer to, in short transactions. It passes
 * over placed bodies, and may give a body more than once.
 */
#ifndef NODE_JOBS_ROW_WALK_H
#define NODE_JOBS_ROW_WALK_H

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"

struct node;
struct node_group;
struct row_walk;

struct walked_row {
	struct sha256 hash;
	uint64_t mailbox;
};

/* Valid until the next step. */
struct walked_rows {
	const struct walked_row *at;
	size_t count;
	bool more; /* steps follow */
};

/*
 * A complete walk: it gives every body that the group refers to from the first
 * step to the last, even if its message is moved.
 */
struct row_walk *row_walk_new(const struct node_group *group);

/*
 * A walk over all groups in the order of group, mailbox and UID. It may miss
 * mail that moves meanwhile. With `since`, a borrowed result of
 * row_walk_take_uidnexts, it gives only the mail that has arrived after that.
 */
struct row_walk *row_walk_in_order(struct node *node, const struct buf *since);

/* `*walkp` may be NULL. */
void row_walk_free(struct row_walk **walkp);

/*
 * Reads `max` rows, and possibly more in the last step. Blocks.
 * ERR_UNAVAILABLE: a group is parked or replaced, or the groups have changed.
 */
must_use enum err row_walk_step(struct row_walk *walk, unsigned max,
				struct walked_rows *rows_r);

/* With `since`, once it has given a row: how many it may give in all. */
uint64_t row_walk_expected(const struct row_walk *walk);

/* After the last step: replaces `out`, which may be `since`. Blocks. */
void row_walk_take_uidnexts(struct row_walk *walk, struct buf *out);

#endif
