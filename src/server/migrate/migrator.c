/*
 * The steps of a migration:
 *
 *   locate -> connect -> BEGIN -> passes, until one is small
 *   -> HOLD -> drain the gates -> passes, until one finds nothing
 *   -> the \Seen flags of other readers -> scripts and UIDLs -> SWITCH
 *
 * A lost connection starts the pass again. A hold that does not lead to the
 * switch is released, and tried again after more passes. If the cluster fails
 * to store something, the migration is begun again and finds what is staged.
 */
#include "server/migrate/migrator.h"

#include "base/fault.h"
#include "base/mem.h"
#include "server/foreign/gate.h"
#include "server/migrate/compare/read_back.h"
#include "server/migrate/migrator_impl.h"

/* A pass is small if it copied no more than this. */
#define SMALL_MESSAGES 100
#define SMALL_BYTES ((uint64_t)8 * 1024 * 1024)

#define PASSES_MAX 10 /* before each hold */
#define HELD_PASSES_MAX 4
#define HOLDS_MAX 3
#define LOSSES_MAX 5 /* of the connection, without progress in between */
#define RESTARTS_MAX 5
#define REFUSALS_MAX 8 /* by a busy server; each adds to the pause */
#define PAUSE_MS TUNED(migrate_pause_ms, 2000) /* before each of these */

/*
 * A hold lasts this long, plus a few passes. It is what users wait if this node
 * dies, and must stay below GATE_WAIT_MAX_MS.
 */
#define HOLD_MIN_MS TUNED(migrate_hold_ms, 10000)
#define HOLD_MAX_MS 45000

/* More readers are also read before the hold, to choose its length. */
#define HELD_READERS_MAX 10

#define PROGRESS_MS 500

#define NOT_ALL_COPIED                                                   \
	"not everything can be copied; repair what is reported, or use " \
	"--accept-loss"

#define WIDER_RIGHTS                                                \
	"users would gain rights; repair what is reported, or use " \
	"--accept-wider-rights"

static void locate(struct migrator *migrator);
static void connect_source(struct migrator *migrator);
static void begin(struct migrator *migrator);
static void begin_pass(struct migrator *migrator);
static void judge_pass(struct migrator *migrator);
static void hold(struct migrator *migrator);
static void hold_failed(struct migrator *migrator, const char *why);
static void next_reader(struct migrator *migrator);
static void copy_extras(struct migrator *migrator);
static void switch_over(struct migrator *migrator);
static void release(struct migrator *migrator);
static void finish(struct migrator *migrator);

static uint64_t now_ms(const struct migrator *migrator)
{
	return clock_mono_ms(io_loop_clock(migrator->node->main));
}

/* ---- running steps ---- */

static bool must_wait(const struct migrator *migrator)
{
	if (migrator->busy)
		return true;
	if (migrator->next == finish)
		return migrator->open_streams > 0;
	return migrator->awaits_writer && migrator->writer &&
	       !adopt_writer_progress(migrator->writer).idle;
}

static void timer_fired(struct timer *timer)
{
	struct migrator *migrator = container_of(timer, struct migrator, timer);
	migrator_step *next = migrator->next;

	if (next == NULL || must_wait(migrator))
		return;
	migrator->next = NULL;
	migrator->awaits_writer = false;
	next(migrator);
}

/* Replaces the step that was chosen before. It runs from a later turn. */
static void go(struct migrator *migrator, migrator_step *next, uint64_t delay)
{
	migrator->next = next;
	timer_set(io_loop_timers(migrator->node->main), &migrator->timer,
		  delay);
}

void migrator_wake(struct migrator *migrator)
{
	if (migrator->next && !timer_is_set(&migrator->timer))
		go(migrator, migrator->next, 0);
}

bool migrator_resumes(struct migrator *migrator)
{
	migrator->busy = false;
	migrator_wake(migrator);
	return migrator->next == NULL;
}

