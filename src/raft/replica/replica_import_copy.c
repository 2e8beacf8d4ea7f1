/*
 * Bringing a replica up by a copy of a peer's environment (replica_import.h).
 *
 * Happy path: the copy is written beside our own environment
 * (store/tables/copy.h), and looked at there: is it as new as the marker? It is
 * told that it stands for a marker that the log has not got, and which of its
 * bodies are not on this node. Then, between two transactions, it takes the
 * place of the state.
 *
 * Who reads the old state reads on: it stays open until the replica is closed.
 *
 * Failures: before the copy is ready it is dropped, and another peer is asked.
 * Afterwards the next start ends what was begun; so what fails then ends this
 * process (R5).
 */
#include "raft/replica/replica_import.h"

#include <unistd.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "raft/apply/missing.h"
#include "raft/apply/missing_import.h"
#include "raft/replica/replica_impl.h"
#include "raft/replica/replica_witness.h"
#include "store/tables/checkpoint.h"
#include "store/tables/copy.h"
#include "store/tables/check.h"

/* Rows of a transaction on the side. */
#define SLICE_ROWS 1000

/* Bytes of freed pages that are worth a checkpoint. */
#define REUSE_MIN (1024u * 1024)

static struct replica *replica_of(struct task *task)
{
	return container_of(task, struct replica, import.task);
}

static struct disk *disk_of(struct replica *replica)
{
	return replica->options.env.disk;
}

static void copy_answer(struct replica *replica, enum err err)
{
	replica_import_done *done = replica->import.done;

	replica->import.done = NULL;
	replica_inline_save_end(replica);
	done(replica->import.done_arg, err);
}

/* The copy is of no use: another one is to be asked for. */
static void copy_fail(struct replica *replica, enum err err)
{
	struct replica_import *import = &replica->import;

	LOG_WARN("group %u: cannot use the received snapshot: %s",
		 replica->options.group, err_text(err));
	import->refused += err == ERR_CORRUPT;
	import->state =
		replica->state == REPLICA_RUNNING ? IMPORT_ASKED : IMPORT_IDLE;
	import->asked_ms = replica_now(replica);
	copy_answer(replica, err);
	if (!replica_renew_ends(replica))
		replica_stop_step(replica);
}

static void job_begin(struct replica *replica, task_run *run)
{
	replica->import.out = true;
	task_post(replica->options.pool, &replica->import.task, run);
}

void replica_import_copy_drop(struct replica *replica)
{
	struct replica_import *import = &replica->import;

	if (import->fd >= 0)
		close(import->fd);
	import->fd = -1;
}

/* ---- the copy comes ---- */

static void begin_done(struct task *task)
{
	struct replica *replica = replica_of(task);
	struct replica_import *import = &replica->import;

	import->out = false;
	if (import->err == ERR_NONE && replica->state != REPLICA_RUNNING) {
		replica_import_copy_drop(replica);
		import->err = ERR_CANCELLED;
	}
	if (import->err != ERR_NONE)
		copy_fail(replica, import->err);
	else
		copy_answer(replica, ERR_NONE);
}

static void begin_run(struct task *task)
{
	struct replica *replica = replica_of(task);
	struct replica_import *import = &replica->import;

	import->err =
		store_side_begin(disk_of(replica), replica->path, &import->fd);
	task_post(replica->options.log_loop, task, begin_done);
}

static void refused_run(struct task *task)
{
	struct replica_refusal *refusal =
		container_of(task, struct replica_refusal, task);

	refusal->done(refusal->arg, ERR_STALE);
	mem_free(refusal);
}

static void refuse_later(struct replica *replica, replica_import_done *done,
			 void *arg)
{
	struct replica_refusal *refusal = mem_zalloc(1, sizeof(*refusal));

	refusal->done = done;
	refusal->arg = arg;
	task_post(replica->options.log_loop, &refusal->task, refused_run);
}

static bool may_begin(const struct replica *replica)
{
	enum import_state state = replica->import.state;

	return replica->park_why == NULL && replica->state == REPLICA_RUNNING &&
	       (state == IMPORT_ASKED || state == IMPORT_ENTRIES);
}

void replica_import_copy_begin(struct replica *replica, uint64_t size,
			       replica_import_done *done, void *arg)
{
	struct replica_import *import = &replica->import;

	if (!may_begin(replica)) {
		refuse_later(replica, done, arg);
		return;
	}
	replica_import_copy_drop(replica);
	import->state = IMPORT_COPYING;
	import->size = size;
	atomic_store(&import->written, 0);
	import->done = done;
	import->done_arg = arg;
	job_begin(replica, begin_run);
}

