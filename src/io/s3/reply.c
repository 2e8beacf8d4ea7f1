/*
 * Callers delete mail after a success, and report it lost after "not found".
 * So each needs positive evidence that S3 said so, and not a proxy before it.
 * Whatever is in doubt is a temporary failure.
 */
#include "io/s3/reply.h"

#include <time.h>

#include "base/mem.h"
#include "base/text/ascii.h"
#include "base/text/percent.h"
#include "base/text/unicode.h"
#include "base/text/xml.h"

#define QUOTE_MAX 160 /* bytes of one text of the store */
#define CODE_POINT_MAX 0x10ffff

/* Codes whose status alone would mislead. */
static const struct {
	const char *code;
	enum err err;
	const char *advice;
} codes[] = {
	{ "AuthorizationHeaderMalformed", ERR_INVALID,
	  "check `region` in the credentials file, or AWS_REGION" },
	{ "BadDigest", ERR_IO, NULL },
	{ "ConditionalRequestConflict", ERR_IO, NULL },
	{ "ExpiredToken", ERR_DENIED, "renew the credentials" },
	{ "IncompleteBody", ERR_IO, NULL },
	{ "InvalidAccessKeyId", ERR_DENIED, "check the credentials" },
	{ "InvalidObjectState", ERR_INVALID,
	  "the object is in an archive class: restore it with the store's "
	  "tools, copy it to a standard class, and remove the lifecycle rule" },
	{ "InvalidToken", ERR_DENIED, "check the credentials" },
	{ "NoSuchBucket", ERR_INVALID, "check the URL, or create the bucket" },
	{ "OperationAborted", ERR_IO, NULL },
	{ "PermanentRedirect", ERR_INVALID,
	  "use the host of the bucket's region" },
	{ "RequestTimeTooSkewed", ERR_INVALID,
	  "check the clocks of this machine and of the store" },
	{ "RequestTimeout", ERR_IO, NULL },
	{ "SignatureDoesNotMatch", ERR_DENIED, "check the credentials" },
	{ "XAmzContentSHA256Mismatch", ERR_IO, NULL },
};

/*
 * Throttling, whatever the status. Wasabi sends the first with 403, and the
 * second with 410. The others are those that Amazon's SDKs try again.
 */
static const char *const throttles[] = {
	"RequestRateLimitExceeded",
	"ConnectionClosed",
	"BandwidthLimitExceeded",
	"PriorRequestNotComplete",
	"RequestLimitExceeded",
	"RequestThrottled",
	"SlowDown",
	"Throttling",
	"ThrottlingException",
	"TooManyRequestsException",
};

static enum err garbled(struct buf *why, const char *what)
{
	buf_printf(why, "the store's reply %s", what);
	return ERR_IO;
}

/* Cuts off "&#65;" or "&#x41;". 0: `*in` begins with neither. */
static uint32_t cut_reference(struct slice *in)
{
	struct slice rest = *in;
	uint32_t value = 0;
	int base;

	if (!slice_cut_prefix(&rest, SLICE_LIT("&#")))
		return 0;
	base = slice_cut_start(&rest, 'x') ? 16 : 10;
	while (!slice_cut_start(&rest, ';')) {
		int digit = rest.len > 0 ? ascii_hex_value(rest.data[0]) : -1;

		if (digit < 0 || digit >= base)
			return 0;
		value = value * (uint32_t)base + (uint32_t)digit;
		if (value > CODE_POINT_MAX)
			return 0;
		rest = slice_from(rest, 1);
	}
	if (value == 0 || (value >= 0xd800 && value <= 0xdfff))
		return 0;
	*in = rest;
	return value;
}

/*
 * A key may have characters that XML forbids, and stores send them anyway. So
 * they pass the parser percent-encoded. That works with any store.
 */
static void encode_body(struct slice body, struct buf *out)
{
	struct buf character = { 0 };

	while (body.len > 0) {
		const struct slice first = slice_first(body, 1);
		const uint32_t referenced = cut_reference(&body);

		if (referenced) {
			buf_clear(&character);
			utf8_add(referenced, &character);
			percent_encode(buf_slice(&character), "", out);
			continue;
		}
		if (*first.data == 0 || ascii_is_one_of(*first.data, "\t\r\n"))
			buf_add_slice(out, first);
		else
			percent_encode_some(first, "%", out);
		body = slice_from(body, 1);
	}
	buf_fini(&character);
}

/* Of `node` and the elements after it. */
static void decode_texts(struct xml_node *node, struct arena *arena)
{
	for (; node; node = node->next) {
		struct buf text = { 0 };

		(void)percent_decode(node->text, &text);
		node->text = arena_slice(arena, buf_slice(&text));
		buf_fini(&text);
	}
}

