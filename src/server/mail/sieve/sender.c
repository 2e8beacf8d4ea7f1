/*
 * The sender of outgoing mail (sender.h). A job is a flow for one entry.
 *
 * A job that fails in between changes nothing more, and the entry is found
 * again. A redirect may then be sent twice. A reply is not: see may_repeat.
 *
 * A job takes its entry before the message can go anywhere. That fails if the
 * entry was deleted, and a taken entry cannot be deleted.
 */
#include "server/mail/sieve/sender.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log_event.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "cluster/access/actor.h"
#include "cluster/directory/undo/undo.h"
#include "node/core/cluster_clock.h"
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
#define RELAY_LAST_MS (60 * 1000)
#define ENTRY_FIRST_MS (60 * 1000) /* it has deferred one message */
#define ENTRY_LAST_MS (60 * 60 * 1000)

struct job {
	struct sender *sender; /* NULL: not in use */
	struct node_group *group;
	struct arena arena;
	struct outbox_entry entry;
	struct sha256 body;
	struct relay_send *send;
	enum relay_result relayed; /* its last result */
	bool ending;  /* TAKE or the final dot is under way, or past */
	bool taking;  /* TAKE is under way */
	bool outdone; /* the entry is not this job's to change */
	enum sender_count result;
	const char *reason;
	bool has_room; /* refused mail may stay in the queue */
	struct buf bounce;
	bool progress; /* its last command was applied */

	struct flow flow;
	struct redirect_return back;
};

struct sender {
	struct node *node;
	struct timer timer;
	bool stopped;
	unsigned place; /* in node->groups, of the group that was served last */
	struct job jobs[SENDER_JOBS_MAX];

	uint64_t waiting; /* in the groups that this node leads */
	struct {          /* the last entry that stayed after a refusal */
		const struct node_group *group;
		uint64_t id;
		bool is_queued;
	} held;
	struct buf relay_error; /* empty: it was reached last time */
	uint64_t relay_delay_ms;
	uint64_t relay_next_ms; /* monotonic */
	_Atomic uint64_t counts[SENDER_COUNTS];
};

static void scan(struct sender *sender);

static uint64_t mono_ms(const struct sender *sender)
{
	return clock_mono_ms(io_loop_clock(sender->node->main));
}

/* The majority's relay may take what this node's does not. */
static bool may_give_up(const struct node *node)
{
	return majority_agrees_now(node, node->settings, CONFIG_RELAYS);
}

static bool is_expired(const struct sender *sender,
		       const struct outbox_entry *entry)
{
	return node_expiry_time_ms(sender->node) >=
		       entry->queued_ms +
			       sender->node->settings->smtp.lifetime_ms &&
	       may_give_up(sender->node);
}

/* A time beyond the longest delay comes from a clock that was ahead. */
static bool is_due(const struct sender *sender,
		   const struct outbox_entry *entry)
{
	uint64_t now_ms = node_time_ms(sender->node);

	return entry->due_ms <= now_ms ||
	       entry->due_ms - now_ms > ENTRY_LAST_MS + TIME_TOLERANCE_MS;
}

/* Is there something to do for the entry now? */
static bool is_ready(const struct sender *sender,
		     const struct outbox_entry *entry)
{
	return !sender->stopped && is_due(sender, entry) &&
	       (entry->taken || is_expired(sender, entry) ||
		mono_ms(sender) >= sender->relay_next_ms);
}

/* Such mail is better sent twice than not at all. A reply is not. */
static bool may_repeat(const struct outbox_entry *entry)
{
	return entry->mail.kind == OUTBOX_REDIRECT ||
	       entry->mail.kind == OUTBOX_INVITATION ||
	       entry->mail.kind == OUTBOX_SUBMISSION ||
	       entry->mail.kind == OUTBOX_BOUNCE;
}

static bool has_cancel(const struct node *node)
{
	return node_has(node, FEATURE_OUTBOX_CANCEL);
}

/* ---- a job ---- */

