/*
 * The life of objects in a bucket (docs/design/buckets/objects.md).
 *
 * Two mail groups are atomic state machines; group 1 is created later. There is
 * one body. A user has it in group 0, and another may append it to either
 * group. Replicas drop a placed body at once, and the grace period is zero, as
 * safety must not depend on a clock. bodies.c has the replicas of one group.
 *
 * The steps:
 *
 *   O1  RESERVE lists an id that was never used
 *   O2  PUT, after RESERVE. The store may damage or lose it, and may carry out
 *       a copy of the request at any later time
 *   O3  the object is read back and checked
 *   O4  PLACE, if the group still lists the id, and the body has rows and is
 *       where the uploader found it. A repack takes the same four steps
 *   O5  FORGET deletes a dead object and its places, and raises the counter
 *   O6  ... but not in the source of a move, from OPEN until its CLEAN, which
 *       follows the last command that the target accepts
 *   O7  MOVE_ROWS brings the place that the runner read, or else the body. A
 *       target that has rows for the body keeps it where it is
 *   O8  an append or a RECALL brings the body and ends its place
 *   O9  a collector lists the bucket,
 *   O10 notes the counters of all groups,
 *   O11 then reads the ids of all groups,
 *   O12 and goes on only if the counters and the list of groups are the same
 *   O13 It deletes, at any later time, what it found in O9 and not in O11
 *   O14 a copy of the cluster collects only under a prefix of its own
 *
 * Property:
 *   KEPT  the body of a row that clients can read is on the replicas, or in an
 *         intact object that the group lists
 */
#include "words.pml"

#ifndef OBJECTS
#define OBJECTS 2
#endif
#ifndef COLLECTORS
#define COLLECTORS 1
#endif
#ifndef MOVES
#define MOVES 1
#endif
#ifndef CHANGES
#define CHANGES 1 /* appends, recalls and expunges */
#endif

#define GROUPS 2
#define NOWHERE OBJECTS /* as a place */
#define NO_GROUP GROUPS

/* Rows. */
#define USER 1
#define OTHER 2
#define STAGED 4 /* of a move: a reference that no client can read */
#define LEFTOVER 8 /* the same after a rollback, until the target's CLEAN */

byte groups = 1;
byte listed[GROUPS];
byte place[GROUPS] = NOWHERE;
byte rows[GROUPS];
byte on_disk = 1; /* groups whose replicas have the body */

byte stored; /* objects in the bucket */
byte intact;
byte late; /* PUTs that the store may yet carry out */

byte source = NO_GROUP; /* of the open move */
byte target = NO_GROUP; /* while it accepts rows */
bool in_flight;         /* a MOVE_ROWS */
byte carried = NOWHERE;

byte noted[COLLECTORS]; /* groups whose counter it has read */
bool raised[COLLECTORS]; /* one of those is higher now */

#define IS_DEAD(g, o) (HAS(listed[g], o) && (place[g] != (o) || rows[g] == 0))
#define IS_KEPT(g) (!(rows[g] & (USER | OTHER)) || HAS(on_disk, g) || \
	HAS(intact & listed[g], place[g]))
#define CHECK PROPERTY(KEPT, IS_KEPT(0) && IS_KEPT(1))

#ifdef TWIN_PLACE_UNLISTED
#define MAY_PLACE(g, o) true
#else
#define MAY_PLACE(g, o) HAS(listed[g], o)
#endif
#ifdef TWIN_FORGET_IN_MOVE
#define MAY_FORGET(g) true
#else
#define MAY_FORGET(g) (source != (g))
#endif

inline bring(g)
{
	on_disk = on_disk | BIT(g);
	place[g] = NOWHERE
}

inline drop_rows(g, which)
{
	rows[g] = rows[g] & ~(which);
	if
	:: rows[g] == 0 -> on_disk = on_disk & ~BIT(g)
	:: else
	fi
}

inline reserve()
{
	atomic {
		listed[g] = listed[g] | BIT(o);
		printf("O1   group %d lists object %d\n", g, o)
	}
}

inline put()
{
	atomic {
		if
		:: stored = stored | BIT(o);
		   intact = intact | BIT(o);
		   printf("O2   object %d is stored\n", o)
		:: printf("O2   the store loses the PUT of object %d\n", o)
		fi;
		late = late | BIT(o)
	}
}

