/*
 * An HTTP response, and how it is written.
 */
#ifndef HTTP_RESPONSE_H
#define HTTP_RESPONSE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "http/request.h"

/* The Retry-After field of a temporary failure. */
#define HTTP_RETRY_AFTER_S "5"

struct http_response {
	unsigned status;
	/* In a value, each byte that is not printable ASCII is sent as %XX. */
	const struct http_field *fields;
	size_t field_count;
	const char *type; /* of the body; NULL: plain text in UTF-8 */
	/* If it is empty, the status and its phrase are sent. */
	struct slice body;
	bool is_empty; /* an empty body stays empty */
};

/* What the request and the connection decide. */
struct http_framing {
	bool head_only;  /* for HEAD */
	bool keep_alive; /* another request may follow */
	int64_t now_s;   /* since 1970, for the Date field */
};

/* Appends the whole response to `out`. */
void http_response_write(const struct http_response *response,
			 const struct http_framing *framing, struct buf *out);

/* Appends only the head, for a body whose length is not known yet. */
void http_response_begin(const struct http_response *response,
			 const struct http_framing *framing, bool chunked,
			 struct buf *out);

/* "Not Found" for 404. The status must be one that this server uses. */
const char *http_phrase(unsigned status);

/* Appends a time as HTTP writes it: "Sun, 06 Nov 1994 08:49:37 GMT". */
void http_add_date(int64_t now_s, struct buf *out);

#endif
