/*
 * The addresses and the text of a message that a client submits (RFC 8621
 * section 7.5).
 */
#ifndef JMAP_OUTGOING_H
#define JMAP_OUTGOING_H

#include <jansson.h>

#include "base/buf.h"

/*
 * The addresses of all header fields with these names, as an array of strings.
 * `names` are separated by spaces.
 */
json_t *jmap_header_addresses(struct slice message, const char *names);

/*
 * Whether the field is not repeated, and has nothing besides its addresses that
 * another program could take for one.
 */
bool jmap_field_is_unambiguous(struct slice message, const char *name);

/* Whether it can stand in an SMTP command. */
bool jmap_is_mail_address(struct slice address);

/* Appends the message without its Bcc fields. */
void jmap_add_without_bcc(struct slice message, struct buf *out);

/*
 * Whether every program reads the same fields from the header: it has no bare
 * CR and no line that is not a part of a field.
 */
bool jmap_header_is_plain(struct slice message);

#endif
