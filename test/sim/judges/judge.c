#include "judge.h"

#include <inttypes.h>
#include <string.h>

#include "base/fault.h"
#include "cluster/directory/directory_row.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/state_hash.h"
#include "../fail.h"
#include "judge_impl.h"
#include "../steward.h"

#define STATES_MS 20000
#define FOUNDERS_MAX 8 /* of one group */

/* ---- while it runs ---- */

/* What a replica knew; another one, or another life, may know less at first. */
static struct knowledge {
	const struct sim_process *life;
	const struct replica *replica; /* NULL: there was none */
	uint64_t commit_index;
} knowledge[WORLD_NODES_MAX + 1][JUDGE_GROUPS_MAX];

static void check_commit(const struct world_node *own,
			 const struct replica *replica,
			 const struct replica_status *status)
{
	struct knowledge *known = &knowledge[own->number][status->group];

	if (known->life == own->process && known->replica == replica &&
	    status->commit_index < known->commit_index)
		fail("n%u: group %u: the commit index falls from %" PRIu64
		     " to %" PRIu64,
		     own->number, status->group, known->commit_index,
		     status->commit_index);
	known->life = own->process;
	known->replica = replica;
	known->commit_index = status->commit_index;
}

/* Only a disk that rots damages a state, and none of ours does. */
static void check_state(const struct world_node *own,
			const struct replica_status *status)
{
	if (status->parked && status->parked_why && !own->rotten &&
	    strstr(status->parked_why, "damaged"))
		fail("n%u: group %u is parked: %s", own->number, status->group,
		     status->parked_why);
}

/* A group that has never grown may be created again, by another replica. */
static struct founding {
	uint64_t founders[FOUNDERS_MAX]; /* the last is the present one */
	unsigned count;
	bool has_grown;
} foundings[JUDGE_GROUPS_MAX];

/* False: it is a founder that has been replaced, and has yet to notice. */
static bool is_of_group(const struct node_group *group)
{
	struct founding *founding = &foundings[group->number];

	for (unsigned i = 0; i < founding->count; i++)
		if (founding->founders[i] == group->raft_id)
			return i == founding->count - 1;
	if (!group->make) {
		founding->has_grown = true;
		return true;
	}
	if (founding->has_grown || founding->count == FOUNDERS_MAX)
		fail("group %u is created again", group->number);
	founding->founders[founding->count++] = group->raft_id;
	judge_log_forget(group->number);
	judge_reads_forget(group->number);
	return true;
}

void judge_step(struct world *world)
{
	for (unsigned i = 1; i <= world->count; i++) {
		const struct world_node *own = &world->nodes[i];
		unsigned groups =
			own->is_up ? atomic_load(&own->node->group_count) : 0;

		for (unsigned k = 0; k < groups; k++) {
			struct replica *replica =
				node_group(own->node, k)->replica;
			struct replica_status status;

			if (!replica)
				continue;
			replica_get_status(replica, &status);
			if (status.group >= JUDGE_GROUPS_MAX ||
			    !is_of_group(node_group(own->node, k)))
				continue;
			judge_log(world, i, replica, &status);
			judge_bodies(world, i, replica, &status);
			judge_reads(world, i, replica, &status);
			judge_quiet(world, i, replica);
			check_state(own, &status);
			check_commit(own, replica, &status);
		}
	}
}

void judge_body(const struct world *world, struct slice text)
{
	unsigned having = 0;
	struct sha256 hash;
	uint64_t length;

	if (steward_has_begun())
		return; /* one voter may be all that its group has */
	sha256(text, &hash);
	for (unsigned i = 1; i <= world->count; i++) {
		const struct world_node *own = &world->nodes[i];

		/* Who knows what is on the disk of one that is down? */
		having += !own->is_up || !own->node->bodies ||
			  body_length(own->node->bodies, &hash, &length) ==
				  ERR_NONE ||
			  judge_has_logged(own, &hash) ||
			  judge_has_placed(own, &hash);
	}
	if (having < 2)
		fail("a message was acknowledged whose text is on %u node",
		     having);
}

/* ---- when all is quiet ---- */

/* False: it cannot be read now. */
static bool state_of(const struct node_group *group, uint64_t *hash_r)
{
	struct replica *replica = atomic_load(&group->replica);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct store_txn *txn;

	if (!env || store_read_begin(env, &txn))
		return false;
	*hash_r =
		state_hash(txn, REPLICA_TABLE_COUNT,
			   group->number ? MAILGROUP_TABLES : DIRECTORY_TABLES);
	store_end(&txn);
	return true;
}

/*
 * Indexes are of no use: a replica that has applied less may lack only entries
 * that change nothing. The last group that was found unequal is told.
 */
static bool group_is_equal(const struct world *world, uint32_t number,
			   struct buf *why)
{
	bool has_first = false;
	uint64_t first = 0;
	uint64_t state;

	for (unsigned i = 1; i <= world->count; i++) {
		const struct node_group *group =
			node_group_find(world->nodes[i].node, number);

		/* One that was given away leaves its place. */
		if (!group || !atomic_load(&group->replica))
			continue;
		if (state_of(group, &state) && (!has_first || state == first)) {
			has_first = true;
			first = state;
			continue;
		}
		buf_clear(why);
		buf_printf(why, "that of group %u on n%u is another", number,
			   i);
		return false;
	}
	return true;
}

static bool are_equal(struct world *world, void *arg)
{
	for (uint32_t number = 0; number < JUDGE_GROUPS_MAX; number++)
		if (!group_is_equal(world, number, arg))
			return false;
	return true;
}

/* What nodes get over, though only a bug of ours can have led to it. */
static void expect_no_bug_met(void)
{
	static const struct {
		const char *probe;
		const char *text;
	} bugs[] = {
		{ "slots: a turn was skipped",
		  "a proposer is ahead of a group that was never reverted" },
		{ "divergence: a node was reverted",
		  "a node has used a start count twice" },
		{ "divergence: a replica is parked",
		  "a leader lacks committed entries" },
		{ "renew: a damaged state is made anew",
		  "a state was damaged, and nothing had damaged it" },
		{ "scrub: a state is not that of the others",
		  "the states of replicas differed at the same index" },
		{ "scrub: nobody knows whose state is right",
		  "the states of replicas differed at the same index" },
		{ "propose: a command that no encoder makes",
		  "a leader was given a command that is too long, or wrong" },
	};

	for (size_t i = 0; i < ARRAY_LEN(bugs); i++)
		if (fault_probe_hits(bugs[i].probe))
			fail("%s", bugs[i].text);
}

void judge_states(struct world *world)
{
	struct buf why = { 0 };

	expect_no_bug_met();
	if (!world_await(world, STATES_MS, are_equal, &why))
		fail("the states of replicas differ: %s", buf_cstr(&why));
	buf_fini(&why);
}
