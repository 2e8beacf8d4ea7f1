/*
 * Runs a job: its steps on a worker, and its requests in between.
 */
#include "base/panic.h"
#include "io/clock.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/meters.h"
#include "server/protocols/jmap/request.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/mail/mailbox/mail_save.h"

_Static_assert(JMAP_METHODS <= METERS_JMAP_METHODS,
	       "one meter for each method");

static const struct {
	const struct flow_table *steps;
	flow_reader *reader;
} ports[] = {
	[JMAP_ASK_ACCOUNTS] = { .reader = jmap_port_accounts },
	[JMAP_ASK_OPEN] = { &jmap_port_open, NULL },
	[JMAP_ASK_READ] = { &jmap_port_read, NULL },
	[JMAP_ASK_SEARCH] = { &jmap_port_search, NULL },
	[JMAP_ASK_BODIES] = { &jmap_port_bodies, NULL },
	[JMAP_ASK_EXCERPTS] = { &jmap_port_excerpts, NULL },
	[JMAP_ASK_QUOTA] = { &jmap_port_quota, NULL },
	[JMAP_ASK_ADDRESSES] = { &jmap_port_addresses, NULL },
	[JMAP_ASK_SENDER] = { &jmap_port_sender, NULL },
	[JMAP_ASK_NOTES] = { .reader = jmap_port_notes },
	[JMAP_ASK_VACATION] = { .reader = jmap_port_vacation },
	[JMAP_ASK_PUSH] = { .reader = jmap_port_push },
	[JMAP_ASK_STAGE] = { &jmap_port_stage, NULL },
	[JMAP_ASK_EDIT] = { &jmap_port_edit, NULL },
	[JMAP_ASK_UPLOAD] = { &jmap_port_upload, NULL },
	[JMAP_ASK_SUBMIT] = { &jmap_port_submit, NULL },
	[JMAP_ASK_FORGET] = { &jmap_port_forget, NULL },
	[JMAP_ASK_FOLDER] = { &jmap_port_folder, NULL },
	[JMAP_ASK_SET_NOTE] = { &jmap_port_annotate, NULL },
	[JMAP_ASK_SET_VACATION] = { &jmap_port_annotate, NULL },
	[JMAP_ASK_SEND] = { &jmap_port_send, NULL },
	[JMAP_ASK_WAIT] = { &jmap_port_wait, NULL },
};

/* ---- requests of the mailbox layer ---- */

struct flow_next jmap_await_imap(struct flow *flow, enum imap_ask_kind kind,
				 unsigned next)
{
	struct jmap_request *request = flow->owner;

	request->imap.head.kind = kind;
	request->imap.head.arena = &request->scratch;
	imap_op_start(&request->link->handle, &request->imap.head);
	return flow_wait(next);
}

void jmap_imap_answered(struct mail_handle *handle, struct imap_ask *ask)
{
	struct jmap_request *request =
		container_of(handle, struct jmap_link, handle)->request;

	handle->access->outage.directory = false;
	handle->access->outage.group = 0;
	if (ask->why)
		request->ask->why =
			arena_printf(&request->arena, "%s", ask->why);
	flow_resume(&request->flow, ask->err);
}

/* ---- the steps ---- */

enum {
	TURN,
	STEP,
	ASK,
	ANSWER
};

static void take_turn(struct task *task)
{
	flow_resume(&container_of(task, struct jmap_request, task)->flow,
		    ERR_NONE);
}

/* On any thread. */
static void turn_granted(struct memory_read *turn)
{
	struct jmap_request *request =
		container_of(turn, struct jmap_request, turn);

	task_post(request->flow.home, &request->task, take_turn);
}

/* A stream lasts as long as its client likes, so it takes no turn. */
static struct flow_next await_turn(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	request->began_us = io_clock_us();
	if (request->route.endpoint == JMAP_UPLOAD)
		return mail_save_await_ready(flow, request->save, STEP);
	if (request->route.endpoint != JMAP_API)
		return flow_go(flow, STEP);
	request->has_turn = true;
	request->turn.granted = turn_granted;
	return memory_shares_begin_read(
		       request->link->dialog->head.loop->capacity->memory,
		       &request->turn, request->context.user_id)
		       ? flow_go(flow, STEP)
		       : flow_wait(STEP);
}

