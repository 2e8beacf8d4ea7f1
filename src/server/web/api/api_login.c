/*
 * Opens, checks and closes logins (api_login.h).
 *
 * A token is "login_", the user's name in hexadecimal, "_" and 256 random bits.
 * The directory stores a session as for the account page, whose secret is
 * derived from the token. That cannot be reversed, so no session of the account
 * page is a login here.
 */
#include "server/web/api/api_login.h"

#include "auth/app_password.h"
#include "base/log_event.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/text/base64.h"
#include "base/text/letter_case.h"
#include "base/text/percent.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/migration/backends.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/login_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/last_logins.h"
#include "server/accounts/login/login_profile.h"
#include "server/accounts/login/login_request.h"
#include "server/admin/accounts/admin_profile.h"
#include "server/core/conn/server.h"
#include "server/core/json/json_fields.h"
#include "server/web/api/api_call_impl.h"
#include "server/web/api/api_secret.h"
#include "server/web/monitor/access.h"
#include "server/web/monitor/monitor_login.h"

#define PREFIX "login_"
#define RANDOM_BYTES 32

/* ---- the token ---- */

static void make_token(struct api_login *login, struct random *random)
{
	uint8_t bytes[RANDOM_BYTES];

	random->fill(random, bytes, sizeof(bytes));
	buf_add_str(&login->token, PREFIX);
	hex_encode(buf_slice(&login->user), &login->token);
	buf_add_octet(&login->token, '_');
	hex_encode(slice_of(bytes, sizeof(bytes)), &login->token);
	secret_wipe(bytes, sizeof(bytes));
	app_password_derive(buf_slice(&login->token), &login->secret);
}

void api_login_read(struct api_call *call)
{
	struct api_login *login = &call->login;
	struct slice token = api_secret_of(call->request);
	struct slice rest = slice_from(token, strlen(PREFIX));

	login->is_offered = call->route->login != API_LOGIN_OPEN &&
			    slice_has_prefix(token, SLICE_LIT(PREFIX));
	if (!login->is_offered)
		return;
	if (hex_decode(slice_cut(&rest, '_'), &login->user))
		buf_clear(&login->user);
	app_password_derive(token, &login->secret);
}

/* ---- its rights ---- */

/* The user's first domain, or the one that is `wanted`; empty: there is none.
 */
static struct slice find_domain(struct store_txn *txn, struct slice user,
				struct slice wanted)
{
	struct slice found = SLICE_NONE;
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, ROSTER_DOMAIN, user);
	while (found.len == 0 && roster_next(&walk, &entry))
		if (wanted.len == 0 || letter_case_eq(entry.name, wanted))
			found = entry.name;
	directory_walk_end(&walk);
	return found;
}

static enum err choose_domain(struct api_call *call, struct store_txn *txn,
			      struct actor *actor)
{
	struct buf *wanted = &call->login.domain;
	struct slice domain = SLICE_NONE;
	struct slice field;

	buf_clear(wanted);
	(void)http_request_field(call->request, API_DOMAIN_FIELD, &field);
	if (percent_decode(field, wanted)) {
		domain_respell(txn, SLICE_NONE, wanted);
		domain = find_domain(txn, actor->name, buf_slice(wanted));
	}
	*actor = actor_within(*actor, domain);
	if (domain.len > 0)
		return ERR_NONE;
	buf_add_str(&call->why, "you do not administer the domain in the "
				"field " API_DOMAIN_FIELD);
	return ERR_DENIED;
}

static bool opens_page(const struct node *node, struct store_txn *txn,
		       const struct directory_user *user)
{
	return account_is_able(txn, user, ACCOUNT_LOGS_IN) &&
	       !login_protocol_is_off(node, txn, PROTOCOL_ACCOUNT, user->name,
				      SLICE_NONE);
}

enum err api_login_verify(struct api_call *call, struct store_txn *txn,
			  struct actor *actor_r)
{
	const struct node *node = call->flow.node;
	struct api_login *login = &call->login;
	struct slice name = buf_slice(&login->user);
	struct directory_user user;
	struct credential row;
	struct permit permit;

