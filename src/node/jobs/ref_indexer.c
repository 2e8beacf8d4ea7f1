/*
 * A job that builds the reference index (mailgroup_refs.h) of each large mail
 * group that this node leads. The position is replicated, so a new leader
 * continues and a repeated command does no harm.
 */
#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "node/flow/job.h"

/* A smaller group is scanned quickly, so it is spared the index's writes. */
#define REF_INDEX_FROM 100000 /* messages */

#define STEP_ROWS 256 /* each may cost the applier a page from the disk */
#define PROGRESS_MS 60000
#define FILL_PERCENT_MAX 50 /* of the map; the rest is left to mail */

struct ref_indexer {
	struct job job;
	struct mailgroup_refs_status refs;
	uint32_t built; /* the group for which a command has last succeeded */
	uint64_t progress_at_ms;
};

enum {
	READ,
	PROPOSE,
	REST
};

static enum err read_status(struct flow *flow, struct store_txn *txn)
{
	struct ref_indexer *indexer = flow->owner;

	indexer->refs = mailgroup_refs_status(txn);
	return ERR_NONE;
}

static struct flow_next read_if_leader(struct flow *flow)
{
	if (!node_leads(flow->node, job_of(flow)->group->number))
		return flow_end(flow, ERR_END);
	return flow_read_on_pool(flow, job_of(flow)->group->number, read_status,
				 PROPOSE);
}

static bool should_begin(const struct ref_indexer *indexer)
{
	struct store_env *env = replica_env(indexer->job.group->replica);
	uint64_t used;
	uint64_t size;

	if (!env || indexer->refs.rows < TUNED(ref_index_from, REF_INDEX_FROM))
		return false;
	store_env_fill(env, &used, &size);
	return used <= size / 100 * FILL_PERCENT_MAX;
}

static struct flow_next propose(struct flow *flow)
{
	struct ref_indexer *indexer = flow->owner;
	const struct mailgroup_refs_status *refs = &indexer->refs;
	const struct mailgroup_index_bodies command = {
		.rows = (uint32_t)TUNED(ref_index_rows, STEP_ROWS),
	};
	uint32_t group = indexer->job.group->number;
	uint64_t now_ms = job_now_ms(&indexer->job);

	if (refs->filled && indexer->built == group)
		LOG_INFO("group %u: the reference index is complete", group);
	indexer->built = 0;
	if (refs->filled || (!refs->begun && !should_begin(indexer)))
		return flow_end(flow, ERR_END);
	if (now_ms >= indexer->progress_at_ms) {
		indexer->progress_at_ms = now_ms + PROGRESS_MS;
		LOG_INFO("group %u: building the reference index: %" PRIu64
			 " of %" PRIu64 " messages",
			 group, refs->indexed, refs->rows);
	}
	return flow_propose(
		flow, group, MAILGROUP_INDEX_BODIES,
		mailgroup_index_bodies_encode(&command, flow_command(flow)),
		REST);
}

static struct flow_next rest(struct flow *flow)
{
	struct ref_indexer *indexer = flow->owner;

	CRASH_POINT("ref_index_step");
	indexer->built = indexer->job.group->number;
	return job_rest(flow, READ);
}

static const struct flow_step steps[] = {
	[READ] = { "read its state", read_if_leader, THEN(PROPOSE) },
	[PROPOSE] = { "add messages", propose, THEN(REST) },
	[REST] = { "rest", rest, THEN(READ) },
};

static const struct flow_table table = FLOW_TABLE("the reference index", steps);

const struct job_type ref_indexer_job = {
	.name = "reference-index",
	JOB_STATE(struct ref_indexer),
	.table = &table,
	.scope = JOB_FOR_LED_MAIL_GROUPS,
	.every_ms = 60000,
	.knob = "ref_index_ms",
	.duty_percent = 20,
};
