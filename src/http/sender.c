/*
 * Reads the fields that describe the sender of a request (sender.h).
 */
#include "http/sender.h"

#include "base/text/base64.h"
#include "base/digest.h"

bool http_sender_basic(const struct http_request *request, struct buf *user,
		       struct buf *password)
{
	struct buf pair = { 0 };
	struct slice value;
	struct slice rest;
	bool ok;

	if (!http_request_field(request, "Authorization", &value) ||
	    !slice_eq_nocase(slice_cut(&value, ' '), SLICE_LIT("Basic")))
		return false;
	ok = base64_decode(slice_trim(value), &pair) == ERR_NONE;
	rest = buf_slice(&pair);
	ok = ok && slice_has(rest, ':');
	if (ok) {
		buf_add_slice(user, slice_cut(&rest, ':'));
		buf_add_slice(password, rest);
	}
	secret_fini(&pair);
	return ok;
}

struct slice http_sender_host(const struct http_request *request)
{
	struct slice rest;
	struct slice host;
	uint64_t port;

	(void)http_request_field(request, "Host", &rest);
	if (slice_has_prefix(rest, SLICE_LIT("[")) && slice_has(rest, ']')) {
		host = slice_from(slice_cut(&rest, ']'), 1);
		if (slice_cut(&rest, ':').len > 0)
			return SLICE_NONE;
	} else {
		host = slice_cut(&rest, ':');
	}
	if (rest.len > 0 && !slice_to_u64(rest, UINT16_MAX, &port))
		return SLICE_NONE;
	return host;
}

bool http_sender_is_proxy(const struct http_request *request)
{
	for (size_t i = 0; i < request->field_count; i++) {
		struct slice name = request->fields[i].name;

		if (slice_has_prefix_nocase(name, SLICE_LIT("X-Forwarded-")) ||
		    slice_eq_nocase(name, SLICE_LIT("Forwarded")) ||
		    slice_eq_nocase(name, SLICE_LIT("X-Real-IP")) ||
		    slice_eq_nocase(name, SLICE_LIT("Via")))
			return true;
	}
	return request->minor == 0;
}

size_t http_sender_last_items(const struct http_request *request,
			      const char *name, struct slice *items_r,
			      size_t max)
{
	size_t count = 0;

	for (size_t i = request->field_count; i-- > 0;) {
		struct slice list = request->fields[i].value;

		if (!slice_eq_nocase(request->fields[i].name, slice_str(name)))
			continue;
		for (size_t at = list.len + 1; at-- > 0 && count < max;) {
			if (at > 0 && list.data[at - 1] != ',')
				continue;
			items_r[count++] = slice_trim(slice_from(list, at));
			list = slice_first(list, at > 0 ? at - 1 : 0);
		}
	}
	return count;
}
