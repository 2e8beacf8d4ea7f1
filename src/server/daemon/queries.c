/*
 * The queries that a node answers for other nodes (server/mail/query/query.h).
 */
#include "server/admin/deleted/admin_query.h"
#include "server/admin/services/admin_events.h"
#include "server/admin/services/admin_queue.h"
#include "server/admin/backup/mail_query.h"
#include "server/erasure/shared_bodies.h"
#include "server/objects/object_query.h"
#include "server/core/conn/server.h"
#include "server/daemon/daemon_impl.h"
#include "server/protocols/dav/busy_query.h"
#include "server/protocols/dav/schedule/copy_query.h"
#include "server/protocols/dav/schedule/duty_query.h"
#include "server/protocols/dav/store_query.h"
#include "server/mail/mailbox/ops/op_locate.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/protocols/imap/notify/counts.h"
#include "server/protocols/imap/op_thread_ids.h"
#include "server/mail/emails/plan_query.h"
#include "server/protocols/jmap/index_query.h"
#include "server/mail/mailbox/feeds.h"
#include "server/migration/migrate/compare/message_query.h"
#include "server/migration/migrate/compare/seen_query.h"
#include "server/mail/query/query_bodies.h"
#include "server/mail/query/query_deleted.h"
#include "server/mail/query/query_usage.h"

static const struct query_handler *const handlers[] = {
	&backup_query,        &bodies_query,        &queue_query,
	&notify_counts_query, &locate_query,        &dav_store_query,
	&dav_busy_query,      &message_query,       &seen_query,
	&admin_query,         &deleted_query,       &usage_query,
	&events_query,        &copy_query,          &duty_query,
	&emails_plan_query,   &jmap_index_query,    &thread_ids_query,
	&objects_query,       &shared_bodies_query,
};

static bool is_closed(const struct node *node)
{
	return atomic_load(&node->server->mail->channels_closed);
}

void daemon_serve_queries(struct node *node)
{
	static const struct query_service service = {
		.handlers = handlers,
		.count = sizeof(handlers) / sizeof(handlers[0]),
		.is_closed = is_closed,
	};

	queries_serve(node, &service);
	notify_feeds_serve(node);
}
