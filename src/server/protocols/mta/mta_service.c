/*
 * What the listeners for MTAs share (mta_service.h).
 */
#include "server/protocols/mta/mta_service.h"

#include "io/net/network.h"
#include "node/core/node.h"

/* The loopback of a proxy on another machine is not ours. */
static bool is_trusted(const struct settings *settings,
		       const struct io_accepted *accepted)
{
	const struct io_addr *addr = io_accepted_peer(accepted);
	struct io_addr via = io_accepted_proxied(accepted).via;
	const struct settings_networks *trusted = &settings->mta_networks;

	/* A health check, or an MTA on a Unix socket of the proxy's machine. */
	if (addr->kind == IO_ADDR_NONE && via.kind != IO_ADDR_UNIX)
		addr = &via;
	if (addr->kind == IO_ADDR_UNIX || trusted->count == 0)
		return io_addr_is_local(addr) &&
		       (via.kind == IO_ADDR_NONE || io_addr_is_local(&via));
	return io_networks_contain(trusted->at, trusted->count, addr);
}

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
	bool trusted = is_trusted(loop->node->settings, accepted);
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
