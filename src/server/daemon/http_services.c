/*
 * Which services each kind of listener has. A request goes to the first that
 * has its path, or else to the last.
 */
#include "server/daemon/http_services.h"

#include "server/certificate/challenge.h"
#include "server/protocols/dav/dav_link.h"
#include "server/protocols/jmap/jmap_link.h"
#include "server/web/account/account_site.h"
#include "server/web/autoconfig/autoconfig.h"

#define PAGES &account_page.service, &autoconfig_page.service

#define LISTENER(name, ...)                                                  \
	void name##_accept(struct server_loop *loop,                         \
			   struct io_accepted *accepted, struct io_tls *tls) \
	{                                                                    \
		static const struct http_service *const services[] = {       \
			__VA_ARGS__, NULL                                    \
		};                                                           \
                                                                             \
		http_link_accept(loop, accepted, tls, services);             \
	}

LISTENER(dav, PAGES, &acme_challenge_page.service, &dav_service)
LISTENER(jmap, &jmap_service)
LISTENER(dav_jmap, &jmap_service, PAGES, &acme_challenge_page.service,
	 &dav_service)
LISTENER(acme, &acme_challenge_page.service)
