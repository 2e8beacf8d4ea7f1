/*
 * `user move` and `rebalance`: they begin moves in the directory, one after the
 * other, and watch them. The work is done by node/jobs/user_moves.c, and goes
 * on if the caller hangs up.
 */
#include "server/admin/accounts/admin_user_move.h"

#include <inttypes.h>

#include "base/mem.h"
#include "cluster/directory/directory_move.h"
#include "cluster/directory/renames/domain_overlap.h"
#include "cluster/plan/rebalance.h"
#include "node/core/node_read.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_list.h"
#include "server/admin/health/stalls.h"
#include "server/conn/server.h"

#define LOOK_MS 50

struct moving {
	struct admin_call *call;
	struct arena arena;
	struct rebalance plan; /* of `user move`: one move and no groups */
	enum err err;          /* of making the plan */
	bool rebalances;
	size_t at;     /* in plan.moves */
	size_t moved;  /* these are gathered at the start of plan.moves */
	size_t listed; /* of those */
	json_t *page;
	const char *outcome; /* of `user move` */

	/* The current user. */
	bool begun; /* this call has begun the move, or has seen it go on */
	bool cancels;
	enum directory_move_reason reason;

	/* What the last look found. */
	uint64_t after;
	uint32_t group; /* the user's; 0: there is no such user */
	bool has_target;
	bool migrates;
	bool has_move;
	unsigned open;
	struct directory_move move;
};

/* ---- words ---- */

static void describe(const struct directory_move *move, struct buf *out)
{
	const char *reason = directory_move_reason_text(move->reason);

	buf_printf(out, "%s, group %u to %u: ", move->user, move->source,
		   move->target);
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
	json = json_pack(
		"{s:o, s:I, s:I, s:s, s:I, s:I, s:I, s:I, s:o}", "name",
		admin_string(slice_str(move->user)), "from",
		(json_int_t)move->source, "to", (json_int_t)move->target,
		"state", steps[move->step % ARRAY_LEN(steps)], "attempt",
		(json_int_t)move->attempt, "copied", (json_int_t)move->done,
		"messages", (json_int_t)move->total, "since_ms",
		(json_int_t)move->since_ms, "text",
		admin_string(buf_slice(&text)));
	buf_fini(&text);
	return json;
}

static json_t *planned_json(const struct rebalance_move *move)
{
	return json_pack("{s:o, s:I, s:I}", "name", admin_string(move->user),
			 "from", (json_int_t)move->source, "to",
			 (json_int_t)move->target);
}

/* ---- status ---- */

static void status_work(struct admin_call *call)
{
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	json_t *list = json_array();
	struct store_txn *txn;
	unsigned count = 0;

	if (node_read_begin(call->node, 0, &txn)) {
		count = stalls_open_moves(call->node->server->stalls, txn,
					  moves);
		store_end(&txn);
	}
	for (unsigned i = 0; i < count; i++)
		json_array_append_new(list, move_json(&moves[i]));
	json_object_set_new(call->state, "user_moves", list);
}

static void status_done(struct admin_call *call)
{
	admin_cluster(call, call->state);
}

void admin_status_user_moves(struct admin_call *call, json_t *result)
{
	call->state = result;
	admin_on_status_thread(call, status_work, status_done);
}

/* ---- one user after the other ---- */

enum {
	NEXT,
	LOOK,
	DECIDE,
	PROPOSED
};

static bool waits(const struct admin_call *call)
{
	return !slice_eq(admin_text_or_none(call, "wait"), SLICE_LIT("no"));
}

static struct flow_next end_as(struct flow *flow, const char *outcome)
{
	struct moving *m = admin_state(flow);

	m->outcome = m->cancels ? "cancelled" : outcome;
	return flow_end(flow, ERR_NONE);
}

static struct flow_next next_user(struct flow *flow)
{
	struct moving *m = admin_state(flow);

	m->begun = false;
	m->reason = DIRECTORY_MOVE_FINE;
	return flow_go(flow, m->at < m->plan.move_count ? LOOK : FLOW_DONE);
}

static enum err read_move(struct flow *flow, struct store_txn *txn)
{
	struct moving *m = admin_state(flow);
	const struct rebalance_move *wanted = &m->plan.moves[m->at];
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	struct directory_group group;
	struct directory_user user;

	m->group =
		directory_user_find(txn, wanted->user, &user) ? user.group : 0;
	m->has_target = directory_group_find(txn, wanted->target, &group);
	m->migrates = directory_move_meets_migration(txn, wanted->user);
	m->open = directory_moves(txn, &m->after, moves);
	m->has_move = false;
	for (unsigned i = 0; i < m->open && !m->has_move; i++) {
		m->move = moves[i];
		m->has_move = slice_eq(slice_str(m->move.user), wanted->user);
	}
	return ERR_NONE;
}

