/*
 * A pass over the node's LMDB files (compactor.h). For each file:
 *
 *   STEP on a worker -> (a CHECKPOINT | WAIT for snapshots) -> STEP ... -> FREE
 *
 * The store decides whether a file is worth compacting. A file that fails is
 * reported and left as it is, and the pass goes on.
 */
#include "node/jobs/compactor.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "node/core/node.h"
#include "raft/replica/replica_checkpoint.h"
#include "store/tables/compaction.h"

/* An old file that snapshots use for longer is closed by a later pass. */
#define WAIT_STEP_MS 20
#define WAIT_MAX_MS 5000

#define PROGRESS_MS 1000

/* Files are visited in the order of their groups' numbers; then this one. */
#define BODY_INDEX ((uint64_t)UINT32_MAX + 1)

/* A file that is not compacted automatically for now. */
struct pause {
	uint64_t file;
	uint64_t until_ms;
};

struct compactor {
	struct node *node;
	struct timer look;
	bool stopped;
	struct compactor_client client; /* `done` is NULL if there is none */
	struct pause *pauses;
	unsigned pause_count;
	uint64_t read_at_ms; /* the next careful pass */

	/* The pass. */
	bool running;
	bool thorough; /* for the client */
	bool careful;
	uint64_t next_file;
	struct compactor_result result;
	struct buf failure;

	/* The current file. */
	uint64_t file;
	struct buf name;
	struct replica *replica; /* NULL: the body index */
	struct store_env *env;
	struct store_compaction *compaction;
	struct store_compaction_status status;
	enum err err;
	struct task task;
	struct timer wait;
	unsigned waited_ms;
	uint64_t progress_at_ms;
	struct replica_checkpoint group_checkpoint;
	struct body_checkpoint index_checkpoint;
};

static void next_file(struct compactor *compactor);
static void step(struct compactor *compactor);

static uint64_t now_ms(const struct compactor *compactor)
{
	return clock_mono_ms(io_loop_clock(compactor->node->main));
}

static void on_pool(struct compactor *compactor, task_run *run)
{
	task_post(io_pool_executor(compactor->node->pool), &compactor->task,
		  run);
}

static void on_main(struct compactor *compactor, task_run *run)
{
	task_post(io_loop_executor(compactor->node->main), &compactor->task,
		  run);
}

/* ---- pauses ---- */

static struct pause *pause_of(struct compactor *compactor, uint64_t file)
{
	unsigned count = compactor->pause_count;

	for (unsigned i = 0; i < count; i++)
		if (compactor->pauses[i].file == file)
			return &compactor->pauses[i];
	compactor->pauses = mem_realloc(compactor->pauses,
					(count + 1) * sizeof(struct pause));
	compactor->pauses[count] = (struct pause){ .file = file };
	compactor->pause_count++;
	return &compactor->pauses[count];
}

/* ---- the end of a file ---- */

static const char *failure_text(enum err err)
{
	if (err == ERR_FULL)
		return "the disk has no room for the copy; free some space";
	if (err == ERR_BUSY)
		return "it is too busy; try again later";
	if (err == ERR_CORRUPT)
		return "it is damaged; run `murderctl verify`";
	if (err == ERR_LIMIT)
		return "no address space for the copy; see the log";
	if (err == ERR_UNAVAILABLE)
		return "the replica is not in service";
	if (err == ERR_CANCELLED)
		return "the node is stopping";
	return err_text(err);
}

static void note_failure(struct compactor *compactor)
{
	const char *name = buf_cstr(&compactor->name);
	const char *text = failure_text(compactor->err);

	if (compactor->err != ERR_CANCELLED &&
	    compactor->err != ERR_UNAVAILABLE)
		LOG_WARN("cannot compact %s: %s", name, text);
	if (compactor->result.failures++ > 0)
		return;
	buf_clear(&compactor->failure);
	buf_printf(&compactor->failure, "cannot compact %s: %s", name, text);
	compactor->result.failure = buf_cstr(&compactor->failure);
}

static void file_freed(struct task *task)
{
	struct compactor *compactor =
		container_of(task, struct compactor, task);
	const struct store_compaction_status *status = &compactor->status;

	if (status->copied || compactor->err != ERR_NONE)
		pause_of(compactor, compactor->file)->until_ms =
			now_ms(compactor) +
			TUNED(compaction_pause_ms, COMPACTOR_PAUSE_MS);
	if (status->swapped) {
		LOG_INFO("compacted %s from %" PRIu64 " to %" PRIu64 " bytes",
			 buf_cstr(&compactor->name), status->before,
			 status->after);
		compactor->result.files++;
		if (status->before > status->after)
			compactor->result.bytes +=
				status->before - status->after;
	} else if (compactor->err != ERR_NONE) {
		note_failure(compactor);
	}
	next_file(compactor);
}

