/*
 * The sender of outgoing mail (sender.h). An attempt is a flow for one entry.
 *
 * An attempt that fails in between changes nothing more, and the entry is found
 * again. A redirect may then be sent twice. A reply is not: see may_repeat.
 *
 * An attempt takes its entry before the message can go anywhere. That fails if
 * the entry was deleted, and a taken entry cannot be deleted. Just before, it
 * judges the owner again and counts the recipient
 * (docs/design/mail/sending.md).
 */
#include "server/mail/sieve/sender.h"

#include <inttypes.h>

#include "base/backoff.h"
#include "base/fault.h"
#include "base/log_event.h"
#include "base/panic.h"
#include "cluster/access/actor.h"
#include "cluster/directory/undo/undo.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/accounts/recipient/sending_limit.h"
#include "server/core/conn/server.h"
#include "server/core/outbound/lmtp_dial.h"
#include "server/core/settings/majority.h"
#include "server/mail/sieve/bounce.h"
#include "server/mail/sieve/redirect_return.h"
#include "server/mail/sieve/relay_send.h"

#define NO_RELAY "smtp.relay is not set"

#define SCAN_MS 500
#define STOP_MS 4000 /* for the reply to a final dot */
#define TAKEN_MS                                                     \
	(SMTP_DELIVERY_MS + 60000) /* then its sender counts as dead \
				    */

/* Delays double from the first to the last. */
#define RELAY_FIRST_MS 1000 /* the relay is down */
#define RELAY_LAST_MS 60000
#define ENTRY_FIRST_MS (60 * 1000) /* it has deferred one message */
#define ENTRY_LAST_MS (60 * 60 * 1000)

#define WAIT_MS (60 * 1000) /* until an owner who must wait is judged again */

/* What the state of its owner means for an entry. */
enum verdict {
	MAY_GO,
	MUST_WAIT,
	IS_REFUSED,
	IS_ORPHANED,     /* the user whose rule has made it is removed */
	IS_MISADDRESSED, /* a bounce's address may be another person's by now */
};

struct attempt {
	struct sender *sender; /* NULL: not in use */
	struct node_group *group;
	struct arena arena;
	struct outbox_entry entry;
	struct sha256 body;
	struct relay_send *send;
	struct relay_split split;
	struct slice author;       /* as in struct relay_order */
	enum relay_result relayed; /* its last result */
	bool ending;   /* TAKE or the final dot is under way, or past */
	bool checking; /* RECHECK or COUNT is under way */
	bool taking;   /* TAKE is under way */
	bool outdone;  /* the entry is not this attempt's to change */
	enum verdict verdict;
	struct sending_count count;
	enum sender_count result;
	const char *reason;
	bool has_room; /* refused mail may stay in the queue */
	struct buf bounce;
	bool progress; /* its last command was applied */

	struct flow flow;
	struct redirect_return back;
};

struct sender {
	struct job job;
	struct timer stop_timer; /* ends the wait for final dots */
	struct attempt attempts[SENDER_ATTEMPTS_MAX];

	uint64_t waiting; /* in the groups that this node leads */
	struct {          /* the last entry that stayed after a refusal */
		const struct node_group *group;
		uint64_t id;
		bool is_queued;
	} held;
	struct buf relay_error;  /* empty: it was reached last time */
	unsigned relay_failures; /* in a row */
	uint64_t relay_next_ms;  /* monotonic */
	_Atomic uint64_t counts[SENDER_COUNTS];
};

/* The majority's relay may take what this node's does not. */
static bool may_give_up(const struct node *node)
{
	return majority_agrees_now(node, node->settings, CONFIG_RELAYS);
}

/* The time for which it had to wait is no part of an entry's age. */
static uint64_t age_begins_ms(const struct outbox_entry *entry)
{
	return entry->wait_end_ms > entry->queued_ms ? entry->wait_end_ms
						     : entry->queued_ms;
}

static bool is_expired(const struct sender *sender,
		       const struct outbox_entry *entry)
{
	return node_expiry_time_ms(sender->job.node) >=
		       age_begins_ms(entry) +
			       sender->job.node->settings->smtp.lifetime_ms &&
	       may_give_up(sender->job.node);
}

