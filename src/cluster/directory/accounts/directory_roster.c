/*
 * Applies ROSTER_EDIT, ROSTER_SYNC, GROUPS_CHANGE, DOMAIN_SET and LOGINS_NOTE.
 * Each refuses before it writes anything.
 */
#include "base/feature/feature.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/undo/undo_apply.h"

/* Ends the walk. */
static size_t count_entries(struct directory_walk *walk)
{
	struct roster_entry entry;
	size_t count = 0;

	while (roster_next(walk, &entry))
		count++;
	directory_walk_end(walk);
	return count;
}

static bool roster_has_room(struct store_txn *txn, enum roster_kind kind,
			    struct slice name, size_t more)
{
	struct directory_walk walk;

	if (kind == ROSTER_GROUP ||
	    (kind == ROSTER_ALIAS && alias_is_list(txn, name)))
		return true;
	roster_walk_members(&walk, txn, kind, name);
	return count_entries(&walk) + more <= ROSTER_MEMBERS_MAX;
}

static bool is_list_mark(struct slice member)
{
	return slice_eq(member, SLICE_LIT(ALIAS_LIST_MARK));
}

/* Links that all domains share are not counted: one could use up the room. */
size_t rosters_of_user(struct store_txn *txn, enum roster_kind kind,
		       struct slice user)
{
	struct directory_walk walk;

	if (is_list_mark(user) ||
	    alias_member_parse(user).kind == ALIAS_MEMBER_OUTSIDE)
		return 0;
	roster_walk_user(&walk, txn, kind, user);
	return count_entries(&walk);
}

size_t rosters_of_user_max(struct store_txn *txn, enum roster_kind kind)
{
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	return kind == ROSTER_GROUP && level_has(counters.feature_level,
						 FEATURE_MANY_GROUPS)
		       ? GROUPS_OF_USER_MAX
		       : ROSTERS_OF_USER_MAX;
}

bool roster_entry_fits(struct store_txn *txn, const struct roster_entry *entry,
		       size_t held)
{
	return held < rosters_of_user_max(txn, entry->kind) &&
	       roster_has_room(txn, entry->kind, entry->name,
			       !is_list_mark(entry->user));
}

/* As roster_next, with the slices in the arena, so that writing may begin. */
static bool take_next(struct directory_apply *a, struct directory_walk *walk,
		      struct roster_entry *entry_r)
{
	if (!roster_next(walk, entry_r))
		return false;
	entry_r->name = arena_slice(a->arena, entry_r->name);
	entry_r->user = arena_slice(a->arena, entry_r->user);
	return true;
}

/* The user's sessions check their login, and idle ones their rights. */
static void announce(struct directory_apply *a,
		     const struct roster_entry *entry)
{
	struct directory_user user;

	if (entry->kind == ROSTER_ALIAS || entry->kind >= ROSTER_POSTER ||
	    !directory_user_find(a->txn, entry->user, &user))
		return;
	directory_event(a, DIRECTORY_EVENT_USER, user.id, entry->user);
	if (entry->sources == 0)
		directory_event(a, DIRECTORY_EVENT_MAILBOX, 0, SLICE_NONE);
}

/* A group from LDAP stays the same group while it has no member here. */
static bool ends_with_members(const struct directory_apply *a,
			      enum roster_kind kind)
{
	return kind == ROSTER_ALIAS ||
	       (kind == ROSTER_GROUP &&
		a->command->kind == DIRECTORY_ROSTER_EDIT);
}

static void set_sources(struct directory_apply *a, struct roster_entry *entry,
			unsigned sources)
{
	bool existed;

	if (entry->sources == sources)
		return;
	existed = roster_exists(a->txn, entry->kind, entry->name);
	entry->sources = (uint8_t)sources;
	roster_row_put(a->txn, a->scratch, entry);
	undo_grant_note(a, entry);
	if (ends_with_members(a, entry->kind) &&
	    existed != roster_exists(a->txn, entry->kind, entry->name))
		undo_roster_replaced(a, entry->kind, entry->name);
	announce(a, entry);
}

