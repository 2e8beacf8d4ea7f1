/*
 * The runner of background jobs (job.h).
 *
 *   ASLEEP -- wake --> WAITING -- timer --> RUNNING
 *      ^                  ^                    |
 *      '------------------'------- end --------'
 */
#include "node/flow/job.h"

#include <stdarg.h>

#include "base/backoff.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"

/* After these, a job that was not wanted may be. */
#define ROUSING (JOB_ON(LEADING) | JOB_ON(RELOADED) | JOB_ON(SETTINGS_CHANGED))

_Static_assert(NODE_EVENT_KINDS <= 32, "`wakes` has a bit for each");

static struct timers *timers_of(const struct job *job)
{
	return io_loop_timers(job->node->main);
}

uint64_t job_now_ms(const struct job *job)
{
	return clock_mono_ms(io_loop_clock(job->node->main));
}

/* ---- the time of the next run ---- */

static uint64_t tuned_ms(const struct job_type *type, uint64_t ms)
{
	if (type->knob)
		ms = TUNED_BY(type->knob, ms);
	return ms;
}

static uint64_t period_ms(const struct job_type *type)
{
	return type->every_ms ? tuned_ms(type, type->every_ms) : 0;
}

static uint64_t own_period_ms(struct job *job)
{
	return job->type->period_ms ? job->type->period_ms(job)
				    : period_ms(job->type);
}

static uint64_t gather_ms(const struct job_type *type)
{
	return type->every_ms ? type->gather_ms
			      : tuned_ms(type, type->gather_ms);
}

static uint64_t longest_ms(const struct job_type *type)
{
	if (type->longest_ms)
		return type->longest_ms;
	return period_ms(type) > JOB_LONGEST_MS ? period_ms(type)
						: JOB_LONGEST_MS;
}

static uint64_t rest_ms(const struct job *job)
{
	unsigned duty = job->type->duty_percent;
	uint64_t worked_ms = job_now_ms(job) - job->working_ms;
	uint64_t ms = duty ? worked_ms * (100 - duty) / duty : 0;

	return ms < longest_ms(job->type) ? ms : longest_ms(job->type);
}

/* From the end of a run to the next, if nothing asks for one. */
static uint64_t delay_ms(struct job *job)
{
	const struct job_type *type = job->type;
	uint64_t every_ms = own_period_ms(job);
	uint64_t ms = JOB_NEVER;

	if (job->err && (type->retry_ms || !every_ms))
		ms = backoff_ms(job->failures,
				type->retry_ms ? type->retry_ms : JOB_RETRY_MS,
				longest_ms(type));
	else if (every_ms > JOB_ALIGNED_MAX_MS)
		ms = every_ms;
	else if (every_ms)
		ms = timer_repeat_ms(job_now_ms(job), every_ms);
	return ms > rest_ms(job) ? ms : rest_ms(job);
}

static void begin_run(struct timer *timer);

/* Sets the timer for `asked_ms`. */
static void await_run(struct job *job)
{
	uint64_t now_ms = job_now_ms(job);

	job->phase = JOB_ASLEEP;
	if (job->is_stopped || job->asked_ms == JOB_NEVER)
		return;
	job->phase = JOB_WAITING;
	job->timer.fire = begin_run;
	timer_set(timers_of(job), &job->timer,
		  job->asked_ms > now_ms ? job->asked_ms - now_ms : 0);
}

void job_run_within(struct job *job, uint64_t ms)
{
	uint64_t now_ms = job_now_ms(job);

	if (ms >= JOB_NEVER - now_ms || now_ms + ms >= job->asked_ms)
		return;
	job->asked_ms = now_ms + ms;
	if (job->phase != JOB_RUNNING)
		await_run(job);
}

static void woken(struct task *task)
{
	struct job *job = container_of(task, struct job, wake_task);

	MUST(job->wake == JOB_WAKE_POSTED);
	job->wake = JOB_WAKE_NOTED;
	job_run_within(job, gather_ms(job->type));
}

static bool change_wake(struct job *job, enum job_wake from, enum job_wake to)
{
	return atomic_compare_exchange_strong(&job->wake, &from, to);
}

