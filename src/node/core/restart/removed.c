/*
 * The end of a removed node (removed.h).
 *
 *   CALL, some times -> SET ASIDE the mail groups, then the directory
 *     -> WRITE the identity -> stop
 *
 * A node that stops on the way is told again after its next start.
 */
#include "node/core/restart/removed.h"

#include "base/arena.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/plan/welcome.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/core/roster.h"
#include "raft/replica/divergence/divergence.h"

#define CALLS_MAX 20
#define CALL_AGAIN_MS 500
#define POLL_MS 20

#define REPLACED_ADVICE                                                      \
	"the cluster has its mail: put back the data directory of the node " \
	"that has replaced it, or move this one aside to join again"

enum answer {
	ANSWER_NONE,
	ANSWER_LOSS,
	ANSWER_NO_LOSS,
};

struct removed {
	struct node *node;
	atomic_bool begun;
	bool busy;
	uint32_t peer; /* the last that has said so */
	unsigned calls;
	enum answer answer;
	bool directory_next; /* the mail groups are set aside */

	struct buf members; /* the file `welcome` */
	struct buf address;
	struct sha256 key;
	struct peers_join call;
	struct timer timer;
	struct task task;
	struct keeper_write write;
};

static void after(struct removed *removed, uint64_t ms,
		  void (*step)(struct timer *timer))
{
	timer_init(&removed->timer, step);
	timer_set(io_loop_timers(removed->node->main), &removed->timer, ms);
}

void removed_advise(const struct node *node, struct buf *out)
{
	if (node->identity.replica_count < 2) {
		buf_add_str(out, "to join again, move its data directory aside "
				 "first");
		return;
	}
	buf_printf(
		out,
		"keep its data directory: after `murderctl recover` or "
		"`node remove --lose-bodies` it may have the only copy of some "
		"mail. Run `murderctl salvage %s DIR` here, and `murderctl "
		"import-salvaged DIR` in the cluster; see \"A lost node "
		"returns\" in the operations guide. After any other removal, "
		"such as a replacement by `bootstrap`, " REPLACED_ADVICE,
		node->settings->data);
}

/* ---- WRITE ---- */

static void written(struct keeper_write *write)
{
	struct removed *removed = write->owner;

	removed->busy = false;
	if (write->err)
		LOG_WARN("cannot write %s/node: the next start will learn of "
			 "the removal from the other nodes",
			 removed->node->settings->data);
}

static void finish(struct removed *removed, bool has_left)
{
	struct node *node = removed->node;
	struct buf advice = { 0 };

	if (has_left)
		buf_add_str(&advice, "the other nodes have its mail");
	else if (removed->answer == ANSWER_NO_LOSS)
		buf_add_str(&advice, REPLACED_ADVICE);
	else
		removed_advise(node, &advice);
	LOG_ERROR("this node was removed from its cluster: stopping; %s",
		  buf_cstr(&advice));
	buf_fini(&advice);
	node->identity.removed = true;
	removed->write.owner = removed;
	keeper_write(node->keeper, &removed->write, written);
	node_stop(node);
}

/* ---- SET ASIDE ---- */

static void set_aside(struct removed *removed);

static void await_saved(struct timer *timer)
{
	struct removed *removed = container_of(timer, struct removed, timer);
	const struct node *node = removed->node;
	bool saving = false;

	for (unsigned i = 0; i < node->group_count; i++)
		saving |= replica_divergence(node_group(node, i)->replica) ==
			  DIVERGENCE_SAVING;
	if (node->stopping) {
		removed->busy = false;
	} else if (saving) {
		after(removed, POLL_MS, await_saved);
	} else if (removed->directory_next) {
		finish(removed, false);
	} else {
		removed->directory_next = true;
		set_aside(removed);
	}
}

static void parked(struct task *task)
{
	after(container_of(task, struct removed, task), 0, await_saved);
}

static void park(struct task *task)
{
	struct removed *removed = container_of(task, struct removed, task);
	const struct node *node = removed->node;

	for (unsigned i = 0; i < node->group_count; i++) {
		const struct node_group *group = node_group(node, i);

		if ((group->number == 0) == removed->directory_next)
			replica_set_aside(group->replica);
	}
	task_post(io_loop_executor(node->main), task, parked);
}

static void set_aside(struct removed *removed)
{
	task_post(io_loop_executor(removed->node->log), &removed->task, park);
}

