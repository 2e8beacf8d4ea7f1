/*
 * Nothing is stored: a failure harms nobody else, so a restart may try again.
 */
#include "io/sandbox/failures.h"

#include <stdatomic.h>
#include <stdio.h>

#include "base/log_event.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/clock.h"
#include "io/crash/crashes.h"

struct failed_job {
	uint64_t key;
	uint64_t mailbox;
	const char *kind;
	const char *reason;
	unsigned mishaps;
};

/* tidy: allow globals: workers belong to the process */
static struct {
	pthread_mutex_t lock;
	atomic_size_t added; /* to `jobs`, which is a ring */
	struct failed_job jobs[JOB_FAILURES_KEPT];
	struct job_failures shown;
	uint64_t recent_until_ms;
} failures = { .lock = PTHREAD_MUTEX_INITIALIZER };

static struct failed_job *find(const struct in_hand *work)
{
	size_t count = failures.added;

	for (size_t i = 0; i < count && i < JOB_FAILURES_KEPT; i++) {
		struct failed_job *job = &failures.jobs[i];

		if (job->key == work->subject.key && job->kind == work->task &&
		    job->mailbox == work->subject.mailbox)
			return job;
	}
	return NULL;
}

static void show(const struct in_hand *work, const char *reason)
{
	failures.shown.total++;
	failures.shown.last = *work;
	failures.shown.reason = reason;
	failures.recent_until_ms =
		clock_mono_ms(io_clock()) + UINT64_C(1000) * CRASHES_RECENT_S;
}

void job_failures_add(const struct in_hand *work, const char *reason,
		      bool is_temporary)
{
	unsigned mishaps = is_temporary ? 1 : JOB_MISHAPS;
	struct log_event event;
	struct failed_job *job;

	mutex_lock(&failures.lock);
	job = find(work);
	if (job)
		job->mishaps += mishaps;
	else if (work->subject.key != 0)
		failures.jobs[failures.added++ % JOB_FAILURES_KEPT] =
			(struct failed_job){ work->subject.key,
					     work->subject.mailbox, work->task,
					     reason, mishaps };
	show(work, reason);
	mutex_unlock(&failures.lock);
	log_event_begin(&event, "job_failed");
	log_event_str(&event, "task", work->task);
	log_event_str(&event, "reason", reason);
	crashes_log_subject(&event, &work->subject);
	log_event_write(&event, LOG_LEVEL_ERROR);
}

bool job_failures_forbid(const struct in_hand *work)
{
	const struct failed_job *job;
	bool forbid;

	if (crashes_set_aside(work))
		return true;
	if (failures.added == 0)
		return false;
	mutex_lock(&failures.lock);
	job = find(work);
	forbid = job && job->mishaps >= JOB_FAILURES_MAX * JOB_MISHAPS;
	if (forbid)
		show(work, job->reason);
	mutex_unlock(&failures.lock);
	return forbid;
}

void job_failures_set_fault(struct slice fault)
{
	bool is_new;

	fault = fault.len ? slice_first(fault, JOB_FAULT_SIZE - 1)
			  : SLICE_LIT("");
	mutex_lock(&failures.lock);
	is_new = !slice_eq(fault, slice_str(failures.shown.fault));
	(void)snprintf(failures.shown.fault, JOB_FAULT_SIZE, "%.*s",
		       SLICE_FMT(fault));
	mutex_unlock(&failures.lock);
	if (is_new && fault.len > 0)
		LOG_ERROR("sandbox: %.*s", SLICE_FMT(fault));
}

struct job_failures job_failures_get(void)
{
	struct job_failures copy;

	mutex_lock(&failures.lock);
	copy = failures.shown;
	copy.are_recent = clock_mono_ms(io_clock()) < failures.recent_until_ms;
	mutex_unlock(&failures.lock);
	return copy;
}
