/*
 * Runs the admin command `expire` at each expire.interval, for the mail groups
 * that this node leads. A pass that fails, or misses a group during an
 * election, is made up for by the next.
 */
#include "base/log_event.h"
#include "node/flow/job.h"
#include "server/core/conn/own_command.h"
#include "server/core/json/json_fields.h"
#include "server/mail/expiry/expire_rules.h"

#define LOOK_MS 1000 /* from a change of the settings */

/* A node that restarts more often than the interval still makes its passes. */
#define FIRST_PASS_MS (UINT64_C(10) * 60 * 1000)

struct expirer {
	struct job job;
	uint64_t idle_since_ms; /* 0: expiry is off, or a pass runs */
};

/* Each expunge is logged where it happens. */
static void log_failures(struct flow *flow unused_arg, enum err err unused_arg,
			 const json_t *result, struct slice text unused_arg,
			 uint64_t shortfall)
{
	const json_t *first =
		json_array_get(json_object_get(result, "failures"), 0);
	struct log_event event;

	if (shortfall == 0)
		return;
	log_event_begin(&event, "expiry_incomplete");
	log_event_number(&event, "folders", shortfall);
	log_event_str(&event, "first", field_string(first, "name"));
	log_event_str(&event, "error", field_string(first, "error"));
	log_event_write(&event, LOG_LEVEL_WARN);
}

static bool has_mail(const struct node *node)
{
	for (unsigned i = 1; i < node->group_count; i++)
		if (node_group(node, i)->replica)
			return !node->is_witness;
	return false;
}

/* Other nodes' settings count too, and reach it through the directory. */
static bool is_due(struct job *job)
{
	struct expirer *expirer = job->state;
	uint64_t wait_ms = expire_rules_interval_ms(job->node);
	uint64_t now_ms = job_now_ms(job);

	if (wait_ms == 0 || expirer->idle_since_ms == 0)
		expirer->idle_since_ms = wait_ms ? now_ms : 0;
	if (wait_ms == 0)
		return false;
	if (job->runs == 0 && wait_ms > FIRST_PASS_MS)
		wait_ms = FIRST_PASS_MS;
	if (now_ms - expirer->idle_since_ms >= wait_ms) {
		if (has_mail(job->node))
			return true;
		expirer->idle_since_ms = now_ms;
	}
	job_run_within(job, expirer->idle_since_ms + wait_ms - now_ms);
	return false;
}

static struct flow_next expire(struct flow *flow)
{
	struct expirer *expirer = flow->owner;
	const struct own_command command = {
		"expiry", "message.expire",
		FIELDS("all", "yes", "background", "yes"), log_failures
	};

	expirer->idle_since_ms = 0;
	job_run_within(&expirer->job, 0); /* its wait begins after this pass */
	return own_command_await(flow, command, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "expire old mail", expire, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("automatic expiry", steps);

const struct job_type expirer_job = {
	.name = "expire",
	JOB_STATE(struct expirer),
	.table = &table,
	.is_wanted = is_due,
	.rouses = JOB_ON(DIRECTORY_ADVANCED),
	.gather_ms = LOOK_MS,
};
