/*
 * The runner of intents: one step at a time, on the main loop.
 *
 *   LOOK: the next intent that has something to do now -> STEP: a command in
 *   its group -> (more: again) -> INTENT_STEP in the directory -> LOOK
 *
 * Every step may be repeated without harm: SEAL of a sealed mailbox, PURGE of
 * an empty one. A step that is refused for now stands back for the others and
 * is tried again in the next round: a group that does not answer holds up
 * nobody else. New intents have higher ids, so whoever is woken goes on where
 * the round has come to; those that wait are not looked at each time.
 */
#include "node/jobs/intents.h"

#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/account_bounds.h"
#include "node/core/cluster_clock.h"
#include "node/core/share_seen.h"
#include "node/core/trust/trust.h"
#include "raft/apply/slots.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "node/jobs/stalled_removals.h"

#define INTENTS_RETRY_MS 5000   /* the next round, after a refusal */
#define INTENTS_LOOK_MS 60000   /* for those whose time has not come yet */
#define INTENTS_VISITS_MAX 2000 /* in one turn of the loop */

struct intents {
	struct node *node;
	struct executor *home;
	struct timer retry;
	struct task wake;
	unsigned waking; /* atomic: the task is posted */
	bool busy;       /* a step is under way */
	bool again;      /* woken meanwhile */
	bool stopped;
	uint64_t after;     /* this round has looked at all up to this id */
	bool refused;       /* a step of this round */
	uint64_t proposals; /* so far */
	bool proposing;
	struct intents_failure failing;
	bool failed_again; /* in this round */
	uint64_t warned;   /* the last intent whose late mail was logged */
	struct stalled_removals removals;

	/* the step under way */
	struct directory_intent intent; /* without its slices */
	struct buf name;
	struct buf ids;
	struct buf identifiers; /* FORGET: those left, each ended by a 0 */
	size_t next;            /* octet in `ids` */
	struct mailgroup_share_seen share_seen;
	struct mailgroup_seal seal;
	struct proposal proposal;
	struct read_index read;
};

static void look(struct intents *intents);

/* The next round begins at the first intent; who is woken does not delay it. */
static void round_end(struct intents *intents)
{
	struct io_loop *loop = intents->node->main;
	uint64_t ms = intents->refused ? INTENTS_RETRY_MS : INTENTS_LOOK_MS;
	uint64_t at = clock_mono_ms(io_loop_clock(loop)) + ms;

	intents->busy = false;
	if (!intents->failed_again)
		intents->failing.id = 0;
	if (!intents->stopped &&
	    (!timer_is_set(&intents->retry) || intents->retry.at_ms > at))
		timer_set(io_loop_timers(loop), &intents->retry, ms);
}

/* The step is refused for now: the others have their turn. */
static void stand_back(struct intents *intents)
{
	const struct directory_intent *intent = &intents->intent;
	enum err err = intents->proposal.err;

	if (intents->failing.id == 0 || intents->failing.id == intent->id) {
		intents->failing =
			(struct intents_failure){ intent->id, intent->group,
						  err ? err : ERR_UNAVAILABLE,
						  0 };
		intents->failed_again = true;
	}
	intents->refused = true;
	look(intents);
}

static void fired(struct timer *timer)
{
	struct intents *intents = container_of(timer, struct intents, retry);

	if (intents->stopped)
		return;
	if (intents->busy) {
		timer_set(io_loop_timers(intents->node->main), timer,
			  INTENTS_RETRY_MS);
		return;
	}
	intents->after = 0;
	intents->refused = false;
	intents->failed_again = false;
	look(intents);
}

static void woken(struct task *task)
{
	struct intents *intents = container_of(task, struct intents, wake);

	__atomic_store_n(&intents->waking, 0u, __ATOMIC_SEQ_CST);
	if (intents->busy)
		intents->again = true;
	else if (!intents->stopped)
		look(intents);
}

void intents_wake(struct intents *intents)
{
	if (__atomic_exchange_n(&intents->waking, 1u, __ATOMIC_SEQ_CST))
		return;
	task_post(intents->home, &intents->wake, woken);
}

/* ---- proposing ---- */

static struct buf *body_of(struct intents *intents)
{
	proposal_fini(&intents->proposal);
	proposal_init(&intents->proposal, intents->home, intents);
	return &intents->proposal.body;
}

