/*
 * sieve_run as a job of the sandbox (docs/design/sandbox.md). The host's
 * functions fit those of struct sandbox_call, with the call as `arg`.
 */
#ifndef SIEVE_JOB_JOB_H
#define SIEVE_JOB_JOB_H

#include "base/sandbox/job.h"
#include "sieve/sieve.h"

#define SIEVE_JOB_RESULT_MAX ((size_t)128 << 20)

extern const struct job_kind sieve_job;

/* From a header to the result of sieve_reply_subject. */
extern const struct job_kind sieve_subject_job;

struct sieve_call {
	/* the arguments of sieve_run; env->host is set, *result zeroed */
	struct sieve_script *const *scripts;
	size_t count;
	const struct sieve_message *message;
	const struct sieve_env *env;
	struct sieve_result *result;

	/* private: what the scripts that the worker was given can do */
	unsigned needs;
	unsigned powers;
	struct buf recipients;
	struct buf included; /* their digests */
};

/* Appends the job's input. */
void sieve_call_begin(struct sieve_call *call, struct buf *input);

/* Asks env->host. Its errors that end a run are returned. */
must_use enum err sieve_call_answer(void *arg, struct slice question,
				    struct buf *out);

/* False: it is malformed, or has an action that no script could have taken. */
bool sieve_call_take(void *arg, struct slice bytes);

/* Leaves the result. */
void sieve_call_fini(struct sieve_call *call);

#endif
