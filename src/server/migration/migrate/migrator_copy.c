/*
 * Copies the tree, and decides after each pass what comes next:
 *
 *   locate -> connect -> BEGIN -> passes, until one is small
 *   -> (the hold) -> passes, until one finds nothing
 *
 * A lost connection starts the pass again.
 */
#include "server/accounts/login/login_bind.h"
#include "server/migration/migrate/compare/read_back.h"
#include "server/migration/migrate/migrator_impl.h"

/* A pass is small if it copied no more than this. */
#define SMALL_MESSAGES 100
#define SMALL_BYTES ((uint64_t)8 * 1024 * 1024)

#define PASSES_MAX 10 /* before each hold */
#define HELD_PASSES_MAX 4
#define LOSSES_MAX 5   /* of the connection, without progress in between */
#define REFUSALS_MAX 8 /* by a busy server; each adds to the pause */

/* More readers are also read before the hold, to choose its length. */
#define HELD_READERS_MAX 10

#define WIDER_RIGHTS                                                \
	"users would gain rights; repair what is reported, or use " \
	"--accept-wider-rights"

static void judge_pass(struct migrator *migrator);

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

static void end_assigned(struct migrator *migrator)
{
	migrator_end(migrator, MIGRATOR_ASSIGNED);
}

void migrator_located(struct migrator *migrator)
{
	if (migrator->request.assign_only && migrator->claim.assigns)
		migrator_assign(migrator, end_assigned);
	else if (migrator->request.assign_only)
		end_assigned(migrator);
	else if (may_start(migrator))
		migrator_connect_source(migrator);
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

void migrator_find_source(struct migrator *migrator)
{
	struct node *node = migrator->node;

	if (!node_has(node, FEATURE_MIGRATION)) {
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

void migrator_connect_source(struct migrator *migrator)
{
	migrator->reading = false;
	migrator_connect(migrator, migrator->request.shared
					   ? migrator->request.reader
					   : migrator->user);
}

static void reader_failed(struct migrator *migrator, const char *why)
{
	struct slice name = migrator->readers[migrator->readers_done].name;

	read_back_report_failure(migrator, name, why);
	if (migrator->ending)
		return;
	if (migrator->readers_failed++ == 0) {
		buf_clear(&migrator->reader_failure);
		buf_printf(&migrator->reader_failure, "%.*s: %s",
			   SLICE_FMT(name), why);
	}
	migrator->readers_done++;
	migrator_disconnect(migrator);
	migrator_go(migrator, migrator_next_reader, 0);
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
		migrator_begin(migrator);
		return;
	}
	if (migrator->pull == NULL)
		migrator_open_store(migrator);
	pull_connected(migrator->pull, migrator_capabilities(migrator));
	if (!migrator->reading) {
		migrator_begin_pass(migrator);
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
		migrator_go(migrator, migrator_connect_source,
			    MIGRATOR_PAUSE_MS);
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
		migrator_go(migrator, migrator_connect_source,
			    migrator->losses > 2 ? MIGRATOR_PAUSE_MS : 0);
	}
	buf_fini(&where);
}

/* ---- BEGIN ---- */

static void resume_staged(struct migrator *migrator)
{
	struct directory_staged staged;
	struct directory_walk walk;
	struct store_txn *txn;

	migrator_open_store(migrator);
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
		migrator_connect_source(migrator);
}

static void bound(void *owner, enum err err, enum binding binding)
{
	struct migrator *migrator = owner;

	if (!migrator_resumes(migrator))
		return;
	if (err) {
		migrator_fail(migrator, err, LOGIN_BIND_FAILED);
		return;
	}
	if (binding == BINDING_RESERVED)
		migrator_note(migrator, SLICE_NONE, LOGIN_BIND_RESERVED);
	migrator_record_old_copy(migrator, resume_staged);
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
	migrator->busy = true;
	if (migrator->request.shared || migrator->request.dry_run)
		bound(migrator, ERR_NONE, BINDING_NEEDLESS);
	else
		login_bind(migrator->node, migrator->user, true, bound,
			   migrator);
}

void migrator_begin(struct migrator *migrator)
{
	const struct directory_migration_begin command = {
		.top = migrator->top,
		.kind = DIRECTORY_MIGRATION_TREE,
		.from = migrator->backend.name,
	};

	if (migrator->claim.assigns) {
		migrator_assign(migrator, migrator_begin);
		return;
	}
	migrator->busy = true;
	adopt_begin(&migrator->op, &command, begun);
}

/* ---- passes ---- */

void migrator_begin_pass(struct migrator *migrator)
{
	if (migrator->link == NULL || migrator->reading) {
		migrator_connect_source(migrator);
		return;
	}
	migrator->settled = false;
	migrator->pass_began_ms = migrator_now_ms(migrator);
	migrator->before_pass = *pull_counts(migrator->pull);
	pull_begin_pass(migrator->pull);
	migrator_pump(migrator);
}

static void end_busy_hold(struct migrator *migrator)
{
	migrator_hold_failed(migrator,
			     "the old server is too busy; try again later");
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
		migrator_go(migrator, end_busy_hold, 0);
	else
		migrator_go(migrator, migrator_connect_source,
			    MIGRATOR_PAUSE_MS * migrator->refusals);
}

static void check_reader(struct migrator *migrator)
{
	migrator_disconnect(migrator);
	read_back_start(migrator, &migrator->readers[migrator->readers_done++],
			migrator_next_reader);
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
		migrator_go(migrator, check_reader, 0);
	} else {
		migrator->settled = true;
		migrator->passes++;
		migrator->result.passes++;
		migrator->pass_ms =
			migrator_now_ms(migrator) - migrator->pass_began_ms;
		migrator_go(migrator, judge_pass, 0);
	}
}

bool migrator_may_switch(struct migrator *migrator)
{
	struct pull_totals totals = pull_report(migrator->pull, NULL, NULL);
	uint64_t wider =
		comparison_error_count(migrator->comparison, FINDING_WIDER);
	uint64_t unchecked =
		comparison_error_count(migrator->comparison, FINDING_UNCHECKED);
	struct store_txn *txn;
	struct buf why = { 0 };
	enum err err;

	if (!migrator_read(migrator, &txn))
		return false;
	migrator_check_second_name(migrator, txn);
	err = migrator_check_switch(migrator, txn, &why);
	if (!err && migrator->readers == NULL)
		migrator_find_readers(migrator, txn);
	(void)migrator_read_end(migrator, &txn);
	totals.losses += finding_set_report(&migrator->findings, NULL, NULL);
	totals.losses += comparison_report(migrator->comparison, NULL, NULL);
	unchecked += migrator->findings.counts[FINDING_UNCHECKED][PULL_LOSS];
	if (totals.losses > wider + unchecked && !migrator->request.accept_loss)
		migrator_fail(migrator, ERR_CANNOT, MIGRATOR_NOT_ALL_COPIED);
	else if (wider > 0 && !migrator->request.accept_loss &&
		 !migrator->request.accept_wider)
		migrator_fail(migrator, ERR_CANNOT, WIDER_RIGHTS);
	else if (unchecked > 0 && !migrator->request.accept_loss &&
		 !migrator->request.accept_unchecked)
		migrator_fail(migrator, ERR_CANNOT, MIGRATOR_NOT_ALL_CHECKED);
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
	migrator->pass_began_ms = migrator_now_ms(migrator) - migrator->pass_ms;
	migrator_go(migrator, needs_pass ? migrator_begin_pass : judge_pass, 0);
}

static void compare_views(struct migrator *migrator)
{
	migrator->busy = true;
	comparison_start(migrator, compared);
}

static void judge_held_pass(struct migrator *migrator)
{
	if (migrator_hold_has_lapsed(migrator))
		return;
	if (pull_counts(migrator->pull)->changes == 0) {
		if (comparison_is_due(migrator))
			compare_views(migrator);
		else if (migrator_may_switch(migrator))
			read_back_start(migrator, NULL, migrator_next_reader);
	} else if (++migrator->held_passes < HELD_PASSES_MAX) {
		migrator_begin_pass(migrator);
	} else {
		migrator_hold_failed(
			migrator,
			"the old server keeps changing during the hold; "
			"clients or an MTA still reach it directly");
	}
}

static void choose_next_step(struct migrator *migrator)
{
	const struct pull_counts *now = pull_counts(migrator->pull);
	const struct pull_counts *before = &migrator->before_pass;
	bool small = now->copied - before->copied <= SMALL_MESSAGES &&
		     now->copied_bytes - before->copied_bytes <= SMALL_BYTES;

	CRASH_POINT("migrate_pass");
	if (migrator->hold != 0)
		judge_held_pass(migrator);
	else if ((!small || now->retries > 0) && migrator->passes < PASSES_MAX)
		migrator_begin_pass(migrator);
	else if (comparison_is_due(migrator))
		compare_views(migrator);
	else if (migrator->request.dry_run)
		migrator_copy_extras(migrator);
	else if (!migrator_may_switch(migrator))
		return;
	else if (migrator->reader_count > HELD_READERS_MAX &&
		 migrator->readers_done < migrator->reader_count)
		migrator_next_reader(migrator);
	else
		migrator_prepare_logins(migrator, migrator_hold);
}

static void judge_pass(struct migrator *migrator)
{
	migrator_find_relayed(migrator, choose_next_step);
}
