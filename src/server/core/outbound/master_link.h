/*
 * A connection to another MUPDATE master: a caller (mupdate/caller.h) over a
 * stream.
 *
 * Everything happens on one loop. The owner embeds the link, fills in what the
 * port tells (`ready`, `record`, `done`) and `ended`, and calls the caller by
 * itself; after each of its own calls it settles the link.
 */
#ifndef SERVER_MASTER_LINK_H
#define SERVER_MASTER_LINK_H

#include <stdbool.h>

#include "mupdate/caller.h"
#include "mupdate/url.h"
#include "server/core/outbound/caller_link.h"

#define MASTER_HEARTBEAT_MS 10000 /* a quiet one is asked */

/* What a URL says of it. ERR_SYNTAX: no host has such a name. */
must_use enum err master_place(const struct mupdate_url *url,
			       struct io_place *place_r);

/* "host", "host:port", or a URL without user and mailbox; ERR_SYNTAX. */
must_use enum err master_place_parse(struct slice text,
				     struct io_place *place_r);

struct master_link {
	struct caller_link head;
	struct mupdate_caller_port port;
	/* Once, late: why it has ended; ERR_NONE: it was closed. */
	void (*ended)(struct master_link *link, enum err err);

	/* its own */
	struct mupdate_caller_config config;
};

/*
 * All arguments are copied. `tls`: by STARTTLS, with a certificate of the
 * system's CAs for that host; else all goes in the clear. An error is told by
 * `ended`.
 */
void master_link_open(struct master_link *link, struct io_loop *loop,
		      const struct io_place *place, struct slice user,
		      struct slice password, bool tls);

/* NULL before it is connected. */
static inline struct mupdate_caller *
master_link_caller(const struct master_link *link)
{
	return link->head.caller;
}

#endif
