/*
 * A request's login (http_login.h). The client's address and encryption are
 * checked at once, and its credentials in a flow.
 */
#include "server/protocols/http/http_login.h"

#include "auth/app_password.h"
#include "base/mem.h"
#include "base/pack.h"
#include "cluster/directory/accounts/password_index.h"
#include "http/sender.h"
#include "node/settings/login_settings.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/proxies.h"
#include "server/protocols/http/http_origin.h"
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/login_backend.h"
#include "server/accounts/login/login_guard.h"
#include "server/accounts/login/login_profile.h"
#include "server/accounts/login/login_route.h"

/* Without a majority the local replica decides, as for other logins. */
#define REFRESH_MS 1000

/* A request whose body takes longer has its rights checked under a new index.
 */
#define REFRESH_LASTS_MS 20

static const struct node *node_of(const struct http_gate *gate)
{
	return gate->dialog->head.loop->node;
}

void http_gate_init(struct http_gate *gate, struct dialog *dialog)
{
	gate->dialog = dialog;
	login_init(&gate->login, &dialog->head, LOGIN_ROLE_USER);
}

void http_gate_up(struct http_gate *gate, struct http_exchange *exchange)
{
	const struct server_link *head = &gate->dialog->head;
	struct io_tls_info info;

	gate->exchange = exchange;
	gate->peer = head->client.addr;
	gate->proxied = head->client.proxied;
	gate->has_tls = io_stream_tls(head->stream, &info);
}

void http_gate_fini(struct http_gate *gate)
{
	login_fini(&gate->login);
	secret_fini(&gate->accepted);
}

/* The connection stays open, and counts as one without a login again. */
static void log_out(struct http_gate *gate)
{
	struct client *client = &gate->dialog->head.client;

	secret_fini(&gate->accepted);
	if (!client->user_id)
		return;
	client_set_bye(client, "another login");
	login_fini(&gate->login);
	client->bye[0] = 0;
	http_gate_init(gate, gate->dialog);
	dialog_limits_readmit(gate->dialog);
}

/* ---- the origin ---- */

static void set_address(struct http_gate *gate, const struct io_addr *addr)
{
	struct client *client = &gate->dialog->head.client;

	if (proxies_same_host(&client->addr, addr)) {
		client->addr.port = addr->port;
		return;
	}
	log_out(gate);
	client->addr = *addr;
	dialog_limits_readmit(gate->dialog);
}

bool http_gate_take_origin(struct http_gate *gate,
			   const struct http_request *http)
{
	const struct settings *settings = node_of(gate)->settings;
	struct http_origin origin =
		http_origin_of(settings, &gate->peer, &gate->proxied, http);
	struct io_proxied proxied = { origin.via, gate->proxied.tls };
	bool is_private = gate->has_tls || proxied.tls;

	if (origin.scheme.len > 0)
		is_private = proxied.tls =
			slice_eq_nocase(origin.scheme, SLICE_LIT("https"));
	else if (origin.via.kind == IO_ADDR_NONE)
		is_private |= io_addr_is_local(&origin.client);
	set_address(gate, &origin.client);
	gate->dialog->head.client.proxied = proxied;
	/* An unknown proxy hides the network of its client. */
	if (origin.via.kind != IO_ADDR_NONE || !origin.is_proxy)
		is_private |= settings_allow_plain(settings, &origin.client);
	return is_private || settings->plain_without_tls;
}

/* ---- the credentials ---- */

enum {
	REFRESH,
	CHECK,
	CHECK_AGAIN,
	CONCLUDE
};

static struct slice authorization_of(const struct http_gate *gate)
{
	struct slice value;

	if (gate->page.waiter)
		return buf_slice(&gate->page_key);
	(void)http_request_field(gate->request->request, "Authorization",
				 &value);
	return value;
}

static bool read_bearer(const struct http_gate *gate, struct slice *token_r)
{
	struct slice value = authorization_of(gate);
	bool is_bearer =
		slice_eq_nocase(slice_cut(&value, ' '), SLICE_LIT("Bearer"));

	*token_r = slice_trim(value);
	return is_bearer;
}

