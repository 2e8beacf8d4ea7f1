/*
 * A reader at each replica who never gets tired: whatever was committed
 * anywhere when he asked, he must see when he is answered (libraft.md 6).
 */
#include <inttypes.h>

#include "base/mem.h"
#include "../fail.h"
#include "judge_impl.h"
#include "raft/replica/replica_impl.h"

#define ASK_MS 100

/* One reader. A process that dies keeps the one it had. */
struct visit {
	struct read_index read;
	struct sim_process *life;
	struct replica *replica;
	uint64_t asked_us;
	uint64_t committed; /* by anybody, then */
	unsigned node;
	uint32_t group;
	bool is_over;
};

static uint64_t committed[JUDGE_GROUPS_MAX];
static struct visit *visits[WORLD_NODES_MAX + 1][JUDGE_GROUPS_MAX];

static bool is_there(const struct visit *visit, const struct world_node *own)
{
	return own->is_up && own->process == visit->life &&
	       node_replica(own->node, visit->group) == visit->replica &&
	       replica_is_whole(visit->replica);
}

/* As replica_read.c says it: entries that are no commands leave no trace. */
static bool sees(struct replica *replica, uint64_t index)
{
	const struct applier *applier = &replica->applier;
	struct compat_view view;

	replica_view(replica, &view);
	return view.last_applied >= index &&
	       (applier->done >= index || applier->done >= applier->handed);
}

static void answered(struct read_index *read)
{
	struct visit *visit = container_of(read, struct visit, read);
	const struct world *world = read->owner;

	visit->is_over = true;
	if (read->err || !is_there(visit, &world->nodes[visit->node]) ||
	    sees(visit->replica, visit->committed))
		return;
	fail("n%u: group %u: who asked at %.3f s reads a state of entry "
	     "%" PRIu64 "; %" PRIu64 " was committed",
	     visit->node, visit->group, (double)visit->asked_us / SIM_S,
	     read->index, visit->committed);
}

/* He looks at once: a moment later more may have been given to the state. */
static void run(struct executor *executor unused_arg, struct task *task)
{
	task->run(task);
}

static struct executor at_once = { run };

/* Who may ask now; NULL: he waits, or has just been there. */
static struct visit *choose(struct visit **placep,
			    const struct sim_process *life)
{
	struct visit *visit = *placep;

	if (!visit || visit->life != life)
		return *placep = mem_zalloc(1, sizeof(*visit));
	if (!visit->is_over || sim_now_us() - visit->asked_us < ASK_MS * SIM_MS)
		return NULL;
	return visit;
}

void judge_reads(struct world *world, unsigned node, struct replica *replica,
		 const struct replica_status *status)
{
	const struct world_node *own = &world->nodes[node];
	struct visit *visit;

	if (status->commit_index > committed[status->group])
		committed[status->group] = status->commit_index;
	if (!own->has_started)
		return;
	visit = choose(&visits[node][status->group], own->process);
	if (!visit)
		return;
	*visit = (struct visit){
		.read = { .home = &at_once, .owner = world },
		.life = own->process,
		.replica = replica,
		.asked_us = sim_now_us(),
		.committed = committed[status->group],
		.node = node,
		.group = status->group,
	};
	replica_read_index(replica, &visit->read, answered);
}

void judge_reads_forget(uint32_t group)
{
	committed[group] = 0;
}
