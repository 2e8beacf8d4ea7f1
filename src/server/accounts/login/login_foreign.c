/*
 * Logins at a foreign backend, and `login.learn` (login_foreign.h).
 */
#include "server/accounts/login/login_foreign.h"

#include "base/fault.h"
#include "cluster/directory/directory_command.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"
#include "server/core/conn/server.h"
#include "server/accounts/login/check/login_check_impl.h"
#include "server/core/outbound/imap_dial.h"

/* How often a dial checks whether its client or the node is gone. */
#define WATCH_MS 250

/* For a migrated user. Dovecot delays a refusal by up to 17 seconds. */
#define OLD_LOGIN_MS 20000

static struct server_link *link_of(const struct login_foreign *foreign)
{
	return foreign->request->login->link;
}

static struct timers *timers_of(const struct login_foreign *foreign)
{
	return io_loop_timers(foreign->request->loop->io);
}

void login_foreign_fini(struct login_foreign *foreign)
{
	login_backend_drop(&foreign->backend);
	login_route_fini(&foreign->route);
}

/* ---- DIAL ---- */

static void log_unavailable(const struct login_foreign *foreign,
			    const char *reason, const char *why)
{
	struct server_link *link = link_of(foreign);
	struct log_event event;

	client_event(&link->client, "refused", &event);
	log_event_str(&event, "reason", reason);
	log_event_text(&event, "backend", foreign->route.backend.name);
	log_event_text(&event, "user", foreign->route.user);
	log_event_text(&event, "error", slice_str(why));
	client_log_refusal(link->loop, &event);
}

static void dial_ended(struct task *task)
{
	struct login_foreign *foreign =
		container_of(task, struct login_foreign, task);

	flow_resume(&foreign->request->flow, foreign->err);
}

static void dialed(void *owner, const struct imap_dial_result *result)
{
	struct login_foreign *foreign = owner;
	bool refused = result->err == ERR_AUTH || result->err == ERR_DENIED;

	foreign->dial = NULL;
	list_remove(&foreign->link);
	timer_stop(timers_of(foreign), &foreign->timer);
	if (!result->err) {
		foreign->err = ERR_NONE;
		foreign->backend = login_backend_new(
			result->stream, foreign->route.backend.name,
			result->capabilities);
		backend_view_copy(&foreign->backend->view, result->view);
	} else if (refused && foreign->own_password) {
		foreign->err = ERR_AUTH;
	} else if (foreign->route.old_user.len > 0 && !foreign->own_password &&
		   result->err != ERR_AUTH && imap_dial_was_refused(result)) {
		foreign->err = ERR_DISABLED;
	} else {
		log_unavailable(foreign,
				refused ? "proxy_user" : "backend_unavailable",
				result->why);
	}
	/* The session must not take the stream inside its callback. */
	task_post(foreign->request->flow.home, &foreign->task, dial_ended);
}

static void watch(struct timer *timer)
{
	struct login_foreign *foreign =
		container_of(timer, struct login_foreign, timer);
	bool deserted = !link_of(foreign)->stream &&
			!atomic_load(&link_of(foreign)->awaited);

	if (foreign->dial && !deserted && !foreign->request->loop->stop) {
		timer_set(timers_of(foreign), timer, WATCH_MS);
		return;
	}
	imap_dial_cancel(&foreign->dial);
	list_remove(&foreign->link);
	dial_ended(&foreign->task);
}

/* 0: the login has passed through too many proxies. */
static unsigned next_ttl(const struct client *client)
{
	if (!client->has_proxy_ttl || client->proxy_ttl > LOGIN_PROXY_TTL)
		return LOGIN_PROXY_TTL;
	return client->proxy_ttl > 0 ? client->proxy_ttl - 1 : 0;
}

/* A loop through a proxy that drops the TTL shows only in this number. */
static unsigned dials_of_user(const struct login_foreign *foreign)
{
	unsigned count = 0;

	LIST_FOREACH (&foreign->request->loop->dials, it)
		count += LIST_ENTRY(it, struct login_foreign, link)->route.id ==
			 foreign->route.id;
	return count;
}

