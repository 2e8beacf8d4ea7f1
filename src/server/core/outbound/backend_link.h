/*
 * A connection to another IMAP server: a caller (imap/caller.h) over a stream.
 *
 * The owner embeds the link, fills in what the port tells (`ready`, `done`) and
 * `ended`, and calls the caller by itself; after each of its own calls it
 * settles the link (caller_link.h).
 */
#ifndef SERVER_BACKEND_LINK_H
#define SERVER_BACKEND_LINK_H

#include "imap/caller.h"
#include "server/core/outbound/caller_link.h"

struct backend_link {
	struct caller_link head;
	struct imap_caller_port port;
	/* Once, late: why it has ended; ERR_NONE: it was closed. */
	void (*ended)(struct backend_link *link, enum err err);

	/* its own */
	struct imap_caller_config config;
};

/*
 * All arguments are copied. `tls`: by STARTTLS; else the password may go in the
 * clear, if the server lets it. An error is told by `ended`.
 */
void backend_link_open(struct backend_link *link, struct io_loop *loop,
		       const struct io_place *place, struct slice user,
		       struct slice password, bool tls);

static inline struct imap_caller *
backend_link_caller(const struct backend_link *link)
{
	return link->head.caller;
}

#endif
