/*
 * Calendar user addresses (schedule_address.h).
 */
#include "server/protocols/dav/schedule_address.h"

#include <inttypes.h>

#include "base/pack.h"
#include "base/text/letter_case.h"
#include "cluster/access/access.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/people.h"
#include "dav/url.h"
#include "node/settings/user_names.h"
#include "server/protocols/dav/address_owners.h"
#include "server/protocols/dav/schedule/calendar_user.h"
#include "server/protocols/dav/schedule/schedule.h"
#include "server/accounts/login/login_address.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/accounts/recipient/senders.h"
#include "vobject/imip.h"

static struct slice domain_of(struct slice name, struct slice otherwise)
{
	struct slice local, domain;

	names_split_user(name, &local, &domain);
	return domain.len > 0 ? domain : otherwise;
}

/* The mail domain of names that have none; may be empty. */
static struct slice main_domain(const struct settings *settings)
{
	if (user_names_default_domain(settings).len > 0)
		return user_names_default_domain(settings);
	return slice_str(settings->lmtp_domains.count > 0
				 ? settings->lmtp_domains.at[0]
				 : "");
}

static struct slice qualify(struct arena *arena, struct slice name,
			    struct slice domain)
{
	if (domain_of(name, SLICE_NONE).len > 0)
		return arena_slice(arena, name);
	return slice_str(arena_printf(arena, "%.*s@%.*s", SLICE_FMT(name),
				      SLICE_FMT(domain)));
}

bool schedule_sees(const struct schedule_scope *scope, struct slice name)
{
	const struct access access = { scope->txn, scope->user,
				       user_names_default_domain(
					       scope->settings) };

	return access_sees(&access, name);
}

/* ---- from an address to a user ---- */

static bool find_only_member(const struct schedule_scope *scope,
			     struct slice alias, struct directory_user *user_r)
{
	struct alias_members members = { 0 };
	bool found =
		!alias_expand(scope->settings, scope->txn, alias, &members) &&
		alias_only_user(&members).len > 0 &&
		user_names_resolve(scope->settings, scope->txn,
				   alias_only_user(&members), user_r);

	alias_members_fini(&members);
	return found;
}

/*
 * LMTP may take "john" in any domain, because the MTA has already chosen this
 * server. Here john@elsewhere.example is another person.
 */
static bool is_hosted(const struct schedule_scope *scope, struct slice address)
{
	struct slice domain = domain_of(address, SLICE_NONE);

	return domain.len > 0 &&
	       recipient_domain_exists(scope->settings, scope->txn, domain);
}

bool schedule_needs_source(const struct schedule_scope *scope,
			   struct slice address)
{
	const struct settings *settings = scope->settings;
	struct recipient found;

	if (!scope->owners || !login_settings_are_external(settings) ||
	    !imip_is_address(address) || !is_hosted(scope, address))
		return false;
	return recipient_is_rewritten(settings, scope->txn, address) ||
	       !recipient_find(settings, scope->txn, address, &found) ||
	       login_address_needs_ldap(settings, scope->txn, address, &found);
}

static bool find_by_source(const struct schedule_scope *scope,
			   struct slice address, struct directory_user *user_r)
{
	struct address_owner owner = address_owners_get(scope->owners, address);

	return owner.name.len > 0 &&
	       user_names_resolve(scope->settings, scope->txn, owner.name,
				  user_r) &&
	       (owner.id == 0 || owner.id == user_r->id);
}

static bool find_by_mail(const struct schedule_scope *scope,
			 struct slice address, struct directory_user *user_r)
{
	struct recipient recipient;

	/* Also in a domain that is not hosted: the principal lists it. */
	if (letter_case_eq(address, scope->user))
		return directory_user_find(scope->txn, scope->user, user_r);
	if (schedule_needs_source(scope, address))
		return find_by_source(scope, address, user_r);
	if (!recipient_find(scope->settings, scope->txn, address, &recipient) ||
	    !is_hosted(scope, address))
		return false;
	*user_r = recipient.user;
	return recipient.alias.len == 0 ||
	       find_only_member(scope, recipient.alias, user_r);
}

static bool find_by_url(const struct schedule_scope *scope, struct slice path,
			struct directory_user *user_r)
{
	struct arena arena = { 0 };
	struct dav_url url = dav_url_parse(path, &arena);
	bool found = url.type == DAV_USER &&
		     user_names_resolve(scope->settings, scope->txn, url.user,
					user_r);

	arena_fini(&arena);
	return found;
}

bool schedule_find_user(const struct schedule_scope *scope,
			struct slice address, struct directory_user *user_r)
{
	struct directory_backend backend;
	bool found = imip_is_address(address)
			     ? find_by_mail(scope, address, user_r)
			     : find_by_url(scope, address, user_r);

	return found && schedule_sees(scope, user_r->name) &&
	       directory_user_home(scope->txn, user_r->name, &backend) ==
		       DIRECTORY_HOME_LOCAL;
}

