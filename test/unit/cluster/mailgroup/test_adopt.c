/*
 * ADOPT_ADD, ADOPT_SYNC and ADOPT_MARK: mail with given UIDs.
 */
#include <criterion/criterion.h>

#include "../group.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/meta.h"

#define BOX 1
#define USER 1

static struct mailgroup_adopt_result result;

static uint32_t level_6(void *arg unused_arg)
{
	return 6;
}

static void open_group(struct group *g)
{
	group_open(g);
	g->fsm.cluster_level = level_6;
}

static void close_group(struct group *g)
{
	uidset_fini(&result.missing);
	group_close(g);
}

static struct mailgroup_adopt_target target(uint64_t token)
{
	return (struct mailgroup_adopt_target){ BOX, 1000 + BOX, token };
}

static enum err run(struct group *g, enum err err, uint16_t kind)
{
	err = group_apply(g, err, kind);
	if (err)
		return err;
	uidset_fini(&result.missing);
	cr_assert_eq(mailgroup_adopt_result(machine_payload(&g->m), &result),
		     ERR_NONE);
	return ERR_NONE;
}

static enum err add_body(struct group *g, uint64_t token, uint32_t uid,
			 uint64_t modseq, struct mailgroup_message message)
{
	struct mailgroup_adopted one = { uid, modseq, message, SLICE_NONE };
	struct mailgroup_adopt_add command = {
		.target = target(token),
		.user = USER,
		.messages = &one,
		.count = 1,
	};

	return run(g, mailgroup_adopt_add_encode(&command, &g->m.body),
		   MAILGROUP_ADOPT_ADD);
}

static enum err add(struct group *g, uint64_t token, uint32_t uid,
		    uint64_t modseq)
{
	return add_body(g, token, uid, modseq, group_message(uid % 1000, 0));
}

static enum err sync_with(struct group *g, struct mailgroup_adopt_sync command)
{
	return run(g, mailgroup_adopt_sync_encode(&command, &g->m.body),
		   MAILGROUP_ADOPT_SYNC);
}

static enum err sync_all(struct group *g, uint64_t token,
			 const struct mailgroup_adopt_flags *list, size_t count)
{
	return sync_with(g, (struct mailgroup_adopt_sync){
				    .target = target(token),
				    .user = USER,
				    .first = 1,
				    .last = UINT32_MAX,
				    .messages = list,
				    .count = count,
			    });
}

static enum err mark(struct group *g, uint64_t token, uint32_t uidnext,
		     uint64_t modseq)
{
	struct mailgroup_adopt_mark command = { .target = target(token),
						.uidnext = uidnext,
						.modseq = modseq };

	return run(g, mailgroup_adopt_mark_encode(&command, &g->m.body),
		   MAILGROUP_ADOPT_MARK);
}

static bool knows_vanished(struct group *g, uint64_t since)
{
	struct uidset uids = { 0 };
	bool known = mailgroup_vanished(machine_ask(&g->m), BOX, since, &uids);

	uidset_fini(&uids);
	return known;
}

Test(adopt, keeps_uids_in_any_order_and_repeats_without_harm)
{
	struct group g;

	open_group(&g);
	cr_assert_eq(add(&g, 5, 9000, 40), ERR_NONE);
	cr_assert_eq(add(&g, 5, 7, 90), ERR_NONE);
	cr_assert_eq(add(&g, 5, 7, 90), ERR_NONE);
	cr_expect_eq(result.changed, 0);
	cr_expect_eq(add_body(&g, 5, 7, 90, group_message(8, 0)), ERR_EXISTS);
	group_expect_uids(&g, BOX, "7,9000");
	cr_expect_eq(group_row(&g, BOX, USER, 9000).modseq, 40);
	cr_expect_eq(group_usage(&g, 1000 + BOX).messages, 2);
	cr_assert_eq(mark(&g, 5, 9500, 120), ERR_NONE);
	cr_assert_eq(mark(&g, 5, 3, 3), ERR_NONE);
	cr_expect_eq(result.exists, 2);
	cr_expect_eq(result.highestmodseq, 120);
	cr_expect_eq(group_append(&g, BOX, 1, 0), 9500);
	cr_expect_eq(group_row(&g, BOX, USER, 9500).modseq, 121);
	close_group(&g);
}

