/*
 * A job that finds full holds in the mail groups that this node leads
 * (full_holds.h).
 */
#include "server/health/full_holds.h"

#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "node/flow/job.h"

#define FULL_PERCENT 90
#define NAMED_MAX 5
#define GATHER_MS 2000
#define LOOK_MS 10000 /* while one is reported: the node may cease to lead */

extern const struct job_type full_holds_job;

struct full_holds {
	struct job job;
	struct buf roots; /* uint64_t: the full ones of this group */
	struct buf names; /* of this run */
	unsigned count;
	struct buf problem; /* of the last run */
};

enum {
	FIND,
	NAME,
};

static enum err find_roots(struct flow *flow, struct store_txn *txn)
{
	struct full_holds *full = flow->owner;

	buf_clear(&full->roots);
	for (uint64_t root = 0; (root = mailgroup_hold_next(txn, root)) != 0;) {
		struct mailgroup_hold hold = mailgroup_hold_get(txn, root);

		if (hold.on && hold.used > hold.limit / 100 * FULL_PERCENT)
			buf_add(&full->roots, &root, sizeof(root));
	}
	return full->roots.len > 0 ? ERR_NONE : ERR_END;
}

static struct flow_next find(struct flow *flow)
{
	return flow_read_on_pool(flow, job_of(flow)->group->number, find_roots,
				 NAME);
}

/* A user who has moved leaves an outdated row behind. */
static enum err add_names(struct flow *flow, struct store_txn *txn)
{
	struct full_holds *full = flow->owner;
	const uint64_t *roots = (const void *)full->roots.data;
	struct directory_user user;

	for (size_t i = 0; i < full->roots.len / sizeof(*roots); i++)
		if (undo_user_find(txn, roots[i], &user) &&
		    user.group == full->job.group->number &&
		    full->count++ < NAMED_MAX)
			buf_printf(&full->names, "%s%.*s",
				   full->count > 1 ? ", " : "",
				   SLICE_FMT(user.name));
	return ERR_NONE;
}

static struct flow_next name(struct flow *flow)
{
	return flow_end(flow, flow_read(flow, 0, add_names));
}

static const struct flow_step steps[] = {
	[FIND] = { "read the holds", find, THEN(NAME) },
	[NAME] = { "name their users", name, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("full holds", steps);

static void end(struct job *job)
{
	struct full_holds *full = job->state;

	buf_clear(&full->problem);
	if (full->count > 0) {
		buf_printf(&full->problem,
			   "the hold of %u user%s is more than %d %% full, and "
			   "at its limit deletions are refused (%s%s)",
			   full->count, full->count == 1 ? "" : "s",
			   FULL_PERCENT, buf_cstr(&full->names),
			   full->count > NAMED_MAX ? ", and others" : "");
		job_run_within(job, LOOK_MS);
	}
	buf_clear(&full->names);
	full->count = 0;
}

static void fini(struct job *job)
{
	struct full_holds *full = job->state;

	buf_fini(&full->roots);
	buf_fini(&full->names);
	buf_fini(&full->problem);
}

const struct job_type full_holds_job = {
	.name = "full-holds",
	JOB_STATE(struct full_holds),
	.table = &table,
	.scope = JOB_FOR_LED_MAIL_GROUPS,
	.first_ms = GATHER_MS,
	.wakes = JOB_ON(MAIL_ADVANCED) | JOB_ON(LEADING),
	.gather_ms = GATHER_MS,
	.end = end,
	.fini = fini,
};

/* Without a lead the job does not run, so its last result may be outdated. */
void full_holds_describe(const struct node *node, struct buf *out)
{
	const struct full_holds *full = job_state(node, &full_holds_job);

	if (full && full->job.phase != JOB_ASLEEP)
		buf_add_slice(out, buf_slice(&full->problem));
}
