/*
 * A job that compares the states of this node's replicas with those of others,
 * and gives up a copy that most others have not.
 *
 * About once a day and group whoever leads has all replicas hash what they have
 * (scrub.h), a few rows at a time; sooner where somebody has met a damaged
 * row, as this is how it is mended. Each node reports its results and judges
 * its own by those of the others (cluster/plan/sameness.h).
 *
 * Where a round stands is in the group's state, so the next leader goes on with
 * it. Remembered is only how often a state here was wrong. Failures: a command
 * that was refused or not taken is tried again after a while, from the state as
 * it is then.
 */
#include <inttypes.h>

#include "base/arena.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/plan/sameness.h"
#include "node/core/cluster_clock.h"
#include "raft/replica/replica_member.h"
#include "raft/apply/scrub.h"
#include "node/core/node_groups.h"
#include "node/flow/job.h"
#include "node/control/reports.h"
#include "node/core/node_read.h"
#include "store/bodies/body.h"

#define LOOK_MS 5000
#define PROGRESS_MS 60000
/* Between two commands: a million rows take about a minute. */
#define PAUSE_MS 50

/* A command that takes longer halves the rows of the next one. */
#define SLOW_MS 100

/* Between two rounds of a group; the first an hour after a start. */
#define EVERY_MS (24ull * 3600 * 1000)
#define FIRST_MS (3600ull * 1000)

/* A large node waits a day longer for each so many bodies. */
#define BODIES_PER_DAY 20000000
#define DAYS_MAX 7

/* The same where damage is known: it may be that nobody can mend it. */
#define DAMAGED_MS (3600ull * 1000)

/* Outlives the replica. */
struct past {
	struct list link;
	uint32_t group;
	struct sameness_past of;
};

/* Of the round for which this node has last proposed. */
struct progress {
	uint32_t group;
	uint64_t round;
	unsigned table;
	uint64_t rows; /* of that table, since this node has led the round */
	uint64_t logged_ms;
};

struct scrubber {
	struct job job;
	uint64_t started_ms;
	uint64_t judged_ms;
	uint64_t proposed_ms;
	struct progress progress;
	uint32_t rows;            /* of the next command */
	struct list pasts;        /* of groups that were judged */
	unsigned place;           /* of the group that had the last command */
	struct replica_conf conf; /* scratch: it is large */
};

enum {
	PROPOSE,
	PROPOSED
};

/* ---- judging ---- */

static void condemn(struct replica *replica)
{
	replica_condemn(replica, "the state differs from the other replicas");
}

static struct sameness_past *past_of(struct scrubber *scrubber, uint32_t group)
{
	struct past *past;

	LIST_FOREACH (&scrubber->pasts, it) {
		past = LIST_ENTRY(it, struct past, link);
		if (past->group == group)
			return &past->of;
	}
	past = mem_zalloc(1, sizeof(*past));
	past->group = group;
	list_append(&scrubber->pasts, &past->link);
	return &past->of;
}

/* Each is told once. */
static void tell(struct node_group *group, enum sameness sameness,
		 uint64_t index)
{
	if (sameness == SAMENESS_GOOD)
		group->kept = false;
	if (sameness == SAMENESS_WRONG && !group->kept) {
		PROBE("scrub: a state is wrong again and again");
		group->kept = true;
		LOG_ERROR("group %u: the state was rebuilt %d times and "
			  "differs from the other replicas again; it is not "
			  "rebuilt again until murderd restarts",
			  group->number, SAMENESS_REBUILDS_MAX);
	}
	if (sameness == SAMENESS_DISPUTED && group->disputed != index) {
		PROBE("scrub: nobody knows whose state is right");
		group->disputed = index;
		LOG_ERROR("group %u: the replicas' states differ and no "
			  "majority agrees on one; none is rebuilt",
			  group->number);
	}
}

