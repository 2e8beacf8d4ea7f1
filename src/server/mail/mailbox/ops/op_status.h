/*
 * What the STATUS of one mailbox shares with that of many (op_statuses.c).
 */
#ifndef SERVER_OP_STATUS_H
#define SERVER_OP_STATUS_H

#include "cluster/mailgroup/mailgroup.h"
#include "imap/request/ask.h"

/* Sets the counts and the error of the request. */
void op_status_fill(struct imap_ask_status *ask, struct store_txn *txn,
		    uint64_t mailbox, const struct mailgroup_status *status);

#endif
