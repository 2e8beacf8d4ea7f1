/*
 * The worker's side of the sandbox.
 */
#ifndef IO_SANDBOX_SERVE_H
#define IO_SANDBOX_SERVE_H

#include "base/sandbox/job.h"

/* argv[0] of a worker, and its name in ps. */
#define SANDBOX_PROGRAM "murder-sandbox"

/* In the environment of a worker that loads only the common charsets. */
#define SANDBOX_LEAN "MURDER_LEAN"

/* Names the kind whose program the worker is to become. */
#define SANDBOX_BECOME "MURDER_BECOME"

/* Call it first. It returns only in a worker that is to serve jobs. */
void sandbox_become(const struct job_kind *const *kinds, size_t count);

/*
 * Loads the C library's charset modules. A converter that needs one must
 * be open, as that shows where they are. `warning` names one that fails.
 */
void sandbox_load_charsets(struct buf *warning);

/*
 * Confines the process, and runs the jobs that arrive on standard input.
 * `warning` is for the node to report, and is freed. Returns the exit status.
 */
int sandbox_serve(const struct job_kind *const *kinds, size_t count,
		  struct buf *warning);

#endif
