/*
 * The addresses and the text of a message that a client submits (RFC 8621
 * section 7.5).
 */
#ifndef JMAP_OUTGOING_H
#define JMAP_OUTGOING_H

#include <jansson.h>

#include "base/buf.h"
#include "mail/address.h"

/* Appends them to an array, as strings. */
void jmap_add_addresses(const struct mail_address *list, json_t *addresses);

/*
 * The addresses of a field, as such an array. NULL: it is repeated or not plain
 * (mail/addresses/plain.h), so another program might read others in it.
 */
json_t *jmap_plain_addresses(struct slice message, const char *name);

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
