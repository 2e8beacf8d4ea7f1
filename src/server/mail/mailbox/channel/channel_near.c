/*
 * The near end of channels.
 *
 * ask -> a channel of the group, or a new one to the next replica -> ASK
 *     -> ANSWER: the op goes on
 *     -> the channel ends, or says that it cannot: the next replica
 *     -> none can: once more, and an old copy will do
 *
 * A node that has just started has no links yet: it asks again until they are
 * there (node_peers.h), before it is content with an old copy or none.
 *
 * The view that the far end holds is remembered, so that a SYNC need not bring
 * it; a new far end is sent the session's view with the first SYNC and says
 * what differs from it. That is all there is to changing the replica.
 */
#include "server/mail/mailbox/channel/channel_near.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "proxy/channel_fields.h"
#include "server/mail/query/channel_route.h"
#include "server/mail/mailbox/channel/channel_wire.h"
#include "server/mail/mailbox/imap_copy.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/core/restart/shown.h"
#include "node/mesh/peers_distance.h"

/* How often all are asked for what a client must be told. */
#define FAR_AGAIN_MS 50

/* How often a channel in use is compared with the other replicas. */
#define NEARER_CHECK_MS 30000

struct channel_near {
	struct list link; /* in the handle's channels */
	struct list in_loop;
	uint32_t node;
	struct mail_handle *owner;
	struct channel_wire *wire;
	uint32_t group;
	uint64_t watched; /* mailbox that the far end watches; 0: none */
	bool owes_leave;  /* it still watches one that the session has left */
	struct imap_view *base;
	struct far *asking;
	uint64_t compared_ms;
	bool dead; /* nothing is asked over it any more */
};

/* An ask on its way. */
struct far {
	struct imap_op *op;
	struct flow *flow;
	struct imap_ask *ask;
	uint32_t group;
	uint64_t mailbox;
	uint32_t nodes[CHANNEL_NODES_MAX];
	unsigned count;
	bool routed; /* `nodes` is filled: not until a new channel is needed */
	unsigned tried;
	bool takes_old; /* all were asked; none has a majority */
	bool sent;      /* at least once */
	bool cancelled;
	struct timer again;
	struct task task;
};

static void far_try(struct far *far);

bool channel_is_far(const struct mail_access *access, uint32_t group)
{
	const struct node *node = access->loop->node;

	if (access->serves_channel)
		return false; /* a seat: somebody has asked us */
	if (node->server->loopback && node->bulk)
		return true;
	return !node_serving_replica(node, group);
}

/* ---- views ---- */

static void set_base(struct channel_near *near, struct imap_view *view)
{
	struct imap_view *old = near->base;

	near->base = view ? imap_view_ref(view) : NULL;
	if (old)
		imap_view_unref(&old);
}

/* Sessions of a loop that stand at the same point share a view (loop.h). */
static void share(struct server_loop *loop, struct imap_view **viewp)
{
	struct imap_view *latest = server_loop_view(loop, (*viewp)->mailbox_id);

	if (latest && latest->modseq == (*viewp)->modseq &&
	    latest->uidnext == (*viewp)->uidnext) {
		imap_view_unref(viewp);
		*viewp = imap_view_ref(latest);
	} else {
		server_loop_offer_view(loop, *viewp);
	}
}

static void take_view(struct channel_near *near, struct imap_ask *ask)
{
	struct imap_view **viewp = channel_answer_view(ask);

	if (!viewp || !*viewp)
		return;
	share(near->owner->access->loop, viewp);
	set_base(near, *viewp);
}

/* ---- the end of an ask ---- */

static void far_end(struct far *far, enum err err)
{
	struct flow *flow = far->flow;

	mem_free(far);
	flow_resume(flow, err);
}

static void far_ended_late(struct task *task)
{
	far_end(container_of(task, struct far, task), ERR_UNAVAILABLE);
}

