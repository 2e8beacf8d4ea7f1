/*
 * Trees of mailboxes: where a name belongs, what is above it, rows with their
 * indexes.
 *
 * A personal tree belongs to its user's record, which says the group; a shared
 * one is known by any of its mailboxes, and by none it does not exist.
 * Failures: refusals, before anything is written.
 */
#include "base/slice_set.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/migration/migration_row.h"

void directory_keep_mailbox(struct directory_apply *a,
			    struct directory_mailbox *mailbox)
{
	mailbox->name = arena_slice(a->arena, mailbox->name);
	mailbox->location = arena_slice(a->arena, mailbox->location);
	mailbox->acl = arena_slice(a->arena, mailbox->acl);
}

bool directory_take_mailbox(struct directory_apply *a, struct slice name,
			    struct directory_mailbox *mailbox_r)
{
	if (!directory_mailbox_find(a->txn, name, mailbox_r))
		return false;
	directory_keep_mailbox(a, mailbox_r);
	return true;
}

bool directory_take_user(struct directory_apply *a, struct slice name,
			 struct directory_user *user_r)
{
	struct directory_keys *keys = &user_r->keys;

	if (!directory_user_find(a->txn, name, user_r))
		return false;
	user_r->name = arena_slice(a->arena, user_r->name);
	keys->hash = arena_slice(a->arena, keys->hash);
	keys->salt = arena_slice(a->arena, keys->salt);
	keys->stored_key = arena_slice(a->arena, keys->stored_key);
	keys->server_key = arena_slice(a->arena, keys->server_key);
	return true;
}

/* ---- places ---- */

bool directory_take_owner(struct directory_apply *a, struct slice name,
			  struct directory_user *user_r)
{
	struct buf owner = { 0 };
	bool found = names_add_owner(name, &owner) &&
		     directory_take_user(a, buf_slice(&owner), user_r);

	buf_fini(&owner);
	return found;
}

static enum err place_personal(struct directory_apply *a, struct slice name,
			       struct directory_place *place)
{
	if (!directory_take_owner(a, name, &place->user))
		return ERR_NONEXISTENT_PARENT;
	place->personal = true;
	place->group = place->user.group;
	place->root = place->user.id;
	return ERR_NONE;
}

bool directory_tree_first(struct store_txn *txn, struct slice name,
			  struct directory_mailbox *mailbox_r)
{
	struct slice root = names_root(name);
	struct directory_walk walk;
	struct buf prefix = { 0 };
	bool found;

	if (directory_mailbox_find(txn, root, mailbox_r))
		return true;
	buf_add_slice(&prefix, root);
	buf_add_octet(&prefix, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&prefix), SLICE_NONE);
	found = directory_mailbox_next(&walk, mailbox_r);
	directory_walk_end(&walk);
	buf_fini(&prefix);
	return found;
}

enum err directory_place_find(struct directory_apply *a, struct slice name,
			      struct directory_place *place_r)
{
	struct directory_mailbox mailbox;

	memset(place_r, 0, sizeof(*place_r));
	if (names_is_personal(name)) {
		enum err err = place_personal(a, name, place_r);

		if (err != ERR_NONE)
			return err;
		/* Those of foreign servers say nothing of his. */
		if (!directory_tree_first(a->txn, name, &mailbox) ||
		    mailbox.group == 0)
			return ERR_NONE;
	} else if (directory_tree_first(a->txn, name, &mailbox)) {
		place_r->group = mailbox.group;
		place_r->root = mailbox.root;
	} else {
		place_r->fresh = true;
		return ERR_NONE;
	}
	if (mailbox.group == 0)
		return ERR_CANNOT;
	return mailbox.state == DIRECTORY_MOVING ? ERR_INUSE : ERR_NONE;
}

enum err directory_place_choose(struct directory_apply *a,
				struct directory_place *place, uint32_t group)
{
	struct directory_group record;

	if (!place->fresh)
		return ERR_NONE;
	if (group == 0)
		group = directory_group_for_home(a->txn);
	else if (!directory_group_find(a->txn, group, &record))
		return ERR_NOTFOUND;
	place->group = group;
	return group == 0 ? ERR_UNAVAILABLE : ERR_NONE;
}

void directory_homes_add(struct directory_apply *a, uint32_t group, int more)
{
	struct directory_group record;

	if (!directory_group_find(a->txn, group, &record))
		return;
	/* Before level 14, `acme` was not counted beside a domain acme.com. */
	if (more < 0 && record.homes == 0)
		return;
	record.homes = more > 0 ? record.homes + 1 : record.homes - 1;
	record.zone = arena_slice(a->arena, record.zone);
	directory_group_row_put(a->txn, a->scratch, &record);
	directory_event(a, DIRECTORY_EVENT_GROUP, group, SLICE_NONE);
}

void directory_place_begin(struct directory_apply *a,
			   struct directory_place *place, uint64_t root)
{
	if (!place->fresh)
		return;
	place->root = root != 0 ? root : directory_new_id(a);
	place->fresh = false;
	directory_homes_add(a, place->group, 1);
}

