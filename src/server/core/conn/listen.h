/*
 * Opens the listener for one address of a `listen` setting.
 */
#ifndef SERVER_LISTEN_H
#define SERVER_LISTEN_H

#include "io/net/listener.h"

struct io_tls;
struct node;
struct server_loop;
struct settings;
struct settings_listen;

/*
 * A protocol takes a client that has come to `loop`, which does not stop.
 * `tls`: the handshake comes first; NULL: plain.
 */
typedef void listen_accept(struct server_loop *loop,
			   struct io_accepted *accepted, struct io_tls *tls);

/* What is offered at some addresses. */
struct listen_service {
	const char *name; /* static */
	const struct settings_listen *listen;
	io_listener_accept *accept;
	void *arg;
	struct io_gate *gate; /* NULL: it bounds its connections itself */
	struct io_loop *const *loops;
	size_t loop_count;
	bool refuses; /* at first */
};

struct io_user;

/*
 * As root, before any thread: binds all addresses for a later listen_open. Unix
 * sockets belong to `user` unless their options say otherwise.
 */
must_use enum err listen_reserve(const struct settings *settings,
				 const struct settings_listen *listen,
				 const struct io_user *user, struct buf *why);

/* On the main loop; logs the address. Errors as io_listener_open. */
must_use enum err listen_open(const struct node *node,
			      const struct listen_service *service,
			      unsigned index, struct buf *why,
			      struct io_listener **listener_r);

#endif
