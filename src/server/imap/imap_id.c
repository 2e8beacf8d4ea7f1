/*
 * Applies the fields of an ID command to the connection (imap_id.h).
 */
#include "server/imap/imap_id.h"

#include "imap/command.h"
#include "io/network.h"
#include "node/core/node.h"
#include "server/conn/dialog_limits.h"
#include "server/imap/imap_link.h"

static struct slice value_of(const struct imap_id *id, const char *field)
{
	for (size_t i = 0; i < id->count; i++)
		if (slice_eq_nocase(id->pairs[i].field, slice_str(field)))
			return id->pairs[i].value;
	return SLICE_NONE;
}

static void take_ttl(struct client *client, const struct imap_id *id)
{
	uint64_t ttl;

	if (!slice_to_u64(value_of(id, "x-proxy-ttl"), UINT32_MAX, &ttl))
		return;
	if (!client->has_proxy_ttl || ttl < client->proxy_ttl)
		client->proxy_ttl = (uint32_t)ttl;
	client->has_proxy_ttl = true;
}

void imap_id_received(struct imap_link *link, const struct imap_id *id)
{
	const struct settings_networks *proxies =
		&link->loop->node->settings->proxy.id_networks;
	struct client *client = &link->dialog.head.client;
	struct io_addr origin;
	uint64_t port;

	take_ttl(client, id);
	if (client->addr_from_id ||
	    !io_networks_contain(proxies->at, proxies->count, &client->addr) ||
	    !io_addr_parse(value_of(id, "x-originating-ip"), &origin))
		return;
	if (slice_to_u64(value_of(id, "x-originating-port"), UINT16_MAX, &port))
		origin.port = (uint16_t)port;
	client->proxied.via = client->addr;
	client->addr = origin;
	client->addr_from_id = true;
	dialog_limits_readmit(&link->dialog);
}
