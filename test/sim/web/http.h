/*
 * HTTP for the clients of a team: one request at a time on each connection.
 */
#ifndef TEST_SIM_WEB_HTTP_H
#define TEST_SIM_WEB_HTTP_H

#include "team.h"

#define WEB_OK 200
#define WEB_CREATED 201
#define WEB_NO_CONTENT 204
#define WEB_MULTI_STATUS 207
#define WEB_FORBIDDEN 403
#define WEB_NOT_FOUND 404
#define WEB_CONDITION_FAILED 412

struct web_request {
	unsigned user; /* of clients/client.h */
	const char *method;
	const char *path;
	const char *fields; /* each with its CRLF; may be NULL */
	struct slice body;
};

struct web_response {
	unsigned status;
	struct slice etag;
	struct slice body;
};

/* `then` runs when the whole response has arrived. */
void web_send(struct member *member, const struct web_request *request,
	      member_step *then);

/* Valid within `then`. */
const struct web_response *web_response(void);

/* Within `then`: ends the operation as not done, which any error promises. */
void web_give_up(struct member *member);

/* The `input` of a team. */
void web_input(struct member *member);

#endif
