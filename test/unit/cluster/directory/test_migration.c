/*
 * Migrations: staging, holds, the switch, and invariant 8 for UIDVALIDITY
 * values that come from other servers.
 */
#include <criterion/criterion.h>

#include "../dir.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/migration/migration.h"

#define JOHN "user.john"
#define CYRUS "old!default"
#define HOLD_MS 5000

static struct dir d;
static struct directory_migration_result result;
static struct slice top;
static uint64_t token;

static enum err run(enum err err, uint16_t kind)
{
	return err ? err : machine_apply(&d.m, kind, DIRECTORY_COMMAND_VERSION);
}

static enum err step(enum err err, uint16_t kind)
{
	err = run(err, kind);
	if (!err)
		cr_assert_eq(directory_migration_result(machine_payload(&d.m),
							&result),
			     ERR_NONE);
	dir_verify(&d);
	return err;
}

static void add_backend(const char *name)
{
	struct directory_backend_put put = {
		.backend = { .name = slice_str(name),
			     .imap = SLICE_LIT("127.0.0.1:143") },
	};

	cr_assert_eq(run(directory_backend_put_encode(&put, &d.m.body),
			 DIRECTORY_BACKEND_PUT),
		     ERR_NONE);
}

static void assign(const char *user, const char *backend)
{
	struct directory_account_set set = {
		.fields = DIRECTORY_ACCOUNT_BACKEND | DIRECTORY_ACCOUNT_HIDE,
		.account = { .user = slice_str(user),
			     .backend = slice_str(backend) },
	};

	cr_assert_eq(run(directory_account_set_encode(&set, &d.m.body),
			 DIRECTORY_ACCOUNT_SET),
		     ERR_NONE);
}

static void setup(void)
{
	dir_open(&d);
	add_backend("old");
}

static void teardown(void)
{
	dir_close(&d);
}

TestSuite(migration, .init = setup, .fini = teardown);

static enum err begin_as(const char *name, enum directory_migration_kind kind,
			 const char *from)
{
	struct directory_migration_begin command = { slice_str(name), kind,
						     slice_str(from) };
	enum err err =
		step(directory_migration_begin_encode(&command, &d.m.body),
		     DIRECTORY_MIGRATION_BEGIN);

	if (!err) {
		top = command.top;
		token = result.token;
	}
	return err;
}

static void begin(const char *name)
{
	cr_assert_eq(begin_as(name, DIRECTORY_MIGRATION_TREE, "old"), ERR_NONE);
}

static enum err stage_as(struct directory_staged staged)
{
	struct directory_migration_stage command = { top, token, staged };

	return step(directory_migration_stage_encode(&command, &d.m.body),
		    DIRECTORY_MIGRATION_STAGE);
}

static uint64_t stage(const char *name, uint32_t uidvalidity)
{
	cr_assert_eq(
		stage_as((struct directory_staged){
			.name = slice_str(name), .uidvalidity = uidvalidity }),
		ERR_NONE);
	return result.mailbox;
}

static enum err hold(uint64_t id, uint32_t ms)
{
	struct directory_migration_hold command = { top, token, id, ms };

	return step(directory_migration_hold_encode(&command, &d.m.body),
		    DIRECTORY_MIGRATION_HOLD);
}

static enum err switch_under(uint64_t id)
{
	struct directory_migration_switch command = { top, token, id };

	return step(directory_migration_switch_encode(&command, &d.m.body),
		    DIRECTORY_MIGRATION_SWITCH);
}

static enum err finish(void)
{
	cr_assert_eq(hold(0, HOLD_MS), ERR_NONE);
	return switch_under(result.hold);
}

static enum err abort_as(uint64_t as)
{
	struct directory_migration_abort command = { top, as };

	return step(directory_migration_abort_encode(&command, &d.m.body),
		    DIRECTORY_MIGRATION_ABORT);
}

static enum directory_home home_of_john(void)
{
	struct directory_backend backend;

	return directory_user_home(machine_ask(&d.m), SLICE_LIT("john"),
				   &backend);
}

static bool john_is_held(void)
{
	return directory_user_is_held(machine_ask(&d.m), SLICE_LIT("john"));
}

