/*
 * The envelope of a forwarded message, and the connections to the backends.
 *
 *   RCPT: enter the gate -> connect and MAIL (once for each backend) -> RCPT
 *
 * A recipient stays inside the gate until its backend has replied to the
 * message. Only a backend's verdict on a sender, a recipient or a message is
 * passed on as permanent; every other failure is a 451.
 */
#include "server/protocols/lmtp/forward.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/receipt.h"
#include "node/core/node.h"
#include "server/core/conn/server.h"
#include "server/protocols/lmtp/alias_retry.h"
#include "server/protocols/lmtp/forward_impl.h"
#include "server/protocols/lmtp/forward_share.h"

static struct timers *timers_of(const struct forward *forward)
{
	return io_loop_timers(forward->link->loop->io);
}

void forward_wake(struct forward *forward)
{
	if (forward->ask)
		timer_set(timers_of(forward), &forward->wake, 0);
}

void forward_answer(struct forward *forward)
{
	struct lmtp_ask *ask = forward->ask;

	forward->ask = NULL;
	forward->current = NULL;
	alias_retry_answer(forward->link, ask);
}

/* ---- results ---- */

static void leave_gate(struct forward_target *target)
{
	for (size_t i = 0; i < FORWARD_OWNERS_MAX; i++)
		gate_leave(&target->passes[i].gate);
}

/* The last word on a recipient. `reply` outlives the transaction. */
static void conclude(struct forward_target *target, const char *reply)
{
	leave_gate(target);
	list_remove(&target->link);
	target->answered = true;
	target->reply = reply;
	forward_wake(target->forward);
}

static const char *keep(const struct hop *hop, const char *reply)
{
	return arena_dup(hop->forward->arena, reply, strlen(reply));
}

static const char *temporary(const struct hop *hop, const char *why)
{
	return arena_printf(hop->forward->arena, "451 4.4.0 backend %.*s: %.*s",
			    SLICE_FMT(slice_first(hop->name, 64)),
			    LMTP_CLIENT_TEXT_MAX + 100, why);
}

/*
 * The reply to pass on for a backend's refusal. Codes such as 503 and 530 and a
 * loop (5.4.6) say that this setup is wrong, not the mail.
 */
static const char *pass_on(const struct hop *hop, const char *reply)
{
	bool verdict = reply[0] == '4' || strncmp(reply, "501", 3) == 0 ||
		       (reply[1] == '5' && reply[2] <= '4');

	if (reply[0] == '2' || (verdict && strncmp(reply + 1, "30", 2) != 0 &&
				strncmp(reply + 4, "5.4.6", 5) != 0))
		return keep(hop, reply);
	return temporary(hop, reply);
}

/* ---- connections ---- */

static void hop_close(struct hop *hop, const char *reply)
{
	struct forward *forward = hop->forward;
	struct forward_target *current = forward->current;
	const char *result = hop->state == HOP_ENDED ? NULL : reply;

	if (hop->state == HOP_CLOSED)
		return;
	if (hop->dial)
		forward_share_return(
			forward->link->loop->node->server->forwards, hop->name);
	lmtp_dial_close(&hop->dial);
	timer_stop(timers_of(forward), &hop->grace);
	buf_fini(&hop->early);
	hop->state = HOP_CLOSED;
	hop->failure = reply;
	while (!list_empty(&hop->targets))
		conclude(LIST_ENTRY(hop->targets.next, struct forward_target,
				    link),
			 result);
	if (current && current->hop == hop && !current->answered)
		conclude(current, reply);
	forward_wake(forward);
}

void hop_fail(struct hop *hop, const char *why)
{
	if (hop->state != HOP_CLOSED)
		hop_close(hop, temporary(hop, why));
}

static void send_rcpt(struct forward_target *target)
{
	target->hop->state = HOP_RCPT;
	lmtp_dial_rcpt(target->hop->dial, target->path);
}

static bool is_unknown_user(const char *reply)
{
	return strncmp(reply, "550 5.1.1", 9) == 0;
}

