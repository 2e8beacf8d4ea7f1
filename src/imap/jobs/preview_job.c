/*
 * An excerpt has the size, subtype, encoding and parameters of a part, and the
 * start of its body.
 */
#include "imap/jobs/preview_job.h"

#include "base/pack.h"
#include "base/text/unicode.h"

void imap_preview_add_excerpt(const struct mime_part *part, struct slice bytes,
			      struct buf *out)
{
	pack_var(out, mime_part_size(part));
	pack_bytes(out, part->subtype);
	pack_bytes(out,
		   part->encoding.data ? part->encoding : SLICE_LIT("7bit"));
	pack_var(out, part->params.count);
	for (uint32_t i = 0; i < part->params.count; i++) {
		pack_bytes(out, part->params.list[i].name);
		pack_bytes(out, part->params.list[i].value);
	}
	buf_add_slice(out, bytes);
}

static bool make_one(void *arena, struct slice bytes, struct buf *result)
{
	struct mime_part part = { .type = SLICE_LIT("text") };
	struct mail_params *params = &part.params;
	struct unpack in = unpack_of(bytes);

	part.body_end = unpack_var(&in, UINT64_MAX);
	part.subtype = unpack_bytes(&in, SIZE_MAX);
	part.encoding = unpack_bytes(&in, SIZE_MAX);
	params->count = (uint32_t)unpack_var(&in, in.rest.len);
	params->list =
		arena_zalloc(arena, params->count, sizeof(*params->list));
	for (uint32_t i = 0; i < params->count; i++) {
		params->list[i].name = unpack_bytes(&in, SIZE_MAX);
		params->list[i].value = unpack_bytes(&in, SIZE_MAX);
	}
	mail_preview(&part, in.rest, result);
	return unpack_ok(&in);
}

static bool run(struct sandbox_job *job, struct buf *result)
{
	struct arena arena = { 0 };
	bool succeeded = excerpts_serve(job, make_one, &arena, result);

	arena_fini(&arena);
	return succeeded;
}

const struct job_kind imap_preview_job = { .name = "previewing", .run = run };

bool imap_preview_is_valid(struct slice result)
{
	for (size_t i = 0; i < result.len; i++)
		if (result.data[i] < ' ')
			return false;
	return result.len <= IMAP_PREVIEW_MAX && utf8_valid(result);
}
