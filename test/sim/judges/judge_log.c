/*
 * What Raft promises (Ongaro's dissertation, figure 3.2), looked at from
 * outside: in the memory of the replicas that are there.
 */
#include <inttypes.h>

#include "base/fault.h"
#include "../fail.h"
#include "judge_impl.h"
#include "raft/replica/replica_impl.h"

#define TERMS 16   /* of a group that are remembered */
#define ENTRIES 64 /* likewise */

/* Nobody lets a command wait for longer before it is given up. */
#define PATIENCE_MAX_MS 60000

struct entry_known {
	uint64_t index;
	uint64_t term;
};

struct reign {
	uint64_t term;
	unsigned node;
};

/* Of each group: what some replica has known as committed. */
static struct known {
	uint64_t index;
	uint64_t term;                       /* in which it was known first */
	struct entry_known entries[ENTRIES]; /* by index */
	struct reign reigns[TERMS];          /* by term */
} groups[JUDGE_GROUPS_MAX];

/* What a replica has on its disk, or had: that of another life, too. */
static struct vote {
	uint64_t raft_id;
	uint64_t term;
	uint64_t whom; /* raft id, or 0 */
} votes[WORLD_NODES_MAX + 1][JUDGE_GROUPS_MAX];

static void check_leader(unsigned node, const struct replica_status *status)
{
	struct known *known = &groups[status->group];
	struct reign *reign = &known->reigns[status->term % TERMS];

	if (status->leader && status->term < known->term &&
	    status->commit_index < known->index)
		PROBE("sim: a deposed leader lacks what others have committed");
	if (!status->leader || reign->term > status->term)
		return;
	if (reign->term == status->term && reign->node != node)
		fail("group %u has two leaders in term %" PRIu64
		     ": n%u and n%u",
		     status->group, status->term, reign->node, node);
	*reign = (struct reign){ status->term, node };
	if (status->term > known->term && status->last_index < known->index)
		fail("n%u leads group %u in term %" PRIu64 " with %" PRIu64
		     " entries, and %" PRIu64 " were committed",
		     node, status->group, status->term, status->last_index,
		     known->index);
}

/* The entry at a committed index is the same everywhere. */
static void check_entry(unsigned node, const struct replica_status *status)
{
	struct known *known = &groups[status->group];
	uint64_t index = status->last_index;
	struct entry_known *entry = &known->entries[index % ENTRIES];

	if (status->commit_index > known->index) {
		known->index = status->commit_index;
		known->term = status->term;
	}
	if (status->commit_index != index || index == 0)
		return;
	if (entry->index == index && entry->term != status->last_term)
		fail("n%u: group %u: entry %" PRIu64 " is of term %" PRIu64
		     ", and was committed with term %" PRIu64,
		     node, status->group, index, status->last_term,
		     entry->term);
	*entry = (struct entry_known){ index, status->last_term };
}

/* Who was taken out of the group forgets what it knew; nobody asks it again. */
static bool is_voter(struct world *world, uint32_t group, uint64_t raft_id)
{
	const struct world_node *own =
		&world->nodes[world_leader(world, group)];
	struct replica *leader =
		own->is_up ? node_replica(own->node, group) : NULL;
	const struct raft_server *server =
		leader ? compat_server(&leader->raft, raft_id) : NULL;

	return server && server->role == RAFT_VOTER;
}

/* One vote a term, and terms never fall, as soon as both are on the disk. */
static void check_vote(struct world *world, unsigned node, uint32_t group,
		       struct replica *replica)
{
	uint64_t raft_id = replica->options.raft_id;
	struct vote *vote = &votes[node][group];
	struct vote was = *vote;
	struct compat_view view;

	if (!replica->raft_open || replica->raft_closed ||
	    !replica_is_live(replica) ||
	    replica->io.gate_durable != replica->io.gate_queued)
		return;
	replica_view(replica, &view);
	if (view.state == RAFT_UNAVAILABLE || replica->import.at_start)
		return; /* it has not read its log yet */
	*vote = (struct vote){ raft_id, view.term, view.voted_for };
	if (was.raft_id != raft_id || was.term < view.term ||
	    (was.term == view.term &&
	     (was.whom == 0 || was.whom == view.voted_for)) ||
	    !is_voter(world, group, raft_id))
		return;
	fail("n%u: group %u: it had voted for %" PRIx64 " in term %" PRIu64
	     ", and has now for %" PRIx64 " in term %" PRIu64,
	     node, group, was.whom, was.term, view.voted_for, view.term);
}

/* The replica of a server, if it is there and has read its log; else NULL. */
static struct replica *replica_of(struct world *world, uint32_t group,
				  uint64_t raft_id, struct compat_view *view_r)
{
	const struct world_node *own =
		world_member(world, (uint32_t)(raft_id >> 32));
	struct replica *replica = own ? node_replica(own->node, group) : NULL;

	if (!replica || replica->options.raft_id != raft_id ||
	    !replica->raft_open || replica->raft_closed ||
	    !replica_is_live(replica))
		return NULL;
	replica_view(replica, view_r);
	if (view_r->state == RAFT_UNAVAILABLE || view_r->last_stored == 0)
		return NULL; /* a marker may be about to take its log's place */
	return replica;
}

/*
 * Does a voter that is there lack what its leader takes for committed? The
 * terms of a log never fall: one that ends in an older term than that of the
 * entry has another one in its place.
 */
