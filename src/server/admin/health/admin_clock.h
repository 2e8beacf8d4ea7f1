/*
 * This node's clock in `murderctl status`, and `murderctl clock accept`.
 */
#ifndef SERVER_ADMIN_CLOCK_H
#define SERVER_ADMIN_CLOCK_H

#include <jansson.h>

#include "server/health/trouble_checks.h"

/* {time_ms, skew_ms, jump_ms} */
json_t *admin_clock_json(const struct node *node);

/* The system clock differs from the cluster's time. */
trouble_check_fn check_clock_skew;

/* The time has jumped, and there is no majority to confirm it. */
trouble_check_fn check_clock_jump;

#endif
