/*
 * Going on with what is left (recover.h).
 *
 * GROUP 0, if it is lost -> MASTER: this node may vote in it -> MEMBERS: who is
 * silent is removed, one after the other -> GROUP n .. -> done
 *
 * GROUP is: LEAD (log loop) -> WAIT until the replica serves as the leader. The
 * directory comes first, as all others need its records.
 *
 * Failures: a step that fails ends it with the reason; nothing has to be
 * undone, and whoever begins it anew finds less to do.
 */
#include "node/control/recover.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "node/core/trust/trust.h"
#include "raft/replica/replica_recover.h"
#include "node/core/node.h"
#include "node/core/roster.h"
#include "node/control/reports.h"
#include "node/control/survey.h"
#include "node/mesh/peers_strangers.h"

#define RECOVER_LOOK_MS 50    /* does it lead? */
#define RECOVER_WAIT_MS 30000 /* an election, and a slow disk */

struct recover {
	struct node *node;
	recover_done *done;
	void *arg;
	struct recover_plan plan;
	unsigned place;     /* in node->groups */
	unsigned next_lost; /* in the plan */

	/* the group under way */
	struct survey survey;
	uint64_t left[COMPAT_SERVERS_MAX];
	struct replica_recovery recovery;
	struct timer look;
	struct timer again;
	bool ends_catch_up;
	uint64_t until_ms;
	struct task task;
	enum err err;

	struct proposal proposal;
	struct buf why;
};

/* ---- looking ---- */

static void add_lost(struct recover_plan *plan,
		     const struct survey_server *server)
{
	uint32_t node = survey_node(server);
	unsigned place = 0;

	while (place < plan->count && plan->lost[place].node < node)
		place++;
	if (place < plan->count && plan->lost[place].node == node)
		return;
	if (plan->count == RECOVER_LOST_MAX)
		return;
	memmove(&plan->lost[place + 1], &plan->lost[place],
		(plan->count - place) * sizeof(plan->lost[0]));
	plan->count++;
	plan->lost[place].node = node;
	memcpy(plan->lost[place].name, server->name, sizeof(server->name));
}

static void plan_group(struct recover_plan *plan, const struct survey *survey)
{
	if (survey->verdict != SURVEY_LOST)
		return;
	plan->groups++;
	for (unsigned i = 0; i < survey->count; i++)
		if (!survey->servers[i].alive)
			add_lost(plan, &survey->servers[i]);
}

/* Nothing can be recorded without the directory: false if it must wait. */
static bool directory_allows(const struct survey *survey, struct buf *why)
{
	if (survey->verdict == SURVEY_ELSEWHERE && !survey->best->votes)
		buf_printf(why,
			   "%s has the newest tables of the directory: run "
			   "`murderctl recover` there",
			   survey->best->name);
	else if (survey->verdict == SURVEY_ELSEWHERE)
		buf_printf(why,
			   "%s has a newer replica of the directory (entry "
			   "%llu of term %llu; this node has entry %llu of "
			   "term %llu): run `murderctl recover` there",
			   survey->best->name,
			   (unsigned long long)survey->best->last_index,
			   (unsigned long long)survey->best->last_term,
			   (unsigned long long)survey->last_index,
			   (unsigned long long)survey->last_term);
	else if (survey->verdict == SURVEY_BROKEN)
		buf_add_str(why, "the directory has lost its majority, and the "
				 "local replica is parked, has no tables, or "
				 "is catching up from a node that is still "
				 "reachable: try again in half a minute, and "
				 "see `murderctl status`");
	else if (survey->verdict == SURVEY_WAITS)
		buf_add_str(
			why,
			"a majority of the directory's voters is "
			"reachable: it will elect a leader soon; nodes "
			"that have lost their logs do not vote, so stop those "
			"first");
	else
		return true;
	return false;
}

static enum err look_at_groups(const struct node *node, struct survey *survey,
			       struct recover_plan *plan, struct buf *why)
{
	unsigned count = atomic_load(&node->group_count);

	for (unsigned i = 0; i < count; i++) {
		if (!survey_group(node, node_group(node, i)->number, survey))
			continue;
		if (i == 0 && !directory_allows(survey, why))
			return ERR_STALE;
		if (survey->steps_down) {
			buf_printf(why,
				   "group %u has only just lost its majority: "
				   "run this command again in a few seconds",
				   survey->group);
			return ERR_BUSY;
		}
		plan_group(plan, survey);
	}
	if (plan->groups)
		return ERR_NONE;
	buf_add_str(why, "no group needs recovery from this node");
	return ERR_NOTFOUND;
}

/* A member that refuses this node sends no reports, but it is not lost. */
static enum err check_refusals(const struct node *node,
			       const struct recover_plan *plan, struct buf *why)
{
	for (unsigned i = 0; i < plan->count; i++) {
		if (!roster_is_unknown_to(node->roster, plan->lost[i].node))
			continue;
		roster_describe_refusal(node->roster,
					slice_str(plan->lost[i].name), why);
		return ERR_STALE;
	}
	return ERR_NONE;
}

