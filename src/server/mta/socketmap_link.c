/*
 * One connection to listen.socketmap: the driver of mta/socketmap.h.
 *
 * Every lookup waits for a read index, so NOTFOUND is as certain as LMTP's 550.
 */
#include "base/mem.h"
#include "mta/socketmap.h"
#include "node/core/node.h"
#include "server/lmtp/forward_route.h"
#include "server/login/login_recipient.h"
#include "server/mta/backend_probe.h"
#include "server/mta/maps.h"
#include "server/mta/mta_service.h"
#include "server/recipient/recipient.h"

#define WHY_UNREADABLE "the directory cannot be read on this node"

struct socketmap_link {
	struct dialog dialog;
	struct socketmap_request *request;
	struct read_index read;
	struct backend_probe probe;
};

static struct node *node_of(const struct socketmap_link *link)
{
	return link->dialog.head.loop->node;
}

/* `why` is for an error other than ERR_NOTFOUND. */
static void answer(struct socketmap_link *link, enum err err, const char *why)
{
	struct socketmap_request *request = link->request;

	request->err = err;
	if (err) {
		buf_clear(&request->value);
		buf_add_str(&request->value, why);
	}
	dialog_answer(&link->dialog, request);
}

/* False: the request has been answered. */
static bool read_begin(struct socketmap_link *link, struct store_txn **txn_r)
{
	struct store_env *env = replica_env(node_directory(node_of(link)));

	if (env && store_read_begin(env, txn_r) == ERR_NONE)
		return true;
	answer(link, ERR_UNAVAILABLE, WHY_UNREADABLE);
	return false;
}

/* Ends the transaction, and answers with what was found in it. */
static void answer_from(struct socketmap_link *link, struct store_txn **txnp,
			bool found)
{
	enum err err = found ? ERR_NONE : ERR_NOTFOUND;

	if (store_txn_error(*txnp))
		err = ERR_UNAVAILABLE;
	store_end(txnp);
	answer(link, err, WHY_UNREADABLE);
}

/* ---- recipients and senders ---- */

static void recipient_found(void *owner, enum err err, struct slice users);

static void probed(struct backend_probe *probe, enum err err, const char *why)
{
	struct socketmap_link *link =
		container_of(probe, struct socketmap_link, probe);

	if (err != ERR_NOTFOUND) {
		answer(link, err == ERR_DISABLED ? ERR_NOTFOUND : err, why);
		return;
	}
	buf_clear(&link->request->value);
	login_recipient_catch_all(link->dialog.head.loop, link->request->key,
				  recipient_found, link);
}

/* Only the default backend knows its users. */
static void find_owners(struct socketmap_link *link)
{
	struct socketmap_request *request = link->request;
	const struct settings *settings = node_of(link)->settings;
	struct store_txn *txn;
	struct arena arena = { 0 };
	struct forward_route route;

	if (!read_begin(link, &txn))
		return;
	forward_route_find(settings, txn, request->key, &arena, &route);
	maps_add_route(settings, txn, &route, request->key, &request->value);
	if (route.home == DIRECTORY_HOME_DEFAULT && !store_txn_error(txn)) {
		backend_probe_start(&link->probe, link->dialog.head.loop,
				    &route.backend, request->key, probed);
		store_end(&txn);
	} else {
		answer_from(link, &txn, true);
	}
	arena_fini(&arena);
}

/* A user without a mailbox may send, but LMTP would refuse mail for it. */
static void answer_users(struct socketmap_link *link, struct slice users)
{
	struct store_txn *txn;

	if (!read_begin(link, &txn))
		return;
	maps_add_users(users, &link->request->value);
	answer_from(link, &txn,
		    link->request->map == SOCKETMAP_SENDERS ||
			    maps_any_takes_mail(txn, users));
}

static void recipient_found(void *owner, enum err err, struct slice users)
{
	struct socketmap_link *link = owner;

	if (err == ERR_NOTFOUND || err == ERR_DISABLED || err == ERR_LIMIT) {
		answer(link, ERR_NOTFOUND, "");
	} else if (err) {
		answer(link, err,
		       "the node reaches no majority, or no LDAP server");
	} else if (users.len > 0) {
		answer_users(link, users);
	} else {
		find_owners(link);
	}
}

