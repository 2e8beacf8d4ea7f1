/*
 * The digests of an upload, by which the store detects damage. They are made
 * in steps, so that a large upload does not delay other requests.
 */
#ifndef IO_S3_PAYLOAD_H
#define IO_S3_PAYLOAD_H

#include "base/digest.h"
#include "io/net/http_client.h"

/* Zeroed but for `upload` before the first step. */
struct s3_payload {
	struct io_http_upload upload;
	bool is_ready;
	struct buf sha256; /* when ready: in hexadecimal */
	struct buf md5;    /* in base64; empty if the system forbids MD5 */

	uint64_t done;
	struct sha256_state *sha256_state;
	struct evp_md_ctx_st *md5_state;
};

/* Digests the next piece. False: the file cannot be read; see errno. */
must_use bool s3_payload_step(struct s3_payload *payload);

/* At any stage. */
void s3_payload_fini(struct s3_payload *payload);

#endif