/* A time beyond the longest delay comes from a clock that was ahead. */
static bool is_due(const struct sender *sender,
		   const struct outbox_entry *entry)
{
	uint64_t now_ms = node_time_ms(sender->job.node);

	return entry->due_ms <= now_ms ||
	       entry->due_ms - now_ms > ENTRY_LAST_MS + TIME_TOLERANCE_MS;
}

/* Is there something to do for the entry now? */
static bool is_ready(const struct sender *sender,
		     const struct outbox_entry *entry)
{
	return !sender->job.is_stopped && is_due(sender, entry) &&
	       (entry->taken || entry->returns || is_expired(sender, entry) ||
		job_now_ms(&sender->job) >= sender->relay_next_ms);
}

/* Such mail is better sent twice than not at all. A reply is not. */
static bool may_repeat(const struct outbox_entry *entry)
{
	return entry->mail.kind == OUTBOX_REDIRECT ||
	       entry->mail.kind == OUTBOX_LIST ||
	       entry->mail.kind == OUTBOX_INVITATION ||
	       entry->mail.kind == OUTBOX_SUBMISSION ||
	       entry->mail.kind == OUTBOX_BOUNCE;
}

static bool has_cancel(const struct node *node)
{
	return node_has(node, FEATURE_OUTBOX_CANCEL);
}

/* ---- an attempt ---- */

enum {
	REFRESH,
	REFRESH_OWNERS,
	SEND,
	RECHECK,
	COUNT,
	TAKE,
	FINAL_DOT,
	JUDGE,
	SETTLE,
	RETURN,
	RETURNED,
	GROUP_MAIL,
	BOUNCE,
	DEFER,
	CHANGED
};

void sender_log_recipient(struct log_event *event,
			  const struct outbox_mail *mail)
{
	struct buf to = { 0 };

	outbox_describe_recipient(mail, &to);
	log_event_text(event, "to", buf_slice(&to));
	buf_fini(&to);
}

static void log_result(struct attempt *attempt, bool returned)
{
	const struct outbox_entry *entry = &attempt->entry;
	struct log_event event;

	log_event_begin(&event, "outgoing");
	log_event_str(&event, "id",
		      arena_printf(&attempt->arena, "%" PRIu32 "-%" PRIu64,
				   attempt->group->number, entry->id));
	log_event_str(&event, "kind", outbox_kind_name(entry->mail.kind));
	log_event_str(&event, "result", sender_count_name(attempt->result));
	log_event_text(&event, "user", entry->owner.name);
	sender_log_recipient(&event, &entry->mail);
	if (returned)
		log_event_str(&event, "stored", "INBOX");
	log_event_str(&event, "reason", attempt->reason);
	log_event_write(&event, attempt->result == SENDER_SENT
					? LOG_LEVEL_INFO
					: LOG_LEVEL_WARN);
	atomic_fetch_add(&attempt->sender->counts[attempt->result], 1);
}

static struct flow_next propose(struct attempt *attempt,
				enum outbox_action action, uint64_t delay_ms,
				unsigned next)
{
	struct mailgroup_outbox command = {
		.action = action,
		.id = attempt->entry.id,
		.version = attempt->entry.version,
		.delay_ms = (uint32_t)delay_ms,
		.bounce = buf_slice(&attempt->bounce),
		.last_id = UINT64_MAX,
		.user = attempt->entry.owner.id,
		.automatic = outbox_is_automatic(attempt->entry.mail.kind),
		.refused = buf_slice(&attempt->split.refused),
		.tried = attempt->split.tried,
	};
	enum err err;

	if (action == OUTBOX_DEFER || action == OUTBOX_STALL ||
	    action == OUTBOX_WAIT)
		command.error = slice_first(slice_str(attempt->reason),
					    OUTBOX_ERROR_MAX);
	err = mailgroup_outbox_encode(&command, flow_command(&attempt->flow));
	MUST(!err);
	return flow_propose(&attempt->flow, attempt->group->number,
			    MAILGROUP_OUTBOX, err, next);
}