enum {
	REFRESH,
	SEND,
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

static void log_result(struct job *job, bool returned)
{
	const struct outbox_entry *entry = &job->entry;
	struct log_event event;

	log_event_begin(&event, "outgoing");
	log_event_str(&event, "id",
		      arena_printf(&job->arena, "%" PRIu32 "-%" PRIu64,
				   job->group->number, entry->id));
	log_event_str(&event, "kind", outbox_kind_name(entry->mail.kind));
	log_event_str(&event, "result", sender_count_name(job->result));
	log_event_text(&event, "user", entry->owner.name);
	log_event_text(&event, "to", entry->mail.recipient);
	if (returned)
		log_event_str(&event, "stored", "INBOX");
	log_event_str(&event, "reason", job->reason);
	log_event_write(&event, job->result == SENDER_SENT ? LOG_LEVEL_INFO
							   : LOG_LEVEL_WARN);
	atomic_fetch_add(&job->sender->counts[job->result], 1);
}

static struct flow_next propose(struct job *job, enum outbox_action action,
				uint64_t delay_ms, unsigned next)
{
	struct mailgroup_outbox command = {
		.action = action,
		.id = job->entry.id,
		.version = job->entry.version,
		.delay_ms = (uint32_t)delay_ms,
		.bounce = buf_slice(&job->bounce),
	};
	enum err err;

	if (action == OUTBOX_DEFER || action == OUTBOX_STALL)
		command.error =
			slice_first(slice_str(job->reason), OUTBOX_ERROR_MAX);
	err = mailgroup_outbox_encode(&command, flow_command(&job->flow));
	MUST(!err);
	return flow_propose(&job->flow, job->group->number, MAILGROUP_OUTBOX,
			    err, next);
}

static struct flow_next remove_entry(struct job *job, bool returned)
{
	log_result(job, returned);
	return propose(job, OUTBOX_REMOVE, 0, CHANGED);
}

/* Step `next` calls note_taken. What may be repeated stays due. */
static struct flow_next take_entry(struct job *job, unsigned next)
{
	bool repeats = may_repeat(&job->entry);

	if (job->entry.taken || (repeats && !has_cancel(job->flow.node)))
		return flow_go(&job->flow, next);
	job->taking = true;
	return propose(job, OUTBOX_TAKE,
		       repeats ? 0 : TUNED(outgoing_taken_ms, TAKEN_MS), next);
}

static void note_taken(struct job *job)
{
	if (job->taking && !job->flow.err) {
		CRASH_POINT("outgoing_taken");
		job->entry.version++;
		job->entry.taken = true;
	}
	job->taking = false;
}

/* No message can be sent now. The waiting entries get the reason. */
static struct flow_next stall(struct job *job)
{
	if (job->sender->stopped || !has_cancel(job->flow.node))
		return flow_end(&job->flow, ERR_UNAVAILABLE);
	return propose(job, OUTBOX_STALL, 0, CHANGED);
}

/* There will be no further attempt. */
static struct flow_next settle_as(struct job *job, enum sender_count result)
{
	job->result = result;
	return flow_go(&job->flow, SETTLE);
}

static struct flow_next refresh(struct flow *flow)
{
	struct job *job = flow->owner;

	return flow_read_index(flow, job->group->number, SEND);
}

static enum err read_entry(struct flow *flow, struct store_txn *txn)
{
	struct job *job = flow->owner;
	struct outbox_entry *entry = &job->entry;
	struct slice *const texts[] = { &entry->mail.sender,
					&entry->mail.recipient,
					&entry->mail.text, &entry->owner.name,
					&entry->error };
	struct mailgroup_usage totals = outbox_totals(txn);
	struct mailgroup_row row;

