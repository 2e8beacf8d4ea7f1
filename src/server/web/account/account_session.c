/*
 * Signing in and out. A session is a credential in the directory (profile.h),
 * so it holds at every node. Both the password and the session's secret go
 * through the login service.
 */
#include "node/flow/flow_directory.h"
#include "server/web/account/account_call.h"
#include "server/accounts/login/login_profile.h"
#include "server/accounts/login/source_watch.h"

static const struct client *client_of(const struct account_call *call)
{
	return &call->request->gate->dialog->head.client;
}

static struct flow_next log_in(struct flow *flow, bool resumes, unsigned next)
{
	struct account_call *call = flow->owner;
	const struct http_page_login page = {
		.user = account_text(call, "user"),
		.secret = account_text(call, resumes ? "session" : "password"),
		.resumes = resumes,
		.proof = &call->proof,
		.waiter = flow,
	};

	http_gate_check_page(call->request->gate, &call->login, &page);
	return flow_wait(next);
}

struct flow_next account_check_password(struct flow *flow, unsigned next)
{
	return log_in(flow, false, next);
}

static void take_user(struct account_call *call)
{
	buf_add_slice(&call->user, buf_slice(&client_of(call)->user));
	call->user_id = client_of(call)->user_id;
	call->session = client_of(call)->credential;
}

/* ---- the page's heartbeat ---- */

enum {
	PROBE_MAJORITY,
	REPORT_STATE
};

static struct flow_next report_state(struct flow *flow)
{
	struct account_call *call = flow->owner;

	call->result = json_pack("{s:b}", "no_majority", flow->err != ERR_NONE);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step state_steps[] = {
	[PROBE_MAJORITY] = { "reach a majority", flow_refresh,
			     THEN(REPORT_STATE) },
	[REPORT_STATE] = { "report that", report_state, THEN_END,
			   TAKES_ERRORS },
};

const struct flow_table account_state =
	FLOW_TABLE("the account page", state_steps);

/* ---- signing in ---- */

enum {
	REACH,
	CHECK,
	OPEN,
	OPENED
};

static struct flow_next check(struct flow *flow)
{
	if (flow->err)
		return account_refuse(flow, 503,
				      "You cannot sign in now: this server "
				      "cannot reach a majority of the mail "
				      "servers. Try again later.");
	return account_check_password(flow, OPEN);
}

static enum err check_home(struct flow *flow, struct store_txn *txn)
{
	const struct account_call *call = flow->owner;
	struct directory_backend backend;
	enum directory_home home =
		directory_user_home(txn, buf_slice(&call->user), &backend);

	return home == DIRECTORY_HOME_LOCAL ? ERR_NONE : ERR_CANNOT;
}

/* Without a second factor, the password has bound the connection instead. */
static void take_proof(struct account_call *call)
{
	const struct client *client = client_of(call);
	struct login_proof *proof = &call->proof;

	if (!proof->needs_code) {
		buf_add_slice(&proof->name, buf_slice(&client->user));
		proof->user_id = client->user_id;
		proof->key_version = client->key_version;
		proof->source_state = source_watch_state(client);
	}
	buf_add_slice(&call->user, buf_slice(&proof->name));
	call->user_id = proof->user_id;
}

static struct flow_next open_session(struct flow *flow)
{
	struct account_call *call = flow->owner;
	struct credential *session = &call->factor.credential;
	struct buf secret = { 0 };

	if (flow->err == ERR_AUTH)
		return account_refuse(flow, 403,
				      "The name or password is wrong, or the "
				      "account may not use this page.");
	if (flow->err)
		return flow_end(flow, flow->err);
	take_proof(call);
	if (flow_read(flow, 0, check_home) == ERR_CANNOT)
		return account_refuse(flow, 403,
				      "Your mail is on another server, which "
				      "this page cannot manage.");
	login_make_credential(flow->node, session, &secret);
	session->protocols = PROTOCOL_ACCOUNT;
	session->key_version = call->proof.key_version;
	session->stamp = login_credential_stamp(call->proof.source_state,
						buf_slice(&secret));
	call->result = json_pack(
		"{s:o, s:o, s:I}", "user", admin_string(buf_slice(&call->user)),
		"session", admin_string(buf_slice(&secret)), "lifetime_ms",
		(json_int_t)flow->node->settings->account_session_ms);
	secret_fini(&secret);
	return account_await_factor(flow, FACTOR_LOG_IN, OPENED);
}

static const struct flow_step sign_in_steps[] = {
	/* Without a majority no session could be stored. */
	[REACH] = { "reach a majority", flow_refresh, THEN(CHECK) },
	[CHECK] = { "check the password", check, THEN(OPEN), WAITS_LONG,
		    TAKES_ERRORS },
	[OPEN] = { "open a session", open_session, THEN(OPENED), TAKES_ERRORS },
	[OPENED] = { "report that", account_report_factor, THEN_END,
		     TAKES_ERRORS },
};

const struct flow_table account_sign_in =
	FLOW_TABLE("the account page", sign_in_steps);

/* ---- within a session ---- */

enum {
	FIND,
	RESUME,
	ACT
};

/* A session that has ended is not counted or logged as a failed login. */
static enum err read_session(struct flow *flow, struct store_txn *txn)
{
	const struct account_call *call = flow->owner;
	struct slice name = account_text(call, "user");
	struct directory_user user;
	struct credential row;

	if (names_check_user(name) || !directory_user_find(txn, name, &user) ||
	    !login_find_credential(flow->node, txn, &user,
				   account_text(call, "session"), &row))
		return ERR_EXPIRED;
	return credential_is_session(&row) ? ERR_NONE : ERR_EXPIRED;
}

static struct flow_next find(struct flow *flow)
{
	return flow_read_directory(flow, read_session, RESUME);
}

static struct flow_next resume(struct flow *flow)
{
	return log_in(flow, true, ACT);
}

static struct flow_next act(struct flow *flow)
{
	struct account_call *call = flow->owner;

	take_user(call);
	return flow_call(flow, call->action->table, FLOW_DONE);
}

static const struct flow_step session_steps[] = {
	[FIND] = { "find the session", find, THEN(RESUME) },
	[RESUME] = { "check the user", resume, THEN(ACT), WAITS_LONG },
	[ACT] = { "run the action", act, THEN_END },
};

const struct flow_table account_with_session =
	FLOW_TABLE("the account page", session_steps);

/* ---- signing out ---- */

static struct flow_next close_session(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	const struct directory_profile_edit edit = { .action = PROFILE_REVOKE,
						     .id = call->session };

	return account_propose(flow, edit, FLOW_DONE);
}

static const struct flow_step sign_out_steps[] = {
	{ "close the session", close_session, THEN_END },
};

const struct flow_table account_sign_out =
	FLOW_TABLE("the account page", sign_out_steps);