static struct roster_entry entry_get(struct store_txn *txn,
				     enum roster_kind kind, struct slice name,
				     struct slice user)
{
	return (struct roster_entry){ kind, name, user,
				      roster_sources(txn, kind, name, user) };
}

/* ---- renames and removals ---- */

/* An empty name or user in `to` ends the entry. */
static void move_entry(struct directory_apply *a, struct roster_entry entry,
		       struct roster_entry to)
{
	entry.sources = 0;
	roster_row_put(a->txn, a->scratch, &entry);
	if (to.name.len > 0 && to.user.len > 0)
		undo_membership_add(a, to);
}

static void move_members(struct directory_apply *a, enum roster_kind kind,
			 struct slice from, struct slice to)
{
	struct roster_entry entry;
	struct directory_walk walk;

	roster_walk_members(&walk, a->txn, kind, from);
	while (take_next(a, &walk, &entry))
		move_entry(a, entry,
			   (struct roster_entry){ kind, to, entry.user,
						  entry.sources });
	directory_walk_end(&walk);
}

void directory_rosters_follow(struct directory_apply *a, struct slice from,
			      struct slice to)
{
	struct roster_entry entry;
	struct directory_walk walk;

	for (unsigned kind = ROSTER_ALIAS; kind <= ROSTER_KIND_LAST; kind++) {
		roster_walk_user(&walk, a->txn, (enum roster_kind)kind, from);
		while (take_next(a, &walk, &entry))
			move_entry(a, entry,
				   (struct roster_entry){ entry.kind,
							  entry.name, to,
							  entry.sources });
		directory_walk_end(&walk);
	}
	move_members(a, ROSTER_SEND_AS, from, to);
}

void directory_rosters_follow_folder(struct directory_apply *a, uint64_t from,
				     uint64_t to)
{
	struct alias_member folder = { .kind = ALIAS_MEMBER_FOLDER,
				       .id = from };
	struct buf old_link = { 0 };
	struct buf new_link = { 0 };

	alias_member_add(folder, &old_link);
	folder.id = to;
	if (to != 0)
		alias_member_add(folder, &new_link);
	if (rosters_of_user(a->txn, ROSTER_ALIAS, buf_slice(&old_link)) > 0)
		directory_rosters_follow(a, buf_slice(&old_link),
					 buf_slice(&new_link));
	buf_fini(&old_link);
	buf_fini(&new_link);
}

/* Nothing links to the other kinds. */
static void add_link(enum roster_kind kind, struct slice name, struct buf *out)
{
	struct alias_member link = { .name = name };

	link.kind =
		kind == ROSTER_ALIAS ? ALIAS_MEMBER_ALIAS : ALIAS_MEMBER_GROUP;
	if (kind <= ROSTER_GROUP)
		alias_member_add(link, out);
}

bool directory_roster_can_move(struct store_txn *txn, enum roster_kind kind,
			       struct slice from, struct slice to)
{
	struct buf link = { 0 };
	size_t links = 0;
	bool fits;

	add_link(kind, to, &link);
	fits = link.len <= ROSTER_NAME_MAX;
	buf_clear(&link);
	add_link(kind, from, &link);
	for (unsigned k = ROSTER_ALIAS; !fits && k <= ROSTER_KIND_LAST; k++)
		links += rosters_of_user(txn, (enum roster_kind)k,
					 buf_slice(&link));
	buf_fini(&link);
	return roster_name_ok(to) && links == 0;
}

void directory_roster_move(struct directory_apply *a, enum roster_kind kind,
			   struct slice from, struct slice to)
{
	struct buf old_link = { 0 };
	struct buf new_link = { 0 };

	move_members(a, kind, from, to);
	if (kind == ROSTER_ALIAS)
		move_members(a, ROSTER_POSTER, from, to);
	add_link(kind, from, &old_link);
	add_link(kind, to, &new_link);
	if (old_link.len > 0)
		directory_rosters_follow(a, buf_slice(&old_link),
					 buf_slice(&new_link));
	undo_roster_moved(a, kind, from, to);
	buf_fini(&old_link);
	buf_fini(&new_link);
}

