/*
 * The job that makes passes over the node's LMDB files (compactor.h).
 *
 * The store decides whether a file is worth compacting. A file that fails is
 * reported and left as it is, and the pass goes on.
 */
#include "node/jobs/compactor.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "node/flow/job.h"
#include "raft/replica/replica_checkpoint.h"
#include "store/tables/compaction.h"

/* An old file that snapshots use for longer is closed by a later pass. */
#define WAIT_STEP_MS 20
#define WAIT_MAX_MS 5000
#define WAIT_FORCED_MS 60000

#define PROGRESS_MS 1000

/* Files are visited in the order of their groups' numbers; then this one. */
#define BODY_INDEX ((uint64_t)UINT32_MAX + 1)

/* A file that is not compacted automatically for now. */
struct pause {
	uint64_t file;
	uint64_t until_ms;
};

extern const struct job_type compactor_job;

struct compactor {
	struct job job;
	struct compactor_client client; /* `done` is NULL if there is none */
	struct pause *pauses;
	unsigned pause_count;
	uint64_t read_at_ms; /* the next careful pass */

	/* The pass. */
	bool thorough; /* for the client */
	bool forced;   /* likewise */
	bool careful;
	uint64_t next_file;
	struct compactor_result result;

	/* The current file. */
	uint64_t file;
	struct buf name;
	struct replica *replica; /* NULL: the body index */
	struct store_env *env;
	struct store_compaction *compaction;
	struct store_compaction_status status;
	enum err err;
	unsigned waited_ms;
	uint64_t progress_at_ms;
	struct replica_checkpoint group_checkpoint;
};

enum {
	NEXT_FILE,
	STEP,
	STEPPED,
	FREE,
	REPORT
};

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
	job_fail(&compactor->job, compactor->err, "cannot compact %s: %s", name,
		 text);
	compactor->result.failures++;
	compactor->result.err = compactor->job.err;
	compactor->result.failure = buf_cstr(&compactor->job.why);
}

static struct flow_next report(struct flow *flow)
{
	struct compactor *compactor = flow->owner;
	const struct store_compaction_status *status = &compactor->status;

	if (status->copied || compactor->err != ERR_NONE)
		pause_of(compactor, compactor->file)->until_ms =
			job_now_ms(&compactor->job) +
			TUNED(compaction_pause_ms, COMPACTOR_PAUSE_MS);
	if (status->swapped) {
		LOG_INFO("compacted %s from %" PRIu64 " to %" PRIu64 " bytes",
			 buf_cstr(&compactor->name), status->before,
			 status->after);
		compactor->result.files++;
		if (status->before > status->after)
			compactor->result.bytes +=
				status->before - status->after;
	}
	if (compactor->err != ERR_NONE &&
	    (!status->swapped || compactor->forced))
		note_failure(compactor);
	return flow_go(flow, NEXT_FILE);
}

static enum err free_compaction(struct flow *flow)
{
	struct compactor *compactor = flow->owner;

	store_compaction_free(&compactor->compaction);
	return ERR_NONE;
}

static struct flow_next free_file(struct flow *flow)
{
	struct compactor *compactor = flow->owner;

	compactor->err = flow->err;
	return flow_on_pool(flow, free_compaction, REPORT);
}

/* ---- the steps of a file ---- */

static void report_progress(struct compactor *compactor)
{
	const struct store_compaction_status *status = &compactor->status;
	uint64_t now = job_now_ms(&compactor->job);

	if (!compactor->client.done || !compactor->client.progress ||
	    !status->copied || now < compactor->progress_at_ms)
		return;
	compactor->progress_at_ms = now + PROGRESS_MS;
	compactor->client.progress(
		compactor->client.arg, buf_cstr(&compactor->name),
		status->done < status->total ? status->done : status->total,
		status->total);
}

static enum err compact_some(struct flow *flow)
{
	struct compactor *compactor = flow->owner;