bool replica_import_copy_go_on(struct replica *replica, uint64_t at)
{
	struct replica_import *import = &replica->import;

	if (!may_begin(replica) || import->fd < 0 ||
	    atomic_load(&import->written) != at)
		return false;
	PROBE("import: a copy goes on where it was");
	import->state = IMPORT_COPYING;
	return true;
}

enum err replica_import_copy_write(struct replica *replica, struct slice octets)
{
	struct replica_import *import = &replica->import;
	uint64_t at = atomic_load(&import->written);
	enum err err = atomic_load(&import->over)
			       ? ERR_CANCELLED
			       : store_side_write(import->fd, at, octets);

	CRASH_POINT("import_copy_write");
	if (err == ERR_NONE)
		atomic_store(&import->written, at + octets.len);
	import->err = err;
	return err;
}

/* ---- looking at it, on a worker ---- */

static enum err name_missing(struct replica *replica, struct store_env *env)
{
	const struct missing_import import = {
		.env = env,
		.directory = replica->path,
		.fsm = replica->options.fsm,
		.have = replica_witness_have,
		.have_arg = replica,
		.cancelled = &replica->import.over,
	};

	return missing_import(&import);
}

static enum err side_checkpoint(struct store_env *env, const struct meta *meta)
{
	enum err err = store_checkpoint_begin(env, meta->applied_index,
					      meta->applied_term);

	return err == ERR_NONE ? store_checkpoint_sync(env) : err;
}

/* What the source has not got is no business of ours. */
static enum err clear_missing(struct store_env *env)
{
	struct store_txn *txn;
	enum err err = ERR_NONE;
	bool more = true;

	while (more && err == ERR_NONE) {
		err = store_write_begin(env, &txn);
		if (err != ERR_NONE)
			return err;
		more = missing_clear(txn, SLICE_ROWS);
		err = store_commit(&txn);
	}
	return err;
}

static enum err side_mark(struct replica *replica, struct store_env *env,
			  struct meta *meta_r)
{
	struct store_txn *txn;
	enum err err = store_write_begin(env, &txn);

	if (err != ERR_NONE)
		return err;
	meta_get(txn, meta_r);
	if (meta_r->applied_index < replica->import.want.index) {
		err = store_txn_error(txn);
		store_end(&txn);
		return err != ERR_NONE ? err : ERR_STALE;
	}
	replica->import.copied = meta_r->applied_index;
	meta_r->import_pending = replica->import.want.index;
	meta_put(txn, meta_r);
	return store_commit(&txn);
}

static enum err side_prepare(struct replica *replica, struct store_env *env)
{
	struct meta meta;
	enum err err = side_mark(replica, env, &meta);

	if (err == ERR_NONE)
		err = clear_missing(env);
	/* This lets the new rows reuse the pages of the source's. */
	if (err == ERR_NONE && store_checkpoint_dirty(env) >= REUSE_MIN)
		err = side_checkpoint(env, &meta);
	if (err == ERR_NONE)
		err = replica_inline_save(replica);
	if (err == ERR_NONE)
		err = name_missing(replica, env);
	if (err == ERR_NONE)
		err = inline_bodies_sync(&replica->applier.bodies);
	CRASH_POINT("import_prepared");
	return err == ERR_NONE ? side_checkpoint(env, &meta) : err;
}

static enum err side_open(struct replica *replica, struct store_env **env_r)
{
	struct store_env_options options = replica->options.env;
	char *side = store_side_path(replica->path);
	enum err err;

	options.path = side;
	options.clean = true; /* synced above */
	options.synced = NULL;
	/* The rows of missing bodies are smaller than those of messages. */
	if (replica->import.size <= options.map_size)
		options.map_size += replica->import.size;
	else
		LOG_ERROR(
			"group %u: the received snapshot of %llu MiB does not "
			"fit into the map; raise store.map_size on this node",
			replica->options.group,
			(unsigned long long)replica->import.size >> 20);
	err = store_env_open(&options, env_r);
	mem_free(side);
	return err;
}

static enum err side_look(struct replica *replica)
{
	struct replica_import *import = &replica->import;
	struct store_env *env = NULL;
	enum err err = store_side_sync(import->fd);

	replica_import_copy_drop(replica);
	if (err == ERR_NONE && atomic_load(&import->written) != import->size)
		err = ERR_CORRUPT;
	if (err == ERR_NONE)
		err = side_open(replica, &env);
	if (err != ERR_NONE)
		return err;
	if (import->renews)
		err = store_env_check(env, &import->over);
	if (err == ERR_NONE)
		err = side_prepare(replica, env);
	store_env_close(&env);
	return err;
}

