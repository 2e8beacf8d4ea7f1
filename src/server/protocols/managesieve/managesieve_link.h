/*
 * ManageSieve on a connection.
 */
#ifndef SERVER_MANAGESIEVE_LINK_H
#define SERVER_MANAGESIEVE_LINK_H

#include "server/core/conn/listen.h"

/* For listen.sieve. */
listen_accept managesieve_accept;

#endif
