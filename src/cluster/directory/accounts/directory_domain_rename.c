/*
 * Applies DOMAIN_RENAME (former_domain.h). Each step refuses before it writes
 * anything. The proposer has found the spellings, so names match exactly.
 */
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/guest.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/xref.h"

/* It must fit into the link "!@domain". */
static enum err check_domain(struct slice domain)
{
	return roster_name_ok(domain) && domain.len + 2 <= ROSTER_NAME_MAX &&
			       !slice_has(domain, ' ') &&
			       !slice_has(domain, '@') &&
			       !slice_has(domain, '!')
		       ? ERR_NONE
		       : ERR_INVALID;
}

static enum err check_roster_name(struct slice name)
{
	return roster_name_ok(name) ? ERR_NONE : ERR_INVALID;
}

static enum err check_link(struct slice name)
{
	return slice_has_prefix(name, SLICE_LIT("!")) ? check_roster_name(name)
						      : ERR_INVALID;
}

void directory_domain_rename_fields(struct codec *codec,
				    struct directory_domain_rename *command)
{
	static const char *const words[] = {
		[DOMAIN_RENAME_BEGIN] = "begin",
		[DOMAIN_RENAME_ALIAS] = "alias",
		[DOMAIN_RENAME_GROUP] = "group",
		[DOMAIN_RENAME_LINK] = "link",
		[DOMAIN_RENAME_IDENTIFIER] = "identifier",
		[DOMAIN_RENAME_SUBSCRIPTIONS] = "subscriptions",
		[DOMAIN_RENAME_DELETED] = "deleted",
		[DOMAIN_RENAME_END] = "end",
	};
	static enum err (*const checks[DOMAIN_RENAME_END + 1])(struct slice) = {
		[DOMAIN_RENAME_ALIAS] = check_roster_name,
		[DOMAIN_RENAME_GROUP] = check_roster_name,
		[DOMAIN_RENAME_LINK] = check_link,
		[DOMAIN_RENAME_IDENTIFIER] = acl_check_identifier,
		[DOMAIN_RENAME_SUBSCRIPTIONS] = check_roster_name,
		[DOMAIN_RENAME_DELETED] = names_check_foreign,
	};
	struct domain_rename *domains = &command->domains;

	command->step = codec_enum(codec, command->step, DOMAIN_RENAME_BEGIN,
				   DOMAIN_RENAME_END);
	codec_show_word(codec, "step", words, command->step);
	codec_checked_bytes(shown_as(codec, "from"), &domains->from,
			    ROSTER_NAME_MAX, check_domain);
	codec_checked_bytes(shown_as(codec, "to"), &domains->to,
			    ROSTER_NAME_MAX, check_domain);
	codec_want(codec, !slice_eq(domains->from, domains->to));
	if (!codec_is_ok(codec) || !checks[command->step])
		return;
	codec_checked_bytes(shown_as(codec, "name"), &command->name,
			    NAMES_MAILBOX_MAX, checks[command->step]);
	codec_checked_bytes(codec, &command->new_name, NAMES_MAILBOX_MAX,
			    checks[command->step]);
	codec_var64(codec, &command->id);
	codec_want(codec, !slice_eq(command->name, command->new_name));
}

static struct slice joined(struct directory_apply *a, struct slice first,
			   const char *between, struct slice second)
{
	return slice_str(arena_printf(a->arena, "%.*s%s%.*s", SLICE_FMT(first),
				      between, SLICE_FMT(second)));
}

static struct slice alias_of(struct directory_apply *a, struct slice domain)
{
	return joined(a, SLICE_LIT(""), "@", domain);
}

static void put_link(struct directory_apply *a, struct slice from,
		     struct slice to, unsigned sources)
{
	const struct roster_entry entry = { ROSTER_ALIAS, alias_of(a, from),
					    joined(a, SLICE_LIT("!"), "@", to),
					    (uint8_t)sources };

