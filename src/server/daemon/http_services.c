/*
 * Which services each kind of listener has. A request goes to the first that
 * has its path, or else to the last.
 */
#include "server/daemon/http_services.h"

#include "server/certificate/challenge.h"
#include "server/core/conn/server.h"
#include "server/protocols/dav/dav_link.h"
#include "server/protocols/jmap/jmap_link.h"
#include "server/web/account/account_site.h"
#include "server/web/autoconfig/autoconfig.h"

#define PAGES &account_page.service, &autoconfig_page.service

#define LISTENER(name, ...)                                                  \
	static const struct http_service *const name[] = { __VA_ARGS__,      \
							   NULL };           \
                                                                             \
	void name##_accept(void *arg, struct io_loop *loop,                  \
			   struct io_accepted *accepted)                     \
	{                                                                    \
		http_link_accept(arg, loop, accepted, NULL, name);           \
	}                                                                    \
	void name##_accept_tls(void *arg, struct io_loop *loop,              \
			       struct io_accepted *accepted)                 \
	{                                                                    \
		struct server *server = arg;                                 \
                                                                             \
		http_link_accept(server, loop, accepted, server->tls, name); \
	}

LISTENER(dav, PAGES, &acme_challenge_page.service, &dav_service)
LISTENER(jmap, &jmap_service)
LISTENER(dav_jmap, &jmap_service, PAGES, &acme_challenge_page.service,
	 &dav_service)

void acme_accept(void *arg, struct io_loop *loop, struct io_accepted *accepted)
{
	static const struct http_service *const services[] = {
		&acme_challenge_page.service, NULL
	};

	http_link_accept(arg, loop, accepted, NULL, services);
}
