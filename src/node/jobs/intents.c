/*
 * The job that carries out intents (intents.h), one at a time: commands in the
 * intent's group, and then INTENT_STEP in the directory. It also finishes the
 * removals of users whose proposer has failed (docs/design/bounds.md).
 *
 * Every step may be repeated without harm: SEAL of a sealed mailbox, PURGE of
 * an empty one. A step that is refused for now stands back for the others and
 * is tried again in the next round: a group that does not answer holds up
 * nobody else. New intents have higher ids, so whoever is woken goes on where
 * the round has come to; those that wait are not looked at each time.
 */
#include "node/jobs/intents.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/accounts/removal_progress.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "node/core/account_bounds.h"
#include "node/core/cluster_clock.h"
#include "node/core/share_seen.h"
#include "node/core/trust/trust.h"
#include "node/flow/job.h"
#include "node/flow/user_removal.h"
#include "raft/apply/slots.h"
#include "node/settings/user_names.h"

#define INTENTS_RETRY_MS 5000   /* the next round, after a refusal */
#define INTENTS_LOOK_MS 60000   /* for those whose time has not come yet */
#define INTENTS_VISITS_MAX 2000 /* in one turn of the loop */
#define REMOVAL_STALLED_MS 30000

extern const struct job_type intents_job;

struct intents {
	struct job job;
	uint64_t proposals; /* so far */
	struct intents_failure failing;
	uint64_t warned;  /* the last intent whose late mail was logged */
	uint64_t removed; /* the user whose removal had the last turn */

	/* this round, which may take several runs */
	uint64_t next_round_ms;
	uint64_t after;    /* it has looked at all up to this id */
	bool refused;      /* so the next one comes soon */
	bool failed_again; /* `failing` has */

	enum {
		FOUND_NOTHING,
		FOUND_NOTHING_YET,
		FOUND_INTENT,
		FOUND_REMOVAL, /* its command is encoded */
	} found;

	/* the intent that was found */
	struct directory_intent intent; /* without its slices */
	struct buf name;
	struct buf ids;
	struct buf identifiers; /* FORGET: those left, each ended by a 0 */
	size_t next;            /* octet in `ids` */
	struct mailgroup_share_seen share_seen;
	struct mailgroup_seal seal;
	struct mailgroup_legal_hold legal_hold;
};

/* The steps of one intent. */
enum {
	BEGIN,
	SEAL,
	SEALED,
	PURGE,
	PURGED,
	CHECKED,
	UNDELETED,
	RESTORED,
	SEEN_SHARED,
	FORGET,
	FORGOTTEN,
	FINISH,
	RECORDED
};

/* ---- proposing ---- */

static struct flow_next propose(struct flow *flow, uint32_t group,
				uint16_t kind, enum err encoded, unsigned next)
{
	struct intents *intents = flow->owner;

	if (intents->job.is_stopped)
		return flow_end(flow, ERR_CANCELLED);
	intents->proposals++;
	return flow_propose_at(flow, node_replica(flow->node, group), kind,
			       encoded, next);
}

static struct flow_next propose_in_group(struct flow *flow, uint16_t kind,
					 enum err encoded, unsigned next)
{
	const struct intents *intents = flow->owner;

	return propose(flow, intents->intent.group, kind, encoded, next);
}

static struct flow_next repeat(struct flow *flow, uint32_t group, unsigned next)
{
	uint16_t kind = flow->proposal.kind;
	struct buf body = { 0 };

	buf_add_slice(&body, buf_slice(&flow->proposal.body));
	*flow_command(flow) = body;
	return propose(flow, group, kind, ERR_NONE, next);
}

/* Repeats a mail group's command, and then this step, while it has more. */
static struct flow_next repeat_while_more(struct flow *flow, unsigned again,
					  unsigned next)
{
	const struct intents *intents = flow->owner;
	struct mailgroup_more_result result;
	enum err err = mailgroup_more_result(flow_result(flow), &result);

	return !err && result.more ? repeat(flow, intents->intent.group, again)
				   : flow_check(flow, err, next);
}