	if (!outbox_first_due(txn, entry) || !is_ready(job->sender, entry))
		return ERR_NOTFOUND;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		*texts[i] = arena_slice(&job->arena, *texts[i]);
	if (entry->uid != 0 &&
	    mailgroup_row_find(txn, OUTBOX_MAILBOX, 0, entry->uid,
			       MAILGROUP_FIXED, &row))
		job->body = row.hash;
	job->has_room = totals.messages < OUTBOX_USER_MESSAGES_MAX / 2 &&
			totals.octets < OUTBOX_USER_BYTES_MAX / 2;
	return ERR_NONE;
}

static void note_relay(struct sender *sender, const char *error)
{
	uint64_t now_ms = mono_ms(sender);

	buf_clear(&sender->relay_error);
	if (!error) {
		sender->relay_delay_ms = 0;
		sender->relay_next_ms = 0;
		return;
	}
	buf_add_str(&sender->relay_error, error);
	if (now_ms < sender->relay_next_ms)
		return; /* another job has just failed too */
	sender->relay_delay_ms = sender->relay_delay_ms
					 ? 2 * sender->relay_delay_ms
					 : RELAY_FIRST_MS;
	if (sender->relay_delay_ms > RELAY_LAST_MS)
		sender->relay_delay_ms = RELAY_LAST_MS;
	sender->relay_next_ms =
		now_ms + TUNED(relay_retry_ms, sender->relay_delay_ms);
}

static void on_relay(void *owner, enum relay_result result, const char *text)
{
	struct job *job = owner;

	job->relayed = result;
	if (result != RELAY_ENDING) {
		job->send = NULL;
		job->reason = arena_printf(&job->arena, "%s", text);
		note_relay(job->sender, result == RELAY_DOWN ? text : NULL);
	}
	flow_resume(&job->flow, ERR_NONE);
}

/* A wrong relay that accepts a redirect may get the only copy. */
static enum err check_relay(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct job *job = flow->owner;

	if (!settings->smtp.relay)
		job->reason = NO_RELAY;
	else if (!settings->local_addresses &&
		 majority_opposes(flow->node, settings, NULL, CONFIG_RELAYS,
				  txn))
		job->reason = MAJORITY_DIFFERS;
	return ERR_NONE;
}

/*
 * ERR_STALE: the address of a user's bounce may be another person's by now.
 * ERR_DENIED: the account has stopped sending since the entry was queued.
 * ERR_DISABLED: the user whose rule has made the entry is removed.
 */
static enum err check_owner(struct flow *flow, struct store_txn *txn)
{
	const struct outbox_entry *entry = &((struct job *)flow->owner)->entry;
	struct directory_user user;
	bool has_name = directory_user_find(txn, entry->owner.name, &user) &&
			user.id == entry->owner.id;

	if (entry->owner.id == 0 || entry->mail.of_site)
		return ERR_NONE;
	if (entry->mail.kind == OUTBOX_BOUNCE)
		return has_name ? ERR_NONE : ERR_STALE;
	if (entry->mail.kind != OUTBOX_SUBMISSION &&
	    entry->mail.kind != OUTBOX_INVITATION &&
	    undo_user_is_removed(txn, entry->owner.id))
		return ERR_DISABLED;
	if (!has_name && !undo_user_find(txn, entry->owner.id, &user))
		return ERR_NONE;
	return account_is_able(txn, &user, ACCOUNT_SENDS) ? ERR_NONE
							  : ERR_DENIED;
}

static struct flow_next send_entry(struct flow *flow)
{
	struct job *job = flow->owner;
	enum err err = flow_read(flow, job->group->number, read_entry);

	if (err)
		return flow_end(flow, err);
	if (job->entry.taken) {
		job->reason = "the node that was sending it has failed";
		return may_repeat(&job->entry)
			       ? propose(job, OUTBOX_DEFER, 0, CHANGED)
			       : settle_as(job, SENDER_UNKNOWN);
	}
	if (is_expired(job->sender, &job->entry)) {
		job->reason = "it was not sent within smtp.queue_lifetime";
		return settle_as(job, SENDER_EXPIRED);
	}
	err = flow_read(flow, 0, check_owner);
	if (err == ERR_STALE) {
		job->reason = "its user was renamed or removed";
		job->result = SENDER_REFUSED;
		return take_entry(job, RETURN);
	}
	if (err == ERR_DISABLED) {
		job->reason = "its user was removed";
		/* The only copy of a message waits for an undelete. */
		return job->entry.uid != 0 && !job->entry.has_copy
			       ? flow_go(flow, DEFER)
			       : settle_as(job, SENDER_REFUSED);
	}
	if (err == ERR_DENIED) {
		job->reason = SENDER_NOT_ABLE;
		return settle_as(job, SENDER_REFUSED);
	}
	if (!err)
		err = flow_read(flow, 0, check_relay);
	if (err)
		return flow_end(flow, err);
	if (job->reason) {
		note_relay(job->sender, job->reason);
		return stall(job);
	}
	job->send = relay_send_start(&(struct relay_order){
		flow->node, job->group->number, &job->entry, job->body,
		on_relay, job, false });
	return flow_wait(TAKE);
}

static struct flow_next take(struct flow *flow)
{
	struct job *job = flow->owner;

	if (job->relayed != RELAY_ENDING)
		return flow_go(flow, JUDGE);
	CRASH_POINT("outgoing_before_dot");
	job->ending = true;
	flow->node->server->hiding++;
	return take_entry(job, FINAL_DOT);
}

static struct flow_next final_dot(struct flow *flow)
{
	struct job *job = flow->owner;

