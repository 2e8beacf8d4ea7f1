/*
 * Frames that wait for each other, and the ranking of nodes (thrift.h).
 */
#include "raft/net/thrift.h"

#include "base/fault.h"
#include "base/mem.h"

static uint64_t now_ms(const struct thrift *thrift)
{
	return clock_mono_ms(thrift->timers->clock);
}

static struct thrift_peer *peer_find(struct thrift *thrift, uint64_t raft_id)
{
	for (unsigned i = 0; i < thrift->peer_count; i++)
		if (thrift->peers[i].node == raft_id >> 32)
			return &thrift->peers[i];
	return NULL;
}

struct thrift_peer *thrift_peer(struct thrift *thrift, uint64_t raft_id)
{
	struct thrift_peer *peer = peer_find(thrift, raft_id);

	if (peer != NULL)
		return peer;
	thrift->peers = mem_realloc(thrift->peers,
				    (thrift->peer_count + 1) * sizeof(*peer));
	peer = &thrift->peers[thrift->peer_count++];
	*peer = (struct thrift_peer){ .node = (uint32_t)(raft_id >> 32) };
	return peer;
}

/* ---- frames ---- */

/* The links call back from a later task, so `peer` stays valid. */
static void release(struct thrift *thrift, struct thrift_peer *peer)
{
	if (peer->first == NULL)
		return;
	while (peer->first != NULL) {
		struct net_send *send = peer->first;

		peer->first = send->impl;
		thrift->links->send(thrift->links, send);
	}
	peer->held_bytes = 0;
	peer->held_groups = 0;
	if (--thrift->holding == 0)
		timer_stop(thrift->timers, &thrift->unhurried);
}

void thrift_release(struct thrift *thrift)
{
	for (unsigned i = 0; thrift->holding > 0 && i < thrift->peer_count; i++)
		release(thrift, &thrift->peers[i]);
}

static void unhurried_fire(struct timer *timer)
{
	thrift_release(container_of(timer, struct thrift, unhurried));
}

static void late_fire(struct timer *timer)
{
	thrift_release(container_of(timer, struct thrift, late));
}

void thrift_hurry(struct thrift *thrift)
{
	thrift->hurrying++;
	if (!timer_is_set(&thrift->late))
		timer_set(thrift->timers, &thrift->late, THRIFT_LATE_MS);
}

void thrift_relent(struct thrift *thrift)
{
	if (--thrift->hurrying == 0)
		timer_stop(thrift->timers, &thrift->late);
}

static uint64_t group_bit(const struct net_send *send)
{
	return 1ull << send->group % 64;
}

/* Held frames go first if one of them is of `groups`. */
static void send_after(struct thrift *thrift, struct net_send *send,
		       uint64_t groups)
{
	struct thrift_peer *peer =
		thrift->holding > 0 ? peer_find(thrift, send->to) : NULL;

	if (peer != NULL && (peer->held_groups & groups) != 0)
		release(thrift, peer);
	thrift->links->send(thrift->links, send);
}

static void send_now(struct replica_net *net, struct net_send *send)
{
	send_after(container_of(net, struct thrift, net), send,
		   group_bit(send));
}

void thrift_send_all(struct thrift *thrift, struct net_send *send)
{
	send_after(thrift, send, UINT64_MAX);
}

static void release_within(struct thrift *thrift, unsigned ms)
{
	uint64_t at_ms = now_ms(thrift) + ms;

	if (timer_is_set(&thrift->unhurried) && thrift->due_ms <= at_ms)
		return;
	thrift->due_ms = at_ms;
	timer_set(thrift->timers, &thrift->unhurried, ms);
}

void thrift_release_soon(struct thrift *thrift)
{
	if (thrift->holding > 0)
		release_within(thrift, THRIFT_LATE_MS);
}

void thrift_send_late(struct thrift *thrift, struct net_send *send)
{
	struct thrift_peer *peer = thrift_peer(thrift, send->to);

	send->impl = NULL;
	if (peer->first != NULL) {
		peer->last->impl = send;
	} else {
		peer->first = send;
		if (thrift->holding++ == 0)
			release_within(thrift, THRIFT_UNHURRIED_MS);
	}
	peer->last = send;
	peer->held_groups |= group_bit(send);
	for (size_t i = 0; i < send->count; i++)
		peer->held_bytes += send->pieces[i].len;
	if (peer->held_bytes >= THRIFT_HELD_MAX)
		release(thrift, peer);
}

/* ---- ranks ---- */

bool thrift_take_race(struct thrift *thrift)
{
	uint64_t now = now_ms(thrift);

	if (++thrift->unraced < THRIFT_RACE_ENTRIES ||
	    now < thrift->next_race_ms)
		return false;
	thrift->unraced = 0;
	thrift->next_race_ms = now + THRIFT_RACE_MS;
	return true;
}

/* Outside a race it has won in spite of its late start: that is proof. */
void thrift_overtook(struct thrift *thrift, uint64_t raft_id, bool race)
{
	struct thrift_peer *peer = thrift_peer(thrift, raft_id);

	if (race && ++peer->wins < THRIFT_RACE_WINS)
		return;
	PROBE("thrift: a spare follower is preferred from now on");
	peer->wins = 0;
	peer->rank = ++thrift->top_rank;
	peer->proven_until_ms = now_ms(thrift) + THRIFT_PROVEN_MS;
}

/* ---- life ---- */

void thrift_init(struct thrift *thrift, struct replica_net *links,
		 struct timers *timers)
{
	*thrift = (struct thrift){
		.net = { .send = send_now, .thrift = thrift },
		.links = links,
		.timers = timers,
	};
	timer_init(&thrift->unhurried, unhurried_fire);
	timer_init(&thrift->late, late_fire);
}

void thrift_fini(struct thrift *thrift)
{
	if (thrift->holding > 0)
		timer_stop(thrift->timers, &thrift->unhurried);
	if (thrift->hurrying > 0)
		timer_stop(thrift->timers, &thrift->late);
	mem_free(thrift->peers);
	*thrift = (struct thrift){ 0 };
}
