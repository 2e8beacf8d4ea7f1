/*
 * The state of an upgrade (upgrade.h).
 */
#include "cluster/plan/upgrade.h"

#include "cluster/plan/plan_rules.h"

bool upgrade_is_held(struct store_txn *txn)
{
	struct slice value;

	return directory_setting_find(txn, SLICE_LIT(UPGRADE_HOLD_SETTING),
				      &value);
}

uint32_t upgrade_target(const struct plan_cluster *cluster)
{
	uint32_t level = cluster->feature_level;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->state != DIRECTORY_MEMBER_REMOVED &&
		    member->supported_level > level)
			level = member->supported_level;
	}
	return level;
}

const struct plan_member *
upgrade_find_obstacle(const struct plan_cluster *cluster, uint32_t level)
{
	if (level <= cluster->feature_level)
		return NULL;
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->state != DIRECTORY_MEMBER_REMOVED &&
		    (member->supported_level < level ||
		     !plan_is_heard(cluster, member->node)))
			return member;
	}
	return NULL;
}

void upgrade_describe(const struct plan_cluster *cluster, struct buf *out)
{
	uint32_t target = upgrade_target(cluster);

	if (!cluster->level_held)
		return;
	buf_printf(out, "the feature level is held at %u",
		   cluster->feature_level);
	if (target > cluster->feature_level)
		buf_printf(out, ", so the features of level %u are off",
			   target);
	buf_add_str(out, "; `murderctl upgrade finish` ends the hold\n");
}
