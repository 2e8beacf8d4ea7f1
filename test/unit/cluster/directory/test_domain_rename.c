/*
 * The steps of DOMAIN_RENAME.
 */
#include <criterion/criterion.h>

#include "cluster/directory/accounts/former_domain.h"
#include "../dir.h"

static enum err apply(struct dir *d, enum domain_rename_step step,
		      const char *to, const char *name, const char *new_name)
{
	enum err err = DIR_APPLY(d, DOMAIN_RENAME, domain_rename, step,
				 { SLICE_LIT("a.test"), slice_str(to) },
				 slice_str(name), slice_str(new_name), 0);

	dir_verify(d);
	return err;
}

static enum err mark(struct dir *d, enum domain_rename_step step)
{
	return apply(d, step, "b.test", "", "");
}

static enum err step(struct dir *d, enum domain_rename_step kind,
		     const char *name, const char *new_name)
{
	return apply(d, kind, "b.test", name, new_name);
}

static void join(struct dir *d, enum roster_kind kind, const char *name)
{
	cr_assert_eq(DIR_APPLY(d, ROSTER_EDIT, roster_edit, kind,
			       slice_str(name), true, SLICE_LIT("jane\0")),
		     ERR_NONE);
}

static void given(struct dir *d)
{
	dir_open(d);
	dir_raise_level(d, DIRECTORY_FEATURE_LEVEL);
	cr_assert_eq(dir_user(d, "jane", 0), ERR_NONE);
}

Test(domain_rename, only_the_rename_that_runs_takes_steps)
{
	struct dir d;

	given(&d);
	join(&d, ROSTER_GROUP, "staff@a.test");
	join(&d, ROSTER_ALIAS, "@taken.test");
	cr_expect_eq(mark(&d, DOMAIN_RENAME_END), ERR_STALE);
	cr_expect_eq(apply(&d, DOMAIN_RENAME_BEGIN, "a.test", "", ""),
		     ERR_SYNTAX);
	cr_expect_eq(apply(&d, DOMAIN_RENAME_BEGIN, "taken.test", "", ""),
		     ERR_CANNOT);
	cr_expect_eq(mark(&d, DOMAIN_RENAME_BEGIN), ERR_NONE);
	cr_expect_eq(mark(&d, DOMAIN_RENAME_BEGIN), ERR_NONE);
	cr_expect_eq(apply(&d, DOMAIN_RENAME_BEGIN, "c.test", "", ""),
		     ERR_INUSE);
	cr_expect_eq(apply(&d, DOMAIN_RENAME_END, "c.test", "", ""), ERR_STALE);
	cr_expect_eq(mark(&d, DOMAIN_RENAME_END), ERR_INUSE);
	cr_expect_eq(
		step(&d, DOMAIN_RENAME_GROUP, "staff@a.test", "staff@b.test"),
		ERR_NONE);
	cr_expect_eq(
		step(&d, DOMAIN_RENAME_GROUP, "staff@a.test", "staff@b.test"),
		ERR_NOTFOUND);
	cr_expect_eq(mark(&d, DOMAIN_RENAME_END), ERR_NONE);
	cr_expect(slice_eq(
		former_domain_target(machine_ask(&d.m), SLICE_LIT("a.test")),
		SLICE_LIT("b.test")));
	dir_close(&d);
}

Test(domain_rename, entries_and_subscriptions_merge_with_those_of_the_new_name)
{
	static const char *const names[] = { "a.test!news", "b.test!news",
					     "a.test!more", "a.test!user.x",
					     "a.testing!news" };
	struct dir d;

	given(&d);
	cr_assert_eq(dir_create(&d, "news"), ERR_NONE);
	cr_assert_eq(dir_set_acl(&d, "news", "anyone", "", ACL_REPLACE),
		     ERR_NONE);
	cr_assert_eq(dir_set_acl(&d, "news", "x@a.test", "lr", ACL_REPLACE),
		     ERR_NONE);
	cr_assert_eq(dir_set_acl(&d, "news", "x@b.test", "s", ACL_REPLACE),
		     ERR_NONE);
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		cr_assert_eq(dir_subscribe(&d, "jane", names[i], true),
			     ERR_NONE);
	cr_assert_eq(mark(&d, DOMAIN_RENAME_BEGIN), ERR_NONE);
	for (unsigned times = 0; times < 2; times++) {
		cr_expect_eq(step(&d, DOMAIN_RENAME_IDENTIFIER, "x@a.test",
				  "x@b.test"),
			     ERR_NONE);
		cr_expect(slice_eq(dir_mailbox(&d, "news").acl,
				   SLICE_LIT("x@b.test\tlrs\t")));
		cr_expect_eq(
			step(&d, DOMAIN_RENAME_SUBSCRIPTIONS, "jane", "a.test"),
			ERR_NONE);
		cr_expect_eq(dir_user_of(&d, "jane").subscriptions, 4);
	}
	cr_expect(directory_is_subscribed(machine_ask(&d.m),
					  dir_user_of(&d, "jane").id,
					  SLICE_LIT("b.test!more")));
	cr_expect_eq(step(&d, DOMAIN_RENAME_IDENTIFIER, "jane", "x@b.test"),
		     ERR_INUSE);
	dir_close(&d);
}
