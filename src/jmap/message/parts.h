/*
 * The parts of a message as JMAP sees them (RFC 8621 section 4.1.4).
 *
 * A partId is the decimal number, from 1, of a part that is not a multipart, in
 * depth-first order. An attached message is one such part.
 */
#ifndef JMAP_MESSAGE_PARTS_H
#define JMAP_MESSAGE_PARTS_H

#include "mail/mime.h"

/* NULL: there is no such part. */
const struct mime_part *jmap_part_find(const struct mime_part *root,
				       uint32_t number);

bool jmap_has_attachment(const struct mime_part *root);

#endif
