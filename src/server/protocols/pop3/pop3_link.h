/*
 * POP3 on a connection.
 */
#ifndef SERVER_POP3_LINK_H
#define SERVER_POP3_LINK_H

#include "server/core/conn/listen.h"

/* For listen.pop3 and listen.pop3s. */
listen_accept pop3_accept;

#endif
