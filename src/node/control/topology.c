/*
 * The links of this node (topology.h). One round runs each second, and after a
 * change of the members, the groups or the links:
 *
 *   the state of the links -> the wiring, if the directory has changed ->
 *   verdicts on the links -> routes for the mesh -> the groups within reach ->
 *   the list of links for the neighbours, and a report for all members
 *
 * The local directory may be outdated, and only a link can update it. So a node
 * dials against the wiring, without warnings, whenever it has waited in vain.
 */
#include "node/control/topology_impl.h"

#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/wiring.h"
#include "node/control/reports.h"
#include "node/core/node_courier.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/core/roster.h"
#include "node/jobs/upkeep/upkeep.h"

_Static_assert(WIRING_LINKS_MAX == PEERS_MAX, "each peer has a route");

static bool directory_is_current(const struct topology *topology)
{
	return replica_is_fresh(node_directory(topology->job.node), UINT32_MAX);
}

/* Is there a path from this node over `via` to `node`? */
static bool leads_to(const struct topology *topology,
		     const struct neighbour *via, uint32_t node)
{
	return via->linked &&
	       job_now_ms(&topology->job) - via->links_ms < LINKS_BELIEVED_MS &&
	       wiring_links_has(&via->links, node);
}

/* ---- the wiring ---- */

static void rewire(struct topology *topology)
{
	struct wiring_peer peers[WIRING_LINKS_MAX];
	unsigned count = wiring_of(&topology->cluster,
				   topology->job.node->identity.node, peers);
	struct neighbour *all = mem_zalloc(count + 1, sizeof(*all));

	for (unsigned i = 0; i < count; i++) {
		const struct neighbour *known =
			neighbour_find(topology, peers[i].node);

		if (known)
			all[i] = *known;
		else
			all[i].joining = directory_is_current(topology);
		if (!known || !is_direct(known)) {
			all[i].linked_ms = job_now_ms(&topology->job);
			all[i].judge = (struct link_judge){
				.changed_ms = job_now_ms(&topology->job),
			};
		}
		all[i].wiring = peers[i];
	}
	mem_free(topology->neighbours);
	topology->neighbours = all;
	topology->count = count;
}

/* A directory that cannot be read leaves the wiring as it is. */
static void load_directory(struct topology *topology)
{
	struct arena arena = { 0 };
	struct plan_cluster cluster;
	struct store_txn *txn;
	enum err err = ERR_UNAVAILABLE;

	if (node_read_begin(topology->job.node, 0, &txn)) {
		err = plan_load(&cluster, txn, &arena);
		store_end(&txn);
	}
	if (err) {
		atomic_store(&topology->outdated, true);
		arena_fini(&arena);
		return;
	}
	arena_fini(&topology->arena);
	topology->arena = arena;
	topology->cluster = cluster;
	rewire(topology);
}

/* ---- the state of the links ---- */

/* Returns how many of its two links are up. */
static unsigned gather_facts(const struct topology *topology,
			     struct neighbour *neighbour)
{
	struct link_facts facts = { .up = false };
	unsigned up = 0;
	unsigned carrying = 0;

	neighbour->narrow = false;
	for (unsigned i = 0; i < topology->status.count; i++) {
		const struct peers_link_status *link =
			&topology->status.links[i];

		if (link->node != neighbour->wiring.node)
			continue;
		up += link->up;
		carrying += link->carries;
		facts.mishaps += link->redials + link->losses;
		if (link->start > facts.start)
			facts.start = link->start;
		if (!link->up && (link->narrow || !neighbour->narrow))
			memcpy(neighbour->error, link->error,
			       sizeof(neighbour->error));
		neighbour->narrow |= link->narrow;
	}
	facts.up = up == 2;
	facts.carries = carrying == 2;
	neighbour->facts = facts;
	return up;
}

static void note_links(struct topology *topology, struct neighbour *neighbour)
{
	unsigned up = gather_facts(topology, neighbour);

	neighbour->linked = neighbour->facts.carries;
	if (neighbour->linked || is_long_ago(topology, neighbour->linked_ms))
		neighbour->joining = false;
	if (neighbour->linked)
		neighbour->linked_ms = job_now_ms(&topology->job);
	if (up > 0 || !roster_is_unknown_to(topology->job.node->roster,
					    neighbour->wiring.node))
		neighbour->refused_ms = 0;
	else if (neighbour->refused_ms == 0)
		neighbour->refused_ms = job_now_ms(&topology->job);
}

