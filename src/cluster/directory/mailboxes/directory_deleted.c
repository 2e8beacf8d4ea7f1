/*
 * UNDELETE and PURGE: the two early ends of a deleted mailbox's retention.
 *
 * Both replace the mailbox's PURGE intent by a new one, so only one of them can
 * succeed. A sealed mailbox id never comes back to life: its mail moves into a
 * new mailbox. Failures are refusals, before anything is written.
 */
#include <inttypes.h>

#include "base/feature/feature.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/members/vacant_group.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/xref.h"

/* Copies the slices to the arena, so that writing may begin. */
static enum err take_intent(struct directory_apply *a, uint64_t id,
			    struct directory_intent *intent_r)
{
	if (!directory_intent_find(a->txn, id, intent_r) ||
	    intent_r->kind != DIRECTORY_INTENT_PURGE)
		return ERR_NOTFOUND;
	intent_r->name = arena_slice(a->arena, intent_r->name);
	intent_r->ids = arena_slice(a->arena, intent_r->ids);
	intent_r->acl = arena_slice(a->arena, intent_r->acl);
	intent_r->deleter = SLICE_NONE; /* it is listed no longer */
	return ERR_NONE;
}

static void drop_intent(struct directory_apply *a, uint64_t id)
{
	xref_write_intent(a->txn, id, NULL);
}

/* ---- PURGE ---- */

void directory_purge_fields(struct codec *codec,
			    struct directory_purge *command)
{
	codec_var64(shown_as(codec, "intent"), &command->intent);
}

enum err directory_apply_purge(struct directory_apply *a,
			       struct directory_purge *command)
{
	struct directory_intent intent;
	enum err err = take_intent(a, command->intent, &intent);

	if (err)
		return err;
	if (legal_hold_keeper(a->txn, &intent) != 0)
		return ERR_HELD;
	drop_intent(a, intent.id);
	intent.not_before_ms = 0;
	(void)directory_new_intent(a, &intent);
	group_dissolve_if_lost(a, intent.group);
	return ERR_NONE;
}

/* ---- UNDELETE ---- */

struct undeletion {
	struct directory_undelete command;
	struct directory_intent intent;
	struct directory_place place;
	uint64_t *ids;       /* of the deleted mailboxes; in the arena */
	struct slice *names; /* of their successors; likewise */
	uint32_t count;
};

bool directory_is_being_restored(struct directory_apply *a, uint64_t mailbox)
{
	struct directory_intent intent;
	struct intent_search search = { .txn = a->txn, .other_work = true };
	bool found = false;
	uint64_t id;

	while (!found && intent_search_next(&search, &intent))
		while (intent.kind == DIRECTORY_INTENT_RESTORE &&
		       directory_intent_next_id(&intent, &id))
			found = found || id == mailbox;
	return found;
}

/* For mail that has arrived in a mailbox which was deleted as empty. */
static enum err choose_own_name(struct directory_apply *a, struct undeletion *u)
{
	struct directory_intent rest = u->intent;
	struct directory_mailbox other;
	struct directory_user owner;
	struct slice name = u->intent.name;
	uint64_t id;

	if (rest.step != DIRECTORY_PURGE_CHECK ||
	    !directory_intent_next_id(&rest, &id))
		return ERR_STALE;
	if (names_is_personal(name) &&
	    (!directory_take_owner(a, name, &owner) || owner.id != rest.root))
		return ERR_NONEXISTENT_PARENT;
	if (directory_mailbox_find(a->txn, name, &other))
		name = slice_str(arena_printf(a->arena,
					      "%.*s.recovered-%" PRIu64,
					      SLICE_FMT(name), id));
	u->command.name = name;
	return ERR_NONE;
}

static enum err choose_names(struct directory_apply *a, struct undeletion *u)
{
	struct directory_intent rest = u->intent;
	struct directory_mailbox other;
	struct buf name = { 0 };
	enum err err = ERR_NONE;
	uint64_t id;