static void step_aside(void)
{
	(void)io_pool_step_aside();
}

static enum err step_work(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	request->context.on_long_step = step_aside;
	while ((request->ask = jmap_job_step(request->job)) &&
	       ports[request->ask->kind].reader)
		request->ask->err =
			flow_read(flow, 0, ports[request->ask->kind].reader);
	return ERR_NONE;
}

static struct flow_next step(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	if (request->is_cut_off)
		return flow_end(flow, ERR_CLOSED);
	request->context.now_s = (int64_t)(node_time_ms(flow->node) / 1000);
	request->context.mono_ms = dialog_now_ms(request->link->dialog);
	return flow_on_worker(flow, request->context.user_id, step_work, ASK);
}

/* The calls that ended in one step share its time with the first of them. */
static void count_calls(struct jmap_request *request)
{
	struct server_link *head = &request->link->dialog->head;
	const struct jmap_outcome *outcomes;
	size_t count = jmap_job_outcomes(request->job, &outcomes);
	struct log_event event;

	for (; request->counted < count; request->counted++) {
		const struct jmap_outcome *o = &outcomes[request->counted];
		const char *reason = o->error ? o->error : o->object_error;

		meter_add(&head->loop->meters
				   ->jmap_calls[o->method][o->error != NULL],
			  1);
		meter_time(&head->loop->meters->jmap_time[o->method],
			   request->began_us);
		request->began_us = io_clock_us();
		client_event(&head->client, reason[0] ? "refused" : "request",
			     &event);
		log_event_str(&event, "command", jmap_method_name(o->method));
		if (reason[0])
			log_event_str(&event, "reason", reason);
		client_add_user(&head->client, &event);
		if (reason[0] && o->object[0])
			log_event_str(&event, "object", o->object);
		if (reason[0])
			client_log_own_refusal(head, &event);
		else
			log_event_write(&event, LOG_LEVEL_DEBUG);
	}
}

static struct flow_next ask(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct dialog *dialog = request->link->dialog;

	count_calls(request);
	buf_fini(&request->body);
	if (request->is_cut_off || !request->ask)
		return flow_end(flow,
				request->is_cut_off ? ERR_CLOSED : ERR_NONE);
	request->memory = jmap_job_memory(request->job);
	if (!dialog_limits_memory_fits(dialog))
		return flow_end(flow, ERR_LIMIT);
	if (jmap_ask_writes(request->ask->kind)) {
		request->has_written = true;
		dialog_expects(dialog);
	}
	request->tries = 0;
	flow_forget_move(flow);
	return flow_call(flow, ports[request->ask->kind].steps, ANSWER);
}

static struct flow_next answer(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask *asked = request->ask;

	arena_clear(&request->scratch);
	buf_fini(&request->bytes);
	query_fini(&request->query);
	uidset_fini(&request->uids);
	usage_sum_fini(&request->usage);
	ldap_addresses_fini(&request->claimed);
	address_owners_fini(&request->owners);
	request->claimed = (struct ldap_addresses){ .flow = NULL };
	request->owners = (struct address_owners){ .flow = NULL };
	memset(&request->imap, 0, sizeof(request->imap));
	if (jmap_ask_writes(asked->kind)) {
		if (flow->unknown || err_outcome(flow->err) == OUTCOME_UNKNOWN)
			return flow_end(flow,
					flow->err ? flow->err : flow->unknown);
		dialog_is_answered(request->link->dialog);
	}
	asked->err = flow->err;
	return flow_go(flow, STEP);
}

static const struct flow_step steps[] = {
	[TURN] = { "wait for the user's turn", await_turn, THEN(STEP),
		   WAITS_LONG },
	[STEP] = { "run the job", step, THEN(ASK) },
	[ASK] = { "carry out its request", ask, THEN(ANSWER) },
	[ANSWER] = { "answer it", answer, THEN(STEP), TAKES_ERRORS },
};

const struct flow_table jmap_run = FLOW_TABLE("a JMAP request", steps);
