/*
 * `user move`: begins a move in the directory and watches it. The work is done
 * by node/jobs/user_move/user_moves.c, and goes on if the caller hangs up.
 */
#include "server/admin/accounts/admin_user_move.h"

#include <inttypes.h>

#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/members/directory_move.h"
#include "node/core/node_read.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/health/stalls.h"
#include "server/core/conn/server.h"

#define LOOK_MS 50

struct wanted_move {
	struct slice user;
	uint32_t source;
	uint32_t target;
};

struct moving {
	struct admin_call *call;
	struct wanted_move wanted;
	const char *outcome;
	bool begun; /* this call has begun the move, or has seen it go on */
	bool cancels;
	enum directory_move_reason reason;

	/* What the last look found. */
	uint64_t after;
	uint32_t group; /* the user's; 0: there is no such user */
	bool has_target;
	bool target_serves;
	bool is_less_safe;
	bool migrates;
	bool has_move;
	unsigned open;
	struct directory_move move;
};

/* ---- words ---- */

static void describe(const struct directory_move *move, struct buf *out)
{
	const char *reason = directory_move_reason_text(move->reason);

	buf_add_str(out, move->user);
	if (directory_move_is_partial(move))
		buf_printf(out, " as %s", move->part.to);
	buf_printf(out, ", group %u to %u: ", move->source, move->target);
	if (move->step == DIRECTORY_MOVE_SWITCHED)
		buf_printf(out, "switched; cleaning up");
	else if (move->step == DIRECTORY_MOVE_ABORTED)
		buf_printf(out, "rolling back: %s", reason);
	else if (move->attempt == 0)
		buf_printf(out, "waiting for a leader of group %u",
			   move->source);
	else
		buf_printf(out,
			   "%" PRIu64 " of %" PRIu64 " messages copied%s%s",
			   move->done, move->total,
			   *reason ? "; waiting: " : "", reason);
}

static json_t *move_json(const struct directory_move *move)
{
	static const char *const steps[] = { "copying", "switched",
					     "rolling back" };
	struct buf text = { 0 };
	json_t *json;

	describe(move, &text);
	json = FIELDS(
		"name", move->user, "from", move->source, "to", move->target,
		"state", steps[move->step % ARRAY_LEN(steps)], "attempt",
		move->attempt, "copied", move->done, "messages", move->total,
		"since_ms", move->since_ms, "text", buf_slice(&text), "shared",
		(bool)(move->kind == DIRECTORY_MOVE_OF_SHARED));
	if (directory_move_is_partial(move))
		field_set(json, "new_name", move->part.to);
	buf_fini(&text);
	return json;
}

/* ---- status ---- */

json_t *admin_user_moves_json(const struct node *node)
{
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	json_t *list = json_array();
	struct store_txn *txn;
	unsigned count = 0;

	if (node_read_begin(node, 0, &txn)) {
		count = stalls_open_moves(node, txn, moves);
		store_end(&txn);
	}
	for (unsigned i = 0; i < count; i++)
		field_append(list, move_json(&moves[i]));
	return list;
}

/* ---- the command ---- */

enum {
	LOOK,
	DECIDE,
	PROPOSED
};

static struct flow_next end_as(struct flow *flow, const char *outcome)
{
	struct moving *m = admin_state(flow);

	m->outcome = m->cancels ? "cancelled" : outcome;
	return flow_end(flow, ERR_NONE);
}

static enum err read_move(struct flow *flow, struct store_txn *txn)
{
	struct moving *m = admin_state(flow);
	const struct wanted_move *wanted = &m->wanted;
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	struct directory_group group;
	struct directory_user user;

	m->group =
		directory_user_find(txn, wanted->user, &user) ? user.group : 0;
	m->has_target = directory_group_find(txn, wanted->target, &group);
	m->target_serves = m->has_target && group_is_serving(&group);
	m->is_less_safe = group_is_less_safe(txn, wanted->target, m->group);
	m->migrates = directory_move_meets_migration(txn, wanted->user);
	m->open = directory_moves(txn, &m->after, moves);
	m->has_move = false;
	for (unsigned i = 0; i < m->open && !m->has_move; i++) {
		m->move = moves[i];
		m->has_move = m->move.kind == DIRECTORY_MOVE_OF_USER &&
			      slice_eq(slice_str(m->move.user), wanted->user);
	}
	return ERR_NONE;
}

static struct flow_next look(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_move, DECIDE);
}

struct flow_next
admin_propose_user_move(struct flow *flow,
			const struct directory_move_user *command,
			unsigned next)
{
	enum err err = directory_move_user_encode(command, flow_command(flow));

	return flow_propose(flow, 0, DIRECTORY_MOVE_USER, err, next);
}

static struct flow_next propose(struct flow *flow,
				const struct directory_move_user *command)
{
	return admin_propose_user_move(flow, command, PROPOSED);
}

static void show_progress(struct moving *m)
{
	struct buf text = { 0 };

	describe(&m->move, &text);
	admin_progress_step(m->call, buf_slice(&text), m->move.done,
			    m->move.total);
	buf_fini(&text);
}

