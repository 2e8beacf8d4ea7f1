/*
 * Upkeep of the bodies, on the main loop.
 *
 * Every UPKEEP_MS: a checkpoint of the index if one is due, a step of
 * converting old bodies, a sweep if the last one was long ago. Until it is
 * true: has every local group answered a read-index round begun after the
 * start?
 *
 * Sweep: WAIT until it is -> sweeper.h -> done, or WAIT if the groups changed
 *
 * What a sweep has seen also tells which bodies are missed for nothing
 * (unnamed.h): so one comes earlier if the repair finds bodies nowhere.
 */
#include "node/jobs/upkeep/upkeep.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/core/keeper.h"
#include "node/core/node.h"
#include "node/bodies/repair.h"
#include "node/jobs/upkeep/sweeper.h"
#include "node/jobs/witness.h"
#include "store/bodies/body_codec.h"
#include "store/bodies/fan_out.h"
#include "upgrade/bodies/body_convert.h"

#define UPKEEP_MS 5000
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

struct upkeep {
	struct node *node;
	struct executor *home;
	struct timer timer;
	bool stopped;

	struct body_checkpoint checkpoint;
	bool checkpointing;
	uint64_t checkpoint_at_ms; /* when the last one began */

	struct body_convert convert;
	bool converting;

	struct keeper_write fence; /* of identity.fans_out */

	struct read_index read;
	bool reading;
	bool anew;          /* the groups have changed meanwhile */
	unsigned caught_up; /* groups that have answered, in order */

	bool waiting; /* a sweep, for the groups */
	struct timer patience;

	struct sweeper *sweeper;
	struct upkeep_result result; /* of all attempts */
	unsigned attempts;
	upkeep_done *done;
	void *done_arg;
	uint64_t sweep_count;
	uint64_t sweep_at_ms;  /* the next one */
	uint64_t missed_at_ms; /* or then, if bodies are found nowhere */

	upkeep_done *next_done; /* of a sweep that waits for an automatic one */
	void *next_arg;

	uint64_t began_ms;      /* of the last sweep */
	uint64_t swept_changes; /* count_changes() then; 0 if work is left */
	uint64_t reclaim_at_ms; /* on a full disk, not before */

	uint64_t placed_bytes; /* since the last sweep began */
	uint64_t placed_at_ms; /* when that last grew */
	uint64_t rested_at_ms; /* no sweep for them before */
};

static void again(struct upkeep *upkeep)
{
	if (!upkeep->stopped)
		timer_repeat(io_loop_timers(upkeep->node->main), &upkeep->timer,
			     TUNED(upkeep_ms, UPKEEP_MS));
}

/* ---- caught up ---- */

static void next_group(struct upkeep *upkeep);
static void sweep_begin(struct upkeep *upkeep);

static void group_answered(struct read_index *read)
{
	struct upkeep *upkeep = read->owner;

	upkeep->reading = false;
	if (read->err) { /* tried again at the next tick */
		if (upkeep->waiting)
			timer_set(io_loop_timers(upkeep->node->main),
				  &upkeep->timer, UPKEEP_ASK_MS);
		return;
	}
	if (!upkeep->anew)
		upkeep->caught_up++;
	upkeep->anew = false;
	next_group(upkeep);
}

static void next_group(struct upkeep *upkeep)
{
	struct node *node = upkeep->node;

	if (upkeep->stopped || upkeep->reading)
		return;
	if (upkeep->caught_up == node->group_count) {
		body_store_caught_up(node->bodies, true);
		if (upkeep->waiting)
			sweep_begin(upkeep);
		return;
	}
	upkeep->reading = true;
	upkeep->read = (struct read_index){
		.home = upkeep->home,
		.owner = upkeep,
	};
	replica_read_index(node_group(node, upkeep->caught_up)->replica,
			   &upkeep->read, group_answered);
}

/* ---- checkpoints ---- */

