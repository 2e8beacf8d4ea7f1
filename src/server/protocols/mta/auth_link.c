/*
 * One connection to listen.auth: the driver of mta/dovecot_auth.h.
 */
#include <unistd.h>

#include "base/mem.h"
#include "mta/dovecot_auth.h"
#include "node/core/node.h"
#include "server/core/conn/proxies.h"
#include "server/accounts/login/login.h"
#include "server/accounts/login/login_route.h"
#include "server/protocols/mta/mta_service.h"

struct auth_link {
	struct dialog dialog;
	/*
	 * Stands for the MTA's client, whose address the login service
	 * throttles and logs. It is in no list of the loop.
	 */
	struct server_link smtp;
	struct login login;
	struct dovecot_auth_request *request;
};

/* ---- requests ---- */

static void describe_client(struct auth_link *link,
			    const struct dovecot_auth_client *given)
{
	const struct io_addr *mta = &link->dialog.head.client.addr;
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
	dialog_answer(&link->dialog, link->request);
}

static void checked(void *owner, enum err err, const struct login_user *user)
{
	struct auth_link *link = owner;

	link->request->err = err;
	if (user)
		link->request->user = user->name;
	dialog_answer(&link->dialog, link->request);
}

static void ask(void *owner, struct dovecot_auth_request *request)
{
	struct auth_link *link = owner;

	link->request = request;
	describe_client(link, &request->client);
	if (request->login)
		login_check(&link->login, request->login, checked, link);
	else
		login_keys(&link->login, request->name, keys_found, link);
}

/* ---- the session, for the dialog ---- */

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	struct auth_link *link = container_of(dialog, struct auth_link, dialog);
	const struct server_loop *loop = dialog->head.loop;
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
	dialog->session = dovecot_auth_session_new(&config, ask, link, now_ms);
}

DIALOG_SESSION(dovecot_auth)

static void core_shutdown(void *session, uint64_t now_ms unused_arg,
			  const char *why unused_arg)
{
	struct auth_link *link = dovecot_auth_session_owner(session);

	atomic_store(&link->smtp.awaited, false);
	if (!link->dialog.head.stream)
		mta_log_error(&link->dialog,
			      dovecot_auth_session_error(session));
	dovecot_auth_session_shutdown(session);
}

static void core_ended(struct dialog *dialog)
{
	server_link_leave(&dialog->head);
	mem_free(container_of(dialog, struct auth_link, dialog));
}

static const struct dialog_core core = {
	.protocol = "auth",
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
	struct auth_link *link;

	if (!mta_admit(loop, core.protocol, accepted))
		return;
	link = mem_zalloc(1, sizeof(*link));
	link->smtp.loop = loop;
	atomic_store(&link->smtp.awaited, true);
	login_init(&link->login, &link->smtp, LOGIN_ROLE_SUBMISSION);
	dialog_accept(&link->dialog, &core, loop, accepted, tls);
}

void mta_auth_accept(void *arg, struct io_loop *io,
		     struct io_accepted *accepted)
{
	accept_link(arg, io, accepted, NULL);
}

void mta_auth_accept_tls(void *arg, struct io_loop *io,
			 struct io_accepted *accepted)
{
	accept_link(arg, io, accepted, ((struct server *)arg)->tls);
}
