/*
 * Rules of a mail group that are missing, and what each of them is there for.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "../group.h"

#ifdef ENABLE_FAULTS

#define BOX 7

/* As group_close, of a state that is not expected to be right. */
static void group_bury(struct group *g)
{
	machine_close(&g->m);
	mailgroup_fsm_fini(&g->fsm);
}

/* Does a message have the UID that was told? */
static bool uid_is_the_told_one(void)
{
	struct uidset uids = { 0 };
	struct group g;
	uint32_t told;
	bool is;

	group_open(&g);
	group_append(&g, BOX, 3, 0);
	told = group_append(&g, BOX + 1, 1, 0);
	mailgroup_uids(machine_ask(&g.m), BOX + 1, &uids);
	is = uidset_has(&uids, told);
	uidset_fini(&uids);
	group_bury(&g);
	return is;
}

/* Two changes, the second by a node whose clock is an hour behind. */
static bool modseq_rises(void)
{
	struct group g;
	uint64_t first;
	bool rises;

	group_open(&g);
	g.m.now_ms += 3600 * 1000;
	group_append(&g, BOX, 1, 0);
	first = group_status(&g, BOX, 1).highestmodseq;
	g.m.now_ms -= 3600 * 1000;
	group_append(&g, BOX, 1, 0);
	rises = group_status(&g, BOX, 1).highestmodseq > first;
	group_bury(&g);
	return rises;
}

/* Two have read the same, and each writes if nobody else has. */
static bool one_of_two_wins(void)
{
	struct mailgroup_store_result result;
	uint64_t read;
	size_t refused = 0;
	struct group g;

	group_open(&g);
	group_append(&g, BOX, 1, 0);
	read = group_status(&g, BOX, 1).highestmodseq;
	for (unsigned i = 0; i < 2; i++) {
		cr_assert_eq(group_store_since(&g, BOX, "1",
					       i ? MAILGROUP_FLAGGED
						 : MAILGROUP_ANSWERED,
					       read, &result),
			     ERR_NONE);
		refused += result.modified.count;
		group_store_done(&result);
	}
	group_bury(&g);
	return refused == 1;
}

static bool sealed_takes_nothing(void)
{
	struct mailgroup_message message = group_message(1, 0);
	struct mailgroup_append command = {
		.target = group_target(BOX),
		.user = 1,
		.messages = &message,
		.count = 1,
	};
	struct group g;
	enum err err;

	group_open(&g);
	group_append(&g, BOX, 1, 0);
	cr_assert_eq(group_seal(&g, BOX), ERR_NONE);
	err = group_apply(&g, mailgroup_append_encode(&command, &g.m.body),
			  MAILGROUP_APPEND);
	group_bury(&g);
	return err == ERR_GONE;
}

static void expect_caught(const char *mutant, bool (*holds)(void))
{
	cr_assert(holds());
	fault_set_mutant(mutant);
	cr_assert_not(holds());
	fault_set_mutant(NULL);
}

Test(mailgroup_mutants, M23_uids_of_the_process_are_caught)
{
	expect_caught("M23", uid_is_the_told_one);
}

Test(mailgroup_mutants, M25_modseqs_of_the_clock_are_caught)
{
	expect_caught("M25", modseq_rises);
}

Test(mailgroup_mutants, M26_a_condition_that_apply_does_not_test_is_caught)
{
	expect_caught("M26", one_of_two_wins);
}

Test(mailgroup_mutants, M52_a_sealed_mailbox_that_takes_mail_is_caught)
{
	expect_caught("M52", sealed_takes_nothing);
}

#endif
