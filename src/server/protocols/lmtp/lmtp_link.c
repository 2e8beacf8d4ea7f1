/*
 * LMTP on a connection: the session's functions for the driver, and its port.
 */
#include "server/protocols/lmtp/lmtp_link.h"

#include "base/mem.h"
#include "io/clock.h"
#include "node/core/node.h"
#include "node/core/trust/trust.h"
#include "server/accounts/recipient/doubt.h"
#include "server/core/conn/meters.h"
#include "server/core/conn/server.h"
#include "server/protocols/lmtp/alias_retry.h"
#include "server/protocols/lmtp/forward.h"
#include "server/protocols/lmtp/lmtp_service.h"
#include "server/protocols/lmtp/op_deliver.h"
#include "server/protocols/lmtp/probe.h"
#include "server/core/settings/majority.h"

void lmtp_link_answer(struct lmtp_link *link, struct lmtp_ask *ask)
{
	if (!forward_take_answer(link, ask))
		alias_retry_answer(link, ask);
}

/* ---- the session, for the driver ---- */

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	struct lmtp_link *link = container_of(dialog, struct lmtp_link, dialog);
	const struct io_addr *addr = io_stream_peer(dialog->head.stream);
	char peer[IO_ADDR_TEXT_MAX];

	io_addr_text(addr, peer);
	link->port.private =
		addr->kind == IO_ADDR_UNIX ||
		settings_allow_plain(link->loop->node->settings, addr);
	if (dialog->session)
		lmtp_session_tls_up(dialog->session, now_ms);
	else
		dialog->session = lmtp_session_new(
			link->loop->node->server->lmtp, &link->port,
			dialog->head.client.proxied.tls,
			addr->kind != IO_ADDR_UNIX, peer, now_ms);
}

DIALOG_SESSION(lmtp)

/* Refusals are counted in port_refused. */
static void count_deliveries(const struct lmtp_link *link,
			     const struct lmtp_ask_deliver *ask)
{
	struct meters *meters = link->loop->meters;

	meter_time(&meters->delivery_time, link->began_us);
	for (size_t i = 0; i < ask->count; i++) {
		enum err err =
			ask->ask.err ? ask->ask.err : ask->deliveries[i].err;

		if (err_outcome(err) == OUTCOME_UNKNOWN) {
			meter_add(&meters->deliveries[METERS_UNKNOWN],
				  (int64_t)(ask->count - i));
			return;
		}
		meter_add(&meters->deliveries[METERS_DELIVERED], !err);
	}
}

static void defer(struct lmtp_ask_recipient *recipient, const char *reply)
{
	recipient->ask.err = ERR_UNAVAILABLE;
	recipient->bounce = BOUNCE_NONE;
	recipient->reply = reply;
}

/* A witness's peers would refuse the delivery. */
static void review_recipient(const struct lmtp_link *link,
			     struct lmtp_ask_recipient *recipient)
{
	const struct node *node = link->loop->node;
	const struct doubt *doubt =
		recipient->bounce ? recipient_doubt(node, link->asked_with,
						    CONFIG_BOUNCES)
				  : NULL;

	if (trust_only_votes(node))
		defer(recipient,
		      "451 4.3.2 This node is a witness; use another node");
	else if (doubt)
		defer(recipient, doubt->reply);
}

static void count_and_answer(void *session, uint64_t now_ms, void *arg)
{
	const struct lmtp_link *link = container_of(lmtp_session_port(session),
						    struct lmtp_link, port);
	struct lmtp_ask *ask = arg;

	if (ask->kind == LMTP_ASK_RECIPIENT)
		review_recipient(
			link,
			container_of(ask, struct lmtp_ask_recipient, ask));
	if (ask->kind == LMTP_ASK_DELIVER)
		count_deliveries(
			link, container_of(ask, struct lmtp_ask_deliver, ask));
	core_answer(session, now_ms, ask);
}

static bool core_gathers(const void *session, uint64_t now_ms)
{
	return lmtp_session_gathers(session, now_ms);
}

static void core_shutdown(void *session, uint64_t now_ms,
			  const char *why unused_arg)
{
	lmtp_session_shutdown(session, now_ms);
}

static void core_end(void *session, uint64_t now_ms, const char *why)
{
	lmtp_session_end(session, now_ms, why);
}

static void core_ended(struct dialog *dialog)
{
	struct lmtp_link *link = container_of(dialog, struct lmtp_link, dialog);

	deliver_abandon(link);
	alias_retry_end(link);
	if (dialog->head.client.user_id)
		login_fini(&link->login);
	server_link_leave(&dialog->head);
	mem_free(link);
}

