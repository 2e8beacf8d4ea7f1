/*
 * The edit that applies scheduling messages to their recipients' calendars.
 */
#ifndef SERVER_DAV_SCHEDULE_DELIVER_H
#define SERVER_DAV_SCHEDULE_DELIVER_H

#include "server/protocols/dav/schedule/edit.h"

struct edit *deliver_new(size_t max, const struct resource_record *event,
			 void *owner);

/* `identity` is the same in each attempt. Borrows the message. */
struct edit_item *deliver_add(struct edit *edit,
			      const struct parcel_message *message,
			      struct slice identity);

/* What has become of an item's message. DUTY_PENDING: try again. */
enum duty_state deliver_state(const struct edit_item *item);

#endif
