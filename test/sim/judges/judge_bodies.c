/*
 * Bodies, as test/model/bodies.c promises them: who said that it has one keeps
 * it until the state has taken the command that names it (HOLDER); what a state
 * names is here, or known to be missing (FRONTIER); and nobody finds one
 * damaged that nothing has damaged. Clients would not notice: what is lost is
 * fetched from others, as long as they have it.
 *
 * A replica's machine is asked which bodies a command brings: here that
 * question is heard, and the node is asked first what it has.
 */
#include <inttypes.h>

#include "base/panic.h"
#include "cluster/mailgroup/mailgroup.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "../fail.h"
#include "judge_impl.h"
#include "raft/apply/missing.h"
#include "raft/replica/replica_impl.h"

#define ROWS 1000 /* at once */

/* Of each machine with bodies: they are all of one kind. */
static void (*name_bodies)(struct replica_fsm *fsm,
			   const struct command *command,
			   replica_fsm_body *each, void *arg);

static struct world *judged;

/* What its state has had applied, in earlier lives too. */
static struct applied {
	uint64_t raft_id;
	uint64_t index;
	const struct sim_process *checked; /* the life in which it was as far */
} applied[WORLD_NODES_MAX + 1][JUDGE_GROUPS_MAX];

static uint64_t most_applied[JUDGE_GROUPS_MAX];

static struct replica *replica_of(const struct world_node *own,
				  const struct replica_fsm *fsm)
{
	unsigned count = atomic_load(&own->node->group_count);

	for (unsigned i = 0; i < count; i++) {
		struct replica *replica = node_group(own->node, i)->replica;

		if (replica && replica->applier.fsm == fsm)
			return replica;
	}
	return NULL; /* it is being opened */
}

static bool has_promised(const struct replica *replica,
			 const struct command_holders *holders)
{
	for (size_t i = 0; i < holders->count; i++)
		if (holders->raft_ids[i] == replica->options.raft_id)
			return true;
	return false;
}

static void expect_body(void *arg, const struct sha256 *hash)
{
	const struct replica *replica = arg;
	const struct replica_options *options = &replica->options;

	if (!options->have(options->have_arg, hash))
		fail("group %u: a body is not here that this node had",
		     options->group);
}

/* A state that was put back is given commands of old, whose bodies may go. */
static bool is_repetition(unsigned node, const struct replica *replica)
{
	const struct applied *known = &applied[node][replica->options.group];

	return known->raft_id == replica->options.raft_id &&
	       known->index > replica->applier.meta.applied_index;
}

/* ---- inline bodies ---- */

#define INLINES_MAX 1024 /* the newest ones */

static struct inline_seen {
	struct sha256 hash;
	uint32_t group;
	uint64_t index; /* its entry is not before this one */
} inlines[INLINES_MAX];

static size_t inline_count;

/* A leader checks the command, or a replica applies it. */
static void note_inline(const struct replica *replica,
			const struct command *command)
{
	struct inline_seen *seen = &inlines[inline_count++ % INLINES_MAX];

	MUST(inline_body_hash(replica->options.bodies, command, &seen->hash));
	seen->group = replica->options.group;
	seen->index = replica->applier.meta.applied_index + 1;
}

/* If it has applied the entry, the body must be stored or spilled. */
static bool is_logged(struct replica *replica, const struct inline_seen *seen)
{
	struct wal_state log;

	if (!replica_env(replica) || !replica->io.log)
		return true; /* nothing can be said about it now */
	wal_group_get_state(replica->io.log, &log);
	return log.last >= seen->index &&
	       (replica_applied(replica) < log.last ||
		replica_missing(replica) > 0);
}

bool judge_has_logged(const struct world_node *own, const struct sha256 *hash)
{
	for (size_t i = 0; i < inline_count && i < INLINES_MAX; i++) {
		struct replica *replica;

		if (!sha256_eq(&inlines[i].hash, hash))
			continue;
		replica = node_replica(own->node, inlines[i].group);
		if (replica && is_logged(replica, &inlines[i]))
			return true;
	}
	return false;
}

bool judge_has_placed(const struct world_node *own, const struct sha256 *hash)
{
	unsigned count = atomic_load(&own->node->group_count);
	bool placed = false;

	for (unsigned i = 0; i < count && own->settings.objects.bucket.url;
	     i++) {
		struct replica *replica = node_group(own->node, i)->replica;
		struct store_env *env = replica ? replica_env(replica) : NULL;
		struct store_txn *txn;

		if (!env || replica->options.group == 0 ||
		    store_read_begin(env, &txn))
			continue;
		placed |= mailgroup_is_placed(txn, hash);
		store_end(&txn);
	}
	return placed;
}