static void propose(struct intents *intents, uint32_t group, uint16_t kind,
		    enum err err, proposal_done *done)
{
	struct replica *replica = node_replica(intents->node, group);

	if (err || !replica || intents->stopped) {
		stand_back(intents);
		return;
	}
	intents->proposal.kind = kind;
	intents->proposal.version = 1;
	intents->proposals++;
	intents->proposing = true;
	replica_propose(replica, &intents->proposal, done);
}

static void ended(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	enum err err = proposal->err;

	/* Somebody else has done the step: STALE, NOTFOUND. */
	if (err && err != ERR_STALE && err != ERR_NOTFOUND) {
		stand_back(intents);
		return;
	}
	/* Its next step may be due already. */
	intents->after = intents->intent.id - 1;
	look(intents);
}

static void step_done(struct intents *intents, uint8_t to, bool end)
{
	struct directory_intent_step command = {
		.id = intents->intent.id,
		.from = intents->intent.step,
		.to = to,
		.end = end,
	};
	enum err err = directory_intent_step_encode(&command, body_of(intents));

	propose(intents, 0, DIRECTORY_INTENT_STEP, err, ended);
}

/* ---- PURGE ---- */

static void purge_next(struct intents *intents);

static bool next_id(struct intents *intents, uint64_t *id_r)
{
	struct directory_intent rest = intents->intent;

	rest.ids = slice_from(buf_slice(&intents->ids), intents->next);
	if (!directory_intent_next_id(&rest, id_r))
		return false;
	intents->next = intents->ids.len - rest.ids.len;
	return true;
}

static void plan_seal(struct intents *intents, struct store_txn *txn)
{
	struct mailgroup_seal *seal = &intents->seal;

	*seal = (struct mailgroup_seal){ .counts = false };
	if (intents->intent.not_before_ms == 0)
		return;
	quota_for_command(account_limits(intents->node->settings, txn,
					 buf_slice(&intents->name)),
			  &seal->limits.octets, &seal->limits.messages);
	seal->counts = seal->limits.octets > 0 || seal->limits.messages > 0;
}

static void sealed(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	struct mailgroup_more_result exceeds;

	if (!proposal->err && intents->seal.counts &&
	    !mailgroup_more_result(buf_slice(&proposal->result), &exceeds) &&
	    exceeds.more)
		LOG_WARN("clients cannot add mail to %.*s: its deleted folders "
			 "hold several times its quota; wait until they "
			 "expire, or use murderctl mailbox purge",
			 SLICE_FMT(names_root(buf_slice(&intents->name))));
	if (proposal->err && proposal->err != ERR_GONE)
		stand_back(intents);
	else
		purge_next(intents);
}

static void purged(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	struct mailgroup_more_result result = { 0 };
	enum err err = proposal->err;
	struct buf body = { 0 };

	if (!err)
		err = mailgroup_more_result(buf_slice(&proposal->result),
					    &result);
	if (err) {
		stand_back(intents);
	} else if (result.more) {
		buf_add_slice(&body, buf_slice(&proposal->body));
		*body_of(intents) = body;
		propose(intents, intents->intent.group, MAILGROUP_PURGE,
			ERR_NONE, purged);
	} else {
		purge_next(intents);
	}
}

static void purge_next(struct intents *intents)
{
	uint64_t id;
	enum err err;

	if (!next_id(intents, &id)) {
		step_done(intents, DIRECTORY_PURGE_WAIT,
			  intents->intent.step != DIRECTORY_PURGE_SEAL);
		return;
	}
	if (intents->intent.step == DIRECTORY_PURGE_SEAL) {
		intents->seal.mailbox = id;
		err = mailgroup_seal_encode(&intents->seal, body_of(intents));
		propose(intents, intents->intent.group, MAILGROUP_SEAL, err,
			sealed);
	} else {
		struct mailgroup_purge purge = { .mailbox = id };

		err = mailgroup_purge_encode(&purge, body_of(intents));
		propose(intents, intents->intent.group, MAILGROUP_PURGE, err,
			purged);
	}
}

static void brought_back(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	struct slice name = buf_slice(&intents->name);
	enum err err = proposal->err;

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
		ended(proposal);
	else if (node_expiry_time_ms(intents->node) <
		 intents->intent.not_before_ms)
		look(intents);
	else
		step_done(intents, DIRECTORY_PURGE_WAIT, false);
}

