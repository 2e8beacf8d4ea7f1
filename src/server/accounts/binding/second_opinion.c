/*
 * Each request is a flow of its own (second_opinion.h).
 */
#include "server/accounts/binding/second_opinion.h"

#include "base/mem.h"
#include "node/core/node.h"
#include "server/accounts/login/login_account.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_name.h"
#include "server/accounts/login/login_request.h"

#define REQUESTS_MAX 256 /* at once; further ones are dropped */

struct second_opinions {
	struct node *node;
	unsigned running;
};

struct request {
	struct flow flow;
	struct second_opinions *opinions;
	struct buf name;
	uint64_t identity;
	struct login_name_found found;
};

enum {
	ASK,
	CREATE
};

static enum err may_create(struct flow *flow, struct store_txn *txn)
{
	const struct request *request = flow->owner;
	struct directory_user row;

	if (!login_identity_is_possible(flow->node) ||
	    login_identity_is_outvoted(flow->node, txn) ||
	    login_find_user(flow->node, txn, buf_slice(&request->name), &row))
		return ERR_END;
	return ERR_NONE;
}

static struct flow_next ask(struct flow *flow)
{
	struct request *request = flow->owner;

	if (flow_read(flow, 0, may_create))
		return flow_end(flow, ERR_NONE);
	return login_name_await(flow, buf_slice(&request->name),
				&request->found, CREATE);
}

static void created(void *flow)
{
	flow_resume(flow, ERR_NONE);
}

static struct flow_next create(struct flow *flow)
{
	struct request *request = flow->owner;

	if (request->found.user.identity != request->identity)
		return flow_end(flow, ERR_NONE);
	login_account_create(flow->node, flow->loop, &request->found.user,
			     created, flow);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[ASK] = { "ask the account sources", ask, THEN(CREATE), WAITS_LONG },
	[CREATE] = { "create the account", create, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a second opinion", steps);

static void finish(struct flow *flow)
{
	struct request *request = flow->owner;

	request->opinions->running--;
	buf_fini(&request->name);
	mem_free(request);
}

void second_opinions_take(struct second_opinions *opinions,
			  struct slice payload)
{
	struct slice name = slice_cut(&payload, 0);
	struct request *request;
	uint64_t identity;

	if (!opinions || opinions->running == REQUESTS_MAX || name.len == 0 ||
	    name.len > NAMES_USER_MAX ||
	    !slice_to_u64(slice_cut(&payload, 0), UINT64_MAX, &identity) ||
	    identity == 0)
		return;
	opinions->running++;
	request = mem_zalloc(1, sizeof(*request));
	request->opinions = opinions;
	request->identity = identity;
	buf_add_slice(&request->name, name);
	flow_init(&request->flow, opinions->node, opinions->node->main,
		  request);
	flow_start(&request->flow, &table, finish);
}

struct second_opinions *second_opinions_new(struct node *node)
{
	struct second_opinions *opinions = mem_zalloc(1, sizeof(*opinions));

	opinions->node = node;
	return opinions;
}

bool second_opinions_are_busy(const struct second_opinions *opinions)
{
	return opinions->running > 0;
}

void second_opinions_free(struct second_opinions **opinionsp)
{
	mem_free(*opinionsp);
	*opinionsp = NULL;
}
