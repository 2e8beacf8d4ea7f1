/*
 * FILTER, its records, and the outgoing queue.
 */
#include <criterion/criterion.h>

#include "../group.h"
#include "base/fault.h"
#include "cluster/mailgroup/move/mailgroup_export.h"
#include "cluster/mailgroup/mailgroup_filter.h"
#include "raft/apply/meta.h"

#define INBOX 1
#define FOLDER 2
#define USER 7
#define WINDOW_MS 60000

static struct group g;

static uint32_t level_8(void *arg unused_arg)
{
	return 8;
}

static void setup(void)
{
	group_open(&g);
	g.fsm.cluster_level = level_8;
	g.m.now_ms = 1000000;
}

static void teardown(void)
{
	group_close(&g);
}

TestSuite(filter, .init = setup, .fini = teardown);

static struct mailgroup_outcome outcome_of(unsigned key)
{
	return (struct mailgroup_outcome){
		.key = group_hash(key),
		.mailbox = INBOX,
		.owner = { USER, INBOX, SLICE_LIT("jane") },
	};
}

static struct mailgroup_outcome_result
apply(const struct mailgroup_outcome *outcome)
{
	const struct mailgroup_filter command = {
		.window_ms = WINDOW_MS,
		.message = group_message(1, 0),
		.outcomes = outcome,
		.count = 1,
	};
	struct mailgroup_filter_result result;
	enum err err = mailgroup_filter_encode(&command, &g.m.body);

	cr_assert_eq(group_apply(&g, err, MAILGROUP_FILTER), ERR_NONE);
	err = mailgroup_filter_result(machine_payload(&g.m), &result);
	cr_assert_eq(err, ERR_NONE);
	return result.outcomes[0];
}

static enum mailgroup_verdict verdict(const struct mailgroup_outcome *outcome)
{
	return apply(outcome).verdict;
}

static const struct mailgroup_send reply = {
	.mail = { .kind = OUTBOX_VACATION },
	.seconds = 10,
};

static bool replies(unsigned key, unsigned sender)
{
	struct mailgroup_outcome outcome = outcome_of(key);
	struct mailgroup_send send = reply;

	send.key = group_hash(sender);
	outcome.sends = &send;
	outcome.send_count = 1;
	return apply(&outcome).queued != 0;
}

static enum err change(enum outbox_action action, uint32_t version)
{
	const struct mailgroup_outbox command = {
		.action = action, .id = 1, .version = version, .delay_ms = 500
	};

	return group_apply(&g, mailgroup_outbox_encode(&command, &g.m.body),
			   MAILGROUP_OUTBOX);
}

static uint64_t queued(void)
{
	return outbox_totals(machine_ask(&g.m)).messages;
}

Test(filter, an_outcome_is_applied_wholly_or_not_at_all)
{
	struct mailgroup_filed copies[] = { { .target = group_target(INBOX) },
					    { .target =
						      group_target(FOLDER) } };
	struct mailgroup_outcome outcome = outcome_of(1);
	struct mailgroup_outcome_result result;

	outcome.copies = copies;
	outcome.copy_count = 2;
	outcome.sends = &reply;
	outcome.send_count = 1;
	copies[1].target.quota_messages = 1;
	result = apply(&outcome);
	cr_assert_eq(result.verdict, MAILGROUP_OUTCOME_COPY_FAILED);
	cr_assert_eq(result.err, ERR_OVERQUOTA);
	cr_assert_eq(result.failed, 1);
	group_expect_uids(&g, INBOX, "");
	cr_assert_eq(queued(), 0);

	copies[1].target.quota_messages = 2;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_RETRY);
	group_expect_uids(&g, INBOX, "1");
	group_expect_uids(&g, FOLDER, "1");
	cr_assert_eq(queued(), 1);
}

Test(filter, a_discarded_message_is_a_retry_within_the_window)
{
	struct mailgroup_outcome outcome = outcome_of(1);

	outcome.check_only = true;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	outcome.check_only = false;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	g.m.now_ms += WINDOW_MS - 1;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_RETRY);
	g.m.now_ms++;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
}

#ifdef ENABLE_FAULTS
Test(filter, M63_applies_a_retry_again)
{
	const struct mailgroup_outcome outcome = outcome_of(1);

	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	fault_set_mutant("M63");
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	fault_set_mutant(NULL);
}
#endif

Test(filter, a_sender_gets_one_reply_in_a_period)
{
	cr_assert(replies(1, 100));
	cr_assert(replies(2, 101));
	g.m.now_ms += 9999;
	cr_assert_not(replies(3, 100));
	g.m.now_ms++;
	cr_assert(replies(4, 100));
	cr_assert_eq(queued(), 3);
}

