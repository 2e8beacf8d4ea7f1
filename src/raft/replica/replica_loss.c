/*
 * A replica that starts with a log that may have lost its end: connects the
 * rules of loss.h to its raft, and tells the operator.
 */
#include "raft/replica/replica_impl.h"

#include "base/log.h"

/* `voters` has room for COMPAT_SERVERS_MAX. */
static struct loss_view view_of(struct replica *replica, uint64_t *voters)
{
	struct compat_view raft;

	replica_view(replica, &raft);
	return (struct loss_view){
		.self = replica->options.raft_id,
		.voters = voters,
		.voter_count = compat_voters(&replica->raft, voters),
		.term = raft.term,
		.last = { replica->io.last_term, raft.last_index },
		.last_stored = raft.last_stored,
		.now_ms = replica_now(replica),
	};
}

static struct slice newest_conf(struct replica *replica,
				const struct wal_state *state)
{
	struct wal_entry entry;

	for (uint64_t index = state->last; index >= state->first; index--) {
		wal_group_get_entry(replica->io.log, index, &entry);
		if (entry.type == RAFT_CHANGE)
			return entry.data;
	}
	return state->marker.conf;
}

static bool has_other_voters(struct replica *replica,
			     const struct wal_state *state)
{
	struct slice encoded = newest_conf(replica, state);
	struct raft_configuration conf;
	unsigned voters;
	bool is_voter;

	if (encoded.len == 0)
		return replica->options.has_peers;
	if (compat_conf_decode(encoded, &conf) != ERR_NONE)
		return false;
	voters = compat_conf_voters(&conf, replica->options.raft_id, &is_voter);
	raft_configuration_close(&conf);
	return voters > (is_voter ? 1u : 0u);
}

void replica_loss_begin(struct replica *replica, const struct wal_state *state)
{
	const struct meta *meta = &replica->applier.meta;
	const struct loss_position applied = { meta->applied_term,
					       meta->applied_index };
	bool certain = replica->options.log_end == REPLICA_LOG_DAMAGED;

	if (replica->options.log_end == REPLICA_LOG_WHOLE)
		return;
	loss_begin(&replica->loss, applied,
		   certain ? UINT64_MAX : replica_now(replica) + LOSS_TORN_MS);
	/* As after a copy: the leader's entries bring the log to the state. */
	if (certain && applied.index > state->last &&
	    has_other_voters(replica, state))
		replica->importing = true;
}

bool replica_loss_admits(struct replica *replica,
			 const struct raft_message *message)
{
	uint64_t voters[COMPAT_SERVERS_MAX];
	struct loss_view view;

	if (!replica->loss.abstains)
		return true;
	view = view_of(replica, voters);
	return loss_admits(&replica->loss, &view, message);
}

void replica_loss_tick(struct replica *replica)
{
	static const char *const reasons[] = {
		[LOSS_CAUGHT_UP] = "it has caught up from the leader",
		[LOSS_NEWEST] = "no other voter has a newer log",
		[LOSS_ALONE] = "there is no other voter to catch up from",
		[LOSS_WAITED] = "a voter is unreachable; the damage is treated "
				"as a torn write",
	};
	uint64_t voters[COMPAT_SERVERS_MAX];
	struct loss_view view;
	enum loss_end end;

	/* Raft knows its configuration only once it has started. */
	if (!replica->loss.abstains || !replica_is_live(replica) ||
	    replica->io.recv_cb == NULL)
		return;
	view = view_of(replica, voters);
	end = loss_step(&replica->loss, &view);
	if (end == LOSS_GOES_ON)
		return;
	LOG_INFO("group %u: the replica votes again: %s",
		 replica->options.group, reasons[end]);
	atomic_store(&replica->published.lost_alone, end == LOSS_ALONE);
	atomic_store(&replica->published.abstains, false);
}
