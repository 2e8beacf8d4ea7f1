/*
 * listen.socketmap: answers the requests of mta/socketmap.h.
 *
 * Every lookup waits for a read index, so NOTFOUND is as certain as LMTP's 550.
 */
#include "base/mem.h"
#include "mta/socketmap.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "server/protocols/lmtp/forward_route.h"
#include "server/accounts/login/login_recipient.h"
#include "server/protocols/mta/backend_probe.h"
#include "server/protocols/mta/maps.h"
#include "server/protocols/mta/mta_service.h"
#include "server/accounts/recipient/doubt.h"
#include "server/accounts/recipient/recipient.h"
#include "server/accounts/recipient/restore_guard.h"
#include "server/core/settings/majority.h"
#include "server/mail/dkim/dkim_update.h"

#define WHY_UNREADABLE "the directory cannot be read on this node"

struct socketmap_link {
	struct mta_link mta;
	struct backend_probe probe;

	/* the lookup under way */
	struct socketmap_request *request;
	struct flow *flow;
	const struct settings *asked_with;
	struct slice users; /* borrowed during TAKE_USERS */
	enum bounce bounce; /* the answer, unless a step fails */
	bool probing;
	struct dkim_update dkim;
};

enum {
	REFRESH,
	READ_MAP,
	FIND_USERS,
	TAKE_USERS,
	TAKE_PROBE,
	TAKE_DKIM
};

static void explain(struct socketmap_link *link, enum err err, const char *why)
{
	if (!err)
		return;
	buf_clear(&link->request->value);
	buf_add_str(&link->request->value, why);
}

static struct flow_next end(struct flow *flow, enum err err, const char *why)
{
	explain(flow->owner, err, why);
	return flow_end(flow, err);
}

/* A proxy in front of the socket would have other clients than its mode lets
 * in. */
static bool is_on_unix_socket(const struct client *client)
{
	return client->addr.kind == IO_ADDR_UNIX &&
	       client->proxied.via.kind == IO_ADDR_NONE;
}

/* FIND_USERS has a read index of its own. */
static struct flow_next refresh(struct flow *flow)
{
	struct socketmap_link *link = flow->owner;

	if (link->request->map == SOCKETMAP_DKIM &&
	    !is_on_unix_socket(&link->mta.dialog.head.client)) {
		link->request->is_denied = true;
		return end(flow, ERR_DENIED,
			   "the map dkim has private keys, and is answered "
			   "only on a Unix socket");
	}
	if (link->request->map == SOCKETMAP_RECIPIENTS &&
	    maps_is_address(link->request->key))
		return flow_go(flow, FIND_USERS);
	return flow_read_index(flow, 0, READ_MAP);
}

static enum err add_dkim(struct flow *flow, struct store_txn *txn)
{
	struct socketmap_link *link = flow->owner;
	struct dkim_keys keys;

	(void)dkim_find(txn, buf_slice(&link->dkim.domain), &keys);
	if (dkim_needs_update(flow->node, txn, keys, DKIM_PUBLISH))
		return ERR_STALE;
	return dkim_add_signer(flow->node, txn, &keys, &link->request->value);
}

static enum err find_key(struct flow *flow, struct store_txn *txn)
{
	struct socketmap_link *link = flow->owner;
	struct socketmap_request *request = link->request;
	const struct settings *settings = flow->node->settings;
	struct slice key = request->key;
	struct slice local;
	struct slice domain;
	bool found = false;

