/*
 * Drives a relay between the client's dialog and the backend's stream.
 *
 * The dialog moves the relay's output to the client and calls `tick` after each
 * event; `tick` does the same for the backend and leaves the gate. Each side is
 * read only while the other side's queue is short.
 *
 * The relay is inside the gate while a command other than IDLE awaits its
 * reply. It checks its route before each command and after each change of the
 * user's record.
 */
#include "server/protocols/imap/imap_relay.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/core/node_read.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/trace.h"
#include "server/accounts/foreign/fence.h"
#include "server/accounts/foreign/gate.h"
#include "server/accounts/foreign/route.h"
#include "server/protocols/imap/imap_cancel.h"
#include "server/protocols/imap/imap_link.h"
#include "server/protocols/imap/imap_service.h"
#include "server/accounts/login/login_backend.h"
#include "server/accounts/login/login_route.h"

struct imap_relay {
	struct imap_link *link;
	struct relay *core;
	struct relay_port port;
	struct login_backend *backend;
	struct gate_pass pass;
	struct fence fence;
	bool behind_gate; /* a command waits until the pass has left */
};

static struct client *client_of(const struct imap_relay *relay)
{
	return &relay->link->dialog.head.client;
}

static bool read_begin(const struct imap_relay *relay, struct store_txn **txn_r)
{
	return node_read_begin(relay->link->loop->node, 0, txn_r);
}

/* ---- the route and the gate ---- */

/*
 * True if the user still lives on this backend; `user` is then the name for the
 * gate. Otherwise the relay moves or stops.
 */
static bool check_route(struct imap_relay *relay, struct store_txn *txn,
			struct buf *user)
{
	struct directory_backend backend;
	enum directory_home home = foreign_route_user(
		relay->link->loop->node->settings, txn,
		buf_slice(&client_of(relay)->user), user, &backend);

	if (store_txn_error(txn))
		return true; /* the gate stays closed */
	if (directory_home_has_backend(home) &&
	    slice_eq_nocase(backend.name, buf_slice(&relay->backend->name)))
		return true;
	if (home == DIRECTORY_HOME_LOCAL)
		relay_move(relay->core);
	else
		relay_shutdown(relay->core,
			       "the mailbox has moved, connect again");
	return false;
}

static bool pass_gate(struct imap_relay *relay, struct store_txn *txn,
		      struct slice user)
{
	if (relay->pass.place == GATE_OUTSIDE)
		return gate_enter(&relay->pass, txn, user);
	relay->behind_gate = !gate_is_open(relay->link->loop, txn, user) ||
			     fence_is_full(&relay->fence);
	return !relay->behind_gate;
}

static bool port_admit(struct relay_port *port)
{
	struct imap_relay *relay = container_of(port, struct imap_relay, port);
	struct buf user = { 0 };
	struct store_txn *txn;
	bool admitted;

	if (!read_begin(relay, &txn)) {
		relay_shutdown(relay->core, "the directory cannot be read");
		return false;
	}
	admitted = check_route(relay, txn, &user) &&
		   pass_gate(relay, txn, buf_slice(&user));
	store_end(&txn);
	buf_fini(&user);
	return admitted;
}

static void gate_woke(struct gate_pass *pass, enum err err)
{
	struct imap_relay *relay = container_of(pass, struct imap_relay, pass);

	relay_unblock(relay->core, err != ERR_NONE);
	dialog_settle(&relay->link->dialog);
}

static enum relay_verdict port_fence(struct relay_port *port,
				     struct slice mailbox, bool writes)
{
	struct imap_relay *relay = container_of(port, struct imap_relay, port);
	enum relay_verdict verdict;
	struct store_txn *txn;

	if (!read_begin(relay, &txn)) {
		relay_shutdown(relay->core, "the directory cannot be read");
		return RELAY_WAIT;
	}
	verdict = fence_judge(&relay->fence, txn,
			      buf_slice(&client_of(relay)->user), mailbox,
			      writes);
	store_end(&txn);
	return verdict;
}

