/*
 * Searches the old copies of migrated trees in turn, so that `status` reports
 * late mail. Only the directory's leader does this. On the main loop.
 */
#ifndef SERVER_HEALTH_LATE_WATCH_H
#define SERVER_HEALTH_LATE_WATCH_H

#include "server/health/trouble_checks.h"

extern const struct job_type late_watch_job;

/* Names the tree in which the last search has found late mail. */
trouble_check_fn late_watch_check;

/* Says why the last searches have all failed. */
trouble_check_fn late_watch_check_searches;

#endif
