/*
 * What the jobs for objects share. They are flows of the main loop, and need
 * node->objects. See docs/design/buckets/jobs.md.
 */
#ifndef SERVER_OBJECTS_JOB_H
#define SERVER_OBJECTS_JOB_H

#include <jansson.h>

#include "node/flow/flow.h"
#include "node/objects/objects.h"

#define JOB_PROBLEMS_MAX 20 /* that are listed; all are counted */

/* How long an object stays after its last message has gone. */
#define OBJECT_GRACE_MS (7ull * 24 * 3600 * 1000)

/* Zeroed at first. */
struct bucket_report {
	uint64_t bodies; /* that have moved to the bucket */
	uint64_t bytes;  /* written */
	uint64_t objects;
	uint64_t repacked; /* bodies */
	uint64_t deleted;  /* objects */
	uint64_t problem_count;
	json_t *problems; /* strings; or NULL */
	struct buf pause; /* why the collector has deleted nothing */
};

/* Leaves it zeroed. */
void bucket_report_fini(struct bucket_report *report);

/* Something was left undone. The first ones are also logged. */
void bucket_report_problem(struct bucket_report *report, const char *fmt, ...)
	printf_like(2, 3);

/* An object with a key for each member; "pause" only if there is one. */
json_t *bucket_report_json(const struct bucket_report *report);

/* Adds the counts and problems of such an object. */
void bucket_report_add(struct bucket_report *report, const json_t *other);

/* A flow that another one waits for. */
struct bucket_job {
	struct flow flow;
	struct flow *parent;
	struct s3_call call; /* the last request; freed when the job ends */
	struct buf why;      /* of its failure; may be empty */
	bool spares_health;  /* its reads are not of mail: see objects_note_read
			      */

	/* private */
	char *page; /* of a listing: the next; NULL before and after it */
	enum s3_method method;
	bool is_timed;
	uint64_t sent_ms;
};

/* Not while it runs. */
void bucket_job_fini(struct bucket_job *job);

/* Runs `table` with `owner` as flow->owner. Its result is that of the wait. */
must_use struct flow_next bucket_job_run(struct flow *parent,
					 struct bucket_job *job, void *owner,
					 const struct flow_table *table,
					 unsigned next);

/* For a step of the job. A failure sets `why`. */
must_use struct flow_next bucket_job_request(struct bucket_job *job,
					     const struct s3_request *request,
					     unsigned next);

/*
 * The same for the next page of a listing. Other requests may come between two
 * pages. After the last, a listing begins again.
 */
must_use struct flow_next bucket_job_list(struct bucket_job *job,
					  const char *folder, unsigned next);

/* Of the folder with the objects of this prefix. */
must_use struct flow_next
bucket_job_list_objects(struct bucket_job *job, uint64_t prefix, unsigned next);

static inline bool bucket_job_has_pages(const struct bucket_job *job)
{
	return job->page != NULL;
}

/* For a step of the job: ends it with this reason. */
must_use struct flow_next bucket_job_fail(struct bucket_job *job, enum err err,
					  const char *fmt, ...)
	printf_like(3, 4);

/* The monotonic clock of the main loop. */
static inline uint64_t bucket_job_now_ms(const struct node *node)
{
	return clock_mono_ms(io_loop_clock(node->main));
}

/* The time of its last reply: by the store's clock, if that has sent it. */
int64_t bucket_job_store_time_s(const struct bucket_job *job);

/* Why the job has failed. Valid until it runs again. */
const char *bucket_job_why(struct bucket_job *job);

#endif
