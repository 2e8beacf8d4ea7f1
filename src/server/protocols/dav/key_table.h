/*
 * The keys (vobject/keys.h) of a large collection's resources, in the sort
 * cache of a replica. Each message's are derived once, in the sandbox.
 */
#ifndef SERVER_DAV_KEY_TABLE_H
#define SERVER_DAV_KEY_TABLE_H

#include "server/protocols/dav/store_query.h"

/*
 * Visits the resources that may have one of the request's words, in no
 * particular order; `visit` may be called again after it has returned false.
 * False: it has visited none, and all must be read. Each call derives the keys
 * of up to a page of resources.
 */
must_use bool key_table_walk(struct query_run *run,
			     const struct store_request *request,
			     resource_visit *visit, void *arg);

#endif
