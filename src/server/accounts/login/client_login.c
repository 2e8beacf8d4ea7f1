/*
 * Binds connections to users, logs that, and closes them when the user changes.
 *
 * A loop counts a login before it reads the user's row, and the applier looks
 * at the count after it has committed. So a change that races with a login is
 * seen by the login or by a review.
 */
#include "server/accounts/login/client_login.h"

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/members/roles.h"
#include "cluster/directory/migration/way_back.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/meters.h"
#include "server/accounts/login/last_logins.h"
#include "server/accounts/login/login_actor.h"
#include "server/accounts/login/login_backend.h"
#include "server/accounts/login/login_guard.h"
#include "server/accounts/login/login_profile.h"
#include "server/accounts/login/login_request.h"
#include "server/accounts/login/login_route.h"
#include "server/accounts/login/source_watch.h"
#include "node/core/node.h"

/* Ids in a review, two for each user; with more it checks every connection. */
#define REVIEW_IDS_MAX 64

#define WHY_STALE "no majority for too long"

/* ---- the directory ---- */

bool login_user_owns_name(struct store_txn *txn, struct slice name,
			  uint64_t user_id)
{
	struct directory_user row;

	return directory_user_find(txn, name, &row) && row.id == user_id;
}

static bool actor_is_valid(const struct node *node, struct store_txn *txn,
			   const struct client *client)
{
	struct slice name = buf_slice(&client->actor->name);
	struct directory_user row;

	return directory_user_find(txn, name, &row) &&
	       row.id == client->actor->id &&
	       account_is_able(txn, &row, ACCOUNT_LOGS_IN) &&
	       row.keys.version == client->actor->key_version &&
	       !login_protocol_is_off(node, txn, client->login_protocol, name,
				      SLICE_NONE) &&
	       login_may_for(node, txn, name, ACTION_LOG_IN_FOR,
			     buf_slice(&client->user));
}

/* The credential of the account page stands for the password. */
static bool client_may(const struct node *node, struct store_txn *txn,
		       const struct client *client, enum action action)
{
	bool is_app = client->credential != 0 &&
		      client->login_protocol != PROTOCOL_ACCOUNT;

	return login_may(node, txn, buf_slice(&client->user),
			 is_app ? PROOF_APPLICATION : PROOF_LOGIN, action);
}

/* Why the client may no longer be logged in at this node; or NULL. */
static const char *why_forbidden(const struct node *node, struct store_txn *txn,
				 const struct client *client)
{
	if (client->actor)
		return actor_is_valid(node, txn, client)
			       ? NULL
			       : "the login for another user was revoked";
	if (client->needs_grant ||
	    (!client->needs_proxy && login_node_is_open(node, txn)) ||
	    client_may(node, txn, client,
		       client->needs_proxy ? ACTION_LOG_IN_TO_LMTP
					   : ACTION_LOG_IN_AT_ANY_NODE))
		return NULL;
	return client->needs_proxy ? "the proxy right was revoked"
				   : "this server is not a frontend";
}

static bool was_renamed(struct store_txn *txn, uint64_t user_id)
{
	struct directory_history history;

	directory_history_get(txn, user_id, &history);
	return history.former_name.len > 0;
}

/* Why the user's profile no longer allows the login; or NULL. */
static const char *why_revoked(const struct node *node, struct store_txn *txn,
			       const struct client *client)
{
	struct credential credential;
	struct slice actor;

	if (client->credential != 0 &&
	    !credential_find(txn, client->user_id, client->credential,
			     &credential))
		return client->login_protocol == PROTOCOL_ACCOUNT
			       ? "signed out"
			       : "the application password was revoked";
	/* On the account page, only a session gives any rights. */
	if (client->credential == 0 && !client->by_oauth &&
	    client->login_protocol != PROTOCOL_ACCOUNT &&
	    two_factor_is_on(txn, client->actor ? client->actor->id
						: client->user_id))
		return "two-factor login was turned on";
	(void)client_login_actor(client, &actor);
	if (login_protocol_is_off(node, txn, client->login_protocol,
				  buf_slice(&client->user), actor))
		return "this protocol was turned off for the user";
	return NULL;
}