void migrator_end(struct migrator *migrator, enum migrator_outcome outcome)
{
	migrator->ending = true;
	migrator->awaits_writer = false;
	migrator->result.outcome = outcome;
	if (migrator->extras)
		extras_stop(migrator->extras);
	comparison_stop(migrator->comparison);
	migrator_claim_cancel(migrator);
	authzid_check_cancel(&migrator->login.check);
	migrator_disconnect(migrator);
	go(migrator, release, 0);
}

void migrator_fail(struct migrator *migrator, enum err err, const char *format,
		   ...)
{
	va_list args;

	if (migrator->ending) {
		migrator_wake(migrator);
		return;
	}
	va_start(args, format);
	buf_vprintf(&migrator->why, format, args);
	va_end(args);
	migrator->result.err = err;
	migrator_end(migrator, MIGRATOR_FAILED);
}

void migrator_stop(struct migrator *migrator, const char *why)
{
	migrator_fail(migrator, ERR_CANCELLED, "%s", why);
}

static void restart(struct migrator *migrator)
{
	migrator_close_store(migrator);
	comparison_free(&migrator->comparison);
	migrator->readers = NULL;
	migrator->reading = false;
	migrator->settled = false;
	migrator->begun.token = 0;
	begin(migrator);
}

void migrator_store_failed(struct migrator *migrator, enum err err,
			   const char *what)
{
	bool passing = err_outcome(err) == OUTCOME_UNKNOWN ||
		       err == ERR_UNAVAILABLE || err == ERR_BUSY ||
		       err == ERR_NOT_LEADER || err == ERR_CANCELLED;

	if (migrator->ending || migrator->next == restart) {
		migrator_wake(migrator);
	} else if (passing && migrator->restarts++ < RESTARTS_MAX) {
		migrator_disconnect(migrator);
		migrator->awaits_writer = false;
		go(migrator, restart, PAUSE_MS);
	} else {
		migrator_fail(
			migrator, err, "%s: %s%s", what, adopt_err_text(err),
			passing || err == ERR_FULL ? "; see `murderctl status`"
						   : "");
	}
}

static void recopy(struct migrator *migrator)
{
	uint64_t mailbox = adopt_writer_progress(migrator->writer).mailbox;

	pull_disconnected(migrator->pull);
	migrator_new_writer(migrator);
	if (pull_copy_differs(migrator->pull, mailbox))
		connect_source(migrator);
	else
		migrator_fail(migrator, ERR_CANNOT,
			      "the old server keeps changing the bytes of its "
			      "messages");
}

void migrator_recopy(struct migrator *migrator)
{
	if (migrator->ending || migrator->next == restart)
		return;
	migrator_disconnect(migrator);
	migrator->awaits_writer = false;
	go(migrator, recopy, 0);
}

/* ---- locate ---- */

/* After the switch, it is too late to copy scripts and UIDLs. */
static bool may_start(struct migrator *migrator)
{
	const char *options =
		extras_missing_options(migrator->node, &migrator->backend);

	if (!options || migrator->request.shared ||
	    migrator->request.accept_loss)
		return true;
	migrator_fail(migrator, ERR_CANNOT,
		      "Sieve scripts or POP3 UIDLs would be lost; run "
		      "`murderctl backend set %.*s %s`, with `none` for a "
		      "service that it lacks",
		      SLICE_FMT(migrator->backend.name), options);
	return false;
}

void migrator_located(struct migrator *migrator)
{
	if (may_start(migrator))
		connect_source(migrator);
}

static void directory_is_current(struct read_index *read)
{
	struct migrator *migrator = read->owner;
	struct store_txn *txn;
	struct buf why = { 0 };
	enum err err;

	if (!migrator_resumes(migrator))
		return;
	if (read->err) {
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the directory has no leader or no majority; see "
			      "`murderctl status`");
		return;
	}
	if (!migrator_read(migrator, &txn))
		return;
	err = migrator_locate(migrator, txn, &why);
	if (!migrator_read_end(migrator, &txn)) {
		buf_fini(&why);
		return;
	}
	if (err == ERR_EXISTS)
		migrator_claim(migrator);
	else if (err)
		migrator_fail(migrator, err, "%s", buf_cstr(&why));
	else
		migrator_located(migrator);
	buf_fini(&why);
}

