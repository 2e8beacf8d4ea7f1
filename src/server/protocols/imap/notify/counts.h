/*
 * The query that reads the counts of many mailboxes of one group, for NOTIFY.
 *
 * The request is the user's id and the mailboxes' ids, each a u64. The answer
 * has one record for each mailbox, in that order.
 */
#ifndef SERVER_IMAP_NOTIFY_COUNTS_H
#define SERVER_IMAP_NOTIFY_COUNTS_H

#include "base/pack.h"
#include "imap/notify/tracker.h"
#include "server/mail/query/query.h"

extern const struct query_handler notify_counts_query;

/* Reads a record. False: the mailbox has left the group, or was deleted. */
bool notify_counts_unpack(struct unpack *in, struct notify_counts *counts_r);

#endif