	roster_row_put(a->txn, a->scratch, &entry);
}

/* ---- BEGIN and END ---- */

static enum err move_domain(struct directory_apply *a, struct slice from,
			    struct slice to)
{
	struct slice back = alias_domain_target(a->txn, alias_of(a, to));

	if (alias_domain_target(a->txn, alias_of(a, from)).len > 0 ||
	    (roster_exists(a->txn, ROSTER_ALIAS, alias_of(a, to)) &&
	     !slice_eq(back, from)))
		return ERR_CANNOT;
	put_link(a, to, from, 0);
	if (directory_domain_is_added(a->txn, from))
		directory_domain_row_set(a->txn, to, true);
	directory_roster_move(a, ROSTER_DOMAIN, from, to);
	directory_roster_move(a, ROSTER_ALIAS, alias_of(a, from),
			      alias_of(a, to));
	put_link(a, from, to, ROSTER_BY_HAND | ROSTER_BY_SYNC);
	undo_roster_replaced(a, ROSTER_ALIAS, alias_of(a, from));
	api_tokens_move_domain(a, from, to);
	domain_quota_copy(a, from, to);
	guest_copy_mark(a, from, to);
	directory_event(a, DIRECTORY_EVENT_MANY, 0, SLICE_NONE);
	return ERR_NONE;
}

static enum err begin(struct directory_apply *a, struct domain_rename rename)
{
	struct domain_rename other;
	enum err err = ERR_NONE;

	if (domain_rename_get(a->txn, &other))
		return domain_rename_runs(a->txn, rename) ? ERR_NONE
							  : ERR_INUSE;
	if (!slice_eq(former_domain_target(a->txn, rename.from), rename.to))
		err = move_domain(a, rename.from, rename.to);
	if (!err)
		directory_setting_write(a, SLICE_LIT(DOMAIN_RENAME_SETTING),
					joined(a, rename.from, " ", rename.to));
	return err;
}

static bool has_roster(struct store_txn *txn, enum roster_kind kind,
		       struct slice domain, struct slice other_than)
{
	struct directory_walk walk;
	struct roster_entry entry;
	bool found = false;

	roster_walk_domain(&walk, txn, kind, domain);
	while (!found && roster_next(&walk, &entry))
		found = !slice_eq(entry.name, other_than);
	directory_walk_end(&walk);
	return found;
}

/* `from` stays added: else users without a domain could get its mail. */
static enum err end(struct directory_apply *a, struct slice from)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	bool has_mailbox;

	directory_mailbox_walk(&walk, a->txn,
			       joined(a, from, "!", SLICE_LIT("")), SLICE_NONE);
	has_mailbox = directory_mailbox_next(&walk, &mailbox);
	directory_walk_end(&walk);
	if (has_mailbox || has_roster(a->txn, ROSTER_GROUP, from, SLICE_NONE) ||
	    has_roster(a->txn, ROSTER_ALIAS, from, alias_of(a, from)))
		return ERR_INUSE;
	undo_roster_replaced(a, ROSTER_ALIAS, alias_of(a, from));
	domain_quota_clear(a, from);
	directory_setting_write(a, SLICE_LIT(DOMAIN_RENAME_SETTING),
				SLICE_NONE);
	return ERR_NONE;
}

/* ---- aliases and groups ---- */

/* Only the domain changes, so an alias, a list or a link keeps its kind. */
static bool keeps_local_part(struct directory_apply *a,
			     const struct directory_domain_rename *command)
{
	return slice_has(command->name, '@') &&
	       (command->step != DOMAIN_RENAME_ALIAS ||
		command->name.data[0] != '@') &&
	       slice_eq(command->new_name,
			name_in_domain(command->name, command->domains.to,
				       a->arena));
}