/* Recovery here would discard all that was written since that join. */
static enum err check_missed_join(const struct node *node, struct buf *why)
{
	uint32_t unknown = peers_unknown_member(
		node->peers, clock_mono_ms(io_loop_clock(node->main)));

	if (unknown == 0)
		return ERR_NONE;
	buf_printf(why,
		   "this node seems to have missed the join of node %u, which "
		   "keeps connecting and may have newer mail: see `murderctl "
		   "status` there; if it is not a member, stop or block it",
		   unknown);
	return ERR_STALE;
}

enum err recover_look(const struct node *node, struct recover_plan *plan_r,
		      struct buf *why)
{
	struct survey *survey;
	enum err err;

	*plan_r = (struct recover_plan){ 0 };
	if (reports_listened_ms(node->reports) < SURVEY_LISTEN_MS) {
		buf_printf(why,
			   "this node has just started: it waits %d seconds "
			   "for other nodes to report",
			   SURVEY_LISTEN_MS / 1000);
		return ERR_BUSY;
	}
	survey = mem_zalloc(1, sizeof(*survey));
	err = look_at_groups(node, survey, plan_r, why);
	mem_free(survey);
	if (!err)
		err = check_missed_join(node, why);
	return err ? err : check_refusals(node, plan_r, why);
}

/* ---- the end ---- */

static void finish(struct recover *recover, enum err err)
{
	struct node *node = recover->node;

	node->recover = NULL;
	if (err)
		LOG_ERROR("recover: %s: %s", buf_cstr(&recover->why),
			  err_text(err));
	recover->done(recover->arg, err, buf_cstr(&recover->why));
	proposal_fini(&recover->proposal);
	buf_fini(&recover->why);
	mem_free(recover);
	if (node->stop_asked)
		node_stop(node);
}

/* ---- GROUP ---- */

static void group_next(struct recover *recover);
static void members_begin(struct recover *recover);

static void group_done(struct recover *recover)
{
	bool was_directory = recover->survey.group == 0;

	recover->place++;
	if (was_directory)
		members_begin(recover);
	else
		group_next(recover);
}

static uint64_t now_ms(const struct recover *recover)
{
	return clock_mono_ms(io_loop_clock(recover->node->main));
}

static void look(struct timer *timer)
{
	struct recover *recover = container_of(timer, struct recover, look);
	struct replica_status status;

	replica_get_status(node_replica(recover->node, recover->survey.group),
			   &status);
	if (status.leader) {
		group_done(recover);
	} else if (now_ms(recover) >= recover->until_ms ||
		   recover->node->stop_asked) {
		buf_printf(&recover->why, "group %u has no leader yet",
			   recover->survey.group);
		finish(recover, ERR_TIMEOUT);
	} else {
		timer_set(io_loop_timers(recover->node->main), timer,
			  RECOVER_LOOK_MS);
	}
}

static void led(struct task *task)
{
	struct recover *recover = container_of(task, struct recover, task);

	recover->ends_catch_up |= recover->err == ERR_BUSY;
	if (recover->ends_catch_up &&
	    (recover->err == ERR_BUSY || recover->err == ERR_INUSE) &&
	    now_ms(recover) < recover->until_ms && !recover->node->stop_asked) {
		timer_set(io_loop_timers(recover->node->main), &recover->again,
			  RECOVER_LOOK_MS);
		return;
	}
	if (recover->err) {
		buf_printf(&recover->why, "group %u", recover->survey.group);
		finish(recover, recover->err);
		return;
	}
	recover->until_ms = now_ms(recover) + RECOVER_WAIT_MS;
	timer_set(io_loop_timers(recover->node->main), &recover->look,
		  RECOVER_LOOK_MS);
}

static void lead(struct task *task)
{
	struct recover *recover = container_of(task, struct recover, task);
	struct node *node = recover->node;

	recover->err = replica_recover(
		node_replica(node, recover->survey.group), &recover->recovery);
	task_post(io_loop_executor(node->main), task, led);
}

static void lead_again(struct timer *timer)
{
	struct recover *recover = container_of(timer, struct recover, again);

	task_post(io_loop_executor(recover->node->log), &recover->task, lead);
}

static void group_lead(struct recover *recover)
{
	const struct survey *survey = &recover->survey;
	struct replica_recovery *recovery = &recover->recovery;

	recover->ends_catch_up = false;
	recover->until_ms = now_ms(recover) + RECOVER_WAIT_MS;
	*recovery = (struct replica_recovery){
		.left = recover->left,
		.deposes = survey_goes_back(survey),
	};
	for (unsigned i = 0; i < survey->count; i++) {
		const struct survey_server *server = &survey->servers[i];

		if (server->term > recovery->term)
			recovery->term = server->term;
		if (server->votes &&
		    survey_node(server) != recover->node->identity.node)
			recover->left[recovery->left_count++] = server->raft_id;
	}
	task_post(io_loop_executor(recover->node->log), &recover->task, lead);
}

