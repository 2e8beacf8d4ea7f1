/*
 * The paths on the DAV listeners from which mail clients configure themselves
 * (docs/autoconfig.md). They need no login, so an answer depends only on the
 * settings and the request, and never on whether a user exists.
 */
#ifndef SERVER_AUTOCONFIG_H
#define SERVER_AUTOCONFIG_H

#include "server/protocols/http/http_page.h"

extern const struct http_page autoconfig_page;

/*
 * The response, whose body is appended to `out`, which is empty. For a POST it
 * blocks in the sandbox.
 */
struct http_response autoconfig_answer(const struct settings *settings,
				       const struct http_request *request,
				       struct slice body, struct buf *out);

#endif
