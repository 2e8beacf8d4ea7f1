/*
 * The part of directory_verify that checks migrations and their staged names.
 */
#include "cluster/directory/migration/migration_row.h"

#include <inttypes.h>

static uint32_t check_staged(struct store_txn *txn, struct findings *findings,
			     const struct directory_migration *migration,
			     uint64_t next_id)
{
	struct directory_mailbox mailbox;
	struct directory_staged staged;
	struct directory_walk walk;
	uint32_t count = 0;

	directory_staged_walk(&walk, txn, migration->id);
	while (directory_staged_next(&walk, &staged)) {
		count++;
		if (staged.id == 0 && staged.uidvalidity == 0)
			continue;
		FINDINGS_WANT(findings,
			      staged.id != 0 && staged.id < next_id &&
				      staged.uidvalidity != 0 &&
				      !directory_mailbox_find_id(txn, staged.id,
								 &mailbox),
			      "staged mailbox %.*s: invalid id or UIDVALIDITY",
			      SLICE_FMT(staged.name));
		FINDINGS_WANT(findings,
			      slice_eq(names_root(staged.name),
				       names_root(migration->top)),
			      "staged mailbox %.*s: it is outside its tree",
			      SLICE_FMT(staged.name));
	}
	directory_walk_end(&walk);
	return count;
}

static void check_migration(struct store_txn *txn, struct findings *findings,
			    const struct directory_migration *migration,
			    uint64_t next_id)
{
	uint32_t count = check_staged(txn, findings, migration, next_id);
	struct directory_group group;
	struct directory_user user;
	struct buf owner = { 0 };

	FINDINGS_WANT(findings, count == migration->staged,
		      "migration of %.*s: %" PRIu32 " names, counted %" PRIu32,
		      SLICE_FMT(migration->top), migration->staged, count);
	FINDINGS_WANT(
		findings,
		migration->token < next_id &&
			(migration->hold != 0) ==
				(migration->state == DIRECTORY_MIGRATION_HELD),
		"migration of %.*s: invalid token or hold",
		SLICE_FMT(migration->top));
	FINDINGS_WANT(findings,
		      directory_group_find(txn, migration->group, &group),
		      "migration of %.*s: there is no group %" PRIu32,
		      SLICE_FMT(migration->top), migration->group);
	if (names_add_owner(migration->top, &owner))
		FINDINGS_WANT(
			findings,
			directory_user_find(txn, buf_slice(&owner), &user) &&
				user.id == migration->root,
			"migration of %.*s: there is no such user",
			SLICE_FMT(migration->top));
	buf_fini(&owner);
}

void directory_verify_migrations(struct store_txn *txn,
				 struct findings *findings)
{
	struct directory_migration migration;
	struct directory_counters counters;
	struct directory_walk walk;
	uint64_t staged = 0;

	directory_counters_get(txn, &counters);
	directory_migration_walk(&walk, txn, SLICE_NONE);
	while (directory_migration_next(&walk, &migration)) {
		check_migration(txn, findings, &migration, counters.next_id);
		staged += migration.staged;
	}
	directory_walk_end(&walk);
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_STAGED) == staged,
		      "some staged names belong to no migration");
}
