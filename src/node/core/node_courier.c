/*
 * What the courier asks of its node, answered from the local copy of the
 * directory.
 *
 * Where bodies of a group belong, the group's row says. It may be a moment
 * behind the group's own configuration: then the leader refuses the command
 * (ERR_STALE), and the offer begins again (offer.h).
 */
#include "node/core/node_courier.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/members/roles.h"
#include "cluster/mailgroup/mailgroup.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/health/disk_health.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "raft/apply/missing.h"
#include "node/bodies/batch_wire.h"
#include "node/bodies/courier.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/mesh/peers_distance.h"
#include "node/mesh/peers.h"
#include "node/bodies/repair.h"

/* Standbys that get bodies because they may soon vote. */
#define STANDBYS_MAX 4

#define VOTERS_MAX 5

static bool is_gone(struct store_txn *txn, uint32_t node)
{
	struct directory_member member;

	return directory_member_find(txn, node, &member) &&
	       member.state == DIRECTORY_MEMBER_REMOVED;
}

static void add_target(const struct node *node, struct store_txn *txn,
		       const struct directory_replica *replica,
		       struct courier_targets *targets)
{
	if (targets->count == COMMAND_HOLDERS_MAX)
		return;
	targets->at[targets->count++] = (struct courier_target){
		.raft_id = replica->raft_id,
		.node = replica->node,
		.voter = replica->role == DIRECTORY_REPLICA_VOTER,
		.witness = roles_is_witness(txn, replica->node),
		.local = replica->node == node->identity.node,
		.gone = is_gone(txn, replica->node),
	};
}

/*
 * A standby may be on its way to vote while there are too few voters, or more
 * replicas than wanted: then it takes over from one that goes.
 */
static void fill(const struct node *node, struct store_txn *txn,
		 const struct directory_group *row,
		 struct courier_targets *targets)
{
	unsigned wanted = row->wanted < VOTERS_MAX ? row->wanted : VOTERS_MAX;
	unsigned standbys = 0;
	unsigned voters = 0;

	for (unsigned i = 0; i < row->replica_count; i++) {
		if (row->replicas[i].role != DIRECTORY_REPLICA_VOTER)
			continue;
		voters++;
		add_target(node, txn, &row->replicas[i], targets);
	}
	for (unsigned i = 0; i < row->replica_count &&
			     (voters < wanted || row->replica_count > wanted);
	     i++)
		if (row->replicas[i].role == DIRECTORY_REPLICA_STANDBY &&
		    standbys++ < STANDBYS_MAX)
			add_target(node, txn, &row->replicas[i], targets);
}

static enum err find_targets(void *arg, uint32_t group,
			     struct courier_targets *targets_r)
{
	const struct node *node = arg;
	struct directory_group row;
	struct store_txn *txn;
	enum err err = ERR_NONE;

	targets_r->count = 0;
	if (!node_read_begin(node, 0, &txn))
		return ERR_UNAVAILABLE;
	if (directory_group_find(txn, group, &row))
		fill(node, txn, &row, targets_r);
	else
		err = ERR_NOTFOUND;
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	return err;
}

static uint64_t raft_id(void *arg, uint32_t group)
{
	return node_raft_id(arg, group);
}

static bool may(void *arg, uint32_t peer, enum courier_right right)
{
	struct directory_member member;
	struct store_txn *txn;
	bool allowed;

	if (right != COURIER_MAY_READ_HELD &&
	    trust_of(arg, peer) == TRUST_WITNESS)
		return false;
	if (!node_read_begin(arg, 0, &txn))
		return false;
	allowed = directory_member_find(txn, peer, &member) &&
		  member.state != DIRECTORY_MEMBER_REMOVED &&
		  (right == COURIER_MAY_WRITE || roles_store_mail(txn, peer)) &&
		  store_txn_error(txn) == ERR_NONE;
	store_end(&txn);
	return allowed;
}

static bool reads_only_held(void *arg)
{
	return trust_only_votes(arg);
}

