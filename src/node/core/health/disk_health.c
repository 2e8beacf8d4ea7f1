/*
 * Four times a second: measure -> judge against the peers -> route this node's
 * work -> report to the peers -> note which peers to avoid.
 */
#include "node/core/health/disk_health.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "cluster/directory/directory.h"
#include "io/read_guard.h"
#include "node/core/health/disk_probe.h"
#include "node/core/health/disk_score.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "raft/replica/replica_quiet.h"
#include "store/bodies/index_rebuild.h"

#define REPORT_MS 500
#define REPORT_BELIEVED_MS 3000

/* A peak is reported this long, because nodes do not probe at the same time. */
#define PEAK_MS 3000

/* How long a body read may take if other replicas can serve it, or cannot. */
#define READ_PATIENCE_MS 500
#define READ_PATIENCE_ALONE_MS 30000

struct peer_disk {
	uint32_t node;
	uint64_t at_ms;
	struct disk_report report;
	_Atomic uint32_t avoided; /* `node`, or 0 */
};

struct disk_health {
	struct node *node;
	struct timer timer;
	struct disk_probe *probe;
	struct disk_score score;
	uint32_t latency_ms;
	uint32_t stalled_steps; /* in a row */
	const char *failed;     /* folder with errors, until it has recovered */
	bool feigns;            /* the simulator routes as for a sick disk */

	struct disk_report own;
	uint64_t peak_at_ms;
	uint64_t reported_at_ms;

	struct task task; /* tells the replicas, on the log loop */
	atomic_bool posted;
	bool replicas_sick; /* what it tells them */
	bool diverting;     /* they may differ from their normal state */

	/* By group number: the only other healthy voter is a witness. */
	bool last_server[DIRECTORY_GROUPS_MAX + 1];

	struct peer_disk peers[PEERS_MAX];
	atomic_uint peer_count;
};

static uint64_t now_ms(const struct disk_health *health)
{
	return clock_mono_ms(io_loop_clock(health->node->main));
}

/* ---- the peers ---- */

static bool is_fresh(const struct disk_health *health,
		     const struct peer_disk *peer)
{
	return now_ms(health) - peer->at_ms < REPORT_BELIEVED_MS;
}

static struct peer_disk *peer_find(struct disk_health *health, uint32_t node)
{
	for (unsigned i = 0; i < health->peer_count; i++)
		if (health->peers[i].node == node)
			return &health->peers[i];
	return NULL;
}

/* A free entry, or else that of the node that has been silent the longest. */
static struct peer_disk *peer_add(struct disk_health *health)
{
	struct peer_disk *oldest = &health->peers[0];

	if (health->peer_count < PEERS_MAX)
		return &health->peers[health->peer_count++];
	for (unsigned i = 1; i < PEERS_MAX; i++)
		if (health->peers[i].at_ms < oldest->at_ms)
			oldest = &health->peers[i];
	return oldest;
}

void disk_health_take(struct node *node, uint32_t from, struct slice payload)
{
	struct disk_health *health = node->disk_health;
	struct disk_report report;
	struct peer_disk *peer;

	if (!disk_report_decode(payload, &report))
		return;
	peer = peer_find(health, from);
	if (!peer)
		peer = peer_add(health);
	peer->node = from;
	peer->at_ms = now_ms(health);
	peer->report = report;
}

bool disk_health_avoids(const struct node *node, uint32_t peer)
{
	const struct disk_health *health = atomic_load(&node->disk_health);

	for (unsigned i = 0; health && i < health->peer_count; i++)
		if (atomic_load(&health->peers[i].avoided) == peer)
			return true;
	return false;
}

static void update_avoided(struct disk_health *health)
{
	bool changed = false;

	for (unsigned i = 0; i < health->peer_count; i++) {
		struct peer_disk *peer = &health->peers[i];
		bool fit = is_fresh(health, peer) && !peer->report.sick &&
			   !peer->report.full;
		uint32_t avoided = fit ? 0 : peer->node;

		changed |= atomic_exchange(&peer->avoided, avoided) != avoided;
	}
	if (changed)
		node_announce(&health->node->events,
			      NODE_EVENT_AVOIDED_CHANGED);
}

/*
 * The other replicas of one group. A witness may have the only other copy of
 * new mail, but it serves no reads, so its latency is no reference.
 */
struct partners {
	const struct peer_disk *reporting[COMMAND_HOLDERS_MAX];
	unsigned count;
	unsigned voters;
	unsigned healthy_voters;
	unsigned healthy_servers; /* those that are not witnesses */
};

