/*
 * LEGAL_HOLD, and what it makes of the commands that take messages away.
 */
#include <criterion/criterion.h>

#include "../group.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "raft/apply/meta.h"

#define BOX 1
#define KEPT (BOX | MAILGROUP_KEPT_BIT)
#define ROOT 1001 /* of group_target */
#define OTHER 2   /* a mailbox of another root */

static struct group g;

static uint32_t level_27(void *arg unused_arg)
{
	return 27;
}

static void setup(void)
{
	group_open(&g);
	g.fsm.cluster_level = level_27;
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write, 27);
	group_append(&g, BOX, 3, 0);
}

static void teardown(void)
{
	group_close(&g);
}

TestSuite(legal_hold, .init = setup, .fini = teardown);

static enum err set_hold(uint64_t version, bool on, uint64_t limit)
{
	const struct mailgroup_legal_hold command = {
		.root = ROOT,
		.anchor = BOX,
		.hold = { .version = version, .on = on, .limit = limit },
	};

	return group_apply(&g, mailgroup_legal_hold_encode(&command, &g.m.body),
			   MAILGROUP_LEGAL_HOLD);
}

static struct mailgroup_hold hold(void)
{
	return mailgroup_hold_get(machine_ask(&g.m), ROOT);
}

static enum err expunge(uint64_t mailbox, const char *uids)
{
	struct uidset gone = { 0 };
	enum err err = group_expunge(&g, mailbox, uids, false, &gone);

	uidset_fini(&gone);
	return err;
}

static enum err move(uint64_t source, uint64_t target, const char *uids)
{
	struct mailgroup_copy_result result = { 0 };
	enum err err = group_copy(&g, source, target, uids, true, &result);

	uidset_fini(&result.copied);
	return err;
}

static enum err claim(const char *uids)
{
	struct mailgroup_claim command = { .source = BOX,
					   .group = 2,
					   .target = group_target(OTHER),
					   .uids = group_uids(uids) };
	enum err err = mailgroup_claim_encode(&command, &g.m.body);

	uidset_fini(&command.uids);
	return group_apply(&g, err, MAILGROUP_CLAIM);
}

static void step(enum mailgroup_move_action action, uint64_t mailbox)
{
	const struct mailgroup_move_step command = {
		.move = 1,
		.attempt = 1,
		.action = action,
		.mailboxes = &mailbox,
		.count = mailbox != 0,
	};
	enum err err = mailgroup_move_step_encode(&command, &g.m.body);

	cr_assert_eq(group_apply(&g, err, MAILGROUP_MOVE_STEP), ERR_NONE);
}

static enum err restore(void)
{
	const struct mailgroup_restore command = { BOX, OTHER, ROOT };

	return group_apply(&g, mailgroup_restore_encode(&command, &g.m.body),
			   MAILGROUP_RESTORE_ALL);
}

Test(legal_hold, messages_leave_only_with_a_copy_that_stays)
{
	cr_assert_eq(set_hold(1, true, UINT32_MAX), ERR_NONE);
	cr_assert_eq(expunge(BOX, "1"), ERR_NONE);
	cr_assert_eq(move(BOX, OTHER, "2"), ERR_NONE);
	cr_assert_eq(claim("3"), ERR_NONE);
	group_expect_uids(&g, KEPT, "1:3");
	cr_assert_eq(hold().used,
		     mailgroup_hold_weight(group_status(&g, KEPT, 1).size, 3));
	cr_assert_eq(mailgroup_kept_period(machine_ask(&g.m)), 0);
	cr_assert_eq(expunge(KEPT, "1"), ERR_HELD);
	cr_assert_eq(move(KEPT, OTHER, "1"), ERR_HELD);
	cr_assert_eq(move(KEPT, BOX, "1:3"), ERR_NONE);
	cr_assert_eq(hold().used, 0);
}

Test(legal_hold, a_refusal_at_the_limit_writes_nothing)
{
	uint64_t one = mailgroup_hold_weight(group_row(&g, BOX, 1, 1).size, 1);

	cr_assert_eq(set_hold(1, true, one), ERR_NONE);
	cr_assert_eq(expunge(BOX, "1:2"), ERR_HELD);
	cr_assert_not(mailgroup_kept_exists(machine_ask(&g.m), BOX));
	cr_assert_eq(expunge(BOX, "1"), ERR_NONE);
	cr_assert_eq(expunge(BOX, "2"), ERR_HELD);
	cr_assert_eq(move(BOX, OTHER, "2"), ERR_HELD);
	cr_assert_eq(claim("2"), ERR_HELD);
	group_expect_uids(&g, BOX, "2:3");
	group_expect_uids(&g, KEPT, "1");
	cr_assert_eq(group_status(&g, OTHER, 1).exists, 0);
	cr_assert_eq(hold().used, one);
}

Test(legal_hold, a_late_or_frozen_change_has_no_effect)
{
	cr_assert_eq(set_hold(2, true, UINT32_MAX), ERR_NONE);
	cr_assert_eq(set_hold(1, false, 0), ERR_NONE);
	step(MAILGROUP_MOVE_OPEN, 0);
	step(MAILGROUP_MOVE_FREEZE, BOX);
	cr_assert_eq(set_hold(3, false, 0), ERR_MOVED);
	cr_assert(hold().on);
	step(MAILGROUP_MOVE_OPEN, 0);
	cr_assert_eq(set_hold(3, false, 0), ERR_NONE);
	cr_assert_eq(expunge(BOX, "1"), ERR_NONE);
	cr_assert_not(mailgroup_kept_exists(machine_ask(&g.m), BOX));
}

Test(legal_hold, an_undelete_does_not_leave_kept_messages_behind)
{
	cr_assert_eq(set_hold(1, true, UINT32_MAX), ERR_NONE);
	cr_assert_eq(expunge(BOX, "1"), ERR_NONE);
	cr_assert_eq(group_seal(&g, BOX), ERR_NONE);
	cr_assert_eq(restore(), ERR_NONE);
	step(MAILGROUP_MOVE_OPEN, 0);
	step(MAILGROUP_MOVE_FREEZE, KEPT);
	cr_assert_eq(restore(), ERR_MOVED);
	step(MAILGROUP_MOVE_OPEN, 0);
	cr_assert_eq(restore(), ERR_NONE);
	group_expect_uids(&g, mailgroup_kept_id(OTHER), "1");
}
