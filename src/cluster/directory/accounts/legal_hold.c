/*
 * The row of legal_hold.h, in the table PROFILE. Its key is that of the profile
 * and one more byte, so it comes before the user's credentials.
 */
#include "cluster/directory/accounts/legal_hold.h"

#include "base/feature/feature.h"
#include "cluster/directory/accounts/removal_progress.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/directory/undo/erasure.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/xref.h"

#define TABLE DIRECTORY_TABLE_PROFILE

static struct store_key key_of(uint64_t user_id)
{
	struct store_key key = directory_number_key(user_id);

	store_key_u64(&key, 0);
	store_key_u8(&key, 'H');
	return key;
}

static void hold_fields(struct codec *codec, struct legal_hold *hold)
{
	codec_var64(codec, &hold->since_ms);
	codec_var64(codec, &hold->limit);
	codec_bytes(codec, &hold->caller, LEGAL_HOLD_TEXT_MAX);
	codec_bytes(codec, &hold->reason, LEGAL_HOLD_TEXT_MAX);
}

bool legal_hold_find(struct store_txn *txn, uint64_t user_id,
		     struct legal_hold *hold_r)
{
	struct store_key key = key_of(user_id);

	*hold_r = (struct legal_hold){ .caller = SLICE_NONE };
	return user_id != 0 &&
	       ROW_GET(txn, TABLE, store_key_slice(&key), hold_fields, hold_r);
}

bool legal_hold_is_on(struct store_txn *txn, uint64_t user_id)
{
	struct legal_hold hold;

	return legal_hold_find(txn, user_id, &hold);
}

/* An intent of an early release does not have the id. */
static uint64_t owner_of(struct store_txn *txn,
			 const struct directory_intent *intent)
{
	struct directory_user user;
	struct buf name = { 0 };
	uint64_t id = intent->root;

	if (id == 0 && names_add_owner(intent->name, &name) &&
	    directory_user_find(txn, buf_slice(&name), &user) &&
	    undo_ownership_of(txn, intent, &user) != UNDO_NOT_OWNED)
		id = user.id;
	buf_fini(&name);
	return id;
}

uint64_t legal_hold_keeper(struct store_txn *txn,
			   const struct directory_intent *intent)
{
	uint64_t owner =
		directory_intent_keeps(intent, 0) ? owner_of(txn, intent) : 0;

	return legal_hold_is_on(txn, owner) ? owner : 0;
}

void legal_hold_each_deleted(struct store_txn *txn,
			     const struct directory_user *user,
			     legal_hold_visit *visit, void *arg)
{
	struct intent_search search = { .txn = txn, .owner = user->name };
	struct directory_intent intent;

	while (intent_search_next(&search, &intent)) {
		struct directory_mailbox deleted = {
			.name = intent.name,
			.state = DIRECTORY_ACTIVE,
			.group = intent.group,
			.root = user->id,
			.special_use = intent.special_use,
			.is_collection = names_is_collection(intent.name),
		};

		if (legal_hold_keeper(txn, &intent) != user->id)
			continue;
		while (directory_intent_next_id(&intent, &deleted.id))
			visit(arg, &deleted);
	}
}

/* The second lookup lends a name that outlasts the buffer. */
bool legal_hold_find_inbox(struct store_txn *txn, uint64_t user_id,
			   struct directory_mailbox *inbox_r)
{
	struct directory_user user;
	struct buf name = { 0 };
	bool found;

	if (!undo_user_find(txn, user_id, &user))
		return false;
	names_add_inbox(user.name, &name);
	found = directory_mailbox_find(txn, buf_slice(&name), inbox_r) &&
		directory_mailbox_find_id(txn, inbox_r->id, inbox_r);
	buf_fini(&name);
	return found;
}

bool legal_hold_find_deleted(struct store_txn *txn, uint64_t id,
			     struct directory_mailbox *mailbox_r)
{
	uint64_t root = tree_bounds_deleted_root(txn, id);

	if (!legal_hold_is_on(txn, root) ||
	    !legal_hold_find_inbox(txn, root, mailbox_r))
		return false;
	mailbox_r->id = id;
	return true;
}

/* ---- PROFILE_LEGAL_HOLD ---- */

void legal_hold_edit_fields(struct codec *codec, struct legal_hold_edit *edit)
{
	edit->change = codec_enum(codec, edit->change, LEGAL_HOLD_PLACE,
				  LEGAL_HOLD_END);
	codec_show_flag(codec, "end", edit->change == LEGAL_HOLD_END);
	if (edit->change != LEGAL_HOLD_END)
		hold_fields(codec, &edit->hold);
}

static enum err may_place(struct store_txn *txn,
			  const struct directory_user *user)
{
	struct directory_backend backend;

	if (erasure_find(txn, user->id, NULL))
		return ERR_GONE;
	if (directory_user_is_migrating(txn, user->name) ||
	    removal_progress_get(txn, user->id).index != 0)
		return ERR_INUSE;
	if (directory_user_home(txn, user->name, &backend) !=
		    DIRECTORY_HOME_LOCAL ||
	    way_back_state_of(txn, user->id) == WAY_BACK_CLOSED)
		return ERR_CANNOT;
	return ERR_NONE;
}

static enum err place(struct directory_apply *a,
		      const struct directory_user *user,
		      const struct legal_hold_edit *edit)
{
	struct store_key key = key_of(user->id);
	struct legal_hold hold;

	if (!legal_hold_find(a->txn, user->id, &hold)) {
		enum err err = may_place(a->txn, user);

		if (err)
			return err;
		hold = edit->hold;
	}
	if (edit->change == LEGAL_HOLD_PLACE_WITH_LIMIT)
		hold.limit = edit->hold.limit;
	if (edit->hold.reason.len > 0)
		hold.reason = edit->hold.reason;
	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), hold_fields,
		hold);
	undo_note_name(a, user->id, user->name);
	return ERR_NONE;
}

enum err legal_hold_apply(struct directory_apply *a,
			  const struct directory_user *user,
			  const struct legal_hold_edit *edit)
{
	struct store_key key = key_of(user->id);
	struct directory_intent intent = {
		.kind = DIRECTORY_INTENT_LEGAL_HOLD,
		.group = user->group,
		.root = user->id,
	};
	enum err err = ERR_NONE;

	if (!level_has(a->counters.feature_level, FEATURE_LEGAL_HOLD))
		return ERR_INVALID; /* as an older release reads it */
	if (edit->change == LEGAL_HOLD_END)
		store_del(a->txn, TABLE, store_key_slice(&key));
	else
		err = place(a, user, edit);
	if (!err)
		(void)directory_new_intent(a, &intent);
	return err;
}
