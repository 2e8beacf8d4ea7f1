/*
 * Email submissions (RFC 8621 section 7). The index keeps the latest ones, each
 * as the JSON of what cannot be derived.
 */
#ifndef JMAP_SUBMISSION_H
#define JMAP_SUBMISSION_H

#include "jmap/steps.h"

/* The whole object; takes the reference to `record`. */
json_t *jmap_submission_json(uint64_t number, json_t *record);

/* Reads them all into `job->personal` (personal.h). */
void jmap_submissions_read(struct jmap_job *job, jmap_step *next);

#endif
