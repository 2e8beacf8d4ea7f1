/*
 * The index is in the table PROFILE, under the user id 0. The rest of a key is
 * a credential's id and its user's id. The rows have no value.
 *
 * While it is being filled, a row in COUNTER has the name of the last user who
 * was reached. Changes update the index on either side of that name.
 */
#include "cluster/directory/accounts/password_index.h"

#include "base/fault.h"
#include "base/feature/feature.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/undo/undo_apply.h"

#define TABLE DIRECTORY_TABLE_PROFILE
#define FILL_KEY SLICE_LIT("P")

struct password_ids {
	uint64_t at[APP_PASSWORDS_MAX];
	size_t count;
};

static struct store_key prefix_of(uint64_t id)
{
	struct store_key key = directory_number_key(0);

	store_key_u64(&key, id);
	return key;
}

static struct store_key key_of(uint64_t id, uint64_t user_id)
{
	struct store_key key = prefix_of(id);

	store_key_u64(&key, user_id);
	return key;
}

static struct password_ids ids_of(struct store_txn *txn, uint64_t user_id)
{
	struct password_ids ids = { .count = 0 };
	struct directory_walk walk;
	struct credential row;

	credential_walk(&walk, txn, user_id);
	while (ids.count < APP_PASSWORDS_MAX && credential_next(&walk, &row))
		if (!credential_is_session(&row))
			ids.at[ids.count++] = credential_id(&row.hash);
	directory_walk_end(&walk);
	return ids;
}

bool password_index_find(struct store_txn *txn, const struct sha256 *hash,
			 struct directory_user *user_r)
{
	struct store_key prefix = prefix_of(credential_id(hash));
	struct directory_walk walk;
	uint64_t user_id = 0;
	bool found;

	directory_walk_begin(&walk, txn, TABLE, store_key_slice(&prefix),
			     store_key_slice(&prefix));
	found = directory_walk_step(&walk);
	if (found) {
		struct slice rest = slice_from(walk.cursor.key, prefix.len);

		found = store_key_take_u64(&rest, &user_id) &&
			!directory_walk_step(&walk);
	}
	directory_walk_end(&walk);
	return found && undo_user_find(txn, user_id, user_r);
}

size_t password_index_add_user(struct directory_apply *a,
			       const struct directory_user *user)
{
	struct password_ids ids;

	if (!level_has(a->counters.feature_level, FEATURE_PASSWORD_INDEX))
		return 0;
	ids = ids_of(a->txn, user->id);
	if (ids.count > 0)
		undo_note_name(a, user->id, arena_slice(a->arena, user->name));
	for (size_t i = 0; i < ids.count; i++) {
		struct store_key key = key_of(ids.at[i], user->id);

		store_put(a->txn, TABLE, store_key_slice(&key), ROW_VERSION,
			  SLICE_NONE);
	}
	return ids.count;
}

static bool find_position(struct store_txn *txn, struct slice *last_r)
{
	*last_r = SLICE_NONE;
	return row_bytes(txn, DIRECTORY_TABLE_COUNTER, FILL_KEY, NAMES_USER_MAX,
			 last_r);
}

bool password_index_is_filling(struct store_txn *txn)
{
	struct slice last;

	return find_position(txn, &last);
}

void password_index_fill(struct directory_apply *a)
{
	uint64_t budget = TUNED(password_index_step, PASSWORD_INDEX_STEP);
	struct directory_user user;
	struct directory_walk walk;
	struct slice last;
	uint64_t cost = 0;

	(void)find_position(a->txn, &last);
	directory_user_walk(&walk, a->txn, last);
	while (cost < budget && directory_user_next(&walk, &user)) {
		last = arena_slice(a->arena, user.name);
		cost += 1 + PASSWORD_INDEX_PASSWORD_COST *
				    password_index_add_user(a, &user);
	}
	directory_walk_end(&walk);
	if (cost < budget) {
		store_del(a->txn, DIRECTORY_TABLE_COUNTER, FILL_KEY);
		return;
	}
	row_put_bytes(a->txn, a->scratch, DIRECTORY_TABLE_COUNTER, FILL_KEY,
		      NAMES_USER_MAX, last);
}

void password_index_drop(struct store_txn *txn, uint64_t user_id, uint64_t id)
{
	struct store_key key = key_of(id, user_id);

	store_del(txn, TABLE, store_key_slice(&key));
}

void password_index_drop_user(struct store_txn *txn, uint64_t user_id)
{
	struct password_ids ids = ids_of(txn, user_id);

	for (size_t i = 0; i < ids.count; i++)
		password_index_drop(txn, user_id, ids.at[i]);
}

uint64_t password_index_verify(struct store_txn *txn,
			       const struct directory_user *user,
			       struct findings *findings)
{
	struct password_ids ids = ids_of(txn, user->id);
	struct directory_counters counters;
	struct directory_user named;
	struct store_value value;
	uint64_t count = 0;

	if (ids.count == 0)
		return 0;
	directory_counters_get(txn, &counters);
	if (!level_has(counters.feature_level, FEATURE_PASSWORD_INDEX))
		return 0;
	for (size_t i = 0; i < ids.count; i++) {
		struct store_key key = key_of(ids.at[i], user->id);

		count += store_get(txn, TABLE, store_key_slice(&key), &value);
	}
	if (count == 0 && password_index_is_filling(txn))
		return 0;
	FINDINGS_WANT(findings,
		      count == ids.count &&
			      undo_user_find(txn, user->id, &named),
		      "an application password is missing from its index");
	return count;
}