	switch (request->map) {
	case SOCKETMAP_RECIPIENTS: /* the key is no address */
		break;
	case SOCKETMAP_SENDERS:
		found = maps_is_own_address(settings, txn, key);
		break;
	case SOCKETMAP_ALIASES:
		found = maps_find_alias(settings, txn, key, &request->value);
		if (found && restore_guard_awaits_members(txn))
			return ERR_INUSE;
		break;
	case SOCKETMAP_DOMAINS:
		found = recipient_domain_exists(settings, txn, key);
		buf_add_slice(&request->value, key);
		break;
	case SOCKETMAP_OWN: /* also in quotes, which Postfix tries first */
		names_split_user(key, &local, &domain);
		found = local.len > 0 &&
			recipient_domain_exists(settings, txn, domain);
		buf_add_slice(&request->value, key);
		break;
	case SOCKETMAP_FOLDERS:
		found = maps_reaches_folder(settings, txn, key);
		buf_add_slice(&request->value, key);
		break;
	case SOCKETMAP_DKIM:
		dkim_add_domain(key, &link->dkim.domain);
		found = dkim_is_hosted(flow->node, txn,
				       buf_slice(&link->dkim.domain));
		break;
	}
	link->bounce = found ? BOUNCE_NONE : BOUNCE_UNKNOWN_USER;
	return ERR_NONE;
}

static struct flow_next read_map(struct flow *flow)
{
	struct socketmap_link *link = flow->owner;
	enum err err;

	if (flow->err)
		return end(flow, flow->err, "the node reaches no majority");
	if (link->request->map == SOCKETMAP_FOLDERS) /* a list may be long */
		return flow_read_on_pool(flow, 0, find_key, FLOW_DONE);
	err = flow_read(flow, 0, find_key);
	if (!err && !link->bounce && link->request->map == SOCKETMAP_SENDERS)
		return flow_go(flow, FIND_USERS);
	if (!err && !link->bounce && link->request->map == SOCKETMAP_DKIM)
		return flow_go(flow, TAKE_DKIM);
	return end(flow, err,
		   err == ERR_INUSE ? RESTORE_GUARD_WHY : WHY_UNREADABLE);
}

static void users_found(void *owner, enum err err, enum bounce bounce,
			struct slice users)
{
	struct socketmap_link *link = owner;

	link->bounce = bounce;
	link->users = users;
	flow_resume(link->flow, err);
}

static struct flow_next find_users(struct flow *flow)
{
	struct socketmap_link *link = flow->owner;

	login_recipient_ask(link->mta.dialog.head.loop,
			    link->request->map == SOCKETMAP_RECIPIENTS
				    ? RECIPIENT_EXISTS
				    : RECIPIENT_SENDERS,
			    link->request->key, users_found, link);
	return flow_wait(TAKE_USERS);
}

/* A user without a mailbox may send, but LMTP would refuse mail for it. */
static enum err add_users(struct flow *flow, struct store_txn *txn)
{
	struct socketmap_link *link = flow->owner;

	maps_add_users(link->users, &link->request->value);
	if (link->request->map != SOCKETMAP_SENDERS &&
	    !maps_any_takes_mail(txn, link->users))
		link->bounce = BOUNCE_UNKNOWN_USER;
	return ERR_NONE;
}

static void probed(struct backend_probe *probe, enum err err,
		   enum bounce bounce, const char *why)
{
	struct socketmap_link *link =
		container_of(probe, struct socketmap_link, probe);

	link->probing = false;
	link->bounce = bounce;
	explain(link, err, why);
	flow_resume(link->flow, err);
}

/* Only the default backend knows its users. */
static enum err add_route(struct flow *flow, struct store_txn *txn)
{
	struct socketmap_link *link = flow->owner;
	struct socketmap_request *request = link->request;
	const struct settings *settings = flow->node->settings;
	struct arena arena = { 0 };
	struct slice address =
		recipient_rewrite(settings, txn, request->key, &arena);
	struct forward_route route;

	forward_route_find(settings, txn, address, &arena, &route);
	maps_add_route(settings, txn, &route, address, &request->value);
	link->probing =
		route.home == DIRECTORY_HOME_DEFAULT && !store_txn_error(txn);
	if (link->probing)
		backend_probe_start(&link->probe, link->mta.dialog.head.loop,
				    &route.backend, address, probed);
	arena_fini(&arena);
	return ERR_NONE;
}

static struct flow_next take_users(struct flow *flow)
{
	struct socketmap_link *link = flow->owner;
	enum err err = flow->err;

	if (err || link->bounce)
		return end(
			flow, err,
			"the node reaches no majority, or no account source");
	err = flow_read(flow, 0, link->users.len > 0 ? add_users : add_route);
	return link->probing ? flow_wait(TAKE_PROBE)
			     : end(flow, err, WHY_UNREADABLE);
}

