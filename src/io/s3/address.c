/*
 * Older releases of libcurl sign the path and the query as they are given, and
 * newer ones normalise them. So both are written in SigV4's canonical form:
 * parameters sorted by name, and all but unreserved characters encoded.
 */
#include "io/s3/address.h"

#include <strings.h>

#include "io/net/http_client.h"

#define AMAZON SLICE_LIT(".amazonaws.com")

bool s3_is_plain(struct slice text, const char *others)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i], lower = c | 0x20;

		if (!(lower >= 'a' && lower <= 'z') &&
		    !(c >= '0' && c <= '9') && !(c && strchr(others, c)))
			return false;
	}
	return true;
}

static bool is_name(struct slice name)
{
	return name.len > 0 && s3_is_plain(name, "-._~") &&
	       !slice_eq(name, SLICE_LIT(".")) &&
	       !slice_eq(name, SLICE_LIT(".."));
}

/* The label before the domain, as in s3.dualstack.eu-west-1.amazonaws.com. */
static struct slice amazon_region(struct slice host)
{
	struct slice label = SLICE_NONE;

	if (!slice_has_suffix(host, AMAZON))
		return SLICE_NONE;
	host.len -= AMAZON.len;
	while (host.len > 0)
		label = slice_cut(&host, '.');
	return slice_has_prefix(label, SLICE_LIT("s3")) ? SLICE_NONE : label;
}

static bool has_bucket_in_host(struct slice host)
{
	return slice_has_suffix(host, AMAZON) &&
	       memmem(host.data, host.len, ".s3.", 4) &&
	       !memmem(host.data, host.len, ".vpce.", 6);
}

const char *s3_address_parse(const char *url, struct s3_address *address_r)
{
	const char *slashes = strstr(url, "://");
	struct slice rest = slice_str(slashes ? slashes + 3 : "");
	struct slice authority = slice_cut(&rest, '/');
	struct slice host = slice_cut(&authority, ':');
	struct slice bucket = slice_cut(&rest, '/');

	if (has_bucket_in_host(host))
		return "needs the bucket in the path, like "
		       "\"https://s3.REGION.amazonaws.com/bucket\"";
	if (!slashes || strncasecmp(url, "http", 4) != 0 || bucket.len == 0)
		return "needs a URL like \"https://host/bucket\"";
	if (io_http_url_fault(url))
		return io_http_url_fault(url);
	if (!io_http_url_is_private(url))
		return "needs https://, unless the host is a loopback address";
	(void)slice_cut_end(&rest, '/');
	*address_r = (struct s3_address){
		.base = slice_of(url,
				 (size_t)((const char *)bucket.data - url) +
					 bucket.len),
		.prefix = rest,
		.region = amazon_region(host),
	};
	if (rest.len > S3_PREFIX_MAX)
		return "needs a path of at most 512 bytes after the bucket";
	for (bool good = is_name(bucket) && !strpbrk(url, "?#") &&
			 !slice_has_suffix(rest, SLICE_LIT("/"));
	     good; good = is_name(slice_cut(&rest, '/')))
		if (rest.len == 0)
			return NULL;
	return "needs a path of names with only letters, digits and \"-._~\"";
}

bool s3_is_url(const char *text)
{
	return strncasecmp(text, "https://", 8) == 0 ||
	       strncasecmp(text, "http://", 7) == 0 ||
	       strncasecmp(text, "s3://", 5) == 0;
}

const char *s3_url_fault(const char *url)
{
	struct s3_address address;

	return s3_address_parse(url, &address);
}

void s3_address_add_key(const struct s3_address *address, const char *key,
			struct buf *out)
{
	buf_add_slice(out, address->prefix);
	if (address->prefix.len > 0)
		buf_add_octet(out, '/');
	buf_add_str(out, key);
}

static void add_path(struct slice key, struct buf *out)
{
	bool is_folder = slice_has_suffix(key, SLICE_LIT("/"));

	while (key.len > 0) {
		buf_add_octet(out, '/');
		io_http_escape(slice_cut(&key, '/'), out);
	}
	if (is_folder)
		buf_add_octet(out, '/');
}

static void add_parameter(const struct s3_address *address, const char *name,
			  const char *key, struct buf *out)
{
	struct buf value = { 0 };

	s3_address_add_key(address, key, &value);
	if (value.len > 0) {
		buf_printf(out, "&%s=", name);
		io_http_escape(buf_slice(&value), out);
	}
	buf_fini(&value);
}

static void add_query(const struct s3_address *address,
		      const struct s3_request *request, struct buf *out)
{
	const char *page = request->page;
	const char *after = request->after;
	unsigned count = request->count_max;

	buf_add_octet(out, '?');
	if (page && *page == S3_PAGE_TOKEN) {
		buf_add_str(out, "continuation-token=");
		io_http_escape(slice_str(page + 1), out);
		buf_add_octet(out, '&');
		after = NULL;
	} else if (page && *page == S3_PAGE_AFTER) {
		after = page + 1;
	}
	buf_printf(out, "list-type=2&max-keys=%u",
		   count > 0 && count < S3_PAGE_MAX ? count : S3_PAGE_MAX);
	add_parameter(address, "prefix", request->key, out);
	/* Given a key before the prefix, SeaweedFS lists keys outside it. */
	if (after && *after && strcmp(after, request->key) >= 0)
		add_parameter(address, "start-after", after, out);
}

void s3_address_add_url(const struct s3_address *address,
			const struct s3_request *request, struct buf *out)
{
	buf_add_slice(out, address->base);
	if (request->method == S3_LIST) {
		add_query(address, request, out);
		return;
	}
	add_path(address->prefix, out);
	add_path(slice_str(request->key), out);
}
