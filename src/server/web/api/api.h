/*
 * The listeners of the REST API, listen.api and listen.apis (docs/api.md). Like
 * the admin commands that they run, they live on the main loop.
 */
#ifndef SERVER_API_H
#define SERVER_API_H

#include "base/list.h"
#include "server/core/conn/client.h"

struct monitor;

/* For the files of this folder. */
struct api {
	struct monitor *listeners[2]; /* without and with TLS */
	struct buf openapi;           /* empty until it is first requested */
	struct list calls;            /* they may outlive their connections */
	unsigned call_count;
	uint64_t serial;
	struct client_refusals refusals;
};

/* Sets server->api, also after an error, and opens its listeners. */
must_use enum err api_open(struct node *node, struct buf *why);

/* Closes listeners and connections. False: call again in a later turn. */
bool api_drain(struct api *api);

/* When it is drained and the main loop has ended. *apip becomes NULL. */
void api_free(struct api **apip);

#endif
