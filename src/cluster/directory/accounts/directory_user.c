/*
 * Users: added with their INBOX, changed, removed with all they have, taken
 * out of the lists of others.
 *
 * Failures are refusals, before anything is written. Removing a user with a
 * large tree takes several commands (docs/design/bounds.md).
 */
#include "base/feature/feature.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/accounts/removal_progress.h"
#include "cluster/directory/accounts/sending.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/user_events.h"
#include "cluster/directory/accounts/guest.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/xref.h"

/* ---- the lists of others ---- */

/* Ids of up to COMMAND_ROWS_MAX lists with the identifier. */
static uint32_t find_lists(struct directory_apply *a, struct slice identifier,
			   uint64_t *ids, bool *more_r)
{
	struct store_key prefix = directory_name_key(identifier);
	struct store_cursor cursor;
	uint32_t count = 0;
	bool on;

	*more_r = false;
	store_cursor_init(&cursor, a->txn, DIRECTORY_TABLE_BY_ACL);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	on = store_cursor_seek(&cursor, store_key_slice(&prefix));
	while (on && !*more_r &&
	       store_cursor_in(&cursor, store_key_slice(&prefix))) {
		struct slice key = slice_from(cursor.key, prefix.len);
		uint64_t id = 0;

		row_want(a->txn, store_key_take_u64(&key, &id));
		*more_r = count == COMMAND_ROWS_MAX;
		if (!*more_r)
			ids[count++] = id;
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	return count;
}

/* The list without the identifier's entries, of either sign. */
static void list_without(struct slice acl, struct slice identifier,
			 struct buf *out)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (!slice_eq(entry.identifier, identifier))
			acl_add_entry(&entry, out);
}

static void forget_in(struct directory_apply *a, uint64_t id,
		      struct slice identifier, uint64_t meant)
{
	struct store_key key = directory_by_acl_key(identifier, id);
	struct directory_mailbox mailbox;
	struct buf acl = { 0 };

	store_del(a->txn, DIRECTORY_TABLE_BY_ACL, store_key_slice(&key));
	if (!directory_mailbox_find_id(a->txn, id, &mailbox))
		return;
	directory_keep_mailbox(a, &mailbox);
	undo_rights_park(a, &mailbox, identifier, meant);
	list_without(mailbox.acl, identifier, &acl);
	mailbox.acl = buf_slice(&acl);
	mailbox.changed_index = a->at->index;
	directory_mailbox_put(a->txn, a->scratch, &mailbox);
	directory_mailbox_changed(a, mailbox.name, mailbox.id);
	buf_fini(&acl);
}

/* Was a user of this name removed, and is still to be forgotten? */
static bool is_being_forgotten(struct directory_apply *a, struct slice name)
{
	struct directory_intent intent;
	struct intent_search search = { .txn = a->txn, .other_work = true };
	bool found = false;

	while (!found && intent_search_next(&search, &intent))
		found = intent.kind == DIRECTORY_INTENT_FORGET &&
			slice_eq(intent.name, name);
	return found;
}

/*
 * Who is added again has none of the rights of the one before, and the FORGET
 * of that one must not take what is given to him: so it is done now. Rights
 * that were given to a name before it is anybody's stay.
 */
enum err directory_forget_before(struct directory_apply *a, struct slice name)
{
	uint64_t *ids = arena_zalloc(a->arena, COMMAND_ROWS_MAX, sizeof(*ids));
	bool more;
	uint32_t count = find_lists(a, name, ids, &more);

	if (undo_name_is_reserved(a->txn, name))
		return ERR_INUSE;
	if (count == 0 || !is_being_forgotten(a, name))
		return ERR_NONE;
	if (more)
		return ERR_INUSE;
	for (uint32_t i = 0; i < count; i++)
		forget_in(a, ids[i], name, 0);
	return ERR_NONE;
}

/* ---- imported hashes ---- */

static bool knows_hashes(const struct directory_apply *a)
{
	return level_has(a->counters.feature_level, FEATURE_HASHES);
}

static void note_hash(struct directory_apply *a,
		      const struct directory_keys *keys)
{
	const struct slice name = SLICE_LIT(DIRECTORY_SETTING_HASHES);
	struct store_key key = directory_name_key(name);
	struct slice value;

	if (keys->hash.len > 0 && !directory_setting_find(a->txn, name, &value))
		row_put_bytes(a->txn, a->scratch, DIRECTORY_TABLE_SETTING,
			      store_key_slice(&key),
			      DIRECTORY_SETTING_VALUE_MAX, SLICE_LIT("yes"));
}