static void look_done(struct task *task)
{
	struct replica *replica = replica_of(task);
	struct replica_import *import = &replica->import;

	import->out = false;
	if (import->err == ERR_NONE &&
	    (replica->state != REPLICA_RUNNING || replica->park_why != NULL))
		import->err = ERR_CANCELLED;
	if (import->err != ERR_NONE) {
		copy_fail(replica, import->err);
		return;
	}
	import->state = IMPORT_SWAPPING;
	applier_hold(&replica->applier, true);
	atomic_store(&replica->published.env, NULL);
	replica_import_step(replica);
}

static void look_run(struct task *task)
{
	struct replica *replica = replica_of(task);

	CRASH_POINT("import_copied");
	replica->import.err = side_look(replica);
	task_post(replica->options.log_loop, task, look_done);
}

void replica_import_copy_end(struct replica *replica, replica_import_done *done,
			     void *arg)
{
	struct replica_import *import = &replica->import;

	if (import->state != IMPORT_COPYING || import->out) {
		refuse_later(replica, done, arg);
		return;
	}
	import->state = IMPORT_CHECKING;
	import->done = done;
	import->done_arg = arg;
	replica_inline_save_begin(replica);
	job_begin(replica, look_run);
}

/* ---- taking its place ---- */

static void retire(struct replica *replica, struct store_env *env)
{
	struct replica_import *import = &replica->import;

	import->retired = mem_realloc(import->retired,
				      (import->retired_count + 1) *
					      sizeof(struct store_env *));
	import->retired[import->retired_count++] = env;
}

void replica_import_fini(struct replica *replica)
{
	struct replica_import *import = &replica->import;

	replica_import_copy_drop(replica);
	replica_inline_save_end(replica);
	if (import->env != NULL) /* a process that ended in between */
		store_env_close(&import->env);
	for (unsigned i = 0; i < import->retired_count; i++)
		store_env_close(&import->retired[i]);
	mem_free(import->retired);
}

static void swap_done(struct task *task)
{
	struct replica *replica = replica_of(task);
	struct replica_import *import = &replica->import;
	const struct replica_hooks *hooks = &replica->options.hooks;
	enum err err = import->err;

	import->out = false;
	if (err != ERR_NONE) {
		replica_die(replica, "cannot open the received snapshot");
		return;
	}
	if (replica->env != NULL)
		retire(replica, replica->env);
	replica->env = import->env;
	import->env = NULL;
	replica->applier.env = replica->env;
	err = applier_reopen(&replica->applier);
	if (err != ERR_NONE) {
		replica_die(replica, "cannot read the received snapshot");
		return;
	}
	import->state = IMPORT_ENTRIES;
	import->renews = false;
	if (replica->park_why == NULL)
		atomic_store(&replica->published.env, replica->env);
	if (hooks->replaced != NULL)
		hooks->replaced(hooks->arg, replica);
	applier_hold(&replica->applier, false);
	copy_answer(replica, ERR_NONE);
	replica_import_step(replica);
	replica_stop_step(replica);
}

/* Nobody has died of what is there now. */
static enum err forget_deaths(struct replica *replica)
{
	enum err err = deaths_reset_opening(disk_of(replica), replica->path);

	if (err == ERR_NONE)
		err = deaths_reset(&replica->applying);
	return err == ERR_NONE ? deaths_reset(&replica->draining) : err;
}

static void swap_run(struct task *task)
{
	struct replica *replica = replica_of(task);
	struct replica_import *import = &replica->import;
	enum err err = store_side_ready(disk_of(replica), replica->path);

	if (err == ERR_NONE)
		err = store_side_swap(disk_of(replica), replica->path);
	if (err == ERR_NONE)
		err = forget_deaths(replica);
	if (err == ERR_NONE)
		err = missing_open_env(&replica->options.env, &import->env,
				       &replica->applier.map_extra);
	import->err = err;
	task_post(replica->options.log_loop, task, swap_done);
}

void replica_import_copy_cancel(struct replica *replica)
{
	applier_hold(&replica->applier, replica->import.renews);
	copy_answer(replica, ERR_CANCELLED);
}

/*
 * The state has got further by itself, as entries came after all. What it has
 * applied waits nowhere any more: in an older copy it would be missing.
 */
static void swap_refuse(struct replica *replica)
{
	PROBE("import: a copy is older than the state by now");
	replica->import.state = IMPORT_ENTRIES;
	if (replica->park_why == NULL)
		atomic_store(&replica->published.env, replica->env);
	applier_hold(&replica->applier, false);
	copy_answer(replica, ERR_STALE);
}

/* The applier writes nothing, and no checkpoint is under way. */
void replica_import_swap(struct replica *replica)
{
	struct replica_import *import = &replica->import;

	if (import->state != IMPORT_SWAPPING || import->out ||
	    replica->applier.busy || replica->checkpointing)
		return;
	if (import->copied < replica->applier.done)
		swap_refuse(replica);
	else
		job_begin(replica, swap_run);
}
