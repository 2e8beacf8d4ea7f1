/*
 * The scheduler (scheduler.h).
 */
#include "server/protocols/dav/schedule/scheduler.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/mem.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/core/conn/server.h"
#include "server/protocols/dav/schedule/duty_run.h"

#define RUNS_MAX 64     /* of each kind: for new duties, and as the leader */
#define USER_RUNS_MAX 8 /* of one sender */

#define SCAN_MS 500
#define SCAN_LANES_MAX 32 /* of one group in one scan */

/* The leader leaves a new duty to the node that has added it. */
#define HEAD_START_MS 1000

/* After a group has failed: until the leader tries it, and until others do. */
#define PROBE_MS 1000
#define AVOID_MS 10000

#define STUCK_MS (10ULL * 60 * 1000) /* from then on status reports a duty */

struct group_state {
	struct list link;
	uint32_t number;

	/* As the recipients' group */
	enum err err;
	uint64_t tried_ms; /* monotonic */

	/* As the senders' group, while this node leads it */
	struct duty_id cursor;
	uint64_t stuck;     /* lanes in the last whole pass */
	uint64_t stuck_now; /* in this pass */
};

/* A flow on another loop that waits for a run. */
struct waiter {
	struct task task;
	struct flow *flow;
	uint32_t group;
	struct duty_id id;
};

struct running {
	struct list link;
	struct duty_run run;
	struct waiter *waiter;
	struct timer timer; /* ends its wait */
};

struct scheduler {
	struct job job;
	struct list runs;
	struct list groups;
	uint64_t stuck;
	uint64_t counted; /* duties, in this scan */
	_Atomic uint64_t delivered;
	_Atomic uint64_t failed;
	_Atomic uint64_t queued;
};

/* ---- groups ---- */

static struct group_state *group_get(struct scheduler *scheduler,
				     uint32_t number)
{
	struct group_state *group;

	LIST_FOREACH (&scheduler->groups, at) {
		group = LIST_ENTRY(at, struct group_state, link);
		if (group->number == number)
			return group;
	}
	group = mem_zalloc(1, sizeof(*group));
	group->number = number;
	list_init(&group->link);
	list_append(&scheduler->groups, &group->link);
	return group;
}

bool scheduler_may_try(const struct duty_run *run, uint32_t group)
{
	struct group_state *state = group_get(run->scheduler, group);
	uint64_t now_ms = job_now_ms(&run->scheduler->job);

	if (!state->err)
		return true;
	if (now_ms < state->tried_ms + (run->own ? AVOID_MS : PROBE_MS))
		return false;
	state->tried_ms = now_ms;
	return true;
}

void scheduler_note_group(struct scheduler *scheduler, uint32_t group,
			  enum err err)
{
	struct group_state *state = group_get(scheduler, group);
	bool is_down = err == ERR_UNAVAILABLE || err == ERR_FULL ||
		       err == ERR_CANCELLED ||
		       err_outcome(err) == OUTCOME_UNKNOWN;

	state->err = is_down ? err : ERR_NONE;
	state->tried_ms = job_now_ms(&scheduler->job);
}

/* ---- runs ---- */

static void resume_waiter(struct task *task)
{
	struct waiter *waiter = container_of(task, struct waiter, task);
	struct flow *flow = waiter->flow;

	mem_free(waiter);
	flow_resume(flow, ERR_NONE);
}

static void release_waiter(struct timer *timer)
{
	struct running *running = container_of(timer, struct running, timer);
	struct waiter *waiter = running->waiter;

	running->waiter = NULL;
	if (waiter)
		task_post(waiter->flow->home, &waiter->task, resume_waiter);
}

static void run_ended(struct flow *flow)
{
	struct running *running = container_of(flow, struct running, run.flow);

	timer_stop(io_loop_timers(flow->loop), &running->timer);
	release_waiter(&running->timer);
	if (running->run.progressed && running->run.own == 0)
		job_run_within(&running->run.scheduler->job, 0);
	list_remove(&running->link);
	duty_run_fini(&running->run);
	mem_free(running);
}

