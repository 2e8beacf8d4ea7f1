/*
 * Scheduling messages as mail (RFC 6047).
 */
#ifndef VOBJECT_IMIP_H
#define VOBJECT_IMIP_H

#include "base/buf.h"
#include "mail/mime.h"
#include "vobject/itip.h"

/* Whether the address can stand in an envelope and a header as it is. */
bool imip_is_address(struct slice address);

/*
 * Appends the mail for a message; its envelope is `from` and `to`. The same
 * arguments give the same bytes. ERR_INVALID: an address or the text is
 * malformed.
 */
must_use enum err imip_write(const struct itip_message *message, int64_t now_s,
			     struct buf *out);

/* The scheduling part, or NULL. Attached messages and bounces have none. */
const struct mime_part *imip_find(const struct mime_part *part);

/* Whether a filter has noted in the header that it is spam or fails DMARC. */
bool imip_is_suspect(struct slice header);

/*
 * Reads the mail's method, text and author, which is not authenticated. `body`
 * is that of the part that imip_find has found. Returns NULL, or what is wrong.
 */
const char *imip_read(struct arena *arena, const struct mime_part *root,
		      struct slice body, struct itip_message *message_r);

#endif
