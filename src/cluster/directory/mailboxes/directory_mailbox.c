/*
 * CREATE, DELETE, SET_ACL, SET_USE, QUARANTINE, SUBSCRIBE: one mailbox each.
 *
 * Each looks at the record, its tree and its user, refuses or writes. Failures
 * are refusals; damage sticks to the transaction.
 */
#include "base/feature/feature.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/xref.h"

/* ---- CREATE ---- */

struct creation {
	struct directory_create command;
	struct directory_place place;
	struct directory_superiors superiors;
};

static enum err create_in_tree_of_user(const struct creation *c)
{
	const struct directory_user *user = &c->place.user;
	uint64_t mailboxes = (uint64_t)user->mailboxes + c->superiors.count + 1;

	if (directory_uses_taken(user, c->command.special_use, 0))
		return ERR_CANNOT;
	if (c->command.mailboxes_max != 0 &&
	    mailboxes > c->command.mailboxes_max)
		return ERR_LIMIT;
	return mailboxes > DIRECTORY_TREE_MAX ? ERR_LIMIT : ERR_NONE;
}

bool directory_parent_is_elsewhere(struct directory_apply *a, uint64_t parent,
				   struct slice name)
{
	struct directory_mailbox mailbox;

	return parent != 0 &&
	       (!directory_mailbox_find_id(a->txn, parent, &mailbox) ||
		!names_is_below(name, mailbox.name));
}

static enum err create_look(struct directory_apply *a, struct creation *c)
{
	struct directory_mailbox other;
	enum err err;

	if (names_level(c->command.name) > a->counters.feature_level)
		return ERR_INVALID;
	if (directory_mailbox_find(a->txn, c->command.name, &other))
		return ERR_EXISTS;
	if (directory_parent_is_elsewhere(a, c->command.parent,
					  c->command.name) ||
	    way_back_has_left(a->txn, c->command.name))
		return ERR_INUSE;
	err = directory_place_find(a, c->command.name, &c->place);
	if (err == ERR_NONE)
		err = directory_place_choose(a, &c->place, c->command.group);
	if (err == ERR_NONE)
		err = directory_superiors_find(a, c->command.name,
					       c->command.acl, &c->superiors);
	if (err != ERR_NONE)
		return err;
	directory_superiors_restrict(a, c->command.name, c->command.privacy,
				     &c->superiors);
	if (!directory_uidvalidity_left(a, c->superiors.count + 1))
		return ERR_LIMIT;
	if (c->place.personal)
		return create_in_tree_of_user(c);
	return c->command.special_use != 0 ? ERR_CANNOT : ERR_NONE;
}

static enum err create_admit(struct directory_apply *a,
			     const struct creation *c)
{
	const struct tree_growth growth = {
		.name = c->command.name,
		.root = c->place.root,
		.created =
			directory_superiors_weight(a, &c->superiors) +
			mailbox_weight(c->command.name.len, c->superiors.acl),
	};

	return tree_bounds_admit(a, growth);
}

static void create_write(struct directory_apply *a, struct creation *c)
{
	struct directory_create_result result = {
		.made = c->superiors.count + 1,
	};
	struct directory_user *user = &c->place.user;
	struct directory_mailbox mailbox;

	directory_place_begin(a, &c->place, 0);
	directory_superiors_make(a, &c->place, &c->superiors);
	mailbox = directory_mailbox_make(a, &c->place, c->command.name,
					 c->superiors.acl);
	if (!c->superiors.is_private)
		undo_denials_inherit(a, c->command.name, mailbox.id);
	if (c->command.special_use != 0) {
		mailbox.special_use = c->command.special_use;
		directory_mailbox_put(a->txn, a->scratch, &mailbox);
		directory_uses_set(user, mailbox.special_use, mailbox.id);
	}
	if (c->place.personal) {
		user->mailboxes += result.made;
		directory_user_put(a->txn, a->scratch, user);
	}
	result.id = mailbox.id;
	result.root = mailbox.root;
	result.group = mailbox.group;
	result.uidvalidity = mailbox.uidvalidity;
	directory_create_result_encode(&result, &a->result->payload);
}

