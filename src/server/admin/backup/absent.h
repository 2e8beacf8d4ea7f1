/*
 * The request "absent" of `murderctl repair`: which messages of a group lack
 * their bodies at this replica.
 */
#ifndef SERVER_BACKUP_ABSENT_H
#define SERVER_BACKUP_ABSENT_H

#include <jansson.h>

#include "server/mail/query/query.h"

/*
 * Answers {"messages":[{"hash","text",...}...]}, with "next" if there may be
 * more; the next request has that as "from". Bodies that are still on their way
 * are listed only with "awaited". ERR_UNAVAILABLE: the body index is being
 * rebuilt.
 */
must_use enum err absent_list(struct query_run *run, const json_t *request);

#endif