static void note_missing(struct topology *topology, struct neighbour *neighbour)
{
	bool missing = false;

	for (unsigned i = 0; i < topology->count; i++)
		missing |= leads_to(topology, &topology->neighbours[i],
				    neighbour->wiring.node);
	if (!missing || neighbour->linked || !is_direct(neighbour))
		neighbour->missing_ms = 0;
	else if (neighbour->missing_ms == 0)
		neighbour->missing_ms = job_now_ms(&topology->job);
}

static void note_leader(struct topology *topology)
{
	const struct node *node = topology->job.node;
	uint32_t leader = (uint32_t)(reports_leader(node->reports, 0) >> 32);
	const struct neighbour *neighbour = neighbour_find(topology, leader);

	if (leader == node->identity.node || (neighbour && neighbour->linked))
		topology->led_ms = job_now_ms(&topology->job);
}

/* ---- routes ---- */

static bool has_faulty_leg(const struct topology *topology,
			   const struct neighbour *via, uint32_t node)
{
	const struct link_entry *far =
		link_report_find(topology_report_of(topology, via), node);

	return link_is_faulty(via->judge.state) ||
	       (far && link_is_faulty(far->state));
}

enum via_rank {
	VIA_NONE,
	VIA_UNRELIABLE,
	VIA_WITNESS, /* it may be small and far away */
	VIA_ANY,
	VIA_PREFERRED,
};

/*
 * Frontends carry the mail that moves between backends, so that none passes
 * through a master while a frontend runs. The rest is small and goes through
 * masters.
 */
static enum via_rank rank_of(const struct topology *topology,
			     const struct neighbour *via,
			     const struct wiring_peer *target)
{
	uint8_t preferred = (target->roles & DIRECTORY_ROLE_BACKEND) != 0
				    ? DIRECTORY_ROLE_FRONTEND
				    : DIRECTORY_ROLE_MASTER;

	if (!leads_to(topology, via, target->node))
		return VIA_NONE;
	if (has_faulty_leg(topology, via, target->node))
		return VIA_UNRELIABLE;
	if (via->wiring.roles & DIRECTORY_ROLE_WITNESS)
		return VIA_WITNESS;
	return via->wiring.roles & preferred ? VIA_PREFERRED : VIA_ANY;
}

static bool wants_via(const struct neighbour *target)
{
	return !is_direct(target) ||
	       (target->judge.state != LINK_WORKS && !MUTANT("no_detours"));
}

/* Pairs are spread over the nodes of equal rank, and then keep their choice. */
static uint32_t choose_via(const struct topology *topology,
			   const struct neighbour *target)
{
	unsigned first =
		topology->job.node->identity.node + target->wiring.node;
	/* An unreliable link of its own is no worse than two. */
	enum via_rank best = target->judge.state == LINK_RECOVERING
				     ? VIA_UNRELIABLE
				     : VIA_NONE;
	uint32_t chosen = 0;

	if (!wants_via(target))
		return 0;
	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *via =
			&topology->neighbours[(first + i) % topology->count];
		enum via_rank rank = rank_of(topology, via, &target->wiring);

		if (rank > best || (rank == best && chosen &&
				    via->wiring.node == target->via)) {
			best = rank;
			chosen = via->wiring.node;
		}
	}
	return chosen;
}

/* Returns whether some link has got a detour. */
static bool choose_vias(struct topology *topology)
{
	bool is_new = false;

	for (unsigned i = 0; i < topology->count; i++) {
		struct neighbour *neighbour = &topology->neighbours[i];
		uint32_t via = choose_via(topology, neighbour);

		is_new |= via && !neighbour->via && is_direct(neighbour);
		neighbour->via = via;
	}
	return is_new;
}