static void judge(struct scrubber *scrubber, struct node_group *group,
		  const struct plan_group *known)
{
	for (unsigned i = 0; i < known->replica_count; i++) {
		const struct plan_replica *replica = &known->replicas[i];
		enum sameness sameness = sameness_of(known, replica);

		if (replica->raft_id != group->raft_id)
			continue;
		if (!sameness_condemns(past_of(scrubber, group->number),
				       sameness, replica->scrub_index)) {
			tell(group, sameness, replica->scrub_index);
			continue;
		}
		PROBE("scrub: a state is not that of the others");
		node_group_post(group, condemn);
	}
}

/* By what is reported; this node's own is of now. */
static void judge_all(struct scrubber *scrubber)
{
	struct node *node = scrubber->job.node;
	unsigned count = atomic_load(&node->group_count);
	struct plan_cluster cluster = { .group_count = count };
	struct arena arena = { 0 };

	scrubber->judged_ms = job_now_ms(&scrubber->job);
	cluster.groups = arena_zalloc(&arena, count, sizeof(*cluster.groups));
	for (unsigned i = 0; i < count; i++)
		cluster.groups[i].group = node_group(node, i)->number;
	reports_now(node->reports);
	reports_fill(node->reports, &cluster, scrubber->judged_ms, &arena);
	for (unsigned i = 0; i < count; i++)
		judge(scrubber, node_group(node, i), &cluster.groups[i]);
	arena_fini(&arena);
}

/* ---- rounds ---- */

static uint64_t interval_ms(const struct scrubber *scrubber)
{
	struct body_stats stats = { 0 };
	uint64_t days;

	if (scrubber->job.node->bodies)
		body_store_get_stats(scrubber->job.node->bodies, &stats);
	days = 1 + stats.bodies / BODIES_PER_DAY;
	return TUNED(scrub_every_ms, EVERY_MS) *
	       (days < DAYS_MAX ? days : DAYS_MAX);
}

/* Who has met damage does not wait for who leads, nor for the next day. */
static bool is_due(struct scrubber *scrubber, struct replica *replica,
		   bool leads, const struct scrub *scrub)
{
	/* It ended by another one's clock: what is days ahead is old, too. */
	uint64_t age_ms = clock_apart_ms(node_time_ms(scrubber->job.node),
					 scrub->last.ended_ms);
	struct store_env *env = replica_env(replica);
	struct store_damage damage = { 0 };

	if (env)
		store_env_get_damage(env, &damage);
	if (damage.count == 0 &&
	    (!leads || age_ms < interval_ms(scrubber) ||
	     job_now_ms(&scrubber->job) - scrubber->started_ms <
		     TUNED(scrub_first_ms, FIRST_MS)))
		return false;
	if (age_ms < TUNED(scrub_damaged_ms, DAMAGED_MS))
		return false;
	replica_get_conf(replica, &scrubber->conf);
	return scrubber->conf.count > 1; /* else there is nobody to ask */
}

static void log_progress(struct scrubber *scrubber,
			 const struct node_group *group, struct store_txn *txn,
			 const struct scrub *scrub)
{
	struct progress *progress = &scrubber->progress;
	const struct replica_fsm *fsm = group->number
						? &group->fsm.mail.fsm
						: &group->fsm.directory.fsm;
	unsigned tables = REPLICA_TABLE_COUNT + fsm->table_count;
	uint64_t now = job_now_ms(&scrubber->job);

	if (progress->group != group->number || progress->round != scrub->round)
		*progress = (struct progress){ .group = group->number,
					       .round = scrub->round,
					       .logged_ms = now };
	if (progress->table != scrub->state.table)
		progress->rows = 0;
	progress->table = scrub->state.table;
	if (progress->table >= tables ||
	    now - progress->logged_ms < TUNED(scrub_progress_ms, PROGRESS_MS))
		return;
	progress->logged_ms = now;
	LOG_INFO("group %u: state scrub: hashed %" PRIu64 " of about %" PRIu64
		 " rows",
		 group->number,
		 state_hash_rows(txn, progress->table) + progress->rows,
		 state_hash_rows(txn, tables));
}

