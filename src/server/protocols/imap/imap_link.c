/*
 * IMAP on a connection: the session's functions for the driver, its port, and
 * what else the session is told.
 */
#include "server/protocols/imap/imap_link.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/clock.h"
#include "node/core/cluster_clock.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/meters.h"
#include "server/core/conn/trace.h"
#include "server/protocols/imap/foreign_pass.h"
#include "server/protocols/imap/imap_cancel.h"
#include "server/core/conn/dialog_limits.h"
#include "server/protocols/imap/imap_id.h"
#include "node/core/node.h"
#include "server/protocols/imap/imap_relay.h"
#include "server/protocols/imap/op_excerpts.h"
#include "server/protocols/imap/op_thread_ids.h"
#include "server/protocols/imap/imap_service.h"
#include "server/protocols/imap/notify/watch.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/ops/op_append.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/recent_marks.h"
#include "server/accounts/login/login_route.h"

void imap_link_check_end(struct imap_link *link)
{
	if (!link->ending || link->foreign || link->watches > 0)
		return;
	mail_access_logout(&link->access);
	server_link_leave(&link->dialog.head);
	mem_free(link);
}

/* ---- the hooks of the mailbox layer ---- */

static void paced_run(struct pacer_step *step)
{
	struct imap_link *link = container_of(step, struct imap_link, paced);

	dialog_answer(&link->dialog, link->paced_ask);
}

/* A session is not freed before its answer, however long that waits. */
static void on_answered(struct mail_handle *handle, struct imap_ask *ask)
{
	struct imap_link *link = imap_link_of(handle->access);

	/* One change can wake all of a user's sessions. */
	if (ask->kind == IMAP_ASK_SYNC ||
	    imap_session_only_reads(link->dialog.session)) {
		link->paced.run = paced_run;
		link->paced_ask = ask;
		pacer_run(&link->loop->pacer, &link->paced,
			  link->access.user.id);
	} else {
		dialog_answer(&link->dialog, ask);
	}
}

static void on_behind(struct mail_handle *handle)
{
	struct dialog *dialog = &imap_link_of(handle->access)->dialog;

	imap_session_changed(dialog->session, dialog_now_ms(dialog));
}

static void on_changed(struct mail_handle *handle)
{
	on_behind(handle);
	dialog_settle(&imap_link_of(handle->access)->dialog);
}

static void on_rights(struct mail_handle *handle, uint32_t rights)
{
	struct dialog *dialog = &imap_link_of(handle->access)->dialog;

	if (!handle->gone)
		imap_session_rights(dialog->session, dialog_now_ms(dialog),
				    rights);
	dialog_settle(dialog);
}

static void on_closed(struct mail_handle *handle)
{
	struct imap_link *link = imap_link_of(handle->access);

	link->ending = true;
	imap_link_check_end(link);
}

static bool is_deserted(struct mail_access *access)
{
	return !imap_link_of(access)->dialog.head.stream;
}

static void on_expects(struct mail_access *access, bool anew)
{
	struct dialog *dialog = &imap_link_of(access)->dialog;

	if (anew || !timer_is_set(&dialog->patience))
		dialog_expects(dialog);
}

static bool on_upload_begin(struct mail_access *access)
{
	return dialog_limits_upload_begin(&imap_link_of(access)->dialog,
					  access->user.id);
}

static void on_upload_end(struct mail_access *access)
{
	dialog_limits_upload_end(&imap_link_of(access)->dialog);
}

static void log_begin(struct mail_access *access, const char *name,
		      struct log_event *event)
{
	client_event(&imap_link_of(access)->dialog.head.client, name, event);
}

static const struct mail_hooks hooks = {
	.answered = on_answered,
	.changed = on_changed,
	.behind = on_behind,
	.rights = on_rights,
	.closed = on_closed,
	.is_deserted = is_deserted,
	.expects = on_expects,
	.upload_begin = on_upload_begin,
	.upload_end = on_upload_end,
	.log_begin = log_begin,
	.foreign_marks = foreign_marks,
};

/* ---- the session, for the driver ---- */