	u->ids = arena_zalloc(a->arena, rest.id_count, sizeof(*u->ids));
	u->names = arena_zalloc(a->arena, rest.id_count, sizeof(*u->names));
	while (err == ERR_NONE && u->count < rest.id_count &&
	       directory_intent_next_id(&rest, &id)) {
		buf_clear(&name);
		buf_add_slice(&name, u->command.name);
		if (u->count > 0)
			buf_printf(&name, ".recovered-%" PRIu64, id);
		if (name.len > NAMES_MAILBOX_MAX)
			err = ERR_LIMIT;
		else if (directory_mailbox_find(a->txn, buf_slice(&name),
						&other))
			err = ERR_EXISTS;
		u->ids[u->count] = id;
		u->names[u->count++] = arena_slice(a->arena, buf_slice(&name));
	}
	buf_fini(&name);
	return err == ERR_NONE && u->count == 0 ? ERR_NOTFOUND : err;
}

/* Messages move inside their group, so the new name must belong to it. */
static enum err choose_place(struct directory_apply *a, struct undeletion *u)
{
	struct directory_superiors superiors;
	enum err err = directory_place_find(a, u->command.name, &u->place);

	if (err == ERR_NONE)
		err = directory_place_choose(a, &u->place, u->intent.group);
	if (err == ERR_NONE && u->place.group != u->intent.group)
		err = ERR_CANNOT;
	if (err == ERR_NONE) /* only to refuse a foreign superior */
		err = directory_superiors_find(a, u->command.name, SLICE_NONE,
					       &superiors);
	return err;
}

static uint64_t undelete_time_ms(const struct directory_apply *a)
{
	return !level_has(a->counters.feature_level,
			  FEATURE_UNDELETE_UNTIL_PURGE)
		       ? a->command->proposed_at_ms
		       : 0;
}

static enum err undelete_look(struct directory_apply *a, struct undeletion *u)
{
	enum err err = take_intent(a, u->command.intent, &u->intent);

	if (err == ERR_NONE && u->command.name.len == 0)
		err = choose_own_name(a, u);
	if (err != ERR_NONE)
		return err;
	if (!directory_intent_keeps(&u->intent, undelete_time_ms(a)) ||
	    erasure_find(a->txn, u->intent.root, NULL))
		return ERR_EXPIRED;
	if (names_collection_of(u->intent.name) !=
	    names_collection_of(u->command.name))
		return ERR_CANNOT;
	err = choose_names(a, u);
	if (err == ERR_NONE)
		err = choose_place(a, u);
	if (err != ERR_NONE)
		return err;
	if (legal_hold_binds(a->txn, &u->intent, u->place.root))
		return ERR_HELD;
	if (directory_is_being_restored(a, u->ids[0]))
		return ERR_INUSE;
	if (!directory_uidvalidity_left(a, u->count) ||
	    u->place.user.mailboxes + u->count > DIRECTORY_TREE_MAX)
		return ERR_LIMIT;
	return ERR_NONE;
}

static bool returns_to_its_tree(const struct undeletion *u)
{
	return u->intent.has_record && slice_eq(names_root(u->intent.name),
						names_root(u->command.name));
}

/* A user who was removed or added again since the deletion has no rights. */
static bool entry_is_valid(struct directory_apply *a,
			   const struct undeletion *u,
			   const struct acl_entry *entry)
{
	struct directory_user user;

	if (entry->negative || acl_is_word(entry->identifier))
		return true;
	if (slice_has_prefix(entry->identifier, SLICE_LIT("group:")))
		return !undo_group_was_replaced(
			a->txn, entry->identifier,
			(struct undo_since){ .index = u->intent.since_index });
	/* With a root, the rights of all users who existed are parked. */
	return (u->intent.root == 0 || u->intent.root == UNDO_OWNER_GONE) &&
	       directory_user_find(a->txn, entry->identifier, &user) &&
	       user.created_index <= u->intent.since_index;
}