static struct flow_next remove_entry(struct attempt *attempt, bool returned)
{
	log_result(attempt, returned);
	return propose(attempt, OUTBOX_REMOVE, 0, CHANGED);
}

/* Step `next` calls note_taken. What may be repeated stays due. */
static struct flow_next take_entry(struct attempt *attempt, unsigned next)
{
	bool repeats = may_repeat(&attempt->entry);

	if (attempt->entry.taken ||
	    (repeats && !has_cancel(attempt->flow.node)))
		return flow_go(&attempt->flow, next);
	attempt->taking = true;
	return propose(attempt, OUTBOX_TAKE,
		       repeats ? 0 : TUNED(outgoing_taken_ms, TAKEN_MS), next);
}

static void note_taken(struct attempt *attempt)
{
	if (attempt->taking && !attempt->flow.err) {
		CRASH_POINT("outgoing_taken");
		attempt->entry.version++;
		attempt->entry.taken = true;
	}
	attempt->taking = false;
}

/* No message can be sent now. The waiting entries get the reason. */
static struct flow_next stall(struct attempt *attempt)
{
	if (attempt->sender->job.is_stopped || !has_cancel(attempt->flow.node))
		return flow_end(&attempt->flow, ERR_UNAVAILABLE);
	return propose(attempt, OUTBOX_STALL, 0, CHANGED);
}

/* There will be no further attempt. */
static struct flow_next settle_as(struct attempt *attempt,
				  enum sender_count result)
{
	attempt->result = result;
	return flow_go(&attempt->flow, SETTLE);
}

static struct flow_next refresh(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	return flow_read_index(flow, attempt->group->number, REFRESH_OWNERS);
}

/* Without a majority of the directory, the relay is not even called. */
static struct flow_next refresh_owners(struct flow *flow)
{
	return flow_read_index(flow, 0, SEND);
}

static enum err read_entry(struct flow *flow, struct store_txn *txn)
{
	struct attempt *attempt = flow->owner;
	struct outbox_entry *entry = &attempt->entry;
	struct slice *const texts[] = { &entry->mail.sender,
					&entry->mail.recipient,
					&entry->mail.text, &entry->owner.name,
					&entry->error };
	struct mailgroup_usage totals = outbox_totals(txn);
	struct mailgroup_row row;

	if (!outbox_first_due(txn, entry) || !is_ready(attempt->sender, entry))
		return ERR_NOTFOUND;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		*texts[i] = arena_slice(&attempt->arena, *texts[i]);
	if (entry->uid != 0 &&
	    mailgroup_row_find(txn, OUTBOX_MAILBOX, 0, entry->uid,
			       MAILGROUP_FIXED, &row))
		attempt->body = row.hash;
	attempt->has_room = totals.messages < OUTBOX_USER_MESSAGES_MAX / 2 &&
			    totals.octets < OUTBOX_USER_BYTES_MAX / 2;
	return ERR_NONE;
}

static void note_relay(struct sender *sender, const char *error)
{
	uint64_t now_ms = job_now_ms(&sender->job);

	buf_clear(&sender->relay_error);
	if (!error) {
		sender->relay_failures = 0;
		sender->relay_next_ms = 0;
		return;
	}
	buf_add_str(&sender->relay_error, error);
	if (now_ms < sender->relay_next_ms)
		return; /* another attempt has just failed too */
	sender->relay_next_ms =
		now_ms + TUNED(relay_retry_ms,
			       backoff_ms(++sender->relay_failures,
					  RELAY_FIRST_MS, RELAY_LAST_MS));
}

static void on_relay(void *owner, enum relay_result result, const char *text)
{
	struct attempt *attempt = owner;

	attempt->relayed = result;
	if (result != RELAY_ENDING) {
		attempt->send = NULL;
		attempt->reason = arena_printf(&attempt->arena, "%s", text);
		note_relay(attempt->sender, result == RELAY_DOWN ? text : NULL);
	}
	flow_resume(&attempt->flow, ERR_NONE);
}

