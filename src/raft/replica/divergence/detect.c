/*
 * Finds out whether a leader lacks entries that are committed here.
 *
 * Two tests apply. Terms only rise along a log, so the positions in a leader's
 * messages can contradict our newest committed entry. And each
 * new leader is asked whether its history contains ours.
 *
 * A leader that fails is ignored and gets no vote. If it is the odd one out, it
 * loses its majority and steps down. If it goes on leading, this replica is the
 * odd one out, and is parked. So a majority is never parked.
 */
#include "raft/replica/replica_impl.h"

#include "base/log.h"

/* In election timeouts. A leader without a majority steps down within two. */
#define SUSPECT_LEADS 4
#define SUSPECT_SILENT 2
#define SUSPECT_NO_VOTE 6
#define LEADER_SILENT 1

/* So soon after the last leader, the next is admitted while it is asked. */
#define FAILOVER_MS 5000

void divergence_note(struct replica *replica, uint64_t index, uint64_t term)
{
	if (index <= replica->check.index)
		return;
	replica->check.index = index;
	replica->check.term = term;
}

void divergence_begin(struct replica *replica, const struct wal_state *log)
{
	const struct meta *meta = &replica->applier.meta;
	struct history_term *hint = &replica->hint.record;
	struct wal_entry entry = { 0 };

	replica->revert.asks =
		replica->applier.history.count > 0 || hint->term != 0;
	/* An entry that this log has lost cannot be saved from it. */
	if (hint->last > log->last && hint->first <= log->last)
		hint->last = log->last;
	if (hint->last > 0 && hint->last >= log->first &&
	    hint->last <= log->last)
		wal_group_get_entry(replica->io.log, hint->last, &entry);
	if (entry.term != hint->term)
		*hint = (struct history_term){ 0 };
	divergence_note(replica, meta->applied_index, meta->applied_term);
	commit_hint_prove(replica, log);
	divergence_note(replica, replica->hint.proven.last,
			replica->hint.proven.term);
	divergence_note(replica, log->marker.index, log->marker.term);
}

static bool is_same(const struct divergence_leader *a,
		    const struct divergence_leader *b)
{
	return a->id == b->id && a->term == b->term;
}

static bool has_passed(struct replica *replica, uint64_t since_ms,
		       uint64_t timeouts)
{
	return replica_now(replica) - since_ms >=
	       timeouts * replica->options.pace->election_ms;
}

void divergence_send(struct replica *replica, uint64_t to, enum frame_kind kind,
		     const struct frame_history *fields)
{
	struct buf frame = { 0 };

	frame_put_history(&frame, kind, fields);
	outbox_send(&replica->outbox, to, &frame);
	buf_fini(&frame);
}

static struct history_term own_newest(const struct replica *replica)
{
	const struct commit_hint *hint = &replica->hint;
	const struct history_term applied =
		history_newest(&replica->applier.history);
	const struct history_term noted = hint->record.last >= hint->proven.last
						  ? hint->record
						  : hint->proven;

	return applied.last >= noted.last ? applied : noted;
}

/* ---- a leader that lacks our entries ---- */

static void suspect(struct replica *replica,
		    const struct divergence_leader *leader)
{
	struct divergence_check *check = &replica->check;
	const struct frame_history notice = { .term = leader->term,
					      .verdict = HISTORY_DIVERGES };
	bool is_new = !is_same(&check->suspect, leader);

	if (is_new)
		LOG_ERROR("group %u: node %u leads term %llu, but lacks "
			  "entries that are committed here (up to index %llu "
			  "of term %llu); was a node reverted to an older copy "
			  "of its disk?",
			  replica->options.group, proposer_node(leader->id),
			  (unsigned long long)leader->term,
			  (unsigned long long)check->index,
			  (unsigned long long)check->term);
	if (is_new ||
	    has_passed(replica, check->suspect.heard_ms, SUSPECT_SILENT))
		check->suspect_since_ms = leader->heard_ms;
	check->suspect = *leader;
	check->admitted = (struct divergence_leader){ 0 };
	if (own_newest(replica).term != 0)
		divergence_send(replica, leader->id, FRAME_HISTORY_ASK,
				&notice);
	if (has_passed(replica, check->suspect_since_ms, SUSPECT_LEADS))
		divergence_park(replica);
}

/* ---- positions ---- */

static bool contradicts(const struct divergence_check *check, uint64_t index,
			uint64_t term)
{
	return check->index > 0 &&
	       ((index >= check->index && term < check->term) ||
		(index <= check->index && term > check->term));
}

static bool message_contradicts(struct replica *replica,
				const struct raft_message *message)
{
	const struct raft_append_entries *append = &message->append_entries;
	const struct divergence_check *check = &replica->check;
	struct compat_view view;
	uint64_t end = UINT64_MAX;

	if (message->type == RAFT_IO_INSTALL_SNAPSHOT)
		return contradicts(check, message->install_snapshot.last_index,
				   message->install_snapshot.last_term);
	/* A leader that may be deposed is only held to what it has committed.
	 */
	replica_view(replica, &view);
	if (append->term < view.term || append->term < check->term ||
	    replica->importing)
		end = append->leader_commit;
	for (unsigned i = 0;
	     i <= append->n_entries && append->prev_log_index + i <= end; i++)
		if (contradicts(check, append->prev_log_index + i,
				i == 0 ? append->prev_log_term
				       : append->entries[i - 1].term))
			return true;
	return false;
}

/* A reverted node has voted twice. libraft would crash on the message. */
static bool is_rival(struct replica *replica, uint64_t term)
{
	struct compat_view view;

	replica_view(replica, &view);
	return view.state == RAFT_LEADER && view.term == term;
}

