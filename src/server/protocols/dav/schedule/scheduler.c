/*
 * The scheduler (scheduler.h).
 */
#include "server/protocols/dav/schedule/scheduler.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/core/cluster_clock.h"
#include "server/core/conn/server.h"
#include "server/protocols/dav/schedule/job.h"

#define JOBS_MAX 64     /* of each kind: for new duties, and as the leader */
#define USER_JOBS_MAX 8 /* of one sender */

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

/* A flow on another loop that waits for a job. */
struct waiter {
	struct task task;
	struct flow *flow;
	uint32_t group;
	struct duty_id id;
};

struct running {
	struct list link;
	struct job job;
	struct waiter *waiter;
	struct timer timer; /* ends its wait */
};

struct scheduler {
	struct node *node;
	struct timer timer;
	bool stopped;
	unsigned scans;
	struct list jobs;
	struct list groups;
	uint64_t stuck;
	_Atomic uint64_t delivered;
	_Atomic uint64_t failed;
	_Atomic uint64_t queued;
};

static void scan_in(struct scheduler *scheduler, uint64_t ms)
{
	if (!scheduler->stopped)
		timer_repeat(io_loop_timers(scheduler->node->main),
			     &scheduler->timer, ms);
}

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

bool scheduler_may_try(const struct job *job, uint32_t group)
{
	struct group_state *state = group_get(job->scheduler, group);
	uint64_t now_ms = clock_mono_ms(io_loop_clock(job->flow.loop));

	if (!state->err)
		return true;
	if (now_ms < state->tried_ms + (job->own ? AVOID_MS : PROBE_MS))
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
	state->tried_ms = clock_mono_ms(io_loop_clock(scheduler->node->main));
}

/* ---- jobs ---- */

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

static void job_ended(struct flow *flow)
{
	struct running *running = container_of(flow, struct running, job.flow);

	timer_stop(io_loop_timers(flow->loop), &running->timer);
	release_waiter(&running->timer);
	if (running->job.progressed && running->job.own == 0)
		scan_in(running->job.scheduler, 0);
	list_remove(&running->link);
	job_fini(&running->job);
	mem_free(running);
}

/* `id.parcel` is 0 for the leader's job, which leaves a busy lane alone. */
static bool has_room(const struct scheduler *scheduler, struct duty_id id)
{
	unsigned of_kind = 0;
	unsigned of_user = 0;

	LIST_FOREACH (&scheduler->jobs, at) {
		const struct job *job =
			&LIST_ENTRY(at, struct running, link)->job;

		if (id.parcel == 0 && job->at.user == id.user &&
		    job->at.event == id.event)
			return false;
		if ((job->own == 0) != (id.parcel == 0))
			continue;
		of_kind++;
		of_user += job->at.user == id.user;
	}
	return !scheduler->stopped && of_kind < JOBS_MAX &&
	       of_user < USER_JOBS_MAX;
}

static void start_job(struct scheduler *scheduler, uint32_t group,
		      struct duty_id id, struct waiter *waiter)
{
	struct running *running = mem_zalloc(1, sizeof(*running));

	running->job = (struct job){ .scheduler = scheduler,
				     .group = group,
				     .at = id,
				     .own = id.parcel,
				     .helps = waiter != NULL };
	running->waiter = waiter;
	list_init(&running->link);
	list_append(&scheduler->jobs, &running->link);
	timer_init(&running->timer, release_waiter);
	if (waiter)
		timer_set(io_loop_timers(scheduler->node->main),
			  &running->timer,
			  TUNED(schedule_wait_ms, SCHEDULE_WAIT_MS));
	schedule_job_start(&running->job, scheduler->node, job_ended);
}

void scheduler_run(struct scheduler *scheduler, uint32_t group,
		   struct duty_id id)
{
	if (has_room(scheduler, id))
		start_job(scheduler, group, id, NULL);
}

static void run_for_waiter(struct task *task)
{
	struct waiter *waiter = container_of(task, struct waiter, task);
	struct scheduler *scheduler = waiter->flow->node->server->scheduler;

	if (scheduler && has_room(scheduler, waiter->id))
		start_job(scheduler, waiter->group, waiter->id, waiter);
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

/* Returns how many duties the group has, if this node leads it. */
static uint64_t scan_group(struct scheduler *scheduler,
			   const struct node_group *group)
{
	struct replica *replica = group->replica;
	struct duty_id lanes[SCAN_LANES_MAX];
	struct replica_status status;
	struct group_state *state;
	struct store_env *env;
	struct store_txn *txn;
	uint64_t queued;
	size_t count;
	size_t first;

	if (group->number == 0 || !replica || !replica_is_whole(replica))
		return 0;
	replica_get_status(replica, &status);
	env = replica_env(replica);
	if (!status.leader || !env || store_read_begin(env, &txn))
		return 0;
	state = group_get(scheduler, group->number);
	queued = duty_load_get(txn, 0).count;
	count = list_lanes(scheduler->node, state, txn, lanes);
	store_end(&txn);
	scheduler->stuck += state->stuck;
	/* In a fixed order, stuck lanes could take all jobs in every pass. */
	first = count > 0 ? (size_t)(edit_new_tag() / 2 % count) : 0;
	for (size_t i = 0; i < count; i++)
		scheduler_run(scheduler, group->number,
			      lanes[(first + i) % count]);
	return queued;
}

static void scan(struct timer *timer)
{
	struct scheduler *scheduler =
		container_of(timer, struct scheduler, timer);
	struct node *node = scheduler->node;
	unsigned count = node->is_witness ? 0 : node->group_count;
	uint64_t queued = 0;

	scan_in(scheduler, SCAN_MS);
	scheduler->scans++;
	scheduler->stuck = 0;
	for (unsigned i = 0; i < count; i++)
		queued += scan_group(
			scheduler,
			node_group(node, (scheduler->scans + i) % count));
	atomic_store(&scheduler->queued, queued);
}

/* ---- the service ---- */

struct scheduler *scheduler_new(struct node *node)
{
	struct scheduler *scheduler = mem_zalloc(1, sizeof(*scheduler));

	scheduler->node = node;
	list_init(&scheduler->jobs);
	list_init(&scheduler->groups);
	timer_init(&scheduler->timer, scan);
	scan_in(scheduler, SCAN_MS);
	return scheduler;
}

void scheduler_stop(struct scheduler *scheduler)
{
	scheduler->stopped = true;
	timer_stop(io_loop_timers(scheduler->node->main), &scheduler->timer);
}

bool scheduler_is_stopped(const struct scheduler *scheduler)
{
	return scheduler->stopped;
}

bool scheduler_is_busy(const struct scheduler *scheduler)
{
	return !list_empty(&scheduler->jobs);
}

void scheduler_free(struct scheduler **schedulerp)
{
	struct scheduler *scheduler = *schedulerp;

	*schedulerp = NULL;
	scheduler_stop(scheduler);
	LIST_FOREACH_SAFE (&scheduler->groups, at)
		mem_free(LIST_ENTRY(at, struct group_state, link));
	mem_free(scheduler);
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
