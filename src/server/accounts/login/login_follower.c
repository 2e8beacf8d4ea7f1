/*
 * Carries the requests of login_follower.h to the main loop, and back.
 */
#include "server/accounts/login/login_follower.h"

#include "base/mem.h"
#include "cluster/directory/accounts/standing.h"
#include "node/core/node.h"
#include "node/settings/source_settings.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_owner.h"
#include "server/accounts/login/login_request.h"
#include "server/core/conn/server.h"

struct request {
	struct task task;
	struct follower_port *port;
	struct flow *caller; /* NULL: nothing waits */
	enum err err;
	struct buf name;                  /* to check */
	const struct external_user *user; /* to follow */
};

static void post(const struct node *node, struct slice name,
		 const struct external_user *user, struct flow *caller,
		 task_run *run)
{
	struct request *request = mem_zalloc(1, sizeof(*request));

	request->port = node->server->follower_port;
	request->caller = caller;
	request->user = user;
	buf_add_slice(&request->name, name);
	task_post(io_loop_executor(node->main), &request->task, run);
}

static void finish(struct task *task)
{
	struct request *request = container_of(task, struct request, task);

	if (request->caller)
		flow_resume(request->caller, request->err);
	buf_fini(&request->name);
	mem_free(request);
}

static void check(struct task *task)
{
	struct request *request = container_of(task, struct request, task);

	request->port->check(request->port, buf_slice(&request->name));
	finish(task);
}

void login_follower_check(const struct node *node, struct slice account)
{
	post(node, account, NULL, NULL, check);
}

void login_follower_notice(const struct node *node, struct store_txn *txn,
			   const struct external_user *user)
{
	struct directory_user row;
	struct standing standing;
	bool is_outdated;

	if (!login_find_user(node, txn, user->name, &row))
		return;
	if (standing_find(txn, row.id, &standing))
		is_outdated = login_identity_differs(node, txn, user)
				      ? standing.state < STANDING_REPLACED
				      : standing.state != STANDING_PRESENT ||
						!standing.was_shown;
	else
		is_outdated = true;
	if (is_outdated && login_is_judged_by_source(node, txn, &row))
		login_follower_check(node, row.name);
}

/* Of the user's account, if a source judges it and its user had left. */
static bool find_left(const struct node *node, struct store_txn *txn,
		      const struct external_user *user,
		      struct standing *standing_r)
{
	struct directory_user row;

	return login_find_user(node, txn, user->name, &row) &&
	       standing_find(txn, row.id, standing_r) &&
	       standing_has_left(standing_r) &&
	       login_is_judged_by_source(node, txn, &row);
}

bool login_follower_must_judge(const struct node *node, struct store_txn *txn,
			       const struct external_user *user)
{
	struct standing standing;

	return find_left(node, txn, user, &standing) &&
	       standing.state != STANDING_REPLACED &&
	       !login_identity_differs(node, txn, user);
}

bool login_follower_holds(const struct node *node, struct store_txn *txn,
			  const struct external_user *user)
{
	struct standing standing;

	return login_identity_differs(node, txn, user) ||
	       find_left(node, txn, user, &standing);
}

bool login_follower_is_needed(const struct node *node, struct store_txn *txn,
			      const struct external_user *user)
{
	struct directory_user row;

	return source_settings_follow(node->settings) &&
	       login_identity_binds(node, user) &&
	       !login_find_user(node, txn, user->name, &row) &&
	       standing_holders(txn, user->identity, 0, &row) > 0;
}

static void followed(void *owner, enum err err)
{
	struct request *request = owner;

	request->err = err;
	task_post(request->caller->home, &request->task, finish);
}

static void follow(struct task *task)
{
	struct request *request = container_of(task, struct request, task);

	request->port->follow(request->port, request->user, followed, request);
}

static void judge(struct task *task)
{
	struct request *request = container_of(task, struct request, task);

	request->port->judge(request->port, buf_slice(&request->name), followed,
			     request);
}

struct flow_next login_follower_judge(struct flow *flow,
				      const struct external_user *user,
				      unsigned next)
{
	post(flow->node, user->name, NULL, flow, judge);
	return flow_wait(next);
}

struct flow_next login_follower_await(struct flow *flow,
				      const struct external_user *user,
				      unsigned next)
{
	post(flow->node, SLICE_NONE, user, flow, follow);
	return flow_wait(next);
}