void directory_tree_left(struct directory_apply *a, struct slice name,
			 uint32_t group)
{
	struct directory_mailbox mailbox;

	if (!names_is_personal(name) &&
	    !directory_tree_first(a->txn, name, &mailbox))
		directory_homes_add(a, group, -1);
}

/* ---- superior names ---- */

/* Without a superior: the owner has all rights, a shared one what is given. */
static struct slice first_acl(struct directory_apply *a, struct slice name,
			      struct slice acl)
{
	struct acl_entry entry = { .rights = RIGHTS_ALL };
	struct buf owner = { 0 };
	struct buf list = { 0 };
	struct slice result = acl;

	if (names_add_owner(name, &owner)) {
		entry.identifier = buf_slice(&owner);
		acl_add_entry(&entry, &list);
		result = arena_slice(a->arena, buf_slice(&list));
	}
	buf_fini(&owner);
	buf_fini(&list);
	return result;
}

enum err directory_superiors_find(struct directory_apply *a, struct slice name,
				  struct slice acl,
				  struct directory_superiors *sup_r)
{
	struct directory_mailbox above;

	*sup_r = (struct directory_superiors){
		.names = arena_zalloc(a->arena, DIRECTORY_DEPTH_MAX,
				      sizeof(*sup_r->names)),
	};
	/* Sharing an INBOX must not share its owner's calendars. */
	while (!names_is_collection(name) && names_parent(name, &name)) {
		if (directory_mailbox_find(a->txn, name, &above)) {
			sup_r->acl = arena_slice(a->arena, above.acl);
			return above.group == 0 ? ERR_CANNOT : ERR_NONE;
		}
		if (!names_is_inbox_shadow(name))
			sup_r->names[sup_r->count++] = name;
	}
	sup_r->acl = first_acl(a, name, acl);
	return ERR_NONE;
}

bool directory_is_beside_inbox(struct store_txn *txn, struct slice name)
{
	struct directory_mailbox above;

	if (!names_is_personal(name))
		return false;
	while (names_parent(name, &name) && !names_is_inbox_shadow(name)) {
		if (names_is_root(name))
			return true;
		if (directory_mailbox_find(txn, name, &above))
			break;
	}
	return false;
}

void directory_superiors_restrict(struct directory_apply *a, struct slice name,
				  uint8_t privacy,
				  struct directory_superiors *sup)
{
	if ((privacy & DIRECTORY_NO_SUPERIORS) && sup->count > 0 &&
	    !names_is_root(sup->names[sup->count - 1]))
		sup->count = 0;
	sup->is_private = (privacy & DIRECTORY_PRIVATE_ALL) ||
			  ((privacy & DIRECTORY_PRIVATE_TOP) &&
			   directory_is_beside_inbox(a->txn, name));
	sup->are_private =
		sup->is_private || ((privacy & DIRECTORY_PRIVATE_SUPERIORS) &&
				    names_is_personal(name));
	if (sup->is_private)
		sup->acl = first_acl(a, name, SLICE_NONE);
}

uint64_t directory_superiors_weight(struct directory_apply *a,
				    const struct directory_superiors *sup)
{
	struct slice acl = sup->acl;
	uint64_t weight;

	if (sup->count > 0 && sup->are_private)
		acl = first_acl(a, sup->names[0], SLICE_NONE);
	weight = sup->count * mailbox_weight(0, acl);
	for (uint32_t i = 0; i < sup->count; i++)
		weight += sup->names[i].len;
	return weight;
}

void directory_superiors_make(struct directory_apply *a,
			      const struct directory_place *place,
			      const struct directory_superiors *sup)
{
	for (uint32_t i = sup->count; i-- > 0;) {
		struct slice name = sup->names[i];
		struct slice acl = sup->are_private
					   ? first_acl(a, name, SLICE_NONE)
					   : sup->acl;
		uint64_t id = directory_mailbox_make(a, place, name, acl).id;

		/* Private superiors pass the denials on to the new mailbox. */
		if (!sup->is_private)
			undo_denials_inherit(a, name, id);
	}
}

/* ---- rows with their indexes ---- */

/* For more searches of one ACL, a set is cheaper. */
#define ACL_SEARCHES_MAX 4

static void by_acl_put(struct directory_apply *a, uint64_t id, struct slice acl)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		struct store_key key =
			directory_by_acl_key(entry.identifier, id);

		store_put(a->txn, DIRECTORY_TABLE_BY_ACL, store_key_slice(&key),
			  ROW_VERSION, SLICE_NONE);
	}
}

static void by_acl_del(struct directory_apply *a, uint64_t id, struct slice acl)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		struct store_key key =
			directory_by_acl_key(entry.identifier, id);

		store_del(a->txn, DIRECTORY_TABLE_BY_ACL,
			  store_key_slice(&key));
	}
}

/*
 * Appends the entries of `acl` whose identifiers `other` lacks. Most have the
 * same position in both, and need no set.
 */
static void add_difference(struct slice acl, struct slice other,
			   struct buf *out)
{
	struct slice_set identifiers = { 0 };
	struct slice beside = other;
	struct acl_entry entry;
	struct acl_entry twin;
	unsigned searches = 0;

