/*
 * The account page's actions for two-factor login. Each needs the password, so
 * a stolen session can do none of them.
 */
#include "base/panic.h"
#include "server/web/account/account_call.h"

enum {
	CONFIRM,
	RUN,
	REPORT
};

struct flow_next account_await_factor(struct flow *flow, enum factor_task task,
				      unsigned next)
{
	struct account_call *call = flow->owner;
	struct factor_request *request = &call->factor;

	request->task = task;
	request->owner.name = buf_slice(&call->user);
	request->owner.id = call->user_id;
	request->session = call->session;
	request->input = call->input;
	request->client = &call->request->gate->dialog->head.client;
	return factor_request_await(request, flow, next);
}

struct flow_next account_report_factor(struct flow *flow)
{
	struct account_call *call = flow->owner;
	struct factor_request *request = &call->factor;

	if (request->status)
		return account_refuse(flow, request->status, "%s",
				      buf_cstr(&request->why));
	if (!flow->err && !call->result)
		call->result = json_incref(request->result);
	return flow_end(flow, flow->err);
}

static enum factor_task task_of(const struct account_action *action)
{
	static const char *const names[] = {
		[FACTOR_SET_UP] = "two-factor-setup",
		[FACTOR_TURN_ON] = "two-factor-on",
		[FACTOR_RENEW] = "two-factor-renew",
		[FACTOR_TURN_OFF] = "two-factor-off",
	};

	for (unsigned task = FACTOR_SET_UP; task < ARRAY_LEN(names); task++)
		if (strcmp(action->name, names[task]) == 0)
			return (enum factor_task)task;
	PANIC("the action %s has no task", action->name);
}

static struct flow_next confirm(struct flow *flow)
{
	return account_check_password(flow, RUN);
}

static struct flow_next run(struct flow *flow)
{
	const struct account_call *call = flow->owner;

	if (flow->err == ERR_AUTH)
		return account_refuse(flow, 403, ACCOUNT_WRONG_PASSWORD);
	if (flow->err)
		return flow_end(flow, flow->err);
	return account_await_factor(flow, task_of(call->action), REPORT);
}

static const struct flow_step steps[] = {
	[CONFIRM] = { "check the password", confirm, THEN(RUN), WAITS_LONG },
	[RUN] = { "change the second factor", run, THEN(REPORT), TAKES_ERRORS },
	[REPORT] = { "report that", account_report_factor, THEN_END,
		     TAKES_ERRORS },
};

const struct flow_table account_factor = FLOW_TABLE("the account page", steps);
