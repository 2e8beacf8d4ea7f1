/*
 * Lists the INBOXes of one domain. Mailboxes are sorted by domain, unlike
 * users, so this takes two seeks for each user of the domain and none for the
 * others.
 */
#ifndef CLUSTER_ACCESS_DOMAIN_INBOXES_H
#define CLUSTER_ACCESS_DOMAIN_INBOXES_H

#include "cluster/directory/directory.h"

struct domain_inboxes {
	struct slice domain; /* in any case */
	struct slice
		default_domain; /* that of names without one; may be empty */
	struct slice after;     /* the last name of the page before */
	size_t max;
};

/* Returns how many. The names are sorted, and borrow from the transaction. */
size_t domain_inboxes_find(struct store_txn *txn,
			   const struct domain_inboxes *search,
			   struct slice *names_r);

#endif
