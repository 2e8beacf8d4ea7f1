/*
 * The runner of jobs, on a clock that the test advances. The trace has the time
 * of each run.
 */
#include <criterion/criterion.h>

#include "base/backoff.h"
#include "node/flow/job.h"

#define START_MS 100000

static struct node node;
static struct job *job;
static uint64_t time_ms = START_MS;
static struct buf trace;
static enum err result;
static uint64_t work_ms;
static bool is_on = true;

static uint64_t read_clock(struct clock *clock unused_arg)
{
	return time_ms;
}

static void do_nothing(struct task *task unused_arg)
{
}

/* The task keeps the turn from waiting. */
static void turn(void)
{
	static struct task task;

	task_post(io_loop_executor(node.main), &task, do_nothing);
	io_loop_turn(node.main);
}

static void pass(uint64_t ms)
{
	uint64_t end_ms = time_ms + ms;

	for (;; time_ms++) {
		turn();
		turn(); /* for what the first has posted */
		turn();
		if (time_ms >= end_ms)
			return;
	}
}

static void start(const struct job_type *type)
{
	node.main = io_loop_new("test");
	io_loop_clock(node.main)->mono_ms = read_clock;
	job = job_start(&node, type);
	cr_assert_eq(job_find(&node, type), job);
}

static void expect(const char *wanted)
{
	cr_assert_str_eq(buf_cstr(&trace), wanted);
	job_stop(job);
	pass(0);
	cr_assert_not(job_is_busy(job));
	job_free(job);
	cr_assert(node.jobs == NULL);
	io_loop_free(&node.main);
	buf_fini(&trace);
}

static enum err run(struct job *running unused_arg)
{
	buf_printf(&trace, "%u ", (unsigned)(time_ms - START_MS));
	time_ms += work_ms;
	return result;
}

static bool is_wanted(struct job *asked unused_arg)
{
	return is_on;
}

Test(job, a_period_repeats_it)
{
	static const struct job_type type = { .run = run, .every_ms = 100 };

	start(&type);
	pass(350);
	expect("100 200 300 ");
}

Test(job, wakes_share_a_run_and_then_it_sleeps)
{
	static const struct job_type type = { .run = run,
					      .wakes = JOB_ON(LINKS_CHANGED),
					      .gather_ms = 20 };

	start(&type);
	pass(50);
	for (int i = 0; i < 3; i++) {
		node_announce(&node.events, NODE_EVENT_LINKS_CHANGED);
		pass(5);
	}
	pass(100);
	cr_assert_eq(job->phase, JOB_ASLEEP);
	cr_assert_eq(timers_next(io_loop_timers(node.main)), UINT64_MAX);
	expect("0 70 ");
}

Test(job, failures_back_off_until_a_success)
{
	static const struct job_type type = { .run = run,
					      .retry_ms = 10,
					      .longest_ms = 50 };

	result = ERR_UNAVAILABLE;
	start(&type);
	pass(130);
	cr_assert_eq(job->failures, 5);
	cr_assert_str_eq(buf_cstr(&job->error), "service unavailable");
	result = ERR_END;
	pass(200);
	cr_assert_eq(job->error.len, 0);
	expect("0 10 30 70 120 170 ");
}

Test(job, it_rests_for_its_duty)
{
	static const struct job_type type = { .run = run,
					      .every_ms = 10,
					      .duty_percent = 20 };

	work_ms = 25;
	start(&type);
	pass(300);
	expect("10 135 260 ");
}

Test(job, an_unwanted_one_sleeps_until_a_reload)
{
	static const struct job_type type = { .run = run,
					      .is_wanted = is_wanted,
					      .every_ms = 100 };

	is_on = false;
	start(&type);
	pass(500);
	cr_assert_eq(job->phase, JOB_ASLEEP);
	is_on = true;
	node_announce(&node.events, NODE_EVENT_RELOADED);
	pass(50);
	node_announce(&node.events, NODE_EVENT_RELOADED);
	pass(60);
	expect("500 600 ");
}

/* ---- steps ---- */

enum {
	WAIT,
	PAUSE,
	LAST
};

static struct flow_next await_test(struct flow *flow)
{
	(void)run(job_of(flow));
	return flow_wait(PAUSE);
}

static struct flow_next pause_a_while(struct flow *flow)
{
	buf_add_str(&trace, "pause ");
	return job_pause(flow, 1000, LAST);
}

static struct flow_next last(struct flow *flow)
{
	buf_add_str(&trace, "last ");
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[WAIT] = { "wait for the test", await_test, THEN(PAUSE) },
	[PAUSE] = { "pause", pause_a_while, THEN(LAST) },
	[LAST] = { "end", last, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a test", steps);
static const struct job_type stepper = { .table = &table };

Test(job, a_wake_during_a_run_gets_another)
{
	start(&stepper);
	pass(10);
	job_wake(job);
	pass(10);
	flow_resume(&job->flow, ERR_NONE);
	pass(1000);
	flow_resume(&job->flow, ERR_DENIED);
	cr_assert_str_eq(buf_cstr(&job->error),
			 "cannot wait for the test: permission denied");
	expect("0 pause last 1020 ");
}

Test(job, a_stop_ends_a_run_after_its_wait)
{
	start(&stepper);
	pass(10);
	job_stop(job);
	cr_assert(job_is_busy(job));
	flow_resume(&job->flow, ERR_NONE);
	job_wake(job);
	pass(5000);
	expect("0 ");
}

Test(job, a_stop_ends_a_pause_at_once)
{
	start(&stepper);
	pass(10);
	flow_resume(&job->flow, ERR_NONE);
	expect("0 pause ");
}

Test(job, a_posted_wake_keeps_a_stopped_one_busy)
{
	static const struct job_type type = { .run = run };

	start(&type);
	pass(10);
	job_wake(job);
	job_stop(job);
	cr_assert(job_is_busy(job));
	pass(10);
	expect("0 ");
}

Test(job, a_back_off_never_overflows)
{
	cr_assert_eq(backoff_ms(1, 500, 32000), 500);
	cr_assert_eq(backoff_ms(3, 500, 32000), 2000);
	cr_assert_eq(backoff_ms(UINT32_MAX, 500, 32000), 32000);
}
