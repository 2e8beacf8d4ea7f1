/*
 * The links that one node has by the roles of the members (roles.h), and the
 * list of working links that nodes send each other. Pure.
 */
#ifndef CLUSTER_WIRING_H
#define CLUSTER_WIRING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "cluster/plan/plan.h"

#define WIRING_LINKS_MAX 128 /* of one node: one to each member */

/* Another member, as seen from this node. */
struct wiring_peer {
	uint32_t node;
	/*
	 * Its roles, and those that it has lost but still performs: master
	 * while it votes, backend while it has a replica.
	 */
	uint8_t roles;
	bool outbound; /* this node connects to it */
	bool inbound;  /* it connects to this node */
};

/*
 * Fills `peers_r` with the members but `self` and the removed ones, at most
 * WIRING_LINKS_MAX, and returns their number. Every link goes both ways if the
 * roles are not enforced or `self` is no member.
 */
unsigned wiring_of(const struct plan_cluster *cluster, uint32_t self,
		   struct wiring_peer *peers_r);

/* The nodes to which a node has both a log link and a bulk link. */
struct wiring_links {
	uint32_t nodes[WIRING_LINKS_MAX];
	uint64_t count;
};

bool wiring_links_has(const struct wiring_links *links, uint32_t node);

/* Appends to `out`. */
void wiring_links_encode(const struct wiring_links *links, struct buf *out);

/* ERR_SYNTAX, ERR_LIMIT, ERR_VERSION. */
must_use enum err wiring_links_decode(struct slice in,
				      struct wiring_links *links_r);

#endif