static void rcpt_replied(struct hop *hop, const char *reply)
{
	struct forward_target *target = hop->forward->current;
	struct slice stored = target->route.stored;

	hop->state = HOP_IDLE;
	if (reply[0] == '2') {
		target->answered = true;
		list_append(&hop->targets, &target->link);
		forward_wake(hop->forward);
	} else if (is_unknown_user(reply) && stored.len > 0 &&
		   !slice_eq(stored, target->path)) {
		/* The backend may know jane, but not jane@example.org. */
		target->path = stored;
		send_rcpt(target);
	} else if (is_unknown_user(reply) &&
		   target->route.home == DIRECTORY_HOME_LOCATED) {
		/* MUPDATE says that it is there, so it may be on the move. */
		conclude(target, temporary(hop, reply));
	} else {
		target->is_unknown = lmtp_reply_is_unknown_user(reply);
		conclude(target, pass_on(hop, reply));
	}
}

static void mail_replied(struct hop *hop, const char *reply)
{
	if (reply[0] == '2')
		send_rcpt(hop->forward->current);
	else if (strncmp(reply, "501", 3) == 0 ||
		 strncmp(reply, "552", 3) == 0 || strncmp(reply, "553", 3) == 0)
		hop_close(hop, keep(hop, reply));
	else
		hop_fail(hop, reply);
}

static void data_replied(struct hop *hop, const char *reply)
{
	if (reply[0] != '3') {
		hop_fail(hop, reply);
		return;
	}
	hop->state = HOP_MESSAGE;
	lmtp_dial_add(hop->dial, buf_slice(&hop->early));
	buf_fini(&hop->early);
	forward_wake(hop->forward);
}

static void delivery_replied(struct hop *hop, const char *reply)
{
	conclude(LIST_ENTRY(hop->targets.next, struct forward_target, link),
		 pass_on(hop, reply));
	if (list_empty(&hop->targets))
		hop_close(hop, NULL);
}

static void hop_replied(struct hop *hop, const char *reply)
{
	switch (hop->state) {
	case HOP_MAIL:
		mail_replied(hop, reply);
		break;
	case HOP_RCPT:
		rcpt_replied(hop, reply);
		break;
	case HOP_DATA:
		data_replied(hop, reply);
		break;
	case HOP_ENDED:
		delivery_replied(hop, reply);
		break;
	case HOP_OPENING:
	case HOP_IDLE:
	case HOP_MESSAGE:
	case HOP_CLOSED:
		PANIC("reply in state %d", (int)hop->state);
	}
}

static void log_lost(const struct hop *hop, const char *why)
{
	struct log_event event;

	client_event(&hop->forward->link->dialog.head.client, "forward_lost",
		     &event);
	log_event_text(&event, "backend", hop->name);
	log_event_str(&event, "reason", why);
	log_event_write(&event, LOG_LEVEL_WARN);
}

static void hop_event(void *owner, enum lmtp_dial_event event, const char *text)
{
	struct hop *hop = owner;

	switch (event) {
	case LMTP_DIAL_READY:
		hop->state = HOP_MAIL;
		lmtp_dial_mail(hop->dial, &hop->forward->envelope);
		break;
	case LMTP_DIAL_REPLY:
		hop_replied(hop, text);
		break;
	case LMTP_DIAL_ROOM:
		forward_wake(hop->forward);
		break;
	case LMTP_DIAL_FAILED:
		if (hop->state == HOP_ENDED)
			log_lost(hop, text); /* no refusal will tell it */
		hop_fail(hop, text);
		break;
	}
}

/* A backend that has the whole message keeps a migration waiting. */
static void grace_over(struct timer *timer)
{
	struct hop *hop = container_of(timer, struct hop, grace);

	if (hop->forward->link->loop->stop)
		hop_fail(hop, "this server is stopping");
	else if (hop->state != HOP_ENDED)
		hop_fail(hop, "a recipient is being migrated, try again");
}