static struct flow_next record(struct flow *flow, uint8_t to, bool end)
{
	const struct intents *intents = flow->owner;
	const struct directory_intent_step command = {
		.id = intents->intent.id,
		.from = intents->intent.step,
		.to = to,
		.end = end,
	};

	return propose(
		flow, 0, DIRECTORY_INTENT_STEP,
		directory_intent_step_encode(&command, flow_command(flow)),
		RECORDED);
}

static struct flow_next finish(struct flow *flow)
{
	return record(flow, 0, true);
}

static struct flow_next recorded(struct flow *flow)
{
	struct intents *intents = flow->owner;

	/* Another node has done the step: STALE, NOTFOUND. */
	if (flow->err && flow->err != ERR_STALE && flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	/* Its next step may be due already. */
	intents->after = intents->intent.id - 1;
	return flow_end(flow, ERR_NONE);
}

static bool next_id(struct intents *intents, uint64_t *id_r)
{
	struct directory_intent rest = intents->intent;

	rest.ids = slice_from(buf_slice(&intents->ids), intents->next);
	if (!directory_intent_next_id(&rest, id_r))
		return false;
	intents->next = intents->ids.len - rest.ids.len;
	return true;
}

/* ---- PURGE ---- */

static void plan_seal(struct intents *intents, struct store_txn *txn)
{
	struct mailgroup_seal *seal = &intents->seal;

	*seal = (struct mailgroup_seal){ .counts = false };
	if (intents->intent.not_before_ms == 0)
		return;
	quota_for_command(account_limits(intents->job.node->settings, txn,
					 buf_slice(&intents->name)),
			  &seal->limits.octets, &seal->limits.messages);
	seal->counts = seal->limits.octets > 0 || seal->limits.messages > 0;
}

static struct flow_next seal(struct flow *flow)
{
	struct intents *intents = flow->owner;

	if (!next_id(intents, &intents->seal.mailbox))
		return record(flow, DIRECTORY_PURGE_WAIT, false);
	return propose_in_group(
		flow, MAILGROUP_SEAL,
		mailgroup_seal_encode(&intents->seal, flow_command(flow)),
		SEALED);
}

static struct flow_next sealed(struct flow *flow)
{
	const struct intents *intents = flow->owner;
	struct mailgroup_more_result exceeds;

	if (!flow->err && intents->seal.counts &&
	    !mailgroup_more_result(flow_result(flow), &exceeds) && exceeds.more)
		LOG_WARN("clients cannot add mail to %.*s: its deleted folders "
			 "hold several times its quota; wait until they "
			 "expire, or use murderctl mailbox purge",
			 SLICE_FMT(names_root(buf_slice(&intents->name))));
	return flow_check(flow, flow->err == ERR_GONE ? ERR_NONE : flow->err,
			  SEAL);
}

static struct flow_next purge(struct flow *flow)
{
	struct mailgroup_purge command = { 0 };

	if (!next_id(flow->owner, &command.mailbox))
		return record(flow, DIRECTORY_PURGE_WAIT, true);
	return propose_in_group(
		flow, MAILGROUP_PURGE,
		mailgroup_purge_encode(&command, flow_command(flow)), PURGED);
}

static struct flow_next purged(struct flow *flow)
{
	return repeat_while_more(flow, PURGED, PURGE);
}

/* Seals the mailbox, and asks whether it is still empty. */
static struct flow_next check(struct flow *flow)
{
	struct mailgroup_emails_step command = { .action = EMAILS_SEAL };

	if (!next_id(flow->owner, &command.anchor))
		return flow_end(flow, ERR_CORRUPT);
	return propose_in_group(
		flow, MAILGROUP_EMAILS_STEP,
		mailgroup_emails_step_encode(&command, flow_command(flow)),
		CHECKED);
}

static struct flow_next checked(struct flow *flow)
{
	const struct intents *intents = flow->owner;
	const struct directory_undelete command = {
		.intent = intents->intent.id,
	};
	struct mailgroup_more_result has_mail;
	enum err err = mailgroup_more_result(flow_result(flow), &has_mail);