/* Is the mailbox the first of an intent of this kind, or any one to PURGE? */
static bool has_intent(enum directory_intent_kind kind, uint64_t mailbox)
{
	struct directory_intent intent;
	struct directory_walk walk;
	bool found = false;
	uint64_t id;

	directory_intent_walk(&walk, machine_ask(&d.m), 0);
	while (directory_intent_next(&walk, &intent))
		while (intent.kind == kind &&
		       directory_intent_next_id(&intent, &id)) {
			found |= id == mailbox;
			if (kind != DIRECTORY_INTENT_PURGE)
				break;
		}
	directory_walk_end(&walk);
	return found;
}

static uint32_t uidvalidity_of(const char *name)
{
	return dir_mailbox(&d, name).uidvalidity;
}

/* What another master's list, or a backend, says of a name. */
static bool is_announced(const char *name)
{
	struct directory_foreign_row row = { .name = slice_str(name),
					     .location = SLICE_LIT(CYRUS) };
	struct directory_foreign_load load = { .count = 1 };
	struct directory_foreign_load_result loaded;
	struct buf rows = { 0 };

	cr_assert_eq(directory_foreign_row_add(&row, &rows), ERR_NONE);
	load.rows = buf_slice(&rows);
	cr_assert_eq(run(directory_foreign_load_encode(&load, &d.m.body),
			 DIRECTORY_FOREIGN_LOAD),
		     ERR_NONE);
	buf_fini(&rows);
	cr_assert_eq(
		directory_foreign_load_result(machine_payload(&d.m), &loaded),
		ERR_NONE);
	return !directory_load_has_refused(&loaded, 0);
}

Test(migration, nothing_is_seen_until_the_switch_and_then_all)
{
	struct directory_mailbox sent;
	uint64_t inbox;

	begin(JOHN);
	inbox = stage(JOHN, 77);
	cr_assert_eq(stage_as((struct directory_staged){
			     .name = SLICE_LIT(JOHN ".Sent"),
			     .uidvalidity = 77,
			     .acl = SLICE_LIT("jane\tlr\t"),
			     .special_use = DIRECTORY_USE_SENT,
			     .subscribed = true }),
		     ERR_NONE);
	cr_assert_eq(stage_as((struct directory_staged){
			     .name = SLICE_LIT("news"), .subscribed = true }),
		     ERR_NONE);
	dir_expect_names(&d, "");
	cr_expect_eq(home_of_john(), DIRECTORY_HOME_ASSIGNED);
	cr_assert_eq(finish(), ERR_NONE);
	cr_expect_eq(result.mailboxes, 2);
	dir_expect_names(&d, JOHN " " JOHN ".Sent ");
	cr_expect_eq(home_of_john(), DIRECTORY_HOME_LOCAL);
	cr_expect_not(john_is_held());
	cr_expect_eq(dir_id(&d, JOHN), inbox);
	cr_expect_eq(dir_user_of(&d, "john").subscriptions, 2);
	sent = dir_mailbox(&d, JOHN ".Sent");
	cr_expect_eq(sent.uidvalidity, 77);
	cr_expect_eq(sent.special_use, DIRECTORY_USE_SENT);
	cr_expect(slice_eq(sent.acl, SLICE_LIT("jane\tlr\t")));
	cr_expect_eq(begin_as(JOHN, DIRECTORY_MIGRATION_TREE, "old"),
		     ERR_EXISTS);
}

Test(migration, the_switch_needs_the_hold_that_stands)
{
	uint64_t first;

	begin(JOHN);
	cr_expect_eq(switch_under(0), ERR_EXPIRED);
	cr_assert_eq(hold(0, HOLD_MS), ERR_NONE);
	first = result.hold;
	d.m.now_ms += HOLD_MS - 1;
	cr_assert_eq(hold(first, HOLD_MS), ERR_NONE);
	d.m.now_ms += HOLD_MS;
	cr_expect(john_is_held(), "only the log ends a hold");
	cr_expect_eq(switch_under(first), ERR_EXPIRED);
	cr_expect_eq(hold(first, HOLD_MS), ERR_EXPIRED);
	cr_assert_eq(hold(first, 0), ERR_NONE);
	cr_expect_not(john_is_held());
	cr_assert_eq(hold(0, HOLD_MS), ERR_NONE);
	cr_assert_eq(hold(first, 0), ERR_NONE);
	cr_expect(john_is_held(), "a late release of the hold before");
	cr_expect_eq(switch_under(first), ERR_EXPIRED);
	cr_assert_eq(finish(), ERR_NONE);
	dir_expect_names(&d, JOHN " ");
}

