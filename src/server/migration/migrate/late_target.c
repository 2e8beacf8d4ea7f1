/*
 * Chooses the mailbox for the late mail of an old folder. It is the first of:
 *
 *   the mailbox that the folder was migrated to, whatever its name is now;
 *   the one that got the folder's late mail before, likewise;
 *   the one of that name, below where its parent is by these rules.
 *
 * A user's mail stays in that user's tree. A folder in the Trash counts as
 * deleted, because many clients delete folders by moving them there.
 */
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "cluster/directory/undo/undo.h"
#include "node/settings/special_use.h"
#include "server/migration/migrate/late_impl.h"

struct lookup {
	const struct late_mail *search;
	struct store_txn *txn;
	struct slice marks;
	struct slice top; /* the tree's name now */
};

static bool is_in_trash(const struct lookup *lookup, struct slice name)
{
	const struct settings *settings = lookup->search->flow.node->settings;
	struct directory_mailbox parent;

	while (names_parent(name, &name))
		if (directory_mailbox_find(lookup->txn, name, &parent) &&
		    special_use_for_owner(settings, lookup->txn, &parent) &
			    DIRECTORY_USE_TRASH)
			return true;
	return false;
}

static bool may_take(const struct lookup *lookup,
		     const struct directory_mailbox *mailbox)
{
	if (!directory_is_served(mailbox))
		return false;
	if (!names_is_personal(lookup->top))
		return !names_is_personal(mailbox->name);
	return slice_eq(names_root(mailbox->name), lookup->top) &&
	       !is_in_trash(lookup, mailbox->name);
}

static bool find_migrated(const struct lookup *lookup,
			  const struct folder *folder,
			  struct directory_mailbox *mailbox_r)
{
	uint32_t uidvalidity =
		late_marked_uidvalidity(lookup->marks, buf_slice(&folder->raw));
	uint64_t id = directory_uidvalidity_holder(
		lookup->txn, buf_slice(&folder->name), uidvalidity);

	return id != 0 &&
	       directory_mailbox_find_id(lookup->txn, id, mailbox_r) &&
	       may_take(lookup, mailbox_r);
}

/* By UIDVALIDITY, because a restore from a backup changes the ids. */
static bool find_earlier(const struct lookup *lookup,
			 const struct folder *folder,
			 struct directory_mailbox *mailbox_r)
{
	const struct late_source source = { buf_slice(&folder->raw),
					    folder->status.uidvalidity };
	struct directory_mailbox mailbox;
	struct uidset values = { 0 };
	struct directory_walk walk;
	struct buf prefix = { 0 };
	unsigned found = 0;
	uint64_t id = 0;

	late_set_get(lookup->marks, source, LATE_TARGETS, &values);
	buf_printf(&prefix, "%.*s.", SLICE_FMT(lookup->top));
	directory_mailbox_walk(&walk, lookup->txn, buf_slice(&prefix),
			       SLICE_NONE);
	while (values.count > 0 && directory_subtree_next(&walk, &mailbox)) {
		if (uidset_has(&values, mailbox.uidvalidity) &&
		    may_take(lookup, &mailbox)) {
			id = mailbox.id;
			found++;
		}
	}
	directory_walk_end(&walk);
	buf_fini(&prefix);
	uidset_fini(&values);
	return found == 1 &&
	       directory_mailbox_find_id(lookup->txn, id, mailbox_r);
}

/* Appends the name here of the folder that has the internal name `old`. */
static void add_name(const struct lookup *lookup, struct slice old,
		     struct buf *out)
{
	struct slice level = old;
	struct directory_mailbox mailbox;

	while (!names_is_inbox(level)) {
		const struct folder *folder =
			pull_folder_find(lookup->search->pull, level);

		if (folder && folder->listed &&
		    (find_migrated(lookup, folder, &mailbox) ||
		     find_earlier(lookup, folder, &mailbox))) {
			buf_add_slice(out, mailbox.name);
			buf_add_slice(out, slice_from(old, level.len));
			return;
		}
		if (names_is_root(level) || !names_parent(level, &level))
			break;
	}
	buf_add_slice(out, lookup->top);
	buf_add_slice(out, slice_from(old, lookup->search->copy.top.len));
}

/* Only a folder that is shared exactly like its parent there. */
static bool may_inherit(const struct pull *pull)
{
	const struct folder *folder = pull->folder;
	const struct folder *parent;
	struct slice name;

	if (!folder->has_acl || !pull_folder_is_shared(pull, folder) ||
	    !names_parent(buf_slice(&folder->name), &name))
		return false;
	parent = pull_folder_find(pull, name);
	return parent && parent->has_acl &&
	       slice_eq(buf_slice(&parent->acl.text),
			buf_slice(&folder->acl.text));
}

bool late_target_find(struct late_mail *search, struct store_txn *txn,
		      struct slice marks)
{
	struct lookup lookup = { search, txn, marks, search->copy.top };
	struct late_target *target = &search->target;
	struct directory_mailbox inbox = { 0 };
	struct directory_mailbox mailbox;
	struct directory_user user = { 0 };
	struct buf top = { 0 };

	buf_clear(&target->name);
	buf_clear(&target->owner);
	if (names_is_personal(search->copy.top)) {
		if (!undo_user_find(txn, search->copy.root, &user))
			return false;
		buf_add_slice(&target->owner, user.name);
		names_add_inbox(user.name, &top);
		lookup.top = buf_slice(&top);
		(void)directory_mailbox_find(txn, lookup.top, &inbox);
	} else if (!directory_user_find(txn, search->copy.login, &user)) {
		user.id = 0;
	}
	add_name(&lookup, buf_slice(&search->pull->folder->name),
		 &target->name);
	if (!directory_mailbox_find(txn, buf_slice(&target->name), &mailbox) ||
	    !directory_is_served(&mailbox))
		mailbox = (struct directory_mailbox){ 0 };
	target->mailbox = mailbox.id;
	target->root = mailbox.root;
	target->group = mailbox.group;
	target->uidvalidity = mailbox.uidvalidity;
	target->reader = user.id;
	target->records = inbox.group == mailbox.group ? inbox.id : mailbox.id;
	target->inherits = may_inherit(search->pull);
	buf_fini(&top);
	return true;
}
