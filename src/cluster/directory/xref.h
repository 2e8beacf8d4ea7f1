/*
 * The table XREF indexes intents and subscriptions, so that a command about one
 * user reads only that user's. All writes to those two tables must update it.
 *
 * It is built from feature level 14 on, a step with each log entry. Until it is
 * complete, searches scan the tables themselves. From level 27 on, the users
 * are added in the same way, by domain.
 */
#ifndef CLUSTER_DIRECTORY_XREF_H
#define CLUSTER_DIRECTORY_XREF_H

#include "cluster/directory/directory.h"
#include "raft/apply/codec.h"
#include "raft/apply/findings.h"

#define XREF_STEP_ROWS 256

/* A user's key begins with this byte, the domain, and a 0 byte. */
#define XREF_USERS 5

struct directory_apply;

bool xref_is_complete(struct store_txn *txn); /* but for the users */
bool xref_has_users(struct store_txn *txn);

/* The level allows the index of users, and it is not complete. */
bool xref_awaits_users(struct store_txn *txn);

/* ---- reading ---- */

/* Finds the intents that meet any of its conditions, by rising id. */
struct intent_search {
	struct store_txn *txn;
	uint64_t after;     /* the last id that was examined */
	bool all;           /* a scan: deleted shared folders have no index */
	bool other_work;    /* all that are not deleted mailboxes */
	bool named_in_acl;  /* deleted; its ACL may name a user or a group */
	struct slice owner; /* deleted from the tree of this user name */
};

/* The caller may change intents between two calls. */
bool intent_search_next(struct intent_search *search,
			struct directory_intent *intent_r);

/*
 * The lowest id above `after` of a user who may have subscriptions in the tree
 * of `owner`; 0: none.
 */
uint64_t xref_next_subscriber(struct store_txn *txn, struct slice owner,
			      uint64_t after);

/* These two need xref_has_users. */

/* The first user of the next spelling of any domain after this; empty: none. */
struct slice xref_next_domain(struct store_txn *txn, struct slice domain);

/* The next name after `after` with exactly this domain; empty: none. */
struct slice xref_next_user(struct store_txn *txn, struct slice domain,
			    struct slice after);

/* ---- writing ---- */

/* When a row of USER is put, and when it is deleted. */
void xref_add_user(struct store_txn *txn, struct slice name);
void xref_drop_user(struct store_txn *txn, struct slice name);

/* The caller updates the user's count. `name` must not point into a table. */
void xref_subscribe(struct store_txn *txn, uint64_t user, struct slice name);
void xref_unsubscribe(struct store_txn *txn, uint64_t user, struct slice name);
void xref_unsubscribe_all(struct store_txn *txn, uint64_t user);

/* After a row with this key was put into SUBSCRIPTION directly. */
void xref_add_subscription(struct store_txn *txn, struct slice key);

/* Stores the encoded row of an intent, or deletes it if `row` is NULL. */
void xref_write_intent(struct store_txn *txn, uint64_t id, struct codec *row);

/* After each command that has succeeded. */
void xref_build_step(struct directory_apply *a);

/* A part of directory_verify. */
void xref_verify(struct store_txn *txn, struct findings *findings);

#endif
