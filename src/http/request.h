/*
 * The head of an HTTP/1.x request (RFC 9112): its request line and fields.
 */
#ifndef HTTP_REQUEST_H
#define HTTP_REQUEST_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"

#define HTTP_TARGET_MAX 4096 /* bytes of the path and query */
#define HTTP_HEAD_MAX 16384  /* bytes of the request line and all fields */
#define HTTP_FIELDS_MAX 64

struct http_field {
	struct slice name;
	struct slice value; /* without white space around it */
};

/* The slices are borrowed from the head that was parsed. */
struct http_request {
	struct slice method;
	struct slice path;  /* as sent, not decoded */
	struct slice query; /* after the "?" */
	unsigned minor;     /* of the version */
	bool keep_alive;
	bool has_body;
	struct http_field fields[HTTP_FIELDS_MAX];
	size_t field_count;
};

/*
 * Parses a head up to and including its empty line. Returns 0, or the status
 * with which the request must be refused: 400, 414, 431 or 505.
 */
must_use unsigned http_request_parse(struct slice head,
				     struct http_request *request_r);

/* False, and an empty value: the field is missing or occurs more than once. */
bool http_request_field(const struct http_request *request, const char *name,
			struct slice *value_r);

#endif
