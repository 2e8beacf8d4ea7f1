/*
 * Who is asked for a group of which this node has no copy.
 */
#ifndef SERVER_CHANNEL_ROUTE_H
#define SERVER_CHANNEL_ROUTE_H

#include <stdbool.h>
#include <stdint.h>

struct node;

/*
 * Nodes with a replica of the group, by the directory's row, in the order in
 * which they are to be asked; this one is left out. At most `max`; returns how
 * many. Any thread; reads the directory.
 */
unsigned channel_route(const struct node *node, uint32_t group, uint32_t *nodes,
		       unsigned max);

/*
 * Takes the next node of a route, of which `*tried` are used: the first that is
 * not avoided (disk_health.h), or else the first. Reorders the rest.
 */
uint32_t channel_route_next(const struct node *node, uint32_t *nodes,
			    unsigned count, unsigned *tried);

/* Is `peer` avoided, while another replica of the group is not? */
bool channel_route_has_better(const struct node *node, uint32_t group,
			      uint32_t peer);

/* Is the group's first choice healthy, and clearly nearer than `peer`? */
bool channel_route_has_nearer(const struct node *node, uint32_t group,
			      uint32_t peer);

#endif
