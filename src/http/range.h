/*
 * The Range field (RFC 9110 section 14), for one range of bytes.
 */
#ifndef HTTP_RANGE_H
#define HTTP_RANGE_H

#include "base/slice.h"

struct http_range {
	uint64_t offset;
	uint64_t len;
};

/*
 * Returns the status for content of `size` bytes: 206, 416, or 200 if the field
 * is malformed or has several ranges. `*range_r` is what to send.
 */
unsigned http_range_parse(struct slice value, uint64_t size,
			  struct http_range *range_r);

#endif
