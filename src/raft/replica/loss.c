/*
 * When a replica that may have lost entries can vote again (loss.h).
 */
#include "raft/replica/loss.h"

#include "base/panic.h"

static bool is_older(struct loss_position a, struct loss_position b)
{
	return a.term < b.term || (a.term == b.term && a.index < b.index);
}

static bool has_heard(const struct loss *loss, uint64_t id)
{
	for (unsigned i = 0; i < loss->heard_count; i++)
		if (loss->heard[i] == id)
			return true;
	return false;
}

/* A replica without a configuration knows of no voters, and has heard none. */
static bool has_heard_all(const struct loss *loss, const struct loss_view *view)
{
	for (unsigned i = 0; i < view->voter_count; i++)
		if (view->voters[i] != view->self &&
		    !has_heard(loss, view->voters[i]))
			return false;
	return view->voter_count > 0;
}

void loss_begin(struct loss *loss, struct loss_position applied,
		uint64_t until_ms)
{
	*loss = (struct loss){
		.abstains = true,
		.until_ms = until_ms,
		.newest = applied,
	};
}

/*
 * A candidate's first request tells what it had when this replica failed: its
 * committed entries, and at least the term of any vote that it was given.
 */
static bool may_vote_for(struct loss *loss, const struct loss_view *view,
			 const struct raft_message *message)
{
	const struct raft_request_vote *request = &message->request_vote;
	const struct loss_position last = { request->last_log_term,
					    request->last_log_index };
	uint64_t term = request->term - (request->pre_vote ? 1 : 0);

	if (!has_heard(loss, message->server_id) &&
	    loss->heard_count < COMPAT_SERVERS_MAX) {
		loss->heard[loss->heard_count++] = message->server_id;
		if (is_older(loss->newest, last))
			loss->newest = last;
		if (loss->voted_term < term)
			loss->voted_term = term;
	}
	return has_heard_all(loss, view) && !is_older(last, loss->newest) &&
	       request->term > loss->voted_term;
}

/* A leader's first message reaches as far as this replica had acknowledged. */
static void note_leader(struct loss *loss,
			const struct raft_append_entries *append)
{
	uint64_t sent = append->prev_log_index + append->n_entries;

	if (append->term <= loss->leader_term)
		return;
	loss->leader_term = append->term;
	loss->leader_index =
		sent > append->leader_commit ? sent : append->leader_commit;
	loss->has_barrier = false;
}

bool loss_admits(struct loss *loss, const struct loss_view *view,
		 const struct raft_message *message)
{
	if (!loss->abstains)
		return true;
	if (message->type == RAFT_IO_APPEND_ENTRIES)
		note_leader(loss, &message->append_entries);
	if (message->type == RAFT_IO_REQUEST_VOTE)
		return may_vote_for(loss, view, message);
	if (message->type == RAFT_IO_REQUEST_VOTE_RESULT)
		return !message->request_vote_result.vote_granted;
	return message->type != RAFT_IO_TIMEOUT_NOW;
}

/* With an entry of the leader's term it has all that earlier terms committed.
 */
static bool has_caught_up(struct loss *loss, const struct loss_view *view)
{
	if (loss->leader_term == 0 || loss->leader_term != view->term ||
	    view->last.term != view->term)
		return false;
	if (!loss->has_barrier && loss->leader_index < view->last.index)
		loss->leader_index = view->last.index;
	loss->has_barrier = true;
	return view->last_stored >= loss->leader_index;
}

enum loss_end loss_step(struct loss *loss, const struct loss_view *view)
{
	enum loss_end end = LOSS_GOES_ON;

	MUST(loss->abstains);
	if (has_caught_up(loss, view))
		end = LOSS_CAUGHT_UP;
	else if (view->voter_count == 1 && view->voters[0] == view->self)
		end = LOSS_ALONE;
	else if (has_heard_all(loss, view) &&
		 !is_older(view->last, loss->newest))
		end = LOSS_NEWEST;
	else if (view->now_ms >= loss->until_ms)
		end = LOSS_WAITED;
	loss->abstains = end == LOSS_GOES_ON;
	return end;
}
