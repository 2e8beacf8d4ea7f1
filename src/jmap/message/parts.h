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

/*
 * Whether `attachments` has a part to offer for download. Inline images, the
 * resources of an HTML part and signatures do not count.
 */
bool jmap_has_attachment(const struct mime_part *root);

struct jmap_part {
	const struct mime_part *mime;
	uint32_t number; /* the partId; 0 for a multipart */
	uint32_t end;    /* the index after its last descendant */
	bool in_text;    /* textBody */
	bool in_html;
	bool in_attachments;
};

/* All parts in depth-first order, with multiparts. Free with mem_free. */
struct jmap_part *jmap_parts_list(const struct mime_part *root,
				  uint32_t *count_r);

#endif
