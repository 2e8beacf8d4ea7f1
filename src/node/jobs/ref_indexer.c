/*
 * Proposes INDEX_BODIES for one group after another (ref_indexer.h). The
 * position is replicated, so a new leader continues and a repeated command does
 * no harm. A group that fails is tried again in the next round.
 */
#include "node/jobs/ref_indexer.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "node/core/node.h"
#include "node/flow/flow.h"

#define ROUND_MS 60000
#define STEP_ROWS 256 /* each may cost the applier a page from the disk */
#define REST_FACTOR 4 /* the commands take a fifth of the time */
#define PROGRESS_MS 60000
#define FILL_PERCENT_MAX 50 /* of the map; the rest is left to mail */

struct ref_indexer {
	struct flow flow;
	struct timer timer;
	bool stopped;
	unsigned place; /* in node->groups */
	uint32_t group;
	struct mailgroup_refs_status refs;
	bool building; /* a command for this group has succeeded */
	uint64_t began_ms;
	uint64_t progress_at_ms;
};

enum {
	READ,
	PROPOSE
};

static uint64_t now_ms(const struct ref_indexer *indexer)
{
	return clock_mono_ms(io_loop_clock(indexer->flow.loop));
}

static enum err read_status(struct flow *flow, struct store_txn *txn)
{
	struct ref_indexer *indexer = flow->owner;

	indexer->refs = mailgroup_refs_status(txn);
	return ERR_NONE;
}

static enum err read_group(struct flow *flow)
{
	const struct ref_indexer *indexer = flow->owner;

	return flow_read(flow, indexer->group, read_status);
}

static struct flow_next read_if_leader(struct flow *flow)
{
	struct ref_indexer *indexer = flow->owner;
	const struct node_group *group = node_group(flow->node, indexer->place);
	struct replica_status status;

	indexer->group = group->number;
	replica_get_status(group->replica, &status);
	if (!status.leader)
		return flow_end(flow, ERR_END);
	return flow_on_pool(flow, read_group, PROPOSE);
}

static bool should_begin(const struct ref_indexer *indexer)
{
	struct replica *replica =
		node_replica(indexer->flow.node, indexer->group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	uint64_t used;
	uint64_t size;

	if (!env || indexer->refs.rows < TUNED(ref_index_from, REF_INDEX_FROM))
		return false;
	store_env_fill(env, &used, &size);
	return used <= size / 100 * FILL_PERCENT_MAX;
}

static struct flow_next propose(struct flow *flow)
{
	struct ref_indexer *indexer = flow->owner;
	const struct mailgroup_refs_status *refs = &indexer->refs;
	const struct mailgroup_index_bodies command = {
		.rows = (uint32_t)TUNED(ref_index_rows, STEP_ROWS),
	};

	if (refs->filled && indexer->building)
		LOG_INFO("group %u: the reference index is complete",
			 indexer->group);
	if (indexer->stopped || refs->filled ||
	    (!refs->begun && !should_begin(indexer)))
		return flow_end(flow, ERR_END);
	if (now_ms(indexer) >= indexer->progress_at_ms) {
		indexer->progress_at_ms = now_ms(indexer) + PROGRESS_MS;
		LOG_INFO("group %u: building the reference index: %" PRIu64
			 " of %" PRIu64 " messages",
			 indexer->group, refs->indexed, refs->rows);
	}
	return flow_propose(
		flow, indexer->group, MAILGROUP_INDEX_BODIES,
		mailgroup_index_bodies_encode(&command, flow_command(flow)),
		FLOW_DONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read its state", read_if_leader, THEN(PROPOSE) },
	[PROPOSE] = { "add messages", propose, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the reference index", steps);

static void rest(struct ref_indexer *indexer, uint64_t ms)
{
	if (!indexer->stopped)
		timer_set(io_loop_timers(indexer->flow.loop), &indexer->timer,
			  ms);
}

static void ended(struct flow *flow)
{
	struct ref_indexer *indexer = flow->owner;

	indexer->building = !flow->err;
	if (flow->err)
		indexer->place++;
	else
		CRASH_POINT("ref_index_step");
	rest(indexer, 1 + REST_FACTOR * (now_ms(indexer) - indexer->began_ms));
}

static void await_round(struct ref_indexer *indexer)
{
	indexer->place = 1; /* after the directory */
	rest(indexer, TUNED(ref_index_ms, ROUND_MS));
}

static void fired(struct timer *timer)
{
	struct ref_indexer *indexer =
		container_of(timer, struct ref_indexer, timer);
	struct node *node = indexer->flow.node;

	indexer->began_ms = now_ms(indexer);
	if (indexer->place < node->group_count)
		flow_start(&indexer->flow, &table, ended);
	else
		await_round(indexer);
}

struct ref_indexer *ref_indexer_new(struct node *node)
{
	struct ref_indexer *indexer = mem_zalloc(1, sizeof(*indexer));

	flow_init(&indexer->flow, node, node->main, indexer);
	timer_init(&indexer->timer, fired);
	await_round(indexer);
	return indexer;
}

void ref_indexer_stop(struct ref_indexer *indexer)
{
	indexer->stopped = true;
	timer_stop(io_loop_timers(indexer->flow.loop), &indexer->timer);
}

bool ref_indexer_is_busy(const struct ref_indexer *indexer)
{
	return flow_is_active(&indexer->flow);
}

void ref_indexer_free(struct ref_indexer **indexerp)
{
	ref_indexer_stop(*indexerp);
	mem_free(*indexerp);
	*indexerp = NULL;
}
