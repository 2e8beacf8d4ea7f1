/*
 * Reads the file monitor.checks, in which another program reports on this
 * machine, and keeps the other nodes' results (docs/design/health.md). On the
 * main loop.
 */
#ifndef SERVER_HEALTH_CHECKS_H
#define SERVER_HEALTH_CHECKS_H

#include "cluster/plan/check_list.h"
#include "server/health/trouble_checks.h"

extern const struct job_type checks_job;

/* A member's; empty if unknown. Valid until the loop runs another task. */
void checks_get(const struct node *node, uint32_t member,
		struct check_list *list_r);

/* A TOLD_CHECKS message has arrived. */
void checks_take(struct node *node, uint32_t from, struct slice payload);

trouble_check_fn checks_describe_critical;
trouble_check_fn checks_describe_warnings;
trouble_check_fn checks_describe_unknown;

#endif
