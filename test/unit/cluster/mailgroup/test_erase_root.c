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
#include "cluster/mailgroup/mailgroup_row.h"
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

/* Returns the number of commands. */
static unsigned erase(uint64_t root)
{
	struct buf from = { 0 };
	unsigned count = 0;

	do {
		cr_assert_eq(APPLY(ERASE_ROOT, erase_root, root,
				   SLICE_LIT("jane"), buf_slice(&from)),
			     ERR_NONE);
		buf_set(&from, machine_payload(&g.m));
		count++;
	} while (from.len > 0);
	buf_fini(&from);
	return count;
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
	(void)erase(group_target(BOX).root);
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

Test(erase_root, it_takes_the_name_off_kept_mail_in_batches)
{
	const char *const texts[][2] = {
		{ "imap\n::1\njane\n", "imap\n\n(an erased user)\n" },
		{ "imap\n::1\nkim\njane", "imap\n\nkim\n(an erased user)" },
		{ "imap\n::1\njane\nkim", "imap\n::1\n(an erased user)\nkim" },
		{ "admin\n\njane\n\nx\n7",
		  "admin\n\n(an erased user)\n\nx\n7" },
		{ "api\n\njane\n", "api\n\njane\n" },
		{ "imap\n::1\njanet\n", "imap\n::1\njanet\n" },
	};
	const unsigned rounds = 50;
	const unsigned batch = 100;
	struct mailgroup_fixed fixed;
	struct uidset uids = { 0 };

	for (unsigned n = 0; n < rounds; n++) {
		group_append(&g, BOX, batch, 0);
		uidset_clear(&uids);
		uidset_add(&uids, n * batch + 1, (n + 1) * batch);
		cr_assert_eq(APPLY(EXPUNGE_KEEP, expunge_keep, 5000,
				   { BOX, false, uids },
				   slice_str(texts[n % ARRAY_LEN(texts)][0])),
			     ERR_NONE);
	}
	cr_assert_gt(erase(group_target(OTHER).root), 3);
	for (unsigned n = 0; n < rounds * batch; n++) {
		cr_assert(mailgroup_fixed_get(machine_ask(&g.m), KEPT, n + 1,
					      &fixed));
		cr_assert(slice_eq(fixed.removal.deleter,
				   slice_str(texts[n / batch % ARRAY_LEN(texts)]
						  [1])),
			  "%u", n);
	}
	uidset_fini(&uids);
}