static bool awaits(void *arg, const struct body_hold *hold)
{
	const struct op_id op = { hold->proposer, hold->slot, hold->turn };
	struct replica *replica = node_replica(arg, hold->group);
	struct store_txn *txn;
	bool is_open;

	if (!replica || !node_read_begin(arg, hold->group, &txn))
		return false;
	is_open = !replica_op_resolved(replica, txn, &op) &&
		  !store_txn_error(txn);
	store_end(&txn);
	return is_open;
}

/* ---- small messages ---- */

bool node_reaches_majority(const struct node *node,
			   const struct courier_targets *targets)
{
	unsigned voters = 0;

	for (unsigned i = 0; i < targets->count; i++) {
		const struct courier_target *at = &targets->at[i];

		voters += at->voter &&
			  (at->local || peers_may_reach(node->peers, at->node));
	}
	return voters >= courier_majority(targets);
}

/*
 * Without a majority an upload fails before anything is proposed, so the client
 * gets a refusal instead of an unknown outcome.
 */
size_t node_inline_max(const struct node *node,
		       const struct courier_targets *targets)
{
	if (!node_reaches_majority(node, targets) ||
	    body_store_is_full(node->bodies))
		return 0;
	return (size_t)TUNED(inline_max, node->settings->inline_max);
}

static void read_spilled(void *arg, uint32_t group, const struct sha256 *hash,
			 struct buf *out)
{
	struct store_txn *txn;

	if (!node_read_begin(arg, group, &txn))
		return;
	buf_add_slice(out, missing_spilled(txn, hash));
	store_end(&txn);
}

/* ---- bodies that came ---- */

struct came {
	struct task task;
	struct node *node;
	struct sha256 hash;
};

/* On the log loop. Any of the groups may have missed it. */
static void came_run(struct task *task)
{
	struct came *came = container_of(task, struct came, task);
	unsigned groups = atomic_load(&came->node->group_count);

	for (unsigned i = 0; i < groups; i++) {
		const struct node_group *group = node_group(came->node, i);
		struct replica *replica = atomic_load(&group->replica);

		if (group->number != 0 && replica)
			replica_body_came(replica, &came->hash);
	}
	mem_free(came);
}

static void tell_came(void *arg, const struct sha256 *hash)
{
	struct node *node = arg;
	struct came *came = mem_zalloc(1, sizeof(*came));

	came->node = node;
	came->hash = *hash;
	task_post(io_loop_executor(node->log), &came->task, came_run);
}

static bool awaits_links(void *arg)
{
	return node_peers_are_awaited(arg);
}

static bool avoids(void *arg, uint32_t peer)
{
	return disk_health_avoids(arg, peer);
}

static void sort_by_distance(void *arg, uint32_t *nodes, unsigned count)
{
	const struct node *node = arg;

	peers_sort_by_distance(node->peers, nodes, count);
}

static const struct courier_ops node_ops = {
	.targets = find_targets,
	.raft_id = raft_id,
	.may = may,
	.came = tell_came,
	.awaits_links = awaits_links,
	.avoids = avoids,
	.sort = sort_by_distance,
	.read_spilled = read_spilled,
	.reads_only_held = reads_only_held,
	.awaits = awaits,
};

/* ---- names of bodies, for the repair ---- */

struct names {
	struct repair_name *list;
	uint32_t group;
	unsigned count;
};

static void add_name(void *arg, const struct sha256 *hash, uint64_t mailbox,
		     uint32_t uid)
{
	struct names *names = arg;

	names->list[names->count++] = (struct repair_name){
		.group = names->group,
		.hash = *hash,
		.place.group = names->group,
		.place.mailbox = mailbox,
		.place.uid = uid,
	};
}

/* False: the group has no more, or cannot be read. */
static bool group_names(struct replica *replica, struct repair_place *place,
			unsigned max, struct names *names)
{
	struct mailgroup_body_position position = { place->mailbox,
						    place->uid };
	struct store_txn *txn;
	bool more;

	if (!node_read_replica(replica, &txn))
		return false;
	more = mailgroup_local_bodies(txn, &position, max - names->count,
				      add_name, names);
	more &= node_read_end(&txn);
	place->mailbox = position.mailbox;
	place->uid = position.uid;
	return more;
}

