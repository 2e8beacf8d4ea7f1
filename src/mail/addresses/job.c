/*
 * The input has the value of each field, and the result its list.
 */
#include "mail/addresses/job.h"

#include "base/pack.h"

static bool parse_fields(struct sandbox_job *job, struct buf *result)
{
	struct unpack in = unpack_of(job->input);
	struct arena arena = { 0 };

	while (in.rest.len > 0) {
		struct mail_address *list = NULL;

		(void)mail_address_parse(unpack_bytes(&in, SIZE_MAX), &arena,
					 &list);
		mail_structure_encode_list(list, result);
		arena_clear(&arena);
	}
	if (result->len > MAIL_ADDRESS_JOB_RESULT_MAX)
		buf_clear(result);
	arena_fini(&arena);
	return unpack_end(&in);
}

const struct job_kind mail_address_job = { .name = "addressing",
					   .run = parse_fields };

void mail_address_job_begin(const struct mail_deferred *deferred,
			    struct buf *input)
{
	for (const struct mail_deferred_field *field = deferred->first; field;
	     field = field->next)
		pack_bytes(input, field->value);
}

bool mail_address_job_take(const struct mail_deferred *deferred,
			   struct arena *arena, struct slice result)
{
	struct unpack in = unpack_of(arena_slice(arena, result));

	for (struct mail_deferred_field *field = deferred->first; field;
	     field = field->next)
		field->list = mail_structure_decode_list(&in, arena);
	if (!unpack_end(&in))
		return false;
	mail_deferred_finish(deferred);
	return true;
}