/* A signer trusts the name, so mail that is only passed on must have none. */
static void find_author(struct attempt *attempt, struct store_txn *txn)
{
	const struct outbox_owner *owner = &attempt->entry.owner;
	enum outbox_kind kind = attempt->entry.mail.kind;
	struct directory_user user;

	if (owner->id == 0 ||
	    (kind != OUTBOX_SUBMISSION && kind != OUTBOX_INVITATION &&
	     kind != OUTBOX_VACATION && kind != OUTBOX_NOTIFY &&
	     kind != OUTBOX_NOTICE))
		return;
	attempt->author = owner->name;
	if ((!directory_user_find(txn, owner->name, &user) ||
	     user.id != owner->id) &&
	    undo_user_find(txn, owner->id, &user))
		attempt->author = arena_slice(&attempt->arena, user.name);
}

/* A wrong relay that accepts a redirect may get the only copy. */
static enum err check_relay(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct attempt *attempt = flow->owner;

	find_author(attempt, txn);
	if (!settings->smtp.relay)
		attempt->reason = NO_RELAY;
	else if (!settings->local_addresses &&
		 majority_opposes(flow->node, settings, NULL, CONFIG_RELAYS,
				  txn))
		attempt->reason = MAJORITY_DIFFERS;
	return ERR_NONE;
}

static enum verdict because(struct attempt *attempt, enum verdict verdict,
			    const char *reason)
{
	attempt->reason = reason;
	return verdict;
}

static enum verdict judge_count(struct attempt *attempt, struct store_txn *txn,
				struct slice name)
{
	bool is_automatic = outbox_is_automatic(attempt->entry.mail.kind);

	if (!outbox_may_wait(&attempt->entry) ||
	    !sending_check(attempt->flow.node, txn,
			   arena_slice(&attempt->arena, name),
			   is_automatic ? SENDING_AUTOMATIC : SENDING_OWN,
			   &attempt->count))
		return MAY_GO;
	return because(attempt, MUST_WAIT,
		       arena_printf(&attempt->arena,
				    "the user has reached the sending limit of "
				    "%" PRIu32 " recipients an hour",
				    attempt->count.limit));
}

/* A leaver's last mail goes out, but a removal releases nothing. */
static enum verdict judge_removed(struct attempt *attempt,
				  struct store_txn *txn)
{
	const struct outbox_entry *entry = &attempt->entry;
	const char *reason = "its user was removed";

	if (outbox_is_automatic(entry->mail.kind))
		return because(attempt, IS_ORPHANED, reason);
	if (entry->wait_end_ms == 0 &&
	    !undo_user_was_stopped(txn, entry->owner.id))
		return judge_count(attempt, txn, entry->owner.name);
	return because(attempt,
		       undo_user_is_kept(txn, entry->owner.id) ? MUST_WAIT
							       : IS_REFUSED,
		       reason);
}

static enum verdict judge_owner(struct attempt *attempt, struct store_txn *txn)
{
	const struct outbox_entry *entry = &attempt->entry;
	struct directory_user user;
	bool has_name = directory_user_find(txn, entry->owner.name, &user) &&
			user.id == entry->owner.id;

	if (entry->owner.id == 0 || entry->mail.of_site)
		return MAY_GO;
	if (entry->mail.kind == OUTBOX_BOUNCE)
		return has_name ? MAY_GO
				: because(attempt, IS_MISADDRESSED,
					  "its user was renamed or removed");
	if (undo_user_is_removed(txn, entry->owner.id))
		return judge_removed(attempt, txn);
	if (entry->returns)
		return because(
			attempt, IS_REFUSED,
			"an administrator has removed it from the queue");
	if (!has_name && !undo_user_find(txn, entry->owner.id, &user))
		return judge_count(attempt, txn, entry->owner.name);
	if (account_is_dormant(txn, &user))
		return because(attempt, IS_REFUSED, SENDER_NOT_ABLE);
	if (!account_is_able(txn, &user, ACCOUNT_QUEUES))
		return because(attempt, MUST_WAIT, "the user is disabled");
	if (!account_is_able(txn, &user, ACCOUNT_SENDS))
		return because(attempt, MUST_WAIT, "the user is locked");
	return judge_count(attempt, txn, user.name);
}