static void locate(struct migrator *migrator)
{
	struct node *node = migrator->node;

	if (node_feature_level(node) < DIRECTORY_LEVEL_MIGRATION) {
		migrator_fail(migrator, ERR_VERSION, "%s",
			      adopt_err_text(ERR_VERSION));
		return;
	}
	migrator->read = (struct read_index){
		.home = io_loop_executor(node->main),
		.owner = migrator,
	};
	migrator->busy = true;
	replica_read_index(node_directory(node), &migrator->read,
			   directory_is_current);
}

/* ---- the connection ---- */

static void connect_source(struct migrator *migrator)
{
	migrator->reading = false;
	migrator_connect(migrator, migrator->request.shared
					   ? migrator->request.reader
					   : migrator->user);
}

static void reader_failed(struct migrator *migrator, const char *why)
{
	if (migrator->readers_failed++ == 0) {
		buf_clear(&migrator->reader_failure);
		buf_printf(
			&migrator->reader_failure, "%.*s: %s",
			SLICE_FMT(
				migrator->readers[migrator->readers_done].name),
			why);
	}
	migrator->readers_done++;
	migrator_disconnect(migrator);
	go(migrator, next_reader, 0);
}

/* Reconciliation would find each mailbox there, and quarantine our copy. */
static bool shares_a_master(const struct migrator *migrator)
{
	const char *master = migrator->node->settings->master_address;
	bool in_murder = migrator->located;

	for (struct slice words = migrator_capabilities(migrator);
	     words.len > 0;)
		in_murder |= slice_has_prefix_nocase(slice_cut(&words, ' '),
						     SLICE_LIT("MUPDATE="));
	return in_murder && master && *master;
}

/* The user's record is made only once the old server has accepted the name. */
void migrator_connected(struct migrator *migrator)
{
	const struct migrator_reader *reader;

	if (shares_a_master(migrator)) {
		migrator_fail(migrator, ERR_CANNOT,
			      "to migrate from a Cyrus murder, this cluster "
			      "must be its master, but master.address is set");
		return;
	}
	if (migrator->pull == NULL && !migrator->request.dry_run) {
		begin(migrator);
		return;
	}
	if (migrator->pull == NULL)
		migrator_open_store(migrator);
	pull_connected(migrator->pull, migrator_capabilities(migrator));
	if (!migrator->reading) {
		begin_pass(migrator);
		return;
	}
	reader = &migrator->readers[migrator->readers_done];
	pull_begin_seen_pass(migrator->pull, reader->name, reader->id);
	comparison_name_readable(migrator->comparison, reader->name);
	migrator_pump(migrator);
}

void migrator_connect_failed(struct migrator *migrator, enum err err,
			     const char *why)
{
	bool as_proxy_user =
		migrator->request.shared && migrator->request.reader.len == 0;

	if (migrator->reading)
		reader_failed(migrator, why);
	else if (err == ERR_UNAVAILABLE && migrator->pull &&
		 ++migrator->losses <= LOSSES_MAX)
		go(migrator, connect_source, PAUSE_MS);
	else
		migrator_fail(migrator, err, "cannot log in at %.*s: %s%s",
			      SLICE_FMT(migrator->backend.name), why,
			      as_proxy_user && err != ERR_UNAVAILABLE
				      ? "; --user names a user who can read "
					"the folder"
				      : "");
}

