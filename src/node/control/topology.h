/*
 * Keeps this node's links in line with the roles (docs/design/node.md).
 *
 * It tells the mesh which members to dial, and through which node to reach
 * those that the roles give no link to. It also notices a link that should
 * exist and does not. All calls are made on the main loop.
 */
#ifndef NODE_TOPOLOGY_H
#define NODE_TOPOLOGY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

struct node;
struct topology;

/* After the reports and before the links start. */
struct topology *topology_new(struct node *node);
void topology_stop(struct topology *topology);
bool topology_is_busy(const struct topology *topology);
void topology_free(struct topology **topologyp);

/* Node `from` has sent the list of its links (TOLD_LINKS). */
void topology_take_links(struct topology *topology, uint32_t from,
			 struct slice payload);

/*
 * Describes in `out` the members to which this node has lacked a link for long
 * although other nodes have one, or a member that keeps refusing it as unknown.
 * Appends nothing if there is none.
 */
void topology_describe_missing(const struct topology *topology,
			       struct buf *out);

#endif
