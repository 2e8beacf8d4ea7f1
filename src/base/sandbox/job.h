/*
 * A job of the sandbox (docs/design/sandbox.md): a pure function from bytes to
 * bytes, which may ask its host questions.
 */
#ifndef BASE_SANDBOX_JOB_H
#define BASE_SANDBOX_JOB_H

#include <stdbool.h>

#include "base/buf.h"

struct job {
	struct slice input; /* valid until the job ends */

	/*
	 * Replaces `answer` with the host's. False: the host has given up; the
	 * job should end soon, and its result does not matter.
	 */
	bool (*ask)(struct job *job, struct slice question, struct buf *answer);

	/* NULL, or what the last job of this kind has left here: a cache. */
	void *kept;
};

struct job_kind {
	const char *name; /* unique; operators see it: "indexing" */

	/* Appends the result. False: it has failed, as if by a crash. */
	bool (*run)(struct job *job, struct buf *result);

	void (*forget)(void *kept); /* NULL if it keeps nothing */
};

#endif
