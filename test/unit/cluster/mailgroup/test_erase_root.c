/*
 * ERASE_ROOT, and a PURGE that must leave no kept mail.
 */
#include <criterion/criterion.h>

#include "../group.h"
#include "base/feature/feature.h"
#include "cluster/mailgroup/erase/erase_root.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "raft/apply/meta.h"

#define BOX 1
#define OTHER 2
#define KEPT (BOX | MAILGROUP_KEPT_BIT)

#define APPLY(KIND, x, ...)                                                    \
	group_apply(                                                           \
		&g,                                                            \
		mailgroup_##x##_encode(&(struct mailgroup_##x){ __VA_ARGS__ }, \
				       &g.m.body),                             \
		MAILGROUP_##KIND)

static struct group g;

static uint32_t newest_level(void *arg unused_arg)
{
	return feature_level(FEATURE_ERASURE);
}

static void setup(void)
{
	group_open(&g);
	g.fsm.cluster_level = newest_level;
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write, newest_level(NULL));
}

static void teardown(void)
{
	group_close(&g);
}

TestSuite(erase_root, .init = setup, .fini = teardown);

static void erase(uint64_t root)
{
	struct mailgroup_more_result result;

	do {
		cr_assert_eq(APPLY(ERASE_ROOT, erase_root, root), ERR_NONE);
		cr_assert_eq(
			mailgroup_more_result(machine_payload(&g.m), &result),
			ERR_NONE);
	} while (result.more);
}

static void report_junk(uint64_t mailbox)
{
	struct mailgroup_copy command = { .source = mailbox,
					  .target = group_target(mailbox),
					  .uids = group_uids("1") };

	command.target.purpose = MAILGROUP_JUNK;
	group_append(&g, mailbox, 1, 0);
	cr_assert_eq(group_apply(&g, mailgroup_copy_encode(&command, &g.m.body),
				 MAILGROUP_COPY),
		     ERR_NONE);
	uidset_fini(&command.uids);
}

Test(erase_root, it_takes_the_events_of_one_root_with_their_bodies)
{
	struct event_table table = { .table = MAILGROUP_TABLE_EVENT };
	struct queued_event event;

	cr_assert_eq(APPLY(EVENTS, events,
			   .events = { .action = EVENTS_SUBSCRIBE,
				       .queue = { .name = "rspamd",
						  .types = EVENTS_OF_MAIL,
						  .capacity = 1000,
						  .keeps_bodies = true } }),
		     ERR_NONE);
	report_junk(BOX);
	report_junk(OTHER);
	group_expect_uids(&g, OUTBOX_MAILBOX, "1:2");
	erase(group_target(BOX).root);
	group_expect_uids(&g, OUTBOX_MAILBOX, "2");
	table.txn = machine_ask(&g.m);
	cr_assert(event_next(&table, "rspamd", 0, &event));
	cr_assert_eq(event.root, group_target(OTHER).root);
	cr_assert_not(event_next(&table, "rspamd", event.serial, &event));
}

Test(erase_root, a_purge_waits_for_a_claim_on_kept_mail)
{
	struct uidset uids = group_uids("1");

	group_append(&g, BOX, 1, MAILGROUP_DELETED);
	cr_assert_eq(APPLY(EXPUNGE_KEEP, expunge_keep, .keep_ms = 5000,
			   .expunge = { BOX, true, uids }),
		     ERR_NONE);
	cr_assert_eq(APPLY(CLAIM, claim, .source = KEPT, .group = 7,
			   .target = group_target(OTHER), .user = 1,
			   .uids = uids),
		     ERR_NONE);
	cr_assert_eq(group_seal(&g, BOX), ERR_NONE);
	cr_assert_eq(APPLY(PURGE, purge, BOX), ERR_INUSE);
	cr_assert(mailgroup_mailbox_next(machine_ask(&g.m), 0) == BOX);
	uidset_fini(&uids);
}
