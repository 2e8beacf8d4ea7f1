/*
 * An inspection whose messages are in memory.
 */
#include "node/bodies/excerpts.h"

#include "base/mem.h"
#include "node/bodies/inspection.h"

struct running {
	const struct excerpts *batch;
	struct inspected *messages;
};

static enum err read_bytes(void *arg, const struct inspected *message,
			   uint64_t offset, size_t len, struct buf *out)
{
	const struct running *r = arg;
	const struct excerpt *excerpt = &r->batch->list[message - r->messages];

	buf_add(out, excerpt->bytes.data + offset, len);
	return ERR_NONE;
}

static bool take(void *arg, size_t index, struct slice result)
{
	const struct running *r = arg;

	return r->batch->take(r->batch->arg, index, result);
}

enum err excerpts_run(struct excerpts *batch, uint64_t user)
{
	struct running r = { batch, mem_zalloc(batch->count,
					       sizeof(struct inspected)) };
	struct inspection all = { .kind = batch->kind,
				  .common = batch->common,
				  .messages = r.messages,
				  .count = batch->count,
				  .result_max = batch->result_max,
				  .user = user,
				  .read = read_bytes,
				  .take = take,
				  .arg = &r,
				  .done = batch->done };
	enum err err;

	for (size_t i = batch->done; i < batch->count; i++)
		r.messages[i] = (struct inspected){
			.hash = batch->list[i].hash,
			.size = batch->list[i].bytes.len,
			.mailbox = batch->list[i].mailbox,
			.uid = batch->list[i].uid,
		};
	err = inspection_run(&all);
	mem_free(r.messages);
	batch->done = all.done;
	if (err != ERR_CANNOT)
		return err;
	batch->list[batch->done++].has_failed = true;
	return ERR_NONE;
}