	if (!node->settings->admin_page || names_check_user(name) ||
	    !directory_user_find(txn, name, &user) ||
	    !opens_page(node, txn, &user) ||
	    !login_find_credential(node, txn, &user, buf_slice(&login->secret),
				   &row) ||
	    !credential_is_session(&row))
		return ERR_AUTH;
	login->user_id = user.id;
	login->credential = credential_id(&row.hash);
	login->needs_source =
		row.stamp != 0 || !login_has_password(node, txn, &user);
	*actor_r = actor_user(txn, user_names_site(node->settings), name,
			      user.id, PROOF_LOGIN);
	permit = permit_for_cluster(txn, actor_r);
	if (!permit_allows(&permit, ACTION_USE_ADMIN_PAGE))
		return ERR_AUTH;
	return permit_allows(&permit, ACTION_MANAGE_CLUSTER)
		       ? ERR_NONE
		       : choose_domain(call, txn, actor_r);
}

/* ---- the login service ---- */

static struct flow_next ask_service(struct api_call *call,
				    enum monitor_login_kind kind,
				    struct slice user, struct slice secret,
				    unsigned next)
{
	struct monitor_login *attempt;

	if (!call->link)
		return flow_end(&call->flow, ERR_CLOSED);
	attempt = mem_zalloc(1, sizeof(*attempt));
	call->login.attempt = attempt;
	attempt->protocol = call->client.protocol;
	attempt->kind = kind;
	attempt->client = call->client.addr;
	attempt->proxied = access_proxied(call->link, call->request);
	buf_add_slice(&attempt->typed_user, user);
	buf_add_slice(&attempt->password, secret);
	if (!monitor_login_await(call->link->monitor, attempt, &call->flow))
		return flow_check(&call->flow, ERR_UNAVAILABLE, next);
	return flow_wait(next);
}

static void drop_attempt(struct api_login *login)
{
	if (login->attempt)
		monitor_login_free(login->attempt);
	login->attempt = NULL;
}

void api_login_abandon(struct api_login *login)
{
	monitor_login_abandon(login->attempt);
}

static bool is_refusal(enum err err)
{
	return err == ERR_AUTH || err == ERR_DISABLED || err == ERR_DENIED;
}

/* For the other errors of login_check. */
static struct flow_next fail_unchecked(struct api_call *call, enum err err)
{
	if (err == ERR_LOCKED)
		return api_call_fail(call, 429, err,
				     "too many failed logins; try again later");
	return api_call_fail(call, 503, ERR_UNAVAILABLE,
			     "logins cannot be checked now; try again later, "
			     "or at another node");
}

enum {
	RESUME,
	RESUMED
};

static struct flow_next resume(struct flow *flow)
{
	struct api_call *call = flow->owner;

	return ask_service(call, MONITOR_LOGIN_RESUME,
			   buf_slice(&call->login.user),
			   buf_slice(&call->login.secret), RESUMED);
}

static struct flow_next resumed(struct flow *flow)
{
	struct api_call *call = flow->owner;

	drop_attempt(&call->login);
	if (is_refusal(flow->err))
		return flow_end(flow, ERR_AUTH);
	return flow->err ? fail_unchecked(call, flow->err)
			 : flow_end(flow, ERR_NONE);
}

static const struct flow_step confirm_steps[] = {
	[RESUME] = { "ask the account source", resume, THEN(RESUMED),
		     WAITS_LONG },
	[RESUMED] = { "take its answer", resumed, THEN_END, TAKES_ERRORS },
};

const struct flow_table api_login_confirm =
	FLOW_TABLE("a login to the API", confirm_steps);

/* ---- the second factor ---- */

static struct flow_next await_factor(struct api_call *call,
				     enum factor_task task, unsigned next)
{
	struct api_login *login = &call->login;
	struct factor_request *request = &login->factor;

	request->task = task;
	request->owner.name = buf_slice(&login->user);
	request->owner.id = login->user_id;
	request->session = login->credential;
	request->input = call->args;
	request->client = &call->client;
	return factor_request_await(request, &call->flow, next);
}