Test(migration, a_second_run_takes_over_what_is_staged)
{
	uint64_t old_token;
	uint64_t old_hold;
	uint64_t inbox;

	begin(JOHN);
	inbox = stage(JOHN, 77);
	cr_assert_eq(hold(0, HOLD_MS), ERR_NONE);
	old_hold = result.hold;
	old_token = token;
	begin(JOHN);
	cr_expect_gt(token, old_token);
	cr_expect_not(john_is_held());
	cr_expect_eq(stage(JOHN, 77), inbox);
	token = old_token;
	cr_expect_eq(switch_under(old_hold), ERR_DENIED);
	cr_expect_eq(hold(0, HOLD_MS), ERR_DENIED);
	cr_expect_eq(abort_as(old_token), ERR_DENIED);
	cr_assert_eq(abort_as(0), ERR_NONE);
	cr_expect(has_intent(DIRECTORY_INTENT_PURGE, inbox));
	cr_expect_eq(home_of_john(), DIRECTORY_HOME_ASSIGNED);
}

Test(migration, mail_of_another_uidvalidity_or_server_is_purged)
{
	uint64_t first;
	uint64_t second;

	begin(JOHN);
	first = stage(JOHN, 77);
	second = stage(JOHN, 78);
	cr_expect_neq(first, second);
	cr_expect(has_intent(DIRECTORY_INTENT_PURGE, first));
	cr_expect_not(has_intent(DIRECTORY_INTENT_PURGE, second));
	add_backend("other");
	cr_assert_eq(begin_as(JOHN, DIRECTORY_MIGRATION_TREE, "other"),
		     ERR_NONE);
	cr_expect_eq(finish(), ERR_CANNOT, "the user does not live there");
	cr_expect(has_intent(DIRECTORY_INTENT_PURGE, second));
	first = stage(JOHN ".A", 5);
	cr_expect_eq(stage(JOHN ".A", 0), 0);
	cr_expect(has_intent(DIRECTORY_INTENT_PURGE, first));
	cr_expect_eq(
		stage_as((struct directory_staged){
			.name = SLICE_LIT("user.jane"), .uidvalidity = 1 }),
		ERR_INVALID);
}

Test(migration, removing_the_user_purges_what_is_staged)
{
	uint64_t inbox;

	begin(JOHN);
	inbox = stage(JOHN, 77);
	cr_assert_eq(dir_remove(&d, "john"), ERR_NONE);
	cr_expect(has_intent(DIRECTORY_INTENT_PURGE, inbox));
	cr_expect_eq(hold(0, HOLD_MS), ERR_NOTFOUND);
}

Test(migration, a_local_mailbox_hands_its_mail_over)
{
	uint64_t local;
	uint64_t inbox;

	cr_assert_eq(dir_user(&d, "john", 0), ERR_NONE);
	local = dir_id(&d, JOHN);
	assign("john", "old");
	begin(JOHN);
	inbox = stage(JOHN, 77);
	cr_expect_eq(result.replaces, local);
	cr_assert_eq(finish(), ERR_NONE);
	cr_expect_eq(dir_id(&d, JOHN), inbox);
	cr_expect(has_intent(DIRECTORY_INTENT_RESTORE, local));
}