static enum err look_work(struct flow *flow)
{
	return flow_read(flow, 0, read_move);
}

static struct flow_next look(struct flow *flow)
{
	return flow_on_pool(flow, look_work, DECIDE);
}

static enum err check_overlap(struct flow *flow, struct store_txn *txn)
{
	struct admin_call *call = flow->owner;

	return domain_overlap_refuses(txn, DIRECTORY_MOVE_USER,
				      buf_slice(&flow->proposal.body),
				      &call->why)
		       ? ERR_CANNOT
		       : ERR_NONE;
}

static struct flow_next propose(struct flow *flow,
				const struct directory_move_user *command)
{
	enum err err = directory_move_user_encode(command, flow_command(flow));

	if (!err)
		err = flow_read(flow, 0, check_overlap);
	if (err == ERR_CANNOT)
		return flow_end(flow, err);
	return flow_propose(flow, 0, DIRECTORY_MOVE_USER, err, PROPOSED);
}

static void show_progress(struct moving *m)
{
	struct buf text = { 0 };

	describe(&m->move, &text);
	if (m->rebalances)
		admin_progress_step(m->call, buf_slice(&text), m->at,
				    m->plan.move_count);
	else
		admin_progress_step(m->call, buf_slice(&text), m->move.done,
				    m->move.total);
	buf_fini(&text);
}

static struct flow_next with_move(struct flow *flow,
				  struct rebalance_move *wanted)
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
	if (copying && m->move.source == wanted->target && !m->rebalances) {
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
	if (m->begun && !waits(m->call))
		return end_as(flow, "started");
	show_progress(m);
	return flow_delay(flow, LOOK_MS, LOOK);
}

static struct flow_next arrived(struct flow *flow)
{
	struct moving *m = admin_state(flow);

	if (!m->rebalances)
		return end_as(flow, m->begun ? "moved" : "unchanged");
	if (m->begun && m->group != 0)
		m->plan.moves[m->moved++] = m->plan.moves[m->at];
	m->at++;
	return flow_go(flow, NEXT);
}

static struct flow_next without_move(struct flow *flow,
				     struct rebalance_move *wanted)
{
	struct moving *m = admin_state(flow);
	const char *reason = directory_move_reason_text(m->reason);

	if (!m->begun)
		wanted->source = m->group;
	if (m->group == wanted->target || (m->group == 0 && m->rebalances))
		return arrived(flow);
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
	if (!m->has_target)
		return admin_refuse(
			flow, ERR_NOTFOUND,
			"there is no mail group %u; `murderctl status` "
			"lists the groups",
			wanted->target);
	if (m->migrates)
		return admin_refuse(
			flow, ERR_INUSE,
			"a migration or an import of user %.*s has not "
			"finished; see `murderctl status`",
			SLICE_FMT(wanted->user));
	if (m->open == DIRECTORY_MOVES_MAX)
		return admin_refuse(
			flow, ERR_LIMIT,
			"%d users are being moved already, which is the "
			"limit; try again later",
			DIRECTORY_MOVES_MAX);
	m->begun = true;
	return propose(flow, &(struct directory_move_user){
				     .action = DIRECTORY_MOVE_BEGIN,
				     .name = wanted->user,
				     .group = wanted->target,
			     });
}

static struct flow_next decide(struct flow *flow)
{
	struct moving *m = admin_state(flow);

	if (flow->node->stopping || admin_is_gone(m->call))
		return admin_refuse(flow, ERR_UNAVAILABLE,
				    "this node is shutting down; a move that "
				    "has begun goes on");
	if (m->has_move)
		return with_move(flow, &m->plan.moves[m->at]);
	return without_move(flow, &m->plan.moves[m->at]);
}

static struct flow_next proposed(struct flow *flow)
{
	if (flow->err)
		return admin_refuse_command(flow);
	return waits(flow->owner) ? flow_go(flow, LOOK)
				  : end_as(flow, "started");
}

static const struct flow_step steps[] = {
	[NEXT] = { "take the next user", next_user, THEN(LOOK) },
	[LOOK] = { "look for a move", look, THEN(DECIDE) },
	[DECIDE] = { "begin, cancel or await it", decide,
		     THEN(NEXT, LOOK, PROPOSED) },
	[PROPOSED] = { "check the result", proposed, THEN(LOOK), TAKES_ERRORS },
};

/* ---- the answer ---- */

static bool is_dry(const struct admin_call *call)
{
	return admin_text_or_none(call, "dry").len > 0;
}

enum {
	FORMAT,
	SEND
};

static enum err format_moves(struct flow *flow)
{
	struct moving *m = admin_state(flow);

