/*
 * Aliases, ACL groups and domains have no ids. The directory records when a
 * name last changed its meaning, so that an older membership or ACL entry is
 * not applied to a namesake. Also ROSTER_REJOIN.
 */
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/undo/undo_apply.h"

/* In place of a kind: the ASCII characters of a group's name that has others.
 */
#define KIND_OUTLINE 0

static struct store_key key_of(unsigned kind, struct slice name)
{
	struct store_key key = undo_text_key(UNDO_ROSTER, name);

	store_key_u8(&key, (uint8_t)kind);
	return key;
}

/*
 * An ACL may spell a group in any case, and apply has no Unicode tables. All
 * spellings share this key. False: the name is ASCII.
 */
static bool outline_key(struct slice name, struct store_key *key_r)
{
	struct buf outline = { 0 };
	bool differs;

	for (size_t i = 0; i < name.len; i++)
		if (name.data[i] < 0x80)
			buf_add_octet(&outline, name.data[i]);
	differs = outline.len < name.len;
	*key_r = key_of(KIND_OUTLINE, buf_slice(&outline));
	buf_fini(&outline);
	return differs;
}

void undo_roster_replaced(struct directory_apply *a, enum roster_kind kind,
			  struct slice name)
{
	const struct undo_row now = { .first = a->at->index,
				      .second = a->command->proposed_at_ms };
	struct store_key outline;
	struct undo_row old;

	if (!undo_row_find(a->txn, key_of(kind, name), &old))
		domain_remains_add_name(a, name);
	undo_row_put(a, key_of(kind, name), now);
	if (kind == ROSTER_GROUP && outline_key(name, &outline))
		undo_row_put(a, outline, now);
}

/* The row counts only while the alias exists, and a new alias writes it. */
void undo_alias_forget(struct directory_apply *a, struct slice name)
{
	if (!roster_exists(a->txn, ROSTER_ALIAS, name))
		undo_row_del(a, key_of(ROSTER_ALIAS, name));
}

static void copy_row(struct directory_apply *a, struct store_key from,
		     struct store_key to)
{
	struct undo_row row;

	if (undo_row_find(a->txn, from, &row))
		undo_row_put(
			a, to,
			(struct undo_row){ row.first, row.second, SLICE_NONE });
}

void undo_roster_moved(struct directory_apply *a, enum roster_kind kind,
		       struct slice from, struct slice to)
{
	struct store_key outline;

	copy_row(a, key_of(kind, from), key_of(kind, to));
	if (kind == ROSTER_GROUP && outline_key(to, &outline))
		copy_row(a, key_of(kind, from), outline);
}

static bool changed(struct store_txn *txn, struct store_key key,
		    struct undo_since since)
{
	struct undo_row row;

	if (!undo_row_find(txn, key, &row))
		return false;
	if (since.index != 0)
		return row.first > since.index;
	return since.time_ms != 0 && row.second > since.time_ms;
}

/* A rename replaces the alias "@domain". */
static struct slice renamed_since(struct store_txn *txn, struct slice domain,
				  struct undo_since since, struct arena *arena)
{
	struct slice alias = name_in_domain(SLICE_LIT(""), domain, arena);

	if (domain.len == 0 || !roster_name_ok(alias) ||
	    !changed(txn, key_of(ROSTER_ALIAS, alias), since))
		return SLICE_NONE;
	return former_domain_target(txn, domain);
}

struct slice undo_follow_domain(struct store_txn *txn, struct slice name,
				struct undo_since since, struct arena *arena)
{
	struct slice local, domain, moved;
	struct directory_user user;

	names_split_user(name, &local, &domain);
	domain = renamed_since(txn, domain, since, arena);
	if (domain.len == 0 || directory_user_find(txn, name, &user))
		return name;
	moved = name_in_domain(name, domain, arena);
	return moved.len <= ROSTER_NAME_MAX ? moved : name;
}

void undo_membership_follow(struct store_txn *txn, struct roster_entry *entry,
			    struct undo_since since, struct arena *arena)
{
	enum roster_kind owner =
		entry->kind == ROSTER_POSTER ? ROSTER_ALIAS : entry->kind;
	struct slice domain;

	if (entry->kind == ROSTER_DOMAIN) {
		domain = renamed_since(txn, entry->name, since, arena);
		if (domain.len > 0)
			entry->name = arena_slice(arena, domain);
	} else if (slice_has_prefix(entry->name, SLICE_LIT("@")) ||
		   !roster_exists(txn, owner, entry->name)) {
		entry->name =
			undo_follow_domain(txn, entry->name, since, arena);
	}
	entry->user = undo_follow_domain(txn, entry->user, since, arena);
}

bool undo_group_was_replaced(struct store_txn *txn, struct slice identifier,
			     struct undo_since since)
{
	const struct slice prefix = SLICE_LIT(ROSTER_GROUP_PREFIX);
	struct store_key outline;
	struct slice name;

	if (!slice_has_prefix_nocase(identifier, prefix))
		return false;
	name = slice_from(identifier, prefix.len);
	if (outline_key(name, &outline) &&
	    !roster_exists(txn, ROSTER_GROUP, name))
		return changed(txn, outline, since);
	return changed(txn, key_of(ROSTER_GROUP, name), since);
}

