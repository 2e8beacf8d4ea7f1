/*
 * The runner of flows, on a loop that the test turns. A script of one letter
 * for each step that runs says what that step does.
 */
#include <criterion/criterion.h>
#include <signal.h>

#include "base/log.h"
#include "node/core/node.h"
#include "node/flow/flow.h"

enum {
	FIRST,
	SECOND,
	CATCH
};

static struct node node;
static struct flow the_flow;
static const char *script;
static struct buf trace;
static const struct flow_table table;

static struct flow_next play(struct flow *flow, unsigned step, unsigned next)
{
	buf_printf(&trace, "%u%s ", step, flow->err ? err_name(flow->err) : "");
	switch (*script++) {
	case 'g':
		return flow_go(flow, next);
	case 'f':
		return flow_check(flow, ERR_DENIED, next);
	case 'm':
		return flow_end(flow, ERR_MOVED);
	case 'w':
		return flow_wait(next);
	case 'y':
		return flow_yield(flow, next);
	case 'r':
		flow_resume(flow, ERR_NONE);
		return flow_wait(next);
	case 'u':
		flow_resume_written(flow, ERR_TIMEOUT);
		return flow_wait(next);
	case 'c':
		return flow_call(flow, &table, next);
	case 'j':
		return flow_go(flow, CATCH);
	default:
		cr_assert_fail("the script has ended");
		return flow_end(flow, ERR_END);
	}
}

static struct flow_next first(struct flow *flow)
{
	return play(flow, FIRST, SECOND);
}

static struct flow_next second(struct flow *flow)
{
	return play(flow, SECOND, CATCH);
}

static struct flow_next last(struct flow *flow)
{
	return play(flow, CATCH, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[FIRST] = { "begin", first, THEN(SECOND) },
	[SECOND] = { "go on", second, THEN(CATCH), IF_MOVED(FIRST) },
	[CATCH] = { "end", last, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a test", steps);

static void done(struct flow *flow)
{
	buf_printf(&trace, "= %s", err_name(flow->err));
	io_loop_stop(flow->loop);
}

static void start(const char *letters)
{
	script = letters;
	flow_init(&the_flow, &node, io_loop_new("test"), NULL);
	flow_start(&the_flow, &table, done);
	cr_assert(flow_is_active(&the_flow));
}

static void expect(const char *wanted)
{
	io_loop_run(the_flow.loop);
	cr_assert_str_eq(buf_cstr(&trace), wanted);
	io_loop_free(&the_flow.loop);
	buf_fini(&trace);
}

Test(flow, steps_that_need_not_wait_run_inside_the_start)
{
	start("grg");
	cr_assert_str_eq(buf_cstr(&trace), "0 1 2 ");
	expect("0 1 2 = NONE");
}

Test(flow, a_yield_goes_on_in_a_later_turn)
{
	start("ygg");
	cr_assert_str_eq(buf_cstr(&trace), "0 ");
	expect("0 1 2 = NONE");
}

Test(flow, a_failed_wait_ends_it)
{
	start("w");
	flow_resume(&the_flow, ERR_BUSY);
	expect("0 = BUSY");
}

Test(flow, a_marked_step_takes_the_error)
{
	start("gfg");
	expect("0 1 2DENIED = NONE");
}

Test(flow, a_called_table_returns_its_result)
{
	start("gcwg");
	flow_resume(&the_flow, ERR_BUSY);
	expect("0 1 0 2BUSY = NONE");
}

Test(flow, an_unknown_outcome_never_becomes_a_refusal)
{
	start("guf");
	expect("0 1 2TIMEOUT = TIMEOUT");
}

Test(flow, follows_a_moved_user)
{
	start("gmgcmggg");
	expect("0 1 0 1 0 0 1 2 = NONE");
}

Test(flow, gives_up_on_a_move_that_takes_too_long)
{
	start("gmgm");
	the_flow.moved_until_ms -= NODE_MOVED_WAIT_MS;
	expect("0 1 0 1 = UNAVAILABLE");
}

Test(flow, a_stopping_node_waits_for_no_move)
{
	node.stopping = true;
	start("gm");
	expect("0 1 = UNAVAILABLE");
}

static void trace_line(void *arg unused_arg, enum log_level level unused_arg,
		       const char *line)
{
	cr_assert(strstr(line, "slow request: a test took "));
	buf_printf(&trace, "(%s) ", strstr(line, " to ") + 1);
}

Test(flow, of_slow_waits_close_together_the_first_is_logged)
{
	log_set_level(LOG_LEVEL_INFO);
	log_set_sink(trace_line, NULL);
	start("www");
	flow_resume(&the_flow, ERR_NONE);
	for (int i = 0; i < 2; i++) {
		the_flow.waits_since_ms -= FLOW_SLOW_MS;
		flow_resume(&the_flow, ERR_NONE);
	}
	expect("0 1 (to go on) 2 = NONE");
}

Test(flow, a_step_that_the_table_does_not_allow_is_a_bug, .signal = SIGABRT)
{
	start("jg");
}