static void file_free(struct task *task)
{
	struct compactor *compactor =
		container_of(task, struct compactor, task);

	store_compaction_free(&compactor->compaction);
	on_main(compactor, file_freed);
}

static void file_end(struct compactor *compactor, enum err err)
{
	compactor->err = err;
	on_pool(compactor, file_free);
}

/* ---- between two steps ---- */

static void checkpoint_ended(struct compactor *compactor, enum err err)
{
	if (err != ERR_NONE)
		file_end(compactor, err);
	else
		step(compactor);
}

static void group_checkpointed(struct task *task)
{
	struct compactor *compactor =
		container_of(task, struct compactor, group_checkpoint.task);

	checkpoint_ended(compactor, compactor->group_checkpoint.err);
}

static void index_checkpointed(struct body_checkpoint *checkpoint)
{
	checkpoint_ended(checkpoint->owner, checkpoint->err);
}

static void checkpoint(struct compactor *compactor)
{
	struct executor *home = io_loop_executor(compactor->node->main);

	if (compactor->replica) {
		compactor->group_checkpoint.home = home;
		replica_checkpoint_request(compactor->replica,
					   &compactor->group_checkpoint,
					   group_checkpointed);
		return;
	}
	compactor->index_checkpoint = (struct body_checkpoint){
		.home = home,
		.owner = compactor,
	};
	body_store_checkpoint(compactor->node->bodies,
			      &compactor->index_checkpoint, index_checkpointed);
}

static void waited(struct timer *timer)
{
	step(container_of(timer, struct compactor, wait));
}

static void wait_for_snapshots(struct compactor *compactor)
{
	compactor->waited_ms += WAIT_STEP_MS;
	if (compactor->waited_ms <= WAIT_MAX_MS)
		timer_set(io_loop_timers(compactor->node->main),
			  &compactor->wait, WAIT_STEP_MS);
	else
		file_end(compactor, compactor->thorough ? ERR_BUSY : ERR_NONE);
}

static void report_progress(struct compactor *compactor)
{
	const struct store_compaction_status *status = &compactor->status;
	uint64_t now = now_ms(compactor);

	if (!compactor->client.done || !status->copied ||
	    now < compactor->progress_at_ms)
		return;
	compactor->progress_at_ms = now + PROGRESS_MS;
	compactor->client.progress(
		compactor->client.arg, buf_cstr(&compactor->name),
		status->done < status->total ? status->done : status->total,
		status->total);
}

/* ---- a step ---- */

static void stepped(struct task *task)
{
	struct compactor *compactor =
		container_of(task, struct compactor, task);

	switch (compactor->status.next) {
	case COMPACTION_NEXT_STEP:
		report_progress(compactor);
		step(compactor);
		return;
	case COMPACTION_NEXT_CHECKPOINT:
		checkpoint(compactor);
		return;
	case COMPACTION_NEXT_WAIT:
		wait_for_snapshots(compactor);
		return;
	case COMPACTION_NEXT_END:
		file_end(compactor, compactor->err);
		return;
	}
}

static void step_run(struct task *task)
{
	struct compactor *compactor =
		container_of(task, struct compactor, task);

	compactor->err = store_compaction_step(compactor->compaction,
					       &compactor->status);
	on_main(compactor, stepped);
}

static void step(struct compactor *compactor)
{
	struct replica *replica = compactor->replica;

	if (compactor->stopped)
		file_end(compactor, ERR_CANCELLED);
	else if (!replica
			 ? body_store_index(compactor->node->bodies) !=
				   compactor->env
			 : (replica_env(replica) != compactor->env ||
			    node_replica(compactor->node,
					 (uint32_t)compactor->file) != replica))
		file_end(compactor, ERR_UNAVAILABLE);
	else
		on_pool(compactor, step_run);
}

/* ---- a pass ---- */

/* Groups come and go, and change their places, while a pass runs. */
static uint64_t first_file_from(const struct node *node, uint64_t from)
{
	uint64_t first = BODY_INDEX;

	for (unsigned i = 0; i < node->group_count; i++) {
		uint32_t number = node_group(node, i)->number;

		if (number >= from && number < first)
			first = number;
	}
	return first;
}