static void checked(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	const struct directory_undelete command = {
		.intent = intents->intent.id,
	};
	struct mailgroup_more_result has_mail;

	if (proposal->err ||
	    mailgroup_more_result(buf_slice(&proposal->result), &has_mail))
		stand_back(intents);
	else if (has_mail.more)
		propose(intents, 0, DIRECTORY_UNDELETE,
			directory_undelete_encode(&command, body_of(intents)),
			brought_back);
	else
		step_done(intents, DIRECTORY_PURGE_WAIT, false);
}

/* Seals the mailbox, and asks whether it is still empty. */
static void check(struct intents *intents)
{
	struct mailgroup_emails_step command = { .action = EMAILS_SEAL };
	enum err err = next_id(intents, &command.anchor)
			       ? mailgroup_emails_step_encode(&command,
							      body_of(intents))
			       : ERR_CORRUPT;

	propose(intents, intents->intent.group, MAILGROUP_EMAILS_STEP, err,
		checked);
}

/* The directory decides between the end of the retention and an UNDELETE. */
static void purge_begin(struct intents *intents)
{
	if (intents->intent.step == DIRECTORY_PURGE_CHECK)
		check(intents);
	else if (intents->intent.step == DIRECTORY_PURGE_WAIT &&
		 intents->intent.not_before_ms != 0)
		step_done(intents, DIRECTORY_PURGE_BEGUN, false);
	else
		purge_next(intents);
}

/* ---- RESTORE: SEAL the source -> RESTORE ... -> PURGE the source ... ---- */

static void restore_answered(struct proposal *proposal);

static uint16_t restore_kind(const struct intents *intents)
{
	return intents->intent.step == UNDO_STEP_SAME_UIDS
		       ? MAILGROUP_RESTORE_UIDS
		       : MAILGROUP_RESTORE_ALL;
}

static void restore_propose(struct intents *intents, uint16_t kind)
{
	struct mailgroup_restore command = { .root = intents->intent.root };
	struct buf *body = body_of(intents);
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
	propose(intents, intents->intent.group, kind, err, restore_answered);
}

static void restore_answered(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	struct mailgroup_more_result result = { 0 };
	uint16_t kind = proposal->kind;
	enum err err = proposal->err;

	if (!err && kind != MAILGROUP_SEAL)
		err = mailgroup_more_result(buf_slice(&proposal->result),
					    &result);
	if (err)
		stand_back(intents);
	else if (result.more)
		restore_propose(intents, kind);
	else if (kind == MAILGROUP_SEAL)
		restore_propose(intents, restore_kind(intents));
	else if (kind != MAILGROUP_PURGE)
		restore_propose(intents, MAILGROUP_PURGE);
	else
		step_done(intents, 0, true);
}

static void restore_begin(struct intents *intents)
{
	restore_propose(intents, MAILGROUP_SEAL);
}

/* ---- REROOT ---- */

static void rerooted(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;

	if (proposal->err)
		stand_back(intents);
	else
		step_done(intents, 0, true);
}

