/*
 * Typed names against a directory that is below feature level 5, and so takes
 * the users and identifiers that earlier releases stored.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/mailboxes/names_verify.h"
#include "cluster/directory/accounts/spelling.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "../dir.h"

#define RLO "\xe2\x80\xae" /* U+202E */

static struct dir d;
static struct slice default_domain;

static void setup(void)
{
	dir_open(&d);
}

static void teardown(void)
{
	dir_close(&d);
}

TestSuite(user_lookup, .init = setup, .fini = teardown);

/* `names` are separated by commas. */
static void given_users(const char *names)
{
	struct slice rest = slice_str(names);
	struct buf name = { 0 };

	while (rest.len > 0) {
		buf_clear(&name);
		buf_add_slice(&name, slice_cut(&rest, ','));
		cr_assert_eq(dir_user(&d, buf_cstr(&name), 0), ERR_NONE);
	}
	buf_fini(&name);
}

static void given_level(uint32_t level)
{
	struct directory_counters counters;
	struct buf scratch = { 0 };

	machine_begin(&d.m);
	directory_counters_get(d.m.write, &counters);
	counters.feature_level = level;
	directory_counters_put(d.m.write, &scratch, &counters);
	buf_fini(&scratch);
}

static void given_entry(const char *name, const char *identifier,
			const char *letters)
{
	cr_assert_eq(dir_set_acl(&d, name, identifier, letters, ACL_REPLACE),
		     ERR_NONE);
}

/* `stored` is "" for no user. */
static void means(const char *typed, const char *stored)
{
	struct directory_user user;

	if (!directory_user_resolve(machine_ask(&d.m), slice_str(typed),
				    default_domain, &user))
		user.name = SLICE_LIT("");
	cr_assert(slice_eq(user.name, slice_str(stored)), "%s means \"%.*s\"",
		  typed, SLICE_FMT(user.name));
}

Test(user_lookup, a_user_is_found_in_any_case)
{
	given_users("john,McDonald,bob@Example.org,j\xc3\xbcrgen,jo,Johnny");
	means("JOHN", "john");
	means("mcdonald", "McDonald");
	means("BOB@example.ORG", "bob@Example.org");
	means("J\xc3\x9cRGEN", "j\xc3\xbcrgen");
	means("Ju\xcc\x88rgen", "j\xc3\xbcrgen");
	means("joh", "");
	means("johnn", "");
	means("bob", "");
	means("\xff", "");
	means("", "");
}

Test(user_lookup, of_two_the_exact_spelling_wins)
{
	given_users("Bob,bob,ANN,Ann,Eve@x.org,eve@x.org");
	means("Bob", "Bob");
	means("bob", "bob");
	means("BOB", "bob");
	means("ann", "ANN");
	means("Eve@X.ORG", "Eve@x.org");
	means("EVE@X.ORG", "eve@x.org");
}

Test(user_lookup, the_default_domain_may_be_added_or_left_out)
{
	given_users("john,jane@example.org,both,both@example.org");
	default_domain = SLICE_LIT("Example.org");
	means("John@EXAMPLE.org", "john");
	means("Jane", "jane@example.org");
	means("both", "both");
	means("BOTH@example.org", "both@example.org");
	means("john@example.net", "");
	means("jane@example.org@example.org", "");
}

Test(user_lookup, the_typed_form_of_a_domain_wins_and_the_other_counts)
{
	given_users("jo@почта.рф,jo@xn--80a1acny.xn--p1ai,ann@почта.рф,bare,"
		    "kim@xn--80a1acny.xn--p1ai");
	means("JO@ПОЧТА.рф", "jo@почта.рф");
	means("JO@xn--80a1acny.xn--p1ai", "jo@xn--80a1acny.xn--p1ai");
	means("Ann@XN--80a1acny.xn--p1ai", "ann@почта.рф");
	means("ann@почта.xn--p1ai", "ann@почта.рф");
	means("kim@почта.рф", "kim@xn--80a1acny.xn--p1ai");
	means("bare@почта.рф", "");
	default_domain = SLICE_LIT("почта.рф");
	means("bare@xn--80a1acny.xn--p1ai", "bare");
	means("kim", "kim@xn--80a1acny.xn--p1ai");
	means("jo", "jo@почта.рф");
}

