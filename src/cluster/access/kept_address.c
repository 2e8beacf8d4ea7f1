/*
 * Tells kept addresses from other aliases (kept_address.h).
 */
#include "cluster/access/kept_address.h"

#include "base/text/letter_case.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/user_lookup.h"

static bool is_kept(struct store_txn *txn, const struct roster_entry *entry,
		    struct slice default_domain)
{
	struct directory_history history;
	struct directory_user user;

	if (alias_is_list(txn, entry->name) ||
	    !directory_user_find(txn, entry->user, &user))
		return false;
	if (entry->sources & ROSTER_BY_SYNC)
		return true;
	directory_history_get(txn, user.id, &history);
	return history.former_name.len > 0 &&
	       user_names_are_alike(history.former_name, entry->name,
				    default_domain);
}

static bool find_keeper(struct store_txn *txn, struct slice name,
			struct slice default_domain,
			struct roster_entry *entry_r)
{
	struct directory_walk walk;
	struct buf alias = { 0 };
	bool found = false;
	bool is_list; /* too long to walk for each line of the log */

	letter_case_fold(name, &alias);
	is_list = alias_is_list(txn, buf_slice(&alias));
	roster_walk_members(&walk, txn, ROSTER_ALIAS, buf_slice(&alias));
	while (!is_list && !found && roster_next(&walk, entry_r))
		found = is_kept(txn, entry_r, default_domain);
	directory_walk_end(&walk);
	buf_fini(&alias);
	return found;
}

bool kept_address_find(struct store_txn *txn, struct slice name,
		       struct slice default_domain,
		       struct roster_entry *entry_r)
{
	struct buf other = { 0 };
	struct user_name_forms forms =
		user_name_forms(name, default_domain, &other);
	bool found = false;

	for (size_t i = 0; !found && i < forms.count; i++)
		found = find_keeper(txn, forms.at[i], default_domain, entry_r);
	buf_fini(&other);
	return found;
}

void kept_addresses_of(struct store_txn *txn, struct slice user,
		       struct slice default_domain, struct buf *list)
{
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, ROSTER_ALIAS, user);
	while (roster_next(&walk, &entry))
		if (is_kept(txn, &entry, default_domain))
			people_list_add(list, entry.name);
	directory_walk_end(&walk);
}
