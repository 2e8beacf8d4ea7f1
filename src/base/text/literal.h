/*
 * Literals: the octets of a string, announced at the end of a line.
 *
 * IMAP, MUPDATE and ManageSieve announce them in the same way: "{n}" by one who
 * waits for a continuation, "{n+}" by one who does not (RFC 7888).
 */
#ifndef BASE_LITERAL_H
#define BASE_LITERAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"

/* The longest announcement, "~{9223372036854775807+}", and a CR. */
#define LITERAL_MARKER_MAX 24 /* octets */

struct literal {
	uint64_t size;
	bool sync;     /* "{n}": the sender waits */
	bool literal8; /* "~{n}": it may hold NUL (RFC 3516) */
};

/*
 * Does `line`, without its line end, announce a literal? Then its end moves to
 * where the announcement begins. Digits that mean nothing are size UINT64_MAX.
 */
bool literal_cut(struct slice *line, struct literal *literal_r);

/* The end of a line that is passed on or skipped. Zeroed: at its start. */
struct literal_tail {
	uint8_t bytes[LITERAL_MARKER_MAX];
	uint8_t len;
};

/* `piece` is more of the line, without its LF. */
void literal_tail_add(struct literal_tail *tail, struct slice piece);

/* The line has ended: does it announce a literal? Then the next one begins. */
bool literal_tail_end(struct literal_tail *tail, struct literal *literal_r);

/* ---- whole texts ---- */

enum literal_feed {
	LITERAL_FEED_MORE,     /* all octets were taken; give more */
	LITERAL_FEED_GO_AHEAD, /* the sender waits for a continuation */
	LITERAL_FEED_DONE,     /* `text` is whole */
	LITERAL_FEED_TOO_LONG, /* there is no way on: say so, and close */
};

/* A command or an answer with its literals. Zeroed: expects one. */
struct literal_frame {
	struct buf text; /* lines end in LF, the last one in nothing */
	size_t line_at;  /* in text: where the current line begins */
	uint64_t left;   /* octets of a literal that are still to come */
};

/* For the next one. */
void literal_frame_clear(struct literal_frame *frame);
void literal_frame_fini(struct literal_frame *frame);

/*
 * Takes octets from the front of `*in` up to the next event. Lines end in CRLF
 * or LF. `max`: octets of the text.
 */
enum literal_feed literal_frame_feed(struct literal_frame *frame,
				     struct slice *in, size_t max);

/*
 * Takes a quoted string or a literal from the front of such a text. The result
 * borrows from the text or is in the arena. False: there is neither.
 */
bool literal_take_string(struct slice *text, struct arena *arena,
			 struct slice *string_r);

#endif
