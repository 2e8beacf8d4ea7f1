/*
 * All mailboxes of a moment in the order of Cyrus (mupdate/order.h).
 *
 * The directory's own order is nearly the same. A first look at all names finds
 * those that stand elsewhere in it, such as `user.john-smith`, which Cyrus has
 * behind `user.john.Sent`, and `user.john.Gelöscht`, which it has before
 * `user.john.Gelesen`. They are kept, some 100 octets each; a walk takes the
 * others as they come and puts these in between.
 *
 * Failures: what cannot be read ends the look or the walk, and the transaction
 * knows why.
 */
#ifndef SERVER_NAME_ORDER_H
#define SERVER_NAME_ORDER_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/tree.h"
#include "cluster/directory/directory.h"

/* Of one transaction. */
struct name_order {
	struct arena arena;
	struct tree moved; /* struct moved_name */
	struct buf looked; /* the last name that was looked at */
	struct buf high;   /* the last of those that stand as in Cyrus */
	bool complete;
};

void name_order_init(struct name_order *order);
void name_order_fini(struct name_order *order);

/* Looks at some more names, if any are left; true: at all of them. */
bool name_order_look(struct name_order *order, struct store_txn *txn);

struct moved_name;

/* Within one turn: it borrows from the transaction. */
struct name_walk {
	const struct name_order *order;
	struct store_txn *txn;
	struct directory_walk walk; /* the others */
	struct directory_mailbox next;
	bool has_next;
	const struct moved_name *moved; /* the next of those; or NULL */
	struct slice behind; /* the last of the others that was given */
	struct slice last;   /* the last that was given */
};

/*
 * From the beginning, or from where another walk of the same order was. The
 * order is complete.
 */
void name_walk_begin(struct name_walk *walk, const struct name_order *order,
		     struct store_txn *txn, struct slice place);
void name_walk_end(struct name_walk *walk);
bool name_walk_next(struct name_walk *walk,
		    struct directory_mailbox *mailbox_r);

/* Behind the last mailbox that was given. */
struct slice name_walk_place(const struct name_walk *walk, struct arena *arena);

#endif
