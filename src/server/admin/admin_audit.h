/*
 * The log line of an admin request that changes something: who asked for what,
 * and how it ended.
 */
#ifndef SERVER_ADMIN_AUDIT_H
#define SERVER_ADMIN_AUDIT_H

#include <jansson.h>

#include "base/err.h"
#include "server/admin/admin.h"
#include "server/admin/admin_command.h"
#include "server/core/conn/client.h"

/* Number `serial` of the protocol "admin" or "api" has come from `addr`. */
void admin_audit_init(struct client *client, const struct node *node,
		      const char *protocol, uint64_t serial,
		      const struct io_addr *addr);

/*
 * Logs the request unless it only reads. Of `args` only those are logged that
 * are known to hold no secret.
 */
void admin_audit(const struct admin_caller *caller,
		 const struct admin_command *command, const json_t *args,
		 const struct admin_reply *reply);

#endif
