/*
 * The troubles that follow from this node's crashes (io/crash/crashes.h).
 */
#ifndef SERVER_CRASH_CHECKS_H
#define SERVER_CRASH_CHECKS_H

#include "server/admin/health/trouble_checks.h"

trouble_check_fn check_crashed, check_set_aside;

#endif
