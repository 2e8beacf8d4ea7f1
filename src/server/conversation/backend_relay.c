/*
 * Sends a conversation's commands to the backend, and passes the replies on.
 * The backend is read only while the client's queue is short.
 */
#include "server/conversation/backend_relay.h"

#include "auth/conversation.h"
#include "base/fault.h"
#include "base/mem.h"
#include "node/core/node.h"
#include "server/foreign/gate.h"
#include "server/foreign/route.h"
#include "server/login/client_login.h"
#include "server/login/login_backend.h"

/* TCP finds out within this time that the backend's machine is gone. */
#define BACKEND_DEAD_MS (90 * 1000)

#define BACKEND_LOST "the connection to the backend was lost"

struct backend_relay {
	struct dialog *dialog;    /* NULL: waits for the stream's `closed` */
	struct io_stream *stream; /* NULL: closed */
	struct buf name;
	struct buf user; /* for the gate */
	struct gate_pass pass;
	struct slice command; /* that waits at the gate */
	bool paused;
};

static void release(struct backend_relay *relay)
{
	buf_fini(&relay->name);
	buf_fini(&relay->user);
	mem_free(relay);
}

/* ---- the route and the gate ---- */

static const char *fault_in(struct backend_relay *relay, struct store_txn *txn)
{
	struct server_link *link = &relay->dialog->head;
	const char *why = client_login_follow(link, txn);
	struct directory_backend backend;
	enum directory_home home;

	buf_clear(&relay->user);
	home = foreign_route_user(link->loop->node->settings, txn,
				  buf_slice(&link->client.user), &relay->user,
				  &backend);
	if (why)
		return why;
	if (store_txn_error(txn))
		return "the directory cannot be read";
	if (!directory_home_has_backend(home) ||
	    !slice_eq_nocase(backend.name, buf_slice(&relay->name)))
		return BACKEND_RELAY_MOVED;
	return relay->stream ? NULL : BACKEND_LOST;
}

/* If `enters` and there is no fault, the pass is then inside or waiting. */
static const char *check(struct backend_relay *relay, bool enters)
{
	struct store_env *env =
		replica_env(node_directory(relay->dialog->head.loop->node));
	struct store_txn *txn;
	const char *why;

	if (!env || store_read_begin(env, &txn))
		return "the directory cannot be read";
	why = fault_in(relay, txn);
	if (!why && enters &&
	    !gate_enter(&relay->pass, txn, buf_slice(&relay->user)))
		PROBE("relay: a POP3 or ManageSieve command waits at the gate");
	store_end(&txn);
	return why;
}

const char *backend_relay_fault(struct backend_relay *relay)
{
	return check(relay, false);
}

static void not_relayed(struct backend_relay *relay, const char *why)
{
	conversation_not_relayed(relay->dialog->session,
				 dialog_now_ms(relay->dialog), why);
}

void backend_relay_send(struct backend_relay *relay, struct slice command,
			bool writes)
{
	const char *why = check(relay, writes);

	relay->command = command;
	if (why) {
		not_relayed(relay, why);
		conversation_close(relay->dialog->session, why);
	} else if (relay->pass.place != GATE_WAITING) {
		io_stream_write(relay->stream, command);
	}
}

static void gate_woke(struct gate_pass *pass, enum err err)
{
	struct backend_relay *relay =
		container_of(pass, struct backend_relay, pass);
	const struct conversation *talk = relay->dialog->session;

	if (talk->closing)
		return;
	if (err)
		not_relayed(relay, "the mailbox is being moved, try again");
	else
		backend_relay_send(relay, relay->command, true);
	dialog_settle(relay->dialog);
}

void backend_relay_finished(struct backend_relay *relay)
{
	gate_leave(&relay->pass);
}

/* ---- the stream ---- */

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct backend_relay *relay = io_stream_owner(stream);
	struct dialog *dialog = relay->dialog;

	if (dialog->above || dialog->full) {
		relay->paused = true;
		io_stream_pause(stream);
	}
	conversation_from_backend(dialog->session, dialog_now_ms(dialog), in);
	dialog_settle(dialog);
	return in.len;
}

void backend_relay_resume(struct backend_relay *relay)
{
	if (relay->paused && relay->stream)
		io_stream_resume(relay->stream);
	relay->paused = false;
}

static void stream_input_end(struct io_stream *stream)
{
	io_stream_abort(stream, ERR_CLOSED);
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct backend_relay *relay = io_stream_owner(stream);

	relay->stream = NULL;
	if (!relay->dialog) {
		release(relay);
		return;
	}
	gate_leave(&relay->pass);
	conversation_end(relay->dialog->session, BACKEND_LOST);
	dialog_settle(relay->dialog);
}

static const struct io_stream_ops stream_ops = {
	.input = stream_input,
	.input_end = stream_input_end,
	.closed = stream_closed,
};

/* ---- life ---- */

struct backend_relay *backend_relay_new(struct dialog *dialog,
					struct login *login)
{
	struct backend_relay *relay = mem_zalloc(1, sizeof(*relay));

	relay->dialog = dialog;
	relay->stream = login->backend->stream;
	buf_add_slice(&relay->name, buf_slice(&login->backend->name));
	login->backend->stream = NULL;
	login_backend_drop(&login->backend);
	gate_pass_init(&relay->pass, dialog->head.loop, gate_woke);
	if (relay->stream) {
		io_stream_set_owner(relay->stream, &stream_ops, relay);
		io_stream_set_dead(relay->stream, BACKEND_DEAD_MS);
		io_stream_resume(relay->stream);
	}
	return relay;
}

void backend_relay_free(struct backend_relay **relayp)
{
	struct backend_relay *relay = *relayp;

	*relayp = NULL;
	if (!relay)
		return;
	gate_leave(&relay->pass);
	relay->dialog = NULL;
	if (relay->stream)
		io_stream_abort(relay->stream, ERR_CANCELLED);
	else
		release(relay);
}

struct slice backend_relay_name(const struct backend_relay *relay)
{
	return buf_slice(&relay->name);
}
