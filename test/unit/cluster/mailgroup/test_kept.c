/*
 * EXPUNGE_KEEP, EXPUNGE_BY, USAGE, and the root of a
 * mailbox that moved while empty.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "../group.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_usage.h"
#include "raft/apply/meta.h"

#define BOX 1
#define KEPT (BOX | MAILGROUP_KEPT_BIT)

static struct group g;

static uint32_t level_7(void *arg unused_arg)
{
	return 7;
}

static void setup(void)
{
	group_open(&g);
	g.fsm.cluster_level = level_7;
}

static void teardown(void)
{
	group_close(&g);
}

TestSuite(kept, .init = setup, .fini = teardown);

static void expunge_keep(const char *uids)
{
	struct mailgroup_expunge_keep command = {
		.keep_ms = 5000,
		.expunge = { BOX, true, group_uids(uids) },
	};
	enum err err = mailgroup_expunge_keep_encode(&command, &g.m.body);

	cr_assert_eq(group_apply(&g, err, MAILGROUP_EXPUNGE_KEEP), ERR_NONE);
	uidset_fini(&command.expunge.uids);
}

Test(kept, only_expunged_messages_are_kept_and_count_to_no_user)
{
	uint64_t roots[] = { group_target(BOX).root, MAILGROUP_KEPT_ROOT, 77 };
	const struct mailgroup_read_usage command = { roots, ARRAY_LEN(roots) };
	struct mailgroup_usage usages[ARRAY_LEN(roots)];
	enum err err;

	group_append(&g, BOX, 2, MAILGROUP_DELETED);
	group_append(&g, BOX, 1, 0);
	g.m.now_ms = 123456;
	expunge_keep("1:9");
	group_expect_uids(&g, BOX, "3");
	group_expect_uids(&g, KEPT, "1:2");
	cr_assert_eq(group_row(&g, KEPT, 1, 2).saved_ms, 123456);
	cr_assert_eq(mailgroup_kept_period(machine_ask(&g.m)), 5000);

	err = mailgroup_read_usage_encode(&command, &g.m.body);
	cr_assert_eq(group_apply(&g, err, MAILGROUP_USAGE), ERR_NONE);
	cr_assert_eq(mailgroup_read_usage_result(machine_payload(&g.m), usages,
						 ARRAY_LEN(usages)),
		     ERR_NONE);
	cr_assert_eq(usages[0].messages, 1);
	cr_assert_eq(usages[1].messages, 2);
	cr_assert_eq(usages[2].messages, 0);
}

static uint32_t level_21(void *arg unused_arg)
{
	return 21;
}

Test(kept, a_removal_is_stored_with_the_message_and_not_with_the_group)
{
	struct mailgroup_expunge_by command = {
		.cause = MAILGROUP_BY_ADMIN,
		.keep = { .keep_ms = 9000,
			  .expunge = { BOX, false, group_uids("1") } },
	};
	struct mailgroup_row row;
	enum err err;

	g.fsm.cluster_level = level_21;
	group_append(&g, BOX, 2, MAILGROUP_DELETED);
	g.m.now_ms = 123456;
	err = mailgroup_expunge_by_encode(&command, &g.m.body);
	cr_assert_eq(group_apply(&g, err, MAILGROUP_EXPUNGE_BY), ERR_NONE);
	uidset_fini(&command.keep.expunge.uids);
	row = group_row(&g, KEPT, 1, 1);
	cr_assert_eq(row.saved_ms, 123456);
	cr_assert_eq(row.removal.cause, MAILGROUP_BY_ADMIN);
	cr_assert_eq(row.removal.keep_ms, 9000);
	cr_assert_eq(mailgroup_kept_period(machine_ask(&g.m)), 0);

	expunge_keep("2");
	row = group_row(&g, KEPT, 1, 2);
	cr_assert_eq(row.removal.cause, MAILGROUP_BY_CLIENT);
	cr_assert_eq(row.removal.keep_ms, 0);
}

Test(kept, a_long_deleter_is_cut_and_not_dropped)
{
	struct buf part = { 0 };
	struct buf text = { 0 };
	struct mailgroup_deleter deleter = { .pull = SLICE_NONE };

	buf_add_str(&part, "x");
	while (part.len < MAILGROUP_DELETER_MAX)
		buf_add_str(&part, "\xc3\xa4");
	deleter.via = deleter.ip = deleter.name = deleter.actor =
		buf_slice(&part);
	deleter.domain = SLICE_LIT("example.org");
	mailgroup_deleter_format(&deleter, &text);
	cr_assert_leq(text.len, MAILGROUP_DELETER_MAX);
	deleter = mailgroup_deleter_parse(buf_slice(&text));
	cr_assert(slice_has_suffix(deleter.name, SLICE_LIT("\xc3\xa4...")));
	cr_assert(slice_eq(deleter.domain, SLICE_LIT("example.org")));
	buf_fini(&part);
	buf_fini(&text);
}

Test(kept, only_a_pull_lengthens_the_deleter)
{
	struct mailgroup_deleter deleter = { .via = SLICE_LIT("unix"),
					     .name = SLICE_LIT("0") };
	struct buf text = { 0 };

	mailgroup_deleter_format(&deleter, &text);
	cr_assert_str_eq(buf_cstr(&text), "unix\n\n0\n");
	buf_clear(&text);
	deleter.pull = SLICE_LIT("7f");
	mailgroup_deleter_format(&deleter, &text);
	deleter = mailgroup_deleter_parse(buf_slice(&text));
	cr_assert(slice_eq(deleter.pull, SLICE_LIT("7f")));
	cr_assert_eq(deleter.domain.len, 0);
	buf_fini(&text);
}

Test(kept, the_deleter_stays_with_a_kept_message)
{
	struct mailgroup_expunge_keep command = {
		.keep_ms = 9000,
		.expunge = { BOX, false, group_uids("1") },
		.deleter = SLICE_LIT("pop3\n192.0.2.7\njane\n"),
	};
	struct mailgroup_deleter deleter;
	struct mailgroup_row row;
	enum err err;

	group_append(&g, BOX, 2, MAILGROUP_DELETED);
	g.m.now_ms = 123456;
	err = mailgroup_expunge_keep_encode(&command, &g.m.body);
	cr_assert_eq(group_apply(&g, err, MAILGROUP_EXPUNGE_KEEP), ERR_NONE);
	uidset_fini(&command.expunge.uids);
	row = group_row(&g, KEPT, 1, 1);
	deleter = mailgroup_deleter_parse(row.removal.deleter);
	cr_assert_eq(row.saved_ms, 123456);
	cr_assert_eq(row.removal.cause, MAILGROUP_BY_CLIENT);
	cr_assert(slice_eq(deleter.via, SLICE_LIT("pop3")));
	cr_assert(slice_eq(deleter.name, SLICE_LIT("jane")));
	cr_assert_eq(deleter.actor.len, 0);

	expunge_keep("2");
	cr_assert_eq(group_row(&g, KEPT, 1, 2).removal.deleter.len, 0);
}

Test(kept, a_message_is_kept_even_if_its_keyword_does_not_fit)
{
	for (unsigned n = 1; n <= MAILGROUP_KEYWORDS_MAX + 1; n++) {
		struct mailgroup_store_result stored;
		char keyword[16];
		char uid[16];

		snprintf(keyword, sizeof(keyword), "k%u", n);
		snprintf(uid, sizeof(uid), "%u",
			 group_append(&g, BOX, 1, MAILGROUP_DELETED));
		cr_assert_eq(group_store(&g, BOX, 1, uid, MAILGROUP_STORE_ADD,
					 0, keyword, &stored),
			     ERR_NONE);
		group_store_done(&stored);
		expunge_keep(uid);
	}
	group_expect_uids(&g, KEPT, "1:129");
	cr_assert_neq(group_row(&g, KEPT, 1, 128).keywords.words[1], 0);
	cr_assert_eq(group_row(&g, KEPT, 1, 129).keywords.words[1], 0);
}

/* Level 6 leaves such records, and must go on writing the same rows. */
Test(kept, a_mailbox_without_a_root_gets_one_at_level_7)
{
	const struct mailgroup_message message = group_message(1, 0);
	const struct mailgroup_append rootless = {
		.target = { .mailbox = BOX },
		.messages = &message,
		.count = 1,
	};
	enum err err = mailgroup_append_encode(&rootless, &g.m.body);

	cr_assert_eq(group_apply(&g, err, MAILGROUP_APPEND), ERR_NONE);
	group_append(&g, BOX, 1, 0);
	cr_assert_eq(group_usage(&g, 0).messages, 2);
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write, 7);
	group_append(&g, BOX, 1, 0);
	cr_assert_eq(group_usage(&g, 0).messages, 0);
	cr_assert_eq(group_usage(&g, group_target(BOX).root).messages, 3);
}