	if (err)
		return flow_end(flow, err);
	if (!has_mail.more)
		return record(flow, DIRECTORY_PURGE_WAIT, false);
	return propose(flow, 0, DIRECTORY_UNDELETE,
		       directory_undelete_encode(&command, flow_command(flow)),
		       UNDELETED);
}

static struct flow_next undeleted(struct flow *flow)
{
	struct intents *intents = flow->owner;
	struct slice name = buf_slice(&intents->name);
	enum err err = flow->err;

	if (!err) {
		LOG_INFO("undeleting %.*s: mail arrived in it while it was "
			 "deleted as empty",
			 SLICE_FMT(name));
	} else if (err != ERR_STALE && err != ERR_NOTFOUND &&
		   intents->warned < intents->intent.id) {
		LOG_WARN("mail arrived in %.*s while it was deleted as empty, "
			 "and it cannot be undeleted now: %s; if this lasts, "
			 "use murderctl mailbox undelete",
			 SLICE_FMT(name), err_text(err));
		intents->warned = intents->intent.id;
	}
	/* Its owner has been removed, and may be undeleted too. */
	if (err != ERR_NONEXISTENT_PARENT)
		return flow_check(flow, err, RECORDED);
	if (node_expiry_time_ms(flow->node) < intents->intent.not_before_ms)
		return flow_end(flow, ERR_NONE);
	return record(flow, DIRECTORY_PURGE_WAIT, false);
}

/* The directory decides between the end of the retention and an UNDELETE. */
static struct flow_next begin_purge(struct flow *flow)
{
	const struct intents *intents = flow->owner;
	uint8_t step = intents->intent.step;

	if (step == DIRECTORY_PURGE_CHECK)
		return check(flow);
	if (step == DIRECTORY_PURGE_WAIT && intents->intent.not_before_ms != 0)
		return record(flow, DIRECTORY_PURGE_BEGUN, false);
	return flow_go(flow, step == DIRECTORY_PURGE_SEAL ? SEAL : PURGE);
}

/* ---- RESTORE: SEAL the source -> RESTORE ... -> PURGE the source ... ---- */

static struct flow_next restore(struct flow *flow, uint16_t kind)
{
	struct intents *intents = flow->owner;
	struct mailgroup_restore command = { .root = intents->intent.root };
	struct buf *body = flow_command(flow);
	enum err err;

	intents->next = 0;
	if (!next_id(intents, &command.source) ||
	    !next_id(intents, &command.target))
		err = ERR_CORRUPT;
	else if (kind == MAILGROUP_SEAL)
		err = mailgroup_seal_encode(
			&(struct mailgroup_seal){ .mailbox = command.source },
			body);
	else if (kind == MAILGROUP_PURGE)
		err = mailgroup_purge_encode(
			&(struct mailgroup_purge){ command.source }, body);
	else
		err = mailgroup_restore_encode(&command, body);
	return propose_in_group(flow, kind, err, RESTORED);
}

static struct flow_next restored(struct flow *flow)
{
	const struct intents *intents = flow->owner;
	struct mailgroup_more_result result;
	uint16_t kind = flow->proposal.kind;
	enum err err;

	if (kind == MAILGROUP_SEAL)
		return restore(flow, intents->intent.step == UNDO_STEP_SAME_UIDS
					     ? MAILGROUP_RESTORE_UIDS
					     : MAILGROUP_RESTORE_ALL);
	err = mailgroup_more_result(flow_result(flow), &result);
	if (err || (!result.more && kind == MAILGROUP_PURGE))
		return flow_check(flow, err, FINISH);
	return restore(flow, result.more ? kind : MAILGROUP_PURGE);
}

/* ---- REROOT ---- */

static struct flow_next reroot(struct flow *flow)
{
	struct intents *intents = flow->owner;
	uint64_t *ids = mem_zalloc(DIRECTORY_INTENT_IDS_MAX, sizeof(*ids));
	struct mailgroup_reroot command = {
		.root = intents->intent.root,
		.mailboxes = ids,
	};
	enum err err;

