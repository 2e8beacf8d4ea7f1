/*
 * Makes JSON from the bytes of a message, within a size limit.
 */
#ifndef JMAP_MESSAGE_OUTPUT_H
#define JMAP_MESSAGE_OUTPUT_H

#include <jansson.h>

#include "mail/charset.h"

/* Counted for each string and member in addition to its text. */
#define JMAP_OUTPUT_OVERHEAD 8

/* Of one message: in memory, each takes up to 200 bytes. */
#define JMAP_OUTPUT_VALUES_MAX 1500000

/* Set `left` and zero the rest. */
struct jmap_output {
	size_t left;
	size_t values;
	bool is_full; /* the limit was exceeded; the JSON is incomplete */
	struct mail_charsets charsets;
	struct buf charset; /* of the last encoded word */
	unsigned charset_changes;
};

/* Frees the buffers. The JSON belongs to the caller. */
void jmap_output_fini(struct jmap_output *output);

/* Counts bytes against the limit. False: it is exceeded. */
bool jmap_output_charge(struct jmap_output *output, size_t bytes);

/* A string of any bytes, cleaned by jmap_utf8_clean. */
json_t *jmap_output_string(struct jmap_output *output, struct slice text);

/* Takes over `value`. */
void jmap_output_set(struct jmap_output *output, json_t *object,
		     const char *key, json_t *value);

/*
 * Appends text that I-JSON allows. NUL is dropped; noncharacters and invalid
 * UTF-8 become U+FFFD.
 */
void jmap_utf8_clean(struct slice text, struct buf *out);

/* The same, in NFC. */
void jmap_utf8_normalize(struct slice text, struct buf *out);

/* Converts the ASCII letters in place. */
void jmap_lower_case(struct buf *text);

/* Neither missing nor null. */
static inline bool jmap_is_given(const json_t *json)
{
	return json && !json_is_null(json);
}

#endif
