/*
 * Follows X-Forwarded-For from its end (http_origin.h). Each proxy appends the
 * address of its peer, so an item is believed only if the one after it is a
 * trusted proxy. The client may have written all others.
 *
 * Forwarded and X-Real-IP are never believed: a proxy that sets one field
 * passes on the others as the client has sent them.
 */
#include "server/protocols/http/http_origin.h"

#include "http/sender.h"
#include "server/core/conn/proxies.h"

/* A longer chain names no client. */
#define PROXIES_MAX 16

/* Returns how many trusted proxies the request has passed. */
static size_t find_client(const struct settings *settings,
			  const struct http_request *request,
			  struct http_origin *origin)
{
	struct slice items[PROXIES_MAX + 1];
	size_t count = http_sender_last_items(request, "X-Forwarded-For", items,
					      ARRAY_LEN(items));
	size_t hops = 0;

	origin->client = (struct io_addr){ .kind = IO_ADDR_NONE };
	while (hops < count) {
		origin->client = proxies_parse_client(items[hops++]);
		if (!proxies_trust(settings, &origin->client))
			break;
	}
	if (hops > PROXIES_MAX ||
	    proxies_hide_client(settings, &origin->client, &origin->via))
		origin->client = (struct io_addr){ .kind = IO_ADDR_NONE };
	return hops > 0 ? hops : 1;
}

/* Proxies append to this field, or else replace it or pass it on. */
static struct slice find_scheme(const struct http_request *request, size_t hops)
{
	struct slice items[PROXIES_MAX + 1];
	size_t count = http_sender_last_items(request, "X-Forwarded-Proto",
					      items, hops);

	return count > 0 ? items[count - 1] : SLICE_NONE;
}

struct http_origin http_origin_of(const struct settings *settings,
				  const struct io_addr *peer,
				  const struct io_proxied *proxied,
				  const struct http_request *request)
{
	struct http_origin origin = { .client = *peer, .via = proxied->via };
	bool is_trusted = proxies_trust(settings, peer);

	if (!http_sender_is_proxy(request))
		return origin;
	origin.is_forwarded = is_trusted;
	origin.is_proxy = !is_trusted;
	/* Any remote client can send such fields, and must not hide by them. */
	if (!is_trusted && !io_addr_is_local(peer))
		return origin;
	if (origin.via.kind == IO_ADDR_NONE)
		origin.via = *peer;
	if (is_trusted)
		origin.scheme = find_scheme(
			request, find_client(settings, request, &origin));
	else
		origin.client = (struct io_addr){ .kind = IO_ADDR_NONE };
	return origin;
}
