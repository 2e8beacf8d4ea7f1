/*
 * The jobs that have failed in this process. For any thread.
 */
#ifndef IO_SANDBOX_FAILURES_H
#define IO_SANDBOX_FAILURES_H

#include "base/crash/in_hand.h"

#define JOB_FAILURES_MAX 3     /* then a job is not tried again */
#define JOB_MISHAPS 8          /* temporary failures count as one */
#define JOB_FAILURES_KEPT 4096 /* subjects; the oldest is forgotten */
#define JOB_FAULT_SIZE 128

struct job_failures {
	uint64_t total;      /* those that were not tried again included */
	bool are_recent;     /* the last was within CRASHES_RECENT_S */
	struct in_hand last; /* its task is the name of the kind */
	const char *reason;
	char fault[JOB_FAULT_SIZE]; /* of the last start of a worker; or empty
				     */
};

/* Counts and logs one. `reason` is a string literal. */
void job_failures_add(const struct in_hand *work, const char *reason,
		      bool is_temporary);

/* True: it must not be tried, which counts as a failure. */
bool job_failures_forbid(const struct in_hand *work);

/* What was wrong at a worker's start; empty: nothing. Logs a change. */
void job_failures_set_fault(struct slice fault);

/* A copy of the present state. */
struct job_failures job_failures_get(void);

#endif
