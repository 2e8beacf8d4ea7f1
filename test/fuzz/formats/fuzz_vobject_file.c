/*
 * Exported files: every resource that is cut from one can be joined again.
 */
#include "base/panic.h"
#include "base/text/unicode.h"
#include "vobject/file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool take_object(void *join, struct slice text,
			const struct vobject_summary *summary, unsigned line,
			size_t total)
{
	MUST(utf8_valid(text) && summary->uid_len > 0 && line > 0 && total > 0);
	if (summary->kind != VOBJECT_CARD)
		MUST(vobject_join_add(join, text) == ERR_NONE);
	return true;
}

static void take_problem(void *join unused_arg, unsigned line, const char *text,
			 bool lost unused_arg)
{
	MUST(line > 0 && text[0] != '\0' && ascii_only(slice_str(text)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct vobject_join *join = vobject_join_new();
	struct vobject_file_handler handler = { take_object, take_problem,
						join };
	struct slice file = slice_of(data, size);
	struct buf title = { 0 }, out = { 0 };

	MUST(vobject_file_kind(file) <= VOBJECT_CARD);
	vobject_file_title(file, &title);
	vobject_file_split(file, &handler);
	vobject_join_finish(&join, buf_slice(&title), &out);
	MUST(utf8_valid(buf_slice(&out)));
	buf_fini(&title);
	buf_fini(&out);
	return 0;
}
