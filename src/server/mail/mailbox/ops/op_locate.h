/*
 * The query behind IMAP_ASK_LOCATE, for server/daemon/queries.c.
 */
#ifndef SERVER_IMAP_APPEND_OP_LOCATE_H
#define SERVER_IMAP_APPEND_OP_LOCATE_H

#include "server/mail/query/query.h"

extern const struct query_handler locate_query;

#endif