static struct flow_next fail_factor(struct api_call *call)
{
	struct factor_request *request = &call->login.factor;

	return api_call_fail(call, request->status, call->flow.err,
			     buf_cstr(&request->why));
}

enum {
	CONFIRM_PASSWORD,
	CHANGE,
	CHANGED
};

static struct flow_next confirm_password(struct flow *flow)
{
	struct api_call *call = flow->owner;

	return ask_service(
		call, MONITOR_LOGIN_OPEN, buf_slice(&call->login.user),
		field_slice(json_object_get(call->args, "password")), CHANGE);
}

static struct flow_next change_factor(struct flow *flow)
{
	static const enum factor_task tasks[] = {
		[API_LOGIN_FACTOR_SET_UP] = FACTOR_SET_UP,
		[API_LOGIN_FACTOR_TURN_ON] = FACTOR_TURN_ON,
		[API_LOGIN_FACTOR_RENEW] = FACTOR_RENEW,
		[API_LOGIN_FACTOR_TURN_OFF] = FACTOR_TURN_OFF,
	};
	struct api_call *call = flow->owner;

	if (is_refusal(flow->err) ||
	    (!flow->err &&
	     call->login.attempt->proof.user_id != call->login.user_id))
		return api_call_fail(call, 403, ERR_AUTH,
				     "the password is wrong");
	if (flow->err)
		return fail_unchecked(call, flow->err);
	return await_factor(call, tasks[call->route->login], CHANGED);
}

static struct flow_next factor_changed(struct flow *flow)
{
	struct api_call *call = flow->owner;

	if (!flow->err)
		return api_call_succeed(call,
					json_incref(call->login.factor.result));
	if (call->login.factor.status)
		return fail_factor(call);
	if (flow->unknown)
		return api_call_fail(call, 504, flow->unknown,
				     "the change may have been made");
	if (flow->err == ERR_DENIED || flow->err == ERR_NONEXISTENT_PARENT)
		return flow_end(flow, ERR_AUTH);
	return fail_unchecked(call, ERR_UNAVAILABLE);
}

static const struct flow_step factor_steps[] = {
	[CONFIRM_PASSWORD] = { "check the password", confirm_password,
			       THEN(CHANGE), WAITS_LONG },
	[CHANGE] = { "change the second factor", change_factor, THEN(CHANGED),
		     TAKES_ERRORS },
	[CHANGED] = { "report that", factor_changed, THEN_END, TAKES_ERRORS },
};

/* ---- opening one ---- */

/* The name gives each address its own share of the requests in progress. */
struct flow_next api_login_admit(struct api_call *call, unsigned next)
{
	const struct node *node = call->flow.node;
	char host[IO_ADDR_TEXT_MAX] = "";

	if (call->client.addr.kind != IO_ADDR_NONE)
		io_addr_host(&call->client.addr, host);
	buf_printf(&call->name, "login:%s", host);
	if (!node->settings->admin_page)
		return api_call_fail(call, 403, ERR_DENIED,
				     "this node takes no logins; set "
				     "admin_page = true in murderd.conf");
	/* A password that was changed at any node must no longer work here. */
	return flow_read_index(&call->flow, 0, next);
}

enum {
	CHECK_PASSWORD,
	JUDGE,
	STORE,
	HAND_OUT
};

static struct flow_next check_password(struct flow *flow)
{
	struct api_call *call = flow->owner;

	return ask_service(call, MONITOR_LOGIN_OPEN,
			   field_slice(json_object_get(call->args, "user")),
			   field_slice(json_object_get(call->args, "password")),
			   JUDGE);
}

static enum err check_home(struct flow *flow, struct store_txn *txn)
{
	const struct api_call *call = flow->owner;
	struct directory_backend backend;
	enum directory_home home = directory_user_home(
		txn, buf_slice(&call->login.user), &backend);

	return home == DIRECTORY_HOME_LOCAL ? ERR_NONE : ERR_CANNOT;
}