static void reroot(struct intents *intents)
{
	uint64_t *ids = mem_zalloc(DIRECTORY_INTENT_IDS_MAX, sizeof(*ids));
	struct mailgroup_reroot command = {
		.root = intents->intent.root,
		.mailboxes = ids,
	};
	enum err err;

	while (command.count < DIRECTORY_INTENT_IDS_MAX &&
	       next_id(intents, &ids[command.count]))
		command.count++;
	err = mailgroup_reroot_encode(&command, body_of(intents));
	mem_free(ids);
	propose(intents, intents->intent.group, MAILGROUP_REROOT, err,
		rerooted);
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

static void share_seen(struct intents *intents);

static void seen_shared(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	struct mailgroup_more_result result = { 0 };

	if (proposal->err ||
	    mailgroup_more_result(buf_slice(&proposal->result), &result))
		stand_back(intents);
	else if (result.more)
		share_seen(intents);
	else
		step_done(intents, 0, true);
}

static void share_seen(struct intents *intents)
{
	if (intents->intent.group == 0)
		step_done(intents, 0, true);
	else
		propose(intents, intents->intent.group, MAILGROUP_SHARE_SEEN,
			mailgroup_share_seen_encode(&intents->share_seen,
						    body_of(intents)),
			seen_shared);
}

/* ---- FORGET ---- */

static void forget(struct intents *intents);

static void forgotten(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;
	struct directory_user_forget_result result = { 0 };
	enum err err = proposal->err;

	if (!err)
		err = directory_user_forget_result(buf_slice(&proposal->result),
						   &result);
	if (err) {
		stand_back(intents);
		return;
	}
	if (!result.more)
		buf_drop(&intents->identifiers,
			 slice_find(buf_slice(&intents->identifiers), 0) + 1);
	forget(intents);
}

/* USER_FORGET leaves an identifier that is the exact name of another user. */
static void forget(struct intents *intents)
{
	struct slice rest = buf_slice(&intents->identifiers);
	struct directory_user_forget command = { 0 };
	enum err err;

	/* The directory decides between a rollback and the undelete's next
	 * step. */
	if (intents->intent.step == UNDO_STEP_RETURNING) {
		step_done(intents, 0, false);
		return;
	}
	if (rest.len == 0) {
		step_done(intents, 0, true);
		return;
	}
	command.identifier = slice_cut(&rest, 0);
	/* An intent may lack the user's id. */
	if (intents->intent.root != 0) {
		const struct directory_rights_park park = {
			command.identifier, intents->intent.root
		};

		err = directory_rights_park_encode(&park, body_of(intents));
		propose(intents, 0, DIRECTORY_RIGHTS_PARK, err, forgotten);
		return;
	}
	err = directory_user_forget_encode(&command, body_of(intents));
	propose(intents, 0, DIRECTORY_USER_FORGET, err, forgotten);
}

/* ---- FENCE ---- */

static void fenced(struct proposal *proposal)
{
	struct intents *intents = proposal->owner;

	if (proposal->err)
		stand_back(intents);
	else
		step_done(intents, 0, true);
}

/* No start count of the removed node is left: model step P13. */
static void fence(struct intents *intents)
{
	uint64_t node = 0;
	enum err err = next_id(intents, &node) ? ERR_NONE : ERR_CORRUPT;

	slots_fence_body(proposer_of((uint32_t)node, UINT32_MAX),
			 body_of(intents));
	propose(intents, intents->intent.group, COMMAND_FENCE, err, fenced);
}

/* ---- looking ---- */

/*
 * Only who has a replica of the group can do something there; others leave the
 * intent to those nodes. PURGE waits for its time; MOVE is user_moves.c's.
 */
static bool is_due(const struct node *node,
		   const struct directory_intent *intent, uint64_t now_ms)
{
	if (!node_replica(node, intent->group))
		return false;
	switch (intent->kind) {
	case DIRECTORY_INTENT_PURGE:
		return intent->step != DIRECTORY_PURGE_WAIT ||
		       now_ms >= intent->not_before_ms;
	case DIRECTORY_INTENT_FORGET:
		return intent->step != UNDO_STEP_RETURNING ||
		       proposer_has_stalled(node, intent->since_ms);
	case DIRECTORY_INTENT_REROOT:
	case DIRECTORY_INTENT_FENCE:
	case DIRECTORY_INTENT_RESTORE:
	case DIRECTORY_INTENT_SHARE_SEEN:
		return true;
	case DIRECTORY_INTENT_MOVE:
		break;
	}
	return false;
}

/* Copies the first due intent; false: none, or none yet if it sets `again`. */
static bool find_due(struct intents *intents, struct store_txn *txn)
{
	uint64_t now = node_expiry_time_ms(intents->node);
	uint64_t unconfirmed = node_time_ms(intents->node);
	struct directory_intent intent;
	struct directory_walk walk;
	unsigned visits = 0;
	bool found = false;

	directory_intent_walk(&walk, txn, intents->after);
	while (!found && directory_intent_next(&walk, &intent)) {
		if (visits++ == INTENTS_VISITS_MAX) {
			intents->again = true;
			break;
		}
		if (intent.kind == DIRECTORY_INTENT_SHARE_SEEN)
			share_seen_find(intents, txn, &intent);
		found = is_due(intents->node, &intent, now);
		/* Soon a proposer may stall, or the time be confirmed. */
		if (!found && (intent.kind == DIRECTORY_INTENT_FORGET ||
			       is_due(intents->node, &intent, unconfirmed)))
			intents->refused = true;
		intents->after = intent.id;
	}
	if (found) {
		intents->intent = intent;
		buf_clear(&intents->name);
		buf_add_slice(&intents->name, intent.name);
		buf_clear(&intents->ids);
		buf_add_slice(&intents->ids, intent.ids);
		intents->next = 0;
		buf_clear(&intents->identifiers);
	}
	if (found && intent.kind == DIRECTORY_INTENT_PURGE)
		plan_seal(intents, txn);
	if (found && intent.kind == DIRECTORY_INTENT_FORGET)
		acl_add_forgotten(
			txn, intent.name,
			user_names_default_domain(intents->node->settings),
			&intents->identifiers);
	directory_walk_end(&walk);
	return found;
}

static void begin(struct intents *intents)
{
	switch (intents->intent.kind) {
	case DIRECTORY_INTENT_PURGE:
		purge_begin(intents);
		break;
	case DIRECTORY_INTENT_RESTORE:
		restore_begin(intents);
		break;
	case DIRECTORY_INTENT_REROOT:
		reroot(intents);
		break;
	case DIRECTORY_INTENT_SHARE_SEEN:
		share_seen(intents);
		break;
	case DIRECTORY_INTENT_FORGET:
		/* This round may have passed ids that the removal reserved. */
		intents->refused = true;
		forget(intents);
		break;
	case DIRECTORY_INTENT_FENCE:
		fence(intents);
		break;
	case DIRECTORY_INTENT_MOVE:
		break;
	}
}

/* A witness that leads the directory may be the only node that is left. */
static bool may_work(const struct node *node)
{
	struct replica_status status;

	replica_get_status(node_directory(node), &status);
	return status.leader || !trust_only_votes(node);
}

static void looked(struct read_index *read)
{
	struct intents *intents = read->owner;
	struct store_env *env = replica_env(node_directory(intents->node));
	struct store_txn *txn;
	bool found;

	if (read->err || !env || store_read_begin(env, &txn)) {
		intents->refused = true;
		round_end(intents);
		return;
	}
	found = may_work(intents->node) && find_due(intents, txn);
	if (!found && may_work(intents->node) &&
	    stalled_removals_check(&intents->removals, txn))
		intents->refused = true;
	if (store_txn_error(txn))
		found = false;
	store_end(&txn);
	if (found)
		begin(intents);
	else if (intents->again)
		look(intents);
	else
		round_end(intents);
}

static void look(struct intents *intents)
{
	intents->proposing = false;
	if (intents->stopped) {
		intents->busy = false;
		return;
	}
	intents->busy = true;
	intents->again = false;
	intents->read = (struct read_index){
		.home = intents->home,
		.owner = intents,
	};
	replica_read_index(node_directory(intents->node), &intents->read,
			   looked);
}

/* ---- life ---- */

static void on_intents(void *arg, const struct node_event *event unused_arg)
{
	intents_wake(arg);
}

struct intents *intents_new(struct node *node)
{
	struct intents *intents = mem_zalloc(1, sizeof(*intents));

	intents->node = node;
	intents->home = io_loop_executor(node->main);
	stalled_removals_init(&intents->removals, node);
	timer_init(&intents->retry, fired);
	proposal_init(&intents->proposal, intents->home, intents);
	intents_wake(intents);
	node_subscribe(&node->events, NODE_EVENT_INTENTS_CHANGED, on_intents,
		       intents);
	return intents;
}

struct intents_failure intents_failing(const struct intents *intents)
{
	if (intents->failing.id == 0 && intents->proposing)
		return (struct intents_failure){ intents->intent.id,
						 intents->intent.group,
						 ERR_TIMEOUT,
						 intents->proposals };
	return intents->failing;
}

void intents_stop(struct intents *intents)
{
	intents->stopped = true;
	intents->removals.stopped = true;
	timer_stop(io_loop_timers(intents->node->main), &intents->retry);
}

void intents_free(struct intents **intentsp)
{
	struct intents *intents = *intentsp;

	*intentsp = NULL;
	intents_stop(intents);
	proposal_fini(&intents->proposal);
	stalled_removals_fini(&intents->removals);
	buf_fini(&intents->name);
	buf_fini(&intents->ids);
	buf_fini(&intents->identifiers);
	mem_free(intents);
}
