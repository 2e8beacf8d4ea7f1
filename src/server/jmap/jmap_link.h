/*
 * JMAP on the connections of an HTTP listener (server/dav/dav_guest.h).
 */
#ifndef SERVER_JMAP_LINK_H
#define SERVER_JMAP_LINK_H

#include "server/dav/dav_guest.h"

extern const struct dav_guest jmap_guest;

#endif
