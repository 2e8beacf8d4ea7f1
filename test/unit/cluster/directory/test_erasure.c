/*
 * USER_ERASE, and what the directory refuses from then on.
 */
#include <criterion/criterion.h>

#include "../dir.h"
#include "base/feature/feature.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/undo/erasure_begin.h"
#include "cluster/directory/xref.h"

#define ANN SLICE_LIT("ann")
#define CLUSTER SLICE_LIT("c1")

#define APPLY(...) DIR_APPLY(&d, __VA_ARGS__)

static struct dir d;
static struct arena arena;
static uint64_t ann;

static void setup(void)
{
	dir_open(&d);
	dir_raise_level(&d, feature_level(FEATURE_ERASURE));
	cr_assert_eq(dir_user(&d, "ann", 1), ERR_NONE);
	cr_assert_eq(dir_user(&d, "bob", 1), ERR_NONE);
	ann = dir_user_of(&d, "ann").id;
}

static void teardown(void)
{
	arena_fini(&arena);
	dir_close(&d);
}

TestSuite(erasure, .init = setup, .fini = teardown);

static struct erasure prepared(void)
{
	const struct erasure_site site = { .cluster = CLUSTER };
	struct buf subjects = { 0 };
	struct erasure erasure;

	erasure_find_subjects(machine_ask(&d.m), ANN, SLICE_NONE, &subjects);
	cr_assert_eq(subjects.len, sizeof(struct erasure_subject));
	erasure = erasure_prepare(machine_ask(&d.m), (void *)subjects.data,
				  &site, &arena);
	buf_fini(&subjects);
	return erasure;
}

static enum err begin(void)
{
	return APPLY(USER_ERASE, user_erase, .action = ERASURE_BEGIN,
		     .erasure = prepared());
}

static enum err step(enum erasure_step from, enum erasure_step to)
{
	return APPLY(USER_ERASE, user_erase, .action = ERASURE_STEP,
		     .from = from, .erasure = { .id = ann, .step = to });
}

static enum err hold(enum legal_hold_change change)
{
	return APPLY(PROFILE_EDIT, profile_edit,
		     .owner = { .name = ANN, .id = ann },
		     .action = PROFILE_LEGAL_HOLD, .legal_hold.change = change);
}

static void alias(const char *name, struct slice users)
{
	cr_assert_eq(APPLY(ROSTER_EDIT, roster_edit, ROSTER_ALIAS,
			   slice_str(name), true, users),
		     ERR_NONE);
}

static uint64_t deleted_inbox(void)
{
	struct intent_search search = { .txn = machine_ask(&d.m),
					.owner = ANN };
	struct directory_intent intent;

	cr_assert(intent_search_next(&search, &intent));
	return intent.id;
}

Test(erasure, of_a_hold_and_an_erasure_the_first_wins)
{
	cr_assert_eq(hold(LEGAL_HOLD_PLACE), ERR_NONE);
	cr_assert_eq(begin(), ERR_HELD);
	cr_assert(dir_user_of(&d, "ann").enabled);
	cr_assert_eq(hold(LEGAL_HOLD_END), ERR_NONE);
	cr_assert_eq(begin(), ERR_NONE);
	cr_assert_neq(hold(LEGAL_HOLD_PLACE), ERR_NONE);
	cr_assert_not(legal_hold_is_on(machine_ask(&d.m), ann));
}

Test(erasure, the_user_stays_disabled_and_in_place)
{
	cr_assert_eq(begin(), ERR_NONE);
	cr_assert_eq(begin(), ERR_EXISTS);
	cr_assert_not(dir_user_of(&d, "ann").enabled);
	cr_assert_eq(APPLY(USER_SET, user_set, .name = ANN,
			   .fields = DIRECTORY_USER_ENABLED, .enabled = true),
		     ERR_INUSE);
	cr_assert_eq(APPLY(USER_RENAME, user_rename, .from = ANN,
			   .to = SLICE_LIT("eve"), .id = ann),
		     ERR_INUSE);
	cr_assert_eq(APPLY(MOVE_USER, move_user, .action = DIRECTORY_MOVE_BEGIN,
			   .name = ANN, .group = 2),
		     ERR_INUSE);
}