static void fence_woke(struct fence *fence, enum err err)
{
	gate_woke(&container_of(fence, struct imap_relay, fence)->pass, err);
}

static void leave_gate_if_done(struct imap_relay *relay)
{
	if (relay->pass.place != GATE_INSIDE || relay_is_working(relay->core))
		return;
	gate_leave(&relay->pass);
	fence_release(&relay->fence);
	if (relay->behind_gate)
		relay_unblock(relay->core, false);
	relay->behind_gate = false;
}

static void review(struct imap_relay *relay)
{
	struct buf user = { 0 };
	struct store_txn *txn;
	const char *why;

	if (!read_begin(relay, &txn))
		return;
	why = client_login_follow(&relay->link->dialog.head, txn);
	if (why)
		relay_end(relay->core, why);
	else
		(void)check_route(relay, txn, &user);
	store_end(&txn);
	buf_fini(&user);
}

/* ---- the log ---- */

static void port_finished(struct relay_port *port,
			  const struct command_report *report)
{
	struct imap_link *link =
		container_of(port, struct imap_relay, port)->link;

	link->port.finished(&link->port, report);
}

static bool port_is_traced(struct relay_port *port)
{
	return trace_is_on(&container_of(port, struct imap_relay, port)
				    ->link->dialog.head);
}

static void port_trace(struct relay_port *port, struct slice line)
{
	trace_line(
		&container_of(port, struct imap_relay, port)->link->dialog.head,
		"command", line);
}

static void port_bye(struct relay_port *port, const char *why)
{
	struct imap_link *link =
		container_of(port, struct imap_relay, port)->link;

	link->port.bye(&link->port, why);
}

/* ---- compression ---- */

static bool port_reserve_compression(struct relay_port *port)
{
	return dialog_limits_compress(
		&container_of(port, struct imap_relay, port)->link->dialog);
}

static void port_compress(struct relay_port *port)
{
	dialog_compress(
		&container_of(port, struct imap_relay, port)->link->dialog);
}

/* ---- the end ---- */

/* What the backend has not taken belongs to commands without a reply. */
static void core_free(void *session)
{
	struct imap_relay *relay = session;

	gate_leave(&relay->pass);
	fence_fini(&relay->fence);
	relay_free(&relay->core);
	login_backend_drop(&relay->backend);
	mem_free(relay);
}

/* Gives the dialog to a local session if the relay is ready for that. */
static void move_if_ready(struct imap_relay *relay)
{
	struct imap_link *link = relay->link;
	struct imap_resume resume;
	struct login_user user;
	struct log_event event;
	struct store_txn *txn;
	bool local = false;

	if (!relay_has_moved(relay->core, &resume))
		return;
	if (read_begin(relay, &txn)) {
		local = client_login_make_local(&link->dialog.head, txn, &user);
		store_end(&txn);
	}
	if (!local) {
		relay_shutdown(relay->core,
			       "the mailbox has moved, connect again");
		return;
	}
	client_event(client_of(relay), "session_moved", &event);
	log_event_text(&event, "backend", buf_slice(&relay->backend->name));
	client_add_user(client_of(relay), &event);
	log_event_write(&event, LOG_LEVEL_INFO);
	dialog_flush(&link->dialog);
	imap_link_resume(link, &user, &resume);
	core_free(relay);
}

/* ---- the backend's stream ---- */

static void backend_input(void *owner, struct slice in)
{
	struct imap_relay *relay = owner;
	struct dialog *dialog = &relay->link->dialog;

	relay_from_backend(relay->core, dialog_now_ms(dialog), in);
	move_if_ready(relay);
	dialog_settle(dialog);
}

static void backend_closed(void *owner)
{
	struct imap_relay *relay = owner;

	relay_backend_lost(relay->core);
	dialog_settle(&relay->link->dialog);
}

static const struct login_backend_ops backend_ops = {
	.input = backend_input,
	.closed = backend_closed,
};

/* ---- the relay as the dialog's session ---- */