void migrator_connection_lost(struct migrator *migrator, const char *why)
{
	struct pull *pull = migrator->pull;
	struct buf where = { 0 };

	/* After a pass, the next step connects again if it needs to. */
	if (migrator->ending || pull == NULL || migrator->settled) {
		if (migrator->reading && migrator->next == NULL)
			reader_failed(migrator, why);
		migrator_wake(migrator);
		return;
	}
	pull_explain_loss(pull, &where);
	pull_disconnected(pull);
	migrator->marking = false;
	if (pull_counts(pull)->progress != migrator->progress_at_loss)
		migrator->losses = 0;
	migrator->progress_at_loss = pull_counts(pull)->progress;
	if (++migrator->losses > LOSSES_MAX) {
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "lost the connection to %.*s %d times%s: %s",
			      SLICE_FMT(migrator->backend.name), LOSSES_MAX + 1,
			      buf_cstr(&where), why);
	} else {
		adopt_writer_flush(migrator->writer);
		migrator->awaits_writer = true;
		go(migrator, connect_source,
		   migrator->losses > 2 ? PAUSE_MS : 0);
	}
	buf_fini(&where);
}

/* ---- BEGIN ---- */

static void resume_staged(struct migrator *migrator)
{
	struct directory_staged staged;
	struct directory_walk walk;
	struct store_txn *txn;

	if (!migrator_read(migrator, &txn))
		return;
	directory_staged_walk(&walk, txn, migrator->begun.migration);
	while (directory_staged_next(&walk, &staged))
		pull_add_staged(migrator->pull, &staged);
	directory_walk_end(&walk);
	if (!migrator_read_end(migrator, &txn))
		return;
	if (migrator->link)
		migrator_connected(migrator);
	else
		connect_source(migrator);
}

static void begun(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	/* BEGIN fences an earlier SWITCH, so its outcome is known now. */
	if (op->err == ERR_EXISTS && migrator->switch_unknown) {
		migrator->busy = false;
		migrator->switch_unknown = false;
		migrator->hold = 0;
		migrator_end(migrator, MIGRATOR_SWITCHED);
		return;
	}
	if (op->err == ERR_NONE) {
		migrator->begun = op->directory;
		migrator->switch_unknown = false;
		migrator->hold = 0;
	}
	if (!migrator_resumes(migrator))
		return;
	if (op->err) {
		migrator_store_failed(migrator, op->err, "cannot begin");
		return;
	}
	migrator_open_store(migrator);
	resume_staged(migrator);
}

static void begin(struct migrator *migrator)
{
	const struct directory_migration_begin command = {
		.top = migrator->top,
		.kind = DIRECTORY_MIGRATION_TREE,
		.from = migrator->backend.name,
	};

	if (migrator->claim.assigns) {
		migrator_assign(migrator, begin);
		return;
	}
	migrator->busy = true;
	adopt_begin(&migrator->op, &command, begun);
}

/* ---- passes ---- */

static void begin_pass(struct migrator *migrator)
{
	if (migrator->link == NULL || migrator->reading) {
		connect_source(migrator);
		return;
	}
	migrator->settled = false;
	migrator->pass_began_ms = now_ms(migrator);
	migrator->before_pass = *pull_counts(migrator->pull);
	pull_begin_pass(migrator->pull);
	migrator_pump(migrator);
}

static void end_busy_hold(struct migrator *migrator)
{
	hold_failed(migrator, "the old server is too busy; try again later");
}

/* A temporary refusal says nothing about the mail, so it is never a loss. */
static void wait_for_server(struct migrator *migrator, const char *why)
{
	uint64_t copied = pull_counts(migrator->pull)->copied;

	if (copied != migrator->copied_at_refusal)
		migrator->refusals = 0;
	migrator->copied_at_refusal = copied;
	if (++migrator->refusals > REFUSALS_MAX) {
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "%.*s: %s; try again later",
			      SLICE_FMT(migrator->backend.name), why);
		return;
	}
	migrator_disconnect(migrator);
	adopt_writer_flush(migrator->writer);
	migrator->awaits_writer = true;
	if (migrator->hold != 0)
		go(migrator, end_busy_hold, 0);
	else
		go(migrator, connect_source, PAUSE_MS * migrator->refusals);
}

static void check_reader(struct migrator *migrator)
{
	migrator_disconnect(migrator);
	read_back_start(migrator, &migrator->readers[migrator->readers_done++],
			next_reader);
}

