/*
 * Opens the listener for one address of a `listen` setting.
 */
#ifndef SERVER_LISTEN_H
#define SERVER_LISTEN_H

#include "io/listener.h"

struct node;
struct settings_listen;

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

/* On the main loop; logs the address. Errors as io_listener_open. */
must_use enum err listen_open(const struct node *node,
			      const struct listen_service *service,
			      unsigned index, struct buf *why,
			      struct io_listener **listener_r);

#endif
