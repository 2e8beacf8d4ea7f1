/*
 * Links of a running node.
 *
 * Happy path: opened with the identity, started with the groups; each change of
 * a member row in the directory wakes the main loop, which reads all rows and
 * gives them to the links. Frames go to the replica that they name.
 *
 * Failures: a directory that cannot be read leaves the members as they were; at
 * a start they are those of the file (roster.h).
 */
#include "node/core/node_peers.h"

#include <string.h>

#include "base/arena.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/plan/welcome.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_courier.h"
#include "node/core/remotes.h"
#include "node/core/restart/removed.h"
#include "node/core/roster.h"
#include "node/core/trust/trust.h"
#include "node/mesh/peers_later.h"
#include "node/settings/bootstrap_settings.h"
#include "raft/replica/frame.h"
#include "raft/replica/replica_quiet.h"

#define SOFTWARE "Murder " PACKAGE_VERSION

_Static_assert(PEERS_ADDRESS_MAX >= DIRECTORY_ADDRESS_MAX,
	       "an address of a row fits");
_Static_assert(PEERS_ADDRESSES_MAX >= DIRECTORY_ADDRESSES_MAX,
	       "all addresses of a row fit");

struct node_links {
	_Atomic uint64_t linking_ms; /* since when links are due; or 0 */
	unsigned changing_keys;      /* members with an old and a new key */
	bool has_roster;             /* the start has found the roster file */
	node_peers_stopped *peers_stopped;
};

/* ---- frames ---- */

static bool is_skip_by_witness(const struct node *node, uint64_t from,
			       struct slice frame)
{
	enum frame_kind kind;
	struct slice fields;

	return trust_of(node, proposer_node(from)) == TRUST_WITNESS &&
	       !frame_open(frame, &kind, &fields) && kind == FRAME_SKIP_ASK;
}

/* A replica that was thrown away had another raft id: its frames are not ours.
 */
static void receive(void *arg, uint32_t group, uint64_t from, uint64_t to,
		    struct slice frame)
{
	struct node *node = arg;
	const struct node_group *found = node_group_find(node, group);
	struct replica *replica = node_replica(node, group);
	struct remotes *remotes = atomic_load(&node->remotes);

	if (is_skip_by_witness(node, from, frame))
		return;
	if (replica && found->raft_id == to)
		replica_receive(replica, from, frame);
	else if (remotes)
		remotes_receive(remotes, group, from, to, frame);
}

/* ---- heartbeats ---- */

_Static_assert(2 * HEARTBEAT_FULL <= PEER_NODE_MAX, "a heartbeat fits");

void node_peers_send_heartbeat(void *arg, uint32_t to, struct slice items)
{
	const struct node *node = arg;
	struct buf message = { 0 };

	if (BUGGIFY(heartbeat_lost))
		return;
	buf_add_octet(&message, TOLD_HEARTBEAT);
	buf_add_slice(&message, items);
	peers_tell(node->peers, to, buf_slice(&message));
	buf_fini(&message);
}

static void receive_heartbeat(const struct node *node, uint32_t from,
			      struct slice items)
{
	struct heartbeat_item item;

	while (!heartbeat_next(&items, from, node->identity.node, &item)) {
		const struct node_group *found =
			node_group_find(node, item.group);
		struct replica *replica = node_replica(node, item.group);

		if (found && replica && found->raft_id == item.to)
			replica_quiet_receive(replica, &item);
	}
}

/* ---- what nodes tell each other ---- */

struct told {
	struct task task;
	struct node *node;
	uint32_t peer;     /* who tells it, or is told */
	struct buf octets; /* the first is the kind */
	bool may_wait;
};

static void tell_on_log(struct task *task)
{
	struct told *told = container_of(task, struct told, task);

	if (told->may_wait)
		peers_tell_later(told->node->peers, told->peer,
				 buf_slice(&told->octets));
	else
		peers_tell(told->node->peers, told->peer,
			   buf_slice(&told->octets));
	buf_fini(&told->octets);
	mem_free(told);
}

