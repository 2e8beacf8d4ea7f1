/*
 * What the commands that speak to another master have in common.
 */
#ifndef SERVER_ADMIN_MIGRATE_H
#define SERVER_ADMIN_MIGRATE_H

#include <stdbool.h>

#include "base/attr.h"
#include "server/admin/admin_call.h"
#include "mupdate/caller.h"
#include "server/core/outbound/caller_link.h"
#include "server/core/outbound/master_place.h"

/*
 * What the arguments "address" (an MUPDATE URL, or "host:port"), "user" (if the
 * URL has none) and "password" say; borrowed from them. False: the call has
 * failed.
 */
must_use bool admin_take_master(struct admin_call *call,
				struct io_place *place_r, struct slice *user_r,
				struct slice *password_r);

/*
 * Opens the link to the master that they and "tls" name. False: the call has
 * failed.
 */
must_use bool admin_open_master(struct admin_call *call,
				struct caller_link *link);

#endif
