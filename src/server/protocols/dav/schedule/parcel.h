/*
 * A parcel: the scheduling messages of one change, as they are stored until
 * all are delivered. Pure.
 */
#ifndef SERVER_DAV_SCHEDULE_PARCEL_H
#define SERVER_DAV_SCHEDULE_PARCEL_H

#include "cluster/mailgroup/schedule/schedule_command.h"
#include "vobject/itip.h"

#define PARCEL_MAX ITIP_OUTPUT_MAX /* bytes */

struct parcel_message {
	struct itip_message itip;
	struct outbox_owner recipient; /* the id 0: it goes by mail */
};

struct parcel {
	struct resource_record event; /* its UID, kind and span */
	int64_t made_s;
	struct parcel_message *messages;
	size_t count;
};

/* Only `messages` and `count`. */
void parcel_messages_fields(struct codec *codec, struct parcel *parcel);

/* Stores equal texts once. ERR_LIMIT. */
must_use enum err parcel_encode(const struct parcel *parcel, struct buf *out);

/* Borrows from `bytes`. */
must_use enum err parcel_decode(struct slice bytes, struct arena *arena,
				struct parcel *parcel_r);

#endif