/* ---- ROSTER_EDIT ---- */

static enum err add_check(struct store_txn *txn,
			  const struct directory_roster_edit *command)
{
	struct slice users = command->users;
	struct slice name;
	size_t more = 0;

	if (command->kind == ROSTER_DOMAIN &&
	    !directory_domain_is_added(txn, command->name))
		return ERR_NONEXISTENT_PARENT;
	while (people_list_next(&users, &name)) {
		struct roster_entry entry =
			entry_get(txn, command->kind, command->name, name);
		struct slice earlier =
			slice_first(command->users,
				    (size_t)(name.data - command->users.data));
		enum err err = roster_member_check(
			txn, &entry, name.len + 1 == command->users.len);

		if (err)
			return err;
		if (entry.sources != 0)
			continue;
		if (!people_list_has(earlier, name) &&
		    rosters_of_user(txn, command->kind, name) >=
			    rosters_of_user_max(txn, command->kind))
			return ERR_LIMIT;
		more += !is_list_mark(name);
	}
	return roster_has_room(txn, command->kind, command->name, more)
		       ? ERR_NONE
		       : ERR_LIMIT;
}

static bool ends_list(struct store_txn *txn,
		      const struct directory_roster_edit *command)
{
	return command->kind == ROSTER_ALIAS && !command->add &&
	       people_list_has(command->users, SLICE_LIT(ALIAS_LIST_MARK)) &&
	       alias_is_list(txn, command->name);
}

static bool fits_alias(struct store_txn *txn, struct slice list)
{
	struct directory_walk walk;

	roster_walk_members(&walk, txn, ROSTER_ALIAS, list);
	return count_entries(&walk) - 1 <= ROSTER_MEMBERS_MAX;
}

enum err directory_apply_roster_edit(struct directory_apply *a,
				     struct directory_roster_edit *command)
{
	struct slice user;
	enum err err = command->add ? add_check(a->txn, command) : ERR_NONE;

	if (err)
		return err;
	if (command->kind == ROSTER_ALIAS && !command->add &&
	    command->name.data[0] == '@' &&
	    domain_rename_runs(
		    a->txn,
		    (struct domain_rename){
			    slice_from(command->name, 1),
			    alias_domain_target(a->txn, command->name) }))
		return ERR_INUSE;
	if (ends_list(a->txn, command)) {
		if (!fits_alias(a->txn, command->name))
			return ERR_LIMIT;
		move_members(a, ROSTER_POSTER, command->name, SLICE_NONE);
	}
	while (people_list_next(&command->users, &user)) {
		struct roster_entry entry =
			entry_get(a->txn, command->kind, command->name, user);

		set_sources(a, &entry,
			    command->add ? entry.sources | ROSTER_BY_HAND : 0U);
	}
	return ERR_NONE;
}

/* ---- ROSTER_SYNC ---- */

/* `held` is the number of the user's rosters of this kind. */
static bool sync_adds(struct store_txn *txn, const struct roster_entry *entry,
		      size_t held)
{
	if (entry->sources != 0)
		return (entry->sources & ROSTER_BY_SYNC) == 0;
	return held < ROSTERS_OF_USER_MAX &&
	       roster_has_room(txn, entry->kind, entry->name, 1);
}

static bool sync_drops(const struct roster_entry *entry, struct slice names)
{
	return (entry->sources & ROSTER_BY_SYNC) != 0 &&
	       !people_list_has(names, entry->name);
}

