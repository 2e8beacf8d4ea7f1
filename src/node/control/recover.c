/*
 * Going on with what is left (recover.h).
 *
 * The directory comes first, as all other groups need its records. Then this
 * node becomes a master, the silent members are removed, and the mail groups
 * follow.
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
#include "node/flow/flow.h"
#include "raft/replica/replica_recover.h"
#include "node/core/node.h"
#include "node/core/roster.h"
#include "node/control/reports.h"
#include "node/control/survey.h"
#include "node/mesh/peers_strangers.h"

#define RECOVER_LOOK_MS 50    /* does it lead? */
#define RECOVER_WAIT_MS 30000 /* an election, and a slow disk */

struct recover {
	struct flow flow;
	recover_done *done;
	void *arg;
	struct recover_plan plan;
	unsigned place;     /* in node->groups */
	unsigned next_lost; /* in the plan */

	/* the group under way */
	struct survey survey;
	uint64_t left[COMPAT_SERVERS_MAX];
	struct replica_recovery recovery;
	bool ends_catch_up;
	uint64_t until_ms;

	uint16_t kind; /* of the command for the members */
	struct buf why;
};

enum {
	NEXT_GROUP,
	LEAD,
	LED,
	AWAIT_LEAD,
	MEMBERS,
	MEMBER_SET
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

/* ---- one group ---- */

static void plan_lead(struct recover *recover)
{
	const struct survey *survey = &recover->survey;
	struct replica_recovery *recovery = &recover->recovery;

	recover->ends_catch_up = false;
	recover->until_ms = flow_now_ms(&recover->flow) + RECOVER_WAIT_MS;
	*recovery = (struct replica_recovery){
		.left = recover->left,
		.deposes = survey_goes_back(survey),
	};
	for (unsigned i = 0; i < survey->count; i++) {
		const struct survey_server *server = &survey->servers[i];

		if (server->term > recovery->term)
			recovery->term = server->term;
		if (server->votes &&
		    survey_node(server) != recover->flow.node->identity.node)
			recover->left[recovery->left_count++] = server->raft_id;
	}
}

static struct flow_next next_group(struct flow *flow)
{
	struct recover *recover = flow->owner;
	struct node *node = flow->node;

	if (node->recover != recover) {
		buf_add_str(&recover->why, "another recovery is in progress");
		return flow_end(flow, ERR_INUSE);
	}
	while (recover->place < atomic_load(&node->group_count)) {
		uint32_t group = node_group(node, recover->place++)->number;

		if (survey_group(node, group, &recover->survey) &&
		    recover->survey.verdict == SURVEY_LOST) {
			plan_lead(recover);
			return flow_go(flow, LEAD);
		}
		if (group == 0)
			return flow_go(flow, MEMBERS);
	}
	return flow_end(flow, ERR_NONE);
}

static enum err take_lead(struct flow *flow)
{
	struct recover *recover = flow->owner;

	return replica_recover(node_replica(flow->node, recover->survey.group),
			       &recover->recovery);
}

static struct flow_next lead(struct flow *flow)
{
	return flow_on(flow, io_loop_executor(flow->node->log), take_lead, LED);
}

static bool may_wait(const struct recover *recover)
{
	return flow_now_ms(&recover->flow) < recover->until_ms &&
	       !recover->flow.node->stop_asked;
}

static struct flow_next led(struct flow *flow)
{
	struct recover *recover = flow->owner;
	enum err err = flow->err;

	recover->ends_catch_up |= err == ERR_BUSY;
	if (recover->ends_catch_up && (err == ERR_BUSY || err == ERR_INUSE) &&
	    may_wait(recover))
		return flow_delay(flow, RECOVER_LOOK_MS, LEAD);
	if (err) {
		buf_printf(&recover->why, "group %u", recover->survey.group);
		return flow_end(flow, err);
	}
	recover->until_ms = flow_now_ms(flow) + RECOVER_WAIT_MS;
	return flow_delay(flow, RECOVER_LOOK_MS, AWAIT_LEAD);
}

static struct flow_next await_lead(struct flow *flow)
{
	struct recover *recover = flow->owner;
	uint32_t group = recover->survey.group;

