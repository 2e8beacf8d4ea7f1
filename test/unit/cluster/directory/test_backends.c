/*
 * Backends and accounts: the refusals of apply, and where users live.
 */
#include <criterion/criterion.h>

#include "../dir.h"
#include "cluster/directory/migration/migration.h"

static enum err put(struct dir *d, const char *name, const char *imap,
		    bool is_default, uint64_t epoch)
{
	const struct directory_backend_put command = { {
		.name = slice_str(name),
		.imap = slice_str(imap),
		.is_default = is_default,
		.epoch = epoch,
	} };

	cr_assert_eq(directory_backend_put_encode(&command, &d->m.body),
		     ERR_NONE);
	return machine_apply(&d->m, DIRECTORY_BACKEND_PUT, 1);
}

static enum err drop(struct dir *d, const char *name)
{
	const struct directory_backend_drop command = { slice_str(name) };

	cr_assert_eq(directory_backend_drop_encode(&command, &d->m.body),
		     ERR_NONE);
	return machine_apply(&d->m, DIRECTORY_BACKEND_DROP, 1);
}

/* `version` is that of the keys that LEARN replaces. */
static enum err set(struct dir *d, const char *user, const char *backend,
		    uint8_t fields, uint32_t version)
{
	static const uint8_t key[SHA256_SIZE] = { 1 };
	const struct directory_account_set command = {
		.fields = fields | DIRECTORY_ACCOUNT_BACKEND,
		.account = { .user = slice_str(user),
			     .backend = slice_str(backend) },
		.keys = { version, 4096, SLICE_LIT("salt"),
			  slice_of(key, sizeof(key)),
			  slice_of(key, sizeof(key)), SLICE_NONE },
	};

	cr_assert_eq(directory_account_set_encode(&command, &d->m.body),
		     ERR_NONE);
	return machine_apply(&d->m, DIRECTORY_ACCOUNT_SET, 1);
}

static void expect_home(struct dir *d, const char *user,
			enum directory_home home, const char *name)
{
	struct directory_backend backend;

	cr_assert_eq(directory_user_home(machine_ask(&d->m), slice_str(user),
					 &backend),
		     home, "%s", user);
	if (name)
		cr_assert(slice_eq(backend.name, slice_str(name)), "%s", user);
}

Test(backends, a_record_changes_only_from_its_epoch)
{
	struct dir d;
	uint64_t epoch;

	dir_open(&d);
	cr_assert_eq(put(&d, "a", "h:1", true, 0), ERR_NONE);
	epoch = d.m.index;
	cr_assert_eq(put(&d, "A", "h:1", false, 0), ERR_EXISTS);
	cr_assert_eq(put(&d, "b", "h:1", true, 0), ERR_INUSE);
	cr_assert_eq(put(&d, "b", "h:1", false, epoch), ERR_NOTFOUND);
	cr_assert_eq(put(&d, "a", "h:2", true, epoch), ERR_NONE);
	cr_assert_eq(put(&d, "a", "h:3", true, epoch), ERR_STALE);
	dir_close(&d);
}

Test(backends, the_first_rule_says_where_a_user_lives)
{
	struct dir d;

	dir_open(&d);
	expect_home(&d, "unknown", DIRECTORY_HOME_NONE, NULL);
	cr_assert_eq(put(&d, "a", "same:1", true, 0), ERR_NONE);
	cr_assert_eq(put(&d, "b", "same:2", false, 0), ERR_NONE);
	cr_assert_eq(put(&d, "c", "Only.example:143", false, 0), ERR_NONE);
	cr_assert_eq(dir_user(&d, "john", 0), ERR_NONE);
	dir_foreign(&d, "user.named", "B!default");
	dir_foreign(&d, "user.hosted", "only.example!default");
	dir_foreign(&d, "user.unclear", "same!default");
	expect_home(&d, "unknown", DIRECTORY_HOME_DEFAULT, "a");
	expect_home(&d, "john", DIRECTORY_HOME_LOCAL, NULL);
	expect_home(&d, "named", DIRECTORY_HOME_LOCATED, "b");
	expect_home(&d, "hosted", DIRECTORY_HOME_LOCATED, "c");
	expect_home(&d, "unclear", DIRECTORY_HOME_UNREACHABLE, NULL);
	cr_assert_eq(set(&d, "named", "C", 0, 0), ERR_NONE);
	expect_home(&d, "named", DIRECTORY_HOME_ASSIGNED, "c");
	cr_assert_eq(drop(&d, "c"), ERR_INUSE);
	cr_assert_eq(set(&d, "named", "", 0, 0), ERR_NONE);
	expect_home(&d, "named", DIRECTORY_HOME_LOCATED, "b");
	cr_assert_eq(set(&d, "john", "x", 0, 0), ERR_NONEXISTENT_PARENT);
	cr_assert_eq(set(&d, "john", "a", 0, 0), ERR_HASCHILDREN);
	cr_assert_eq(set(&d, "john", "a", DIRECTORY_ACCOUNT_HIDE, 0), ERR_NONE);
	dir_close(&d);
}

Test(backends, learning_changes_only_the_keys_that_were_seen)
{
	struct directory_account account;
	struct dir d;

	dir_open(&d);
	cr_assert_eq(put(&d, "a", "h:1", true, 0), ERR_NONE);
	cr_assert_eq(set(&d, "jane", "a", DIRECTORY_ACCOUNT_LEARN, 0),
		     ERR_NONE);
	expect_home(&d, "jane", DIRECTORY_HOME_ASSIGNED, "a");
	cr_assert_eq(set(&d, "jane", "a", DIRECTORY_ACCOUNT_LEARN, 0),
		     ERR_STALE);
	cr_assert_eq(set(&d, "jane", "", 0, 0), ERR_NONE);
	cr_assert_eq(set(&d, "jane", "a", DIRECTORY_ACCOUNT_LEARN, 1),
		     ERR_NONE);
	expect_home(&d, "jane", DIRECTORY_HOME_LOCAL, NULL);
	directory_account_get(machine_ask(&d.m), SLICE_LIT("jane"), &account);
	cr_assert_eq(account.learned, 2);
	dir_close(&d);
}

static void begin_migration(struct dir *d, const char *top, const char *from)
{
	const struct directory_migration_begin begin = {
		slice_str(top), DIRECTORY_MIGRATION_TREE, slice_str(from)
	};

	cr_assert_eq(directory_migration_begin_encode(&begin, &d->m.body),
		     ERR_NONE);
	cr_assert_eq(machine_apply(&d->m, DIRECTORY_MIGRATION_BEGIN, 1),
		     ERR_NONE);
}

Test(backends, a_migration_keeps_its_source)
{
	struct dir d;

	dir_open(&d);
	cr_assert_eq(put(&d, "a", "h:1", false, 0), ERR_NONE);
	cr_assert_eq(put(&d, "b", "h:2", false, 0), ERR_NONE);
	begin_migration(&d, "user.jane", "a");
	cr_assert_eq(set(&d, "jane", "b", 0, 0), ERR_INUSE);
	cr_assert_eq(set(&d, "jane", "", 0, 0), ERR_INUSE);
	cr_assert_eq(set(&d, "jane", "a", 0, 0), ERR_NONE);
	begin_migration(&d, "news", "b");
	cr_assert_eq(drop(&d, "b"), ERR_INUSE);
	dir_close(&d);
}
