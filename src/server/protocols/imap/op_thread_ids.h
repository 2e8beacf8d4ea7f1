/*
 * IMAP_ASK_THREAD_IDS, and its query for server/daemon/queries.c.
 */
#ifndef SERVER_IMAP_OP_THREAD_IDS_H
#define SERVER_IMAP_OP_THREAD_IDS_H

#include "server/mail/mailbox/imap_op.h"
#include "server/mail/query/query.h"

extern const struct imap_op_type op_thread_ids;
extern const struct query_handler thread_ids_query;

#endif