/* A room needs no client. A sharee may manage the scope's own calendars. */
static bool reads_calendars(const struct schedule_scope *scope,
			    const struct directory_user *user)
{
	struct profile profile;

	return !profile_find(scope->txn, user->id, &profile) ||
	       !(profile.disabled & PROTOCOL_DAV) ||
	       slice_eq(user->name, scope->user) ||
	       schedule_user_type(scope->txn, user->name).len > 0;
}

static struct itip_party look_up(const struct schedule_scope *scope,
				 struct slice address,
				 struct directory_user *user_r)
{
	if (schedule_find_user(scope, address, user_r) &&
	    reads_calendars(scope, user_r))
		return (struct itip_party){ .user = user_r->id,
					    .status = ITIP_PENDING };
	if (!imip_is_address(address))
		return (struct itip_party){ .status = ITIP_NO_SUCH_USER };
	return (struct itip_party){
		.status =
			scope->settings->smtp.relay ? ITIP_SENT : ITIP_NO_ROUTE,
		.is_hosted = is_hosted(scope, address),
	};
}

struct itip_party schedule_look_up(void *arg, struct slice address)
{
	struct directory_user user;

	return look_up(arg, address, &user);
}

/* ---- teams ---- */

/*
 * Appends the users of an alias, or of a source's group (people.h). False: it
 * has further members, whom only mail reaches.
 */
static bool list_team(const struct schedule_scope *scope, struct slice address,
		      struct buf *users)
{
	struct alias_members members = { 0 };
	struct recipient found;
	bool is_whole;

	if (!imip_is_address(address) || !is_hosted(scope, address))
		return true;
	if (schedule_needs_source(scope, address)) {
		buf_add_slice(users,
			      address_owners_get(scope->owners, address).team);
		return true;
	}
	if (!recipient_find(scope->settings, scope->txn, address, &found) ||
	    found.alias.len == 0)
		return true;
	if (!alias_expand(scope->settings, scope->txn, found.alias, &members))
		buf_add_slice(users, buf_slice(&members.users));
	is_whole = alias_has_only_users(&members) &&
		   !alias_is_list(scope->txn, found.alias);
	alias_members_fini(&members);
	return is_whole;
}

/* False: only mail reaches the user. */
static bool add_member(struct schedule_scope *scope,
		       const struct directory_user *user, struct arena *arena,
		       struct buf *members)
{
	const struct slice *own;

	if (schedule_addresses(scope, user, SLICE_NONE, 1, arena, &own) == 0 ||
	    schedule_look_up(scope, *own).user != user->id)
		return false;
	pack_var(members, user->id);
	pack_bytes(members, *own);
	return true;
}

/* A user's number in a roll is the id of the INBOX, which a rename keeps. */
static struct itip_party look_up_number(struct schedule_scope *scope,
					struct slice number,
					struct arena *arena)
{
	struct itip_party party = { .status = ITIP_NO_SUCH_USER };
	struct directory_mailbox inbox;
	struct directory_user user;
	struct buf member = { 0 };
	struct buf name = { 0 };
	uint64_t id;

	if (slice_to_u64(number, UINT64_MAX, &id) &&
	    directory_mailbox_find_id(scope->txn, id, &inbox) &&
	    names_add_owner(inbox.name, &name) &&
	    directory_user_find(scope->txn, buf_slice(&name), &user) &&
	    add_member(scope, &user, arena, &member))
		party.members = arena_take(arena, &member);
	buf_fini(&name);
	return party;
}

/* An address other than the user's name can be given to another user. */
static struct slice roll_of_user(const struct schedule_scope *scope,
				 struct slice address,
				 const struct directory_user *user,
				 struct arena *arena)
{
	struct slice name =
		qualify(arena, user->name, main_domain(scope->settings));

	if (!imip_is_address(address) || letter_case_eq(address, name))
		return SLICE_NONE;
	return slice_str(arena_printf(
		arena, "%" PRIu64, calendar_user_ref(scope->txn, user).inbox));
}

static struct itip_party look_up_team(struct schedule_scope *scope,
				      struct itip_party party,
				      struct slice address, uint64_t only,
				      struct arena *arena)
{
	struct buf members = { 0 };
	struct buf users = { 0 };
	struct buf roll = { 0 };
	bool has_others = party.is_hosted && !list_team(scope, address, &users);
	bool needs_mail = has_others;
	struct slice name;
	size_t count = 0;

	for (struct slice rest = buf_slice(&users);
	     people_list_next(&rest, &name);)
		count++;
	for (struct slice rest = buf_slice(&users);
	     count <= ITIP_TEAM_MAX && people_list_next(&rest, &name);) {
		struct directory_user user;

		if (!user_names_resolve(scope->settings, scope->txn, name,
					&user)) {
			needs_mail = true;
			continue;
		}
		if (only == 0 && schedule_sees(scope, user.name))
			buf_printf(&roll, "%s%" PRIu64, roll.len > 0 ? " " : "",
				   calendar_user_ref(scope->txn, &user).inbox);
		if (account_is_able(scope->txn, &user, ACCOUNT_RECEIVES) &&
		    (only == 0 || user.id == only))
			needs_mail |=
				!add_member(scope, &user, arena, &members);
	}
	party.has_all_members = members.len > 0 && !needs_mail;
	party.members = arena_slice(arena, buf_slice(&members));
	party.roll = arena_take(arena, &roll);
	/* A source also lists no user of a group that needs mail. */
	if (count > ITIP_TEAM_MAX || has_others ||
	    (count == 0 && party.is_hosted &&
	     schedule_needs_source(scope, address)))
		party.roll = ITIP_NO_ROLL;
	buf_fini(&members);
	buf_fini(&users);
	return party;
}

