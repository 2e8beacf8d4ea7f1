/*
 * The steps of a migration, from BEGIN to SWITCH. A halt (migrator_impl.h) ends
 * the table, and migrator.c runs it again if that was only a setback.
 */
#include "base/panic.h"
#include "cluster/directory/annotation/shared_seen.h"
#include "server/accounts/foreign/gate.h"
#include "server/accounts/login/login_bind.h"
#include "server/migration/migrate/compare/read_back.h"
#include "server/migration/migrate/migrator_impl.h"

/*
 * A hold lasts this long, plus a few passes. It is what users wait if this node
 * dies, and must stay below GATE_WAIT_MAX_MS.
 */
#define HOLD_MIN_MS TUNED(migrate_hold_ms, 10000)
#define HOLD_MAX_MS 45000

/* More readers are also read before the hold, to choose its length. */
#define HELD_READERS_MAX 10

enum {
	ASSIGN,
	BEGIN,
	BIND,
	RECORD_INBOX,
	OPEN_STORE,
	COPY,
	CHECK_NETWORKS,
	JUDGE_COPY,
	TIME_READERS,
	HOLD,
	DRAIN,
	COPY_REST,
	READ_BACK,
	COPY_SEEN,
	COPY_EXTRAS,
	JUDGE_EXTRAS,
	COPY_QUOTA,
	SHARE_SEEN,
	EXTEND_HOLD,
	RECORD_OLD_COPY,
	SWITCH
};

/* ---- BEGIN ---- */

static struct flow_next assign(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (!migrator->pull && migrator->request.dry_run)
		migrator_open_store(migrator);
	if (migrator->pull)
		return flow_go(flow, COPY);
	return migrator_assign(migrator, BEGIN);
}

/* BEGIN fences an earlier SWITCH, so its outcome is known now. */
static void begun(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;
	bool switched = op->err == ERR_EXISTS && migrator->switch_unknown;

	if (!op->err)
		migrator->begun = op->directory;
	if (!op->err || switched) {
		migrator->switch_unknown = false;
		migrator->hold = 0;
	}
	if (switched)
		migrator_end(migrator, MIGRATOR_SWITCHED);
	migrator_resume(migrator, op->err, "cannot begin");
}

static struct flow_next begin(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct directory_migration_begin command = {
		.top = migrator->top,
		.kind = DIRECTORY_MIGRATION_TREE,
		.from = migrator->backend.name,
	};

	MUST(!migrator->request.dry_run && !migrator->claim.assigns);
	adopt_begin(&migrator->op, &command, begun);
	return flow_wait(BIND);
}

static void bound(void *owner, enum err err, enum binding binding)
{
	struct migrator *migrator = owner;

	if (err)
		migrator_fail(migrator, err, LOGIN_BIND_FAILED);
	else if (binding == BINDING_RESERVED)
		migrator_finding(
			migrator, FINDING_OTHER, PULL_NOTE, SLICE_NONE,
			LOGIN_BIND_RESERVED
			"; with sql.identity_query, inactive users need "
			"no such step");
	migrator_resume(migrator, ERR_NONE, NULL);
}

static struct flow_next bind_account(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (migrator->request.shared)
		return flow_go(flow, RECORD_INBOX);
	login_bind(flow->node, migrator->user, true, bound, migrator);
	return flow_wait(RECORD_INBOX);
}

static struct flow_next record_inbox(struct flow *flow)
{
	return migrator_record_old_copy(flow->owner, OPEN_STORE);
}

static struct flow_next open_store(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct directory_staged staged;
	struct directory_walk walk;
	struct store_txn *txn;

	migrator_open_store(migrator);
	if (migrator_read(migrator, &txn)) {
		directory_staged_walk(&walk, txn, migrator->begun.migration);
		while (directory_staged_next(&walk, &staged))
			pull_add_staged(migrator->pull, &staged);
		directory_walk_end(&walk);
		(void)migrator_read_end(migrator, &txn);
	}
	return migrator_go(migrator, COPY);
}

