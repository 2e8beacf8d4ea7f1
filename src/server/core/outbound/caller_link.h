/*
 * A connection to another server: a caller (auth/caller.h) over a stream.
 *
 * The owner embeds the link, fills in what the port tells (`ready`, `record`,
 * `done`) and `ended`, and gives the caller its commands by itself. Everything
 * happens on one loop.
 */
#ifndef SERVER_CALLER_LINK_H
#define SERVER_CALLER_LINK_H

#include "auth/caller.h"
#include "base/timer.h"
#include "io/net/stream.h"

#define CALLER_ANSWER_MS 30000    /* of silence: the server is dead */
#define CALLER_HEARTBEAT_MS 10000 /* a quiet one is asked */

enum caller_link_state {
	CALLER_LINK_CLOSED, /* also before it was opened */
	CALLER_LINK_CONNECTING,
	CALLER_LINK_OPEN,
	CALLER_LINK_PAUSED,
	CALLER_LINK_CLOSING, /* as the caller has ended */
};

/* Zeroed at first. */
struct caller_link {
	struct caller_port port;
	/*
	 * Once, late: why it has ended; ERR_NONE: it was closed. `why` has a
	 * text for people. May free the link.
	 */
	void (*ended)(struct caller_link *link, enum err err);
	struct buf why;

	/* The server does not take what was said: say no more until `below`. */
	bool above;
	void (*below)(struct caller_link *link); /* may be NULL */

	struct caller *caller; /* NULL before it is connected */

	/* private */
	enum caller_link_state state;
	const struct caller_protocol *protocol;
	struct caller_config config;
	struct buf user;
	struct buf password;
	struct io_place place;
	struct io_stream *stream;
	struct io_tls *tls; /* made when it is needed */
	struct timer tick;
	bool barred;
};

/*
 * All arguments are copied. The link is new, or has had its _fini. `tls`: by
 * STARTTLS, with a certificate of the system's CAs for that host; else the
 * password may go in the clear. An error is told by `ended`.
 */
void caller_link_open(struct caller_link *link,
		      const struct caller_protocol *protocol,
		      struct io_loop *loop, const struct io_place *place,
		      struct slice user, struct slice password, bool tls);

/* The loop's monotonic clock; while it is open. */
uint64_t caller_link_now_ms(const struct caller_link *link);

/* After each call of the caller by the owner: sends, and closes if it does. */
void caller_link_settle(struct caller_link *link);

/* No octets for a while; not for long, as the server waits, too. */
void caller_link_pause(struct caller_link *link);
void caller_link_resume(struct caller_link *link);

/* Logs out if it can. `ended` follows. */
void caller_link_close(struct caller_link *link);

/* After `ended`. */
void caller_link_fini(struct caller_link *link);

#endif
