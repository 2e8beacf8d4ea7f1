/*
 * Sieve scripts and carried POP3 UIDLs in the directory.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "cluster/directory/accounts/uidls.h"
#include "../dir.h"

static struct dir d;
static struct script_owner jane;

static void begin(void)
{
	dir_open(&d);
	(void)dir_group(&d, 1);
	cr_assert_eq(dir_user(&d, "jane", 0), ERR_NONE);
	jane.name = SLICE_LIT("jane");
	jane.id = dir_user_of(&d, "jane").id;
}

static void end(void)
{
	dir_close(&d);
}

TestSuite(scripts, .init = begin, .fini = end);

#define APPLY(KIND, x, ...)                                                   \
	(directory_##x##_encode(&(struct directory_##x){ jane, __VA_ARGS__ }, \
				&d.m.body)                                    \
		 ? ERR_SYNTAX                                                 \
		 : machine_apply(&d.m, DIRECTORY_##KIND, 1))
#define PUT(name, text) \
	APPLY(SCRIPT_PUT, script_put, slice_str(name), text, false, false)
#define ACTIVATE(name) APPLY(SCRIPT_ACTIVATE, script_activate, slice_str(name))
#define DELETE(name) APPLY(SCRIPT_DELETE, script_delete, slice_str(name), false)
#define RENAME(from, to) \
	APPLY(SCRIPT_RENAME, script_rename, slice_str(from), slice_str(to))
#define PART(number, text) APPLY(UIDLS_PUT, uidls_put, number, slice_str(text))

Test(scripts, the_active_one_follows_a_rename_and_cannot_be_deleted)
{
	struct script script;

	cr_assert_eq(PUT("a", SLICE_LIT("keep;")), ERR_NONE);
	cr_assert_eq(PUT("b", SLICE_LIT("stop;")), ERR_NONE);
	cr_assert_not(script_find_active(machine_ask(&d.m), jane.id, &script));
	cr_assert_eq(ACTIVATE("c"), ERR_NOTFOUND);
	cr_assert_eq(ACTIVATE("a"), ERR_NONE);
	cr_assert_eq(RENAME("a", "b"), ERR_EXISTS);
	cr_assert_eq(RENAME("a", "c"), ERR_NONE);
	cr_assert_eq(DELETE("a"), ERR_NOTFOUND);
	cr_assert_eq(DELETE("c"), ERR_INUSE);
	cr_assert(script_find_active(machine_ask(&d.m), jane.id, &script));
	cr_assert(slice_eq(script.name, SLICE_LIT("c")));
	cr_assert(slice_eq(script.text, SLICE_LIT("keep;")));
	cr_assert_eq(ACTIVATE(""), ERR_NONE);
	cr_assert_eq(DELETE("c"), ERR_NONE);
}

Test(scripts, limits)
{
	static uint8_t text[SCRIPT_SIZE_MAX];
	char name[16];
	unsigned i = 0;

	for (; i < SCRIPTS_COUNT_MAX; i++) {
		bool fits = i < SCRIPTS_TOTAL_MAX / SCRIPT_SIZE_MAX;

		(void)snprintf(name, sizeof(name), "s%u", i);
		cr_assert_eq(PUT(name, slice_of(text, sizeof(text))),
			     fits ? ERR_NONE : ERR_OVERQUOTA);
		if (!fits)
			cr_assert_eq(PUT(name, SLICE_LIT("#")), ERR_NONE);
	}
	cr_assert_eq(PUT("more", SLICE_LIT("#")), ERR_LIMIT);
	cr_assert_eq(PUT("s0", slice_of(text, sizeof(text))), ERR_NONE);
	cr_assert_eq(script_name_check(SLICE_LIT("a\nb")), ERR_INVALID);
	cr_assert_eq(script_name_check(SLICE_LIT("\xe2\x80\xa8")), ERR_INVALID);
}

Test(scripts, a_part_of_uidls_drops_the_later_ones)
{
	struct slice part;

	cr_assert_eq(PART(1, "b"), ERR_NOTFOUND);
	cr_assert_eq(PART(0, "a"), ERR_NONE);
	cr_assert_eq(PART(1, "b"), ERR_NONE);
	cr_assert(uidls_find(machine_ask(&d.m), jane.id, 1, &part));
	cr_assert_eq(PART(0, "c"), ERR_NONE);
	cr_assert_not(uidls_find(machine_ask(&d.m), jane.id, 1, &part));
}

#define TWINS SLICE_LIT("\7\0\0twins")

static struct directory_uidls_swap plan_twins(uint32_t number)
{
	struct directory_mailbox inbox = dir_mailbox(&d, "user.jane");

	return (struct directory_uidls_swap){
		.put = { jane, number, TWINS },
		.digest = uidls_digest(machine_ask(&d.m), jane.id),
		.inbox = inbox.id,
		.uidvalidity = inbox.uidvalidity,
	};
}

static enum err swap(struct directory_uidls_swap command)
{
	cr_assert_eq(directory_uidls_swap_encode(&command, &d.m.body),
		     ERR_NONE);
	return machine_apply(&d.m, DIRECTORY_UIDLS_SWAP, 1);
}

Test(scripts, twins_are_not_saved_over_another_change)
{
	struct directory_uidls_swap plan = plan_twins(0);

	cr_assert_eq(PART(0, "imported"), ERR_NONE);
	cr_assert_eq(swap(plan), ERR_STALE);
	plan = plan_twins(1);
	cr_assert_eq(PART(0, "restored"), ERR_NONE);
	cr_assert_eq(swap(plan), ERR_STALE);
	plan = plan_twins(1);
	cr_assert_eq(swap(plan), ERR_NONE);
	cr_assert_eq(swap(plan), ERR_STALE);
	plan = plan_twins(1);
	cr_assert_eq(dir_rename(&d, "user.jane", "user.jane.Old", plan.inbox),
		     ERR_NONE);
	cr_assert_eq(swap(plan), ERR_STALE);
}

Test(scripts, twins_outlast_an_import)
{
	struct slice part;

	dir_raise_level(&d, 11);
	cr_assert_eq(swap(plan_twins(0)), ERR_NONE);
	for (uint32_t i = 0; i < 4; i++) {
		cr_assert_eq(PART(i % 2, "runs"), ERR_NONE);
		cr_assert(uidls_find(machine_ask(&d.m), jane.id, i % 2 + 1,
				     &part));
		cr_assert(slice_eq(part, TWINS));
	}
}

Test(scripts, they_go_with_the_user)
{
	struct script script;
	struct slice part;

	cr_assert_eq(PUT("a", SLICE_LIT("keep;")), ERR_NONE);
	cr_assert_eq(ACTIVATE("a"), ERR_NONE);
	cr_assert_eq(PART(0, "a"), ERR_NONE);
	cr_assert_eq(dir_remove(&d, "jane"), ERR_NONE);
	cr_assert_not(script_find_active(machine_ask(&d.m), jane.id, &script));
	cr_assert_not(uidls_find(machine_ask(&d.m), jane.id, 0, &part));
	cr_assert_eq(dir_user(&d, "jane", 0), ERR_NONE);
	cr_assert_eq(PUT("a", SLICE_LIT("keep;")), ERR_NONEXISTENT_PARENT);
}
