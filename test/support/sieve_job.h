/*
 * sieve_run by way of the job's codec and checks, in this process.
 */
#ifndef TEST_SUPPORT_SIEVE_JOB_H
#define TEST_SUPPORT_SIEVE_JOB_H

#include "base/panic.h"
#include "sieve/job/job.h"

struct local_sieve_job {
	struct sandbox_job job;
	struct sieve_call call;
	enum err err;
};

static inline bool local_sieve_ask(struct sandbox_job *job,
				   struct slice question, struct buf *answer)
{
	struct local_sieve_job *local =
		container_of(job, struct local_sieve_job, job);

	buf_clear(answer);
	local->err = sieve_call_answer(&local->call, question, answer);
	return !local->err;
}

/* The host must accept every result of an honest worker. */
static inline enum err sieve_run_as_job(struct sieve_script *const *scripts,
					size_t count,
					const struct sieve_message *message,
					const struct sieve_env *env,
					struct sieve_result *result_r)
{
	struct local_sieve_job local = {
		.call = { .scripts = scripts,
			  .count = count,
			  .message = message,
			  .env = env,
			  .result = result_r },
	};
	struct buf input = { 0 };
	struct buf out = { 0 };

	if (!env->host)
		return sieve_run(scripts, count, message, env, result_r);
	*result_r = (struct sieve_result){ 0 };
	sieve_call_begin(&local.call, &input);
	local.job = (struct sandbox_job){ buf_slice(&input), local_sieve_ask };
	if (sieve_job.run(&local.job, &out))
		MUST(sieve_call_take(&local.call, buf_slice(&out)));
	else if (!local.err)
		local.err = ERR_BUSY; /* work_trial */
	sieve_call_fini(&local.call);
	buf_fini(&input);
	buf_fini(&out);
	return local.err;
}

#endif