Test(filter, the_oldest_records_of_a_kind_make_room)
{
	struct mailgroup_tracked ids[50];
	struct mailgroup_assumed assumed[] = { { group_hash(49), true },
					       { group_hash(50), true } };
	struct mailgroup_outcome outcome;
	unsigned n = 0;

	cr_assert(replies(1, 100));
	while (n <= MAILGROUP_RECORDS_MAX) {
		outcome = outcome_of(2 + n);
		for (size_t i = 0; i < ARRAY_LEN(ids); i++)
			ids[i] = (struct mailgroup_tracked){ group_hash(n++),
							     10 };
		outcome.tracked = ids;
		outcome.tracked_count = ARRAY_LEN(ids);
		cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	}
	outcome = outcome_of(0);
	outcome.assumed = assumed;
	outcome.assumed_count = ARRAY_LEN(assumed);
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_RERUN);
	cr_assert_eq(apply(&outcome).seen, 2);
	cr_assert_not(replies(3, 100));
}

Test(filter, a_full_queue_refuses_only_its_user)
{
	const struct mailgroup_send redirect = { .seconds = 0 };
	struct mailgroup_outcome outcome = outcome_of(0);

	for (unsigned n = 1; n <= OUTBOX_USER_MESSAGES_MAX; n++)
		cr_assert(replies(n, n));
	outcome.sends = &redirect;
	outcome.send_count = 1;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_SEND_FAILED);
	outcome.owner.id++;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	group_expect_uids(&g, OUTBOX_MAILBOX, "1");
}

Test(filter, a_cancel_and_a_take_exclude_each_other)
{
	struct outbox_entry entry;

	cr_assert(replies(1, 100));
	cr_assert_eq(change(OUTBOX_STALL, 0), ERR_NONE);
	cr_assert(outbox_first_due(machine_ask(&g.m), &entry));
	cr_assert(entry.attempts == 1 && entry.due_ms == 0);
	cr_assert_eq(change(OUTBOX_TAKE, 1), ERR_NONE);
	cr_assert_eq(change(OUTBOX_STALL, 0), ERR_NONE);
	cr_assert_eq(change(OUTBOX_CANCEL, 0), ERR_INUSE);
	cr_assert_eq(change(OUTBOX_DEFER, 2), ERR_NONE);
	cr_assert_eq(change(OUTBOX_CANCEL, 0), ERR_NONE);
	cr_assert_eq(change(OUTBOX_TAKE, 3), ERR_NOTFOUND);
	cr_assert_eq(queued(), 0);
}

Test(filter, only_one_sender_takes_an_entry)
{
	struct outbox_entry entry;

	cr_assert(replies(1, 100));
	cr_assert_eq(change(OUTBOX_TAKE, 0), ERR_NONE);
	cr_assert_eq(change(OUTBOX_TAKE, 0), ERR_STALE);
	cr_assert_eq(change(OUTBOX_TAKE, 1), ERR_STALE);
	cr_assert_eq(change(OUTBOX_DEFER, 0), ERR_STALE);
	cr_assert_eq(change(OUTBOX_FLUSH, 0), ERR_NONE);
	cr_assert(outbox_first_due(machine_ask(&g.m), &entry));
	cr_assert(entry.taken && entry.due_ms == g.m.now_ms + 500);

	cr_assert_eq(change(OUTBOX_DEFER, 1), ERR_NONE);
	cr_assert_eq(change(OUTBOX_FLUSH, 0), ERR_NONE);
	cr_assert(outbox_first_due(machine_ask(&g.m), &entry));
	cr_assert(!entry.taken && entry.due_ms == 0 && entry.attempts == 1);
	cr_assert_eq(change(OUTBOX_TAKE, 2), ERR_NONE);
	cr_assert_eq(change(OUTBOX_REMOVE, 0), ERR_NONE);
	cr_assert_eq(change(OUTBOX_REMOVE, 0), ERR_NOTFOUND);
	cr_assert_eq(queued(), 0);
}

static enum err change_batch(enum outbox_action action, bool automatic)
{
	const struct mailgroup_outbox command = { .action = action,
						  .id = 1,
						  .last_id = UINT64_MAX,
						  .user = USER,
						  .automatic = automatic,
						  .delay_ms = 500 };

	return group_apply(&g, mailgroup_outbox_encode(&command, &g.m.body),
			   MAILGROUP_OUTBOX);
}

static struct outbox_entry entry_of(uint64_t id)
{
	struct outbox_entry entry;

	cr_assert(outbox_find(machine_ask(&g.m), id, &entry));
	return entry;
}

