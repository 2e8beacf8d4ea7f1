/*
 * The query for the busy time of one calendar. It runs at a replica, and reads
 * a body only if the resource's record does not decide.
 */
#ifndef SERVER_DAV_BUSY_QUERY_H
#define SERVER_DAV_BUSY_QUERY_H

#include "server/mail/query/query.h"
#include "vobject/vobject.h"

/*
 * The answer is the next `after` as pack_bytes, which is empty on the last
 * page, and then a vobject_freebusy_pack. ERR_MOVED, ERR_LIMIT, ERR_CORRUPT.
 */
extern const struct query_handler dav_busy_query;

#define BUSY_ADDRESSES_MAX 32768 /* bytes */

struct busy_request {
	uint64_t mailbox;
	uint64_t owner_id;
	struct slice owner;
	struct vobject_range range;
	struct slice
		timezone;   /* of floating times, as the property is stored */
	struct slice after; /* the name of a resource; empty at first */
	/* Of an owner with an account source: a folded list (people.h). */
	struct slice addresses;
};

must_use enum err busy_request_encode(const struct busy_request *request,
				      struct buf *out);

#endif