/* ---- while the old server serves the tree ---- */

static struct flow_next copy(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	MUST(migrator->hold == 0);
	return flow_call(flow, &migrator_passes, CHECK_NETWORKS);
}

static struct flow_next check_networks(struct flow *flow)
{
	return flow_call(flow, &migrator_check_networks, JUDGE_COPY);
}

static struct flow_next judge_copy(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (migrator->request.dry_run)
		return flow_go(flow, COPY_EXTRAS);
	if (!migrator_may_switch(migrator))
		return flow_end(flow, ERR_CANCELLED);
	if (migrator->reader_count > HELD_READERS_MAX &&
	    migrator->readers_done < migrator->reader_count)
		return flow_call(flow, &migrator_readers, TIME_READERS);
	return flow_call(flow, &migrator_prepare_logins, HOLD);
}

static struct flow_next time_readers(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	migrator->readers_ms = migrator_now_ms(migrator) -
			       migrator->pass_began_ms - migrator->pass_ms;
	return flow_go(flow, COPY);
}

/* ---- the hold ---- */

static void held(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (!op->err)
		migrator->hold = op->directory.hold;
	migrator_resume(migrator, op->err, "cannot hold it");
}

static struct flow_next hold(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	uint64_t ms = (HOLD_MIN_MS + 4 * migrator->pass_ms +
		       2 * migrator->readers_ms) *
		      ++migrator->holds;
	const struct directory_migration_hold command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.ms = ms < HOLD_MAX_MS ? (uint32_t)ms : HOLD_MAX_MS,
	};

	migrator->readers = NULL; /* the last pass may find more */
	migrator->held_passes = 0;
	migrator->held_since_ms = migrator_now_ms(migrator);
	migrator->hold_ms = command.ms;
	adopt_hold(&migrator->op, &command, held);
	return flow_wait(DRAIN);
}

bool migrator_hold_has_lapsed(struct migrator *migrator)
{
	if (migrator_now_ms(migrator) - migrator->held_since_ms <
	    migrator->hold_ms)
		return false;
	migrator_hold_failed(migrator,
			     "the last pass takes longer than users may wait");
	return true;
}

/* Resumes the flow after a command that needs the hold to stand. */
static void resume_held(struct adopt_op *op, const char *what)
{
	bool lapsed = op->err == ERR_EXPIRED;

	if (lapsed)
		migrator_hold_failed(op->owner, adopt_err_text(op->err));
	migrator_resume(op->owner, lapsed ? ERR_NONE : op->err, what);
}

static void extended(struct adopt_op *op)
{
	resume_held(op, "cannot hold it");
}

struct flow_next migrator_extend_hold(struct migrator *migrator, unsigned next)
{
	uint64_t used_ms = migrator_now_ms(migrator) - migrator->held_since_ms;
	const struct directory_migration_hold command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.hold = migrator->hold,
		.ms = (uint32_t)(HOLD_MIN_MS * migrator->holds),
	};

	if (migrator->hold == 0 || used_ms > DIRECTORY_HOLD_MAX_MS ||
	    used_ms + command.ms / 2 < migrator->hold_ms)
		return migrator_go(migrator, next);
	old_server_hang_up(&migrator->server); /* its pass is done */
	migrator->hold_ms = (uint32_t)used_ms + command.ms;
	adopt_hold(&migrator->op, &command, extended);
	return flow_wait(next);
}

static void drained(void *owner, enum err err, const char *why)
{
	CRASH_POINT("migrate_held");
	if (err)
		migrator_hold_failed(owner, why);
	migrator_resume(owner, ERR_NONE, NULL);
}

static struct flow_next drain(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	gate_drain_tree(flow->node, migrator->top, migrator->hold_ms * 2 / 3,
			drained, migrator);
	return flow_wait(COPY_REST);
}

