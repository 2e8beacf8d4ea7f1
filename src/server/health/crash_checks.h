/*
 * The troubles that follow from this node's crashes (io/crash/crashes.h), and
 * from those of its sandbox (io/sandbox/failures.h).
 */
#ifndef SERVER_HEALTH_CRASH_CHECKS_H
#define SERVER_HEALTH_CRASH_CHECKS_H

#include "server/health/trouble_checks.h"

trouble_check_fn check_crashed, check_set_aside, check_jobs, check_sandbox;

#endif
