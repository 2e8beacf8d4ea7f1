/*
 * The path and the query are signed as they are sent, in SigV4's canonical
 * form: parameters sorted by name, and all but unreserved characters encoded.
 */
#include "io/s3/address.h"

#include <strings.h>

#include "base/panic.h"
#include "base/text/ascii.h"
#include "io/net/http_client.h"

#define HETZNER SLICE_LIT(".your-objectstorage.com")

/* Their hosts are [BUCKET.]s3[-...][.dualstack][.REGION] and this domain. */
static const char *const providers[] = {
	".amazonaws.com",
	".amazonaws.com.cn",
	".backblazeb2.com",
	".wasabisys.com",
};

bool s3_is_plain(struct slice text, const char *others)
{
	return text.len == 0 || ascii_is_name(text, others);
}

static bool is_name(struct slice name)
{
	return name.len > 0 && s3_is_plain(name, "-._~") &&
	       !slice_eq(name, SLICE_LIT(".")) &&
	       !slice_eq(name, SLICE_LIT(".."));
}

/* Removes the last label of `*host`, and returns it. */
static struct slice cut_label(struct slice *host)
{
	size_t at = host->len;
	struct slice label;

	while (at > 0 && host->data[at - 1] != '.')
		at--;
	label = slice_from(*host, at);
	host->len = at > 0 ? at - 1 : 0;
	return label;
}

static bool is_service(struct slice label)
{
	return slice_eq(label, SLICE_LIT("s3")) ||
	       slice_has_prefix(label, SLICE_LIT("s3-"));
}

/* "eu-west-1", but not Amazon's "external-1" or Wasabi's alias "nl-1". */
static bool is_region(struct slice label)
{
	if (label.len > S3_REGION_MAX || !s3_is_plain(label, "-"))
		return false;
	(void)slice_cut(&label, '-');
	(void)slice_cut(&label, '-');
	return label.len > 0;
}

/* `host` lacks the provider's domain. */
static void read_provider(struct slice host, struct s3_address *address)
{
	/* Amazon's private endpoints have further labels before "s3". */
	bool is_private = slice_has_suffix(host, SLICE_LIT(".vpce"));
	struct slice region = SLICE_NONE;

	while (host.len > 0) {
		struct slice label = cut_label(&host);
		bool is_last = is_service(label);

		if (is_last)
			(void)slice_cut(&label, '-');
		if (region.len == 0 && is_region(label))
			region = label;
		if (is_last) {
			address->region = region;
			address->is_hosted = host.len > 0 && !is_private;
			address->may_be_hosted = is_private;
			return;
		}
	}
}

static void read_host(struct slice host, struct s3_address *address)
{
	struct slice rest = host;
	uint64_t number;

	address->may_be_hosted =
		!slice_to_u64(cut_label(&rest), UINT64_MAX, &number) &&
		rest.len > 0 && !is_service(slice_cut(&rest, '.'));
	if (slice_has_suffix(host, HETZNER)) {
		host.len -= HETZNER.len;
		address->region = cut_label(&host);
		address->is_hosted = host.len > 0;
		address->may_be_hosted = false;
		return;
	}
	for (size_t i = 0; i < ARRAY_LEN(providers); i++)
		if (slice_has_suffix(host, slice_str(providers[i])))
			read_provider(
				slice_first(host,
					    host.len - strlen(providers[i])),
				address);
}

static bool is_path(struct slice path)
{
	if (slice_has_suffix(path, SLICE_LIT("/")))
		return false;
	while (path.len > 0)
		if (!is_name(slice_cut(&path, '/')))
			return false;
	return true;
}

const char *s3_address_parse(const char *url, struct s3_address *address_r)
{
	const char *slashes = strstr(url, "://");
	const char *start = slashes ? slashes + 3 : url;
	struct slice path = slice_str(start);
	struct slice authority = slice_cut(&path, '/');
	struct s3_address address = {
		.base = slice_of(url, (size_t)(start - url) + authority.len),
	};

	read_host(slice_cut(&authority, ':'), &address);
	if (path.len > 1)
		(void)slice_cut_end(&path, '/');
	if (path.len == 0 && address.may_be_hosted) {
		address.is_hosted = true;
		address.may_be_hosted = false;
	}
	if (!slashes || strncasecmp(url, "http", 4) != 0 ||
	    (path.len == 0 && !address.is_hosted))
		return "needs a URL like \"https://host/bucket\" or "
		       "\"https://bucket.host\"";
	if (io_http_url_fault(url))
		return io_http_url_fault(url);
	if (!io_http_url_is_private(url))
		return "needs https://, unless the host is a loopback address";
	if (!is_path(path) || strpbrk(url, "?#"))
		return "needs a path of names with only letters, digits and "
		       "\"-._~\"";
	if (!address.is_hosted)
		address.base.len += 1 + slice_cut(&path, '/').len;
	if (path.len > S3_PREFIX_MAX)
		return "needs a path of at most 512 bytes after the bucket";
	address.prefix = path;
	*address_r = address;
	return NULL;
}

struct s3_address s3_address_hosted(const struct s3_address *address)
{
	struct s3_address hosted = { .base = address->base,
				     .region = address->region,
				     .is_hosted = true };
	size_t end = address->base.len +
		     (address->prefix.len > 0 ? 1 + address->prefix.len : 0);

	MUST(address->may_be_hosted);
	while (!slice_cut_end(&hosted.base, '/'))
		hosted.base.len--;
	hosted.prefix = slice_from(slice_of(hosted.base.data, end),
				   hosted.base.len + 1);
	return hosted;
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

	buf_add_str(out, address->is_hosted ? "/?" : "?");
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
