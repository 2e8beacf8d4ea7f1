/*
 * The rest of a detach (detacher.h). Each round does the first thing that is
 * left, so a restart simply goes on:
 *
 *   find the other copies, or recover alone -> the settings -> wait for the new
 *   addresses -> remove the other members -> a new key -> the file `node`
 */
#include "server/copies/detacher.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "node/clones/clones.h"
#include "node/clones/detach.h"
#include "node/control/recover.h"
#include "node/core/admin_string.h"
#include "node/core/trust/certificate_settings.h"
#include "node/core/trust/copy_settings.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/core/roster.h"
#include "node/flow/job.h"
#include "raft/replica/replica_member.h"
#include "server/core/conn/own_command.h"
#include "server/core/json/json_fields.h"

#define ROUND_MS 250
#define ERA_ROUND_MS 5000

/* A new hint ends the attempt that is under way. */
#define HINT_MS (PEERS_CONNECT_MS + 1000)

struct detacher {
	struct job job;
	struct detach_plan *plan; /* NULL: nothing is to be detached */
	struct buf waits;         /* for what, in words */

	uint16_t kind;    /* of the command that the round has found */
	enum err encoded; /* its encoder's result */
	uint64_t hinted_ms;
	struct recover_plan recovery;
	struct keeper_write write;
};

static void wait_for(struct detacher *detacher, const char *fmt, ...)
	printf_like(2, 3);

static void wait_for(struct detacher *detacher, const char *fmt, ...)
{
	va_list args;

	buf_clear(&detacher->waits);
	va_start(args, fmt);
	buf_vprintf(&detacher->waits, fmt, args);
	va_end(args);
}

/* ---- settings ---- */

static struct slice setting(struct store_txn *txn, const char *name)
{
	struct slice value;

	return directory_setting_find(txn, slice_str(name), &value)
		       ? value
		       : SLICE_NONE;
}

static uint64_t stored_era(struct store_txn *txn)
{
	uint64_t era;

	return slice_to_u64(setting(txn, COPY_SETTING_ERA), INT64_MAX, &era)
		       ? era
		       : 0;
}

/* False: it has this value already. */
static bool put_setting(struct detacher *detacher, struct store_txn *txn,
			const char *name, const char *value)
{
	const struct directory_setting_put put = { slice_str(name),
						   slice_str(value) };

	if (slice_eq(setting(txn, name), put.value))
		return false;
	detacher->kind = DIRECTORY_SETTING_PUT;
	detacher->encoded = directory_setting_put_encode(
		&put, flow_command(&detacher->job.flow));
	return true;
}

static bool change_era(struct detacher *detacher, struct store_txn *txn)
{
	uint64_t era = clones_era(detacher->job.node->clones);
	struct buf text = { 0 };
	bool changes;

	buf_add_u64(&text, era);
	changes = era > stored_era(txn) &&
		  put_setting(detacher, txn, COPY_SETTING_ERA, buf_cstr(&text));
	buf_fini(&text);
	return changes;
}

/* The last one keeps a late node from undoing `outbound enable`. */
static bool change_settings(struct detacher *detacher, struct store_txn *txn)
{
	const struct identity_file *identity = &detacher->job.node->identity;

	return !slice_eq(setting(txn, COPY_SETTING_DETACHED),
			 slice_str(identity->cluster)) &&
	       (put_setting(detacher, txn, COPY_SETTING_OUTBOUND,
			    COPY_OUTBOUND_OFF) ||
		put_setting(detacher, txn, COPY_SETTING_OF,
			    identity->copy_of) ||
		put_setting(detacher, txn, CERTIFICATE_SETTING, "") ||
		put_setting(detacher, txn, CERTIFICATE_SETTING_ACME, "") ||
		put_setting(detacher, txn, COPY_SETTING_DETACHED,
			    identity->cluster));
}

/* ---- members ---- */

static bool is_alone(const struct detacher *detacher)
{
	return detacher->plan->count < 2;
}

static void put_member(struct detacher *detacher,
		       const struct directory_member_set *command)
{
	detacher->kind = DIRECTORY_MEMBER_SET;
	detacher->encoded = directory_member_set_encode(
		command, flow_command(&detacher->job.flow));
}

/* Unlike own_row.c, this also clears it, and drops further addresses. */
static bool change_own_address(struct detacher *detacher, struct store_txn *txn)
{
	const struct settings *settings = detacher->job.node->settings;
	struct slice address = slice_str(settings->cluster_address);
	unsigned count = settings->cluster.count > 0;
	struct directory_member_set command = {
		.fields = DIRECTORY_MEMBER_ADDRESSES,
	};
	struct directory_member *row = &command.member;

	if (!directory_member_find(txn, detacher->job.node->identity.node,
				   row) ||
	    (row->address_count == count &&
	     (count == 0 || slice_eq(row->addresses[0], address))))
		return false;
	row->addresses[0] = address;
	row->address_count = count;
	put_member(detacher, &command);
	return true;
}

