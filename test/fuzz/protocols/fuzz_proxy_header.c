/*
 * Any bytes as a PROXY protocol header. The listener consumes what the parser
 * calls incomplete, so the result must not depend on how the bytes arrive.
 */
#include <stdint.h>

#include "base/panic.h"
#include "io/net/proxy_header.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct proxy_header whole;
	struct proxy_header part;
	enum proxy_header_result result =
		proxy_header_parse(slice_of(data, size), &whole);

	if (result == PROXY_HEADER_MORE)
		MUST(size < PROXY_HEADER_MAX);
	if (result == PROXY_HEADER_BAD)
		MUST(whole.fault && whole.client.kind == IO_ADDR_NONE);
	if (result != PROXY_HEADER_DONE)
		return 0;
	MUST(whole.len <= size && whole.len <= PROXY_HEADER_MAX);
	MUST(whole.client.kind != IO_ADDR_UNIX);
	for (size_t len = 0; len < whole.len; len++)
		MUST(proxy_header_parse(slice_of(data, len), &part) ==
		     PROXY_HEADER_MORE);
	MUST(proxy_header_parse(slice_of(data, whole.len), &part) == result);
	MUST(part.len == whole.len && part.tls == whole.tls);
	MUST(part.client.kind == whole.client.kind &&
	     part.client.port == whole.client.port);
	return 0;
}
