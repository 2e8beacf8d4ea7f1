/*
 * read the tables (status thread) -> add the reports -> compare
 *
 * Each round lists the unfinished changes with a mark of their progress
 * (progress_watch.h). The directory's leader watches those of the cluster, and
 * each node those that it runs.
 */
#include "server/health/stalls.h"

#include <inttypes.h>

#include "base/fault.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/plan/progress_watch.h"
#include "node/control/reports.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "node/jobs/claims.h"
#include "node/jobs/intents.h"
#include "server/health/troubles.h"
#include "server/core/conn/server.h"

#define STALL_MS TUNED(no_progress_ms, 60000)

/* The deletion after a user's move reports no progress. */
#define MOVE_CLEANUP_ROUNDS (10 * PROGRESS_ROUNDS)

struct stalls {
	struct job job;
	struct buf advancing; /* tokens of migrations, for the next round */
	struct buf problems[PROGRESS_KINDS];

	/* the thread's during a run */
	struct progress_watch watch;
	struct arena arena;
	struct plan_cluster cluster; /* empty unless this node leads */
	uint64_t moves_after;
	struct buf advanced; /* `advancing` when this round began */
};

static struct stalls *stalls_of(const struct node *node)
{
	return job_state(node, &stalls_job);
}

static bool has_token(const struct buf *tokens, uint64_t token)
{
	for (size_t at = 0; at < tokens->len; at += sizeof(token))
		if (memcmp(tokens->data + at, &token, sizeof(token)) == 0)
			return true;
	return false;
}

/* ---- the tables; on the status thread ---- */

unsigned stalls_open_moves(const struct node *node, struct store_txn *txn,
			   struct directory_move *moves_r)
{
	return directory_moves(txn, &stalls_of(node)->moves_after, moves_r);
}

static void note_moves(struct stalls *stalls, struct store_txn *txn)
{
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	unsigned count = stalls_open_moves(stalls->job.node, txn, moves);

	for (unsigned i = 0; i < count; i++) {
		const struct directory_move *move = &moves[i];
		const char *reason = directory_move_reason_text(move->reason);
		struct progress_change change = {
			.kind = PROGRESS_USER_MOVE,
			.id = move->id,
			.mark = progress_mix(move->done, move->step),
		};

		if (move->step == DIRECTORY_MOVE_SWITCHED ||
		    move->step == DIRECTORY_MOVE_ABORTED)
			change.extra_rounds = MOVE_CLEANUP_ROUNDS;
		progress_watch_note(&stalls->watch, &change,
				    "%s, group %u to %u%s%s", move->user,
				    move->source, move->target,
				    *reason ? ": " : "", reason);
	}
}

static void note_migrations(struct stalls *stalls, struct store_txn *txn)
{
	struct directory_migration migration;
	struct directory_walk walk;

	directory_migration_walk(&walk, txn, SLICE_NONE);
	while (directory_migration_next(&walk, &migration)) {
		const struct plan_member *runner =
			plan_member_find(&stalls->cluster, migration.node);
		const struct progress_change change = {
			.kind = PROGRESS_MIGRATION,
			.id = migration.id,
			.mark = migration.token,
		};

		if (has_token(&stalls->advanced, migration.token))
			continue;
		if (migration.node == stalls->job.node->identity.node ||
		    (runner && runner->state == DIRECTORY_MEMBER_REMOVED))
			progress_watch_note(
				&stalls->watch, &change, "%s%.*s",
				migration.kind == DIRECTORY_MIGRATION_FOLDER
					? "import into "
					: "",
				SLICE_FMT(migration.top));
	}
	directory_walk_end(&walk);
}

static void note_claims(struct stalls *stalls, uint32_t group,
			struct store_txn *txn)
{
	struct progress_change change = { .kind = PROGRESS_CLEANUP,
					  .group = group };
	struct claims_count count = { 0 };

	claims_count(txn, node_time_ms(stalls->job.node), &count);
	change.left = count.open_long;
	if (change.left > 0)
		progress_watch_note(&stalls->watch, &change,
				    "a MOVE out of group %u", group);
}