void directory_create_fields(struct codec *codec,
			     struct directory_create *command)
{
	new_name_field(shown_as(codec, "name"), &command->name);
	codec_u8(codec, &command->special_use);
	codec_checked_bytes(codec, &command->acl, ACL_MAX, acl_check);
	codec_var32(codec, &command->group);
	codec_var32(codec, &command->mailboxes_max);
	placement_fields(codec, &command->privacy, &command->parent);
}

enum err directory_apply_create(struct directory_apply *a,
				struct directory_create *command)
{
	struct creation c = { .command = *command };
	enum err err = create_look(a, &c);

	if (err == ERR_NONE && (c.command.privacy & DIRECTORY_BOUNDED))
		err = create_admit(a, &c);
	if (!err)
		create_write(a, &c);
	return err;
}

/* ---- DELETE ---- */

static enum err delete_look(struct directory_apply *a,
			    const struct directory_delete *command,
			    struct directory_mailbox *mailbox_r)
{
	if (!directory_take_mailbox(a, command->name, mailbox_r))
		return directory_has_children(a->txn, command->name)
			       ? ERR_HASCHILDREN
			       : ERR_NOTFOUND;
	if (directory_is_stale(mailbox_r, command->id))
		return ERR_STALE;
	if (mailbox_r->group == 0)
		return ERR_CANNOT;
	if (command->was_empty && directory_is_being_restored(a, mailbox_r->id))
		return ERR_INUSE;
	return mailbox_r->state == DIRECTORY_MOVING ? ERR_INUSE : ERR_NONE;
}

/*
 * A use that is no longer stored may pass to other folders by their names,
 * which only the nodes' settings know. Expiry takes the time from the INBOX.
 */
static void note_lost_use(struct directory_apply *a, struct slice name)
{
	struct directory_mailbox inbox;

	if (directory_named_now(a) == 0 ||
	    !directory_take_mailbox(a, names_root(name), &inbox) ||
	    inbox.group == 0)
		return;
	inbox.named_ms = directory_named_now(a);
	directory_mailbox_put(a->txn, a->scratch, &inbox);
}

/* The owner's count and special uses, or the home of a shared tree. */
static void delete_from_tree(struct directory_apply *a,
			     const struct directory_mailbox *mailbox)
{
	struct directory_user user;

	if (!names_is_personal(mailbox->name)) {
		directory_tree_left(a, mailbox->name, mailbox->group);
		return;
	}
	if (!directory_take_owner(a, mailbox->name, &user))
		return;
	user.mailboxes--;
	directory_uses_clear(&user, mailbox->id);
	directory_user_put(a->txn, a->scratch, &user);
	if (mailbox->special_use != 0)
		note_lost_use(a, mailbox->name);
}

void directory_delete_fields(struct codec *codec,
			     struct directory_delete *command)
{
	any_name_field(shown_as(codec, "name"), &command->name);
	codec_var64(shown_as(codec, "mailbox"), &command->id);
	codec_var64(codec, &command->keep_ms);
	if (!codec_has_more(codec,
			    command->was_empty || command->deleter.len > 0))
		return;
	codec_bool(codec, &command->was_empty);
	directory_deleter_field(codec, &command->deleter);
	if (command->was_empty ? command->keep_ms == 0
			       : command->deleter.len == 0)
		codec_fail(codec, ERR_SYNTAX);
}

enum err directory_apply_delete(struct directory_apply *a,
				struct directory_delete *command)
{
	struct directory_mailbox mailbox;
	struct directory_delete_result result;
	struct directory_intent intent;
	struct buf ids = { 0 };
	enum err err = delete_look(a, command, &mailbox);

