/*
 * The port of a conversation, and its functions for the dialog (driver.h).
 */
#include "server/protocols/conversation/driver.h"

#include "server/core/conn/dialog_limits.h"
#include "node/core/node.h"
#include "server/core/conn/meters.h"
#include "server/core/conn/trace.h"
#include "server/protocols/conversation/backend_relay.h"
#include "server/accounts/login/login_route.h"

static struct driver *driver_of_port(struct conversation_port *port)
{
	return container_of(port, struct driver, port);
}

static struct driver *driver_of(const void *session)
{
	return driver_of_port(((const struct conversation *)session)->port);
}

/* ---- answers ---- */

static void keys_found(void *owner, enum err err unused_arg,
		       const struct auth_keys *keys)
{
	struct driver *driver = owner;

	driver->keys = keys;
	dialog_answer(driver->dialog, &driver->keys);
}

static void checked(void *owner, enum err err, const struct login_user *user)
{
	struct driver *driver = owner;

	driver->checked = err;
	if (user && driver->login->backend)
		driver->relay =
			backend_relay_new(driver->dialog, driver->login);
	else if (user && driver->logged_in)
		driver->logged_in(driver, user);
	dialog_answer(driver->dialog, &driver->checked);
}

void driver_answer(struct driver *driver)
{
	/* A POP3 login grows through a chain of requests, and is never idle. */
	dialog_limits_memory(driver->dialog);
	dialog_answer(driver->dialog, NULL);
}

/* `what` is the driver's field that has the answer, or NULL. */
void driver_answered(void *session, uint64_t now_ms, void *what)
{
	struct driver *driver = driver_of(session);

	if (what == &driver->keys)
		conversation_keys_found(session, now_ms, driver->keys);
	else if (what == &driver->checked)
		conversation_checked(session, now_ms, driver->checked,
				     driver->relay != NULL);
	else
		conversation_answer(session, now_ms);
}

/* ---- the port ---- */

static void port_find_keys(struct conversation_port *port, struct slice user)
{
	struct driver *driver = driver_of_port(port);

	login_keys(driver->login, user, keys_found, driver);
}

static void port_check(struct conversation_port *port,
		       const struct auth_login *credentials)
{
	struct driver *driver = driver_of_port(port);

	login_check(driver->login, credentials, checked, driver);
}

static void port_relay(struct conversation_port *port, struct slice command,
		       bool writes)
{
	backend_relay_send(driver_of_port(port)->relay, command, writes);
}

static void port_starttls(struct conversation_port *port)
{
	struct dialog *dialog = driver_of_port(port)->dialog;

	dialog_starttls(dialog, dialog->head.loop->node->server->tls);
}

/* A refusal follows as an event of its own. */
static void trace_command(const struct server_link *link,
			  const struct command_report *report)
{
	struct buf line = { 0 };

	buf_printf(&line, "%s ", report->name);
	buf_add_slice(&line, report->object);
	trace_line(link, "command", slice_trim(buf_slice(&line)));
	if (report->refusal.len == 0)
		trace_line(link, "reply", SLICE_LIT("OK"));
	buf_fini(&line);
}

static void port_finished(struct conversation_port *port,
			  const struct command_report *report)
{
	struct driver *driver = driver_of_port(port);
	struct server_link *link = &driver->dialog->head;
	enum meters_protocol protocol =
		meters_protocol_of(link->client.protocol);

	meter_add(
		&link->loop->meters->replies[protocol][report->refusal.len > 0],
		1);
	if (driver->relay)
		backend_relay_finished(driver->relay);
	if (trace_is_on(link))
		trace_command(link, report);
	client_command_ended(link, report);
}

static void port_bye(struct conversation_port *port, const char *why)
{
	struct server_link *link = &driver_of_port(port)->dialog->head;

	if (link->stream)
		client_set_bye(&link->client, why);
}

void driver_init(struct driver *driver, struct dialog *dialog,
		 struct login *login)
{
	driver->dialog = dialog;
	driver->login = login;
	driver->port = (struct conversation_port){
		.find_keys = port_find_keys,
		.check = port_check,
		.relay = port_relay,
		.starttls = port_starttls,
		.finished = port_finished,
		.bye = port_bye,
	};
}

