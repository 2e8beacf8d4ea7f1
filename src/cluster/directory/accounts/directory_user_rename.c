/*
 * Applies USER_RENAME. It first collects every row that changes, in its new
 * form, and refuses if one is not possible. Only then does it write.
 */
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/accounts/sending.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/accounts/user_events.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/accounts/password_index.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/mailboxes/tree_renames.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/xref.h"

struct subscription {
	uint64_t user_id;
	struct slice name;
};

struct user_renaming {
	struct store_txn *txn;
	struct directory_user_rename command;
	struct directory_user user;
	struct slice old_inbox;
	struct slice new_inbox;
	struct slice identifiers; /* a list: all that mean the user */
	struct buf mailboxes;     /* uint64_t ids; may repeat */
	struct buf subscriptions; /* struct subscription */
	struct buf acl;           /* scratch */

	/* The last user who was looked up by id, with the user's name. */
	struct subscription subscriber;
};

static struct slice inbox_of(struct directory_apply *a, struct slice user)
{
	struct buf name = { 0 };
	struct slice inbox;

	names_add_inbox(user, &name);
	inbox = arena_slice(a->arena, buf_slice(&name));
	buf_fini(&name);
	return inbox;
}

static bool is_in_tree(const struct user_renaming *r, struct slice name)
{
	return slice_eq(name, r->old_inbox) ||
	       directory_is_below(r->txn, name, r->old_inbox);
}

static bool name_fits(const struct user_renaming *r, struct slice name)
{
	return !is_in_tree(r, name) ||
	       name.len - r->old_inbox.len + r->new_inbox.len <=
		       NAMES_MAILBOX_MAX;
}

/* In the arena. */
static struct slice new_name(struct directory_apply *a,
			     const struct user_renaming *r, struct slice name)
{
	if (!is_in_tree(r, name))
		return arena_slice(a->arena, name);
	buf_clear(a->scratch);
	buf_add_slice(a->scratch, r->new_inbox);
	buf_add_slice(a->scratch, slice_from(name, r->old_inbox.len));
	return arena_slice(a->arena, buf_slice(a->scratch));
}

/*
 * Sets r->acl, with the new name for the list of `identifiers`. Entries that
 * the new name has already are merged.
 */
static enum err new_acl(struct user_renaming *r, struct slice identifiers,
			struct slice mailbox, struct slice acl)
{
	bool no_anyone = r->command.no_anyone && is_in_tree(r, mailbox);
	struct buf merged = { 0 };
	struct acl_entry entry;
	enum err err = ERR_NONE;

	buf_clear(&r->acl);
	while (!err && acl_next(&acl, &entry)) {
		if (people_list_has(identifiers, entry.identifier))
			entry.identifier = r->command.to;
		if (no_anyone && !entry.negative &&
		    slice_eq(entry.identifier, SLICE_LIT("anyone"))) {
			entry.rights &= RIGHT_POST;
			if (entry.rights == 0)
				continue;
		}
		if (!slice_eq(entry.identifier, r->command.to)) {
			acl_add_entry(&entry, &r->acl);
			continue;
		}
		buf_clear(&merged);
		err = acl_set(buf_slice(&r->acl), &entry, ACL_ADD, &merged);
		buf_clear(&r->acl);
		buf_add_slice(&r->acl, buf_slice(&merged));
	}
	buf_fini(&merged);
	return r->acl.len > ACL_MAX ? ERR_LIMIT : err;
}

/* ---- collecting ---- */

static enum err add_mailbox(struct user_renaming *r,
			    const struct directory_mailbox *mailbox)
{
	if (mailbox->group == 0)
		return ERR_CANNOT;
	if (!name_fits(r, mailbox->name) ||
	    r->mailboxes.len == PEOPLE_RENAME_ROWS_MAX * sizeof(uint64_t))
		return ERR_LIMIT;
	buf_add(&r->mailboxes, &mailbox->id, sizeof(mailbox->id));
	return new_acl(r, r->identifiers, mailbox->name, mailbox->acl);
}

