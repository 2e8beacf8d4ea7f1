/*
 * The question of ldap_addresses.h.
 */
#include "server/accounts/login/ldap_addresses.h"

#include "node/core/node.h"

static void answered(struct task *task)
{
	struct ldap_addresses *addresses =
		container_of(task, struct ldap_addresses, ask.task);
	const struct external_answer *answer = &addresses->ask.answer;

	if (!answer->err && answer->count == 1)
		addresses->list = answer->addresses;
	flow_resume(addresses->flow,
		    external_is_outage(answer) ? ERR_UNAVAILABLE : ERR_NONE);
}

struct flow_next ldap_addresses_ask(struct ldap_addresses *addresses,
				    struct flow *flow, struct slice account,
				    unsigned next)
{
	struct external_ask *ask = &addresses->ask;

	addresses->list = SLICE_NONE;
	if (flow->node->settings->ldap.servers.count == 0)
		return flow_go(flow, next);
	addresses->flow = flow;
	ask->home = flow->home;
	ask->done = answered;
	ask->question = (struct external_question){
		.names = { { account, EXTERNAL_ACCOUNT } },
		.count = 1,
		.skips = EXTERNAL_ALL_BUT_LDAP,
		.is_mail = true,
		.wants_addresses = true,
	};
	external_ask(flow->node, ask);
	return flow_wait(next);
}

void ldap_addresses_fini(struct ldap_addresses *addresses)
{
	arena_fini(&addresses->ask.answer.arena);
}
