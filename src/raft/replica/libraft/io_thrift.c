/*
 * Our raft_io: which messages may leave late (thrift.h).
 *
 * For each new entry the leader picks the followers that get it at once: those
 * with a waiting client, and then the best ranked until they make a majority.
 * The others are spare. A spare one that acknowledges the entry before it is
 * committed has overtaken a picked one, and moves up.
 */
#include "raft/replica/libraft/io_request.h"

#include "base/fault.h"
#include "raft/net/thrift.h"

/* After a handover was tried: longer than the pause before the next try. */
#define LEVEL_MS 5000

static uint64_t now_ms(const struct replica_io *io)
{
	return clock_mono_ms(io->options.clock);
}

static struct thrift *thrift_of(const struct replica_io *io)
{
	return io->options.net == NULL ? NULL : io->options.net->thrift;
}

static bool is_voter(const struct replica_io *io, uint64_t id)
{
	return compat_voters_among(io->options.raft, &id, 1) == 1;
}

/* The spare voter with the highest rank, then the lowest id; or NULL. */
static struct replica_io_peer *best_spare(struct replica_io *io)
{
	struct replica_io_peer *best = NULL;
	uint64_t best_rank = 0;

	for (unsigned i = 0; i < io->peer_count; i++) {
		struct replica_io_peer *peer = &io->peers[i];
		uint64_t rank;

		if (!peer->spare || !is_voter(io, peer->id))
			continue;
		rank = thrift_peer(thrift_of(io), peer->id)->rank;
		if (best == NULL || rank > best_rank ||
		    (rank == best_rank && peer->id < best->id)) {
			best = peer;
			best_rank = rank;
		}
	}
	return best;
}

bool replica_io_peer_waits(const struct replica_io *io,
			   const struct replica_io_peer *peer, uint64_t index)
{
	return index <= peer->awaited || now_ms(io) < peer->needs_until_ms;
}

static void pick(struct replica_io *io, uint64_t term, uint64_t index)
{
	struct thrift *thrift = thrift_of(io);
	uint64_t now = now_ms(io);
	unsigned needed = compat_voter_count(io->options.raft) / 2 + 1 -
			  is_voter(io, io->options.id);
	unsigned picked = 0;
	struct replica_io_peer *peer;

	io->pick = (struct replica_io_pick){
		.term = term,
		.index = index,
		.needed = needed,
		.race = thrift_take_race(thrift),
	};
	for (unsigned i = 0; i < io->peer_count; i++) {
		peer = &io->peers[i];
		peer->spare = !replica_io_peer_waits(io, peer, index);
		picked += !peer->spare && is_voter(io, peer->id);
	}
	while ((peer = best_spare(io)) != NULL &&
	       (picked < needed ||
		now < thrift_peer(thrift, peer->id)->proven_until_ms)) {
		peer->spare = false;
		picked++;
	}
}

/* Until the entry is committed, a spare follower may yet be needed. */
static void hurry_until_commit(struct replica_io *io, uint64_t index)
{
	if (io->hurried_index != 0)
		thrift_relent(thrift_of(io));
	thrift_hurry(thrift_of(io));
	io->hurried_index = index;
}

void replica_io_note_commit(struct replica_io *io)
{
	struct compat_view view;

	if (io->hurried_index == 0)
		return;
	if (!io->closing) {
		compat_view(io->options.raft, &view);
		if (view.state == RAFT_LEADER &&
		    view.commit_index < io->hurried_index)
			return;
	}
	io->hurried_index = 0;
	thrift_relent(thrift_of(io));
}

/* Only the newest entry of a settled leader: catching up is never delayed. */
static bool entry_may_wait(struct replica_io *io,
			   const struct raft_append_entries *append,
			   const struct replica_io_peer *peer)
{
	uint64_t index = append->prev_log_index + 1;
	struct compat_view view;

	compat_view(io->options.raft, &view);
	if (append->n_entries != 1 || append->entries[0].type != RAFT_COMMAND ||
	    index != view.last_index || view.conf_uncommitted_index != 0 ||
	    !rules_leader_ready(&io->rules) || now_ms(io) < io->level_until_ms)
		return false;
	if (io->pick.term != view.term || io->pick.index != index)
		pick(io, view.term, index);
	if (!peer->spare || io->pick.race)
		return false;
	hurry_until_commit(io, index);
	return true;
}

/* The reply to a commit notice tells the leader nothing new. */
static bool result_may_wait(const struct replica_io *io,
			    const struct raft_append_entries_result *result)
{
	return io->in_notice && result->rejected == 0 &&
	       result->term == io->replied_term &&
	       result->last_log_index <= io->replied_index;
}

bool replica_io_may_wait(struct replica_io *io,
			 const struct raft_message *message,
			 const struct replica_io_peer *peer)
{
	const struct raft_append_entries_result *result =
		&message->append_entries_result;

	if (thrift_of(io) == NULL)
		return false;
	if (message->type == RAFT_IO_APPEND_ENTRIES)
		return entry_may_wait(io, &message->append_entries, peer);
	if (message->type != RAFT_IO_APPEND_ENTRIES_RESULT)
		return false;
	if (result_may_wait(io, result))
		return true;
	io->replied_term = result->term;
	io->replied_index = result->rejected == 0 ? result->last_log_index : 0;
	return false;
}

void replica_io_note_speed(struct replica_io *io, struct replica_io_peer *peer,
			   uint64_t acked)
{
	struct replica_io_pick *pick = &io->pick;

	if (pick->needed == 0 || pick->term != peer->term ||
	    peer->acked >= pick->index || acked < pick->index ||
	    !is_voter(io, peer->id))
		return;
	if (peer->spare)
		thrift_overtook(thrift_of(io), peer->id, pick->race);
	if (--pick->needed > 0 || !pick->race)
		return;
	for (unsigned i = 0; i < io->peer_count; i++) {
		const struct replica_io_peer *other = &io->peers[i];

		if (other != peer && other->spare && other->acked < pick->index)
			thrift_peer(thrift_of(io), other->id)->wins = 0;
	}
}

/*
 * The cluster's own steps follow the directory. And the standby of a sole voter
 * has the only other copy of a write.
 */
void replica_io_send_late(struct replica_io *io, struct net_send *send)
{
	thrift_send_late(thrift_of(io), send);
	if (io->options.group == 0 || compat_voter_count(io->options.raft) == 1)
		thrift_release_soon(thrift_of(io));
}

void replica_io_release(struct replica_io *io)
{
	if (thrift_of(io) != NULL)
		thrift_release(thrift_of(io));
}

void replica_io_keep_level(struct replica_io *io)
{
	replica_io_release(io);
	io->level_until_ms = now_ms(io) + LEVEL_MS;
}