	return store_compaction_step(compactor->compaction, &compactor->status);
}

static bool is_in_service(const struct compactor *compactor)
{
	const struct node *node = compactor->job.node;
	struct replica *replica = compactor->replica;

	if (!replica)
		return body_store_index(node->bodies) == compactor->env;
	return replica_env(replica) == compactor->env &&
	       node_replica(node, (uint32_t)compactor->file) == replica;
}

static struct flow_next step(struct flow *flow)
{
	const struct compactor *compactor = flow->owner;

	MUST(compactor->compaction);
	if (flow->err)
		return flow_check(flow, flow->err, FREE);
	if (compactor->job.is_stopped)
		return flow_check(flow, ERR_CANCELLED, FREE);
	if (!is_in_service(compactor))
		return flow_check(flow, ERR_UNAVAILABLE, FREE);
	return flow_on_pool(flow, compact_some, STEPPED);
}

static void group_checkpointed(struct task *task)
{
	struct compactor *compactor =
		container_of(task, struct compactor, group_checkpoint.task);

	flow_resume(&compactor->job.flow, compactor->group_checkpoint.err);
}

static struct flow_next stepped(struct flow *flow)
{
	struct compactor *compactor = flow->owner;

	switch (compactor->status.next) {
	case COMPACTION_NEXT_STEP:
		report_progress(compactor);
		return flow_go(flow, STEP);
	case COMPACTION_NEXT_CHECKPOINT:
		if (!compactor->replica)
			return flow_checkpoint_bodies(flow, STEP);
		compactor->group_checkpoint.home = flow->home;
		replica_checkpoint_request(compactor->replica,
					   &compactor->group_checkpoint,
					   group_checkpointed);
		return flow_wait(STEP);
	case COMPACTION_NEXT_WAIT:
		compactor->waited_ms += WAIT_STEP_MS;
		if (compactor->waited_ms <=
		    (compactor->forced ? WAIT_FORCED_MS : WAIT_MAX_MS))
			return flow_delay(flow, WAIT_STEP_MS, STEP);
		return flow_check(
			flow, compactor->thorough ? ERR_BUSY : ERR_NONE, FREE);
	case COMPACTION_NEXT_END:
		break;
	}
	return flow_check(flow, flow->err, FREE);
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
	struct node *node = compactor->job.node;

	if (!compactor->thorough && !compactor->careful &&
	    job_now_ms(&compactor->job) < pause_of(compactor, file)->until_ms)
		return false;
	compactor->file = file;
	buf_clear(&compactor->name);
	if (file == BODY_INDEX) {
		buf_add_str(&compactor->name, "the body index");
		compactor->replica = NULL;
		compactor->env = body_store_index(node->bodies);
		return !compactor->forced; /* it has only hashes */
	}
	if (file == 0)
		buf_add_str(&compactor->name, "the directory");
	else
		buf_printf(&compactor->name, "group %" PRIu64, file);
	compactor->replica = node_replica(node, (uint32_t)file);
	compactor->env =
		compactor->replica ? replica_env(compactor->replica) : NULL;
	if (!compactor->env && compactor->forced) {
		compactor->err = ERR_UNAVAILABLE;
		note_failure(compactor);
	}
	return compactor->env != NULL;
}

static enum store_compaction_kind kind_for(const struct compactor *compactor)
{
	if (compactor->forced)
		return COMPACTION_FORCED;
	if (compactor->thorough)
		return COMPACTION_THOROUGH;
	/* The keys of the index are random: full pages would split at once. */
	if (compactor->careful && compactor->file != BODY_INDEX)
		return COMPACTION_CAREFUL;
	return COMPACTION_QUICK;
}

static struct flow_next next_file(struct flow *flow)
{
	struct compactor *compactor = flow->owner;
	struct store_compaction_options options = {
		.reserve = compactor->job.node->settings->space_min,
		.scanned_table = MAILGROUP_TABLE_FIXED,
	};