static struct partners partners_of(struct disk_health *health, uint32_t group)
{
	struct partners partners = { 0 };
	struct courier_targets targets;

	if (courier_find_targets(health->node->courier, group, &targets))
		return partners;
	for (unsigned i = 0; i < targets.count; i++) {
		const struct courier_target *at = &targets.at[i];
		const struct peer_disk *peer = peer_find(health, at->node);

		partners.voters += at->voter && !at->local;
		if (!peer || !is_fresh(health, peer))
			continue;
		if (!at->witness)
			partners.reporting[partners.count++] = peer;
		if (at->voter && !peer->report.sick &&
		    peers_may_reach(health->node->peers, at->node)) {
			partners.healthy_voters++;
			partners.healthy_servers += !at->witness;
		}
	}
	return partners;
}

/*
 * The latencies of the nodes that share mail groups with this one, and so have
 * a similar load. Without any, the directory's voters serve: it comes last.
 */
static size_t peer_latencies(struct disk_health *health,
			     uint32_t latencies_r[PEERS_MAX])
{
	bool counted[PEERS_MAX] = { false };
	size_t count = 0;

	for (unsigned i = health->node->group_count; i-- > (count ? 1 : 0);) {
		struct partners partners = partners_of(
			health, node_group(health->node, i)->number);

		for (unsigned j = 0; j < partners.count; j++) {
			const struct peer_disk *peer = partners.reporting[j];

			if (!counted[peer - health->peers])
				latencies_r[count++] = peer->report.latency_ms;
			counted[peer - health->peers] = true;
		}
	}
	return count;
}

/* ---- this node ---- */

/*
 * No group is written to, and no disk has given cause for doubt. A slow peer
 * must not be judged against an old measurement of this disk.
 */
static bool is_idle(const struct disk_health *health)
{
	for (unsigned i = 0; i < health->peer_count; i++)
		if (is_fresh(health, &health->peers[i]) &&
		    health->peers[i].report.latency_ms >= DISK_SLOW_MS / 2)
			return false;
	for (unsigned i = 0; i < health->node->group_count; i++) {
		const struct replica *replica =
			atomic_load(&node_group(health->node, i)->replica);

		if (replica && !replica_is_quiet(replica))
			return false;
	}
	return !health->score.sick && health->latency_ms < DISK_SLOW_MS / 2;
}

static void measure(struct disk_health *health)
{
	uint64_t reading = io_read_guard_wait_ms(health->node->read_guard);
	uint64_t probed = disk_probe_latency_ms(health->probe);
	uint64_t ms = reading > probed ? reading : probed;

	health->latency_ms = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
	health->stalled_steps =
		ms >= DISK_STALL_MS ? health->stalled_steps + 1 : 0;
	if (health->peer_count > 0)
		disk_probe_poll(health->probe, is_idle(health));
}

/* A disk that fails is judged like one that does not respond. */
static void judge(struct disk_health *health)
{
	const char *failing = disk_probe_failing(health->probe);
	uint32_t own_ms = failing ? DISK_STALL_MS : health->latency_ms;
	uint32_t latencies[PEERS_MAX] = { 0 };
	size_t count = 0;

	if (own_ms >= DISK_SLOW_MS / 2)
		count = peer_latencies(health, latencies);
	disk_score_step(&health->score, own_ms, latencies, count);
	if (failing || !health->score.sick)
		health->failed = failing;
	if (BUGGIFY(sick_disk))
		health->feigns = !health->feigns;
	health->own.sick = health->score.sick || health->feigns ||
			   index_is_absent(health->node->bodies);
}

/* A replica that still leads has to carry its node's proposals itself. */
static void tell_replicas(struct task *task)
{
	struct disk_health *health =
		container_of(task, struct disk_health, task);

	for (unsigned i = 0; i < health->node->group_count; i++) {
		struct node_group *group = node_group(health->node, i);
		struct replica *replica = atomic_load(&group->replica);

		if (!replica)
			continue;
		replica_set_sick(replica,
				 health->replicas_sick &&
					 !health->last_server[group->number]);
		presence_divert(group, atomic_load(&group->bypassed) &&
					       !replica_leads(replica));
	}
	atomic_store(&health->posted, false);
}

/* Returns whether healthy voters have every body that this node has. */
static bool bypass_replicas(struct disk_health *health)
{
	struct node *node = health->node;
	bool redundant = true;
	bool lost = false;

	for (unsigned i = 1; i < node->group_count; i++) {
		struct node_group *group = node_group(node, i);
		struct partners partners = partners_of(health, group->number);
		bool bypass = health->own.sick && partners.healthy_servers > 0;

		lost |= !atomic_exchange(&group->bypassed, bypass) && bypass;
		redundant &=
			bypass && partners.healthy_voters > partners.voters / 2;
	}
	if (lost)
		node_announce(&node->events, NODE_EVENT_REPLICA_LOST);
	return redundant;
}

