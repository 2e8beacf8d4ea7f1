/*
 * `user move` and `rebalance`: they begin moves in the directory, one after the
 * other, and watch them. The work is done by node/jobs/user_moves.c, and goes
 * on if the caller hangs up.
 *
 *   LOOK -> no move yet: BEGIN -> LOOK
 *        -> under way: progress, wait -> LOOK
 *        -> ended: the next user, or the answer
 */
#include "server/admin/accounts/admin_user_move.h"

#include <inttypes.h>

#include "base/mem.h"
#include "cluster/directory/directory_move.h"
#include "cluster/plan/rebalance.h"
#include "server/admin/accounts/admin_user_name.h"

#define LOOK_MS 50

struct moving {
	struct admin_call *call;
	struct arena arena;
	struct rebalance plan; /* of `user move`: one move and no groups */
	bool rebalances;
	size_t at; /* in plan.moves */
	json_t *moved;
	struct timer timer;
	bool stopped;

	/* The current user. */
	bool begun; /* this call has begun the move, or has seen it go on */
	bool cancels;
	enum directory_move_reason reason;

	/* What the last look found. */
	enum err err;
	uint64_t after;
	uint32_t group; /* the user's; 0: there is no such user */
	bool has_target;
	bool migrates;
	bool has_move;
	unsigned open;
	struct directory_move move;
};

/* On a worker. */
static enum err begin_read(const struct admin_call *call,
			   struct store_txn **txn_r)
{
	struct store_env *env = replica_env(node_directory(call->node));