static enum err move_roster(struct directory_apply *a, enum roster_kind kind,
			    struct slice name, struct slice new_name)
{
	if (!roster_exists(a->txn, kind, name))
		return ERR_NOTFOUND;
	if (kind == ROSTER_ALIAS && roster_exists(a->txn, kind, new_name))
		return ERR_EXISTS;
	if (!domain_rename_fits(a->txn, kind, name, new_name))
		return ERR_LIMIT;
	directory_roster_move(a, kind, name, new_name);
	if (kind == ROSTER_GROUP) /* sessions check their rights */
		directory_event(a, DIRECTORY_EVENT_MAILBOX, 0, SLICE_NONE);
	return ERR_NONE;
}

/* ---- identifiers ---- */

struct acl_owner {
	uint64_t id; /* of a mailbox or an intent */
	bool is_deleted;
	struct slice acl; /* the new one, in the arena */
};

/* Entries that the new name has already are merged. */
static enum err add_owner(struct directory_apply *a,
			  const struct directory_domain_rename *command,
			  struct acl_owner owner, struct buf *owners)
{
	struct buf merged = { 0 };
	struct buf acl = { 0 };
	struct acl_entry entry;
	enum err err = ERR_NONE;

	for (struct slice rest = owner.acl; acl_next(&rest, &entry);)
		if (!slice_eq(entry.identifier, command->name))
			acl_add_entry(&entry, &acl);
	for (struct slice rest = owner.acl; !err && acl_next(&rest, &entry);) {
		if (!slice_eq(entry.identifier, command->name))
			continue;
		entry.identifier = command->new_name;
		buf_clear(&merged);
		err = acl_set(buf_slice(&acl), &entry, ACL_ADD, &merged);
		buf_set(&acl, buf_slice(&merged));
	}
	owner.acl = arena_take(a->arena, &acl);
	buf_add(owners, &owner, sizeof(owner));
	buf_fini(&merged);
	return err;
}

static enum err collect_owners(struct directory_apply *a,
			       const struct directory_domain_rename *command,
			       struct buf *owners)
{
	const size_t most = DOMAIN_RENAME_ACLS_MAX * sizeof(struct acl_owner);
	struct intent_search search = { .txn = a->txn, .named_in_acl = true };
	struct store_key prefix = directory_name_key(command->name);
	struct directory_mailbox mailbox;
	struct directory_intent intent;
	struct directory_walk walk;
	enum err err = ERR_NONE;

