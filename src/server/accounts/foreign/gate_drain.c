/*
 * gate_drain: asks all members whether a held user is quiet.
 *
 *   READ    a read index gives a log index at or after the hold
 *   ASK     each member that has not said yes is asked, again and again
 *   COUNT   a member that has applied the index counts on each session loop
 *
 *   question  u64 id of the drain, u64 index, bytes user, u8 shared
 *   answer    u64 id of the drain, u8 enum verdict
 *
 * Messages may be lost or repeated. A member that joins later starts with a
 * read index, so it sees the hold.
 */
#include "base/mem.h"
#include "base/pack.h"
#include "cluster/directory/directory.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/flow/flow_directory.h"
#include "server/core/conn/loop.h"
#include "server/accounts/foreign/gate_impl.h"

#define DRAIN_ASK_MS 25      /* between questions */
#define DRAIN_USER_MAX 4096  /* bytes of a name in a question */
#define DRAIN_COUNTS_MAX 256 /* under way; more questions are dropped */

enum verdict {
	VERDICT_NONE,
	VERDICT_BEHIND, /* it has not applied the index */
	VERDICT_BUSY,   /* something of the user is under way */
	VERDICT_QUIET,
};

struct asked_member {
	uint32_t node;
	enum verdict verdict;
	char name[DIRECTORY_NODE_NAME_MAX + 1];
};

struct drain {
	struct list link; /* in gate->drains */
	struct node *node;
	uint64_t id;
	struct buf user;
	bool shared; /* `user` is the root of a shared tree */
	uint64_t deadline_ms;
	gate_drained *done;
	void *owner;
	struct flow flow;
	struct buf why;     /* of a failure */
	struct timer timer; /* the last answer shortens it */
	struct asked_member *members;
	size_t member_count;
};

/* A question on its way through the session loops. */
struct count {
	struct task task;
	struct node *node;
	uint32_t from;
	uint64_t id;
	struct buf user;
	bool shared; /* `user` is the root of a shared tree */
	unsigned loop;
	unsigned inside;
};

static uint64_t now_ms(const struct node *node)
{
	return clock_mono_ms(io_loop_clock(node->main));
}

/* ---- READ and ASK ---- */

enum {
	READ,
	LIST,
	ASK
};

static struct flow_next fail(struct drain *drain, const char *why)
{
	buf_add_str(&drain->why, why);
	return flow_end(&drain->flow, ERR_UNAVAILABLE);
}

static enum err read_members(struct flow *flow, struct store_txn *txn)
{
	struct drain *drain = flow->owner;
	struct directory_member row;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row)) {
		struct asked_member *member;

		if (row.state == DIRECTORY_MEMBER_REMOVED)
			continue;
		drain->members =
			mem_realloc(drain->members, (drain->member_count + 1) *
							    sizeof(*member));
		member = &drain->members[drain->member_count++];
		*member = (struct asked_member){ .node = row.node };
		row.name = slice_first(row.name, DIRECTORY_NODE_NAME_MAX);
		memcpy(member->name, row.name.data, row.name.len);
	}
	directory_walk_end(&walk);
	return ERR_NONE;
}

static struct flow_next list_members(struct flow *flow)
{
	struct drain *drain = flow->owner;

	if (flow->err)
		return fail(drain, "the directory has no majority");
	if (flow_read(flow, 0, read_members))
		return fail(drain, "the directory cannot be read on this node");
	return flow_go(flow, ASK);
}

static const struct asked_member *first_missing(const struct drain *drain)
{
	for (size_t i = 0; i < drain->member_count; i++)
		if (drain->members[i].verdict != VERDICT_QUIET)
			return &drain->members[i];
	return NULL;
}

static void explain_timeout(const struct asked_member *member, struct buf *why)
{
	buf_printf(why, "node %s ", member->name);
	if (member->verdict == VERDICT_BUSY)
		buf_add_str(why, "still has a command or delivery for these "
				 "mailboxes under way; try again later");
	else if (member->verdict == VERDICT_BEHIND)
		buf_add_str(why, "has not caught up with the directory; see "
				 "`murderctl status`");
	else
		buf_add_str(why, "does not answer; start it or remove it from "
				 "the cluster");
}

static void ask_missing(struct drain *drain)
{
	struct node *node = drain->node;
	struct buf question = { 0 };

	pack_u64(&question, drain->id);
	pack_u64(&question, drain->flow.read.index);
	pack_bytes(&question, buf_slice(&drain->user));
	pack_u8(&question, drain->shared);
	for (size_t i = 0; i < drain->member_count; i++) {
		const struct asked_member *member = &drain->members[i];

		if (member->verdict == VERDICT_QUIET)
			continue;
		if (member->node == node->identity.node)
			gate_on_question(node, member->node,
					 buf_slice(&question));
		else
			node_peers_tell(node, member->node, TOLD_GATE_ASKED,
					buf_slice(&question));
	}
	buf_fini(&question);
}

static void wake(struct timer *timer)
{
	flow_resume(&container_of(timer, struct drain, timer)->flow, ERR_NONE);
}

static struct flow_next ask(struct flow *flow)
{
	struct drain *drain = flow->owner;
	const struct asked_member *missing = first_missing(drain);

