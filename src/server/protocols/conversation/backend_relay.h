/*
 * The connection to the foreign backend of a conversation's user.
 *
 * A command that writes passes the gate (server/accounts/foreign/gate.h). When
 * the user no longer lives on this backend, the conversation ends.
 */
#ifndef SERVER_CONVERSATION_BACKEND_RELAY_H
#define SERVER_CONVERSATION_BACKEND_RELAY_H

#include "server/core/conn/dialog.h"
#include "server/accounts/login/login.h"

#define BACKEND_RELAY_MOVED "the mailbox has moved, connect again"

struct backend_relay;

/* Takes login->backend over. The dialog's session is a conversation. */
struct backend_relay *backend_relay_new(struct dialog *dialog,
					struct login *login);

/* Closes the connection. *relayp may be NULL, and becomes NULL. */
void backend_relay_free(struct backend_relay **relayp);

/* `relay` of the conversation's port. */
void backend_relay_send(struct backend_relay *relay, struct slice command,
			bool writes);

/* The command has its reply. */
void backend_relay_finished(struct backend_relay *relay);

/* The client has room for more. */
void backend_relay_resume(struct backend_relay *relay);

/* Why the conversation cannot go on, or NULL. */
const char *backend_relay_fault(struct backend_relay *relay);

/* The name of the backend. */
struct slice backend_relay_name(const struct backend_relay *relay);

#endif
