/*
 * The port's request EXCERPTS.
 */
#include "jmap/ids.h"
#include "node/bodies/excerpts.h"
#include "server/protocols/jmap/request.h"

enum {
	RUN,
	CHECK
};

static enum err work(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	return excerpts_run(&request->ask->excerpts.batch,
			    request->context.user_id);
}

static struct flow_next run(struct flow *flow)
{
	const struct jmap_request *request = flow->owner;

	if (request->is_cut_off)
		return flow_end(flow, ERR_CLOSED);
	return flow_on_worker(flow, request->context.user_id, work, CHECK);
}

/* The sandbox's own report cannot name the message: an email has no UID. */
static void log_failure(const struct jmap_request *request,
			const struct excerpt *excerpt)
{
	struct log_event event;

	client_event(client_of(request), "refused", &event);
	log_event_str(&event, "reason", "job_failed");
	client_add_user(client_of(request), &event);
	log_event_str(&event, "emailid",
		      jmap_email_id(sha256_slice(&excerpt->hash)).text);
	client_log_refusal(request->link->dialog->head.loop, &event);
}

static struct flow_next check(struct flow *flow)
{
	const struct jmap_request *request = flow->owner;
	const struct excerpts *batch = &request->ask->excerpts.batch;

	if (batch->list[batch->done - 1].has_failed)
		log_failure(request, &batch->list[batch->done - 1]);
	return batch->done < batch->count ? flow_go(flow, RUN)
					  : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[RUN] = { "run a job in the sandbox", run, THEN(CHECK) },
	[CHECK] = { "look for a failure", check, THEN(RUN) },
};

const struct flow_table jmap_port_excerpts = FLOW_TABLE("JMAP excerpts", steps);
