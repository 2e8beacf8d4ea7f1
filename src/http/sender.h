/*
 * What a request says about its sender: credentials, and signs of a proxy. The
 * client chooses all of it.
 */
#ifndef HTTP_SENDER_H
#define HTTP_SENDER_H

#include "base/err.h"
#include "http/request.h"

/* The question who has sent a request, and its answer. */
struct http_login {
	const struct http_request *request;
	/*
	 * ERR_AUTH: no or wrong credentials. ERR_LOCKED: throttled.
	 * ERR_CANNOT: no login is possible here. ERR_UNAVAILABLE.
	 */
	enum err err;
	const char *why;   /* static, for ERR_CANNOT */
	struct slice user; /* as stored; valid until the next login */
	bool offers_bearer;
};

/*
 * Appends the credentials of Basic authentication (RFC 7617). False: the
 * request has none, or they are malformed.
 */
must_use bool http_sender_basic(const struct http_request *request,
				struct buf *user, struct buf *password);

/*
 * The Host field without its port, and without the brackets of an IPv6 address.
 * Empty if it is missing or malformed.
 */
struct slice http_sender_host(const struct http_request *request);

/*
 * The request has a field that proxies add, or it is of HTTP/1.0, which NGINX
 * uses as a proxy and no browser does.
 */
bool http_sender_is_proxy(const struct http_request *request);

/*
 * The last `max` items of a list such as X-Forwarded-For, from the end: the
 * nearest proxy has added items_r[0]. The field may be repeated, and an item
 * may be empty. Returns how many there are.
 */
size_t http_sender_last_items(const struct http_request *request,
			      const char *name, struct slice *items_r,
			      size_t max);

#endif
