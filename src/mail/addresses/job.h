/*
 * The job that parses the address fields which the node has deferred while it
 * split a new message (envelope.h).
 */
#ifndef MAIL_ADDRESSES_JOB_H
#define MAIL_ADDRESSES_JOB_H

#include "base/sandbox/job.h"
#include "mail/structure.h"

#define MAIL_ADDRESS_JOB_RESULT_MAX MAIL_STRUCTURE_CACHED_MAX

/* Its result is empty if the addresses are too many for a cached structure. */
extern const struct job_kind mail_address_job;

/* Appends the job's input. */
void mail_address_job_begin(const struct mail_deferred *deferred,
			    struct buf *input);

/*
 * Completes the envelopes, whose arena gets a copy of the result. False: it is
 * malformed, and they are of no use.
 */
bool mail_address_job_take(const struct mail_deferred *deferred,
			   struct arena *arena, struct slice result);

#endif
