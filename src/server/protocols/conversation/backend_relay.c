/*
 * Sends a conversation's commands to the backend, and passes the replies on.
 *
 * The login name may be a second name of an account that is being migrated.
 * Only IMAP shows that, so the first write waits for an IMAP login.
 */
#include "server/protocols/conversation/backend_relay.h"

#include "auth/conversation.h"
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/directory/migration/migration.h"
#include "node/core/node_read.h"
#include "server/core/conn/server.h"
#include "server/accounts/foreign/fence.h"
#include "server/core/outbound/imap_dial.h"
#include "server/accounts/foreign/gate.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/login_backend.h"

#define BACKEND_LOST "the connection to the backend was lost"
#define SECOND_NAME "the account has moved, and has another login name now"

struct backend_relay {
	struct dialog *dialog;
	struct login_backend *backend;
	struct buf user; /* for the gate */
	struct gate_pass pass;
	struct slice command; /* that waits at the gate */

	struct imap_dial *dial; /* asks whose INBOX the name opens */
	struct fence fence;
	bool identified; /* `fence` is set up */
};

static void identified(void *owner, const struct imap_dial_result *result);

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
	    !slice_eq_nocase(backend.name, buf_slice(&relay->backend->name)))
		return BACKEND_RELAY_MOVED;
	return relay->backend->stream ? NULL : BACKEND_LOST;
}

static bool has_migrations(struct store_txn *txn)
{
	struct directory_migration migration;
	struct directory_walk walk;
	struct old_copy copy;
	bool found;

	old_copy_walk(&walk, txn);
	found = old_copy_next(&walk, &copy);
	directory_walk_end(&walk);
	directory_migration_walk(&walk, txn, SLICE_NONE);
	found = found || directory_migration_next(&walk, &migration);
	directory_walk_end(&walk);
	return found;
}

/* False: there is no need or no way to ask. */
static bool identify(struct backend_relay *relay, struct store_txn *txn)
{
	struct server_loop *loop = relay->dialog->head.loop;
	struct directory_backend backend = { 0 };
	const struct imap_dial_options options = {
		.backend = &backend,
		.login = IMAP_DIAL_PROXY_USER,
		.user = buf_slice(&relay->user),
		.sealer = &loop->node->sealer,
		.proofs = loop->node->server->proofs,
		.reads_view = true,
		.cluster = loop->node->identity.cluster,
		.done = identified,
		.owner = relay,
	};

	if (directory_user_home(txn, options.user, &backend) ==
		    DIRECTORY_HOME_LOCATED ||
	    backend.user.len == 0 || !has_migrations(txn))
		return false;
	relay->dial = imap_dial_start(loop->io, &options);
	return true;
}

/* Enters the gates of all names of the account, or of none. */
static enum relay_verdict enter(struct backend_relay *relay,
				struct store_txn *txn)
{
	struct slice user = buf_slice(&relay->user);
	enum relay_verdict verdict = RELAY_GO;

	if (relay->identified)
		verdict = fence_judge(&relay->fence, txn, user,
				      SLICE_LIT("INBOX"), true);
	else if (identify(relay, txn))
		return RELAY_WAIT;
	if (verdict == RELAY_GO && !gate_enter(&relay->pass, txn, user)) {
		PROBE("relay: a POP3 or ManageSieve command waits at the gate");
		verdict = RELAY_WAIT;
	}
	if (verdict != RELAY_GO && relay->identified)
		fence_release(&relay->fence);
	return verdict;
}

/* With `verdict_r` and no fault, it also tries to enter the gates. */
static const char *check(struct backend_relay *relay,
			 enum relay_verdict *verdict_r)
{
	struct store_txn *txn;
	const char *why;

	if (!node_read_begin(relay->dialog->head.loop->node, 0, &txn))
		return "the directory cannot be read";
	why = fault_in(relay, txn);
	if (!why && verdict_r)
		*verdict_r = enter(relay, txn);
	store_end(&txn);
	return why;
}

const char *backend_relay_fault(struct backend_relay *relay)
{
	return check(relay, NULL);
}

static void not_relayed(struct backend_relay *relay, const char *why)
{
	conversation_not_relayed(relay->dialog->session,
				 dialog_now_ms(relay->dialog), why);
}

void backend_relay_send(struct backend_relay *relay, struct slice command,
			bool writes)
{
	enum relay_verdict verdict = RELAY_GO;
	const char *why = check(relay, writes ? &verdict : NULL);

	if (verdict == RELAY_MOVED)
		why = SECOND_NAME;
	relay->command = command;
	if (why) {
		not_relayed(relay, why);
		conversation_close(relay->dialog->session, why);
	} else if (verdict == RELAY_GO) {
		io_stream_write(relay->backend->stream, command);
	}
}

