/*
 * Finds the mail groups that cannot be read, by asking them all at once. A
 * command that visits groups in turn then waits for one timeout, and not for
 * one in each group without a majority.
 */
#ifndef SERVER_ADMIN_GROUP_PROBE_H
#define SERVER_ADMIN_GROUP_PROBE_H

#include <jansson.h>

#include "node/core/id_set.h"
#include "node/flow/flow.h"

/* Zero it. */
struct group_probe {
	struct id_set unavailable; /* the result; the caller may add to it */

	/* private */
	struct id_set asked;
	unsigned pending;
	struct flow *flow;
};

void group_probe_fini(struct group_probe *probe);

/*
 * Asks the group, unless it was asked before. The same step must return
 * group_probe_await.
 */
void group_probe_ask(struct flow *flow, struct group_probe *probe,
		     uint32_t group);

/* The same for every mail group. It appends their numbers to `groups`. */
must_use enum err group_probe_ask_all(struct flow *flow,
				      struct group_probe *probe,
				      json_t *groups);

/* Waits for all answers. It does not fail. */
must_use struct flow_next
group_probe_await(struct flow *flow, struct group_probe *probe, unsigned next);

#endif