	if (node_leads(flow->node, group))
		return flow_go(flow, group == 0 ? MEMBERS : NEXT_GROUP);
	if (may_wait(recover))
		return flow_delay(flow, RECOVER_LOOK_MS, AWAIT_LEAD);
	buf_printf(&recover->why, "group %u has no leader yet", group);
	return flow_end(flow, ERR_TIMEOUT);
}

/* ---- the members; ERR_END: no such change is left ---- */

static enum err set_member(struct recover *recover,
			   const struct directory_member_set *command)
{
	recover->kind = DIRECTORY_MEMBER_SET;
	return directory_member_set_encode(command,
					   flow_command(&recover->flow));
}

/* Somebody must be left who votes in the directory. */
static enum err change_self(struct recover *recover, struct store_txn *txn)
{
	struct directory_member_set command = {
		.fields = DIRECTORY_MEMBER_ROLES,
	};
	const struct node *node = recover->flow.node;

	if (!node_leads(node, 0) &&
	    trust_of(node, node->identity.node) != TRUST_FULL)
		return ERR_END; /* a master is left, and would refuse it */
	if (!directory_member_find(txn, node->identity.node, &command.member) ||
	    (command.member.roles & DIRECTORY_ROLE_MASTER) != 0)
		return ERR_END;
	command.member.roles |= DIRECTORY_ROLE_MASTER;
	return set_member(recover, &command);
}

static enum err change_lost(struct recover *recover, struct store_txn *txn)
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
			recover->kind = DIRECTORY_SETTING_PUT;
			return lost_node_encode(node, LOST_NODE_LOST,
						flow_command(&recover->flow));
		}
		command.member.state = DIRECTORY_MEMBER_REMOVED;
		command.member.successor = 0;
		return set_member(recover, &command);
	}
	return ERR_END;
}

static enum err find_change(struct flow *flow, struct store_txn *txn)
{
	enum err err = change_self(flow->owner, txn);

	return err == ERR_END ? change_lost(flow->owner, txn) : err;
}

static struct flow_next change_members(struct flow *flow)
{
	struct recover *recover = flow->owner;
	enum err err = flow_read(flow, 0, find_change);

	if (err == ERR_END)
		return flow_go(flow, NEXT_GROUP);
	if (err == ERR_UNAVAILABLE)
		buf_add_str(&recover->why, "cannot read the directory");
	if (err)
		return flow_end(flow, err);
	return flow_propose_at(flow, node_directory(flow->node), recover->kind,
			       ERR_NONE, MEMBER_SET);
}

/* ERR_STALE: the row has changed meanwhile, and is read again. */
static struct flow_next member_set(struct flow *flow)
{
	struct recover *recover = flow->owner;

	if (!flow->err || flow->err == ERR_STALE)
		return flow_go(flow, MEMBERS);
	buf_add_str(&recover->why, "cannot update a member record");
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[NEXT_GROUP] = { "find a lost group", next_group, THEN(LEAD, MEMBERS) },
	[LEAD] = { "become its only voter", lead, THEN(LED) },
	[LED] = { "read the result", led, THEN(LEAD, AWAIT_LEAD),
		  TAKES_ERRORS },
	[AWAIT_LEAD] = { "wait for the election", await_lead,
			 THEN(AWAIT_LEAD, MEMBERS, NEXT_GROUP) },
	[MEMBERS] = { "change a member", change_members,
		      THEN(MEMBER_SET, NEXT_GROUP) },
	[MEMBER_SET] = { "read the result", member_set, THEN(MEMBERS),
			 TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the recovery", steps);

static void ended(struct flow *flow)
{
	struct recover *recover = flow->owner;
	struct node *node = flow->node;

	if (node->recover == recover)
		node->recover = NULL;
	if (flow->err)
		LOG_ERROR("recover: %s: %s", buf_cstr(&recover->why),
			  err_text(flow->err));
	recover->done(recover->arg, flow->err, buf_cstr(&recover->why));
	buf_fini(&recover->why);
	mem_free(recover);
	if (node->stop_asked)
		node_stop(node);
}

void recover_begin(struct node *node, const struct recover_plan *plan,
		   recover_done *done, void *arg)
{
	struct recover *recover = mem_zalloc(1, sizeof(*recover));

	recover->plan = *plan;
	recover->done = done;
	recover->arg = arg;
	if (!node->recover)
		node->recover = recover;
	flow_init(&recover->flow, node, node->main, recover);
	flow_start(&recover->flow, &table, ended);
}
