/*
 * Decodes the body of a request: Content-Length or chunks (RFC 9112 section 6).
 * Anything that a proxy might read differently is refused.
 */
#ifndef HTTP_BODY_H
#define HTTP_BODY_H

#include <stdint.h>

#include "http/request.h"

#define HTTP_CHUNK_LINE_MAX 1024 /* bytes of a size line; of all trailers */

enum http_body_state {
	HTTP_BODY_DONE,
	HTTP_BODY_DATA,
	HTTP_BODY_SIZE,
	HTTP_BODY_DATA_END,
	HTTP_BODY_TRAILER,
};

struct http_body {
	enum http_body_state state;
	bool chunked;
	uint64_t left; /* bytes of the body, or of this chunk */
	size_t line_len;
	size_t trailer_len;
	uint8_t line[HTTP_CHUNK_LINE_MAX];
};

/* Returns 0, or the status with which to refuse the request: 400 or 501. */
must_use unsigned http_body_begin(struct http_body *body,
				  const struct http_request *request);

/*
 * Takes bytes off the front of `*in`, which is not empty, and returns the
 * content among them, which may be none. False: the chunks are malformed.
 */
must_use bool http_body_take(struct http_body *body, struct slice *in,
			     struct slice *data_r);

#endif
