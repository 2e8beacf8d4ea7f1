/*
 * Compares LMTP's listeners with the MTAs' networks (config_mta.h).
 */
#include "cmd/settings/config_mta.h"

#include <strings.h>

#include "base/buf.h"
#include "io/net/network.h"

/* Where the clients of a listener can be. */
enum reach {
	REACH_SOCKET,
	REACH_LOOPBACK,
	REACH_NETWORK,
};

static enum reach reach_of(const struct settings_listen *listen, unsigned i)
{
	struct io_place place;
	struct io_addr addr;

	if (listen->options[i] & SETTINGS_PROXY_PROTOCOL)
		return REACH_NETWORK;
	/* config_probe reports an address that cannot be parsed. */
	if (settings_place(listen->addresses[i], &place) || place.local)
		return REACH_SOCKET;
	if (io_addr_parse(slice_str(place.host), &addr)
		    ? io_addr_is_local(&addr)
		    : strcasecmp(place.host, "localhost") == 0)
		return REACH_LOOPBACK;
	return REACH_NETWORK;
}

static bool has_loopback(const struct settings_networks *networks)
{
	static const struct io_addr ipv4 = { .kind = IO_ADDR_IPV4,
					     .ip = { 127, 0, 0, 1 } };
	static const struct io_addr ipv6 = { .kind = IO_ADDR_IPV6,
					     .ip = { [15] = 1 } };

	for (unsigned i = 0; i < networks->count; i++)
		if (networks->at[i].kind == IO_ADDR_IPV4 &&
		    networks->at[i].ip[0] == ipv4.ip[0])
			return true;
	return io_networks_contain(networks->at, networks->count, &ipv4) ||
	       io_networks_contain(networks->at, networks->count, &ipv6);
}

void config_check_mta(const struct settings *settings, settings_fault *fault,
		      settings_fault *warn, void *arg)
{
	const struct settings_networks *networks = &settings->mta_networks;
	const struct settings_listen *listen = &settings->lmtp;
	struct buf text = { 0 };
	unsigned closed = 0;

	for (unsigned i = 0; i < listen->count; i++) {
		enum reach reach = reach_of(listen, i);

		if (reach == REACH_NETWORK && networks->count == 0) {
			buf_printf(&text,
				   "\"%s\" can be reached from other machines, "
				   "and their mail would be deferred; list the "
				   "MTAs in mta.trusted_networks, or "
				   "\"127.0.0.1\" if all other clients log in",
				   listen->addresses[i]);
			fault(arg, "listen.lmtp", buf_cstr(&text));
			buf_clear(&text);
		}
		closed += reach == REACH_LOOPBACK && networks->count > 0 &&
			  !has_loopback(networks);
	}
	buf_fini(&text);
	/* Beside a listener that works, one on loopback may well be unused. */
	if (closed > 0)
		(closed == listen->count ? fault : warn)(
			arg, "listen.lmtp",
			"mail from an MTA on this machine would be deferred; "
			"add \"127.0.0.1\" to mta.trusted_networks");
}
