/*
 * Rosters: named sets of users. An alias, an ACL group and the administrators
 * of a domain are each a roster. Also the table of domains.
 *
 * A roster exists while it has a member. Members are users with a record, by
 * their stored spelling; they follow a rename and go with a removal. Names of
 * rosters and domains are stored as roster_name_prepare leaves them.
 *
 * Slices are borrowed from the transaction. The commands are in people.h.
 */
#ifndef CLUSTER_DIRECTORY_ROSTER_H
#define CLUSTER_DIRECTORY_ROSTER_H

#include "cluster/directory/directory.h"

#define ROSTER_NAME_MAX 200     /* bytes */
#define ROSTER_MEMBERS_MAX 100  /* not of a group or a list */
#define ROSTERS_OF_USER_MAX 500 /* of each kind */
#define GROUPS_OF_USER_MAX 5000 /* instead, from feature level 12 */

#define ROSTER_GROUP_PREFIX "group:"

/* Stored in rows and logs. */
enum roster_kind {
	ROSTER_ALIAS = 1,   /* "info@example.org", "info" or "@example.org" */
	ROSTER_GROUP = 2,   /* "staff", for the ACL identifier group:staff */
	ROSTER_DOMAIN = 3,  /* "example.org"; the members administer it */
	ROSTER_POSTER = 4,  /* a list (alias_link.h); they may send to it */
	ROSTER_SEND_AS = 5, /* a user, as stored; they may send as that user */
};

#define ROSTER_KIND_LAST ROSTER_SEND_AS

/* Who made a user a member. The membership lasts while a bit is set. */
enum roster_source {
	ROSTER_BY_HAND = 1 << 0, /* an administrator */
	ROSTER_BY_SYNC = 1 << 1, /* ROSTER_SYNC, from LDAP or the like */
};

struct roster_entry {
	enum roster_kind kind;
	struct slice name;
	struct slice user;
	uint8_t sources; /* enum roster_source */
};

/* "alias", "group", "domain", "list" or "account". */
const char *roster_kind_name(enum roster_kind kind);

/* The sources of the membership; 0: the user is no member. */
uint8_t roster_sources(struct store_txn *txn, enum roster_kind kind,
		       struct slice name, struct slice user);

/* In how many rosters of this kind a user may be, at the present level. */
size_t rosters_of_user_max(struct store_txn *txn, enum roster_kind kind);

/* Has it a member? */
bool roster_exists(struct store_txn *txn, enum roster_kind kind,
		   struct slice name);

/* Is there an alias with this domain? */
bool roster_domain_has_alias(struct store_txn *txn, struct slice domain);

/*
 * Walks for roster_next, ended by directory_walk_end.
 *
 * All entries of a kind, sorted by the name's domain, the name and the user.
 * `after` is the last entry seen, or NULL.
 */
void roster_walk(struct directory_walk *walk, struct store_txn *txn,
		 enum roster_kind kind, const struct roster_entry *after);

/* Those whose name has this domain, of at most ROSTER_NAME_MAX bytes. */
void roster_walk_domain(struct directory_walk *walk, struct store_txn *txn,
			enum roster_kind kind, struct slice domain);

/* The members of one roster. */
void roster_walk_members(struct directory_walk *walk, struct store_txn *txn,
			 enum roster_kind kind, struct slice name);

/* The rosters of a kind that have this user, sorted by name. */
void roster_walk_user(struct directory_walk *walk, struct store_txn *txn,
		      enum roster_kind kind, struct slice user);

bool roster_next(struct directory_walk *walk, struct roster_entry *entry_r);

/* ---- domains ---- */

/*
 * Was the domain added with DOMAIN_SET? Such a domain is separate from the
 * others (docs/users.md). Users may also have a domain that was never added.
 */
bool directory_domain_is_added(struct store_txn *txn, struct slice name);

/* Whether any was added. Takes constant time. */
bool directory_has_domains(struct store_txn *txn);

/* The added domains, sorted, after the domain `after`. */
void directory_domain_walk(struct directory_walk *walk, struct store_txn *txn,
			   struct slice after);
bool directory_domain_next(struct directory_walk *walk, struct slice *name_r);

#endif