static const struct dialog_core core = {
	.protocol = "lmtp",
	.up = core_up,
	.feed = core_feed,
	.wants_input = core_wants_input,
	.answer = count_and_answer,
	.tick = core_tick,
	.output = core_output,
	.gathers = core_gathers,
	.closing = core_closing,
	.busy = core_busy,
	.shutdown = core_shutdown,
	.end = core_end,
	.free = core_free,
	.ended = core_ended,
};

/* ---- the port ---- */

static void port_ask(struct lmtp_port *port, struct lmtp_ask *ask)
{
	struct lmtp_link *link = container_of(port, struct lmtp_link, port);

	link->asked_with = link->loop->node->settings;
	if (ask->kind == LMTP_ASK_DELIVER) {
		struct lmtp_ask_deliver *deliver =
			container_of(ask, struct lmtp_ask_deliver, ask);

		link->began_us = io_clock_us();
		if (probe_take(link, deliver))
			return;
		alias_retry_skip(link, deliver);
	}
	forward_ask(port, ask);
}

static enum err port_upload_begin(struct lmtp_port *port,
				  struct lmtp_upload **upload_r)
{
	alias_retry_begin(container_of(port, struct lmtp_link, port));
	return forward_upload_begin(port, upload_r);
}

static bool port_upload_add(struct lmtp_port *port, struct lmtp_upload *upload,
			    struct slice bytes, bool trace)
{
	if (!trace)
		alias_retry_feed(container_of(port, struct lmtp_link, port),
				 bytes);
	return forward_upload_add(port, upload, bytes, trace);
}

static void port_starttls(struct lmtp_port *port)
{
	struct dialog *dialog =
		&container_of(port, struct lmtp_link, port)->dialog;

	dialog_starttls(dialog, dialog->head.loop->node->server->tls);
}

static bool port_admits(struct lmtp_port *port)
{
	struct lmtp_link *link = container_of(port, struct lmtp_link, port);

	return lmtp_service_admits(link->loop, &link->dialog.head.client);
}

static void port_refused(struct lmtp_port *port,
			 const struct lmtp_refusal *refusal)
{
	struct lmtp_link *link = container_of(port, struct lmtp_link, port);
	enum meters_delivery result =
		refusal->reply[0] == '4' ? METERS_DEFERRED : METERS_REJECTED;
	struct log_event event;

	meter_add(&link->loop->meters->deliveries[result], 1);
	client_event(&link->dialog.head.client, "refused", &event);
	log_event_str(&event, "command", refusal->command);
	log_event_str(&event, "reason", refusal->reply);
	if (refusal->recipient.len)
		log_event_text(&event, "recipient", refusal->recipient);
	log_event_text(&event, "sender", refusal->sender);
	client_log_refusal(link->loop, &event);
}

static void port_malformed(struct lmtp_port *port, const char *reply)
{
	struct server_link *head =
		&container_of(port, struct lmtp_link, port)->dialog.head;
	struct log_event event;

	client_event(&head->client, "refused", &event);
	log_event_str(&event, "reason", reply);
	log_event_str(&event, "malformed", "yes");
	client_log_own_refusal(head, &event);
}

static void login_done(void *owner, enum err err,
		       const struct login_user *user unused_arg)
{
	struct dialog *dialog = &((struct lmtp_link *)owner)->dialog;

	lmtp_session_logged_in(dialog->session, dialog_now_ms(dialog), err);
	dialog_settle(dialog);
}

static void port_login(struct lmtp_port *port, const struct auth_login *login)
{
	struct lmtp_link *link = container_of(port, struct lmtp_link, port);

	login_check(&link->login, login, login_done, link);
}

static const struct lmtp_port port_table = {
	.ask = port_ask,
	.upload_begin = port_upload_begin,
	.upload_add = port_upload_add,
	.upload_abort = forward_upload_abort,
	.starttls = port_starttls,
	.date = deliver_date,
	.admits = port_admits,
	.refused = port_refused,
	.malformed = port_malformed,
	.login = port_login,
	.reset = forward_reset,
	.interrupt = forward_interrupt,
};

void lmtp_link_accept(struct server_loop *loop, struct io_accepted *accepted,
		      struct io_tls *tls)
{
	struct lmtp_link *link = mem_zalloc(1, sizeof(*link));

	link->port = port_table;
	link->port.connection_id = link->dialog.head.client.id;
	link->loop = loop;
	login_init(&link->login, &link->dialog.head, LOGIN_ROLE_DELIVERY);
	dialog_accept(&link->dialog, &core, loop, accepted, tls);
}
