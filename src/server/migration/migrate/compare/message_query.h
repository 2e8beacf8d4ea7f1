/*
 * The query that compares messages of the old server with a mailbox here.
 *
 * The request is the ids of the mailbox and the user, each a u64, and messages
 * as in struct old_folder. The answer has a byte for each message.
 *
 * A request that begins with the mailbox 0 lists a mailbox instead. It goes on
 * with the mailbox and a time in milliseconds, each a u64, and the first UID, a
 * u32. The answer has the message_fingerprint of messages that were saved
 * before that time, each a u64, and then the UID to go on at, or 0.
 */
#ifndef SERVER_MIGRATE_MESSAGE_QUERY_H
#define SERVER_MIGRATE_MESSAGE_QUERY_H

#include "server/mail/query/query.h"

#define MESSAGE_QUERY_MAX 1000 /* messages in a request */

/* On the wire. */
enum message_match {
	MATCH_SAME = 0,
	MATCH_NEVER_HERE = 1, /* its UID is unused, or has another date */
	MATCH_ABSENT = 2,     /* expunged, or left out by the migration */
	MATCH_OTHER_SIZE = 3,
	MATCH_SEEN_THERE = 4, /* \Seen only on the old server */
	MATCH_SEEN_HERE = 5,
	MATCH_KINDS
};

/* The same for messages with equal bytes and dates. */
uint64_t message_fingerprint(const struct sha256 *hash, int64_t date_s);

/* ERR_GONE: the mailbox was deleted, or has left the group. */
extern const struct query_handler message_query;

#endif
