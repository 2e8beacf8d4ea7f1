/*
 * A job that brings the body store to this release's formats: it moves segments
 * into subdirectories, and compresses older bodies. While the node awaits an
 * upgrade it has not started, and the store keeps to the formats that it has.
 */
#include "base/log.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/upkeep.h"
#include "store/bodies/body_codec.h"
#include "store/bodies/fan_out.h"
#include "upgrade/bodies/body_convert.h"

struct body_formats {
	struct job job;
	struct keeper_write fence; /* of identity.fans_out */
	struct body_convert convert;
};

static void fence_written(struct keeper_write *write)
{
	struct node *node = write->owner;

	if (write->err)
		node->identity.fans_out = false;
	else
		body_store_allow_fan_out(node->bodies);
}

/* Before the first move, the identity file must stop older releases. */
static void allow_fan_out(void *arg, const struct node_event *event unused_arg)
{
	struct body_formats *formats = arg;
	struct node *node = formats->job.node;

	if (formats->job.is_stopped || node->identity.fans_out)
		return;
	node->identity.fans_out = true;
	formats->fence.owner = node;
	keeper_write(node->keeper, &formats->fence, fence_written);
}

static void converted(struct body_convert *convert)
{
	if (convert->err)
		LOG_WARN("cannot compress older bodies: %s",
			 err_text(convert->err));
	flow_resume(convert->owner, convert->err);
}

static struct flow_next convert_some(struct flow *flow)
{
	struct body_formats *formats = flow->owner;
	struct body_store *bodies = flow->node->bodies;

	allow_fan_out(formats, NULL);
	body_store_fan_out(bodies);
	if (!body_store_convert_due(bodies))
		return flow_end(flow, ERR_NONE);
	formats->convert =
		(struct body_convert){ .home = flow->home, .owner = flow };
	body_store_convert(bodies, &formats->convert, converted);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "compress older bodies", convert_some, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("the body store", steps);

static void init(struct job *job)
{
	struct node *node = job->node;

	body_store_allow_packing(node->bodies);
	body_store_allow_splitting(node->bodies);
	if (node->identity.fans_out)
		body_store_allow_fan_out(node->bodies);
	node_subscribe(&node->events, NODE_EVENT_OWN_ROW, allow_fan_out, job);
}

const struct job_type body_formats_job = {
	.name = "body-formats",
	JOB_STATE(struct body_formats),
	.table = &table,
	.every_ms = UPKEEP_MS,
	.knob = "upkeep_ms",
	.init = init,
};
