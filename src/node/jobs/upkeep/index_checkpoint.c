/*
 * A job that checkpoints the body index when the store asks for it.
 */
#include "base/log.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/upkeep.h"

struct index_checkpoint {
	struct job job;
	uint64_t last_ms; /* when the last one began */
};

static struct flow_next checkpoint_if_due(struct flow *flow)
{
	struct index_checkpoint *checkpoint = flow->owner;
	uint64_t now_ms = checkpoint->job.began_ms;

	if (!body_store_checkpoint_due(flow->node->bodies,
				       now_ms - checkpoint->last_ms))
		return flow_end(flow, ERR_NONE);
	checkpoint->last_ms = now_ms;
	return flow_checkpoint_bodies(flow, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "write a checkpoint", checkpoint_if_due, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("the body index", steps);

static void warn(struct job *job)
{
	if (job->err)
		LOG_WARN("cannot checkpoint the body index: %s",
			 err_text(job->err));
}

const struct job_type index_checkpoint_job = {
	.name = "body-index-checkpoint",
	JOB_STATE(struct index_checkpoint),
	.table = &table,
	.every_ms = UPKEEP_MS,
	.knob = "upkeep_ms",
	.is_basic = true,
	.end = warn,
};