static enum err collect_tree(struct directory_apply *a, struct user_renaming *r)
{
	const char *prefix =
		arena_printf(a->arena, "%.*s.", SLICE_FMT(r->old_inbox));
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	enum err err = ERR_NONE;

	if (directory_mailbox_find(a->txn, r->old_inbox, &mailbox))
		err = add_mailbox(r, &mailbox);
	directory_mailbox_walk(&walk, a->txn, slice_str(prefix), SLICE_NONE);
	while (!err && directory_mailbox_next(&walk, &mailbox))
		err = add_mailbox(r, &mailbox);
	directory_walk_end(&walk);
	return err;
}

/* The mailboxes of others whose ACL has the identifier. */
static enum err collect_shared(struct directory_apply *a,
			       struct user_renaming *r, struct slice identifier)
{
	struct store_key prefix = directory_name_key(identifier);
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	enum err err = ERR_NONE;

	directory_walk_begin(&walk, a->txn, DIRECTORY_TABLE_BY_ACL,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
	while (!err && directory_walk_step(&walk)) {
		struct slice key = slice_from(walk.cursor.key, prefix.len);
		uint64_t id = 0;

		if (row_want(a->txn, store_key_take_u64(&key, &id)) &&
		    directory_mailbox_find_id(a->txn, id, &mailbox) &&
		    !is_in_tree(r, mailbox.name))
			err = add_mailbox(r, &mailbox);
	}
	directory_walk_end(&walk);
	return err;
}

static enum err add_subscription(struct directory_apply *a,
				 struct user_renaming *r, uint64_t user_id,
				 struct slice name)
{
	struct subscription found = { user_id, arena_slice(a->arena, name) };

	if (!name_fits(r, name) ||
	    r->subscriptions.len == PEOPLE_RENAME_ROWS_MAX * sizeof(found))
		return ERR_LIMIT;
	buf_add(&r->subscriptions, &found, sizeof(found));
	return ERR_NONE;
}

static enum err collect_subscriber(struct directory_apply *a,
				   struct user_renaming *r, uint64_t id)
{
	struct directory_walk walk;
	enum err err = ERR_NONE;
	struct slice name;

	if (directory_is_subscribed(a->txn, id, r->old_inbox))
		err = add_subscription(a, r, id, r->old_inbox);
	directory_subscription_walk(&walk, a->txn, id, r->old_inbox);
	while (!err && directory_subscription_next(&walk, &name) &&
	       slice_has_prefix(name, r->old_inbox))
		if (is_in_tree(r, name))
			err = add_subscription(a, r, id, name);
	directory_walk_end(&walk);
	return err;
}

static enum err collect_subscriptions(struct directory_apply *a,
				      struct user_renaming *r)
{
	enum err err = ERR_NONE;
	uint64_t id = 0;

