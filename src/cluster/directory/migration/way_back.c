/*
 * Reads the state of a tree on its way back to a backend (way_back.h).
 */
#include "cluster/directory/migration/way_back.h"

#include <inttypes.h>
#include <stdio.h>

#include "cluster/directory/directory_apply.h"
#include "cluster/directory/migration/backends.h"

struct way_back_setting way_back_setting_of(uint64_t root)
{
	struct way_back_setting setting;

	(void)snprintf(setting.name, sizeof(setting.name),
		       WAY_BACK_SETTING_PREFIX "%" PRIu64, root);
	return setting;
}

uint64_t way_back_setting_root(struct slice name)
{
	const struct slice prefix = SLICE_LIT(WAY_BACK_SETTING_PREFIX);
	uint64_t root;

	if (!slice_has_prefix(name, prefix) ||
	    !slice_to_u64(slice_from(name, prefix.len), UINT64_MAX, &root))
		return 0;
	return root;
}

const char *way_back_state_name(enum way_back_state state)
{
	if (state == WAY_BACK_NONE)
		return "";
	return state == WAY_BACK_AWAY ? "away" : "closed";
}

enum way_back_state way_back_state_of(struct store_txn *txn, uint64_t root)
{
	struct way_back_setting setting = way_back_setting_of(root);
	struct slice value;

	if (!directory_setting_find(txn, slice_str(setting.name), &value))
		return WAY_BACK_NONE;
	return slice_eq(value, slice_str(way_back_state_name(WAY_BACK_AWAY)))
		       ? WAY_BACK_AWAY
		       : WAY_BACK_CLOSED;
}

uint64_t way_back_root_of(struct store_txn *txn, struct slice top)
{
	struct directory_mailbox first;

	if (names_check_foreign(top) || !directory_tree_first(txn, top, &first))
		return 0;
	return first.group != 0 ? first.root : 0;
}

bool way_back_owner_is_assigned(struct store_txn *txn, struct slice name)
{
	struct directory_account account = { 0 };
	struct buf owner = { 0 };

	if (names_add_owner(name, &owner))
		directory_account_get(txn, buf_slice(&owner), &account);
	buf_fini(&owner);
	return account.backend.len > 0;
}

enum way_back_state way_back_state_of_tree(struct store_txn *txn,
					   struct slice top)
{
	uint64_t root = way_back_root_of(txn, top);
	enum way_back_state state =
		root != 0 ? way_back_state_of(txn, root) : WAY_BACK_NONE;

	return state == WAY_BACK_AWAY && names_is_personal(top) &&
			       !way_back_owner_is_assigned(txn, top)
		       ? WAY_BACK_NONE
		       : state;
}

bool way_back_has_left(struct store_txn *txn, struct slice name)
{
	return directory_has_backends(txn) &&
	       way_back_state_of_tree(txn, names_root(name)) != WAY_BACK_NONE;
}

bool way_back_user_is_closed(struct store_txn *txn, struct slice user)
{
	struct directory_account account;
	struct directory_user record;

	directory_account_get(txn, user, &account);
	return account.backend.len > 0 &&
	       directory_user_find(txn, user, &record) &&
	       way_back_state_of(txn, record.id) == WAY_BACK_CLOSED;
}
