/*
 * An mbox: each step takes something, messages do not overlap or grow, and
 * their keywords can be stored.
 */
#include "base/panic.h"
#include "formats/mbox.h"
#include "imap/scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_flags(const struct format_flags *flags)
{
	struct slice rest = buf_slice(&flags->keywords);

	MUST(flags->count <= FORMAT_KEYWORDS_MAX);
	while (rest.len > 0) {
		struct slice name = slice_cut(&rest, ' ');

		MUST(name.len > 0 && name.len <= FORMAT_KEYWORD_NAME_MAX);
		for (size_t i = 0; i < name.len; i++)
			MUST(imap_octet_is(name.data[i], IMAP_OCTET_ATOM));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct format_flags flags = { 0 };
	struct mbox_message message;
	struct buf text = { 0 };
	size_t before = size;
	struct mbox mbox;

	MUST(!mbox_has_separator(slice_of(data, size)) ||
	     size > strlen("\nFrom "));
	if (!mbox_open(slice_of(data, size), &mbox))
		return 0;
	while (mbox_next(&mbox, &flags, &message)) {
		MUST(mbox.rest.len + message.raw.len < before);
		MUST(mbox.rest.len == 0 ||
		     slice_has_prefix(mbox.rest, SLICE_LIT("From ")));
		before = mbox.rest.len;
		buf_clear(&text);
		mbox_message_text(&message, &text);
		MUST(text.len <= message.raw.len);
		check_flags(&flags);
		format_flags_clear(&flags);
	}
	format_flags_fini(&flags);
	buf_fini(&text);
	return 0;
}
