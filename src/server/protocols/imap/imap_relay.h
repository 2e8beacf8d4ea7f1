/*
 * The driver of a relayed session (proxy/relay.h). It takes the place of the
 * IMAP session in the link's dialog, and gives it back when the user's mail
 * has moved into this cluster.
 */
#ifndef SERVER_IMAP_RELAY_H
#define SERVER_IMAP_RELAY_H

#include <stdint.h>

struct imap_link;

/*
 * The session's login has ended in imap_session_relayed_tag, and link->login
 * has the connection to the backend. Frees the session.
 */
void imap_relay_start(struct imap_link *link, uint64_t now_ms);

#endif
