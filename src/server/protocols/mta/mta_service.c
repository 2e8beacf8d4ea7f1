/*
 * The connections of MTAs, whatever they ask (mta_service.h).
 */
#include "server/protocols/mta/mta_service.h"

#include "base/mem.h"
#include "node/core/node.h"
#include "server/core/conn/proxies.h"

static void log_refusal(struct server_loop *loop, const struct client *client,
			const char *reason)
{
	struct log_event event;

	client_event(client, "refused", &event);
	log_event_str(&event, "reason", reason);
	log_event_str(&event, "action", "close");
	client_log_refusal(loop, &event);
}

/* ---- the session, for the dialog ---- */

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	struct mta_link *link = container_of(dialog, struct mta_link, dialog);

	dialog->session = link->service->open(link, now_ms);
}

static size_t core_feed(void *session, uint64_t now_ms, struct slice in)
{
	return mta_session_feed(session, now_ms, in);
}

static bool core_wants_input(const void *session)
{
	return mta_session_wants_input(session);
}

static void core_answer(void *session, uint64_t now_ms, void *ask unused_arg)
{
	mta_session_answer(session, now_ms);
}

static uint64_t core_tick(void *session, uint64_t now_ms)
{
	return mta_session_tick(session, now_ms);
}

static struct buf *core_output(void *session)
{
	return &((struct mta_session *)session)->out;
}

static bool core_closing(const void *session)
{
	return mta_session_closing(session);
}

static bool core_busy(const void *session)
{
	return ((const struct mta_session *)session)->wait == MTA_WAIT_DRIVER;
}

static void core_shutdown(void *arg, uint64_t now_ms unused_arg,
			  const char *why unused_arg)
{
	struct mta_session *session = arg;
	struct mta_link *link = session->owner;
	struct server_link *head = &link->dialog.head;

	if (!head->stream && session->error)
		log_refusal(head->loop, &head->client, session->error);
	if (link->service->cancel)
		link->service->cancel(link);
	session->stopped = true;
}

static void core_free(void *arg)
{
	struct mta_session *session = arg;

	mta_session_free(&session);
}

static void core_ended(struct dialog *dialog)
{
	server_link_leave(&dialog->head);
	mem_free(container_of(dialog, struct mta_link, dialog));
}

static const struct dialog_core core = {
	.is_lookup = true,
	.up = core_up,
	.feed = core_feed,
	.wants_input = core_wants_input,
	.answer = core_answer,
	.tick = core_tick,
	.output = core_output,
	.closing = core_closing,
	.busy = core_busy,
	.shutdown = core_shutdown,
	.free = core_free,
	.ended = core_ended,
};

void mta_service_accept(const struct mta_service *service,
			struct server_loop *loop, struct io_accepted *accepted,
			struct io_tls *tls)
{
	const struct io_addr *addr = io_accepted_peer(accepted);
	struct io_addr via = io_accepted_proxied(accepted).via;
	struct mta_link *link;
	struct client client;

	if (!proxies_is_mta(loop->node->settings, addr, &via)) {
		client_init(&client, loop, service->protocol, addr);
		log_refusal(loop, &client, "mta.trusted_networks");
		io_accepted_drop(accepted);
		return;
	}
	link = mem_zalloc(1, service->size);
	link->service = service;
	link->core = core;
	link->core.protocol = service->protocol;
	dialog_accept(&link->dialog, &link->core, loop, accepted, tls);
}