static struct flow_next judge(struct flow *flow)
{
	struct api_call *call = flow->owner;

	if (is_refusal(flow->err))
		return api_call_fail(call, 403, ERR_AUTH,
				     "the name or password is wrong, or the "
				     "account is not an administrator's");
	if (flow->err)
		return fail_unchecked(call, flow->err);
	buf_add_slice(&call->login.user,
		      buf_slice(&call->login.attempt->proof.name));
	if (flow_read(flow, 0, check_home) == ERR_CANNOT)
		return api_call_fail(call, 403, ERR_DENIED,
				     "this account is on a foreign backend; "
				     "log in as one of the cluster's own");
	return flow_go(flow, STORE);
}

static struct flow_next store(struct flow *flow)
{
	struct api_call *call = flow->owner;
	struct api_login *login = &call->login;
	const struct login_proof *proof = &login->attempt->proof;
	struct credential *session = &login->factor.credential;

	make_token(login, flow->node->random);
	login->user_id = proof->user_id;
	*session = (struct credential){
		.protocols = PROTOCOL_ACCOUNT,
		.key_version = proof->key_version,
		.stamp = login_credential_stamp(proof->source_state,
						buf_slice(&login->secret)),
		.created_s = node_time_ms(flow->node) / 1000,
	};
	sha256(buf_slice(&login->secret), &session->hash);
	return await_factor(call, FACTOR_LOG_IN, HAND_OUT);
}

static void log_login(const struct api_call *call)
{
	struct log_event event;

	client_event(&call->client, "login", &event);
	log_event_text(&event, "user", buf_slice(&call->login.user));
	log_event_str(&event, "mech", auth_mechanism_name(AUTH_PLAIN));
	log_event_str(&event, "tls",
		      call->login.attempt->proxied.tls ? "yes" : "no");
	log_event_write(&event, LOG_LEVEL_INFO);
}

static enum err note_login(struct flow *flow, struct store_txn *txn)
{
	const struct api_call *call = flow->owner;

	last_logins_note(flow->node->server->last_logins, txn,
			 buf_slice(&call->login.user),
			 node_time_ms(flow->node));
	return ERR_NONE;
}

/* A session that may have been stored is harmless: no client has its token. */
static struct flow_next hand_out(struct flow *flow)
{
	struct api_call *call = flow->owner;

	if (call->login.factor.status)
		return fail_factor(call);
	if (flow->err)
		return fail_unchecked(call, ERR_UNAVAILABLE);
	log_login(call);
	(void)!flow_read(flow, 0, note_login);
	return api_call_succeed(
		call,
		FIELDS("token", buf_slice(&call->login.token), "lifetime_ms",
		       flow->node->settings->account_session_ms));
}

static const struct flow_step open_steps[] = {
	[CHECK_PASSWORD] = { "check the password", check_password, THEN(JUDGE),
			     WAITS_LONG },
	[JUDGE] = { "judge the login", judge, THEN(STORE), TAKES_ERRORS },
	[STORE] = { "check the code and store the session", store,
		    THEN(HAND_OUT) },
	[HAND_OUT] = { "hand out the token", hand_out, THEN_END, TAKES_ERRORS },
};

/* ---- showing it ---- */

static bool can_manage_cluster(const struct node *node, struct store_txn *txn,
			       struct slice name)
{
	struct directory_user user;
	struct permit permit;
	struct actor actor;

	if (!directory_user_find(txn, name, &user) ||
	    !opens_page(node, txn, &user))
		return false;
	actor = actor_user(txn, user_names_site(node->settings), name, user.id,
			   PROOF_LOGIN);
	permit = permit_for_cluster(txn, &actor);
	return permit_allows(&permit, ACTION_MANAGE_CLUSTER) &&
	       (login_has_password(node, txn, &user) ||
		login_settings_are_external(node->settings));
}

static bool is_only_administrator(const struct node *node,
				  struct store_txn *txn, struct slice user)
{
	struct directory_account account;
	struct directory_walk walk;
	bool is_alone = true;

