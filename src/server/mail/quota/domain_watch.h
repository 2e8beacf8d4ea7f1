/*
 * On the directory's leader: counts the domains that have a quota again and
 * again, and marks those that are full. On the main loop.
 */
#ifndef SERVER_QUOTA_DOMAIN_WATCH_H
#define SERVER_QUOTA_DOMAIN_WATCH_H

#include <stdbool.h>

struct domain_watch;
struct node;

struct domain_watch *domain_watch_new(struct node *node);
void domain_watch_stop(struct domain_watch *watch);
bool domain_watch_is_busy(const struct domain_watch *watch);
void domain_watch_free(struct domain_watch **watchp);

#endif
