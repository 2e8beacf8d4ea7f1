/*
 * Turns what a server sends into lines for a trace, without the text of mail.
 * Pure. Any split of the bytes gives the same lines.
 *
 * - A literal is only announced, and a "+" loses its text.
 * - Quoted strings become "...", except in responses that only name mailboxes.
 * - A BAD is left out, as its tag and text may repeat anything that was sent.
 */
#ifndef IMAP_TRACE_REPLY_MASK_H
#define IMAP_TRACE_REPLY_MASK_H

#include "imap/response.h"

#define REPLY_MASK_LINE_MAX 1024 /* bytes; the log cuts earlier */

/* Zeroed: expects a response. */
struct reply_mask {
	struct imap_framer framer;
	uint8_t text[REPLY_MASK_LINE_MAX];
	size_t len;
};

enum reply_line {
	REPLY_NONE, /* the input is used up */
	REPLY_UNTAGGED,
	REPLY_TAGGED, /* or a "+" or a BYE */
};

/* Takes bytes up to the end of a response, whose line replaces `line`. */
enum reply_line reply_mask_next(struct reply_mask *mask, struct slice *in,
				struct buf *line);

#endif
