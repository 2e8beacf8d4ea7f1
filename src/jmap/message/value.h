/*
 * The EmailBodyValue of a text part (RFC 8621 section 4.1.4).
 */
#ifndef JMAP_MESSAGE_VALUE_H
#define JMAP_MESSAGE_VALUE_H

#include "jmap/message/output.h"
#include "mail/mime.h"

/* The stored bytes to read for a value of `max` bytes. 0 means no limit. */
uint64_t jmap_value_needs(const struct mime_part *part, uint64_t max);

/* `bytes` is that much of the body. */
json_t *jmap_value_json(struct jmap_output *output,
			const struct mime_part *part, struct slice bytes,
			uint64_t max);

#endif