proctype uploader(byte o)
{
	byte g, from;

	atomic {
		if
		:: rows[0] != 0 -> g = 0
		:: rows[1] != 0 -> g = 1
		fi;
		from = place[g];
#ifndef TWIN_PUT_FIRST
		reserve()
#endif
	}
	put();
#ifndef TWIN_PLACE_UNREAD
	atomic {
		HAS(intact, o) -> printf("O3   object %d is read back\n", o)
	}
#endif
#if defined(TWIN_PUT_FIRST) || defined(TWIN_RESERVE_AGAIN)
	reserve();
#endif
	atomic {
		REACHED(a_forgotten_id_is_refused, !HAS(listed[g], o));
		if
		:: MAY_PLACE(g, o) && rows[g] != 0 && place[g] == from ->
			REACHED(a_repack, from != NOWHERE);
			printf("O4   group %d places the body in object %d\n", g, o);
			listed[g] = listed[g] | BIT(o);
			place[g] = o;
			on_disk = on_disk & ~BIT(g);
			CHECK
		:: else
		fi;
		g = 0;
		from = 0
	}
}

inline forget(g, o)
{
	printf("O5   group %d forgets object %d\n", g, o);
	listed[g] = listed[g] & ~BIT(o);
	if
	:: place[g] == o -> place[g] = NOWHERE
	:: else
	fi;
	raised[0] = raised[0] || HAS(noted[0], g);
	raised[COLLECTORS - 1] = raised[COLLECTORS - 1] ||
		HAS(noted[COLLECTORS - 1], g);
	CHECK
}

inline put_late(o)
{
	REACHED(a_late_put_leaves_a_stray, !HAS(stored | listed[0] | listed[1], o));
	printf("O2   a late PUT stores object %d\n", o);
	late = late & ~BIT(o);
	stored = stored | BIT(o);
	intact = intact | BIT(o)
}

inline move_rows()
{
	in_flight = false;
	if
	:: carried == NOWHERE ->
		printf("O7   rows bring the body to group %d\n", target);
		bring(target)
	:: carried != NOWHERE && rows[target] == 0 ->
		printf("O7   rows bring object %d to group %d\n", carried, target);
		listed[target] = listed[target] | BIT(carried);
		place[target] = carried
	:: else ->
		REACHED(a_target_keeps_its_place, place[target] != NOWHERE);
		printf("O7   rows come to group %d, which keeps what it has\n", target)
	fi;
	carried = NOWHERE;
	rows[target] = rows[target] | STAGED;
	CHECK
}

#define FORGETS(g, o) atomic { IS_DEAD(g, o) && MAY_FORGET(g) -> forget(g, o) }

/* What may happen at any time. */
proctype events()
{
	byte changes = CHANGES;

	do
	:: FORGETS(0, 0)
	:: FORGETS(0, 1)
	:: FORGETS(1, 0)
	:: FORGETS(1, 1)
	:: atomic { HAS(late, 0) -> put_late(0) }
	:: atomic { HAS(late, 1) -> put_late(1) }
	:: atomic { in_flight -> move_rows() }
	:: atomic { rows[0] & LEFTOVER -> drop_rows(0, LEFTOVER) }
	:: atomic { rows[1] & LEFTOVER -> drop_rows(1, LEFTOVER) }
	:: atomic { groups == 1 -> groups = 2; printf("     group 1 is created\n") }
	:: atomic {
		changes > 0 -> changes--;
		if
		:: rows[0] = rows[0] | OTHER; bring(0);
		   printf("O8   another user appends the body in group 0\n")
		:: groups == 2 -> rows[1] = rows[1] | OTHER; bring(1);
		   printf("O8   another user appends the body in group 1\n")
		:: rows[0] != 0 && place[0] != NOWHERE -> bring(0);
		   printf("O8   group 0 recalls the body\n")
		:: drop_rows(0, USER | OTHER);
		   printf("     the rows of group 0 are expunged\n")
		fi
	   }
	od
}