/* ---- USER_ADD, LOGIN_ADD ---- */

static bool wants_inbox(const struct directory_apply *a)
{
	return a->command->kind == DIRECTORY_USER_ADD ||
	       a->command->kind == DIRECTORY_GUEST_ADD;
}

static enum err user_add_look(struct directory_apply *a,
			      const struct directory_user_add *command,
			      struct slice inbox,
			      struct directory_place *place_r)
{
	struct directory_user user;
	struct directory_mailbox mailbox;

	if (default_folders_check(a, &command->folders))
		return ERR_SYNTAX;
	if (command->has_profile &&
	    !level_has(a->counters.feature_level, FEATURE_ADD_WITH_PROFILE))
		return ERR_SYNTAX;
	if (command->dormant &&
	    !level_has(a->counters.feature_level, FEATURE_DORMANT))
		return ERR_INVALID;
	if (command->locked &&
	    !level_has(a->counters.feature_level, FEATURE_LOCKS))
		return ERR_INVALID;
	if (command->keys.hash.len > 0 && !knows_hashes(a))
		return ERR_LIMIT; /* as an older release reads it */
	if (directory_user_find(a->txn, command->name, &user) ||
	    (inbox.len > 0 &&
	     (directory_mailbox_find(a->txn, inbox, &mailbox) ||
	      directory_has_children(a->txn, inbox))))
		return ERR_EXISTS;
	if (level_has(a->counters.feature_level, FEATURE_USER_CASE) &&
	    directory_user_has_twin(a->txn, command->name))
		return ERR_EXISTS;
	if (!directory_uidvalidity_left(a, 1))
		return ERR_LIMIT;
	*place_r = (struct directory_place){ .fresh = true };
	return directory_place_choose(a, place_r, command->group);
}

static void user_add_write(struct directory_apply *a,
			   const struct directory_user_add *command,
			   struct slice inbox, struct directory_place *place)
{
	struct acl_entry owner = {
		.identifier = command->name,
		.rights = RIGHTS_ALL,
	};
	struct directory_user user = {
		.name = command->name,
		.enabled = command->enabled,
		.no_login = command->no_login,
		.dormant = command->dormant,
		.locked = command->locked,
		.keys = command->keys,
		.quota_octets = command->quota_octets,
		.quota_messages = command->quota_messages,
		.mailboxes = inbox.len > 0,
		.created_index = a->at->index,
	};
	struct directory_user_add_result result;
	struct directory_mailbox mailbox = { 0 };
	struct buf acl = { 0 };

	user.keys.version = user.keys.iterations > 0 || user.keys.hash.len > 0;
	note_hash(a, &user.keys);
	guest_note_new_user(a, user.name);
	directory_place_begin(a, place, place->root);
	user.id = place->root;
	user.group = place->group;
	directory_user_put(a->txn, a->scratch, &user);
	acl_add_entry(&owner, &acl);
	if (inbox.len > 0)
		mailbox = directory_mailbox_make(a, place, inbox,
						 buf_slice(&acl));
	buf_fini(&acl);
	default_folders_make(a, user.name, &command->folders);
	if (command->has_profile)
		profile_add(a, user.id, command);
	sending_take_name(a, user.name, user.id);
	directory_event(a, DIRECTORY_EVENT_USER, user.id, user.name);
	user_event(a, EVENT_USER_ADDED, &user);
	result = (struct directory_user_add_result){
		.id = user.id,
		.inbox_id = mailbox.id,
		.group = user.group,
		.uidvalidity = mailbox.uidvalidity,
	};
	directory_user_add_result_encode(&result, &a->result->payload);
}

static enum err add_user(struct directory_apply *a,
			 const struct directory_user_add *command,
			 bool with_inbox, uint64_t id)
{
	struct directory_place place;
	struct buf inbox = { 0 };
	enum err err;

	if (with_inbox)
		names_add_inbox(command->name, &inbox);
	err = user_add_look(a, command, buf_slice(&inbox), &place);
	place.root = id;
	if (err == ERR_NONE && !undo_is_returning(a->txn, id, command->name))
		err = directory_forget_before(a, command->name);
	if (err == ERR_NONE)
		user_add_write(a, command, buf_slice(&inbox), &place);
	buf_fini(&inbox);
	return err;
}

