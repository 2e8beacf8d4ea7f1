/*
 * A file for `certificate install`: the bundle that it gives must give itself
 * again, or other nodes would not accept it.
 */
#include "base/panic.h"
#include "io/tls/tls_bundle.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct io_tls_text file = { "file", slice_of(data, size) };
	struct io_tls_bundle first, second;
	struct buf why = { 0 };

	if (io_tls_bundle_make(&file, &file, &why, &first)) {
		MUST(slice_has_prefix(buf_slice(&why), SLICE_LIT("file: ")));
	} else {
		file.text = buf_slice(&first.pem);
		MUST(!io_tls_bundle_make(&file, &file, &why, &second));
		MUST(sha256_eq(&first.digest, &second.digest));
		io_tls_bundle_fini(&second);
	}
	io_tls_bundle_fini(&first);
	buf_fini(&why);
	return 0;
}
