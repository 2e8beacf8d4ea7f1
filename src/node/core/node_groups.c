/*
 * What a node keeps on disk, opened in the order in which one relies on the
 * other: identity, log, bodies, groups.
 *
 *   node_groups_open: start count + 1 -> clean mark away -> log -> bodies ->
 *       each group (checkpoint put back, replayed later from the log)
 *   node_groups_close: groups -> bodies -> log -> clean mark
 *
 * Failures: a damaged log or identity refuses to start and says what to do; a
 * damaged group is parked by its replica and the others serve on.
 */
#include "node/core/node_groups.h"

#include <string.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/members/roles.h"
#include "io/disk.h"
#include "io/read_guard.h"
#include "node/core/body_volume.h"
#include "node/core/cluster_clock.h"
#include "node/core/trust/trust.h"
#include "raft/net/thrift.h"
#include "raft/replica/replica_witness.h"
#include "raft/wal/wal_record.h"
#include "node/core/group_hooks.h"
#include "node/core/log_end.h"
#include "node/core/node_courier.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/core/quarantine.h"
#include "node/core/remotes.h"
#include "node/core/roster.h"
#include "node/core/room.h"
#include "node/core/restart/shown.h"
#include "node/core/small_file.h"
#include "raft/net/heartbeat.h"
#include "raft/net/read_peers.h"
#include "raft/replica/replica_checkpoint.h"
#include "raft/replica/replica_report.h"
#include "raft/replica/libraft/sizes.h"
#include "store/reserve.h"
#include "store/bodies/cold/body_batch.h"

struct node_storage {
	bool clean;       /* the last stop was a clean one */
	bool stranded;    /* no log and no peer: the tables never change */
	struct buf shown; /* what that stop has recorded (shown.h) */
	bool knows_shown;
	struct sizes_budget log_budget; /* entries in memory */
	struct replica_turns turns;     /* one checkpoint at a time */
	struct replica_pace group_pace; /* elections and heartbeats */
	struct heartbeats heartbeats;   /* of quiet groups */
	struct read_peers read_peers;   /* which peer confirms reads */
	struct thrift thrift;           /* in front of the log links */
	struct io_crew *crew;           /* the WAL writer and the appliers */
	struct node_group *retired;     /* kept until the node ends */
};

static void path_of(const struct node *node, const char *below,
		    struct buf *path)
{
	buf_clear(path);
	buf_printf(path, "%s/%s", node->settings->data, below);
}

/* ---- the clean mark ---- */

/* Present only after a clean stop: gone, durably, before anything changes. */
static enum err take_clean_mark(struct node *node)
{
	struct disk *disk = io_disk();
	struct buf path = { 0 };
	enum err err;

	node->storage->knows_shown =
		!small_file_read(disk, node->settings->data, SHOWN_FILE,
				 SHOWN_FILE_MAX, &node->storage->shown);
	path_of(node, SHOWN_FILE, &path);
	err = disk->unlink(disk, buf_cstr(&path));
	node->storage->clean = err == ERR_NONE;
	if (!err)
		err = disk->sync_dir(disk, node->settings->data);
	buf_fini(&path);
	return err == ERR_NOTFOUND ? ERR_NONE : err;
}

static void leave_clean_mark(struct node *node, struct slice shown)
{
	if (small_file_replace(io_disk(), node->settings->data, SHOWN_FILE,
			       shown))
		LOG_WARN("cannot record a clean shutdown: the next start will "
			 "replay the log");
}

void node_groups_inherit(const struct node *node, struct proposer *proposer)
{
	const struct node_storage *storage = node->storage;

	atomic_store(&proposer->shown_before,
		     storage->knows_shown
			     ? shown_find(buf_slice(&storage->shown),
					  proposer->options.group)
			     : PROPOSER_SHOWN_UNKNOWN);
}

/* ---- opening ---- */

void node_group_path(const struct node *node, uint32_t number, struct buf *path)
{
	path_of(node, "directory", path);
	if (number) {
		buf_clear(path);
		buf_printf(path, "%s/g%u", node->settings->data, number);
	}
}

void node_group_publish(struct node *node, struct node_group *group)
{
	unsigned place = atomic_load(&node->group_count);

	MUST(place < NODE_GROUPS_MAX);
	atomic_store(&node->groups[place], group);
	atomic_store(&node->group_count, place + 1);
	atomic_fetch_add(&node->group_changes, 1);
}

