/*
 * The client that a proxy names, in whichever protocol.
 *
 * A client whose address cannot be determined has IO_ADDR_NONE. That is in no
 * network, so it never has the privileges of its proxy's address.
 */
#ifndef SERVER_CONN_PROXIES_H
#define SERVER_CONN_PROXIES_H

#include "io/net/addr.h"

struct settings;

/* An IP address, perhaps with a port or an IPv6 zone. Else IO_ADDR_NONE. */
struct io_addr proxies_parse_client(struct slice text);

/* The address is in proxy.trusted_networks, or is a Unix socket's peer. */
bool proxies_trust(const struct settings *settings, const struct io_addr *addr);

/* Whether two addresses are equal but for their ports. */
bool proxies_same_host(const struct io_addr *a, const struct io_addr *b);

/*
 * Whether the proxy `via` has named another proxy instead of a client: an
 * address that proxy.trusted_networks lists by itself. A wider network may also
 * have clients, and so may the machine of `via`.
 */
bool proxies_hide_client(const struct settings *settings,
			 const struct io_addr *named,
			 const struct io_addr *via);

/*
 * Whether the client is one of the site's MTAs: it uses a Unix socket, or is in
 * mta.trusted_networks, or without that setting on loopback. `via` is its
 * proxy, or IO_ADDR_NONE.
 */
bool proxies_is_mta(const struct settings *settings, const struct io_addr *addr,
		    const struct io_addr *via);

/* Of the two addresses, the one that proxies_is_mta goes by. */
const struct io_addr *proxies_mta_address(const struct io_addr *addr,
					  const struct io_addr *via);

#endif
