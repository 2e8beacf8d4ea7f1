/*
 * Placement in the words and the JSON of `status`.
 */
#ifndef SERVER_ADMIN_PLACEMENT_STATUS_H
#define SERVER_ADMIN_PLACEMENT_STATUS_H

#include <jansson.h>

#include "server/placement/placement.h"

/* Appends "12 moves left (3.0 GiB), 4 under way"; nothing if all is done. */
void placement_describe(struct placement_switches switches,
			struct placement_progress progress, struct buf *out);

/* The object "placement". On the main loop. */
json_t *placement_json(const struct node *node,
		       const struct plan_cluster *cluster,
		       struct placement_switches switches);

#endif
