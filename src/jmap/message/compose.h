/*
 * Writes header fields from a client's values. No value can end its field.
 */
#ifndef JMAP_MESSAGE_COMPOSE_H
#define JMAP_MESSAGE_COMPOSE_H

#include "jmap/message/forms.h"

/*
 * Appends one field with its CRLF, or nothing for an empty list. False: the
 * value has the wrong type or cannot be written, and nothing was appended.
 */
bool jmap_compose_field(struct slice name, enum jmap_form form,
			const json_t *value, struct buf *out);

/* Appends ";" and a parameter on a new line, by RFC 2231 if necessary. */
void jmap_compose_param(struct slice name, struct slice value, struct buf *out);

/* Appends a URI, with blanks, brackets and non-ASCII bytes percent-encoded. */
void jmap_compose_uri(struct slice uri, struct buf *out);

/* A MIME token in ASCII. */
bool jmap_is_token(struct slice text);

#endif
