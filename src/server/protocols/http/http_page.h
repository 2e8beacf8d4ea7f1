/*
 * The simple way to write a service of a user's HTTP connection: `serve` gets
 * each request with its whole body, before any login, and responds in one
 *piece.
 *
 *	const struct http_page account_page = HTTP_PAGE(has, serve);
 */
#ifndef SERVER_HTTP_PAGE_H
#define SERVER_HTTP_PAGE_H

#include "server/protocols/http/http_link.h"

#define HTTP_PAGE_BODY_MAX (32 * 1024)

/* Valid until http_page_respond, even if the client has disconnected. */
struct http_page_request {
	struct http_gate *gate;
	const struct http_request *http;
	struct slice body;
	bool is_private; /* a password may be sent this way */
};

struct http_page {
	struct http_service service; /* first */
	/* On the connection's loop. It responds once, at once or later. */
	void (*serve)(struct http_page_request *request);
};

extern const struct http_service_ops http_page_ops;

#define HTTP_PAGE(has, serve)                        \
	{                                            \
		{ &http_page_ops, has, NULL }, serve \
	}

/* `response` is borrowed. The connection may be freed inside. */
void http_page_respond(struct http_page_request *request,
		       const struct http_response *response);

#endif
