/*
 * The port of the by-command proxy: directory lookups, the gate, and waking.
 *
 * Every event only sets one timer, which resumes the session. The pass is
 * therefore never entered from a callback of a socket that it may close.
 */
#include "server/protocols/imap/foreign_pass.h"

#include "base/mem.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/quota.h"
#include "node/core/node_read.h"
#include "server/core/conn/dialog_limits.h"
#include "server/accounts/foreign/gate.h"
#include "server/protocols/imap/foreign_capabilities.h"
#include "server/mail/mailbox/foreign_names.h"
#include "server/protocols/imap/foreign_socket.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/protocols/imap/imap_service.h"

/* How long a migration waits for a command that waits for its client. */
#define FOREIGN_HURRY_MS 5000

struct foreign_gate {
	struct gate_pass pass;
	struct foreign_pass *foreign;
};

struct foreign_pass {
	struct pass_port port;
	struct pass *pass; /* NULL: the session has ended */
	struct foreign_sockets sockets;
	struct foreign_gate gates[2];
	enum err gate_err;   /* how the last wait has ended */
	uint64_t hurried_ms; /* since when a migration waits; 0: none does */
	struct timer alarm;
	struct flow *waiting; /* IMAP_ASK_BACKEND */
};

static struct foreign_pass *foreign_of(struct pass_port *port)
{
	return container_of(port, struct foreign_pass, port);
}

static struct store_txn *read_directory(const struct imap_link *link)
{
	struct store_txn *txn;

	return node_read_begin(link->loop->node, 0, &txn) ? txn : NULL;
}

/* ---- waking ---- */

static void port_alarm(struct pass_port *port, uint32_t ms)
{
	struct foreign_pass *foreign = foreign_of(port);
	struct imap_link *link = foreign->sockets.link;

	if (!timer_is_set(&foreign->alarm) ||
	    foreign->alarm.at_ms > dialog_now_ms(&link->dialog) + ms)
		timer_set(io_loop_timers(link->loop->io), &foreign->alarm, ms);
}

static void alarm_rings(struct timer *timer)
{
	struct foreign_pass *foreign =
		container_of(timer, struct foreign_pass, alarm);
	struct flow *flow = foreign->waiting;

	foreign->waiting = NULL;
	if (flow)
		flow_resume(flow, ERR_NONE);
	else if (pass_is_idling(foreign->pass))
		mail_handle_changed(&foreign->sockets.link->handle);
}

static void socket_changed(struct foreign_sockets *sockets)
{
	port_alarm(&container_of(sockets, struct foreign_pass, sockets)->port,
		   0);
}

static void port_refresh(struct pass_port *port)
{
	port->freshness = PASS_REFRESHING;
}

enum {
	WAIT,
	REFRESHED,
};

static struct flow_next await_event(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct foreign_pass *foreign = imap_link_of(op->access)->foreign;

	if (foreign->port.freshness == PASS_REFRESHING)
		return imap_op_refresh(flow, REFRESHED);
	foreign->waiting = flow;
	return flow_wait(FLOW_DONE);
}

static struct flow_next refreshed(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct foreign_pass *foreign = imap_link_of(op->access)->foreign;

	foreign->port.freshness = op->stale ? PASS_STALE : PASS_CURRENT;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[WAIT] = { "wait for the backend", await_event, THEN(REFRESHED),
		   WAITS_LONG },
	[REFRESHED] = { "report the read index", refreshed, THEN_END },
};

const struct imap_op_type op_backend =
	IMAP_OP("a proxied command", steps, struct imap_op, NULL);

/* ---- lookups and the gate ---- */

static void gate_opened(struct gate_pass *pass, enum err err)
{
	struct foreign_pass *foreign =
		container_of(pass, struct foreign_gate, pass)->foreign;

	foreign->gate_err = err;
	port_alarm(&foreign->port, 0);
}

