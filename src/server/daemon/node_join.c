/*
 * `murderctl join`: a node that was never initialised becomes a member.
 *
 * ASK: a member is asked, by the token -> WRITE: <data>/welcome, then the
 * identity, and the directory's replica is opened, empty -> links to the
 * members -> WAIT: the directory arrives by its log -> listeners -> done
 *
 * Before WRITE nothing has changed here: join may be tried again, with the
 * same token. Behind it the node is a member, whatever happens: one that dies
 * goes on at its next start, and one that fails asks for that start.
 */
#include <string.h>

#include "base/arena.h"
#include "base/digest.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/plan/welcome.h"
#include "node/core/node_read.h"
#include "node/core/node_groups.h"
#include "node/core/node_peers.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/node_serve.h"
#include "node/core/roster.h"
#include "server/health/troubles.h"

#define JOIN_LOOK_MS 50 /* has the directory come? */

static const char half_joined[] =
	"the join is incomplete: fix the cause, then restart murderd";

struct join_op {
	struct node *node;
	node_done *done;
	void *arg;
	struct welcome_token token;
	struct buf address;
	struct buf ask;
	bool is_sealed; /* `ask` proves the bootstrap secret; no token */
	bool is_answered;
	struct peers_join join;
	struct welcome welcome;
	struct arena arena;
	struct timer look;
	struct task task;
	enum err err;
	struct buf why;
};

static void finish(struct join_op *op, enum err err)
{
	struct node *node = op->node;

	if (node->join == op)
		node->join = NULL;
	timer_stop(io_loop_timers(node->main), &op->look);
	if (err && !op->is_sealed) /* which is repeated, and logs for itself */
		LOG_ERROR("join: %s",
			  op->why.len ? buf_cstr(&op->why) : err_text(err));
	op->done(op->arg, err, buf_cstr(&op->why));
	secret_wipe(&op->token, sizeof(op->token));
	secret_wipe(op->ask.data, op->ask.len);
	buf_fini(&op->ask);
	buf_fini(&op->address);
	buf_fini(&op->join.answer);
	arena_fini(&op->arena);
	buf_fini(&op->why);
	mem_free(op);
	if (node->stop_asked)
		node_stop(node);
}

/* Behind WRITE there is no way back. */
static void fail_halfway(struct join_op *op, enum err err)
{
	daemon_of(op->node)->join_failed = true;
	buf_printf(&op->why, "; %s", half_joined);
	finish(op, err);
}

static void fail_listening(struct join_op *op, enum err err)
{
	troubles_cannot_listen(op->node->server->troubles, buf_cstr(&op->why));
	fail_halfway(op, err);
}

/* ---- WAIT ---- */

/* Is this node's own row here? Then so is all that was before it. */
static bool has_arrived(const struct node *node)
{
	struct directory_member member;
	struct store_txn *txn;
	bool has;

	if (!node_read_begin(node, 0, &txn))
		return false;
	has = directory_member_find(txn, node->identity.node, &member);
	store_end(&txn);
	return has;
}

static void look(struct timer *timer)
{
	struct join_op *op = container_of(timer, struct join_op, look);
	struct node *node = op->node;
	enum err err = ERR_NONE;

	if (!node->stop_asked && !has_arrived(node)) {
		timer_set(io_loop_timers(node->main), timer, JOIN_LOOK_MS);
		return;
	}
	if (!node->stop_asked && node_feature_level(node) < SERVING_FLOOR) {
		buf_add_str(&op->why,
			    "the cluster's feature level is too low for "
			    "this release: run `murderctl upgrade finish` on a "
			    "master");
		fail_halfway(op, ERR_VERSION);
		return;
	}
	if (!node->stop_asked)
		err = node_listen_clients(node, &op->why);
	if (err) {
		fail_listening(op, err);
		return;
	}
	LOG_INFO("joined as node %u (%s)", node->identity.node,
		 node->identity.name);
	finish(op, ERR_NONE);
}

/* ---- WRITE ---- */

static void opened(struct task *task)
{
	struct join_op *op = container_of(task, struct join_op, task);
	struct node *node = op->node;

	if (op->err) {
		fail_halfway(op, op->err);
		return;
	}
	if (op->is_sealed) {
		buf_clear(&node->server->bootstrap_wait);
		buf_add_str(&node->server->bootstrap_wait,
			    "admitted; waiting for the directory from the "
			    "other nodes");
	}
	node->serving = true;
	services_start(node);
	node_peers_raised(node);
	node_peers_welcome(node, &op->welcome);
	node_groups_start(node);
	op->err = node_listen_nodes(node, &op->why);
	if (op->err)
		fail_listening(op, op->err);
	else
		timer_set(io_loop_timers(node->main), &op->look, JOIN_LOOK_MS);
}

static void fill_identity(struct join_op *op)
{
	struct identity_file *identity = &op->node->identity;
	const struct identity_replica directory = {
		.group = 0,
		.raft_id = op->welcome.raft_id,
	};

	memcpy(identity->cluster, op->welcome.cluster.data,
	       op->welcome.cluster.len);
	identity->cluster[op->welcome.cluster.len] = '\0';
	memcpy(identity->name, op->token.name, sizeof(identity->name));
	identity->node = op->welcome.node;
	identity->ready = true;
	identity_put_replica(identity, &directory);
}