static bool lacks_it(struct world *world, uint32_t group,
		     const struct raft_server *server,
		     const struct entry_known *entry)
{
	const struct replica *replica;
	struct compat_view view;

	if (server->role != RAFT_VOTER)
		return false;
	replica = replica_of(world, group, server->id, &view);
	if (!replica)
		return false;
	return view.last_stored < entry->index ||
	       replica->io.last_term < entry->term;
}

static void check_majority(struct world *world, uint32_t group,
			   struct replica *replica)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);
	unsigned voters = compat_voter_count(&replica->raft);
	struct entry_known entry = { 0 };
	unsigned lacking = 0;
	struct compat_view view;

	replica_view(replica, &view);
	if (view.conf_uncommitted_index != 0)
		return; /* it may have been committed by other voters */
	entry.index = view.commit_index;
	if (view.last_index == view.commit_index)
		entry.term = replica->io.last_term;
	for (unsigned i = 0; i < conf->n; i++)
		lacking += lacks_it(world, group, &conf->servers[i], &entry);
	if (lacking > voters - (voters / 2 + 1))
		fail("group %u: entry %" PRIu64 " is committed, and %u of %u "
		     "voters do not have it",
		     group, view.commit_index, lacking, voters);
}

/*
 * What a follower has told its leader is on its disk, and stays there for as
 * long as the term goes on: the term itself, and the entries.
 */
static void check_word(struct world *world, uint32_t group,
		       const struct replica *leader,
		       const struct compat_view *view,
		       const struct raft_server *server)
{
	uint64_t told = replica_io_matched(&leader->io, server->id);
	const struct replica *replica;
	struct compat_view its;

	if (told == 0 || server->id == leader->options.raft_id)
		return;
	replica = replica_of(world, group, server->id, &its);
	if (!replica || its.term > view->term)
		return;
	if (its.term == view->term && its.last_stored >= told &&
	    (told < view->last_index ||
	     replica->io.last_term >= leader->io.last_term))
		return;
	fail("group %u: server %" PRIx64 " has told its leader of %" PRIu64
	     " entries in term %" PRIu64 ", and has %" PRIu64
	     " of term %" PRIu64 " in term %" PRIu64,
	     group, (uint64_t)server->id, told, view->term, its.last_stored,
	     replica->io.last_term, its.term);
}

static void check_words(struct world *world, uint32_t group,
			struct replica *leader)
{
	const struct raft_configuration *conf = compat_conf(&leader->raft);
	struct compat_view view;

	replica_view(leader, &view);
	for (unsigned i = 0; i < conf->n; i++)
		check_word(world, group, leader, &view, &conf->servers[i]);
}

/* Whoever waits is told within his patience, whatever the wall clock says. */
static void check_patience(unsigned node, struct replica *replica)
{
	struct proposer *proposer = replica->proposer;
	uint64_t now_ms = clock_mono_ms(proposer->options.clock);
	uint64_t next_ms = proposer->deadline_floor;

	if (next_ms != UINT64_MAX && next_ms > now_ms + PATIENCE_MAX_MS)
		fail("n%u: group %u: a command waits for another %" PRIu64 " s",
		     node, replica->options.group, (next_ms - now_ms) / 1000);
}

void judge_log(struct world *world, unsigned node, struct replica *replica,
	       const struct replica_status *status)
{
	check_patience(node, replica);
	check_vote(world, node, status->group, replica);
	if (status->parked)
		return;
	check_leader(node, status);
	check_entry(node, status);
	if (!status->leader || !replica_is_raft_leader(replica))
		return;
	check_majority(world, status->group, replica);
	check_words(world, status->group, replica);
	judge_member(status->group, replica);
}

void judge_log_forget(uint32_t group)
{
	groups[group] = (struct known){ 0 };
}

static void tell(unsigned node, struct replica *replica)
{
	struct replica_status status;
	struct compat_view view = { 0 };
	const struct raft_configuration *conf = compat_conf(&replica->raft);

	replica_get_status(replica, &status);
	if (replica->raft_open && !replica->raft_closed)
		replica_view(replica, &view);
	for (unsigned i = 0; i < conf->n && view.term > 0; i++)
		trace("n%u: group %u: server %" PRIx64 ", role %d", node,
		      status.group, (uint64_t)conf->servers[i].id,
		      conf->servers[i].role);
	trace("n%u: group %u: replica %" PRIx64 ", state %d, raft %d, term "
	      "%" PRIu64 ", vote %" PRIx64 ", leader %" PRIx64 ", last %" PRIu64
	      " of term %" PRIu64 ", stored %" PRIu64 ", committed %" PRIu64
	      ", applied %" PRIu64 "%s%s%s",
	      node, status.group, replica->options.raft_id, replica->state,
	      view.state, view.term, view.voted_for, status.leader_id,
	      view.last_index, status.last_term, view.last_stored,
	      view.commit_index, status.applied_index,
	      status.importing ? ", importing" : "",
	      status.parked ? ", parked: " : "",
	      status.parked_why ? status.parked_why : "");
}

void judge_tell(struct world *world)
{
	for (unsigned i = 1; i <= world->count; i++) {
		const struct world_node *own = &world->nodes[i];
		unsigned count =
			own->is_up ? atomic_load(&own->node->group_count) : 0;

		trace("n%u is %s", i, own->is_up ? "up" : "down");
		for (unsigned k = 0; k < count; k++)
			if (node_group(own->node, k)->replica)
				tell(i, node_group(own->node, k)->replica);
	}
}
