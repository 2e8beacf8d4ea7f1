/*
 * `migrate late` for one user or shared tree. On the main loop.
 */
#ifndef SERVER_MIGRATE_LATE_JOB_H
#define SERVER_MIGRATE_LATE_JOB_H

#include "server/migration/migrate/migrator.h"

struct late_job;

/*
 * Copies `name`, `shared`, `from`, `reader`, `password` and `merge` of the
 * request. Without `shared`, the name is a user's or else a shared tree's. The
 * outcome is FETCHED, FAILED or UNKNOWN; the totals count what this job stored.
 */
struct late_job *late_job_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner);

/* Makes `done` come soon. */
void late_job_stop(struct late_job *job);

#endif