	while (acl_next(&acl, &entry)) {
		bool found = acl_next(&beside, &twin) &&
			     slice_eq(entry.identifier, twin.identifier);

		if (!found && ++searches <= ACL_SEARCHES_MAX) {
			found = acl_has_identifier(other, entry.identifier);
		} else if (!found) {
			while (acl_next(&other, &twin))
				slice_set_add(&identifiers, twin.identifier);
			found = slice_set_has(&identifiers, entry.identifier);
		}
		entry.rights = 0; /* the index has none */
		if (!found)
			acl_add_entry(&entry, out);
	}
	slice_set_fini(&identifiers);
}

/* Each identifier's row is on another page, so only changes are written. */
static void by_acl_change(struct directory_apply *a, uint64_t id,
			  struct slice before, struct slice after)
{
	struct buf entries = { 0 };

	if (slice_eq(before, after))
		return;
	add_difference(before, after, &entries);
	by_acl_del(a, id, buf_slice(&entries));
	buf_clear(&entries);
	add_difference(after, before, &entries);
	by_acl_put(a, id, buf_slice(&entries));
	buf_fini(&entries);
}

static void by_id_put(struct directory_apply *a,
		      const struct directory_mailbox *mailbox)
{
	struct store_key key = directory_number_key(mailbox->id);

	row_put_bytes(a->txn, a->scratch, DIRECTORY_TABLE_BY_ID,
		      store_key_slice(&key), NAMES_MAILBOX_MAX, mailbox->name);
}

static void by_id_del(struct directory_apply *a,
		      const struct directory_mailbox *mailbox)
{
	struct store_key key = directory_number_key(mailbox->id);

	store_del(a->txn, DIRECTORY_TABLE_BY_ID, store_key_slice(&key));
}

void directory_mailbox_relink(struct directory_apply *a,
			      const struct directory_mailbox *mailbox,
			      struct slice old_acl)
{
	directory_mailbox_put(a->txn, a->scratch, mailbox);
	if (directory_mailbox_is_indexed(mailbox)) {
		by_id_put(a, mailbox);
		by_acl_change(a, mailbox->id, old_acl, mailbox->acl);
	}
	directory_mailbox_changed(a, mailbox->name, mailbox->id);
}

void directory_mailbox_unlink(struct directory_apply *a,
			      const struct directory_mailbox *mailbox)
{
	struct store_key name = directory_name_key(mailbox->name);

	store_del(a->txn, DIRECTORY_TABLE_MAILBOX, store_key_slice(&name));
	if (directory_mailbox_is_indexed(mailbox))
		directory_uidvalidity_leave(a, mailbox);
	directory_mailbox_gone(a, mailbox->name, mailbox->id);
}

void directory_mailbox_insert(struct directory_apply *a,
			      const struct directory_mailbox *mailbox)
{
	directory_mailbox_relink(a, mailbox, SLICE_NONE);
}

void directory_mailbox_remove(struct directory_apply *a,
			      const struct directory_mailbox *mailbox)
{
	if (directory_mailbox_is_indexed(mailbox)) {
		by_id_del(a, mailbox);
		by_acl_del(a, mailbox->id, mailbox->acl);
	}
	directory_mailbox_unlink(a, mailbox);
}

void directory_mailbox_set_acl(struct directory_apply *a,
			       struct directory_mailbox *mailbox,
			       struct slice acl)
{
	struct slice old_acl = mailbox->acl;

	mailbox->acl = acl;
	mailbox->changed_index = a->at->index;
	directory_mailbox_put(a->txn, a->scratch, mailbox);
	if (directory_mailbox_is_indexed(mailbox))
		by_acl_change(a, mailbox->id, old_acl, acl);
	directory_mailbox_changed(a, mailbox->name, mailbox->id);
}

struct directory_mailbox
directory_mailbox_make(struct directory_apply *a,
		       const struct directory_place *place, struct slice name,
		       struct slice acl)
{
	struct directory_mailbox mailbox = {
		.name = name,
		.id = directory_new_id(a),
		.state = DIRECTORY_ACTIVE,
		.group = place->group,
		.root = place->root,
		.acl = acl,
		.uidvalidity = directory_new_uidvalidity(a),
		.created_index = a->at->index,
		.changed_index = a->at->index,
	};

	row_want(a->txn, place->group != 0 && place->root != 0);
	directory_mailbox_insert(a, &mailbox);
	return mailbox;
}

/* ---- special uses ---- */

void directory_uses_set(struct directory_user *user, uint8_t uses,
			uint64_t mailbox)
{
	directory_uses_clear(user, mailbox);
	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if ((uses >> i & 1) != 0)
			user->special_use[i] = mailbox;
}

void directory_uses_clear(struct directory_user *user, uint64_t mailbox)
{
	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if (user->special_use[i] == mailbox)
			user->special_use[i] = 0;
}

bool directory_uses_taken(const struct directory_user *user, uint8_t uses,
			  uint64_t mailbox)
{
	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if ((uses >> i & 1) != 0 && user->special_use[i] != 0 &&
		    user->special_use[i] != mailbox)
			return true;
	return false;
}