/* Only JMAP takes an application password as a Bearer token. */
static bool has_password_token(const struct http_gate *gate,
			       struct slice *token_r)
{
	return gate->serves == PROTOCOL_IMAP && read_bearer(gate, token_r) &&
	       app_password_has_form(*token_r);
}

/*
 * Sets `gate->user`. An unknown token gets a name of its own, so the throttle
 * treats it like an unknown user, and it holds back no other token.
 */
static enum err find_token_user(struct flow *flow, struct store_txn *txn)
{
	struct http_gate *gate = flow->owner;
	struct directory_user user;
	struct sha256 hash;

	sha256(buf_slice(&gate->secret), &hash);
	if (password_index_find(txn, &hash, &user)) {
		buf_add_slice(&gate->user, user.name);
		return ERR_NONE;
	}
	if (password_index_is_filling(txn)) {
		gate->request->why = "Tokens are still being indexed after an "
				     "upgrade. Try again later.";
		return ERR_UNAVAILABLE;
	}
	buf_printf(&gate->user, "token-%08x",
		   (unsigned)(credential_id(&hash) >> 32));
	return ERR_NOTFOUND;
}

static enum err read_password_token(struct flow *flow, struct slice token,
				    struct auth_login *credentials)
{
	struct http_gate *gate = flow->owner;
	enum err err;

	buf_add_slice(&gate->secret, token);
	err = flow_read(flow, 0, find_token_user);
	*credentials = (struct auth_login){
		.mechanism = AUTH_PLAIN,
		.authcid = buf_slice(&gate->user),
		.password = buf_slice(&gate->secret),
		.wrong = err == ERR_NOTFOUND,
	};
	return credentials->wrong ? ERR_NONE : err;
}

/* ERR_AUTH: the request has no credentials that could be checked. */
static enum err read_credentials(struct flow *flow,
				 struct auth_login *credentials)
{
	struct http_gate *gate = flow->owner;
	struct buf typed = { 0 };
	struct slice token;

	buf_clear(&gate->user);
	secret_fini(&gate->secret);
	if (has_password_token(gate, &token))
		return read_password_token(flow, token, credentials);
	if (gate->request->offers_bearer && read_bearer(gate, &token)) {
		credentials->mechanism = AUTH_OAUTHBEARER;
		credentials->password = token;
		return ERR_NONE;
	}
	if (gate->page.waiter) {
		buf_add_slice(&typed, gate->page.user);
		buf_add_slice(&gate->secret, gate->page.secret);
	} else if (!http_sender_basic(gate->request->request, &typed,
				      &gate->secret)) {
		return ERR_AUTH;
	}
	credentials->wrong =
		auth_user_prepare(buf_slice(&typed), &gate->user) != ERR_NONE;
	if (credentials->wrong)
		buf_add_slice(&gate->user,
			      slice_first(buf_slice(&typed), AUTH_USER_MAX));
	credentials->mechanism = AUTH_PLAIN;
	credentials->authcid = buf_slice(&gate->user);
	credentials->password = buf_slice(&gate->secret);
	buf_fini(&typed);
	return ERR_NONE;
}

/* A password that was changed at any node must no longer work here. */
static struct flow_next refresh(struct flow *flow)
{
	flow->read_deadline_ms = REFRESH_MS;
	return flow_read_index(flow, 0, CHECK);
}

bool http_gate_take_refresh(struct http_gate *gate)
{
	uint64_t until_ms = gate->refreshed_until_ms;

	gate->refreshed_until_ms = 0;
	return dialog_now_ms(gate->dialog) < until_ms;
}

static enum err follow_login(struct flow *flow, struct store_txn *txn)
{
	struct http_gate *gate = flow->owner;

	return client_login_follow(&gate->dialog->head, txn) ? ERR_AUTH
							     : ERR_NONE;
}

static void checked(void *flow, enum err err,
		    const struct login_user *user unused_arg)
{
	flow_resume(flow, err);
}

static struct flow_next ask_service(struct flow *flow, bool may_wait)
{
	struct http_gate *gate = flow->owner;
	struct auth_login credentials = { 0 };
	enum err err = read_credentials(flow, &credentials);
	struct slice token;

