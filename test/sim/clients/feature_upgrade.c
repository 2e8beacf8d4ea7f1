/*
 * An operator upgrades a cluster of FEATURES_OLD_LEVEL during the faults. This
 * release is installed on all machines at once, and each node is restarted at a
 * time of its own.
 *
 * judges/judge_level.c checks each command, and the other clients check that no
 * mail is lost. In the end the cluster and all groups must have the new level.
 */
#include "../fail.h"
#include "../judges/judge.h"
#include "cluster/directory/directory.h"
#include "mail_features.h"
#include "raft/apply/slots.h"

#define RAISE_MS 30000

static struct {
	struct random *random;
	uint64_t install_us;
	uint64_t restart_us[WORLD_NODES_MAX + 1];
} upgrade;

static void configure(struct world *world, struct random *random)
{
	upgrade.random = random;
	judge_levels(world);
}

/* The last third of the storm has the new level, if the faults allow that. */
static void begin(struct world *world, uint32_t ms)
{
	uint64_t third_us = (uint64_t)ms * SIM_MS / 3;

	upgrade.install_us = sim_now_us() + third_us / 2;
	for (unsigned i = 1; i <= world->count; i++)
		upgrade.restart_us[i] =
			upgrade.install_us +
			random_range(upgrade.random, 0, third_us * 3 / 2);
}

static bool is_installed(const struct world *world)
{
	return world->level == DIRECTORY_FEATURE_LEVEL;
}

static bool runs_old_release(const struct world_node *own)
{
	return own->is_up && own->process->level < own->world->level;
}

static void step(struct world *world)
{
	if (!is_installed(world) && sim_now_us() >= upgrade.install_us) {
		world->level = DIRECTORY_FEATURE_LEVEL;
		trace("upgrade: level %u is installed", world->level);
	}
	for (unsigned i = 1; i <= world->count; i++) {
		const struct world_node *own = &world->nodes[i];

		if (!runs_old_release(own) || !own->wanted ||
		    own->process == own->stopping ||
		    sim_now_us() < upgrade.restart_us[i])
			continue;
		trace("upgrade: n%u restarts", i);
		world_stop(world, i);
		world_start(world, i);
	}
}

static bool is_done(struct world *world)
{
	for (unsigned i = 1; i <= world->count; i++)
		if (runs_old_release(&world->nodes[i]))
			return false;
	return is_installed(world);
}

static bool has_new_level(struct replica *replica)
{
	struct store_env *env = replica_env(replica);
	struct store_txn *txn;
	uint32_t level;

	if (!env || store_read_begin(env, &txn))
		return false;
	level = slots_feature_level(txn);
	store_end(&txn);
	return level == DIRECTORY_FEATURE_LEVEL;
}

static bool is_raised(struct world *world, void *arg unused_arg)
{
	for (unsigned i = 1; i <= world->count; i++) {
		const struct node *node = world->nodes[i].node;

		if (node_feature_level(node) != DIRECTORY_FEATURE_LEVEL)
			return false;
		for (unsigned k = 0; k < atomic_load(&node->group_count); k++) {
			const struct node_group *group = node_group(node, k);

			if (group->number != 0 && group->replica &&
			    !has_new_level(group->replica))
				return false;
		}
	}
	return true;
}

static void heal(struct world *world)
{
	if (!world_await(world, RAISE_MS, is_raised, NULL))
		fail("all nodes are upgraded, and a level does not rise");
}

const struct sim_feature feature_upgrade = {
	.name = "upgrade",
	.percent = 15,
	.starts_old = true,
	.configure = configure,
	.begin = begin,
	.step = step,
	.is_done = is_done,
	.heal = heal,
};
