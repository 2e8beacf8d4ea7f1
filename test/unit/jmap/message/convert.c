/*
 * Whole conversions in memory.
 */
#include "convert.h"

#include "base/panic.h"

json_t *convert_all_args(void)
{
	return json_loads(
		"{\"fetchAllBodyValues\": true, \"properties\": [\"headers\","
		"\"messageId\", \"inReplyTo\", \"references\", \"sender\","
		"\"from\", \"to\", \"cc\", \"bcc\", \"replyTo\", \"subject\","
		"\"sentAt\", \"hasAttachment\", \"preview\", \"bodyValues\","
		"\"textBody\", \"htmlBody\", \"attachments\","
		"\"bodyStructure\", \"header:To:asGroupedAddresses:all\","
		"\"header:List-Post:asURLs\"], \"bodyProperties\": ["
		"\"partId\", \"blobId\", \"size\", \"headers\", \"name\","
		"\"type\", \"charset\", \"disposition\", \"cid\","
		"\"language\", \"location\", \"subParts\","
		"\"header:Content-Type:asText\"]}",
		0, NULL);
}

json_t *convert_read(struct slice message, const json_t *args, size_t step,
		     size_t max_bytes)
{
	struct arena arena = { 0 };
	const char *why;
	struct jmap_wants *wants = jmap_wants_parse(args, true, &arena, &why);
	struct jmap_reading *reading;
	json_t *email = json_object();
	uint64_t end = 0;

	MUST(wants);
	reading = jmap_reading_new(wants, mime_parse(message, &arena),
				   SLICE_LIT("B"), max_bytes);
	for (size_t i = 0; i < jmap_reading_count(reading); i++) {
		struct mail_range range = jmap_reading_range(reading, i);
		struct slice rest = slice_first(
			slice_from(message, range.offset), range.len);

		MUST(range.len > 0 && rest.len == range.len);
		MUST(range.offset >= end);
		end = range.offset + range.len;
		for (; rest.len > 0; rest = slice_from(rest, step))
			jmap_reading_feed(reading, i, slice_first(rest, step));
	}
	if (!jmap_reading_finish(reading, email)) {
		MUST(json_object_size(email) == 0);
		json_decref(email);
		email = NULL;
	}
	jmap_reading_free(&reading);
	arena_fini(&arena);
	return email;
}

/* Predictable, so that a test can put the boundary into a text. */
static void fill_zeroes(struct random *random unused_arg, void *out, size_t len)
{
	memset(out, 0, len);
}

bool convert_write(const json_t *create, json_t *invalid, struct buf *out)
{
	struct arena arena = { 0 };
	struct jmap_draft *draft = jmap_draft_parse(create, &arena, invalid);
	size_t count = draft ? jmap_draft_blob_count(draft) : 0;
	struct slice *blobs = arena_zalloc(&arena, count + 1, sizeof(*blobs));
	struct random random = { fill_zeroes };
	struct jmap_draft_context context = {
		.now_s = 1000000000,
		.domain = SLICE_LIT("example.org"),
		.random = &random,
		.blobs = blobs,
	};

	for (size_t i = 0; i < count; i++)
		blobs[i] = jmap_draft_blob_id(draft, i);
	if (draft)
		jmap_draft_write(draft, &context, out);
	arena_fini(&arena);
	return draft != NULL;
}