/* Whoever looks through them now finds the last one in one place or both. */
void node_group_retire(struct node *node, struct node_group *group)
{
	unsigned last = atomic_load(&node->group_count) - 1;
	unsigned place = 0;

	while (node_group(node, place) != group)
		place++;
	MUST(place > 0 && place <= last);
	atomic_store(&node->groups[place], node_group(node, last));
	atomic_store(&node->group_count, last);
	atomic_fetch_add(&node->group_changes, 1);
	group->next = node->storage->retired;
	node->storage->retired = group;
}

static bool is_recorded(const struct node_group *group)
{
	struct directory_group *row = mem_zalloc(1, sizeof(*row));
	struct store_txn *txn;
	bool serves = false;

	if (node_read_begin(group->node, 0, &txn)) {
		const struct directory_replica *own =
			directory_group_find(txn, group->number, row)
				? directory_group_replica(row, group->raft_id)
				: NULL;

		serves = own && own->state == DIRECTORY_REPLICA_SERVING;
		serves &= node_read_end(&txn);
	}
	mem_free(row);
	return serves;
}

void node_groups_confirm(const struct node *node)
{
	for (unsigned i = 1; i < atomic_load(&node->group_count); i++) {
		struct node_group *group = node_group(node, i);

		if (atomic_load(&group->provisional) && is_recorded(group))
			atomic_store(&group->provisional, false);
	}
}

static bool have_body(void *arg, const struct sha256 *hash)
{
	const struct node *node = arg;

	body_index_read_around(node->bodies, hash); /* for a snapshot */
	return body_keep(node->bodies, hash);
}

static void group_init(struct node_group *group, struct node *node,
		       const struct identity_replica *identity)
{
	presence_init(group);
	group->node = node;
	group->number = identity->group;
	group->raft_id = identity->raft_id;
	/* init clears the flag of its own groups. */
	group->make = identity->make && node->identity.ready;
	atomic_init(&group->provisional, group->make && group->number != 0);
	group->applier = io_strand_new(node->storage->crew, IO_STRAND_QUICK);
}

/* The directory is opened first, so the role is known before any replay. */
static void group_set_replica(struct node_group *group, struct replica *replica)
{
	struct node *node = group->node;
	struct store_env *env = replica_env(replica);
	struct store_txn *txn;

	if (group->number == 0)
		node_groups_inherit(node, replica_proposer(replica));
	if (group->number != 0) {
		replica_enable_audit(replica);
	} else if (env && !store_read_begin(env, &txn)) {
		node->is_witness = roles_is_witness(txn, node->identity.node);
		trust_load(node, txn);
		store_end(&txn);
	}
	if (node->is_witness)
		replica_set_witness(replica, WITNESS_ON);
	atomic_store(&group->replica, replica);
}

enum err node_group_open(struct node *node,
			 const struct identity_replica *identity,
			 struct node_group **group_r)
{
	struct node_group *group = mem_zalloc(1, sizeof(*group));
	struct proposer *proposer =
		identity->group ? node_proposer(node, identity->group) : NULL;
	struct replica *replica = NULL;
	struct replica_options options = {
		.group = identity->group,
		.raft_id = identity->raft_id,
		.address = node->identity.name,
		.start_count = node->identity.start,
		.boot = random_u64(node->random) | 1,
		.bootstrap = identity->make,
		.proposer = proposer,
		.wal = node->wal,
		.net = &node->storage->thrift.net,
		.have = have_body,
		.have_arg = node,
		.bodies = identity->group ? node->bodies : NULL,
		.log_budget = &node->storage->log_budget,
		.log_loop = io_loop_executor(node->log),
		.pool = io_pool_executor(node->pool),
		.timers = io_loop_timers(node->log),
		.clock = cluster_clock_for_log(node->clock),
		.random = node->random,
		.turns = &node->storage->turns,
		.pace = &node->storage->group_pace,
		.read_peers = &node->storage->read_peers,
		.renews = identity->group == 0, /* all ask it */
		.fill_percent = node->settings->fill_limit,
		.hooks = group_hooks_of(group),
	};
	struct buf path = { 0 };
	enum err err;

	MUST(identity->group == 0 || proposer);
	*group_r = group;
	group_init(group, node, identity);
	node_group_path(node, group->number, &path);
	options.applier = io_strand_executor(group->applier);
	options.env.path = buf_cstr(&path);
	options.env.map_size = node->settings->map_size;
	options.env.max_readers = node->budget.readers;
	if (identity->group == 0)
		options.env.max_readers += node->budget.directory_readers;
	options.env.disk = io_disk();
	options.env.clean = node->storage->clean;
	options.fsm = group_hooks_fsm_init(group);
	if (!node->serving) /* one that is added later has lost nothing */
		options.log_end = log_end_found(node->log_end);
	options.has_peers = identity->group == 0 &&
			    options.log_end == REPLICA_LOG_DAMAGED &&
			    roster_has_others(node);
	do {
		err = replica_open(&options, &replica);
	} while (node_make_room(node, err));
	if (!err)
		group_set_replica(group, replica);
	buf_fini(&path);
	return err;
}

