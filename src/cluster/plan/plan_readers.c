/*
 * Which replicas must read their bodies before another one is dropped: model
 * step B26 of test/model/bodies.c. node/control/last_copy.h asks them.
 */
#include "cluster/plan/plan_readers.h"

#include "raft/apply/missing.h"

/* The quarantine keeps the bodies of a parked replica. */
static bool gives_up_bodies(const struct plan_cluster *cluster,
			    const struct plan_replica *replica)
{
	const struct plan_member *member =
		plan_member_find(cluster, replica->node);

	if (!member || member->state == DIRECTORY_MEMBER_REMOVED ||
	    !plan_is_serving(replica) || replica->parked)
		return false;
	/* A node that has just become a witness still has them all. */
	return !plan_is_witness(member) ||
	       (plan_is_healthy(cluster, replica) &&
		(replica->checking || replica->frontier != WITNESS_FRONTIER));
}

/* Of equals the newest reads, because the fewest clients use it. */
static bool reads_before(const struct plan_cluster *cluster,
			 const struct plan_replica *a,
			 const struct plan_replica *b)
{
	if (plan_is_healthy(cluster, a) != plan_is_healthy(cluster, b))
		return plan_is_healthy(cluster, a);
	if (plan_is_recorded_voter(a) != plan_is_recorded_voter(b))
		return plan_is_recorded_voter(a);
	return (uint32_t)a->raft_id > (uint32_t)b->raft_id;
}

static const struct plan_replica *next_reader(const struct plan_work *work)
{
	const struct plan_step *step = work->step;
	const struct plan_replica *best = NULL;

	for (unsigned i = 0; i < work->group->replica_count; i++) {
		const struct plan_replica *replica = &work->group->replicas[i];
		bool fits = replica->raft_id != step->raft_id &&
			    plan_is_serving(replica) &&
			    !plan_on_witness(work->cluster, replica);

		for (unsigned n = 0; n < step->reader_count; n++)
			fits &= step->readers[n] != replica->node;
		if (fits &&
		    (!best || reads_before(work->cluster, replica, best)))
			best = replica;
	}
	return best;
}

void plan_add_readers(struct plan_work *work,
		      const struct plan_replica *dropped, bool replaced)
{
	struct plan_step *step = work->step;
	unsigned voters =
		plan_count_recorded(work->group, DIRECTORY_REPLICA_VOTER);
	unsigned needed = replaced ? 1 : voters / 2 + 1;

	if (work->group->group == 0 || !gives_up_bodies(work->cluster, dropped))
		return;
	while (step->reader_count < needed &&
	       step->reader_count < PLAN_READERS_MAX) {
		const struct plan_replica *reader = next_reader(work);
		bool healthy = reader && plan_is_healthy(work->cluster, reader);

		if (!reader || (!healthy && step->reader_count > 0))
			return;
		step->readers[step->reader_count++] = reader->node;
		if (reader->checking || !healthy)
			plan_do(work, PLAN_RECORD_DROP, dropped,
				"%.*s keeps its replica until %.*s has read "
				"all message bodies",
				SLICE_FMT(plan_name(work, dropped->node)),
				SLICE_FMT(plan_name(work, reader->node)));
	}
}

static void describe_member(const struct plan_cluster *cluster,
			    const struct plan_member *member, struct buf *out)
{
	unsigned groups = 0;
	unsigned permille = 0;

	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_replica *replica =
			plan_recorded_at(&cluster->groups[i], member->node);

		if (!replica || !replica->checking)
			continue;
		groups++;
		if (replica->check_permille > permille)
			permille = replica->check_permille;
	}
	if (groups == 0)
		return;
	if (plan_is_witness(member))
		buf_printf(out,
			   "the witness %.*s keeps the message bodies of %u "
			   "group%s until the other nodes have read theirs\n",
			   SLICE_FMT(member->name), groups,
			   groups == 1 ? "" : "s");
	else
		buf_printf(
			out,
			"%.*s is reading its message bodies before other "
			"copies go: %u.%u %% of a group, %u more to follow\n",
			SLICE_FMT(member->name), permille / 10, permille % 10,
			groups - 1);
}

void plan_describe_readers(const struct plan_cluster *cluster, struct buf *out)
{
	for (unsigned i = 0; i < cluster->member_count; i++)
		describe_member(cluster, &cluster->members[i], out);
}
