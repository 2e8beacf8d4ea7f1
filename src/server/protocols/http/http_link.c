/*
 * The host of an HTTP connection as the session of a dialog (http_link.h).
 */
#include "server/protocols/http/http_link.h"

#include "base/mem.h"
#include "node/core/node.h"

const struct settings *http_link_settings(struct http_host *host)
{
	return http_link_of(host)->dialog.head.loop->node->settings;
}

static void begin_request(struct http_host *host)
{
	struct http_link *link = http_link_of(host);
	const char *protocol = host->current->protocol;

	link->dialog.head.client.protocol =
		protocol ? protocol : link->core.protocol;
}

static void core_up(struct dialog *dialog, uint64_t now_ms unused_arg)
{
	struct http_link *link = container_of(dialog, struct http_link, dialog);

	link->host.begin = begin_request;
	http_host_open(&link->host, link->services,
		       io_loop_clock(dialog->head.loop->io));
	http_gate_up(&link->gate, link->host.exchange);
	dialog->session = &link->host;
}

static size_t core_feed(void *session, uint64_t now_ms unused_arg,
			struct slice in)
{
	struct http_host *host = session;

	if (http_host_input(host) == HTTP_INPUT_DISCARDED)
		return in.len;
	return http_exchange_feed(host->exchange, in);
}

static bool core_wants_input(const void *session)
{
	const struct http_host *host = session;
	enum http_input input = http_host_input(host);

	if (input == HTTP_INPUT_AS_USUAL)
		return http_exchange_wants_input(host->exchange);
	return input == HTTP_INPUT_DISCARDED;
}

static void core_answer(void *host, uint64_t now_ms unused_arg, void *result)
{
	http_host_answer(host, result);
}

static void core_sent(void *host, uint64_t now_ms unused_arg)
{
	http_host_sent(host);
}

static uint64_t core_tick(void *session, uint64_t now_ms unused_arg)
{
	return http_exchange_tick(((struct http_host *)session)->exchange);
}

static struct buf *core_output(void *session)
{
	return http_exchange_output(((struct http_host *)session)->exchange);
}

static bool core_closing(const void *session)
{
	const struct http_host *host = session;

	return http_exchange_closing(host->exchange);
}

static bool core_busy(const void *host)
{
	return http_host_is_busy(host);
}

static void stop(struct http_host *host, const char *why, bool at_once)
{
	struct server_link *head = &http_link_of(host)->dialog.head;

	if (head->stream)
		client_set_bye(&head->client, why);
	http_host_stop(host, at_once || !head->stream);
}

static void core_shutdown(void *host, uint64_t now_ms unused_arg,
			  const char *why)
{
	stop(host, why, false);
}

static void core_end(void *host, uint64_t now_ms unused_arg, const char *why)
{
	stop(host, why, true);
}

static size_t core_memory(const void *host)
{
	return http_host_memory(host);
}

/* The host is a part of the link, and goes with it. */
static void core_free(void *host unused_arg)
{
}

static void free_link(struct http_host *host)
{
	struct http_link *link = http_link_of(host);

	server_link_leave(&link->dialog.head);
	mem_free(link);
}

static void core_ended(struct dialog *dialog)
{
	struct http_link *link = container_of(dialog, struct http_link, dialog);

	http_gate_fini(&link->gate);
	http_host_close(&link->host, free_link);
}

static const struct dialog_core core = {
	.is_http = true,
	.up = core_up,
	.feed = core_feed,
	.wants_input = core_wants_input,
	.answer = core_answer,
	.sent = core_sent,
	.tick = core_tick,
	.output = core_output,
	.closing = core_closing,
	.busy = core_busy,
	.shutdown = core_shutdown,
	.end = core_end,
	.memory = core_memory,
	.free = core_free,
	.ended = core_ended,
};

void http_link_accept(struct server_loop *loop, struct io_accepted *accepted,
		      struct io_tls *tls,
		      const struct http_service *const *services)
{
	struct http_link *link = mem_zalloc(1, sizeof(*link));

	link->services = services;
	link->core = core;
	for (size_t i = 0; services[i]; i++)
		link->core.protocol = services[i]->protocol;
	http_gate_init(&link->gate, &link->dialog);
	dialog_accept(&link->dialog, &link->core, loop, accepted, tls);
}
