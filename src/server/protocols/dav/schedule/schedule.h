/*
 * Scheduling (RFC 6638) for the rest of the server. See
 * docs/design/scheduling.md.
 */
#ifndef SERVER_DAV_SCHEDULE_H
#define SERVER_DAV_SCHEDULE_H

#include "cluster/directory/directory.h"

struct calendar_summary;
struct io_loop;
struct itip_message;
struct node;

/* A property of a calendar home set that only the administrator can set. */
#define SCHEDULE_USER_TYPE "/vendor/murder/calendar-user-type"

/* dav.scheduling, once the cluster has the feature. Any thread. */
bool schedule_is_on(const struct node *node);

/* "ROOM" or "RESOURCE"; empty for a person. `user` is the stored spelling. */
struct slice schedule_user_type(struct store_txn *txn, struct slice user);

/*
 * ERR_NONE: the message was applied, or changes nothing. ERR_DENIED: it is
 * malformed, or its sender may not do this. ERR_NOTFOUND: the user cannot have
 * calendars. ERR_OVERQUOTA. ERR_CORRUPT: its job has failed. After any other
 * error, try again.
 */
typedef void schedule_received(void *owner, enum err err);

/*
 * Applies a message from outside, as CALENDAR_READ_MAIL has read it, to the
 * calendars of `user`. It copies its arguments. `done` runs once on `loop`,
 * from a later turn, and a stopping node must wait for it.
 */
void schedule_receive(struct node *node, struct io_loop *loop,
		      struct slice user, const struct itip_message *message,
		      const struct calendar_summary *summary,
		      schedule_received *done, void *owner);

#endif
