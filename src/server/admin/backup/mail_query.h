/*
 * A backup's requests for mail (mail_read.h) as a query. Requests are JSON.
 */
#ifndef SERVER_BACKUP_MAIL_QUERY_H
#define SERVER_BACKUP_MAIL_QUERY_H

#include "server/mail/query/query.h"

extern const struct query_handler backup_query;

#endif
