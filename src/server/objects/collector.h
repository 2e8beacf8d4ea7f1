/*
 * Deletes the objects that no mail group lists. docs/design/buckets/jobs.md
 * says why that needs no clock.
 */
#ifndef SERVER_OBJECTS_COLLECTOR_H
#define SERVER_OBJECTS_COLLECTOR_H

#include "server/objects/job.h"

#define COLLECTOR_BATCH_MAX 100000 /* objects that are judged together */

struct collector;

/* `report` is borrowed. Freeing takes NULL. */
struct collector *collector_new(struct bucket_report *report);
void collector_free(struct collector **collectorp);

/* It runs once. Any doubt ends it. The report gets failures and a pause. */
must_use struct flow_next collector_run(struct flow *parent,
					struct collector *collector,
					const bool *yields, unsigned next);

#endif
