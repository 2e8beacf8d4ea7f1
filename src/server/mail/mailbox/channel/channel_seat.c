/*
 * Seats: asks of sessions of other nodes, answered by the ops of this one.
 *
 * A seat has a mail_access like any client, so the operations do not know
 * for whom they work. Whatever would be refused is looked at once more on a
 * fresh copy of the directory: the client's node may know more than ours.
 */
#include "server/mail/mailbox/channel/channel_seat.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/core/trust/trust.h"
#include "proxy/channel_fields.h"
#include "server/core/conn/capacity.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/channel/channel_wire.h"
#include "server/mail/mailbox/imap_op.h"
#include "node/core/node_read.h"
#include "node/mesh/streams.h"

struct channel_seat {
	struct server_link head;
	struct mail_access access;
	struct mail_handle handle;
	bool deserted;             /* the other end waits for no answer */
	struct channel_wire *wire; /* NULL: it has ended */
	struct task task;
	uint32_t group;
	struct buf name; /* whom OPEN names */

	/* the ask under way */
	struct flow flow;
	struct arena arena;
	struct buf body;
	struct channel_asked asked;
	struct memory_ticket memory;
	size_t reserved; /* for a wide READ, until its answer is sent */

	struct imap_view *base; /* as the other end knows it */
	bool told;              /* CHANGED, since the last SYNC */
};

/* ---- memory ---- */

static void reserve(struct channel_seat *seat, size_t bytes)
{
	if (bytes != seat->reserved)
		seat->reserved = memory_shares_reserve(
			seat->access.loop->capacity->memory, &seat->memory,
			seat->access.user.id, bytes);
}

/* Drops the last pieces if memory is short. The session requests them again. */
static void fit_read(struct channel_seat *seat, struct imap_ask_read *read)
{
	size_t bytes = 0;

	for (size_t i = 0; i < read->count; i++)
		bytes += read->pieces[i].len;
	if (bytes > IMAP_READ_OCTETS_MAX)
		reserve(seat, bytes - IMAP_READ_OCTETS_MAX);
	while (bytes > IMAP_READ_OCTETS_MAX + seat->reserved)
		bytes -= read->pieces[--read->count].len;
}

static void wire_sent(void *owner)
{
	reserve(owner, 0);
}

/* ---- life ---- */

static void seat_free(struct channel_seat *seat)
{
	reserve(seat, 0);
	mail_handle_close(&seat->handle);
	if (seat->base)
		imap_view_unref(&seat->base);
	arena_fini(&seat->arena);
	buf_fini(&seat->body);
	buf_fini(&seat->name);
	mail_access_logout(&seat->access);
	server_link_leave(&seat->head);
	mem_free(seat);
}

/* An op that is under way comes to its end first. */
static void seat_check_end(struct channel_seat *seat)
{
	if (!seat->wire && !flow_is_active(&seat->flow))
		seat_free(seat);
}

static void wire_ended(void *owner)
{
	struct channel_seat *seat = owner;

	seat->wire = NULL;
	seat->deserted = true;
	seat_check_end(seat);
}

static void seat_close(struct channel_seat *seat)
{
	seat->deserted = true;
	if (seat->wire)
		channel_wire_close(seat->wire);
}

/* ---- answering ---- */

static void set_base(struct channel_seat *seat, struct imap_view *view)
{
	struct imap_view *old = seat->base;

	seat->base = imap_view_ref(view);
	if (old)
		imap_view_unref(&old);
}

/* What the other end takes for the view that both have. */
static void note_base(struct channel_seat *seat)
{
	struct imap_ask *ask = &seat->asked.ask.head;
	struct imap_view **viewp = channel_answer_view(ask);

	if (!ask->err && viewp)
		set_base(seat, *viewp);
}

static void add_changed(struct buf *out)
{
	channel_frame_end(out, channel_frame_begin(out, CHANNEL_CHANGED));
}

static uint64_t seat_applied(const struct channel_seat *seat)
{
	struct replica *replica =
		node_replica(seat->access.loop->node, seat->group);

	return replica ? replica_applied(replica) : 0;
}

static void seat_answer(struct flow *flow)
{
	struct channel_seat *seat = flow->owner;
	bool open = seat->asked.ask.head.kind == IMAP_ASK_OPEN;
	const struct channel_answer with = { seat->told && !open,
					     seat_applied(seat) };
	struct buf out = { 0 };

	seat->asked.ask.head.err = flow->err;
	note_base(seat);
	channel_answer_encode(&seat->asked.ask.head, &with, &out);
	channel_asked_fini(&seat->asked);
	arena_clear(&seat->arena);
	/* Before its answer a mailbox is not open, and cannot have changed. */
	if (open && seat->told)
		add_changed(&out);
	if (out.len <= PEER_BUF_MAX) /* or else in wire_sent */
		reserve(seat, 0);
	if (seat->wire) {
		channel_wire_next(seat->wire);
		channel_wire_send(seat->wire, &out);
	}
	buf_fini(&out);
	seat_check_end(seat);
}