/* ---- CALL ---- */

static bool is_leaving(const struct node *node)
{
	struct directory_member own;
	struct store_txn *txn;
	bool leaving;

	if (!node_read_begin(node, 0, &txn))
		return false;
	leaving = directory_member_find(txn, node->identity.node, &own) &&
		  (own.state == DIRECTORY_MEMBER_LEAVING ||
		   own.state == DIRECTORY_MEMBER_REMOVED);
	store_end(&txn);
	return leaving;
}

static void calls_end(struct removed *removed)
{
	if (removed->answer == ANSWER_NONE && removed->peer != 0)
		LOG_WARN("cannot tell the cluster that this node is back, so "
			 "its status does not report it: %s",
			 removed->call.text);
	if (removed->answer == ANSWER_LOSS)
		LOG_ERROR("the cluster went on without this node, and may lack "
			  "acknowledged mail that this node has");
	if (removed->answer != ANSWER_LOSS && is_leaving(removed->node))
		finish(removed, true);
	else
		set_aside(removed);
}

static void call(struct timer *timer);

static void answered(struct peers_join *join)
{
	struct removed *removed = join->owner;

	if (!join->err)
		removed->answer = slice_eq(buf_slice(&join->answer),
					   SLICE_LIT(REMOVED_NO_LOSS))
					  ? ANSWER_NO_LOSS
					  : ANSWER_LOSS;
	buf_fini(&join->answer);
	after(removed, join->err ? CALL_AGAIN_MS : 0, call);
}

/* Successive calls try each of the peer's addresses and keys. */
static bool find_peer(struct removed *removed)
{
	struct arena arena = { 0 };
	struct welcome welcome;
	bool found = false;

	if (welcome_decode(buf_slice(&removed->members), &arena, &welcome))
		welcome.member_count = 0;
	for (size_t i = 0; i < welcome.member_count; i++) {
		const struct welcome_member *member = &welcome.members[i];
		unsigned turn = removed->calls / member->key_count;

		if (member->node != removed->peer || member->address_count == 0)
			continue;
		found = true;
		removed->key = member->keys[removed->calls % member->key_count];
		buf_set(&removed->address,
			member->addresses[turn % member->address_count]);
	}
	arena_fini(&arena);
	return found;
}

static void call(struct timer *timer)
{
	struct removed *removed = container_of(timer, struct removed, timer);
	struct node *node = removed->node;

	if (node->stopping) {
		removed->busy = false;
		return;
	}
	if (removed->answer != ANSWER_NONE || removed->calls == CALLS_MAX ||
	    !find_peer(removed)) {
		calls_end(removed);
		return;
	}
	removed->calls++;
	removed->call = (struct peers_join){
		.address = buf_cstr(&removed->address),
		.pin = &removed->key,
		.ask = SLICE_LIT(REMOVED_CALL),
		.home = io_loop_executor(node->main),
		.owner = removed,
	};
	peers_join(node->peers, &removed->call, answered);
}

static void members_read(struct task *task)
{
	after(container_of(task, struct removed, task), 0, call);
}

static void read_members(struct task *task)
{
	struct removed *removed = container_of(task, struct removed, task);

	if (roster_read(removed->node, &removed->members))
		buf_clear(&removed->members);
	task_post(io_loop_executor(removed->node->main), task, members_read);
}

void removed_begin(struct removed *removed, uint32_t peer)
{
	struct node *node = removed->node;

	if (peer != 0)
		removed->peer = peer;
	if (node->stopping || atomic_exchange(&removed->begun, true))
		return;
	removed->busy = true;
	if (peer != 0)
		LOG_INFO("node %u reports that this node was removed", peer);
	if (node->identity.replica_count < 2)
		finish(removed, false);
	else
		task_post(io_pool_executor(node->pool), &removed->task,
			  read_members);
}

bool removed_has_begun(const struct removed *removed)
{
	return removed && atomic_load(&removed->begun);
}

/* ---- life ---- */

struct removed *removed_new(struct node *node)
{
	struct removed *removed = mem_zalloc(1, sizeof(*removed));

	removed->node = node;
	return removed;
}

bool removed_is_busy(const struct removed *removed)
{
	return removed->busy;
}

void removed_free(struct removed **removedp)
{
	buf_fini(&(*removedp)->members);
	buf_fini(&(*removedp)->address);
	mem_free(*removedp);
	*removedp = NULL;
}
