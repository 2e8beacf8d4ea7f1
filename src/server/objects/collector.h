/*
 * Deletes the objects that no mail group lists. docs/design/buckets/jobs.md
 * says why that needs no clock.
 */
#ifndef SERVER_OBJECTS_COLLECTOR_H
#define SERVER_OBJECTS_COLLECTOR_H

#include "server/objects/job.h"

#define COLLECTOR_BATCH_MAX 100000 /* objects that are judged together */

struct collector;

/* Any doubt ends it. `report` is borrowed, and gets failures and a pause. */
must_use struct flow_next collector_run(struct flow *parent,
					struct collector **collector_r,
					struct bucket_report *report,
					const bool *yields, unsigned next);

/* In step `next`, after any result. It completes the report, and frees. */
void collector_end(struct collector **collectorp);

#endif