void job_wake(struct job *job)
{
	if (change_wake(job, JOB_CALM, JOB_WAKE_POSTED))
		task_post(job->flow.home, &job->wake_task, woken);
}

static void on_event(void *arg, const struct node_event *event)
{
	struct job *job = arg;

	if ((job->type->wakes & 1U << event->kind) || job->is_unwanted)
		job_wake(job);
}

/* ---- a run ---- */

static bool needs_lead(const struct job_type *type)
{
	return type->scope == JOB_ON_DIRECTORY_LEADER ||
	       type->scope == JOB_FOR_LED_MAIL_GROUPS;
}

static bool is_in_scope(const struct job *job, const struct node_group *group)
{
	bool wants_directory = job->type->scope == JOB_ON_DIRECTORY_LEADER;

	if ((group->number == 0) != wants_directory || !group->replica)
		return false;
	return !needs_lead(job->type) || replica_leads(group->replica);
}

/* Sets `job->group`. Groups may change their places meanwhile. */
static bool find_next_group(struct job *job)
{
	unsigned count = job->node->group_count;
	uint64_t first = job->type->rotates ? job->runs : 0;

	while (job->place < count) {
		job->group = node_group(
			job->node, (unsigned)((first + job->place++) % count));
		if (is_in_scope(job, job->group))
			return true;
	}
	job->group = NULL;
	return false;
}

/* After `recover`, a witness may be the only master that is left. */
static bool is_left_to_others(const struct job *job)
{
	struct store_txn *txn;
	bool restricts;

	if (!trust_only_votes(job->node))
		return false;
	if (job->type->scope != JOB_ON_DIRECTORY_LEADER ||
	    !node_read_begin(job->node, 0, &txn))
		return true;
	restricts = trust_restricts_self(job->node, txn);
	return !node_read_end(&txn) || restricts;
}

/* Is there more to do in this run? */
static bool advance(struct job *job)
{
	if (job->is_stopped)
		return false;
	if (job->type->scope == JOB_ONCE)
		return job->place++ == 0;
	return !is_left_to_others(job) && find_next_group(job);
}

void job_fail(struct job *job, enum err err, const char *format, ...)
{
	va_list args;

	MUST(job->phase == JOB_RUNNING);
	if (!err || err == ERR_END || job->err)
		return;
	job->err = err;
	if (job->group && job->group->number != 0)
		buf_printf(&job->why, "group %u: ", job->group->number);
	va_start(args, format);
	buf_vprintf(&job->why, format, args);
	va_end(args);
}

static void end_run(struct job *job)
{
	job->group = NULL;
	if (job->type->end)
		job->type->end(job);
	job->runs++;
	job->failures = job->err ? job->failures + 1 : 0;
	job->ended_ms = job_now_ms(job);
	job->took_ms = job->ended_ms - job->began_ms;
	buf_clear(&job->error);
	buf_add_slice(&job->error, buf_slice(&job->why));
	job_run_within(job, delay_ms(job));
	await_run(job);
}

static void flow_ended(struct flow *flow);

static void work(struct job *job)
{
	while (advance(job)) {
		enum err err;

		if (job->type->table) {
			flow_start(&job->flow, job->type->table, flow_ended);
			return;
		}
		err = job->type->run(job);
		job_fail(job, err, "%s", err_text(err));
	}
	end_run(job);
}

static void flow_ended(struct flow *flow)
{
	struct job *job = job_of(flow);

	job_fail(job, flow->err, "cannot %s: %s", flow_last_step(flow),
		 err_text(flow->err));
	work(job);
}

static bool is_wanted(struct job *job)
{
	bool has_group;

	job->place = 0;
	has_group = !needs_lead(job->type) || find_next_group(job);
	job->group = NULL;
	job->place = 0;
	return has_group &&
	       (!job->type->is_wanted || job->type->is_wanted(job));
}

