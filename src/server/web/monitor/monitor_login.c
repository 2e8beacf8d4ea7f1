/*
 * An attempt's way from the main loop to a session loop and back
 * (monitor_login.h).
 */
#include "server/web/monitor/monitor_login.h"

#include "base/mem.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/flow/flow.h"
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/login_actor.h"
#include "server/accounts/login/login_profile.h"
#include "server/accounts/login/login_request.h"

void monitor_login_free(struct monitor_login *attempt)
{
	buf_fini(&attempt->typed_user);
	buf_fini(&attempt->user);
	buf_fini(&attempt->proof.name);
	secret_fini(&attempt->password);
	mem_free(attempt);
}

static void answer(struct task *task)
{
	struct monitor_login *attempt =
		container_of(task, struct monitor_login, task);

	attempt->monitor->logins--;
	if (attempt->waiter) {
		flow_resume(attempt->waiter, attempt->err);
		return;
	}
	if (attempt->link)
		attempt->done(attempt->link, attempt, attempt->err);
	monitor_login_free(attempt);
}

/* ---- on a session loop ---- */

/* The login service ends its waits by itself when the node stops. */
static void head_shutdown(struct server_link *head unused_arg)
{
}

static bool head_is_busy(struct server_link *head unused_arg)
{
	return true;
}

/* Of "target*actor" it is the actor whose password was checked. */
static enum err check_power(const struct monitor_login *attempt,
			    enum action action)
{
	const struct node *node = attempt->head.loop->node;
	struct slice user = buf_slice(&attempt->proof.name);
	struct store_txn *txn;
	bool may;

	if (!node_read_begin(node, 0, &txn))
		return ERR_UNAVAILABLE;
	may = login_may(node, txn, user, attempt->proof.shown_by, action);
	if (!node_read_end(&txn))
		return ERR_UNAVAILABLE;
	if (may)
		return ERR_NONE;
	client_login_failed(&attempt->head, user, AUTH_PLAIN, "not_admin");
	return ERR_DENIED;
}

static void check_done(void *owner, enum err err,
		       const struct login_user *user unused_arg)
{
	struct monitor_login *attempt = owner;

	if (!err && attempt->kind == MONITOR_LOGIN_OPEN)
		err = check_power(attempt, ACTION_USE_ADMIN_PAGE);
	else if (!err && attempt->needs_admin)
		err = check_power(attempt, ACTION_SHOW_CLUSTER);
	attempt->err = err;
	server_link_leave(&attempt->head);
	task_post(io_loop_executor(attempt->monitor->node->main),
		  &attempt->task, answer);
}

/* The node was not stopping when this was posted, so the loop is not yet. */
static void check_begin(struct task *task)
{
	struct monitor_login *attempt =
		container_of(task, struct monitor_login, task);
	struct server_link *head = &attempt->head;

	head->shutdown = head_shutdown;
	head->is_busy = head_is_busy;
	server_link_enter(head, head->loop);
	client_init(&head->client, head->loop, attempt->protocol,
		    &attempt->client);
	head->client.proxied = attempt->proxied;
	login_init(&attempt->login, head, LOGIN_ROLE_USER);
	attempt->login.elsewhere = true;
	attempt->login.proof = &attempt->proof;
	attempt->login.resumes = attempt->kind == MONITOR_LOGIN_RESUME;
	if (attempt->kind != MONITOR_LOGIN_PLAIN)
		attempt->login.serves = PROTOCOL_ACCOUNT;
	else if (!attempt->needs_admin)
		attempt->login.serves =
			attempt->pop3 ? PROTOCOL_POP3 : PROTOCOL_IMAP;
	login_check(&attempt->login, &attempt->credentials, check_done,
		    attempt);
}

/* ---- the start ---- */

/* A name that SASLprep refuses is a wrong one, as in IMAP's LOGIN. */
static void fill_credentials(struct monitor_login *attempt)
{
	struct auth_login *credentials = &attempt->credentials;
	struct slice name = buf_slice(&attempt->typed_user);

	credentials->wrong =
		auth_user_prepare(name, &attempt->user) != ERR_NONE;
	if (credentials->wrong)
		buf_add_slice(&attempt->user, slice_first(name, AUTH_USER_MAX));
	credentials->authcid = buf_slice(&attempt->user);
	credentials->password = buf_slice(&attempt->password);
	credentials->mechanism = AUTH_PLAIN;
	credentials->early = true; /* no connection is bound to the user */
}

void monitor_login_abandon(struct monitor_login *attempt)
{
	attempt->link = NULL;
	atomic_store(&attempt->head.awaited, false);
}

static void abandon(void *attempt)
{
	monitor_login_abandon(attempt);
}

static bool depart(struct monitor *monitor, struct monitor_login *attempt)
{
	const struct server *server = monitor->node->server;

	if (!server->listening ||
	    monitor->logins >= atomic_load(&monitor->gate.max))
		return false;
	fill_credentials(attempt);
	attempt->monitor = monitor;
	attempt->head.loop =
		server->loops[monitor->next_loop++ % server->loop_count];
	atomic_store(&attempt->head.awaited, true);
	monitor->logins++;
	task_post(attempt->head.loop->executor, &attempt->task, check_begin);
	return true;
}

bool monitor_login_start(struct monitor_link *link,
			 struct monitor_login *attempt,
			 monitor_login_done *done)
{
	attempt->link = link;
	attempt->done = done;
	if (!depart(link->monitor, attempt)) {
		monitor_login_free(attempt);
		return false;
	}
	link->abandon = abandon;
	link->abandon_arg = attempt;
	return true;
}

bool monitor_login_await(struct monitor *monitor, struct monitor_login *attempt,
			 struct flow *waiter)
{
	attempt->waiter = waiter;
	return depart(monitor, attempt);
}