/* It is optional, and begins with a zero, which no list of folders does. */
static void new_profile_fields(struct codec *codec,
			       struct directory_user_add *command)
{
	uint8_t mark = 0;

	if (codec_decodes(codec))
		command->has_profile = codec->in.rest.len > 0 &&
				       codec->in.rest.data[0] == mark;
	if (!command->has_profile)
		return;
	codec_u8(codec, &mark);
	codec_bytes(codec, &command->full_name, PROFILE_FULL_NAME_MAX);
	codec_u8(codec, &command->disabled);
	if (command->disabled & ~PROTOCOLS_ALL)
		codec_fail(codec, ERR_INVALID);
}

void directory_user_add_fields(struct codec *codec,
			       struct directory_user_add *command)
{
	user_name_field(shown_as(codec, "name"), &command->name);
	directory_keys_fields(codec, &command->keys);
	directory_user_state_field(codec, &command->enabled, &command->no_login,
				   &command->dormant, &command->locked);
	codec_var32(codec, &command->group);
	codec_var64(codec, &command->quota_octets);
	codec_var64(codec, &command->quota_messages);
	new_profile_fields(codec, command);
	default_folders_field(codec, &command->folders);
}

enum err directory_apply_user_add(struct directory_apply *a,
				  struct directory_user_add *command)
{
	return add_user(a, command, wants_inbox(a), 0);
}

enum err directory_login_insert(struct directory_apply *a,
				const struct directory_user_add *login)
{
	MUST(!wants_inbox(a));
	return add_user(a, login, false, 0);
}

enum err directory_user_insert(struct directory_apply *a,
			       const struct directory_user_add *add,
			       bool with_inbox, uint64_t id)
{
	enum err err = add_user(a, add, with_inbox, id);

	buf_clear(&a->result->payload);
	return err;
}

/* ---- USER_SET ---- */

static enum err user_set_look(struct directory_apply *a,
			      const struct directory_user_set *command,
			      struct directory_user *user_r)
{
	bool upgrades = (command->fields & DIRECTORY_USER_UPGRADE) != 0;

	/* The errors of an older release's decoder. */
	if (upgrades && !knows_hashes(a))
		return ERR_INVALID;
	if ((command->fields & DIRECTORY_USER_DORMANT) != 0 &&
	    !level_has(a->counters.feature_level, FEATURE_DORMANT))
		return ERR_INVALID;
	if ((command->fields & DIRECTORY_USER_LOCKED) != 0 &&
	    !level_has(a->counters.feature_level, FEATURE_LOCKS))
		return ERR_INVALID;
	if (command->keys.hash.len > 0 && !knows_hashes(a))
		return ERR_LIMIT;
	if (!directory_take_user(a, command->name, user_r))
		return ERR_NOTFOUND;
	if ((command->fields & DIRECTORY_USER_ENABLED) != 0 &&
	    command->enabled && erasure_find(a->txn, user_r->id, NULL))
		return ERR_INUSE;
	if (upgrades && (user_r->keys.hash.len == 0 ||
			 user_r->keys.version != command->keys.version))
		return ERR_STALE;
	return ERR_NONE;
}

void directory_user_set_fields(struct codec *codec,
			       struct directory_user_set *command)
{
	user_name_field(shown_as(codec, "name"), &command->name);
	codec_bits(codec, &command->fields,
		   DIRECTORY_USER_KEYS | DIRECTORY_USER_ENABLED |
			   DIRECTORY_USER_QUOTA | DIRECTORY_USER_UPGRADE |
			   DIRECTORY_USER_NO_LOGIN | DIRECTORY_USER_DORMANT |
			   DIRECTORY_USER_LOCKED);
	directory_keys_fields(codec, &command->keys);
	directory_user_state_field(codec, &command->enabled, &command->no_login,
				   &command->dormant, &command->locked);
	codec_var64(codec, &command->quota_octets);
	codec_var64(codec, &command->quota_messages);
}

enum err directory_apply_user_set(struct directory_apply *a,
				  struct directory_user_set *command)
{
	struct directory_user user;
	enum err err = user_set_look(a, command, &user);