static enum err check_owner(struct flow *flow, struct store_txn *txn)
{
	struct attempt *attempt = flow->owner;

	attempt->verdict = judge_owner(attempt, txn);
	return ERR_NONE;
}

/* The entry is not sent now. */
static struct flow_next follow_verdict(struct attempt *attempt)
{
	MUST(attempt->verdict != MAY_GO);
	if (attempt->verdict == MUST_WAIT &&
	    !node_has(attempt->flow.node, FEATURE_LOCKS))
		return flow_go(&attempt->flow, DEFER);
	if (attempt->verdict == MUST_WAIT)
		return propose(attempt, OUTBOX_WAIT,
			       TUNED(outgoing_wait_ms, WAIT_MS), CHANGED);
	if (attempt->verdict == IS_MISADDRESSED) {
		attempt->result = SENDER_REFUSED;
		return take_entry(attempt, RETURN);
	}
	/* The only copy of a message waits for an undelete. */
	if (attempt->verdict == IS_ORPHANED &&
	    outbox_is_only_copy(&attempt->entry))
		return flow_go(&attempt->flow, DEFER);
	return settle_as(attempt, SENDER_REFUSED);
}

static struct flow_next send_entry(struct flow *flow)
{
	struct attempt *attempt = flow->owner;
	enum err err = flow_read(flow, attempt->group->number, read_entry);

	if (err)
		return flow_end(flow, err);
	if (attempt->entry.taken) {
		attempt->reason = "the node that was sending it has failed";
		return may_repeat(&attempt->entry)
			       ? propose(attempt, OUTBOX_DEFER, 0, CHANGED)
			       : settle_as(attempt, SENDER_UNKNOWN);
	}
	err = flow_read(flow, 0, check_owner);
	if (err)
		return flow_end(flow, err);
	if (attempt->verdict != MUST_WAIT &&
	    is_expired(attempt->sender, &attempt->entry)) {
		attempt->reason = "it was not sent within smtp.queue_lifetime";
		return settle_as(attempt, SENDER_EXPIRED);
	}
	if (attempt->verdict != MAY_GO)
		return follow_verdict(attempt);
	err = flow_read(flow, 0, check_relay);
	if (err)
		return flow_end(flow, err);
	if (attempt->reason) {
		note_relay(attempt->sender, attempt->reason);
		return stall(attempt);
	}
	attempt->send = relay_send_start(&(struct relay_order){
		flow->node, attempt->group->number, &attempt->entry,
		attempt->body, on_relay, attempt, false, &attempt->split,
		attempt->author });
	return flow_wait(RECHECK);
}

/* The dialogue with the relay may have taken minutes. */
static struct flow_next recheck(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	if (attempt->relayed != RELAY_ENDING)
		return flow_go(flow, JUDGE);
	attempt->checking = true;
	return flow_read_directory(flow, check_owner, COUNT);
}

/* After a failure the message is not ended; the next attempt sees why. */
static struct flow_next count_recipient(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	if (flow->err || attempt->verdict != MAY_GO)
		return flow_check(flow, flow->err ? flow->err : ERR_DENIED,
				  TAKE);
	return sending_count_await(flow, &attempt->count, TAKE);
}

static struct flow_next take(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	attempt->checking = false;
	if (flow->err || attempt->sender->job.is_stopped)
		return flow_check(flow, flow->err ? flow->err : ERR_UNAVAILABLE,
				  FINAL_DOT);
	CRASH_POINT("outgoing_before_dot");
	attempt->ending = true;
	flow->node->server->hiding++;
	return take_entry(attempt, FINAL_DOT);
}

