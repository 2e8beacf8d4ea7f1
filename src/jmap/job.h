/*
 * A job answers one HTTP request of a JMAP client that has logged in. It does
 * no I/O and reads no clock: it returns requests (port.h), and goes on when one
 * has been answered. Any thread may run it, one at a time.
 */
#ifndef JMAP_JOB_H
#define JMAP_JOB_H

#include "base/random.h"
#include "jmap/methods.h"
#include "jmap/port.h"
#include "jmap/route.h"

struct jmap_context;
struct email_table;

/*
 * Where the user's tables stay between requests (email/table.h). `name` is a
 * mailbox id, or the root for all of an account.
 */
struct jmap_shelf {
	/* False: another request has it. Else `put` must follow, also with
	 * NULL. */
	bool (*take)(const struct jmap_context *context, uint64_t name,
		     struct email_table **table_r);
	void (*put)(const struct jmap_context *context, uint64_t name,
		    struct email_table *table);
};

/* It outlives the job. The caller updates the times before each step. */
struct jmap_context {
	struct slice user;
	uint64_t user_id;
	struct slice base_url;
	struct slice hostname;
	uint64_t message_max;  /* bytes */
	uint64_t upload_quota; /* of the user's uploads; 0: no limit */
	struct slice push_key; /* of VAPID; empty: the server has none */
	struct random *random;
	const struct jmap_shelf *shelf; /* may be NULL */
	int64_t now_s;
	uint64_t mono_ms;
	void (*on_long_step)(void); /* called within it; may be NULL */
};

/* The bytes of one upload: maxSizeUpload. */
static inline uint64_t jmap_upload_max(const struct jmap_context *context)
{
	return context->upload_quota > 0 &&
			       context->upload_quota < context->message_max
		       ? context->upload_quota
		       : context->message_max;
}

#define JMAP_OUTCOME_TEXT_MAX 64 /* bytes with the 0; more is cut */

/* A method call that has ended, for logs and metrics. */
struct jmap_outcome {
	enum jmap_method method;
	const char *error; /* its static type; NULL: none */
	/* The first id that a /set has refused, and why; or the account. */
	char object[JMAP_OUTCOME_TEXT_MAX];
	char object_error[JMAP_OUTCOME_TEXT_MAX];
};

struct jmap_job;

/*
 * `body` is that of an API request, and is borrowed until the first step
 * returns. The caller has staged that of an upload.
 */
struct jmap_job *jmap_job_new(const struct jmap_context *context,
			      const struct jmap_route *route,
			      struct slice body);

/* At any time but during a step. *jobp may be NULL, and becomes NULL. */
void jmap_job_free(struct jmap_job **jobp);

/* Runs up to the next request. NULL: the job has ended. */
struct jmap_ask *jmap_job_step(struct jmap_job *job);

/*
 * After the end. If the job has used JMAP_ASK_SEND, the status says whether the
 * stream is complete (200).
 */
const struct http_response *jmap_job_response(const struct jmap_job *job);

/* Why it has failed, or NULL. */
const char *jmap_job_refusal(const struct jmap_job *job);

/* The calls that have ended so far. */
size_t jmap_job_outcomes(const struct jmap_job *job,
			 const struct jmap_outcome **outcomes_r);

/* An estimate of the bytes that it holds. */
size_t jmap_job_memory(const struct jmap_job *job);

#endif
