/*
 * Reads links between aliases, and checks new ones (alias_link.h).
 */
#include "cluster/directory/accounts/alias_link.h"

#include "base/feature/feature.h"
#include "cluster/directory/directory_row.h"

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

struct slice alias_link_source(struct store_txn *txn, struct slice name)
{
	struct directory_walk walk;
	struct buf member = { 0 };

	buf_add_octet(&member, ALIAS_LINK_MARK);
	buf_add_slice(&member, name);
	roster_walk_user(&walk, txn, ROSTER_ALIAS, buf_slice(&member));
	buf_fini(&member);
	return first_of(&walk).name;
}

static void walk_links(struct directory_walk *walk, struct store_txn *txn,
		       struct slice target_prefix)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, ROSTER_ALIAS);
	store_key_u8(&key, ALIAS_LINK_MARK);
	store_key_raw(&key, target_prefix);
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_BY_USER,
			     store_key_slice(&key), store_key_slice(&key));
}

void alias_link_walk(struct directory_walk *walk, struct store_txn *txn)
{
	walk_links(walk, txn, SLICE_LIT(""));
}

bool alias_domains_exist(struct store_txn *txn)
{
	struct directory_walk walk;

	walk_links(&walk, txn, SLICE_LIT("@"));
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

enum err roster_member_check(struct store_txn *txn,
			     const struct roster_entry *entry, bool is_alone)
{
	struct slice target = alias_link_target(entry->user);
	struct directory_counters counters;
	struct directory_user user;
	bool may_link;

	directory_counters_get(txn, &counters);
	may_link = entry->kind == ROSTER_ALIAS &&
		   level_has(counters.feature_level, FEATURE_ALIAS_LINKS);
	if ((!may_link || target.len == 0) &&
	    !directory_user_find(txn, entry->user, &user))
		return ERR_NOTFOUND;
	if (!may_link ||
	    roster_sources(txn, entry->kind, entry->name, entry->user))
		return ERR_NONE;
	if (is_domain(target) ? !is_alone || !may_be_alias_domain(
						     txn, entry->name, target)
			      : alias_domain_target(txn, entry->name).len > 0)
		return ERR_CANNOT;
	return ERR_NONE;
}
