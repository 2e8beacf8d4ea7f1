/*
 * Finds principals on a worker (dav_principals.h). A search takes several
 * steps, so that a large directory does not hold the worker for long.
 */
#include "server/protocols/dav/dav_principals.h"

#include "base/text/letter_case.h"
#include "base/mem.h"
#include "cluster/access/domain_users.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/roster.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"
#include "node/settings/user_names.h"
#include "server/protocols/dav/address_owners.h"
#include "server/protocols/dav/schedule/schedule.h"
#include "server/protocols/dav/schedule_address.h"
#include "server/accounts/login/ldap_addresses.h"

#define STEP_ROWS 5000

struct search {
	struct flow flow;
	const struct dav_caller *caller;
	struct dav_ask_principals *ask;
	dav_op_done *done;
	void *owner;
	struct store_txn *txn;
	struct buf text;  /* folded */
	bool in_groups;   /* the users are done */
	struct buf after; /* the last user or group that was seen */
	bool is_complete;
	bool has_caller;
	struct ldap_addresses claimed; /* by the caller's entry */
	struct address_owners owners;
};

static struct schedule_scope scope_of(const struct search *search)
{
	return (struct schedule_scope){
		.settings = search->caller->node->settings,
		.txn = search->txn,
		.user = search->caller->user,
	};
}

static struct access access_of(const struct search *search)
{
	return (struct access){ search->txn, search->caller->user,
				user_names_default_domain(
					search->caller->node->settings) };
}

static bool is_visible(const struct search *search, struct slice name)
{
	const struct access access = access_of(search);

	return access_sees(&access, name);
}

static bool is_member(const struct search *search, struct slice group)
{
	return roster_sources(search->txn, ROSTER_GROUP, group,
			      search->caller->user) != 0;
}

static bool group_is_visible(const struct search *search, struct slice group)
{
	return is_visible(search, group) || is_member(search, group);
}

static void add(struct search *search, struct slice name, bool is_group)
{
	struct dav_ask_principals *ask = search->ask;

	ask->principals[ask->count++] = (struct dav_principal){
		.name = arena_slice(ask->ask.arena, name),
		.is_group = is_group,
	};
}

static struct slice full_name(const struct search *search,
			      const struct directory_user *user)
{
	struct profile profile;

	return schedule_is_on(search->caller->node) &&
			       profile_find(search->txn, user->id, &profile)
		       ? profile.full_name
		       : SLICE_NONE;
}

static void add_user(struct search *search, const struct directory_user *user)
{
	struct dav_principal *one =
		&search->ask->principals[search->ask->count];
	struct arena *arena = search->ask->ask.arena;

	add(search, user->name, false);
	search->has_caller |= user->id == search->caller->user_id &&
			      schedule_is_on(search->caller->node);
	one->full_name = arena_slice(arena, full_name(search, user));
	one->user_type =
		arena_slice(arena, schedule_user_type(search->txn, user->name));
}

/* ---- one principal ---- */

static void add_related(struct search *search, struct dav_principal *principal)
{
	struct arena *arena = search->ask->ask.arena;
	struct slice *names =
		arena_zalloc(arena, DAV_PAGE_COUNT, sizeof(*names));
	struct directory_walk walk;
	struct roster_entry entry;

	if (principal->is_group)
		roster_walk_members(&walk, search->txn, ROSTER_GROUP,
				    principal->name);
	else
		roster_walk_user(&walk, search->txn, ROSTER_GROUP,
				 principal->name);
	principal->related = names;
	while (principal->related_count < DAV_PAGE_COUNT &&
	       roster_next(&walk, &entry))
		names[principal->related_count++] = arena_slice(
			arena, principal->is_group ? entry.user : entry.name);
	directory_walk_end(&walk);
}

static void find_exact(struct search *search)
{
	const struct dav_caller *caller = search->caller;
	struct dav_ask_principals *ask = search->ask;
	struct slice group = buf_slice(&search->text);
	struct directory_user user;

	if (ask->group && group.len <= ROSTER_NAME_MAX &&
	    roster_exists(search->txn, ROSTER_GROUP, group) &&
	    group_is_visible(search, group)) {
		add(search, group, true);
		if (is_member(search, group))
			add_related(search, ask->principals);
	} else if (!ask->group &&
		   user_names_resolve(caller->node->settings, search->txn,
				      user_names_current(caller->node->settings,
							 search->txn, ask->text,
							 ask->ask.arena),
				      &user) &&
		   is_visible(search, user.name)) {
		add_user(search, &user);
		if (user.id == caller->user_id)
			add_related(search, ask->principals);
	} else if (!ask->group && slice_eq(ask->text, caller->user)) {
		add(search, caller->user, false); /* of a foreign backend */
	} else {
		ask->ask.err = ERR_NOTFOUND;
	}
}

