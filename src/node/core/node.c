/*
 * What all services ask of their node: its groups, and the daemon's callbacks.
 */
#include "node/core/node.h"

#include "base/fault.h"
#include "cluster/directory/directory.h"
#include "node/core/remotes.h"
#include "node/settings/new_folders.h"

struct node_group *node_group_find(const struct node *node, uint32_t number)
{
	unsigned count = atomic_load(&node->group_count);

	for (unsigned i = 0; i < count; i++)
		if (node_group(node, i)->number == number)
			return node_group(node, i);
	return NULL;
}

static struct replica *replica_of(struct node_group *group)
{
	if (!group || atomic_load(&group->provisional))
		return NULL;
	return atomic_load(&group->replica);
}

struct replica *node_replica(const struct node *node, uint32_t group)
{
	return replica_of(node_group_find(node, group));
}

struct replica *node_serving_replica(const struct node *node, uint32_t group)
{
	struct node_group *found = node_group_find(node, group);
	struct replica *replica = replica_of(found);

	if (!replica || !replica_is_whole(replica) ||
	    (group != 0 && node->is_witness))
		return NULL;
	return atomic_load(&found->bypassed) ? NULL : replica;
}

struct proposer *node_proposer(const struct node *node, uint32_t group)
{
	struct remotes *remotes = atomic_load(&node->remotes);
	struct replica *directory = node_replica(node, 0);

	if (group == 0)
		return directory ? replica_proposer(directory) : NULL;
	return remotes ? remotes_proposer(remotes, group) : NULL;
}

uint64_t node_raft_id(const struct node *node, uint32_t group)
{
	const struct node_group *found = node_group_find(node, group);

	return found ? found->raft_id : 0;
}

uint32_t own_feature_level(void)
{
	return (uint32_t)TUNED(feature_level, DIRECTORY_FEATURE_LEVEL);
}

void node_run_intents(struct node *node)
{
	node_announce(&node->events, NODE_EVENT_INTENTS_CHANGED);
}

void node_run_replicas(struct node *node)
{
	if (node->remotes)
		remotes_wake(node->remotes);
	node_announce(&node->events, NODE_EVENT_GROUPS_CHANGED);
}

void node_init(struct node *node, struct slice name, node_done *done, void *arg)
{
	node->hooks->init(node, name, done, arg);
}

void node_join(struct node *node, struct slice address, struct slice token,
	       node_done *done, void *arg)
{
	node->hooks->join(node, address, token, done, arg);
}

void node_stop(struct node *node)
{
	node->hooks->stop(node);
}

struct default_folders node_new_folders(const struct node *node)
{
	return new_folders(node->settings);
}
