/*
 * Keeps this node's links in line with the roles (docs/design/node.md).
 *
 * It tells the mesh which members to dial, and through which node to reach
 * those that the roles give no link to, or whose link does not work
 * (docs/design/links.md). All calls are made on the main loop.
 */
#ifndef NODE_TOPOLOGY_H
#define NODE_TOPOLOGY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"
#include "cluster/plan/links/link_judge.h"

struct link_report;
struct node;
struct topology;

/* Node `from` has sent the list of its links (TOLD_LINKS). */
void topology_take_links(struct topology *topology, uint32_t from,
			 struct slice payload);

/* TOLD_LINK_REPORT has come from node `from`. */
void topology_take_report(struct node *node, uint32_t from,
			  struct slice payload);

/* The report of any member, also this one; NULL: it has nothing to report. */
const struct link_report *topology_copy_report(const struct topology *topology,
					       uint32_t node,
					       struct arena *arena);

/* The verdict on the link to `node`, and its detour or 0. */
enum link_state topology_link_state(const struct topology *topology,
				    uint32_t node, uint32_t *via_r);

enum topology_reach {
	TOPOLOGY_REACHES_ALL,  /* it can write to every group */
	TOPOLOGY_REACHES_SOME, /* no node that could take its clients does
				  better */
	TOPOLOGY_CUT_OFF,      /* some such node does */
	TOPOLOGY_REACHES_NONE, /* not even the directory */
};

/* It changes only after a few seconds, so an election does not count. */
enum topology_reach topology_get_reach(const struct topology *topology);

/*
 * Describes in `out` this node's links that fail although their members run, or
 * a member that keeps refusing it as unknown. Appends nothing if there is none.
 */
void topology_describe_missing(const struct topology *topology,
			       struct buf *out);

#endif