static void find_recipient(struct socketmap_link *link)
{
	login_recipient_exists(link->dialog.head.loop, link->request->key,
			       link->request->map == SOCKETMAP_RECIPIENTS,
			       recipient_found, link);
}

/* ---- all maps ---- */

static void look_up(struct read_index *read)
{
	struct socketmap_link *link = read->owner;
	struct socketmap_request *request = link->request;
	const struct settings *settings = node_of(link)->settings;
	struct slice key = request->key;
	struct store_txn *txn;
	bool found = false;

	if (read->err) {
		answer(link, ERR_UNAVAILABLE, "the node reaches no majority");
		return;
	}
	if (!read_begin(link, &txn))
		return;
	switch (request->map) {
	case SOCKETMAP_RECIPIENTS: /* the key is no address */
		break;
	case SOCKETMAP_SENDERS:
		if (!maps_is_own_address(settings, txn, key))
			break;
		store_end(&txn);
		find_recipient(link);
		return;
	case SOCKETMAP_ALIASES:
		found = maps_find_alias(settings, txn, key, &request->value);
		break;
	case SOCKETMAP_DOMAINS:
		found = recipient_domain_exists(settings, txn, key);
		buf_add_slice(&request->value, key);
		break;
	}
	answer_from(link, &txn, found);
}

static void ask(void *owner, struct socketmap_request *request)
{
	struct socketmap_link *link = owner;
	struct server_loop *loop = link->dialog.head.loop;

	link->request = request;
	if (request->map == SOCKETMAP_RECIPIENTS &&
	    maps_is_address(request->key)) {
		find_recipient(link);
		return;
	}
	link->read =
		(struct read_index){ .home = loop->executor, .owner = link };
	replica_read_index(node_directory(loop->node), &link->read, look_up);
}

/* ---- the session, for the dialog ---- */

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	struct socketmap_link *link =
		container_of(dialog, struct socketmap_link, dialog);

	dialog->session = socketmap_session_new(
		node_of(link)->settings->idle_timeout_ms, ask, link, now_ms);
}

DIALOG_SESSION(socketmap)

static void core_shutdown(void *session, uint64_t now_ms unused_arg,
			  const char *why unused_arg)
{
	struct socketmap_link *link = socketmap_session_owner(session);

	if (!link->dialog.head.stream)
		mta_log_error(&link->dialog, socketmap_session_error(session));
	backend_probe_cancel(&link->probe);
	socketmap_session_shutdown(session);
}

static void core_ended(struct dialog *dialog)
{
	server_link_leave(&dialog->head);
	mem_free(container_of(dialog, struct socketmap_link, dialog));
}

static const struct dialog_core core = {
	.protocol = "socketmap",
	.is_lookup = true,
	.up = core_up,
	.feed = core_feed,
	.wants_input = core_wants_input,
	.answer = core_answer,
	.tick = core_tick,
	.output = core_output,
	.closing = core_closing,
	.busy = core_busy,
	.shutdown = core_shutdown,
	.free = core_free,
	.ended = core_ended,
};

static void accept_link(struct server *server, struct io_loop *io,
			struct io_accepted *accepted, struct io_tls *tls)
{
	struct server_loop *loop = server_loop_of(server, io);
	struct socketmap_link *link;

	if (!mta_admit(loop, core.protocol, accepted))
		return;
	link = mem_zalloc(1, sizeof(*link));
	dialog_accept(&link->dialog, &core, loop, accepted, tls);
}

void mta_socketmap_accept(void *arg, struct io_loop *io,
			  struct io_accepted *accepted)
{
	accept_link(arg, io, accepted, NULL);
}

void mta_socketmap_accept_tls(void *arg, struct io_loop *io,
			      struct io_accepted *accepted)
{
	accept_link(arg, io, accepted, ((struct server *)arg)->tls);
}
