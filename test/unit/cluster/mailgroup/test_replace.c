/*
 * REPLACE. group_close verifies counts, keywords and usage after each test.
 */
#include <criterion/criterion.h>

#include "../group.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_replace.h"

static struct group g;

static uint32_t level_8(void *arg unused_arg)
{
	return 8;
}

static void setup(void)
{
	group_open(&g);
	g.fsm.cluster_level = level_8;
	group_append(&g, 1, 2, MAILGROUP_SEEN);
}

static void teardown(void)
{
	group_close(&g);
}

TestSuite(replace, .init = setup, .fini = teardown);

/* Replaces a message of mailbox 1 by one that is `growth` bytes larger. */
static enum err replace(uint32_t uid, struct mailgroup_target target,
			uint64_t growth)
{
	const struct slice keyword = SLICE_LIT("new");
	struct mailgroup_message message = group_message(9, MAILGROUP_SEEN);
	const struct mailgroup_replace command = {
		.source = 1,
		.uid = uid,
		.keep_ms = 5000,
		.append = { .target = target,
			    .user = 1,
			    .messages = &message,
			    .count = 1 },
	};

	message.size = group_row(&g, 1, 1, 2).size + growth;
	message.keywords = (struct mailgroup_keyword_list){ &keyword, 1 };
	return group_apply(&g, mailgroup_replace_encode(&command, &g.m.body),
			   MAILGROUP_REPLACE);
}

Test(replace, is_one_change_and_keeps_the_old_message)
{
	uint64_t modseq = group_status(&g, 1, 1).highestmodseq;

	cr_assert_eq(replace(1, group_target(1), 0), ERR_NONE);
	group_expect_uids(&g, 1, "2:3");
	group_expect_vanished(&g, 1, modseq, "1");
	group_expect_uids(&g, mailgroup_kept_id(1), "1");
	cr_expect_eq(group_status(&g, 1, 1).highestmodseq, modseq + 1);
}

Test(replace, a_refusal_changes_neither_mailbox)
{
	cr_expect_eq(replace(3, group_target(2), 0), ERR_EXPUNGED);
	group_expect_uids(&g, 2, "");
	cr_assert_eq(group_seal(&g, 2), ERR_NONE);
	cr_expect_eq(replace(1, group_target(2), 0), ERR_GONE);
	group_expect_uids(&g, 1, "1:2");
}

Test(replace, only_the_growth_counts_within_a_root)
{
	struct mailgroup_target target = group_target(2);

	target.quota_octets = group_row(&g, 1, 1, 2).size - 1;
	cr_expect_eq(replace(2, target, 0), ERR_OVERQUOTA);
	target.root = group_target(1).root;
	target.quota_octets = group_usage(&g, target.root).octets + 10;
	target.quota_messages = 2;
	cr_expect_eq(replace(2, target, 11), ERR_OVERQUOTA);
	cr_expect_eq(replace(2, target, 10), ERR_NONE);
	cr_expect_eq(group_usage(&g, target.root).octets, target.quota_octets);
}