	while (!err && (id = xref_next_subscriber(a->txn, r->command.from, id)))
		err = collect_subscriber(a, r, id);
	return err;
}

/* In an older one, the user's name is that of somebody who was removed. */
static bool is_deleted_in_lifetime(const struct user_renaming *r,
				   const struct directory_intent *intent)
{
	return intent->kind == DIRECTORY_INTENT_PURGE &&
	       (intent->since_index >= r->user.created_index ||
		intent->root == r->user.id);
}

/*
 * The command lists the spellings that mean the user at the proposer. Other
 * nodes may have another default domain: in doubt, a denial is the user's.
 */
static bool may_deny_user(struct directory_apply *a,
			  const struct user_renaming *r,
			  const struct acl_entry *entry)
{
	struct slice own_local;
	struct slice local;
	struct slice domain;

	if (!undo_is_on(a) || !entry->negative ||
	    acl_is_word(entry->identifier))
		return false;
	if (people_list_has(r->identifiers, entry->identifier) ||
	    slice_eq_nocase(entry->identifier, r->command.from))
		return true;
	names_split_user(entry->identifier, &local, &domain);
	names_split_user(r->command.from, &own_local, &domain);
	return (slice_eq_nocase(local, r->command.from) ||
		slice_eq_nocase(entry->identifier, own_local)) &&
	       !directory_user_has_twin(a->txn, entry->identifier);
}

/*
 * As new_acl. Removing a user leaves the ACLs of deleted mailboxes as they are,
 * so what they grant to the new name may have been another user's.
 */
static enum err new_deleted_acl(struct directory_apply *a,
				struct user_renaming *r,
				const struct directory_intent *intent)
{
	struct slice acl = intent->acl;
	struct slice renamed = r->identifiers;
	struct buf kept = { 0 };
	struct acl_entry entry;
	enum err err;

	/* Other spellings may be a namesake's: only denials are copied. */
	if (undo_is_on(a))
		renamed.len -= r->command.spellings.len;
	while (acl_next(&acl, &entry)) {
		if (entry.negative ||
		    people_list_has(renamed, entry.identifier) ||
		    !slice_eq(entry.identifier, r->command.to))
			acl_add_entry(&entry, &kept);
		if (may_deny_user(a, r, &entry)) {
			entry.identifier = r->command.to;
			acl_add_entry(&entry, &kept);
		}
	}
	err = new_acl(r, renamed, intent->name, buf_slice(&kept));
	buf_fini(&kept);
	return err;
}

/* Deleted mailboxes keep their name and ACL in an intent. */
static enum err check_intents(struct directory_apply *a,
			      struct user_renaming *r)
{
	struct directory_intent intent;
	struct directory_move move;
	struct intent_search search = { .txn = a->txn,
					.other_work = true,
					.named_in_acl = true,
					.owner = r->command.from };
	enum err err = ERR_NONE;

	while (!err && intent_search_next(&search, &intent)) {
		if (is_deleted_in_lifetime(r, &intent))
			err = name_fits(r, intent.name)
				      ? new_deleted_acl(a, r, &intent)
				      : ERR_LIMIT;
		else if (intent.kind == DIRECTORY_INTENT_MOVE &&
			 directory_move_find(a->txn, intent.id, &move) &&
			 !directory_move_is_partial(&move) &&
			 move.user_id == r->user.id)
			err = ERR_INUSE;
	}
	return err;
}

static enum err check_users(struct directory_apply *a, struct user_renaming *r)
{
	struct slice from = r->command.from;
	struct slice to = r->command.to;
	struct directory_account account;
	struct directory_mailbox mailbox;
	struct directory_user other;

	if (!directory_take_user(a, from, &r->user))
		return ERR_NOTFOUND;
	if (r->user.id != r->command.id)
		return ERR_STALE;
	if (acl_is_word(to))
		return ERR_INVALID;
	if (directory_user_find(a->txn, to, &other) ||
	    (!slice_eq_nocase(from, to) &&
	     directory_user_has_twin(a->txn, to)) ||
	    directory_tree_first(a->txn, r->new_inbox, &mailbox))
		return ERR_EXISTS;
	if (directory_user_is_migrating(a->txn, from) ||
	    erasure_find(a->txn, r->user.id, NULL))
		return ERR_INUSE;
	directory_account_get(a->txn, from, &account);
	if (account.backend.len > 0)
		return ERR_CANNOT;
	return directory_uidvalidity_left(a, 2 * r->user.mailboxes) ? ERR_NONE
								    : ERR_LIMIT;
}

static enum err collect(struct directory_apply *a, struct user_renaming *r)
{
	struct slice identifiers = r->identifiers;
	struct slice identifier;
	enum err err = check_users(a, r);