static struct peers_route route_of(const struct topology *topology,
				   const struct neighbour *neighbour,
				   bool doubts)
{
	const struct wiring_peer *wiring = &neighbour->wiring;
	bool overdue =
		wiring->inbound && is_long_ago(topology, neighbour->linked_ms);

	return (struct peers_route){
		.node = wiring->node,
		.dials = wiring->outbound || overdue ||
			 is_long_ago(topology, topology->led_ms),
		.quiet = !wiring->outbound || doubts || neighbour->joining,
		.runs = !wiring->inbound && neighbour->missing_ms != 0,
		.indirect = !is_direct(neighbour),
		.suspect = link_is_faulty(neighbour->judge.state),
		.via = neighbour->via,
	};
}

static void set_routes(const struct topology *topology)
{
	const struct plan_cluster *cluster = &topology->cluster;
	bool member =
		plan_member_find(cluster, topology->job.node->identity.node);
	bool open = member && !cluster->roles_enforced;
	bool current = directory_is_current(topology);
	/* Just after a start the roles may be old ones, or not known yet. */
	bool doubts = !open && !current &&
		      !is_long_ago(topology, topology->started_ms);
	struct peers_routes routes = {
		.count = topology->count,
		.others = { .dials = open || !member || !current,
			    .quiet = doubts || current },
	};

	for (unsigned i = 0; i < topology->count; i++)
		routes.at[i] =
			route_of(topology, &topology->neighbours[i], doubts);
	peers_set_routes(topology->job.node->peers, &routes);
}

static void send_links(struct topology *topology)
{
	struct wiring_links links = { .count = 0 };
	struct buf payload = { 0 };
	bool is_same;

	for (unsigned i = 0; i < topology->count; i++)
		if (topology->neighbours[i].linked)
			links.nodes[links.count++] =
				topology->neighbours[i].wiring.node;
	is_same = memcmp(&links, &topology->sent, sizeof(links)) == 0;
	if (is_same &&
	    job_now_ms(&topology->job) - topology->sent_ms < ROUND_MS / 2)
		return;
	topology->sent = links;
	topology->sent_ms = job_now_ms(&topology->job);
	wiring_links_encode(&links, &payload);
	for (size_t i = 0; i < links.count; i++)
		(is_same ? node_peers_tell_later
			 : node_peers_tell)(topology->job.node, links.nodes[i],
					    TOLD_LINKS, buf_slice(&payload));
	buf_fini(&payload);
}

/* ---- a member that does not know the leader ---- */

/* On the log loop. */
static enum err hand_over(struct flow *flow)
{
	if (replica_hand_over(node_directory(flow->node)))
		LOG_INFO("a member connects only to older masters: "
			 "transferring leadership of the directory to one");
	return ERR_NONE;
}

static bool older_master_reaches(const struct topology *topology, uint32_t node)
{
	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *via = &topology->neighbours[i];

		if (via->wiring.node < topology->job.node->identity.node &&
		    (via->wiring.roles & DIRECTORY_ROLE_MASTER) != 0 &&
		    leads_to(topology, via, node))
			return true;
	}
	return false;
}

/*
 * A member that was away while this master joined does not dial it, and a
 * firewall may keep this master from dialling back. Only another leader can
 * then send the member this master's row.
 */
static bool should_yield(const struct topology *topology)
{
	const struct node *node = topology->job.node;
	bool unknown = false;

	if (reports_leader(node->reports, 0) >> 32 != node->identity.node ||
	    !is_long_ago(topology, topology->transferred_ms))
		return false;
	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *neighbour = &topology->neighbours[i];

		unknown |=
			!neighbour->wiring.outbound &&
			is_missed(topology, neighbour) &&
			older_master_reaches(topology, neighbour->wiring.node);
	}
	return unknown;
}

/* ---- a node that is no longer a backend ---- */

/*
 * Its last replica has left, so the bodies need not wait for the daily sweep.
 * A write in progress can hold one back: sweep again, less and less often.
 */