static void tell(struct node *node, uint32_t to, enum told_kind kind,
		 struct slice octets, bool may_wait)
{
	struct told *told = mem_zalloc(1, sizeof(*told));

	told->node = node;
	told->peer = to;
	told->may_wait = may_wait;
	buf_add_octet(&told->octets, (uint8_t)kind);
	buf_add_slice(&told->octets, octets);
	task_post(io_loop_executor(node->log), &told->task, tell_on_log);
}

void node_peers_tell(struct node *node, uint32_t to, enum told_kind kind,
		     struct slice octets)
{
	tell(node, to, kind, octets, false);
}

void node_peers_tell_later(struct node *node, uint32_t to, enum told_kind kind,
			   struct slice octets)
{
	tell(node, to, kind, octets, true);
}

static void hear(struct node *node, uint32_t from, unsigned kind,
		 struct slice octets)
{
	const struct node_hooks *hooks = node->hooks;

	if (kind < hooks->message_kinds && hooks->messages[kind].handler &&
	    (hooks->messages[kind].is_basic || !node->awaits_upgrade))
		hooks->messages[kind].handler(node, from, octets);
}

static void told_on_main(struct task *task)
{
	struct told *told = container_of(task, struct told, task);
	struct node *node = told->node;
	struct slice octets = buf_slice(&told->octets);

	if (!node->stopping && node->keeper && octets.len > 0)
		hear(node, told->peer, octets.data[0], slice_from(octets, 1));
	buf_fini(&told->octets);
	mem_free(told);
}

static void hook_told(void *arg, uint32_t from, struct slice payload)
{
	struct node *node = arg;
	struct told *told;

	if (payload.len > 0 && payload.data[0] == TOLD_HEARTBEAT) {
		receive_heartbeat(node, from, slice_from(payload, 1));
		return;
	}
	if (payload.len > 0 && payload.data[0] == TOLD_CLOCK) {
		cluster_clock_take(node->clock, from, slice_from(payload, 1));
		return;
	}
	told = mem_zalloc(1, sizeof(*told));
	told->node = node;
	told->peer = from;
	buf_add_slice(&told->octets, payload);
	task_post(io_loop_executor(node->main), &told->task, told_on_main);
}

static void is_removed(struct node *node, uint32_t peer)
{
	if (node->removed)
		removed_begin(node->removed, peer);
}

/* Its own copy of the directory seldom gets so far. */
static void removed_on_main(struct task *task)
{
	struct told *told = container_of(task, struct told, task);

	is_removed(told->node, told->peer);
	mem_free(told);
}

static void post_to_main(struct node *node, uint32_t from,
			 void (*run)(struct task *task))
{
	struct told *told = mem_zalloc(1, sizeof(*told));

	told->node = node;
	told->peer = from;
	task_post(io_loop_executor(node->main), &told->task, run);
}

static void hook_removed(void *arg, uint32_t from)
{
	post_to_main(arg, from, removed_on_main);
}

static void hook_ask(void *arg, struct peers_asked *asked)
{
	struct node *node = arg;

	node->hooks->admit(node, asked);
}

static void hook_claim(void *arg, const struct peers_claim *claim)
{
	const struct node *node = arg;
	const struct node_event event = { .kind = NODE_EVENT_CLAIMED,
					  .claim = claim };

	node_publish(&node->events, &event);
}

static void hook_copy(void *arg, uint32_t from, uint64_t original_home)
{
	const struct node *node = arg;
	const struct node_event event = { .kind = NODE_EVENT_CALLED_COPY,
					  .copy = { from, original_home } };

	node_publish(&node->events, &event);
}

