/*
 * Reads links between aliases, and checks new ones (alias_link.h).
 */
#include "cluster/directory/accounts/alias_link.h"

#include <inttypes.h>
#include <string.h>

#include "base/feature/feature.h"
#include "cluster/directory/directory_row.h"

static const char *const prefixes[] = {
	[ALIAS_MEMBER_USER] = "",
	[ALIAS_MEMBER_ALIAS] = "!",
	[ALIAS_MEMBER_OUTSIDE] = "!>",
	[ALIAS_MEMBER_GROUP] = "!" ROSTER_GROUP_PREFIX,
	[ALIAS_MEMBER_FOLDER] = "!:",
	[ALIAS_MEMBER_LIST] = ALIAS_LIST_MARK,
};

struct alias_member alias_member_parse(struct slice stored)
{
	struct alias_member member = { .kind = ALIAS_MEMBER_LIST };

	while (!slice_has_prefix(stored, slice_str(prefixes[member.kind])))
		member.kind--;
	member.name = slice_from(stored, strlen(prefixes[member.kind]));
	if (member.kind == ALIAS_MEMBER_FOLDER &&
	    !slice_to_u64(member.name, UINT64_MAX, &member.id))
		member.id = 0;
	return member;
}

void alias_member_add(struct alias_member member, struct buf *out)
{
	buf_add_str(out, prefixes[member.kind]);
	if (member.kind == ALIAS_MEMBER_FOLDER)
		buf_printf(out, "%" PRIu64, member.id);
	else
		buf_add_slice(out, member.name);
}

struct slice alias_link_target(struct slice member)
{
	struct alias_member link = alias_member_parse(member);

	return link.kind == ALIAS_MEMBER_ALIAS ? link.name : SLICE_NONE;
}

bool alias_is_list(struct store_txn *txn, struct slice name)
{
	return roster_sources(txn, ROSTER_ALIAS, name,
			      SLICE_LIT(ALIAS_LIST_MARK)) != 0;
}

static bool is_domain(struct slice name)
{
	return slice_has_prefix(name, SLICE_LIT("@"));
}

/* Ends the walk. Without an entry, the names are empty. */
static struct roster_entry first_of(struct directory_walk *walk)
{
	struct roster_entry entry;

	if (!roster_next(walk, &entry))
		entry = (struct roster_entry){ .kind = ROSTER_ALIAS };
	directory_walk_end(walk);
	return entry;
}

struct slice alias_domain_target(struct store_txn *txn, struct slice alias)
{
	struct directory_walk walk;
	struct slice target;

	roster_walk_members(&walk, txn, ROSTER_ALIAS, alias);
	target = alias_link_target(first_of(&walk).user);
	return is_domain(target) ? slice_from(target, 1) : SLICE_NONE;
}

void alias_link_walk_to(struct directory_walk *walk, struct store_txn *txn,
			enum roster_kind kind, struct alias_member member)
{
	struct buf stored = { 0 };

	alias_member_add(member, &stored);
	roster_walk_user(walk, txn, kind, buf_slice(&stored));
	buf_fini(&stored);
}

struct slice alias_link_source(struct store_txn *txn, struct slice name)
{
	struct directory_walk walk;

	alias_link_walk_to(
		&walk, txn, ROSTER_ALIAS,
		(struct alias_member){ ALIAS_MEMBER_ALIAS, name, 0 });
	return first_of(&walk).name;
}

static void walk_links(struct directory_walk *walk, struct store_txn *txn,
		       enum roster_kind kind, struct slice target_prefix)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, (uint8_t)kind);
	store_key_u8(&key, ALIAS_LINK_MARK);
	store_key_raw(&key, target_prefix);
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_BY_USER,
			     store_key_slice(&key), store_key_slice(&key));
}

void alias_link_walk(struct directory_walk *walk, struct store_txn *txn,
		     enum roster_kind kind)
{
	walk_links(walk, txn, kind, SLICE_LIT(""));
}

bool alias_domains_exist(struct store_txn *txn)
{
	struct directory_walk walk;

	walk_links(&walk, txn, ROSTER_ALIAS, SLICE_LIT("@"));
	return first_of(&walk).name.len > 0;
}

static bool may_be_alias_domain(struct store_txn *txn, struct slice name,
				struct slice target)
{
	return is_domain(name) && !slice_eq(name, target) &&
	       !roster_exists(txn, ROSTER_ALIAS, name) &&
	       alias_domain_target(txn, target).len == 0 &&
	       alias_link_source(txn, name).len == 0;
}

static bool takes_link(enum roster_kind kind, enum alias_member_kind link,
		       uint32_t level)
{
	if (kind == ROSTER_ALIAS)
		return level_has(level, FEATURE_ALIAS_LINKS);
	return (kind == ROSTER_POSTER && link == ALIAS_MEMBER_OUTSIDE) ||
	       (kind >= ROSTER_POSTER && link == ALIAS_MEMBER_GROUP);
}

static bool has_parent(struct store_txn *txn, const struct roster_entry *entry,
		       uint32_t level)
{
	struct directory_user user;

	if (entry->kind < ROSTER_POSTER)
		return true;
	return level_has(level, FEATURE_LISTS) &&
	       (entry->kind == ROSTER_POSTER
			? alias_is_list(txn, entry->name)
			: directory_user_find(txn, entry->name, &user));
}

enum err roster_member_check(struct store_txn *txn,
			     const struct roster_entry *entry, bool is_alone)
{
	struct alias_member member = alias_member_parse(entry->user);
	struct slice target = alias_link_target(entry->user);
	struct directory_counters counters;
	struct directory_user user;

	directory_counters_get(txn, &counters);
	if (!has_parent(txn, entry, counters.feature_level))
		return ERR_NONEXISTENT_PARENT;
	if ((member.kind == ALIAS_MEMBER_USER ||
	     !takes_link(entry->kind, member.kind, counters.feature_level)) &&
	    !directory_user_find(txn, entry->user, &user))
		return ERR_NOTFOUND;
	if (entry->kind != ROSTER_ALIAS ||
	    !level_has(counters.feature_level, FEATURE_ALIAS_LINKS) ||
	    roster_sources(txn, entry->kind, entry->name, entry->user))
		return ERR_NONE;
	if (is_domain(target) ? !is_alone || !may_be_alias_domain(
						     txn, entry->name, target)
			      : alias_domain_target(txn, entry->name).len > 0)
		return ERR_CANNOT;
	return ERR_NONE;
}