	if (err)
		return err;
	if ((command->fields & DIRECTORY_USER_KEYS) != 0) {
		uint32_t version = user.keys.version + 1;

		user.keys = command->keys;
		user.keys.version = version;
		note_hash(a, &user.keys);
		if ((command->fields & DIRECTORY_USER_UPGRADE) == 0)
			sending_end_logins(a, user.id);
	} else if ((command->fields & DIRECTORY_USER_UPGRADE) != 0) {
		user.keys = command->keys;
	}
	if ((command->fields & DIRECTORY_USER_ENABLED) != 0)
		user.enabled = command->enabled;
	if ((command->fields & DIRECTORY_USER_NO_LOGIN) != 0)
		user.no_login = command->no_login;
	if ((command->fields & DIRECTORY_USER_DORMANT) != 0)
		user.dormant = command->dormant;
	if ((command->fields & DIRECTORY_USER_LOCKED) != 0 &&
	    user.locked != command->locked) {
		user.locked = command->locked;
		/* Or a stolen session would work again after the unlock. */
		sessions_drop(a->txn, user.id, 0);
		sending_end_logins(a, user.id);
	}
	if ((command->fields & DIRECTORY_USER_QUOTA) != 0) {
		user.quota_octets = command->quota_octets;
		user.quota_messages = command->quota_messages;
	}
	directory_user_put(a->txn, a->scratch, &user);
	directory_event(a, DIRECTORY_EVENT_USER, user.id, user.name);
	if (command->fields != DIRECTORY_USER_UPGRADE)
		user_event(a, EVENT_USER_CHANGED, &user);
	return ERR_NONE;
}

/* ---- USER_REMOVE ---- */

/* A user who keeps annotating cannot delay the end for ever. */
#define ANNOTATION_STEPS_MAX 100

struct removal {
	struct removal_progress progress;
	struct directory_user_remove command;
	struct directory_user user;
	struct directory_mailbox *mailboxes; /* in the arena */
	uint32_t count;
	uint32_t left; /* that sort before these, for later steps */
};

/* The ACL stays in the table until removal_choose. */
static enum err removal_add(struct directory_apply *a, struct removal *r,
			    struct directory_mailbox *mailbox)
{
	if (mailbox->group == 0)
		return r->user.mailboxes ? ERR_CANNOT : ERR_NONE;
	if (mailbox->state == DIRECTORY_MOVING)
		return ERR_INUSE;
	if (r->count == DIRECTORY_TREE_MAX)
		return ERR_LIMIT;
	mailbox->name = arena_slice(a->arena, mailbox->name);
	r->mailboxes[r->count++] = *mailbox;
	return ERR_NONE;
}

static enum err removal_collect(struct directory_apply *a, struct removal *r)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };
	enum err err = ERR_NONE;

	r->mailboxes = arena_alloc(a->arena,
				   DIRECTORY_TREE_MAX * sizeof(*r->mailboxes));
	names_add_inbox(r->user.name, &name);
	if (directory_mailbox_find(a->txn, buf_slice(&name), &mailbox))
		err = removal_add(a, r, &mailbox);
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, a->txn, buf_slice(&name), SLICE_NONE);
	while (err == ERR_NONE && directory_mailbox_next(&walk, &mailbox))
		err = removal_add(a, r, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&name);
	return err;
}

/*
 * Narrows r->mailboxes to those of this command: the last ones, so that no
 * folder outlives its parent. A user who keeps creating
 * folders cannot delay the end for ever.
 */
static void removal_choose(struct directory_apply *a, struct removal *r)
{
	bool takes_all = !r->command.in_steps ||
			 r->progress.deleted > 2 * DIRECTORY_TREE_MAX;
	uint32_t left = r->count;
	uint64_t weight = 0;

	while (left > 0 && (takes_all || weight < COMMAND_WEIGHT_MAX)) {
		struct directory_mailbox *mailbox = &r->mailboxes[--left];

		row_want(a->txn,
			 directory_take_mailbox(a, mailbox->name, mailbox));
		weight += mailbox_weight(mailbox->name.len, mailbox->acl);
	}
	r->mailboxes += left;
	r->count -= left;
	r->left = left;
}