	if (err)
		return flow_end(flow, err);
	/* The token may be newer than the local directory. */
	if (may_wait && credentials.wrong && has_password_token(gate, &token)) {
		flow->read_deadline_ms = 0;
		return flow_read_index(flow, 0, CHECK_AGAIN);
	}
	gate->login.serves = gate->serves;
	gate->login.resumes = gate->page.resumes;
	gate->login.proof = gate->page.proof;
	login_check(&gate->login, &credentials, checked, flow);
	return flow_wait(CONCLUDE);
}

/* Asks the login service, unless the connection still has this login. */
static struct flow_next check(struct flow *flow)
{
	struct http_gate *gate = flow->owner;
	bool is_refreshed = !flow->err;

	gate->refreshed_until_ms = 0;
	if (is_refreshed && !gate->page.waiter)
		gate->refreshed_until_ms =
			dialog_now_ms(gate->dialog) + REFRESH_LASTS_MS;
	if (gate->serves != gate->accepted_for ||
	    !secret_eq(authorization_of(gate), buf_slice(&gate->accepted)))
		log_out(gate);
	else if (dialog_now_ms(gate->dialog) < gate->accepted_until_ms &&
		 !login_guard_is_stale(flow->node->server->login_guard) &&
		 flow_read(flow, 0, follow_login) == ERR_NONE)
		return flow_end(flow, ERR_NONE);
	return ask_service(flow, !is_refreshed);
}

static struct flow_next check_again(struct flow *flow)
{
	return ask_service(flow, false);
}

static struct flow_next conclude(struct flow *flow)
{
	struct http_gate *gate = flow->owner;
	enum err err = flow->err;
	uint64_t max = node_of(gate)->settings->login_failures_per_connection;