static bool is_assigned(struct store_txn *txn, const struct client *client)
{
	struct directory_account account;

	directory_account_get(txn, buf_slice(&client->user), &account);
	return account.backend.len > 0;
}

/* Why the login is no longer valid; NULL: it is, or the row is unreadable. */
static const char *why_invalid(const struct node *node, struct store_txn *txn,
			       const struct client *client)
{
	const char *forbidden = why_forbidden(node, txn, client);
	const char *revoked = why_revoked(node, txn, client);
	struct directory_user row;
	bool found = directory_user_find(txn, buf_slice(&client->user), &row);
	bool granted = !client->needs_grant ||
		       client_may(node, txn, client, ACTION_LOG_IN_TO_MUPDATE);

	if (store_txn_error(txn))
		return NULL;
	if (login_id_is_unrecorded(client->user_id))
		return revoked ? revoked : forbidden;
	if (!found || row.id != client->user_id)
		return was_renamed(txn, client->user_id)
			       ? "the user was renamed"
			       : "the user was removed";
	if (!account_is_able(txn, &row, ACCOUNT_IS_ENTERED))
		return "the account was disabled";
	if (client->is_local && is_assigned(txn, client))
		return "the mailbox has moved, connect again";
	if (!client->actor && !account_is_able(txn, &row, ACCOUNT_LOGS_IN))
		return row.locked ? "the account was locked"
				  : "logins to the account were turned off";
	if (row.keys.version != client->key_version && !client->by_backend)
		return "the password was changed";
	if (revoked)
		return revoked;
	return granted ? forbidden : "the MUPDATE grant was revoked";
}

const char *client_login_follow(struct server_link *link, struct store_txn *txn)
{
	struct client *client = &link->client;
	struct directory_user row;

	if (login_id_is_unrecorded(client->user_id) &&
	    login_find_user(link->loop->node, txn, buf_slice(&client->user),
			    &row)) {
		buf_set(&client->user, row.name);
		client->user_id = row.id;
	}
	return why_invalid(link->loop->node, txn, client);
}

bool client_login_make_local(struct server_link *link, struct store_txn *txn,
			     struct login_user *user_r)
{
	struct client *client = &link->client;
	struct directory_backend backend;
	struct directory_user row;

	if (client_login_follow(link, txn) ||
	    !directory_user_find(txn, buf_slice(&client->user), &row) ||
	    directory_user_home(txn, row.name, &backend) !=
		    DIRECTORY_HOME_LOCAL ||
	    store_txn_error(txn))
		return false;
	if (client->by_backend)
		client->key_version = row.keys.version;
	client->by_backend = false;
	client->is_local = true;
	*user_r = (struct login_user){
		.name = buf_slice(&client->user),
		.id = row.id,
		.group = row.group,
		.key_version = client->key_version,
		.credential = client->credential,
	};
	return true;
}

/* ---- login and logout ---- */

void login_init(struct login *login, struct server_link *link,
		enum login_role role)
{
	*login = (struct login){ .link = link, .role = role };
}

static void login_event(const struct server_link *link, const char *name,
			const char *reason, struct slice user,
			enum auth_mechanism mechanism,
			struct log_event *event_r)
{
	const struct io_proxied *proxied = &link->client.proxied;
	char via[IO_ADDR_TEXT_MAX];
	struct io_tls_info tls;

	client_event(&link->client, name, event_r);
	if (reason)
		log_event_str(event_r, "reason", reason);
	log_event_text(event_r, "user", user);
	log_event_str(event_r, "mech",
		      mechanism ? auth_mechanism_name(mechanism)
				: "LOGIN-command");
	if (proxied->tls)
		log_event_str(event_r, "tls", "yes");
	else if (link->stream)
		log_event_str(event_r, "tls",
			      io_stream_tls(link->stream, &tls) ? "yes" : "no");
	if (proxied->via.kind != IO_ADDR_NONE) {
		io_addr_host(&proxied->via, via);
		log_event_str(event_r, "via", via);
	}
}