/* A client that stalls in an APPEND must not keep the owner from moving. */
static void gate_hurries(struct gate_pass *pass)
{
	struct foreign_pass *foreign =
		container_of(pass, struct foreign_gate, pass)->foreign;
	struct dialog *dialog = &foreign->sockets.link->dialog;
	uint64_t now_ms = dialog_now_ms(dialog);

	if (!foreign->hurried_ms)
		foreign->hurried_ms = now_ms;
	if (now_ms - foreign->hurried_ms >= FOREIGN_HURRY_MS &&
	    !imap_session_busy(dialog->session))
		dialog_end(dialog, "the mailbox is being moved, try again");
}

static void port_leave_gates(struct pass_port *port)
{
	struct foreign_pass *foreign = foreign_of(port);

	gate_leave(&foreign->gates[0].pass);
	gate_leave(&foreign->gates[1].pass);
	foreign->gate_err = ERR_NONE;
	foreign->hurried_ms = 0;
}

/* While it waits for one owner, it must not keep another one's migration. */
static enum err enter(struct foreign_pass *foreign, struct store_txn *txn,
		      enum pass_gate which, struct slice name)
{
	struct gate_pass *pass =
		&foreign->gates[which == PASS_GATE_SECOND].pass;
	struct gate_pass *other =
		&foreign->gates[which == PASS_GATE_FIRST].pass;

	gate_leave(pass);
	if (gate_enter_tree(pass, txn, name))
		return ERR_NONE;
	gate_leave(other);
	return ERR_BUSY;
}

static enum err port_locate(struct pass_port *port,
			    const struct pass_query *query, struct arena *arena,
			    struct pass_place *place_r)
{
	struct foreign_pass *foreign = foreign_of(port);
	const struct imap_link *link = foreign->sockets.link;
	enum err err = ERR_NONE;
	struct store_txn *txn;

	if (foreign->gates[0].pass.place == GATE_WAITING ||
	    foreign->gates[1].pass.place == GATE_WAITING)
		return ERR_BUSY;
	txn = foreign->gate_err ? NULL : read_directory(link);
	if (!txn)
		return ERR_UNAVAILABLE;
	foreign_locate(&link->access, txn, query, arena, place_r);
	if (!actor_is_current(txn, &link->access.user.actor) ||
	    store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	else if (query->gate != PASS_GATE_NONE && place_r->backend.len > 0)
		err = enter(foreign, txn, query->gate, place_r->name);
	store_end(&txn);
	return err;
}

/* ---- names on a backend ---- */

static void view_of(struct pass_port *port, const struct pass_space *space,
		    struct namespace_view *view_r)
{
	*view_r = foreign_of(port)->sockets.link->access.user.ns;
	view_r->separator = space->separator;
	view_r->alternate = space->alternate;
	view_r->layout = (struct namespace_layout){ 0 };
	if (space->others.len > 0)
		view_r->others = buf_slice(&space->others);
	if (space->shared.len > 0)
		view_r->shared = buf_slice(&space->shared);
}

static bool port_name_out(struct pass_port *port,
			  const struct pass_space *space, struct slice stored,
			  struct buf *out)
{
	struct namespace_view view;

	view_of(port, space, &view);
	return namespace_to_client(&view, stored, out);
}

static bool port_name_in(struct pass_port *port, const struct pass_space *space,
			 struct slice name, struct buf *out)
{
	struct namespace_view view;

	view_of(port, space, &view);
	return !namespace_to_internal(&view, name, out) &&
	       !names_check_foreign(buf_slice(out));
}

/* ---- limits on uploads ---- */

static bool port_upload_begin(struct pass_port *port)
{
	struct imap_link *link = foreign_of(port)->sockets.link;

	return dialog_limits_upload_begin(&link->dialog, link->access.user.id);
}

static void port_upload_end(struct pass_port *port)
{
	dialog_limits_upload_end(&foreign_of(port)->sockets.link->dialog);
}

/* ---- life ---- */

static struct pass_socket *port_connect(struct pass_port *port,
					struct slice backend)
{
	return foreign_socket_open(&foreign_of(port)->sockets, backend);
}

static bool free_if_done(struct imap_link *link)
{
	if (link->foreign->pass || link->foreign->sockets.count > 0)
		return false;
	mem_free(link->foreign);
	link->foreign = NULL;
	return true;
}

static void socket_left(struct foreign_sockets *sockets)
{
	struct imap_link *link = sockets->link;

	if (free_if_done(link))
		imap_link_check_end(link);
}

void foreign_pass_end(struct imap_link *link)
{
	struct foreign_pass *foreign = link->foreign;

	if (!foreign)
		return;
	pass_free(&foreign->pass);
	timer_stop(io_loop_timers(link->loop->io), &foreign->alarm);
	(void)free_if_done(link);
}

void foreign_pass_forget(struct imap_link *link)
{
	struct foreign_pass *foreign = link->foreign;

	if (!foreign)
		return;
	pass_free(&foreign->pass);
	foreign->pass = pass_new(&foreign->port);
}

static struct foreign_pass *foreign_new(struct imap_link *link)
{
	struct foreign_pass *foreign = mem_zalloc(1, sizeof(*foreign));

