/*
 * listen.auth: answers the requests of mta/dovecot_auth.h.
 */
#include <unistd.h>

#include "mta/dovecot_auth.h"
#include "node/core/node.h"
#include "server/core/conn/proxies.h"
#include "server/accounts/login/login.h"
#include "server/accounts/login/login_route.h"
#include "server/protocols/mta/mta_service.h"

struct auth_link {
	struct mta_link mta;
	/*
	 * Stands for the MTA's client, whose address the login service
	 * throttles and logs. It is in no list of the loop.
	 */
	struct server_link smtp;
	struct login login;
	struct dovecot_auth_request *request;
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

static void checked(void *owner, enum err err, const struct login_user *user)
{
	struct auth_link *link = owner;

	link->request->err = err;
	if (user)
		link->request->user = user->name;
	dialog_answer(&link->mta.dialog, link->request);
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
