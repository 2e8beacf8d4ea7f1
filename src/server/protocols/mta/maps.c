/*
 * The values of the socketmap tables (maps.h).
 */
#include "server/protocols/mta/maps.h"

#include "node/settings/user_names.h"
#include "server/accounts/login/login_address.h"
#include "server/accounts/login/login_recipient.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/accounts/recipient/recipient.h"

static void add_item(struct slice item, struct buf *value)
{
	if (value->len > 0)
		buf_add_str(value, ", ");
	buf_add_slice(value, item);
}

bool maps_is_address(struct slice key)
{
	struct slice local;
	struct slice domain;

	names_split_user(key, &local, &domain);
	return local.len > 0 && local.data[0] != '"' &&
	       alias_text_is_plain(domain);
}

bool maps_is_own_address(const struct settings *settings, struct store_txn *txn,
			 struct slice key)
{
	struct slice local;
	struct slice domain;

	names_split_user(key, &local, &domain);
	return maps_is_address(key) &&
	       recipient_domain_exists(settings, txn, domain);
}

bool maps_any_takes_mail(struct store_txn *txn, struct slice users)
{
	while (users.len > 0)
		if (alias_member_has_mailbox(txn, slice_cut(&users, 0)))
			return true;
	return false;
}

void maps_add_users(struct slice users, struct buf *value)
{
	while (users.len > 0) {
		struct slice name = slice_cut(&users, 0);

		if (alias_text_is_plain(name))
			add_item(name, value);
	}
	if (value->len == 0)
		buf_add_str(value, RECIPIENT_NO_USER);
}

/* A backend's user may log in with the domain or without it. */
void maps_add_route(const struct settings *settings, struct store_txn *txn,
		    const struct forward_route *route, struct slice address,
		    struct buf *value)
{
	struct slice local;
	struct slice domain;

	names_split_user(address, &local, &domain);
	for (size_t i = 0; i < FORWARD_OWNERS_MAX && !route->shared; i++) {
		struct slice name = route->owners[i];

		if (alias_text_is_plain(name) &&
		    (slice_find(name, '@') < name.len ||
		     recipient_accepts_domain(settings, txn, domain)))
			add_item(name, value);
	}
	if (value->len == 0)
		buf_add_str(value, RECIPIENT_NO_USER);
}

/* Adds `name` or `name@domain`, if mail to that always reaches the user. */
static bool add_address(const struct settings *settings, struct store_txn *txn,
			struct slice name, struct slice domain,
			struct buf *value)
{
	struct buf address = { 0 };
	struct recipient found;
	bool ok;

	ok = alias_member_address(settings, txn, name, domain, &address,
				  &found) &&
	     !login_address_needs_records(settings, txn, buf_slice(&address),
					  &found);
	if (ok && account_is_able(txn, &found.user, ACCOUNT_RECEIVES) &&
	    alias_member_has_mailbox(txn, name))
		add_item(buf_slice(&address), value);
	buf_fini(&address);
	return ok;
}

/* May an account source have a user who gets the mail in place of the alias? */
static bool may_be_user(const struct settings *settings, struct store_txn *txn,
			struct slice address, const struct recipient *alias)
{
	return (login_settings_are_external(settings) &&
		recipient_is_rewritten(settings, txn, address)) ||
	       login_address_needs_records(settings, txn, address, alias) ||
	       login_address_is_kept(settings, txn, alias);
}

bool maps_find_alias(const struct settings *settings, struct store_txn *txn,
		     struct slice address, struct buf *value)
{
	struct alias_members members = { 0 };
	struct slice rest;
	struct recipient alias;
	struct slice local;
	struct slice domain;
	bool ok;

	/* Postfix asks again without the detail, and passes that on. */
	if (!maps_is_own_address(settings, txn, address) ||
	    !recipient_find(settings, txn, address, &alias) ||
	    alias.alias.len == 0 || alias.detail.len > 0 ||
	    may_be_user(settings, txn, address, &alias))
		return false;
	names_split_user(address, &local, &domain);
	ok = !alias_expand(settings, txn, alias.alias, &members) &&
	     members.folders.len == 0;
	for (rest = buf_slice(&members.users); ok && rest.len > 0;) {
		struct slice user = slice_cut(&rest, 0);

		ok = add_address(settings, txn, user, domain, value) ||
		     add_address(settings, txn, user,
				 user_names_default_domain(settings), value);
	}
	for (rest = buf_slice(&members.outside); ok && rest.len > 0;) {
		struct slice outside = slice_cut(&rest, 0);

		ok = alias_text_is_plain(outside);
		add_item(outside, value);
	}
	alias_members_fini(&members);
	return ok && value->len > 0;
}

bool maps_reaches_folder(const struct settings *settings, struct store_txn *txn,
			 struct slice address)
{
	struct alias_members members = { 0 };
	struct directory_mailbox mailbox;
	struct arena arena = { 0 };
	struct recipient found;
	bool reaches;

	if (!maps_is_own_address(settings, txn, address))
		return false;
	reaches = recipient_find_shared(
		settings, txn,
		recipient_rewrite(settings, txn, address, &arena), &arena,
		&mailbox);
	/* Above a limit, LMTP defers the mail for all members. */
	if (!reaches &&
	    (recipient_find(settings, txn, address, &found) ||
	     recipient_find_catch_all(txn, address, &found)) &&
	    found.alias.len > 0)
		reaches = alias_expand_list(settings, txn, found.alias,
					    &members) == ERR_NONE &&
			  members.folders.len > 0;
	alias_members_fini(&members);
	arena_fini(&arena);
	return reaches;
}
