/*
 * While the quarantine has diverged replicas, this job lists it every second,
 * so the trouble ends when the operator deletes them.
 */
#include "node/jobs/quarantine_watch.h"

#include <inttypes.h>

#include "node/core/quarantine.h"
#include "node/core/restart/removed.h"
#include "node/flow/job.h"
#include "raft/replica/divergence/divergence.h"

#define LIST_EVERY_MS 1000

struct quarantine {
	struct job job;
	struct buf diverged; /* their names, each after a space */
	struct buf found;    /* the same, by the current listing */
	bool is_listed;      /* the last listing has succeeded */
	atomic_bool moving;
	bool overtaken; /* a move has overlapped the listing */
};

enum {
	LIST,
	LISTED
};

static enum err add_diverged(void *arg, const struct quarantine_entry *entry)
{
	if (entry->diverged)
		buf_printf(arg, " " QUARANTINE_NAME "/%s", entry->name);
	return ERR_NONE;
}

static enum err list_diverged(struct flow *flow)
{
	struct quarantine *quarantine = flow->owner;

	buf_clear(&quarantine->found);
	return quarantine_list(flow->node->settings->data, add_diverged,
			       &quarantine->found);
}

static struct flow_next list(struct flow *flow)
{
	struct quarantine *quarantine = flow->owner;

	quarantine->is_listed = false;
	quarantine->overtaken = quarantine_is_moving(quarantine);
	return flow_on_pool(flow, list_diverged, LISTED);
}

static struct flow_next listed(struct flow *flow)
{
	struct quarantine *quarantine = flow->owner;

	quarantine->is_listed = true;
	if (!quarantine->overtaken) {
		buf_set(&quarantine->diverged, buf_slice(&quarantine->found));
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[LIST] = { "list it", list, THEN(LISTED) },
	[LISTED] = { "note the replicas", listed, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the quarantine", steps);

static void add_if_diverged(const struct node_group *group, struct buf *out)
{
	struct replica *replica = atomic_load(&group->replica);

	if (!replica || replica_divergence(replica) == DIVERGENCE_NONE)
		return;
	if (group->number == 0)
		buf_add_str(out, " directory");
	else
		buf_printf(out, " g%" PRIu32, group->number);
}

void quarantine_move_begin(struct quarantine *quarantine,
			   const struct node_group *group)
{
	atomic_store(&quarantine->moving, true);
	quarantine->overtaken = true;
	add_if_diverged(group, &quarantine->diverged);
}

void quarantine_move_end(struct quarantine *quarantine)
{
	atomic_store(&quarantine->moving, false);
	job_run_within(&quarantine->job, LIST_EVERY_MS);
}

bool quarantine_is_moving(const struct quarantine *quarantine)
{
	return quarantine && atomic_load(&quarantine->moving);
}

void quarantine_describe(const struct quarantine *quarantine, struct buf *out)
{
	const struct node *node = quarantine->job.node;
	struct buf names = { 0 };

	for (unsigned i = 0; i < node->group_count; i++)
		add_if_diverged(node_group(node, i), &names);
	buf_add_slice(&names, buf_slice(&quarantine->diverged));
	if (names.len > 0 && !removed_has_begun(node->removed))
		buf_printf(out,
			   "the cluster has lost acknowledged changes that "
			   "this node still has; another node was probably "
			   "reverted to an older copy of its disk (in %s:%s)",
			   node->settings->data, buf_cstr(&names));
	buf_fini(&names);
}

/* Not on a worker: the very first status must have the trouble. */
static void init(struct job *job)
{
	struct quarantine *quarantine = job->state;
	struct node *node = job->node;

	node->quarantine = quarantine;
	quarantine->is_listed =
		node->init || node->join ||
		!quarantine_list(node->settings->data, add_diverged,
				 &quarantine->diverged);
}

static bool is_wanted(struct job *job)
{
	const struct quarantine *quarantine = job->state;

	return quarantine->diverged.len > 0 || !quarantine->is_listed;
}

static void fini(struct job *job)
{
	struct quarantine *quarantine = job->state;

	buf_fini(&quarantine->diverged);
	buf_fini(&quarantine->found);
}

const struct job_type quarantine_job = {
	.name = "quarantine",
	JOB_STATE(struct quarantine),
	.table = &table,
	.is_wanted = is_wanted,
	.every_ms = LIST_EVERY_MS,
	.is_basic = true,
	.init = init,
	.fini = fini,
};
