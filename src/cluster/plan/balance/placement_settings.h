/*
 * The settings of the directory that steer placement. None is backed up.
 */
#ifndef CLUSTER_PLACEMENT_SETTINGS_H
#define CLUSTER_PLACEMENT_SETTINGS_H

#include "cluster/plan/plan.h"

#define PLACEMENT_PREFIX "placement."

/* "yes" or "no". Unset: yes in a cluster that was created at the level. */
#define PLACEMENT_AUTOMATIC PLACEMENT_PREFIX "automatic"

/* "yes" or unset. */
#define PLACEMENT_PAUSED PLACEMENT_PREFIX "paused"

/* "yes": `rebalance` has asked for moves; "no": cancelled; unset: done. */
#define PLACEMENT_REQUESTED PLACEMENT_PREFIX "requested"

#define PLACEMENT_LEADER_ZONE PLACEMENT_PREFIX "leader_zone"

/* "yes" or unset: the balancer has chosen three directory voters over five. */
#define PLACEMENT_THREE_VOTERS PLACEMENT_PREFIX "three_voters"

/* Followed by a group's number. The value is "RAFT_ID NODE", in decimal. */
#define PLACEMENT_MOVE PLACEMENT_PREFIX "move."

struct placement_switches {
	bool automatic;
	bool paused;
	bool requested;
	bool cancelled;
};

/* `is_new`: placement is on by default (upgrade_keeps_closed). */
struct placement_switches placement_switches_get(struct store_txn *txn,
						 bool is_new);

/* A part of plan_load: the settings that the planner follows. */
void placement_settings_load(struct plan_cluster *cluster,
			     struct store_txn *txn, struct arena *arena);

/* A SETTING_PUT that records a group's move, or deletes it if `from` is 0. */
must_use enum err placement_move_encode(uint32_t group, uint64_t from,
					uint32_t to, struct buf *out);

/* A SETTING_PUT of one of the others; "" unsets it. */
must_use enum err placement_setting_encode(const char *name, const char *value,
					   struct buf *out);

#endif
