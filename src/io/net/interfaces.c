/*
 * Asks the kernel for the addresses of the interfaces.
 */
#include "io/net/interfaces.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>

#include "io/net/sockaddr.h"

/* Copies the address to the 16 bytes of `ip`. */
static enum io_addr_kind read_ip(const struct sockaddr *address, uint8_t *ip)
{
	union sockaddr_any any;

	if (address && address->sa_family == AF_INET) {
		memcpy(&any.in, address, sizeof(any.in));
		memcpy(ip, &any.in.sin_addr, sizeof(any.in.sin_addr));
		return IO_ADDR_IPV4;
	}
	if (address && address->sa_family == AF_INET6) {
		memcpy(&any.in6, address, sizeof(any.in6));
		memcpy(ip, &any.in6.sin6_addr, sizeof(any.in6.sin6_addr));
		return IO_ADDR_IPV6;
	}
	return IO_ADDR_NONE;
}

enum err io_networks_attached(io_network_cb *each, void *arg)
{
	struct ifaddrs *all;

	if (getifaddrs(&all) != 0)
		return ERR_IO;
	for (const struct ifaddrs *at = all; at; at = at->ifa_next) {
		struct io_network network = { 0 };
		uint8_t mask[sizeof(network.ip)] = { 0 };

		network.kind = read_ip(at->ifa_addr, network.ip);
		if (!(at->ifa_flags & IFF_UP) || network.kind == IO_ADDR_NONE ||
		    read_ip(at->ifa_netmask, mask) != network.kind)
			continue;
		for (size_t i = 0; i < sizeof(mask); i++) {
			network.ip[i] &= mask[i];
			network.bits += (unsigned)__builtin_popcount(mask[i]);
		}
		each(arg, &network);
	}
	freeifaddrs(all);
	return ERR_NONE;
}