static struct imap_link *link_of_dialog(struct dialog *dialog)
{
	return container_of(dialog, struct imap_link, dialog);
}

static void fill_transport(const struct imap_link *link,
			   struct io_tls_info *info,
			   struct imap_transport *transport_r)
{
	const struct settings *settings = link->loop->node->settings;
	const struct io_stream *stream = link->dialog.head.stream;
	const struct io_addr *addr = &link->dialog.head.client.addr;
	bool offloaded = link->dialog.head.client.proxied.tls;
	/* Channel binding needs the client's own TLS. */
	bool tls = !offloaded && io_stream_tls(stream, info);

	*transport_r = (struct imap_transport){
		.tls = tls || offloaded,
		.local = addr->kind == IO_ADDR_UNIX ||
			 settings_allow_plain(settings, addr),
		.can_starttls =
			!tls && !offloaded && link->loop->node->server->tls,
		.hides_scram = !login_offers_scram(link->loop->node),
		.offers_oauth = login_offers_oauth(link->loop->node),
		.offers_gssapi =
			link->loop->node->settings->kerberos.keytab != NULL,
		.disabled_mechanisms = settings_disabled_mechanisms(
			settings, SETTINGS_SASL_IMAP),
	};
	if (tls)
		transport_r->tls_unique =
			slice_of(info->unique, info->unique_len);
	if (tls && info->has_exporter)
		transport_r->tls_exporter =
			slice_of(info->exporter, sizeof(info->exporter));
}

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	struct imap_link *link = link_of_dialog(dialog);
	struct imap_transport transport;
	struct io_tls_info info;

	fill_transport(link, &info, &transport);
	if (dialog->session)
		imap_session_tls_up(dialog->session, now_ms, &transport);
	else
		dialog->session = imap_session_new(
			link->loop->node->server->imap->config, &link->port,
			link->loop->node->random, &transport, now_ms);
}

DIALOG_SESSION(imap)

static void answer_or_relay(void *session, uint64_t now_ms, void *ask)
{
	struct imap_link *link = container_of(imap_session_port(session),
					      struct imap_link, port);

	core_answer(session, now_ms, ask);
	if (imap_session_relayed_tag(session).len > 0)
		imap_relay_start(link, now_ms);
}

/* The local mailboxes of a user who was assigned to a backend are hidden. */
static void core_review(struct dialog *dialog)
{
	const struct server_link *link = &dialog->head;
	const struct watched_mailbox *selected =
		link_of_dialog(dialog)->handle.watcher.mailbox;

	/* The user may have joined a group that is denied rights. */
	if (selected)
		server_loop_publish_rights(link->loop, &selected->id, 1);
	if (!link_of_dialog(dialog)->login.backend &&
	    login_is_relayed(link->loop->node, buf_slice(&link->client.user)))
		dialog_end(dialog, "the mailbox has moved, connect again");
}

static void core_sent(void *session, uint64_t now_ms)
{
	imap_session_sent(session, now_ms);
}

static bool core_is_in_response(const void *session)
{
	return imap_session_is_in_response(session);
}

static void core_shutdown(void *session, uint64_t now_ms, const char *why)
{
	imap_session_shutdown(session, now_ms, why);
}

static void core_end(void *session, uint64_t now_ms, const char *why)
{
	imap_session_end(session, now_ms, why);
}

static size_t core_memory(const void *session)
{
	const struct imap_link *link = container_of(imap_session_port(session),
						    struct imap_link, port);

	return imap_session_memory(session) + notify_watch_memory(link);
}

/* Channels are told to end, and do so later. */
void imap_link_ended(struct dialog *dialog)
{
	struct imap_link *link = link_of_dialog(dialog);

	imap_cancel_fini(link);
	notify_port_stop(&link->port); /* one that the session never got */
	foreign_pass_end(link);
	login_fini(&link->login);
	mail_handle_close(&link->handle);
}

static const struct dialog_core core = {
	.protocol = "imap",
	.up = core_up,
	.feed = core_feed,
	.wants_input = core_wants_input,
	.answer = answer_or_relay,
	.sent = core_sent,
	.tick = core_tick,
	.output = core_output,
	.is_in_response = core_is_in_response,
	.closing = core_closing,
	.busy = core_busy,
	.shutdown = core_shutdown,
	.end = core_end,
	.memory = core_memory,
	.review = core_review,
	.free = core_free,
	.ended = imap_link_ended,
};

