/*
 * ENVELOPE, BODY and BODYSTRUCTURE (RFC 9051 section 7.5.2) from the parsed
 * structure of a message.
 */
#ifndef IMAP_ENVELOPE_WRITER_H
#define IMAP_ENVELOPE_WRITER_H

#include <stdbool.h>

#include "base/buf.h"
#include "mail/mime.h"

struct imap_parts_style {
	bool utf8; /* quoted strings may be UTF-8 */
	bool rev2; /* message/global has parts; IMAP4rev1 knows only rfc822 */
	bool extended; /* BODYSTRUCTURE, with the extension data; else BODY */
};

/* What the next step writes. */
enum imap_parts_stage {
	IMAP_PARTS_OPEN,     /* `part` up to what it contains */
	IMAP_PARTS_ENVELOPE, /* `envelope` up to its addresses */
	IMAP_PARTS_LIST,     /* the start of address list `list`, or the rest */
	IMAP_PARTS_ADDRESS,  /* `address` */
	IMAP_PARTS_CLOSE,    /* the rest of `part` */
	IMAP_PARTS_END,
};

/*
 * The text can be tens of megabytes, so it is written in steps of one part or
 * one address. The writer borrows what it is given and owns nothing.
 */
struct imap_parts_writer {
	struct imap_parts_style style;
	enum imap_parts_stage stage;
	const struct mime_part *root; /* NULL: an envelope alone */
	const struct mime_part *part;
	const struct mail_envelope *envelope;
	unsigned list;
	const struct mail_address *address;
};

/* "(date subject from sender reply-to to cc bcc in-reply-to message-id)" */
void imap_parts_begin_envelope(struct imap_parts_writer *writer,
			       struct imap_parts_style style,
			       const struct mail_envelope *envelope);

/* The parts, one in the other. */
void imap_parts_begin_body(struct imap_parts_writer *writer,
			   struct imap_parts_style style,
			   const struct mime_part *root);

/* Appends the next piece; false: that was the last one. */
bool imap_parts_step(struct imap_parts_writer *writer, struct buf *out);

#endif
