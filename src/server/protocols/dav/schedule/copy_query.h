/*
 * The query that finds the copies which users of one group have of an event.
 *
 * The request is a series of copy_request. The answer has a copy for each of
 * the first ones: at least one, and no more after DAV_PAGE_BYTES.
 */
#ifndef SERVER_DAV_SCHEDULE_COPY_QUERY_H
#define SERVER_DAV_SCHEDULE_COPY_QUERY_H

#include "cluster/mailgroup/resource/resource.h"
#include "server/mail/query/query.h"
#include "vobject/vobject.h"

/* Bytes of a room's events that one booking is compared with. */
#define ROOM_BOOKINGS_BYTES_MAX (32UL << 20)

extern const struct query_handler copy_query;

/* On the wire. Each names the fields of the request that it uses. */
enum copy_lookup {
	COPY_BY_UID = 0,
	COPY_OF_ROOM = 1, /* the same with `bookings`: range */
	COPY_BY_NAME = 2, /* mailbox, name */
	/* The next meeting of a deleted calendar: mailbox, after, range. */
	COPY_OF_DELETED = 3,
};

struct copy_request {
	enum copy_lookup lookup;
	struct slice calendars; /* the user's: a pack_var for each mailbox */
	struct slice uid;
	uint64_t mailbox;
	struct slice name;
	uint32_t after; /* an IMAP UID */
	struct vobject_range range;
};

struct copy {
	/* ERR_MOVED. ERR_EXISTS: the calendar is not deleted. */
	enum err err;
	uint64_t mailbox; /* 0: there is no copy */
	struct resource resource;
	struct slice text; /* empty if no replica has the body */

	bool has_twin;     /* another calendar has the UID */
	bool twin_has_tag; /* a Schedule-Tag */
	uint32_t reached;  /* OF_DELETED: the next `after`; 0: it is finished */

	uint64_t version;      /* schedule_version of the calendars */
	struct slice bookings; /* a pack_bytes for each other event in range */
	bool lacks_bookings;
};

void copy_request_fields(struct codec *codec, struct copy_request *request);
void copy_fields(struct codec *codec, struct copy *copy);

#endif