static void count(void *arg, struct slice spelling unused_arg)
{
	++*(unsigned *)arg;
}

static unsigned seeks_for(const char *name, unsigned want)
{
	unsigned found = 0;
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_USER,
		.name = slice_str(name),
		.found = count,
		.arg = &found,
	};
	unsigned seeks = spelling_search(machine_ask(&d.m), &search);

	cr_assert_eq(found, want, "%s", name);
	return seeks;
}

/* Only the keys matter to the search; they are taken out again. */
static void put_keys(bool put)
{
	machine_begin(&d.m);
	for (unsigned i = 0; i < 100000; i++) {
		char name[64];
		struct store_key key;

		snprintf(name, sizeof(name), "%sustomer%06u@example.org",
			 i % 2 ? "c" : "C", i);
		key = directory_name_key(slice_str(name));
		if (put)
			store_put(d.m.write, DIRECTORY_TABLE_USER,
				  store_key_slice(&key), 1, SLICE_NONE);
		else
			store_del(d.m.write, DIRECTORY_TABLE_USER,
				  store_key_slice(&key));
	}
}

Test(user_lookup, a_search_among_100000_users_takes_few_seeks)
{
	put_keys(true);
	cr_assert_leq(seeks_for("CUSTOMER054321@EXAMPLE.ORG", 1), 64);
	cr_assert_leq(seeks_for("customer054321@example.com", 0), 64);
	cr_assert_leq(seeks_for("customer999999@example.org", 0), 32);
	cr_assert_leq(seeks_for("nobody", 0), 2);
	put_keys(false);
}

Test(user_lookup, twins_and_punctuation_change_with_level_5)
{
	given_level(4);
	given_users("bob,Bob");
	cr_assert_eq(dir_create(&d, "user.bob.Old"), ERR_NONE);
	cr_assert_eq(dir_create(&d, "user.bob.*"), ERR_INVALID);
	cr_assert_eq(dir_rename(&d, "user.bob.Old", "user.bob.a%21", 0),
		     ERR_INVALID);
	given_level(5);
	cr_assert_eq(dir_user(&d, "BOB", 0), ERR_EXISTS);
	cr_assert_eq(dir_login(&d, "bOb"), ERR_EXISTS);
	cr_assert_eq(dir_create(&d, "user.bob.*"), ERR_NONE);
	cr_assert_eq(dir_rename(&d, "user.bob.Old", "user.bob.a%21", 0),
		     ERR_NONE);
	cr_assert_eq(dir_remove(&d, "Bob"), ERR_NONE);
	given_level(1);
}

static void stored_as(const char *typed, const char *stored)
{
	struct buf name = { 0 };

	buf_add_str(&name, typed);
	directory_mailbox_resolve(machine_ask(&d.m), default_domain, &name);
	cr_assert_str_eq(buf_cstr(&name), stored);
	buf_fini(&name);
}

Test(user_lookup, owners_and_domains_of_mailboxes_are_resolved)
{
	given_users("J.Doe,bob@Example.org");
	cr_assert_eq(dir_create(&d, "Example.org!news"), ERR_NONE);
	cr_assert_eq(dir_create(&d, "team"), ERR_NONE);
	stored_as("user.j^doe.sent", "user.J^Doe.sent");
	stored_as("example.org!user.BOB", "Example.org!user.bob");
	stored_as("example.org!news.New", "Example.org!news.New");
	stored_as("example.org!News", "example.org!News");
	stored_as("user.Nobody", "user.Nobody");
	default_domain = SLICE_LIT("example.org");
	stored_as("example.org!user.j^doe", "user.J^Doe");
	stored_as("example.org!team.x", "team.x");
	stored_as("news", "Example.org!news");
}

/* ---- access lists ---- */

