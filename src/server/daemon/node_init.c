/*
 * `murderctl init`: a new cluster of this node alone.
 *
 * A node that dies on the way finds an identity that is not ready and goes on
 * at its next start; every step looks whether it was done already.
 */
#include <string.h>

#include "base/text/base64.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/plan.h"
#include "io/disk.h"
#include "node/settings/bootstrap_settings.h"
#include "node/core/node.h"
#include "node/core/node_groups.h"
#include "node/core/node_peers.h"
#include "node/flow/flow.h"
#include "raft/apply/slots.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/node_serve.h"
#include "server/health/troubles.h"
#include "server/mail/events/event_sender.h"
#include "upgrade/defaults/created.h"

#define FIRST_NODE 1u
#define READ_MS 30000 /* a read index may wait for the first election */
#define QUEUES_POLL_MS 20

struct init_op {
	struct node *node;
	node_done *done; /* NULL: resumed at start, nobody waits */
	void *arg;
	struct flow flow;
	uint16_t kind;   /* of the next command */
	bool is_new;     /* the groups are not open yet */
	unsigned polls;  /* for the queues of events */
	uint32_t raised; /* mail groups that have the cluster's feature level */
	struct keeper_write write;
	struct task task;
	enum err err; /* of the checks, or of opening the groups */
	struct buf why;
};

/* ---- the commands ---- */

static struct buf *body_of(struct init_op *op, uint16_t kind)
{
	op->kind = kind;
	return flow_command(&op->flow);
}

/* Only the first listed node creates the cluster. */
static void follow_bootstrap(const struct settings *settings,
			     struct directory_member *member)
{
	if (bootstrap_roles(settings))
		member->roles = bootstrap_roles(settings);
	if (settings->bootstrap.zone)
		member->zone = slice_str(settings->bootstrap.zone);
	if (settings->bootstrap.finds_address)
		member->addresses[0] =
			slice_str(settings->bootstrap.members.at[0]);
}

static enum err put_member(struct init_op *op)
{
	const struct sha256 *hash = &op->node->key_hash;
	struct directory_member_add command = {
		.member = {
			.name = slice_str(op->node->identity.name),
			.roles = DIRECTORY_ROLE_MASTER |
				 DIRECTORY_ROLE_FRONTEND |
				 DIRECTORY_ROLE_BACKEND,
			.weight = 1,
			.state = DIRECTORY_MEMBER_ACTIVE,
			.feature_level = own_feature_level(),
			.addresses = { slice_str(
				op->node->settings->cluster_address) },
			.address_count = op->node->settings->cluster.count > 0,
		},
	};

	follow_bootstrap(op->node->settings, &command.member);
	command.member.key_hash = slice_of(hash->octets, SHA256_SIZE);
	return directory_member_add_encode(&command,
					   body_of(op, DIRECTORY_MEMBER_ADD));
}

static enum err put_group(struct init_op *op, uint32_t group)
{
	struct directory_group_put command = {
		.add = group != 0, /* the directory has its number */
		.group = {
			.group = group,
			.replica_count = 1,
			.wanted = 3, /* met as nodes come */
			.weight = 1,
		},
	};
	struct directory_replica *replica = &command.group.replicas[0];

	replica->node = op->node->identity.node;
	replica->raft_id = node_raft_id(op->node, group);
	replica->role = DIRECTORY_REPLICA_VOTER;
	replica->state = DIRECTORY_REPLICA_SERVING;
	return directory_group_put_encode(&command,
					  body_of(op, DIRECTORY_GROUP_PUT));
}

static enum err put_number(struct init_op *op, const char *setting,
			   uint64_t number)
{
	struct buf count = { 0 };
	struct directory_setting_put command = {
		.name = slice_str(setting),
	};
	enum err err;

	buf_add_u64(&count, number);
	command.value = buf_slice(&count);
	err = directory_setting_put_encode(&command,
					   body_of(op, DIRECTORY_SETTING_PUT));
	buf_fini(&count);
	return err;
}

static enum err put_text(struct init_op *op, const char *setting,
			 const char *text)
{
	const struct directory_setting_put command = {
		.name = slice_str(setting),
		.value = slice_str(text),
	};

	return directory_setting_put_encode(&command,
					    body_of(op, DIRECTORY_SETTING_PUT));
}

/* Encodes the first thing that the directory lacks. ERR_END: nothing. */
static enum err find_missing(struct flow *flow, struct store_txn *txn)
{
	struct init_op *op = flow->owner;
	unsigned count = atomic_load(&op->node->group_count);
	struct directory_member member;
	struct directory_group group;
	struct slice value;

