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

#include "server/core/conn/dialog.h"

/* For the table of listeners (node_serve.c). */
io_listener_accept mta_auth_accept, mta_auth_accept_tls;
io_listener_accept mta_policy_accept, mta_policy_accept_tls;
io_listener_accept mta_socketmap_accept, mta_socketmap_accept_tls;

/* ---- for the drivers ---- */

/* False: the connection was dropped, and the reason logged. */
must_use bool mta_admit(struct server_loop *loop, const char *protocol,
			struct io_accepted *accepted);

/* Logs that the client has broken the protocol, unless `error` is NULL. */
void mta_log_error(const struct dialog *dialog, const char *error);

#endif
