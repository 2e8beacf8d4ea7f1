/*
 * The steps are those of "Authenticating Requests: Using the Authorization
 * Header" in Amazon's S3 API reference.
 */
#include "io/s3/signature.h"

#include <time.h>

#include "base/digest.h"
#include "base/text/base64.h"
#include "base/panic.h"

#define ALGORITHM "AWS4-HMAC-SHA256"

void s3_signature_date(int64_t time_s, char date_r[S3_DATE_SIZE])
{
	time_t seconds = (time_t)time_s;
	struct tm fields;

	MUST(gmtime_r(&seconds, &fields));
	MUST(strftime(date_r, S3_DATE_SIZE, "%Y%m%dT%H%M%SZ", &fields) > 0);
}

/* Digests the canonical request, and appends the names of its headers. */
static void digest_request(const struct s3_signed *request, struct buf *names,
			   struct sha256 *hash_r)
{
	struct slice rest = slice_str(strstr(request->url, "://") + 3);
	struct slice query = slice_from(rest, slice_find(rest, '/'));
	struct slice path = slice_cut(&query, '?');
	struct buf text = { 0 };

	buf_printf(&text, "%s\n%.*s\n", request->method, SLICE_FMT(path));
	buf_add_slice(&text, query);
	buf_add_octet(&text, '\n');
	for (size_t i = 0; i < IO_HTTP_HEADERS_MAX; i++) {
		const struct io_http_header *header = &request->headers[i];

		if (!header->value)
			continue;
		buf_printf(&text, "%s:%s\n", header->name, header->value);
		buf_printf(names, "%s%s", names->len ? ";" : "", header->name);
	}
	buf_printf(&text, "\n%s\n%s", buf_cstr(names), request->sha256);
	sha256(buf_slice(&text), hash_r);
	secret_fini(&text);
}

/* Each part of the scope turns the key into the next one. */
static void sign(struct slice secret, struct slice scope, struct slice text,
		 struct sha256 *mac_r)
{
	struct buf key = { 0 };

	(void)buf_reserve(&key, secret.len + SHA256_SIZE);
	buf_add_str(&key, "AWS4");
	buf_add_slice(&key, secret);
	while (scope.len > 0) {
		hmac_sha256(buf_slice(&key), slice_cut(&scope, '/'), mac_r);
		secret_wipe(key.data, key.len);
		buf_set(&key, sha256_slice(mac_r));
	}
	hmac_sha256(buf_slice(&key), text, mac_r);
	secret_fini(&key);
}

void s3_signature_add(const struct s3_signed *request,
		      const struct s3_credentials *credentials, struct buf *out)
{
	struct buf names = { 0 }, scope = { 0 }, text = { 0 };
	struct sha256 hash;

	digest_request(request, &names, &hash);
	buf_printf(&scope, "%.8s/%.*s/s3/aws4_request", request->date,
		   SLICE_FMT(request->region));
	buf_printf(&text, ALGORITHM "\n%s\n%s\n", request->date,
		   buf_cstr(&scope));
	hex_encode(sha256_slice(&hash), &text);
	sign(buf_slice(&credentials->secret), buf_slice(&scope),
	     buf_slice(&text), &hash);
	buf_printf(out,
		   ALGORITHM
		   " Credential=%.*s/%s, SignedHeaders=%s, Signature=",
		   SLICE_FMT(buf_slice(&credentials->key_id)), buf_cstr(&scope),
		   buf_cstr(&names));
	hex_encode(sha256_slice(&hash), out);
	buf_fini(&names);
	buf_fini(&scope);
	buf_fini(&text);
}
