/*
 * A calendar as a sharee or the reader of a link sees it
 * (docs/design/dav-personal.md). Private to op*.c.
 */
#ifndef SERVER_DAV_OP_VIEW_H
#define SERVER_DAV_OP_VIEW_H

#include "server/protocols/dav/store_query.h"

struct calendar_result;
struct dav_op;

/* Zeroed: the caller sees the stored bytes. */
struct dav_view {
	bool applies;  /* private events show only their time */
	uint64_t user; /* whose alarms it has; 0: none */
};

/* The caller's view of a collection of the user with the id `owner`. */
struct dav_view dav_view_of(const struct dav_op *op, uint64_t owner);

/*
 * Replaces the item's data, hash and size with those of the view. `result` is
 * that of CALENDAR_READ, or zeroed if the item has no data.
 */
void dav_view_take(struct store_item *item,
		   const struct calendar_result *result);

/* ---- op_shared.c: PUT, DELETE and COPY through a view ---- */

/* Whether the request needs what follows in place of its own kind's. */
bool dav_shared_is_needed(struct dav_op *op, struct store_txn *txn);

/* Sets `op->shared`, which dav_shared_fini frees. */
must_use enum err dav_shared_look(struct dav_op *op, struct store_txn *txn);
extern const struct flow_table dav_shared_table;
void dav_shared_fini(struct dav_op *op);

#endif
