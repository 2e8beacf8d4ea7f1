/*
 * One timer for all groups of a node (pace.h).
 */
#include "raft/replica/pace.h"

#include "base/attr.h"
#include "base/log.h"
#include "base/panic.h"

static void pace_set(struct replica_pace *pace, unsigned election_ms,
		     unsigned heartbeat_ms)
{
	if (election_ms < pace->election_min_ms)
		election_ms = pace->election_min_ms;
	if (pace->election_ms == election_ms &&
	    pace->heartbeat_ms == heartbeat_ms)
		return;
	LOG_INFO("%u groups: the election timeout is now %u ms", pace->count,
		 election_ms);
	pace->election_ms = election_ms;
	pace->heartbeat_ms = heartbeat_ms;
	LIST_FOREACH_SAFE (&pace->beats, it) {
		struct replica_beat *beat =
			LIST_ENTRY(it, struct replica_beat, link);

		beat->paced(beat);
	}
}

/* Here and not where one joins: that is in the middle of raft_start. */
static void pace_adapt(struct replica_pace *pace)
{
	if (pace->count > REPLICA_GROUPS_MANY)
		pace_set(pace, REPLICA_ELECTION_MANY_MS,
			 REPLICA_HEARTBEAT_MANY_MS);
	else if (pace->count <= REPLICA_GROUPS_FEW)
		pace_set(pace, REPLICA_ELECTION_MS, REPLICA_HEARTBEAT_MS);
}

static void pace_beat(struct timer *timer)
{
	struct replica_pace *pace =
		container_of(timer, struct replica_pace, timer);

	pace_adapt(pace);
	timer_set(pace->timers, timer, pace->heartbeat_ms);
	LIST_FOREACH_SAFE (&pace->beats, it) {
		struct replica_beat *beat =
			LIST_ENTRY(it, struct replica_beat, link);

		if (!beat->paused)
			beat->tick(beat);
	}
}

void replica_pace_init(struct replica_pace *pace, struct timers *timers)
{
	*pace = (struct replica_pace){
		.timers = timers,
		.election_ms = REPLICA_ELECTION_MS,
		.heartbeat_ms = REPLICA_HEARTBEAT_MS,
	};
	timer_init(&pace->timer, pace_beat);
	list_init(&pace->beats);
}

void replica_pace_set_minimum(struct replica_pace *pace, unsigned election_ms)
{
	pace->election_min_ms = election_ms;
	if (pace->election_ms < election_ms)
		pace->election_ms = election_ms;
}

void replica_beat_init(struct replica_beat *beat, replica_beat_run *tick,
		       replica_beat_run *paced)
{
	list_init(&beat->link);
	beat->tick = tick;
	beat->paced = paced;
	beat->paused = true;
}

void replica_pace_join(struct replica_pace *pace, struct replica_beat *beat)
{
	pace->count++;
	list_append(&pace->beats, &beat->link);
	replica_pace_resume(pace, beat, pace->heartbeat_ms);
}

void replica_pace_pause(struct replica_pace *pace, struct replica_beat *beat)
{
	if (beat->paused)
		return;
	beat->paused = true;
	if (--pace->running == 0)
		timer_stop(pace->timers, &pace->timer);
}

void replica_pace_resume(struct replica_pace *pace, struct replica_beat *beat,
			 unsigned first_ms)
{
	MUST(beat->paused && !list_empty(&beat->link));
	beat->paused = false;
	if (pace->running++ == 0)
		timer_set(pace->timers, &pace->timer, first_ms);
}

void replica_pace_leave(struct replica_pace *pace, struct replica_beat *beat)
{
	if (list_empty(&beat->link))
		return;
	replica_pace_pause(pace, beat);
	list_remove(&beat->link);
	pace->count--;
}
