/*
 * The links of this node (topology.h). One round runs each second, and after a
 * change of the members, the groups or the links:
 *
 *   the state of the links -> the wiring, if the directory has changed ->
 *   routes for the mesh -> the list of links for the neighbours
 *
 * The local directory may be outdated, and only a link can update it. So a node
 * dials against the wiring, without warnings, whenever it has waited in vain.
 */
#include "node/control/topology.h"

#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/roles.h"
#include "cluster/plan/wiring.h"
#include "node/control/reports.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/core/roster.h"
#include "node/jobs/upkeep.h"

#define ROUND_MS 1000
#define LINKS_BELIEVED_MS 5000 /* age at which a list of links is dropped */

/* How long a node waits for a link, a leader or a current directory. */
#define PATIENCE_MS 10000

_Static_assert(WIRING_LINKS_MAX == PEERS_MAX, "each peer has a route");

/* What is known about another member. */
struct neighbour {
	struct wiring_peer wiring;
	bool linked;         /* by both links */
	bool joining;        /* a new member that has had no link yet */
	uint64_t linked_ms;  /* when it last was, or became a member */
	uint64_t missing_ms; /* since when only others reach it; 0: not so */
	uint64_t refused_ms; /* since when it refuses this node; 0: not so */
	struct wiring_links links; /* its own, as last received */
	uint64_t links_ms;
	char error[PEERS_TEXT_MAX + 1]; /* of the link that is down */
};

struct topology {
	struct node *node;
	struct timer timer;
	atomic_bool woken;
	atomic_bool outdated; /* `cluster` is older than the directory */
	struct task wake;
	bool polling; /* `status` is with the mesh */
	bool again;   /* woken meanwhile */
	bool stopped;
	struct peers_status status;

	struct arena arena;
	struct plan_cluster cluster;
	struct neighbour *neighbours;
	unsigned count;

	uint64_t started_ms;
	uint64_t led_ms; /* when the directory's leader last had a link */
	struct wiring_links sent;
	uint64_t sent_ms;
	uint64_t sweep_at_ms; /* see drop_mail */
	uint64_t sweep_gap_ms;

	struct task transfer;
	bool transferring;
	uint64_t transferred_ms;
};

static uint64_t now_ms(const struct topology *topology)
{
	return clock_mono_ms(io_loop_clock(topology->node->main));
}

static bool is_long_ago(const struct topology *topology, uint64_t then_ms)
{
	return now_ms(topology) - then_ms >=
	       (uint64_t)TUNED(link_patience_ms, PATIENCE_MS);
}

static bool directory_is_current(const struct topology *topology)
{
	return replica_is_fresh(node_directory(topology->node), UINT32_MAX);
}

static struct neighbour *neighbour_find(const struct topology *topology,
					uint32_t node)
{
	for (unsigned i = 0; i < topology->count; i++)
		if (topology->neighbours[i].wiring.node == node)
			return &topology->neighbours[i];
	return NULL;
}

static bool is_direct(const struct neighbour *neighbour)
{
	return neighbour->wiring.outbound || neighbour->wiring.inbound;
}

/* Is there a path from this node over `via` to `node`? */
static bool leads_to(const struct topology *topology,
		     const struct neighbour *via, uint32_t node)
{
	return via->linked &&
	       now_ms(topology) - via->links_ms < LINKS_BELIEVED_MS &&
	       wiring_links_has(&via->links, node);
}

/* ---- the wiring ---- */

static void rewire(struct topology *topology)
{
	struct wiring_peer peers[WIRING_LINKS_MAX];
	unsigned count = wiring_of(&topology->cluster,
				   topology->node->identity.node, peers);
	struct neighbour *all = mem_zalloc(count + 1, sizeof(*all));

	for (unsigned i = 0; i < count; i++) {
		const struct neighbour *known =
			neighbour_find(topology, peers[i].node);

		if (known)
			all[i] = *known;
		else
			all[i].joining = directory_is_current(topology);
		if (!known || !is_direct(known))
			all[i].linked_ms = now_ms(topology);
		all[i].wiring = peers[i];
	}
	mem_free(topology->neighbours);
	topology->neighbours = all;
	topology->count = count;
}