static void start_grace(struct hop *hop)
{
	if (hop && hop->state != HOP_CLOSED && !timer_is_set(&hop->grace))
		timer_set(timers_of(hop->forward), &hop->grace,
			  TUNED(forward_grace_ms, FORWARD_GRACE_MS));
}

static void hop_connect(struct hop *hop,
			const struct directory_backend *backend)
{
	struct lmtp_link *link = hop->forward->link;
	struct node *node = link->loop->node;
	const struct lmtp_dial_options options = {
		.backend = backend,
		.sealer = &node->sealer,
		.hostname = node->settings->hostname,
		.client = &link->dialog.head.client.addr,
		.ttl = hop->forward->envelope.ttl - 1,
		.cluster = node->identity.cluster,
		.notify = hop_event,
		.owner = hop,
	};

	if (backend->lmtp.len == 0) {
		hop_fail(hop, "it has no LMTP address");
	} else if (hop->forward->envelope.ttl <= 1) {
		hop_fail(hop, "the mail has passed too many proxies (a loop)");
	} else if (!forward_share_take(node->server->forwards, hop->name)) {
		hop_fail(hop, "too many deliveries are being forwarded");
	} else {
		hop->dial = lmtp_dial_open(link->loop->io, &options);
	}
}

/*
 * NULL: the transaction has too many. A RCPT cannot be taken back, so members
 * of an alias who may have the message already get a connection of their own.
 */
static struct hop *hop_get(struct forward *forward,
			   const struct directory_backend *backend,
			   uint64_t receipts)
{
	bool crowded = forward->hop_count >= FORWARD_BACKENDS_MAX / 2;
	struct hop *hop;

	for (unsigned i = 0; i < forward->hop_count; i++)
		if (slice_eq(forward->hops[i].name, backend->name) &&
		    (crowded || forward->hops[i].receipts == receipts))
			return &forward->hops[i];
	if (forward->hop_count == FORWARD_BACKENDS_MAX)
		return NULL;
	hop = &forward->hops[forward->hop_count++];
	hop->forward = forward;
	hop->receipts = receipts;
	hop->name = arena_slice(forward->arena, backend->name);
	list_init(&hop->targets);
	timer_init(&hop->grace, grace_over);
	hop_connect(hop, backend);
	return hop;
}

/* ---- the gate ---- */

static struct forward_target *target_of(struct gate_pass *pass)
{
	return container_of(pass, struct forward_pass, gate)->target;
}

static void gate_hurry(struct gate_pass *pass)
{
	start_grace(target_of(pass)->hop);
}

/* The user may live elsewhere now, so the request starts again. */
static void gate_opened(struct gate_pass *pass, enum err err)
{
	struct forward_target *target = target_of(pass);
	struct forward *forward = target->forward;
	struct lmtp_ask *ask = forward->ask;

	if (err) {
		conclude(target, "451 4.2.0 the mailbox is not available, try "
				 "again");
		return;
	}
	timer_stop(timers_of(forward), &forward->wake);
	forward->ask = NULL;
	forward->current = NULL;
	deliver_recipient(forward->link, ask);
}

/* False: one pass waits, and the others are outside. */
static bool enter_gate(struct forward_target *target, struct store_txn *txn)
{
	for (size_t i = 0; i < FORWARD_OWNERS_MAX; i++) {
		struct forward_pass *pass = &target->passes[i];

		gate_pass_init(&pass->gate, target->forward->link->loop,
			       gate_opened);
		pass->gate.hurry = gate_hurry;
		pass->target = target;
	}
	for (size_t i = 0; i < FORWARD_OWNERS_MAX; i++) {
		struct slice owner = target->route.owners[i];
		struct gate_pass *pass = &target->passes[i].gate;

		if (owner.len == 0 ||
		    (target->route.shared ? gate_enter_tree(pass, txn, owner)
					  : gate_enter(pass, txn, owner)))
			continue;
		while (i-- > 0)
			gate_leave(&target->passes[i].gate);
		return false;
	}
	return true;
}

/* ---- RCPT ---- */

