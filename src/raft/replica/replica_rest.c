/*
 * A group at rest lets the memory of its log go.
 *
 * Raft holds the log's last entries in memory, and cuts it only while it
 * applies something: after a burst up to REPLICA_LOG_MAX octets of each group
 * would stay until somebody writes again.
 *
 * Happy path: nothing was applied for a while, and every replica wants to cut;
 * the leader waits a little longer and adds a barrier, at which all of them do.
 * Then the heap gives back what has become free.
 *
 * Failures: who missed the barrier cuts at the next entry, whatever that is.
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"
#include "base/mem.h"

#define REST_MS 5000
#define REST_BARRIER_MS 10000

/* ---- the heap ---- */

static void trim_done(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, rest.task);

	replica->rest.trims = false;
	replica_stop_step(replica);
}

static void trim_run(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, rest.task);

	mem_trim();
	task_post(replica->options.log_loop, task, trim_done);
}

static void trim(struct replica *replica)
{
	struct replica_rest *rest = &replica->rest;

	if (!rest->was_cut || rest->trims ||
	    replica_io_is_putting(&replica->io))
		return;
	rest->was_cut = false;
	rest->trims = true;
	task_post(replica->options.pool, &rest->task, trim_run);
}

/* ---- the log ---- */

static void cut(struct replica *replica, uint64_t rested_ms)
{
	PROBE("rest: a log is cut that nobody writes to");
	replica_member_cut(replica, replica->rest.applied);
	if (rested_ms >= REST_BARRIER_MS)
		replica_member_barrier(replica);
}

void replica_rest_tick(struct replica *replica)
{
	struct replica_rest *rest = &replica->rest;
	uint64_t now = replica_now(replica);
	struct compat_view view;

	if (!replica_is_live(replica))
		return;
	replica_view(replica, &view);
	if (view.last_applied != rest->applied) {
		rest->applied = view.last_applied;
		rest->since_ms = now;
	}
	rest->was_cut |= replica->cutting;
	if (now - rest->since_ms < REST_MS)
		return;
	if (replica->io.sizes.total > TUNED(log_rest, REPLICA_LOG_REST))
		cut(replica, now - rest->since_ms);
	else
		trim(replica);
}
