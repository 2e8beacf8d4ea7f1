/*
 * The hold and the switch:
 *
 *   HOLD -> drain the gates -> (the last passes) -> the \Seen flags of other
 *   readers -> scripts and UIDLs -> quota -> shared \Seen -> the old copy ->
 * SWITCH
 *
 * A hold that does not lead to the switch is released, and tried again after
 * more passes.
 */
#include "cluster/directory/annotation/shared_seen.h"
#include "server/accounts/foreign/gate.h"
#include "server/migration/migrate/migrator_impl.h"

#define HOLDS_MAX 3

/*
 * A hold lasts this long, plus a few passes. It is what users wait if this node
 * dies, and must stay below GATE_WAIT_MAX_MS.
 */
#define HOLD_MIN_MS TUNED(migrate_hold_ms, 10000)
#define HOLD_MAX_MS 45000

static void share_seen(struct migrator *migrator);
static void switch_over(struct migrator *migrator);

/* ---- giving a hold up ---- */

static void pass_after_release(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	/* If the release has failed, the hold lapses. */
	if (migrator_resumes(migrator))
		migrator_go(migrator, migrator_begin_pass, MIGRATOR_PAUSE_MS);
}

void migrator_propose_release(struct migrator *migrator, adopt_done *done)
{
	const struct directory_migration_hold command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.hold = migrator->hold,
	};

	migrator->hold = 0;
	migrator->busy = true;
	adopt_hold(&migrator->op, &command, done);
}

void migrator_hold_failed(struct migrator *migrator, const char *why)
{
	migrator->passes = 0;
	if (migrator->holds >= HOLDS_MAX)
		migrator_fail(migrator, ERR_UNAVAILABLE, "%s", why);
	else
		migrator_propose_release(migrator, pass_after_release);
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

/* ---- HOLD ---- */

static void drained(void *owner, enum err err, const char *why)
{
	struct migrator *migrator = owner;

	if (!migrator_resumes(migrator))
		return;
	CRASH_POINT("migrate_held");
	if (err)
		migrator_hold_failed(migrator, why);
	else
		migrator_begin_pass(migrator);
}

static void held(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (op->err == ERR_NONE)
		migrator->hold = op->directory.hold;
	if (!migrator_resumes(migrator))
		return;
	if (op->err) {
		migrator_store_failed(migrator, op->err, "cannot hold it");
		return;
	}
	migrator->busy = true;
	gate_drain_tree(migrator->node, migrator->top,
			migrator->hold_ms * 2 / 3, drained, migrator);
}

void migrator_hold(struct migrator *migrator)
{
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
	migrator->busy = true;
	adopt_hold(&migrator->op, &command, held);
}

static void extended(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (!migrator_resumes(migrator))
		return;
	if (op->err == ERR_EXPIRED)
		migrator_hold_failed(migrator, adopt_err_text(op->err));
	else if (op->err)
		migrator_store_failed(migrator, op->err, "cannot hold it");
	else
		migrator->then(migrator);
}

/* Leaves the step `then` at least half of the shortest hold. */
static bool extend_hold(struct migrator *migrator, migrator_step *then)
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
		return false;
	migrator_disconnect(migrator); /* its pass is done */
	migrator->then = then;
	migrator->hold_ms = (uint32_t)used_ms + command.ms;
	migrator->busy = true;
	adopt_hold(&migrator->op, &command, extended);
	return true;
}

void migrator_next_reader(struct migrator *migrator)
{
	if (migrator->readers_done > 0 &&
	    extend_hold(migrator, migrator_next_reader))
		return;
	if (migrator->readers_done < migrator->reader_count) {
		migrator->reading = true;
		migrator_connect(
			migrator,
			migrator->readers[migrator->readers_done].name);
	} else if (migrator->hold != 0) {
		migrator_copy_extras(migrator);
	} else {
		migrator->readers_ms = migrator_now_ms(migrator) -
				       migrator->pass_began_ms -
				       migrator->pass_ms;
		migrator_begin_pass(migrator);
	}
}

/* ---- scripts and UIDLs ---- */

static void quota_copied(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (!migrator_resumes(migrator))
		return;
	if (op->err)
		migrator_store_failed(migrator, op->err,
				      "cannot set the quota");
	else
		share_seen(migrator);
}