static void send_again(struct backend_relay *relay, enum err err)
{
	const struct conversation *talk = relay->dialog->session;

	if (talk->closing)
		return;
	if (err)
		not_relayed(relay, "the mailbox is being moved, try again");
	else
		backend_relay_send(relay, relay->command, true);
	dialog_settle(relay->dialog);
}

static void gate_woke(struct gate_pass *pass, enum err err)
{
	send_again(container_of(pass, struct backend_relay, pass), err);
}

static void fence_woke(struct fence *fence, enum err err)
{
	send_again(container_of(fence, struct backend_relay, fence), err);
}

/*
 * An account without IMAP must keep working. If it is a second name, the search
 * of the old copy finds its changes, or reports that it cannot (late_mail.h).
 */
static bool may_skip_check(const struct imap_dial_result *result)
{
	return imap_dial_was_refused(result) && result->err != ERR_AUTH;
}

static const char *failure_text(const struct imap_dial_result *result)
{
	return imap_dial_was_refused(result)
		       ? "the backend refuses the proxy user's IMAP "
			 "login for this account"
		       : "the backend's IMAP service is unavailable";
}

static void log_failure(struct backend_relay *relay, const char *name,
			const struct imap_dial_result *result)
{
	struct server_link *link = &relay->dialog->head;
	struct log_event event;

	client_event(&link->client, name, &event);
	log_event_text(&event, "backend", buf_slice(&relay->backend->name));
	client_add_user(&link->client, &event);
	log_event_text(&event, "reason", slice_str(failure_text(result)));
	client_log_refusal(link->loop, &event);
}

static void identified(void *owner, const struct imap_dial_result *result)
{
	static const struct backend_view unknown = { 0 };
	struct backend_relay *relay = owner;

	relay->dial = NULL;
	if (result->err && may_skip_check(result)) {
		log_failure(relay, "backend_unchecked", result);
	} else if (result->err) {
		log_failure(relay, "backend_failed", result);
		not_relayed(relay, failure_text(result));
		dialog_settle(relay->dialog);
		return;
	}
	fence_init(&relay->fence, relay->dialog->head.loop,
		   buf_slice(&relay->backend->name),
		   result->err ? &unknown : result->view, fence_woke);
	relay->identified = true;
	send_again(relay, ERR_NONE);
}

void backend_relay_finished(struct backend_relay *relay)
{
	gate_leave(&relay->pass);
	if (relay->identified)
		fence_release(&relay->fence);
}

/* Nothing wakes the relay afterwards. */
static void give_up_command(struct backend_relay *relay)
{
	gate_leave(&relay->pass);
	imap_dial_cancel(&relay->dial);
	if (relay->identified)
		fence_fini(&relay->fence);
	relay->identified = false;
}

/* ---- the stream ---- */

static void backend_input(void *owner, struct slice in)
{
	struct dialog *dialog = ((struct backend_relay *)owner)->dialog;

	conversation_from_backend(dialog->session, dialog_now_ms(dialog), in);
	dialog_settle(dialog);
}

static void backend_closed(void *owner)
{
	struct backend_relay *relay = owner;

	give_up_command(relay);
	conversation_end(relay->dialog->session, BACKEND_LOST);
	dialog_settle(relay->dialog);
}

static const struct login_backend_ops backend_ops = {
	.input = backend_input,
	.closed = backend_closed,
};

void backend_relay_resume(struct backend_relay *relay)
{
	login_backend_resume(relay->backend);
}

/* ---- life ---- */

struct backend_relay *backend_relay_new(struct dialog *dialog,
					struct login *login)
{
	struct backend_relay *relay = mem_zalloc(1, sizeof(*relay));

	relay->dialog = dialog;
	relay->backend = login->backend;
	login->backend = NULL;
	gate_pass_init(&relay->pass, dialog->head.loop, gate_woke);
	login_backend_relay(relay->backend, dialog, &backend_ops, relay);
	return relay;
}

void backend_relay_free(struct backend_relay **relayp)
{
	struct backend_relay *relay = *relayp;

	*relayp = NULL;
	if (!relay)
		return;
	give_up_command(relay);
	login_backend_drop(&relay->backend);
	buf_fini(&relay->user);
	mem_free(relay);
}

struct slice backend_relay_name(const struct backend_relay *relay)
{
	return buf_slice(&relay->backend->name);
}