/* ---- under the hold ---- */

static struct flow_next copy_rest(struct flow *flow)
{
	return flow_call(flow, &migrator_passes, READ_BACK);
}

static struct flow_next read_back(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	MUST(migrator->hold != 0 && pull_counts(migrator->pull)->changes == 0);
	if (!migrator_may_switch(migrator))
		return flow_end(flow, ERR_CANCELLED);
	return read_back_run(migrator, NULL, COPY_SEEN);
}

static struct flow_next copy_seen(struct flow *flow)
{
	return flow_call(flow, &migrator_readers, COPY_EXTRAS);
}

static struct flow_next copy_extras(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct extras_request request = {
		.backend = &migrator->backend,
		.owner = { migrator->user, migrator->begun.user },
		.password = migrator->request.password,
		.pull = migrator->pull,
		.replaced = &migrator->findings,
		.dry_run = migrator->request.dry_run,
	};

	if (migrator->request.shared)
		return flow_go(flow, COPY_QUOTA);
	migrator->result.skips_scripts = migrator->backend.sieve.len == 0;
	migrator->result.skips_uidls = migrator->backend.pop3.len == 0;
	return extras_await(&migrator->extras, flow, &request, JUDGE_EXTRAS);
}

/* Cyrus admits one POP3 session at a time, so another try may succeed. */
static struct flow_next judge_extras(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	bool unavailable = extras_were_unavailable(migrator->extras);

	if (unavailable && migrator->hold != 0)
		migrator_hold_failed(
			migrator,
			"ManageSieve or POP3 is unavailable; try again later, "
			"see `murderctl backend check BACKEND USER`, or run "
			"`murderctl backend set` with `none` for it");
	else if ((migrator->request.accept_loss && !unavailable) ||
		 extras_report(migrator->extras, NULL, NULL) == 0)
		return flow_call(flow, &migrator_keep_limits, COPY_QUOTA);
	else if (extras_failure(migrator->extras) && migrator->hold != 0)
		migrator_hold_failed(migrator, MIGRATOR_NOT_ALL_COPIED);
	else
		migrator_fail(migrator, ERR_CANNOT, MIGRATOR_NOT_ALL_COPIED);
	return flow_end(flow, ERR_CANCELLED);
}

static void quota_copied(struct adopt_op *op)
{
	migrator_resume(op->owner, op->err, "cannot set the quota");
}

/* A dry run ends here. It is judged last, so that its report is complete. */
static struct flow_next copy_quota(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	buf_clear(&migrator->staging);
	if (migrator->request.dry_run) {
		if (migrator_may_switch(migrator))
			migrator_end(migrator, MIGRATOR_WOULD_SWITCH);
	} else if (comparison_copy_quota(migrator->comparison, quota_copied)) {
		return flow_wait(SHARE_SEEN);
	}
	return migrator_go(migrator, SHARE_SEEN);
}

static void seen_shared(struct adopt_op *op)
{
	migrator_resume(op->owner, op->err, "cannot share the \\Seen flags");
}

/* The commands that wait for the switch are faster than its intents. */
static struct flow_next share_seen(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct mailgroup_adopt_mark mark = {
		.target = adopt_target_of(&migrator->begun),
		.reader = migrator->begun.user,
	};
	struct store_txn *txn;

	mark.target.mailbox =
		pull_next_shared_seen(migrator->pull, &migrator->staging);
	if (mark.target.mailbox == 0 || !migrator_read(migrator, &txn))
		return migrator_go(migrator, RECORD_OLD_COPY);
	mark.shares_seen = shared_seen_is_on(txn, mark.target.mailbox);
	if (!migrator_read_end(migrator, &txn))
		return flow_end(flow, ERR_CANCELLED);
	adopt_mark(&migrator->op, migrator->begun.group, &mark, seen_shared);
	return flow_wait(EXTEND_HOLD);
}

