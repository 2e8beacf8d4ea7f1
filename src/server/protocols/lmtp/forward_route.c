/*
 * The first rule that applies wins: a user with a record; a user whose INBOX
 * MUPDATE has reported; a shared folder in the address form of Cyrus
 * (+news@example.org); the default backend.
 */
#include "server/protocols/lmtp/forward_route.h"

#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/recipient/recipient.h"

struct lookup {
	const struct settings *settings;
	struct store_txn *txn;
	struct arena *arena;
	struct slice local;
	struct slice domain;
	struct forward_route *route;
};

/* `name`, `tail` and `@domain`, as far as they are not empty. */
static struct slice join(struct arena *arena, struct slice name,
			 struct slice tail, struct slice domain)
{
	struct buf text = { 0 };

	buf_add_slice(&text, name);
	buf_add_slice(&text, tail);
	if (domain.len > 0)
		buf_add_octet(&text, '@');
	buf_add_slice(&text, domain);
	return arena_take(arena, &text);
}

/* Whether the text can stand in a path without quotes. */
static bool is_plain(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] <= ' ' ||
		    strchr("<>\"\\,;()[]:", text.data[i]))
			return false;
	return true;
}

/* `tail` is the detail with its separator, or empty. */
static void set_user(struct lookup *lookup, struct slice user,
		     struct slice tail)
{
	struct forward_route *route = lookup->route;
	struct slice local;
	struct slice domain;

	route->owners[0] = arena_slice(lookup->arena, user);
	names_split_user(user, &local, &domain);
	route->stored = join(lookup->arena, local, tail, domain);
	if (!is_plain(route->stored) || slice_has(tail, '@'))
		route->stored = SLICE_NONE;
}

static bool find_recorded(struct lookup *lookup, struct slice address)
{
	struct forward_route *route = lookup->route;
	struct slice local = lookup->local;
	struct directory_user user;
	struct slice detail;

	/* The caller has followed an alias domain, if that applies. */
	if (recipient_is_rewritten(lookup->settings, lookup->txn, address) ||
	    !recipient_find_user(lookup->settings, lookup->txn, address, &user,
				 &detail))
		return false;
	if (account_is_able(lookup->txn, &user, ACCOUNT_RECEIVES))
		route->home = directory_user_home(lookup->txn, user.name,
						  &route->backend);
	set_user(lookup, user.name,
		 detail.len > 0 ? slice_from(local, local.len - detail.len - 1)
				: SLICE_NONE);
	return true;
}

static bool try_inbox(struct lookup *lookup, size_t len, struct slice domain)
{
	struct slice typed =
		join(lookup->arena, slice_first(lookup->local, len), SLICE_NONE,
		     domain);
	struct buf user = { 0 };
	enum directory_home home =
		foreign_route_user(lookup->settings, lookup->txn, typed, &user,
				   &lookup->route->backend);
	bool found = home == DIRECTORY_HOME_LOCATED ||
		     home == DIRECTORY_HOME_UNREACHABLE;

	if (found) {
		lookup->route->home = home;
		set_user(lookup, buf_slice(&user),
			 slice_from(lookup->local, len));
	}
	buf_fini(&user);
	return found;
}

/* The old name of a renamed user must not reach the old copy. */
static bool try_migrated(struct lookup *lookup, size_t len, struct slice domain)
{
	struct directory_user user;

	return foreign_route_migrated(
		lookup->settings, lookup->txn, lookup->route->backend.name,
		join(lookup->arena, slice_first(lookup->local, len), SLICE_NONE,
		     domain),
		&user);
}

/* As for users with a record, the longest name wins. */
static bool find_name(struct lookup *lookup,
		      bool (*try_name)(struct lookup *, size_t, struct slice))
{
	uint8_t separator = (uint8_t)lookup->settings->detail_separator;
	struct slice local = lookup->local;
	bool bare = lookup->domain.len > 0 &&
		    recipient_accepts_domain(lookup->settings, lookup->txn,
					     lookup->domain);

	if (slice_has(local, '@'))
		return false;
	for (size_t len = slice_first(local, NAMES_USER_MAX).len; len > 0;
	     len--)
		if ((len == local.len || local.data[len] == separator) &&
		    (try_name(lookup, len, lookup->domain) ||
		     (bare && try_name(lookup, len, SLICE_NONE))))
			return true;
	return false;
}

static bool find_shared(struct lookup *lookup, struct slice address)
{
	struct forward_route *route = lookup->route;
	struct directory_mailbox mailbox;

	if (!recipient_find_shared(lookup->settings, lookup->txn, address,
				   lookup->arena, &mailbox))
		return false;
	route->home =
		directory_mailbox_home(lookup->txn, &mailbox, &route->backend);
	route->owners[0] = names_root(mailbox.name);
	route->shared = true;
	return true;
}

static void find_default(struct lookup *lookup)
{
	struct forward_route *route = lookup->route;
	struct slice local = lookup->local;
	struct slice name =
		slice_cut(&local, (uint8_t)lookup->settings->detail_separator);

	if (!directory_backend_default(lookup->txn, &route->backend) ||
	    find_name(lookup, try_migrated))
		return;
	route->home = DIRECTORY_HOME_DEFAULT;
	route->owners[0] = arena_slice(lookup->arena, name);
	if (lookup->domain.len == 0)
		return;
	route->owners[1] =
		join(lookup->arena, name, SLICE_NONE, lookup->domain);
	if (is_plain(lookup->local) &&
	    slice_find(lookup->local, '@') == lookup->local.len)
		route->bare = arena_slice(lookup->arena, lookup->local);
	if (user_names_default_domain(lookup->settings).len > 0 &&
	    recipient_is_main_domain(lookup->settings, lookup->domain))
		route->stored = route->bare;
}

void forward_route_find(const struct settings *settings, struct store_txn *txn,
			struct slice address, struct arena *arena,
			struct forward_route *route_r)
{
	struct lookup lookup = { settings, txn, arena, .route = route_r };

	*route_r = (struct forward_route){ .home = DIRECTORY_HOME_LOCAL };
	if (!directory_has_backends(txn))
		return;
	names_split_user(address, &lookup.local, &lookup.domain);
	if (lookup.domain.len > 1)
		(void)slice_cut_end(&lookup.domain, '.');
	if (!find_recorded(&lookup, address) &&
	    !find_name(&lookup, try_inbox) && !find_shared(&lookup, address))
		find_default(&lookup);
}
