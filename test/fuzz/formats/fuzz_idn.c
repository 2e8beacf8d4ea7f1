/*
 * Any bytes as a domain: its other form is valid UTF-8, or there is none. An
 * ASCII form that was made here can be converted back.
 */
#include "base/panic.h"
#include "base/text/unicode.h"
#include "base/text/idn.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice domain = slice_of(data, size);
	struct buf other = { 0 };
	struct buf back = { 0 };

	if (!idn_add_other_form(domain, &other))
		MUST(other.len == 0);
	MUST(utf8_valid(buf_slice(&other)));
	/* A label with "--" may have been a malformed "xn--" label before. */
	if (other.len > 0 && ascii_only(buf_slice(&other)) &&
	    slice_find(domain, '-') == domain.len)
		MUST(idn_add_other_form(buf_slice(&other), &back));
	buf_fini(&other);
	buf_fini(&back);
	return 0;
}
