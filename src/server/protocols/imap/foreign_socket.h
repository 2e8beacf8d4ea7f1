/*
 * The sockets of the by-command proxy (proxy/pass.h): connections to backends,
 * logged in through the proxy user.
 */
#ifndef SERVER_IMAP_FOREIGN_SOCKET_H
#define SERVER_IMAP_FOREIGN_SOCKET_H

#include "proxy/pass.h"
#include "server/protocols/imap/imap_link.h"

/* What the sockets of one session share. */
struct foreign_sockets {
	struct imap_link *link;
	unsigned count; /* including those that are still closing */
	/* A socket has news. Must not call the functions below. */
	void (*changed)(struct foreign_sockets *sockets);
	/* A socket that was closed has gone. May free `sockets`. */
	void (*left)(struct foreign_sockets *sockets);
};

/* As in struct pass_port. */
struct pass_socket *foreign_socket_open(struct foreign_sockets *sockets,
					struct slice backend);
void foreign_socket_send(struct pass_socket *socket, struct buf *bytes);
void foreign_socket_consume(struct pass_socket *socket, size_t len);
void foreign_socket_close(struct pass_socket *socket, const char *fault);

#endif
