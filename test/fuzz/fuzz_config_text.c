/*
 * Any text as a configuration file: the rewritten text has the same lines, and
 * a hint points at one of them.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "cmd/config_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t line_ends(struct slice text)
{
	size_t count = 0;

	for (size_t i = 0; i < text.len; i++)
		count += text.data[i] == '\n';
	return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data, size);
	struct config_hint hint;
	struct buf out = { 0 };

	config_text_rewrite(text, &out, &hint);
	MUST(line_ends(buf_slice(&out)) == line_ends(text) + 1);
	MUST(hint.line <= line_ends(text) + 1);
	MUST((hint.line == 0) == (hint.text == NULL));
	MUST(config_text_line(text, hint.line).len <= size);
	buf_fini(&out);
	return 0;
}
