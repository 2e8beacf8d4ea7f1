/*
 * IP networks in CIDR notation, and whether an address is in one.
 */
#ifndef IO_NETWORK_H
#define IO_NETWORK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "io/net/addr.h"

struct io_network {
	enum io_addr_kind kind; /* IO_ADDR_IPV4 or IO_ADDR_IPV6 */
	uint8_t ip[16];         /* as in struct io_addr; host bits are 0 */
	unsigned bits;          /* length of the prefix */
};

/*
 * "192.0.2.0/24", "2001:db8::/32", or one address without a prefix length.
 * "::ffff:192.0.2.0/120" is an IPv4 network, as its clients have IPv4
 * addresses. ERR_INVALID: bits are set after the prefix, which usually is a
 * typing error. ERR_SYNTAX otherwise.
 */
must_use enum err io_network_parse(struct slice text,
				   struct io_network *network_r);

/* False for a Unix socket and for the other address family. */
bool io_network_contains(const struct io_network *network,
			 const struct io_addr *addr);

/* The address is in one of `count` networks. */
bool io_networks_contain(const struct io_network *networks, size_t count,
			 const struct io_addr *addr);

/* `ip` has 4 or 16 bytes; ::ffff:a.b.c.d gives an IPv4 address. No port. */
struct io_addr io_addr_of_ip(struct slice ip);

/* A numeric address: "192.0.2.1" or "2001:db8::1". */
must_use bool io_addr_parse(struct slice text, struct io_addr *addr_r);

/* "192.0.2.1:143" or "[2001:db8::1]:143"; the port is not 0. */
must_use bool io_addr_parse_with_port(struct slice text,
				      struct io_addr *addr_r);

/*
 * What counts as one client for limits: an IPv4 address, or the /64 of an IPv6
 * address, since one host can use all of that. All Unix clients are one.
 */
struct io_network io_network_of_client(const struct io_addr *addr);

/* A total order: <0, 0 or >0. */
int io_network_compare(const struct io_network *a, const struct io_network *b);

#endif
