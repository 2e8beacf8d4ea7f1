/*
 * A connection to another server: a caller, which is a pure core as a session
 * is, over a stream.
 *
 * A protocol is a table of the core's functions, and a link (master_link.h,
 * backend_link.h) that has this one in it. Everything happens on one loop.
 */
#ifndef SERVER_CALLER_LINK_H
#define SERVER_CALLER_LINK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "base/timer.h"
#include "io/net/stream.h"

#define CALLER_ANSWER_MS 30000 /* of silence: the server is dead */

struct caller_link;

/* The functions of a caller, as its header has them. */
struct caller_core {
	/* Connected: makes link->caller. */
	void (*up)(struct caller_link *link, uint64_t now_ms);
	size_t (*feed)(void *caller, uint64_t now_ms, struct slice in);
	void (*tls_up)(void *caller, uint64_t now_ms, struct slice exporter);
	uint64_t (*tick)(void *caller, uint64_t now_ms);
	struct buf *(*output)(void *caller);
	bool (*closing)(const void *caller);
	enum err (*error)(const void *caller, struct slice *text_r);
	void (*lost)(void *caller, enum err err);
	void (*logout)(void *caller);
	void (*free)(void *caller);
	/*
	 * Once, late: why it has ended; ERR_NONE: it was closed. `link->why`
	 * has a text for people. May free the link.
	 */
	void (*ended)(struct caller_link *link, enum err err);
};

/*
 * Makes the table `core` of a protocol: for `imap`, it calls imap_caller_feed,
 * and so on. Before it stand core_up and core_ended.
 */
#define CALLER_CORE(protocol)                                                \
	static size_t core_feed(void *caller, uint64_t now_ms,               \
				struct slice in)                             \
	{                                                                    \
		return protocol##_caller_feed(caller, now_ms, in);           \
	}                                                                    \
	static void core_tls_up(void *caller, uint64_t now_ms,               \
				struct slice exporter)                       \
	{                                                                    \
		protocol##_caller_tls_up(caller, now_ms, exporter);          \
	}                                                                    \
	static uint64_t core_tick(void *caller, uint64_t now_ms)             \
	{                                                                    \
		return protocol##_caller_tick(caller, now_ms);               \
	}                                                                    \
	static struct buf *core_output(void *caller)                         \
	{                                                                    \
		return protocol##_caller_output(caller);                     \
	}                                                                    \
	static bool core_closing(const void *caller)                         \
	{                                                                    \
		return protocol##_caller_closing(caller);                    \
	}                                                                    \
	static enum err core_error(const void *caller, struct slice *text_r) \
	{                                                                    \
		return protocol##_caller_error(caller, text_r);              \
	}                                                                    \
	static void core_lost(void *caller, enum err err)                    \
	{                                                                    \
		protocol##_caller_lost(caller, err);                         \
	}                                                                    \
	static void core_logout(void *caller)                                \
	{                                                                    \
		protocol##_caller_logout(caller);                            \
	}                                                                    \
	static void core_free(void *caller)                                  \
	{                                                                    \
		struct protocol##_caller *freed = caller;                    \
                                                                             \
		protocol##_caller_free(&freed);                              \
	}                                                                    \
	static const struct caller_core core = {                             \
		core_up,     core_feed,    core_tls_up, core_tick,           \
		core_output, core_closing, core_error,  core_lost,           \
		core_logout, core_free,    core_ended,                       \
	};

struct caller_link {
	const struct caller_core *core;
	void *caller;   /* NULL before it is connected */
	struct buf why; /* in `ended`: for people */

	/*
	 * The server does not take what was said: while `above`, say no more.
	 * `below` follows then, if the owner has set it after _open.
	 */
	bool above;
	void (*below)(struct caller_link *link);

	/* for the caller's config; wiped at the end */
	struct buf user;
	struct buf password;

	/* its own */
	struct io_place place;
	struct io_stream *stream;
	struct io_tls *tls; /* made when it is needed */
	struct timer tick;
	bool paused;
	bool closing;
	bool barred;
};

/*
 * All arguments are copied. The link is zeroed, or has had its _fini. An error
 * is told by `ended`.
 */
void caller_link_open(struct caller_link *link, const struct caller_core *core,
		      struct io_loop *loop, const struct io_place *place,
		      struct slice user, struct slice password);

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

/* ---- for the protocol's port ---- */

/* By a certificate of the system's CAs for that host. */
void caller_link_starttls(struct caller_link *link);

/* What was said before goes out as it is. */
void caller_link_compress(struct caller_link *link);

#endif