Test(adopt, staged_mail_does_not_continue_an_earlier_state)
{
	struct group g;

	open_group(&g);
	cr_assert_eq(add(&g, 5, 9, 40), ERR_NONE);
	cr_assert_eq(add(&g, 5, 7, 30), ERR_NONE); /* HIGHESTMODSEQ stays */
	cr_expect_eq(group_append(&g, BOX, 1, 0), 10);
	cr_expect_not(mailgroup_continues(machine_ask(&g.m), BOX, 40));
	cr_expect(mailgroup_continues(machine_ask(&g.m), BOX, 41));
	cr_expect_not(mailgroup_continues(machine_ask(&g.m), BOX, 42));
	close_group(&g);
}

Test(adopt, shares_seen_until_the_copying_goes_on)
{
	const struct mailgroup_adopt_mark share = { .target = target(5),
						    .shares_seen = true,
						    .reader = USER };
	const struct mailgroup_adopt_flags unread = { .uid = 1 };
	const struct mailgroup_adopt_sync reader = { .target = target(5),
						     .user = USER + 1,
						     .seen_only = true,
						     .messages = &unread,
						     .count = 1 };
	struct group g;

	open_group(&g);
	cr_assert_eq(add_body(&g, 5, 1, 4, group_message(1, MAILGROUP_SEEN)),
		     ERR_NONE);
	cr_assert_eq(run(&g, mailgroup_adopt_mark_encode(&share, &g.m.body),
			 MAILGROUP_ADOPT_MARK),
		     ERR_NONE);
	cr_expect_eq(group_row(&g, BOX, USER + 1, 1).flags, MAILGROUP_SEEN);
	cr_assert_eq(sync_with(&g, reader), ERR_NONE);
	cr_expect_eq(group_row(&g, BOX, USER + 1, 1).flags, 0);
	cr_expect_eq(group_row(&g, BOX, USER, 1).flags, MAILGROUP_SEEN);
	close_group(&g);
}

Test(adopt, answers_a_state_from_the_old_server)
{
	struct group g;

	open_group(&g);
	cr_assert_eq(add(&g, 5, 2, 40), ERR_NONE);
	cr_assert_eq(add(&g, 5, 4, 90), ERR_NONE);
	cr_assert_eq(mark(&g, 5, 8, 120), ERR_NONE);
	group_expect_changed(&g, BOX, 39, "2,4");
	group_expect_changed(&g, BOX, 40, "4");
	group_expect_changed(&g, BOX, 120, "");
	cr_expect_not(knows_vanished(&g, 119), "UIDs never seen here are gone");
	cr_expect(knows_vanished(&g, 120));
	close_group(&g);
}

Test(adopt, sync_sets_flags_expunges_and_reports_what_is_missing)
{
	const struct slice work = SLICE_LIT("Work");
	const struct mailgroup_adopt_flags list[] = {
		{ 1, 10, 0, { 0 } },
		{ 3, 50, MAILGROUP_SEEN | MAILGROUP_DELETED, { &work, 1 } },
		{ 6, 60, 0, { 0 } },
	};
	struct mailgroup_row row;
	struct group g;

	open_group(&g);
	for (uint32_t uid = 1; uid <= 4; uid++)
		cr_assert_eq(
			add_body(&g, 5, uid, 10, group_message(uid, uid == 2)),
			ERR_NONE);
	cr_assert_eq(sync_all(&g, 5, list, ARRAY_LEN(list)), ERR_NONE);
	cr_expect_eq(result.changed, 3);
	group_expect(&result.missing, "6");
	group_expect_uids(&g, BOX, "1,3");
	row = group_row(&g, BOX, USER, 3);
	cr_expect_eq(row.flags, MAILGROUP_SEEN | MAILGROUP_DELETED);
	cr_expect_eq(row.modseq, 50);
	cr_expect(mailgroup_keyword_has(&row.keywords, 0));
	cr_expect_eq(group_status(&g, BOX, USER).unseen, 1);
	cr_assert_eq(sync_all(&g, 5, list, ARRAY_LEN(list)), ERR_NONE);
	cr_expect_eq(result.changed, 0);
	close_group(&g);
}

Test(adopt, seen_of_another_user_changes_nothing_else)
{
	const struct mailgroup_adopt_flags one = {
		2, 99, MAILGROUP_SEEN | MAILGROUP_FLAGGED, { 0 }
	};
	struct group g;

	open_group(&g);
	cr_assert_eq(add(&g, 5, 1, 10), ERR_NONE);
	cr_assert_eq(add(&g, 5, 2, 10), ERR_NONE);
	cr_assert_eq(
		sync_with(&g, (struct mailgroup_adopt_sync){ target(5), 2, true,
							     1, 9, &one, 1 }),
		ERR_NONE);
	cr_expect_eq(result.exists, 2);
	cr_expect_eq(group_row(&g, BOX, 2, 2).flags, MAILGROUP_SEEN);
	cr_expect_eq(group_row(&g, BOX, USER, 2).flags, 0);
	cr_expect_eq(group_row(&g, BOX, USER, 2).modseq, 10);
	close_group(&g);
}

