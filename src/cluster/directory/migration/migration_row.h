/*
 * The rows of migrations and of adopted UIDVALIDITY values, and what the other
 * commands need to know of them. For the directory's own files.
 */
#ifndef CLUSTER_DIRECTORY_MIGRATION_ROW_H
#define CLUSTER_DIRECTORY_MIGRATION_ROW_H

#include "cluster/directory/directory_apply.h"
#include "cluster/directory/migration/migration.h"
#include "raft/apply/findings.h"

/* The counter follows adopted values up to here, and skips higher ones. */
#define DIRECTORY_UIDVALIDITY_FOLLOW_MAX 0xf0000000u

/* ---- migration_row.c ---- */

/* The layout that rows and MIGRATION_STAGE share: all but name and id. */
void directory_staged_fields(struct codec *codec,
			     struct directory_staged *staged);

/* Their slices must not be the transaction's. */
void directory_migration_put(struct directory_apply *a,
			     const struct directory_migration *migration);
void directory_staged_put(struct directory_apply *a, uint64_t migration,
			  const struct directory_staged *staged);
void directory_staged_del(struct directory_apply *a, uint64_t migration,
			  struct slice name);

/* ---- uidvalidity.c: invariant 8 for values that came from elsewhere ---- */

/* Did any mailbox bring this value from another server? */
bool directory_uidvalidity_is_adopted(struct store_txn *txn, uint32_t value);

/* Records that the mailbox has brought its value, and raises the counter. */
void directory_uidvalidity_adopt(struct directory_apply *a,
				 const struct directory_mailbox *mailbox);

/* A mailbox gives up its name. Recorded if its value is an adopted one. */
void directory_uidvalidity_leave(struct directory_apply *a,
				 const struct directory_mailbox *mailbox);

/* Forgets an erased user's pair. A mailbox that lives on keeps its value. */
void directory_uidvalidity_erase(struct directory_apply *a, uint32_t value,
				 struct slice name);

/* A mailbox takes another name. It gets a new value if the pair was used. */
void directory_uidvalidity_arrive(struct directory_apply *a,
				  struct directory_mailbox *mailbox);

/* Sets or removes the mark that directory_tree_was_migrated reads. */
void directory_tree_mark_migrated(struct directory_apply *a, struct slice root,
				  bool migrated);

/* ---- directory_migration.c ---- */

/* The migration of a command, in the arena. ERR_NOTFOUND, ERR_DENIED. */
must_use enum err
directory_migration_take(struct directory_apply *a, struct slice top,
			 uint64_t token,
			 struct directory_migration *migration_r);

/* All its staged names, in the arena: migration->staged of them. */
struct directory_staged *
directory_migration_take_staged(struct directory_apply *a,
				const struct directory_migration *migration);

/* Does this hold stand, by the command's clock? */
bool directory_migration_holds(const struct directory_apply *a,
			       const struct directory_migration *migration,
			       uint64_t hold);

/* Removes the migration and its staged names; with `purge`, their mail too. */
void directory_migration_end(struct directory_apply *a,
			     const struct directory_migration *migration,
			     bool purge);

/* Aborts all migrations in the tree of a removed user. */
void directory_migrations_drop(struct directory_apply *a, struct slice user);

/* Fills in the fields that all results have, and sets the result. */
void directory_migration_answer(struct directory_apply *a,
				const struct directory_migration *migration,
				struct directory_migration_result *result);

/* ---- migration_verify.c ---- */

/* Migrations against their staged names, the counters and the groups. */
void directory_verify_migrations(struct store_txn *txn,
				 struct findings *findings);

#endif