struct flow_next login_foreign_dial(struct login_foreign *foreign,
				    struct slice password, unsigned next)
{
	static const struct io_stream_ops until_dialed = { 0 };
	struct server_loop *loop = foreign->request->loop;
	const struct client *client = &link_of(foreign)->client;
	struct imap_dial_options options = {
		.backend = &foreign->route.backend,
		.protocol = foreign->request->login->protocol,
		.login = password.len ? IMAP_DIAL_PASSWORD
				      : IMAP_DIAL_PROXY_USER,
		.sealer = &loop->node->sealer,
		.proofs = loop->node->server->proofs,
		.user = foreign->route.user,
		.password = password,
		.reads_view = foreign->route.way == LOGIN_WAY_RELAY &&
			      foreign->request->login->role == LOGIN_ROLE_USER,
		.client = &client->addr,
		.session_id = client->id,
		.ttl = next_ttl(client),
		.cluster = loop->node->identity.cluster,
		.timeout_ms = (uint32_t)TUNED(dial_ms, IMAP_DIAL_TIMEOUT_MS),
		.done = dialed,
		.ops = &until_dialed,
		.owner = foreign,
	};

	if (foreign->route.old_user.len > 0) {
		options.protocol = BACKEND_IMAP;
		options.user = foreign->route.old_user;
		options.timeout_ms = (uint32_t)TUNED(dial_ms, OLD_LOGIN_MS);
	}
	login_backend_drop(&foreign->backend);
	foreign->own_password = password.len > 0;
	foreign->err = ERR_UNAVAILABLE;
	if (options.ttl == 0)
		log_unavailable(
			foreign, "proxy_loop",
			"the login has passed through too many proxies");
	else if (dials_of_user(foreign) >= TUNED(login_dials, LOGIN_DIALS_MAX))
		log_unavailable(foreign, "proxy_loop",
				"too many logins of this user wait for the "
				"backend; does it lead back here?");
	else if (backend_address(options.backend, options.protocol).len == 0)
		log_unavailable(
			foreign, "backend_unavailable",
			"it has no address for this protocol; give one "
			"with `murderctl backend set --pop3` or `--sieve`");
	else if (!password.len && !options.backend->user.len)
		log_unavailable(foreign, "proxy_user",
				"this login needs the backend's proxy user; "
				"give one with `murderctl backend set --user`");
	else
		foreign->dial = imap_dial_start(loop->io, &options);
	list_append(&loop->dials, &foreign->link);
	timer_init(&foreign->timer, watch);
	timer_set(timers_of(foreign), &foreign->timer,
		  foreign->dial ? WATCH_MS : 0);
	return flow_wait(next);
}

/* ---- RECORD ---- */

enum {
	REFRESH,
	DERIVE,
	PROPOSE,
	REPORT
};

static struct login_foreign *foreign_of(const struct flow *flow)
{
	return &((struct check *)flow->owner)->foreign;
}

/* SASLprep refuses some passwords that a backend accepts. */
static enum err make_keys(struct flow *flow)
{
	struct login_foreign *foreign = foreign_of(flow);

	if (auth_keys_make(&foreign->keys, foreign->password,
			   flow->node->random))
		foreign->keys.iterations = 0;
	return ERR_NONE;
}

static struct flow_next derive(struct flow *flow)
{
	if (flow->err)
		return flow_check(flow, flow->err, REPORT);
	if (foreign_of(flow)->password.len == 0)
		return flow_go(flow, PROPOSE);
	return flow_on_login_worker(flow, foreign_of(flow)->request->client,
				    make_keys, PROPOSE);
}

/* A user of the default backend stays there, now that it has a record. */
static enum err encode_learn(const struct login_foreign *foreign,
			     struct buf *out)
{
	const struct login_route *route = &foreign->route;
	struct directory_account_set set = {
		.fields = DIRECTORY_ACCOUNT_LEARN,
		.account.user = route->user,
		.keys = login_stored_keys(&foreign->keys),
	};

