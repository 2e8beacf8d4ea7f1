/*
 * What a client sees of the names in the directory, and back.
 *
 *   internal           alternate              standard        admin
 *   user.john (own)    INBOX                  INBOX           user/john
 *   user.john.Sent     Sent                   INBOX/Sent      user/john/Sent
 *   user.john.INBOX.x  INBOX/x                INBOX/INBOX/x   ...
 *   user.jane.Sent     Other Users/jane/Sent  user/jane/Sent  user/jane/Sent
 *   s.news             Shared Folders/s/news  s/news          s/news
 *
 * Names are UTF-8 on both sides: modified UTF-7 belongs to the IMAP border.
 * A user of a domain sees the users of it without the domain, others as
 * `jane@example.org`, and the shared folders of the own domain only. Users
 * without a domain are those of the default domain: others see them with it,
 * or not at all where there is none. An admin sees
 * `user/john/Sent@example.org`, as in Cyrus.
 *
 * With separator '/' a client's '.' is '^' inside and its '^' is "%5E"; with
 * separator '.' the '^' stands for itself on both sides and '/' is refused.
 * '!' is "%21" inside, because Cyrus takes it for the end of a domain. Text
 * that looks like one of these escapes gets "%25" for its '%'; any other '%',
 * and
 * '*', are stored as they are.
 *
 * Both directions are pure. What goes in, and comes out, comes back the same,
 * except for the spelling of owner and domain (case, default domain), which
 * directory_mailbox_resolve finds. The own name below "Other Users" is
 * understood, too, but never shown.
 */
#ifndef CLUSTER_NAMESPACE_H
#define CLUSTER_NAMESPACE_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

/* How the owner of another user's folder is written. */
enum namespace_owner {
	NAMESPACE_OWNER_SHORT,   /* jane; in other domains jane@example.org */
	NAMESPACE_OWNER_ADDRESS, /* jane@example.org */
	NAMESPACE_OWNER_DOMAIN_USER,    /* example.org/jane */
	NAMESPACE_OWNER_DOMAIN_ADDRESS, /* example.org/jane@example.org */
};

#define NAMESPACE_OWNERS 4

/* The values of the setting namespace.owner, in that order. */
extern const char *const namespace_owner_names[NAMESPACE_OWNERS];

/* Names of shared folders as Dovecot has them. Zeroed: as in Cyrus. */
struct namespace_layout {
	enum namespace_owner owner;
	bool others_inbox;    /* another user's INBOX is `jane/INBOX` */
	bool always_prefixes; /* `others` and `shared` without `alternate` */
};

struct namespace_view {
	char separator; /* '/' or '.' */
	bool alternate; /* personal mailboxes beside INBOX, not below */
	bool admin;     /* no INBOX of one's own: the administrator's view */
	bool shared_by_all; /* all domains have the default one's shared folders
			     */
	struct slice user;  /* whose view; unused if `admin` */
	struct slice default_domain; /* of users without one; may be empty */
	struct slice
		admin_domain; /* `admin`: left out of names; may be empty */
	struct slice others;  /* "Other Users" */
	struct slice shared;  /* "Shared Folders" */
	struct slice clash; /* "Alt Folders": own names that look like these */
	struct namespace_layout layout;
};

/* Whether a user's view has the prefixes `others` and `shared`. */
static inline bool namespace_has_prefixes(const struct namespace_view *ns)
{
	return ns->alternate || ns->layout.always_prefixes;
}

/* Whether an owner's domain is a level of the hierarchy. */
static inline bool namespace_has_domain_level(const struct namespace_view *ns)
{
	return ns->layout.owner == NAMESPACE_OWNER_DOMAIN_USER ||
	       ns->layout.owner == NAMESPACE_OWNER_DOMAIN_ADDRESS;
}

/* The defaults above for a user; all slices are static or borrowed. */
void namespace_init(struct namespace_view *ns, struct slice user);

/*
 * What is wrong with a text as `others` or `shared` in a view with this
 * separator, for an operator: "contains the separator"; static. NULL: nothing.
 */
const char *namespace_prefix_fault(char separator, struct slice prefix);

/*
 * Appends the internal name of what the client calls `client`. One separator
 * at the end is ignored (RFC 9051 section 6.3.4). INBOX in any case.
 *
 * ERR_INVALID: no client name of a mailbox can look like this; ERR_NOTFOUND:
 * it is the prefix of a namespace, no mailbox. The limits are not checked.
 */
must_use enum err namespace_to_internal(const struct namespace_view *ns,
					struct slice client, struct buf *out);

/*
 * After ERR_INVALID: appends the reason to `why`, to follow "the name":
 * "contains '/'".
 */
void namespace_explain(const struct namespace_view *ns, struct slice client,
		       struct buf *why);

/* Appends what the client sees; false: the name is not in its view. */
bool namespace_to_client(const struct namespace_view *ns, struct slice name,
			 struct buf *out);

enum namespace_kind {
	NAMESPACE_PERSONAL,
	NAMESPACE_OTHERS,
	NAMESPACE_SHARED,
};

/* Which of the three a mailbox belongs to in this view (RFC 2342). */
enum namespace_kind namespace_kind_of(const struct namespace_view *ns,
				      struct slice name);

/*
 * Appends the prefix of the NAMESPACE answer, with the separator behind unless
 * it is empty ("Other Users/"); false: the view has no such namespace.
 */
bool namespace_prefix(const struct namespace_view *ns, enum namespace_kind kind,
		      struct buf *out);

#endif
