/*
 * Rows that belong to a user by id.
 */
#include "cluster/directory/accounts/owned_row.h"

#include "cluster/directory/accounts/password_index.h"

void owner_fields(struct codec *codec, struct script_owner *owner)
{
	user_name_field(shown_as(codec, "name"), &owner->name);
	codec_var64(codec, &owner->id);
}

enum err owner_check(struct directory_apply *a,
		     const struct script_owner *owner)
{
	struct directory_user user;

	if (!directory_user_find(a->txn, owner->name, &user) ||
	    user.id != owner->id)
		return ERR_NONEXISTENT_PARENT;
	return ERR_NONE;
}

void owned_rows_drop(struct store_txn *txn, unsigned table, uint64_t user_id,
		     struct slice from)
{
	struct store_key prefix = directory_number_key(user_id);
	struct store_cursor cursor;

	store_cursor_init(&cursor, txn, table);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	while (store_cursor_seek(&cursor, from) &&
	       store_cursor_in(&cursor, store_key_slice(&prefix)))
		store_cursor_del(&cursor);
	store_cursor_fini(&cursor);
}

void directory_owned_drop(struct store_txn *txn, uint64_t user_id)
{
	struct store_key key = directory_number_key(user_id);

	owned_rows_drop(txn, DIRECTORY_TABLE_SCRIPT, user_id,
			store_key_slice(&key));
	password_index_drop_user(txn, user_id);
	(void)standing_drop(txn, user_id);
	owned_rows_drop(txn, DIRECTORY_TABLE_PROFILE, user_id,
			store_key_slice(&key));
	owned_rows_drop(txn, DIRECTORY_TABLE_UIDLS, user_id,
			store_key_slice(&key));
}

void directory_verify_owned(struct store_txn *txn, struct findings *findings)
{
	struct directory_user user;
	struct directory_walk walk;
	uint64_t scripts = 0;
	uint64_t parts = 0;
	uint64_t profiles = 0;

	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		scripts += scripts_verify(txn, &user, findings);
		parts += uidls_count(txn, user.id);
		profiles += profile_count(txn, user.id) +
			    password_index_verify(txn, &user, findings) +
			    standing_verify(txn, &user, findings);
	}
	directory_walk_end(&walk);
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_SCRIPT) == scripts,
		      "a Sieve script is recorded for a removed user");
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_UIDLS) == parts,
		      "POP3 UIDLs have a gap or belong to a removed user");
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_PROFILE) == profiles,
		      "a profile or application password has no user");
}
