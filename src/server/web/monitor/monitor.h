/*
 * The HTTP listener, `listen.monitor`.
 *
 * Like the admin socket it lives on the main loop, opens before the node is
 * initialised and closes last. It has descriptors of its own, so it answers
 * while the node is starting, stopping or full of clients.
 */
#ifndef SERVER_MONITOR_H
#define SERVER_MONITOR_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/list.h"
#include "io/net/listener.h"
#include "node/settings/settings.h"

struct http_service;
struct node;

/* An address of listen.monitor. */
struct monitor_address {
	struct monitor *monitor;
	unsigned options; /* enum settings_listen_option */
};

/* For the files of this folder. */
struct monitor {
	struct node *node;
	const struct http_service *const *services;
	struct io_listener *listeners[SETTINGS_LISTEN_MAX];
	struct monitor_address addresses[SETTINGS_LISTEN_MAX];
	unsigned listener_count;
	struct io_gate gate;
	struct admission *connections;
	struct list links; /* struct monitor_link */
	bool closed;
	struct observer *observer; /* NULL: there is no listener */

	/* monitor_login.c */
	unsigned logins; /* that session loops are checking */
	unsigned next_loop;

	/* settled.c */
	bool has_caught_up;         /* once since the start */
	uint64_t last_resort_at_ms; /* monotonic; 0: another node has */

	/* nginx_auth.c */
	struct sha256 secret_hash; /* if nginx.secret_file is set */
	uint64_t quiet_until_ms;   /* no warning is logged before */
};

/* Sets server->monitor, also after an error, and opens its listeners. */
must_use enum err monitor_open(struct node *node, struct buf *why);

/*
 * Another listener of this kind, with descriptors of its own. `services` is as
 * for http_host_open. Each opens with monitor_link_of, and has no `close`.
 */
struct monitor *monitor_new(struct node *node,
			    const struct http_service *const *services);

/* Opens its listeners, once. `options` are added to those of each address. */
must_use enum err monitor_listen(struct monitor *monitor, const char *name,
				 const struct settings_listen *listen,
				 unsigned options, struct buf *why);

/* Reads nginx.secret_file again. After an error the old secret stays. */
must_use enum err monitor_reload(struct monitor *monitor, struct buf *why);

/* Closes listeners and connections. False: call again in a later turn. */
bool monitor_drain(struct monitor *monitor);

/* When it is drained and the main loop has ended. *monitorp becomes NULL. */
void monitor_free(struct monitor **monitorp);

#endif
