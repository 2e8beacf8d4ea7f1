/*
 * Text in the JSON that administrators get. Services below the admin socket
 * use it for their own reports.
 */
#ifndef NODE_ADMIN_STRING_H
#define NODE_ADMIN_STRING_H

#include <jansson.h>

#include "base/slice.h"

/* A new JSON string. Text that is not valid UTF-8 becomes one U+FFFD. */
json_t *admin_string(struct slice text);

/* A new array of such strings, one for each part of `text`. */
json_t *admin_strings(struct slice text, uint8_t separator);

#endif
