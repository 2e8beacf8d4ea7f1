/*
 * DAV_USERS_BOOK: a card for each user of the caller's domain. No card is
 * stored; each request makes them from the directory. It has a ctag but no
 * sync token, because the directory keeps no history of its users.
 */
#ifndef SERVER_DAV_SHARING_USERS_BOOK_H
#define SERVER_DAV_SHARING_USERS_BOOK_H

#include "server/protocols/dav/op.h"

/*
 * Runs every request for the book but COLLECTION, QUOTA and SET_PROPERTIES. A
 * user's properties of it are the private annotations of the home set.
 */
extern const struct dav_op_kind dav_op_users_book;

/* Whether the home set of the request has the book: only for a DAV session. */
bool users_book_exists(const struct dav_op *op, struct store_txn *txn);

/* All but its token and those properties. */
struct dav_collection users_book_describe(struct dav_op *op);

/* The computation of the ctag; zeroed at first. */
struct users_book_tag {
	struct slice after; /* the last INBOX that was read */
	uint64_t digest;
	size_t users;
	bool is_complete;
};

/* On the loop. Empty: call users_book_tag_advance, and then this again. */
struct slice users_book_tag_get(struct dav_op *op,
				const struct users_book_tag *tag);

/* On a worker: reads a page of users. */
void users_book_tag_advance(struct dav_op *op, struct store_txn *txn,
			    struct users_book_tag *tag);

#endif
