/*
 * JMAP on the connections of an HTTP listener
 * (server/protocols/dav/dav_guest.h).
 */
#ifndef SERVER_JMAP_LINK_H
#define SERVER_JMAP_LINK_H

#include "server/protocols/dav/dav_guest.h"

extern const struct dav_guest jmap_guest;

#endif
