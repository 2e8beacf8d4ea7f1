/*
 * Has the sandbox interpret calendar objects and cards (calendar_job.h). These
 * calls block, so never on a loop.
 *
 * ERR_CORRUPT: the job has failed for this item, now or too often before.
 * ERR_UNAVAILABLE: there is no worker now.
 */
#ifndef SERVER_DAV_SANDBOX_CALENDAR_CALL_H
#define SERVER_DAV_SANDBOX_CALENDAR_CALL_H

#include "server/protocols/dav/sandbox/calendar_job.h"

/* What a client or the log is told after ERR_CORRUPT. */
#define CALENDAR_FAILED "the server has failed to process the data"

/* A batch takes no further item after so many bytes. */
#define CALENDAR_BATCH_BYTES ((size_t)128 * 1024)

/* CPU time, besides SANDBOX_CPU_MS. */
#define CALENDAR_MS_PER_KIB 4
#define CALENDAR_BOOKING_MS 10000

struct calendar_call {
	struct calendar_request request;
	struct arena *arena;                /* for the results */
	const struct itip_context *context; /* NULL: no address is looked up */
	/* Addresses that jobs have asked about, and later ones get; or NULL. */
	struct buf *asked;
	struct buf *joined;         /* with `joins`; only workers read it */
	struct vobject_query *busy; /* takes the periods of BUSY_TIME */

	/* These last for a report. */
	uint64_t steps;
	size_t suspects; /* items of a failed batch, which run one by one */
};

/* Returns the error of the item's result. */
must_use enum err calendar_run(struct calendar_call *call,
			       struct calendar_item *item);

/*
 * Gives results to the first items, and returns how many: at least one of up to
 * CALENDAR_BATCH_MAX.
 */
must_use size_t calendar_run_some(struct calendar_call *call,
				  struct calendar_item *items, size_t count);

#endif