/* The root of the body if it has this name, in any namespace; or NULL. */
static const struct xml_node *root_of(const struct io_http_response *response,
				      const char *name, struct arena *arena)
{
	struct buf encoded = { 0 };
	const struct xml_node *root;

	encode_body(slice_trim(buf_slice(&response->body)), &encoded);
	root = xml_parse(buf_slice(&encoded), arena);
	buf_fini(&encoded);
	if (!xml_is(root, NULL, name))
		return NULL;
	/* No text that is read lies deeper. */
	decode_texts(root->children, arena);
	XML_FOREACH (root, child)
		decode_texts(child->children, arena);
	return root;
}

/* Empty if `parent` is NULL, or has no such child with plain text. */
static struct slice text_of(const struct xml_node *parent, const char *name)
{
	const struct xml_node *child = xml_child(parent, NULL, name);

	return child && !child->children ? child->text : SLICE_NONE;
}

/* ---- errors ---- */

static void quote(const struct xml_node *error, const char *name,
		  const char *lead, struct buf *why)
{
	struct slice shown = slice_first(text_of(error, name), QUOTE_MAX);

	if (shown.len == 0)
		return;
	(void)slice_cut_end(&shown, '.');
	buf_printf(why, "%s%.*s", lead, SLICE_FMT(shown));
}

static enum err err_of_status(unsigned status)
{
	if (status == 401 || status == 403)
		return ERR_DENIED;
	if (status < 300 || status == 307 || status == 408 || status == 429 ||
	    (status >= 500 && status != 501))
		return ERR_IO;
	return ERR_INVALID;
}

static enum err read_error(const struct s3_request *request,
			   const struct io_http_response *response,
			   const struct xml_node *error,
			   struct s3_result *result, struct buf *why)
{
	struct slice code = text_of(error, "Code");
	bool is_absent = response->status == 404 &&
			 slice_eq(code, SLICE_LIT("NoSuchKey"));

	if (is_absent && request->method == S3_DELETE)
		return ERR_NONE;
	buf_printf(why, "HTTP status %u", response->status);
	if (response->status < 300 && code.len == 0)
		buf_add_str(why, ", but not the reply of an S3 store");
	quote(error, "Code", ", ", why);
	quote(error, "Message", ": ", why);
	quote(error, "Region", "; the bucket's region is ", why);
	quote(error, "Endpoint", "; the bucket's host is ", why);
	if (is_absent && request->method == S3_GET)
		return ERR_NOTFOUND;
	if (response->status == 416 && request->method == S3_GET &&
	    request->length > 0 && slice_eq(code, SLICE_LIT("InvalidRange")))
		return ERR_CORRUPT;
	if (response->status == 412 && request->if_absent)
		return ERR_EXISTS;
	result->is_archived = response->status >= 300 &&
			      slice_eq(code, SLICE_LIT("InvalidObjectState"));
	for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
		if (!slice_eq(code, slice_str(codes[i].code)))
			continue;
		if (codes[i].advice)
			buf_printf(why, "; %s", codes[i].advice);
		return response->status < 300 ? ERR_IO : codes[i].err;
	}
	for (size_t i = 0; i < ARRAY_LEN(throttles); i++)
		if (slice_eq(code, slice_str(throttles[i])))
			return ERR_IO;
	return err_of_status(response->status);
}

static enum s3_doubt find_doubt(const struct s3_request *request,
				unsigned status, const struct xml_node *error,
				struct buf *region_out)
{
	struct slice code = text_of(error, "Code");
	struct slice region = text_of(error, "Region");

	/* MinIO names its region in every error. */
	if ((slice_eq(code, SLICE_LIT("AuthorizationHeaderMalformed")) ||
	     slice_eq(code, SLICE_LIT("InvalidRegion"))) &&
	    region.len > 0 && region.len <= S3_REGION_MAX &&
	    s3_is_plain(region, "-._")) {
		buf_add_slice(region_out, region);
		return S3_DOUBT_REGION;
	}
	/* Backblaze sends 501. Hetzner does not say what it sends. */
	if (request->method == S3_PUT && request->if_absent &&
	    (status == 400 || status == 405 || status == 501))
		return S3_DOUBT_CONDITION;
	if (request->method == S3_LIST &&
	    (slice_eq(code, SLICE_LIT("NoSuchKey")) ||
	     slice_eq(code, SLICE_LIT("AccessDenied"))))
		return S3_DOUBT_PATH;
	return S3_DOUBT_NONE;
}

