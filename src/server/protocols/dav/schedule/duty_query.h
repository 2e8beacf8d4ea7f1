/*
 * The query that finds the next work in a lane of duties (duty.h).
 *
 * The request is a duty_id. The answer is the first duty of that lane, from the
 * id on, that is settled or has a message ready. ERR_NOTFOUND: there is none.
 */
#ifndef SERVER_DAV_SCHEDULE_DUTY_QUERY_H
#define SERVER_DAV_SCHEDULE_DUTY_QUERY_H

#include "server/protocols/dav/schedule/parcel.h"
#include "server/mail/query/query.h"

extern const struct query_handler duty_query;

struct duty_work {
	struct duty duty;
	/* A byte for each message. 1: it is the next one for its recipient. */
	struct slice ready;
	struct slice parcel; /* empty if no replica has it */
};

/* Borrows from the answer. */
must_use enum err duty_work_decode(struct slice answer,
				   struct duty_work *work_r);

#endif