static void has_rights(const char *user, const char *name, const char *want)
{
	struct directory_mailbox mailbox = dir_mailbox(&d, name);
	struct identity who = { .user = slice_str(user) };
	struct buf text = { 0 };

	rights_add_text(acl_user_rights(machine_ask(&d.m), &mailbox, &who,
					default_domain),
			&text);
	cr_assert_str_eq(buf_cstr(&text), want, "%s has \"%s\"", user,
			 buf_cstr(&text));
	buf_fini(&text);
}

Test(user_lookup, a_stored_entry_reaches_the_user_it_means)
{
	given_users("ann,bob,Eve,eve");
	given_entry("user.ann", "BOB", "lrw");
	given_entry("user.ann", "-Bob", "w");
	given_entry("user.ann", "Eve", "lr");
	given_entry("user.ann", "Anyone", "lrs");
	has_rights("bob", "user.ann", "lr");
	has_rights("Eve", "user.ann", "lr");
	has_rights("eve", "user.ann", "");
}

Test(user_lookup, a_user_called_like_a_word_has_a_private_inbox)
{
	given_users("anyone,anonymous,bob");
	has_rights("anyone", "user.anyone", "lrswipkxtena");
	has_rights("anonymous", "user.anonymous", "lrswipkxtena");
	has_rights("bob", "user.anyone", "");
	given_entry("user.bob", "anyone", "l");
	has_rights("anonymous", "user.bob", "l");
}

static void forgets(const char *user, struct slice want)
{
	struct buf out = { 0 };

	acl_add_forgotten(machine_ask(&d.m), slice_str(user), default_domain,
			  &out);
	cr_assert(slice_eq(buf_slice(&out), want), "%s", user);
	buf_fini(&out);
}

Test(user_lookup, a_removed_user_takes_all_spellings_along_but_no_word)
{
	given_users("ann");
	given_entry("user.ann", "Bob", "l");
	given_entry("user.ann", "bobby", "l");
	given_entry("user.ann", "anyone", "l");
	forgets("bob", SLICE_LIT("bob\0Bob\0"));
	forgets("anyone", SLICE_NONE);
	forgets("Anyone", SLICE_LIT("Anyone\0"));
}

/* Changes the list of user.ann; `want` is the new list, or the refusal. */
static void edit(const char *identifier, const char *letters,
		 enum acl_change change, const char *want)
{
	struct directory_mailbox mailbox = dir_mailbox(&d, "user.ann");
	struct directory_set_acl typed = {
		.id = mailbox.id,
		.entry.identifier = slice_str(identifier),
		.change = change,
	};
	struct arena arena = { 0 };
	struct acl_edit plan = { 0 };
	struct buf got = { 0 };

	cr_assert(rights_of_text(slice_str(letters), &typed.entry.rights));
	if (!acl_edit_plan(machine_ask(&d.m), mailbox.acl, &typed,
			   default_domain, &arena, &plan, &got)) {
		for (size_t i = 0; i < plan.count; i++) {
			cr_assert(!directory_set_acl_encode(&plan.commands[i],
							    &d.m.body));
			cr_assert(!machine_apply(&d.m, DIRECTORY_SET_ACL,
						 DIRECTORY_COMMAND_VERSION));
		}
		buf_add_slice(&got, dir_mailbox(&d, "user.ann").acl);
	}
	cr_assert_str_eq(buf_cstr(&got), want, "%s", buf_cstr(&got));
	buf_fini(&got);
	arena_fini(&arena);
}

Test(user_lookup, a_change_reaches_all_spellings_of_a_user)
{
	given_users("ann,bob,Eve,eve");
	given_entry("user.ann", "ann", "");
	given_entry("user.ann", "Bob", "lr");
	given_entry("user.ann", "BOB", "w");
	edit("bOb", "r", ACL_REMOVE, "bob\tlw\t");
	given_entry("user.ann", "Bob", "r");
	edit("bob", "", ACL_REPLACE, "");
	edit("Eve", "l", ACL_ADD, "Eve\tl\t");
	edit("eve", "", ACL_REPLACE, "Eve\tl\t");
	edit("Eve", "", ACL_REPLACE, "");
	edit("Later", "l", ACL_ADD, "Later\tl\t");
	edit("LATER", "", ACL_REPLACE, "");
	edit("ANYONE", "l", ACL_ADD, "anyone\tl\t");
}

