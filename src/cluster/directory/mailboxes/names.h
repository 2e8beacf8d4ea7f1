/*
 * Mailbox names as the directory keeps them, and, in modified UTF-7, as they
 * travel on the MUPDATE wire: `user.john.Sent`, `shared.news`,
 * `example.org!user.john`.
 *
 *   name   = [ domain "!" ] local
 *   local  = component *( "." component )
 *
 * UTF-8 in NFC (made by the proposer). A '.' inside a component stands as '^',
 * as in Cyrus; a client's '!' and '^' are stored as "%21" and "%5E". What
 * clients see of it is namespace.h.
 *
 * A *root* is the unit of placement: the INBOX of a user (`user.john`) or a
 * top-level shared folder (`shared`). All below it lives in one mail group.
 *
 * All functions are pure. Slices that come out borrow from the name given.
 */
#ifndef CLUSTER_NAMES_H
#define CLUSTER_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

/* Octets; with a 0 octet behind, both fit an LMDB key beside an id. */
#define NAMES_MAILBOX_MAX 490
#define NAMES_USER_MAX 200
#define NAMES_IDENTIFIER_MAX 200

/*
 * A name that may be created: within the limit, well-formed UTF-8, without
 * control characters and without '/' or '!' (but the domain's), no '%' or '*'
 * in the domain or owner, no component empty, not bare `user`, and neither a
 * root nor a child of an INBOX that is called INBOX in any case (clients could
 * not tell it from theirs).
 *
 * ERR_LIMIT: too long; ERR_INVALID: the rest. Foreign names are not checked by
 * this (other servers have other rules) but by names_check_foreign.
 */
must_use enum err names_check(struct slice name);

/*
 * The same, and appends the reason for a refusal to `why`, to follow "the
 * name": "contains '/'".
 */
must_use enum err names_explain(struct slice name, struct buf *why);

/* The lowest feature level at which a mailbox may be given this name. */
uint32_t names_level(struct slice name);

/* Within the limit, not empty, no 0 octet: all that the tables need. */
must_use enum err names_check_foreign(struct slice name);

/*
 * A user: `john.doe` or `john.doe@example.org`; within NAMES_USER_MAX, and its
 * INBOX is a name that may be created. It does not begin with '-', which stands
 * before negative rights in access lists (RFC 4314 section 2).
 */
must_use enum err names_check_user(struct slice user);

/* `john.doe@example.org` in two; the domain is empty without an '@'. */
void names_split_user(struct slice user, struct slice *local_r,
		      struct slice *domain_r);

/* Appends the INBOX of a user: `example.org!user.john^doe`. */
void names_add_inbox(struct slice user, struct buf *out);

/* The domain without '!', empty if there is none, and what follows it. */
struct slice names_domain(struct slice name);
struct slice names_local(struct slice name);

/* Is it `user.x` or below? Then the owner's INBOX is names_root(name). */
bool names_is_personal(struct slice name);

/* Appends the owner's user name (`john.doe@example.org`); false: shared. */
bool names_add_owner(struct slice name, struct buf *out);

/* Does `user` own the mailbox? Without building the owner's name. */
bool names_is_owner(struct slice name, struct slice user);

/* The root at or above `name`: a prefix of it. */
struct slice names_root(struct slice name);

static inline bool names_is_root(struct slice name)
{
	return names_root(name).len == name.len;
}

static inline bool names_is_inbox(struct slice name)
{
	return names_is_personal(name) && names_is_root(name);
}

/* The name one level up; false for a root. */
bool names_parent(struct slice name, struct slice *parent_r);

/* The last component, with '^' as it stands. */
struct slice names_leaf(struct slice name);

/* Is `name` strictly below `top`? */
bool names_is_below(struct slice name, struct slice top);

/*
 * A child of an INBOX whose first component is INBOX: `user.john.INBOX`. It is
 * never a mailbox itself; the ones below it are what clients of the alternate
 * namespace call `INBOX/x`.
 */
bool names_is_inbox_shadow(struct slice name);

/*
 * A calendar is `user.john.#calendars/Work`, and `user.john.#calendars/` is the
 * home set. No other name has a '/', and no IMAP name maps to one, so a mail
 * folder called "#calendars" stays a mail folder.
 */
enum names_collection {
	NAMES_MAIL, /* not a collection */
	NAMES_CALENDAR,
	NAMES_ADDRESSBOOK,
};

enum names_collection names_collection_of(struct slice name);

static inline bool names_is_collection(struct slice name)
{
	return names_collection_of(name) != NAMES_MAIL;
}

/* What follows the owner's INBOX: ".#calendars/". */
struct slice names_collection_prefix(enum names_collection kind);

#endif
