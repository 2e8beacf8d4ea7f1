/*
 * The state of an upgrade (upgrade.h).
 */
#include "cluster/plan/upgrade.h"

#include "base/feature/feature.h"
#include "cluster/plan/plan_rules.h"
#include "cluster/plan/removal.h"

bool upgrade_is_held(struct store_txn *txn)
{
	struct slice value;

	return directory_setting_find(txn, SLICE_LIT(UPGRADE_HOLD_SETTING),
				      &value);
}

static uint32_t lowest_supported(const struct plan_cluster *cluster)
{
	uint32_t level = DIRECTORY_FEATURE_LEVEL;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->state != DIRECTORY_MEMBER_REMOVED &&
		    member->supported_level < level)
			level = member->supported_level;
	}
	return level > SERVING_FLOOR ? level : SERVING_FLOOR;
}

uint32_t upgrade_target(const struct plan_cluster *cluster)
{
	uint32_t level = cluster->feature_level;

	if (level < SERVING_FLOOR)
		return lowest_supported(cluster);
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

bool upgrade_groups_may_serve(const struct plan_cluster *cluster,
			      bool awaits_leaders)
{
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (group->feature_level < SERVING_FLOOR &&
		    (group->leader != 0 || awaits_leaders))
			return false;
	}
	return true;
}

void upgrade_advise(const struct plan_cluster *cluster, struct buf *out)
{
	const struct plan_member *absent =
		upgrade_find_obstacle(cluster, SERVING_FLOOR);
	const struct plan_group *lost = removal_find_lost_group(cluster);

	if (absent)
		buf_printf(out, "start this release on %.*s; ",
			   SLICE_FMT(absent->name));
	else if (cluster->member_count == 0)
		buf_add_str(out, "start this release on all other nodes, if "
				 "there are any; see also the log");
	if (lost && lost->group == 0)
		removal_advise_recovery(cluster, lost, out);
	else if (lost && absent)
		buf_add_str(out, "to serve the groups that have a majority "
				 "without it, run `murderctl upgrade finish`");
	else if (absent)
		buf_printf(out,
			   "if it is lost for good, run `murderctl node remove "
			   "%.*s`",
			   SLICE_FMT(absent->name));
	else if (cluster->level_held && cluster->feature_level < SERVING_FLOOR)
		buf_add_str(
			out,
			"the level is held: run `murderctl upgrade finish`");
	else if (cluster->member_count > 0)
		buf_add_str(out, "wait a moment: the level is rising");
}

void upgrade_describe(const struct plan_cluster *cluster, struct buf *out)
{
	uint32_t target = upgrade_target(cluster);

	if (!cluster->level_held || cluster->awaits_upgrade)
		return;
	buf_printf(out, "the feature level is held at %u",
		   cluster->feature_level);
	if (target > cluster->feature_level)
		buf_printf(out, ", so the features of level %u are off",
			   target);
	buf_add_str(out, "; `murderctl upgrade finish` ends the hold\n");
}