	if (!err)
		err = collect_tree(a, r);
	while (!err && people_list_next(&identifiers, &identifier))
		err = collect_shared(a, r, identifier);
	if (!err)
		err = collect_subscriptions(a, r);
	return err ? err : check_intents(a, r);
}

/* ---- writing ---- */

static void write_mailbox(struct directory_apply *a, struct user_renaming *r,
			  uint64_t id)
{
	struct directory_mailbox mailbox;
	struct slice old_acl;
	uint32_t uidvalidity;
	bool own;

	if (!directory_mailbox_find_id(a->txn, id, &mailbox))
		return;
	directory_keep_mailbox(a, &mailbox);
	own = is_in_tree(r, mailbox.name);
	row_want(a->txn, new_acl(r, r->identifiers, mailbox.name,
				 mailbox.acl) == ERR_NONE);
	if (!own) {
		directory_mailbox_set_acl(a, &mailbox, buf_slice(&r->acl));
		return;
	}
	directory_mailbox_unlink(a, &mailbox);
	old_acl = mailbox.acl;
	mailbox.name = new_name(a, r, mailbox.name);
	mailbox.acl = buf_slice(&r->acl);
	mailbox.changed_index = a->at->index;
	uidvalidity = mailbox.uidvalidity;
	directory_uidvalidity_arrive(a, &mailbox);
	if (mailbox.uidvalidity != uidvalidity)
		uidls_follow(a, &mailbox, uidvalidity);
	directory_mailbox_relink(a, &mailbox, old_acl);
}

/* A subscriber who had both names has one subscription less. */
static void drop_subscription(struct directory_apply *a,
			      struct user_renaming *r, uint64_t user_id)
{
	struct directory_walk walk;
	struct directory_user user;
	struct slice name = r->subscriber.user_id == user_id
				    ? r->subscriber.name
				    : SLICE_NONE;

	directory_user_walk(&walk, a->txn, SLICE_NONE);
	while (name.len == 0 && directory_user_next(&walk, &user))
		if (user.id == user_id)
			name = arena_slice(a->arena, user.name);
	directory_walk_end(&walk);
	if (!directory_take_user(a, name, &user))
		return;
	r->subscriber = (struct subscription){ user_id, name };
	user.subscriptions--;
	directory_user_put(a->txn, a->scratch, &user);
}

static bool share_xref(const struct subscription *a,
		       const struct subscription *b)
{
	return a->user_id == b->user_id &&
	       slice_eq(names_root(a->name), names_root(b->name));
}

/* Of those that share an entry in XREF, the last one updates it. */
static void write_subscriptions(struct directory_apply *a,
				struct user_renaming *r)
{
	const unsigned table = DIRECTORY_TABLE_SUBSCRIPTION;
	const struct subscription *all = (const void *)r->subscriptions.data;
	size_t count = r->subscriptions.len / sizeof(*all);