/* Annotations that are not kept go in steps of their own. True: this is one. */
static bool removal_trim(struct directory_apply *a, struct removal *r)
{
	if (!r->command.in_steps || r->command.keep_ms > 0 ||
	    r->progress.annotation_steps == ANNOTATION_STEPS_MAX ||
	    !annotations_trim_user(a, r->user.id))
		return false;
	r->progress.annotation_steps++;
	r->left = r->count;
	r->count = 0;
	return true;
}

static void removal_intent(struct directory_apply *a, const struct removal *r,
			   uint32_t position, struct directory_intent *intent)
{
	if (r->progress.index == 0) {
		(void)directory_new_intent(a, intent);
		return;
	}
	intent->id = position < r->progress.reserved
			     ? r->progress.first_intent + position
			     : a->counters.next_intent++;
	intent->since_ms = a->command->proposed_at_ms;
	intent->since_index = r->progress.index;
	directory_intent_put(a->txn, a->scratch, intent);
	directory_event(a, DIRECTORY_EVENT_INTENT, intent->id, SLICE_NONE);
}

/*
 * A PURGE intent for each mailbox; below FEATURE_UNDELETE one for up to
 * DIRECTORY_INTENT_IDS_MAX of them.
 */
static void removal_purge(struct directory_apply *a, const struct removal *r)
{
	struct directory_intent intent = {
		.kind = DIRECTORY_INTENT_PURGE,
		.group = r->user.group,
		.not_before_ms = directory_keep_until(a, r->command.keep_ms),
		.has_record =
			level_has(a->counters.feature_level, FEATURE_UNDELETE),
	};
	uint64_t most = intent.has_record ? 1 : DIRECTORY_INTENT_IDS_MAX;
	struct buf ids = { 0 };

	for (uint32_t i = 0; i < r->count; i++) {
		pack_var(&ids, r->mailboxes[i].id);
		intent.id_count++;
		if (intent.id_count < most && i + 1 < r->count)
			continue;
		intent.acl = r->mailboxes[i].acl;
		intent.special_use = r->mailboxes[i].special_use;
		intent.name = r->mailboxes[i + 1 - intent.id_count].name;
		intent.ids = buf_slice(&ids);
		undo_mailbox_deleted(a, &r->mailboxes[i], &intent);
		removal_intent(a, r, r->left + i, &intent);
		intent.id_count = 0;
		buf_clear(&ids);
	}
	buf_fini(&ids);
}

static void removal_step(struct directory_apply *a, struct removal *r)
{
	const struct directory_user_remove_result result = {
		.id = r->user.id,
		.group = r->user.group,
		.mailboxes = r->progress.deleted + r->count,
		.more = true,
	};

	if (r->progress.index == 0) {
		r->progress.index = a->at->index;
		r->progress.first_intent = a->counters.next_intent;
		r->progress.reserved = r->left + r->count;
		a->counters.next_intent += r->progress.reserved;
		undo_note_name(a, r->user.id, r->user.name);
	}
	for (uint32_t i = 0; i < r->count; i++) {
		directory_mailbox_remove(a, &r->mailboxes[i]);
		directory_uses_clear(&r->user, r->mailboxes[i].id);
	}
	removal_purge(a, r);
	r->user.mailboxes -= r->count;
	directory_user_put(a->txn, a->scratch, &r->user);
	r->progress.deleted = result.mailboxes;
	if (r->progress.reserved > r->left)
		r->progress.reserved = r->left;
	r->progress.keep_ms = r->command.keep_ms;
	r->progress.last_step_ms = a->command->proposed_at_ms;
	removal_progress_put(a, r->progress);
	directory_user_remove_result_encode(&result, &a->result->payload);
}

