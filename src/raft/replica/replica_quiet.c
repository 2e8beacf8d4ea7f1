/*
 * Quiet groups (docs/design/log.md). "Model step" is a step of
 * test/model/quiet.pml: change it there first.
 *
 * A replica stays quiet only while the other side keeps naming the same term
 * and index. Anything else wakes it: a change of its own, a Raft message, or
 * silence. Raft then goes on as if it had been ticking.
 *
 * An item never commits an entry, confirms a read or grants a vote. It only
 * postpones a timeout, so a wrong decision here costs time and nothing else.
 */
#include "raft/replica/replica_quiet.h"

#include "base/fault.h"
#include "raft/replica/replica_impl.h"

bool replica_is_quiet(const struct replica *replica)
{
	return atomic_load(&replica->quiet.is_quiet);
}

static bool is_leader(const struct replica *replica)
{
	return replica->quiet.leader == replica->options.raft_id;
}

/* How much further apart the heartbeats of nodes are than those of Raft. */
static unsigned slack_ms(const struct replica *replica)
{
	return HEARTBEAT_MS - replica->options.pace->heartbeat_ms;
}

/* The next tick may be the last one before the earliest timeout. */
static bool is_silent(struct replica *replica, uint64_t heard_ms)
{
	const struct replica_pace *pace = replica->options.pace;

	return replica_now(replica) - heard_ms >
	       pace->election_ms - pace->heartbeat_ms;
}

static void send_item(struct replica *replica, enum heartbeat_kind kind,
		      uint64_t to)
{
	const struct heartbeat_item item = {
		.group = replica->options.group,
		.kind = kind,
		.from = replica->options.raft_id,
		.to = to,
		.term = replica->quiet.term,
		.index = replica->quiet.index,
		.report = replica->reports.sent_hash,
	};

	heartbeats_add(replica->options.pace->heartbeats, &item);
}

static void send_items(struct replica *replica)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);

	replica->quiet.sent_ms = replica_now(replica);
	if (!is_leader(replica)) {
		send_item(replica, HEARTBEAT_FOLLOWS, replica->quiet.leader);
		return;
	}
	for (unsigned i = 0; i < conf->n; i++)
		if (conf->servers[i].id != replica->options.raft_id)
			send_item(replica, HEARTBEAT_LEADS,
				  conf->servers[i].id);
}

/* ---- conditions ---- */

/* Its whole log is stored, committed and of this term. */
static bool is_settled(const struct replica *replica,
		       const struct compat_view *view)
{
	const struct replica_io *io = &replica->io;

	return view->last_stored == view->last_index &&
	       view->commit_index == view->last_index &&
	       view->conf_uncommitted_index == 0 &&
	       io->last_term == view->term &&
	       io->gate_durable == io->gate_queued && !replica->importing &&
	       replica->import.state == IMPORT_IDLE && !replica->loss.abstains;
}

static bool is_unchanged(const struct replica *replica,
			 const struct compat_view *view)
{
	const struct replica_quiet *quiet = &replica->quiet;

	return quiet->leader == replica->leader && quiet->term == view->term &&
	       quiet->index == view->last_index &&
	       quiet->skips == replica->applier.skips.count;
}

static void note_state(struct replica *replica, const struct compat_view *view)
{
	struct replica_quiet *quiet = &replica->quiet;

	quiet->leader = replica->leader;
	quiet->term = view->term;
	quiet->index = view->last_index;
	quiet->skips = replica->applier.skips.count;
	quiet->since_ms = replica_now(replica);
}

/* It leads, and is neither changing the group nor giving way. */
static bool leads_steadily(const struct replica *replica)
{
	return replica->led && !compat_is_transferring(&replica->raft) &&
	       replica->member.active == NULL &&
	       replica->member.waiting == NULL && replica->yield.term == 0;
}

static bool followers_are_settled(struct replica *replica, uint64_t index)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);

	for (unsigned i = 0; i < conf->n; i++) {
		uint64_t id = conf->servers[i].id;

		if (id == replica->options.raft_id)
			continue;
		if (replica_report_heard(replica, id) == NULL ||
		    !replica_io_has_replied(&replica->io, id) ||
		    (replica_io_matched(&replica->io, id) != index &&
		     !MUTANT("quiet_ahead")))
			return false;
	}
	return true;
}

/* ---- going quiet, and waking ---- */

static void go_quiet(struct replica *replica)
{
	atomic_store(&replica->quiet.is_quiet, true);
	replica->quiet.ticked_ms = replica_now(replica);
	replica_io_pause(&replica->io);
}

/* A follower goes on as if Raft's heartbeats had come for a little longer. */
static void credit_leader(struct replica *replica)
{
	uint64_t now = replica_now(replica);
	uint64_t heard_ms = replica->quiet.heard_ms + slack_ms(replica);

	if (heard_ms > now)
		heard_ms = now;
	replica->io.rules.heard_ms = heard_ms;
	divergence_heard(replica, heard_ms);
}

void replica_quiet_wake(struct replica *replica)
{
	struct replica_quiet *quiet = &replica->quiet;

	if (!replica_is_quiet(replica) || !replica_is_live(replica))
		return;
	atomic_store(&quiet->is_quiet, false);
	quiet->since_ms = replica_now(replica);
	if (!is_leader(replica)) {
		credit_leader(replica);
		compat_election_defer(&replica->raft, slack_ms(replica));
	}
	replica_io_resume(&replica->io, quiet->ticked_ms + HEARTBEAT_MS);
	replica_tick_soon(replica);
}

