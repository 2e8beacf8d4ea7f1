/*
 * Moving a user to another mail group (docs/design/user-move.md).
 *
 * The directory and the two groups are atomic state machines. A mailbox is a
 * counter of its writes. Mailbox 0 exists from the start; mailbox 1 may be
 * created at any time. Each attempt has one runner, which may stop for good or
 * carry on after its successor has begun. Clients may use an outdated
 * directory, so they try either group.
 *
 * The steps; the code that carries one out names it ("model step U4"):
 *
 *   U1  TAKE in the directory: a new attempt, which fences the earlier ones
 *   U2  OPEN in a group: fences earlier attempts there, and thaws the source
 *   U3  RESET and ROWS at the target, whose copy clients cannot use yet
 *   U4  FREEZE at the source, once no claim is open: writes are refused
 *   U5  SWITCH in the directory, if the attempt is the newest and the user has
 *       exactly the mailboxes that were frozen and copied
 *   U6  LEAVE at the source: reads are refused too
 *   U7  ARRIVE at the target, after LEAVE: the copy is served
 *   U8  ABORT in the directory, then CANCEL in both groups: the source thaws
 *   U9  CLEAN: the unused copy is deleted, and its marker stays
 *
 * Properties:
 *   WRITE   a write is applied to a copy that has every earlier write
 *   READ    a read returns every acknowledged write
 *   LOST    after the move, the user's group has every write
 *   STUCK   after the move, the user's group takes writes
 */
#include "words.pml"

#define RUNNERS 2
#define BOXES 2
#ifndef WRITES
#define WRITES 2
#endif

#define SOURCE 0
#define TARGET 1
#define AT(g, m) ((g) * BOXES + (m))

/* Markers. */
#define LIVE 0
#define FROZEN 1
#define ABSENT 2

/* Steps of the intent. */
#define COPYING 0
#define SWITCHED 1
#define ABORTED 2

#ifdef TWIN_GROUP_UNFENCED
#define IS_CURRENT(g, a) true
#else
#define IS_CURRENT(g, a) (!ended[g] && opened[g] == (a))
#endif
#ifdef TWIN_SWITCH_UNFENCED
#define MAY_SWITCH(a) true
#else
#define MAY_SWITCH(a) (attempt == (a))
#endif
#ifdef TWIN_NO_DIGEST
#define SAME_BOXES(n) true
#else
#define SAME_BOXES(n) (boxes == (n))
#endif
#ifdef TWIN_FREEZE_CLAIMED
#define MAY_FREEZE true
#else
#define MAY_FREEZE (!claimed)
#endif
#ifdef TWIN_NO_FREEZE
#define WRITABLE(g, m) (marker[AT(g, m)] != ABSENT)
#else
#define WRITABLE(g, m) (marker[AT(g, m)] == LIVE)
#endif
#ifdef TWIN_ARRIVE_FIRST
#define MAY_ARRIVE true
#else
#define MAY_ARRIVE ended[SOURCE]
#endif

/* The directory. */
byte home = SOURCE, step = COPYING, attempt, boxes = 1;

/* The groups. */
byte data[2 * BOXES], marker[2 * BOXES];
byte opened[2];
bool ended[2], cleaned[2], claimed;

/* What clients were told, and what they may still do. */
byte acked[BOXES];
byte writes = WRITES, claims = 1;

/* A directory, however old, names the target only after the switch. */
#define MAY_ROUTE(g, m) ((m) < boxes && ((g) == SOURCE || home == TARGET))

inline write(g, m) {
	PROPERTY(WRITE, data[AT(g, m)] == acked[m]);
	data[AT(g, m)]++;
	acked[m]++
}

inline mark(g, count, from, to) {
	if
	:: marker[AT(g, 0)] == from -> marker[AT(g, 0)] = to
	:: else
	fi;
	if
	:: count > 1 && marker[AT(g, 1)] == from -> marker[AT(g, 1)] = to
	:: else
	fi
}

#define CLIENT(g, m) \
	:: d_step { MAY_ROUTE(g, m) && writes > 0 && WRITABLE(g, m) -> \
		printf("     group %d: write to mailbox %d\n", g, m); \
		writes--; \
		write(g, m); \
		REACHED(write_at_target, g == TARGET) } \
	:: d_step { MAY_ROUTE(g, m) && marker[AT(g, m)] != ABSENT -> \
		printf("     group %d: read of mailbox %d\n", g, m); \
		PROPERTY(READ, data[AT(g, m)] == acked[m]); \
		REACHED(read_frozen, marker[AT(g, m)] == FROZEN) }