static void count_login(const struct server_link *link,
			enum meters_login result)
{
	meter_add(&link->loop->meters->logins[result], 1);
}

static void add_app_password(struct log_event *event,
			     const struct server_link *link,
			     const struct login_user *user)
{
	struct credential row;
	struct store_txn *txn;

	if (user->credential == 0 ||
	    !node_read_begin(link->loop->node, 0, &txn))
		return;
	if (credential_find(txn, user->id, user->credential, &row) &&
	    !credential_is_session(&row))
		log_event_text(event, "app_password", row.name);
	store_end(&txn);
}

static void add_software(struct log_event *event, const struct client *client)
{
	if (client->software[0])
		log_event_text(event, "client", slice_str(client->software));
}

void client_login_accepted(const struct server_link *link,
			   const struct login_user *user,
			   enum auth_mechanism mechanism)
{
	struct log_event event;

	count_login(link, METERS_LOGIN_OK);
	login_event(link, "login", NULL, user->name, mechanism, &event);
	add_app_password(&event, link, user);
	add_software(&event, &link->client);
	log_event_write(&event, LOG_LEVEL_INFO);
}

void client_login_failed_by(const struct server_link *link, struct slice name,
			    enum auth_mechanism mechanism, const char *reason,
			    const char *why)
{
	struct log_event event;

	count_login(link, METERS_LOGIN_FAILED);
	login_event(link, "login_failed", reason, name, mechanism, &event);
	if (why)
		log_event_str(&event, "error", why);
	log_event_write(&event, LOG_LEVEL_WARN);
}

void client_login_failed(const struct server_link *link, struct slice name,
			 enum auth_mechanism mechanism, const char *reason)
{
	client_login_failed_by(link, name, mechanism, reason, NULL);
}

/* Nothing slows repeats down, so their lines are limited as refusals are. */
void client_login_repeated(const struct server_link *link, struct slice name,
			   enum auth_mechanism mechanism, const char *why)
{
	struct log_event event;

	count_login(link, METERS_LOGIN_FAILED);
	login_event(link, "login_failed", "repeated", name, mechanism, &event);
	if (why)
		log_event_str(&event, "error", why);
	client_log_refusal(link->loop, &event);
}

void client_login_unavailable(const struct server_link *link, struct slice name,
			      enum auth_mechanism mechanism, const char *why)
{
	struct log_event event;

	count_login(link, METERS_LOGIN_REFUSED);
	login_event(link, "refused", "source_unavailable", name, mechanism,
		    &event);
	log_event_str(&event, "error", why);
	client_log_refusal(link->loop, &event);
}

void client_login_forbidden(const struct server_link *link, struct slice name,
			    struct slice target, enum auth_mechanism mechanism,
			    const char *reason)
{
	struct log_event event;

	count_login(link, METERS_LOGIN_FAILED);
	login_event(link, "login_failed", reason, name, mechanism, &event);
	if (target.len > 0)
		log_event_text(&event, "for", target);
	log_event_write(&event, LOG_LEVEL_WARN);
}

void client_login_refused(const struct server_link *link, struct slice name,
			  enum auth_mechanism mechanism, const char *reason)
{
	struct log_event event;

	count_login(link, METERS_LOGIN_REFUSED);
	login_event(link, "refused", reason, name, mechanism, &event);
	client_refusals_log(
		strcmp(reason, "throttled") == 0 ? &link->loop->throttles
						 : &link->loop->refusals,
		clock_mono_ms(io_loop_clock(link->loop->io)), &event);
}

static void add_actor(struct log_event *event, const struct client *client)
{
	if (client->actor)
		log_event_text(event, "by", buf_slice(&client->actor->name));
}

uint64_t client_login_actor(const struct client *client, struct slice *name_r)
{
	*name_r = client->actor ? buf_slice(&client->actor->name) : SLICE_NONE;
	return client->actor ? client->actor->id : 0;
}

