/*
 * What the listeners for MTAs share (mta_service.h).
 */
#include "server/protocols/mta/mta_service.h"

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

bool mta_admit(struct server_loop *loop, const char *protocol,
	       struct io_accepted *accepted)
{
	const struct io_addr *addr = io_accepted_peer(accepted);
	struct io_addr via = io_accepted_proxied(accepted).via;
	bool trusted = proxies_is_mta(loop->node->settings, addr, &via);
	struct client client;

	if (trusted && !loop->stop)
		return true;
	if (!trusted) {
		client_init(&client, loop, protocol, addr);
		log_refusal(loop, &client, "mta.trusted_networks");
	}
	io_accepted_drop(accepted);
	return false;
}

void mta_log_error(const struct dialog *dialog, const char *error)
{
	if (error)
		log_refusal(dialog->head.loop, &dialog->head.client, error);
}