/* A directory that cannot be read leaves the wiring as it is. */
static void load_directory(struct topology *topology)
{
	struct store_env *env = replica_env(node_directory(topology->node));
	struct arena arena = { 0 };
	struct plan_cluster cluster;
	struct store_txn *txn;
	enum err err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;

	if (!err) {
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

static void note_links(struct topology *topology, struct neighbour *neighbour)
{
	unsigned up = 0;

	for (unsigned i = 0; i < topology->status.count; i++) {
		const struct peers_link_status *link =
			&topology->status.links[i];

		if (link->node == neighbour->wiring.node && link->up)
			up++;
		else if (link->node == neighbour->wiring.node)
			memcpy(neighbour->error, link->error,
			       sizeof(neighbour->error));
	}
	neighbour->linked = up == 2;
	if (neighbour->linked || is_long_ago(topology, neighbour->linked_ms))
		neighbour->joining = false;
	if (neighbour->linked)
		neighbour->linked_ms = now_ms(topology);
	if (up > 0 || !roster_is_unknown_to(topology->node->roster,
					    neighbour->wiring.node))
		neighbour->refused_ms = 0;
	else if (neighbour->refused_ms == 0)
		neighbour->refused_ms = now_ms(topology);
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
		neighbour->missing_ms = now_ms(topology);
}

static bool is_missed(const struct topology *topology,
		      const struct neighbour *neighbour)
{
	return neighbour->missing_ms != 0 &&
	       is_long_ago(topology, neighbour->missing_ms);
}

static void note_leader(struct topology *topology)
{
	const struct node *node = topology->node;
	uint32_t leader = (uint32_t)(reports_leader(node->reports, 0) >> 32);
	const struct neighbour *neighbour = neighbour_find(topology, leader);

	if (leader == node->identity.node || (neighbour && neighbour->linked))
		topology->led_ms = now_ms(topology);
}

/* ---- routes ---- */

/*
 * Frontends carry the mail that moves between backends, so that none passes
 * through a master while a frontend runs. The rest is small and goes through
 * masters. Pairs are spread over the nodes of equal rank.
 */
static uint32_t choose_via(const struct topology *topology,
			   const struct wiring_peer *target)
{
	uint8_t preferred = (target->roles & DIRECTORY_ROLE_BACKEND) != 0
				    ? DIRECTORY_ROLE_FRONTEND
				    : DIRECTORY_ROLE_MASTER;
	unsigned first = topology->node->identity.node + target->node;
	uint32_t fallback = 0;

	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *via =
			&topology->neighbours[(first + i) % topology->count];

		if (!leads_to(topology, via, target->node))
			continue;
		if (via->wiring.roles & preferred)
			return via->wiring.node;
		if (!fallback)
			fallback = via->wiring.node;
	}
	return fallback;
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
		.via = is_direct(neighbour) ? 0 : choose_via(topology, wiring),
	};
}

static void set_routes(const struct topology *topology)
{
	const struct plan_cluster *cluster = &topology->cluster;
	bool member = plan_member_find(cluster, topology->node->identity.node);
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
	peers_set_routes(topology->node->peers, &routes);
}

static void send_links(struct topology *topology)
{
	struct wiring_links links = { .count = 0 };
	struct buf payload = { 0 };

	if (!node_has(topology->node, FEATURE_ROLES))
		return;
	for (unsigned i = 0; i < topology->count; i++)
		if (topology->neighbours[i].linked)
			links.nodes[links.count++] =
				topology->neighbours[i].wiring.node;
	if (now_ms(topology) - topology->sent_ms < ROUND_MS &&
	    memcmp(&links, &topology->sent, sizeof(links)) == 0)
		return;
	topology->sent = links;
	topology->sent_ms = now_ms(topology);
	wiring_links_encode(&links, &payload);
	for (size_t i = 0; i < links.count; i++)
		node_peers_tell(topology->node, links.nodes[i], TOLD_LINKS,
				buf_slice(&payload));
	buf_fini(&payload);
}

