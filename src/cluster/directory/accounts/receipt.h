/*
 * Receipts: which members of an alias have a message that the MTA will send
 * again, because another member could not take it (docs/design/state.md).
 *
 * Only messages with a Message-ID or Received field get receipts. The final
 * reply deletes them.
 */
#ifndef CLUSTER_DIRECTORY_RECEIPT_RECEIPT_H
#define CLUSTER_DIRECTORY_RECEIPT_RECEIPT_H

#include "cluster/directory/accounts/people.h"
#include "raft/apply/findings.h"

#define RECEIPTS_MAX 500000 /* in all; those that expire first give way */

struct receipt_key {
	uint64_t envelope;     /* a hash of the sender and the alias */
	struct sha256 message; /* of those and the message as received */
};

/*
 * Users with receipts for the same messages of this envelope get the same
 * number; 0: the user has none.
 */
uint64_t receipt_class(struct store_txn *txn, uint64_t envelope, uint64_t user);

/* Has the user a receipt for the message `key` that has not expired? */
bool receipt_exists(struct store_txn *txn, const struct receipt_key *key,
		    uint64_t user, uint64_t now_ms);

/*
 * Ends an attempt. If it is `final`, it deletes the receipts of the users who
 * were `skipped`. Otherwise each user in `stored` gets one.
 */
struct directory_receipts {
	struct receipt_key key;
	uint64_t expires_ms;
	bool final;
	uint64_t stored[ROSTER_MEMBERS_MAX];
	uint64_t stored_count;
	uint64_t skipped[ROSTER_MEMBERS_MAX];
	uint64_t skipped_count;
};

/* Checks the table, as a part of directory_verify. */
void receipts_verify(struct store_txn *txn, struct findings *findings);

#endif
