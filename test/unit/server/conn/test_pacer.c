/*
 * The order of steps, on a loop that the test turns by hand.
 */
#include <criterion/criterion.h>

#include "base/attr.h"
#include "base/buf.h"
#include "server/core/conn/pacer.h"

#define JOHN 1
#define JANE 2

_Static_assert(PACER_STEPS_PER_TURN == 2, "the orders below depend on it");

struct named_step {
	struct pacer_step step;
	char name;
};

static struct io_loop *loop;
static struct pacer pacer;
static struct named_step steps[26];
static struct buf order;

static void note(struct pacer_step *step)
{
	buf_add_octet(
		&order,
		(uint8_t)container_of(step, struct named_step, step)->name);
}

static void begin(void)
{
	loop = io_loop_new("test");
	pacer_init(&pacer, loop);
}

static void end(void)
{
	pacer_fini(&pacer);
	io_loop_free(&loop);
	buf_fini(&order);
}

static void submit(const char *names, uint64_t user_id)
{
	for (; *names; names++) {
		struct named_step *named = &steps[*names - 'a'];

		named->name = *names;
		named->step.run = note;
		pacer_run(&pacer, &named->step, user_id);
	}
}

static void expect_run(const char *names)
{
	cr_expect_str_eq(buf_cstr(&order), names);
	buf_clear(&order);
}

Test(pacer, one_users_steps_do_not_delay_anothers, .init = begin, .fini = end)
{
	submit("abcdefg", JOHN);
	submit("x", JANE);
	expect_run("abx");
	io_loop_turn(loop); /* ends the turn that these were in */
	expect_run("");
	io_loop_turn(loop);
	expect_run("cd");
	submit("h", JOHN);
	submit("y", JANE);
	expect_run("y");
	io_loop_turn(loop);
	expect_run("ef");
	io_loop_turn(loop);
	expect_run("gh");
	submit("a", JOHN);
	expect_run("a");
}

Test(pacer, a_step_waits_once_and_can_be_cancelled, .init = begin, .fini = end)
{
	submit("abcdce", JOHN);
	pacer_cancel(&steps['a' - 'a'].step);
	pacer_cancel(&steps['d' - 'a'].step);
	io_loop_turn(loop);
	io_loop_turn(loop);
	expect_run("abce");
}
