/*
 * The rows that the largest commands write (docs/design/bounds.md), at a tenth
 * of the limits. MURDER_COSTS=1 runs them at the limits and prints CPU times.
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/feature/feature.h"
#include "base/mem.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "dir.h"
#include "group.h"
#include "raft/apply/meta.h"
#include "store/tables/env_impl.h"
#include "store/tables/flush.h"

#define LEVEL feature_level(FEATURE_ACCOUNT_BOUNDS)
#define MAP_SIZE (64 * MACHINE_MAP)
#define JOHN SLICE_LIT("john")
#define INBOX "user.john"
#define TOP INBOX ".top"
#define FIXED_WRITES 100 /* of a command of any size */
#define CHANGE_ROWS(names) ((names) / 8)

#define OK(call) MUST((call) == ERR_NONE)
#define APPLY(...) OK(DIR_APPLY(&d, __VA_ARGS__))
#define COSTS(writes, KIND, ...)                        \
	(start(&d.m), DIR_APPLY(&d, KIND, __VA_ARGS__), \
	 stop(&d.m, #KIND, writes))

static struct dir d;
static clock_t started;

static unsigned scaled(unsigned limit)
{
	return getenv("MURDER_COSTS") ? limit : limit / 10;
}

static void start(struct machine *m)
{
	machine_commit(m);
	OK(store_env_flush(m->env));
	started = clock();
}

static enum err stop(struct machine *m, const char *what, unsigned writes_max)
{
	clock_t applied = clock();
	unsigned writes = 0;

	for (unsigned i = 0; i < STORE_TABLES_MAX; i++)
		writes += (unsigned)m->write->writes[i];
	machine_commit(m);
	if (getenv("MURDER_COSTS"))
		(void)fprintf(stderr,
			      "%s: %u rows, apply %ld ms, commit %ld ms\n",
			      what, writes, (applied - started) / 1000,
			      (clock() - applied) / 1000);
	cr_expect_leq(writes, writes_max + FIXED_WRITES, "%s: %u", what,
		      writes);
	return m->result.refusal;
}

/* ---- the directory ---- */

static const char *folder(const char *top, unsigned number)
{
	static char name[64];

	(void)snprintf(name, sizeof(name), "%s.folder %u", top, number);
	return name;
}

/* The change table is full, as in any cluster of some age. */
static void begin(void)
{
	dir_open_sized(&d, "n1", MAP_SIZE);
	dir_raise_level(&d, LEVEL);
	d.m.commits = true;
	OK(dir_create(&d, "a"));
	for (unsigned i = 0;
	     getenv("MURDER_COSTS") && i < DIRECTORY_CHANGES_MAX; i += 2) {
		OK(dir_rename(&d, "a", "b", 0));
		OK(dir_rename(&d, "b", "a", 0));
	}
	d.m.commits = false;
	OK(dir_user(&d, "john", 1));
	OK(dir_user(&d, "zoe", 1));
}

static void end(void)
{
	dir_close(&d);
}

TestSuite(costs, .init = begin, .fini = end);

static unsigned given_tree(const char *top)
{
	unsigned count = scaled(DIRECTORY_TREE_MAX);

	OK(dir_create(&d, top));
	OK(dir_set_acl(&d, top, "john", "lr", ACL_ADD));
	for (unsigned i = 2; i < count; i++)
		OK(dir_create(&d, folder(top, i)));
	return count;
}

static unsigned given_subscriptions(const char *user)
{
	unsigned count = scaled(DIRECTORY_SUBSCRIPTIONS_MAX);

	for (unsigned i = 0; i < count; i++)
		OK(dir_subscribe(&d, user, folder(TOP, i), true));
	return count;
}

static unsigned given_groups(void)
{
	unsigned count = scaled(GROUPS_OF_USER_MAX);
	struct buf names = { 0 };

	for (unsigned i = 0; i < count; i++)
		buf_printf(&names, "g%u%c", i, 0);
	for (struct slice rest = buf_slice(&names); rest.len > 0;) {
		struct slice some = rest;

		for (unsigned i = 0; i < 100; i++)
			(void)slice_cut(&rest, 0);
		some.len -= rest.len;
		APPLY(GROUPS_CHANGE, groups_change, .user = JOHN,
		      .joined = some);
	}
	buf_fini(&names);
	return count;
}

static void expect_renames(unsigned count)
{
	struct directory_change_name change;
	struct directory_walk walk;
	unsigned seen = 0;

	directory_change_walk(&walk, machine_ask(&d.m), d.m.index - 1);
	for (; directory_change_next(&walk, &change); seen++)
		MUST(change.index == d.m.index &&
		     change.gone == (seen < count) &&
		     change.gone ==
			     slice_has_prefix(change.name, SLICE_LIT(TOP)));
	directory_walk_end(&walk);
	cr_assert_eq(seen, 2 * count);
}

Test(costs, rename)
{
	unsigned folders = given_tree(TOP);

	OK(COSTS(3 * folders + CHANGE_ROWS(2 * folders), RENAME, rename,
		 .from = SLICE_LIT(TOP), .to = SLICE_LIT(INBOX ".new")));
	expect_renames(folders - 1);
}

Test(costs, user_rename)
{
	unsigned folders = given_tree(TOP);
	unsigned writes = 5 * folders + CHANGE_ROWS(2 * folders);
	uint64_t id = dir_user_of(&d, "john").id;

	OK(COSTS(writes, USER_RENAME, user_rename, JOHN, SLICE_LIT("jack"),
		 .id = id));
	APPLY(USER_RENAME, user_rename, SLICE_LIT("jack"), JOHN, .id = id);
	writes += 3 * given_tree("shared") + CHANGE_ROWS(folders);
	writes += 2 * given_subscriptions("john");
	writes += 2 * given_subscriptions("zoe");
	OK(COSTS(writes, USER_RENAME, user_rename, JOHN, SLICE_LIT("jack"),
		 .id = id));
}

Test(costs, migration_switch)
{
	const struct slice top = SLICE_LIT(INBOX);
	const struct slice old = SLICE_LIT("old");
	unsigned folders = scaled(DIRECTORY_TREE_MAX) - 2;
	struct directory_migration_result begun;
	struct directory_migration_result held;

	APPLY(BACKEND_PUT, backend_put,
	      .backend = { .name = old, .imap = SLICE_LIT("127.0.0.1:143") });
	APPLY(ACCOUNT_SET, account_set,
	      .fields = DIRECTORY_ACCOUNT_BACKEND | DIRECTORY_ACCOUNT_HIDE,
	      .account = { .user = JOHN, .backend = old });
	APPLY(MIGRATION_BEGIN, migration_begin, top, DIRECTORY_MIGRATION_TREE,
	      old);
	OK(directory_migration_result(machine_payload(&d.m), &begun));
	for (unsigned i = 1; i <= folders; i++)
		APPLY(MIGRATION_STAGE, migration_stage, top, begun.token,
		      { .name = slice_str(folder(TOP, i)),
			.uidvalidity = i,
			.subscribed = true });
	APPLY(MIGRATION_HOLD, migration_hold, top, begun.token, 0, 5000);
	OK(directory_migration_result(machine_payload(&d.m), &held));
	OK(COSTS(7 * folders + CHANGE_ROWS(folders), MIGRATION_SWITCH,
		 migration_switch, top, begun.token, held.hold));
}

Test(costs, move_switch)
{
	unsigned folders = given_tree(TOP);
	struct directory_move_set set = { 0 };
	struct directory_move move;

	APPLY(MOVE_USER, move_user, .action = DIRECTORY_MOVE_BEGIN,
	      .name = JOHN, .group = 2);
	cr_assert(directory_move_find(d.m.write, 1, &move));
	OK(directory_move_set_find(d.m.write, &move, &set));
	OK(COSTS(folders + CHANGE_ROWS(folders), MOVE_USER, move_user,
		 .action = DIRECTORY_MOVE_SWITCH, .id = 1,
		 .digest = set.digest));
	mem_free(set.ids);
}

/* Intent 1 is the INBOX, and intent 2 the FORGET. */
static void remove_john(unsigned writes)
{
	struct directory_user_forget_result result = { .more = true };
	uint64_t id = dir_user_of(&d, "john").id;

	OK(COSTS(writes, USER_REMOVE, user_remove, .name = JOHN,
		 .keep_ms = 1000, .in_steps = true));
	while (result.more) {
		APPLY(RIGHTS_PARK, rights_park, JOHN, id);
		OK(directory_user_forget_result(machine_payload(&d.m),
						&result));
	}
	APPLY(INTENT_STEP, intent_step, .id = 2, .end = true);
}

Test(costs, account)
{
	unsigned names = given_subscriptions("john");
	unsigned groups = given_groups();

	remove_john(3 * names + 3 * groups);
	OK(COSTS(2 * names + 2 * groups, USER_UNDELETE, user_undelete,
		 .intent = 1));
	OK(COSTS(names + groups, UNDELETE, undelete, 1, SLICE_LIT(INBOX)));
}

Test(costs, rights)
{
	given_tree("one");
	given_tree("two");
	remove_john(0);
	do
		OK(COSTS(5 * UNDO_RETURN_ACLS_MAX, USER_UNDELETE, user_undelete,
			 .intent = 1, .in_steps = true));
	while (slice_eq(machine_payload(&d.m), UNDO_RESULT_MORE));
}

/* ---- a user move in the mail groups ---- */

static uint64_t ids[MAILGROUP_MOVE_MAILBOXES_MAX];

static uint32_t cluster_level(void *arg unused_arg)
{
	return LEVEL;
}

static void open_group(struct group *g)
{
	group_open_small(g, MAP_SIZE);
	g->fsm.publish = NULL;
	g->fsm.cluster_level = cluster_level;
	machine_begin(&g->m);
	meta_set_feature_level(g->m.write, LEVEL);
	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		ids[i] = i + 1;
}

static void move_step(struct group *g, struct mailgroup_move_step step)
{
	step.move = step.attempt = 1;
	OK(group_apply(g, mailgroup_move_step_encode(&step, &g->m.body),
		       MAILGROUP_MOVE_STEP));
}

#define STEP(g, ACTION, ...)                       \
	move_step(g, (struct mailgroup_move_step){ \
			     .action = MAILGROUP_MOVE_##ACTION, __VA_ARGS__ })
#define STEP_COSTS(writes, g, ACTION, ...)             \
	(start(&(g)->m), STEP(g, ACTION, __VA_ARGS__), \
	 stop(&(g)->m, #ACTION, writes))

Test(move_costs, source)
{
	const struct mailgroup_message message = group_message(1, 0);
	unsigned count = scaled(MAILGROUP_MOVE_MAILBOXES_MAX);
	struct group g;

	open_group(&g);
	for (unsigned i = 0; i < count; i++) {
		const struct mailgroup_append append = {
			.target = { .mailbox = ids[i], .root = 1 },
			.holders = { ids, 1 },
			.user = 1,
			.messages = &message,
			.count = 1,
		};

		OK(group_apply(&g, mailgroup_append_encode(&append, &g.m.body),
			       MAILGROUP_APPEND));
	}
	STEP(&g, OPEN, .count = 0);
	STEP_COSTS(2 * count, &g, FREEZE, .mailboxes = ids, .count = count);
	STEP_COSTS(2 * count, &g, OPEN, .count = 0);
	STEP(&g, FREEZE, .mailboxes = ids, .count = count);
	STEP_COSTS(2 * count, &g, LEAVE, .count = 0);
	STEP_COSTS(8 * MAILGROUP_ROWS_MAX, &g, CLEAN, .count = 0);
	group_close(&g);
}

Test(move_costs, target)
{
	unsigned count = scaled(MAILGROUP_MOVE_MAILBOXES_MAX);
	struct buf items = { 0 };
	struct group g;

	open_group(&g);
	STEP(&g, OPEN, .count = 0);
	for (unsigned i = 0; i < count; i++) {
		const struct mailgroup_item header = {
			.kind = MAILGROUP_ITEM_HEADER,
			.mailbox = ids[i],
			.row = { .uidnext = 1, .root = 1 },
			.exact = true,
		};
		struct mailgroup_move_rows rows = { .move = 1, .attempt = 1 };

		STEP(&g, RESET, .mailboxes = &ids[i], .count = 1);
		buf_clear(&items);
		OK(mailgroup_item_encode(&header, &items));
		rows.items = buf_slice(&items);
		OK(group_apply(&g, mailgroup_move_rows_encode(&rows, &g.m.body),
			       MAILGROUP_MOVE_ROWS));
	}
	STEP_COSTS(3 * count, &g, ARRIVE, .expected = count);
	buf_fini(&items);
	group_close(&g);
}
