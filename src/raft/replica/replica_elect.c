/*
 * The leader's process has ended, and this node knows it: the next election
 * begins within milliseconds, not after the election timeout.
 *
 * Happy path: everybody who followed it forgets it, so that pre-votes are
 * granted; each waits for a random moment, and the first one is elected.
 *
 * Failures: the first one's log is behind, or two are first: each stands again,
 * after longer and longer, until raft's own timeouts take over. Who is
 * mistaken, as nobody but him is refused by the leader, disturbs nobody: the
 * others follow it and do not grant the pre-vote.
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"

/* The longest first wait: two that stand at once are to be rare. */
#define ELECT_FIRST_MS 30

/* Until the disk may be ready (R3). */
#define ELECT_BUSY_MS 5

static void wait(struct replica *replica, uint32_t most_ms)
{
	timer_set(replica->options.timers, &replica->elect.timer,
		  (uint32_t)random_range(replica->options.random, 0, most_ms));
}

static bool is_elected(struct replica *replica, const struct compat_view *view)
{
	uint64_t leader = compat_leader(&replica->raft);

	return view->state == RAFT_LEADER ||
	       (leader != 0 && leader != replica->elect.gone);
}

/* Whose term is a new one may be about to win: he is waited for, once. */
static void stand(struct timer *timer)
{
	struct replica *replica =
		container_of(timer, struct replica, elect.timer);
	struct replica_elect *elect = &replica->elect;
	struct compat_view view;
	bool anew;

	if (!replica_is_live(replica))
		return;
	replica_view(replica, &view);
	if (is_elected(replica, &view) ||
	    replica_now(replica) >= elect->until_ms)
		return;
	anew = view.term != elect->term;
	elect->term = view.term;
	if (!rules_leader_gone(&replica->io.rules, !anew)) {
		timer_set(replica->options.timers, timer, ELECT_BUSY_MS);
		return;
	}
	if (!anew)
		PROBE("elect: a server stands as the leader's process is gone");
	elect->wait_ms *= 2;
	wait(replica, elect->wait_ms);
}

void replica_node_gone(struct replica *replica, uint32_t node)
{
	struct replica_elect *elect = &replica->elect;

	if (!replica_follows(replica) || replica->leader >> 32 != node)
		return;
	elect->gone = replica->leader;
	elect->term = replica->leader_term;
	elect->wait_ms = ELECT_FIRST_MS;
	elect->until_ms =
		replica_now(replica) + replica->options.pace->election_ms;
	wait(replica, elect->wait_ms);
	if (!rules_leader_gone(&replica->io.rules, false))
		PROBE("elect: the leader is gone while entries are stored");
}

void replica_elect_init(struct replica *replica)
{
	timer_init(&replica->elect.timer, stand);
}

void replica_elect_stop(struct replica *replica)
{
	timer_stop(replica->options.timers, &replica->elect.timer);
}