	/* An automatic pass makes way for a client's. */
	while (compactor->next_file <= BODY_INDEX &&
	       (compactor->thorough || !compactor->client.done)) {
		uint64_t file = first_file_from(compactor->job.node,
						compactor->next_file);

		compactor->next_file = file + 1;
		if (!choose(compactor, file))
			continue;
		options.kind = kind_for(compactor);
		options.has_scanned_table = file != 0 && file != BODY_INDEX;
		compactor->compaction =
			store_compaction_new(compactor->env, &options);
		compactor->status = (struct store_compaction_status){ 0 };
		compactor->waited_ms = 0;
		compactor->progress_at_ms =
			job_now_ms(&compactor->job) + PROGRESS_MS;
		return flow_go(flow, STEP);
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[NEXT_FILE] = { "choose a file", next_file, THEN(STEP) },
	[STEP] = { "copy it", step, THEN(STEPPED, FREE), TAKES_ERRORS,
		   WAITS_LONG },
	[STEPPED] = { "checkpoint it, or wait for snapshots", stepped,
		      THEN(STEP, FREE), TAKES_ERRORS, WAITS_LONG },
	[FREE] = { "close it", free_file, THEN(REPORT), TAKES_ERRORS,
		   WAITS_LONG },
	[REPORT] = { "report the result", report, THEN(NEXT_FILE) },
};

static const struct flow_table table = FLOW_TABLE("a compaction", steps);

/* ---- the job ---- */

static void init(struct job *job)
{
	struct compactor *compactor = job->state;
	uint64_t turn = job->node->identity.node % COMPACTOR_TURNS;

	compactor->read_at_ms =
		job_now_ms(job) +
		TUNED(compaction_read_ms,
		      COMPACTOR_READ_FIRST_MS + turn * COMPACTOR_TURN_MS);
}

static void begin(struct job *job)
{
	struct compactor *compactor = job->state;

	compactor->thorough = compactor->client.done != NULL;
	compactor->forced = compactor->thorough && compactor->client.forces;
	compactor->careful = job->began_ms >= compactor->read_at_ms;
	if (compactor->careful)
		compactor->read_at_ms = job->began_ms + COMPACTOR_READ_MS;
	compactor->next_file = 0;
	compactor->result = (struct compactor_result){ 0 };
}

static void answer(struct compactor *compactor,
		   const struct compactor_result *result)
{
	struct compactor_client client = compactor->client;

	compactor->client.done = NULL;
	compactor->thorough = false;
	client.done(client.arg, result);
}

static void end(struct job *job)
{
	struct compactor *compactor = job->state;

	if (compactor->thorough)
		answer(compactor, &compactor->result);
}

/* The pass of a client that still waits will not begin. */
static void stop(struct job *job)
{
	struct compactor *compactor = job->state;
	const struct compactor_result refused = {
		.failures = 1,
		.failure = "cannot compact the directory: the node is stopping",
		.err = ERR_CANCELLED,
	};

	if (compactor->client.done && !compactor->thorough)
		answer(compactor, &refused);
}

static void fini(struct job *job)
{
	struct compactor *compactor = job->state;

	buf_fini(&compactor->name);
	mem_free(compactor->pauses);
}

const struct job_type compactor_job = {
	.name = "compaction",
	JOB_STATE(struct compactor),
	.table = &table,
	.every_ms = COMPACTOR_LOOK_MS,
	.knob = "compaction_look_ms",
	.finishes_run = true,
	.init = init,
	.begin = begin,
	.end = end,
	.stop = stop,
	.fini = fini,
};

enum err compactor_run(struct node *node, const struct compactor_client *client)
{
	struct compactor *compactor = job_state(node, &compactor_job);

	if (compactor->job.is_stopped || compactor->client.done)
		return ERR_BUSY;
	compactor->client = *client;
	job_run_within(&compactor->job, 0);
	return ERR_NONE;
}
