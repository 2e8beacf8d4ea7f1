/*
 * A conversation in lines over a simulated connection: IMAP, LMTP and the
 * admin socket speak so. It lives in the clients' process.
 */
#ifndef TEST_SIM_TALK_H
#define TEST_SIM_TALK_H

#include "base/attr.h"
#include "base/buf.h"
#include "io/net/stream.h"

struct talk;

struct talk_ops {
	/* Without its end; octets of literals come as lines, too. */
	void (*line)(struct talk *talk, struct slice line);
	/* Once, if talk_end was not called before. */
	void (*closed)(struct talk *talk);
};

/* Embedded in its owner; zeroed before the first use. */
struct talk {
	struct talk_stream *stream; /* NULL: closed */
	const struct talk_ops *ops;
};

/* Connects to "n1:143" or the path of a socket. */
void talk_begin(struct talk *talk, struct io_loop *loop, const char *place,
		const struct talk_ops *ops);

/* Nothing happens if it is closed. */
void talk_say(struct talk *talk, const char *fmt, ...) printf_like(2, 3);

/* What has come since the last whole line. It must be open. */
struct slice talk_rest(const struct talk *talk);

/* Closes this end, at whatever point it stands; nothing is told any more. */
void talk_end(struct talk *talk);

static inline bool talk_is_open(const struct talk *talk)
{
	return talk->stream != NULL;
}

#endif