	if (!directory_member_find(txn, FIRST_NODE, &member))
		return put_member(op);
	if (!directory_setting_find(txn, SLICE_LIT(PLAN_SETTING_GROUPS),
				    &value))
		return put_number(op, PLAN_SETTING_GROUPS,
				  op->node->settings->mail_groups);
	if (!roles_are_enforced(txn))
		return put_text(op, ROLES_SETTING, ROLES_SETTING_STRICT);
	if (!directory_setting_find(txn, SLICE_LIT(CREATED_LEVEL_SETTING),
				    &value))
		return put_number(op, CREATED_LEVEL_SETTING,
				  member.feature_level);
	if (move_guard_kind(op->node, txn) != SETTINGS_OLD_NONE &&
	    !directory_setting_find(txn, SLICE_LIT(MOVE_SETTING_FROM), &value))
		return put_text(
			op, MOVE_SETTING_FROM,
			move_guard_kind_name(move_guard_kind(op->node, txn)));
	for (uint32_t number = 0; number < count; number++)
		if (!directory_group_find(txn, number, &group))
			return put_group(op, number);
	return ERR_END;
}

/* ---- the steps ---- */

enum {
	BEGIN,
	SERVE,
	REFRESH,
	ADD,
	RAISE,
	AWAIT_QUEUES,
	MAKE_READY,
	LISTEN
};

static void opened(struct task *task)
{
	struct init_op *op = container_of(task, struct init_op, task);

	flow_resume(&op->flow, op->err);
}

/* On the log loop, which has nothing else to do yet: its timers are used. */
static void open_groups(struct task *task)
{
	struct init_op *op = container_of(task, struct init_op, task);

	if (!op->node->peers) /* a join that was refused leaves them open */
		op->err = daemon_open_links(op->node, &op->why);
	if (!op->err)
		op->err = node_groups_open(op->node, &op->why);
	task_post(io_loop_executor(op->node->main), &op->task, opened);
}

static struct flow_next begin(struct flow *flow)
{
	struct init_op *op = flow->owner;

	if (!op->is_new)
		return flow_check(flow, op->err, REFRESH);
	task_post(io_loop_executor(op->node->log), &op->task, open_groups);
	return flow_wait(SERVE);
}

static struct flow_next serve(struct flow *flow)
{
	flow->node->serving = true;
	services_start(flow->node);
	node_peers_start(flow->node);
	node_groups_start(flow->node);
	return flow_go(flow, REFRESH);
}

static struct flow_next refresh(struct flow *flow)
{
	flow->read_deadline_ms = READ_MS;
	return flow_read_directory(flow, find_missing, ADD);
}

static struct flow_next add(struct flow *flow)
{
	struct init_op *op = flow->owner;

	if (flow->read.err)
		return flow_end(flow, flow->read.err);
	if (flow->err == ERR_END)
		return flow_go(flow, RAISE);
	return flow_propose(flow, 0, op->kind, flow->err, REFRESH);
}

/* The manager would do it too, but the first message could come before. */
static struct flow_next raise_groups(struct flow *flow)
{
	struct init_op *op = flow->owner;

	if (op->raised + 1 >= op->node->group_count)
		return flow_go(flow, AWAIT_QUEUES);
	slots_feature_level_body(node_feature_level(op->node),
				 flow_command(flow));
	return flow_propose(flow, ++op->raised, COMMAND_FEATURE_LEVEL, ERR_NONE,
			    RAISE);
}

/* Otherwise the first user or message could come before them. */
static struct flow_next await_queues(struct flow *flow)
{
	struct init_op *op = flow->owner;

	for (unsigned i = 0; i < op->node->group_count; i++) {
		if (!event_queues_are_missing(node_group(op->node, i)))
			continue;
		if (++op->polls <= READ_MS / QUEUES_POLL_MS)
			return flow_delay(flow, QUEUES_POLL_MS, AWAIT_QUEUES);
		buf_add_str(&op->why, "cannot create the queues of events");
		return flow_end(flow, ERR_UNAVAILABLE);
	}
	return flow_go(flow, MAKE_READY);
}

static void ready_written(struct keeper_write *write)
{
	flow_resume(write->owner, write->err);
}

static struct flow_next make_ready(struct flow *flow)
{
	struct init_op *op = flow->owner;
	struct identity_file *identity = &op->node->identity;

	identity->ready = true;
	for (unsigned i = 0; i < identity->replica_count; i++)
		identity->replicas[i].make = false;
	op->write.owner = flow;
	keeper_write(op->node->keeper, &op->write, ready_written);
	return flow_wait(LISTEN);
}

static struct flow_next start_listening(struct flow *flow)
{
	struct init_op *op = flow->owner;
	struct node *node = op->node;
	enum err err =
		node->stop_asked ? ERR_NONE : node_listen(node, &op->why);