void migrator_pass_done(struct migrator *migrator, const char *error)
{
	if (migrator->ending || migrator->next)
		return;
	if (error && pull_was_put_off(migrator->pull)) {
		wait_for_server(migrator, error);
	} else if (error) {
		migrator_fail(migrator, ERR_CANNOT, "%.*s: %s",
			      SLICE_FMT(migrator->backend.name), error);
	} else if (migrator->reading) {
		go(migrator, check_reader, 0);
	} else {
		migrator->settled = true;
		migrator->passes++;
		migrator->result.passes++;
		migrator->pass_ms = now_ms(migrator) - migrator->pass_began_ms;
		go(migrator, judge_pass, 0);
	}
}

/* False: the migration has failed. */
static bool may_switch(struct migrator *migrator)
{
	struct pull_totals totals = pull_report(migrator->pull, NULL, NULL);
	uint64_t wider = comparison_wider_count(migrator->comparison);
	struct store_txn *txn;
	struct buf why = { 0 };
	enum err err;

	if (!migrator_read(migrator, &txn))
		return false;
	err = migrator_check_switch(migrator, txn, &why);
	if (!err && migrator->readers == NULL)
		migrator_find_readers(migrator, txn);
	(void)migrator_read_end(migrator, &txn);
	totals.losses += finding_set_report(&migrator->findings, NULL, NULL);
	totals.losses += comparison_report(migrator->comparison, NULL, NULL);
	if (totals.losses > wider && !migrator->request.accept_loss)
		migrator_fail(migrator, ERR_CANNOT, NOT_ALL_COPIED);
	else if (wider > 0 && !migrator->request.accept_loss &&
		 !migrator->request.accept_wider)
		migrator_fail(migrator, ERR_CANNOT, WIDER_RIGHTS);
	else if (err)
		migrator_fail(migrator, err, "%s", buf_cstr(&why));
	buf_fini(&why);
	migrator->result.totals = totals;
	return !migrator->ending;
}

static void compared(struct migrator *migrator, bool needs_pass)
{
	if (!migrator_resumes(migrator))
		return;
	migrator->readers = NULL;
	/* The readers are timed from the end of the pass. */
	migrator->pass_began_ms = now_ms(migrator) - migrator->pass_ms;
	go(migrator, needs_pass ? begin_pass : judge_pass, 0);
}

static void compare_views(struct migrator *migrator)
{
	migrator->busy = true;
	comparison_start(migrator, compared);
}

static void pass_after_release(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	/* If the release has failed, the hold lapses. */
	if (migrator_resumes(migrator))
		go(migrator, begin_pass, PAUSE_MS);
}

static void propose_release(struct migrator *migrator, adopt_done *done)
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

static void hold_failed(struct migrator *migrator, const char *why)
{
	migrator->passes = 0;
	if (migrator->holds >= HOLDS_MAX)
		migrator_fail(migrator, ERR_UNAVAILABLE, "%s", why);
	else
		propose_release(migrator, pass_after_release);
}

static bool hold_has_lapsed(struct migrator *migrator)
{
	if (now_ms(migrator) - migrator->held_since_ms < migrator->hold_ms)
		return false;
	hold_failed(migrator, "the last pass takes longer than users may wait");
	return true;
}

static void judge_held_pass(struct migrator *migrator)
{
	if (hold_has_lapsed(migrator))
		return;
	if (pull_counts(migrator->pull)->changes == 0) {
		if (comparison_is_due(migrator))
			compare_views(migrator);
		else if (may_switch(migrator))
			read_back_start(migrator, NULL, next_reader);
	} else if (++migrator->held_passes < HELD_PASSES_MAX) {
		begin_pass(migrator);
	} else {
		hold_failed(migrator,
			    "the old server keeps changing during the hold; "
			    "clients or an MTA still reach it directly");
	}
}