	note_taken(job);
	if (flow->err) {
		job->outdone = true;
		relay_send_cancel(job->send, err_text(flow->err));
		return flow_wait(JUDGE);
	}
	relay_send_end(job->send);
	return flow_wait(JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct job *job = flow->owner;
	bool stopping = job->sender->stopped && !job->ending;

	if (job->outdone || stopping)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (job->relayed == RELAY_DOWN)
		return stall(job);
	if (job->relayed == RELAY_SENT) {
		CRASH_POINT("outgoing_sent");
		return settle_as(job, SENDER_SENT);
	}
	if (job->relayed == RELAY_REFUSED && may_give_up(flow->node))
		return settle_as(job, SENDER_REFUSED);
	if (job->relayed == RELAY_UNKNOWN && !may_repeat(&job->entry))
		return settle_as(job, SENDER_UNKNOWN);
	return flow_go(flow, DEFER);
}

static void on_returned(struct redirect_return *back)
{
	flow_resume(&((struct job *)back->owner)->flow, back->err);
}

/* A redirect that was not sent goes to INBOX; a user's own mail bounces. */
static struct flow_next settle(struct flow *flow)
{
	struct job *job = flow->owner;

	if (job->result != SENDER_SENT &&
	    (job->entry.owner.id == 0 ||
	     job->entry.mail.kind == OUTBOX_INVITATION ||
	     job->entry.mail.kind == OUTBOX_SUBMISSION))
		return flow_go(flow, GROUP_MAIL);
	if (job->result == SENDER_SENT || job->entry.uid == 0 ||
	    job->entry.has_copy)
		return remove_entry(job, false);
	return take_entry(job, RETURN);
}

static struct flow_next return_redirect(struct flow *flow)
{
	struct job *job = flow->owner;

	note_taken(job);
	job->back = (struct redirect_return){
		.node = job->sender->node,
		.owner = job,
		.group = job->group->number,
		.entry = &job->entry,
		.body = job->body,
	};
	redirect_return_start(&job->back, on_returned);
	return flow_wait(RETURNED);
}

static struct flow_next returned(struct flow *flow)
{
	struct job *job = flow->owner;

	if (flow->err && flow->err != ERR_NOTFOUND) {
		job->reason = arena_printf(
			&job->arena,
			"%s; cannot store the message in INBOX: %s",
			job->reason, err_text(flow->err));
		return flow_go(flow, DEFER);
	}
	CRASH_POINT("outgoing_returned");
	return remove_entry(job, !flow->err);
}

static enum err compose_bounce(struct flow *flow)
{
	struct job *job = flow->owner;

	bounce_compose(flow->node, &job->entry, &job->body, job->reason,
		       &job->bounce);
	return ERR_NONE;
}

/*
 * An LDAP group has no INBOX, so the sender is told. Mail without a sender,
 * such as that bounce, stays in the queue for the administrator to see.
 */
static struct flow_next group_mail(struct flow *flow)
{
	struct job *job = flow->owner;

	if (job->entry.mail.sender.len > 0)
		return flow_on_pool(flow, compose_bounce, BOUNCE);
	if (job->result != SENDER_REFUSED || !job->has_room)
		return remove_entry(job, false);
	job->sender->held.group = job->group;
	job->sender->held.id = job->entry.id;
	return flow_go(flow, DEFER);
}

static struct flow_next bounce(struct flow *flow)
{
	struct job *job = flow->owner;

	log_result(job, false);
	return propose(job, OUTBOX_FAIL, 0, CHANGED);
}

/* Waiting as long as the entry is old doubles the delay each time. */
static struct flow_next defer(struct flow *flow)
{
	struct job *job = flow->owner;
	uint64_t delay_ms = TUNED(outgoing_retry_ms, ENTRY_FIRST_MS);
	uint64_t now_ms = node_time_ms(flow->node);

	if (now_ms > job->entry.queued_ms + delay_ms)
		delay_ms = now_ms - job->entry.queued_ms;
	job->result = SENDER_DEFERRED;
	log_result(job, false);
	return propose(job, OUTBOX_DEFER,
		       delay_ms < ENTRY_LAST_MS ? delay_ms : ENTRY_LAST_MS,
		       CHANGED);
}

static struct flow_next changed(struct flow *flow)
{
	struct job *job = flow->owner;