	while (command.count < DIRECTORY_INTENT_IDS_MAX &&
	       next_id(intents, &ids[command.count]))
		command.count++;
	err = mailgroup_reroot_encode(&command, flow_command(flow));
	mem_free(ids);
	return propose_in_group(flow, MAILGROUP_REROOT, err, FINISH);
}

/* ---- SHARE_SEEN ---- */

/* Sets the intent's group. It stays 0 if the mailbox is gone or staged. */
static void share_seen_find(struct intents *intents, struct store_txn *txn,
			    struct directory_intent *intent)
{
	struct directory_intent rest = *intent;
	struct directory_mailbox mailbox;
	uint64_t id;

	if (!directory_intent_next_id(&rest, &id) ||
	    !directory_mailbox_find_id(txn, id, &mailbox))
		return;
	intent->group = mailbox.group;
	intents->share_seen = share_seen_command(mailbox.name, id, mailbox.root,
						 shared_seen_is_on(txn, id));
	intents->share_seen.state.version = intent->id;
}

static struct flow_next share_seen(struct flow *flow)
{
	const struct intents *intents = flow->owner;

	if (intents->intent.group == 0)
		return finish(flow);
	return propose_in_group(
		flow, MAILGROUP_SHARE_SEEN,
		mailgroup_share_seen_encode(&intents->share_seen,
					    flow_command(flow)),
		SEEN_SHARED);
}

static struct flow_next seen_shared(struct flow *flow)
{
	return repeat_while_more(flow, SEEN_SHARED, FINISH);
}

/* ---- LEGAL_HOLD ---- */

static void plan_legal_hold(struct intents *intents, struct store_txn *txn)
{
	struct mailgroup_legal_hold *command = &intents->legal_hold;
	struct directory_mailbox inbox;
	struct legal_hold hold;

	*command = (struct mailgroup_legal_hold){
		.root = intents->intent.root,
		.hold.version = intents->intent.id,
	};
	command->hold.on = legal_hold_find(txn, command->root, &hold);
	command->hold.limit = hold.limit;
	if (legal_hold_find_inbox(txn, command->root, &inbox))
		command->anchor = inbox.id;
}

static struct flow_next set_legal_hold(struct flow *flow)
{
	const struct intents *intents = flow->owner;

	return propose_in_group(
		flow, MAILGROUP_LEGAL_HOLD,
		mailgroup_legal_hold_encode(&intents->legal_hold,
					    flow_command(flow)),
		FINISH);
}

/* ---- FORGET ---- */

/* USER_FORGET leaves an identifier that is the exact name of another user. */
static struct flow_next forget(struct flow *flow)
{
	const struct intents *intents = flow->owner;
	struct slice rest = buf_slice(&intents->identifiers);
	struct directory_user_forget command = { 0 };
	struct directory_rights_park park;

	/* The directory decides between a rollback and the undelete's next
	 * step. */
	if (intents->intent.step == UNDO_STEP_RETURNING)
		return record(flow, 0, false);
	if (rest.len == 0)
		return finish(flow);
	command.identifier = slice_cut(&rest, 0);
	/* An intent may lack the user's id. */
	if (intents->intent.root == 0)
		return propose(flow, 0, DIRECTORY_USER_FORGET,
			       directory_user_forget_encode(&command,
							    flow_command(flow)),
			       FORGOTTEN);
	park = (struct directory_rights_park){ command.identifier,
					       intents->intent.root };
	return propose(flow, 0, DIRECTORY_RIGHTS_PARK,
		       directory_rights_park_encode(&park, flow_command(flow)),
		       FORGOTTEN);
}

static struct flow_next forgotten(struct flow *flow)
{
	struct intents *intents = flow->owner;
	struct directory_user_forget_result result = { 0 };
	enum err err = directory_user_forget_result(flow_result(flow), &result);