	return env ? store_read_begin(env, txn_r) : ERR_UNAVAILABLE;
}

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
	uint64_t after = 0;
	unsigned count = 0;

	if (!begin_read(call, &txn)) {
		count = directory_moves(txn, &after, moves);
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

/* ---- the answer ---- */

static void answer_rebalance(struct admin_call *call, bool dry)
{
	const struct moving *m = call->state;
	json_t *groups = json_array();

	for (size_t i = 0; i < m->plan.group_count; i++) {
		const struct rebalance_group *one = &m->plan.groups[i];

		json_array_append_new(
			groups, json_pack("{s:I, s:I, s:I, s:I}", "group",
					  (json_int_t)one->group, "weight",
					  (json_int_t)one->weight, "before",
					  (json_int_t)one->before, "after",
					  (json_int_t)one->after));
	}
	admin_ok(call, json_pack("{s:b, s:O, s:o}", "dry", (int)dry, "moves",
				 m->moved, "groups", groups));
}

static void answer_move(struct admin_call *call, const char *state)
{
	const struct moving *m = call->state;
	json_t *result = planned_json(&m->plan.moves[0]);

	json_object_set_new(result, "state", json_string(state));
	admin_ok(call, result);
}

/* ---- one user after the other ---- */

static void look(struct admin_call *call);

static void next_user(struct admin_call *call)
{
	struct moving *m = call->state;

	m->begun = false;
	m->reason = DIRECTORY_MOVE_FINE;
	if (m->at == m->plan.move_count)
		answer_rebalance(call, false);
	else
		look(call);
}

static void arrived(struct admin_call *call)
{
	struct moving *m = call->state;

	if (!m->rebalances) {
		answer_move(call, m->cancels ? "cancelled"
				  : m->begun ? "moved"
					     : "unchanged");
		return;
	}
	if (m->begun && m->group != 0)
		json_array_append_new(m->moved,
				      planned_json(&m->plan.moves[m->at]));
	m->at++;
	next_user(call);
}

static bool waits(const struct admin_call *call)
{
	return !slice_eq(admin_text_or_none(call, "wait"), SLICE_LIT("no"));
}

static void proposed(struct admin_call *call)
{
	const struct moving *m = call->state;

	if (waits(call))
		look(call);
	else
		answer_move(call, m->cancels ? "cancelled" : "started");
}

static void propose(struct admin_call *call,
		    const struct directory_move_user *command)
{
	admin_propose(call, 0, DIRECTORY_MOVE_USER,
		      directory_move_user_encode(command, admin_body(call)),
		      "user move", proposed);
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

static void with_move(struct admin_call *call, struct rebalance_move *wanted)
{
	struct moving *m = call->state;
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
		propose(call, &(struct directory_move_user){
				      .action = DIRECTORY_MOVE_ABORT,
				      .id = m->move.id,
				      .reason = DIRECTORY_MOVE_CANCELLED,
			      });
	} else if (copying && m->move.target != wanted->target) {
		admin_fail(call, ERR_INUSE,
			   "user %s is being moved to group %u; wait for that, "
			   "or cancel it with `murderctl user move %s %u`",
			   m->move.user, m->move.target, m->move.user,
			   m->move.source);
	} else if (m->begun && !waits(call)) {
		answer_move(call, "started");
	} else {
		show_progress(m);
		timer_set(io_loop_timers(call->node->main), &m->timer, LOOK_MS);
	}
}

static void without_move(struct admin_call *call, struct rebalance_move *wanted)
{
	struct moving *m = call->state;
	const char *reason = directory_move_reason_text(m->reason);

	if (!m->begun)
		wanted->source = m->group;
	if (m->group == wanted->target || (m->group == 0 && m->rebalances)) {
		arrived(call);
	} else if (m->group == 0) {
		admin_fail(call, ERR_NOTFOUND, "user %.*s was removed",
			   SLICE_FMT(wanted->user));
	} else if (m->begun) {
		admin_fail(call, ERR_CANCELLED,
			   "user %.*s stays in group %u; the move was rolled "
			   "back: %s",
			   SLICE_FMT(wanted->user), m->group,
			   *reason ? reason : "see the log of its leader");
	} else if (!m->has_target) {
		admin_fail(call, ERR_NOTFOUND,
			   "there is no mail group %u; `murderctl status` "
			   "lists the groups",
			   wanted->target);
	} else if (m->migrates) {
		admin_fail(call, ERR_INUSE,
			   "a migration or an import of user %.*s has not "
			   "finished; see `murderctl status`",
			   SLICE_FMT(wanted->user));
	} else if (m->open == DIRECTORY_MOVES_MAX) {
		admin_fail(call, ERR_LIMIT,
			   "%d users are being moved already, which is the "
			   "limit; try again later",
			   DIRECTORY_MOVES_MAX);
	} else {
		m->begun = true;
		propose(call, &(struct directory_move_user){
				      .action = DIRECTORY_MOVE_BEGIN,
				      .name = wanted->user,
				      .group = wanted->target,
			      });
	}
}

static void stop(struct admin_call *call)
{
	struct moving *m = call->state;

	m->stopped = true;
	if (timer_is_set(&m->timer))
		timer_set(io_loop_timers(call->node->main), &m->timer, 0);
}

static void looked(struct admin_call *call)
{
	struct moving *m = call->state;

	if (m->stopped || admin_is_gone(call))
		admin_fail(call, ERR_UNAVAILABLE,
			   "this node is shutting down; a move that has begun "
			   "goes on");
	else if (m->err)
		admin_fail(call, m->err, "cannot read the directory: %s",
			   err_text(m->err));
	else if (m->has_move)
		with_move(call, &m->plan.moves[m->at]);
	else
		without_move(call, &m->plan.moves[m->at]);
}

static void look_work(struct admin_call *call)
{
	struct moving *m = call->state;
	const struct rebalance_move *wanted = &m->plan.moves[m->at];
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	struct directory_group group;
	struct directory_user user;
	struct store_txn *txn;

	m->err = begin_read(call, &txn);
	if (m->err)
		return;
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
	m->err = store_txn_error(txn);
	store_end(&txn);
}

static void look(struct admin_call *call)
{
	admin_on_pool(call, look_work, looked);
}

static void fired(struct timer *timer)
{
	look(container_of(timer, struct moving, timer)->call);
}

/* ---- the two commands ---- */

static void moving_fini(struct admin_call *call)
{
	struct moving *m = call->state;

	timer_stop(io_loop_timers(call->node->main), &m->timer);
	json_decref(m->moved);
	arena_fini(&m->arena);
	mem_free(m);
}

static struct moving *moving_new(struct admin_call *call)
{
	struct moving *m = mem_zalloc(1, sizeof(*m));

	m->call = call;
	m->moved = json_array();
	timer_init(&m->timer, fired);
	call->state = m;
	call->fini = moving_fini;
	call->stop = stop;
	return m;
}

static void move_named(struct admin_call *call)
{
	struct moving *m = call->state;

	m->plan.moves[0].user =
		arena_slice(&m->arena, admin_text_or_none(call, "name"));
	look(call);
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

static void plan_work(struct admin_call *call)
{
	struct moving *m = call->state;
	struct store_txn *txn;

	m->err = begin_read(call, &txn);
	if (m->err)
		return;
	rebalance_plan(txn, &m->arena, &m->plan);
	m->err = store_txn_error(txn);
	store_end(&txn);
}

static bool is_dry(const struct admin_call *call)
{
	return admin_text_or_none(call, "dry").len > 0;
}

static void planned(struct admin_call *call)
{
	struct moving *m = call->state;

	if (m->err) {
		admin_fail(call, m->err, "cannot read the directory: %s",
			   err_text(m->err));
	} else if (is_dry(call)) {
		for (size_t i = 0; i < m->plan.move_count; i++)
			json_array_append_new(m->moved,
					      planned_json(&m->plan.moves[i]));
		answer_rebalance(call, true);
	} else {
		next_user(call);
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
