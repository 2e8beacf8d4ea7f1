/*
 * The administrator's query for mail that no client sees. It is in JSON.
 *
 * {"kept":MAILBOX,"after":UID,"last":UID,"since_ms":T,"envelopes":BOOL}
 *     The next page of its kept messages; a "last" of 0 means the newest. The
 *     answer is {"last":UID,"reached":UID,"messages":[...]}, with the messages
 *     as in `unexpunge --list`. ERR_MOVED: it is in another group.
 *
 * {"keeping_after":MAILBOX}
 *     The next mailboxes that have kept messages:
 * {"mailboxes":[...],"next":ID}, where a "next" of 0 is the end.
 *
 * Both take "pull": an id selects the messages of that pull.
 * ADMIN_QUERY_ANY_PULL selects those of all, and gives only the first of each
 * its envelope.
 *
 * {"sizes":[MAILBOX...],"stale":BOOL}
 *     An array with [messages, bytes] for each, or null if it is in another
 *     group. "stale" does without a read index; false: it is unknown then.
 */
#ifndef SERVER_ADMIN_DELETED_ADMIN_QUERY_H
#define SERVER_ADMIN_DELETED_ADMIN_QUERY_H

#include <jansson.h>

#include "server/mail/query/query.h"

#define ADMIN_QUERY_SIZES_MAX 1000 /* mailboxes of one request */

#define ADMIN_QUERY_ANY_PULL "*"

struct admin_call;

extern const struct query_handler admin_query;

/* Adds the parts of a deleter's text (mailgroup_kept.h) to `item`. */
void admin_query_add_deleter(json_t *item, struct slice text);

/* A domain sees no other's users, nor where they or their helpers were. */
void admin_query_hide_outsiders(const struct admin_call *call, json_t *item);

/* Adds a size to the sum `key`. A sum with an unknown term is removed. */
void admin_query_add_size(json_t *item, const char *key, const json_t *term);

#endif
