/*
 * The LMTP service of a node (lmtp_service.h).
 */
#include "server/lmtp/lmtp_service.h"

#include "base/mem.h"
#include "lmtp/session.h"
#include "node/core/node.h"
#include "server/lmtp/forward_share.h"
#include "server/lmtp/lmtp_link.h"

void lmtp_service_open(struct server *server)
{
	server->forwards = mem_zalloc(1, sizeof(*server->forwards));
}

void lmtp_service_configure(struct server *server)
{
	const struct settings *settings = server->node->settings;
	struct lmtp_config *config =
		ARENA_NEW(&server->configs, struct lmtp_config);

	*config = (struct lmtp_config){
		.hostname = settings->hostname,
		.message_max = settings->message_max,
		.bounce_over_quota = settings->lmtp_bounce_over_quota,
		.timeout_ms = (uint32_t)settings->idle_timeout_ms,
		.login_timeout_ms = (uint32_t)settings->login_timeout_ms,
		.cluster = server->node->identity.cluster,
	};
	server->lmtp = config;
}

void lmtp_service_close(struct server *server)
{
	mem_free(server->forwards);
	server->forwards = NULL;
}

void lmtp_service_accept(void *arg, struct io_loop *loop,
			 struct io_accepted *accepted)
{
	lmtp_link_accept(server_loop_of(arg, loop), accepted);
}