static void drop_mail(struct topology *topology)
{
	struct node *node = topology->job.node;
	const struct plan_member *own =
		plan_member_find(&topology->cluster, node->identity.node);
	struct body_stats stats;

	if (!own || (own->roles & DIRECTORY_ROLE_BACKEND) != 0 ||
	    atomic_load(&node->group_count) > 1) {
		topology->sweep_at_ms = 0;
		topology->sweep_gap_ms = 0;
		return;
	}
	if (job_now_ms(&topology->job) < topology->sweep_at_ms ||
	    !topology->cluster.roles_enforced ||
	    !directory_is_current(topology))
		return;
	topology->sweep_gap_ms = 2 * topology->sweep_gap_ms + PATIENCE_MS;
	topology->sweep_at_ms =
		job_now_ms(&topology->job) + topology->sweep_gap_ms;
	body_store_get_stats(node->bodies, &stats);
	if (stats.bodies + stats.fresh_bodies > 0)
		upkeep_sweep_soon(node->upkeep);
}

/* ---- rounds ---- */

enum {
	POLL,
	ROUTE
};

static void polled(struct peers_status *status)
{
	flow_resume(status->owner, ERR_NONE);
}

static struct flow_next poll_links(struct flow *flow)
{
	struct topology *topology = flow->owner;

	topology->status.home = flow->home;
	topology->status.owner = flow;
	peers_get_status(flow->node->peers, &topology->status, polled);
	return flow_wait(ROUTE);
}

static struct flow_next route(struct flow *flow)
{
	struct topology *topology = flow->owner;
	bool has_new_detour;

	if (atomic_exchange(&topology->outdated, false))
		load_directory(topology);
	for (unsigned i = 0; i < topology->count; i++)
		note_links(topology, &topology->neighbours[i]);
	for (unsigned i = 0; i < topology->count; i++) {
		note_missing(topology, &topology->neighbours[i]);
		topology_judge(topology, &topology->neighbours[i]);
	}
	note_leader(topology);
	has_new_detour = choose_vias(topology);
	set_routes(topology);
	if (has_new_detour) { /* as when a link comes up */
		PROBE("a link gets a detour");
		node_run_repair(topology->job.node);
		reports_hurry(topology->job.node->reports);
	}
	send_links(topology);
	topology_send_report(topology, topology_note_reach(topology));
	drop_mail(topology);
	if (!should_yield(topology))
		return flow_end(flow, ERR_NONE);
	topology->transferred_ms = job_now_ms(&topology->job);
	return flow_on(flow, io_loop_executor(flow->node->log), hand_over,
		       FLOW_DONE);
}

static const struct flow_step steps[] = {
	[POLL] = { "read their state", poll_links, THEN(ROUTE) },
	[ROUTE] = { "set the routes", route, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the links", steps);

void topology_take_links(struct topology *topology, uint32_t from,
			 struct slice payload)
{
	struct neighbour *neighbour = neighbour_find(topology, from);
	struct wiring_links links;

	if (wiring_links_decode(payload, &links)) {
		LOG_WARN("node %u: its list of links is malformed", from);
		return;
	}
	if (!neighbour)
		return;
	if (memcmp(&links, &neighbour->links, sizeof(links)) != 0 ||
	    job_now_ms(&topology->job) - neighbour->links_ms >=
		    LINKS_BELIEVED_MS)
		job_run_within(&topology->job, 0);
	neighbour->links = links;
	neighbour->links_ms = job_now_ms(&topology->job);
}

/* ---- the job ---- */

static void on_directory(void *arg, const struct node_event *event unused_arg)
{
	struct topology *topology = arg;

	atomic_store(&topology->outdated, true);
	job_wake(&topology->job);
}

static void init(struct job *job)
{
	struct topology *topology = job->state;
	struct node *node = job->node;

	node->topology = topology;
	topology->started_ms = job_now_ms(job);
	topology->led_ms = topology->started_ms;
	node_subscribe(&node->events, NODE_EVENT_GROUPS_CHANGED, on_directory,
		       topology);
	node_subscribe(&node->events, NODE_EVENT_OWN_ROW, on_directory,
		       topology);
	load_directory(topology);
	set_routes(topology);
	job_run_within(job, 0);
}

static void fini(struct job *job)
{
	struct topology *topology = job->state;

	arena_fini(&topology->arena);
	mem_free(topology->neighbours);
}

const struct job_type topology_job = {
	.name = "links",
	JOB_STATE(struct topology),
	.table = &table,
	.every_ms = ROUND_MS,
	.wakes = JOB_ON(LINKS_CHANGED),
	.is_basic = true,
	.init = init,
	.fini = fini,
};
