/*
 * The query that reads a user's \Seen flags back from staged mailboxes.
 *
 * The request is the ids of the user and of the mailboxes, each a u64. The
 * answer has a u64 for each mailbox: the seen_digest of its seen messages.
 */
#ifndef SERVER_MIGRATE_SEEN_QUERY_H
#define SERVER_MIGRATE_SEEN_QUERY_H

#include "base/uidset.h"
#include "server/mail/query/query.h"

#define SEEN_QUERY_MAX 200 /* mailboxes in a request */

extern const struct query_handler seen_query;

/* The same on every node. */
uint64_t seen_digest(const struct uidset *uids);

#endif
