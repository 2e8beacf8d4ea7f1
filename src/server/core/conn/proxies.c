/*
 * The client that a proxy names (proxies.h).
 */
#include "server/core/conn/proxies.h"

#include "io/net/network.h"
#include "node/settings/settings.h"

#define IPV4_BITS 32
#define IPV6_BITS 128

struct io_addr proxies_parse_client(struct slice text)
{
	struct slice zone = text;
	struct io_addr addr;

	if (io_addr_parse_with_port(text, &addr) ||
	    io_addr_parse(slice_cut(&zone, '%'), &addr))
		return addr;
	return (struct io_addr){ .kind = IO_ADDR_NONE };
}

/* Only who may open a Unix socket can connect to it. */
bool proxies_trust(const struct settings *settings, const struct io_addr *addr)
{
	const struct settings_networks *trusted = &settings->proxy.trusted;

	return addr->kind == IO_ADDR_UNIX ||
	       io_networks_contain(trusted->at, trusted->count, addr);
}

bool proxies_same_host(const struct io_addr *a, const struct io_addr *b)
{
	char first[IO_ADDR_TEXT_MAX];
	char second[IO_ADDR_TEXT_MAX];

	io_addr_host(a, first);
	io_addr_host(b, second);
	return strcmp(first, second) == 0;
}

bool proxies_hide_client(const struct settings *settings,
			 const struct io_addr *named, const struct io_addr *via)
{
	const struct settings_networks *trusted = &settings->proxy.trusted;
	unsigned bits = named->kind == IO_ADDR_IPV4 ? IPV4_BITS : IPV6_BITS;

	if (via->kind == IO_ADDR_NONE || proxies_same_host(named, via) ||
	    (via->kind == IO_ADDR_UNIX && io_addr_is_local(named)))
		return false;
	for (size_t i = 0; i < trusted->count; i++)
		if (trusted->at[i].bits == bits &&
		    io_network_contains(&trusted->at[i], named))
			return true;
	return false;
}

/* No address: a health check, or an MTA on a Unix socket of the proxy. */
const struct io_addr *proxies_mta_address(const struct io_addr *addr,
					  const struct io_addr *via)
{
	return addr->kind == IO_ADDR_NONE && via->kind != IO_ADDR_UNIX ? via
								       : addr;
}

/* The loopback of a proxy on another machine is not ours. */
bool proxies_is_mta(const struct settings *settings, const struct io_addr *addr,
		    const struct io_addr *via)
{
	const struct settings_networks *trusted = &settings->mta_networks;

	addr = proxies_mta_address(addr, via);
	if (addr->kind == IO_ADDR_UNIX || trusted->count == 0)
		return io_addr_is_local(addr) &&
		       (via->kind == IO_ADDR_NONE || io_addr_is_local(via));
	return io_networks_contain(trusted->at, trusted->count, addr);
}