/* ---- what a command brings ---- */

static void hear_bodies(struct replica_fsm *fsm, const struct command *command,
			replica_fsm_body *each, void *arg)
{
	const struct world_node *own = &judged->nodes[sim_here()->host];
	struct replica *replica = replica_of(own, fsm);
	struct command_holders holders = { 0 };

	if (replica && command->inline_body.len > 0) {
		note_inline(replica, command);
	} else if (replica && !own->rotten &&
		   !is_repetition(own->number, replica)) {
		/* Not fsm->check: this node may not know the new level yet. */
		MUST(mailgroup_command_check(command->kind, command->version,
					     command->body,
					     &holders) == ERR_NONE);
		if (has_promised(replica, &holders))
			name_bodies(fsm, command, expect_body, replica);
	}
	name_bodies(fsm, command, each, arg);
}

/* ---- what a state names ---- */

struct naming {
	const struct world_node *own;
	const struct replica *replica;
	struct store_txn *txn;
};

static bool is_missed(struct store_txn *txn, const struct sha256 *hash)
{
	struct missing_body after = { 0 };
	struct missing_body body;

	while (missing_list(txn, &after, &body, 1) > 0)
		if (sha256_eq(&body.hash, hash))
			return true;
	return false;
}

static void expect_known(void *arg, const struct sha256 *hash, uint64_t mailbox,
			 uint32_t uid)
{
	const struct naming *naming = arg;
	uint64_t length;

	if (body_length(naming->own->node->bodies, hash, &length) &&
	    !is_missed(naming->txn, hash))
		fail("n%u: group %u: mailbox %" PRIu64 ", UID %u: its body is "
		     "gone, and nobody misses it",
		     naming->own->number, naming->replica->options.group,
		     mailbox, uid);
}

/* False: it cannot be read now. */
static bool check_names(const struct world_node *own, struct replica *replica)
{
	struct mailgroup_body_position position = { 0 };
	struct naming naming = { own, replica, NULL };
	struct store_env *env = replica_env(replica);

	if (!env || store_read_begin(env, &naming.txn))
		return false;
	while (mailgroup_local_bodies(naming.txn, &position, ROWS, expect_known,
				      &naming))
		;
	store_end(&naming.txn);
	return true;
}

/* ---- what it is worth ---- */

static void check_store(const struct world_node *own)
{
	struct body_stats stats;

	if (own->rotten || !own->node->bodies)
		return;
	body_store_get_stats(own->node->bodies, &stats);
	if (stats.damaged > 0)
		fail("n%u has found a damaged body in segment %" PRIu64,
		     own->number, stats.damaged_segment);
}

static void note_applied(unsigned node, const struct replica *replica)
{
	struct applied *known = &applied[node][replica->options.group];
	uint64_t index = atomic_load(&replica->applier.applied);

	if (known->raft_id != replica->options.raft_id)
		*known =
			(struct applied){ .raft_id = replica->options.raft_id };
	if (index > known->index)
		known->index = index;
	if (index > most_applied[replica->options.group])
		most_applied[replica->options.group] = index;
}

uint64_t judge_most_applied(uint32_t group)
{
	return group < JUDGE_GROUPS_MAX ? most_applied[group] : 0;
}

void judge_bodies(struct world *world, unsigned node, struct replica *replica,
		  const struct replica_status *status)
{
	const struct world_node *own = &world->nodes[node];
	struct applied *known = &applied[node][status->group];
	struct replica_fsm *fsm = replica->applier.fsm;

	judged = world;
	check_store(own);
	if (!fsm->bodies)
		return;
	if (fsm->bodies != hear_bodies) {
		name_bodies = fsm->bodies;
		fsm->bodies = hear_bodies;
	}
	note_applied(node, replica);
	if (own->rotten || node == world->witness ||
	    known->checked == own->process ||
	    status->applied_index < known->index)
		return;
	if (check_names(own, replica))
		known->checked = own->process;
}

void judge_death(const struct world_node *own)
{
	unsigned count = own->node ? atomic_load(&own->node->group_count) : 0;

	for (unsigned i = 0; i < count; i++) {
		struct replica *replica = node_group(own->node, i)->replica;

		if (replica && replica->options.group < JUDGE_GROUPS_MAX)
			note_applied(own->number, replica);
	}
}