/* ---- a request ---- */

/* A channel only reads, for which no power counts. */
static void load_user(struct channel_seat *seat, struct store_txn *txn)
{
	struct login_user user = { .name = buf_slice(&seat->name) };
	struct directory_user row;

	if (seat->access.user.actor.kind != ACTOR_NOBODY ||
	    !directory_user_find(txn, user.name, &row))
		return;
	user.id = row.id;
	user.group = row.group;
	mail_access_set_plain_user(&seat->access, &user);
}

static enum err check_mailbox(struct channel_seat *seat, struct store_txn *txn,
			      uint64_t id, struct permit_memo *memo)
{
	struct directory_mailbox mailbox;
	struct permit permit;

	if (!mail_find_id(txn, id, mail_user_is_operator(&seat->access.user),
			  &mailbox))
		return imap_ask_subject(seat->asked.ask.head.kind) ==
				       IMAP_SUBJECT_NAME
			       ? ERR_NOTFOUND
			       : ERR_GONE;
	if (mailbox.group != seat->group)
		return ERR_MOVED;
	if (mail_user_is_operator(&seat->access.user))
		mail_access_read_as_owner(&seat->access, &mailbox);
	/* The mailbox only locates the root, which the near end has judged. */
	if (seat->asked.ask.head.kind == IMAP_ASK_QUOTA)
		return ERR_NONE;
	permit = permit_memo_get(memo, txn, &seat->access.user.actor, &mailbox);
	return permit_allows(&permit, ACTION_READ) ? ERR_NONE : ERR_DENIED;
}

static enum err look(struct flow *flow, struct store_txn *txn)
{
	struct channel_seat *seat = flow->owner;
	struct imap_ask_statuses *statuses = &seat->asked.ask.statuses;
	struct permit_memo memo = { 0 };
	enum err err = ERR_NONE;

	load_user(seat, txn);
	if (!actor_is_current(txn, &seat->access.user.actor))
		return ERR_DENIED;
	/* An entry that is refused here comes again as a single STATUS. */
	if (seat->asked.ask.head.kind == IMAP_ASK_STATUSES)
		for (size_t i = 0; i < statuses->count; i++)
			statuses->entries[i].ask.err = check_mailbox(
				seat, txn, statuses->mailboxes[i], &memo);
	else
		err = check_mailbox(seat, txn, seat->asked.mailbox, &memo);
	permit_memo_fini(&memo);
	return err;
}

/* It is watched before it is read, so that no change falls between. */
static void seat_watch(struct channel_seat *seat)
{
	struct mail_handle *handle = &seat->handle;

	handle->watcher.user = handle->access->user.id;
	if (handle->watcher.mailbox &&
	    handle->watcher.mailbox->id == seat->asked.mailbox)
		return;
	server_loop_watch(handle->access->loop, &handle->watcher,
			  seat->asked.mailbox);
	seat->told = false;
}

static void op_answered(struct mail_handle *handle, struct imap_ask *ask)
{
	flow_resume(&container_of(handle, struct channel_seat, handle)->flow,
		    ask->err);
}

enum {
	AUTHORIZE,
	CATCH_UP,
	RUN,
};

static struct flow_next authorize(struct flow *flow)
{
	enum err err = flow_read(flow, 0, look);

	if (err && err != ERR_UNAVAILABLE)
		return flow_read_directory(flow, look, CATCH_UP);
	return flow_check(flow, err, CATCH_UP);
}

/* What the client has seen was acknowledged, so no read index is below it. */
static struct flow_next catch_up(struct flow *flow)
{
	struct channel_seat *seat = flow->owner;
	struct replica *replica = node_replica(flow->node, seat->group);

	if (replica && replica_applied(replica) >= seat->asked.floor)
		return flow_go(flow, RUN);
	return flow_read_index(flow, seat->group, RUN);
}

static struct flow_next run(struct flow *flow)
{
	struct channel_seat *seat = flow->owner;
	struct imap_ask *ask = &seat->asked.ask.head;

	if (channel_ask_watches(ask->kind))
		seat_watch(seat);
	if (channel_answer_view(ask))
		seat->told = false;
	if (ask->kind == IMAP_ASK_SYNC)
		set_base(seat, seat->asked.view);
	if (ask->kind == IMAP_ASK_READ)
		fit_read(seat, &seat->asked.ask.read);
	seat->access.takes_old = seat->asked.takes_old;
	imap_op_start_found(&seat->handle, ask, seat->asked.mailbox);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[AUTHORIZE] = { "check the rights", authorize, THEN(CATCH_UP) },
	[CATCH_UP] = { "catch up with the client", catch_up, THEN(RUN) },
	[RUN] = { "run the operation", run, THEN_END, WAITS_LONG },
};

static const struct flow_table table =
	FLOW_TABLE("a request from another node", steps);

/* ---- frames ---- */