/* `id.parcel` is 0 for the leader's run, which leaves a busy lane alone. */
static bool has_room(const struct scheduler *scheduler, struct duty_id id)
{
	unsigned of_kind = 0;
	unsigned of_user = 0;

	LIST_FOREACH (&scheduler->runs, at) {
		const struct duty_run *run =
			&LIST_ENTRY(at, struct running, link)->run;

		if (id.parcel == 0 && run->at.user == id.user &&
		    run->at.event == id.event)
			return false;
		if ((run->own == 0) != (id.parcel == 0))
			continue;
		of_kind++;
		of_user += run->at.user == id.user;
	}
	return !scheduler->job.is_stopped && of_kind < RUNS_MAX &&
	       of_user < USER_RUNS_MAX;
}

static void start_run(struct scheduler *scheduler, uint32_t group,
		      struct duty_id id, struct waiter *waiter)
{
	struct running *running = mem_zalloc(1, sizeof(*running));

	running->run = (struct duty_run){ .scheduler = scheduler,
					  .group = group,
					  .at = id,
					  .own = id.parcel,
					  .helps = waiter != NULL };
	running->waiter = waiter;
	list_init(&running->link);
	list_append(&scheduler->runs, &running->link);
	timer_init(&running->timer, release_waiter);
	if (waiter)
		timer_set(io_loop_timers(scheduler->job.node->main),
			  &running->timer,
			  TUNED(schedule_wait_ms, SCHEDULE_WAIT_MS));
	schedule_job_start(&running->run, scheduler->job.node, run_ended);
}

void scheduler_run(struct scheduler *scheduler, uint32_t group,
		   struct duty_id id)
{
	if (has_room(scheduler, id))
		start_run(scheduler, group, id, NULL);
}

static void run_for_waiter(struct task *task)
{
	struct waiter *waiter = container_of(task, struct waiter, task);
	struct scheduler *scheduler = waiter->flow->node->server->scheduler;

	if (scheduler && has_room(scheduler, waiter->id))
		start_run(scheduler, waiter->group, waiter->id, waiter);
	else
		task_post(waiter->flow->home, task, resume_waiter);
}

struct flow_next scheduler_await(struct flow *flow, uint32_t group,
				 struct duty_id id, unsigned next)
{
	struct waiter *waiter = mem_zalloc(1, sizeof(*waiter));

	*waiter = (struct waiter){ .flow = flow, .group = group, .id = id };
	task_post(io_loop_executor(flow->node->main), &waiter->task,
		  run_for_waiter);
	return flow_wait(next);
}

/* ---- the leader's scan ---- */

/* Lists the next lanes that are due. A pass may take several scans. */
static size_t list_lanes(struct node *node, struct group_state *group,
			 struct store_txn *txn, struct duty_id *lanes_r)
{
	uint64_t now_ms = node_time_ms(node);
	struct duty first;
	size_t count = 0;

	for (int i = 0; i < SCAN_LANES_MAX; i++) {
		uint64_t age_ms;

		if (!duty_seek(txn, group->cursor, &first)) {
			group->cursor = (struct duty_id){ 0 };
			group->stuck = group->stuck_now;
			group->stuck_now = 0;
			break;
		}
		age_ms = clock_apart_ms(now_ms, first.queued_ms);
		group->stuck_now += age_ms >= TUNED(duty_stuck_ms, STUCK_MS);
		group->cursor = first.id;
		group->cursor.parcel = UINT32_MAX;
		first.id.parcel = 0;
		if (age_ms >= HEAD_START_MS && !MUTANT("duties_abandoned"))
			lanes_r[count++] = first.id;
	}
	return count;
}