static void removal_write(struct directory_apply *a, const struct removal *r)
{
	struct directory_user_remove_result result = {
		.id = r->user.id,
		.group = r->user.group,
		.mailboxes = r->progress.deleted + r->count,
	};
	struct directory_intent forget = {
		.kind = DIRECTORY_INTENT_FORGET,
		.root = undo_is_on(a) ? r->user.id : 0,
		.name = r->user.name,
	};
	struct store_key key = directory_name_key(r->user.name);
	struct store_key id = directory_number_key(r->user.id);
	bool has_inbox = r->count > 0 && names_is_root(r->mailboxes[0].name);

	for (uint32_t i = 0; i < r->count; i++)
		directory_mailbox_remove(a, &r->mailboxes[i]);
	if (!undo_user_removed(a, &r->user,
			       has_inbox && r->command.keep_ms > 0
				       ? r->mailboxes[0].id
				       : 0))
		annotations_drop_user(a, r->user.id);
	removal_progress_del(a, r->user.id);
	xref_unsubscribe_all(a->txn, r->user.id);
	directory_owned_drop(a->txn, r->user.id);
	directory_migrations_drop(a, r->user.name);
	xref_drop_user(a->txn, r->user.name);
	store_del(a->txn, DIRECTORY_TABLE_USER, store_key_slice(&key));
	store_del(a->txn, DIRECTORY_TABLE_GRANT, store_key_slice(&key));
	store_del(a->txn, DIRECTORY_TABLE_ACCOUNT, store_key_slice(&key));
	store_del(a->txn, DIRECTORY_TABLE_HISTORY, store_key_slice(&id));
	sending_end_name(a, r->user.name);
	directory_rosters_follow(a, r->user.name, SLICE_NONE);
	directory_homes_add(a, r->user.group, -1);
	removal_purge(a, r);
	(void)directory_new_intent(a, &forget);
	directory_event(a, DIRECTORY_EVENT_USER, r->user.id, r->user.name);
	user_event(a, EVENT_USER_REMOVED, &r->user);
	directory_user_remove_result_encode(&result, &a->result->payload);
}

void directory_user_remove_fields(struct codec *codec,
				  struct directory_user_remove *command)
{
	user_name_field(shown_as(codec, "name"), &command->name);
	codec_var64(codec, &command->keep_ms);
	codec_added_flag(codec, &command->in_steps);
	if (command->in_steps)
		codec_var64(codec, &command->id);
}

enum err directory_apply_user_remove(struct directory_apply *a,
				     struct directory_user_remove *command)
{
	struct removal r = { .command = *command };
	enum err err;

	if (!directory_take_user(a, r.command.name, &r.user))
		return ERR_NOTFOUND;
	r.progress = removal_progress_get(a->txn, r.user.id);
	/* A late step must not remove a user who was undeleted. */
	if (r.command.id != 0 &&
	    (r.command.id != r.user.id ||
	     (r.progress.index == 0 && !erasure_find(a->txn, r.user.id, NULL))))
		return ERR_NOTFOUND;
	if (legal_hold_is_on(a->txn, r.user.id))
		return ERR_HELD;
	err = removal_collect(a, &r);
	if (err)
		return err;
	if (removal_trim(a, &r)) {
		removal_step(a, &r);
		return ERR_NONE;
	}
	removal_choose(a, &r);
	if (r.left > 0)
		removal_step(a, &r);
	else
		removal_write(a, &r);
	return ERR_NONE;
}

/* ---- USER_FORGET, RIGHTS_PARK ---- */

/* ACLs that one command rewrites. Each may have ACL_MAX bytes. */
#define FORGET_LISTS_MAX 200

static void forget(struct directory_apply *a, struct slice identifier,
		   uint64_t meant)
{
	uint64_t *ids = arena_zalloc(a->arena, COMMAND_ROWS_MAX, sizeof(*ids));
	struct directory_user_forget_result result = { 0 };
	struct directory_user user;

	/* Added again: the one before was forgotten then. */
	if (!directory_user_find(a->txn, identifier, &user))
		result.changed = find_lists(a, identifier, ids, &result.more);
	if (level_has(a->counters.feature_level, FEATURE_ACCOUNT_BOUNDS) &&
	    result.changed > FORGET_LISTS_MAX) {
		result.changed = FORGET_LISTS_MAX;
		result.more = true;
	}
	for (uint32_t i = 0; i < result.changed; i++)
		forget_in(a, ids[i], identifier, meant);
	directory_user_forget_result_encode(&result, &a->result->payload);
}

void directory_user_forget_fields(struct codec *codec,
				  struct directory_user_forget *command)
{
	identifier_field(codec, &command->identifier);
}

enum err directory_apply_user_forget(struct directory_apply *a,
				     struct directory_user_forget *command)
{
	forget(a, command->identifier, 0);
	return ERR_NONE;
}

enum err directory_apply_rights_park(struct directory_apply *a,
				     struct directory_rights_park *command)
{
	forget(a, command->identifier, command->user);
	return ERR_NONE;
}