/* On the log loop, which has nothing else to do yet: its timers are used. */
static void open_groups(struct task *task)
{
	struct join_op *op = container_of(task, struct join_op, task);
	struct node *node = op->node;

	op->err = node_groups_open(node, &op->why);
	CRASH_POINT("join_identity");
	task_post(io_loop_executor(node->main), &op->task, opened);
}

/* From here on the node is who it was told to be. */
static void welcomed(struct task *task)
{
	struct join_op *op = container_of(task, struct join_op, task);

	if (op->err) {
		finish(op, op->err);
		return;
	}
	fill_identity(op);
	task_post(io_loop_executor(op->node->log), &op->task, open_groups);
}

static void write_welcome(struct task *task)
{
	struct join_op *op = container_of(task, struct join_op, task);

	op->err = roster_write(op->node, buf_slice(&op->join.answer));
	CRASH_POINT("join_welcome");
	task_post(io_loop_executor(op->node->main), &op->task, welcomed);
}

/* ---- ASK ---- */

static void answered(struct peers_join *join)
{
	struct join_op *op = join->owner;
	struct node *node = op->node;
	enum err err = node->stopping ? ERR_CLOSED : join->err;

	op->is_answered = true;
	if (err) {
		buf_add_str(&op->why, join->text);
		finish(op, err);
		return;
	}
	err = welcome_decode(buf_slice(&join->answer), &op->arena,
			     &op->welcome);
	if (err || op->welcome.node == 0 || op->welcome.raft_id == 0) {
		buf_add_str(&op->why, "cannot decode the reply");
		finish(op, err ? err : ERR_SYNTAX);
		return;
	}
	task_post(io_loop_executor(node->log), &op->task, write_welcome);
}

/* Links that can ask; they stay for another try. */
static enum err links(struct join_op *op)
{
	struct node *node = op->node;
	enum err err = ERR_NONE;

	if (node->peers)
		return ERR_NONE;
	err = daemon_open_links(node, &op->why);
	if (!err)
		node_peers_start(node);
	return err;
}

static void ask(struct join_op *op)
{
	const struct settings *settings = op->node->settings;
	struct welcome_ask ask = {
		.secret = slice_of(op->token.secret, WELCOME_SECRET_SIZE),
		.name = slice_str(op->token.name),
		.addresses = { slice_str(settings->cluster_address) },
		.address_count = 1,
		.feature_level = own_feature_level(),
	};
	enum err err =
		op->is_sealed ? ERR_NONE : welcome_ask_encode(&ask, &op->ask);

	if (!err)
		err = links(op);
	if (err) {
		finish(op, err);
		return;
	}
	op->join = (struct peers_join){
		.address = buf_cstr(&op->address),
		.pin = &op->token.key_hash,
		.ask = buf_slice(&op->ask),
		.home = io_loop_executor(op->node->main),
		.owner = op,
	};
	peers_join(op->node->peers, &op->join, answered);
}

static enum err check(struct join_op *op, struct slice token)
{
	struct node *node = op->node;
	enum err err;

	if (node->init || node->join) {
		buf_add_str(&op->why, "init or join is in progress");
		return ERR_INUSE;
	}
	if (daemon_of(node)->join_failed) {
		buf_add_str(&op->why, half_joined);
		return ERR_UNAVAILABLE;
	}
	if (node->identity.node) {
		buf_add_str(&op->why, "this node is already a member");
		return ERR_EXISTS;
	}
	if (node->settings->cluster.count == 0) {
		buf_add_str(&op->why, "other nodes cannot reach this node: set "
				      "listen.cluster");
		return ERR_INVALID;
	}
	err = welcome_token_read(token, &op->token);
	if (err)
		buf_add_str(&op->why,
			    err == ERR_VERSION
				    ? "the token is from a newer release"
				    : "the token is invalid or incomplete");
	return err;
}

static void begin(struct task *task)
{
	struct join_op *op = container_of(task, struct join_op, task);

	if (!op->err && op->node->stopping)
		op->err = ERR_CLOSED;
	if (op->err)
		finish(op, op->err);
	else
		ask(op);
}

static struct join_op *join_new(struct node *node, node_done *done, void *arg)
{
	struct join_op *op = mem_zalloc(1, sizeof(*op));

	op->node = node;
	op->done = done;
	op->arg = arg;
	timer_init(&op->look, look);
	return op;
}

void daemon_join(struct node *node, struct slice address, struct slice token,
		 node_done *done, void *arg)
{
	struct join_op *op = join_new(node, done, arg);

	op->err = check(op, token);
	if (address.len)
		buf_add_slice(&op->address, address);
	else
		buf_add_str(&op->address, op->token.address);
	if (!op->err)
		node->join = op;
	task_post(io_loop_executor(node->main), &op->task, begin);
}

void daemon_join_sealed(struct node *node, const struct sealed_join *join,
			node_done *done, void *arg)
{
	struct join_op *op = join_new(node, done, arg);

	MUST(!node->init && !node->join && node->identity.node == 0);
	MUST(join->name.len < sizeof(op->token.name));
	op->is_sealed = true;
	memcpy(op->token.name, join->name.data, join->name.len);
	op->token.key_hash = *join->key;
	buf_add_str(&op->address, join->address);
	buf_add_slice(&op->ask, join->request);
	node->join = op;
	task_post(io_loop_executor(node->main), &op->task, begin);
}

/* The member may take long to replace this node; the next start asks again. */
bool daemon_join_holds_stop(const struct node *node)
{
	return node->join &&
	       (!node->join->is_sealed || node->join->is_answered);
}