	if (flow->node->stopping)
		return fail(drain, "the node is stopping");
	if (!missing)
		return flow_end(flow, ERR_NONE);
	if (now_ms(flow->node) >= drain->deadline_ms) {
		explain_timeout(missing, &drain->why);
		return flow_end(flow, ERR_TIMEOUT);
	}
	timer_set(io_loop_timers(flow->loop), &drain->timer, DRAIN_ASK_MS);
	ask_missing(drain);
	return flow_wait(ASK);
}

static const struct flow_step steps[] = {
	[READ] = { "refresh the directory", flow_refresh, THEN(LIST) },
	[LIST] = { "list the members", list_members, THEN(ASK), TAKES_ERRORS },
	[ASK] = { "ask the members", ask, THEN(ASK) },
};

static const struct flow_table table = FLOW_TABLE("a migration's hold", steps);

static void drain_end(struct flow *flow)
{
	struct drain *drain = flow->owner;

	list_remove(&drain->link);
	drain->done(drain->owner, flow->err,
		    flow->err ? buf_cstr(&drain->why) : NULL);
	buf_fini(&drain->why);
	buf_fini(&drain->user);
	mem_free(drain->members);
	mem_free(drain);
}

void gate_drain_tree(struct node *node, struct slice top, uint32_t timeout_ms,
		     gate_drained *done, void *owner)
{
	struct drain *drain = mem_zalloc(1, sizeof(*drain));

	drain->node = node;
	node->random->fill(node->random, &drain->id, sizeof(drain->id));
	drain->deadline_ms = now_ms(node) + timeout_ms;
	drain->shared = gate_add_tree(top, &drain->user);
	drain->done = done;
	drain->owner = owner;
	timer_init(&drain->timer, wake);
	list_append(&node->server->gate->drains, &drain->link);
	flow_init(&drain->flow, node, node->main, drain);
	flow_start(&drain->flow, &table, drain_end);
}

static void note_verdict(struct drain *drain, uint32_t from, unsigned verdict)
{
	for (size_t i = 0; i < drain->member_count; i++) {
		struct asked_member *member = &drain->members[i];

		if (member->node == from && member->verdict != VERDICT_QUIET)
			member->verdict = (enum verdict)verdict;
	}
	if (drain->member_count && !first_missing(drain))
		timer_set(io_loop_timers(drain->node->main), &drain->timer, 0);
}

void gate_on_answer(struct node *node, uint32_t from, struct slice payload)
{
	struct unpack in = unpack_of(payload);
	uint64_t id = unpack_u64(&in);
	unsigned verdict = unpack_u8(&in);

	if (!unpack_ok(&in) || verdict > VERDICT_QUIET)
		return;
	LIST_FOREACH (&node->server->gate->drains, it) {
		struct drain *drain = LIST_ENTRY(it, struct drain, link);

		if (drain->id == id)
			note_verdict(drain, from, verdict);
	}
}

/* ---- COUNT ---- */

static void answer(struct node *node, uint32_t to, uint64_t id,
		   enum verdict verdict)
{
	struct buf out = { 0 };

	pack_u64(&out, id);
	pack_u8(&out, (uint8_t)verdict);
	if (to == node->identity.node)
		gate_on_answer(node, to, buf_slice(&out));
	else if (!node->stopping)
		node_peers_tell(node, to, TOLD_GATE_ANSWER, buf_slice(&out));
	buf_fini(&out);
}

static void counted(struct task *task)
{
	struct count *count = container_of(task, struct count, task);

	answer(count->node, count->from, count->id,
	       count->inside ? VERDICT_BUSY : VERDICT_QUIET);
	atomic_fetch_sub(&count->node->server->gate->busy, 1);
	buf_fini(&count->user);
	mem_free(count);
}

static void count_on_loop(struct task *task)
{
	struct count *count = container_of(task, struct count, task);
	const struct server *server = count->node->server;

	count->inside +=
		gate_count_inside(server->loops[count->loop],
				  buf_slice(&count->user), count->shared);
	if (++count->loop < server->loop_count)
		task_post(server->loops[count->loop]->executor, task,
			  count_on_loop);
	else
		task_post(io_loop_executor(count->node->main), task, counted);
}

void gate_on_question(struct node *node, uint32_t from, struct slice payload)
{
	struct gate *gate = node->server->gate;
	struct unpack in = unpack_of(payload);
	uint64_t id = unpack_u64(&in);
	uint64_t index = unpack_u64(&in);
	struct slice user = unpack_bytes(&in, DRAIN_USER_MAX);
	bool shared = unpack_u8(&in) != 0;
	struct count *count;

	if (!unpack_ok(&in) || atomic_load(&gate->busy) >= DRAIN_COUNTS_MAX)
		return;
	if (replica_applied(node_directory(node)) < index) {
		answer(node, from, id, VERDICT_BEHIND);
		return;
	}
	count = mem_zalloc(1, sizeof(*count));
	count->node = node;
	count->from = from;
	count->id = id;
	count->shared = shared;
	buf_add_slice(&count->user, user);
	atomic_fetch_add(&gate->busy, 1);
	task_post(node->server->loops[0]->executor, &count->task,
		  count_on_loop);
}