/* This replica could not: what is asked may be asked of another. */
static bool is_for_another(enum err err)
{
	return err == ERR_UNAVAILABLE || err_outcome(err) == OUTCOME_UNKNOWN;
}

static void near_kill(struct channel_near *near)
{
	near->dead = true;
	channel_wire_close(near->wire);
}

static bool is_selected(const struct mail_handle *handle, uint64_t mailbox)
{
	return handle->far && handle->watcher.mailbox &&
	       handle->watcher.mailbox->id == mailbox;
}

static void answer_came(struct channel_near *near, struct buf *body)
{
	struct mail_handle *handle = near->owner;
	struct far *far = near->asking;
	struct channel_answer with;
	struct imap_ask *ask;

	if (!far) {
		near_kill(near);
		return;
	}
	ask = far->ask;
	if (channel_answer_decode(buf_slice(body), ask, &with)) {
		near_kill(near); /* the ask goes on when it has ended */
		return;
	}
	near->asking = NULL;
	if (is_for_another(ask->err)) {
		near_kill(near);
		far_try(far);
		return;
	}
	channel_wire_next(near->wire);
	if (ask->err == ERR_MOVED) { /* `applied` may be below the floor */
		far->op->moved = true;
		far_end(far, ERR_MOVED);
		return;
	}
	if (ask->kind == IMAP_ASK_READ) { /* its pieces point into the frame */
		arena_adopt(ask->arena, body->data, body->len);
		*body = (struct buf){ 0 };
	}
	if (far->takes_old && ask->kind == IMAP_ASK_SEARCH_IN)
		handle->access->outage.group = far->group;
	far->op->unsure |= far->takes_old;
	take_view(near, ask);
	far->op->applied = with.applied;
	shown_note(handle->access->loop->node, far->group, with.applied);
	mail_handle_saw(handle, far->group, with.applied);
	if (with.changed && is_selected(handle, far->mailbox))
		mail_handle_is_behind(handle);
	far_end(far, ask->err);
}

/* ---- the wire ---- */

static void send_leave(struct channel_near *near)
{
	struct buf out = { 0 };

	near->owes_leave = false;
	channel_frame_end(&out, channel_frame_begin(&out, CHANNEL_LEAVE));
	channel_wire_send(near->wire, &out);
}

static void wire_frame(void *owner, enum channel_type type, struct buf *body)
{
	struct channel_near *near = owner;

	switch (type) {
	case CHANNEL_ANSWER:
		answer_came(near, body);
		return;
	case CHANNEL_CHANGED:
		channel_wire_next(near->wire);
		if (near->owes_leave)
			send_leave(near);
		if (near->watched && is_selected(near->owner, near->watched))
			mail_handle_changed(near->owner);
		return;
	case CHANNEL_ASK:
	case CHANNEL_LEAVE:
		near_kill(near);
		return;
	}
}

/*
 * What was asked is asked of another; if nothing was, the session has to look
 * where it stands, and finds another replica by that.
 */
static void wire_ended(void *owner)
{
	struct channel_near *near = owner;
	struct mail_handle *handle = near->owner;
	struct far *far = near->asking;
	bool watched = near->watched && is_selected(handle, near->watched);

	list_remove(&near->link);
	list_remove(&near->in_loop);
	set_base(near, NULL);
	mem_free(near);
	if (far && far->cancelled)
		far_end(far, ERR_UNAVAILABLE);
	else if (far)
		far_try(far);
	else if (watched && !MUTANT("idle_stays_deaf"))
		mail_handle_changed(handle);
	else
		mail_handle_check_closed(handle);
}

static const struct channel_wire_ops wire_ops = {
	.frame = wire_frame,
	.ended = wire_ended,
};

/* ---- channels of a handle ---- */

static uint64_t now_ms(const struct mail_handle *handle)
{
	return clock_mono_ms(io_loop_clock(handle->access->loop->io));
}

