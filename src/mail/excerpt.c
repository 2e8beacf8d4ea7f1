/*
 * The worker's side of excerpt.h.
 */
#include "mail/excerpt.h"

struct serving {
	excerpt_each *each;
	void *arg;
	struct buf bytes;
};

static enum err serve_one(void *arg, struct inspect_item *item,
			  struct buf *result)
{
	struct serving *s = arg;
	enum err err;

	buf_clear(&s->bytes);
	err = inspect_read(item, 0, (size_t)item->size, &s->bytes);
	if (!err && !s->each(s->arg, buf_slice(&s->bytes), result))
		err = ERR_INVALID;
	return err;
}

bool excerpts_serve(struct sandbox_job *job, excerpt_each *each, void *arg,
		    struct buf *result)
{
	struct serving serving = { .each = each, .arg = arg };
	bool succeeded = inspect_all(job, serve_one, &serving, result);

	buf_fini(&serving.bytes);
	return succeeded;
}
