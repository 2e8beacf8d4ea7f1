/*
 * The steps of a move (plan_move.h):
 *
 *   add the target -> it catches up -> the source stops leading -> the target
 *   votes -> the source stops voting -> drop the source
 *
 * If the group keeps both replicas, as the directory does, only the vote moves.
 */
#include "cluster/plan/plan_move.h"

#include "cluster/plan/plan_readers.h"

struct move {
	const struct plan_replica *source;
	const struct plan_member *node;    /* NULL: the vote is given up */
	const struct plan_replica *target; /* NULL: not added yet */
	unsigned replicas;                 /* without the target */
	bool vote_only;
};

static struct move move_of(const struct plan_work *work)
{
	const struct plan_group *group = work->group;
	struct move move = {
		.node = plan_member_find(work->cluster, group->move_to),
		.target = plan_recorded_at(group, group->move_to),
	};

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		if (!replica->recorded || replica == move.target)
			continue;
		move.replicas++;
		if (replica->raft_id == group->move_from)
			move.source = replica;
	}
	move.vote_only = group->group == 0 || move.replicas < group->wanted;
	if (move.source && move.vote_only &&
	    !plan_is_recorded_voter(move.source))
		move.source = NULL;
	return move;
}

const struct plan_replica *plan_move_source(const struct plan_cluster *cluster,
					    const struct plan_group *group)
{
	const struct plan_work work = { .cluster = cluster, .group = group };

	return move_of(&work).source;
}

/* ---- whether it still makes sense ---- */

static bool target_is_fit(const struct plan_work *work, const struct move *move)
{
	const struct plan_replica *target = move->target;

	if (!move->node)
		return work->group->group == 0 &&
		       plan_directory_prefers_three(work->cluster);
	if (plan_fitness_of_member(work, move->node) != PLAN_FINE ||
	    move->node->silent_ms > work->cluster->limits.joiner_silent_ms)
		return false;
	if (!target)
		return !move->vote_only &&
		       plan_is_recorded_voter(move->source) &&
		       !plan_has_replica(work->group, move->node->node);
	return plan_fitness(work, target) == PLAN_FINE && !target->full &&
	       (!move->vote_only || plan_is_healthy(work->cluster, target));
}

/* The voters from before the move are all fit, and their zones allow it. */
static bool voters_allow(const struct plan_work *work, const struct move *move)
{
	const struct plan_group *group = work->group;
	struct slice from = plan_zone_of(work->cluster, move->source);
	struct slice to = move->node ? move->node->zone : from;
	unsigned in_source = 0;
	unsigned in_target = 0;
	unsigned voters = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		struct slice zone = plan_zone_of(work->cluster, replica);

		if (replica != move->source &&
		    (replica == move->target ||
		     !plan_is_recorded_voter(replica)))
			continue;
		if (plan_fitness(work, replica) != PLAN_FINE ||
		    (move->vote_only && !plan_move_is_decided(group) &&
		     !plan_is_healthy(work->cluster, replica)))
			return false;
		voters++;
		in_source += slice_eq(zone, from);
		in_target += slice_eq(zone, to);
	}
	if (!move->node)
		return voters == 5 && in_source == 3;
	if (voters % 2 == 0 || (!move->vote_only && (voters != group->wanted ||
						     voters != move->replicas)))
		return false;
	return slice_eq(from, to) ||
	       plan_move_keeps_zones(voters, in_source, in_target);
}

bool plan_move_is_valid(const struct plan_cluster *cluster,
			const struct plan_group *group)
{
	const struct plan_work work = { .cluster = cluster, .group = group };
	struct move move = move_of(&work);

	if (!move.source || !target_is_fit(&work, &move))
		return false;
	if (move.target && !plan_is_recorded_voter(move.target) &&
	    !plan_is_recorded_voter(move.source))
		return false;
	return voters_allow(&work, &move);
}

/* ---- the steps; each returns true if it has set one ---- */

/* The replicas that will vote after the move can all do so now. */
static bool rest_is_complete(struct plan_work *work, const struct move *move)
{
	const struct plan_group *group = work->group;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		if (replica == move->source ||
		    (replica != move->target &&
		     !plan_is_recorded_voter(replica)) ||
		    plan_is_complete(work->cluster, group, replica))
			continue;
		return plan_wait(work, "moving off %.*s: waiting until %.*s %s",
				 SLICE_FMT(plan_name(work, move->source->node)),
				 SLICE_FMT(plan_name(work, replica->node)),
				 plan_lacks_old_bodies(group, replica)
					 ? "has all message bodies"
					 : "is healthy");
	}
	return true;
}

