/*
 * Which part of the directory a LIST reads.
 */
#include <criterion/criterion.h>

#include "server/mail/mailbox/list_scope.h"

static void expect(bool alternate, const char *prefix, const char *internal,
		   bool shared)
{
	struct namespace_view ns;
	struct list_scope scope;

	namespace_init(&ns, SLICE_LIT("john"));
	ns.alternate = alternate;
	list_scope_init(&scope, &ns, slice_str(prefix));
	cr_expect_str_eq(buf_cstr(&scope.internal), internal, "%s: %s", prefix,
			 buf_cstr(&scope.internal));
	cr_expect_eq(scope.shared, shared, "%s", prefix);
	list_scope_fini(&scope);
}

Test(list_scope, a_prefix_narrows_the_alternate_namespace)
{
	expect(true, "", "user.john.", true);
	expect(true, "INBOX", "user.john.INBOX", false);
	expect(true, "INBOX/", "user.john.INBOX.", false);
	expect(true, "Lists/v1.", "user.john.Lists.v1^", false);
	expect(true, "Alt", "user.john.", false);
	expect(true, "Oth", "user.john.Oth", true);
	expect(true, "Other Users/ja", "", true);
	expect(true, "Other Users/jane/", "user.jane.", false);
	expect(true, "Shared Folders/u", "", true);
	expect(true, "Shared Folders/news/a", "news.a", false);
}

Test(list_scope, a_prefix_narrows_the_standard_namespace)
{
	expect(false, "", "user.john.", true);
	expect(false, "INB", "user.john.", true);
	expect(false, "INBOX/", "user.john.", false);
	expect(false, "INBOX/Sent", "user.john.Sent", false);
	expect(false, "user", "", true);
	expect(false, "user/jane/", "user.jane.", false);
	expect(false, "news/", "news.", false);
}

Test(list_scope, a_prefix_longer_than_any_name_reads_nothing)
{
	char prefix[2000] = { 0 };

	memset(prefix, 'a', sizeof(prefix) - 1);
	expect(true, prefix, "", false);
}

/* `expected` is NULL if a walk cannot skip anything. */
static void expect_ancestor(bool alternate, const char *name, size_t depth,
			    const char *expected)
{
	struct namespace_view ns;
	struct slice ancestor;
	bool found;

	namespace_init(&ns, SLICE_LIT("john"));
	ns.alternate = alternate;
	found = list_scope_ancestor(&ns, slice_str(name), depth, &ancestor);
	cr_expect_eq(found, expected != NULL, "%s", name);
	if (found && expected)
		cr_expect(slice_eq(ancestor, slice_str(expected)), "%s", name);
}

Test(list_scope, a_subtree_below_the_depth_is_skipped)
{
	expect_ancestor(true, "user.john.a.b.c", 1, "user.john.a");
	expect_ancestor(true, "user.john.a.b.c", 2, "user.john.a.b");
	expect_ancestor(true, "user.john.a.b.c", 3, NULL);
	expect_ancestor(true, "user.john.INBOX.x", 1, "user.john.INBOX");
	expect_ancestor(true, "user.jane.a.b", 2, "user.jane");
	expect_ancestor(false, "user.john.a.b", 1, "user.john");
}

Test(list_scope, names_shown_elsewhere_are_not_skipped)
{
	expect_ancestor(true, "user.john.INBOX", 1, NULL); /* Alt Folders/ */
	expect_ancestor(true, "user.john.Other Users.x", 1, NULL);
	expect_ancestor(false, "user.jane.a", 1, NULL); /* john is in user. */
}
