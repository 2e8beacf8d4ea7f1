/*
 * The stages of a wipe that concern the logs: catching up, cutting each group's
 * log, and replacing the files of the WAL.
 */
#include "server/wipe/wipe_impl.h"

#include "raft/wal/wal_wipe.h"

static struct flow_next on_log_loop(struct flow *flow, flow_work *work,
				    unsigned next)
{
	return flow_on(flow, io_loop_executor(flow->node->log), work, next);
}

static struct flow_next end_of_groups(struct flow *flow, enum err err)
{
	return flow_end(flow, err == ERR_END ? ERR_NONE : err);
}

/* ---- catching up ---- */

static struct flow_next catch_up(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	enum err err = wipe_find_replica(wipe);

	if (err)
		return end_of_groups(flow, err);
	wipe->place++;
	return flow_read_index_of(flow, wipe->replica, 0);
}

static const struct flow_step catch_up_steps[] = {
	{ "catch up", catch_up, THEN(0) },
};

const struct flow_table wipe_catch_up_table =
	FLOW_TABLE("a wipe", catch_up_steps);

/* ---- the cut ---- */

enum {
	NEXT_GROUP,
	CUT,
	CUT_FURTHER,
	PROPOSED
};

static struct flow_next next_group(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	enum err err = wipe_find_replica(wipe);

	if (err)
		return end_of_groups(flow, err);
	wipe->place++;
	wipe->cut = (struct replica_cut){ 0 };
	wipe_begin_wait(wipe);
	return flow_go(flow, CUT);
}

static enum err cut_step(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	return replica_cut_step(wipe->replica, &wipe->cut);
}

static struct flow_next cut(struct flow *flow)
{
	return on_log_loop(flow, cut_step, CUT_FURTHER);
}

/* A CANCEL of an unused operation changes nothing, and any member may. */
static struct flow_next cut_further(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	if (wipe->cut.state == REPLICA_CUT_DONE)
		return flow_go(flow, NEXT_GROUP);
	if (wipe->cut.state != REPLICA_CUT_NEEDS_ENTRY)
		return wipe_wait(flow, CUT);
	(void)flow_command(flow);
	return flow_propose_at(flow, wipe->replica, COMMAND_CANCEL, ERR_NONE,
			       PROPOSED);
}

static struct flow_next proposed(struct flow *flow)
{
	if (flow->err && flow->err != ERR_CANCELLED)
		return flow_end(flow, flow->err);
	return wipe_wait(flow, CUT);
}

static const struct flow_step cut_steps[] = {
	[NEXT_GROUP] = { "choose a group", next_group, THEN(CUT) },
	[CUT] = { "cut its log", cut, THEN(CUT_FURTHER) },
	[CUT_FURTHER] = { "add an entry", cut_further,
			  THEN(NEXT_GROUP, CUT, PROPOSED) },
	[PROPOSED] = { "wait for the cut", proposed, THEN(CUT), TAKES_ERRORS },
};

const struct flow_table wipe_cut_table = FLOW_TABLE("a wipe", cut_steps);

/* ---- the WAL ---- */

enum {
	BEGIN,
	POLL,
	POLLED,
	GIVE_UP,
	FINISH
};

static enum err begin_wal(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	wipe->position = wal_wipe_begin(flow->node->wal);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	return on_log_loop(flow, begin_wal, POLL);
}

static enum err poll_wal(struct flow *flow)
{
	enum err err = wal_wipe_poll(flow->node->wal);

	if (!err)
		wal_wipe_end(flow->node->wal);
	return err;
}

static struct flow_next poll_once(struct flow *flow)
{
	if (flow->err)
		return flow_check(flow, flow->err, GIVE_UP);
	return on_log_loop(flow, poll_wal, POLLED);
}

static struct flow_next polled(struct flow *flow)
{
	if (flow->err == ERR_BUSY)
		return wipe_wait(flow, POLL);
	return flow_check(flow, flow->err, flow->err ? GIVE_UP : FINISH);
}

static enum err end_wal(struct flow *flow)
{
	wal_wipe_end(flow->node->wal);
	return flow->err;
}

static struct flow_next give_up(struct flow *flow)
{
	return on_log_loop(flow, end_wal, FLOW_DONE);
}

static enum err finish_wal(struct flow *flow)
{
	const struct wipe *wipe = flow->owner;

	return wal_wipe_finish(flow->node->wal, wipe->position);
}

static struct flow_next finish(struct flow *flow)
{
	return flow_on_pool(flow, finish_wal, FLOW_DONE);
}

static const struct flow_step wal_steps[] = {
	[BEGIN] = { "stop reusing files", begin, THEN(POLL) },
	[POLL] = { "move to new files", poll_once, THEN(POLLED, GIVE_UP),
		   TAKES_ERRORS },
	[POLLED] = { "wait for the WAL", polled, THEN(POLL, GIVE_UP, FINISH),
		     TAKES_ERRORS },
	[GIVE_UP] = { "reuse files again", give_up, THEN_END, TAKES_ERRORS },
	[FINISH] = { "delete the old files", finish, THEN_END },
};

const struct flow_table wipe_wal_table = FLOW_TABLE("a wipe", wal_steps);