/* The same of the group's table of missing bodies. */
static bool group_missing(struct replica *replica, struct repair_place *place,
			  unsigned max, struct names *names)
{
	struct missing_body *list;
	struct store_txn *txn;
	unsigned count;

	if (!node_read_replica(replica, &txn))
		return false;
	list = mem_zalloc(max, sizeof(*list));
	count = missing_list(txn, &place->missing, list, max);
	if (!node_read_end(&txn))
		count = 0;
	for (unsigned i = 0; i < count; i++)
		add_name(names, &list[i].hash, 0, 0);
	mem_free(list);
	return count == max;
}

/* The mail group with the lowest number from `first` on; NULL: none. */
static const struct node_group *group_from(const struct node *node,
					   uint32_t first)
{
	const struct node_group *found = NULL;

	for (unsigned i = 1; i < node->group_count; i++) {
		const struct node_group *group = node_group(node, i);

		if (group->number >= first &&
		    (!found || group->number < found->number))
			found = group;
	}
	return found;
}

/* One group at a time: a slice may be shorter than it could be. */
static bool next_names(void *arg, bool missing, struct repair_place *place,
		       struct repair_name *list, unsigned max,
		       unsigned *count_r)
{
	struct node *node = arg;
	struct names names = { .list = list };
	const struct node_group *group;

	while ((group = group_from(node, place->group)) && names.count == 0) {
		struct replica *replica = atomic_load(&group->replica);

		names.group = group->number;
		if (place->group != group->number)
			*place = (struct repair_place){ .group = names.group };
		if (missing ? group_missing(replica, place, max, &names)
			    : group_names(replica, place, max, &names))
			break;
		*place = (struct repair_place){ .group = place->group + 1 };
	}
	*count_r = names.count;
	return group != NULL;
}

static bool is_missing(void *arg, uint32_t group, const struct sha256 *hash)
{
	enum missing_state state;
	struct store_txn *txn;

	if (!node_read_begin(arg, group, &txn))
		return false;
	state = missing_state_of(txn, hash);
	store_end(&txn);
	return state == MISSING_AWAITED || state == MISSING_DAMAGED;
}

static bool is_witness(void *arg)
{
	const struct node *node = arg;

	return node->is_witness;
}

struct repair *node_repair_new(struct node *node)
{
	struct repair_config config = {
		.courier = node->courier,
		.bodies = node->bodies,
		.home = io_loop_executor(node->main),
		.timers = io_loop_timers(node->main),
		.clock = io_loop_clock(node->main),
		.pool = io_pool_executor(node->pool),
		.scrub_ms = node->settings->scrub_ms,
		.names = next_names,
		.is_missing = is_missing,
		.is_witness = is_witness,
		.directory = node->settings->data,
		.arg = node,
	};

	return repair_new(&config);
}

static void repair_run(struct task *task)
{
	struct node *node = container_of(task, struct node, repair_task);

	atomic_store(&node->repair_woken, false);
	if (node->repair && !node->stopping)
		repair_wake_soon(node->repair);
}

void node_run_repair(struct node *node)
{
	if (!atomic_exchange(&node->repair_woken, true))
		task_post(io_loop_executor(node->main), &node->repair_task,
			  repair_run);
}

static void on_reloaded(void *arg, const struct node_event *event unused_arg)
{
	struct node *node = arg;

	__atomic_store_n(&node->import_bucket.rate, node->settings->import_rate,
			 __ATOMIC_RELAXED);
}

struct courier *node_courier_new(struct node *node)
{
	struct io_loop *bulk = peers_bulk_loop(node->peers);
	struct courier_config config = {
		.bodies = node->bodies,
		.bulk = peers_bulk(node->peers),
		.loop = io_loop_executor(bulk),
		.timers = io_loop_timers(bulk),
		.clock = io_loop_clock(bulk),
		.bucket = &node->import_bucket,
		.pool = io_pool_executor(node->pool),
		.ops = &node_ops,
		.arg = node,
	};

	bucket_init(&node->import_bucket, io_loop_timers(bulk),
		    node->settings->import_rate);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded, node);
	return courier_new(&config);
}
