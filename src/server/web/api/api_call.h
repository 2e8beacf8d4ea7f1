/*
 * One request to the REST API, from its head to its response.
 */
#ifndef SERVER_API_CALL_H
#define SERVER_API_CALL_H

#include "http/exchange.h"

#define API_BODY_MAX (1u << 20)    /* bytes */
#define API_LOGIN_BODY_MAX 16384   /* bytes; any client may send that one */
#define API_CALLS_MAX 2048         /* in progress on a node */
#define API_CALLS_PER_TOKEN_MAX 32 /* likewise */

/* Their owner is a struct monitor_link. */
extern const struct http_exchange_ops api_call_ops;

#endif