struct itip_party schedule_look_up_team(struct schedule_scope *scope,
					struct slice address, uint64_t only,
					struct arena *arena)
{
	struct directory_user user;
	struct itip_party party;

	if (address.len > 0 && address.data[0] == ITIP_BY_NUMBER)
		return look_up_number(scope, slice_from(address, 1), arena);
	party = look_up(scope, address, &user);
	if (party.user == 0)
		return look_up_team(scope, party, address, only, arena);
	if (only == 0)
		party.roll = roll_of_user(scope, address, &user, arena);
	return party;
}

/* ---- from a user to addresses ---- */

struct listing {
	const struct schedule_scope *scope;
	const struct directory_user *user;
	bool has_teams;
	size_t count, max;
	struct slice found[SCHEDULE_ADDRESSES_MAX];
};

static bool reaches_user(const struct listing *list, struct slice address)
{
	struct directory_user reached;
	struct buf users = { 0 };
	bool reaches;

	if (schedule_find_user(list->scope, address, &reached))
		return reached.id == list->user->id;
	if (list->has_teams)
		(void)list_team(list->scope, address, &users);
	reaches = people_list_has(buf_slice(&users), list->user->name);
	buf_fini(&users);
	return reaches;
}

static void add_address(struct listing *list, struct slice address,
			bool is_certain)
{
	if (list->count == list->max || list->count == ARRAY_LEN(list->found))
		return;
	for (size_t i = 0; i < list->count; i++)
		if (letter_case_eq(list->found[i], address))
			return;
	if (is_certain || reaches_user(list, address))
		list->found[list->count++] = address;
}

static void list_addresses(struct listing *list, struct slice claimed,
			   struct arena *arena)
{
	const struct schedule_scope *scope = list->scope;
	struct slice name = list->user->name;
	struct slice domain = domain_of(name, main_domain(scope->settings));
	struct directory_walk walk;
	struct roster_entry entry;
	struct slice address;

	for (size_t i = 0;
	     i < list->max && people_list_next(&claimed, &address); i++)
		add_address(list, arena_slice(arena, address), false);
	if (domain.len > 0) {
		address = qualify(arena, name, domain);
		add_address(list, address,
			    slice_eq(address, name) ||
				    !schedule_needs_source(scope, address));
	}
	roster_walk_user(&walk, scope->txn, ROSTER_ALIAS, name);
	while (list->count < list->max && roster_next(&walk, &entry))
		add_address(list, qualify(arena, entry.name, domain), false);
	directory_walk_end(&walk);
}

static size_t take_addresses(const struct listing *list, struct arena *arena,
			     const struct slice **addresses_r)
{
	size_t size = list->count * sizeof(*list->found);

	*addresses_r = memcpy(arena_alloc(arena, size + 1), list->found, size);
	return list->count;
}

size_t schedule_addresses(const struct schedule_scope *scope,
			  const struct directory_user *user,
			  struct slice claimed, size_t max, struct arena *arena,
			  const struct slice **addresses_r)
{
	struct listing list = { .scope = scope, .user = user, .max = max };

	list_addresses(&list, claimed, arena);
	return take_addresses(&list, arena, addresses_r);
}

static void list_granted(struct listing *list, struct arena *arena)
{
	struct schedule_scope scope = *list->scope;
	struct buf accounts = { 0 };
	struct directory_user account;

	senders_accounts_of(scope.txn, list->user->name, &accounts);
	for (struct slice rest = buf_slice(&accounts);
	     list->count < list->max && people_list_next(&rest, &scope.user) &&
	     directory_user_find(scope.txn, scope.user, &account);) {
		const struct slice *addresses;
		size_t count = schedule_addresses(&scope, &account, SLICE_NONE,
						  list->max, arena, &addresses);

		for (size_t i = 0; i < count; i++)
			add_address(list, addresses[i], true);
	}
	buf_fini(&accounts);
}

size_t schedule_senders(const struct schedule_scope *scope,
			const struct directory_user *user, struct slice claimed,
			struct arena *arena, const struct slice **addresses_r)
{
	struct listing list = { .scope = scope,
				.user = user,
				.max = SCHEDULE_ADDRESSES_MAX };

	list_addresses(&list, claimed, arena);
	list.has_teams = true;
	list_addresses(&list, claimed, arena);
	list_granted(&list, arena);
	return take_addresses(&list, arena, addresses_r);
}
