/*
 * Questions about domains as they are typed or appear in names, in any case.
 * Either form of an international domain counts, but not for administrators,
 * who have the form that was added (domain_form.h).
 */
#ifndef CLUSTER_ACCESS_DOMAINS_H
#define CLUSTER_ACCESS_DOMAINS_H

#include "cluster/directory/accounts/roster.h"

struct actor;

/* Was it added? "anyone" in an ACL then stops at its border. */
bool domain_is_separate(struct store_txn *txn, struct slice domain);

/* Has it a mailbox, here or on another server, or an alias? */
bool domain_is_in_use(struct store_txn *txn, struct slice domain);

/* The same, but the mailboxes of guests (guest.h) do not count. */
bool domain_has_residents(struct store_txn *txn, struct slice domain);

/* The present name of a former domain (former_domain.h); else empty. */
struct slice domain_successor(struct store_txn *txn, struct slice domain);

/*
 * Where else a name of this domain may be: in its successor or, while a rename
 * to it is under way, in the old domain. Else empty.
 */
struct slice domain_other_name(struct store_txn *txn, struct slice domain);

/*
 * Does `user` administer the domain: as an administrator of the cluster, or of
 * this domain? An empty domain is the default domain.
 */
bool domain_is_administered_by(struct store_txn *txn, struct slice domain,
			       struct slice default_domain, struct slice user);

/*
 * Visits each spelling in the names of mailboxes of the domains that the user
 * administers; an empty one for the default domain. False: the user's powers
 * may reach others too.
 */
must_use bool
domains_administered(struct store_txn *txn, const struct actor *actor,
		     void (*visit)(void *arg, struct slice domain), void *arg);

#endif