static bool remove_stranger(struct detacher *detacher, struct store_txn *txn)
{
	struct directory_member_set command = {
		.fields = DIRECTORY_MEMBER_STATE,
	};
	struct directory_member *row = &command.member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, row))
		found = row->state != DIRECTORY_MEMBER_REMOVED &&
			row->node != detacher->job.node->identity.node &&
			!detach_plan_find(detacher->plan, row->name);
	if (found) {
		row->state = DIRECTORY_MEMBER_REMOVED;
		row->successor = 0;
		put_member(detacher, &command);
	}
	directory_walk_end(&walk);
	return found;
}

/* Each member writes its own address. */
static bool awaits_address(struct detacher *detacher, struct store_txn *txn)
{
	const struct detach_plan *plan = detacher->plan;

	for (unsigned i = 0; !is_alone(detacher) && i < plan->count; i++) {
		const struct detach_member *member = &plan->members[i];
		struct directory_member row;

		if (directory_member_find_name(txn, slice_str(member->name),
					       &row) &&
		    row.address_count == 1 &&
		    slice_eq(row.addresses[0], slice_str(member->address)))
			continue;
		wait_for(detacher, "%s has not started with cluster_address %s",
			 member->name, member->address);
		return true;
	}
	return false;
}

/* ERR_END: nothing is left to change. ERR_BUSY: not yet. */
static enum err find_change(struct flow *flow, struct store_txn *txn)
{
	struct detacher *detacher = flow->owner;

	if (change_era(detacher, txn))
		return ERR_NONE;
	if (!detacher->plan)
		return ERR_END;
	if (change_settings(detacher, txn) || change_own_address(detacher, txn))
		return ERR_NONE;
	if (awaits_address(detacher, txn))
		return ERR_BUSY;
	return remove_stranger(detacher, txn) ? ERR_NONE : ERR_END;
}

/*
 * The mesh has no addresses meanwhile. The names come from the configuration,
 * because the tables of a copy may be far behind its log.
 */
static void give_hints(struct detacher *detacher)
{
	struct node *node = detacher->job.node;
	uint64_t now_ms = job_now_ms(&detacher->job);
	struct replica_conf *conf;

	if (detacher->hinted_ms != 0 && now_ms - detacher->hinted_ms < HINT_MS)
		return;
	conf = mem_zalloc(1, sizeof(*conf));
	replica_get_conf(node_directory(node), conf);
	for (unsigned i = 0; i < conf->count; i++) {
		const struct replica_server *server = &conf->servers[i];
		const struct detach_member *member = detach_plan_find(
			detacher->plan,
			slice_of(server->address,
				 strcspn(server->address, "/")));

		if (!member)
			continue;
		peers_try_address(node->peers, proposer_node(server->raft_id),
				  slice_str(member->address));
		detacher->hinted_ms = now_ms;
	}
	mem_free(conf);
}

/* On a worker. A restart takes its addresses from the file `welcome`. */
static enum err check_roster(struct flow *flow)
{
	const struct node *node = flow->node;
	struct buf wanted = { 0 };
	struct buf file = { 0 };
	struct store_txn *txn;
	enum err err = ERR_UNAVAILABLE;

	if (node_read_begin(node, 0, &txn)) {
		err = roster_encode(node, txn, node->identity.node,
				    node_raft_id(node, 0), &wanted);
		store_end(&txn);
	}
	if (!err)
		err = roster_read(node, &file);
	if (!err && !slice_eq(buf_slice(&file), buf_slice(&wanted)))
		err = ERR_STALE;
	buf_fini(&wanted);
	buf_fini(&file);
	return err;
}

/* ---- a round ---- */

enum {
	RECOVER,
	READ,
	CHANGE,
	ROTATE,
	FINISH,
	RESUME
};

static void recovered(void *arg, enum err err, const char *why)
{
	struct detacher *detacher = arg;

	if (err)
		wait_for(detacher, "%s: %s", why, err_text(err));
	flow_resume(&detacher->job.flow, err);
}

/* Several copies could each find themselves the newest, so they leave it. */
static struct flow_next recover(struct flow *flow)
{
	struct detacher *detacher = flow->owner;
	struct buf why = { 0 };
	enum err err;

	if (!detacher->plan)
		return flow_go(flow, READ);
	if (!is_alone(detacher)) {
		give_hints(detacher);
		return flow_go(flow, READ);
	}
	if (flow->node->is_witness) {
		wait_for(detacher, "a witness has no mail; copy a full node");
		return flow_end(flow, ERR_CANNOT);
	}
	err = recover_look(flow->node, &detacher->recovery, &why);
	wait_for(detacher, "%s",
		 err ? buf_cstr(&why) : "the other members are being removed");
	buf_fini(&why);
	if (err)
		return flow_check(flow, err == ERR_NOTFOUND ? ERR_NONE : err,
				  READ);
	recover_begin(flow->node, &detacher->recovery, recovered, detacher);
	return flow_wait(RECOVER);
}

static struct flow_next read_directory(struct flow *flow)
{
	return flow_read_directory(flow, find_change, CHANGE);
}

static struct flow_next change(struct flow *flow)
{
	struct detacher *detacher = flow->owner;

