/*
 * The requests for a wipe around a command (admin_wipe.h).
 */
#include "server/admin/admin_wipe.h"

#include "node/jobs/upkeep/wipe_state.h"

enum {
	REQUEST,
	CHECK
};

static struct flow_next request(struct flow *flow)
{
	if (!node_has(flow->node, FEATURE_ERASURE))
		return flow_end(flow, ERR_NONE);
	return wipe_request(flow, CHECK);
}

/* The request is no part of what the caller has asked for. */
static struct flow_next check_before(struct flow *flow)
{
	flow->unknown = ERR_NONE;
	if (!flow->err)
		return flow_end(flow, ERR_NONE);
	return admin_refuse(flow, ERR_UNAVAILABLE,
			    "cannot request a wipe of the nodes' files: %s; "
			    "nothing was destroyed; see `murderctl status`",
			    err_text(flow->err));
}

static struct flow_next check_after(struct flow *flow)
{
	flow->unknown = ERR_NONE;
	admin_shortfall(flow->owner, "incomplete", flow->err != ERR_NONE,
			"no wipe of the nodes' files was requested; try again");
	return flow_end(flow, ERR_NONE);
}

struct flow_next admin_wipe_before(struct flow *flow, unsigned next)
{
	static const struct flow_step steps[] = {
		[REQUEST] = { "request a wipe", request, THEN(CHECK) },
		[CHECK] = { "check it", check_before, THEN_END, TAKES_ERRORS },
	};
	static const struct flow_table table = FLOW_TABLE("a request", steps);

	return flow_call(flow, &table, next);
}

void admin_wipe_after(struct admin_call *call, admin_step *next)
{
	static const struct flow_step steps[] = {
		[REQUEST] = { "request a wipe", request, THEN(CHECK) },
		[CHECK] = { "check it", check_after, THEN_END, TAKES_ERRORS },
	};

	if (call->flow.err)
		next(call);
	else
		admin_start(call, steps, ARRAY_LEN(steps), next);
}

const char *admin_wipe_warning(const struct admin_call *call)
{
	if (node_has(call->node, FEATURE_ERASURE))
		return NULL;
	return "the text stays in the nodes' files, because wipes need all "
	       "nodes to be upgraded; run such a command again then";
}
