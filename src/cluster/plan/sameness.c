/*
 * Which replicas of a group have the same state (sameness.h). Nothing here can
 * fail.
 */
#include "cluster/plan/sameness.h"

#include "base/fault.h"

static bool is_heard(const struct plan_replica *replica)
{
	return replica->open && !replica->parked && replica->scrub_index != 0;
}

/* Most voters have the same as this one, and it is not the only one. */
static bool is_backed(const struct plan_group *group,
		      const struct plan_replica *one)
{
	unsigned voters = 0;
	unsigned votes = 0;
	unsigned copies = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		bool votes_too = replica->vote == PLAN_VOTE_VOTER;

		voters += votes_too;
		if (!is_heard(replica) ||
		    replica->scrub_index != one->scrub_index ||
		    replica->scrub_hash != one->scrub_hash)
			continue;
		votes += votes_too;
		copies++;
	}
	return votes > voters / 2 && copies > 1;
}

/* A voter that will soon have its say. */
static bool is_awaited(const struct plan_replica *replica, uint64_t index)
{
	return replica->vote == PLAN_VOTE_VOTER && replica->open &&
	       !replica->parked && replica->scrub_index < index;
}

enum sameness sameness_of(const struct plan_group *group,
			  const struct plan_replica *replica)
{
	bool differs = false;
	bool waits = false;

	if (group->leader == 0 || !is_heard(replica))
		return SAMENESS_UNKNOWN; /* nor is it known who votes */
	if (is_backed(group, replica) || MUTANT("M58"))
		return SAMENESS_GOOD;
	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *other = &group->replicas[i];

		waits |= is_awaited(other, replica->scrub_index);
		if (!is_heard(other) ||
		    other->scrub_index != replica->scrub_index ||
		    other->scrub_hash == replica->scrub_hash)
			continue;
		if (is_backed(group, other))
			return SAMENESS_WRONG;
		differs = true;
	}
	return differs && !waits ? SAMENESS_DISPUTED : SAMENESS_UNKNOWN;
}

/* What was made anew has the others' result, which says nothing of its own. */
bool sameness_condemns(struct sameness_past *past, enum sameness sameness,
		       uint64_t index)
{
	if (sameness == SAMENESS_GOOD && index > past->wrong_index)
		past->wrong_count = 0;
	if (sameness != SAMENESS_WRONG)
		return false;
	if (index != past->wrong_index)
		past->wrong_count++;
	past->wrong_index = index;
	return past->wrong_count <= SAMENESS_REBUILDS_MAX;
}

const char *sameness_name(enum sameness sameness)
{
	switch (sameness) {
	case SAMENESS_UNKNOWN:
		return "unknown";
	case SAMENESS_GOOD:
		return "good";
	case SAMENESS_WRONG:
		return "wrong";
	case SAMENESS_DISPUTED:
		break;
	}
	return "disputed";
}