	for (unsigned i = 0; i < ADMIN_PAGE_ROWS && m->listed < m->moved; i++)
		json_array_append_new(
			m->page, planned_json(&m->plan.moves[m->listed++]));
	return ERR_NONE;
}

static struct flow_next format_page(struct flow *flow)
{
	return flow_on_pool(flow, format_moves, SEND);
}

static struct flow_next send_page(struct flow *flow)
{
	const struct moving *m = admin_state(flow);

	if (m->listed == m->moved)
		return flow_end(flow, ERR_NONE);
	return admin_send_items(flow, "moves", m->page, FORMAT);
}

static const struct flow_step list_steps[] = {
	[FORMAT] = { "format a page of moves", format_page, THEN(SEND) },
	[SEND] = { "send it", send_page, THEN(FORMAT), WAITS_LONG },
};

static void answer_rebalance(struct admin_call *call)
{
	const struct moving *m = call->state;
	json_t *groups;

	if (call->flow.err) {
		admin_list_fail(call);
		return;
	}
	groups = json_array();
	for (size_t i = 0; i < m->plan.group_count; i++) {
		const struct rebalance_group *one = &m->plan.groups[i];

		json_array_append_new(
			groups, json_pack("{s:I, s:I, s:I, s:I}", "group",
					  (json_int_t)one->group, "weight",
					  (json_int_t)one->weight, "before",
					  (json_int_t)one->before, "after",
					  (json_int_t)one->after));
	}
	admin_ok(call, json_pack("{s:b, s:O, s:o}", "dry", (int)is_dry(call),
				 "moves", m->page, "groups", groups));
}

static void answer_move(struct admin_call *call, const char *state)
{
	const struct moving *m = call->state;
	json_t *result = planned_json(&m->plan.moves[0]);

	json_object_set_new(result, "state", json_string(state));
	admin_ok(call, result);
}

static void finish(struct admin_call *call)
{
	const struct moving *m = call->state;
	enum err err = m->err ? m->err : call->flow.err;

	if (err)
		admin_fail(call, err, "cannot read the directory: %s",
			   err_text(err));
	else if (m->rebalances)
		admin_start(call, list_steps, ARRAY_LEN(list_steps),
			    answer_rebalance);
	else
		answer_move(call, m->outcome);
}

/* ---- the two commands ---- */

static void moving_fini(struct admin_call *call)
{
	struct moving *m = call->state;

	json_decref(m->page);
	arena_fini(&m->arena);
	mem_free(m);
}

static struct moving *moving_new(struct admin_call *call)
{
	struct moving *m = mem_zalloc(1, sizeof(*m));

	m->call = call;
	m->page = json_array();
	call->state = m;
	call->fini = moving_fini;
	call->what = "user move";
	return m;
}

static void move_named(struct admin_call *call)
{
	struct moving *m = call->state;

	m->plan.moves[0].user =
		arena_slice(&m->arena, admin_text_or_none(call, "name"));
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_user_move(struct admin_call *call)
{
	struct moving *m;
	struct slice text;
	uint64_t group;

	if (!admin_text(call, "group", &text) ||
	    !admin_all_know(call, DIRECTORY_MOVE_USER))
		return;
	if (!slice_to_u64(text, DIRECTORY_GROUPS_MAX, &group) || group == 0) {
		admin_fail(call, ERR_INVALID,
			   "GROUP must be the number of a mail group, from 1; "
			   "`murderctl status` lists the groups");
		return;
	}
	m = moving_new(call);
	m->plan.moves = ARENA_NEW(&m->arena, struct rebalance_move);
	m->plan.move_count = 1;
	m->plan.moves[0].target = (uint32_t)group;
	admin_user_name_find(call, move_named);
}

static enum err read_plan(struct flow *flow, struct store_txn *txn)
{
	struct moving *m = admin_state(flow);

	rebalance_plan(txn, &m->arena, &m->plan);
	return ERR_NONE;
}

static void plan_work(struct admin_call *call)
{
	struct moving *m = call->state;

	m->err = flow_read(&call->flow, 0, read_plan);
}

static void planned(struct admin_call *call)
{
	struct moving *m = call->state;

	if (m->err) {
		finish(call);
	} else if (is_dry(call)) {
		m->moved = m->plan.move_count;
		finish(call);
	} else {
		admin_start(call, steps, ARRAY_LEN(steps), finish);
	}
}

static void plan(struct admin_call *call)
{
	admin_on_pool(call, plan_work, planned);
}

void admin_rebalance(struct admin_call *call)
{
	if (!is_dry(call) && !admin_all_know(call, DIRECTORY_MOVE_USER))
		return;
	json_object_del(call->args, "wait");
	moving_new(call)->rebalances = true;
	admin_read_index(call, 0, plan);
}