	if (err)
		return err;
	/* Without a period, its purge would not ask the directory again. */
	if (command->keep_ms == 0 && legal_hold_is_on(a->txn, mailbox.root))
		command->keep_ms = 1;
	directory_mailbox_remove(a, &mailbox);
	delete_from_tree(a, &mailbox);
	annotations_protect_children(a, &mailbox);
	pack_var(&ids, mailbox.id);
	intent = (struct directory_intent){
		.kind = DIRECTORY_INTENT_PURGE,
		.group = mailbox.group,
		.not_before_ms = directory_keep_until(a, command->keep_ms),
		.name = mailbox.name,
		.ids = buf_slice(&ids),
		.id_count = 1,
		.has_record =
			level_has(a->counters.feature_level, FEATURE_UNDELETE),
		.acl = mailbox.acl,
		.special_use = mailbox.special_use,
		.deleter = command->deleter,
	};
	undo_mailbox_deleted(a, &mailbox, &intent);
	result = (struct directory_delete_result){
		.id = mailbox.id,
		.group = mailbox.group,
		.intent = directory_new_intent(a, &intent),
	};
	if (command->was_empty) {
		intent.step = DIRECTORY_PURGE_CHECK;
		directory_intent_put(a->txn, a->scratch, &intent);
	}
	buf_fini(&ids);
	directory_delete_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}

/* ---- SET_ACL ---- */

/* by_acl has one row for the positive and the negative entry of a name. */
static void index_identifier(struct directory_apply *a,
			     const struct directory_mailbox *mailbox,
			     struct slice identifier)
{
	struct store_key key = directory_by_acl_key(identifier, mailbox->id);

	if (acl_has_identifier(mailbox->acl, identifier))
		store_put(a->txn, DIRECTORY_TABLE_BY_ACL, store_key_slice(&key),
			  ROW_VERSION, SLICE_NONE);
	else
		store_del(a->txn, DIRECTORY_TABLE_BY_ACL,
			  store_key_slice(&key));
}

/* A record of ours by its id, ready to be written. */
static enum err take_own(struct directory_apply *a, uint64_t id,
			 struct directory_mailbox *mailbox_r)
{
	if (!directory_mailbox_find_id(a->txn, id, mailbox_r))
		return ERR_NOTFOUND;
	directory_keep_mailbox(a, mailbox_r);
	return ERR_NONE;
}

void directory_set_acl_fields(struct codec *codec,
			      struct directory_set_acl *command)
{
	codec_var64(shown_as(codec, "mailbox"), &command->id);
	identifier_field(shown_as(codec, "identifier"),
			 &command->entry.identifier);
	codec_bool(codec, &command->entry.negative);
	codec_var32(codec, &command->entry.rights);
	codec_want(codec, (command->entry.rights & ~RIGHTS_ALL) == 0);
	command->change =
		codec_enum(codec, command->change, ACL_REPLACE, ACL_REMOVE);
	codec_added_flag(codec, &command->bounded);
}

enum err directory_apply_set_acl(struct directory_apply *a,
				 struct directory_set_acl *command)
{
	struct directory_mailbox mailbox;
	struct buf list = { 0 };
	enum err err = take_own(a, command->id, &mailbox);

	if (!err)
		err = acl_set(mailbox.acl, &command->entry, command->change,
			      &list);
	if (err == ERR_NONE && command->bounded)
		err = tree_bounds_admit_acl(a, &mailbox, buf_slice(&list));
	if (!err && !slice_eq(mailbox.acl, buf_slice(&list))) {
		mailbox.acl = buf_slice(&list);
		mailbox.changed_index = a->at->index;
		directory_mailbox_put(a->txn, a->scratch, &mailbox);
		index_identifier(a, &mailbox, command->entry.identifier);
		directory_mailbox_changed(a, mailbox.name, mailbox.id);
	}
	if (!err)
		undo_rights_withdraw(a, command);
	buf_fini(&list);
	return err;
}

/* ---- SET_USE ---- */

static enum err set_use_look(struct directory_apply *a,
			     const struct directory_set_use *command,
			     struct directory_mailbox *mailbox_r,
			     struct directory_place *place_r)
{
	enum err err = take_own(a, command->id, mailbox_r);

	if (err == ERR_NONE && !names_is_personal(mailbox_r->name))
		err = ERR_CANNOT;
	if (err == ERR_NONE)
		err = directory_place_find(a, mailbox_r->name, place_r);
	if (err == ERR_NONE &&
	    directory_uses_taken(&place_r->user, command->special_use,
				 mailbox_r->id))
		err = ERR_CANNOT;
	return err;
}

