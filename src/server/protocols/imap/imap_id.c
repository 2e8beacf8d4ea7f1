/*
 * Applies the fields of an ID command to the connection (imap_id.h).
 */
#include "server/protocols/imap/imap_id.h"

#include "imap/command.h"
#include "io/net/network.h"
#include "node/core/node.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/proxies.h"
#include "server/protocols/imap/imap_link.h"

static const struct slice *find_value(const struct imap_id *id,
				      const char *field)
{
	for (size_t i = 0; i < id->count; i++)
		if (slice_eq_nocase(id->pairs[i].field, slice_str(field)))
			return &id->pairs[i].value;
	return NULL;
}

static struct slice value_of(const struct imap_id *id, const char *field)
{
	const struct slice *value = find_value(id, field);

	return value ? *value : SLICE_NONE;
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

/*
 * The sender of the next ID command: the peer, or the proxy that an ID command
 * has named. NULL if that command has named a client on the proxy's machine.
 */
static const struct io_addr *sender_of(const struct client *client)
{
	if (!client->addr_from_id)
		return &client->addr;
	if (client->addr.kind == IO_ADDR_NONE)
		return &client->proxied.via;
	return proxies_same_host(&client->addr, &client->proxied.via)
		       ? NULL
		       : &client->addr;
}

void imap_id_received(struct imap_link *link, const struct imap_id *id)
{
	const struct settings_networks *proxies =
		&link->loop->node->settings->proxy.id_networks;
	struct client *client = &link->dialog.head.client;
	const struct slice *named = find_value(id, "x-originating-ip");
	const struct io_addr *sender = sender_of(client);
	uint64_t port;

	client_set_software(client, value_of(id, "name"),
			    value_of(id, "version"));
	if (client->user_id)
		return;
	take_ttl(client, id);
	if (!named || !sender ||
	    !io_networks_contain(proxies->at, proxies->count, sender))
		return;
	if (!client->addr_from_id)
		client->proxied.via = client->addr;
	client->addr = proxies_parse_client(*named);
	if (slice_to_u64(value_of(id, "x-originating-port"), UINT16_MAX, &port))
		client->addr.port = (uint16_t)port;
	client->addr_from_id = true;
	dialog_limits_readmit(&link->dialog);
}
