/*
 * Whole conversions in memory, for the unit tests and the fuzz targets.
 */
#ifndef TEST_JMAP_CONVERT_H
#define TEST_JMAP_CONVERT_H

#include "jmap/message/draft.h"
#include "jmap/message/reading.h"

/* Arguments that select every kind of property and every form. */
json_t *convert_all_args(void);

/* Feeds the ranges in pieces of `step` bytes. NULL: above max_bytes. */
json_t *convert_read(struct slice message, const json_t *args, size_t step,
		     size_t max_bytes);

/* The content of each blob is its id. False: see `invalid`. */
bool convert_write(const json_t *create, json_t *invalid, struct buf *out);

#endif
