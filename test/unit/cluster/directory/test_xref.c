/*
 * The index of intents and subscriptions. Each test begins a level below it,
 * with more of bob's rows than a step of the build takes.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/feature/feature.h"
#include "base/mem.h"
#include "cluster/access/domain_users.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/directory/xref.h"
#include "raft/apply/row.h"
#include "../dir.h"

#define KEEP_MS 1000
#define OK(call) cr_assert_eq(call, ERR_NONE)
#define APPLY(...) OK(DIR_APPLY(&d, __VA_ARGS__))

static struct dir d;

static void delete_folder(const char *name)
{
	APPLY(DELETE, delete, slice_str(name), dir_id(&d, name), KEEP_MS, false,
	      SLICE_NONE);
}

static void begin(void)
{
	char name[32];

	dir_open(&d);
	dir_raise_level(&d, feature_level(FEATURE_XREF) - 1);
	OK(dir_user(&d, "a.n@x.org", 1));
	OK(dir_user(&d, "bob", 1));
	OK(dir_user(&d, "cat", 1));
	OK(dir_create(&d, "x.org!user.a^n.Old"));
	delete_folder("x.org!user.a^n.Old");
	OK(dir_subscribe(&d, "a.n@x.org", "x.org!user.a^n", true));
	OK(dir_subscribe(&d, "cat", "x.org!user.a^n-2", true));
	OK(dir_subscribe(&d, "cat", "x.org!user.a^n.One", true));
	OK(dir_subscribe(&d, "cat", "x.org!user.a^n.Two", true));
	for (unsigned i = 0; i < 2 * XREF_STEP_ROWS; i++) {
		snprintf(name, sizeof(name), "user.bob.%u", i);
		OK(dir_create(&d, name));
		OK(dir_subscribe(&d, "bob", name, true));
		delete_folder(name);
	}
}

static void end(void)
{
	dir_close(&d);
}

TestSuite(xref, .init = begin, .fini = end);

static void build(void)
{
	dir_raise_level(&d, feature_level(FEATURE_XREF));
	while (!xref_is_complete(machine_ask(&d.m)))
		APPLY(SETTING_PUT, setting_put, SLICE_LIT("x"), SLICE_NONE);
}

static void rename_user(const char *from, const char *to)
{
	APPLY(USER_RENAME, user_rename, .from = slice_str(from),
	      .to = slice_str(to), .id = dir_user_of(&d, from).id);
}

/* The id of the first match; 0: none. */
static uint64_t first(struct intent_search search)
{
	struct directory_intent intent;

	search.txn = machine_ask(&d.m);
	return intent_search_next(&search, &intent) ? intent.id : 0;
}

static uint64_t first_of(const char *owner)
{
	return first((struct intent_search){ .owner = slice_str(owner) });
}

static bool cat_has(const char *name)
{
	uint64_t cat = dir_user_of(&d, "cat").id;

	return directory_is_subscribed(machine_ask(&d.m), cat, slice_str(name));
}

static void rename_and_back(void)
{
	rename_user("a.n@x.org", "eve");
	cr_assert(first_of("eve") && !first_of("a.n@x.org"));
	cr_assert(cat_has("user.eve.Two") && cat_has("x.org!user.a^n-2"));
	dir_verify(&d);
	rename_user("eve", "a.n@x.org");
	cr_assert(!first_of("eve") && !cat_has("user.eve.Two"));
	dir_verify(&d);
}

Test(xref, renames_work_before_during_and_after_the_build)
{
	rename_and_back();
	cr_assert_eq(store_count(machine_ask(&d.m), DIRECTORY_TABLE_XREF), 0);
	dir_raise_level(&d, feature_level(FEATURE_XREF));
	cr_assert(!xref_is_complete(machine_ask(&d.m)));
	while (!xref_is_complete(machine_ask(&d.m)))
		rename_and_back();
	OK(dir_subscribe(&d, "cat", "x.org!user.a^n.One", false));
	rename_and_back();
	dir_expect_rows_verified(&d, DIRECTORY_TABLE_XREF, "\4");
}

Test(xref, subscriptions_return_with_an_undeleted_user)
{
	const struct intent_search forgetting = { .other_work = true };

	build();
	APPLY(USER_REMOVE, user_remove, .name = SLICE_LIT("cat"),
	      .keep_ms = KEEP_MS);
	APPLY(INTENT_STEP, intent_step, .id = first(forgetting), .end = true);
	dir_verify(&d);
	APPLY(USER_UNDELETE, user_undelete, .intent = first_of("cat"));
	rename_and_back();
}

