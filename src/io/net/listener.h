/*
 * Listening sockets: accepts on one loop and hands each connection to the loop
 * that has the fewest.
 *
 * Life: io_listener_open; connections arrive at `accept` on the loops; the
 * listener closes (no new ones); when the last of its connections is closed it
 * may be freed. A descriptor shortage is waited out, not spun on.
 */
#ifndef IO_LISTENER_H
#define IO_LISTENER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "io/net/addr.h"
#include "io/loop.h"

/* Addresses of one host name: "localhost" has two. */
#define IO_LISTENER_SOCKETS_MAX 8

/* Connections of one listener unless its `limit` says otherwise. */
#define IO_LISTENER_CONNECTIONS 20000

/* Accepted and not yet taken by a loop; more wait in the kernel's queue. */
#define IO_LISTENER_ARRIVING_MAX 16

/*
 * A bound on the descriptors of several listeners together. At `max` they
 * accept nothing, so their owner must keep below it by closing connections.
 */
struct io_gate {
	atomic_uint open;
	atomic_uint max; /* may be changed at any time */
};

/* Of one listener, waiting for their PROXY header; more wait in the kernel. */
#define IO_PROXY_WAITING_MAX 1024

struct io_listener;
struct io_accepted;
struct io_network;

/*
 * Every connection begins with a PROXY protocol header (io/net/proxy_header.h),
 * and reaches `accept` only after it. The others are closed and logged.
 */
struct io_proxy_config {
	const char *name;                 /* for the log; borrowed */
	const struct io_network *trusted; /* who may connect; borrowed */
	size_t trusted_count;
	uint64_t timeout_ms; /* for the whole header */
	bool tls_offloaded;  /* all clients of the proxy use TLS */
};

/* How a client came through a proxy. Zeroed: it did not. */
struct io_proxied {
	struct io_addr via; /* the proxy's address */
	bool tls;           /* the client's TLS ends at the proxy */
};

/*
 * A connection has arrived; called on `loop`. It becomes a stream by
 * io_stream_accept (io/net/stream.h), or goes by io_accepted_drop: one of the
 * two must happen inside the call.
 */
typedef void io_listener_accept(void *arg, struct io_loop *loop,
				struct io_accepted *accepted);

struct io_listener_config {
	struct io_place place;
	int fd;         /* a listening socket to take over, or -1 */
	mode_t mode;    /* of a Unix socket; 0: 0600 */
	uint32_t limit; /* connections; 0: IO_LISTENER_CONNECTIONS */
	/* Of a Unix socket; without them, those of the process */
	bool has_owner;
	bool has_group;
	uid_t owner;
	gid_t group;
	/* Sent to a connection above the limit, then it is closed; borrowed */
	struct slice busy;
	/* Starts as after io_listener_refuse, without ever having listened */
	bool refuses;
	struct io_gate *gate; /* instead of `limit`, or NULL; borrowed */
	const struct io_proxy_config *proxy; /* or NULL; copied */
	io_listener_accept *accept;
	void *arg;
};

/*
 * On the thread of `loop`, or before it starts. `loops` is copied; all of them
 * outlive its connections. A socket file that nobody listens on is replaced.
 *
 * Errors, with a text for the operator appended to `why`: ERR_INUSE (address
 * taken), ERR_DENIED (port below 1024), ERR_NOTFOUND (no such host or path),
 * ERR_IO.
 */
must_use enum err io_listener_open(struct io_loop *loop,
				   struct io_loop *const *loops, size_t count,
				   const struct io_listener_config *config,
				   struct buf *why,
				   struct io_listener **listener_r);

/*
 * Before any thread: binds `config->place` now, while the process has the
 * privileges for it. A later io_listener_open of that place takes the sockets
 * over. Until then TCP connections are refused. Errors as io_listener_open.
 */
must_use enum err io_listener_reserve(const struct io_listener_config *config,
				      struct buf *why);

/* The port in use, also if port 0 was asked for; 0 for a Unix socket. */
uint16_t io_listener_port(const struct io_listener *listener);

/* Connections open now; from any thread. */
uint32_t io_listener_connections(const struct io_listener *listener);

/*
 * On the listener's loop: refuses connections, as if nobody listened, or takes
 * them again; those that stand go on. A Unix socket takes them always. False:
 * another process has taken the address, so it still refuses; call again.
 */
bool io_listener_refuse(struct io_listener *listener, bool refuse);

/*
 * On the listener's loop: stops accepting at once; those already accepted
 * still arrive, unless they wait for a PROXY header. Removes the file of a Unix
 * socket that was not passed in.
 */
void io_listener_close(struct io_listener *listener);

/* Closed, a turn ago at least, and without connections; *listenerp = NULL. */
void io_listener_free(struct io_listener **listenerp);

/* The client, also behind a proxy; borrowed until the stream is made. */
const struct io_addr *io_accepted_peer(const struct io_accepted *accepted);

/* What the PROXY header said besides that address. */
struct io_proxied io_accepted_proxied(const struct io_accepted *accepted);

/* Closes the connection unread. */
void io_accepted_drop(struct io_accepted *accepted);

#endif
