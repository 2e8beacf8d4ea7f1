/*
 * Where an MUPDATE master listens.
 */
#ifndef SERVER_MASTER_PLACE_H
#define SERVER_MASTER_PLACE_H

#include "io/net/stream.h"
#include "mupdate/url.h"

/* What a URL says of it. ERR_SYNTAX: no host has such a name. */
must_use enum err master_place(const struct mupdate_url *url,
			       struct io_place *place_r);

/* "host", "host:port", or a URL without user and mailbox; ERR_SYNTAX. */
must_use enum err master_place_parse(struct slice text,
				     struct io_place *place_r);

#endif