	directory_walk_begin(&walk, a->txn, DIRECTORY_TABLE_BY_ACL,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
	while (!err && owners->len < most && directory_walk_step(&walk)) {
		struct slice key = slice_from(walk.cursor.key, prefix.len);
		uint64_t id = 0;

		if (row_want(a->txn, store_key_take_u64(&key, &id)) &&
		    directory_mailbox_find_id(a->txn, id, &mailbox))
			err = add_owner(
				a, command,
				(struct acl_owner){ id, false, mailbox.acl },
				owners);
	}
	directory_walk_end(&walk);
	while (!err && owners->len < most &&
	       intent_search_next(&search, &intent))
		if (acl_has_identifier(intent.acl, command->name))
			err = add_owner(a, command,
					(struct acl_owner){ intent.id, true,
							    intent.acl },
					owners);
	return err;
}

static void write_acl(struct directory_apply *a, const struct acl_owner *owner)
{
	struct directory_mailbox mailbox;
	struct directory_intent intent;

	if (owner->is_deleted) {
		if (!directory_intent_find(a->txn, owner->id, &intent))
			return;
		intent.acl = owner->acl;
		directory_intent_put(a->txn, a->scratch, &intent);
	} else if (directory_mailbox_find_id(a->txn, owner->id, &mailbox)) {
		directory_keep_mailbox(a, &mailbox);
		directory_mailbox_set_acl(a, &mailbox, owner->acl);
	}
}

static enum err move_identifier(struct directory_apply *a,
				const struct directory_domain_rename *command)
{
	struct directory_user user;
	struct buf owners = { 0 };
	const struct acl_owner *all;
	enum err err = directory_user_find(a->txn, command->name, &user)
			       ? ERR_INUSE
			       : collect_owners(a, command, &owners);

	all = (const void *)owners.data;
	for (size_t i = 0; !err && i < owners.len / sizeof(*all); i++)
		write_acl(a, &all[i]);
	buf_fini(&owners);
	return err;
}

/* ---- shared folders ---- */

static enum err
move_subscriptions(struct directory_apply *a,
		   const struct directory_domain_rename *command)
{
	struct slice prefix = joined(a, command->new_name, "!", SLICE_LIT(""));
	struct directory_walk walk;
	struct directory_user user;
	struct buf names = { 0 };
	struct slice name;

	if (!directory_take_user(a, command->name, &user))
		return ERR_NOTFOUND;
	directory_subscription_walk(&walk, a->txn, user.id, command->new_name);
	while (directory_subscription_next(&walk, &name) &&
	       slice_has_prefix(name, command->new_name))
		if (slice_has_prefix(name, prefix) && !names_is_personal(name))
			people_list_add(&names, name);
	directory_walk_end(&walk);
	for (struct slice rest = arena_take(a->arena, &names);
	     people_list_next(&rest, &name);) {
		struct slice moved = joined(a, command->domains.to, "!",
					    slice_from(name, prefix.len));

		xref_unsubscribe(a->txn, user.id, name);
		directory_event(a, DIRECTORY_EVENT_SUBSCRIPTION, user.id, name);
		if (moved.len > NAMES_MAILBOX_MAX ||
		    directory_is_subscribed(a->txn, user.id, moved)) {
			user.subscriptions--;
			continue;
		}
		xref_subscribe(a->txn, user.id, moved);
		directory_event(a, DIRECTORY_EVENT_SUBSCRIPTION, user.id,
				moved);
	}
	directory_user_put(a->txn, a->scratch, &user);
	return ERR_NONE;
}

static enum err move_deleted(struct directory_apply *a,
			     const struct directory_domain_rename *command)
{
	struct directory_intent intent;

	if (!directory_intent_find(a->txn, command->id, &intent) ||
	    intent.kind != DIRECTORY_INTENT_PURGE ||
	    !slice_eq(intent.name, command->name))
		return ERR_NOTFOUND;
	if (names_is_personal(command->name) ||
	    names_is_personal(command->new_name))
		return ERR_CANNOT;
	intent.name = command->new_name;
	directory_intent_put(a->txn, a->scratch, &intent);
	return ERR_NONE;
}

enum err directory_apply_domain_rename(struct directory_apply *a,
				       struct directory_domain_rename *command)
{
	if (command->step != DOMAIN_RENAME_BEGIN &&
	    !domain_rename_runs(a->txn, command->domains))
		return ERR_STALE;
	if (command->step >= DOMAIN_RENAME_ALIAS &&
	    command->step <= DOMAIN_RENAME_LINK &&
	    !keeps_local_part(a, command))
		return ERR_INVALID;
	switch (command->step) {
	case DOMAIN_RENAME_BEGIN:
		return begin(a, command->domains);
	case DOMAIN_RENAME_ALIAS:
		return move_roster(a, ROSTER_ALIAS, command->name,
				   command->new_name);
	case DOMAIN_RENAME_GROUP:
		return move_roster(a, ROSTER_GROUP, command->name,
				   command->new_name);
	case DOMAIN_RENAME_LINK:
		directory_rosters_follow(a, command->name, command->new_name);
		return ERR_NONE;
	case DOMAIN_RENAME_IDENTIFIER:
		return move_identifier(a, command);
	case DOMAIN_RENAME_SUBSCRIPTIONS:
		return move_subscriptions(a, command);
	case DOMAIN_RENAME_DELETED:
		return move_deleted(a, command);
	case DOMAIN_RENAME_END:
		return end(a, command->domains.from);
	}
	return ERR_INVALID;
}