proctype mover()
{
	byte from, moves = MOVES;

	do
	:: atomic {
		moves > 0 && groups == 2 && ((rows[0] | rows[1]) & USER) ->
		moves--;
		from = ((rows[0] & USER) -> 0 : 1);
		source = from;
		target = 1 - from;
		carried = place[from];
		in_flight = true;
		printf("O6   a move out of group %d is opened, and reads\n", from)
	   }
	   if
	   :: atomic {
		!in_flight && (rows[from] & USER) ->
		printf("     the user arrives in group %d\n", target);
		rows[target] = rows[target] & ~STAGED | USER;
		rows[from] = rows[from] & ~USER | STAGED;
		target = NO_GROUP;
		REACHED(a_user_arrives_with_a_place, place[1 - from] != NOWHERE);
		CHECK
	      }
	   ::
#ifdef TWIN_OPEN_UNTIL_CANCEL
	      atomic {
		source = NO_GROUP;
		printf("     CANCEL in the source\n")
	      }
#endif
	      atomic {
		if
		:: rows[target] & STAGED ->
			rows[target] = rows[target] & ~STAGED | LEFTOVER
		:: else
		fi;
		target = NO_GROUP;
		in_flight = false;
		carried = NOWHERE;
		printf("     CANCEL in the target\n")
	      }
	   fi;
	   atomic {
		source = NO_GROUP;
		drop_rows(from, STAGED);
		from = 0;
		printf("O6   CLEAN in the source\n")
	   }
	od
}

inline list_bucket()
{
	atomic {
		stored != 0 -> garbage = stored;
		printf("O9   collector %d lists the objects of set %d\n", c, garbage)
	}
}

inline note(g)
{
	atomic {
		noted[c] = noted[c] | ((g < known) << g);
		printf("O10  collector %d notes the counter of group %d\n", c, g)
	}
}

inline read_ids(g)
{
	atomic {
		needed = needed | (g < known -> listed[g] : 0);
		printf("O11  collector %d reads the ids of group %d\n", c, g)
	}
}

#if defined(TWIN_COUNTERS_IGNORED)
#define IS_UNCHANGED (known == groups)
#elif defined(TWIN_NEW_GROUP_IGNORED)
#define IS_UNCHANGED (!raised[c])
#else
#define IS_UNCHANGED (!raised[c] && known == groups)
#endif

inline delete(o)
{
	if
	:: HAS(garbage, o) ->
		REACHED(an_object_is_deleted, HAS(stored, o));
		printf("O13  object %d is deleted\n", o);
		stored = stored & ~BIT(o);
		intact = intact & ~BIT(o);
		CHECK
	:: else
	fi
}

/* Group 1 is read first: an object that moves there can slip past. */
proctype collector(byte c)
{
	byte garbage, needed, known;

#ifndef TWIN_LIST_LAST
	list_bucket();
#endif
	known = groups;
	note(1);
#ifdef TWIN_GROUP_BY_GROUP
	read_ids(1);
	note(0);
#else
	note(0);
	read_ids(1);
#endif
	read_ids(0);
#ifdef TWIN_LIST_LAST
	list_bucket();
#endif
	atomic {
		REACHED(a_round_is_given_up, !IS_UNCHANGED);
		garbage = (IS_UNCHANGED -> garbage & ~needed : 0);
		printf("O12  collector %d will delete set %d\n", c, garbage);
		noted[c] = 0;
		raised[c] = false;
		needed = 0;
		known = 0
	}
	atomic {
		delete(0);
		delete(1);
		garbage = 0
	}
}

/* It knows the objects of the moment at which it was made. */
proctype copy()
{
	byte garbage, needed;
	bool has_era;

	atomic {
		needed = listed[0] | listed[1];
		printf("     the cluster is copied\n")
	}
#ifndef TWIN_COPY_COLLECTS
	has_era = true;
#endif
	atomic {
		garbage = (has_era -> 0 : stored & ~needed);
		printf("O14  the copy collects\n");
		delete(0);
		delete(1)
	}
}

init
{
	byte i;

	atomic {
		rows[0] = USER;
#ifdef PLACED /* object 0 has the body from the start */
		listed[0] = BIT(0);
		stored = BIT(0);
		intact = BIT(0);
		place[0] = 0;
		on_disk = 0;
		i = 1;
#endif
		run events();
		run mover();
		do
		:: i < OBJECTS -> run uploader(i); i++
		:: else -> break
		od;
		for (i : 0 .. COLLECTORS - 1) {
			run collector(i)
		}
#ifdef COPY
		run copy()
#endif
	}
}