static size_t core_feed(void *session, uint64_t now_ms, struct slice in)
{
	struct imap_relay *relay = session;
	size_t taken = relay_from_client(relay->core, now_ms, in);

	dialog_limits_memory(&relay->link->dialog);
	return taken;
}

static bool core_wants_input(const void *session)
{
	const struct imap_relay *relay = session;

	return !relay->backend->above && relay_wants_input(relay->core);
}

static void core_sent(void *session, uint64_t now_ms unused_arg)
{
	login_backend_resume(((struct imap_relay *)session)->backend);
}

static uint64_t core_tick(void *session, uint64_t now_ms)
{
	struct imap_relay *relay = session;
	struct buf *out = relay_to_backend(relay->core);

	if (out->len > 0 && relay->backend->stream)
		io_stream_write_buf(relay->backend->stream, out);
	leave_gate_if_done(relay);
	return relay_tick(relay->core, now_ms, relay->backend->paused);
}

static struct buf *core_output(void *session)
{
	return relay_to_client(((struct imap_relay *)session)->core);
}

static bool core_is_in_response(const void *session)
{
	return relay_is_in_response(((const struct imap_relay *)session)->core);
}

static bool core_closing(const void *session)
{
	return relay_closing(((const struct imap_relay *)session)->core);
}

/* A stopping node waits for the reply, unless the client has gone. */
static bool core_busy(const void *session)
{
	const struct imap_relay *relay = session;

	return relay->link->dialog.head.stream && relay_is_working(relay->core);
}

static void core_shutdown(void *session, uint64_t now_ms unused_arg,
			  const char *why)
{
	relay_shutdown(((struct imap_relay *)session)->core, why);
}

static void core_end(void *session, uint64_t now_ms unused_arg, const char *why)
{
	relay_end(((struct imap_relay *)session)->core, why);
}

static size_t core_memory(const void *session)
{
	return relay_memory(((const struct imap_relay *)session)->core);
}

static void core_review(struct dialog *dialog)
{
	review(dialog->session);
	dialog_settle(dialog);
}

static struct slice core_backend(const void *session)
{
	return buf_slice(&((const struct imap_relay *)session)->backend->name);
}

/* It has no `up` and no `answer`: there is no STARTTLS, and no request. */
static const struct dialog_core core = {
	.protocol = "imap",
	.feed = core_feed,
	.wants_input = core_wants_input,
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
	.backend = core_backend,
	.free = core_free,
	.ended = imap_link_ended,
};

/* ---- the start ---- */

void imap_relay_start(struct imap_link *link, uint64_t now_ms)
{
	struct imap_relay *relay = mem_zalloc(1, sizeof(*relay));
	struct imap_session *session = link->dialog.session;

	relay->link = link;
	relay->backend = link->login.backend;
	link->login.backend = NULL;
	relay->port = (struct relay_port){
		.admit = port_admit,
		.finished = port_finished,
		.bye = port_bye,
		.reserve_compression = port_reserve_compression,
		.compress = port_compress,
		.is_traced = port_is_traced,
		.trace = port_trace,
	};
	gate_pass_init(&relay->pass, link->loop, gate_woke);
	relay->core =
		relay_new(link->loop->node->server->imap->relay, &relay->port,
			  imap_session_relayed_tag(session),
			  buf_slice(&relay->backend->capabilities), now_ms);
	fence_init(&relay->fence, link->loop, buf_slice(&relay->backend->name),
		   &relay->backend->view, fence_woke);
	relay_set_fence(relay->core, port_fence);
	dialog_flush(&link->dialog);
	imap_cancel_fini(link);
	imap_session_free(&session);
	link->dialog.core = &core;
	link->dialog.session = relay;
	login_backend_relay(relay->backend, &link->dialog, &backend_ops, relay);
	if (!relay->backend->stream)
		relay_backend_lost(relay->core);
	if (link->loop->stop)
		relay_shutdown(relay->core, "server is stopping");
	else
		review(relay);
}