/* ---- rights to send as a user: the row of a name holds its user's id ---- */

static void note_holder(struct directory_apply *a, struct slice name)
{
	struct undo_row now = { 0 };
	struct directory_user user;
	struct store_key id;
	struct undo_row old;

	if (!directory_user_find(a->txn, name, &user))
		return;
	id = directory_number_key(user.id);
	if (undo_row_find(a->txn, key_of(ROSTER_SEND_AS, name), &old)) {
		if (slice_eq(old.bytes, store_key_slice(&id)))
			return;
		now.first = a->at->index;
		now.second = a->command->proposed_at_ms;
	} else {
		domain_remains_add_name(a, name);
	}
	now.bytes = store_key_slice(&id);
	undo_row_put(a, key_of(ROSTER_SEND_AS, name), now);
}

void undo_grant_note(struct directory_apply *a,
		     const struct roster_entry *entry)
{
	if (entry->kind != ROSTER_SEND_AS || entry->sources == 0)
		return;
	note_holder(a, entry->name);
	note_holder(a, entry->user);
}

/* Does the name mean another user or group than at `since`? */
static bool is_namesake(struct store_txn *txn, struct slice name,
			struct undo_since since)
{
	struct alias_member member = alias_member_parse(name);
	struct directory_user user;
	struct store_key id;
	struct undo_row row;

	if (member.kind == ALIAS_MEMBER_GROUP)
		return changed(txn, key_of(ROSTER_GROUP, member.name), since);
	if ((since.index == 0 && since.time_ms == 0) ||
	    !undo_row_find(txn, key_of(ROSTER_SEND_AS, name), &row) ||
	    !directory_user_find(txn, name, &user))
		return false;
	id = directory_number_key(user.id);
	return !slice_eq(row.bytes, store_key_slice(&id)) ||
	       changed(txn, key_of(ROSTER_SEND_AS, name), since);
}

/* ---- memberships ---- */

/* A new user gets the mail for the address, which the alias would take away. */
static bool is_new_user(struct store_txn *txn, const struct roster_entry *alias,
			struct undo_since since)
{
	struct directory_user user;
	struct slice local;
	struct slice domain;

	names_split_user(alias->name, &local, &domain);
	return since.index != 0 &&
	       (directory_user_find(txn, alias->name, &user) ||
		directory_user_find(txn, local, &user)) &&
	       user.created_index > since.index &&
	       !slice_eq(user.name, alias->user);
}

enum undo_loss undo_membership_check(struct store_txn *txn,
				     const struct roster_entry *entry,
				     struct undo_since since)
{
	return undo_membership_check_counted(
		txn, entry, since,
		rosters_of_user(txn, entry->kind, entry->user));
}

enum undo_loss undo_membership_check_counted(struct store_txn *txn,
					     const struct roster_entry *entry,
					     struct undo_since since,
					     size_t held)
{
	bool replaced = changed(txn, key_of(entry->kind, entry->name), since);

	if (roster_sources(txn, entry->kind, entry->name, entry->user) != 0)
		return UNDO_NO_LOSS;
	switch (entry->kind) {
	case ROSTER_ALIAS:
		if (roster_member_check(txn, entry, true) == ERR_CANNOT)
			return UNDO_ALIAS_TAKEN;
		if (roster_exists(txn, entry->kind, entry->name)
			    ? replaced
			    : is_new_user(txn, entry, since))
			return UNDO_ALIAS_TAKEN;
		break;
	case ROSTER_GROUP:
		if (replaced)
			return UNDO_GROUP_REPLACED;
		break;
	case ROSTER_DOMAIN:
		if (replaced || !directory_domain_is_added(txn, entry->name))
			return UNDO_DOMAIN_REMOVED;
		break;
	case ROSTER_POSTER:
		if (!alias_is_list(txn, entry->name) ||
		    changed(txn, key_of(ROSTER_ALIAS, entry->name), since))
			return UNDO_GRANT_GONE;
		break;
	case ROSTER_SEND_AS:
		if (roster_member_check(txn, entry, true) ||
		    is_namesake(txn, entry->name, since) ||
		    is_namesake(txn, entry->user, since))
			return UNDO_GRANT_GONE;
		break;
	}
	return roster_entry_fits(txn, entry, held) ? UNDO_NO_LOSS
						   : UNDO_ROSTER_FULL;
}

void undo_membership_add(struct directory_apply *a, struct roster_entry entry)
{
	entry.sources |=
		roster_sources(a->txn, entry.kind, entry.name, entry.user);
	roster_row_put(a->txn, a->scratch, &entry);
	undo_grant_note(a, &entry);
}

/* ---- ROSTER_REJOIN ---- */

enum err directory_apply_roster_rejoin(struct directory_apply *a,
				       struct directory_roster_rejoin *command)
{
	struct directory_user user;
	enum err err = roster_member_check(a->txn, &command->entry, true);

	if (err)
		return err;
	if (undo_membership_check(a->txn, &command->entry,
				  (struct undo_since){ 0 }))
		return ERR_LIMIT;
	undo_membership_add(a, command->entry);
	if (directory_user_find(a->txn, command->entry.user, &user))
		directory_event(a, DIRECTORY_EVENT_USER, user.id,
				command->entry.user);
	return ERR_NONE;
}
