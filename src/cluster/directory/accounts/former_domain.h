/*
 * Renaming a domain (docs/design/state.md).
 *
 * A setting names the one rename that is under way. The old name stays as a
 * *former domain*: an alias domain whose link has ROSTER_BY_SYNC, and which
 * also serves logins. Domains are stored as roster_name_prepare leaves them.
 * Slices are borrowed from the transaction. All of this may be used in apply.
 */
#ifndef CLUSTER_DIRECTORY_ACCOUNTS_FORMER_DOMAIN_H
#define CLUSTER_DIRECTORY_ACCOUNTS_FORMER_DOMAIN_H

#include "cluster/directory/accounts/people.h"

#define DOMAIN_RENAME_SETTING "domain.rename" /* "FROM TO" */

#define DOMAIN_RENAME_MEMBERS_MAX 100000 /* of one group or list */
#define DOMAIN_RENAME_ACLS_MAX 4000      /* that one command changes */

struct domain_rename {
	struct slice from;
	struct slice to;
};

/* False: none is under way. */
bool domain_rename_get(struct store_txn *txn, struct domain_rename *rename_r);

/* Is this very rename under way? */
bool domain_rename_runs(struct store_txn *txn, struct domain_rename rename);

/* Is the domain either name of the rename that is under way? */
bool domain_rename_has(struct store_txn *txn, struct slice domain);

/* The present name of a former domain; empty for any other domain. */
struct slice former_domain_target(struct store_txn *txn, struct slice domain);

/* `name` with `domain` after its last '@', in the arena. */
struct slice name_in_domain(struct slice name, struct slice domain,
			    struct arena *arena);

/* The same for a mailbox's internal name. */
struct slice mailbox_in_domain(struct slice name, struct slice domain,
			       struct arena *arena);

/* Can one command rename this alias or group? */
bool domain_rename_fits(struct store_txn *txn, enum roster_kind kind,
			struct slice name, struct slice new_name);

/* Stored in logs. */
enum domain_rename_step {
	/*
	 * Adds `to` if `from` was added, and moves the administrators, tokens,
	 * catch-all and alias domains. `from` becomes a former domain. If it is
	 * one of `to` already, this only writes the setting. INUSE: another
	 * rename runs; CANNOT: either is an alias domain of a third.
	 */
	DOMAIN_RENAME_BEGIN = 1,
	/*
	 * NOTFOUND; LIMIT: not domain_rename_fits; EXISTS, only for an alias:
	 * the account source fills groups under their new names meanwhile.
	 */
	DOMAIN_RENAME_ALIAS = 2,
	DOMAIN_RENAME_GROUP = 3,
	/* A link (alias_link.h), in all rosters. */
	DOMAIN_RENAME_LINK = 4,
	/*
	 * An identifier, in up to DOMAIN_RENAME_ACLS_MAX lists, also of deleted
	 * mailboxes. INUSE: it is a user's name; LIMIT: an ACL has no room.
	 */
	DOMAIN_RENAME_IDENTIFIER = 5,
	/*
	 * Those of the user `name` to shared folders; `new_name` is the
	 * spelling of `from` in them. NOTFOUND.
	 */
	DOMAIN_RENAME_SUBSCRIPTIONS = 6,
	/* The deleted shared folder of the intent `id`. NOTFOUND. */
	DOMAIN_RENAME_DELETED = 7,
	/* INUSE: `from` still has a mailbox, an alias or a group. */
	DOMAIN_RENAME_END = 8,
};

/*
 * Users and shared trees take USER_RENAME and RENAME instead. Every step but
 * BEGIN is STALE unless this rename runs, and may be repeated.
 */
struct directory_domain_rename {
	enum domain_rename_step step;
	struct domain_rename domains;
	struct slice name;
	struct slice new_name;
	uint64_t id;
};

#endif
