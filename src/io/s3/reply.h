/*
 * What a store's reply means. Pure; it needs xml_init.
 */
#ifndef IO_S3_REPLY_H
#define IO_S3_REPLY_H

#include "io/net/http_client.h"
#include "io/s3/address.h"

#define S3_REPLY_MAX (8u << 20) /* bytes of a listing or an error */

/* The response headers that it needs: their places in `reads`. */
enum s3_header {
	S3_CONTENT_LENGTH,
	S3_CONTENT_RANGE,
	S3_ETAG,
	S3_SERVER,
	S3_TRANSFER_ENCODING,
	S3_VERSION_ID,
};

/*
 * Returns the error of s3_result; ERR_IO is worth another try. After success it
 * fills the empty `result`, and may take the response's body. After a failure
 * it appends the reason, which may quote the store, to `why`.
 */
enum err s3_reply_read(const struct s3_address *address,
		       const struct s3_request *request,
		       struct io_http_response *response,
		       struct s3_result *result, struct buf *why);

/* What a store may have disliked in a request that it has refused. */
enum s3_doubt {
	S3_DOUBT_NONE,
	S3_DOUBT_CONDITION, /* If-None-Match */
	S3_DOUBT_REGION,    /* it names another */
	S3_DOUBT_PATH,      /* it took a listing's path for an object's key */
};

/* With S3_DOUBT_REGION, it appends that region. */
enum s3_doubt s3_reply_doubt(const struct s3_request *request,
			     const struct io_http_response *response,
			     struct buf *region_out);

bool s3_reply_is_versioned(const struct io_http_response *response);

/*
 * Whether the response shows a versioned bucket of SeaweedFS before 4.39. There
 * each deleted object uses up a place in a listing, which then ends early and
 * claims to be complete.
 */
bool s3_reply_forbids_deleting(const struct io_http_response *response);

#endif