/* Wakes are heard again before anything is read, so none gets lost. */
static void begin_run(struct timer *timer)
{
	struct job *job = container_of(timer, struct job, timer);

	MUST(job->phase == JOB_WAITING && !job->is_stopped);
	job->phase = JOB_RUNNING;
	job->asked_ms = JOB_NEVER;
	job->is_unwanted = true;
	job->was_woken = change_wake(job, JOB_WAKE_NOTED, JOB_CALM);
	job->err = ERR_NONE;
	buf_clear(&job->why);
	if (!is_wanted(job)) {
		if (job->asked_ms == JOB_NEVER) {
			job->failures = 0;
			buf_clear(&job->error);
		}
		await_run(job);
		return;
	}
	job->is_unwanted = false;
	job->began_ms = job->working_ms = job_now_ms(job);
	if (job->type->begin)
		job->type->begin(job);
	work(job);
}

static void pause_ended(struct timer *timer)
{
	struct job *job = container_of(timer, struct job, timer);

	job->working_ms = job->flow.waits_since_ms = job_now_ms(job);
	flow_resume(&job->flow, job->is_stopped ? ERR_CANCELLED : ERR_NONE);
}

struct flow_next job_pause(struct flow *flow, uint64_t ms, unsigned next)
{
	struct job *job = job_of(flow);

	MUST(job->phase == JOB_RUNNING && !timer_is_set(&job->timer));
	if (job->is_stopped)
		return flow_end(flow, ERR_CANCELLED);
	job->timer.fire = pause_ended;
	timer_set(timers_of(job), &job->timer, ms);
	return flow_wait(next);
}

struct flow_next job_rest(struct flow *flow, unsigned next)
{
	return job_pause(flow, 1 + rest_ms(job_of(flow)), next);
}

/* ---- the life cycle ---- */

/* The link that points to the job of this type, or the empty one at the end. */
static struct job *_Atomic *link_of(struct node *node,
				    const struct job_type *type)
{
	struct job *_Atomic *link = &node->jobs;

	while (*link && (*link)->type != type)
		link = &(*link)->next;
	return link;
}

struct job *job_find(const struct node *node, const struct job_type *type)
{
	struct job *job = node->jobs;

	while (job && job->type != type)
		job = job->next;
	return job;
}

void *job_state(const struct node *node, const struct job_type *type)
{
	return job_find(node, type);
}

struct job *job_start(struct node *node, const struct job_type *type)
{
	struct job *job = mem_zalloc(1, type->state_size ? type->state_size
							 : sizeof(*job));
	uint32_t events = type->wakes;

	MUST(!type->table != !type->run);
	MUST(type->duty_percent <= 100);
	MUST(!job_find(node, type));
	job->type = type;
	job->node = node;
	job->state = job;
	job->asked_ms = JOB_NEVER;
	flow_init(&job->flow, node, node->main, job);
	job_run_within(job,
		       type->first_ms ? type->first_ms : own_period_ms(job));
	if (type->init)
		type->init(job);
	*link_of(node, type) = job;
	if (type->is_wanted || needs_lead(type))
		events |= ROUSING | type->rouses;
	for (enum node_event_kind kind = 0; kind < NODE_EVENT_KINDS; kind++)
		if (events & 1U << kind)
			node_subscribe(&node->events, kind, on_event, job);
	return job;
}

void job_stop(struct job *job)
{
	bool is_paused = job->phase == JOB_RUNNING && timer_is_set(&job->timer);

	job->is_stopped = true;
	job->flow.is_cancelled = !job->type->finishes_run;
	(void)change_wake(job, JOB_CALM, JOB_WAKE_NOTED); /* for good */
	timer_stop(timers_of(job), &job->timer);
	if (job->phase == JOB_WAITING)
		job->phase = JOB_ASLEEP;
	if (job->type->stop)
		job->type->stop(job);
	if (is_paused)
		pause_ended(&job->timer);
}

bool job_is_busy(struct job *job)
{
	return job->phase == JOB_RUNNING || job->wake == JOB_WAKE_POSTED ||
	       (job->type->is_busy && job->type->is_busy(job));
}

void job_free(struct job *job)
{
	timer_stop(timers_of(job), &job->timer);
	if (job->type->fini)
		job->type->fini(job);
	*link_of(job->node, job->type) = job->next;
	buf_fini(&job->why);
	buf_fini(&job->error);
	mem_free(job);
}