void imap_link_resume(struct imap_link *link, const struct login_user *user,
		      const struct imap_resume *resume)
{
	struct dialog *dialog = &link->dialog;

	mail_access_set_user(&link->access, user);
	dialog->core = &core;
	dialog->session = NULL;
	core_up(dialog, dialog_now_ms(dialog));
	imap_session_resume(dialog->session, user->name, resume);
}

/* ---- the port ---- */

static struct imap_link *link_of(struct imap_port *port)
{
	return container_of(port, struct imap_link, port);
}

static void port_ask(struct imap_port *port, struct imap_ask *ask)
{
	static const struct imap_op_type *const own[] = {
		[IMAP_ASK_USER_KEYS] = &op_user_keys,
		[IMAP_ASK_PASSWORD] = &op_password,
		[IMAP_ASK_BACKEND] = &op_backend,
		[IMAP_ASK_NOTIFY] = &op_notify,
		[IMAP_ASK_EXCERPTS] = &op_excerpts,
		[IMAP_ASK_THREAD_IDS] = &op_thread_ids,
	};
	struct imap_link *link = link_of(port);

	dialog_limits_memory(&link->dialog);
	imap_cancel_watch(link);
	imap_op_start_with(&link->handle, ask,
			   ask->kind < ARRAY_LEN(own) ? own[ask->kind] : NULL);
}

static enum err port_upload_begin(struct imap_port *port, struct slice name,
				  uint64_t size, struct imap_upload **upload_r)
{
	return append_upload_begin(&link_of(port)->handle, name, 0, size,
				   upload_r);
}

static bool port_upload_add(struct imap_port *port unused_arg,
			    struct imap_upload *upload, struct slice octets)
{
	return append_upload_add(upload, octets);
}

static void port_upload_abort(struct imap_port *port,
			      struct imap_upload *upload)
{
	append_upload_abort(&link_of(port)->handle, upload);
}

static void port_close(struct imap_port *port, uint64_t mailbox_id unused_arg)
{
	mail_handle_unwatch(&link_of(port)->handle);
}

static uint32_t port_take_recent(struct imap_port *port, uint64_t mailbox_id,
				 uint32_t stored, uint32_t takes_below)
{
	struct imap_link *link = link_of(port);

	if (!TUNED(recent, 1))
		return UINT32_MAX;
	return recent_marks_take(link->loop->node->server->mail->recent,
				 link->handle.group, mailbox_id, stored,
				 takes_below);
}

static bool port_structure_enter(struct imap_port *port)
{
	struct imap_link *link = link_of(port);

	return memory_shares_take_structure(link->loop->capacity->memory,
					    &link->structure,
					    link->access.user.id);
}

static void port_structure_leave(struct imap_port *port)
{
	struct imap_link *link = link_of(port);

	memory_shares_drop_structure(link->loop->capacity->memory,
				     &link->structure);
}

/* One READ from a cold disk: about as many bodies as can be in flight. */
#define COLD_WINDOW ((size_t)2 << 20)

static size_t port_window(struct imap_port *port)
{
	const struct imap_link *link = link_of(port);

	if (link->handle.is_cold && !link->handle.far)
		return COLD_WINDOW;
	return channels_window(&link->handle);
}

static size_t port_reserve_read(struct imap_port *port, size_t bytes)
{
	struct imap_link *link = link_of(port);

	return memory_shares_reserve(link->loop->capacity->memory,
				     &link->structure, link->access.user.id,
				     bytes);
}

static void port_starttls(struct imap_port *port)
{
	struct imap_link *link = link_of(port);

	dialog_starttls(&link->dialog, link->loop->node->server->tls);
}

static bool port_reserve_compression(struct imap_port *port)
{
	return dialog_limits_compress(&link_of(port)->dialog);
}

static void port_compress(struct imap_port *port)
{
	dialog_compress(&link_of(port)->dialog);
}

