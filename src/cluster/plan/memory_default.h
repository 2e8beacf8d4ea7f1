/*
 * A cluster that is created at this level or later has this setting in its
 * directory. Without it, limits.memory defaults to no limit.
 */
#ifndef CLUSTER_PLAN_MEMORY_DEFAULT_H
#define CLUSTER_PLAN_MEMORY_DEFAULT_H

#define MEMORY_DEFAULT_SETTING "limit_memory"

#endif