/* What the group wants next; false: nothing, from this node. */
static bool wants(struct scrubber *scrubber, const struct node_group *group,
		  struct scrub_command *command_r)
{
	struct replica *replica = atomic_load(&group->replica);
	struct replica_status status;
	struct store_txn *txn;
	struct scrub scrub;
	bool good;

	if (!node_read_replica(replica, &txn))
		return false;
	scrub_get(txn, &scrub);
	good = store_txn_error(txn) == ERR_NONE;
	replica_get_status(replica, &status);
	if (good && status.leader && scrub.round != 0)
		log_progress(scrubber, group, txn, &scrub);
	store_end(&txn);
	*command_r = (struct scrub_command){
		.round = scrub.round,
		.rows = scrub.round == 0 || scrub.more ? scrubber->rows : 0,
	};
	if (scrub.round != 0)
		return good && status.leader;
	return good && is_due(scrubber, replica, status.leader, &scrub);
}

/* The group's writes wait while a command is applied. */
static void adjust_rows(struct scrubber *scrubber)
{
	bool slow = job_now_ms(&scrubber->job) - scrubber->proposed_ms >
		    TUNED(scrub_command_ms, SLOW_MS);

	scrubber->rows =
		slow ? scrubber->rows / 2 : scrubber->rows + SCRUB_ROWS;
	if (scrubber->rows < SCRUB_ROWS)
		scrubber->rows = SCRUB_ROWS;
	if (scrubber->rows > COMMAND_ROWS_MAX)
		scrubber->rows = COMMAND_ROWS_MAX;
}

/*
 * One group after the other: one that has a round running keeps its turn,
 * unless it refuses.
 */
static struct flow_next propose(struct flow *flow)
{
	struct scrubber *scrubber = flow->owner;
	unsigned count = atomic_load(&flow->node->group_count);

	if (scrubber->job.began_ms - scrubber->judged_ms >=
	    TUNED(scrub_look_ms, LOOK_MS) / 2)
		judge_all(scrubber);
	for (unsigned i = 0; i < count; i++) {
		unsigned place = (scrubber->place + i) % count;
		const struct node_group *group = node_group(flow->node, place);
		struct scrub_command command;

		if (!wants(scrubber, group, &command))
			continue;
		scrubber->place = place;
		scrubber->proposed_ms = job_now_ms(&scrubber->job);
		scrub_encode(&command, flow_command(flow));
		return flow_propose_at(flow, group->replica, COMMAND_SCRUB,
				       ERR_NONE, PROPOSED);
	}
	return flow_end(flow, ERR_NONE);
}

static struct flow_next proposed(struct flow *flow)
{
	struct scrubber *scrubber = flow->owner;

	if (flow->err) { /* it may be full or have no leader for long */
		scrubber->place++;
	} else {
		scrubber->progress.rows += scrubber->rows;
		job_run_within(&scrubber->job, PAUSE_MS);
	}
	adjust_rows(scrubber);
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[PROPOSE] = { "propose", propose, THEN(PROPOSED), WAITS_LONG },
	[PROPOSED] = { "hash rows", proposed, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the state scrub", steps);

static void init(struct job *job)
{
	struct scrubber *scrubber = job->state;

	scrubber->rows = SCRUB_ROWS;
	list_init(&scrubber->pasts);
	scrubber->started_ms = job_now_ms(job);
	scrubber->judged_ms = scrubber->started_ms;
}

static void fini(struct job *job)
{
	struct scrubber *scrubber = job->state;
	struct list *link;

	while ((link = list_take(&scrubber->pasts)))
		mem_free(LIST_ENTRY(link, struct past, link));
}

const struct job_type scrubber_job = {
	.name = "state-scrub",
	JOB_STATE(struct scrubber),
	.table = &table,
	.every_ms = LOOK_MS,
	.knob = "scrub_look_ms",
	.init = init,
	.fini = fini,
};