/* Channels and connections to backends were opened for the user. */
static void port_unauthenticate(struct imap_port *port)
{
	struct imap_link *link = link_of(port);

	dialog_uncompress(&link->dialog);
	foreign_pass_forget(link);
	mail_handle_reset(&link->handle);
	login_leave(&link->login);
	mail_access_logout(&link->access);
	dialog_limits_logout(&link->dialog);
}

static int64_t port_now_s(struct imap_port *port)
{
	const struct imap_link *link = link_of(port);

	return (int64_t)(node_time_ms(link->loop->node) / 1000);
}

static void port_finished(struct imap_port *port,
			  const struct command_report *report)
{
	client_command_ended(&link_of(port)->dialog.head, report);
}

static bool port_is_traced(struct imap_port *port)
{
	return trace_is_on(&link_of(port)->dialog.head);
}

static void port_trace(struct imap_port *port, struct slice line)
{
	trace_line(&link_of(port)->dialog.head, "command", line);
}

static void port_began(struct imap_port *port)
{
	link_of(port)->began_us = io_clock_us();
}

/* The client ends an IDLE, and a failed login is delayed on purpose. */
static bool is_timed(enum imap_kind kind, enum imap_status_word word)
{
	if (kind == IMAP_LOGIN || kind == IMAP_AUTHENTICATE)
		return word == IMAP_OK;
	return kind != IMAP_IDLE;
}

static void port_responded(struct imap_port *port, enum imap_kind kind,
			   enum imap_status_word word)
{
	struct imap_link *link = link_of(port);
	struct meters *meters = link->loop->meters;
	enum meters_result result = METERS_BAD;

	if (word != IMAP_BAD)
		result = word == IMAP_OK ? METERS_OK : METERS_NO;
	meter_add(&meters->commands[kind][result], 1);
	if (link->began_us && is_timed(kind, word))
		meter_time(&meters->command_time[kind], link->began_us);
	link->began_us = 0;
	link->access.outage.directory = false;
	link->access.outage.group = 0;
	index_reuse_end_command(&link->handle.indexes);
}

static void port_arrived(struct imap_port *port)
{
	index_reuse_forget(&link_of(port)->handle.indexes);
}

/* A session whose connection is gone does not know why. */
static void port_bye(struct imap_port *port, const char *why)
{
	struct server_link *conn = &link_of(port)->dialog.head;

	if (conn->stream)
		client_set_bye(&conn->client, why);
}

static void port_id(struct imap_port *port, const struct imap_id *id)
{
	imap_id_received(link_of(port), id);
}

static const struct imap_port port_table = {
	.ask = port_ask,
	.take_recent = port_take_recent,
	.close = port_close,
	.upload_begin = port_upload_begin,
	.upload_add = port_upload_add,
	.upload_abort = port_upload_abort,
	.structure_enter = port_structure_enter,
	.structure_leave = port_structure_leave,
	.window = port_window,
	.reserve_read = port_reserve_read,
	.now_s = port_now_s,
	.passes = foreign_passes,
	.withholds = foreign_withholds,
	.notify_take = notify_port_take,
	.notify_stop = notify_port_stop,
	.starttls = port_starttls,
	.reserve_compression = port_reserve_compression,
	.compress = port_compress,
	.unauthenticate = port_unauthenticate,
	.finished = port_finished,
	.is_traced = port_is_traced,
	.trace = port_trace,
	.began = port_began,
	.responded = port_responded,
	.arrived = port_arrived,
	.bye = port_bye,
	.id = port_id,
};

void imap_link_accept(struct server_loop *loop, struct io_accepted *accepted,
		      struct io_tls *tls)
{
	struct imap_link *link = mem_zalloc(1, sizeof(*link));

	link->port = port_table;
	link->loop = loop;
	login_init(&link->login, &link->dialog.head, LOGIN_ROLE_USER);
	mail_access_init(&link->access, loop, &hooks);
	link->access.client = &link->dialog.head.client;
	mail_handle_init(&link->handle, &link->access);
	imap_cancel_init(link);
	dialog_accept(&link->dialog, &core, loop, accepted, tls);
}
