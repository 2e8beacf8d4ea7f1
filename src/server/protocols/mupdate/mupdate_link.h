/*
 * One MUPDATE client (RFC 3656): the connection, the session core, the port
 * between.
 */
#ifndef SERVER_MUPDATE_LINK_H
#define SERVER_MUPDATE_LINK_H

#include "server/core/conn/listen.h"

listen_accept mupdate_link_accept;

#endif
