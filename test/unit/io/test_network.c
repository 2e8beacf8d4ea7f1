#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <string.h>

#include "io/net/network.h"

static struct io_addr addr_of(const char *text)
{
	bool v6 = strchr(text, ':') != NULL;
	struct io_addr addr = { .kind = v6 ? IO_ADDR_IPV6 : IO_ADDR_IPV4 };

	cr_assert_eq(inet_pton(v6 ? AF_INET6 : AF_INET, text, addr.ip), 1);
	return addr;
}

static bool contains(const char *text, const char *address)
{
	struct io_addr addr = addr_of(address);
	struct io_network network;

	cr_assert_eq(io_network_parse(slice_str(text), &network), ERR_NONE);
	return io_network_contains(&network, &addr);
}

static bool same_client(const char *a, const char *b)
{
	struct io_addr addrs[] = { addr_of(a), addr_of(b) };
	struct io_network first = io_network_of_client(&addrs[0]);
	struct io_network second = io_network_of_client(&addrs[1]);

	return io_network_compare(&first, &second) == 0;
}

Test(network, a_prefix_matches_its_addresses_only)
{
	cr_assert(contains("192.0.2.128/25", "192.0.2.255"));
	cr_assert_not(contains("192.0.2.128/25", "192.0.2.127"));
	cr_assert(contains("192.0.2.7", "192.0.2.7"));
	cr_assert_not(contains("192.0.2.7", "192.0.2.6"));
	cr_assert(contains("0.0.0.0/0", "203.0.113.1"));
	cr_assert_not(contains("0.0.0.0/0", "2001:db8::1"));
	cr_assert(contains("2001:db8::/33", "2001:db8:7fff::1"));
	cr_assert_not(contains("2001:db8::/33", "2001:db8:8000::1"));
	cr_assert(contains("::1", "::1"));
	cr_assert(contains("::ffff:192.0.2.0/120", "192.0.2.9"));
}

Test(network, what_is_no_network_is_refused)
{
	static const char *const bad[] = {
		"",       "/8",          "192.0.2",   "192.0.2.0/",
		"::/129", "10.0.0.0/33", "localhost", "10.0.0.0/8/8",
	};
	struct io_network network;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		cr_assert_eq(io_network_parse(slice_str(bad[i]), &network),
			     ERR_SYNTAX, "%s", bad[i]);
	cr_assert_eq(io_network_parse(SLICE_LIT("192.0.2.1/24"), &network),
		     ERR_INVALID);
}

Test(network, an_ipv6_client_is_its_64_bit_prefix)
{
	cr_assert(same_client("2001:db8:0:1::1", "2001:db8:0:1:ffff::2"));
	cr_assert_not(same_client("2001:db8:0:1::1", "2001:db8:0:2::1"));
	cr_assert_not(same_client("192.0.2.1", "192.0.2.2"));
}