Test(user_lookup, a_refused_identifier_can_still_be_removed)
{
	given_users("ann");
	given_entry("user.ann", "ann", "");
	edit("x" RLO, "l", ACL_ADD,
	     "the identifier contains the control character U+202E");
	edit("x ", "l", ACL_ADD, "the identifier begins or ends with a space");
	given_entry("user.ann", "x" RLO, "l");
	given_entry("user.ann", "caf\xe9", "l");
	edit("x" RLO, "", ACL_REPLACE, "caf\xe9\tl\t");
	edit("caf\\xe9", "", ACL_REPLACE, "");
}

/* ---- rules and verify ---- */

static void user_is_refused(const char *name, const char *want)
{
	struct buf why = { 0 };

	cr_assert(name_rules_user(slice_str(name), &why), "%s", name);
	cr_assert(strstr(buf_cstr(&why), want), "%s: %s", name, buf_cstr(&why));
	buf_fini(&why);
}

Test(user_lookup, a_refused_user_name_gets_its_reason)
{
	user_is_refused("AnyOne", "reserved");
	user_is_refused("anyone@example.org", "reserved");
	user_is_refused("anonymous", "reserved");
	user_is_refused("Group:staff", "reserved");
	user_is_refused(" bob", "space");
	user_is_refused("bob\xe3\x80\x80", "space");
	user_is_refused("bob @example.org", "space");
	user_is_refused("a\xc2\x85", "U+0085");
	user_is_refused("a*", "contains '*'");
	user_is_refused("-a", "'-'");
	user_is_refused("a@b@c", "'@'");
	user_is_refused("a@", "'@'");
	user_is_refused("a@b..c", "'.'");
}

Test(user_lookup, only_the_new_part_of_a_mailbox_name_is_judged)
{
	struct buf why = { 0 };

	given_users("ann");
	cr_assert_eq(dir_create(&d, "user.ann." RLO), ERR_NONE);
	cr_assert_eq(name_rules_mailbox(machine_ask(&d.m),
					SLICE_LIT("user.ann." RLO ".x"), &why),
		     ERR_NONE);
	cr_assert_eq(name_rules_mailbox(machine_ask(&d.m),
					SLICE_LIT("user.ann.x" RLO ".x"), &why),
		     ERR_INVALID);
	buf_fini(&why);
}

static void add_line(void *arg, const char *text)
{
	buf_printf(arg, "%s\n", text);
}

Test(user_lookup, verify_reports_what_could_not_be_made_today)
{
	static const char *const wanted[] = {
		"users \"Bob\" and \"bob\" differ only in case",
		"\"jo\" and \"jo@example.org\" differ only by the default",
		"user \"anyone\": the name is reserved",
		"user \"sue \": the name begins or ends with a space",
		"user.Ann: the identifier \"x" RLO "\" contains",
		"user.Ann: the identifier \"Owner\" has no effect",
		"the name contains the control character U+202E; rename",
	};
	struct buf text = { 0 };

	given_users("Ann,Bob,bob,anyone,sue ,jo,jo@example.org");
	cr_assert_eq(dir_create(&d, "user.Ann." RLO), ERR_NONE);
	given_entry("user.Ann", "x" RLO, "l");
	given_entry("user.Ann", "Owner", "l");
	given_entry("user.Ann", "JO", "l");
	cr_assert_eq(names_verify(machine_ask(&d.m), SLICE_LIT("example.org"),
				  add_line, &text),
		     ARRAY_LEN(wanted), "%s", buf_cstr(&text));
	for (size_t i = 0; i < ARRAY_LEN(wanted); i++)
		cr_assert(strstr(buf_cstr(&text), wanted[i]), "%s", wanted[i]);
	buf_fini(&text);
}
