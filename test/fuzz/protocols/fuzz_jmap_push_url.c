/*
 * The URL of a push subscription: one that is accepted begins with a spelling
 * of the allowed host, and has nothing that could end a line or a request.
 */
#include "base/panic.h"
#include "jmap/push/url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool has_origin(struct slice url, const char *origin)
{
	size_t len = strlen(origin);

	return slice_has_prefix_nocase(url, slice_str(origin)) &&
	       (url.len == len || url.data[len] == '/' || url.data[len] == '?');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char name[] = "a.example", address[] = "[::1]:8";
	char *const hosts[] = { name, address };
	struct slice url = slice_of(data, size);
	const char *host = jmap_push_host_of(url, hosts, ARRAY_LEN(hosts));

	if (!host)
		return 0;
	MUST(host == name ? has_origin(url, "https://a.example") ||
				    has_origin(url, "https://a.example:443")
			  : has_origin(url, "https://[::1]:8"));
	for (size_t i = 0; i < size; i++)
		MUST(data[i] > ' ' && data[i] <= '~' && data[i] != '\\');
	return 0;
}
