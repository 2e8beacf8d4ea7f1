/*
 * On the directory's leader: records the moves of replicas that should begin,
 * and deletes those that have ended (docs/design/placement.md). The planner
 * carries them out. All calls are made on the main loop.
 */
#ifndef SERVER_PLACEMENT_BALANCER_H
#define SERVER_PLACEMENT_BALANCER_H

#include <stdbool.h>

struct balancer;
struct node;

/* Its life cycle (services.c). */
struct balancer *balancer_new(struct node *node);
void balancer_stop(struct balancer *balancer);
bool balancer_is_busy(const struct balancer *balancer);
void balancer_free(struct balancer **balancerp);

#endif