	/* The session is not relayed: storage will say where the user lives. */
	login_backend_drop(&gate->login.backend);
	if (err || (gate->page.proof && gate->page.proof->needs_code)) {
		log_out(gate);
	} else {
		secret_fini(&gate->accepted);
		buf_add_slice(&gate->accepted, authorization_of(gate));
		gate->accepted_for = gate->serves;
		gate->accepted_until_ms =
			dialog_now_ms(gate->dialog) + HTTP_LOGIN_MS;
	}
	if (err == ERR_DISABLED || err == ERR_DENIED)
		err = ERR_AUTH;
	if (err == ERR_CANNOT)
		gate->request->why = "This server is not a frontend.";
	if (err == ERR_UNAVAILABLE || err == ERR_LOCKED ||
	    (err == ERR_AUTH && ++gate->failures == max))
		http_exchange_finish(gate->exchange);
	return flow_end(flow, err);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(CHECK) },
	[CHECK] = { "check the credentials", check, THEN(CHECK_AGAIN, CONCLUDE),
		    TAKES_ERRORS, WAITS_LONG },
	[CHECK_AGAIN] = { "check a new token", check_again, THEN(CONCLUDE),
			  TAKES_ERRORS, WAITS_LONG },
	[CONCLUDE] = { "keep the login", conclude, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("an HTTP login", steps);

static void answer(struct flow *flow)
{
	struct http_gate *gate = flow->owner;
	struct flow *waiter =
		gate->page.waiter ? gate->page.waiter : gate->waiter;

	gate->request->err = flow->err;
	gate->request->user = buf_slice(&gate->dialog->head.client.user);
	mem_free(flow);
	buf_fini(&gate->user);
	secret_fini(&gate->secret);
	secret_fini(&gate->page_key);
	gate->page = (struct http_page_login){ .waiter = NULL };
	gate->waiter = NULL;
	if (waiter)
		flow_resume(waiter, gate->request->err);
	else
		dialog_answer(gate->dialog, NULL);
}

/* ---- the start ---- */

static void start(struct http_gate *gate)
{
	struct server_loop *loop = gate->dialog->head.loop;
	struct flow *flow = mem_zalloc(1, sizeof(*flow));

	flow_init(flow, loop->node, loop->io, gate);
	flow_start(flow, &table, answer);
}

void http_gate_check_page(struct http_gate *gate, struct http_login *request,
			  const struct http_page_login *page)
{
	*request = (struct http_login){ .err = ERR_NONE };
	gate->request = request;
	gate->page = *page;
	gate->serves = PROTOCOL_ACCOUNT;
	/* No field has a line feed, so DAV cannot reuse this login. */
	buf_add_str(&gate->page_key,
		    page->resumes ? "session\n" : "password\n");
	pack_bytes(&gate->page_key, page->user);
	pack_bytes(&gate->page_key, page->secret);
	if (!page->resumes)
		gate->accepted_until_ms = 0;
	start(gate);
}

bool http_gate_check(struct http_gate *gate, struct http_login *request,
		     uint8_t serves)
{
	struct server_loop *loop = gate->dialog->head.loop;
	struct slice agent;

	if (http_request_field(request->request, "User-Agent", &agent))
		client_set_software(&gate->dialog->head.client, agent,
				    SLICE_NONE);
	gate->request = request;
	gate->serves = serves;
	request->offers_bearer = login_offers_oauth(node_of(gate));
	if (!http_gate_take_origin(gate, request->request)) {
		/* Without a challenge, so that no client sends its password. */
		request->err = ERR_CANNOT;
		request->why = HTTP_NOT_ENCRYPTED;
	} else if (authorization_of(gate).len == 0) {
		request->err = ERR_AUTH;
	} else if (!node_directory(loop->node)) {
		request->err = ERR_UNAVAILABLE;
	} else {
		start(gate);
		return false;
	}
	return true;
}

struct flow_next http_gate_await(struct http_gate *gate,
				 struct http_login *request, uint8_t serves,
				 struct flow *flow, unsigned next)
{
	if (http_gate_check(gate, request, serves))
		return flow_check(flow, request->err, next);
	gate->waiter = flow;
	return flow_wait(next);
}

/* ---- sending mail ---- */

struct sender {
	struct flow flow; /* its owner is the gate */
	struct login login;
	struct flow *waiter;
};

static void sender_checked(void *owner, enum err err,
			   const struct login_user *user)
{
	struct sender *sender = owner;

	if (user && user->id != sender->login.link->client.user_id)
		err = ERR_DENIED;
	flow_resume(&sender->flow, err);
}

/* Those with which an MTA's client could present these credentials. */
static unsigned mechanisms_for(const struct auth_login *credentials)
{
	return credentials->mechanism == AUTH_OAUTHBEARER
		       ? AUTH_OAUTHBEARER | AUTH_XOAUTH2
		       : AUTH_PLAIN | AUTH_LOGIN | AUTH_SCRAM_SHA_256;
}

static struct flow_next check_sender(struct flow *flow)
{
	struct sender *sender = container_of(flow, struct sender, flow);
	const struct settings *settings = flow->node->settings;
	struct auth_login credentials = { 0 };
	enum err err = read_credentials(flow, &credentials);

	if (!err &&
	    !(mechanisms_for(&credentials) &
	      ~settings_disabled_mechanisms(settings, SETTINGS_SASL_AUTH)))
		err = ERR_DENIED;
	if (err || !login_settings_are_external(settings))
		return flow_end(flow, err);
	login_check(&sender->login, &credentials, sender_checked, sender);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step sender_steps[] = {
	{ "check the credentials", check_sender, THEN_END, WAITS_LONG },
};

static const struct flow_table sender_table =
	FLOW_TABLE("a login for sending", sender_steps);

static void sender_ended(struct flow *flow)
{
	struct sender *sender = container_of(flow, struct sender, flow);
	struct http_gate *gate = flow->owner;
	struct flow *waiter = sender->waiter;
	enum err err = flow->err;

	mem_free(sender);
	buf_fini(&gate->user);
	secret_fini(&gate->secret);
	if (err == ERR_AUTH || err == ERR_DISABLED || err == ERR_DENIED)
		flow_resume(waiter, ERR_DENIED);
	else
		flow_resume(waiter, err ? ERR_UNAVAILABLE : ERR_NONE);
}

struct flow_next http_gate_await_sender(struct http_gate *gate,
					struct flow *flow, unsigned next)
{
	struct sender *sender = mem_zalloc(1, sizeof(*sender));

	login_init(&sender->login, &gate->dialog->head, LOGIN_ROLE_SUBMISSION);
	sender->login.serves = PROTOCOL_SMTP;
	sender->waiter = flow;
	flow_init(&sender->flow, flow->node, flow->loop, gate);
	flow_start(&sender->flow, &sender_table, sender_ended);
	return flow_wait(next);
}