static struct flow_next take_probe(struct flow *flow)
{
	struct socketmap_link *link = flow->owner;

	if (flow->err || link->bounce != BOUNCE_UNKNOWN_USER)
		return flow_end(flow, flow->err);
	buf_clear(&link->request->value);
	login_recipient_ask(link->mta.dialog.head.loop, RECIPIENT_CATCH_ALL,
			    link->request->key, users_found, link);
	return flow_wait(TAKE_USERS);
}

static struct flow_next take_dkim(struct flow *flow)
{
	struct socketmap_link *link = flow->owner;
	enum err err = flow->err ? flow->err : flow_read(flow, 0, add_dkim);

	if (err != ERR_STALE)
		return end(flow, err, dkim_update_explain(err));
	link->dkim.wish = DKIM_PUBLISH;
	return flow_call_for(flow, &dkim_update_table, &link->dkim, TAKE_DKIM);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh,
		      THEN(READ_MAP, FIND_USERS) },
	[READ_MAP] = { "read the map", read_map, THEN(FIND_USERS, TAKE_DKIM),
		       TAKES_ERRORS },
	[FIND_USERS] = { "find the users", find_users, THEN(TAKE_USERS) },
	[TAKE_USERS] = { "list the users or ask their backend", take_users,
			 THEN(TAKE_PROBE), TAKES_ERRORS },
	[TAKE_PROBE] = { "try the catch-all alias", take_probe,
			 THEN(TAKE_USERS), TAKES_ERRORS },
	[TAKE_DKIM] = { "read or make the DKIM key", take_dkim, THEN(TAKE_DKIM),
			TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a socketmap lookup", steps);

/* The settings by which NOTFOUND bounces mail. For other keys it is normal. */
static unsigned effects_of(const struct socketmap_request *request)
{
	if (request->map == SOCKETMAP_DOMAINS || request->map == SOCKETMAP_DKIM)
		return CONFIG_HOSTS;
	return request->map == SOCKETMAP_RECIPIENTS &&
			       maps_is_address(request->key)
		       ? CONFIG_BOUNCES
		       : 0;
}

static void answer(struct flow *flow)
{
	struct socketmap_link *link = flow->owner;
	unsigned effects = effects_of(link->request);
	const struct doubt *doubt = NULL;

	if (!flow->err && link->bounce && effects != 0)
		doubt = recipient_doubt(flow->node, link->asked_with, effects);
	if (doubt)
		explain(link, ERR_UNAVAILABLE, doubt->why);
	link->request->err = doubt ? ERR_UNAVAILABLE : flow->err;
	link->request->is_absent = link->bounce != BOUNCE_NONE;
	link->flow = NULL;
	mem_free(flow);
	dkim_update_fini(&link->dkim);
	dialog_answer(&link->mta.dialog, link->request);
}

static void ask(void *owner, void *request)
{
	struct socketmap_link *link = owner;
	struct server_loop *loop = link->mta.dialog.head.loop;

	link->request = request;
	link->bounce = BOUNCE_NONE;
	link->probing = false;
	link->asked_with = loop->node->settings;
	link->flow = mem_zalloc(1, sizeof(*link->flow));
	flow_init(link->flow, loop->node, loop->io, link);
	flow_start(link->flow, &table, answer);
}

static struct mta_session *open_session(struct mta_link *link, uint64_t now_ms)
{
	return socketmap_session_new(
		link->dialog.head.loop->node->settings->idle_timeout_ms, ask,
		link, now_ms);
}

static void cancel(struct mta_link *link)
{
	backend_probe_cancel(
		&container_of(link, struct socketmap_link, mta)->probe);
}

static const struct mta_service service = {
	.protocol = "socketmap",
	.size = sizeof(struct socketmap_link),
	.open = open_session,
	.cancel = cancel,
};

void mta_socketmap_accept(struct server_loop *loop,
			  struct io_accepted *accepted, struct io_tls *tls)
{
	mta_service_accept(&service, loop, accepted, tls);
}