static void sync_write(struct directory_apply *a,
		       const struct directory_roster_sync *command)
{
	struct slice names = command->names;
	struct roster_entry entry;
	struct directory_walk walk;
	struct slice name;
	size_t held;

	roster_walk_user(&walk, a->txn, command->kind, command->user);
	while (take_next(a, &walk, &entry))
		if (sync_drops(&entry, names))
			set_sources(a, &entry, entry.sources & ROSTER_BY_HAND);
	directory_walk_end(&walk);
	held = rosters_of_user(a->txn, command->kind, command->user);
	while (people_list_next(&names, &name)) {
		entry = entry_get(a->txn, command->kind, name, command->user);
		if (!sync_adds(a->txn, &entry, held))
			continue;
		held += entry.sources == 0 ? 1 : 0;
		set_sources(a, &entry, entry.sources | ROSTER_BY_SYNC);
	}
}

enum err directory_apply_roster_sync(struct directory_apply *a,
				     struct directory_roster_sync *command)
{
	struct directory_user user;

	if (!directory_user_find(a->txn, command->user, &user))
		return ERR_NOTFOUND;
	sync_write(a, command);
	return ERR_NONE;
}

/* ---- GROUPS_CHANGE ---- */

static enum err change_check(struct store_txn *txn,
			     struct directory_groups_change command)
{
	size_t held = rosters_of_user(txn, ROSTER_GROUP, command.user);
	size_t most = GROUPS_OF_USER_MAX;
	struct directory_user user;
	struct slice name;

	if (!directory_user_find(txn, command.user, &user))
		return ERR_NOTFOUND;
	while (people_list_next(&command.left, &name))
		most += roster_sources(txn, ROSTER_GROUP, name, command.user) ==
				ROSTER_BY_SYNC &&
			!people_list_has(command.left, name);
	while (people_list_next(&command.joined, &name))
		held += roster_sources(txn, ROSTER_GROUP, name, command.user) ==
			0;
	return held <= most ? ERR_NONE : ERR_LIMIT;
}

enum err directory_apply_groups_change(struct directory_apply *a,
				       struct directory_groups_change *command)
{
	struct roster_entry entry;
	struct slice name;
	enum err err = change_check(a->txn, *command);

	if (err)
		return err;
	while (people_list_next(&command->joined, &name)) {
		entry = entry_get(a->txn, ROSTER_GROUP, name, command->user);
		set_sources(a, &entry, entry.sources | ROSTER_BY_SYNC);
	}
	while (people_list_next(&command->left, &name)) {
		entry = entry_get(a->txn, ROSTER_GROUP, name, command->user);
		set_sources(a, &entry, entry.sources & ROSTER_BY_HAND);
	}
	return ERR_NONE;
}

/* ---- DOMAIN_SET ---- */

enum err directory_apply_domain_set(struct directory_apply *a,
				    struct directory_domain_set *command)
{
	struct roster_entry entry;
	struct directory_walk walk;

	if (directory_domain_is_added(a->txn, command->name) == command->add)
		return command->add ? ERR_EXISTS : ERR_NOTFOUND;
	if (!command->add && domain_rename_has(a->txn, command->name))
		return ERR_INUSE;
	roster_walk_members(&walk, a->txn, ROSTER_DOMAIN, command->name);
	while (take_next(a, &walk, &entry))
		set_sources(a, &entry, 0);
	directory_walk_end(&walk);
	directory_domain_row_set(a->txn, command->name, command->add);
	if (!command->add) {
		undo_roster_replaced(a, ROSTER_DOMAIN, command->name);
		api_tokens_drop_domain(a, command->name);
	}
	/* The meaning of "anyone" changes in mailboxes of every domain. */
	directory_event(a, DIRECTORY_EVENT_MANY, 0, SLICE_NONE);
	return ERR_NONE;
}

/* ---- LOGINS_NOTE ---- */

enum err directory_apply_logins_note(struct directory_apply *a,
				     struct directory_logins_note *command)
{
	struct directory_history history;
	struct directory_user user;
	struct slice name;

	while (people_list_next(&command->users, &name)) {
		if (!directory_user_find(a->txn, name, &user))
			continue;
		directory_history_get(a->txn, user.id, &history);
		if (history.login_s >= command->at_s)
			continue;
		history.login_s = command->at_s;
		directory_history_put(a->txn, a->scratch, user.id, &history);
	}
	return ERR_NONE;
}