static struct flow_next extend_hold(struct flow *flow)
{
	return migrator_extend_hold(flow->owner, SHARE_SEEN);
}

static struct flow_next record_old_copy(struct flow *flow)
{
	return migrator_record_old_copy(flow->owner, SWITCH);
}

/* ---- SWITCH ---- */

static void switched(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	migrator->switch_unknown = err_outcome(op->err) == OUTCOME_UNKNOWN;
	migrator->result.held_ms =
		migrator_now_ms(migrator) - migrator->held_since_ms;
	if (op->err == ERR_NONE) {
		CRASH_POINT("migrate_switched");
		migrator->hold = 0;
		if (op->directory.renewed > 0)
			migrator_finding(migrator, FINDING_OTHER, PULL_NOTE,
					 SLICE_NONE,
					 "%u folders got a new UIDVALIDITY, as "
					 "theirs was used here before; clients "
					 "download them again",
					 op->directory.renewed);
		migrator_end(migrator, MIGRATOR_SWITCHED);
	}
	resume_held(op, "cannot switch");
}

static struct flow_next switch_over(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct directory_migration_switch command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.hold = migrator->hold,
	};

	MUST(migrator->hold != 0 && migrator->settled &&
	     !migrator_is_halted(migrator));
	if (migrator_hold_has_lapsed(migrator))
		return flow_end(flow, ERR_CANCELLED);
	CRASH_POINT("migrate_switch");
	old_server_hang_up(&migrator->server);
	adopt_switch(&migrator->op, &command, switched);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[ASSIGN] = { "assign the user", assign, THEN(BEGIN, COPY) },
	[BEGIN] = { "begin", begin, THEN(BIND) },
	[BIND] = { "bind the account", bind_account, THEN(RECORD_INBOX) },
	[RECORD_INBOX] = { "record the INBOX's id", record_inbox,
			   THEN(OPEN_STORE) },
	[OPEN_STORE] = { "find what is staged", open_store, THEN(COPY) },
	[COPY] = { "copy the tree", copy, THEN(CHECK_NETWORKS) },
	[CHECK_NETWORKS] = { "look for a limit to networks", check_networks,
			     THEN(JUDGE_COPY) },
	[JUDGE_COPY] = { "judge the copy", judge_copy,
			 THEN(TIME_READERS, HOLD, COPY_EXTRAS) },
	[TIME_READERS] = { "time the readers", time_readers, THEN(COPY) },
	[HOLD] = { "hold the tree", hold, THEN(DRAIN) },
	[DRAIN] = { "drain the gates", drain, THEN(COPY_REST), WAITS_LONG },
	[COPY_REST] = { "copy the last changes", copy_rest, THEN(READ_BACK) },
	[READ_BACK] = { "read the copy back", read_back, THEN(COPY_SEEN) },
	[COPY_SEEN] = { "copy the readers' flags", copy_seen,
			THEN(COPY_EXTRAS) },
	[COPY_EXTRAS] = { "copy scripts and UIDLs", copy_extras,
			  THEN(JUDGE_EXTRAS, COPY_QUOTA), WAITS_LONG },
	[JUDGE_EXTRAS] = { "judge them", judge_extras, THEN(COPY_QUOTA) },
	[COPY_QUOTA] = { "copy the quota", copy_quota, THEN(SHARE_SEEN) },
	[SHARE_SEEN] = { "share a folder's \\Seen flags", share_seen,
			 THEN(EXTEND_HOLD, RECORD_OLD_COPY) },
	[EXTEND_HOLD] = { "extend the hold", extend_hold, THEN(SHARE_SEEN) },
	[RECORD_OLD_COPY] = { "record the old copy", record_old_copy,
			      THEN(SWITCH) },
	[SWITCH] = { "switch", switch_over, THEN_END },
};

const struct flow_table migrator_try = FLOW_TABLE("a migration", steps);