	if (!err && !result.more)
		buf_drop(&intents->identifiers,
			 slice_find(buf_slice(&intents->identifiers), 0) + 1);
	return flow_check(flow, err, FORGET);
}

/* ---- FENCE ---- */

/* No start count of the removed node is left: model step P13. */
static struct flow_next fence(struct flow *flow)
{
	uint64_t node;

	if (!next_id(flow->owner, &node))
		return flow_end(flow, ERR_CORRUPT);
	slots_fence_body(proposer_of((uint32_t)node, UINT32_MAX),
			 flow_command(flow));
	return propose_in_group(flow, COMMAND_FENCE, ERR_NONE, FINISH);
}

/* ---- any intent ---- */

static struct flow_next begin(struct flow *flow)
{
	struct intents *intents = flow->owner;

	switch (intents->intent.kind) {
	case DIRECTORY_INTENT_PURGE:
		return begin_purge(flow);
	case DIRECTORY_INTENT_RESTORE:
		return restore(flow, MAILGROUP_SEAL);
	case DIRECTORY_INTENT_REROOT:
		return reroot(flow);
	case DIRECTORY_INTENT_SHARE_SEEN:
		return share_seen(flow);
	case DIRECTORY_INTENT_LEGAL_HOLD:
		return set_legal_hold(flow);
	case DIRECTORY_INTENT_FORGET:
		/* This round may have passed ids that the removal reserved. */
		intents->refused = true;
		return flow_go(flow, FORGET);
	case DIRECTORY_INTENT_FENCE:
		return fence(flow);
	case DIRECTORY_INTENT_MOVE:
		break;
	}
	PANIC("intent of kind %u is never due", intents->intent.kind);
}

static const struct flow_step intent_steps[] = {
	[BEGIN] = { "begin", begin,
		    .then = UINT32_MAX /* the kind's first step */ },
	[SEAL] = { "seal a mailbox", seal, THEN(SEALED, RECORDED) },
	[SEALED] = { "read the result", sealed, THEN(SEAL), TAKES_ERRORS },
	[PURGE] = { "purge a mailbox", purge, THEN(PURGED, RECORDED) },
	[PURGED] = { "purge more of it", purged, THEN(PURGED, PURGE) },
	[CHECKED] = { "undelete a mailbox", checked,
		      THEN(UNDELETED, RECORDED) },
	[UNDELETED] = { "read the result", undeleted, THEN(RECORDED),
			TAKES_ERRORS },
	[RESTORED] = { "restore a mailbox", restored, THEN(RESTORED, FINISH) },
	[SEEN_SHARED] = { "share more flags", seen_shared,
			  THEN(SEEN_SHARED, FINISH) },
	[FORGET] = { "remove rights", forget, THEN(FORGOTTEN, RECORDED) },
	[FORGOTTEN] = { "read the result", forgotten, THEN(FORGET) },
	[FINISH] = { "end the intent", finish, THEN(RECORDED) },
	[RECORDED] = { "read the result", recorded, THEN_END, TAKES_ERRORS },
};

static const struct flow_table intent_table =
	FLOW_TABLE("an intent", intent_steps);

/* ---- finding work ---- */

/* The proposer's clock may have been ahead. */
static bool proposer_has_stalled(const struct node *node, uint64_t last_step_ms)
{
	return clock_apart_ms(node_time_ms(node), last_step_ms) >=
	       TUNED(removal_stalled_ms, REMOVAL_STALLED_MS);
}

/*
 * Only who has a replica of the group can do something there; others leave the
 * intent to those nodes. PURGE waits for its time; MOVE is user_moves.c's.
 */
static bool is_due(const struct node *node, struct store_txn *txn,
		   const struct directory_intent *intent, uint64_t now_ms)
{
	if (!node_replica(node, intent->group))
		return false;
	switch (intent->kind) {
	case DIRECTORY_INTENT_PURGE:
		return intent->step != DIRECTORY_PURGE_WAIT ||
		       (now_ms >= intent->not_before_ms &&
			legal_hold_keeper(txn, intent) == 0);
	case DIRECTORY_INTENT_FORGET:
		return intent->step != UNDO_STEP_RETURNING ||
		       proposer_has_stalled(node, intent->since_ms);
	case DIRECTORY_INTENT_REROOT:
	case DIRECTORY_INTENT_FENCE:
	case DIRECTORY_INTENT_RESTORE:
	case DIRECTORY_INTENT_SHARE_SEEN:
	case DIRECTORY_INTENT_LEGAL_HOLD:
		return true;
	case DIRECTORY_INTENT_MOVE:
		break;
	}
	return false;
}

static void take_intent(struct intents *intents, struct store_txn *txn,
			const struct directory_intent *intent)
{
	intents->found = FOUND_INTENT;
	intents->intent = *intent;
	buf_set(&intents->name, intent->name);
	buf_set(&intents->ids, intent->ids);
	intents->next = 0;
	buf_clear(&intents->identifiers);
	if (intent->kind == DIRECTORY_INTENT_PURGE)
		plan_seal(intents, txn);
	if (intent->kind == DIRECTORY_INTENT_LEGAL_HOLD)
		plan_legal_hold(intents, txn);
	if (intent->kind == DIRECTORY_INTENT_FORGET)
		acl_add_forgotten(
			txn, intent->name,
			user_names_default_domain(intents->job.node->settings),
			&intents->identifiers);
}

static void find_intent(struct intents *intents, struct store_txn *txn)
{
	const struct node *node = intents->job.node;
	uint64_t now = node_expiry_time_ms(node);
	uint64_t unconfirmed = node_time_ms(node);
	struct directory_intent intent;
	struct directory_walk walk;
	unsigned visits = 0;

	directory_intent_walk(&walk, txn, intents->after);
	while (intents->found == FOUND_NOTHING &&
	       directory_intent_next(&walk, &intent)) {
		intents->after = intent.id;
		if (intent.kind == DIRECTORY_INTENT_SHARE_SEEN)
			share_seen_find(intents, txn, &intent);
		if (is_due(node, txn, &intent, now)) {
			take_intent(intents, txn, &intent);
			break;
		}
		/* Soon a proposer may stall, or the time be confirmed. */
		intents->refused |= intent.kind == DIRECTORY_INTENT_FORGET ||
				    is_due(node, txn, &intent, unconfirmed);
		if (++visits == INTENTS_VISITS_MAX)
			intents->found = FOUND_NOTHING_YET;
	}
	directory_walk_end(&walk);
}

static void find_removal(struct intents *intents, struct store_txn *txn)
{
	struct flow *flow = &intents->job.flow;
	struct removal_progress progress;
	struct directory_user user;

	intents->refused |= removal_progress_next(txn, 0, &progress);
	while (intents->found == FOUND_NOTHING &&
	       removal_progress_next(txn, intents->removed, &progress)) {
		intents->removed = progress.user;
		if (proposer_has_stalled(flow->node, progress.last_step_ms) &&
		    undo_user_find(txn, progress.user, &user) &&
		    !directory_user_remove_encode(
			    &(struct directory_user_remove){ user.name,
							     progress.keep_ms,
							     true, user.id },
			    flow_command(flow)))
			intents->found = FOUND_REMOVAL;
	}
}

static enum err find_work(struct flow *flow, struct store_txn *txn)
{
	struct intents *intents = flow->owner;