	directory_account_walk(&walk, txn, SLICE_NONE);
	while (is_alone && directory_account_next(&walk, &account))
		is_alone = slice_eq(account.user, user) ||
			   !can_manage_cluster(node, txn, account.user);
	directory_walk_end(&walk);
	return is_alone;
}

static enum err describe(struct flow *flow, struct store_txn *txn)
{
	struct api_call *call = flow->owner;
	struct slice user = buf_slice(&call->login.user);
	bool cluster =
		permit_allows(&call->caller.permit, ACTION_MANAGE_CLUSTER);
	json_t *domains = json_array();
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, ROSTER_DOMAIN, user);
	while (roster_next(&walk, &entry))
		field_append(domains, entry.name);
	directory_walk_end(&walk);
	call->login.answer =
		FIELDS("user", user, "cluster", cluster, "domains", domains);
	if (cluster && json_object_get(call->args, "check_others"))
		field_set(call->login.answer, "only_administrator",
			  is_only_administrator(flow->node, txn, user));
	admin_add_two_factor(call->login.answer, txn, call->login.user_id);
	return ERR_NONE;
}

enum {
	DESCRIBE,
	SHOW
};

static enum err describe_work(struct flow *flow)
{
	return flow_read(flow, 0, describe);
}

/* The search for others may read every account. */
static struct flow_next read_login(struct flow *flow)
{
	const struct api_call *call = flow->owner;

	return json_object_get(call->args, "check_others")
		       ? flow_on_pool(flow, describe_work, SHOW)
		       : flow_check(flow, describe_work(flow), SHOW);
}

static struct flow_next show(struct flow *flow)
{
	struct api_call *call = flow->owner;

	return api_call_succeed(call, json_incref(call->login.answer));
}

static const struct flow_step show_steps[] = {
	[DESCRIBE] = { "describe the login", read_login, THEN(SHOW) },
	[SHOW] = { "report that", show, THEN_END },
};

/* ---- closing it ---- */

enum {
	REVOKE,
	REVOKED
};

static struct flow_next revoke_session(struct flow *flow)
{
	const struct api_login *login =
		&((struct api_call *)flow->owner)->login;
	const struct directory_profile_edit edit = {
		.owner = { .name = buf_slice(&login->user),
			   .id = login->user_id },
		.action = PROFILE_REVOKE,
		.id = login->credential,
	};
	enum err err = directory_profile_edit_encode(&edit, flow_command(flow));

	return flow_propose(flow, 0, DIRECTORY_PROFILE_EDIT, err, REVOKED);
}

static struct flow_next revoked(struct flow *flow)
{
	struct api_call *call = flow->owner;
	enum err err = flow->err;

	if (!err || err == ERR_NOTFOUND)
		return api_call_succeed(call, json_object());
	return api_call_fail(
		call, err_outcome(err) == OUTCOME_UNKNOWN ? 504 : 503, err,
		"the login may still be valid; repeat the request");
}

static const struct flow_step close_steps[] = {
	[REVOKE] = { "revoke its session", revoke_session, THEN(REVOKED) },
	[REVOKED] = { "report that", revoked, THEN_END, TAKES_ERRORS },
};

const struct flow_table *api_login_table(enum api_login_action action)
{
	static const struct flow_table tables[] = {
		[API_LOGIN_OPEN] = FLOW_TABLE("a login to the API", open_steps),
		[API_LOGIN_SHOW] = FLOW_TABLE("a login to the API", show_steps),
		[API_LOGIN_CLOSE] = FLOW_TABLE("a logout", close_steps),
	};
	static const struct flow_table factor_table =
		FLOW_TABLE("a change of the second factor", factor_steps);

	MUST(action != API_LOGIN_NONE);
	return action < ARRAY_LEN(tables) ? &tables[action] : &factor_table;
}

void api_login_fini(struct api_login *login)
{
	drop_attempt(login);
	buf_fini(&login->user);
	buf_fini(&login->domain);
	secret_fini(&login->secret);
	secret_fini(&login->token);
	factor_request_fini(&login->factor);
	json_decref(login->answer);
}
