/*
 * Runs passes of the tree and of its readers, and judges what they have found.
 */
#include "server/migration/migrate/compare/read_back.h"
#include "server/migration/migrate/migrator_impl.h"

/* A pass is small if it copied no more than this. */
#define SMALL_MESSAGES 100
#define SMALL_BYTES ((uint64_t)8 * 1024 * 1024)

#define PASSES_MAX 10 /* before each hold */
#define HELD_PASSES_MAX 4

#define WIDER_RIGHTS                                                \
	"users would gain rights; repair what is reported, or use " \
	"--accept-wider-rights"

/* ---- the tree ---- */

enum {
	PASS,
	COUNT_PASS,
	JUDGE_PASS,
	JUDGE_COMPARISON
};

static struct flow_next pass(struct flow *flow)
{
	return migrator_pass(flow->owner, NULL, COUNT_PASS);
}

static struct flow_next count_pass(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	migrator->settled = true;
	migrator->passes++;
	migrator->result.passes++;
	migrator->pass_ms = migrator_now_ms(migrator) - migrator->pass_began_ms;
	return migrator_find_relayed(migrator, JUDGE_PASS);
}

static bool needs_pass(struct migrator *migrator)
{
	const struct pull_counts *now = pull_counts(migrator->pull);
	const struct pull_counts *before = &migrator->before_pass;
	bool small = now->copied - before->copied <= SMALL_MESSAGES &&
		     now->copied_bytes - before->copied_bytes <= SMALL_BYTES;

	if (migrator->hold == 0)
		return (!small || now->retries > 0) &&
		       migrator->passes < PASSES_MAX;
	if (migrator_hold_has_lapsed(migrator) || now->changes == 0)
		return false;
	if (++migrator->held_passes >= HELD_PASSES_MAX)
		migrator_hold_failed(
			migrator,
			"the old server keeps changing during the hold; "
			"clients or an MTA still reach it directly");
	return true;
}

static struct flow_next judge_pass(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (flow->err)
		migrator_fail(migrator, ERR_UNAVAILABLE, MIGRATOR_UNREADABLE);
	CRASH_POINT("migrate_pass");
	if (needs_pass(migrator))
		return migrator_go(migrator, PASS);
	if (!migrator_is_halted(migrator) && comparison_is_due(migrator))
		return comparison_run(migrator, JUDGE_COMPARISON);
	return migrator_go(migrator, FLOW_DONE);
}

static struct flow_next judge_comparison(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	migrator->readers = NULL;
	/* The readers are timed from the end of the pass. */
	migrator->pass_began_ms = migrator_now_ms(migrator) - migrator->pass_ms;
	if (comparison_needs_pass(migrator->comparison))
		return flow_go(flow, PASS);
	return migrator_find_relayed(migrator, JUDGE_PASS);
}

static const struct flow_step pass_steps[] = {
	[PASS] = { "run a pass", pass, THEN(COUNT_PASS) },
	[COUNT_PASS] = { "look for relayed users", count_pass,
			 THEN(JUDGE_PASS) },
	[JUDGE_PASS] = { "compare the views", judge_pass,
			 THEN(PASS, JUDGE_COMPARISON), TAKES_ERRORS },
	[JUDGE_COMPARISON] = { "look for relayed users", judge_comparison,
			       THEN(PASS, JUDGE_PASS) },
};

const struct flow_table migrator_passes = FLOW_TABLE("a migration", pass_steps);

/* ---- its other readers ---- */

enum {
	NEXT_READER,
	READ_BACK,
	EXTEND_HOLD
};

static struct flow_next next_reader(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (migrator->readers_done == migrator->reader_count)
		return flow_end(flow, ERR_NONE);
	return migrator_pass(migrator,
			     &migrator->readers[migrator->readers_done],
			     READ_BACK);
}

static struct flow_next read_back(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct migrator_reader *reader = migrator->reader;

	if (migrator_is_halted(migrator))
		return flow_end(flow, ERR_CANCELLED);
	old_server_hang_up(&migrator->server);
	migrator->readers_done++;
	if (!flow->err)
		return read_back_run(migrator, reader, EXTEND_HOLD);
	read_back_report_failure(migrator, reader->name, migrator->server.why);
	if (!migrator->ending && migrator->readers_failed++ == 0) {
		buf_clear(&migrator->reader_failure);
		buf_printf(&migrator->reader_failure, "%.*s: %s",
			   SLICE_FMT(reader->name), migrator->server.why);
	}
	return migrator_go(migrator, EXTEND_HOLD);
}

static struct flow_next extend_hold(struct flow *flow)
{
	return migrator_extend_hold(flow->owner, NEXT_READER);
}

static const struct flow_step reader_steps[] = {
	[NEXT_READER] = { "run a reader's pass", next_reader, THEN(READ_BACK) },
	[READ_BACK] = { "check what it has stored", read_back,
			THEN(EXTEND_HOLD), TAKES_ERRORS },
	[EXTEND_HOLD] = { "extend the hold", extend_hold, THEN(NEXT_READER) },
};

const struct flow_table migrator_readers =
	FLOW_TABLE("a migration", reader_steps);

/* ---- the findings ---- */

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
	wider += migrator->findings.counts[FINDING_WIDER][PULL_LOSS];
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
