/*
 * Finds the commands that would include another domain (domain_overlap.h).
 */
#include "cluster/directory/mailboxes/domain_overlap.h"

#include "base/feature/feature.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/accounts/people.h"

/* Adds the name whose subtree the command renames, moves or deletes, if any. */
static void add_top(uint16_t kind, struct slice body, struct buf *top)
{
	struct directory_user_rename renaming;
	struct directory_user_remove removal;
	struct directory_move_user move;
	struct directory_rename folder;

	if (kind == DIRECTORY_USER_RENAME &&
	    !directory_user_rename_decode(body, &renaming))
		names_add_inbox(renaming.from, top);
	if (kind == DIRECTORY_USER_REMOVE &&
	    !directory_user_remove_decode(body, &removal))
		names_add_inbox(removal.name, top);
	if (kind == DIRECTORY_MOVE_USER &&
	    !directory_move_user_decode(body, &move) &&
	    move.action == DIRECTORY_MOVE_BEGIN)
		names_add_inbox(move.name, top);
	/* Renaming an INBOX leaves its subfolders alone. */
	if (kind == DIRECTORY_RENAME &&
	    !directory_rename_decode(body, &folder) &&
	    !names_is_inbox(folder.from))
		buf_add_slice(top, folder.from);
}

static bool has_other_domain(struct store_txn *txn, struct slice prefix)
{
	/* RENAME refuses a larger shared tree itself. */
	size_t left = names_is_personal(prefix) ? SIZE_MAX : DIRECTORY_TREE_MAX;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	bool found = false;

	directory_mailbox_walk(&walk, txn, prefix, SLICE_NONE);
	while (!found && left-- > 0 && directory_mailbox_next(&walk, &mailbox))
		found = names_domain(mailbox.name).len > 0;
	directory_walk_end(&walk);
	return found;
}

bool domain_overlap_refuses(struct store_txn *txn, uint16_t kind,
			    struct slice body, struct buf *why)
{
	struct directory_counters counters;
	struct buf prefix = { 0 };
	bool refuses = false;

	directory_counters_get(txn, &counters);
	if (level_has(counters.feature_level, FEATURE_TREES_END_AT_DOMAINS))
		return false;
	add_top(kind, body, &prefix);
	if (prefix.len > 0 && names_domain(buf_slice(&prefix)).len == 0) {
		buf_add_octet(&prefix, '.');
		refuses = has_other_domain(txn, buf_slice(&prefix));
	}
	if (refuses)
		buf_printf(why,
			   "below feature level %u, this would include the "
			   "mailboxes of a domain that begins with \"%s\"; "
			   "upgrade all nodes and run `murderctl upgrade "
			   "finish` first",
			   feature_level(FEATURE_TREES_END_AT_DOMAINS),
			   buf_cstr(&prefix));
	buf_fini(&prefix);
	return refuses;
}