/* The largest record must fit. Tests need small files, to fill many. */
static uint64_t log_file_size(uint64_t wanted)
{
#ifndef ENABLE_FAULTS
	if (wanted < UINT64_C(2) * WAL_RECORD_MAX)
		wanted = UINT64_C(2) * WAL_RECORD_MAX;
#endif
	return wanted / WAL_BLOCK * WAL_BLOCK;
}

static enum err wal_begin(struct node *node, struct buf *why)
{
	struct wal_options options = {
		.disk = io_disk(),
		.loop = io_loop_executor(node->log),
		.writer = io_strand_executor(node->wal_writer),
		.pool = io_pool_executor(node->pool),
		.timers = io_loop_timers(node->log),
		.random = node->random,
		.segment_size = log_file_size(node->settings->wal_segment),
		/* For the WAL, 0 selects its default. No file fits in 1. */
		.keep_bytes =
			node->settings->wal_keep ? node->settings->wal_keep : 1,
		.min_free = node->settings->space_min,
		.clean = node->storage->clean,
	};
	struct buf path = { 0 };
	enum err err;

	path_of(node, "reserve", &path);
	reserve_fill_holes(io_disk(), buf_cstr(&path), options.min_free);
	path_of(node, "wal", &path);
	reserve_fill_holes(io_disk(), buf_cstr(&path), options.min_free);
	options.path = buf_cstr(&path);
	node->log_end = log_end_new(io_disk(), node->settings->data);
	options.witness = log_end_witness(node->log_end);
	err = wal_open(&options, &node->wal, why);
	buf_fini(&path);
	return err;
}

/* A member has stored a term of the directory, unless its log was lost. */
static enum err wal_check_present(struct node *node, struct buf *why)
{
	struct wal_state state;
	enum err err;

	wal_group_get_state(wal_group_open(node->wal, 0), &state);
	if (!node->identity.ready || node->join || state.term > 0 ||
	    state.last > 0)
		return ERR_NONE;
	node->storage->stranded = !roster_has_others(node);
	/* A discarded directory looks the same, and is recorded already. */
	err = log_end_set_lost(node->log_end, "the log is missing",
			       log_end_found(node->log_end) ==
				       REPLICA_LOG_DAMAGED);
	if (err)
		buf_printf(why, "%s/log_end: %s", node->settings->data,
			   err_text(err));
	return err;
}

/* The index sizes its own map, unless store.map_size is larger or must do. */
#define INDEX_MAP_LARGE ((uint64_t)64 << 30)
#define ADDRESS_SPACE_TIGHT ((rlim_t)128 << 30)

static uint64_t index_map_size(const struct node *node)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_AS, &limit) == 0 &&
	    limit.rlim_cur < ADDRESS_SPACE_TIGHT)
		return node->settings->map_size;
	return node->settings->map_size > INDEX_MAP_LARGE
		       ? node->settings->map_size
		       : 0;
}

/* For an error of opening a store. */
static const char *open_err_text(enum err err)
{
	return err == ERR_LIMIT
		       ? "no address space is left; lower store.map_size"
		       : err_text(err);
}

static enum err bodies_begin(struct node *node, struct buf *why)
{
	struct body_options options = {
		.disk = io_disk(),
		.writer = io_thread_executor(node->body_writer),
		.pool = io_pool_executor(node->pool),
		.max_readers = node->budget.readers,
		.clean = node->storage->clean,
		.segment_size = TUNED(body_segment, 0),
		.has_peers = roster_has_others(node),
		.index_map_size = index_map_size(node),
		.min_free = node->settings->space_min,
		.read_files = node->budget.read_files,
		.upload_files = node->budget.upload_files,
		.client_disk = io_read_guard_disk(node->read_guard),
		.check_volume = body_volume_require,
		.volume_arg = node,
	};
	const char *volume = node->settings->bodies;
	struct buf path = { 0 };
	struct buf reserve = { 0 };
	enum err err;

	options.path = body_volume_path(node->settings, &path);
	/* Its files become segments, so they must be on the same volume. */
	buf_printf(&reserve, "%s/" NODE_RESERVE_NAME,
		   volume ? volume : node->settings->data);
	options.reserve = buf_cstr(&reserve);
	do {
		err = body_store_open(&options, &node->bodies);
	} while (volume ? err == ERR_FULL &&
				  reserve_release(io_disk(), options.reserve, 0)
			: node_make_room(node, err));
	buf_fini(&reserve);
	if (err)
		buf_printf(why, "%s: %s", buf_cstr(&path), open_err_text(err));
	else
		body_store_set_advice(node->bodies,
				      io_read_guard_advice(node->read_guard));
	buf_fini(&path);
	return err;
}