	if (flow->read.err && detacher->plan)
		wait_for(detacher, "the directory has no majority; start all "
				   "copies, and if they are too few, run "
				   "`murderctl recover`");
	if (!flow->err)
		return flow_propose(flow, 0, detacher->kind, detacher->encoded,
				    READ);
	if (flow->err != ERR_END)
		return flow_end(flow, flow->err);
	if (!detacher->plan)
		return flow_end(flow, ERR_NONE);
	wait_for(detacher, "the key is being replaced");
	node_announce(&flow->node->events, NODE_EVENT_ROSTER_WANTED);
	return flow_on_pool(flow, check_roster, ROTATE);
}

static void rotated(struct flow *flow, enum err err,
		    const json_t *result unused_arg, struct slice text,
		    uint64_t shortfall unused_arg)
{
	if (err)
		wait_for(flow->owner, "%.*s", SLICE_FMT(text));
}

static struct flow_next rotate(struct flow *flow)
{
	const struct own_command command = { "detach", "key.rotate", NULL,
					     rotated };

	return own_command_await(flow, command, FINISH);
}

static void identity_written(struct keeper_write *write)
{
	flow_resume(write->owner, write->err);
}

/* It also runs after a stop, or the next start would replace the key again. */
static struct flow_next finish(struct flow *flow)
{
	struct detacher *detacher = flow->owner;

	if (flow->err)
		return flow_end(flow, flow->err);
	CRASH_POINT("detach_rotated");
	flow->node->identity.copy_of[0] = '\0';
	detacher->write.owner = flow;
	keeper_write(flow->node->keeper, &detacher->write, identity_written);
	return flow_wait(RESUME);
}

/* If the file was not written, the next start repeats the last steps. */
static struct flow_next resume(struct flow *flow)
{
	struct detacher *detacher = flow->owner;

	LOG_INFO("this copy is detached: it is cluster %s",
		 flow->node->identity.cluster);
	mem_free(detacher->plan);
	detacher->plan = NULL;
	node_peers_wake(flow->node);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[RECOVER] = { "give up the other members", recover, THEN(RECOVER, READ),
		      WAITS_LONG },
	[READ] = { "read the directory", read_directory, THEN(CHANGE) },
	[CHANGE] = { "change the directory", change, THEN(READ, ROTATE),
		     TAKES_ERRORS },
	[ROTATE] = { "replace the key", rotate, THEN(FINISH), WAITS_LONG },
	[FINISH] = { "write the identity", finish, THEN(RESUME), TAKES_ERRORS },
	[RESUME] = { "use the members' addresses", resume, THEN_END,
		     TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("detach", steps);

/* ---- for others ---- */

static void add_copy_of(const struct node *node, struct store_txn *txn,
			json_t *result)
{
	struct slice original = node->identity.copy_of[0]
					? slice_str(node->identity.copy_of)
					: setting(txn, COPY_SETTING_OF);

	if (original.len > 0)
		field_set(result, "copy_of", original);
}

void detacher_add_status(const struct node *node, json_t *status)
{
	const struct detacher *detacher = job_state(node, &detacher_job);
	struct store_txn *txn;

	field_set(status, "outbound", json_boolean(!node->outbound_off));
	if (detacher->plan)
		field_set(status, "detaching", buf_slice(&detacher->waits));
	if (node_read_begin(node, 0, &txn)) {
		add_copy_of(node, txn, status);
		store_end(&txn);
	}
}

uint64_t detacher_era(const struct node *node, struct store_txn *directory)
{
	uint64_t own = clones_era(node->clones);
	uint64_t stored = stored_era(directory);

	return own > stored ? own : stored;
}

void detacher_add_origin(const struct node *node, struct store_txn *txn,
			 json_t *info)
{
	field_set(info, "era", detacher_era(node, txn));
	add_copy_of(node, txn, info);
}

/* ---- the job ---- */

/* It blocks, but only while the node starts. */
static void read_plan(struct job *job)
{
	struct detacher *detacher = job->state;
	const char *data = job->node->settings->data;

	if (!job->node->identity.copy_of[0])
		return;
	detacher->plan = mem_alloc(sizeof(*detacher->plan));
	/* The search has just read it. */
	if (detach_plan_read(data, detacher->plan))
		fail_stop("cannot read %s/detach", data);
	wait_for(detacher, "the node is starting");
}

static bool has_work(struct job *job)
{
	const struct detacher *detacher = job->state;

	return detacher->plan || clones_era(job->node->clones) != 0;
}

static uint64_t retry_ms(struct job *job)
{
	const struct detacher *detacher = job->state;

	if (!job->err)
		return 0;
	return detacher->plan ? ROUND_MS : ERA_ROUND_MS;
}

static void detacher_fini(struct job *job)
{
	struct detacher *detacher = job->state;

	buf_fini(&detacher->waits);
	mem_free(detacher->plan);
}

const struct job_type detacher_job = {
	.name = "detach",
	JOB_STATE(struct detacher),
	.table = &table,
	.is_wanted = has_work,
	.period_ms = retry_ms,
	.is_basic = true,
	.init = read_plan,
	.fini = detacher_fini,
};