static bool set_role(struct plan_work *work, const struct move *move,
		     const struct plan_replica *replica,
		     enum directory_replica_role role)
{
	work->step->role = role;
	return plan_do(work, PLAN_RECORD_ROLE, replica,
		       "moving off %.*s: %.*s becomes a %s",
		       SLICE_FMT(plan_name(work, move->source->node)),
		       SLICE_FMT(plan_name(work, replica->node)),
		       role == DIRECTORY_REPLICA_VOTER ? "voter" : "standby");
}

static bool add_target(struct plan_work *work, const struct move *move)
{
	if (!plan_is_candidate(work, move->node) ||
	    !plan_has_room(work, move->node))
		return false;
	work->step->node = move->node->node;
	work->step->role = DIRECTORY_REPLICA_STANDBY;
	return plan_do(work, PLAN_RECORD_ADD, NULL,
		       "moving off %.*s: adding a replica on %.*s",
		       SLICE_FMT(plan_name(work, move->source->node)),
		       SLICE_FMT(move->node->name));
}

static bool hand_over(struct plan_work *work, const struct move *move)
{
	return plan_hand_over(work, move->source, "gives up its vote");
}

/*
 * While both vote, their zone may have half of the voters. Everything that
 * could delay the demotion therefore comes before the promotion.
 */
static bool promote_target(struct plan_work *work, const struct move *move)
{
	if (!rest_is_complete(work, move) ||
	    !plan_is_ready_to_vote(work, move->target))
		return false;
	if (move->source->raft_id == work->group->leader &&
	    plan_next_leader(work))
		return hand_over(work, move);
	return set_role(work, move, move->target, DIRECTORY_REPLICA_VOTER);
}

static bool demote_source(struct plan_work *work, const struct move *move)
{
	const struct plan_replica *target = move->target;

	if (target && !plan_is_healthy(work->cluster, target))
		return plan_may_demote(work, target) &&
		       set_role(work, move, target, DIRECTORY_REPLICA_STANDBY);
	if (target && target->vote != PLAN_VOTE_VOTER)
		return false;
	if (move->source->raft_id == work->group->leader)
		return hand_over(work, move);
	return plan_may_demote(work, move->source) &&
	       set_role(work, move, move->source, DIRECTORY_REPLICA_STANDBY);
}

static bool drop_source(struct plan_work *work, const struct move *move)
{
	if (move->source->vote == PLAN_VOTE_VOTER ||
	    !rest_is_complete(work, move))
		return false;
	plan_do(work, PLAN_RECORD_DROP, move->source,
		"removing the replica on %.*s: it has moved to %.*s",
		SLICE_FMT(plan_name(work, move->source->node)),
		SLICE_FMT(move->node->name));
	plan_add_readers(work, move->source, true);
	return true;
}

static bool advance(struct plan_work *work, const struct move *move)
{
	if (!move->node)
		return demote_source(work, move);
	if (!move->target)
		return add_target(work, move);
	if (!plan_is_recorded_voter(move->target))
		return promote_target(work, move);
	if (plan_is_recorded_voter(move->source))
		return demote_source(work, move);
	return drop_source(work, move);
}

bool plan_move_swap(struct plan_work *work)
{
	const struct plan_group *group = work->group;
	struct move move = move_of(work);

	if (!move.source || !move.target ||
	    !plan_is_recorded_voter(move.source) ||
	    !plan_is_recorded_voter(move.target) ||
	    !plan_move_is_valid(work->cluster, group))
		return false;
	if (move.source->vote != PLAN_VOTE_VOTER)
		return move.target->vote == PLAN_VOTE_VOTER &&
		       set_role(work, &move, move.source,
				DIRECTORY_REPLICA_STANDBY);
	if (move.target->vote != PLAN_VOTE_STANDBY ||
	    !plan_may_promote(work, move.target))
		return false;
	/* Since promote_target, a voter has failed or the source was elected.
	 */
	if (!rest_is_complete(work, &move) ||
	    (move.source->raft_id == group->leader && plan_next_leader(work)))
		return set_role(work, &move, move.target,
				DIRECTORY_REPLICA_STANDBY);
	if (move.source->raft_id == group->leader)
		return false;
	work->step->vote = PLAN_VOTE_VOTER;
	work->step->replaces = move.source->raft_id;
	return plan_do(work, PLAN_RAFT_ASSIGN, move.target,
		       "moving off %.*s: %.*s takes over its vote",
		       SLICE_FMT(plan_name(work, move.source->node)),
		       SLICE_FMT(plan_name(work, move.target->node)));
}

bool plan_move_step(struct plan_work *work)
{
	struct move move = move_of(work);

	if (!move.source || !plan_move_is_valid(work->cluster, work->group))
		return false;
	if (!plan_settle_less(work) && !advance(work, &move))
		(void)plan_wait(work,
				"moving off %.*s: waiting for another replica "
				"to take over",
				SLICE_FMT(plan_name(work, move.source->node)));
	return true;
}