/* ---- a search; the steps return whether rows may be left ---- */

static bool matches(struct search *search, struct slice name)
{
	return letter_case_contains(name, search->ask->text);
}

static bool user_matches(struct search *search,
			 const struct directory_user *user)
{
	struct schedule_scope scope = scope_of(search);
	const struct slice *address;
	struct arena arena = { 0 };
	bool found = matches(search, user->name) ||
		     matches(search, full_name(search, user)) ||
		     (schedule_addresses(&scope, user, SLICE_NONE, 1, &arena,
					 &address) &&
		      matches(search, *address));

	arena_fini(&arena);
	return found;
}

static bool has_room(const struct search *search, unsigned rows)
{
	return rows < STEP_ROWS && search->ask->count < DAV_PAGE_COUNT;
}

static bool step_users(struct search *search)
{
	const struct access access = access_of(search);
	struct slice name = SLICE_NONE;
	struct directory_user user;
	struct domain_users walk;
	unsigned rows = 0;

	domain_users_begin_seen(&walk, &access, buf_slice(&search->after));
	for (; has_room(search, rows) && domain_users_next(&walk, &name);
	     rows++)
		if (is_visible(search, name) &&
		    domain_users_at(&walk, name, &user) &&
		    account_is_able(search->txn, &user, ACCOUNT_IS_SHOWN) &&
		    user_matches(search, &user))
			add_user(search, &user);
	search->in_groups = rows < STEP_ROWS;
	buf_set(&search->after, search->in_groups ? SLICE_NONE : name);
	domain_users_end(&walk);
	return true;
}

/* The next group after `after`, past all of its members. Empty: none. */
static struct slice next_group(struct store_txn *txn, struct slice after)
{
	struct roster_entry entry = { ROSTER_GROUP, after, SLICE_LIT("\xff"),
				      0 };
	struct directory_walk walk;
	bool found;

	roster_walk(&walk, txn, ROSTER_GROUP, after.len > 0 ? &entry : NULL);
	found = roster_next(&walk, &entry);
	directory_walk_end(&walk);
	return found ? entry.name : SLICE_NONE;
}

/*
 * Groups sort by their folded domain. After one that is not visible, a user who
 * sees only one domain goes on there. False: that has been passed.
 */
static bool skip_to_own(struct search *search, struct slice name)
{
	const struct access access = access_of(search);
	struct slice only = access_confined_to(&access);
	struct slice domain;

	if (only.len == 0)
		return true;
	names_split_user(name, &name, &domain);
	buf_set(&search->after, SLICE_LIT("@"));
	letter_case_fold(only, &search->after);
	return search->after.len <= ROSTER_NAME_MAX &&
	       slice_cmp(domain, slice_from(buf_slice(&search->after), 1)) < 0;
}

static void add_groups_across_borders(struct search *search)
{
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, search->txn, ROSTER_GROUP,
			 search->caller->user);
	while (has_room(search, 0) && roster_next(&walk, &entry))
		if (matches(search, entry.name) &&
		    !is_visible(search, entry.name))
			add(search, entry.name, true);
	directory_walk_end(&walk);
}

static bool step_groups(struct search *search)
{
	bool has_more = true;

	for (unsigned rows = 0; has_more && has_room(search, rows); rows++) {
		struct slice name =
			next_group(search->txn, buf_slice(&search->after));

		buf_set(&search->after, name);
		if (name.len == 0)
			has_more = false;
		else if (!is_visible(search, name))
			has_more = skip_to_own(search, name);
		else if (matches(search, name))
			add(search, name, true);
	}
	if (!has_more)
		add_groups_across_borders(search);
	return has_more && has_room(search, 0);
}

static enum err find_some(struct flow *flow, struct store_txn *txn)
{
	struct search *search = flow->owner;

