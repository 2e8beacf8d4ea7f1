/*
 * Holding the cluster's feature level, so that a site can go back to its old
 * release (docs/design/versions.md).
 *
 * The hold is a setting of the directory, which every release can store. While
 * it is set, nodes write the cluster's level into their member rows instead of
 * their own. Every release then refuses to raise the level.
 */
#ifndef CLUSTER_PLAN_UPGRADE_H
#define CLUSTER_PLAN_UPGRADE_H

#include "base/buf.h"
#include "cluster/plan/plan.h"

#define UPGRADE_HOLD_SETTING "upgrade_hold"
#define UPGRADE_HOLD_ON "on"

/* Is the setting set in this snapshot of the directory? */
bool upgrade_is_held(struct store_txn *txn);

/*
 * The highest level that a member is known to support. Below SERVING_FLOOR it
 * is what all support, so that the wait can end beside the previous release.
 */
uint32_t upgrade_target(const struct plan_cluster *cluster);

/*
 * A member that keeps the cluster from rising to `level`: it runs an older
 * release or is unreachable. NULL if there is none.
 */
const struct plan_member *
upgrade_find_obstacle(const struct plan_cluster *cluster, uint32_t level);

/*
 * Has each group reached SERVING_FLOOR? One without a leader cannot, so it
 * counts only while the caller `awaits_leaders`.
 */
bool upgrade_groups_may_serve(const struct plan_cluster *cluster,
			      bool awaits_leaders);

/* Appends what ends the wait for SERVING_FLOOR. */
void upgrade_advise(const struct plan_cluster *cluster, struct buf *out);

/* Appends a line for `status` if the level is held. */
void upgrade_describe(const struct plan_cluster *cluster, struct buf *out);

#endif
