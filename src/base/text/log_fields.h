/*
 * Reads a line of log_event.h back. Pure.
 */
#ifndef BASE_TEXT_LOG_FIELDS_H
#define BASE_TEXT_LOG_FIELDS_H

#include "base/attr.h"
#include "base/log_event.h"

#define LOG_FIELDS_MAX 128

struct log_field {
	struct slice key;
	struct slice value; /* without quotes and escapes */
};

/* The slices are borrowed from the line and from `bytes`. */
struct log_fields {
	struct log_field at[LOG_FIELDS_MAX];
	size_t count;
	uint8_t bytes[LOG_EVENT_MAX];
};

/* False: it is malformed or too long, or does not begin with `event=`. */
must_use bool log_fields_read(struct slice line, struct log_fields *fields_r);

/* The value of the first field with this key, or SLICE_NONE. */
struct slice log_fields_get(const struct log_fields *fields, const char *key);

/* Makes a line of them. A field with an empty key is left out. */
void log_fields_write(const struct log_fields *fields,
		      struct log_event *event_r);

#endif
