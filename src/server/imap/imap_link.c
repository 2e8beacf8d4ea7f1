/*
 * IMAP on a connection: the session's functions for the driver, its port, and
 * what else the session is told.
 */
#include "server/imap/imap_link.h"

#include "base/mem.h"
#include "base/panic.h"
#include "io/clock.h"
#include "node/core/cluster_clock.h"
#include "server/conn/capacity.h"
#include "server/conn/meters.h"
#include "server/imap/channel_near.h"
#include "server/imap/foreign_pass.h"
#include "server/imap/imap_cancel.h"
#include "server/conn/dialog_limits.h"
#include "server/imap/imap_id.h"
#include "server/imap/imap_op.h"
#include "node/core/node.h"
#include "server/imap/imap_relay.h"
#include "server/imap/imap_service.h"
#include "server/imap/notify/watch.h"
#include "server/imap/op_append.h"
#include "server/imap/op_list.h"
#include "node/core/user_names.h"
#include "server/login/login_route.h"
#include "server/imap/imap_reroute.h"

static void link_end(struct imap_link *link)
{
	server_link_leave(&link->dialog.head);
	mem_free(link);
}

void imap_link_channels_ended(struct imap_link *link)
{
	if (link->ending && list_empty(&link->channels) && !link->foreign &&
	    link->watches == 0)
		link_end(link);
}

void imap_link_expects(struct imap_link *link)
{
	if (!link->answered)
		dialog_expects(&link->dialog);
}

static void paced_run(struct pacer_step *step)
{
	struct imap_link *link = container_of(step, struct imap_link, paced);

	dialog_answer(&link->dialog, link->paced_ask);
}

/* A session is not freed before its answer, however long that waits. */
void imap_link_answer(struct imap_link *link, struct imap_ask *ask)
{
	if (link->answered) {
		link->answered(link, ask);
	} else if (link->guest) {
		link->guest(link, ask);
	} else if (imap_session_only_reads(link->dialog.session)) {
		link->paced.run = paced_run;
		link->paced_ask = ask;
		pacer_run(&link->loop->pacer, &link->paced, link->user.id);
	} else {
		dialog_answer(&link->dialog, ask);
	}
}

void imap_link_changed(struct imap_link *link)
{
	imap_link_is_behind(link);
	dialog_settle(&link->dialog);
}

void imap_link_is_behind(struct imap_link *link)
{
	if (link->guest)
		return;
	imap_session_changed(link->dialog.session,
			     dialog_now_ms(&link->dialog));
}

/* A copy that the session does not read is none of its business. */
static void mailbox_changed(struct watcher *watcher)
{
	struct imap_link *link =
		container_of(watcher, struct imap_link, watcher);

	if (!link->far)
		imap_link_changed(link);
}

bool imap_link_is_deserted(const struct imap_link *link)
{
	return link->answered ? link->deserted : !link->dialog.head.stream;
}

void imap_link_saw(struct imap_link *link, uint32_t group, uint64_t index)
{
	if (link->far && group == link->mailbox_group &&
	    (index > link->floor || link->floor == IMAP_LINK_NEWEST))
		link->floor = index;
}

void imap_link_unwatch(struct imap_link *link)
{
	channels_leave(link);
	server_loop_unwatch(link->loop, &link->watcher);
	link->mailbox_gone = false;
	link->moved = false;
}

bool imap_link_rights(struct imap_link *link, uint32_t *rights_r)
{
	struct store_env *env = replica_env(node_directory(link->loop->node));
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;
	bool ok;

	if (!env || store_read_begin(env, &txn))
		return false;
	*rights_r = 0;
	found = directory_mailbox_find_id(txn, link->watcher.mailbox->id,
					  &mailbox) &&
		directory_is_served(&mailbox);
	if (found)
		*rights_r = imap_rights_of(
			user_names_rights(link->loop->node->settings, txn,
					  &mailbox, &link->user.identity));
	if (found)
		imap_link_saw_mailbox(link, &mailbox);
	ok = store_txn_error(txn) == ERR_NONE;
	store_end(&txn);
	link->mailbox_gone = ok && !found;
	return ok;
}

static void rights_changed(struct watcher *watcher)
{
	struct imap_link *link =
		container_of(watcher, struct imap_link, watcher);
	uint32_t rights;

	if (!imap_link_rights(link, &rights) || link->guest)
		return;
	if (link->mailbox_gone || link->moved)
		imap_link_is_behind(link);
	if (!link->mailbox_gone)
		imap_session_rights(link->dialog.session,
				    dialog_now_ms(&link->dialog), rights);
	dialog_settle(&link->dialog);
}

/* ---- the session, for the driver ---- */

static struct imap_link *link_of_dialog(struct dialog *dialog)
{
	return container_of(dialog, struct imap_link, dialog);
}