static struct channel_near *near_find(const struct mail_handle *handle,
				      uint32_t group)
{
	LIST_FOREACH (&handle->channels, it) {
		struct channel_near *near =
			LIST_ENTRY(it, struct channel_near, link);

		if (near->group == group && !near->dead)
			return near;
	}
	return NULL;
}

size_t channels_window(const struct mail_handle *handle)
{
	const struct channel_near *near = near_find(handle, handle->group);

	if (!handle->far)
		return 0;
	return near ? peers_window(handle->access->loop->node->peers,
				   near->node)
		    : PEER_WINDOW;
}

/* The oldest of those that are not needed now. */
static void make_room(struct mail_handle *handle)
{
	struct channel_near *oldest = NULL;
	unsigned count = 0;

	LIST_FOREACH (&handle->channels, it) {
		struct channel_near *near =
			LIST_ENTRY(it, struct channel_near, link);

		if (near->dead)
			continue;
		count++;
		if (!oldest && !near->watched)
			oldest = near;
	}
	if (count >= CHANNELS_MAX && oldest)
		near_kill(oldest);
}

static struct channel_near *near_open(struct mail_handle *handle,
				      uint32_t group, uint32_t node)
{
	struct channel_near *near = mem_zalloc(1, sizeof(*near));
	struct channel_hello hello = {
		.group = group,
		.user = buf_slice(&handle->access->user.name),
		.is_operator = mail_user_is_operator(&handle->access->user),
	};

	make_room(handle);
	near->owner = handle;
	near->group = group;
	near->wire = channel_wire_open(handle->access->loop->node, node, &hello,
				       handle->access->loop->executor,
				       &wire_ops, near);
	list_append(&handle->channels, &near->link);
	near->node = node;
	near->compared_ms = now_ms(handle);
	list_append(&handle->access->loop->channels, &near->in_loop);
	return near;
}

/*
 * Most often an OPEN follows, which replaces the watch. So LEAVE is sent only
 * when the serving end reports a change that the session no longer needs.
 */
void channels_leave(struct mail_handle *handle)
{
	LIST_FOREACH (&handle->channels, it) {
		struct channel_near *near =
			LIST_ENTRY(it, struct channel_near, link);

		near->owes_leave |= near->watched != 0;
		near->watched = 0;
	}
	handle->far = false;
	handle->floor = 0;
}

void channels_cancel(struct mail_handle *handle)
{
	LIST_FOREACH (&handle->channels, it) {
		struct channel_near *near =
			LIST_ENTRY(it, struct channel_near, link);

		if (!near->asking)
			continue;
		near->asking->cancelled = true;
		near_kill(near);
	}
}

void channels_close(struct mail_handle *handle)
{
	handle->far = false;
	LIST_FOREACH (&handle->channels, it)
		near_kill(LIST_ENTRY(it, struct channel_near, link));
}

/* ---- leaving sick and distant nodes ---- */

/* True: it is closed, and its request starts over with the best replica. */
static bool leave_if_avoided(struct channel_near *near)
{
	if (near->dead ||
	    !channel_route_has_better(near->owner->access->loop->node,
				      near->group, near->node))
		return false;
	if (near->asking)
		near->asking->tried = 0;
	near_kill(near);
	return true;
}

/* After an outage, a session returns to its own site. True: it is closed. */
static bool leave_if_distant(struct channel_near *near)
{
	uint64_t now = now_ms(near->owner);

	if (now - near->compared_ms < TUNED(nearer_check_ms, NEARER_CHECK_MS))
		return false;
	near->compared_ms = now;
	if (!channel_route_has_nearer(near->owner->access->loop->node,
				      near->group, near->node))
		return false;
	near_kill(near);
	return true;
}

struct review {
	struct task task;
	struct server_loop *loop;
};

static void review_channels(struct task *task)
{
	struct review *review = container_of(task, struct review, task);

	LIST_FOREACH (&review->loop->channels, it)
		leave_if_avoided(LIST_ENTRY(it, struct channel_near, in_loop));
	mem_free(review);
}