	MUST(intents->found == FOUND_NOTHING);
	/* A witness that leads the directory may be the only node left. */
	if (trust_only_votes(flow->node) && !node_leads(flow->node, 0))
		return ERR_NONE;
	find_intent(intents, txn);
	if (intents->found == FOUND_NOTHING)
		find_removal(intents, txn);
	return ERR_NONE;
}

/* ---- the job ---- */

enum {
	FIND,
	WORK,
	INTENT_ENDED,
	REMOVED
};

static struct flow_next find(struct flow *flow)
{
	struct intents *intents = flow->owner;

	intents->found = FOUND_NOTHING;
	if (intents->job.is_stopped)
		return flow_end(flow, ERR_CANCELLED);
	return flow_read_directory(flow, find_work, WORK);
}

static struct flow_next work(struct flow *flow)
{
	const struct intents *intents = flow->owner;

	switch (intents->found) {
	case FOUND_NOTHING_YET:
		return flow_go(flow, FIND);
	case FOUND_INTENT:
		return flow_call(flow, &intent_table, INTENT_ENDED);
	case FOUND_REMOVAL:
		return propose(flow, 0, DIRECTORY_USER_REMOVE, ERR_NONE,
			       REMOVED);
	case FOUND_NOTHING:
		break;
	}
	return flow_end(flow, ERR_NONE);
}

/* An intent that is refused for now stands back for the others. */
static struct flow_next intent_ended(struct flow *flow)
{
	struct intents *intents = flow->owner;
	const struct directory_intent *intent = &intents->intent;

