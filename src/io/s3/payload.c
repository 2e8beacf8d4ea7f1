/*
 * SHA-256 is part of the signature. MD5 is sent too: not every store checks
 * the former, and a bucket with Object Lock demands the latter.
 */
#include "io/s3/payload.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include "base/panic.h"
#include "base/text/base64.h"

#define STEP_SIZE (32u << 10) /* bytes, on the stack */

static void begin(struct s3_payload *payload)
{
	/* It is only a checksum, so it need not be approved. */
	EVP_MD *md5 = EVP_MD_fetch(NULL, "MD5", "-fips");

	payload->sha256_state = sha256_new();
	if (!md5) {
		ERR_clear_error();
		return;
	}
	payload->md5_state = EVP_MD_CTX_new();
	MUST(payload->md5_state);
	MUST(EVP_DigestInit_ex2(payload->md5_state, md5, NULL) == 1);
	EVP_MD_free(md5);
}

static void end(struct s3_payload *payload)
{
	uint8_t md5[EVP_MAX_MD_SIZE];
	struct sha256 hash;
	unsigned len;

	sha256_finish(&payload->sha256_state, &hash);
	hex_encode(sha256_slice(&hash), &payload->sha256);
	if (payload->md5_state) {
		MUST(EVP_DigestFinal_ex(payload->md5_state, md5, &len) == 1);
		base64_encode(slice_of(md5, len), &payload->md5);
	}
	payload->is_ready = true;
}

bool s3_payload_step(struct s3_payload *payload)
{
	uint64_t left = payload->upload.length - payload->done;
	size_t len = left < STEP_SIZE ? (size_t)left : STEP_SIZE;
	uint8_t piece[STEP_SIZE];

	MUST(!payload->is_ready);
	if (!payload->sha256_state)
		begin(payload);
	if (!io_http_upload_read(&payload->upload, payload->done, piece, len))
		return false;
	sha256_add(payload->sha256_state, slice_of(piece, len));
	if (payload->md5_state)
		MUST(EVP_DigestUpdate(payload->md5_state, piece, len) == 1);
	payload->done += len;
	if (len == left)
		end(payload);
	return true;
}

void s3_payload_fini(struct s3_payload *payload)
{
	if (payload->sha256_state)
		sha256_free(&payload->sha256_state);
	EVP_MD_CTX_free(payload->md5_state);
	buf_fini(&payload->sha256);
	buf_fini(&payload->md5);
}
