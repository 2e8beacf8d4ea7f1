/*
 * The job of the sweep (upkeep.h). Every local group must first have answered a
 * read index since the start, or since the groups changed. No run waits for
 * that, so a client gets its answer in time even if the log loop is stuck.
 *
 * What a sweep has seen also tells which bodies are missed for nothing
 * (unnamed.h): so one comes earlier if the repair finds bodies nowhere.
 */
#include "node/jobs/upkeep/upkeep.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/panic.h"
#include "node/bodies/repair.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/gatherer.h"
#include "node/jobs/upkeep/sweeper.h"
#include "node/jobs/witness.h"

#define UPKEEP_SWEEP_FIRST_MS (3600ull * 1000) /* after the start */
#define UPKEEP_SWEEP_MS (24ull * 3600 * 1000)
#define UPKEEP_MISSED_MS (600ull * 1000) /* if bodies are found nowhere */

/* A sweep that was asked for waits so long for the groups, and asks them. */
#define UPKEEP_WAIT_MS 30000
#define UPKEEP_ASK_MS 250

/* Placed bodies are swept at so many bytes, or when no more have come. */
#define UPKEEP_PLACED_BYTES (1ull << 30)
#define UPKEEP_PLACED_QUIET_MS 15000
#define UPKEEP_PLACED_REST_FACTOR 4 /* such sweeps take a fifth of the time */

#define UPKEEP_ATTEMPTS 3 /* of a sweep during which the groups change */

/* For whom the job sweeps, or waits for the groups. */
enum demand {
	DEMAND_NONE,
	DEMAND_AUTOMATIC,
	DEMAND_CLIENT,
};

struct upkeep {
	struct job job;
	struct sweeper *sweeper;
	struct gatherer *gatherer;

	unsigned caught_up; /* groups that have answered, in order */
	struct read_index read;
	enum {
		READ_NONE,
		READ_UNDER_WAY,
		READ_OUTDATED, /* the groups have changed meanwhile */
	} reading;

	upkeep_done *done; /* of the client; NULL: there is none */
	void *done_arg;

	/* The current sweep. */
	enum demand demand;
	bool has_begun;      /* it no longer waits for the groups */
	uint64_t give_up_ms; /* of the wait for the groups */
	unsigned attempts;
	struct upkeep_result result; /* of all attempts */

	uint64_t sweep_count;
	uint64_t sweep_at_ms;  /* the next one */
	uint64_t missed_at_ms; /* or then, if bodies are found nowhere */

	uint64_t began_ms;      /* of the last sweep */
	uint64_t swept_changes; /* count_changes() then; 0 if work is left */
	uint64_t reclaim_at_ms; /* on a full disk, not before */

	uint64_t placed_bytes; /* since the last sweep began */
	uint64_t placed_at_ms; /* when that last grew */
	uint64_t rested_at_ms; /* no sweep for them before */
};

enum {
	CATCH_UP,
	SWEEP,
	GATHER,
	SWEPT
};

/* ---- when to sweep ---- */

/* Grows with each command that a mail group applies here. Never 0. */
static uint64_t count_changes(const struct node *node)
{
	uint64_t count = 1;

	for (unsigned i = 1; i < node->group_count; i++)
		count += replica_applied(node_group(node, i)->replica);
	return count;
}

/* One that is parked never catches up. */
static bool some_is_parked(const struct node *node)
{
	for (unsigned i = 0; i < node->group_count; i++) {
		struct replica_status status;

		replica_get_status(node_group(node, i)->replica, &status);
		if (status.parked)
			return true;
	}
	return false;
}

static void count_placed(struct upkeep *upkeep, uint64_t now)
{
	const struct node *node = upkeep->job.node;

	for (unsigned i = 1; i < node->group_count; i++) {
		uint64_t bytes = atomic_exchange(
			&node_group(node, i)->fsm.mail.placed_bytes, 0);

		upkeep->placed_bytes += bytes;
		if (bytes > 0)
			upkeep->placed_at_ms = now;
	}
}

static bool placed_are_due(struct upkeep *upkeep, uint64_t now)
{
	count_placed(upkeep, now);
	return upkeep->placed_bytes > 0 && now >= upkeep->rested_at_ms &&
	       (upkeep->placed_bytes >= UPKEEP_PLACED_BYTES ||
		now - upkeep->placed_at_ms >=
			TUNED(sweep_placed_ms, UPKEEP_PLACED_QUIET_MS));
}

static bool is_due(struct upkeep *upkeep)
{
	const struct node *node = upkeep->job.node;
	uint64_t now = job_now_ms(&upkeep->job);
	struct repair_status repair;

	repair_get_status(node->repair, &repair);
	if (now >= upkeep->missed_at_ms && repair.missing.failed > 0)
		upkeep_sweep_soon(upkeep);
	return (now >= upkeep->sweep_at_ms || placed_are_due(upkeep, now) ||
		sweeper_has_backlog(upkeep->sweeper) ||
		witness_wants_sweep(node->witness)) &&
	       !some_is_parked(node);
}

