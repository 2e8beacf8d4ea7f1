/*
 * Turns what a replica and its state machine report into node events.
 */
#include "node/core/group_hooks.h"

#include "base/log.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/node_courier.h"
#include "node/core/node_groups.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/core/restart/removed.h"
#include "node/core/trust/trust.h"
#include "raft/replica/divergence/divergence.h"
#include "raft/replica/skip/skip.h"

/* ---- what the replicas tell ---- */

/*
 * The log knows a higher start count: a restored or cloned disk. Of the
 * directory alone: proposers of mail groups are in remotes.c.
 */
static void raised(struct task *task)
{
	struct node_group *group =
		container_of(task, struct node_group, raise.task);

	replica_raised(group->replica, node_start_count(group->node));
}

static void hook_raise(void *arg, struct replica *replica unused_arg,
		       uint32_t at_least)
{
	struct node_group *group = arg;

	keeper_raise(group->node, &group->raise, at_least, raised);
}

/* The groups may fence a member that leaves before it hears of its removal. */
static bool is_leaving(const struct node *node)
{
	struct directory_member row;
	struct store_txn *txn;
	bool leaving;

	if (node->identity.removed)
		return true;
	if (!node_read_begin(node, 0, &txn))
		return false;
	leaving = directory_member_find(txn, node->identity.node, &row) &&
		  (row.state == DIRECTORY_MEMBER_LEAVING ||
		   row.state == DIRECTORY_MEMBER_REMOVED);
	return node_read_end(&txn) && leaving;
}

static void stop_main(struct task *task)
{
	struct node *node = container_of(task, struct node, fenced_task);

	node->displaced |= !is_leaving(node);
	node_stop(node);
}

static void hook_fenced(void *arg, struct replica *replica unused_arg)
{
	struct node_group *group = arg;

	node_is_fenced(group->node);
}

void node_is_fenced(struct node *node)
{
	LOG_ERROR("another process is running with this node's id: stopping");
	if (!node->fenced) {
		node->fenced = true;
		task_post(io_loop_executor(node->main), &node->fenced_task,
			  stop_main);
	}
}

static void hook_want_import(void *arg, struct replica *replica,
			     const struct replica_want *want)
{
	struct node_group *group = arg;
	const struct node_event event = {
		.kind = NODE_EVENT_CATCH_UP_WANTED,
		.catch_up = { group->number, replica, want },
	};

	node_publish(&group->node->events, &event);
	if (group->number == 0)
		return;
	presence_lose(group);
	presence_seek(group);
}

static void hook_parked(void *arg, struct replica *replica, const char *why)
{
	struct node_group *group = arg;

	if (removed_has_begun(group->node->removed)) {
		if (group->number != 0)
			presence_end(group);
		return;
	}
	if (group->number == 0 &&
	    replica_divergence(replica) != DIVERGENCE_NONE) {
		LOG_ERROR("the directory has diverged; this node serves no "
			  "clients until it is restarted; see `murderctl "
			  "status`");
		return;
	}
	if (group->number == 0 && replica_fatal_entry(replica)) {
		LOG_ERROR("the directory is parked: %s; see `murderctl status`",
			  why);
		return;
	}
	if (group->number == 0) {
		LOG_ERROR("the directory is parked: %s; this node cannot serve "
			  "clients without it. If other nodes are running, "
			  "remove this node with `murderctl node remove` on "
			  "one of them, move its data directory aside, and "
			  "join it again; on a single node, `murderctl "
			  "salvage` exports the mail",
			  why);
		return;
	}
	LOG_ERROR("group %u is parked: %s; other groups are not affected; see "
		  "`murderctl status`",
		  group->number, why);
	presence_end(group);
}

static uint32_t hook_level(void *arg)
{
	const struct node_group *group = arg;

	return node_feature_level(group->node);
}

static enum err hook_admit(void *arg, uint32_t from,
			   const struct command *command)
{
	const struct node_group *group = arg;
	enum err err =
		trust_check_proposal(group->node, from, group->number, command);

	if (err == ERR_DENIED)
		LOG_WARN("group %u: refused a command of kind %u from node %u: "
			 "its roles do not allow it",
			 group->number, command->kind, from);
	return err;
}

/* A provisional replica takes only its queues of events, which come first. */
static enum err hook_admit_own(void *arg, const struct command *command)
{
	struct node_group *group = arg;

	if (!atomic_load(&group->provisional) ||
	    command->kind == COMMAND_REGISTER)
		return ERR_NONE;
	if (command_op_is_claim(&command->op) ||
	    (command->kind != MAILGROUP_EVENTS &&
	     command->kind != COMMAND_CANCEL))
		return ERR_UNAVAILABLE;
	proposer_spend_slot(replica_proposer(group->replica), command->op.slot);
	return ERR_NONE;
}

static void hook_news(void *arg, struct replica *replica unused_arg)
{
	const struct node_group *group = arg;

	node_announce(&group->node->events, NODE_EVENT_REPORT_WANTED);
}