static void seat_asked(struct channel_seat *seat, struct buf *body)
{
	enum err err;

	buf_fini(&seat->body);
	seat->body = *body;
	*body = (struct buf){ 0 };
	err = channel_ask_decode(buf_slice(&seat->body), &seat->arena,
				 seat->base, &seat->asked);
	if (err) {
		LOG_WARN("group %u: closing a channel: invalid request",
			 (unsigned)seat->group);
		seat_close(seat);
		return;
	}
	flow_start(&seat->flow, &table, seat_answer);
}

static void wire_frame(void *owner, enum channel_type type, struct buf *body)
{
	struct channel_seat *seat = owner;

	switch (type) {
	case CHANNEL_ASK:
		seat_asked(seat, body);
		return;
	case CHANNEL_LEAVE:
		server_loop_unwatch(seat->access.loop, &seat->handle.watcher);
		channel_wire_next(seat->wire);
		return;
	case CHANNEL_ANSWER:
	case CHANNEL_CHANGED:
		seat_close(seat);
		return;
	}
}

static const struct channel_wire_ops wire_ops = {
	.frame = wire_frame,
	.sent = wire_sent,
	.ended = wire_ended,
};

/* ---- what the appliers say ---- */

/* Once until the next SYNC, which brings all that has changed by then. */
static void mailbox_changed(struct mail_handle *handle)
{
	struct channel_seat *seat =
		container_of(handle, struct channel_seat, handle);
	struct buf out = { 0 };

	if (seat->told || !seat->wire)
		return;
	seat->told = true;
	add_changed(&out);
	channel_wire_send(seat->wire, &out);
}

/* ---- accepting ---- */

static bool is_deserted(struct mail_access *access)
{
	return container_of(access, struct channel_seat, access)->deserted;
}

static const struct mail_hooks hooks = {
	.answered = op_answered,
	.changed = mailbox_changed,
	.is_deserted = is_deserted,
};

static void link_shutdown(struct server_link *head)
{
	seat_close(container_of(head, struct channel_seat, head));
}

static bool link_is_busy(struct server_link *head)
{
	return flow_is_active(
		&container_of(head, struct channel_seat, head)->flow);
}

static void seat_enter(struct task *task)
{
	struct channel_seat *seat =
		container_of(task, struct channel_seat, task);
	struct server_loop *loop = seat->access.loop;

	server_link_enter(&seat->head, loop);
	if (loop->stop)
		seat_close(seat);
}

static struct channel_seat *seat_new(struct node *node,
				     const struct channel_hello *hello)
{
	unsigned turn = atomic_fetch_add(&node->server->mail->seats, 1);
	struct channel_seat *seat = mem_zalloc(1, sizeof(*seat));

	mail_access_init(&seat->access,
			 node->server->loops[turn % node->server->loop_count],
			 &hooks);
	seat->access.serves_channel = true;
	if (hello->is_operator)
		mail_access_set_operator(&seat->access);
	mail_handle_init(&seat->handle, &seat->access);
	seat->handle.group = hello->group;
	seat->head.shutdown = link_shutdown;
	seat->head.is_busy = link_is_busy;
	seat->group = hello->group;
	flow_init(&seat->flow, node, seat->access.loop->io, seat);
	buf_add_slice(&seat->name, hello->user);
	return seat;
}

/* Any member may: each admits at least proxies and administrators. */
static bool may_bring_users(const struct node *node, uint32_t peer)
{
	struct directory_member member;
	struct store_txn *txn;
	bool may;

	if (peer == node->identity.node)
		return true;
	if (trust_of(node, peer) == TRUST_WITNESS ||
	    !node_read_begin(node, 0, &txn))
		return false;
	may = directory_member_find(txn, peer, &member) &&
	      member.state != DIRECTORY_MEMBER_REMOVED && !store_txn_error(txn);
	store_end(&txn);
	return may;
}

static bool has_copy(const struct node *node, uint32_t group)
{
	struct replica *replica = node_replica(node, group);

	return replica && replica_is_whole(replica) && !node->is_witness;
}

/* On the bulk loop. */
static void accept_channel(void *arg, struct peer_stream *stream,
			   struct slice head)
{
	struct node *node = arg;
	struct channel_hello hello;
	struct channel_seat *seat;
	enum err err = channel_hello_decode(head, &hello);

	if (!err && !may_bring_users(node, peer_stream_node(stream)))
		err = ERR_DENIED;
	if (!err && (atomic_load(&node->server->mail->channels_closed) ||
		     !has_copy(node, hello.group)))
		err = ERR_UNAVAILABLE;
	if (err) {
		peer_stream_close(stream, err, err_text(err));
		return;
	}
	seat = seat_new(node, &hello);
	seat->wire = channel_wire_adopt(
		node, stream, seat->access.loop->executor, &wire_ops, seat);
	task_post(seat->access.loop->executor, &seat->task, seat_enter);
}

void channel_seats_begin(struct node *node)
{
	node->bulk->accept(node->bulk, PEER_STREAM_CHANNEL, accept_channel,
			   node);
}