Test(adopt, readers_come_only_with_a_new_message)
{
	struct mailgroup_adopted one = { .uid = 1,
					 .message = { .size = 10 },
					 .readers = SLICE_LIT("\1\2\2") };
	const struct mailgroup_adopt_add command = {
		.target = target(0), .user = USER, .messages = &one, .count = 1
	};
	struct group g;

	open_group(&g);
	for (unsigned round = 0; round < 2; round++) {
		cr_assert_eq(
			run(&g, mailgroup_adopt_add_encode(&command, &g.m.body),
			    MAILGROUP_ADOPT_ADD),
			ERR_NONE);
		one.readers = SLICE_LIT("\3");
	}
	cr_expect_eq(group_row(&g, BOX, USER, 1).flags, MAILGROUP_SEEN);
	cr_expect_eq(group_row(&g, BOX, 2, 1).flags, MAILGROUP_SEEN);
	cr_expect_eq(group_row(&g, BOX, 3, 1).flags, 0);
	one.readers = SLICE_LIT("\x80");
	cr_expect_eq(mailgroup_adopt_add_encode(&command, &g.m.body),
		     ERR_INVALID);
	close_group(&g);
}

Test(adopt, a_large_expunge_takes_several_commands)
{
	struct group g;

	open_group(&g);
	for (uint32_t uid = 1; uid <= MAILGROUP_ROWS_MAX + 1; uid++)
		cr_assert_eq(add(&g, 5, 2 * uid, 0), ERR_NONE);
	cr_assert_eq(sync_all(&g, 5, NULL, 0), ERR_NONE);
	cr_expect(result.more && result.exists == 1);
	cr_assert_eq(sync_all(&g, 5, NULL, 0), ERR_NONE);
	cr_expect(!result.more && result.exists == 0 && result.used);
	close_group(&g);
}

Test(adopt, a_newer_token_and_a_first_use_fence_the_migrator)
{
	struct group g;

	open_group(&g);
	cr_assert_eq(add(&g, 5, 3, 0), ERR_NONE);
	cr_assert_eq(mark(&g, 6, 0, 0), ERR_NONE);
	cr_expect_eq(add(&g, 5, 4, 0), ERR_DENIED);
	cr_expect_eq(sync_all(&g, 5, NULL, 0), ERR_DENIED);
	cr_expect_eq(mark(&g, 5, 99, 0), ERR_DENIED);
	cr_expect_eq(group_append(&g, BOX, 1, 0), 4);
	cr_expect_eq(sync_all(&g, 6, NULL, 0), ERR_DENIED);
	group_expect_uids(&g, BOX, "3:4");
	cr_assert_eq(group_seal(&g, BOX), ERR_NONE);
	cr_expect_eq(add(&g, 7, 9, 0), ERR_GONE);
	close_group(&g);
}

Test(adopt, a_mailbox_in_use_takes_only_higher_uids)
{
	struct group g;

	open_group(&g);
	cr_assert_eq(mark(&g, 0, 0, 0), ERR_NONE);
	cr_expect_not(result.used);
	cr_expect_eq(mailgroup_mailbox_next(machine_ask(&g.m), 0), 0);
	cr_assert_eq(add(&g, 0, 10, 0), ERR_NONE);
	cr_expect_eq(add(&g, 0, 10, 0), ERR_NONE);
	cr_expect_eq(add(&g, 0, 9, 0), ERR_EXISTS);
	cr_expect_eq(add(&g, 0, MAILGROUP_ADOPT_UID_MAX, 0), ERR_NONE);
	group_expect_uids(&g, BOX, "10,4294967294");
	close_group(&g);
}

static bool is_partial(struct group *g)
{
	struct mailgroup_mailbox row;

	cr_assert(mailgroup_mailbox_get(machine_ask(&g->m), BOX, &row));
	return row.adoption.partial;
}

Test(adopt, a_copy_is_partial_until_it_gets_its_uidnext)
{
	struct group g;

	open_group(&g);
	cr_assert_eq(add(&g, 5, 10, 0), ERR_NONE);
	cr_expect_not(is_partial(&g), "older releases cannot read that");
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write, 27);
	cr_assert_eq(mark(&g, 6, 0, 100), ERR_NONE);
	cr_expect(is_partial(&g));
	cr_assert_eq(mark(&g, 6, 11, 0), ERR_NONE);
	cr_expect_not(is_partial(&g));
	cr_assert_eq(add(&g, 6, 11, 0), ERR_NONE);
	cr_expect(is_partial(&g));
	cr_assert_eq(mark(&g, 6, 12, 0), ERR_NONE);
	cr_assert_eq(add(&g, 0, 12, 0), ERR_NONE);
	cr_expect_not(is_partial(&g));
	close_group(&g);
}