/* ---- histories ---- */

/* False: the message has to wait for the reply. */
static bool ask(struct replica *replica, const struct divergence_leader *leader,
		bool is_snapshot)
{
	struct divergence_check *check = &replica->check;
	const struct divergence_leader *last = &check->admitted;
	/* A silent leader may have been reverted, and won its term again. */
	bool is_new = !is_same(last, leader) ||
		      has_passed(replica, last->heard_ms, LEADER_SILENT);
	struct frame_history request = { .term = leader->term };

	if (is_new)
		check->newest = own_newest(replica);
	if (is_new && check->question.term == 0)
		check->question = check->newest;
	if (check->question.term == 0)
		return true;
	request.record = check->question;
	if (is_new || leader->heard_ms >= check->ask_at_ms) {
		check->ask_at_ms = leader->heard_ms + REPLICA_REPEAT_MS;
		divergence_send(replica, leader->id, FRAME_HISTORY_ASK,
				&request);
	}
	return !is_new ||
	       (!is_snapshot && last->id != 0 && leader->term > last->term &&
		leader->heard_ms - last->heard_ms < FAILOVER_MS);
}

bool divergence_admits(struct replica *replica,
		       const struct raft_message *message)
{
	struct divergence_check *check = &replica->check;
	bool is_snapshot = message->type == RAFT_IO_INSTALL_SNAPSHOT;
	struct divergence_leader leader = { .id = message->server_id };

	if (message->type == RAFT_IO_APPEND_ENTRIES_RESULT)
		vouch_heard(replica, message->server_id);
	if (message->type == RAFT_IO_REQUEST_VOTE)
		return leader.id != check->suspect.id ||
		       has_passed(replica, check->suspect.heard_ms,
				  SUSPECT_NO_VOTE);
	/* A message without a frame is this node's own (replica_recover.c). */
	if ((!is_snapshot && message->type != RAFT_IO_APPEND_ENTRIES) ||
	    check->frame.len == 0)
		return true;
	leader.term = is_snapshot ? message->install_snapshot.term
				  : message->append_entries.term;
	leader.heard_ms = replica_now(replica);
	if (is_rival(replica, leader.term))
		return false;
	if (is_same(&check->suspect, &leader) ||
	    message_contradicts(replica, message)) {
		suspect(replica, &leader);
		return false;
	}
	if (ask(replica, &leader, is_snapshot)) {
		check->admitted = leader;
		return true;
	}
	buf_set(&check->held, check->frame);
	check->held_from = leader.id;
	return false;
}

bool divergence_trusts(struct replica *replica, uint64_t id, uint64_t term)
{
	const struct divergence_check *check = &replica->check;
	const struct divergence_leader leader = { .id = id, .term = term };

	return is_same(&check->admitted, &leader) &&
	       check->question.term == 0 &&
	       !has_passed(replica, check->admitted.heard_ms, LEADER_SILENT);
}

void divergence_heard(struct replica *replica, uint64_t at_ms)
{
	replica->check.admitted.heard_ms = at_ms;
}

static void receive_raft(struct replica *replica, uint64_t from,
			 struct slice fields)
{
	replica->check.frame = fields;
	replica_io_receive(&replica->io, from, fields);
	replica->check.frame = SLICE_NONE;
}

static void receive_reply(struct replica *replica, uint64_t from,
			  const struct frame_history *reply)
{
	const struct divergence_leader leader = { from, reply->term,
						  replica_now(replica) };
	struct divergence_check *check = &replica->check;
	struct buf held = check->held;

	if (check->question.term == 0 ||
	    reply->record.last != check->question.last)
		return;
	if (reply->verdict == HISTORY_DIVERGES) {
		suspect(replica, &leader);
		return;
	}
	/* A question left from an earlier leader does not cover its entries. */
	if (reply->verdict == HISTORY_AGREES &&
	    check->newest.last > check->question.last) {
		check->question = check->newest;
		check->ask_at_ms = 0;
		return;
	}
	if (reply->verdict == HISTORY_AGREES)
		check->question = (struct history_term){ 0 };
	check->admitted = leader;
	check->held = (struct buf){ 0 };
	if (held.len > 0 && check->held_from == from)
		receive_raft(replica, from, buf_slice(&held));
	buf_fini(&held);
}

/* Clients may know UIDs of the lost entries, so the counters skip ahead. */
static void receive_notice(struct replica *replica, uint64_t from,
			   uint64_t term)
{
	struct divergence_check *check = &replica->check;

	if (!replica->led || term != replica->leader_term ||
	    term == check->skipped_term ||
	    compat_server(&replica->raft, from) == NULL)
		return;
	LOG_ERROR("group %u: node %u has committed entries that this leader "
		  "lacks; UIDs and other counters skip ahead",
		  replica->options.group, proposer_node(from));
	check->skipped_term = term;
	check->skip_wanted = true;
	replica_propose_kick(replica);
}

void divergence_receive(struct replica *replica, uint64_t from,
			enum frame_kind kind, struct slice fields)
{
	struct frame_history frame;

	if (kind == FRAME_RAFT) {
		receive_raft(replica, from, fields);
	} else if (frame_get_history(fields, &frame) != ERR_NONE) {
		frame_tell_strange(&replica->io.strange, replica->options.group,
				   from, ERR_SYNTAX);
	} else if (kind == FRAME_HISTORY_REPLY) {
		receive_reply(replica, from, &frame);
	} else if (frame.verdict == HISTORY_DIVERGES) {
		receive_notice(replica, from, frame.term);
	} else {
		vouch_ask(replica, from, &frame);
	}
}
