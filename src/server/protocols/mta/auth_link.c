/*
 * listen.auth: answers the requests of mta/dovecot_auth.h.
 */
#include <unistd.h>

#include "cluster/directory/directory_command.h"
#include "mta/dovecot_auth.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "server/core/conn/proxies.h"
#include "server/accounts/login/login.h"
#include "server/accounts/login/login_route.h"
#include "server/protocols/mta/mta_service.h"
#include "server/protocols/mta/smtp_login.h"

struct auth_link {
	struct mta_link mta;
	/*
	 * Stands for the MTA's client, whose address the login service
	 * throttles and logs. It is in no list of the loop.
	 */
	struct server_link smtp;
	struct login login;
	struct dovecot_auth_request *request;
	struct flow flow; /* admits the client of a valid login */
	struct directory_sending admission;
	struct buf user;
};

static void describe_client(struct auth_link *link,
			    const struct dovecot_auth_client *given)
{
	const struct io_addr *mta = &link->mta.dialog.head.client.addr;
	struct io_addr addr = proxies_parse_client(slice_str(given->address));
	struct client *client = &link->smtp.client;

	addr.port = given->port;
	client_init(client, link->smtp.loop, "smtp", &addr);
	client->proxied.via = *mta;
	client->proxied.tls = given->secured;
}

static void keys_found(void *owner, enum err err, const struct auth_keys *keys)
{
	struct auth_link *link = owner;

	link->request->err = err;
	link->request->keys = keys;
	dialog_answer(&link->mta.dialog, link->request);
}

/* ERR_END: the policy service accepts this client as it is. */
static enum err read_fence(struct flow *flow, struct store_txn *txn)
{
	const struct auth_link *link = flow->owner;

	return sending_is_fenced(txn, link->admission.id,
				 link->admission.client,
				 node_time_ms(flow->node) / 1000)
		       ? ERR_NONE
		       : ERR_END;
}

/* If this replica is behind, the client is only told to log in again. */
static struct flow_next admit(struct flow *flow)
{
	const struct auth_link *link = flow->owner;
	enum err err = flow_read(flow, 0, read_fence);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	err = directory_sending_encode(&link->admission, flow_command(flow));
	return flow_propose(flow, 0, DIRECTORY_SENDING, err, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "admit the client", admit, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("an SMTP login", steps);

static void admitted(struct flow *flow)
{
	struct auth_link *link = flow->owner;
	struct buf user = link->user; /* the answer may free the link */

	link->user = (struct buf){ 0 };
	link->request->err = flow->err ? ERR_UNAVAILABLE : ERR_NONE;
	link->request->user = buf_slice(&user);
	dialog_answer(&link->mta.dialog, link->request);
	buf_fini(&user);
}

static void checked(void *owner, enum err err, const struct login_user *user)
{
	struct auth_link *link = owner;

	if (err || !user) {
		link->request->err = err;
		dialog_answer(&link->mta.dialog, link->request);
		return;
	}
	buf_set(&link->user, user->name);
	link->admission = (struct directory_sending){
		.action = SENDING_LOGIN,
		.name = buf_slice(&link->user),
		.id = user->id,
		.key_version = user->by_backend ? 0 : user->key_version,
		.client = smtp_login_client(
			slice_str(link->request->client.address)),
	};
	flow_init(&link->flow, link->smtp.loop->node, link->smtp.loop->io,
		  link);
	flow_start(&link->flow, &table, admitted);
}

static void ask(void *owner, void *arg)
{
	struct dovecot_auth_request *request = arg;
	struct auth_link *link = owner;

	link->request = request;
	describe_client(link, &request->client);
	if (request->login)
		login_check(&link->login, request->login, checked, link);
	else
		login_keys(&link->login, request->name, keys_found, link);
}

static struct mta_session *open_session(struct mta_link *mta, uint64_t now_ms)
{
	struct auth_link *link = container_of(mta, struct auth_link, mta);
	struct server_loop *loop = mta->dialog.head.loop;
	const struct settings *settings = loop->node->settings;
	struct dovecot_auth_config config = {
		.mechanisms = AUTH_PLAIN | AUTH_LOGIN,
		.pid = (uint32_t)getpid(),
		.connection = (uint32_t)loop->accepted * SERVER_LOOPS_MAX +
			      loop->number,
		.delay_ms = settings->login_delay_ms,
		.idle_timeout_ms = settings->idle_timeout_ms,
	};

	if (login_offers_oauth(loop->node))
		config.mechanisms |= AUTH_OAUTHBEARER | AUTH_XOAUTH2;
	if (settings->kerberos.keytab)
		config.mechanisms |= AUTH_GSSAPI;
	if (login_offers_scram(loop->node))
		config.mechanisms |= AUTH_SCRAM_SHA_256;
	config.mechanisms &=
		~settings_disabled_mechanisms(settings, SETTINGS_SASL_AUTH);
	link->smtp.loop = loop;
	atomic_store(&link->smtp.awaited, true);
	login_init(&link->login, &link->smtp, LOGIN_ROLE_SUBMISSION);
	return dovecot_auth_session_new(&config, ask, link, now_ms);
}

static void cancel(struct mta_link *mta)
{
	atomic_store(&container_of(mta, struct auth_link, mta)->smtp.awaited,
		     false);
}

static const struct mta_service service = {
	.protocol = "auth",
	.size = sizeof(struct auth_link),
	.open = open_session,
	.cancel = cancel,
};

void mta_auth_accept(struct server_loop *loop, struct io_accepted *accepted,
		     struct io_tls *tls)
{
	mta_service_accept(&service, loop, accepted, tls);
}