/* ---- a member that does not know the leader ---- */

static void transfer_done(struct task *task)
{
	container_of(task, struct topology, transfer)->transferring = false;
}

/* On the log loop. */
static void transfer_run(struct task *task)
{
	const struct node *node =
		container_of(task, struct topology, transfer)->node;

	if (replica_hand_over(node_directory(node)))
		LOG_INFO("a member connects only to older masters: "
			 "transferring leadership of the directory to one");
	task_post(io_loop_executor(node->main), task, transfer_done);
}

static bool older_master_reaches(const struct topology *topology, uint32_t node)
{
	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *via = &topology->neighbours[i];

		if (via->wiring.node < topology->node->identity.node &&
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
static void yield_if_unknown(struct topology *topology)
{
	const struct node *node = topology->node;
	bool unknown = false;

	if (topology->transferring ||
	    reports_leader(node->reports, 0) >> 32 != node->identity.node ||
	    !is_long_ago(topology, topology->transferred_ms))
		return;
	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *neighbour = &topology->neighbours[i];

		unknown |=
			!neighbour->wiring.outbound &&
			is_missed(topology, neighbour) &&
			older_master_reaches(topology, neighbour->wiring.node);
	}
	if (!unknown)
		return;
	topology->transferring = true;
	topology->transferred_ms = now_ms(topology);
	task_post(io_loop_executor(node->log), &topology->transfer,
		  transfer_run);
}

/* ---- a node that is no longer a backend ---- */

/*
 * Its last replica has left, so the bodies need not wait for the daily sweep.
 * A write in progress can hold one back: sweep again, less and less often.
 */
static void drop_mail(struct topology *topology)
{
	struct node *node = topology->node;
	const struct plan_member *own =
		plan_member_find(&topology->cluster, node->identity.node);
	struct body_stats stats;

	if (!own || (own->roles & DIRECTORY_ROLE_BACKEND) != 0 ||
	    atomic_load(&node->group_count) > 1) {
		topology->sweep_at_ms = 0;
		topology->sweep_gap_ms = 0;
		return;
	}
	if (now_ms(topology) < topology->sweep_at_ms ||
	    !topology->cluster.roles_enforced ||
	    !directory_is_current(topology))
		return;
	topology->sweep_gap_ms = 2 * topology->sweep_gap_ms + PATIENCE_MS;
	topology->sweep_at_ms = now_ms(topology) + topology->sweep_gap_ms;
	body_store_get_stats(node->bodies, &stats);
	if (stats.bodies + stats.fresh_bodies > 0)
		upkeep_sweep_soon(node->upkeep);
}

/* ---- rounds ---- */

static void polled(struct peers_status *status)
{
	struct topology *topology = status->owner;

	topology->polling = false;
	if (topology->stopped)
		return;
	if (atomic_exchange(&topology->outdated, false))
		load_directory(topology);
	for (unsigned i = 0; i < topology->count; i++)
		note_links(topology, &topology->neighbours[i]);
	for (unsigned i = 0; i < topology->count; i++)
		note_missing(topology, &topology->neighbours[i]);
	note_leader(topology);
	set_routes(topology);
	send_links(topology);
	yield_if_unknown(topology);
	drop_mail(topology);
	timer_set(io_loop_timers(topology->node->main), &topology->timer,
		  topology->again ? 0 : ROUND_MS);
}

static void round_begin(struct timer *timer)
{
	struct topology *topology = container_of(timer, struct topology, timer);

	topology->polling = true;
	topology->again = false;
	peers_get_status(topology->node->peers, &topology->status, polled);
}

static void round_soon(struct topology *topology)
{
	topology->again = true;
	if (!topology->polling && !topology->stopped)
		timer_set(io_loop_timers(topology->node->main),
			  &topology->timer, 0);
}

static void woken(struct task *task)
{
	struct topology *topology = container_of(task, struct topology, wake);

	atomic_store(&topology->woken, false);
	round_soon(topology);
}

static void on_links(void *arg, const struct node_event *event unused_arg)
{
	struct topology *topology = arg;

	if (!atomic_exchange(&topology->woken, true))
		task_post(io_loop_executor(topology->node->main),
			  &topology->wake, woken);
}

static void on_directory(void *arg, const struct node_event *event)
{
	struct topology *topology = arg;

	atomic_store(&topology->outdated, true);
	on_links(topology, event);
}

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
	    now_ms(topology) - neighbour->links_ms >= LINKS_BELIEVED_MS)
		round_soon(topology);
	neighbour->links = links;
	neighbour->links_ms = now_ms(topology);
}