	if (err)
		troubles_cannot_listen(node->server->troubles,
				       buf_cstr(&op->why));
	else
		LOG_INFO("initialised: node %u (%s), %u mail groups",
			 node->identity.node, node->identity.name,
			 node->group_count - 1);
	return flow_end(flow, err);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "open the groups", begin, THEN(SERVE, REFRESH) },
	[SERVE] = { "start the groups", serve, THEN(REFRESH) },
	[REFRESH] = { "read the directory", refresh, THEN(ADD) },
	[ADD] = { "fill the directory", add, THEN(REFRESH, RAISE),
		  TAKES_ERRORS },
	[RAISE] = { "raise the groups' feature level", raise_groups,
		    THEN(RAISE, AWAIT_QUEUES) },
	[AWAIT_QUEUES] = { "wait for the queues of events", await_queues,
			   THEN(AWAIT_QUEUES, MAKE_READY) },
	[MAKE_READY] = { "write the identity", make_ready, THEN(LISTEN) },
	[LISTEN] = { "listen", start_listening, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("init", steps);

static void finish(struct flow *flow)
{
	struct init_op *op = flow->owner;
	enum err err = flow->err;
	struct node *node = op->node;

	if (node->init == op)
		node->init = NULL;
	if (err)
		LOG_ERROR("init: %s%s%s", err_text(err),
			  op->why.len ? ": " : "", buf_cstr(&op->why));
	if (op->done)
		op->done(op->arg, err, buf_cstr(&op->why));
	buf_fini(&op->why);
	mem_free(op);
	if (node->stop_asked)
		node_stop(node);
}

/* ---- the beginning ---- */

static void fill_identity(struct node *node, struct slice name)
{
	struct identity_file *identity = &node->identity;
	unsigned count = node->settings->mail_groups + 1;
	uint8_t cluster[16];
	struct buf text = { 0 };

	node->random->fill(node->random, cluster, sizeof(cluster));
	hex_encode(slice_of(cluster, sizeof(cluster)), &text);
	memcpy(identity->cluster, buf_cstr(&text), sizeof(identity->cluster));
	buf_fini(&text);
	memcpy(identity->name, name.data, name.len);
	identity->name[name.len] = '\0';
	identity->node = FIRST_NODE;
	identity->served_level = SERVING_FLOOR;
	identity->replicas = mem_zalloc(count, sizeof(*identity->replicas));
	identity->replica_count = count;
	for (unsigned i = 0; i < count; i++) {
		identity->replicas[i].group = i;
		identity->replicas[i].raft_id = (uint64_t)FIRST_NODE << 32 | 1;
		identity->replicas[i].make = true;
	}
}

static enum err check(const struct node *node, struct slice name,
		      struct buf *why)
{
	if (node->init) {
		buf_add_str(why, "init is in progress");
		return ERR_INUSE;
	}
	if (node->join || daemon_of(node)->join_failed) {
		buf_add_str(why, "a join has not ended; if it has failed, "
				 "restart murderd");
		return ERR_INUSE;
	}
	if (node->identity.ready) {
		buf_add_str(why, "this node is already initialised");
		return ERR_EXISTS;
	}
	if (node->identity.node && !node->serving) {
		buf_add_str(
			why,
			"init has failed: see the log, then restart murderd");
		return ERR_UNAVAILABLE;
	}
	if (identity_name_ok(name))
		return ERR_NONE;
	buf_printf(why, "a node name has 1 to %d letters, digits and hyphens",
		   IDENTITY_NAME_MAX);
	return ERR_INVALID;
}

static struct init_op *init_begin(struct node *node)
{
	struct init_op *op = mem_zalloc(1, sizeof(*op));

	op->node = node;
	flow_init(&op->flow, node, node->main, op);
	return op;
}

static void start(struct node *node, struct slice name, bool is_command,
		  node_done *done, void *arg)
{
	struct init_op *op = init_begin(node);

	op->done = done;
	op->arg = arg;
	op->err = check(node, name, &op->why);
	if (!op->err && is_command && node->identity.node == 0 &&
	    bootstrap_is_set(node->settings)) {
		buf_add_str(&op->why,
			    "this node finds its cluster by the setting "
			    "bootstrap, and init could make a second one: see "
			    "`murderctl status`, or remove that setting");
		op->err = ERR_CANNOT;
	}
	if (!op->err) {
		node->init = op;
		/* With an identity, this completes an init that has failed. */
		op->is_new = node->identity.node == 0;
	}
	if (op->is_new)
		fill_identity(node, name);
	flow_start(&op->flow, &table, finish);
}

void daemon_init(struct node *node, struct slice name, node_done *done,
		 void *arg)
{
	start(node, name, true, done, arg);
}

void daemon_create(struct node *node, struct slice name, node_done *done,
		   void *arg)
{
	start(node, name, false, done, arg);
}

void node_init_resume(struct node *node)
{
	node->init = init_begin(node);
	flow_start(&node->init->flow, &table, finish);
}