	search->txn = txn;
	if (search->ask->exact)
		find_exact(search);
	search->is_complete =
		search->ask->exact ||
		!(search->in_groups ? step_groups(search) : step_users(search));
	return search->ask->ask.err;
}

/* ---- addresses ---- */

static enum err list_addresses(struct flow *flow, struct store_txn *txn)
{
	struct search *search = flow->owner;
	const struct dav_ask_principals *ask = search->ask;
	struct schedule_scope scope;
	struct directory_user user;

	search->txn = txn;
	scope = scope_of(search);
	if (schedule_is_on(flow->node))
		scope.owners = &search->owners;
	for (size_t i = 0; i < ask->count; i++) {
		struct dav_principal *one = &ask->principals[i];
		bool is_caller;

		if (one->is_group ||
		    !directory_user_find(txn, one->name, &user))
			continue;
		is_caller = user.id == search->caller->user_id;
		one->address_count = schedule_addresses(
			&scope, &user,
			is_caller ? search->claimed.list : SLICE_NONE,
			is_caller ? SCHEDULE_ADDRESSES_MAX : 1, ask->ask.arena,
			&one->addresses);
	}
	return ERR_NONE;
}

/* The other properties do not depend on an account source. */
static struct flow_next lack_addresses(struct search *search)
{
	for (size_t i = 0; i < search->ask->count; i++)
		search->ask->principals[i].lacks_addresses = true;
	return flow_end(&search->flow, ERR_NONE);
}

/* ---- the flow ---- */

enum {
	REFRESH,
	FIND,
	FOUND,
	LIST,
	LISTED
};

/* A login can do without a majority, but old data denies new users. */
static struct flow_next refresh(struct flow *flow)
{
	const struct search *search = flow->owner;

	return search->caller->is_refreshed ? flow_go(flow, FIND)
					    : flow_read_index(flow, 0, FIND);
}

static struct flow_next find(struct flow *flow)
{
	const struct search *search = flow->owner;

	return flow_read_on_worker(flow, search->caller->user_id, find_some,
				   FOUND);
}

static struct flow_next found(struct flow *flow)
{
	struct search *search = flow->owner;

	if (!search->is_complete)
		return flow_go(flow, FIND);
	if (search->ask->skips_addresses)
		return flow_end(flow, ERR_NONE);
	if (!search->has_caller)
		return flow_go(flow, LIST);
	return ldap_addresses_ask(&search->claimed, flow, search->caller->user,
				  LIST);
}

static struct flow_next list(struct flow *flow)
{
	struct search *search = flow->owner;

	if (flow->err)
		return lack_addresses(search);
	return flow_read_on_worker(flow, search->caller->user_id,
				   list_addresses, LISTED);
}

static struct flow_next listed(struct flow *flow)
{
	struct search *search = flow->owner;

	if (!address_owners_are_open(&search->owners))
		return flow_end(flow, ERR_NONE);
	return address_owners_ask(&search->owners, flow, LIST);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(FIND) },
	[FIND] = { "find principals", find, THEN(FOUND) },
	[FOUND] = { "ask LDAP for the caller's addresses", found,
		    THEN(FIND, LIST) },
	[LIST] = { "list their addresses", list, THEN(LISTED), TAKES_ERRORS },
	[LISTED] = { "ask the account sources", listed, THEN(LIST) },
};

static const struct flow_table table = FLOW_TABLE("DAV principals", steps);

static void finish(struct flow *flow)
{
	struct search *search = flow->owner;

	search->ask->ask.err = flow->err;
	search->done(search->owner);
	ldap_addresses_fini(&search->claimed);
	address_owners_fini(&search->owners);
	buf_fini(&search->text);
	buf_fini(&search->after);
	mem_free(search);
}

void dav_principals_find(const struct dav_caller *caller,
			 struct dav_ask_principals *ask, dav_op_done *done,
			 void *owner)
{
	struct search *search = mem_zalloc(1, sizeof(*search));

	search->caller = caller;
	search->ask = ask;
	search->done = done;
	search->owner = owner;
	letter_case_fold(ask->text, &search->text);
	ask->principals =
		arena_zalloc(ask->ask.arena, ask->exact ? 1 : DAV_PAGE_COUNT,
			     sizeof(*ask->principals));
	flow_init(&search->flow, caller->node, caller->loop, search);
	flow_start(&search->flow, &table, finish);
}
