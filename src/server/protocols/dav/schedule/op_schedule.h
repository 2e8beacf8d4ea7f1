/*
 * The part that scheduling has in a client's PUT and DELETE. Private to op*.c
 * and this folder.
 */
#ifndef SERVER_DAV_SCHEDULE_OP_SCHEDULE_H
#define SERVER_DAV_SCHEDULE_OP_SCHEDULE_H

#include "server/protocols/dav/op.h"

/* Deletions may go on to so many times dav.invitations_per_day. */
#define SCHEDULE_DELETE_ALLOWANCE 2

/* The daily limit for a deletion. A day's first one fits, however large. */
uint32_t schedule_delete_limit(const struct settings *settings,
			       size_t messages);

/* Whether the request is a user's, in a calendar, with scheduling on. */
bool dav_schedules(const struct dav_op *op, struct store_txn *txn);

/* For a COPY or MOVE, `op->schedules` means that a meeting is refused so. */
enum err dav_refuse_meeting_copy(struct dav_op *op);

/* On a worker: the `busy` of a resource_record in the request's place. */
uint8_t dav_busy_of(struct dav_op *op, struct slice text);

/*
 * Carries out a PUT, or with `put` NULL a DELETE, and waits for its messages.
 * It updates the hash and the record of `put`, and sets `op->written`. ERR_END:
 * nothing was done, because an ordinary command is enough.
 */
must_use struct flow_next dav_schedule_write(struct dav_op *op,
					     struct mailgroup_resource_put *put,
					     unsigned next);

/* Before a calendar is deleted: records the duty to cancel its meetings. */
must_use struct flow_next dav_schedule_destroy(struct dav_op *op,
					       unsigned next);

#endif