/* A dry run is judged last, so that its report is complete. */
static void complete(struct migrator *migrator)
{
	buf_clear(&migrator->staging);
	if (migrator->request.dry_run) {
		if (migrator_may_switch(migrator))
			migrator_end(migrator, MIGRATOR_WOULD_SWITCH);
	} else if (comparison_copy_quota(migrator->comparison, quota_copied)) {
		migrator->busy = true;
	} else {
		share_seen(migrator);
	}
}

/* Cyrus admits one POP3 session at a time, so another try may succeed. */
static void extras_copied(void *arg)
{
	struct migrator *migrator = arg;
	bool unavailable = extras_were_unavailable(migrator->extras);

	if (!migrator_resumes(migrator))
		return;
	if (unavailable && migrator->hold != 0)
		migrator_hold_failed(
			migrator,
			"ManageSieve or POP3 is unavailable; try again later, "
			"or run `murderctl backend set` with `none` for it");
	else if ((migrator->request.accept_loss && !unavailable) ||
		 extras_report(migrator->extras, NULL, NULL) == 0)
		complete(migrator);
	else if (extras_failure(migrator->extras) && migrator->hold != 0)
		migrator_hold_failed(migrator, MIGRATOR_NOT_ALL_COPIED);
	else
		migrator_fail(migrator, ERR_CANNOT, MIGRATOR_NOT_ALL_COPIED);
}

void migrator_copy_extras(struct migrator *migrator)
{
	const struct extras_request request = {
		.backend = &migrator->backend,
		.owner = { migrator->user, migrator->begun.user },
		.password = migrator->request.password,
		.pull = migrator->pull,
		.replaced = &migrator->findings,
		.dry_run = migrator->request.dry_run,
		.done = extras_copied,
		.arg = migrator,
	};

	if (migrator->request.shared) {
		complete(migrator);
		return;
	}
	if (migrator->reading)
		migrator_disconnect(migrator); /* the last reader is done */
	migrator->result.skips_scripts = migrator->backend.sieve.len == 0;
	migrator->result.skips_uidls = migrator->backend.pop3.len == 0;
	extras_free(&migrator->extras);
	migrator->busy = true;
	migrator->extras = extras_start(migrator->node, &request);
}

/* ---- a shared \Seen ---- */

static void seen_shared(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (!migrator_resumes(migrator))
		return;
	if (op->err)
		migrator_store_failed(migrator, op->err,
				      "cannot share the \\Seen flags");
	else if (!extend_hold(migrator, share_seen))
		share_seen(migrator);
}

/* The commands that wait for the switch are faster than its intents. */
static void share_seen(struct migrator *migrator)
{
	struct mailgroup_adopt_mark mark = {
		.target = adopt_target_of(&migrator->begun),
		.reader = migrator->begun.user,
	};
	struct store_txn *txn;

	mark.target.mailbox =
		pull_next_shared_seen(migrator->pull, &migrator->staging);
	if (mark.target.mailbox == 0) {
		migrator_record_old_copy(migrator, switch_over);
		return;
	}
	if (!migrator_read(migrator, &txn))
		return;
	mark.shares_seen = shared_seen_is_on(txn, mark.target.mailbox);
	if (!migrator_read_end(migrator, &txn))
		return;
	migrator->busy = true;
	adopt_mark(&migrator->op, migrator->begun.group, &mark, seen_shared);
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
		migrator->busy = false;
		migrator->hold = 0;
		if (op->directory.renewed > 0)
			migrator_note(migrator, SLICE_NONE,
				      "%u folders got a new UIDVALIDITY, as "
				      "theirs was used here before; clients "
				      "download them again",
				      op->directory.renewed);
		migrator_end(migrator, MIGRATOR_SWITCHED);
	} else if (!migrator_resumes(migrator)) {
		return;
	} else if (op->err == ERR_EXPIRED) {
		migrator_hold_failed(migrator, adopt_err_text(op->err));
	} else {
		migrator_store_failed(migrator, op->err, "cannot switch");
	}
}

static void switch_over(struct migrator *migrator)
{
	const struct directory_migration_switch command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.hold = migrator->hold,
	};

	if (migrator_hold_has_lapsed(migrator))
		return;
	CRASH_POINT("migrate_switch");
	migrator_disconnect(migrator);
	migrator->busy = true;
	adopt_switch(&migrator->op, &command, switched);
}