/* ---- the dialog ---- */

bool driver_up(struct driver *driver, enum settings_sasl protocol,
	       uint64_t now_ms, struct driver_start *start_r)
{
	const struct server_link *link = &driver->dialog->head;
	const struct node *node = link->loop->node;
	const struct settings *settings = node->settings;
	struct conversation_transport *transport = &start_r->transport;
	struct io_tls_info *info = &start_r->tls;
	bool offloaded = link->client.proxied.tls;
	/* Channel binding needs the client's own TLS. */
	bool tls = !offloaded && io_stream_tls(link->stream, info);

	start_r->config = (struct conversation_config){
		.software = SERVER_SOFTWARE,
		.login_timeout_ms = (uint32_t)settings->login_timeout_ms,
		.idle_timeout_ms = (uint32_t)settings->idle_timeout_ms,
		.login_delay_ms = (uint32_t)settings->login_delay_ms,
		.login_failures = settings->login_failures_per_connection,
		.plain_without_tls =
			settings_allow_plain(settings, &link->client.addr),
	};
	*transport = (struct conversation_transport){
		.tls = tls || offloaded,
		.local = link->client.addr.kind == IO_ADDR_UNIX,
		.can_starttls = !tls && !offloaded && node->server->tls,
		.offers_scram = login_offers_scram(node),
		.offers_oauth = login_offers_oauth(node),
		.offers_gssapi = settings->kerberos.keytab != NULL,
		.disabled_mechanisms =
			settings_disabled_mechanisms(settings, protocol),
	};
	if (tls)
		transport->unique = slice_of(info->unique, info->unique_len);
	if (tls && info->has_exporter)
		transport->exporter =
			slice_of(info->exporter, sizeof(info->exporter));
	if (driver->dialog->session)
		conversation_tls_up(driver->dialog->session, now_ms, transport);
	return !driver->dialog->session;
}

size_t driver_feed(void *session, uint64_t now_ms, struct slice in)
{
	return conversation_feed(session, now_ms, in);
}

bool driver_wants_input(const void *session)
{
	return conversation_wants_input(session);
}

void driver_sent(void *session, uint64_t now_ms)
{
	if (driver_of(session)->relay)
		backend_relay_resume(driver_of(session)->relay);
	conversation_sent(session, now_ms);
}

uint64_t driver_tick(void *session, uint64_t now_ms)
{
	return conversation_tick(session, now_ms);
}

struct buf *driver_output(void *session)
{
	return &((struct conversation *)session)->out;
}

bool driver_closing(const void *session)
{
	return ((const struct conversation *)session)->closing;
}

bool driver_busy(const void *session)
{
	return conversation_busy(session);
}

void driver_shutdown(void *session, uint64_t now_ms unused_arg, const char *why)
{
	if (driver_of(session)->dialog->head.stream)
		conversation_shutdown(session, why);
	else
		conversation_end(session, why);
}

void driver_end(void *session, uint64_t now_ms unused_arg, const char *why)
{
	conversation_end(session, why);
}

size_t driver_memory(const void *session)
{
	const struct conversation *talk = session;

	return talk->protocol->memory(talk);
}

/* The local mail of a user who was assigned to a backend is hidden. */
void driver_review(struct dialog *dialog)
{
	struct driver *driver = driver_of(dialog->session);
	const struct server_link *link = &dialog->head;
	const char *why = NULL;

	if (driver->relay)
		why = backend_relay_fault(driver->relay);
	else if (!driver->login->backend &&
		 login_is_relayed(link->loop->node,
				  buf_slice(&link->client.user)))
		why = BACKEND_RELAY_MOVED;
	if (why)
		dialog_end(dialog, why);
}

struct slice driver_backend(const void *session)
{
	const struct backend_relay *relay = driver_of(session)->relay;

	return relay ? backend_relay_name(relay) : SLICE_NONE;
}

void driver_free(void *session)
{
	struct conversation *talk = session;

	backend_relay_free(&driver_of(session)->relay);
	conversation_free(&talk);
}