/* A slow server leads better than a witness, which runs no jobs. */
static void find_last_servers(struct disk_health *health)
{
	for (unsigned i = 0; i < health->node->group_count; i++) {
		uint32_t group = node_group(health->node, i)->number;
		struct partners partners = partners_of(health, group);

		MUST(group <= DIRECTORY_GROUPS_MAX);
		health->last_server[group] = partners.healthy_voters > 0 &&
					     partners.healthy_servers == 0;
	}
}

static void route(struct disk_health *health)
{
	struct node *node = health->node;
	uint64_t patience_ms = READ_PATIENCE_ALONE_MS;
	bool diverts = health->own.sick || health->diverting;

	if (diverts && bypass_replicas(health))
		patience_ms = READ_PATIENCE_MS;
	io_read_guard_expire(node->read_guard, patience_ms);
	io_pool_relieve(node->pool,
			health->score.sick || disk_health_is_stalled(health));
	health->diverting = diverts;
	if (!diverts || atomic_exchange(&health->posted, true))
		return;
	health->diverting = health->own.sick;
	health->replicas_sick = health->score.sick;
	find_last_servers(health);
	task_post(io_loop_executor(node->log), &health->task, tell_replicas);
}

static void report(struct disk_health *health)
{
	uint64_t now = now_ms(health);
	struct buf out = { 0 };
	struct body_stats stats;

	if (health->latency_ms >= health->own.latency_ms ||
	    now - health->peak_at_ms >= PEAK_MS) {
		health->own.latency_ms = health->latency_ms;
		health->peak_at_ms = now;
	}
	if (now / REPORT_MS == health->reported_at_ms / REPORT_MS)
		return;
	health->reported_at_ms = now;
	body_store_get_stats(health->node->bodies, &stats);
	health->own.full = stats.full || stats.parked;
	disk_report_encode(&health->own, &out);
	node_peers_tell_later(health->node, 0, TOLD_DISK, buf_slice(&out));
	buf_fini(&out);
}

static void step(struct timer *timer)
{
	struct disk_health *health =
		container_of(timer, struct disk_health, timer);

	measure(health);
	judge(health);
	route(health);
	report(health);
	update_avoided(health);
	timer_repeat(io_loop_timers(health->node->main), timer, DISK_STEP_MS);
}

/* ---- for status ---- */

uint32_t disk_health_latency_ms(const struct disk_health *health)
{
	return health->latency_ms;
}

bool disk_health_is_sick(const struct disk_health *health)
{
	return health->score.sick;
}

/* A process that was paused sees one long operation, for a step or two. */
bool disk_health_is_stalled(const struct disk_health *health)
{
	return health->stalled_steps > 1000 / DISK_STEP_MS;
}

void disk_health_describe_errors(const struct disk_health *health,
				 struct buf *out)
{
	if (health->failed)
		buf_printf(out,
			   "the disk returns errors (a test block in %s "
			   "could not be written and read back)",
			   health->failed);
}

void disk_health_describe(const struct disk_health *health, struct buf *out)
{
	if (health->score.sick && !health->failed)
		buf_printf(out,
			   "the disk is slow, so other replicas lead and serve "
			   "where they can (%s: %" PRIu32 " ms for one "
			   "operation; its peers take %" PRIu32 " ms)",
			   health->node->settings->data, health->score.own_ms,
			   health->score.peers_ms);
}

/* ---- life ---- */

struct disk_health *disk_health_new(struct node *node)
{
	struct disk_health *health = mem_zalloc(1, sizeof(*health));

	health->node = node;
	health->probe =
		disk_probe_new(node->settings, io_loop_executor(node->main));
	timer_init(&health->timer, step);
	timer_set(io_loop_timers(node->main), &health->timer, DISK_STEP_MS);
	return health;
}

void disk_health_stop(struct disk_health *health)
{
	timer_stop(io_loop_timers(health->node->main), &health->timer);
}

bool disk_health_is_busy(const struct disk_health *health)
{
	return atomic_load(&health->posted) ||
	       disk_probe_is_busy(health->probe);
}

void disk_health_free(struct disk_health *_Atomic *healthp)
{
	struct disk_health *health = atomic_exchange(healthp, NULL);

	disk_probe_free(&health->probe);
	mem_free(health);
}