enum s3_doubt s3_reply_doubt(const struct s3_request *request,
			     const struct io_http_response *response,
			     struct buf *region_out)
{
	struct arena arena = { 0 };
	enum s3_doubt doubt =
		find_doubt(request, response->status,
			   root_of(response, "Error", &arena), region_out);

	arena_fini(&arena);
	return doubt;
}

/* ---- objects ---- */

/* "bytes 0-9/100": true if it describes `len` bytes from `offset` on. */
static bool read_range(struct slice text, uint64_t offset, size_t len,
		       uint64_t *size_r)
{
	uint64_t first, last;

	return slice_eq(slice_cut(&text, ' '), SLICE_LIT("bytes")) &&
	       slice_to_u64(slice_cut(&text, '-'), INT64_MAX, &first) &&
	       slice_to_u64(slice_cut(&text, '/'), INT64_MAX, &last) &&
	       slice_to_u64(text, INT64_MAX, size_r) && first == offset &&
	       last + 1 == first + len && last < *size_r;
}

static enum err read_object(const struct s3_request *request,
			    struct io_http_response *response,
			    struct s3_result *result, struct buf *why)
{
	struct buf *body = &response->body;
	uint64_t size = body->len;

	if (response->status == 206) {
		if (request->length == 0 ||
		    !read_range(slice_str(response->headers[S3_CONTENT_RANGE]),
				request->offset, body->len, &size))
			return garbled(why, "has another range");
	} else if (!response->headers[S3_CONTENT_LENGTH][0] &&
		   !response->headers[S3_TRANSFER_ENCODING][0]) {
		return garbled(why, "has no length, so it may be cut short");
	} else if (request->length > 0 && request->offset > 0 && size > 0) {
		return garbled(why, "ignores the range");
	}
	if (request->length > 0 && request->offset + request->length > size) {
		buf_printf(why, "the object has only %llu bytes",
			   (unsigned long long)size);
		return ERR_CORRUPT;
	}
	if (request->length > 0 && body->len != request->length)
		return garbled(why, "has another range");
	result->object_size = size;
	result->body = *body;
	*body = (struct buf){ 0 };
	return ERR_NONE;
}

/* ---- listings ---- */

/* 2006-02-03T16:45:09.000Z */
static bool read_time(struct slice content, int64_t *seconds_r)
{
	char *text = mem_dup(content.len ? content.data : (const void *)"",
			     content.len);
	struct tm fields = { 0 };
	const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &fields);
	bool good =
		rest && strcmp(rest + strspn(rest, ".0123456789"), "Z") == 0;

	*seconds_r = good ? timegm(&fields) : 0;
	mem_free(text);
	return good;
}

/*
 * Consoles show a folder by an empty object whose key ends in '/'. In a
 * versioned bucket, SeaweedFS may list the key that it was to start after.
 */
static bool is_wanted(const struct s3_request *request, const char *key,
		      uint64_t size)
{
	if (size == 0 && (!*key || key[strlen(key) - 1] == '/'))
		return false;
	if (request->page && *request->page == S3_PAGE_AFTER &&
	    strcmp(key, request->page + 1) == 0)
		return false;
	return !request->after || strcmp(key, request->after) > 0;
}

static bool is_archive_class(struct slice name)
{
	return slice_eq(name, SLICE_LIT("GLACIER")) ||
	       slice_eq(name, SLICE_LIT("DEEP_ARCHIVE"));
}

/* `wanted` is the prefix in the bucket, and ends with the request's key. */
static bool add_entry(const struct xml_node *item, struct slice wanted,
		      const struct s3_request *request,
		      struct s3_result *result)
{
	struct slice key = text_of(item, "Key");
	struct s3_entry entry = { 0 };

	if (result->count == S3_PAGE_MAX || key.len == 0 ||
	    !slice_has_prefix(key, wanted) ||
	    !slice_to_u64(text_of(item, "Size"), INT64_MAX, &entry.size) ||
	    !read_time(text_of(item, "LastModified"), &entry.modified_s))
		return false;
	key = slice_from(key, wanted.len - strlen(request->key));
	entry.key = mem_dup(key.data, key.len);
	entry.is_archived =
		is_archive_class(slice_trim(text_of(item, "StorageClass")));
	if (is_wanted(request, entry.key, entry.size))
		result->entries[result->count++] = entry;
	else
		mem_free(entry.key);
	return true;
}

