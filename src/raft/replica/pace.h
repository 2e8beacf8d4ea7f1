/*
 * The pace of a node's groups: how often their leaders beat, and how long their
 * followers wait for a beat. All on the log loop.
 *
 * One timer beats for all groups. So what the leaders on this node say to a
 * peer leaves in one turn of the loop, and that is one write, however many they
 * are. Each beat is counted from the one before, late or not: those of two
 * nodes drift, so it is by chance who loses his patience first.
 *
 * With many groups all goes more slowly, as each beat costs more. The node
 * finds that by itself, and others may not find the same. Then
 *
 *   - a follower in a hurry still gets three beats of a slow leader before its
 *     patience ends; if it ends, the others grant no pre-vote while they hear
 *     the leader;
 *   - a leader in a hurry is answered in time, as answers wait for no beat;
 *   - a leader that falls silent is missed only when a majority has lost its
 *     patience: the slow ones among it say how long that takes.
 */
#ifndef RAFT_PACE_H
#define RAFT_PACE_H

#include <stdbool.h>

#include "base/list.h"
#include "base/timer.h"

#define REPLICA_ELECTION_MS 300
#define REPLICA_HEARTBEAT_MS 60

/*
 * With more than GROUPS_MANY groups, until there are no more than GROUPS_FEW: a
 * replica that comes and goes is not to change it each time.
 */
#define REPLICA_GROUPS_MANY 50
#define REPLICA_GROUPS_FEW 40
#define REPLICA_ELECTION_MANY_MS 1000
#define REPLICA_HEARTBEAT_MANY_MS 100

struct heartbeats;
struct replica_beat;

typedef void replica_beat_run(struct replica_beat *beat);

/* One group's part. */
struct replica_beat {
	struct list link;
	replica_beat_run *tick;
	replica_beat_run *paced;
	bool paused;
};

/* One a node. */
struct replica_pace {
	struct timers *timers;
	struct timer timer; /* set while a group is not paused */
	struct list beats;
	unsigned count;
	unsigned running;              /* of them: not paused */
	struct heartbeats *heartbeats; /* NULL: no group goes quiet */
	unsigned election_min_ms;
	unsigned election_ms;
	unsigned heartbeat_ms;
};

/* `timers` are the log loop's, and outlive it. */
void replica_pace_init(struct replica_pace *pace, struct timers *timers);

/*
 * The election timeout is at least this. Heartbeats keep their interval, so
 * nodes with different timeouts work together. Before any group joins.
 */
void replica_pace_set_minimum(struct replica_pace *pace, unsigned election_ms);

/*
 * `tick` runs with each beat, `paced` before one when the pace is another. They
 * may have their own group leave, and no other.
 */
void replica_beat_init(struct replica_beat *beat, replica_beat_run *tick,
		       replica_beat_run *paced);

/* Takes part: from the next beat on, at the pace as it is now. */
void replica_pace_join(struct replica_pace *pace, struct replica_beat *beat);

/* A quiet group gets no ticks, but still counts towards the pace. */
void replica_pace_pause(struct replica_pace *pace, struct replica_beat *beat);

/* If no other group is running, the next beat is in `first_ms`. */
void replica_pace_resume(struct replica_pace *pace, struct replica_beat *beat,
			 unsigned first_ms);

/* Nothing happens if it has left, or never joined. */
void replica_pace_leave(struct replica_pace *pace, struct replica_beat *beat);

#endif