static void bind_actor(struct client *client, const struct login_user *user)
{
	client->actor = mem_zalloc(1, sizeof(*client->actor));
	client->actor->id = user->actor.id;
	client->actor->key_version = user->actor.key_version;
	buf_add_slice(&client->actor->name, user->actor.name);
}

static void unbind(struct server_link *link)
{
	if (link->client.actor)
		buf_fini(&link->client.actor->name);
	mem_free(link->client.actor);
	link->client.actor = NULL;
	source_watch_remove(&link->client);
	buf_fini(&link->client.user);
	link->client.user_id = 0;
	atomic_fetch_sub(&link->loop->logins, 1);
}

/* A proxy's login counts for the user; an administrator's does not. */
static void note_login(const struct server_link *link, struct store_txn *txn)
{
	const struct client *client = &link->client;
	struct slice user = buf_slice(&client->user);

	if (client->actor &&
	    account_is_administrator(txn, buf_slice(&client->actor->name)))
		user = buf_slice(&client->actor->name);
	last_logins_note(link->loop->node->server->last_logins, txn, user,
			 node_time_ms(link->loop->node));
}

static enum err check_now(struct server_link *link)
{
	const struct node *node = link->loop->node;
	struct slice user = buf_slice(&link->client.user);
	struct directory_backend backend;
	struct store_txn *txn;
	enum err err;

	if (login_guard_is_stale(node->server->login_guard) ||
	    !node_read_begin(node, 0, &txn))
		return ERR_UNAVAILABLE;
	link->client.is_local = directory_user_home(txn, user, &backend) ==
				DIRECTORY_HOME_LOCAL;
	err = why_invalid(node, txn, &link->client) ? ERR_AUTH : ERR_NONE;
	if (way_back_user_is_closed(txn, user) || store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	if (!err)
		note_login(link, txn);
	store_end(&txn);
	return err;
}

enum err client_login_begin(const struct login *login,
			    const struct login_user *user,
			    enum auth_mechanism mechanism)
{
	struct server_link *link = login->link;
	struct slice name = user->name;
	struct client *client = &link->client;
	struct log_event event;
	enum err err;

	MUST(user->id != 0);
	if (client->user_id)
		unbind(link);
	buf_add_slice(&client->user, name);
	client->user_id = user->id;
	client->key_version = user->key_version;
	client->credential = user->credential;
	client->login_protocol = login_protocol(login);
	client->by_backend = user->by_backend;
	client->by_oauth = auth_mechanism_has_token(mechanism);
	client->groups_read_ms = clock_mono_ms(io_loop_clock(link->loop->io));
	client->groups_tried_ms = client->groups_read_ms;
	client->needs_grant = login->role == LOGIN_ROLE_SERVER;
	client->needs_proxy = login->role == LOGIN_ROLE_DELIVERY;
	if (user->actor.id != 0)
		bind_actor(client, user);
	atomic_fetch_add(&link->loop->logins, 1);
	err = check_now(link);
	if (err) {
		unbind(link);
		client_login_refused(link, name, mechanism,
				     err == ERR_AUTH ? "user_changed"
						     : "no_majority");
		return err;
	}
	count_login(link, METERS_LOGIN_OK);
	login_event(link, "login", NULL, name, mechanism, &event);
	add_actor(&event, client);
	add_app_password(&event, link, user);
	if (login->backend)
		log_event_text(&event, "backend",
			       buf_slice(&login->backend->name));
	add_software(&event, client);
	log_event_write(&event, LOG_LEVEL_INFO);
	return ERR_NONE;
}

static const char *why_ended(const struct client *client)
{
	if (client->bye[0])
		return client->bye;
	return client->closed && client->closed != ERR_CLOSED
		       ? err_text(client->closed)
		       : "connection closed";
}

static void login_end(struct login *login, const char *why)
{
	struct server_link *link = login->link;
	const struct client *client = &link->client;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(link->loop->io));
	struct log_event event;

