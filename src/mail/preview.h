/*
 * The preview of a message (RFC 8970): the start of its text on one line,
 * without markup and quoted lines.
 */
#ifndef MAIL_PREVIEW_H
#define MAIL_PREVIEW_H

#include "mail/structure.h"

#define MAIL_PREVIEW_CHARACTERS 200

/* Bytes of a part that are read. HTML often starts with long style sheets. */
#define MAIL_PREVIEW_PLAIN_MAX (16 * 1024)
#define MAIL_PREVIEW_HTML_MAX (64 * 1024)

/* The first plain or HTML text that is not an attachment; NULL: none. */
const struct mime_part *mail_preview_part(const struct mime_part *root);

/* True: the structure has brought its preview, so that none need be made. */
bool mail_preview_known(const struct mime_part *root, struct slice *preview_r);

/* The bytes that mail_preview needs. Empty: no text, or a known preview. */
struct mail_range mail_preview_range(const struct mime_part *root);

/* Appends valid UTF-8 without control characters. */
void mail_preview(const struct mime_part *part, struct slice bytes,
		  struct buf *out);

/* The same for all that a fuzzy search sees of `bytes` (visible.h). */
void mail_preview_all(const struct mime_part *part, struct slice bytes,
		      struct buf *out);

#endif