/* The sweep otherwise looks only at UIDs above the UIDNEXT that it saw last. */
Test(adopt, tells_the_sweep_of_rows_below_uidnext)
{
	struct group g;
	uint64_t index;

	open_group(&g);
	cr_assert_eq(add(&g, 5, 10, 0), ERR_NONE);
	index = g.m.index;
	cr_assert_eq(add(&g, 5, 11, 0), ERR_NONE);
	cr_expect_not(mailgroup_adopted_since(machine_ask(&g.m), BOX, index));
	cr_assert_eq(add(&g, 5, 3, 0), ERR_NONE);
	cr_expect(mailgroup_adopted_since(machine_ask(&g.m), BOX, index));
	close_group(&g);
}

/* ---- against a source that changes between the passes ---- */

#define SOURCE_UIDS 200

struct source {
	struct mailgroup_adopt_flags messages[SOURCE_UIDS];
	size_t count;
	uint32_t uidnext;
	uint64_t modseq;
	unsigned seed;
};

static unsigned pick(struct source *s, unsigned below)
{
	s->seed = s->seed * 1103515245 + 12345;
	return (s->seed >> 16) % below;
}

static void source_change(struct source *s)
{
	static const struct slice names[] = { { (const uint8_t *)"a", 1 },
					      { (const uint8_t *)"b", 1 } };
	unsigned what = s->count == 0 ? 0 : pick(s, 4);
	size_t at = what < 2 ? s->count : pick(s, (unsigned)s->count);

	s->modseq += 1 + pick(s, 3);
	if (what == 3) {
		memmove(&s->messages[at], &s->messages[at + 1],
			(--s->count - at) * sizeof(*s->messages));
		return;
	}
	if (what < 2) {
		s->uidnext += 1 + pick(s, 3000);
		s->messages[s->count++].uid = s->uidnext - 1;
	}
	s->messages[at].modseq = s->modseq;
	s->messages[at].flags = (uint8_t)pick(s, 32);
	s->messages[at].keywords =
		(struct mailgroup_keyword_list){ names, pick(s, 3) };
}

/* Unless `whole`, some messages fail to come, as after a crash. */
static void pass(struct group *g, struct source *s, uint64_t token, bool whole)
{
	struct uidset missing = { 0 };

	cr_assert_eq(sync_all(g, token, s->messages, s->count), ERR_NONE);
	uidset_copy(&missing, &result.missing);
	for (size_t i = s->count; i-- > 0;) {
		const struct mailgroup_adopt_flags *one = &s->messages[i];
		struct mailgroup_message message =
			group_message(one->uid % 1000, one->flags);

		message.keywords = one->keywords;
		if (uidset_has(&missing, one->uid) && (whole || pick(s, 3)))
			cr_assert_eq(add_body(g, token, one->uid, one->modseq,
					      message),
				     ERR_NONE);
	}
	uidset_fini(&missing);
	group_verify(g);
}

Test(adopt, ends_equal_to_a_changing_source)
{
	for (unsigned seed = 1; seed <= 5; seed++) {
		struct source s = { .uidnext = 1, .modseq = 1, .seed = seed };
		struct group g;

		open_group(&g);
		for (uint64_t token = 1; token <= 8; token++) {
			for (int i = 0; i < SOURCE_UIDS / 10; i++)
				source_change(&s);
			pass(&g, &s, token, token == 8);
		}
		cr_assert_eq(mark(&g, 8, s.uidnext, s.modseq), ERR_NONE);
		cr_expect_eq(result.exists, s.count);
		cr_expect_eq(result.uidnext, s.uidnext);
		cr_expect_eq(result.highestmodseq, s.modseq);
		for (size_t i = 0; i < s.count; i++) {
			struct mailgroup_row row =
				group_row(&g, BOX, USER, s.messages[i].uid);

			cr_expect_eq(row.flags, s.messages[i].flags);
			cr_expect_eq(row.modseq, s.messages[i].modseq);
			cr_expect_eq((size_t)__builtin_popcountll(
					     row.keywords.words[0]),
				     s.messages[i].keywords.count);
		}
		close_group(&g);
	}
}
