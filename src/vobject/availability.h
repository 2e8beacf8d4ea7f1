/*
 * Free-busy requests among users (RFC 5546 3.3, RFC 6638 section 5). Busy time
 * is collected in a vobject_query, as for the report.
 */
#ifndef VOBJECT_AVAILABILITY_H
#define VOBJECT_AVAILABILITY_H

#include "vobject/itip.h"
#include "vobject/query.h"

#define AVAILABILITY_ATTENDEES_MAX 250 /* in one request */

/* The organizer and the attendees are URIs, as they were written. */
struct availability_request {
	struct vobject_range range;
	struct slice uid, organizer;
	struct slice attendees[AVAILABILITY_ATTENDEES_MAX];
	size_t count;
};

/* ERR_INVALID with a problem. The result borrows from `text` and the arena. */
must_use enum err availability_read(struct arena *arena, struct slice text,
				    struct availability_request *request_r,
				    struct vobject_problem *problem_r);

/* Appends one attendee's REPLY, with the collected time. */
void availability_write(struct vobject_query *query,
			const struct availability_request *request,
			size_t attendee, int64_t now_s, struct buf *out);

/* ---- freebusy.c; the error is ERR_LIMIT ---- */

/* From now on vobject_freebusy_add heeds the answers of the context's owner. */
void vobject_freebusy_set_owner(struct vobject_query *query,
				const struct itip_context *context);

/* Collects the part of `time` that is in `range`. */
must_use enum err vobject_freebusy_add_time(struct vobject_query *query,
					    struct vobject_range range,
					    struct vobject_range time,
					    bool tentative);

/* The collected time as bytes, and back. ERR_SYNTAX: they are malformed. */
void vobject_freebusy_pack(struct vobject_query *query, struct buf *out);
must_use enum err vobject_freebusy_unpack(struct vobject_query *query,
					  struct slice bytes);

/* What vobject_freebusy_write appends after the UID. */
void vobject_freebusy_finish(struct vobject_query *query,
			     struct vobject_range range, int64_t now_s,
			     struct buf *out);

#endif
