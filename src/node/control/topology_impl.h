/*
 * The state of topology.h, for the files that share it:
 *
 *   topology.c        rounds, the wiring and the routes
 *   topology_links.c  verdicts on links, and the reports on them
 *   topology_reach.c  the groups that this node can serve
 */
#ifndef NODE_TOPOLOGY_IMPL_H
#define NODE_TOPOLOGY_IMPL_H

#include "base/fault.h"
#include "cluster/plan/links/link_report.h"
#include "node/control/topology.h"
#include "node/flow/job.h"

#define ROUND_MS 1000
#define LINKS_BELIEVED_MS 5000 /* age at which a list of links is dropped */

/* How long a node waits for a link, a leader or a current directory. */
#define PATIENCE_MS 10000

/* What is known about another member. */
struct neighbour {
	struct wiring_peer wiring;
	bool linked;         /* both links carry data */
	bool joining;        /* a new member that has had no link yet */
	uint64_t linked_ms;  /* when it last was, or became a member */
	uint64_t missing_ms; /* since when only others reach it; 0: not so */
	uint64_t refused_ms; /* since when it refuses this node; 0: not so */
	struct wiring_links links; /* its own, as last received */
	uint64_t links_ms;
	char error[PEERS_TEXT_MAX + 1]; /* of the link that is down */
	bool narrow;                    /* only small packets reach it */

	struct link_facts facts;
	struct link_judge judge;   /* only if the roles give a link */
	uint32_t via;              /* of its route */
	struct link_report report; /* its own, as last received */
	uint64_t report_ms;
};

struct topology {
	struct job job;
	atomic_bool outdated; /* `cluster` is older than the directory */
	struct peers_status status;

	struct arena arena;
	struct plan_cluster cluster;
	struct neighbour *neighbours;
	unsigned count;

	uint64_t started_ms;
	uint64_t led_ms; /* when the directory's leader last had a link */
	struct wiring_links sent;
	uint64_t sent_ms;
	struct link_report report; /* this node's */
	uint64_t reported_ms;
	uint64_t unserved_ms; /* since when a group is out of reach; 0: none is
			       */
	uint64_t
		outdone_ms; /* since when another node reaches more, likewise */
	uint64_t sweep_at_ms; /* see drop_mail */
	uint64_t sweep_gap_ms;
	uint64_t transferred_ms; /* see should_yield */
};

static inline bool is_long_ago(const struct topology *topology,
			       uint64_t then_ms)
{
	return job_now_ms(&topology->job) - then_ms >=
	       (uint64_t)TUNED(link_patience_ms, PATIENCE_MS);
}

static inline struct neighbour *neighbour_find(const struct topology *topology,
					       uint32_t node)
{
	for (unsigned i = 0; i < topology->count; i++)
		if (topology->neighbours[i].wiring.node == node)
			return &topology->neighbours[i];
	return NULL;
}

static inline bool is_direct(const struct neighbour *neighbour)
{
	return neighbour->wiring.outbound || neighbour->wiring.inbound;
}

static inline bool is_missed(const struct topology *topology,
			     const struct neighbour *neighbour)
{
	return neighbour->missing_ms != 0 &&
	       is_long_ago(topology, neighbour->missing_ms);
}

/* ---- topology_links.c ---- */

/* Updates the verdict from the neighbour's facts, and logs a change. */
void topology_judge(struct topology *topology, struct neighbour *neighbour);

/* Its report; NULL if it has sent none lately. */
const struct link_report *topology_report_of(const struct topology *topology,
					     const struct neighbour *neighbour);

/* Renews this node's report, and sends it if it has changed or is due. */
void topology_send_report(struct topology *topology, uint32_t unserved);

/* ---- topology_reach.c ---- */

/* After the routes are set. Returns link_report.unserved. */
uint32_t topology_note_reach(struct topology *topology);

#endif
