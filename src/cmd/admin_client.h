/*
 * murderctl's end of the admin socket (admin_socket.h): one request at a time,
 * blocking.
 */
#ifndef CMD_ADMIN_CLIENT_H
#define CMD_ADMIN_CLIENT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

/* Gets all input first, and appends to `out` what is to be read as lines. */
struct admin_filter {
	enum err (*take)(struct admin_filter *filter, struct slice in,
			 struct buf *out);
};

struct admin_client {
	int fd;
	struct buf in;               /* read, not yet a line */
	struct admin_filter *filter; /* may be NULL */
};

/* ERR_UNAVAILABLE: nobody listens; ERR_DENIED: not root or the owner. */
must_use enum err admin_client_open(struct admin_client *client,
				    const char *path);

/* The same, but waits up to `wait_ms` for a daemon to listen there. */
must_use enum err admin_client_await(struct admin_client *client,
				     const char *path, unsigned wait_ms);

void admin_client_close(struct admin_client *client);

/* Sends {"v":1,"cmd":..,"args":..}; `args` is taken over, may be NULL. */
must_use enum err admin_client_request(struct admin_client *client,
				       const char *command, json_t *args);

/* Octets behind a request (import). ERR_CLOSED: see what was answered. */
must_use enum err admin_client_send(struct admin_client *client,
				    struct slice octets);

/* Waits up to `wait_ms` for input on the socket, or for its end. */
bool admin_client_is_readable(const struct admin_client *client, int wait_ms);

/*
 * The next line, as an object of the caller's. `wait` false: ERR_END if none
 * has come yet. ERR_CLOSED: the daemon is gone; ERR_SYNTAX.
 */
must_use enum err admin_client_read(struct admin_client *client, bool wait,
				    json_t **line_r);

/* Appends the `size` bytes that follow an answer. ERR_CLOSED. */
must_use enum err admin_client_read_data(struct admin_client *client,
					 size_t size, struct buf *out);

#endif