static void read_replica(struct stalls *stalls, struct replica *replica)
{
	struct replica_status status;
	struct store_txn *txn;

	if (!node_read_replica(replica, &txn))
		return;
	replica_get_status(replica, &status);
	if (status.group == 0 && status.leader) {
		if (plan_load(&stalls->cluster, txn, &stalls->arena))
			stalls->cluster = (struct plan_cluster){ 0 };
		note_moves(stalls, txn);
	}
	if (status.group == 0)
		note_migrations(stalls, txn);
	else if (status.leader)
		note_claims(stalls, status.group, txn);
	store_end(&txn);
}

static enum err read_tables(struct flow *flow)
{
	for (unsigned i = 0; i < flow->node->group_count; i++)
		read_replica(flow->owner, node_group(flow->node, i)->replica);
	return ERR_NONE;
}

/* ---- rounds ---- */

enum {
	READ,
	COMPARE
};

static void note_intents(struct stalls *stalls)
{
	const struct intents_failure failure =
		intents_failing(stalls->job.node);
	const struct progress_change change = {
		.kind = PROGRESS_CLEANUP,
		.id = failure.id,
		.mark = failure.progress,
	};

	if (failure.id != 0)
		progress_watch_note(&stalls->watch, &change,
				    "job %" PRIu64 " in group %u: %s",
				    failure.id, failure.group,
				    err_text(failure.err));
}

static struct flow_next begin_round(struct flow *flow)
{
	struct stalls *stalls = flow->owner;

	buf_fini(&stalls->advanced);
	stalls->advanced = stalls->advancing;
	stalls->advancing = (struct buf){ 0 };
	return flow_on(flow, troubles_executor(flow->node->server->troubles),
		       read_tables, COMPARE);
}

static struct flow_next compare(struct flow *flow)
{
	struct stalls *stalls = flow->owner;
	struct node *node = flow->node;
	struct plan plan;

	if (stalls->cluster.group_count > 0) {
		reports_fill(node->reports, &stalls->cluster,
			     job_now_ms(&stalls->job) -
				     reports_listened_ms(node->reports),
			     &stalls->arena);
		plan_make(&stalls->cluster, &plan, &stalls->arena);
		progress_watch_plan(&stalls->watch, &stalls->cluster, &plan);
	}
	note_intents(stalls);
	progress_watch_end_round(&stalls->watch, stalls->problems);
	stalls->cluster = (struct plan_cluster){ 0 };
	arena_clear(&stalls->arena);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the tables", begin_round, THEN(COMPARE), WAITS_LONG },
	[COMPARE] = { "compare the progress", compare, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("stalled changes", steps);

void stalls_note_migrated(const struct node *node, uint64_t token)
{
	struct stalls *stalls = stalls_of(node);

	if (!has_token(&stalls->advancing, token))
		buf_add(&stalls->advancing, &token, sizeof(token));
}

static void describe(const struct buf *list, const char *subject,
		     struct buf *out)
{
	if (list->len > 0)
		buf_printf(out, "%s makes no progress (%.*s)", subject,
			   SLICE_FMT(buf_slice(list)));
}

#define STALL_CHECK(name, kind, subject)                                   \
	void stalls_check_##name(const struct node *node, struct buf *out) \
	{                                                                  \
		describe(&stalls_of(node)->problems[kind], subject, out);  \
	}

STALL_CHECK(membership, PROGRESS_MEMBERSHIP, "a change of members or replicas")
STALL_CHECK(catch_up, PROGRESS_CATCH_UP, "a replica that is behind")
STALL_CHECK(user_move, PROGRESS_USER_MOVE, "the move of a user")
STALL_CHECK(migration, PROGRESS_MIGRATION, "a migration")
STALL_CHECK(cleanup, PROGRESS_CLEANUP,
	    "the work after a delete, undelete, rename or MOVE")

/* ---- the job ---- */

static uint64_t round_ms(struct job *job unused_arg)
{
	return STALL_MS / PROGRESS_ROUNDS;
}

static void stalls_fini(struct job *job)
{
	struct stalls *stalls = job->state;

	for (size_t i = 0; i < PROGRESS_KINDS; i++)
		buf_fini(&stalls->problems[i]);
	buf_fini(&stalls->advancing);
	buf_fini(&stalls->advanced);
	progress_watch_fini(&stalls->watch);
	arena_fini(&stalls->arena);
}

const struct job_type stalls_job = {
	.name = "stalled-changes",
	JOB_STATE(struct stalls),
	.table = &table,
	.period_ms = round_ms,
	.fini = stalls_fini,
};
