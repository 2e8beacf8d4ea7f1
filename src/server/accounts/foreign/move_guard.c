/*
 * The guard against empty mailboxes (move_guard.h).
 */
#include "server/accounts/foreign/move_guard.h"

#include <stdatomic.h>

#include "cluster/directory/migration/backends.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/undo/undo.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/core/conn/server.h"
#include "upgrade/defaults/created.h"

/* Users whom `status` looks at, besides the one who was deferred last. */
#define DESCRIBE_USERS_MAX 500

const char *move_guard_kind_name(unsigned kind)
{
	static const char *const names[] = {
		[SETTINGS_OLD_NONE] = "none",
		[SETTINGS_OLD_DOVECOT_23] = "dovecot-2.3",
		[SETTINGS_OLD_DOVECOT_24] = "dovecot-2.4",
		[SETTINGS_OLD_CYRUS] = "cyrus",
	};

	return names[kind];
}

/* A node may get the setting after `init`, but not in an upgraded cluster. */
unsigned move_guard_kind(const struct node *node, struct store_txn *txn)
{
	unsigned kind = node->settings->old_server;
	struct slice value;

	if (directory_setting_find(txn, SLICE_LIT(MOVE_SETTING_FROM), &value)) {
		kind = SETTINGS_OLD_CYRUS;
		while (kind > SETTINGS_OLD_DOVECOT_23 &&
		       !slice_eq(value, slice_str(move_guard_kind_name(kind))))
			kind--;
	} else if (kind == SETTINGS_OLD_NONE ||
		   upgrade_keeps_closed(txn, CLOSED_MOVE_GUARD)) {
		return SETTINGS_OLD_NONE;
	}
	return directory_setting_find(txn, SLICE_LIT(MOVE_SETTING_ENDED),
				      &value)
		       ? SETTINGS_OLD_NONE
		       : kind;
}

/* In a Cyrus murder, MUPDATE says where each user lives. */
bool move_guard_awaits_backend(const struct node *node, struct store_txn *txn)
{
	unsigned kind = move_guard_kind(node, txn);
	struct directory_backend backend;

	if (kind == SETTINGS_OLD_NONE)
		return false;
	return kind == SETTINGS_OLD_CYRUS
		       ? !directory_has_backends(txn)
		       : !directory_backend_default(txn, &backend);
}

bool move_guard_awaits_backend_now(const struct node *node)
{
	struct store_txn *txn;
	bool awaits;

	if (!node_read_begin(node, 0, &txn))
		return true;
	awaits = move_guard_awaits_backend(node, txn);
	return !node_read_end(&txn) || awaits;
}

void move_guard_add_new_setting(uint64_t user_id, struct buf *out)
{
	buf_add_str(out, MOVE_SETTING_NEW);
	buf_add_u64(out, user_id);
}

bool move_guard_is_unsettled(struct store_txn *txn,
			     const struct directory_user *user)
{
	struct directory_backend backend;
	struct buf setting = { 0 };
	struct buf inbox = { 0 };
	struct slice value;
	bool unsettled;

	names_add_inbox(user->name, &inbox);
	move_guard_add_new_setting(user->id, &setting);
	unsettled = directory_user_home(txn, user->name, &backend) ==
			    DIRECTORY_HOME_LOCAL &&
		    !directory_tree_is_adopted(txn, buf_slice(&inbox)) &&
		    !directory_setting_find(txn, buf_slice(&setting), &value);
	buf_fini(&inbox);
	buf_fini(&setting);
	return unsettled;
}

static bool has_stand_in(struct store_txn *txn,
			 const struct directory_user *user)
{
	return user->mailboxes > 0 && move_guard_is_unsettled(txn, user);
}

bool move_guard_defers(const struct node *node, struct store_txn *txn,
		       const struct directory_user *user)
{
	if (move_guard_kind(node, txn) == SETTINGS_OLD_NONE ||
	    !has_stand_in(txn, user))
		return false;
	atomic_store(&node->server->last_guarded_user, user->id);
	return true;
}

static bool find_deferred(const struct node *node, struct store_txn *txn,
			  struct directory_user *user_r)
{
	uint64_t last = atomic_load(&node->server->last_guarded_user);
	bool found = last != 0 && undo_user_find(txn, last, user_r) &&
		     has_stand_in(txn, user_r);
	struct directory_walk walk;

	directory_user_walk(&walk, txn, SLICE_NONE);
	for (unsigned i = 0; !found && i < DESCRIBE_USERS_MAX &&
			     directory_user_next(&walk, user_r);
	     i++)
		found = has_stand_in(txn, user_r);
	directory_walk_end(&walk);
	return found;
}

void move_guard_describe(const struct node *node, struct buf *out)
{
	struct directory_user user;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return;
	if (move_guard_awaits_backend(node, txn))
		buf_add_str(out, "logins and mail are deferred until the old "
				 "server is known");
	else if (move_guard_kind(node, txn) != SETTINGS_OLD_NONE &&
		 find_deferred(node, txn, &user))
		buf_printf(out,
			   "logins and mail are deferred for users who were "
			   "created here and may have mail on the old server "
			   "(such as %.*s)",
			   SLICE_FMT(user.name));
	store_end(&txn);
}
