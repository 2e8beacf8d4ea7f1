/*
 * The steps after an accepted login of a user who lives on a foreign backend.
 */
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/check/login_check_impl.h"

enum {
	ROUTE,
	FIND_RECORD,
	CONNECT,
	HAND_OVER
};

static struct flow_next route(struct flow *flow)
{
	struct check *check = flow->owner;
	struct login_foreign *foreign = &check->foreign;
	bool learns = check->by_backend && !check->keys_match &&
		      flow->node->settings->login_learn;

	check->user.by_backend = check->by_backend;
	if (foreign->route.way == LOGIN_WAY_LOCAL)
		return flow_go(flow, FLOW_DONE);
	if (learns)
		return login_foreign_record(
			foreign, check->credentials.password, FIND_RECORD);
	if (foreign->route.way == LOGIN_WAY_BY_COMMAND &&
	    !foreign->route.recorded)
		return login_foreign_record(foreign, SLICE_NONE, FIND_RECORD);
	return flow_go(flow, CONNECT);
}

static enum err read_record(struct flow *flow, struct store_txn *txn)
{
	struct check *check = flow->owner;
	struct login_route *route = &check->foreign.route;

	login_route_find(flow->node, txn, route->user, route);
	return route->recorded ? ERR_NONE : ERR_NOTFOUND;
}

/* A local session needs the record. A relay finds it by itself. */
static struct flow_next find_record(struct flow *flow)
{
	struct check *check = flow->owner;
	const struct login_route *route = &check->foreign.route;
	struct login_user *user =
		check->target.id ? &check->target : &check->user;

	if (route->way == LOGIN_WAY_RELAY)
		return flow_go(flow, CONNECT);
	if (flow_read(flow, 0, read_record)) {
		client_login_refused(check->request.login->link, user->name,
				     check->credentials.mechanism, "no_record");
		return flow_end(flow, ERR_UNAVAILABLE);
	}
	user->id = route->id;
	user->group = route->group;
	user->key_version = route->key_version;
	user->name = route->user;
	return flow_go(flow, CONNECT);
}

static struct flow_next connect_backend(struct flow *flow)
{
	struct check *check = flow->owner;

	if (check->foreign.route.way != LOGIN_WAY_RELAY ||
	    check->request.login->role != LOGIN_ROLE_USER)
		return flow_go(flow, FLOW_DONE);
	if (check->foreign.backend)
		return flow_go(flow, HAND_OVER);
	return login_foreign_dial(&check->foreign, SLICE_NONE, HAND_OVER);
}

static struct flow_next hand_over(struct flow *flow)
{
	struct check *check = flow->owner;

	if (!check->foreign.backend)
		return flow_end(flow, ERR_UNAVAILABLE);
	check->request.login->backend = check->foreign.backend;
	check->foreign.backend = NULL;
	return flow_go(flow, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[ROUTE] = { "record a backend's user", route,
		    THEN(FIND_RECORD, CONNECT) },
	[FIND_RECORD] = { "read that record", find_record, THEN(CONNECT) },
	[CONNECT] = { "log in at the backend", connect_backend,
		      THEN(HAND_OVER) },
	[HAND_OVER] = { "keep that connection", hand_over, THEN_END,
			TAKES_ERRORS },
};

const struct flow_table login_check_foreign = FLOW_TABLE("a login", steps);
