/*
 * Multi-line replies of POP3 (RFC 1939 section 3): writing a message, and
 * finding the end of another server's reply.
 */
#ifndef POP3_WIRE_H
#define POP3_WIRE_H

#include "base/buf.h"

/* Zeroed: at the start of a whole message. */
struct pop3_stuffer {
	bool top;            /* only the header, and `body_lines` */
	uint64_t body_lines; /* still to be written */

	/* private */
	bool in_body;
	size_t column;
	bool after_cr;
};

/*
 * Appends the next bytes of a message, with leading dots doubled and a CR
 * before each bare LF. True: TOP has all its lines.
 */
bool pop3_stuff(struct pop3_stuffer *stuffer, struct slice in, struct buf *out);

/* Ends the last line if the message does not, and appends the final dot. */
void pop3_stuff_end(const struct pop3_stuffer *stuffer, struct buf *out);

/* Zeroed, with `multiline` set if a positive reply has further lines. */
struct pop3_scanner {
	bool multiline;

	/* private */
	bool in_data;
	size_t column;
	uint8_t start[2]; /* of the line */
};

/* Takes bytes off `*in` up to the end of the reply; true there. */
bool pop3_scan(struct pop3_scanner *scanner, struct slice *in);

/* After that: was the reply no "+OK"? */
static inline bool pop3_scanned_error(const struct pop3_scanner *scanner)
{
	return !scanner->in_data && scanner->start[0] != '+';
}

#endif
