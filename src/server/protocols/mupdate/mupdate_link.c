/*
 * MUPDATE on a connection: the session's functions for the driver, and its
 * port. What the session asks, the client's ops answer (mupdate_client.h).
 */
#include "server/protocols/mupdate/mupdate_link.h"

#include "base/mem.h"
#include "mupdate/session.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/dialog_limits.h"
#include "server/protocols/mupdate/mupdate_client.h"
#include "node/core/node.h"
#include "server/protocols/mupdate/mupdate_service.h"

struct mupdate_link {
	struct dialog dialog;
	struct mupdate_client client;
};

static struct mupdate_link *link_of_client(struct mupdate_client *client)
{
	return container_of(client, struct mupdate_link, client);
}

static struct mupdate_link *link_of_dialog(struct dialog *dialog)
{
	return container_of(dialog, struct mupdate_link, dialog);
}

/* ---- what the ops say ---- */

static void client_answered(struct mupdate_client *client,
			    struct mupdate_ask *ask)
{
	struct dialog *dialog = &link_of_client(client)->dialog;

	if (ask->kind == MUPDATE_ASK_LOGIN && !ask->err &&
	    !container_of(ask, struct mupdate_ask_login, ask)->login->early &&
	    !dialog_limits_login(dialog, 0))
		ask->err = ERR_UNAVAILABLE;
	dialog_answer(dialog, ask);
}

static void client_changed(struct mupdate_client *client)
{
	struct dialog *dialog = &link_of_client(client)->dialog;

	mupdate_session_changed(dialog->session, dialog_now_ms(dialog));
	dialog_settle(dialog);
}

/* ---- the session, for the driver ---- */

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	const struct node *node = dialog->head.loop->node;
	struct io_tls_info info;
	bool offloaded = dialog->head.client.proxied.tls;
	/* Channel binding and EXTERNAL need the client's own TLS. */
	bool tls = !offloaded && io_stream_tls(dialog->head.stream, &info);
	struct mupdate_transport transport = {
		.tls = tls || offloaded,
		.can_starttls = !tls && !offloaded && node->server->mupdate_tls,
		.offers_gssapi = node->settings->kerberos.keytab != NULL,
		.allows_plain = settings_allow_plain(node->settings,
						     &dialog->head.client.addr),
	};

	if (tls)
		transport.external = slice_str(info.client);
	if (tls && info.has_exporter)
		transport.tls_exporter =
			slice_of(info.exporter, sizeof(info.exporter));
	if (tls)
		transport.tls_unique = slice_of(info.unique, info.unique_len);
	if (dialog->session)
		mupdate_session_tls_up(dialog->session, now_ms, &transport);
	else
		dialog->session = mupdate_session_new(
			node->server->mupdate->config,
			&link_of_dialog(dialog)->client.port, &transport,
			now_ms);
}

DIALOG_SESSION(mupdate)

static void core_sent(void *session, uint64_t now_ms)
{
	mupdate_session_sent(session, now_ms);
}

static void core_shutdown(void *session, uint64_t now_ms unused_arg,
			  const char *why)
{
	mupdate_session_shutdown(session, why);
}

static void core_end(void *session, uint64_t now_ms unused_arg, const char *why)
{
	mupdate_session_end(session, why);
}

static void core_ended(struct dialog *dialog)
{
	struct mupdate_link *link = link_of_dialog(dialog);

	mupdate_client_fini(&link->client);
	server_link_leave(&dialog->head);
	mem_free(link);
}

static const struct dialog_core core = {
	.protocol = "mupdate",
	.up = core_up,
	.feed = core_feed,
	.wants_input = core_wants_input,
	.answer = core_answer,
	.sent = core_sent,
	.tick = core_tick,
	.output = core_output,
	.closing = core_closing,
	.busy = core_busy,
	.shutdown = core_shutdown,
	.end = core_end,
	.free = core_free,
	.ended = core_ended,
};

/* ---- the port's part of the connection ---- */

static struct dialog *dialog_of(struct mupdate_port *port)
{
	return &link_of_client(container_of(port, struct mupdate_client, port))
			->dialog;
}

static void port_ask(struct mupdate_port *port, struct mupdate_ask *ask)
{
	if (ask->kind == MUPDATE_ASK_WRITE)
		dialog_expects(dialog_of(port));
	mupdate_client_ask(port, ask);
}

static void port_starttls(struct mupdate_port *port)
{
	struct dialog *dialog = dialog_of(port);

	dialog_starttls(dialog, dialog->head.loop->node->server->mupdate_tls);
}

static void port_compress(struct mupdate_port *port)
{
	dialog_compress(dialog_of(port));
}

void mupdate_link_accept(struct server_loop *loop, struct io_accepted *accepted,
			 struct io_tls *tls)
{
	struct mupdate_link *link = mem_zalloc(1, sizeof(*link));

	dialog_accept(&link->dialog, &core, loop, accepted, tls);
	mupdate_client_init(&link->client, &link->dialog.head, client_answered,
			    client_changed);
	link->client.port.ask = port_ask;
	link->client.port.starttls = port_starttls;
	link->client.port.compress = port_compress;
}
