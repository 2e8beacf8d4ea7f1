/*
 * The commands that manage aliases, ACL groups and domains (roster.h), rename a
 * user and record logins. Conventions are those of directory_command.h.
 *
 * A "list" is a run of names, each ended by a 0 byte.
 */
#ifndef CLUSTER_DIRECTORY_PEOPLE_H
#define CLUSTER_DIRECTORY_PEOPLE_H

#include "cluster/directory/directory_command.h"
#include "cluster/directory/accounts/roster.h"

#define PEOPLE_LIST_MAX 500 /* names in a list */

static inline void people_list_add(struct buf *list, struct slice name)
{
	buf_add_slice(list, name);
	buf_add_octet(list, 0);
}

/* Takes the first name off the list; false: it is empty. */
static inline bool people_list_next(struct slice *list, struct slice *name_r)
{
	if (list->len == 0)
		return false;
	*name_r = slice_cut(list, 0);
	return true;
}

/* Is the name in the list, in exactly this spelling? */
static inline bool people_list_has(struct slice list, struct slice wanted)
{
	struct slice name;

	while (people_list_next(&list, &name))
		if (slice_eq(name, wanted))
			return true;
	return false;
}

/*
 * Adds users to a roster with ROSTER_BY_HAND, or removes them whatever their
 * source. Doing either twice changes nothing.
 *
 * Refusals, for adding only: NOTFOUND: no such user; NONEXISTENT_PARENT: the
 * domain was not added; LIMIT: ROSTER_MEMBERS_MAX or ROSTERS_OF_USER_MAX.
 *
 * Removing ALIAS_LIST_MARK drops the posters. LIMIT: too large for an alias.
 */
struct directory_roster_edit {
	enum roster_kind kind;
	struct slice name;
	bool add;
	struct slice users; /* a list */
};

/*
 * Makes `names` the aliases or groups that the user has with ROSTER_BY_SYNC.
 * Memberships made by hand stay. A name that would pass a limit is skipped.
 * NOTFOUND: no such user.
 */
struct directory_roster_sync {
	enum roster_kind kind; /* not ROSTER_DOMAIN */
	struct slice user;
	struct slice names; /* a list, in any order */
};

/*
 * Gives the user ROSTER_BY_SYNC in some groups and takes it away in others. A
 * change of any size takes several commands. NOTFOUND: no such user; LIMIT:
 * GROUPS_OF_USER_MAX.
 */
struct directory_groups_change {
	struct slice user;
	struct slice joined; /* a list */
	struct slice left;   /* a list */
};

/*
 * Adds a domain, or drops it with its roster of administrators. Its users and
 * aliases stay. EXISTS; NOTFOUND; INUSE: it is being renamed.
 */
struct directory_domain_set {
	struct slice name;
	bool add;
};

/*
 * Renames a user, with the mailboxes (deleted ones too), their subscriptions,
 * the entries in local ACLs, the rosters, the account and the MUPDATE grant.
 * Ids stay, so no mail group takes part.
 *
 * NOTFOUND; STALE: `from` has another id; INVALID: `to` is a word of rights.h;
 * EXISTS: a user or a mailbox has the new name; CANNOT: the user has mail on
 * another server; INUSE: the user is being moved or migrated; LIMIT: a name or
 * an ACL would be too long, or more than PEOPLE_RENAME_ROWS_MAX ACLs or
 * subscriptions would change.
 */
struct directory_user_rename {
	struct slice from;
	struct slice to;
	uint64_t id;
	struct slice spellings; /* a list: other ACL identifiers of the user */
	bool no_anyone; /* as DIRECTORY_NO_ANYONE, for the user's mailboxes */
};

#define PEOPLE_RENAME_ROWS_MAX 40000 /* twice DIRECTORY_TREE_MAX */

/* Raises the last login of each user to `at_s`. Unknown users are skipped. */
struct directory_logins_note {
	uint64_t at_s;
	struct slice users; /* a list */
};

struct directory_history {
	uint64_t login_s;         /* the last recorded login; 0: none */
	struct slice former_name; /* before the last rename; may be empty */
	uint64_t ended_s; /* when the SMTP logins were last ended (sending.h) */
	struct slice smtp_clients; /* that have logged in since, newest last */
};

/* All fields are empty for a user without a row. */
void directory_history_get(struct store_txn *txn, uint64_t user_id,
			   struct directory_history *history_r);

#endif
