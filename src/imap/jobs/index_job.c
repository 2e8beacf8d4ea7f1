/*
 * The result is an array of trigrams, or one byte for an overflow.
 */
#include "imap/jobs/index_job.h"

#include "mail/inspect.h"

static enum err index_one(void *arg, struct inspect_item *item,
			  struct buf *result)
{
	const struct mime_part *root = NULL;
	enum err err = inspect_root(item, &root);
	struct trigram_list list;

	if (err)
		return err;
	trigrams_begin(arg, root, item->documents);
	for (bool done = false; !err && !done;)
		err = trigrams_step(arg, inspect_read, item, &done);
	list = trigrams_result(arg);
	if (list.overflow)
		buf_add_octet(result, 0);
	else
		buf_add(result, list.at, list.count * sizeof(*list.at));
	return err;
}

static bool index_all(struct sandbox_job *job, struct buf *result)
{
	struct trigrams *trigrams = trigrams_new();
	bool succeeded = inspect_all(job, index_one, trigrams, result);

	trigrams_free(&trigrams);
	return succeeded;
}

const struct job_kind imap_index_job = { .name = "indexing", .run = index_all };

bool index_job_decode(struct slice result, struct buf *memory,
		      struct trigram_list *list_r)
{
	buf_set(memory, result);
	*list_r = (struct trigram_list){ (const void *)memory->data,
					 result.len / sizeof(uint32_t),
					 result.len == 1 };
	for (size_t i = 0; i < list_r->count; i++)
		if (list_r->at[i] >= TRIGRAMS_POSSIBLE)
			return false;
	return list_r->overflow || (result.len % sizeof(uint32_t) == 0 &&
				    list_r->count <= TRIGRAMS_MESSAGE_MAX);
}
