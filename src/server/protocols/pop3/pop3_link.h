/*
 * POP3 on a connection.
 */
#ifndef SERVER_POP3_LINK_H
#define SERVER_POP3_LINK_H

#include "io/net/listener.h"

/* For listen.pop3 and listen.pop3s; `arg` is the server. */
io_listener_accept pop3_accept;
io_listener_accept pop3_accept_tls;

#endif