static void on_avoided(void *arg, const struct node_event *event unused_arg)
{
	const struct server *server = arg;

	for (unsigned i = 0; i < server->loop_count; i++) {
		struct review *review = mem_zalloc(1, sizeof(*review));

		review->loop = server->loops[i];
		task_post(review->loop->executor, &review->task,
			  review_channels);
	}
}

void channels_follow_health(struct server *server)
{
	node_subscribe(&server->node->events, NODE_EVENT_AVOIDED_CHANGED,
		       on_avoided, server);
}

/* ---- asking ---- */

static uint64_t floor_of(const struct far *far,
			 const struct mail_handle *handle)
{
	uint64_t floor = far->group == handle->group ? handle->floor : 0;
	uint64_t shown =
		far->takes_old
			? shown_index(handle->access->loop->node, far->group)
			: 0;

	return shown > floor ? shown : floor;
}

static void far_send(struct far *far, struct channel_near *near)
{
	struct imap_ask *ask = far->ask;
	struct channel_ask with = {
		.mailbox = far->mailbox,
		.floor = floor_of(far, near->owner),
		.base = near->base,
		.takes_old = far->takes_old,
	};
	struct buf out = { 0 };

	near->asking = far;
	far->sent = true;
	if (channel_ask_watches(ask->kind)) {
		near->watched = far->mailbox;
		near->owes_leave = false;
	}
	channel_ask_encode(ask, &with, &out);
	/* From now on both know it. */
	if (ask->kind == IMAP_ASK_SYNC)
		set_base(near,
			 container_of(ask, struct imap_ask_sync, ask)->view);
	channel_wire_send(near->wire, &out);
}

/* If this node may read its own copy, that is as good as another old one. */
static bool may_take_old(const struct far *far)
{
	return !far->takes_old && imap_ask_retries_stale(far->ask->kind) &&
	       (channel_is_far(far->op->access, far->group) ||
		!shown_allows_local(far->op->access->loop->node, far->group));
}

static void far_again(struct timer *timer)
{
	struct far *far = container_of(timer, struct far, again);

	far->tried = 0;
	far_try(far);
}

/* True: nobody could be asked, and all are asked again. */
static bool waits_for_links(struct far *far)
{
	struct server_loop *loop = far->op->access->loop;

	if (loop->stop || !node_peers_are_awaited(loop->node))
		return false;
	timer_set(io_loop_timers(loop->io), &far->again, NODE_LINKS_RETRY_MS);
	return true;
}

static void find_route(struct far *far)
{
	far->routed = true;
	far->count = channel_route(far->op->access->loop->node, far->group,
				   far->nodes, CHANNEL_NODES_MAX);
}

/* An early OPEN or STATUS gets one try: the ordinary one follows it. */
static bool is_early(struct imap_ask *ask)
{
	if (ask->kind == IMAP_ASK_STATUS)
		return container_of(ask, struct imap_ask_status, ask)
			->wants_directory_index;
	return ask->kind == IMAP_ASK_OPEN &&
	       container_of(ask, struct imap_ask_open, ask)
		       ->wants_directory_index;
}

static void far_try(struct far *far)
{
	struct mail_handle *handle = far->op->handle;
	struct channel_near *near = near_find(handle, far->group);

	if (!near && !far->routed)
		find_route(far);
	if (far->sent && is_early(far->ask)) {
		far_end(far, ERR_UNAVAILABLE);
		return;
	}
	if (!near && far->tried == far->count && waits_for_links(far))
		return;
	if (!near && far->tried == far->count && may_take_old(far)) {
		far->takes_old = true;
		far->tried = 0;
	}
	if (!near && far->tried < far->count)
		near = near_open(handle, far->group,
				 channel_route_next(handle->access->loop->node,
						    far->nodes, far->count,
						    &far->tried));
	if (near)
		far_send(far, near);
	else
		far_end(far, ERR_UNAVAILABLE);
}

