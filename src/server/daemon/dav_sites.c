/*
 * The table of sites beside CalDAV and CardDAV
 * (server/protocols/dav/dav_site.h).
 */
#include "server/daemon/dav_sites.h"

#include "server/web/account/account_site.h"
#include "server/web/autoconfig/autoconfig.h"
#include "server/core/conn/server.h"
#include "server/protocols/dav/dav_link.h"
#include "server/protocols/dav/dav_site.h"
#include "server/protocols/jmap/jmap_link.h"

static const struct dav_site sites[] = {
	{ account_site_has, account_site_serve },
	{ autoconfig_has, autoconfig_serve },
	{ NULL, NULL },
};

static const struct dav_offer dav = { sites, NULL };
static const struct dav_offer jmap = { NULL, &jmap_guest };
static const struct dav_offer both = { sites, &jmap_guest };

#define ACCEPT(name, offer)                                           \
	void name##_accept(void *arg, struct io_loop *loop,           \
			   struct io_accepted *accepted)              \
	{                                                             \
		dav_link_accept(arg, loop, accepted, NULL, &(offer)); \
	}                                                             \
	void name##_accept_tls(void *arg, struct io_loop *loop,       \
			       struct io_accepted *accepted)          \
	{                                                             \
		struct server *server = arg;                          \
                                                                      \
		dav_link_accept(server, loop, accepted, server->tls,  \
				&(offer));                            \
	}

ACCEPT(dav, dav)
ACCEPT(jmap, jmap)
ACCEPT(dav_jmap, both)
