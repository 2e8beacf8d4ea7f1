#include <criterion/criterion.h>

#include "raft/replica/loss.h"

static const uint64_t voters[] = { 1, 2, 3 };

/* Replica 1 of three; its log ends with entry 10 of term 5. */
static struct loss_view begin(struct loss *loss, uint64_t until_ms)
{
	loss_begin(loss, (struct loss_position){ 5, 8 }, until_ms);
	return (struct loss_view){
		.self = 1,
		.voters = voters,
		.voter_count = 3,
		.term = 5,
		.last = { 5, 10 },
		.last_stored = 10,
	};
}

static bool votes(struct loss *loss, const struct loss_view *view,
		  uint64_t candidate, uint64_t term, uint64_t last_index)
{
	struct raft_message message;

	compat_message_init(&message, RAFT_IO_REQUEST_VOTE);
	message.server_id = candidate;
	message.request_vote.term = term;
	message.request_vote.last_log_term = 5;
	message.request_vote.last_log_index = last_index;
	return loss_admits(loss, view, &message);
}

static void heartbeat(struct loss *loss, const struct loss_view *view,
		      uint64_t term, uint64_t last_index)
{
	struct raft_message message;

	compat_message_init(&message, RAFT_IO_APPEND_ENTRIES);
	message.append_entries.term = term;
	message.append_entries.prev_log_index = last_index;
	cr_assert(loss_admits(loss, view, &message));
}

Test(loss, votes_only_for_the_newest_of_all_logs_and_in_a_new_term)
{
	struct loss loss;
	struct loss_view view = begin(&loss, UINT64_MAX);

	cr_assert_not(votes(&loss, &view, 2, 6, 10));
	cr_assert_not(votes(&loss, &view, 2, 7, 10));
	cr_assert_not(votes(&loss, &view, 3, 6, 11));
	cr_assert_not(votes(&loss, &view, 2, 8, 10));
	cr_assert(votes(&loss, &view, 3, 8, 11));
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
}

Test(loss, wins_no_election_until_its_log_is_known_to_be_the_newest)
{
	struct loss loss;
	struct loss_view view = begin(&loss, UINT64_MAX);
	struct raft_message granted;

	compat_message_init(&granted, RAFT_IO_REQUEST_VOTE_RESULT);
	granted.request_vote_result.vote_granted = true;
	(void)votes(&loss, &view, 2, 6, 9);
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
	cr_assert_not(loss_admits(&loss, &view, &granted));
	(void)votes(&loss, &view, 3, 6, 10);
	cr_assert_eq(loss_step(&loss, &view), LOSS_NEWEST);
	cr_assert(loss_admits(&loss, &view, &granted));
}

Test(loss, has_caught_up_when_it_has_stored_what_the_leader_had)
{
	struct loss loss;
	struct loss_view view = begin(&loss, UINT64_MAX);

	heartbeat(&loss, &view, 5, 12);
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
	view.last.index = 12;
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
	view.last_stored = 12;
	cr_assert_eq(loss_step(&loss, &view), LOSS_CAUGHT_UP);
}

Test(loss, needs_an_entry_of_a_new_leaders_term)
{
	struct loss loss;
	struct loss_view view = begin(&loss, UINT64_MAX);

	view.term = 6;
	heartbeat(&loss, &view, 6, 10);
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
	view.last = (struct loss_position){ 6, 13 };
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
	view.last_stored = 13;
	cr_assert_eq(loss_step(&loss, &view), LOSS_CAUGHT_UP);
}

Test(loss, only_a_torn_write_stops_waiting_for_an_absent_voter)
{
	struct loss loss;
	struct loss_view view = begin(&loss, UINT64_MAX);

	view.now_ms = UINT32_MAX;
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
	view = begin(&loss, LOSS_TORN_MS);
	cr_assert_eq(loss_step(&loss, &view), LOSS_GOES_ON);
	view.now_ms = LOSS_TORN_MS;
	cr_assert_eq(loss_step(&loss, &view), LOSS_WAITED);
}