static bool describe_refusal(const struct topology *topology, struct buf *out)
{
	const struct roster *roster = topology->node->roster;

	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *neighbour = &topology->neighbours[i];
		uint32_t peer = neighbour->wiring.node;

		if (neighbour->refused_ms == 0 ||
		    !is_long_ago(topology, neighbour->refused_ms))
			continue;
		roster_describe_refusal(
			roster,
			plan_member_find(&topology->cluster, peer)->name, out);
		return true;
	}
	return false;
}

void topology_describe_missing(const struct topology *topology, struct buf *out)
{
	const struct neighbour *first = NULL;
	const struct plan_member *member;
	unsigned count = 0;

	if (describe_refusal(topology, out))
		return;
	for (unsigned i = 0; i < topology->count; i++)
		if (is_missed(topology, &topology->neighbours[i]) &&
		    count++ == 0)
			first = &topology->neighbours[i];
	if (!first)
		return;
	member = plan_member_find(&topology->cluster, first->wiring.node);
	buf_printf(out, "no link to %.*s", SLICE_FMT(member->name));
	if (count > 1)
		buf_printf(out, " and %u more", count - 1);
	buf_add_str(out, ", which other nodes reach");
	if (first->wiring.outbound)
		buf_printf(out, " (%.*s: %s)", SLICE_FMT(member->address),
			   first->error[0] ? first->error : "no answer");
	else
		buf_printf(out, " (%.*s does not connect to this node at %s)",
			   SLICE_FMT(member->name),
			   topology->node->settings->cluster_address);
}

/* ---- life ---- */

struct topology *topology_new(struct node *node)
{
	struct topology *topology = mem_zalloc(1, sizeof(*topology));

	topology->node = node;
	topology->started_ms = now_ms(topology);
	topology->led_ms = topology->started_ms;
	topology->status.home = io_loop_executor(node->main);
	topology->status.owner = topology;
	timer_init(&topology->timer, round_begin);
	node_subscribe(&node->events, NODE_EVENT_LINKS_CHANGED, on_links,
		       topology);
	node_subscribe(&node->events, NODE_EVENT_GROUPS_CHANGED, on_directory,
		       topology);
	node_subscribe(&node->events, NODE_EVENT_OWN_ROW, on_directory,
		       topology);
	load_directory(topology);
	set_routes(topology);
	round_soon(topology);
	return topology;
}

void topology_stop(struct topology *topology)
{
	topology->stopped = true;
	timer_stop(io_loop_timers(topology->node->main), &topology->timer);
}

bool topology_is_busy(const struct topology *topology)
{
	return topology->polling || topology->transferring;
}

void topology_free(struct topology **topologyp)
{
	struct topology *topology = *topologyp;

	*topologyp = NULL;
	arena_fini(&topology->arena);
	mem_free(topology->neighbours);
	mem_free(topology);
}
