/*
 * A JMAP client's cache of a whole account, with the mail of the IMAP clients.
 * It is filled once, and from then on kept only by Email/changes.
 */
#ifndef TEST_SIM_WEB_JMAP_CACHE_H
#define TEST_SIM_WEB_JMAP_CACHE_H

#include "jmap_call.h"

/* Emails by id, each with its mailboxIds, keywords and receivedAt. */
json_t *jmap_cache(void);

/*
 * Brings the cache up to date. Then `then` runs, which ends the operation. The
 * run fails if the server cannot calculate the changes without a good reason.
 */
void jmap_cache_follow(struct member *member, member_step *then);

/* The cache must equal all emails as `node` lists them. Waits. */
void jmap_cache_judge(struct member *member, unsigned node);

#endif
