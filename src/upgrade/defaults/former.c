/*
 * The table of former defaults (former.h).
 */
#include "upgrade/defaults/former.h"

#include "cluster/directory/directory.h"
#include "node/settings/settings.h"

#define ONE_DEFAULT_LEVEL 27

const struct former_default former_defaults[] = {
	{ "dav.scheduling", 17, false, NULL },
	{ "dav.users_addressbook", 17, false, NULL },
	{ "sources.follow", 23, false, NULL },
	{ "admin_page", 25, false, NULL },

	{ "limits.memory", 11, SETTINGS_NO_LIMIT,
	  "clients may use a third of the memory" },
	{ "acl.inherit_from_inbox", 12, true,
	  "a new top-level folder does not get the ACL of INBOX" },
	{ "login.confirm_learned", 12, SETTINGS_CONFIRM_TRY,
	  "a learned password counts only once its backend has confirmed it" },
	{ "ldap.group_stale_max", 12, 0,
	  "a session ends if its LDAP groups cannot be read for that long" },
	{ "store.keep_removed", 21, 0,
	  "mail that expiry or an administrator removes takes space that "
	  "long" },
	{ "local_addresses", 21, true,
	  "once all nodes have the same addresses of account sources, the "
	  "relay and users' scripts, one that differs defers mail and logins" },
	{ "sieve.restrict_from", 22, false,
	  "scripts send mail only in their user's name" },
	{ "acl.share_across_domains", 22, true,
	  "users cannot begin a share with a separate domain" },
	{ "confine", 22, false,
	  "murderd limits its writes and system calls; see CONFINEMENT in "
	  "murderd(8)" },
	{ "login.stale_max", 27, 0,
	  "a node without a majority admits users only for that long" },

	/* Retired settings. */
	{ "acl.private_implicit_folders", 12, false,
	  "a folder that is made as a side effect is private" },
	{ "user_import.strict", 12, false,
	  "`user import` refuses a line that it may have misread" },
	{ "migrate.require_search", 12, false,
	  "`backend remove` and `migrate user` fail if an old account cannot "
	  "be searched" },
	{ "ldap.unique_names", 12, false,
	  "two LDAP entries with one uid get no login and no mail" },
	{ "ldap.check_identity", 16, false,
	  "an account is held if its LDAP entry is replaced" },
	{ "sources.recheck_all", 16, false,
	  "a lock in LDAP or PAM ends sessions and stops proxies" },
	{ "dav.hide_private_events", 17, false,
	  "sharees see only the time of a private event" },
	{ "quota.account_bounds", 22, false,
	  "an account's folders, deleted mail and uploads are bounded" },
};

const size_t former_defaults_count = ARRAY_LEN(former_defaults);

bool former_defaults_are_in_use(struct store_txn *txn)
{
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	return counters.feature_level < ONE_DEFAULT_LEVEL;
}
