/*
 * What excerpts_run does, for tests of protocol cores. No job may fail.
 */
#ifndef TEST_SUPPORT_EXCERPTS_HERE_H
#define TEST_SUPPORT_EXCERPTS_HERE_H

#include "base/pack.h"
#include "base/panic.h"
#include "mail/excerpt.h"

struct excerpt_host {
	struct sandbox_job job;
	struct slice bytes;
};

static inline bool excerpt_host_answer(struct sandbox_job *job,
				       struct slice question,
				       struct buf *answer)
{
	struct slice bytes = container_of(job, struct excerpt_host, job)->bytes;
	struct unpack in = unpack_of(question);

	(void)unpack_var(&in, 0);
	bytes = slice_from(bytes, (size_t)unpack_var(&in, bytes.len));
	bytes = slice_first(bytes, (size_t)unpack_var(&in, bytes.len));
	MUST(unpack_end(&in));
	buf_clear(answer);
	pack_bytes(answer, bytes);
	return true;
}

static inline enum err excerpts_run_here(struct excerpts *batch)
{
	for (; batch->done < batch->count; batch->done++) {
		struct excerpt_host host = { { .ask = excerpt_host_answer },
					     batch->list[batch->done].bytes };
		struct buf input = { 0 };
		struct buf output = { 0 };
		struct slice result;
		struct unpack in;

		pack_bytes(&input, batch->common);
		pack_var(&input, 0);
		pack_var(&input, 1);
		pack_var(&input, host.bytes.len);
		pack_bytes(&input, SLICE_NONE);
		pack_bytes(&input, SLICE_NONE);
		host.job.input = buf_slice(&input);
		MUST(batch->kind->run(&host.job, &output));
		in = unpack_of(buf_slice(&output));
		result = unpack_bytes(&in, batch->result_max);
		MUST(unpack_end(&in));
		MUST(batch->take(batch->arg, batch->done, result));
		buf_fini(&input);
		buf_fini(&output);
	}
	return ERR_NONE;
}

#endif