/* Model step H1. */
bool replica_quiet_try(struct replica *replica)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);
	uint64_t now = replica_now(replica);
	struct compat_view view;

	if (!replica_is_live(replica) || !leads_steadily(replica))
		return false;
	replica_view(replica, &view);
	if (!is_unchanged(replica, &view))
		note_state(replica, &view);
	if (now - replica->quiet.since_ms <
		    TUNED(quiet_after_ms, REPLICA_QUIET_AFTER_MS) ||
	    !is_settled(replica, &view) ||
	    replica->options.pace->heartbeats == NULL ||
	    !followers_are_settled(replica, view.last_index))
		return false;
	PROBE("quiet: a leader goes quiet");
	for (unsigned i = 0; i < conf->n; i++)
		if (conf->servers[i].id != replica->options.raft_id)
			replica_report_heard(replica, conf->servers[i].id)
				->followed_ms = now;
	go_quiet(replica);
	send_items(replica);
	return true;
}

/* Model step H5. */
void replica_quiet_after(struct replica *replica,
			 const struct compat_view *view)
{
	if (!replica_is_quiet(replica) || MUTANT("quiet_through_changes"))
		return;
	if (!is_unchanged(replica, view) || !is_settled(replica, view) ||
	    (is_leader(replica) && !leads_steadily(replica)))
		replica_quiet_wake(replica);
}

/* ---- heartbeats ---- */

static bool follows(struct replica *replica, const struct compat_view *view,
		    const struct heartbeat_item *item)
{
	if (MUTANT("quiet_follows_any"))
		return view->state == RAFT_FOLLOWER;
	return view->state == RAFT_FOLLOWER && replica->leader == item->from &&
	       view->term == item->term && view->last_index == item->index &&
	       is_settled(replica, view) &&
	       divergence_trusts(replica, item->from, item->term);
}

/* Model step H3. */
static void receive_leads(struct replica *replica,
			  const struct heartbeat_item *item)
{
	struct compat_view view;

	if (replica_is_quiet(replica) && !is_leader(replica))
		credit_leader(replica);
	replica_view(replica, &view);
	if (!follows(replica, &view, item)) {
		PROBE("quiet: a follower asks for Raft's heartbeats");
		replica_quiet_wake(replica);
		send_item(replica, HEARTBEAT_WAKE, item->from);
		return;
	}
	replica->quiet.heard_ms = replica_now(replica);
	compat_election_extend(&replica->raft);
	if (replica_is_quiet(replica))
		return;
	note_state(replica, &view);
	go_quiet(replica);
	replica_report_tick(replica);
	send_items(replica);
}

/* Model step H4. */
static void receive_follows(struct replica *replica,
			    const struct heartbeat_item *item)
{
	struct replica_heard *heard = replica_report_heard(replica, item->from);

	if (heard == NULL || item->term != replica->quiet.term ||
	    item->index != replica->quiet.index)
		return;
	if (replica_report_renew(replica, heard, item->report)) {
		heard->followed_ms = replica_now(replica);
		return;
	}
	PROBE("quiet: a follower's report was lost");
	replica_quiet_wake(replica);
}

void replica_quiet_receive(struct replica *replica,
			   const struct heartbeat_item *item)
{
	bool leads_quietly = replica_is_quiet(replica) && is_leader(replica);

	/* Raft has not started while the state is copied at a start. */
	if (!replica_is_live(replica) || replica->io.recv_cb == NULL)
		return;
	switch (item->kind) {
	case HEARTBEAT_LEADS:
		receive_leads(replica, item);
		return;
	case HEARTBEAT_FOLLOWS:
		if (leads_quietly)
			receive_follows(replica, item);
		return;
	case HEARTBEAT_WAKE:
		if (leads_quietly)
			replica_quiet_wake(replica);
		return;
	}
}

/* Model step H6. A majority has already missed part of its time to reply. */
static void watch_followers(struct replica *replica)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);
	unsigned silent = 0;
	unsigned voters = 0;

	for (unsigned i = 0; i < conf->n; i++) {
		const struct raft_server *server = &conf->servers[i];
		const struct replica_heard *heard =
			replica_report_heard(replica, server->id);

		if (server->id != replica->options.raft_id &&
		    (heard == NULL || is_silent(replica, heard->followed_ms)))
			silent++;
		else
			voters += server->role == RAFT_VOTER;
	}
	if (silent == 0 || MUTANT("quiet_leader_stays"))
		return;
	PROBE("quiet: a leader misses a follower");
	replica_quiet_wake(replica);
	if (voters <= compat_voter_count(&replica->raft) / 2)
		rules_call_roll(&replica->io.rules, slack_ms(replica));
}

/* Model step H7. */
static void watch_leader(struct replica *replica)
{
	if (!is_silent(replica, replica->quiet.heard_ms) ||
	    MUTANT("quiet_follower_stays"))
		return;
	PROBE("quiet: a follower misses its leader");
	replica_quiet_wake(replica);
}

/* Model step H2. */
void replica_quiet_tick(struct replica *replica)
{
	struct replica_quiet *quiet = &replica->quiet;
	uint64_t now = replica_now(replica);
	struct compat_view view;

	if (!replica_is_quiet(replica) || !replica_is_live(replica))
		return;
	replica_view(replica, &view);
	replica_quiet_after(replica, &view);
	if (replica_is_quiet(replica) && is_leader(replica))
		watch_followers(replica);
	else if (replica_is_quiet(replica))
		watch_leader(replica);
	quiet->ticked_ms = now;
	if (replica_is_quiet(replica) &&
	    now / HEARTBEAT_MS != quiet->sent_ms / HEARTBEAT_MS)
		send_items(replica);
}