static struct flow_next final_dot(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	note_taken(attempt);
	if (flow->err) {
		attempt->outdone = true;
		relay_send_cancel(attempt->send, err_text(flow->err));
		return flow_wait(JUDGE);
	}
	relay_send_end(attempt->send);
	return flow_wait(JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct attempt *attempt = flow->owner;
	bool stopping = attempt->sender->job.is_stopped && !attempt->ending;

	if (attempt->outdone || stopping)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (attempt->relayed == RELAY_DOWN)
		return stall(attempt);
	if (attempt->relayed == RELAY_SENT) {
		CRASH_POINT("outgoing_sent");
		return settle_as(attempt, SENDER_SENT);
	}
	if (attempt->relayed == RELAY_REFUSED && may_give_up(flow->node))
		return settle_as(attempt, SENDER_REFUSED);
	if (attempt->relayed == RELAY_UNKNOWN && !may_repeat(&attempt->entry))
		return settle_as(attempt, SENDER_UNKNOWN);
	return flow_go(flow, DEFER);
}

static void on_returned(struct redirect_return *back)
{
	flow_resume(&((struct attempt *)back->owner)->flow, back->err);
}

/* A redirect that was not sent goes to INBOX; a user's own mail bounces. */
static struct flow_next settle(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	if (attempt->result != SENDER_SENT &&
	    (attempt->entry.owner.id == 0 ||
	     attempt->entry.mail.kind == OUTBOX_INVITATION ||
	     attempt->entry.mail.kind == OUTBOX_SUBMISSION))
		return flow_go(flow, GROUP_MAIL);
	if (attempt->result == SENDER_SENT || attempt->entry.uid == 0 ||
	    attempt->entry.has_copy)
		return remove_entry(attempt, false);
	return take_entry(attempt, RETURN);
}

static struct flow_next return_redirect(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	note_taken(attempt);
	attempt->back = (struct redirect_return){
		.node = attempt->sender->job.node,
		.owner = attempt,
		.group = attempt->group->number,
		.entry = &attempt->entry,
		.body = attempt->body,
	};
	redirect_return_start(&attempt->back, on_returned);
	return flow_wait(RETURNED);
}

static struct flow_next returned(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	if (flow->err && flow->err != ERR_NOTFOUND) {
		attempt->reason = arena_printf(
			&attempt->arena,
			"%s; cannot store the message in INBOX: %s",
			attempt->reason, err_text(flow->err));
		return flow_go(flow, DEFER);
	}
	CRASH_POINT("outgoing_returned");
	return remove_entry(attempt, !flow->err);
}

static enum err compose_bounce(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	bounce_compose(flow->node, &attempt->entry, &attempt->body,
		       attempt->reason, &attempt->bounce);
	return ERR_NONE;
}

/*
 * An alias or group has no INBOX, so the sender is told. Mail without a sender,
 * such as that bounce, stays in the queue for the administrator to see.
 */
static struct flow_next group_mail(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	if (attempt->entry.mail.sender.len > 0)
		return flow_on_pool(flow, compose_bounce, BOUNCE);
	if (attempt->result != SENDER_REFUSED || !attempt->has_room)
		return remove_entry(attempt, false);
	attempt->sender->held.group = attempt->group;
	attempt->sender->held.id = attempt->entry.id;
	return flow_go(flow, DEFER);
}

static struct flow_next bounce(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	log_result(attempt, false);
	return propose(attempt, OUTBOX_FAIL, 0, CHANGED);
}

/* Waiting as long as the entry is old doubles the delay each time. */
static struct flow_next defer(struct flow *flow)
{
	struct attempt *attempt = flow->owner;
	uint64_t delay_ms = TUNED(outgoing_retry_ms, ENTRY_FIRST_MS);
	uint64_t now_ms = node_time_ms(flow->node);

	if (now_ms > age_begins_ms(&attempt->entry) + delay_ms)
		delay_ms = now_ms - age_begins_ms(&attempt->entry);
	if (attempt->split.refused.len > 0)
		attempt->entry.mail.recipient =
			buf_slice(&attempt->split.refused);
	attempt->result = SENDER_DEFERRED;
	log_result(attempt, false);
	return propose(attempt, OUTBOX_DEFER,
		       delay_ms < ENTRY_LAST_MS ? delay_ms : ENTRY_LAST_MS,
		       CHANGED);
}

static struct flow_next changed(struct flow *flow)
{
	struct attempt *attempt = flow->owner;

	attempt->progress = flow->proposal.recorded;
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the queue", refresh, THEN(REFRESH_OWNERS) },
	[REFRESH_OWNERS] = { "refresh the directory", refresh_owners,
			     THEN(SEND) },
	[SEND] = { "send the message", send_entry,
		   THEN(RECHECK, SETTLE, RETURN, DEFER, CHANGED), WAITS_LONG },
	[RECHECK] = { "judge the owner again", recheck, THEN(COUNT, JUDGE) },
	[COUNT] = { "count the recipient", count_recipient, THEN(TAKE),
		    TAKES_ERRORS },
	[TAKE] = { "take the entry", take, THEN(FINAL_DOT), TAKES_ERRORS },
	[FINAL_DOT] = { "end the message", final_dot, THEN(JUDGE), TAKES_ERRORS,
			WAITS_LONG },
	[JUDGE] = { "read the reply", judge, THEN(SETTLE, DEFER, CHANGED) },
	[SETTLE] = { "remove or return the entry", settle,
		     THEN(RETURN, GROUP_MAIL, CHANGED) },
	[RETURN] = { "return a redirect", return_redirect, THEN(RETURNED) },
	[RETURNED] = { "remove a returned entry", returned,
		       THEN(DEFER, CHANGED), TAKES_ERRORS },
	[GROUP_MAIL] = { "give up a group's mail", group_mail,
			 THEN(BOUNCE, DEFER, CHANGED) },
	[BOUNCE] = { "queue the bounce", bounce, THEN(CHANGED) },
	[DEFER] = { "defer the entry", defer, THEN(CHANGED) },
	[CHANGED] = { "note the progress", changed, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("outgoing mail", steps);

/* Without progress, the next attempt waits for the next scan. */
static void attempt_ended(struct flow *flow)
{
	struct attempt *attempt = flow->owner;
	struct sender *sender = attempt->sender;
	bool progress = attempt->progress;

	sender->job.node->server->hiding -= attempt->ending;
	arena_fini(&attempt->arena);
	buf_fini(&attempt->split.refused);
	buf_fini(&attempt->bounce);
	*attempt = (struct attempt){ .sender = NULL };
	if (progress)
		job_run_within(&sender->job, 0);
}

/* ---- finding work ---- */

static void start_attempt(struct sender *sender, struct node_group *group)
{
	struct attempt *attempt = NULL;

	for (size_t i = 0; i < SENDER_ATTEMPTS_MAX; i++) {
		if (sender->attempts[i].group == group)
			return;
		if (!sender->attempts[i].sender)
			attempt = &sender->attempts[i];
	}
	if (!attempt)
		return;
	attempt->sender = sender;
	attempt->group = group;
	flow_init(&attempt->flow, sender->job.node, sender->job.node->main,
		  attempt);
	flow_start(&attempt->flow, &table, attempt_ended);
}

static void begin_scan(struct job *job)
{
	struct sender *sender = job->state;

	sender->waiting = 0;
	sender->held.is_queued = false;
}

/* Only time makes a queued entry ready, so the scans go on while there is one.
 */
static enum err scan_group(struct job *job)
{
	struct sender *sender = job->state;
	struct node_group *group = job->group;
	struct outbox_entry entry;
	struct store_txn *txn;
	bool has_entry;
	bool ready;

	if (job->node->outbound_off || job->node->is_witness ||
	    !node_leads(job->node, group->number))
		return ERR_NONE;
	if (!replica_is_whole(group->replica) ||
	    !node_read_begin(job->node, group->number, &txn))
		return ERR_UNAVAILABLE;
	sender->waiting += outbox_totals(txn).messages;
	if (group == sender->held.group)
		sender->held.is_queued =
			outbox_find(txn, sender->held.id, &entry);
	has_entry = outbox_first_due(txn, &entry);
	ready = has_entry && is_ready(sender, &entry);
	if (!node_read_end(&txn))
		return ERR_UNAVAILABLE;
	if (has_entry)
		job_run_within(job, SCAN_MS);
	if (ready)
		start_attempt(sender, group);
	return ERR_NONE;
}

static void cancel_attempts(struct sender *sender, bool all)
{
	for (size_t i = 0; i < SENDER_ATTEMPTS_MAX; i++) {
		struct attempt *attempt = &sender->attempts[i];

		if (attempt->send && !attempt->checking && !attempt->taking &&
		    (all || !attempt->ending))
			relay_send_cancel(attempt->send,
					  "the node is stopping");
	}
}

static bool is_sending(struct job *job)
{
	const struct sender *sender = job->state;

	for (size_t i = 0; i < SENDER_ATTEMPTS_MAX; i++)
		if (sender->attempts[i].sender)
			return true;
	return false;
}

static void give_up_dots(struct timer *timer)
{
	struct sender *sender = container_of(timer, struct sender, stop_timer);

	cancel_attempts(sender, true);
	if (is_sending(&sender->job))
		timer_set(io_loop_timers(sender->job.node->main), timer,
			  SCAN_MS);
}

/* ---- life ---- */

void sender_try_now(struct sender *sender)
{
	sender->relay_failures = 0;
	sender->relay_next_ms = 0;
}

/* New settings deserve an attempt at once. */
static void on_reloaded(void *arg, const struct node_event *event unused_arg)
{
	sender_try_now(arg);
}

static void init(struct job *job)
{
	struct sender *sender = job->state;

	timer_init(&sender->stop_timer, give_up_dots);
	node_subscribe(&job->node->events, NODE_EVENT_RELOADED, on_reloaded,
		       sender);
	job->node->server->sender = sender;
}

/* Attempts end, but one that is at its final dot gets a few seconds. */
static void stop(struct job *job)
{
	struct sender *sender = job->state;

	cancel_attempts(sender, false);
	if (is_sending(job))
		timer_set(io_loop_timers(job->node->main), &sender->stop_timer,
			  STOP_MS);
}

static void fini(struct job *job)
{
	struct sender *sender = job->state;

	timer_stop(io_loop_timers(job->node->main), &sender->stop_timer);
	buf_fini(&sender->relay_error);
}

const struct job_type sender_job = {
	.name = "outgoing-mail",
	JOB_STATE(struct sender),
	.run = scan_group,
	.scope = JOB_FOR_MAIL_GROUPS,
	.rotates = true,
	.wakes = JOB_ON(MAIL_ADVANCED) | JOB_ON(OUTBOUND_CHANGED) |
		 JOB_ON(OWN_ROW),
	.gather_ms = SCAN_MS / 2,
	.retry_ms = SCAN_MS,
	.longest_ms = SCAN_MS,
	.init = init,
	.begin = begin_scan,
	.stop = stop,
	.is_busy = is_sending,
	.fini = fini,
};

void sender_describe_trouble(const struct sender *sender, struct buf *out)
{
	bool has_relay = sender->job.node->settings->smtp.relay != NULL;

	if (sender->waiting == 0 ||
	    (has_relay && sender->relay_error.len == 0)) {
		if (sender->held.is_queued)
			buf_add_str(
				out,
				"the relay refuses mail of an alias or LDAP "
				"group, and its sender cannot be "
				"told; see `murderctl queue list`");
		return;
	}
	buf_printf(out, "outgoing mail cannot be sent (%" PRIu64 " queued): ",
		   sender->waiting);
	buf_add_slice(out, has_relay ? buf_slice(&sender->relay_error)
				     : SLICE_LIT(NO_RELAY));
}

const char *sender_count_name(enum sender_count what)
{
	static const char *const names[] = {
#define X(name, label) label,
		SENDER_COUNT_LIST(X)
#undef X
	};

	return names[what];
}

uint64_t sender_count(const struct sender *sender, enum sender_count what)
{
	return atomic_load(&sender->counts[what]);
}