static void checkpointed(struct body_checkpoint *checkpoint)
{
	struct upkeep *upkeep = checkpoint->owner;

	upkeep->checkpointing = false;
	if (checkpoint->err)
		LOG_WARN("cannot checkpoint the body index: %s",
			 err_text(checkpoint->err));
}

static void checkpoint_if_due(struct upkeep *upkeep)
{
	struct node *node = upkeep->node;
	uint64_t now = clock_mono_ms(io_loop_clock(node->main));

	if (upkeep->checkpointing ||
	    !body_store_checkpoint_due(node->bodies,
				       now - upkeep->checkpoint_at_ms))
		return;
	upkeep->checkpointing = true;
	upkeep->checkpoint_at_ms = now;
	upkeep->checkpoint = (struct body_checkpoint){
		.home = upkeep->home,
		.owner = upkeep,
	};
	body_store_checkpoint(node->bodies, &upkeep->checkpoint, checkpointed);
}

/* ---- moving segments into subdirectories ---- */

static void fence_written(struct keeper_write *write)
{
	struct node *node = write->owner;

	if (write->err)
		node->identity.fans_out = false;
	else
		body_store_allow_fan_out(node->bodies);
}

/* Before the first move, the identity file must stop older releases. */
static void allow_fan_out(void *arg, const struct node_event *event unused_arg)
{
	struct upkeep *upkeep = arg;
	struct node *node = upkeep->node;

	if (!upkeep->stopped && !node->awaits_upgrade &&
	    !node->identity.fans_out) {
		node->identity.fans_out = true;
		upkeep->fence.owner = node;
		keeper_write(node->keeper, &upkeep->fence, fence_written);
	}
}

/* ---- compressing older bodies ---- */

static void converted(struct body_convert *convert)
{
	struct upkeep *upkeep = convert->owner;

	upkeep->converting = false;
	if (convert->err)
		LOG_WARN("cannot compress older bodies: %s",
			 err_text(convert->err));
}

static void convert_if_due(struct upkeep *upkeep)
{
	struct node *node = upkeep->node;

	if (upkeep->converting || !body_store_convert_due(node->bodies))
		return;
	upkeep->converting = true;
	upkeep->convert = (struct body_convert){
		.home = upkeep->home,
		.owner = upkeep,
	};
	body_store_convert(node->bodies, &upkeep->convert, converted);
}

/* ---- the sweep ---- */

/* Grows with each command that a mail group applies here. Never 0. */
static uint64_t count_changes(const struct node *node)
{
	uint64_t count = 1;

	for (unsigned i = 1; i < node->group_count; i++)
		count += replica_applied(node_group(node, i)->replica);
	return count;
}

/* Sweeps on a full disk take at most half of the time. */
static void reclaim_pause(struct upkeep *upkeep, enum err err)
{
	uint64_t now = clock_mono_ms(io_loop_clock(upkeep->node->main));

	upkeep->reclaim_at_ms = now + (now - upkeep->began_ms);
	if (!err)
		return;
	upkeep->swept_changes = 0;
	upkeep->reclaim_at_ms = now + UPKEEP_MS;
}

static void sweep_next(struct upkeep *upkeep)
{
	const struct upkeep_result refused = { .err = ERR_UNAVAILABLE };
	upkeep_done *done = upkeep->next_done;

	upkeep->next_done = NULL;
	if (done && upkeep_sweep(upkeep, done, upkeep->next_arg))
		done(upkeep->next_arg, &refused);
}

static void sweep_end(struct upkeep *upkeep, enum err err)
{
	struct upkeep_result result = upkeep->result;
	upkeep_done *done = upkeep->done;

	result.err = err;
	upkeep->done = NULL;
	if (err)
		LOG_WARN("cannot sweep unused bodies: %s", err_text(err));
	else
		upkeep->sweep_count++;
	reclaim_pause(upkeep, err);
	if (done)
		done(upkeep->done_arg, &result);
	else
		sweep_next(upkeep);
}