/* Who has what is missing here may be on the other side. */
static void hook_link(void *arg, uint32_t peer, enum peer_kind kind, bool up)
{
	struct node *node = arg;

	if (up && kind == PEER_LOG)
		cluster_clock_ask(node->clock, peer);
	node_announce(&node->events, NODE_EVENT_LINKS_CHANGED);
	if (up && kind == PEER_BULK)
		node_run_repair(node);
	else if (up)
		node_announce(&node->events, NODE_EVENT_REPORT_WANTED);
}

static void hook_probed(void *arg)
{
	struct node *node = arg;

	node_announce(&node->events, NODE_EVENT_LINKS_CHANGED);
}

/* Groups that it led need not wait until they miss its heartbeats. */
static void hook_gone(void *arg, uint32_t peer)
{
	const struct node *node = arg;
	unsigned count = atomic_load(&node->group_count);

	for (unsigned i = 0; i < count; i++) {
		struct replica *replica =
			atomic_load(&node_group(node, i)->replica);

		if (replica)
			replica_node_gone(replica, peer);
	}
}

static void refused_on_main(struct task *task)
{
	struct told *told = container_of(task, struct told, task);

	if (!told->node->stopping && told->node->roster)
		roster_note_refusal(told->node->roster, told->peer);
	mem_free(told);
}

/*
 * Its copy of the directory is older than this node's row. If this one leads
 * the directory, only another leader can bring it the entry with the row.
 */
static void hook_stranger(void *arg, uint32_t peer)
{
	struct replica *directory = node_replica(arg, 0);

	post_to_main(arg, peer, refused_on_main);
	if (directory && replica_hand_over(directory))
		LOG_INFO("node %u does not know this node yet: transferring "
			 "leadership of the directory to an older member",
			 peer);
}

/* ---- members ---- */

static void copy_key(struct peers_member *to, struct slice hash)
{
	if (hash.len != SHA256_SIZE || to->key_count == PEERS_KEYS_MAX)
		return;
	memcpy(to->keys[to->key_count].octets, hash.data, SHA256_SIZE);
	to->key_count++;
}

/* Who drains or leaves is linked until the row says that it has gone. */
static void copy_member(struct peers_member *to,
			const struct directory_member *row)
{
	*to = (struct peers_member){
		.node = row->node,
		.active = row->state != DIRECTORY_MEMBER_REMOVED,
		.address_count = row->address_count,
	};
	for (unsigned i = 0; i < row->address_count; i++)
		memcpy(to->addresses[i], row->addresses[i].data,
		       row->addresses[i].len);
	copy_key(to, row->key_hash);
	copy_key(to, row->next_key_hash);
}

void node_peers_await(struct node *node)
{
	atomic_store(&node->links->linking_ms,
		     clock_mono_ms(io_loop_clock(node->main)));
}

/*
 * This node counts, whether or not it is listed. A copy that is being detached
 * still has the addresses of its original, and must not dial them.
 */
static void publish_members(struct node *node, struct peers_member *members,
			    unsigned count)
{
	unsigned active = 1;
	unsigned changing = 0;

	for (unsigned i = 0; i < count; i++) {
		active += members[i].active &&
			  members[i].node != node->identity.node;
		changing += members[i].active && members[i].key_count > 1;
		if (node->identity.copy_of[0])
			members[i].address_count = 0;
	}
	/* Links end with the old key, perhaps before this node drops it. */
	if (changing != node->links->changing_keys)
		node_peers_await(node);
	node->links->changing_keys = changing;
	cluster_clock_set_members(node->clock, active);
	peers_set_members(node->peers, members, count);
}

/*
 * A directory without a row of this node is one that has only begun to arrive:
 * it is not believed, and the links stay with the members of the file.
 */
static void set_members(struct node *node, struct peers_member *members,
			unsigned count, const struct directory_member *self,
			uint32_t cluster_level)
{
	const struct node_event event = {
		.kind = NODE_EVENT_OWN_ROW,
		.member = { self, cluster_level },
	};

	if (self->node == 0)
		return;
	publish_members(node, members, count);
	if (self->state == DIRECTORY_MEMBER_REMOVED) {
		is_removed(node, 0);
		return;
	}
	node_publish(&node->events, &event);
	node_announce(&node->events, NODE_EVENT_ROSTER_WANTED);
}

