/*
 * Turns the path, query and body of a request into the arguments of its route's
 * command. No I/O.
 */
#ifndef SERVER_API_PARSE_H
#define SERVER_API_PARSE_H

#include <jansson.h>

#include "base/err.h"
#include "http/request.h"
#include "server/core/json/json_fields.h"
#include "server/web/api/api_route.h"

/*
 * Fills the object `args` with strings, arrays of strings and API_INTEGERs.
 * After an error a sentence is appended to `why`. ERR_SYNTAX: the request does
 * not have the route's form. ERR_INVALID: a value is out of range.
 */
must_use enum err api_parse(const struct api_route *route,
			    const struct http_request *request,
			    struct slice body, json_t *args, struct buf *why);

#endif