static enum err scan_group(struct job *job)
{
	struct scheduler *scheduler = job->state;
	uint32_t group = job->group->number;
	struct duty_id lanes[SCAN_LANES_MAX];
	struct group_state *state;
	struct store_txn *txn;
	size_t count;
	size_t first;

	if (job->node->is_witness || !node_leads(job->node, group))
		return ERR_NONE;
	if (!replica_is_whole(job->group->replica) ||
	    !node_read_begin(job->node, group, &txn))
		return ERR_UNAVAILABLE;
	state = group_get(scheduler, group);
	scheduler->counted += duty_load_get(txn, 0).count;
	count = list_lanes(job->node, state, txn, lanes);
	if (!node_read_end(&txn))
		return ERR_UNAVAILABLE;
	scheduler->stuck += state->stuck;
	/* In a fixed order, stuck lanes could take all runs in every pass. */
	first = count > 0 ? (size_t)(edit_new_tag() / 2 % count) : 0;
	for (size_t i = 0; i < count; i++)
		scheduler_run(scheduler, group, lanes[(first + i) % count]);
	return ERR_NONE;
}

static void begin_scan(struct job *job)
{
	struct scheduler *scheduler = job->state;

	scheduler->stuck = 0;
	scheduler->counted = 0;
}

/* A lane counts as stuck until a whole pass has not seen it. */
static void end_scan(struct job *job)
{
	struct scheduler *scheduler = job->state;

	atomic_store(&scheduler->queued, scheduler->counted);
	if (scheduler->counted > 0 || scheduler->stuck > 0)
		job_run_within(job, SCAN_MS);
}

/* ---- the job ---- */

static void init(struct job *job)
{
	struct scheduler *scheduler = job->state;

	list_init(&scheduler->runs);
	list_init(&scheduler->groups);
	job->node->server->scheduler = scheduler;
}

static bool has_runs(struct job *job)
{
	const struct scheduler *scheduler = job->state;

	return !list_empty(&scheduler->runs);
}

static void fini(struct job *job)
{
	struct scheduler *scheduler = job->state;

	LIST_FOREACH_SAFE (&scheduler->groups, at)
		mem_free(LIST_ENTRY(at, struct group_state, link));
}

const struct job_type scheduler_job = {
	.name = "invitations",
	JOB_STATE(struct scheduler),
	.run = scan_group,
	.scope = JOB_FOR_MAIL_GROUPS,
	.rotates = true,
	.wakes = JOB_ON(MAIL_ADVANCED) | JOB_ON(OWN_ROW),
	.gather_ms = SCAN_MS,
	.retry_ms = SCAN_MS,
	.longest_ms = SCAN_MS,
	.init = init,
	.begin = begin_scan,
	.end = end_scan,
	.is_busy = has_runs,
	.fini = fini,
};

bool scheduler_is_stopped(const struct scheduler *scheduler)
{
	return scheduler->job.is_stopped;
}

void scheduler_describe_trouble(const struct scheduler *scheduler,
				struct buf *out)
{
	if (scheduler->stuck == 0)
		return;
	buf_printf(out,
		   "invitations or replies for %" PRIu64
		   " %s have waited for over 10 minutes",
		   scheduler->stuck,
		   scheduler->stuck == 1 ? "event" : "events");
	LIST_FOREACH (&scheduler->groups, at) {
		const struct group_state *group =
			LIST_ENTRY(at, struct group_state, link);

		if (group->err)
			buf_printf(out, "; group %" PRIu32 ": %s",
				   group->number, err_text(group->err));
	}
}

void scheduler_count(struct scheduler *scheduler, bool delivered)
{
	atomic_fetch_add(delivered ? &scheduler->delivered : &scheduler->failed,
			 1);
}

struct scheduler_counts scheduler_counts(const struct scheduler *scheduler)
{
	return (struct scheduler_counts){ atomic_load(&scheduler->delivered),
					  atomic_load(&scheduler->failed),
					  atomic_load(&scheduler->queued) };
}