static void await_groups(struct upkeep *upkeep)
{
	upkeep->give_up_ms =
		job_now_ms(&upkeep->job) + TUNED(sweep_wait_ms, UPKEEP_WAIT_MS);
}

static void demand(struct upkeep *upkeep, enum demand whose)
{
	MUST(upkeep->demand == DEMAND_NONE);
	upkeep->demand = whose;
	upkeep->result = (struct upkeep_result){ 0 };
	upkeep->attempts = 0;
	if (whose == DEMAND_CLIENT)
		sweeper_want_full(upkeep->sweeper);
	await_groups(upkeep);
}

/* ---- the end of a sweep ---- */

static void answer(struct upkeep *upkeep, struct upkeep_result result)
{
	upkeep_done *done = upkeep->done;

	upkeep->done = NULL;
	done(upkeep->done_arg, &result);
}

/* Returns `err`. */
static enum err end_sweep(struct upkeep *upkeep, enum err err)
{
	enum demand whose = upkeep->demand;
	uint64_t now = job_now_ms(&upkeep->job);

	MUST(whose != DEMAND_NONE && !upkeep->has_begun);
	upkeep->demand = DEMAND_NONE;
	upkeep->result.err = err;
	if (err) {
		LOG_WARN("cannot sweep unused bodies: %s", err_text(err));
		upkeep->swept_changes = 0;
	}
	upkeep->sweep_count += !err;
	/* Sweeps on a full disk take at most half of the time. */
	upkeep->reclaim_at_ms =
		now + (err ? UPKEEP_MS : now - upkeep->began_ms);
	if (whose == DEMAND_CLIENT)
		answer(upkeep, upkeep->result);
	else if (upkeep->done)
		job_run_within(&upkeep->job, 0);
	return err;
}

/* ---- the steps ---- */

static void group_answered(struct read_index *read)
{
	struct upkeep *upkeep = read->owner;

	upkeep->caught_up += !read->err && upkeep->reading == READ_UNDER_WAY;
	upkeep->reading = READ_NONE;
	if (!read->err)
		job_run_within(&upkeep->job, 0);
}

static struct flow_next catch_up(struct flow *flow)
{
	struct upkeep *upkeep = flow->owner;
	struct node *node = flow->node;

	if (upkeep->demand == DEMAND_NONE && upkeep->done)
		demand(upkeep, DEMAND_CLIENT);
	if (upkeep->caught_up == node->group_count)
		return flow_go(flow, SWEEP);
	if (upkeep->reading == READ_NONE) {
		upkeep->reading = READ_UNDER_WAY;
		upkeep->read = (struct read_index){ .home = flow->home,
						    .owner = upkeep };
		replica_read_index(node_group(node, upkeep->caught_up)->replica,
				   &upkeep->read, group_answered);
	}
	if (upkeep->demand == DEMAND_NONE)
		return flow_end(flow, ERR_NONE);
	if (job_now_ms(&upkeep->job) >= upkeep->give_up_ms)
		return flow_end(flow, end_sweep(upkeep, ERR_UNAVAILABLE));
	job_run_within(&upkeep->job, UPKEEP_ASK_MS);
	return flow_end(flow, ERR_NONE);
}

static struct flow_next sweep(struct flow *flow)
{
	struct upkeep *upkeep = flow->owner;
	uint64_t now = job_now_ms(&upkeep->job);

	body_store_caught_up(flow->node->bodies, true);
	if (upkeep->demand == DEMAND_NONE && is_due(upkeep))
		demand(upkeep, DEMAND_AUTOMATIC);
	if (upkeep->demand == DEMAND_NONE)
		return flow_end(flow, ERR_NONE);
	count_placed(upkeep, now);
	upkeep->placed_bytes = 0;
	upkeep->has_begun = true;
	upkeep->began_ms = now;
	upkeep->swept_changes = count_changes(flow->node);
	upkeep->sweep_at_ms = now + TUNED(sweep_ms, UPKEEP_SWEEP_MS);
	gatherer_prepare(upkeep->gatherer, sweeper_begin(upkeep->sweeper));
	return sweeper_run(flow, upkeep->sweeper, GATHER);
}

static struct flow_next gather(struct flow *flow)
{
	struct upkeep *upkeep = flow->owner;

	sweeper_end(upkeep->sweeper, flow->err, &upkeep->result);
	if (upkeep->result.err || upkeep->job.is_stopped ||
	    flow->node->is_witness)
		return flow_go(flow, SWEPT);
	return gatherer_run(flow, upkeep->gatherer, SWEPT);
}

static struct flow_next swept(struct flow *flow)
{
	struct upkeep *upkeep = flow->owner;
	uint64_t now = job_now_ms(&upkeep->job);
	uint64_t took_ms = now - upkeep->began_ms;

