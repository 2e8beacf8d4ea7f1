/*
 * What listener.c shares with listener_proxy.c, which reads PROXY protocol
 * headers. No other folder includes this.
 */
#ifndef IO_LISTENER_UV_H
#define IO_LISTENER_UV_H

#include "base/task.h"
#include "io/net/listener.h"

struct io_accepted {
	struct task task;
	struct io_listener *listener;
	struct io_loop *loop;
	struct io_addr peer;
	struct io_proxied proxied;
	int fd; /* -1: taken */
};

/* Gives the connection to the listener's owner, and frees `accepted`. */
void accepted_deliver(struct io_accepted *accepted);

/* The connections of one listener that wait for their header. */
struct listener_proxy;

/* `config` and the array `loops` are copied. */
struct listener_proxy *listener_proxy_new(const struct io_proxy_config *config,
					  struct io_loop *const *loops,
					  size_t count);

/* On the connection's loop: delivers or drops it, now or later. */
void listener_proxy_read(struct listener_proxy *proxy,
			 struct io_accepted *accepted);

/* IO_PROXY_WAITING_MAX connections wait. Any thread. */
bool listener_proxy_is_full(const struct listener_proxy *proxy);

/* On the listener's loop: has every loop drop the connections that wait. */
void listener_proxy_close(struct listener_proxy *proxy);

/* When the loops have run those tasks. NULL is allowed. */
void listener_proxy_free(struct listener_proxy *proxy);

#endif
