/*
 * DELIVER_WINDOW: when a message that comes again is a duplicate.
 */
#include <criterion/criterion.h>

#include "../group.h"

#define BOX 1
#define HOUR_MS (3600ull * 1000)

static uint32_t level_5(void *arg unused_arg)
{
	return 5;
}

static void open_at_level_5(struct group *g)
{
	group_open(g);
	g->fsm.cluster_level = level_5;
}

/* Delivers the same message to BOX each time. */
static struct mailgroup_delivered deliver(struct group *g, uint64_t window_ms)
{
	struct mailgroup_delivery to = {
		.target = group_target(BOX),
		.user = 1,
		.key = group_hash(1000),
	};
	struct mailgroup_deliver_window command = {
		.window_ms = window_ms,
		.deliver = { .hash = group_hash(5),
			     .size = 50,
			     .deliveries = &to,
			     .count = 1 },
	};
	struct mailgroup_deliver_result result;
	enum err err = mailgroup_deliver_window_encode(&command, &g->m.body);

	cr_assert_eq(group_apply(g, err, MAILGROUP_DELIVER_WINDOW), ERR_NONE);
	cr_assert_eq(mailgroup_deliver_result(machine_payload(&g->m), &result),
		     ERR_NONE);
	return result.deliveries[0];
}

static void expect(struct mailgroup_delivered got, uint32_t uid, bool duplicate)
{
	cr_expect_eq(got.err, ERR_NONE);
	cr_expect_eq(got.uid, uid);
	cr_expect_eq(got.duplicate, duplicate);
}

Test(deliver_window, only_a_copy_that_still_exists_suppresses)
{
	struct mailgroup_store_result stored;
	struct uidset gone;
	struct group g;

	open_at_level_5(&g);
	expect(deliver(&g, HOUR_MS), 1, false);
	expect(deliver(&g, HOUR_MS), 1, true);
	cr_assert_eq(group_expunge(&g, BOX, "1", false, &gone), ERR_NONE);
	group_expect(&gone, "1");
	expect(deliver(&g, HOUR_MS), 2, false);
	expect(deliver(&g, HOUR_MS), 2, true);
	cr_assert_eq(group_store(&g, BOX, 1, "2", MAILGROUP_STORE_ADD,
				 MAILGROUP_DELETED, NULL, &stored),
		     ERR_NONE);
	group_store_done(&stored);
	expect(deliver(&g, HOUR_MS), 3, false);
	cr_assert_eq(group_seal(&g, BOX), ERR_NONE);
	cr_expect_eq(deliver(&g, HOUR_MS).err, ERR_GONE);
	group_close(&g);
}

Test(deliver_window, the_window_runs_while_no_mail_comes)
{
	struct group g;

	open_at_level_5(&g);
	expect(deliver(&g, 24 * HOUR_MS), 1, false);
	g.m.now_ms += 23 * HOUR_MS;
	expect(deliver(&g, 24 * HOUR_MS), 1, true);
	g.m.now_ms += 2 * HOUR_MS;
	expect(deliver(&g, 24 * HOUR_MS), 2, false);
	group_close(&g);
}

Test(deliver_window, a_retry_at_a_node_with_a_slower_clock_is_recognised)
{
	struct group g;

	open_at_level_5(&g);
	g.m.now_ms += HOUR_MS;
	expect(deliver(&g, HOUR_MS), 1, false);
	g.m.now_ms -= 5000;
	expect(deliver(&g, HOUR_MS), 1, true);
	group_close(&g);
}

static uint32_t level_4(void *arg unused_arg)
{
	return 4;
}

/* After a crash, its directory may be as old as the last checkpoint. */
Test(deliver_window, a_leader_takes_it_whatever_level_it_has_replayed)
{
	struct group g;

	open_at_level_5(&g);
	expect(deliver(&g, HOUR_MS), 1, false);
	g.fsm.cluster_level = level_4;
	cr_expect_neq(machine_check(&g.m, MAILGROUP_DELIVER_WINDOW,
				    MAILGROUP_COMMAND_VERSION),
		      ERR_VERSION);
	group_close(&g);
}
