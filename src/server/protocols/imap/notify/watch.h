/*
 * A watch follows the mailboxes of one NOTIFY SET, beside the session
 * (imap/notify/notify_port.h). These are the port's functions.
 */
#ifndef SERVER_IMAP_NOTIFY_WATCH_H
#define SERVER_IMAP_NOTIFY_WATCH_H

#include "imap/notify/notify_port.h"
#include "server/protocols/imap/imap_link.h"

bool notify_port_take(struct imap_port *port,
		      const struct notify_reader *reader, struct buf *out);
void notify_port_stop(struct imap_port *port);

/* Bytes of the link's watch. */
size_t notify_watch_memory(const struct imap_link *link);

#endif
