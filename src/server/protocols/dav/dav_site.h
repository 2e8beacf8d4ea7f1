/*
 * Sites: paths on the DAV listeners that are not DAV, such as /account. A site
 * gets each request with its whole body, before any login.
 */
#ifndef SERVER_DAV_DAV_SITE_H
#define SERVER_DAV_DAV_SITE_H

#include "http/response.h"
#include "server/protocols/dav/dav_login.h"

struct settings;

/* Valid until dav_site_respond, even if the client has disconnected. */
struct dav_site_request {
	struct dav_gate *gate;
	const struct http_request *http;
	struct slice body; /* at most DAV_SITE_BODY_MAX */
	bool is_private;   /* a password may be sent this way */
};

struct dav_site {
	bool (*has)(const struct settings *settings, struct slice path);
	/* On the connection's loop. It responds once, at once or later. */
	void (*serve)(struct dav_site_request *request);
};

/* `response` is borrowed. The connection may be freed inside. */
void dav_site_respond(struct dav_site_request *request,
		      const struct http_response *response);

#endif
