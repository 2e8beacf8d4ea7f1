/*
 * Asks the kernel for the addresses of the interfaces, and for the routes.
 */
#include "io/net/interfaces.h"

#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "io/net/sockaddr.h"

#define IPV4_BYTES 4u
#define IPV6_BYTES 16u
#define ROUTES_PART_MAX 32768u /* the kernel sends no longer part of a dump */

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

/* Takes the first record from a list; empty if there is no whole one. */
static struct slice take_record(struct slice *rest, size_t len, size_t least)
{
	struct slice record = { 0 };

	if (len >= least && len <= rest->len)
		record = slice_first(*rest, len);
	*rest = slice_from(*rest, record.len && RTA_ALIGN(len) < rest->len
					  ? RTA_ALIGN(len)
					  : rest->len);
	return record;
}

/* The value of the attribute of that type; empty if there is none. */
static struct slice find_attribute(struct slice rest, unsigned type)
{
	struct rtattr head;

	while (rest.len >= sizeof(head)) {
		struct slice record;

		memcpy(&head, rest.data, sizeof(head));
		record = take_record(&rest, head.rta_len, sizeof(head));
		if (record.len && head.rta_type == type)
			return slice_from(record, sizeof(head));
	}
	return (struct slice){ 0 };
}

/* `gateways` is an array of struct io_addr. */
static void add_gateway(struct slice attributes, struct buf *gateways)
{
	struct slice ip = find_attribute(attributes, RTA_GATEWAY);
	struct io_addr addr;

	if (ip.len != IPV4_BYTES && ip.len != IPV6_BYTES)
		return;
	addr = io_addr_of_ip(ip);
	buf_add(gateways, &addr, sizeof(addr));
}

static void read_route(struct slice body, struct buf *gateways)
{
	struct rtnexthop hop;
	struct rtmsg route;
	struct slice hops;

	if (body.len < sizeof(route))
		return;
	memcpy(&route, body.data, sizeof(route));
	if (route.rtm_dst_len != 0)
		return;
	body = slice_from(body, sizeof(route));
	add_gateway(body, gateways);
	hops = find_attribute(body, RTA_MULTIPATH);
	while (hops.len >= sizeof(hop)) {
		struct slice record;

		memcpy(&hop, hops.data, sizeof(hop));
		record = take_record(&hops, hop.rtnh_len, sizeof(hop));
		if (record.len)
			add_gateway(slice_from(record, sizeof(hop)), gateways);
	}
}

static bool read_routes(int fd, struct buf *gateways)
{
	uint8_t part[ROUTES_PART_MAX];
	struct slice rest = { 0 };
	struct nlmsghdr head;

	for (;;) {
		struct slice record;

		if (rest.len == 0) {
			ssize_t got = recv(fd, part, sizeof(part), 0);

			rest = slice_of(part, got > 0 ? (size_t)got : 0);
		}
		if (rest.len < sizeof(head))
			return false;
		memcpy(&head, rest.data, sizeof(head));
		record = take_record(&rest, head.nlmsg_len, sizeof(head));
		if (record.len == 0 || head.nlmsg_type != RTM_NEWROUTE)
			return head.nlmsg_type == NLMSG_DONE;
		read_route(slice_from(record, sizeof(head)), gateways);
	}
}

static bool list_default_gateways(struct buf *gateways)
{
	const struct {
		struct nlmsghdr head;
		struct rtmsg route;
	} request = { .head = { .nlmsg_len = sizeof(request),
				.nlmsg_type = RTM_GETROUTE,
				.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP } };
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	bool is_read;

	if (fd < 0)
		return false;
	is_read = send(fd, &request, sizeof(request), 0) > 0 &&
		  read_routes(fd, gateways);
	(void)close(fd);
	return is_read;
}

static bool has_gateway(const struct io_network *network,
			const struct buf *gateways)
{
	struct io_addr addr;

	for (size_t at = 0; at < gateways->len; at += sizeof(addr)) {
		memcpy(&addr, gateways->data + at, sizeof(addr));
		if (io_network_contains(network, &addr))
			return true;
	}
	return false;
}

/* Halves the network until each part has no gateway, or is only that. */
static void cover(struct io_network network, const struct buf *gateways,
		  io_network_cb *each, void *arg)
{
	unsigned bytes = network.kind == IO_ADDR_IPV4 ? IPV4_BYTES : IPV6_BYTES;
	unsigned bit = network.bits;

	if (!has_gateway(&network, gateways)) {
		each(arg, &network);
	} else if (bit < bytes * 8) {
		network.bits++;
		cover(network, gateways, each, arg);
		network.ip[bit / 8] |= (uint8_t)(0x80u >> (bit % 8));
		cover(network, gateways, each, arg);
	}
}

static bool is_link_local(const struct io_network *network)
{
	return network->kind == IO_ADDR_IPV6 && network->ip[0] == 0xfe &&
	       (network->ip[1] & 0xc0) == 0x80;
}

enum err io_networks_attached(io_network_cb *each, void *arg)
{
	struct buf gateways = { 0 };
	struct ifaddrs *all;

	if (!list_default_gateways(&gateways) || getifaddrs(&all) != 0) {
		buf_fini(&gateways);
		return ERR_IO;
	}
	for (const struct ifaddrs *at = all; at; at = at->ifa_next) {
		struct io_network network = { 0 };
		uint8_t mask[sizeof(network.ip)] = { 0 };

		network.kind = read_ip(at->ifa_addr, network.ip);
		if (!(at->ifa_flags & IFF_UP) || network.kind == IO_ADDR_NONE ||
		    read_ip(at->ifa_netmask, mask) != network.kind ||
		    is_link_local(&network))
			continue;
		for (size_t i = 0; i < sizeof(mask); i++) {
			network.ip[i] &= mask[i];
			network.bits += (unsigned)__builtin_popcount(mask[i]);
		}
		cover(network, &gateways, each, arg);
	}
	freeifaddrs(all);
	buf_fini(&gateways);
	return ERR_NONE;
}
