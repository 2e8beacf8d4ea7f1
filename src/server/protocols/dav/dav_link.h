/*
 * A CalDAV and CardDAV connection: its session, and the port that serves it.
 */
#ifndef SERVER_DAV_LINK_H
#define SERVER_DAV_LINK_H

#include "io/net/listener.h"

struct dav_guest;
struct dav_site;
struct io_tls;
struct server;

/* Before the first connection. */
void dav_service_open(struct server *server);

/* What a listener serves. */
struct dav_offer {
	const struct dav_site
		*sites; /* ends with a row of NULL; NULL: no DAV */
	const struct dav_guest *guest; /* may be NULL, with DAV */
};

/* `tls` may be NULL. `offer` is static. */
void dav_link_accept(struct server *server, struct io_loop *io,
		     struct io_accepted *accepted, struct io_tls *tls,
		     const struct dav_offer *offer);

#endif
