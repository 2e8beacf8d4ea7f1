/*
 * Runs jobs in worker processes that have no files, network or keys
 * (docs/design/sandbox.md). Without sandbox_start, as in the simulator and in
 * murderctl, a job runs on the calling thread.
 */
#ifndef IO_SANDBOX_SANDBOX_H
#define IO_SANDBOX_SANDBOX_H

#include "base/crash/in_hand.h"
#include "base/err.h"
#include "base/sandbox/job.h"

#define SANDBOX_CPU_MS 5000 /* of a job, besides sandbox_call.more_cpu_ms */
#define SANDBOX_MEMORY_MAX (512UL << 20) /* of a worker */
#define SANDBOX_QUESTION_MAX ((size_t)1 << 20)

struct sandbox_outcome {
	const char *reason; /* of ERR_CANNOT; else NULL */
	uint64_t cpu_ms;    /* about; 0 for a short job */
};

struct sandbox_call {
	const struct job_kind *kind;
	struct slice input;
	size_t result_max;    /* bytes */
	uint64_t more_cpu_ms; /* for a large input */

	/*
	 * What a failure is reported for. With a key, a job of this kind, key
	 * and mailbox is not tried again after JOB_FAILURES_MAX failures.
	 */
	struct work_subject subject;
	bool is_trial; /* a failure is not reported: the caller splits the job
			*/

	/* If this is set, ERR_CANNOT is expected, and is not reported. */
	struct sandbox_outcome *outcome;

	/*
	 * Appends the answer to a question, which is outside input, and may be
	 * asked again. ERR_SYNTAX: it is malformed, so the job fails. Any other
	 * error ends the call with that error. NULL: the job asks nothing.
	 */
	enum err (*answer)(void *arg, struct slice question, struct buf *out);

	/*
	 * Checks and copies the result, which is outside input. It is called at
	 * most once. False: it is malformed, so the job fails.
	 */
	bool (*take)(void *arg, struct slice result);

	bool (*is_unwanted)(void *arg); /* polled in a long job; or NULL */
	void *arg;
};

/*
 * Blocks, so never on a loop. A long job leaves its place in the pool to others
 * (io_pool_step_aside).
 *
 *   ERR_CANNOT       the job has crashed, overrun or lied, now or too often
 *                    before, and would on another node too; this is reported
 *   ERR_UNAVAILABLE  there is no worker now; try later or elsewhere
 *   ERR_CANCELLED    is_unwanted
 */
must_use enum err sandbox_run(const struct sandbox_call *call);

/* For a kind with a program: is it installed, and can it be confined? */
bool sandbox_can_run(const struct job_kind *kind);

/* Before any thread. The program must call sandbox_serve (serve.h). */
void sandbox_start(void);

/* Ends workers that are not needed. Call it every few seconds, off the loops.
 */
void sandbox_trim(void);

/* After the last job. */
void sandbox_stop(void);

#endif
