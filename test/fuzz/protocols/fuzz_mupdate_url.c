/*
 * Any text as an MUPDATE URL: what is read is written so that it is read the
 * same again, and holds nothing that the text did not.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "mupdate/url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = { 0 };
	struct buf text = { 0 };
	struct mupdate_url url;
	struct mupdate_url again;

	if (!mupdate_url_read(slice_of(data, size), &arena, &url)) {
		MUST(url.host.len > 0 && url.port > 0);
		MUST(url.user.len + url.host.len + url.mailbox.len <= size);
		mupdate_url_write(&url, &text);
		MUST(!mupdate_url_read(buf_slice(&text), &arena, &again));
		MUST(slice_eq(url.user, again.user));
		MUST(slice_eq(url.host, again.host));
		MUST(slice_eq(url.mailbox, again.mailbox));
		MUST(url.port == again.port);
	}
	buf_fini(&text);
	arena_fini(&arena);
	return 0;
}