/* False: the file is left out of this pass. */
static bool choose(struct compactor *compactor, uint64_t file)
{
	struct node *node = compactor->node;

	if (!compactor->thorough && !compactor->careful &&
	    now_ms(compactor) < pause_of(compactor, file)->until_ms)
		return false;
	compactor->file = file;
	buf_clear(&compactor->name);
	if (file == BODY_INDEX) {
		buf_add_str(&compactor->name, "the body index");
		compactor->replica = NULL;
		compactor->env = body_store_index(node->bodies);
		return true;
	}
	if (file == 0)
		buf_add_str(&compactor->name, "the directory");
	else
		buf_printf(&compactor->name, "group %" PRIu64, file);
	compactor->replica = node_replica(node, (uint32_t)file);
	compactor->env =
		compactor->replica ? replica_env(compactor->replica) : NULL;
	return compactor->env != NULL;
}

static void pass_run(struct task *task)
{
	struct compactor *compactor =
		container_of(task, struct compactor, task);

	compactor->thorough = compactor->client.done != NULL;
	compactor->careful = now_ms(compactor) >= compactor->read_at_ms;
	if (compactor->careful)
		compactor->read_at_ms = now_ms(compactor) + COMPACTOR_READ_MS;
	compactor->next_file = 0;
	compactor->result = (struct compactor_result){ 0 };
	next_file(compactor);
}

static void pass_begin(struct compactor *compactor)
{
	compactor->running = true;
	on_main(compactor, pass_run);
}

static void pass_end(struct compactor *compactor)
{
	struct compactor_client client = compactor->client;

	if (client.done && !compactor->thorough) {
		pass_begin(compactor);
		return;
	}
	compactor->running = false;
	compactor->client.done = NULL;
	if (client.done)
		client.done(client.arg, &compactor->result);
}

static enum store_compaction_kind kind_for(const struct compactor *compactor)
{
	if (compactor->thorough)
		return COMPACTION_THOROUGH;
	/* The keys of the index are random: full pages would split at once. */
	if (compactor->careful && compactor->file != BODY_INDEX)
		return COMPACTION_CAREFUL;
	return COMPACTION_QUICK;
}

static void next_file(struct compactor *compactor)
{
	struct store_compaction_options options = {
		.reserve = compactor->node->settings->space_min,
		.scanned_table = MAILGROUP_TABLE_FIXED,
	};

	/* An automatic pass makes way for a client's. */
	while (compactor->next_file <= BODY_INDEX &&
	       (compactor->thorough || !compactor->client.done)) {
		uint64_t file =
			first_file_from(compactor->node, compactor->next_file);

		compactor->next_file = file + 1;
		if (!choose(compactor, file))
			continue;
		options.kind = kind_for(compactor);
		options.has_scanned_table = file != 0 && file != BODY_INDEX;
		compactor->compaction =
			store_compaction_new(compactor->env, &options);
		compactor->status = (struct store_compaction_status){ 0 };
		compactor->waited_ms = 0;
		compactor->progress_at_ms = now_ms(compactor) + PROGRESS_MS;
		step(compactor);
		return;
	}
	pass_end(compactor);
}

static void look_later(struct compactor *compactor)
{
	timer_set(io_loop_timers(compactor->node->main), &compactor->look,
		  TUNED(compaction_look_ms, COMPACTOR_LOOK_MS));
}

static void look(struct timer *timer)
{
	struct compactor *compactor =
		container_of(timer, struct compactor, look);

	look_later(compactor);
	if (!compactor->running)
		pass_begin(compactor);
}

enum err compactor_run(struct compactor *compactor,
		       const struct compactor_client *client)
{
	if (compactor->stopped || compactor->client.done)
		return ERR_BUSY;
	compactor->client = *client;
	if (!compactor->running)
		pass_begin(compactor);
	return ERR_NONE;
}

struct compactor *compactor_new(struct node *node)
{
	struct compactor *compactor = mem_zalloc(1, sizeof(*compactor));
	uint64_t turn = node->identity.node % COMPACTOR_TURNS;

	compactor->node = node;
	compactor->read_at_ms =
		now_ms(compactor) +
		TUNED(compaction_read_ms,
		      COMPACTOR_READ_FIRST_MS + turn * COMPACTOR_TURN_MS);
	timer_init(&compactor->look, look);
	timer_init(&compactor->wait, waited);
	look_later(compactor);
	return compactor;
}

void compactor_stop(struct compactor *compactor)
{
	compactor->stopped = true;
	timer_stop(io_loop_timers(compactor->node->main), &compactor->look);
}

bool compactor_is_busy(const struct compactor *compactor)
{
	return compactor->running;
}

void compactor_free(struct compactor **compactorp)
{
	struct compactor *compactor = *compactorp;

	*compactorp = NULL;
	compactor_stop(compactor);
	buf_fini(&compactor->name);
	buf_fini(&compactor->failure);
	mem_free(compactor->pauses);
	mem_free(compactor);
}
