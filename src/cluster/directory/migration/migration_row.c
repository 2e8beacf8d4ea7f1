/*
 * The rows of migrations and of their staged names.
 */
#include "cluster/directory/migration/migration_row.h"

#include "cluster/directory/migration/backends.h"

/* ---- migrations ---- */

static void migration_fields(struct codec *codec,
			     struct directory_migration *migration)
{
	migration->kind =
		codec_enum(codec, migration->kind, DIRECTORY_MIGRATION_TREE,
			   DIRECTORY_MIGRATION_FOLDER);
	migration->state =
		codec_enum(codec, migration->state, DIRECTORY_MIGRATION_COPYING,
			   DIRECTORY_MIGRATION_HELD);
	codec_var64(codec, &migration->id);
	codec_var64(codec, &migration->token);
	codec_var32(codec, &migration->node);
	codec_bytes(codec, &migration->from, DIRECTORY_BACKEND_NAME_MAX);
	codec_var32(codec, &migration->group);
	codec_var64(codec, &migration->root);
	codec_var64(codec, &migration->folder);
	codec_var32(codec, &migration->staged);
	codec_var64(codec, &migration->since_ms);
	codec_var64(codec, &migration->hold);
	codec_var32(codec, &migration->hold_ms);
	codec_var64(codec, &migration->held_until_ms);
}

static bool migration_read(struct store_txn *txn,
			   const struct store_value *value, struct slice top,
			   struct directory_migration *migration_r)
{
	*migration_r = (struct directory_migration){ .top = top };
	return ROW_READ(txn, value, migration_fields, migration_r);
}

bool directory_migration_next(struct directory_walk *walk,
			      struct directory_migration *migration_r)
{
	struct slice key;
	struct slice top;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	return row_want(walk->txn, store_key_take_str(&key, &top)) &&
	       migration_read(walk->txn, &walk->cursor.value, top, migration_r);
}

bool directory_migration_find(struct store_txn *txn, struct slice top,
			      struct directory_migration *migration_r)
{
	struct store_key key;
	struct store_value value;

	if (names_check_foreign(top) != ERR_NONE)
		return false;
	key = directory_name_key(top);
	return store_get(txn, DIRECTORY_TABLE_MIGRATION, store_key_slice(&key),
			 &value) &&
	       migration_read(txn, &value, top, migration_r);
}

void directory_migration_put(struct directory_apply *a,
			     const struct directory_migration *migration)
{
	struct store_key key = directory_name_key(migration->top);

	ROW_PUT(a->txn, a->scratch, DIRECTORY_TABLE_MIGRATION,
		store_key_slice(&key), migration_fields, *migration);
}

bool directory_tree_is_held(struct store_txn *txn, struct slice mailbox)
{
	struct directory_migration migration;

	return directory_migration_find(txn, names_root(mailbox), &migration) &&
	       migration.state == DIRECTORY_MIGRATION_HELD;
}

bool directory_user_is_held(struct store_txn *txn, struct slice user)
{
	struct buf inbox = { 0 };
	bool held;

	if (store_count(txn, DIRECTORY_TABLE_MIGRATION) == 0)
		return false;
	names_add_inbox(user, &inbox);
	held = directory_tree_is_held(txn, buf_slice(&inbox));
	buf_fini(&inbox);
	return held;
}

bool directory_tree_is_migrating(struct store_txn *txn, struct slice root)
{
	struct directory_migration migration;
	struct directory_walk walk;
	struct store_key prefix;
	bool found = false;

	if (names_check_foreign(root) != ERR_NONE)
		return false;
	if (directory_migration_find(txn, root, &migration))
		return true;
	store_key_init(&prefix);
	store_key_raw(&prefix, root);
	store_key_u8(&prefix, '.');
	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_MIGRATION,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
	while (!found && directory_walk_step(&walk))
		found = directory_is_below(txn, walk.cursor.key, root);
	directory_walk_end(&walk);
	return found;
}

/* ---- staged names ---- */

static struct store_key staged_key(uint64_t migration, struct slice name)
{
	struct store_key key = directory_number_key(migration);

	store_key_str(&key, name);
	return key;
}

void directory_staged_fields(struct codec *codec,
			     struct directory_staged *staged)
{
	codec_var32(codec, &staged->uidvalidity);
	codec_bytes(codec, &staged->acl, ACL_MAX);
	codec_u8(codec, &staged->special_use);
	codec_bool(codec, &staged->subscribed);
	codec_bool(codec, &staged->reuse);
}

static void staged_row_fields(struct codec *codec,
			      struct directory_staged *staged)
{
	codec_var64(codec, &staged->id);
	directory_staged_fields(codec, staged);
}

static bool staged_read(struct store_txn *txn, const struct store_value *value,
			struct slice name, struct directory_staged *staged_r)
{
	*staged_r = (struct directory_staged){ .name = name };
	return ROW_READ(txn, value, staged_row_fields, staged_r);
}

bool directory_staged_next(struct directory_walk *walk,
			   struct directory_staged *staged_r)
{
	struct slice key;
	struct slice name;
	uint64_t migration;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	return row_want(walk->txn, store_key_take_u64(&key, &migration) &&
					   store_key_take_str(&key, &name)) &&
	       staged_read(walk->txn, &walk->cursor.value, name, staged_r);
}

bool directory_staged_find(struct store_txn *txn, uint64_t migration,
			   struct slice name, struct directory_staged *staged_r)
{
	struct store_key key;
	struct store_value value;

	if (names_check_foreign(name) != ERR_NONE)
		return false;
	key = staged_key(migration, name);
	return store_get(txn, DIRECTORY_TABLE_STAGED, store_key_slice(&key),
			 &value) &&
	       staged_read(txn, &value, name, staged_r);
}

void directory_staged_put(struct directory_apply *a, uint64_t migration,
			  const struct directory_staged *staged)
{
	struct store_key key = staged_key(migration, staged->name);

	ROW_PUT(a->txn, a->scratch, DIRECTORY_TABLE_STAGED,
		store_key_slice(&key), staged_row_fields, *staged);
}

void directory_staged_del(struct directory_apply *a, uint64_t migration,
			  struct slice name)
{
	struct store_key key = staged_key(migration, name);

	store_del(a->txn, DIRECTORY_TABLE_STAGED, store_key_slice(&key));
}
