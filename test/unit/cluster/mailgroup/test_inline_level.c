/*
 * The leader accepts an inline body only in a form that every replica reads.
 */
#include <criterion/criterion.h>

#include "../group.h"

static uint32_t level;

static uint32_t level_now(void *arg unused_arg)
{
	return level;
}

static enum err check_at(uint32_t cluster_level, uint32_t inline_length)
{
	struct mailgroup_message message = group_message(1, 0);
	const struct mailgroup_append append = {
		.target = group_target(1),
		.user = 1,
		.messages = &message,
		.count = 1,
	};
	struct command command = {
		.kind = MAILGROUP_APPEND,
		.version = 1,
		.inline_body = SLICE_LIT("bytes"),
		.inline_length = inline_length,
	};
	struct group g;
	enum err err;

	group_open(&g);
	level = cluster_level;
	g.fsm.cluster_level = level_now;
	cr_assert_eq(mailgroup_append_encode(&append, &g.m.body), ERR_NONE);
	command.op = g.m.op;
	command.body = buf_slice(&g.m.body);
	err = g.m.fsm->check(g.m.fsm, &command, &g.m.holders);
	group_close(&g);
	return err;
}

Test(inline_level, a_raw_body_needs_level_9)
{
	cr_expect_eq(check_at(8, 0), ERR_STALE);
	cr_expect_eq(check_at(9, 0), ERR_NONE);
}

Test(inline_level, a_compressed_body_needs_level_10)
{
	cr_expect_eq(check_at(9, 100), ERR_STALE);
	cr_expect_eq(check_at(10, 100), ERR_NONE);
}