/* A new leader goes on with the MOVEs that the old one has left open. */
static void hook_led(void *arg, struct replica *replica unused_arg, bool leader)
{
	const struct node_group *group = arg;
	const struct node *node = group->node;

	if (leader)
		node_announce(&node->events, NODE_EVENT_LEADING);
	node_announce(&node->events, group->number == 0
					     ? NODE_EVENT_DIRECTORY_ADVANCED
					     : NODE_EVENT_MAIL_ADVANCED);
	node_announce(&node->events, NODE_EVENT_REPORT_WANTED);
}

/* ---- what the machines publish, on the appliers ---- */

static void mail_published(void *arg, const uint64_t *mailboxes,
			   const uint64_t *readers, size_t count,
			   uint64_t applied_index unused_arg)
{
	struct node_group *group = arg;
	struct node *node = group->node;
	uint64_t missing = replica_missing(group->replica);
	const struct node_event event = {
		.kind = NODE_EVENT_MAIL_APPLIED,
		.mailboxes = { mailboxes, count, readers },
	};

	node_announce(&node->events, NODE_EVENT_MAIL_ADVANCED);
	if (count == 0)
		return;
	if (missing > group->missing)
		node_run_repair(node);
	group->missing = missing;
	node_publish(&node->events, &event);
}

/* Names, or their lists, that changed; too many, or an unknown one: all. */
#define RIGHTS_TOLD 64

static void names_published(const struct node *node,
			    const struct directory_event *events, size_t count)
{
	uint64_t ids[RIGHTS_TOLD];
	size_t told = 0;
	bool all = false;

	for (size_t i = 0; i < count && !all; i++) {
		if (events[i].kind == DIRECTORY_EVENT_MAILBOX && events[i].id &&
		    told < RIGHTS_TOLD)
			ids[told++] = events[i].id;
		else
			all = events[i].kind == DIRECTORY_EVENT_MAILBOX ||
			      events[i].kind == DIRECTORY_EVENT_MANY;
	}
	if (all || told) {
		const struct node_event event = {
			.kind = NODE_EVENT_NAMES_CHANGED,
			.mailboxes = { ids, all ? 0 : told, NULL },
		};

		node_publish(&node->events, &event);
	}
}

static void directory_published(void *arg, const struct directory_event *events,
				size_t count, uint64_t applied_index unused_arg)
{
	const struct node_group *group = arg;
	const struct node_event event = {
		.kind = NODE_EVENT_DIRECTORY_APPLIED,
		.directory = { events, count },
	};
	bool intents = false;
	bool groups = false;
	bool members = false;
	bool migrations = false;

	node_announce(&group->node->events, NODE_EVENT_DIRECTORY_ADVANCED);
	if (count == 0)
		return;
	for (size_t i = 0; i < count; i++) {
		bool many = events[i].kind == DIRECTORY_EVENT_MANY;

		intents |= many || events[i].kind == DIRECTORY_EVENT_INTENT;
		groups |= many || events[i].kind == DIRECTORY_EVENT_GROUP;
		migrations |=
			many || events[i].kind == DIRECTORY_EVENT_MIGRATION;
		members |= many || events[i].kind == DIRECTORY_EVENT_MEMBER ||
			   events[i].kind == DIRECTORY_EVENT_SETTING;
	}
	if (intents)
		node_run_intents(group->node);
	if (groups) {
		node_groups_confirm(group->node);
		node_run_replicas(group->node);
	}
	if (migrations)
		node_announce(&group->node->events,
			      NODE_EVENT_MIGRATIONS_CHANGED);
	if (members)
		node_peers_wake(group->node);
	node_publish(&group->node->events, &event);
	names_published(group->node, events, count);
}

/* What the copy has brought was in no event, so all watchers look again. */
static void hook_replaced(void *arg, struct replica *replica)
{
	const struct directory_event many = { .kind = DIRECTORY_EVENT_MANY };
	const struct node_group *group = arg;

	if (group->number == 0)
		directory_published(arg, &many, 1, replica_applied(replica));
	else
		node_announce(&group->node->events, NODE_EVENT_REPLICA_LOST);
}

/* ---- for node_groups.c ---- */

struct replica_fsm *group_hooks_fsm_init(struct node_group *group)
{
	if (group->number == 0) {
		directory_fsm_init(&group->fsm.directory, directory_published,
				   group);
		return &group->fsm.directory.fsm;
	}
	mailgroup_fsm_init(&group->fsm.mail, mail_published, group);
	group->fsm.mail.cluster_level = hook_level;
	return &group->fsm.mail.fsm;
}

struct replica_hooks group_hooks_of(struct node_group *group)
{
	return (struct replica_hooks){
		.arg = group,
		.raise = hook_raise,
		.fenced = hook_fenced,
		.want_import = hook_want_import,
		.replaced = hook_replaced,
		.parked = hook_parked,
		.led = hook_led,
		.news = hook_news,
		.admit = hook_admit,
		.admit_own = hook_admit_own,
	};
}
