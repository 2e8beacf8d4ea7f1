/*
 * IP networks: parsing and matching. No system call happens here.
 */
#include "io/net/network.h"

#include <arpa/inet.h>
#include <string.h>

#define IPV4_BITS 32
#define IPV6_BITS 128
#define MAPPED_BITS 96 /* before the IPv4 address in ::ffff:a.b.c.d */
#define CLIENT_BITS 64 /* the prefix that one IPv6 host usually has */

static const uint8_t mapped[MAPPED_BITS / 8] = { [10] = 0xff, 0xff };

static struct io_network network_of(enum io_addr_kind kind, const uint8_t *ip,
				    unsigned bits)
{
	struct io_network network = { .kind = kind, .bits = bits };

	memcpy(network.ip, ip, bits / 8);
	if (bits % 8)
		network.ip[bits / 8] =
			(uint8_t)(ip[bits / 8] & (0xff00 >> (bits % 8)));
	return network;
}

/* The address as a network of one host. */
static bool parse_address(struct slice text, struct io_network *host_r)
{
	char copy[INET6_ADDRSTRLEN] = "";

	/* Postfix and Dovecot write an IPv6 address in brackets. */
	if (slice_has_prefix(text, SLICE_LIT("[")) && slice_cut_end(&text, ']'))
		text = slice_from(text, 1);
	if (text.len == 0 || text.len >= sizeof(copy) || slice_has(text, '\0'))
		return false;
	memcpy(copy, text.data, text.len);
	*host_r = (struct io_network){ IO_ADDR_IPV4, { 0 }, IPV4_BITS };
	if (inet_pton(AF_INET, copy, host_r->ip) == 1)
		return true;
	*host_r = (struct io_network){ IO_ADDR_IPV6, { 0 }, IPV6_BITS };
	return inet_pton(AF_INET6, copy, host_r->ip) == 1;
}

enum err io_network_parse(struct slice text, struct io_network *network_r)
{
	size_t slash = slice_find(text, '/');
	struct io_network host;
	uint64_t bits;

	if (!parse_address(slice_first(text, slash), &host))
		return ERR_SYNTAX;
	bits = host.bits;
	if (slash < text.len &&
	    !slice_to_u64(slice_from(text, slash + 1), host.bits, &bits))
		return ERR_SYNTAX;
	*network_r = network_of(host.kind, host.ip, (unsigned)bits);
	if (memcmp(network_r->ip, host.ip, sizeof(host.ip)) != 0)
		return ERR_INVALID;
	if (bits >= MAPPED_BITS && memcmp(host.ip, mapped, sizeof(mapped)) == 0)
		*network_r = network_of(IO_ADDR_IPV4, host.ip + sizeof(mapped),
					(unsigned)bits - MAPPED_BITS);
	return ERR_NONE;
}

bool io_network_contains(const struct io_network *network,
			 const struct io_addr *addr)
{
	struct io_network own;

	if (addr->kind != network->kind)
		return false;
	own = network_of(addr->kind, addr->ip, network->bits);
	return io_network_compare(&own, network) == 0;
}

bool io_networks_contain(const struct io_network *networks, size_t count,
			 const struct io_addr *addr)
{
	for (size_t i = 0; i < count; i++)
		if (io_network_contains(&networks[i], addr))
			return true;
	return false;
}

struct io_addr io_addr_of_ip(struct slice ip)
{
	struct io_addr addr = { 0 };

	if (slice_has_prefix(ip, slice_of(mapped, sizeof(mapped))))
		ip = slice_from(ip, sizeof(mapped));
	addr.kind = ip.len == IPV4_BITS / 8 ? IO_ADDR_IPV4 : IO_ADDR_IPV6;
	memcpy(addr.ip, ip.data, ip.len);
	return addr;
}

bool io_addr_parse(struct slice text, struct io_addr *addr_r)
{
	struct io_network host;

	if (!parse_address(text, &host))
		return false;
	*addr_r = io_addr_of_ip(slice_of(host.ip, host.bits / 8));
	return true;
}

bool io_addr_parse_with_port(struct slice text, struct io_addr *addr_r)
{
	struct io_place place;

	if (io_place_parse(text, &place) || place.port == 0 ||
	    !io_addr_parse(slice_str(place.host), addr_r))
		return false;
	addr_r->port = place.port;
	return true;
}

struct io_network io_network_of_client(const struct io_addr *addr)
{
	if (addr->kind == IO_ADDR_IPV4)
		return network_of(addr->kind, addr->ip, IPV4_BITS);
	if (addr->kind == IO_ADDR_IPV6)
		return network_of(addr->kind, addr->ip, CLIENT_BITS);
	return (struct io_network){ .kind = addr->kind };
}

int io_network_compare(const struct io_network *a, const struct io_network *b)
{
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	if (a->bits != b->bits)
		return a->bits < b->bits ? -1 : 1;
	return memcmp(a->ip, b->ip, sizeof(a->ip));
}