struct flow_next imap_op_far(struct flow *flow, struct imap_ask *ask,
			     unsigned next)
{
	struct imap_op *op = flow->owner;
	uint32_t group = op->group;
	struct channel_near *near = near_find(op->handle, group);
	/* One that was opened as a last resort is not kept for ever. */
	bool has_channel =
		near &&
		!(ask->kind == IMAP_ASK_OPEN && leave_if_avoided(near)) &&
		!leave_if_distant(near);
	struct far *far = mem_zalloc(1, sizeof(*far));

	far->op = op;
	far->flow = flow;
	far->ask = ask;
	far->group = group;
	far->mailbox = op->mailbox;
	op->elsewhere = true;
	index_reuse_begin_mail(&op->handle->indexes, flow->node);
	/* An ESEARCH waits for an outage once, not for each mailbox. */
	far->takes_old = ask->kind == IMAP_ASK_SEARCH_IN &&
			 op->access->outage.group == group;
	timer_init(&far->again, far_again);
	if (!has_channel)
		find_route(far);
	if (has_channel || far->count > 0)
		far_try(far);
	else
		task_post(flow->home, &far->task, far_ended_late);
	return flow_wait(next);
}

/* ---- asks about the selected mailbox ---- */

/*
 * Ranges of one ask for rows with CHANGEDSINCE, where the other end can skip
 * unchanged messages. Without it, an answer has no more than a wide chunk.
 */
#define FAR_ROWS_MAX 16384

struct selected_op {
	struct imap_op op;
	const struct uidset *uids; /* the session's, of ROWS */
	struct uidset part;        /* what is asked of them; borrowed */
	uint32_t after;            /* their first UID after that; 0: none */
};

static void restore_rows(struct selected_op *op)
{
	struct imap_ask_rows *rows =
		container_of(op->op.ask, struct imap_ask_rows, ask);

	rows->uids = op->uids;
	if (rows->next == 0)
		rows->next = op->after;
}

static void limit_rows(struct selected_op *op)
{
	struct imap_ask_rows *rows =
		container_of(op->op.ask, struct imap_ask_rows, ask);
	size_t max = rows->changed_since ? FAR_ROWS_MAX : IMAP_ROWS_WIDE_CHUNK;
	size_t at = uidset_find(rows->uids, 0, rows->from);
	size_t left = rows->uids->count - at;

	op->uids = rows->uids;
	op->part = (struct uidset){
		.ranges = left > 0 ? op->uids->ranges + at : NULL,
		.count = left < max ? left : max,
	};
	op->after = left > max ? op->part.ranges[max].first : 0;
	rows->uids = &op->part;
}

enum {
	SEND,
	CHECK,
};

static struct flow_next send_request(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (op->ask->kind == IMAP_ASK_ROWS)
		limit_rows(flow->owner);
	return imap_op_far(flow, op->ask, CHECK);
}

/*
 * A client gets the effects of its write before the OK. So that read waits
 * until there is a replica again, as the write did.
 */
static struct flow_next check(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct mail_access *access = op->access;

	if (op->ask->kind == IMAP_ASK_ROWS)
		restore_rows(flow->owner);
	if (flow->err != ERR_UNAVAILABLE)
		return flow_end(flow, flow->err);
	op->again = mail_handle_comes_home(op->handle);
	if (op->again || !op->ask->promised || access->loop->stop ||
	    mail_access_is_deserted(access))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (access->hooks->expects)
		access->hooks->expects(access, false);
	op->again = true;
	return flow_delay(flow, FAR_AGAIN_MS, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[SEND] = { "reach a replica", send_request, THEN(CHECK) },
	[CHECK] = { "check the answer", check, THEN_END, TAKES_ERRORS },
};

const struct imap_op_type op_far =
	IMAP_OP("a read over a channel", steps, struct selected_op, NULL);
