/*
 * job.list: this node's background jobs (job.h).
 */
#include "node/flow/job.h"
#include "server/admin/admin_call.h"

static const char *const phases[] = {
	[JOB_ASLEEP] = "asleep",
	[JOB_WAITING] = "waiting",
	[JOB_RUNNING] = "running",
};

/* `offset_ms` turns monotonic time into the time of day. */
static json_t *describe(const struct job *job, uint64_t offset_ms)
{
	json_t *item =
		FIELDS("name", job->type->name, "state", phases[job->phase],
		       "runs", job->runs, "failures", job->failures);

	if (job->runs > 0) {
		field_set(item, "last_run_ms", job->ended_ms + offset_ms);
		field_set(item, "took_ms", job->took_ms);
	}
	if (job->phase == JOB_WAITING)
		field_set(item, "next_run_ms", job->asked_ms + offset_ms);
	if (job->error.len > 0)
		field_set(item, "error", buf_slice(&job->error));
	return item;
}

void admin_job_list(struct admin_call *call)
{
	struct clock *clock = io_loop_clock(call->node->main);
	uint64_t offset_ms = clock_wall_ms(clock) - clock_mono_ms(clock);
	json_t *jobs = json_array();

	for (const struct job *job = call->node->jobs; job; job = job->next)
		field_append(jobs, describe(job, offset_ms));
	admin_ok(call, FIELDS("jobs", jobs));
}