active proctype clients()
{
	do
	CLIENT(SOURCE, 0)
	CLIENT(SOURCE, 1)
	CLIENT(TARGET, 0)
	CLIENT(TARGET, 1)
	:: d_step { boxes == 1 && home == SOURCE ->
		printf("     CREATE of mailbox 1\n");
		boxes = 2 }
	:: d_step { claims > 0 && marker[AT(SOURCE, 0)] == LIVE ->
		printf("     CLAIM in mailbox 0\n");
		claims--;
		claimed = true }
	:: d_step { claimed -> /* never refused */
		printf("     CLAIM_END expunges in mailbox 0\n");
		claimed = false;
		write(SOURCE, 0) }
	od
}

active [RUNNERS] proctype runner()
{
	byte mine, listed, copy[BOXES];
	bool frozen;

	d_step { step == COPYING ->
		attempt++;
		mine = attempt;
		printf("U1   TAKE: attempt %d\n", mine) };
	d_step { !ended[TARGET] && opened[TARGET] <= mine ->
		opened[TARGET] = mine };
thaw:
	skip;
	d_step { !ended[SOURCE] && opened[SOURCE] <= mine ->
		printf("U2   attempt %d: OPEN\n", mine);
		opened[SOURCE] = mine;
		frozen = false;
		mark(SOURCE, BOXES, FROZEN, LIVE) };
	listed = boxes;
pass:
	skip;
	d_step { copy[0] = data[AT(SOURCE, 0)]; copy[1] = data[AT(SOURCE, 1)] };
	d_step { IS_CURRENT(TARGET, mine) ->
		printf("U3   attempt %d: ROWS of %d mailboxes\n", mine, listed);
		mark(TARGET, listed, LIVE, ABSENT);
		data[AT(TARGET, 0)] = copy[0];
		data[AT(TARGET, 1)] = (listed > 1 -> copy[1] : 0);
		copy[0] = 0;
		copy[1] = 0 };
	if
	:: d_step { !frozen && IS_CURRENT(SOURCE, mine) && MAY_FREEZE ->
		printf("U4   attempt %d: FREEZE\n", mine);
		frozen = true;
		mark(SOURCE, listed, LIVE, FROZEN) };
		goto pass
	:: d_step { frozen && step == COPYING && MAY_SWITCH(mine) &&
		    SAME_BOXES(listed) ->
		printf("U5   attempt %d: SWITCH\n", mine);
		REACHED(second_attempt_switches, mine == 2);
		REACHED(new_mailbox_moves, listed == 2);
		step = SWITCHED;
		home = TARGET }
	:: goto thaw
	fi
}

inline clean(g) {
	printf("U9   CLEAN in group %d\n", g);
	cleaned[g] = true;
	data[AT(g, 0)] = 0;
	data[AT(g, 1)] = 0;
#ifdef TWIN_MARKER_DELETED
	mark(g, BOXES, ABSENT, LIVE)
#endif
}

/* After the decision any node may do these, any number of times. */
active proctype finisher()
{
	do
	:: d_step { step == SWITCHED && !ended[SOURCE] ->
		printf("U6   LEAVE\n");
		ended[SOURCE] = true;
		mark(SOURCE, BOXES, FROZEN, ABSENT) }
	:: d_step { step == SWITCHED && !ended[TARGET] && MAY_ARRIVE ->
		printf("U7   ARRIVE\n");
		ended[TARGET] = true;
		mark(TARGET, BOXES, ABSENT, LIVE) }
	:: d_step { step == COPYING ->
		printf("U8   ABORT\n");
		step = ABORTED }
	:: d_step { step == ABORTED && !ended[SOURCE] ->
		printf("U8   CANCEL at the source\n");
		REACHED(cancel_thaws, marker[AT(SOURCE, 0)] == FROZEN);
		ended[SOURCE] = true;
		mark(SOURCE, BOXES, FROZEN, LIVE) }
	:: d_step { step == ABORTED && !ended[TARGET] ->
		printf("U8   CANCEL at the target\n");
		ended[TARGET] = true }
	:: d_step { ended[0] && ended[1] && !cleaned[1 - home] ->
		clean(1 - home) }
	:: d_step { cleaned[1 - home] ->
		printf("     the move has ended\n");
		PROPERTY(LOST, data[AT(home, 0)] == acked[0] &&
			       data[AT(home, 1)] == acked[1]);
		PROPERTY(STUCK, marker[AT(home, 0)] == LIVE &&
				marker[AT(home, 1)] == LIVE) }
	od
}
