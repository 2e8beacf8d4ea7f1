/*
 * ManageSieve on a connection.
 */
#ifndef SERVER_MANAGESIEVE_LINK_H
#define SERVER_MANAGESIEVE_LINK_H

#include "io/net/listener.h"

/* For listen.sieve; `arg` is the server. */
io_listener_accept managesieve_accept;

#endif
