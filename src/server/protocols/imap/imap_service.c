/*
 * The IMAP service of a node (imap_service.h).
 */
#include "server/protocols/imap/imap_service.h"

#include "base/fault.h"
#include "base/mem.h"
#include "node/core/node.h"
#include "node/mesh/loopback.h"
#include "server/mail/mailbox/channel/channel_seat.h"
#include "server/protocols/imap/imap_link.h"
#include "server/protocols/imap/notify/hub.h"

static char *with_separator(const char *prefix, char separator)
{
	struct buf text = { 0 };
	char *copy;

	buf_printf(&text, "%s%c", prefix, separator);
	copy = mem_dup(text.data, text.len);
	buf_fini(&text);
	return copy;
}

void imap_service_open(struct server *server)
{
	const struct settings *settings = server->node->settings;
	struct imap_service *imap = mem_zalloc(1, sizeof(*imap));
	bool prefixes = settings->altnamespace || settings->always_prefixes;
	char separator = settings->separator;

	imap->prefixes[0] = with_separator(
		prefixes ? settings->others_prefix : "user", separator);
	imap->prefixes[1] =
		prefixes ? with_separator(settings->shared_prefix, separator)
			 : mem_dup("", 0);
	imap->notify = notify_service_new(server);
	server->imap = imap;
}

void imap_service_configure(struct server *server)
{
	const struct settings *settings = server->node->settings;
	struct imap_service *imap = server->imap;
	struct imap_config *config =
		ARENA_NEW(&server->configs, struct imap_config);
	struct relay_config *relay =
		ARENA_NEW(&server->configs, struct relay_config);
	bool alternate = settings->altnamespace;
	char separator = settings->separator;

	*config = (struct imap_config){
		.hostname = settings->hostname,
		.software = SERVER_SOFTWARE,
		.version = PACKAGE_VERSION,
		.cluster = server->node->identity.cluster,
		.separator = separator,
		.prefix_personal = alternate          ? ""
				   : separator == '/' ? "INBOX/"
						      : "INBOX.",
		.prefix_others = imap->prefixes[0],
		.prefix_shared = imap->prefixes[1],
		.append_limit = settings->message_max,
		.login_timeout_ms = (uint32_t)settings->login_timeout_ms,
		.idle_timeout_ms = (uint32_t)settings->idle_timeout_ms,
		.idle_notify_ms = (uint32_t)settings->idle_notify_ms,
		.login_delay_ms = (uint32_t)settings->login_delay_ms,
		.login_failures = settings->login_failures_per_connection,
		.plain_without_tls = settings->plain_without_tls,
	};
	*relay = (struct relay_config){
		.imap = config,
		.stall_ms = (uint32_t)settings->limits.upload_timeout_ms,
		.silence_ms = (uint32_t)TUNED(silence_ms, RELAY_SILENCE_MS),
	};
	imap->config = config;
	imap->relay = relay;
}

void imap_service_close(struct server *server)
{
	notify_service_free(&server->imap->notify);
	mem_free(server->imap->prefixes[0]);
	mem_free(server->imap->prefixes[1]);
	mem_free(server->imap);
	server->imap = NULL;
}

struct loopback *imap_service_loop_back(struct node *node)
{
	bool wanted = TUNED(channels, 0) != 0;
	struct loopback *loopback;

	if (!wanted)
		return NULL;
	node->bulk_loop = io_loop_executor(node->main);
	loopback = loopback_new(node->bulk_loop, node->identity.node);
	node->bulk = loopback_bulk(loopback);
	channel_seats_begin(node);
	return loopback;
}
