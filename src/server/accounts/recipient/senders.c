/*
 * The rights to send as an address and to a list (senders.h).
 */
#include "server/accounts/recipient/senders.h"

#include "base/slice_set.h"
#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "cluster/access/actor.h"
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "server/accounts/recipient/alias_expand.h"

/* ---- sending as an address ---- */

static bool grants_apply(struct store_txn *txn, struct slice account)
{
	struct directory_user user;

	return directory_user_find(txn, account, &user) &&
	       account_is_able(txn, &user, ACCOUNT_RECEIVES);
}

struct grantees {
	struct store_txn *txn;
	struct slice_set seen; /* with the account */
	struct buf *users;
};

static bool has_room(const struct grantees *g)
{
	return slice_set_count(&g->seen) <= 1 + SEND_AS_USERS_MAX;
}

static void add_grantee(struct grantees *g, struct slice user)
{
	if (slice_set_add(&g->seen, user))
		people_list_add(g->users, user);
}

static void add_group(struct grantees *g, struct slice group)
{
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_members(&walk, g->txn, ROSTER_GROUP, group);
	while (has_room(g) && roster_next(&walk, &entry))
		add_grantee(g, entry.user);
	directory_walk_end(&walk);
}

static enum err add_account(struct store_txn *txn, struct slice account,
			    struct buf *users)
{
	struct grantees g = { .txn = txn, .users = users };
	bool applies = grants_apply(txn, account);
	struct directory_walk walk;
	struct roster_entry entry;
	enum err err;

	add_grantee(&g, account);
	roster_walk_members(&walk, txn, ROSTER_SEND_AS, account);
	while (applies && roster_next(&walk, &entry)) {
		struct alias_member member = alias_member_parse(entry.user);

		if (member.kind == ALIAS_MEMBER_GROUP)
			add_group(&g, member.name);
		else
			add_grantee(&g, entry.user);
	}
	directory_walk_end(&walk);
	err = has_room(&g) ? ERR_NONE : ERR_LIMIT;
	slice_set_fini(&g.seen);
	return err;
}

enum err senders_of(const struct settings *settings, struct store_txn *txn,
		    const struct recipient *found, struct buf *users)
{
	struct alias_members members = { 0 };
	enum err err;

	if (found->alias.len == 0)
		return add_account(txn, found->user.name, users);
	if (alias_is_list(txn, found->alias))
		return ERR_NONE;
	err = alias_expand(settings, txn, found->alias, &members);
	if (!err && alias_only_user(&members).len > 0)
		err = add_account(txn, alias_only_user(&members), users);
	else if (!err)
		buf_add_slice(users, buf_slice(&members.users));
	alias_members_fini(&members);
	return err;
}

static void add_accounts(struct grantees *g, struct alias_member member)
{
	struct directory_walk walk;
	struct roster_entry entry;

	alias_link_walk_to(&walk, g->txn, ROSTER_SEND_AS, member);
	while (roster_next(&walk, &entry))
		if (grants_apply(g->txn, entry.name))
			add_grantee(g, entry.name);
	directory_walk_end(&walk);
}

void senders_accounts_of(struct store_txn *txn, struct slice user,
			 struct buf *accounts)
{
	struct grantees g = { .txn = txn, .users = accounts };
	struct directory_walk walk;
	struct roster_entry entry;

	(void)slice_set_add(&g.seen, user);
	add_accounts(&g, alias_member_parse(user));
	roster_walk_user(&walk, txn, ROSTER_GROUP, user);
	while (roster_next(&walk, &entry))
		add_accounts(&g, (struct alias_member){ ALIAS_MEMBER_GROUP,
							entry.name, 0 });
	directory_walk_end(&walk);
	slice_set_fini(&g.seen);
}

/* ---- sending to a list ---- */

bool list_is_open(struct store_txn *txn, struct slice list)
{
	return roster_sources(txn, ROSTER_POSTER, list,
			      SLICE_LIT(ALIAS_ANYONE)) != 0;
}

/* Appends the user who alone has the address. "jane" elsewhere is another. */
static void add_owner(const struct settings *settings, struct store_txn *txn,
		      struct slice address, struct buf *user)
{
	struct alias_members members = { 0 };
	struct recipient found;
	struct slice local;
	struct slice domain;

	names_split_user(address, &local, &domain);
	if (domain.len == 0 ||
	    !recipient_domain_exists(settings, txn, domain) ||
	    !recipient_find(settings, txn, address, &found))
		return;
	if (found.alias.len == 0)
		buf_add_slice(user, found.user.name);
	else if (!alias_expand(settings, txn, found.alias, &members))
		buf_add_slice(user, alias_only_user(&members));
	alias_members_fini(&members);
}

/* `pattern` is an address, or @DOMAIN. A renamed domain has both names. */
static bool matches(struct store_txn *txn, struct slice pattern,
		    struct slice sender)
{
	struct slice wanted_local, wanted_domain;
	struct slice local, domain, other;

	names_split_user(pattern, &wanted_local, &wanted_domain);
	names_split_user(sender, &local, &domain);
	if (domain.len == 0)
		return false;
	other = domain_other_name(txn, domain);
	return (idn_eq(domain, wanted_domain) ||
		(other.len > 0 && idn_eq(other, wanted_domain))) &&
	       (wanted_local.len == 0 || letter_case_eq(local, wanted_local));
}

bool list_takes_sender(const struct settings *settings, struct store_txn *txn,
		       struct slice list, struct slice sender)
{
	bool takes = list_is_open(txn, list);
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf user = { 0 };

	add_owner(settings, txn, sender, &user);
	roster_walk_members(&walk, txn, ROSTER_POSTER, list);
	while (!takes && roster_next(&walk, &entry)) {
		struct alias_member poster = alias_member_parse(entry.user);

		if (poster.kind == ALIAS_MEMBER_OUTSIDE)
			takes = matches(txn, poster.name, sender);
		else if (poster.kind == ALIAS_MEMBER_GROUP)
			takes = user.len > 0 &&
				roster_sources(txn, ROSTER_GROUP, poster.name,
					       buf_slice(&user)) != 0;
		else
			takes = slice_eq(entry.user, buf_slice(&user));
	}
	directory_walk_end(&walk);
	buf_fini(&user);
	return takes;
}