static struct flow_next with_move(struct flow *flow, struct wanted_move *wanted)
{
	struct moving *m = admin_state(flow);
	bool copying = m->move.step == DIRECTORY_MOVE_COPYING;

	if (m->move.target == wanted->target &&
	    m->move.step != DIRECTORY_MOVE_ABORTED) {
		wanted->source = m->move.source;
		m->begun = true;
	}
	if (m->move.step == DIRECTORY_MOVE_ABORTED)
		m->reason = m->move.reason;
	if (copying && m->move.source == wanted->target) {
		wanted->source = m->move.source;
		m->cancels = true;
		return propose(flow, &(struct directory_move_user){
					     .action = DIRECTORY_MOVE_ABORT,
					     .id = m->move.id,
					     .reason = DIRECTORY_MOVE_CANCELLED,
				     });
	}
	if (copying && m->move.target != wanted->target)
		return admin_refuse(
			flow, ERR_INUSE,
			"user %s is being moved to group %u; wait for that, "
			"or cancel it with `murderctl user move %s %u`",
			m->move.user, m->move.target, m->move.user,
			m->move.source);
	if (m->begun && admin_is(flow->owner, "wait", "no"))
		return end_as(flow, "started");
	show_progress(m);
	return flow_delay(flow, LOOK_MS, LOOK);
}

static struct flow_next begin(struct flow *flow,
			      const struct wanted_move *wanted)
{
	struct moving *m = admin_state(flow);

	if (!m->has_target)
		return admin_refuse(
			flow, ERR_NOTFOUND,
			"there is no mail group %u; `murderctl status` "
			"lists the groups",
			wanted->target);
	if (!m->target_serves)
		return admin_refuse(
			flow, ERR_UNAVAILABLE,
			"mail group %u is still being created; try again later",
			wanted->target);
	if (m->is_less_safe)
		return admin_refuse(
			flow, ERR_UNAVAILABLE,
			"mail group %u has fewer copies of its mail than group "
			"%u; try again when `murderctl status` shows all its "
			"replicas",
			wanted->target, m->group);
	if (m->migrates)
		return admin_refuse(
			flow, ERR_INUSE,
			"a migration or an import of user %.*s has not "
			"finished; see `murderctl status`",
			SLICE_FMT(wanted->user));
	if (m->open == DIRECTORY_MOVES_MAX)
		return admin_refuse(
			flow, ERR_LIMIT,
			"%d users or folders are being moved already, which is "
			"the limit; try again later",
			DIRECTORY_MOVES_MAX);
	m->begun = true;
	return propose(flow, &(struct directory_move_user){
				     .action = DIRECTORY_MOVE_BEGIN,
				     .name = wanted->user,
				     .group = wanted->target,
			     });
}

static struct flow_next without_move(struct flow *flow,
				     struct wanted_move *wanted)
{
	struct moving *m = admin_state(flow);
	const char *reason = directory_move_reason_text(m->reason);

	if (!m->begun)
		wanted->source = m->group;
	if (m->group == wanted->target)
		return end_as(flow, m->begun ? "moved" : "unchanged");
	if (m->group == 0)
		return admin_refuse(flow, ERR_NOTFOUND, "user %.*s was removed",
				    SLICE_FMT(wanted->user));
	if (m->begun)
		return admin_refuse(
			flow, ERR_CANCELLED,
			"user %.*s stays in group %u; the move was rolled "
			"back: %s",
			SLICE_FMT(wanted->user), m->group,
			*reason ? reason : "see the log of its leader");
	return begin(flow, wanted);
}

static struct flow_next decide(struct flow *flow)
{
	struct moving *m = admin_state(flow);

	if (flow->node->stopping || admin_is_gone(m->call))
		return admin_refuse(flow, ERR_UNAVAILABLE,
				    "this node is shutting down; a move that "
				    "has begun goes on");
	if (m->has_move)
		return with_move(flow, &m->wanted);
	return without_move(flow, &m->wanted);
}

static struct flow_next proposed(struct flow *flow)
{
	if (flow->err)
		return admin_refuse_command(flow);
	return admin_is(flow->owner, "wait", "no") ? end_as(flow, "started")
						   : flow_go(flow, LOOK);
}

static const struct flow_step steps[] = {
	[LOOK] = { "look for a move", look, THEN(DECIDE) },
	[DECIDE] = { "begin, cancel or await it", decide,
		     THEN(LOOK, PROPOSED) },
	[PROPOSED] = { "check the result", proposed, THEN(LOOK), TAKES_ERRORS },
};

static void finish(struct admin_call *call)
{
	const struct moving *m = call->state;

	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot read the directory: %s",
			   err_text(call->flow.err));
	else
		admin_ok(call, FIELDS("name", m->wanted.user, "from",
				      m->wanted.source, "to", m->wanted.target,
				      "state", m->outcome));
}

static void move_named(struct admin_call *call)
{
	struct moving *m = call->state;

	m->wanted.user = admin_name(call);
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_user_move(struct admin_call *call)
{
	struct moving *m = admin_new_state(call, sizeof(*m), NULL);

	m->call = call;
	call->what = "user move";
	m->wanted.target = (uint32_t)admin_number(call, "group", 0);
	admin_user_name_find(call, move_named);
}