Test(erasure, a_removed_user_does_not_return)
{
	cr_assert_eq(APPLY(USER_REMOVE, user_remove, ANN, .keep_ms = 1000),
		     ERR_NONE);
	cr_assert_eq(begin(), ERR_NONE);
	cr_assert_eq(
		APPLY(USER_UNDELETE, user_undelete, .intent = deleted_inbox()),
		ERR_NOTFOUND);
	cr_assert_eq(APPLY(UNDELETE, undelete, .intent = deleted_inbox(),
			   .name = SLICE_LIT("user.bob.Ann")),
		     ERR_EXPIRED);
	cr_assert_eq(step(ERASURE_COUNTING, ERASURE_WIPING), ERR_INUSE);
}

Test(erasure, it_keeps_the_own_addresses_until_the_nodes_have_wiped)
{
	const struct slice own = SLICE_LIT("ann\0own\0");
	struct erasure erasure;

	alias("own", SLICE_LIT("ann\0"));
	alias("team", SLICE_LIT("ann\0bob\0"));
	cr_assert(slice_eq(prepared().addresses, own));
	cr_assert_eq(APPLY(USER_REMOVE, user_remove, ANN, .keep_ms = 1000),
		     ERR_NONE);
	cr_assert(slice_eq(prepared().addresses, own));
	cr_assert_eq(begin(), ERR_NONE);
	cr_assert_eq(APPLY(INTENT_STEP, intent_step, .id = deleted_inbox(),
			   .end = true),
		     ERR_NONE);
	cr_assert_eq(step(ERASURE_COUNTING, ERASURE_WIPING), ERR_NONE);
	cr_assert_eq(step(ERASURE_COUNTING, ERASURE_DELETING), ERR_STALE);
	cr_assert(erasure_next(machine_ask(&d.m), 0, true, &erasure));
	cr_assert(slice_eq(erasure.addresses, own));
	/* The alias takes a second wipe, which a late runner cannot skip. */
	cr_assert_eq(step(ERASURE_WIPING, ERASURE_DONE), ERR_NONE);
	cr_assert_eq(step(ERASURE_WIPING, ERASURE_DONE), ERR_STALE);
	cr_assert(erasure_next(machine_ask(&d.m), 0, true, &erasure));
	cr_assert_eq(APPLY(USER_ERASE, user_erase, .action = ERASURE_STEP,
			   .from = ERASURE_WIPING,
			   .erasure = { .id = ann,
					.step = ERASURE_DONE,
					.wipe_index = erasure.wipe_index }),
		     ERR_NONE);
	cr_assert_not(erasure_next(machine_ask(&d.m), 0, true, &erasure));
	cr_assert(erasure_find(machine_ask(&d.m), ann, &erasure));
	cr_assert_eq(erasure.addresses.len, 0);
}

Test(erasure, a_record_changes_no_user_and_stops_a_restore)
{
	const struct erasure erasure = prepared();
	struct buf add = { 0 };

	cr_assert_eq(APPLY(USER_ERASE, user_erase, .action = ERASURE_RECORD,
			   .erasure = erasure),
		     ERR_NONE);
	cr_assert_eq(APPLY(USER_ERASE, user_erase, .action = ERASURE_RECORD,
			   .erasure = erasure),
		     ERR_EXISTS);
	cr_assert(dir_user_of(&d, "ann").enabled);
	cr_assert_not(erasure_find(machine_ask(&d.m), ann, NULL));
	cr_assert_eq(directory_user_add_encode(
			     &(struct directory_user_add){
				     .name = SLICE_LIT("eve") },
			     &add),
		     ERR_NONE);
	cr_assert_eq(APPLY(USER_RESTORE, user_restore, CLUSTER, ann,
			   .add = buf_slice(&add)),
		     ERR_EXPIRED);
	buf_fini(&add);
}