static enum err group_begin(struct node *node,
			    const struct identity_replica *identity)
{
	struct replica_status status;
	struct node_group *group;
	enum err err;

	if (identity->group)
		(void)remotes_open(node->remotes, identity->group);
	err = node_group_open(node, identity, &group);
	node_group_publish(node, group);
	if (err || identity->group == 0)
		return err;
	group->reopened = node->identity.ready;
	replica_set_unverified(group->replica, group->reopened);
	node_groups_confirm(node);
	/* One that is empty has only begun to join. */
	replica_get_status(group->replica, &status);
	if (!status.parked && (identity->make || status.applied_index > 0))
		presence_begin(group);
	return ERR_NONE;
}

static enum err groups_begin(struct node *node, struct buf *why)
{
	const struct identity_file *identity = &node->identity;

	thrift_init(&node->storage->thrift, peers_net(node->peers),
		    io_loop_timers(node->log));
	replica_turns_init(&node->storage->turns);
	replica_pace_init(&node->storage->group_pace,
			  io_loop_timers(node->log));
	heartbeats_init(&node->storage->heartbeats, io_loop_executor(node->log),
			node_peers_send_heartbeat, node);
	node->storage->group_pace.heartbeats = &node->storage->heartbeats;
	replica_pace_set_minimum(&node->storage->group_pace,
				 (unsigned)node->settings->election_timeout_ms);
	for (unsigned i = 0; i < identity->replica_count; i++) {
		enum err err = group_begin(node, &identity->replicas[i]);

		if (err) {
			buf_printf(why, "group %u: %s",
				   identity->replicas[i].group,
				   open_err_text(err));
			return err;
		}
	}
	return ERR_NONE;
}

enum err node_groups_open(struct node *node, struct buf *why)
{
	enum err err;

	MUST(node->identity.replica_count > 0);
	MUST(node->identity.replicas[0].group == 0);
	MUST(!node->storage);
	node->storage = mem_zalloc(1, sizeof(*node->storage));
	__atomic_add_fetch(&node->identity.start, 1, __ATOMIC_SEQ_CST);
	do {
		err = identity_write(io_disk(), node->settings->data,
				     &node->identity);
	} while (node_make_room(node, err));
	if (!err)
		err = take_clean_mark(node);
	if (err) {
		buf_printf(why, "%s: %s", node->settings->data, err_text(err));
		return err;
	}
	node->remotes = remotes_new(node);
	node->storage->crew = io_crew_new("storage");
	node->wal_writer = io_strand_new(node->storage->crew, IO_STRAND_BLOCKS);
	node->body_writer = io_thread_new("body-writer");
	node->read_guard = io_read_guard_new(node->budget.read_threads);
	err = wal_begin(node, why);
	if (!err)
		err = wal_check_present(node, why);
	if (!err)
		err = quarantine_directory(node, why);
	if (!err)
		err = body_volume_claim(node, why);
	if (!err)
		err = bodies_begin(node, why);
	if (!err)
		err = groups_begin(node, why);
	return err;
}

/* ---- starting and stopping: on the log loop ---- */

static void group_start(struct task *task)
{
	struct node_group *group = container_of(task, struct node_group, task);

	replica_start(group->replica);
	if (group->number != 0)
		presence_seek(group);
}

struct replica_act {
	struct task task;
	struct replica *replica;
	void (*act)(struct replica *replica);
};

static void act_run(struct task *task)
{
	struct replica_act *post = container_of(task, struct replica_act, task);

	post->act(post->replica);
	mem_free(post);
}

void node_group_post(const struct node_group *group,
		     void (*act)(struct replica *replica))
{
	struct replica_act *post = mem_zalloc(1, sizeof(*post));

	post->act = act;
	post->replica = atomic_load(&group->replica);
	task_post(io_loop_executor(group->node->log), &post->task, act_run);
}

void node_group_start(struct node_group *group)
{
	task_post(io_loop_executor(group->node->log), &group->task,
		  group_start);
}

void node_groups_start(struct node *node)
{
	for (unsigned i = 0; i < node->group_count; i++)
		node_group_start(node_group(node, i));
}

struct groups_stop {
	struct task task;
	struct node *node;
	unsigned left;
	node_groups_wait *wait;
	node_groups_stopped *stopped;
};

