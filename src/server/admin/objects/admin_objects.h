/*
 * What the `objects` commands share.
 */
#ifndef SERVER_ADMIN_OBJECTS_ADMIN_OBJECTS_H
#define SERVER_ADMIN_OBJECTS_ADMIN_OBJECTS_H

#include "server/admin/admin_call.h"

/* Can this node read the bucket? False: the call has failed. */
must_use bool admin_needs_bucket(struct admin_call *call);

#endif