	upkeep->has_begun = false;
	upkeep->missed_at_ms =
		now + took_ms + TUNED(sweep_missed_ms, UPKEEP_MISSED_MS);
	upkeep->rested_at_ms = now + UPKEEP_PLACED_REST_FACTOR * took_ms;
	if (sweeper_left_uploads(upkeep->sweeper))
		upkeep->swept_changes = 0;
	if (upkeep->result.err != ERR_STALE)
		return flow_end(flow, end_sweep(upkeep, upkeep->result.err));
	if (upkeep->job.is_stopped || some_is_parked(flow->node) ||
	    ++upkeep->attempts == UPKEEP_ATTEMPTS)
		return flow_end(flow, end_sweep(upkeep, ERR_UNAVAILABLE));
	upkeep_groups_changed(upkeep);
	await_groups(upkeep);
	return flow_go(flow, CATCH_UP);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "wait for the groups", catch_up, THEN(SWEEP) },
	[SWEEP] = { "sweep", sweep, THEN(GATHER) },
	[GATHER] = { "gather", gather, THEN(SWEPT), TAKES_ERRORS },
	[SWEPT] = { "drop unused bodies", swept, THEN(CATCH_UP) },
};

static const struct flow_table table = FLOW_TABLE("the sweep", steps);

/* ---- for other services ---- */

enum err upkeep_sweep(struct upkeep *upkeep, upkeep_done *done, void *arg)
{
	MUST(done);
	if (upkeep->job.is_stopped || upkeep->done)
		return ERR_BUSY;
	if (some_is_parked(upkeep->job.node))
		return ERR_UNAVAILABLE;
	upkeep->done = done;
	upkeep->done_arg = arg;
	gatherer_stop(upkeep->gatherer);
	job_run_within(&upkeep->job, 0);
	return ERR_NONE;
}

uint64_t upkeep_sweep_count(const struct upkeep *upkeep)
{
	return upkeep->sweep_count;
}

void upkeep_sweep_soon(struct upkeep *upkeep)
{
	upkeep->sweep_at_ms = 0;
	sweeper_want_full(upkeep->sweeper);
}

void upkeep_trust_bucket(struct upkeep *upkeep, uint64_t ms)
{
	if (sweeper_trust_bucket(upkeep->sweeper, ms))
		upkeep_sweep_soon(upkeep);
}

void upkeep_reclaim(struct upkeep *upkeep)
{
	const struct node *node = upkeep->job.node;

	body_store_doubt_space(node->bodies);
	gatherer_stop(upkeep->gatherer);
	if (upkeep->demand != DEMAND_NONE || some_is_parked(node) ||
	    job_now_ms(&upkeep->job) < upkeep->reclaim_at_ms ||
	    count_changes(node) == upkeep->swept_changes)
		return;
	demand(upkeep, DEMAND_AUTOMATIC);
	job_run_within(&upkeep->job, 0);
}

void upkeep_groups_changed(struct upkeep *upkeep)
{
	body_store_caught_up(upkeep->job.node->bodies, false);
	upkeep->caught_up = 0;
	if (upkeep->reading == READ_UNDER_WAY)
		upkeep->reading = READ_OUTDATED;
	job_run_within(&upkeep->job, UPKEEP_ASK_MS);
}

/* ---- the job ---- */

static void init(struct job *job)
{
	struct upkeep *upkeep = job->state;
	uint64_t now = job_now_ms(job);

	job->node->upkeep = upkeep;
	upkeep->sweeper = sweeper_new(job->node);
	upkeep->gatherer = gatherer_new();
	/* The first one early: a node that is started daily sweeps as well. */
	upkeep->sweep_at_ms =
		now + TUNED(sweep_first_ms, UPKEEP_SWEEP_FIRST_MS);
	upkeep->missed_at_ms = now + TUNED(sweep_missed_ms, UPKEEP_MISSED_MS);
}

static void stop(struct job *job)
{
	struct upkeep *upkeep = job->state;

	if (upkeep->has_begun) /* this ends the dropping early */
		body_store_caught_up(job->node->bodies, false);
	else if (upkeep->demand != DEMAND_NONE)
		(void)end_sweep(upkeep, ERR_UNAVAILABLE);
	gatherer_stop(upkeep->gatherer);
	if (upkeep->done && upkeep->demand != DEMAND_CLIENT)
		answer(upkeep,
		       (struct upkeep_result){ .err = ERR_UNAVAILABLE });
}

static bool is_reading(struct job *job)
{
	const struct upkeep *upkeep = job->state;

	return upkeep->reading != READ_NONE;
}

static void fini(struct job *job)
{
	struct upkeep *upkeep = job->state;

	sweeper_free(&upkeep->sweeper);
	gatherer_free(&upkeep->gatherer);
}

const struct job_type upkeep_job = {
	.name = "sweep",
	JOB_STATE(struct upkeep),
	.table = &table,
	.every_ms = UPKEEP_MS,
	.knob = "upkeep_ms",
	.is_basic = true,
	.finishes_run = true,
	.init = init,
	.stop = stop,
	.is_busy = is_reading,
	.fini = fini,
};
