/*
 * A job of the sandbox (docs/design/sandbox.md): a pure function from bytes to
 * bytes, which may ask its host questions. It frees all that it allocates, and
 * empties the caches of libraries: a worker wipes only freed memory.
 */
#ifndef BASE_SANDBOX_JOB_H
#define BASE_SANDBOX_JOB_H

#include <stdbool.h>

#include "base/buf.h"

struct sandbox_job {
	struct slice input; /* valid until the job ends */

	/*
	 * Replaces `answer` with the host's. False: the host has given up; the
	 * job should end soon, and its result does not matter.
	 */
	bool (*ask)(struct sandbox_job *job, struct slice question,
		    struct buf *answer);
};

struct job_kind {
	const char *name; /* unique; operators see it: "indexing" */

	/* Appends the result. False: it has failed, as if by a crash. */
	bool (*run)(struct sandbox_job *job, struct buf *result);

	/*
	 * Instead, the path and arguments of a filter, which reads all its
	 * input before it writes. Its output is cut at the limit of a result.
	 */
	const char *const *program;
};

#endif
