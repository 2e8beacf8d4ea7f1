/*
 * A client's connection and his session: octets in, output out, deadlines.
 *
 * Sessions are pure cores; this drives one over a stream, whatever it speaks. A
 * protocol is a table of the core's functions, and a link (imap_link.h) that
 * has the dialog in it and carries out what the session asks for.
 *
 * Everything happens on the loop of the connection.
 */
#ifndef SERVER_DIALOG_H
#define SERVER_DIALOG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "base/timer.h"
#include "io/net/stream.h"
#include "server/core/conn/loop.h"
#include "server/core/conn/memory_shares.h"

/* Clients give up by themselves after one minute, or some. */
#define DIALOG_PATIENCE_MS 60000

struct dialog;
struct dialog_limits;
struct trace_replies;

/* The functions of a session, as its header has them. */
struct dialog_core {
	const char *protocol; /* for the log: "imap" */
	/* An MTA's questions: it counts as LMTP does, and has no last line. */
	bool is_lookup;
	bool is_http;
	/*
	 * Connected: makes dialog->session. Or TLS is up after STARTTLS: tells
	 * it.
	 */
	void (*up)(struct dialog *dialog, uint64_t now_ms);
	size_t (*feed)(void *session, uint64_t now_ms, struct slice in);
	bool (*wants_input)(const void *session);
	void (*answer)(void *session, uint64_t now_ms, void *ask);
	void (*sent)(void *session, uint64_t now_ms); /* NULL: no matter */
	uint64_t (*tick)(void *session, uint64_t now_ms);
	struct buf *(*output)(void *session);
	/* True: the output waits for more. May be NULL. */
	bool (*gathers)(const void *session, uint64_t now_ms);
	/* Only IMAP, for a trace: does the output end within a response? */
	bool (*is_in_response)(const void *session);
	bool (*closing)(const void *session);
	bool (*busy)(const void *session);
	void (*shutdown)(void *session, uint64_t now_ms, const char *why);
	/* BYE now, also within a command. NULL: the protocol has no logins. */
	void (*end)(void *session, uint64_t now_ms, const char *why);
	/* Bytes that count for its user. NULL: always few; else `end` is set.
	 */
	size_t (*memory)(const void *session);
	/*
	 * The user's record has changed, and the login is still valid. May be
	 * NULL. The link may be gone after it.
	 */
	void (*review)(struct dialog *dialog);
	/* The name of the backend to which it is relayed. NULL: it is not. */
	struct slice (*backend)(const void *session);
	void (*free)(void *session);
	/*
	 * The connection is closed, the session is freed: the link leaves its
	 * loop and is freed, too, as soon as it can be.
	 */
	void (*ended)(struct dialog *dialog);
};

/*
 * The functions for the table that all sessions have alike: for `imap`,
 * core_feed calls imap_session_feed, and so on.
 */
#define DIALOG_SESSION(protocol)                                           \
	static size_t core_feed(void *session, uint64_t now_ms,            \
				struct slice in)                           \
	{                                                                  \
		return protocol##_session_feed(session, now_ms, in);       \
	}                                                                  \
	static bool core_wants_input(const void *session)                  \
	{                                                                  \
		return protocol##_session_wants_input(session);            \
	}                                                                  \
	static void core_answer(void *session, uint64_t now_ms, void *ask) \
	{                                                                  \
		protocol##_session_answer(session, now_ms, ask);           \
	}                                                                  \
	static uint64_t core_tick(void *session, uint64_t now_ms)          \
	{                                                                  \
		return protocol##_session_tick(session, now_ms);           \
	}                                                                  \
	static struct buf *core_output(void *session)                      \
	{                                                                  \
		return protocol##_session_output(session);                 \
	}                                                                  \
	static bool core_closing(const void *session)                      \
	{                                                                  \
		return protocol##_session_closing(session);                \
	}                                                                  \
	static bool core_busy(const void *session)                         \
	{                                                                  \
		return protocol##_session_busy(session);                   \
	}                                                                  \
	static void core_free(void *session)                               \
	{                                                                  \
		struct protocol##_session *freed = session;                \
                                                                           \
		protocol##_session_free(&freed);                           \
	}

struct dialog {
	struct server_link head;
	const struct dialog_core *core;
	void *session;                /* NULL: not connected yet, or ended */
	struct dialog_limits *limits; /* NULL: the stream has closed */
	struct memory_ticket remains; /* what the session holds after that */
	struct timer tick;
	struct timer refill;           /* goes on in the next turn */
	struct pacer_step more;        /* lets the session make more output */
	struct timer patience;         /* a write has no answer yet */
	struct trace_replies *replies; /* trace.h; may be NULL */
	bool is_in_response;           /* at the end of what was queued */
	bool above; /* the stream's queue is above its mark */
	bool full;  /* enough was queued in this turn */
	bool paused;
	bool closing;
};

/*
 * Takes a connection that has come to `loop`, which does not stop; `tls`: the
 * handshake comes first; NULL: plain. The rest of the dialog is zeroed.
 */
void dialog_accept(struct dialog *dialog, const struct dialog_core *core,
		   struct server_loop *loop, struct io_accepted *accepted,
		   struct io_tls *tls);

/* The loop's monotonic clock. */
uint64_t dialog_now_ms(const struct dialog *dialog);

/*
 * After every call of the session that does not come from here: sends, pauses
 * or resumes, closes. The link may be gone after it.
 */
void dialog_settle(struct dialog *dialog);

/* Gives an ask back to the session; late. The link may be gone after it. */
void dialog_answer(struct dialog *dialog, void *ask);

/*
 * Something was proposed for the client: if he has no answer in
 * DIALOG_PATIENCE_MS from now the connection ends, without one: what became of
 * it may not be known before the group has a majority again.
 */
void dialog_expects(struct dialog *dialog);

/* Its outcome is known, although the client gets its answer only later. */
void dialog_is_answered(struct dialog *dialog);

/*
 * The login is no longer valid: says BYE and closes, also within a command. The
 * link may be gone after it.
 */
void dialog_end(struct dialog *dialog, const char *why);

/* Queues all output, before another session takes the dialog over. */
void dialog_flush(struct dialog *dialog);

/* The session has said that TLS begins: all before that goes out in clear. */
void dialog_starttls(struct dialog *dialog, struct io_tls *tls);

/* The same for compression; inside the session's `feed`, which then returns. */
void dialog_compress(struct dialog *dialog);

/* Ends compression in the same way, if it is on. */
void dialog_uncompress(struct dialog *dialog);

#endif
