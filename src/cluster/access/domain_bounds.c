/*
 * Counts a domain's trees and members (domain_bounds.h).
 */
#include "cluster/access/domain_bounds.h"

#include <inttypes.h>

#include "base/text/letter_case.h"
#include "cluster/access/domain_roots.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/roster.h"

static bool tree_fits(struct store_txn *txn, struct slice domain, uint64_t most)
{
	uint64_t count = domain_remains_get(txn, domain).deleted_trees;
	struct buf roots = { 0 };

	if (count + store_count(txn, DIRECTORY_TABLE_BY_ID) < most)
		return true;
	domain_roots_list(txn, domain, false, &roots);
	count += roots.len / sizeof(struct domain_root);
	buf_fini(&roots);
	return count < most;
}

static bool members_fit(struct store_txn *txn, struct slice domain,
			uint64_t count, uint64_t most)
{
	struct directory_walk walk;

	if (count + store_count(txn, DIRECTORY_TABLE_ROSTER) <= most)
		return true;
	for (unsigned kind = ROSTER_ALIAS; kind <= ROSTER_KIND_LAST; kind++) {
		roster_walk_domain(&walk, txn, (enum roster_kind)kind, domain);
		while (count <= most && directory_walk_step(&walk))
			count++;
		directory_walk_end(&walk);
	}
	return count <= most;
}

static bool is_large(struct store_txn *txn, struct slice name)
{
	struct directory_user user;

	return name.len > 0 && directory_user_find(txn, name, &user) &&
	       user.mailboxes + user.subscriptions > RENAME_MAILBOXES_MAX;
}

bool domain_bounds_allow(struct store_txn *txn,
			 const struct domain_request *request, struct buf *why)
{
	uint64_t members_max = request->users_max * DOMAIN_MEMBERS_PER_USER;
	uint64_t names_max = request->users_max * DOMAIN_NAMES_PER_USER;
	struct buf folded = { 0 };
	struct slice domain;
	size_t start = why->len;

	letter_case_fold(request->domain, &folded);
	domain = slice_first(buf_slice(&folded), ROSTER_NAME_MAX);
	if (request->adds_tree && !tree_fits(txn, domain, request->users_max))
		buf_printf(why,
			   "a domain can have %" PRIu64 " users and top-level "
			   "shared folders, including deleted ones that are "
			   "still kept (quota.domain_users)",
			   request->users_max);
	else if (request->members > 0 &&
		 !members_fit(txn, domain, request->members, members_max))
		buf_printf(
			why,
			"the aliases and groups of a domain can have %" PRIu64
			" members in all (quota.domain_users)",
			members_max);
	else if (domain_remains_get(txn, domain).names >= names_max)
		buf_printf(why,
			   "the domain has used %" PRIu64 " names for aliases, "
			   "groups, removed users and deleted top-level "
			   "folders (quota.domain_users)",
			   names_max);
	else if (is_large(txn, request->renamed))
		buf_printf(why,
			   "only an administrator of the cluster can rename a "
			   "user with more than %d folders and subscriptions",
			   RENAME_MAILBOXES_MAX);
	buf_fini(&folded);
	return why->len == start;
}