	set.keys.version = route->key_version;
	if (route->old_user.len > 0) {
		set.fields |= DIRECTORY_ACCOUNT_OLD_LOGIN;
	} else if (route->home != DIRECTORY_HOME_LOCATED) {
		set.fields |= DIRECTORY_ACCOUNT_BACKEND;
		set.account.backend = route->backend.name;
	}
	return directory_account_set_encode(&set, out);
}

static enum err encode_verdict(const struct login_foreign *foreign,
			       struct buf *out)
{
	const struct login_route *route = &foreign->route;
	struct directory_account_set set = {
		.fields = foreign->settles,
		.account.user = route->user,
	};

	/* The keys get a new version, which ends the sessions with them. */
	if (foreign->keys.iterations > 0) {
		set.keys = login_stored_keys(&foreign->keys);
		set.account.old_login = (struct directory_old_login){
			.backend = route->backend.name,
			.address = route->backend.imap,
			.user = route->old_user,
			.refused = true,
		};
	}
	set.keys.version = route->key_version;
	return directory_account_set_encode(&set, out);
}

static struct flow_next propose(struct flow *flow)
{
	struct login_foreign *foreign = foreign_of(flow);
	const struct login_route *route = &foreign->route;
	const struct directory_user_add add = { .name = route->user,
						.enabled = true };
	struct buf *out = flow_command(flow);

	if (foreign->settles)
		return flow_propose(flow, 0, DIRECTORY_ACCOUNT_SET,
				    encode_verdict(foreign, out), REPORT);
	if (foreign->keys.iterations > 0)
		return flow_propose(flow, 0, DIRECTORY_ACCOUNT_SET,
				    encode_learn(foreign, out), REPORT);
	if (foreign->password.len > 0 &&
	    (route->recorded || route->way == LOGIN_WAY_RELAY))
		return flow_check(flow, ERR_INVALID, REPORT);
	foreign->password = SLICE_NONE;
	return flow_propose(flow, 0, DIRECTORY_LOGIN_ADD,
			    directory_user_add_encode(&add, out), REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct login_foreign *foreign = foreign_of(flow);
	enum err err = flow->err;
	struct log_event event;

	flow->unknown = ERR_NONE; /* the client did not ask for this write */
	foreign->settles = 0;
	secret_wipe(&foreign->keys, sizeof(foreign->keys));
	/* STALE and EXISTS: another login was faster. */
	if (err != ERR_STALE && err != ERR_EXISTS &&
	    (err || foreign->password.len)) {
		client_event(&link_of(foreign)->client,
			     err ? "learn_failed" : "learned", &event);
		if (err)
			log_event_str(&event, "reason", err_text(err));
		log_event_text(&event, "backend", foreign->route.backend.name);
		log_event_text(&event, "user", foreign->route.user);
		log_event_write(&event, err ? LOG_LEVEL_WARN : LOG_LEVEL_INFO);
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	/* Without a majority the proposal would keep the client waiting. */
	[REFRESH] = { "reach a majority", flow_refresh, THEN(DERIVE) },
	[DERIVE] = { "derive the keys", derive, THEN(PROPOSE, REPORT),
		     TAKES_ERRORS },
	[PROPOSE] = { "record the user", propose, THEN(REPORT) },
	[REPORT] = { "log the result", report, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a login", steps);

struct flow_next login_foreign_record(struct login_foreign *foreign,
				      struct slice password, unsigned next)
{
	foreign->password = password;
	return flow_call(&foreign->request->flow, &table, next);
}

struct flow_next login_foreign_settle(struct login_foreign *foreign,
				      const struct auth_keys *refused,
				      unsigned next)
{
	foreign->settles = refused ? DIRECTORY_ACCOUNT_LEARN : 0;
	if (foreign->route.old_user.len > 0) {
		foreign->settles |= DIRECTORY_ACCOUNT_OLD_LOGIN;
		if (refused)
			foreign->keys = *refused;
	}
	return login_foreign_record(foreign, SLICE_NONE, next);
}