static void judge_pass(struct migrator *migrator)
{
	const struct pull_counts *now = pull_counts(migrator->pull);
	const struct pull_counts *before = &migrator->before_pass;
	bool small = now->copied - before->copied <= SMALL_MESSAGES &&
		     now->copied_bytes - before->copied_bytes <= SMALL_BYTES;

	CRASH_POINT("migrate_pass");
	if (migrator->hold != 0)
		judge_held_pass(migrator);
	else if ((!small || now->retries > 0) && migrator->passes < PASSES_MAX)
		begin_pass(migrator);
	else if (comparison_is_due(migrator))
		compare_views(migrator);
	else if (migrator->request.dry_run)
		copy_extras(migrator);
	else if (!may_switch(migrator))
		return;
	else if (migrator->reader_count > HELD_READERS_MAX &&
		 migrator->readers_done < migrator->reader_count)
		next_reader(migrator);
	else
		migrator_prepare_logins(migrator, hold);
}

/* ---- HOLD ---- */

static void drained(void *owner, enum err err, const char *why)
{
	struct migrator *migrator = owner;

	if (!migrator_resumes(migrator))
		return;
	CRASH_POINT("migrate_held");
	if (err)
		hold_failed(migrator, why);
	else
		begin_pass(migrator);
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

static void hold(struct migrator *migrator)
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
	migrator->held_since_ms = now_ms(migrator);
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
		hold_failed(migrator, adopt_err_text(op->err));
	else if (op->err)
		migrator_store_failed(migrator, op->err, "cannot hold it");
	else
		next_reader(migrator);
}

/* Leaves the next reader at least half of the shortest hold. */
static bool extend_hold(struct migrator *migrator)
{
	uint64_t used_ms = now_ms(migrator) - migrator->held_since_ms;
	const struct directory_migration_hold command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.hold = migrator->hold,
		.ms = (uint32_t)(HOLD_MIN_MS * migrator->holds),
	};

	if (migrator->hold == 0 || migrator->readers_done == 0 ||
	    used_ms > DIRECTORY_HOLD_MAX_MS ||
	    used_ms + command.ms / 2 < migrator->hold_ms)
		return false;
	migrator_disconnect(migrator); /* the last reader is done */
	migrator->hold_ms = (uint32_t)used_ms + command.ms;
	migrator->busy = true;
	adopt_hold(&migrator->op, &command, extended);
	return true;
}

