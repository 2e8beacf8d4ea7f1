/*
 * A query at this node's replica. Private to server/mail/query.
 */
#ifndef SERVER_QUERY_QUERY_LOCAL_H
#define SERVER_QUERY_QUERY_LOCAL_H

#include "server/mail/query/query.h"

/*
 * Between replicas, in place of ERR_UNAVAILABLE: the object store has failed,
 * so no other replica is tried. No handler returns this error.
 */
#define QUERY_ERR_OBJECTS ERR_LOCKED

/* Ends with ERR_UNAVAILABLE if this node has no usable replica. */
void query_local_start(struct query *query, query_done *done);

#endif
