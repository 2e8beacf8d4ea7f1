/*
 * The owner, the rights and the POP3 UIDLs of a deleted mailbox.
 */
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/undo/undo_apply.h"

/*
 * A rename removes the new name from the ACLs of deleted mailboxes, and renames
 * the user's own entries. An old intent has no better evidence of its owner.
 */
static bool administers(const struct directory_intent *intent,
			struct slice user)
{
	struct slice acl = intent->acl;
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (!entry.negative && slice_eq(entry.identifier, user))
			return (entry.rights & RIGHT_ADMIN) != 0;
	return false;
}

enum undo_ownership undo_ownership_of(struct store_txn *txn,
				      const struct directory_intent *intent,
				      const struct directory_user *user)
{
	struct directory_history history;

	if (intent->root != 0)
		return intent->root == user->id ? UNDO_OWNED : UNDO_NOT_OWNED;
	if (!names_is_owner(intent->name, user->name) ||
	    intent->since_index < user->created_index)
		return UNDO_NOT_OWNED;
	directory_history_get(txn, user->id, &history);
	if (history.former_name.len == 0)
		return UNDO_OWNED;
	return intent->group == user->group && administers(intent, user->name)
		       ? UNDO_PROBABLY_OWNED
		       : UNDO_PROBABLY_NOT_OWNED;
}

void undo_mailbox_deleted(struct directory_apply *a,
			  const struct directory_mailbox *mailbox,
			  struct directory_intent *intent)
{
	if (!undo_is_on(a))
		return;
	tree_bounds_keep(a, mailbox);
	intent->root = mailbox->root;
	intent->acl = undo_rights_park_all(a, mailbox);
	if (names_is_inbox(mailbox->name))
		undo_row_put(a, undo_key(UNDO_UIDLS, mailbox->id),
			     (struct undo_row){ .first = mailbox->uidvalidity,
						.second = mailbox->root });
}

static void drop_rows(struct directory_apply *a, uint64_t mailbox)
{
	struct slice name;

	if (!directory_mailbox_name_of(a->txn, mailbox, &name))
		directory_rosters_follow_folder(a, mailbox, 0);
	tree_bounds_release(a, mailbox);
	undo_rights_drop(a, mailbox);
	undo_row_del(a, undo_key(UNDO_UIDLS, mailbox));
}

static void set_state(struct directory_apply *a,
		      struct directory_mailbox *mailbox,
		      enum directory_state state)
{
	directory_keep_mailbox(a, mailbox);
	mailbox->state = state;
	mailbox->changed_index = a->at->index;
	directory_mailbox_insert(a, mailbox);
}

/*
 * Carried UIDLs are stored by UID, so their messages must keep their UIDs. The
 * INBOX is in quarantine meanwhile, or a delivery could take one.
 */
void undo_mailbox_undeleted(struct directory_apply *a, uint64_t deleted,
			    struct directory_intent *restore)
{
	struct directory_mailbox inbox;
	struct undo_row old;

	if (names_is_inbox(restore->name) &&
	    undo_row_find(a->txn, undo_key(UNDO_UIDLS, deleted), &old) &&
	    old.second == restore->root &&
	    old.first == uidls_uidvalidity(a->txn, restore->root) &&
	    directory_mailbox_find(a->txn, restore->name, &inbox)) {
		set_state(a, &inbox, DIRECTORY_QUARANTINED);
		restore->step = UNDO_STEP_SAME_UIDS;
		directory_intent_put(a->txn, a->scratch, restore);
	}
	drop_rows(a, deleted);
}

/* If an administrator has ended the quarantine early, UIDs may differ. */
static void open_inbox(struct directory_apply *a, uint64_t id)
{
	struct directory_mailbox inbox;

	if (!directory_mailbox_find_id(a->txn, id, &inbox) ||
	    inbox.state != DIRECTORY_QUARANTINED)
		return;
	set_state(a, &inbox, DIRECTORY_ACTIVE);
	uidls_follow(a, &inbox, uidls_uidvalidity(a->txn, inbox.root));
}

void undo_intent_ended(struct directory_apply *a,
		       struct directory_intent intent)
{
	uint64_t id;

	if (!undo_is_on(a))
		return;
	if (intent.kind == DIRECTORY_INTENT_FORGET)
		undo_forgetting_set(a, intent.root, intent.name, false);
	undo_account_release(a, &intent);
	while (directory_intent_next_id(&intent, &id)) {
		if (intent.kind == DIRECTORY_INTENT_PURGE)
			drop_rows(a, id);
		else if (intent.kind == DIRECTORY_INTENT_RESTORE &&
			 intent.step == UNDO_STEP_SAME_UIDS)
			open_inbox(a, id);
	}
}
