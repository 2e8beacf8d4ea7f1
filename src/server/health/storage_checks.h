/*
 * The troubles of this node's disks, message bodies, log and replicas.
 */
#ifndef SERVER_HEALTH_STORAGE_CHECKS_H
#define SERVER_HEALTH_STORAGE_CHECKS_H

#include "server/health/trouble_checks.h"

trouble_check_fn check_disk_full, check_map_full, check_map_filling,
	check_disk_stalled, check_disk_errors, check_disk_slow,
	check_body_index, check_bodies, check_fatal_entry, check_parked,
	check_measurement, check_files, check_state_damaged, check_writes_held,
	check_stranded, check_diverged, check_log_damaged, check_reverted,
	check_log_lost, check_slots;

/* Does a replica wait to catch up after a loss at the end of the log? */
bool trouble_some_abstain(const struct node *node);

/* Does the node refuse new mail for lack of disk space? */
bool trouble_disk_is_full(const struct node *node);

#endif