	login_backend_drop(&login->backend);
	client_event(client, client->user_id ? "logout" : "disconnect", &event);
	log_event_str(&event, "reason", why);
	if (client->user_id)
		log_event_text(&event, "user", buf_slice(&client->user));
	add_actor(&event, client);
	log_event_number(&event, "duration_ms", now_ms - client->since_ms);
	log_event_number(&event, "commands", client->commands);
	log_event_number(&event, "bytes_in", client->bytes_in);
	log_event_number(&event, "bytes_out", client->bytes_out);
	add_software(&event, client);
	/* Without a login it is mostly a health check or a port scan. */
	log_event_write(&event,
			client->user_id ? LOG_LEVEL_INFO : LOG_LEVEL_DEBUG);
	if (client->user_id)
		unbind(link);
}

void login_fini(struct login *login)
{
	login_end(login, why_ended(&login->link->client));
}

void login_leave(struct login *login)
{
	login_end(login, "unauthenticate");
	login_init(login, login->link, login->role);
}

/* ---- reviews ---- */

struct review {
	struct task task;
	struct server_loop *loop;
	bool expire; /* close all */
	bool all;    /* check all; otherwise those of `ids` */
	size_t count;
	uint64_t ids[REVIEW_IDS_MAX];
};

static bool concerns(const struct review *review, const struct client *client)
{
	if (!client->user_id)
		return false;
	for (size_t i = 0; i < review->count; i++)
		if (review->ids[i] == client->user_id ||
		    (client->actor && review->ids[i] == client->actor->id))
			return true;
	return review->all;
}

/* A directory that cannot be read is replaced, and that starts a review. */
static void review_link(const struct review *review, struct server_link *link)
{
	struct dialog *dialog = container_of(link, struct dialog, head);
	const char *why = review->expire ? WHY_STALE : NULL;
	struct store_txn *txn;

	if (!why && node_read_begin(link->loop->node, 0, &txn)) {
		why = why_invalid(link->loop->node, txn, &link->client);
		store_end(&txn);
	}
	if (why)
		dialog_end(dialog, why);
	else if (link->stream && dialog->core->review)
		dialog->core->review(dialog);
}

static void review_run(struct task *task)
{
	struct review *review = container_of(task, struct review, task);

	LIST_FOREACH_SAFE (&review->loop->links, it) {
		struct server_link *link =
			LIST_ENTRY(it, struct server_link, link);

		if (concerns(review, &link->client))
			review_link(review, link);
	}
	mem_free(review);
}

static void review_post(const struct node *node, const struct review *what)
{
	for (unsigned i = 0; i < node->server->loop_count; i++) {
		struct server_loop *loop = node->server->loops[i];
		struct review *review;

		if (atomic_load(&loop->logins) == 0)
			continue;
		review = mem_alloc(sizeof(*review));
		*review = *what;
		review->loop = loop;
		task_post(loop->executor, &review->task, review_run);
	}
}

/* The roles of this node may have changed, or whether they are enforced. */
static bool concerns_roles(const struct node *node,
			   const struct directory_event *event)
{
	return (event->kind == DIRECTORY_EVENT_MEMBER &&
		event->id == node->identity.node) ||
	       (event->kind == DIRECTORY_EVENT_SETTING &&
		slice_eq(event->name, SLICE_LIT(ROLES_SETTING)));
}

void client_logins_review(const struct node *node,
			  const struct directory_event *events, size_t count)
{
	struct review review = { 0 };

	for (size_t i = 0; i < count; i++) {
		bool user = events[i].kind == DIRECTORY_EVENT_USER;

		if (user && review.count + 2 <= REVIEW_IDS_MAX) {
			review.ids[review.count++] = events[i].id;
			review.ids[review.count++] =
				login_unrecorded_id(node, events[i].name);
		} else if (user || events[i].kind == DIRECTORY_EVENT_MANY ||
			   concerns_roles(node, &events[i])) {
			review.all = true;
		}
	}
	if (review.all || review.count)
		review_post(node, &review);
}

void client_logins_expire(const struct node *node)
{
	const struct review review = { .expire = true, .all = true };

	review_post(node, &review);
}
