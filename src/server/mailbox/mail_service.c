/*
 * The mailbox service of a node (mail_service.h).
 */
#include "server/mailbox/mail_service.h"

#include "base/mem.h"
#include "node/core/node.h"
#include "server/mailbox/channel_near.h"
#include "server/mailbox/foreign_shares.h"
#include "server/mailbox/sort_cache.h"

void mail_service_open(struct server *server)
{
	server->mail = mem_zalloc(1, sizeof(*server->mail));
	server->mail->foreign_shares =
		foreign_shares_new(server->node->settings);
	server->mail->sort_cache = sort_cache_new();
	channels_follow_health(server);
}

void mail_service_close(struct server *server)
{
	sort_cache_free(&server->mail->sort_cache);
	foreign_shares_free(&server->mail->foreign_shares);
	mem_free(server->mail);
	server->mail = NULL;
}
