/*
 * A user's HTTP connection: drives the host of its services (http/host.h) on a
 * session loop, and keeps its login. daemon/http_services.c lists the services.
 *
 * A service ends each of its waits with dialog_answer, which calls its `answer`
 * and sends the output.
 */
#ifndef SERVER_HTTP_LINK_H
#define SERVER_HTTP_LINK_H

#include "http/host.h"
#include "io/net/listener.h"
#include "server/protocols/http/http_login.h"

struct http_link {
	struct dialog dialog;
	struct http_host host;
	struct http_gate gate;

	/* private */
	struct dialog_core core;
	const struct http_service *const *services;
};

static inline struct http_link *http_link_of(struct http_host *host)
{
	return container_of(host, struct http_link, host);
}

/* For the `has` of a service. */
const struct settings *http_link_settings(struct http_host *host);

/*
 * `tls` may be NULL. `services` is static, and ends with NULL. The last service
 * names the connection's protocol.
 */
void http_link_accept(struct server_loop *loop, struct io_accepted *accepted,
		      struct io_tls *tls,
		      const struct http_service *const *services);

#endif
