/*
 * Where an HTTP request comes from, by its connection and the fields that
 * trusted proxies have added. For every HTTP listener.
 */
#ifndef SERVER_DAV_HTTP_ORIGIN_H
#define SERVER_DAV_HTTP_ORIGIN_H

#include "http/request.h"
#include "io/net/listener.h"

struct settings;

struct http_origin {
	struct io_addr client; /* IO_ADDR_NONE: a proxy does not name it */
	struct io_addr via;    /* the nearest proxy; IO_ADDR_NONE: none */
	/* The fields of a trusted proxy have been read. */
	bool is_forwarded;
	/* `client` is an untrusted proxy, which hides its client's network. */
	bool is_proxy;
	struct slice scheme; /* the client's, if a trusted proxy names it */
};

/*
 * `peer` and `proxied` are the connection's, after a PROXY protocol header. The
 * client is the last address of X-Forwarded-For that is no trusted proxy.
 */
struct http_origin http_origin_of(const struct settings *settings,
				  const struct io_addr *peer,
				  const struct io_proxied *proxied,
				  const struct http_request *request);

#endif