static void group_next(struct recover *recover)
{
	struct node *node = recover->node;

	for (; recover->place < atomic_load(&node->group_count);
	     recover->place++) {
		uint32_t group = node_group(node, recover->place)->number;

		if (survey_group(node, group, &recover->survey) &&
		    recover->survey.verdict == SURVEY_LOST) {
			group_lead(recover);
			return;
		}
	}
	finish(recover, ERR_NONE);
}

/* ---- MASTER, MEMBERS ---- */

static void member_next(struct recover *recover);

static void member_set(struct proposal *proposal)
{
	struct recover *recover = proposal->owner;

	/* Somebody was faster: its row is looked at again. */
	if (proposal->err && proposal->err != ERR_STALE) {
		buf_add_str(&recover->why, "cannot update a member record");
		finish(recover, proposal->err);
	} else {
		member_next(recover);
	}
}

static struct buf *command_of(struct recover *recover, uint16_t kind)
{
	proposal_fini(&recover->proposal);
	proposal_init(&recover->proposal, io_loop_executor(recover->node->main),
		      recover);
	recover->proposal.kind = kind;
	recover->proposal.version = DIRECTORY_COMMAND_VERSION;
	return &recover->proposal.body;
}

static void member_change(struct recover *recover,
			  struct directory_member_set *command)
{
	recover->err = directory_member_set_encode(
		command, command_of(recover, DIRECTORY_MEMBER_SET));
}

/* Somebody must be left who votes in the directory. */
static bool change_self(struct recover *recover, struct store_txn *txn)
{
	struct directory_member_set command = {
		.fields = DIRECTORY_MEMBER_ROLES,
	};
	const struct node *node = recover->node;
	struct replica_status status;

	replica_get_status(node_directory(node), &status);
	if (!status.leader && trust_of(node, node->identity.node) != TRUST_FULL)
		return false; /* a master is left, and would refuse it */
	if (!directory_member_find(txn, node->identity.node, &command.member) ||
	    (command.member.roles & DIRECTORY_ROLE_MASTER) != 0)
		return false;
	command.member.roles |= DIRECTORY_ROLE_MASTER;
	member_change(recover, &command);
	return true;
}

static bool change_lost(struct recover *recover, struct store_txn *txn)
{
	struct directory_member_set command = {
		.fields = DIRECTORY_MEMBER_STATE,
	};

	for (; recover->next_lost < recover->plan.count; recover->next_lost++) {
		uint32_t node = recover->plan.lost[recover->next_lost].node;

		if (!directory_member_find(txn, node, &command.member) ||
		    command.member.state == DIRECTORY_MEMBER_REMOVED)
			continue;
		if (lost_node_get(txn, node) == LOST_NODE_NONE) {
			recover->err = lost_node_encode(
				node, LOST_NODE_LOST,
				command_of(recover, DIRECTORY_SETTING_PUT));
			return true;
		}
		command.member.state = DIRECTORY_MEMBER_REMOVED;
		command.member.successor = 0;
		member_change(recover, &command);
		return true;
	}
	return false;
}

static void member_next(struct recover *recover)
{
	struct replica *directory = node_directory(recover->node);
	struct store_env *env = replica_env(directory);
	struct store_txn *txn;
	bool more;

	recover->err = ERR_NONE;
	if (!env || store_read_begin(env, &txn)) {
		buf_add_str(&recover->why, "cannot read the directory");
		finish(recover, ERR_UNAVAILABLE);
		return;
	}
	more = change_self(recover, txn) || change_lost(recover, txn);
	store_end(&txn);
	if (recover->err) {
		finish(recover, recover->err);
		return;
	}
	if (!more) {
		group_next(recover);
		return;
	}
	replica_propose(directory, &recover->proposal, member_set);
}

static void members_begin(struct recover *recover)
{
	recover->next_lost = 0;
	member_next(recover);
}

/* ---- the beginning ---- */

static void begin(struct task *task)
{
	struct recover *recover = container_of(task, struct recover, task);

	if (recover->err)
		finish(recover, recover->err);
	else if (survey_group(recover->node, 0, &recover->survey) &&
		 recover->survey.verdict == SURVEY_LOST)
		group_lead(recover);
	else
		group_done(recover); /* the directory is well */
}

void recover_begin(struct node *node, const struct recover_plan *plan,
		   recover_done *done, void *arg)
{
	struct recover *recover = mem_zalloc(1, sizeof(*recover));

	recover->node = node;
	recover->plan = *plan;
	recover->done = done;
	recover->arg = arg;
	timer_init(&recover->again, lead_again);
	timer_init(&recover->look, look);
	proposal_init(&recover->proposal, io_loop_executor(node->main),
		      recover);
	if (node->recover) {
		buf_add_str(&recover->why, "another recovery is in progress");
		recover->err = ERR_INUSE;
	} else {
		node->recover = recover;
	}
	task_post(io_loop_executor(node->main), &recover->task, begin);
}