Test(migration, a_backend_cannot_take_names_back)
{
	cr_assert(is_announced(JOHN) && is_announced(JOHN ".A") &&
		  is_announced(JOHN ".#calendars"));
	begin(JOHN);
	stage(JOHN ".A", 77);
	cr_expect_eq(finish(), ERR_CANNOT, "the INBOX would stay behind");
	stage(JOHN, 77);
	cr_expect_eq(dir_mailbox(&d, JOHN).group, 0);
	cr_assert_eq(finish(), ERR_NONE);
	cr_expect_eq(result.foreign, 1);
	cr_expect_eq(home_of_john(), DIRECTORY_HOME_LOCAL);
	cr_expect_not(is_announced(JOHN));
	cr_assert_eq(dir_delete(&d, JOHN ".A", 0), ERR_NONE);
	cr_expect_not(is_announced(JOHN ".A"));
	cr_expect(is_announced(JOHN ".#calendars"));
	cr_assert_eq(abort_as(0), ERR_NONE);
	cr_expect(is_announced(JOHN ".A"));
}

Test(migration, a_shared_tree_moves_as_a_whole)
{
	cr_assert(is_announced("news") && is_announced("news.de"));
	begin("news");
	stage("news", 1);
	cr_expect_eq(finish(), ERR_CANNOT);
	cr_expect(directory_tree_is_held(machine_ask(&d.m),
					 SLICE_LIT("news.de")));
	stage("news.de", 1);
	cr_assert_eq(finish(), ERR_NONE);
	cr_expect_eq(dir_mailbox(&d, "news.de").root, result.root);
	cr_expect_eq(result.user, 0);
	cr_expect_eq(begin_as("news", DIRECTORY_MIGRATION_TREE, "old"),
		     ERR_EXISTS);
}

Test(migration, an_import_replaces_one_mailbox)
{
	struct directory_mailbox mailbox;

	cr_assert_eq(dir_user(&d, "john", 0), ERR_NONE);
	cr_assert_eq(dir_create_use(&d, JOHN ".A", DIRECTORY_USE_JUNK), 0);
	cr_assert_eq(dir_set_acl(&d, JOHN ".A", "jane", "lr", ACL_ADD), 0);
	cr_assert_eq(begin_as(JOHN ".A", DIRECTORY_MIGRATION_FOLDER, ""), 0);
	cr_expect(directory_tree_is_migrating(machine_ask(&d.m),
					      SLICE_LIT(JOHN)));
	stage(JOHN ".A", 77);
	cr_assert_eq(switch_under(0), ERR_NONE);
	mailbox = dir_mailbox(&d, JOHN ".A");
	cr_expect_eq(mailbox.uidvalidity, 77);
	cr_expect_eq(mailbox.special_use, DIRECTORY_USE_JUNK);
	cr_expect(slice_has_suffix(mailbox.acl, SLICE_LIT("jane\tlr\t")));

	cr_assert_eq(begin_as(JOHN ".A", DIRECTORY_MIGRATION_FOLDER, ""), 0);
	stage(JOHN ".A", 78);
	cr_assert_eq(dir_rename(&d, JOHN ".A", JOHN ".B", 0), ERR_NONE);
	cr_expect_eq(switch_under(0), ERR_GONE);
	cr_assert_eq(dir_remove(&d, "john"), ERR_NONE);
	cr_expect_not(directory_tree_is_migrating(machine_ask(&d.m),
						  SLICE_LIT(JOHN)));
}

/* ---- invariant 8 ---- */

static void migrate_with(uint32_t uidvalidity)
{
	begin(JOHN);
	stage(JOHN, uidvalidity);
	stage(JOHN ".A", uidvalidity);
	stage(JOHN ".B", uidvalidity);
	cr_assert_eq(finish(), ERR_NONE);
}

Test(migration, a_rename_keeps_the_value_unless_the_name_had_it)
{
	migrate_with(77);
	cr_assert_eq(dir_rename(&d, JOHN ".A", JOHN ".C", 0), ERR_NONE);
	cr_assert_eq(dir_rename(&d, JOHN ".C", JOHN ".A", 0), ERR_NONE);
	cr_expect_eq(uidvalidity_of(JOHN ".A"), 77);
	cr_assert_eq(dir_rename(&d, JOHN ".B", JOHN ".C", 0), ERR_NONE);
	cr_expect_gt(uidvalidity_of(JOHN ".C"), 77);
	cr_assert_eq(dir_delete(&d, JOHN ".A", 0), ERR_NONE);
	cr_assert_eq(dir_rename(&d, JOHN, JOHN ".A", 0), ERR_NONE);
	cr_expect_gt(uidvalidity_of(JOHN ".A"), 77);
	cr_expect_gt(uidvalidity_of(JOHN), 77);
}

