/*
 * A master is heard, goes, and says everything anew: what of it is news?
 */
#include "server/migration/federation/heard.h"

#include <criterion/criterion.h>

static bool take(struct heard *heard, const char *name, const char *location)
{
	const struct mupdate_record record = {
		.state = location ? MUPDATE_ACTIVE : MUPDATE_GONE,
		.name = slice_str(name),
		.location = slice_str(location ? location : ""),
	};

	return heard_take(heard, &record);
}

static void add_name(void *owner, struct slice name)
{
	buf_add_slice(owner, name);
	buf_add_octet(owner, ' ');
}

static void expect_gone(struct heard *heard, const char *names)
{
	struct buf gone = { 0 };

	heard_forget(heard, add_name, &gone);
	cr_assert_str_eq(buf_cstr(&gone), names);
	cr_assert_eq(heard_missing(heard), 0);
	buf_fini(&gone);
}

Test(heard, only_what_is_said_otherwise_is_news)
{
	struct heard heard;

	heard_init(&heard);
	heard_list(&heard);
	cr_assert(take(&heard, "user.a", "be1!p"));
	cr_assert(take(&heard, "user.b", "be1!p"));
	cr_assert(take(&heard, "user.c", "be1!p"));
	cr_assert(take(&heard, "user.d", "be1!p"));
	expect_gone(&heard, "");
	cr_assert(take(&heard, "user.c", NULL));

	heard_list(&heard);
	cr_assert(take(&heard, "user.b", "be2!p"));
	cr_assert_not(take(&heard, "user.b", "be2!p"));
	cr_assert_not(take(&heard, "user.d", "be1!p"));
	cr_assert_eq(heard_missing(&heard), 1);
	expect_gone(&heard, "user.a ");

	heard_list(&heard);
	cr_assert(take(&heard, "user.a", "be1!p"));
	expect_gone(&heard, "user.b user.d ");
	heard_fini(&heard);
}
