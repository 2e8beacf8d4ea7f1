/*
 * The form in which an international domain is stored.
 *
 * The first name in a domain decides between its Unicode and its ASCII form
 * (idn.h), and later names are given that form. Stored names are therefore
 * compared without regard to the two forms. A domain that is stored in both
 * stays two domains, each under its own spelling, so no border or administrator
 * changes by the folding; names_verify reports it.
 *
 * Not for apply. `default_domain` may be empty.
 */
#ifndef CLUSTER_DOMAIN_FORM_H
#define CLUSTER_DOMAIN_FORM_H

#include "cluster/directory/directory.h"

/* Has this form a mailbox, an alias, a group or a quota, or was it added? */
bool domain_form_is_stored(struct store_txn *txn, struct slice domain);

/* Gives `domain` the stored form, or else that of the default domain. */
void domain_respell(struct store_txn *txn, struct slice default_domain,
		    struct buf *domain);

/* The same for what follows the '@' in `name`, unless that is a user's name. */
void domain_respell_name(struct store_txn *txn, struct slice default_domain,
			 struct buf *name);

/* The same for what precedes the '!' in an internal name, or in its prefix. */
void domain_respell_mailbox(struct store_txn *txn, struct slice default_domain,
			    struct buf *name);

#endif
