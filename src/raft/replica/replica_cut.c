/*
 * A cut on request (replica_cut.h).
 *
 * It goes through the last index of the log, and not only the applied one. The
 * WAL copies whole records, so one that spanned the cut would carry old entries
 * into new files.
 */
#include "raft/replica/replica_cut.h"

#include "raft/replica/replica_impl.h"

/* A follower that has not reported for so long is not waited for. */
#define SILENT_MS (6 * REPLICA_REPORT_MS)

static uint64_t first_index(const struct replica *replica)
{
	struct wal_state state;

	wal_group_get_state(replica->io.log, &state);
	return state.first;
}

bool replica_cut_is_wanted(struct replica *replica)
{
	if (replica->cut_through != 0 &&
	    first_index(replica) > replica->cut_through)
		replica->cut_through = 0;
	return replica->cut_through != 0;
}

/* Never 0, which snapshot_put would take for an installation. */
unsigned replica_cut_trailing(const struct replica *replica, uint64_t index,
			      unsigned usual)
{
	uint64_t through = replica->cut_through;

	if (through == 0 || index <= through || index - through >= usual)
		return usual;
	PROBE("cut: a log loses all entries from before the request");
	return (unsigned)(index - through);
}

/* One that lacks an entry after the cut would need a snapshot. */
static bool awaits_follower(struct replica *replica,
			    const struct replica_cut *cut)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);
	uint64_t now = replica_now(replica);

	if (!replica_is_raft_leader(replica) ||
	    now - cut->began_ms >= REPLICA_CUT_FOLLOWERS_MS)
		return false;
	for (unsigned i = 0; i < conf->n; i++) {
		uint64_t id = conf->servers[i].id;
		const struct replica_heard *heard =
			replica_report_heard(replica, id);

		if (heard && now - heard->at_ms < SILENT_MS &&
		    replica_io_matched(&replica->io, id) < cut->through)
			return true;
	}
	return false;
}

enum err replica_cut_step(struct replica *replica, struct replica_cut *cut)
{
	struct compat_view view;

	if (!replica_is_live(replica) || !replica_is_whole(replica))
		return ERR_UNAVAILABLE;
	if (cut->state == REPLICA_CUT_NEW) {
		replica_view(replica, &view);
		cut->through = view.last_index;
		cut->began_ms = replica_now(replica);
	}
	cut->state = REPLICA_CUT_WAITS;
	if (first_index(replica) > cut->through) {
		cut->state = REPLICA_CUT_DONE;
		return ERR_NONE;
	}
	if (replica->cut_through < cut->through) {
		if (awaits_follower(replica, cut))
			return ERR_NONE;
		replica->cut_through = cut->through;
		replica_after(replica);
	}
	if (!replica_io_is_putting(&replica->io))
		cut->state = REPLICA_CUT_NEEDS_ENTRY;
	else if (replica->checkpoint_was_full)
		return ERR_FULL;
	return ERR_NONE;
}

void replica_list_replaced(const struct replica *replica, struct buf *envs)
{
	for (unsigned i = 0; i < replica->import.retired_count; i++)
		buf_add(envs, &replica->import.retired[i],
			sizeof(struct store_env *));
}