/* Of those that were removed the newest come last, and stay. */
static void add_member(struct peers_member *members, unsigned counts[2],
		       const struct directory_member *row)
{
	struct peers_member *active = members;
	struct peers_member *removed = members + PEERS_MAX;

	if (row->key_hash.len == 0)
		return;
	if (row->state == DIRECTORY_MEMBER_REMOVED)
		copy_member(&removed[counts[1]++ % PEERS_REMOVED_MAX], row);
	else if (counts[0] < PEERS_MAX)
		copy_member(&active[counts[0]++], row);
}

/* The removed ones behind the others, without a gap. */
static unsigned close_ranks(struct peers_member *members,
			    const unsigned counts[2])
{
	unsigned removed =
		counts[1] < PEERS_REMOVED_MAX ? counts[1] : PEERS_REMOVED_MAX;

	memmove(&members[counts[0]], &members[PEERS_MAX],
		removed * sizeof(*members));
	return counts[0] + removed;
}

static void read_members(struct node *node, struct store_txn *txn)
{
	struct peers_member *members =
		mem_zalloc(PEERS_MAX + PEERS_REMOVED_MAX, sizeof(*members));
	struct directory_member self = { 0 };
	struct directory_member row;
	struct directory_counters counters;
	struct directory_walk walk;
	unsigned counts[2] = { 0 }; /* active, removed */
	unsigned count;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row)) {
		if (row.node == node->identity.node)
			self = row;
		add_member(members, counts, &row);
	}
	directory_walk_end(&walk);
	if (counts[0] == PEERS_MAX)
		LOG_WARN("the limit of %d members is reached: further members "
			 "are not connected",
			 PEERS_MAX);
	count = close_ranks(members, counts);
	directory_counters_get(txn, &counters);
	if (store_txn_error(txn))
		LOG_ERROR("cannot read the member list: the links to other "
			  "nodes are unchanged");
	else
		set_members(node, members, count, &self,
			    counters.feature_level);
	mem_free(members);
}

/*
 * After a loss of power the copy here may be older than it was, and believe a
 * key that another node has changed since. If that one leads, the newer row can
 * only come from it: so the file, which is synced at each change, counts until
 * the copy has caught up once.
 */
static bool is_believed(const struct node *node, struct replica *directory)
{
	return !node->links->has_roster ||
	       replica_is_fresh(directory, UINT32_MAX);
}

static void look_at_members(struct task *task)
{
	struct node *node = container_of(task, struct node, members_task);
	struct replica *directory = node_directory(node);
	struct store_env *env = directory ? replica_env(directory) : NULL;
	struct store_txn *txn;

	atomic_store(&node->members_woken, false);
	if (node->stopping || !env)
		return;
	if (!is_believed(node, directory)) {
		/* Its writer wakes this when the replica has caught up. */
		node_announce(&node->events, NODE_EVENT_ROSTER_WANTED);
		return;
	}
	if (store_read_begin(env, &txn))
		return;
	trust_load(node, txn);
	read_members(node, txn);
	store_end(&txn);
}

void node_peers_wake(struct node *node)
{
	if (node->peers && !atomic_exchange(&node->members_woken, true))
		task_post(io_loop_executor(node->main), &node->members_task,
			  look_at_members);
}

/* ---- without the directory ---- */

static void copy_welcomed(struct peers_member *to,
			  const struct welcome_member *from)
{
	to->node = from->node;
	to->active = true;
	to->address_count = from->address_count;
	for (unsigned i = 0; i < from->address_count; i++)
		memcpy(to->addresses[i], from->addresses[i].data,
		       from->addresses[i].len);
	to->key_count = from->key_count;
	memcpy(to->keys, from->keys, from->key_count * sizeof(to->keys[0]));
}