/* If the store gives no token, the last key serves instead. */
static bool set_next(const struct xml_node *list,
		     const struct s3_request *request, struct s3_result *result)
{
	struct buf next = { 0 };
	bool good;

	buf_add_octet(&next, S3_PAGE_TOKEN);
	buf_add_slice(&next, text_of(list, "NextContinuationToken"));
	good = next.len > 1;
	if (result->count > 0 && !good) {
		buf_clear(&next);
		buf_printf(&next, "%c%s", S3_PAGE_AFTER,
			   result->entries[result->count - 1].key);
		good = true;
	}
	result->next = mem_dup(next.data, next.len);
	buf_fini(&next);
	return good &&
	       (!request->page || strcmp(request->page, result->next) != 0);
}

static enum err read_list(const struct s3_address *address,
			  const struct s3_request *request,
			  const struct xml_node *list, struct s3_result *result,
			  struct buf *why)
{
	struct slice truncated = text_of(list, "IsTruncated");
	struct buf wanted = { 0 };
	bool good = !xml_child(list, NULL, "Error");

	s3_address_add_key(address, request->key, &wanted);
	result->entries = mem_zalloc(S3_PAGE_MAX, sizeof(*result->entries));
	XML_FOREACH (list, item)
		if (good && xml_is(item, NULL, "Contents"))
			good = add_entry(item, buf_slice(&wanted), request,
					 result);
	buf_fini(&wanted);
	if (good && (slice_eq(truncated, SLICE_LIT("false")) ||
		     (slice_eq(truncated, SLICE_LIT("true")) &&
		      set_next(list, request, result))))
		return ERR_NONE;
	s3_result_fini(result);
	return garbled(why, "is not a valid listing");
}

/* ---- any reply ---- */

static enum err read_failure(const struct s3_request *request,
			     const struct io_http_response *response,
			     struct buf *why)
{
	buf_add_str(why, response->why);
	if (response->too_large && request->method == S3_GET &&
	    request->length == 0)
		return ERR_LIMIT;
	return response->err == ERR_CLOSED || response->err == ERR_INVALID
		       ? response->err
		       : ERR_IO;
}

/* A listing, or else an error. */
static enum err read_xml(const struct s3_address *address,
			 const struct s3_request *request,
			 const struct io_http_response *response,
			 struct s3_result *result, struct buf *why)
{
	struct arena arena = { 0 };
	const struct xml_node *list =
		request->method == S3_LIST && response->status == 200
			? root_of(response, "ListBucketResult", &arena)
			: NULL;
	enum err err = list ? read_list(address, request, list, result, why)
			    : read_error(request, response,
					 root_of(response, "Error", &arena),
					 result, why);

	arena_fini(&arena);
	return err;
}

enum err s3_reply_read(const struct s3_address *address,
		       const struct s3_request *request,
		       struct io_http_response *response,
		       struct s3_result *result, struct buf *why)
{
	struct slice body = buf_slice(&response->body);
	bool has_etag = response->headers[S3_ETAG][0] != 0;
	unsigned status = response->status;

	if (response->err)
		return read_failure(request, response, why);
	switch (request->method) {
	case S3_GET:
		if (status == 206 || (status == 200 && has_etag))
			return read_object(request, response, result, why);
		break;
	case S3_PUT:
		if (status == 200 && has_etag && slice_trim(body).len == 0)
			return ERR_NONE;
		break;
	case S3_LIST:
		break;
	case S3_DELETE:
		if (status == 204 || (status == 200 && body.len == 0))
			return ERR_NONE;
		break;
	}
	return read_xml(address, request, response, result, why);
}

bool s3_reply_is_versioned(const struct io_http_response *response)
{
	const char *version_id = response->headers[S3_VERSION_ID];

	return *version_id && strcmp(version_id, "null") != 0;
}

bool s3_reply_forbids_deleting(const struct io_http_response *response)
{
	/* "SeaweedFS 30GB 4.18" */
	struct slice server = slice_str(response->headers[S3_SERVER]);
	uint64_t major, minor;

	if (!s3_reply_is_versioned(response) ||
	    !slice_eq(slice_cut(&server, ' '), SLICE_LIT("SeaweedFS")))
		return false;
	(void)slice_cut(&server, ' ');
	return slice_to_u64(slice_cut(&server, '.'), UINT16_MAX, &major) &&
	       slice_to_u64(slice_cut(&server, ' '), UINT16_MAX, &minor) &&
	       (major < 4 || (major == 4 && minor < 39));
}

void s3_result_fini(struct s3_result *result)
{
	for (size_t i = 0; i < result->count; i++)
		mem_free(result->entries[i].key);
	mem_free(result->entries);
	mem_free(result->next);
	buf_fini(&result->body);
	result->entries = NULL;
	result->count = 0;
	result->next = NULL;
}
