/*
 * From a name as it was typed to the user or mailbox that is stored.
 *
 * Users are stored as they were spelled when added. Every place that takes a
 * user's name from outside resolves it here, once, and goes on with the stored
 * spelling. `default_domain` may be empty.
 *
 * Only directory_user_has_twin may be used in apply: the others depend on a
 * node's settings and Unicode tables.
 */
#ifndef CLUSTER_USER_LOOKUP_H
#define CLUSTER_USER_LOOKUP_H

#include "base/text/idn.h"
#include "cluster/directory/directory.h"

/*
 * The user that `typed` means; `user_r->name` is the stored spelling and lives
 * as long as the (read) transaction. The first of these that exists wins:
 *
 *   1. the exact spelling;
 *   2. the name in any case: of several, one with the typed local part, else
 *      the one in lower case, else the oldest;
 *   3. by the same rules, `john` for `john@<default domain>` and the reverse;
 *   4. by the same rules, the name with the other form of its domain (idn.h).
 */
bool directory_user_resolve(struct store_txn *txn, struct slice typed,
			    struct slice default_domain,
			    struct directory_user *user_r);

/* A user other than `stored` whose name differs from it only in case. */
bool directory_user_find_twin(struct store_txn *txn, struct slice stored,
			      struct directory_user *twin_r);

/* Does a user exist whose name equals `name` but for the case of ASCII? */
bool directory_user_has_twin(struct store_txn *txn, struct slice name);

/* Do the names differ only in what the resolver folds? Pure. */
bool user_names_are_alike(struct slice a, struct slice b,
			  struct slice default_domain);

/* Appends the one form that all names alike share, stored or not. Pure. */
void user_name_add_key(struct slice name, struct slice default_domain,
		       struct buf *out);

/* Of names that are alike: do they have different forms of the domain? Pure. */
bool user_names_differ_in_form(struct slice a, struct slice b,
			       struct slice default_domain);

struct user_name_forms {
	struct slice at[IDN_FORMS_MAX + 1];
	size_t count;
};

/*
 * `name` and the names that are alike by more than case, in the resolver's
 * order: for a lookup in something other than the table of users. All but the
 * first are in `text`, which is replaced, and are followed by a 0 byte. Pure.
 */
struct user_name_forms user_name_forms(struct slice name,
				       struct slice default_domain,
				       struct buf *text);

/*
 * Replaces the owner in the internal mailbox name `name`, or the domain of a
 * shared one, by the stored spelling: `user.JOHN.Sent` becomes
 * `user.john.Sent`. The mailbox need not exist. A name without such a user or
 * tree only gets the stored form of its domain (domain_form.h). The limits are
 * not checked.
 */
void directory_mailbox_resolve(struct store_txn *txn,
			       struct slice default_domain, struct buf *name);

#endif