static void answer_recipient(struct forward *forward)
{
	struct lmtp_ask_recipient *ask =
		container_of(forward->ask, struct lmtp_ask_recipient, ask);
	struct forward_target *target = forward->current;

	if (!target->answered)
		return;
	if (target->is_unknown &&
	    target->catch_all_count + target->catch_all_contacts > 0) {
		ask->member_count = target->catch_all_count;
		ask->contact_count = target->catch_all_contacts;
	} else if (target->is_unknown && ask->deferral) {
		ask->ask.err = ERR_UNAVAILABLE;
		ask->reply = ask->deferral;
	} else if (target->reply) {
		ask->ask.err = ERR_UNAVAILABLE;
		ask->bounce = bounce_of_backend(target->reply);
		ask->reply = target->reply;
	} else {
		target->answered = false;
		ask->target = &target->head;
		forward->has_targets = true;
	}
	forward_answer(forward);
}

static void woken(struct timer *timer)
{
	struct forward *forward = container_of(timer, struct forward, wake);

	if (forward->current)
		answer_recipient(forward);
	else if (forward->ask)
		forward_message_advance(forward);
}

static struct forward *forward_get(struct lmtp_link *link,
				   const struct lmtp_ask_recipient *ask)
{
	struct forward *forward = link->forward;

	if (forward)
		return forward;
	forward = mem_zalloc(1, sizeof(*forward));
	forward->link = link;
	forward->arena = ask->ask.arena;
	forward->envelope = *ask->envelope;
	timer_init(&forward->wake, woken);
	link->forward = forward;
	return forward;
}

void forward_recipient(struct lmtp_link *link, struct lmtp_ask_recipient *ask,
		       struct store_txn *txn, const struct forward_route *route)
{
	struct forward *forward = forward_get(link, ask);
	struct forward_target *target =
		ARENA_NEW(forward->arena, struct forward_target);

	forward->ask = &ask->ask;
	forward->current = target;
	target->forward = forward;
	target->address = ask->address;
	target->path = ask->written;
	target->catch_all_count = ask->member_count;
	target->catch_all_contacts = ask->contact_count;
	ask->member_count = ask->contact_count = 0;
	target->route = *route;
	target->route.backend = (struct directory_backend){ 0 };
	list_init(&target->link);
	if (!enter_gate(target, txn))
		return;
	alias_retry_identify(link, txn, ask, &target->head);
	target->hop = hop_get(
		forward, &route->backend,
		receipt_class(txn, target->head.envelope, target->head.member));
	if (!target->hop)
		conclude(target, "452 4.5.3 too many recipients");
	else if (target->hop->state == HOP_CLOSED)
		conclude(target, target->hop->failure);
	else if (target->hop->state == HOP_IDLE)
		send_rcpt(target);
	if (link->loop->stop)
		start_grace(target->hop);
}

/* ---- the end ---- */

void forward_interrupt(struct lmtp_port *port)
{
	struct lmtp_link *link = container_of(port, struct lmtp_link, port);
	struct forward *forward = link->forward;

	if (!forward)
		return;
	if (forward->current && !forward->current->hop)
		conclude(forward->current,
			 "451 4.3.2 the connection is ending");
	for (unsigned i = 0; i < forward->hop_count; i++) {
		struct hop *hop = &forward->hops[i];

		/* A client that is gone will send the message again. */
		if (hop->state != HOP_ENDED && !link->dialog.head.stream)
			hop_fail(hop, "the client has closed the connection");
		else
			start_grace(hop);
	}
}

void forward_reset(struct lmtp_port *port)
{
	struct lmtp_link *link = container_of(port, struct lmtp_link, port);
	struct forward *forward = link->forward;

	if (!forward)
		return;
	MUST(!forward->ask && !forward->local_busy && !forward->upload);
	for (unsigned i = 0; i < forward->hop_count; i++)
		hop_close(&forward->hops[i], NULL);
	timer_stop(timers_of(forward), &forward->wake);
	link->forward = NULL;
	mem_free(forward);
}