Test(xref, a_rename_gains_no_rights_in_a_deleted_shared_folder)
{
	const struct intent_search named = { .named_in_acl = true };

	build();
	OK(dir_create(&d, "news"));
	OK(dir_set_acl(&d, "news", "eve", "lr", ACL_REPLACE));
	delete_folder("news");
	cr_assert(first(named));
	rename_user("cat", "eve");
	cr_assert(!first(named));
}

/* What the walk gives, without the users of big.org. */
static void expect_walk(struct domain_users *walk, bool uses_index,
			const char *wanted)
{
	struct buf names = { 0 };
	struct slice name;

	cr_assert_eq(!walk->walks_all, uses_index);
	while (domain_users_next(walk, &name))
		if (uses_index || !slice_has_suffix(name, SLICE_LIT("big.org")))
			buf_printf(&names, "%.*s ", SLICE_FMT(name));
	domain_users_end(walk);
	cr_assert_str_eq(buf_cstr(&names), wanted);
	buf_fini(&names);
}

static void expect_domain(const char *domain, const char *after,
			  bool uses_index, const char *wanted)
{
	struct domain_users walk;

	domain_users_begin(&walk, machine_ask(&d.m), slice_str(domain),
			   slice_str(after));
	expect_walk(&walk, uses_index, wanted);
}

Test(xref, users_change_on_both_sides_of_the_build)
{
	const uint32_t level = feature_level(FEATURE_USERS_BY_DOMAIN);
	char name[32];

	build();
	dir_raise_level(&d, level - 1);
	for (unsigned i = 0; i < 8 * XREF_STEP_ROWS; i++) {
		snprintf(name, sizeof(name), "m%u@big.org", i);
		OK(dir_login(&d, name));
	}
	OK(dir_login(&d, "b@x.org"));
	OK(dir_login(&d, "y@X.Org"));
	OK(dir_login(&d, "z@y.org"));
	cr_assert(!xref_awaits_users(machine_ask(&d.m)));
	dir_raise_level(&d, level);
	rename_user("z@y.org", "a@x.org");
	rename_user("b@x.org", "z@x.org");
	OK(dir_login(&d, "c@x.org.uk"));
	expect_domain("x.org", "bob", false, "c@x.org.uk cat y@X.Org z@x.org ");
	while (xref_awaits_users(machine_ask(&d.m)))
		APPLY(FEATURE_RAISE, feature_raise, level);
	cr_assert_eq(DIR_APPLY(&d, FEATURE_RAISE, feature_raise, level),
		     ERR_STALE);
	expect_domain("x.ORG", "", true, "a.n@x.org a@x.org y@X.Org z@x.org ");
	expect_domain("x.org", "a@x.org", true, "y@X.Org z@x.org ");
	expect_domain("y.org", "", true, "");
	APPLY(USER_REMOVE, user_remove, .name = SLICE_LIT("a.n@x.org"),
	      .keep_ms = KEEP_MS);
	expect_domain("x.org", "", true, "a@x.org y@X.Org z@x.org ");
	dir_expect_rows_verified(&d, DIRECTORY_TABLE_XREF, "\5x.org");
}

/* A command that reads this row fails its transaction. */
static void set_trap(unsigned table, uint64_t number, bool on)
{
	struct store_key key = directory_number_key(number);

	machine_begin(&d.m);
	if (on)
		store_put(d.m.write, table, store_key_slice(&key), ROW_VERSION,
			  SLICE_NONE);
	else
		store_del(d.m.write, table, store_key_slice(&key));
}

static void move_user(const char *name)
{
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	struct directory_move_set set = { 0 };
	uint64_t after = 0;

	APPLY(MOVE_USER, move_user, .action = DIRECTORY_MOVE_BEGIN,
	      .name = slice_str(name), .group = 2);
	cr_assert_eq(directory_moves(machine_ask(&d.m), &after, moves), 1);
	OK(directory_move_set_find(machine_ask(&d.m), moves, &set));
	cr_assert_eq(set.count, 2);
	APPLY(MOVE_USER, move_user, .action = DIRECTORY_MOVE_SWITCH,
	      .id = moves->id, .digest = set.digest);
	mem_free(set.ids);
}

Test(xref, commands_read_no_rows_of_other_users)
{
	build();
	set_trap(DIRECTORY_TABLE_INTENT, UINT32_MAX, true);
	set_trap(DIRECTORY_TABLE_SUBSCRIPTION, UINT32_MAX, true);
	rename_user("a.n@x.org", "eve");
	cr_assert_eq(
		xref_next_subscriber(machine_ask(&d.m), SLICE_LIT("cat"), 0),
		0);
	move_user("eve");
	APPLY(UNDELETE, undelete, first_of("eve"), SLICE_LIT("user.eve.Old"));
	set_trap(DIRECTORY_TABLE_INTENT, UINT32_MAX, false);
	set_trap(DIRECTORY_TABLE_SUBSCRIPTION, UINT32_MAX, false);
}
