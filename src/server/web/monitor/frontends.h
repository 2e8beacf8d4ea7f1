/*
 * The frontends to which NGINX can be sent.
 *
 * A node that has an address for NGINX (settings_nginx_address) reports it to
 * the other nodes while it is ready. All calls are made on the main loop.
 */
#ifndef SERVER_FRONTENDS_H
#define SERVER_FRONTENDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "io/net/addr.h"

struct frontends;
struct node;

enum frontend_protocol {
	FRONTEND_IMAP,
	FRONTEND_POP3,
	FRONTEND_PROTOCOLS
};

/* A report has arrived from node `from`. */
void frontends_take(struct node *node, uint32_t from, struct slice payload);

/*
 * This node if it is ready, as it is certainly alive; else the ready ones in
 * turn; else this node if it can serve at all. False: there is none.
 */
must_use bool frontends_choose(struct frontends *frontends,
			       enum frontend_protocol protocol,
			       struct io_addr *address_r);

#endif
