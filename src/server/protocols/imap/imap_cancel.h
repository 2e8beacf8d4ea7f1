/*
 * Ends the long command of a client that has left.
 *
 * A connection is not read while its command runs, so its end would go
 * unnoticed until the command has output. Only reads are cancelled: a write
 * always runs to its end.
 */
#ifndef SERVER_IMAP_CANCEL_H
#define SERVER_IMAP_CANCEL_H

struct imap_link;

/* Before the link's first request. */
void imap_cancel_init(struct imap_link *link);

/* A request has begun: the connection is checked for as long as any runs. */
void imap_cancel_watch(struct imap_link *link);

/* The session has ended. */
void imap_cancel_fini(struct imap_link *link);

#endif
