/*
 * Searches the old copies of migrated trees in turn, so that `status` reports
 * late mail. Only the directory's leader does this. On the main loop.
 */
#ifndef SERVER_HEALTH_LATE_WATCH_H
#define SERVER_HEALTH_LATE_WATCH_H

#include "server/health/trouble_checks.h"

struct late_watch;

/* The service. It may be freed once it is stopped and no longer busy. */
struct late_watch *late_watch_new(struct node *node);
void late_watch_stop(struct late_watch *watch);
bool late_watch_is_busy(const struct late_watch *watch);
void late_watch_free(struct late_watch **watchp);

/* Names the tree in which the last search has found late mail. */
trouble_check_fn late_watch_check;

/* Says why the last searches have all failed. */
trouble_check_fn late_watch_check_searches;

#endif