static void next_reader(struct migrator *migrator)
{
	if (extend_hold(migrator))
		return;
	if (migrator->readers_done < migrator->reader_count) {
		migrator->reading = true;
		migrator_connect(
			migrator,
			migrator->readers[migrator->readers_done].name);
	} else if (migrator->hold != 0) {
		copy_extras(migrator);
	} else {
		migrator->readers_ms = now_ms(migrator) -
				       migrator->pass_began_ms -
				       migrator->pass_ms;
		begin_pass(migrator);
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
		switch_over(migrator);
}

/* A dry run is judged last, so that its report is complete. */
static void complete(struct migrator *migrator)
{
	if (migrator->request.dry_run) {
		if (may_switch(migrator))
			migrator_end(migrator, MIGRATOR_WOULD_SWITCH);
	} else if (comparison_copy_quota(migrator->comparison, quota_copied)) {
		migrator->busy = true;
	} else {
		switch_over(migrator);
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
		hold_failed(
			migrator,
			"ManageSieve or POP3 is unavailable; try again later, "
			"or run `murderctl backend set` with `none` for it");
	else if ((migrator->request.accept_loss && !unavailable) ||
		 extras_report(migrator->extras, NULL, NULL) == 0)
		complete(migrator);
	else if (extras_failure(migrator->extras) && migrator->hold != 0)
		hold_failed(migrator, NOT_ALL_COPIED);
	else
		migrator_fail(migrator, ERR_CANNOT, NOT_ALL_COPIED);
}

static void copy_extras(struct migrator *migrator)
{
	const struct extras_request request = {
		.backend = &migrator->backend,
		.owner = { migrator->user, migrator->begun.user },
		.password = migrator->request.password,
		.pull = migrator->pull,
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

/* ---- SWITCH ---- */

static void switched(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	migrator->switch_unknown = err_outcome(op->err) == OUTCOME_UNKNOWN;
	migrator->result.held_ms = now_ms(migrator) - migrator->held_since_ms;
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
		hold_failed(migrator, adopt_err_text(op->err));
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

	if (hold_has_lapsed(migrator))
		return;
	CRASH_POINT("migrate_switch");
	migrator_disconnect(migrator);
	migrator->busy = true;
	adopt_switch(&migrator->op, &command, switched);
}

/* ---- the end ---- */

static void released(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	migrator->busy = false;
	go(migrator, finish, 0);
}

static void release(struct migrator *migrator)
{
	if (migrator->hold != 0 && migrator->begun.token != 0)
		propose_release(migrator, released);
	else
		go(migrator, finish, 0);
}

static void finish(struct migrator *migrator)
{
	struct timers *timers = io_loop_timers(migrator->node->main);
	struct migrator_result *result = &migrator->result;

	if (migrator->settled)
		migrator_report(migrator);
	result->totals.losses +=
		finding_set_report(&migrator->findings,
				   migrator->events->finding, migrator->owner);
	migrator_close_store(migrator);
	if (migrator->switch_unknown)
		result->outcome = MIGRATOR_UNKNOWN;
	result->why = buf_slice(&migrator->why);
	result->name = migrator->user.len > 0 ? migrator->user
					      : migrator->request.name;
	result->backend = migrator->backend.name;
	if (result->outcome == MIGRATOR_SWITCHED)
		migrator_log_switch(result);
	timer_stop(timers, &migrator->timer);
	timer_stop(timers, &migrator->progress_timer);
	migrator->events->done(migrator->owner, result);
	extras_free(&migrator->extras);
	comparison_free(&migrator->comparison);
	finding_set_fini(&migrator->findings);
	adopt_op_fini(&migrator->op);
	buf_fini(&migrator->staging);
	buf_fini(&migrator->reader_failure);
	buf_fini(&migrator->why);
	arena_fini(&migrator->arena);
	mem_free(migrator);
}

/* ---- the start ---- */

static void show_progress(struct timer *timer)
{
	struct migrator *migrator =
		container_of(timer, struct migrator, progress_timer);
	struct migrator_progress progress = {
		.token = migrator->begun.token,
		.pass = migrator->result.passes + !migrator->settled,
		.held = migrator->hold != 0,
	};

	if (migrator->pull)
		progress.counts = *pull_counts(migrator->pull);
	progress.advanced =
		progress.counts.progress != migrator->reported.progress ||
		progress.counts.checked != migrator->reported.checked ||
		progress.counts.copied_bytes != migrator->reported.copied_bytes;
	migrator->reported = progress.counts;
	migrator->events->progress(migrator->owner, &progress);
	timer_set(io_loop_timers(migrator->node->main), timer, PROGRESS_MS);
}

struct migrator *migrator_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner)
{
	struct migrator *migrator = mem_zalloc(1, sizeof(*migrator));
	struct arena *arena = &migrator->arena;

	migrator->node = node;
	migrator->events = events;
	migrator->owner = owner;
	migrator->request = *request;
	migrator->request.name = arena_slice(arena, request->name);
	migrator->request.from = arena_slice(arena, request->from);
	migrator->request.reader = arena_slice(arena, request->reader);
	migrator->request.password = arena_slice(arena, request->password);
	migrator->request.exclude = arena_slice(arena, request->exclude);
	adopt_op_init(&migrator->op, node, io_loop_executor(node->main),
		      migrator);
	timer_init(&migrator->timer, timer_fired);
	timer_init(&migrator->progress_timer, show_progress);
	timer_set(io_loop_timers(node->main), &migrator->progress_timer,
		  PROGRESS_MS);
	go(migrator, locate, 0);
	return migrator;
}

bool migrator_read_end(struct migrator *migrator, struct store_txn **txnp)
{
	bool good = store_txn_error(*txnp) == ERR_NONE;

	store_end(txnp);
	if (!good)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the directory is damaged on this node; see "
			      "`murderctl status`");
	return good;
}
