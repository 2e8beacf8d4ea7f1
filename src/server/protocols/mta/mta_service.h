/*
 * The listeners at which an MTA asks about users: listen.auth, listen.policy
 * and listen.socketmap.
 *
 * None of them has a login. A client can test passwords under any address
 * that it names, and learn who exists. So over TCP only mta.trusted_networks
 * may connect, and without that setting only loopback.
 */
#ifndef SERVER_MTA_SERVICE_H
#define SERVER_MTA_SERVICE_H

#include "mta/session.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/listen.h"

/* For the table of listeners (node_serve.c). */
listen_accept mta_auth_accept, mta_policy_accept, mta_socketmap_accept;

/* ---- for the services ---- */

/* One connection; the first member of a service's state. */
struct mta_link {
	struct dialog dialog;
	struct dialog_core core;
	const struct mta_service *service;
};

struct mta_service {
	const char *protocol; /* for the log */
	size_t size;          /* of its state, which is zeroed at first */
	/* Makes the session, with the link as its owner. */
	struct mta_session *(*open)(struct mta_link *link, uint64_t now_ms);
	/* The session has stopped: hurry with the answer. May be NULL. */
	void (*cancel)(struct mta_link *link);
};

/* As listen_accept. A client that is not trusted is dropped, and logged. */
void mta_service_accept(const struct mta_service *service,
			struct server_loop *loop, struct io_accepted *accepted,
			struct io_tls *tls);

#endif