Test(migration, a_second_migration_gets_new_values_unless_told_otherwise)
{
	migrate_with(77);
	cr_assert_eq(dir_remove(&d, "john"), ERR_NONE);
	begin(JOHN);
	stage(JOHN, 77);
	cr_expect_eq(result.renewed, 1);
	cr_assert_eq(stage_as((struct directory_staged){
			     .name = SLICE_LIT(JOHN ".A"),
			     .uidvalidity = 77,
			     .reuse = true }),
		     ERR_NONE);
	cr_assert_eq(finish(), ERR_NONE);
	cr_expect_eq(result.renewed, 1);
	cr_expect_gt(uidvalidity_of(JOHN), 77);
	cr_expect_eq(uidvalidity_of(JOHN ".A"), 77);
}

Test(migration, the_counter_rises_above_adopted_values)
{
	migrate_with(0xe0000000u);
	cr_assert_eq(dir_create(&d, JOHN ".C"), ERR_NONE);
	cr_expect_eq(uidvalidity_of(JOHN ".C"), 0xe0000001u);
}

Test(migration, the_counter_survives_and_skips_the_highest_values)
{
	begin(JOHN);
	stage(JOHN, UINT32_MAX);
	stage(JOHN ".A", 0xf0000000u);
	stage(JOHN ".B", 0xf0000001u);
	cr_assert_eq(finish(), ERR_NONE);
	cr_expect_eq(uidvalidity_of(JOHN), UINT32_MAX);
	cr_assert_eq(dir_delete(&d, JOHN ".B", 0), ERR_NONE);
	cr_assert_eq(dir_create(&d, JOHN ".B"), ERR_NONE);
	cr_expect_eq(uidvalidity_of(JOHN ".B"), 0xf0000002u);
}

#define NAMES 5
#define PAIRS_MAX 2000

struct pair {
	unsigned name;
	uint32_t uidvalidity;
	uint64_t id;
};

static size_t check_pairs(const char *const *names, struct pair *pairs,
			  size_t count)
{
	for (unsigned n = 0; n < NAMES; n++) {
		struct directory_mailbox now = dir_mailbox(&d, names[n]);
		size_t at = 0;

		if (now.id == 0)
			continue;
		while (at < count && (pairs[at].name != n ||
				      pairs[at].uidvalidity != now.uidvalidity))
			at++;
		if (at == count)
			pairs[count++] =
				(struct pair){ n, now.uidvalidity, now.id };
		cr_assert_eq(pairs[at].id, now.id, "%s", names[n]);
	}
	return count;
}

Test(migration, no_name_and_value_ever_stand_for_two_mailboxes)
{
	static const char *const names[NAMES] = { JOHN ".A", JOHN ".B",
						  JOHN ".A.x", JOHN ".B.x",
						  JOHN ".C" };
	static struct pair pairs[PAIRS_MAX];
	unsigned seed = 1;
	size_t count = 0;

	cr_assert_eq(dir_user(&d, "john", 0), ERR_NONE);
	for (unsigned i = 0; i < PAIRS_MAX / NAMES; i++) {
		const char *name;

		seed = seed * 1103515245 + 12345;
		name = names[(seed >> 8) % NAMES];
		if ((seed >> 16) % 4 == 0) {
			(void)dir_delete(&d, name, 0);
		} else if ((seed >> 16) % 4 == 1) {
			(void)dir_create(&d, name);
			cr_assert_eq(
				begin_as(name, DIRECTORY_MIGRATION_FOLDER, ""),
				ERR_NONE);
			stage(name, 1 + i / 40);
			(void)switch_under(0);
		} else {
			(void)dir_rename(&d, name, names[(seed >> 24) % NAMES],
					 0);
		}
		count = check_pairs(names, pairs, count);
	}
	cr_expect_gt(count, 50);
}