static void wal_ended(void *arg)
{
	struct groups_stop *stop = arg;
	struct node *node = stop->node;
	node_groups_stopped *stopped = stop->stopped;

	mem_free(stop);
	stopped(node);
}

static void group_ended(struct replica *replica unused_arg, void *arg)
{
	struct groups_stop *stop = arg;

	if (--stop->left == 0)
		wal_stop(stop->node->wal, wal_ended, stop);
}

static void groups_stop(struct task *task)
{
	struct groups_stop *stop = container_of(task, struct groups_stop, task);
	struct node *node = stop->node;

	unsigned count = stop->left; /* one that comes now is not started */

	for (unsigned i = 0; i < count; i++) {
		presence_stop(node_group(node, i));
		replica_stop(node_group(node, i)->replica, group_ended, stop);
	}
}

static void retired(void *arg)
{
	groups_stop(&((struct groups_stop *)arg)->task);
}

static void groups_stop_begin(struct task *task)
{
	struct groups_stop *stop = container_of(task, struct groups_stop, task);

	if (!stop->wait(stop->node, retired, stop))
		groups_stop(task);
}

void node_groups_stop(struct node *node, node_groups_wait *wait,
		      node_groups_stopped *stopped)
{
	struct groups_stop *stop = mem_zalloc(1, sizeof(*stop));

	stop->node = node;
	stop->left = node->group_count;
	stop->wait = wait;
	stop->stopped = stopped;
	task_post(io_loop_executor(node->log), &stop->task, groups_stop_begin);
}

/* ---- a start that fails ---- */

struct wal_end {
	struct task task;
	struct node *node;
	bool ended;
};

static void wal_abandoned(void *arg)
{
	struct wal_end *end = arg;

	end->ended = true;
}

static void wal_abandon(struct task *task)
{
	struct wal_end *end = container_of(task, struct wal_end, task);

	wal_stop(end->node->wal, wal_abandoned, end);
}

void node_groups_abandon(struct node *node)
{
	struct wal_end end = { .node = node };

	if (!node->wal)
		return;
	task_post(io_loop_executor(node->log), &end.task, wal_abandon);
	while (!end.ended)
		io_loop_turn(node->log);
}

/* ---- closing ---- */

/* True if what the group keeps is whole as it stands. */
static bool group_close(struct node_group *group)
{
	struct replica *replica = atomic_load(&group->replica);
	bool whole = false;

	if (group->applier)
		io_strand_free(&group->applier);
	if (replica) {
		whole = replica_is_checkpointed(replica);
		atomic_store(&group->replica, NULL);
		replica_close(&replica);
	}
	if (group->number == 0)
		directory_fsm_fini(&group->fsm.directory);
	else
		mailgroup_fsm_fini(&group->fsm.mail);
	return whole;
}

static void close_retired(struct node *node)
{
	while (node->storage->retired) {
		struct node_group *group = node->storage->retired;

		node->storage->retired = group->next;
		(void)group_close(group);
		mem_free(group);
	}
}

/* The replicas have had their proposers. */
static void close_remotes(struct node *node)
{
	struct remotes *remotes = atomic_exchange(&node->remotes, NULL);

	if (remotes)
		remotes_free(&remotes);
}

void node_groups_close(struct node *node)
{
	/* A start that failed has synced nothing: the next one replays. */
	bool clean = node->serving && node->stopped;
	struct buf shown = { 0 };

	if (!node->storage)
		return;
	if (clean)
		shown_encode(node, &shown);
	for (unsigned i = 0; i < node->group_count; i++) {
		struct node_group *group = node_group(node, i);

		clean &= group_close(group) ||
			 (node->storage->stranded && node->storage->clean);
		atomic_store(&node->groups[i], NULL);
		mem_free(group);
	}
	atomic_store(&node->group_count, 0);
	close_retired(node);
	close_remotes(node);
	if (node->body_writer)
		io_thread_free(&node->body_writer);
	if (node->bodies)
		clean &= body_store_close(&node->bodies, clean) == ERR_NONE;
	if (node->read_guard)
		io_read_guard_free(&node->read_guard);
	if (node->wal_writer)
		io_strand_free(&node->wal_writer);
	if (node->storage->crew)
		io_crew_free(&node->storage->crew);
	if (node->wal)
		wal_close(&node->wal);
	thrift_fini(&node->storage->thrift);
	heartbeats_fini(&node->storage->heartbeats);
	log_end_free(&node->log_end);
	buf_fini(&node->storage->shown);
	mem_free(node->storage);
	node->storage = NULL;
	if (clean)
		leave_clean_mark(node, buf_slice(&shown));
	buf_fini(&shown);
}
