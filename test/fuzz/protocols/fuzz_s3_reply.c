/*
 * Any reply of an S3 store. The first line is a digit for the request, the
 * status and the Content-Range; the rest is the body.
 */
#include <stdio.h>

#include "base/panic.h"
#include "base/text/xml.h"
#include "io/s3/reply.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice body = slice_of(data, size), head = slice_cut(&body, '\n');
	struct io_http_response response = {
		.headers = { [S3_ETAG] = "x", [S3_CONTENT_LENGTH] = "1" },
	};
	struct s3_request request = { .key = "k", .offset = 2 };
	struct s3_result result = { 0 };
	struct s3_address address;
	struct buf why = { 0 };
	uint64_t kind, status;
	struct buf region = { 0 };

	if (!slice_to_u64(slice_cut(&head, ' '), 7, &kind) ||
	    !slice_to_u64(slice_cut(&head, ' '), 999, &status))
		return 0;
	xml_init();
	request.method = (enum s3_method)(kind % 4);
	request.length = kind / 4 * 3;
	response.status = (unsigned)status;
	(void)snprintf(response.headers[S3_CONTENT_RANGE], IO_HTTP_VALUE_SIZE,
		       "%.*s", SLICE_FMT(head));
	buf_add_slice(&response.body, body);
	MUST(!s3_address_parse("https://host/bucket/p", &address));
	if (s3_reply_doubt(&request, &response, &region) == S3_DOUBT_REGION)
		MUST(s3_is_plain(buf_slice(&region), "-._"));
	result.err =
		s3_reply_read(&address, &request, &response, &result, &why);
	if (result.err)
		MUST(why.len > 0 && !result.count && !result.body.len);
	else if (request.method == S3_GET && request.length > 0)
		MUST(result.body.len == request.length);
	MUST(result.err != ERR_NOTFOUND || status == 404);
	for (size_t i = 0; i < result.count; i++)
		MUST(result.entries[i].key[0] == 'k');
	s3_result_fini(&result);
	buf_fini(&response.body);
	buf_fini(&why);
	buf_fini(&region);
	return 0;
}