	job->progress = flow->proposal.recorded;
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the queue", refresh, THEN(SEND) },
	[SEND] = { "send the message", send_entry,
		   THEN(TAKE, SETTLE, RETURN, DEFER, CHANGED), WAITS_LONG },
	[TAKE] = { "take the entry", take, THEN(FINAL_DOT, JUDGE) },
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

/* Without progress, the next attempt waits for the timer. */
static void job_end(struct flow *flow)
{
	struct job *job = flow->owner;
	struct sender *sender = job->sender;
	bool progress = job->progress;

	sender->node->server->hiding -= job->ending;
	arena_fini(&job->arena);
	buf_fini(&job->bounce);
	*job = (struct job){ .sender = NULL };
	if (progress)
		scan(sender);
}

/* ---- finding work ---- */

static void start_job(struct sender *sender, struct node_group *group)
{
	struct job *job = NULL;

	for (size_t i = 0; i < SENDER_JOBS_MAX; i++) {
		if (sender->jobs[i].group == group)
			return;
		if (!sender->jobs[i].sender)
			job = &sender->jobs[i];
	}
	if (!job)
		return;
	job->sender = sender;
	job->group = group;
	flow_init(&job->flow, sender->node, sender->node->main, job);
	flow_start(&job->flow, &table, job_end);
}

static void scan_group(struct sender *sender, struct node_group *group)
{
	struct replica *replica = group->replica;
	struct replica_status status;
	struct outbox_entry entry;
	struct store_env *env;
	struct store_txn *txn;
	bool ready;

	if (group->number == 0 || !replica || !replica_is_whole(replica) ||
	    group->node->is_witness || group->node->outbound_off)
		return;
	replica_get_status(replica, &status);
	env = replica_env(replica);
	if (!status.leader || !env || store_read_begin(env, &txn))
		return;
	sender->waiting += outbox_totals(txn).messages;
	if (group == sender->held.group)
		sender->held.is_queued =
			outbox_find(txn, sender->held.id, &entry);
	ready = outbox_first_due(txn, &entry) && is_ready(sender, &entry);
	store_end(&txn);
	if (ready)
		start_job(sender, group);
}

/* Each scan begins at another group, so that none can take all jobs. */
static void scan(struct sender *sender)
{
	unsigned count = sender->node->group_count;

	if (sender->stopped)
		return;
	sender->waiting = 0;
	sender->held.is_queued = false;
	sender->place++;
	for (unsigned i = 0; i < count; i++)
		scan_group(sender, node_group(sender->node,
					      (sender->place + i) % count));
}

static void cancel_jobs(struct sender *sender, bool all)
{
	for (size_t i = 0; i < SENDER_JOBS_MAX; i++) {
		struct job *job = &sender->jobs[i];

		if (job->send && !job->taking && (all || !job->ending))
			relay_send_cancel(job->send, "the node is stopping");
	}
}

static void fired(struct timer *timer)
{
	struct sender *sender = container_of(timer, struct sender, timer);

	if (sender->stopped)
		cancel_jobs(sender, true);
	else
		scan(sender);
	if (!sender->stopped || sender_is_busy(sender))
		timer_repeat(io_loop_timers(sender->node->main), timer,
			     SCAN_MS);
}

/* ---- life ---- */

void sender_try_now(struct sender *sender)
{
	sender->relay_delay_ms = 0;
	sender->relay_next_ms = 0;
}

/* New settings deserve an attempt at once. */
static void on_reloaded(void *arg, const struct node_event *event unused_arg)
{
	sender_try_now(arg);
}

struct sender *sender_new(struct node *node)
{
	struct sender *sender = mem_zalloc(1, sizeof(*sender));

	sender->node = node;
	timer_init(&sender->timer, fired);
	timer_set(io_loop_timers(node->main), &sender->timer, SCAN_MS);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded, sender);
	return sender;
}

void sender_stop(struct sender *sender)
{
	struct timers *timers = io_loop_timers(sender->node->main);

	sender->stopped = true;
	cancel_jobs(sender, false);
	if (sender_is_busy(sender))
		timer_set(timers, &sender->timer, STOP_MS);
	else
		timer_stop(timers, &sender->timer);
}

bool sender_is_busy(const struct sender *sender)
{
	for (size_t i = 0; i < SENDER_JOBS_MAX; i++)
		if (sender->jobs[i].sender)
			return true;
	return false;
}

void sender_free(struct sender **senderp)
{
	struct sender *sender = *senderp;

	*senderp = NULL;
	timer_stop(io_loop_timers(sender->node->main), &sender->timer);
	buf_fini(&sender->relay_error);
	mem_free(sender);
}

void sender_describe_trouble(const struct sender *sender, struct buf *out)
{
	bool has_relay = sender->node->settings->smtp.relay != NULL;

	if (sender->waiting == 0 ||
	    (has_relay && sender->relay_error.len == 0)) {
		if (sender->held.is_queued)
			buf_add_str(out, "the relay refuses mail of an LDAP "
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