	foreign->port = (struct pass_port){
		.local = &link->port,
		.refresh = port_refresh,
		.freshness = PASS_CURRENT,
		.locate = port_locate,
		.leave_gates = port_leave_gates,
		.name_out = port_name_out,
		.name_in = port_name_in,
		.upload_begin = port_upload_begin,
		.upload_end = port_upload_end,
		.connect = port_connect,
		.send = foreign_socket_send,
		.consume = foreign_socket_consume,
		.close = foreign_socket_close,
		.alarm = port_alarm,
	};
	foreign->sockets = (struct foreign_sockets){
		.link = link,
		.changed = socket_changed,
		.left = socket_left,
	};
	for (size_t i = 0; i < ARRAY_LEN(foreign->gates); i++) {
		foreign->gates[i].foreign = foreign;
		gate_pass_init(&foreign->gates[i].pass, link->loop,
			       gate_opened);
		foreign->gates[i].pass.hurry = gate_hurries;
	}
	timer_init(&foreign->alarm, alarm_rings);
	foreign->pass = pass_new(&foreign->port);
	return foreign;
}

/* ---- for the session ---- */

/*
 * Judged without a read index, so that local commands do not wait for a second
 * one. That is safe because a local mailbox never becomes foreign.
 */
static bool may_be_foreign(struct imap_link *link,
			   const struct imap_command *command)
{
	const struct imap_mailbox *subject = pass_subject(command);
	struct store_txn *txn =
		subject && subject->valid ? read_directory(link) : NULL;
	struct pass_place place = { 0 };
	struct arena arena = { 0 };
	bool has_backends;

	if (!txn)
		return false;
	has_backends = directory_has_backends(txn);
	if (has_backends && command->kind != IMAP_RENAME)
		foreign_locate(&link->access, txn,
			       &(struct pass_query){ .name = subject->name },
			       &arena, &place);
	store_end(&txn);
	arena_fini(&arena);
	return has_backends && !(place.exists && place.local);
}

struct imap_pass *foreign_passes(struct imap_port *port,
				 const struct imap_command *command)
{
	struct imap_link *link = container_of(port, struct imap_link, port);

	if (command && !may_be_foreign(link, command)) {
		if (link->foreign && imap_kind_lists(command->kind))
			pass_forget_marks(link->foreign->pass);
		return NULL;
	}
	if (!link->foreign)
		link->foreign = foreign_new(link);
	return pass_hook(link->foreign->pass);
}

bool foreign_withholds(struct imap_port *port, const char *capability)
{
	struct imap_link *link = container_of(port, struct imap_link, port);
	const struct imap_service *imap = link->loop->node->server->imap;
	struct store_txn *txn;
	bool in_use;

	if (strcmp(capability, "THREAD=REFS") == 0 &&
	    !node_has(link->loop->node, FEATURE_THREAD_REFS))
		return true;
	if (!foreign_capabilities_lack(imap->foreign_capabilities, capability))
		return false;
	txn = read_directory(link);
	if (!txn)
		return false;
	in_use = foreign_is_in_use(txn);
	store_end(&txn);
	return in_use;
}

size_t foreign_marks(struct mail_access *access,
		     const struct pass_mark **marks_r)
{
	const struct imap_link *link = imap_link_of(access);

	return link->foreign ? pass_marks(link->foreign->pass, marks_r) : 0;
}
