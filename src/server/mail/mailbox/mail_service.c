/*
 * The mailbox service of a node (mail_service.h).
 */
#include "server/mail/mailbox/mail_service.h"

#include "base/mem.h"
#include "mail/structure.h"
#include "node/core/node.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/cold_reads.h"
#include "server/mail/mailbox/feeds.h"
#include "server/mail/mailbox/foreign_shares.h"
#include "server/mail/mailbox/recent_marks.h"
#include "server/mail/mailbox/sort_cache.h"

void mail_service_open(struct server *server)
{
	server->mail = mem_zalloc(1, sizeof(*server->mail));
	server->mail->foreign_shares =
		foreign_shares_new(server->node->settings);
	server->mail->cold_reads = cold_reads_new();
	server->mail->recent = recent_marks_new(server->node);
	server->mail->sort_cache = sort_cache_new();
	server->mail->feeds =
		notify_feeds_new(server->node, &server->mail->watches);
	channels_follow_health(server);
}

void mail_service_stop(struct server *server)
{
	atomic_store(&server->mail->channels_closed, true);
	notify_feeds_stop(server->mail->feeds);
	recent_marks_stop(server->mail->recent);
}

bool mail_service_is_busy(const struct server *server)
{
	return atomic_load(&server->mail->channels) > 0 ||
	       recent_marks_are_busy(server->mail->recent) ||
	       notify_feeds_are_busy(server->mail->feeds);
}

void mail_service_close(struct server *server)
{
	notify_feeds_free(&server->mail->feeds);
	cold_reads_free(&server->mail->cold_reads);
	recent_marks_free(&server->mail->recent);
	sort_cache_free(&server->mail->sort_cache);
	foreign_shares_free(&server->mail->foreign_shares);
	mem_free(server->mail);
	server->mail = NULL;
}

void mail_service_note_structure(const struct node *node, uint64_t mailbox,
				 struct slice structure)
{
	if (mail_structure_lacks_fields(structure))
		node->server->mail->outdated[mailbox % MAIL_OUTDATED_MAX] =
			mailbox;
}