void node_peers_welcome(struct node *node, const struct welcome *welcome)
{
	struct peers_member *members = mem_zalloc(PEERS_MAX, sizeof(*members));

	for (size_t i = 0; i < welcome->member_count; i++)
		copy_welcomed(&members[i], &welcome->members[i]);
	publish_members(node, members, (unsigned)welcome->member_count);
	mem_free(members);
}

/* False: this node has just been made. */
static bool take_roster(struct node *node)
{
	struct arena arena = { 0 };
	struct buf octets = { 0 };
	struct welcome welcome;
	enum err err = roster_read(node, &octets);

	if (!err)
		err = welcome_decode(buf_slice(&octets), &arena, &welcome);
	if (!err)
		node_peers_welcome(node, &welcome);
	else if (err != ERR_NOTFOUND)
		LOG_ERROR("%s/welcome: %s", node->settings->data,
			  err_text(err));
	arena_fini(&arena);
	buf_fini(&octets);
	return !err;
}

/* ---- life ---- */

enum err node_peers_open(struct node *node, struct buf *why)
{
	/* For people who look at the certificate; a joiner has none yet. */
	const char *name = node->identity.name[0] ? node->identity.name
						  : node->settings->hostname;
	struct peers_options options = {
		.data = node->settings->data,
		.name = name,
		.cluster = node->identity.cluster,
		.node = node->identity.node,
		.start_count = node->identity.start,
		.bootstraps = bootstrap_is_set(node->settings),
		.feature_level = own_feature_level(),
		.software = SOFTWARE,
		.log = node->log,
		.random = node->random,
		.hooks = {
			.arg = node,
			.receive = receive,
			.told = hook_told,
			.removed = hook_removed,
			.link = hook_link,
			.probed = hook_probed,
			.gone = hook_gone,
			.stranger = hook_stranger,
			.ask = hook_ask,
			.claim = hook_claim,
			.copy = hook_copy,
		},
	};

	enum err err = peers_make_key(node->settings->data, name, why,
				      &node->key_hash);

	if (!err)
		err = peers_new(&options, why, &node->peers);
	if (err)
		return err;
	node->links = mem_zalloc(1, sizeof(*node->links));
	node->bulk = peers_bulk(node->peers);
	node->bulk_loop = io_loop_executor(peers_bulk_loop(node->peers));
	return ERR_NONE;
}

void node_peers_raised(struct node *node)
{
	peers_set_self(node->peers, node->identity.cluster, node->identity.node,
		       node_start_count(node));
}

bool node_peers_are_awaited(const struct node *node)
{
	uint64_t since = atomic_load(&node->links->linking_ms);
	uint64_t now = clock_mono_ms(io_loop_clock(node->main));

	return since == 0 || now - since < TUNED(links_ms, NODE_LINKS_MS);
}

void node_peers_start(struct node *node)
{
	bool running = node->peers_started; /* since a join that was refused */

	node->peers_started = true;
	node_peers_await(node);
	if (!running)
		peers_start(node->peers);
	node_peers_raised(node); /* at least by this start */
	if (!node->serving)
		return;
	node->links->has_roster = take_roster(node);
	node_peers_wake(node);
}

static void peers_have_stopped(void *arg)
{
	struct node *node = arg;

	node->links->peers_stopped(node);
}

void node_peers_stop(struct node *node, node_peers_stopped *stopped)
{
	node->links->peers_stopped = stopped;
	peers_stop(node->peers, peers_have_stopped, node);
}

void node_peers_free(struct node *node)
{
	peers_free(&node->peers);
	mem_free(node->links);
	node->links = NULL;
}

void node_peers_accept(void *arg, struct io_loop *loop unused_arg,
		       struct io_accepted *accepted)
{
	struct node *node = arg;

	peers_accept(node->peers, accepted);
}