static void wait_begin(struct upkeep *upkeep)
{
	upkeep->waiting = true;
	timer_set(io_loop_timers(upkeep->node->main), &upkeep->patience,
		  TUNED(sweep_wait_ms, UPKEEP_WAIT_MS));
	next_group(upkeep);
}

static void wait_end(struct upkeep *upkeep)
{
	upkeep->waiting = false;
	timer_stop(io_loop_timers(upkeep->node->main), &upkeep->patience);
}

static void count_placed(struct upkeep *upkeep, uint64_t now)
{
	for (unsigned i = 1; i < upkeep->node->group_count; i++) {
		uint64_t bytes = atomic_exchange(
			&node_group(upkeep->node, i)->fsm.mail.placed_bytes, 0);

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

static void sweep_begin(struct upkeep *upkeep)
{
	struct node *node = upkeep->node;
	uint64_t now = clock_mono_ms(io_loop_clock(node->main));

	wait_end(upkeep);
	count_placed(upkeep, now);
	upkeep->placed_bytes = 0;
	upkeep->began_ms = now;
	upkeep->swept_changes = count_changes(node);
	upkeep->sweep_at_ms = now + TUNED(sweep_ms, UPKEEP_SWEEP_MS);
	sweeper_start(upkeep->sweeper);
}

static void waited_enough(struct timer *timer)
{
	struct upkeep *upkeep = container_of(timer, struct upkeep, patience);

	wait_end(upkeep);
	sweep_end(upkeep, ERR_UNAVAILABLE);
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

static void swept(void *arg, const struct upkeep_result *result)
{
	struct upkeep *upkeep = arg;
	uint64_t now = clock_mono_ms(io_loop_clock(upkeep->node->main));

	upkeep->missed_at_ms = now + (now - upkeep->began_ms) +
			       TUNED(sweep_missed_ms, UPKEEP_MISSED_MS);
	upkeep->rested_at_ms =
		now + UPKEEP_PLACED_REST_FACTOR * (now - upkeep->began_ms);
	if (sweeper_left_uploads(upkeep->sweeper))
		upkeep->swept_changes = 0;
	upkeep->result.bodies += result->bodies;
	upkeep->result.holds += result->holds;
	upkeep->result.octets += result->octets;
	if (result->err != ERR_STALE) {
		sweep_end(upkeep, result->err);
	} else if (upkeep->stopped || some_is_parked(upkeep->node) ||
		   ++upkeep->attempts == UPKEEP_ATTEMPTS) {
		sweep_end(upkeep, ERR_UNAVAILABLE);
	} else {
		upkeep_groups_changed(upkeep);
		wait_begin(upkeep);
	}
}

enum err upkeep_sweep(struct upkeep *upkeep, upkeep_done *done, void *arg)
{
	if (upkeep->stopped)
		return ERR_BUSY;
	if (sweeper_is_busy(upkeep->sweeper) || upkeep->waiting) {
		if (!done || upkeep->done || upkeep->next_done)
			return ERR_BUSY;
		upkeep->next_done = done;
		upkeep->next_arg = arg;
		sweeper_hurry(upkeep->sweeper);
		return ERR_NONE;
	}
	if (some_is_parked(upkeep->node))
		return ERR_UNAVAILABLE;
	if (done)
		sweeper_want_full(upkeep->sweeper);
	upkeep->result = (struct upkeep_result){ 0 };
	upkeep->attempts = 0;
	upkeep->done = done;
	upkeep->done_arg = arg;
	wait_begin(upkeep);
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
	uint64_t now = clock_mono_ms(io_loop_clock(upkeep->node->main));

	body_store_doubt_space(upkeep->node->bodies);
	sweeper_hurry(upkeep->sweeper);
	if (now >= upkeep->reclaim_at_ms &&
	    count_changes(upkeep->node) != upkeep->swept_changes)
		(void)!upkeep_sweep(upkeep, NULL, NULL);
}

void upkeep_groups_changed(struct upkeep *upkeep)
{
	body_store_caught_up(upkeep->node->bodies, false);
	upkeep->caught_up = 0;
	upkeep->anew = upkeep->reading;
	if (upkeep->stopped)
		return;
	timer_set(io_loop_timers(upkeep->node->main), &upkeep->timer,
		  UPKEEP_ASK_MS);
}

bool upkeep_is_busy(const struct upkeep *upkeep)
{
	return sweeper_is_busy(upkeep->sweeper) || upkeep->checkpointing ||
	       upkeep->converting || upkeep->reading;
}

static bool misses_in_vain(const struct upkeep *upkeep)
{
	struct repair_status status;

	repair_get_status(upkeep->node->repair, &status);
	return status.missing.failed > 0;
}

static void sweep_if_due(struct upkeep *upkeep)
{
	uint64_t now = clock_mono_ms(io_loop_clock(upkeep->node->main));

	if (upkeep->caught_up != upkeep->node->group_count ||
	    sweeper_is_busy(upkeep->sweeper))
		return;
	if (now >= upkeep->missed_at_ms && misses_in_vain(upkeep))
		upkeep_sweep_soon(upkeep);
	if (now >= upkeep->sweep_at_ms || placed_are_due(upkeep, now) ||
	    sweeper_has_backlog(upkeep->sweeper) ||
	    witness_wants_sweep(upkeep->node->witness))
		(void)!upkeep_sweep(upkeep, NULL, NULL);
}

static void tick(struct timer *timer)
{
	struct upkeep *upkeep = container_of(timer, struct upkeep, timer);

	checkpoint_if_due(upkeep);
	if (!upkeep->node->awaits_upgrade) {
		allow_fan_out(upkeep, NULL);
		body_store_fan_out(upkeep->node->bodies);
		convert_if_due(upkeep);
	}
	if (upkeep->caught_up < upkeep->node->group_count)
		next_group(upkeep);
	sweep_if_due(upkeep);
	again(upkeep);
}

void upkeep_allow_formats(struct upkeep *upkeep)
{
	struct node *node = upkeep->node;

	body_store_allow_packing(node->bodies);
	body_store_allow_splitting(node->bodies);
	if (node->identity.fans_out)
		body_store_allow_fan_out(node->bodies);
}

struct upkeep *upkeep_new(struct node *node)
{
	struct upkeep *upkeep = mem_zalloc(1, sizeof(*upkeep));
	uint64_t now = clock_mono_ms(io_loop_clock(node->main));

	upkeep->node = node;
	upkeep->home = io_loop_executor(node->main);
	upkeep->sweeper = sweeper_new(node, swept, upkeep);
	/* The first one early: a node that is started daily sweeps as well. */
	upkeep->sweep_at_ms =
		now + TUNED(sweep_first_ms, UPKEEP_SWEEP_FIRST_MS);
	upkeep->missed_at_ms = now + TUNED(sweep_missed_ms, UPKEEP_MISSED_MS);
	if (!node->awaits_upgrade)
		upkeep_allow_formats(upkeep);
	node_subscribe(&node->events, NODE_EVENT_OWN_ROW, allow_fan_out,
		       upkeep);
	timer_init(&upkeep->timer, tick);
	timer_init(&upkeep->patience, waited_enough);
	again(upkeep);
	return upkeep;
}

void upkeep_stop(struct upkeep *upkeep)
{
	upkeep->stopped = true;
	sweeper_stop(upkeep->sweeper);
	timer_stop(io_loop_timers(upkeep->node->main), &upkeep->timer);
	if (upkeep->waiting) {
		wait_end(upkeep);
		sweep_end(upkeep, ERR_UNAVAILABLE);
	}
}

void upkeep_free(struct upkeep **upkeepp)
{
	struct upkeep *upkeep = *upkeepp;

	*upkeepp = NULL;
	upkeep_stop(upkeep);
	sweeper_free(&upkeep->sweeper);
	mem_free(upkeep);
}
