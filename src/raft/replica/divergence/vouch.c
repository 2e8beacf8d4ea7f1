/*
 * The leader's reply to a replica that asks about its history.
 *
 * A leader that is resumed from a snapshot of its memory still leads its old
 * term, and histories cannot tell two branches of one term apart. But all its
 * followers have missed it for a while, so they ask, and wait for the reply.
 * Therefore a voter gets its reply only after a majority has acknowledged the
 * leader again. A resumed leader has no such majority, and its term ends.
 */
#include "raft/replica/replica_impl.h"

static void reply(struct replica *replica, uint64_t to,
		  struct frame_history frame)
{
	frame.verdict =
		history_compare(&replica->applier.history, &frame.record);
	divergence_send(replica, to, FRAME_HISTORY_REPLY, &frame);
}

/* NULL: it is no voter, or this replica has committed nothing as the leader. */
static struct vouch_voter *voter_of(struct replica *replica, uint64_t id)
{
	struct vouch *vouch = &replica->vouch;

	if (!replica->led || compat_voters_among(&replica->raft, &id, 1) == 0)
		return NULL;
	if (vouch->term != replica->leader_term ||
	    vouch->count == ARRAY_LEN(vouch->voters))
		*vouch = (struct vouch){ .term = replica->leader_term };
	for (unsigned i = 0; i < vouch->count; i++)
		if (vouch->voters[i].id == id)
			return &vouch->voters[i];
	vouch->voters[vouch->count].id = id;
	return &vouch->voters[vouch->count++];
}

static bool has_majority_since(struct replica *replica, uint64_t round)
{
	const struct vouch *vouch = &replica->vouch;
	uint64_t ids[COMPAT_SERVERS_MAX];
	unsigned voters = compat_voters(&replica->raft, ids);
	unsigned count = 0;

	ids[count++] = replica->options.raft_id;
	for (unsigned i = 0; i < vouch->count; i++)
		if (vouch->voters[i].heard >= round)
			ids[count++] = vouch->voters[i].id;
	return compat_voters_among(&replica->raft, ids, count) > voters / 2;
}

void vouch_ask(struct replica *replica, uint64_t from,
	       const struct frame_history *request)
{
	struct vouch_voter *voter = voter_of(replica, from);

	if (voter == NULL) {
		reply(replica, from, *request);
		return;
	}
	if (voter->asked == 0)
		voter->asked = ++replica->vouch.round;
	voter->request = *request;
}

void vouch_heard(struct replica *replica, uint64_t from)
{
	struct vouch *vouch = &replica->vouch;
	struct vouch_voter *voter = voter_of(replica, from);

	if (voter == NULL)
		return;
	voter->heard = vouch->round;
	for (unsigned i = 0; i < vouch->count; i++) {
		voter = &vouch->voters[i];
		if (voter->asked != 0 &&
		    has_majority_since(replica, voter->asked)) {
			voter->asked = 0;
			reply(replica, voter->id, voter->request);
		}
	}
}
