/*
 * What a worker may return for PREVIEW and for JMAP.
 */
#include "base/panic.h"
#include "imap/jobs/preview_job.h"
#include "jmap/ids.h"
#include "jmap/jobs/reading_job.h"
#include "jmap/jobs/snippet_job.h"
#include "jmap/links.h"

#define BYTES_MAX 2000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_email(struct slice result)
{
	json_t *args = json_pack("{s[ss]}", "properties", "subject", "from");
	json_t *email = json_pack("{sb}", "id", true);
	struct arena arena = { 0 };
	size_t left = BYTES_MAX;
	const char *why;
	bool is_valid =
		jmap_reading_take(jmap_wants_parse(args, false, &arena, &why),
				  result, &left, email);

	MUST(json_is_true(json_object_get(email, "id")));
	MUST(json_object_size(email) == (is_valid && left > 0 ? 3 : 1));
	MUST(is_valid ? left == 0 || left + result.len <= BYTES_MAX
		      : left == BYTES_MAX);
	arena_fini(&arena);
	json_decref(email);
	json_decref(args);
}

static void check_snippet(struct slice result)
{
	json_t *snippet = json_object();
	const char *name;
	json_t *html;

	MUST(jmap_snippet_take(result, snippet) ||
	     json_object_size(snippet) == 0);
	JMAP_EACH_MEMBER (snippet, name, html)
		MUST(!strstr(json_string_value(html), "<s"));
	json_decref(snippet);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice result = slice_of(data, size);

	check_email(result);
	check_snippet(result);
	MUST(!imap_preview_is_valid(result) || slice_find(result, 0) == size);
	MUST(!jmap_links_are_valid(result) || size <= JMAP_LINKS_BYTES_MAX);
	return 0;
}