enum err directory_use_replace(struct directory_apply *a,
			       const struct directory_set_use *command)
{
	struct directory_mailbox mailbox;
	struct directory_place place;
	enum err err = set_use_look(a, command, &mailbox, &place);
	bool loses_use;

	if (err != ERR_NONE)
		return err;
	loses_use = (mailbox.special_use & ~command->special_use) != 0;
	if (mailbox.special_use != command->special_use)
		mailbox.named_ms = directory_named_now(a);
	mailbox.special_use = command->special_use;
	mailbox.changed_index = a->at->index;
	directory_mailbox_put(a->txn, a->scratch, &mailbox);
	directory_uses_set(&place.user, command->special_use, mailbox.id);
	directory_user_put(a->txn, a->scratch, &place.user);
	if (loses_use)
		note_lost_use(a, mailbox.name);
	directory_mailbox_changed(a, mailbox.name, mailbox.id);
	return ERR_NONE;
}

void directory_set_use_fields(struct codec *codec,
			      struct directory_set_use *command)
{
	codec_var64(codec, &command->id);
	codec_u8(codec, &command->special_use);
}

enum err directory_apply_set_use(struct directory_apply *a,
				 struct directory_set_use *command)
{
	return directory_use_replace(a, command);
}

/* ---- QUARANTINE ---- */

static enum directory_state state_after(enum directory_quarantine_how how,
					enum directory_state state)
{
	switch (how) {
	case DIRECTORY_BRING_BACK:
		return DIRECTORY_ACTIVE;
	case DIRECTORY_HIDE:
		return state == DIRECTORY_ACTIVE ? DIRECTORY_HIDDEN : state;
	case DIRECTORY_KEEP_AWAY:
	case DIRECTORY_CONFIRM:
		break;
	}
	return DIRECTORY_QUARANTINED;
}

void directory_quarantine_fields(struct codec *codec,
				 struct directory_quarantine *command)
{
	codec_var64(shown_as(codec, "mailbox"), &command->id);
	command->how = codec_enum(codec, command->how, DIRECTORY_BRING_BACK,
				  DIRECTORY_CONFIRM);
	codec_show_flag(codec, "on", command->how != DIRECTORY_BRING_BACK);
}

enum err directory_apply_quarantine(struct directory_apply *a,
				    struct directory_quarantine *command)
{
	struct directory_mailbox mailbox;
	enum directory_state state;
	enum err err = take_own(a, command->id, &mailbox);

	if (err)
		return err;
	if (mailbox.state == DIRECTORY_MOVING)
		return ERR_INUSE;
	if (command->how == DIRECTORY_CONFIRM &&
	    mailbox.state == DIRECTORY_ACTIVE)
		return ERR_STALE;
	state = state_after(command->how, mailbox.state);
	if (mailbox.state == state)
		return ERR_NONE;
	mailbox.state = state;
	mailbox.changed_index = a->at->index;
	directory_mailbox_put(a->txn, a->scratch, &mailbox);
	directory_mailbox_changed(a, mailbox.name, mailbox.id);
	return ERR_NONE;
}

/* ---- SUBSCRIBE ---- */

static void subscribe_write(struct directory_apply *a,
			    const struct directory_subscribe *command,
			    struct directory_user *user)
{
	if (command->subscribed) {
		xref_subscribe(a->txn, user->id, command->name);
		user->subscriptions++;
	} else {
		xref_unsubscribe(a->txn, user->id, command->name);
		user->subscriptions--;
	}
	directory_user_put(a->txn, a->scratch, user);
	directory_event(a, DIRECTORY_EVENT_SUBSCRIPTION, user->id,
			command->name);
}

void directory_subscribe_fields(struct codec *codec,
				struct directory_subscribe *command)
{
	user_name_field(codec, &command->user);
	any_name_field(codec, &command->name);
	codec_bool(codec, &command->subscribed);
}

enum err directory_apply_subscribe(struct directory_apply *a,
				   struct directory_subscribe *command)
{
	struct directory_user user;

	if (!directory_take_user(a, command->user, &user))
		return ERR_NOTFOUND;
	if (directory_is_subscribed(a->txn, user.id, command->name) ==
	    command->subscribed)
		return ERR_NONE;
	if (command->subscribed &&
	    user.subscriptions >= DIRECTORY_SUBSCRIPTIONS_MAX)
		return ERR_LIMIT;
	subscribe_write(a, command, &user);
	return ERR_NONE;
}