static void fill_transport(const struct imap_link *link,
			   struct io_tls_info *info,
			   struct imap_transport *transport_r,
			   char peer[IO_ADDR_TEXT_MAX])
{
	const struct settings *settings = link->loop->node->settings;
	const struct io_stream *stream = link->dialog.head.stream;
	const struct io_addr *addr = &link->dialog.head.client.addr;
	bool offloaded = link->dialog.head.client.proxied.tls;
	/* Channel binding needs the client's own TLS. */
	bool tls = !offloaded && io_stream_tls(stream, info);

	io_addr_text(addr, peer);
	*transport_r = (struct imap_transport){
		.tls = tls || offloaded,
		.local = addr->kind == IO_ADDR_UNIX ||
			 settings_allow_plain(settings, addr),
		.can_starttls =
			!tls && !offloaded && link->loop->node->server->tls,
		.hides_scram = !login_offers_scram(link->loop->node),
		.offers_oauth = login_offers_oauth(link->loop->node),
		.disabled_mechanisms = settings_disabled_mechanisms(
			settings, SETTINGS_SASL_IMAP),
		.peer = peer,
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
	char peer[IO_ADDR_TEXT_MAX];

	fill_transport(link, &info, &transport, peer);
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
		link_of_dialog(dialog)->watcher.mailbox;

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

	server_loop_unwatch(link->loop, &link->watcher);
	imap_cancel_fini(link);
	notify_port_stop(&link->port); /* one that the session never got */
	/* The session has given its uploads back, which are the append's. */
	if (link->append)
		append_abandon(&link->append);
	if (link->list)
		list_names_free(&link->list);
	foreign_pass_end(link);
	login_fini(&link->login);
	buf_fini(&link->user.name);
	link->ending = true;
	channels_close(link);
	imap_link_channels_ended(link);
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

	imap_link_set_user(link, user);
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
	dialog_limits_memory(&link_of(port)->dialog);
	imap_cancel_watch(link_of(port));
	imap_op_start(link_of(port), ask);
}

static void port_close(struct imap_port *port, uint64_t mailbox_id unused_arg)
{
	imap_link_unwatch(link_of(port));
}

static bool port_structure_enter(struct imap_port *port)
{
	struct imap_link *link = link_of(port);

	return memory_shares_take_structure(link->loop->capacity->memory,
					    &link->structure, link->user.id);
}

static void port_structure_leave(struct imap_port *port)
{
	struct imap_link *link = link_of(port);

	memory_shares_drop_structure(link->loop->capacity->memory,
				     &link->structure);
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
	if (link->list)
		list_names_free(&link->list);
	foreign_pass_forget(link);
	channels_close(link);
	login_leave(&link->login);
	buf_fini(&link->user.name);
	link->user = (struct imap_user){ 0 };
	dialog_limits_logout(&link->dialog);
}

static int64_t port_now_s(struct imap_port *port)
{
	const struct imap_link *link = link_of(port);

	return (int64_t)(node_time_ms(link->loop->node) / 1000);
}

static void port_finished(struct imap_port *port, const char *command,
			  struct slice refusal)
{
	struct server_link *conn = &link_of(port)->dialog.head;
	struct log_event event;

	conn->client.commands++;
	if (refusal.len == 0)
		return;
	client_event(&conn->client, "refused", &event);
	log_event_str(&event, "command", command);
	log_event_text(&event, "reason", refusal);
	if (conn->client.user_id)
		log_event_text(&event, "user", buf_slice(&conn->client.user));
	client_log_refusal(conn->loop, &event);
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
	link->outage.directory = false;
	link->outage.group = 0;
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
	.close = port_close,
	.upload_begin = append_upload_begin,
	.upload_add = append_upload_add,
	.upload_abort = append_upload_abort,
	.structure_enter = port_structure_enter,
	.structure_leave = port_structure_leave,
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
	.began = port_began,
	.responded = port_responded,
	.bye = port_bye,
	.id = port_id,
};

void imap_link_init(struct imap_link *link, struct server_loop *loop)
{
	link->port = port_table;
	link->loop = loop;
	login_init(&link->login, &link->dialog.head, LOGIN_ROLE_USER);
	link->watcher.changed = mailbox_changed;
	link->watcher.rights = rights_changed;
	list_init(&link->watcher.link);
	list_init(&link->channels);
	imap_cancel_init(link);
}

void imap_link_accept(struct server_loop *loop, struct io_accepted *accepted,
		      bool implicit_tls)
{
	struct imap_link *link;

	if (loop->stop) {
		io_accepted_drop(accepted);
		return;
	}
	link = mem_zalloc(1, sizeof(*link));
	imap_link_init(link, loop);
	dialog_accept(&link->dialog, &core, loop, accepted,
		      implicit_tls ? loop->node->server->tls : NULL);
}