Test(filter, a_batch_leaves_other_owners_and_taken_entries)
{
	const struct mailgroup_send redirect = { .seconds = 0 };
	struct mailgroup_outcome outcome = outcome_of(3);
	struct mailgroup_more_result result;

	cr_assert(replies(1, 100));
	cr_assert_eq(change_batch(OUTBOX_WAIT, true), ERR_INVALID);
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write, 27);
	cr_assert(replies(2, 101));
	outcome.sends = &redirect;
	outcome.send_count = 1;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	outcome.key = group_hash(4);
	outcome.owner.id++;
	cr_assert_eq(verdict(&outcome), MAILGROUP_OUTCOME_DONE);
	/* Only the entry of the old level is in the user's own share. */
	cr_assert_eq(outbox_usage(machine_ask(&g.m), USER).messages, 1);

	cr_assert_eq(change(OUTBOX_TAKE, 0), ERR_NONE);
	cr_assert_eq(change_batch(OUTBOX_WAIT, false), ERR_NONE);
	cr_assert_eq(entry_of(2).due_ms, 0);
	cr_assert_eq(change_batch(OUTBOX_WAIT, true), ERR_NONE);
	cr_assert_eq(entry_of(2).wait_end_ms, g.m.now_ms + 500);
	cr_assert(!entry_of(1).wait_end_ms && !entry_of(4).wait_end_ms);

	cr_assert_eq(change_batch(OUTBOX_DROP, false), ERR_NONE);
	cr_assert_eq(mailgroup_more_result(machine_payload(&g.m), &result),
		     ERR_NONE);
	cr_assert(result.more && queued() == 3);
	cr_assert(entry_of(3).returns && !entry_of(4).returns);
	cr_assert_eq(change(OUTBOX_REMOVE, 0), ERR_NONE);
	cr_assert_eq(outbox_usage(machine_ask(&g.m), USER).messages, 0);
}

Test(filter, a_stall_reaches_later_ids_only_when_all_nodes_do_that)
{
	for (unsigned n = 1; n <= OUTBOX_BATCH_MAX + 1; n++)
		cr_assert(replies(n, n));
	cr_assert_eq(change(OUTBOX_DEFER, 0), ERR_NONE);
	cr_assert_eq(change(OUTBOX_STALL, 0), ERR_NONE);
	cr_assert_eq(entry_of(OUTBOX_BATCH_MAX).attempts, 1);
	cr_assert_eq(entry_of(OUTBOX_BATCH_MAX + 1).attempts, 0);
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write, 27);
	cr_assert_eq(change(OUTBOX_STALL, 0), ERR_NONE);
	cr_assert_eq(entry_of(OUTBOX_BATCH_MAX + 1).attempts, 1);
	cr_assert_eq(entry_of(1).attempts, 1);
}

Test(filter, a_purge_deletes_the_records)
{
	const struct mailgroup_purge purge = { INBOX };

	cr_assert(replies(1, 100));
	cr_assert_eq(group_seal(&g, INBOX), ERR_NONE);
	cr_assert_eq(group_apply(&g, mailgroup_purge_encode(&purge, &g.m.body),
				 MAILGROUP_PURGE),
		     ERR_NONE);
	cr_assert_eq(store_count(machine_ask(&g.m), MAILGROUP_TABLE_RECORD), 0);
}

/* The records that one pass of a user's move reads. */
static unsigned records_of_pass(struct mailgroup_export *export)
{
	struct mailgroup_batch batch = { 0 };
	struct mailgroup_item item;
	unsigned count = 0;

	mailgroup_export_begin_pass(export);
	while (!batch.last) {
		struct slice items;

		mailgroup_export_read(export, machine_ask(&g.m), &batch);
		items = buf_slice(&batch.items);
		while (mailgroup_item_next(&items, &item))
			count += item.kind == MAILGROUP_ITEM_RECORD;
		mailgroup_export_commit(export);
	}
	mailgroup_batch_fini(&batch);
	return count;
}

Test(filter, each_pass_of_a_move_sends_the_new_records)
{
	struct mailgroup_export *export = mailgroup_export_new(3);
	const uint64_t mailbox = INBOX;

	for (unsigned n = 1; n <= 5; n++)
		cr_assert(replies(n, n));
	mailgroup_export_set_mailboxes(export, &mailbox, 1);
	mailgroup_export_reset_done(export);
	cr_assert_eq(records_of_pass(export), 10);
	cr_assert_not(replies(6, 1));
	cr_assert_eq(records_of_pass(export), 1);
	cr_assert_eq(records_of_pass(export), 0);
	mailgroup_export_free(&export);
}
