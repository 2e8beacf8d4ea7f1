/*
 * Happy path: of each group, the index that its state has applied, then its
 * table of missing bodies; what the marks do not have by then is told to the
 * replica on the log loop, with that index. An entry that names the body again
 * has a higher one, and wins.
 *
 * Failures: a group that cannot be read forgets nothing; the next sweep looks
 * again.
 */
#include "node/jobs/upkeep/unnamed.h"

#include "base/mem.h"
#include "raft/apply/meta.h"
#include "raft/apply/missing.h"
#include "node/jobs/upkeep/marks.h"
#include "node/core/node.h"
#include "node/core/node_read.h"

struct unnamed {
	struct task task;
	const struct node_group *group;
	struct sha256 hash;
	uint64_t index;
};

static void forget(struct task *task)
{
	struct unnamed *unnamed = container_of(task, struct unnamed, task);
	struct replica *replica = atomic_load(&unnamed->group->replica);

	if (replica)
		replica_body_unnamed(replica, &unnamed->hash, unnamed->index);
	mem_free(unnamed);
}

static void tell(const struct node_group *group, const struct sha256 *hash,
		 uint64_t index)
{
	struct unnamed *unnamed = mem_zalloc(1, sizeof(*unnamed));

	unnamed->group = group;
	unnamed->hash = *hash;
	unnamed->index = index;
	task_post(io_loop_executor(group->node->log), &unnamed->task, forget);
}

/* The next of them, and what the state had applied; 0: no more. */
static unsigned list_missing(const struct node_group *group,
			     struct missing_body *after,
			     struct missing_body *list, uint64_t *index_r)
{
	struct replica *replica = atomic_load(&group->replica);
	struct store_txn *txn;
	struct meta meta;
	unsigned count;

	if (!node_read_replica(replica, &txn))
		return 0;
	meta_get(txn, &meta);
	*index_r = meta.applied_index;
	count = missing_list(txn, after, list, MISSING_LIST_MAX);
	if (!node_read_end(&txn))
		count = 0;
	return count;
}

static void look_at(const struct node_group *group, struct marks *marks,
		    struct missing_body *list)
{
	struct missing_body after = { 0 };
	uint64_t index;
	unsigned count;

	while ((count = list_missing(group, &after, list, &index)))
		for (unsigned i = 0; i < count; i++)
			if (!marks_has(marks, &list[i].hash))
				tell(group, &list[i].hash, index);
}

void unnamed_forget(struct node *node, struct marks *marks)
{
	unsigned groups = atomic_load(&node->group_count);
	struct missing_body *list = mem_zalloc(MISSING_LIST_MAX, sizeof(*list));

	for (unsigned i = 0; i < groups; i++)
		if (node_group(node, i)->number != 0)
			look_at(node_group(node, i), marks, list);
	mem_free(list);
}