	for (size_t i = 0; i < count; i++) {
		uint64_t user = all[i].user_id;
		struct slice name = new_name(a, r, all[i].name);
		struct store_key from =
			directory_subscription_key(user, all[i].name);
		struct store_key to = directory_subscription_key(user, name);

		if (directory_is_subscribed(a->txn, user, name))
			drop_subscription(a, r, user);
		if (i + 1 < count && share_xref(&all[i], &all[i + 1])) {
			store_del(a->txn, table, store_key_slice(&from));
			store_put(a->txn, table, store_key_slice(&to),
				  ROW_VERSION, SLICE_NONE);
		} else {
			xref_unsubscribe(a->txn, user, all[i].name);
			xref_subscribe(a->txn, user, name);
		}
		directory_event(a, DIRECTORY_EVENT_SUBSCRIPTION, user, name);
	}
}

static void write_intents(struct directory_apply *a, struct user_renaming *r)
{
	struct directory_intent intent;
	struct intent_search search = { .txn = a->txn,
					.named_in_acl = true,
					.owner = r->command.from };

	while (intent_search_next(&search, &intent)) {
		if (!is_deleted_in_lifetime(r, &intent) ||
		    new_deleted_acl(a, r, &intent) != ERR_NONE ||
		    (!is_in_tree(r, intent.name) &&
		     slice_eq(intent.acl, buf_slice(&r->acl))))
			continue;
		if (!undo_is_on(a) ||
		    undo_ownership_of(a->txn, &intent, &r->user) >=
			    UNDO_PROBABLY_OWNED)
			intent.name = new_name(a, r, intent.name);
		intent.acl = buf_slice(&r->acl);
		directory_intent_put(a->txn, a->scratch, &intent);
	}
}

/* What an earlier user of the new name has left must not pass for this one's.
 */
static void mark_namesake(struct directory_apply *a,
			  const struct user_renaming *r)
{
	struct directory_intent intent;
	struct intent_search search = { .txn = a->txn, .owner = r->command.to };

	while (undo_is_on(a) && intent_search_next(&search, &intent)) {
		if (intent.root != 0)
			continue;
		intent.root = UNDO_OWNER_GONE;
		directory_intent_put(a->txn, a->scratch, &intent);
	}
}

/* For the tables whose key is a user's name, and whose value has none. */
static void move_row(struct directory_apply *a, const struct user_renaming *r,
		     unsigned table)
{
	struct store_key from = directory_name_key(r->command.from);
	struct store_key to = directory_name_key(r->command.to);
	struct store_value value;

	if (!store_get(a->txn, table, store_key_slice(&from), &value))
		return;
	store_put(a->txn, table, store_key_slice(&to), value.version,
		  value.fields);
	store_del(a->txn, table, store_key_slice(&from));
}

static void write_user(struct directory_apply *a, const struct user_renaming *r)
{
	const struct directory_user renamed = { .id = r->user.id,
						.name = r->command.to };
	struct directory_history history;

	move_row(a, r, DIRECTORY_TABLE_USER);
	xref_drop_user(a->txn, r->command.from);
	xref_add_user(a->txn, r->command.to);
	move_row(a, r, DIRECTORY_TABLE_ACCOUNT);
	move_row(a, r, DIRECTORY_TABLE_GRANT);
	undo_note_name(a, r->user.id, r->command.to);
	standing_follow(a, &renamed);
	/* The fill may have passed the new name, and not the old one. */
	if (password_index_is_filling(a->txn))
		password_index_add_user(a, &renamed);
	directory_rosters_follow(a, r->command.from, r->command.to);
	directory_history_get(a->txn, r->user.id, &history);
	history.former_name = r->command.from;
	directory_history_put(a->txn, a->scratch, r->user.id, &history);
	sending_rename(a, r->command.from, r->command.to);
	sending_take_name(a, r->command.to, r->user.id);
	sending_end_name(a, r->command.from);
	directory_event(a, DIRECTORY_EVENT_USER, r->user.id, r->command.from);
	directory_event(a, DIRECTORY_EVENT_USER, r->user.id, r->command.to);
	user_event_renamed(a, r->user.id, r->command.from, r->command.to);
}

static void write_all(struct directory_apply *a, struct user_renaming *r)
{
	uint64_t id;

	for (size_t at = 0; at < r->mailboxes.len; at += sizeof(id)) {
		memcpy(&id, r->mailboxes.data + at, sizeof(id));
		write_mailbox(a, r, id);
	}
	write_subscriptions(a, r);
	mark_namesake(a, r);
	write_intents(a, r);
	write_user(a, r);
}

/* A user called like a word of rights.h does not own that word's entries. */
static struct slice identifiers_of(struct directory_apply *a,
				   const struct directory_user_rename *command)
{
	struct buf list = { 0 };
	struct slice kept;

	if (!acl_is_word(command->from))
		people_list_add(&list, command->from);
	buf_add_slice(&list, command->spellings);
	kept = arena_slice(a->arena, buf_slice(&list));
	buf_fini(&list);
	return kept;
}

enum err directory_apply_user_rename(struct directory_apply *a,
				     struct directory_user_rename *command)
{
	struct user_renaming r = { .txn = a->txn, .command = *command };
	enum err err;

	r.old_inbox = inbox_of(a, r.command.from);
	r.new_inbox = inbox_of(a, r.command.to);
	r.identifiers = identifiers_of(a, &r.command);
	err = collect(a, &r);
	if (!err)
		err = directory_forget_before(a, r.command.to);
	if (!err) {
		write_all(a, &r);
		directory_tree_renamed(a);
	}
	buf_fini(&r.mailboxes);
	buf_fini(&r.subscriptions);
	buf_fini(&r.acl);
	return err;
}
