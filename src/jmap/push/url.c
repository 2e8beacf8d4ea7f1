/*
 * The URLs of push subscriptions (url.h).
 */
#include "jmap/push/url.h"

#include "base/text/ascii.h"

#define SCHEME "https://"
#define DEFAULT_PORT 443

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

struct authority {
	struct slice host;
	uint64_t port;
};

static bool is_host(struct slice host)
{
	if (host.len > 2 && host.data[0] == '[' &&
	    host.data[host.len - 1] == ']')
		return ascii_has_only(slice_of(host.data + 1, host.len - 2),
				      DIGITS "abcdefABCDEF:.");
	return host.len > 0 && host.data[host.len - 1] != '.' &&
	       ascii_has_only(host, LETTERS DIGITS "-_.");
}

static bool parse_authority(struct slice text, struct authority *authority_r)
{
	size_t end = slice_has_prefix(text, SLICE_LIT("["))
			     ? slice_find(text, ']') + 1
			     : slice_find(text, ':');
	struct slice port;

	if (end > text.len)
		return false;
	*authority_r =
		(struct authority){ slice_first(text, end), DEFAULT_PORT };
	if (!is_host(authority_r->host))
		return false;
	if (end == text.len)
		return true;
	port = slice_from(text, end + 1);
	return text.data[end] == ':' && port.len > 0 && port.data[0] != '0' &&
	       ascii_has_only(port, DIGITS) &&
	       slice_to_u64(port, UINT16_MAX, &authority_r->port);
}

const char *jmap_push_host_of(struct slice url, char *const *hosts,
			      size_t count)
{
	struct authority wanted, allowed;
	size_t end;

	if (url.len > JMAP_PUSH_URL_MAX ||
	    !slice_has_prefix(url, SLICE_LIT(SCHEME)))
		return NULL;
	url = slice_from(url, strlen(SCHEME));
	end = slice_find(slice_first(url, slice_find(url, '/')), '?');
	if (!parse_authority(slice_first(url, end), &wanted) ||
	    !ascii_has_only(slice_from(url, end),
			    LETTERS DIGITS "-._~!$&'()*+,;=:@/?%"))
		return NULL;
	for (size_t i = 0; i < count; i++)
		if (parse_authority(slice_str(hosts[i]), &allowed) &&
		    allowed.port == wanted.port &&
		    slice_eq_nocase(allowed.host, wanted.host))
			return hosts[i];
	return NULL;
}