	flow->unknown = ERR_NONE;
	if (!flow->err)
		return flow_go(flow, FIND);
	job_fail(&intents->job, flow->err,
		 "cannot finish a change in group %u: %s", intent->group,
		 err_text(flow->err));
	if (intents->failing.id == 0 || intents->failing.id == intent->id) {
		intents->failing =
			(struct intents_failure){ intent->id, intent->group,
						  flow->err, 0 };
		intents->failed_again = true;
	}
	intents->refused = true;
	return flow_go(flow, FIND);
}

static struct flow_next removed(struct flow *flow)
{
	return user_removal_has_more(flow) ? repeat(flow, 0, REMOVED)
					   : flow_go(flow, FIND);
}

static const struct flow_step steps[] = {
	[FIND] = { "read the directory", find, THEN(WORK) },
	[WORK] = { "begin the work", work, THEN(FIND, INTENT_ENDED, REMOVED) },
	[INTENT_ENDED] = { "note the result", intent_ended, THEN(FIND),
			   TAKES_ERRORS },
	[REMOVED] = { "remove a user", removed, THEN(REMOVED, FIND),
		      TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("intents", steps);

static void begin_run(struct job *job)
{
	struct intents *intents = job->state;

	intents->removed = 0;
	if (job->began_ms < intents->next_round_ms)
		return;
	intents->next_round_ms = UINT64_MAX;
	intents->after = 0;
	intents->refused = false;
	intents->failed_again = false;
}

/* The next round begins at the first intent; a wake does not delay it. */
static void end_run(struct job *job)
{
	struct intents *intents = job->state;
	uint64_t now = job_now_ms(job);
	uint64_t at = now + (intents->refused || job->err ? INTENTS_RETRY_MS
							  : INTENTS_LOOK_MS);

	intents->found = FOUND_NOTHING;
	if (!intents->failed_again)
		intents->failing.id = 0;
	if (intents->next_round_ms < now)
		intents->next_round_ms = now;
	if (intents->next_round_ms > at)
		intents->next_round_ms = at;
	job_run_within(job, intents->next_round_ms - now);
}

static void fini(struct job *job)
{
	struct intents *intents = job->state;

	buf_fini(&intents->name);
	buf_fini(&intents->ids);
	buf_fini(&intents->identifiers);
}

const struct job_type intents_job = {
	.name = "intents",
	JOB_STATE(struct intents),
	.table = &table,
	.wakes = JOB_ON(INTENTS_CHANGED),
	.retry_ms = INTENTS_RETRY_MS,
	.begin = begin_run,
	.end = end_run,
	.fini = fini,
};

struct intents_failure intents_failing(const struct node *node)
{
	const struct intents *intents = job_state(node, &intents_job);

	if (intents->failing.id == 0 && intents->found == FOUND_INTENT)
		return (struct intents_failure){ intents->intent.id,
						 intents->intent.group,
						 ERR_TIMEOUT,
						 intents->proposals };
	return intents->failing;
}
