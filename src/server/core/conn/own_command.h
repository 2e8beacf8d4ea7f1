/*
 * How a job runs an admin command, so that it is checked and audited like an
 * operator's: through server->own_command. On the main loop.
 */
#ifndef SERVER_CORE_CONN_OWN_COMMAND_H
#define SERVER_CORE_CONN_OWN_COMMAND_H

#include <jansson.h>

#include "node/flow/flow.h"
#include "server/core/conn/server.h"

struct own_command {
	const char *by; /* for the audit line; static */
	const char *name;
	json_t *args; /* is taken over; may be NULL */

	/* May be NULL. The arguments are those of struct admin_reply. */
	void (*read)(struct flow *flow, enum err err, const json_t *result,
		     struct slice text, uint64_t shortfall);
};

/* A step's wait, which ends with the command's error. */
must_use static inline struct flow_next
own_command_await(struct flow *flow, struct own_command command, unsigned next)
{
	flow->node->server->own_command(flow, &command);
	return flow_wait(next);
}

#endif
