/*
 * The query with which `events list` and `events drop` read a mail group.
 */
#ifndef SERVER_ADMIN_EVENTS_H
#define SERVER_ADMIN_EVENTS_H

#include "server/mail/query/query.h"

extern const struct query_handler events_query;

#endif