/*
 * Never the parent's ACL, as CREATE would take: that may be open to users whom
 * the deleted mailbox kept out.
 */
static struct slice restored_acl(struct directory_apply *a,
				 const struct undeletion *u)
{
	struct slice old = returns_to_its_tree(u) ? u->intent.acl : SLICE_NONE;
	struct acl_entry owner = {
		.identifier = u->place.user.name,
		.rights = RIGHTS_ALL,
	};
	struct buf kept = { 0 };
	struct buf list = { 0 };
	struct acl_entry entry;
	struct slice result;

	while (acl_next(&old, &entry))
		if (entry_is_valid(a, u, &entry))
			acl_add_entry(&entry, &kept);
		else if (!names_is_owner(u->intent.name, entry.identifier))
			undo_report(a, UNDO_ACL_ENTRY_GONE, entry.identifier);
	if (!u->place.personal) {
		buf_add_slice(&list, buf_slice(&kept));
	} else if (acl_set(buf_slice(&kept), &owner, ACL_REPLACE, &list)) {
		buf_clear(&list);
		acl_add_entry(&owner, &list);
	}
	result = arena_slice(a->arena, buf_slice(&list));
	buf_fini(&kept);
	buf_fini(&list);
	return result;
}

static void restore_use(struct directory_apply *a, struct undeletion *u,
			struct directory_mailbox *mailbox)
{
	struct directory_user *user = &u->place.user;
	uint8_t uses = u->intent.special_use;

	if (uses == 0 || !u->place.personal || !returns_to_its_tree(u) ||
	    directory_uses_taken(user, uses, 0))
		return;
	mailbox->special_use = uses;
	directory_mailbox_put(a->txn, a->scratch, mailbox);
	directory_uses_set(user, uses, mailbox->id);
}

static void undelete_write(struct directory_apply *a, struct undeletion *u)
{
	struct slice acl = restored_acl(a, u);
	struct buf ids = { 0 };

	drop_intent(a, u->intent.id);
	undo_account_release(a, &u->intent);
	directory_place_begin(a, &u->place, 0);
	for (uint32_t i = 0; i < u->count; i++) {
		struct directory_mailbox mailbox =
			directory_mailbox_make(a, &u->place, u->names[i], acl);
		struct directory_intent restore = {
			.kind = DIRECTORY_INTENT_RESTORE,
			.group = mailbox.group,
			.root = mailbox.root,
			.name = mailbox.name,
			.id_count = 2,
		};

		mailbox.named_ms = directory_named_now(a);
		if (mailbox.named_ms != 0)
			directory_mailbox_put(a->txn, a->scratch, &mailbox);
		restore_use(a, u, &mailbox);
		annotations_move(a, u->ids[i], mailbox.id);
		directory_rosters_follow_folder(
			a, u->ids[i], returns_to_its_tree(u) ? mailbox.id : 0);
		buf_clear(&ids);
		pack_var(&ids, u->ids[i]);
		pack_var(&ids, mailbox.id);
		restore.ids = buf_slice(&ids);
		(void)directory_new_intent(a, &restore);
		if (returns_to_its_tree(u))
			undo_rights_copy(a, u->ids[i], mailbox.id);
		undo_mailbox_undeleted(a, u->ids[i], &restore);
	}
	buf_fini(&ids);
	if (u->place.personal) {
		u->place.user.mailboxes += u->count;
		directory_user_put(a->txn, a->scratch, &u->place.user);
	}
}

void directory_undelete_fields(struct codec *codec,
			       struct directory_undelete *command)
{
	codec_var64(shown_as(codec, "intent"), &command->intent);
	if (codec_has_more(codec, command->name.len > 0))
		new_name_field(codec, &command->name);
	codec_show_text(codec, "name", command->name);
}

enum err directory_apply_undelete(struct directory_apply *a,
				  struct directory_undelete *command)
{
	struct undeletion u = { .command = *command };
	enum err err = undelete_look(a, &u);

	if (!err)
		undelete_write(a, &u);
	return err;
}
