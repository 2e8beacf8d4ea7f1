/*
 * The state of former_domain.h.
 */
#include "cluster/directory/accounts/former_domain.h"

#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people_row.h"

bool domain_rename_get(struct store_txn *txn, struct domain_rename *rename_r)
{
	if (!directory_setting_find(txn, SLICE_LIT(DOMAIN_RENAME_SETTING),
				    &rename_r->to))
		return false;
	rename_r->from = slice_cut(&rename_r->to, ' ');
	return roster_name_ok(rename_r->from) && roster_name_ok(rename_r->to);
}

bool domain_rename_runs(struct store_txn *txn, struct domain_rename rename)
{
	struct domain_rename now;

	return domain_rename_get(txn, &now) &&
	       slice_eq(now.from, rename.from) && slice_eq(now.to, rename.to);
}

bool domain_rename_has(struct store_txn *txn, struct slice domain)
{
	struct domain_rename now;

	return domain_rename_get(txn, &now) &&
	       (slice_eq(now.from, domain) || slice_eq(now.to, domain));
}

struct slice former_domain_target(struct store_txn *txn, struct slice domain)
{
	struct slice target = SLICE_NONE;
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf alias = { 0 };

	buf_add_octet(&alias, '@');
	buf_add_slice(&alias, domain);
	roster_walk_members(&walk, txn, ROSTER_ALIAS, buf_slice(&alias));
	if (roster_next(&walk, &entry) && (entry.sources & ROSTER_BY_SYNC))
		target = alias_link_target(entry.user);
	directory_walk_end(&walk);
	buf_fini(&alias);
	return slice_has_prefix(target, SLICE_LIT("@")) ? slice_from(target, 1)
							: SLICE_NONE;
}

struct slice name_in_domain(struct slice name, struct slice domain,
			    struct arena *arena)
{
	struct slice local, old;

	names_split_user(name, &local, &old);
	return slice_str(arena_printf(arena, "%.*s@%.*s", SLICE_FMT(local),
				      SLICE_FMT(domain)));
}

struct slice mailbox_in_domain(struct slice name, struct slice domain,
			       struct arena *arena)
{
	return slice_str(arena_printf(arena, "%.*s!%.*s", SLICE_FMT(domain),
				      SLICE_FMT(names_local(name))));
}

bool domain_rename_fits(struct store_txn *txn, enum roster_kind kind,
			struct slice name, struct slice new_name)
{
	struct directory_walk walk;
	struct roster_entry entry;
	size_t count = 0;

	roster_walk_members(&walk, txn, kind, name);
	while (count <= DOMAIN_RENAME_MEMBERS_MAX && roster_next(&walk, &entry))
		count++;
	directory_walk_end(&walk);
	return count <= DOMAIN_RENAME_MEMBERS_MAX &&
	       directory_roster_can_move(txn, kind, name, new_name);
}
