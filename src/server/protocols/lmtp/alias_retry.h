/*
 * The members of an alias share one reply. If that makes the MTA try again,
 * those who have the message get a receipt (cluster/directory/receipt/) and are
 * skipped next time. A delivery that succeeds at once writes nothing here.
 */
#ifndef SERVER_LMTP_ALIAS_RETRY_H
#define SERVER_LMTP_ALIAS_RETRY_H

#include "server/protocols/lmtp/op_deliver.h"

/* Sets `member` and `envelope` if the recipient is a member of an alias. */
void alias_retry_identify(const struct lmtp_link *link, struct store_txn *txn,
			  const struct lmtp_ask_recipient *ask,
			  struct deliver_target *target);

/* A message begins, and its bytes as received. */
void alias_retry_begin(struct lmtp_link *link);
void alias_retry_feed(struct lmtp_link *link, struct slice bytes);

/* Sets `skipped` of the deliveries that have a receipt. */
void alias_retry_skip(struct lmtp_link *link, struct lmtp_ask_deliver *ask);

/* Gives a request back to the session, a DELIVER once its receipts are stored.
 */
void alias_retry_answer(struct lmtp_link *link, struct lmtp_ask *ask);

/* Frees the state of the message, if there is any. */
void alias_retry_end(struct lmtp_link *link);

#endif
