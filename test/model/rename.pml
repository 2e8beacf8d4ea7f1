/*
 * A RENAME into another mail group, beside another move of the same mailbox
 * (docs/design/user-move.md).
 *
 * user_move.pml has the attempts and passes of one move. Here each of two moves
 * has one runner, and they meet: move 1 is the RENAME; move 2 is a second one,
 * or the move of the whole tree. Each begins at any time, towards any of the
 * other groups, and may be rolled back. A mailbox is a counter of its writes.
 *
 * The steps that differ from a user's move:
 *
 *   F1  MOVE_FOLDERS in the directory: records what the rights were checked for
 *   F2  SWITCH: renames, if the mailbox and its ACL are still the same
 *
 * Properties:
 *   WRITE   a write is applied to a copy that has every earlier write
 *   READ    a read returns every acknowledged write
 *   RIGHTS  the RENAME takes effect under the ACL that allowed it
 *   LOST    after both moves, the mailbox's group has every write and takes more
 */
#include "words.pml"

#define GROUPS 3
#define WRITES 2

/* Markers. */
#define NONE 0
#define FROZEN 1
#define ABSENT 2

#ifdef TWIN_NO_PLAN
#define SAME_ACL true
#else
#define SAME_ACL (me != 1 || acl == checked)
#endif

#ifdef TWIN_SHARED_MARKER
#define IS_FREE(g) true
#else
#define IS_FREE(g) (owner[g] == 0 || owner[g] == me)
#endif

#ifdef TWIN_RESET_LIVE
#define LIVES_IN(g) false
#else
#define LIVES_IN(g) (marker[g] != ABSENT && HAS(known, g))
#endif

/* The directory. Clients may have any older state of it. */
byte home, acl, routes = BIT(0);
/* The groups. `known`: those with a record of the mailbox. */
byte data[GROUPS], marker[GROUPS], owner[GROUPS], known = BIT(0);
byte acked, ended;

#define CLIENT(g) \
	:: d_step { HAS(routes, g) && acked < WRITES && marker[g] == NONE -> \
		printf("     group %d: write\n", g); \
		PROPERTY(WRITE, data[g] == acked); \
		data[g]++; \
		acked++ } \
	:: d_step { HAS(routes, g) && marker[g] != ABSENT -> \
		printf("     group %d: read\n", g); \
		PROPERTY(READ, data[g] == acked) }

active proctype clients()
{
	do
	CLIENT(0)
	CLIENT(1)
	CLIENT(2)
	:: d_step { acl == 0 ->
		printf("     SETACL\n");
		acl = 1 }
	:: d_step { ended == 2 ->
		printf("     both moves have ended\n");
		PROPERTY(LOST, data[home] == acked && marker[home] == NONE) }
	od
}

inline clean(g) {
	if
	:: owner[g] == me ->
		printf("U9   move %d: CLEAN in group %d\n", me, g);
		marker[g] = ABSENT;
		data[g] = 0;
		owner[g] = 0
	:: else
	fi
}

proctype move(byte me)
{
	byte source, target, checked, copy;

	atomic {
		source = home;
		checked = acl;
		if
		:: target = (source + 1) % GROUPS
		:: target = (source + 2) % GROUPS
		fi;
		printf("F1   move %d: from group %d to %d\n", me, source, target)
	};
	if
	:: d_step { !LIVES_IN(target) && IS_FREE(target) ->
		printf("U3   move %d: RESET\n", me);
		marker[target] = ABSENT;
		owner[target] = me;
		known = known | BIT(target);
		data[target] = 0 }
	:: goto roll_back
	fi;
	if
	:: d_step { marker[source] != ABSENT && IS_FREE(source) ->
		printf("U4   move %d: FREEZE\n", me);
		marker[source] = FROZEN;
		owner[source] = me }
	:: goto roll_back
	fi;
	copy = data[source];
	if
	:: d_step { owner[target] == me ->
		printf("U3   move %d: ROWS\n", me);
		data[target] = copy }
	:: goto roll_back
	fi;
	if
	:: d_step { home == source && SAME_ACL ->
		printf("F2   move %d: SWITCH\n", me);
		PROPERTY(RIGHTS, me != 1 || acl == checked);
		REACHED(there_and_back, target == 0);
		REACHED(further, source != 0 && target != 0);
		home = target;
		routes = routes | BIT(target) }
	:: goto roll_back
	fi;
	d_step {
		printf("U6   move %d: LEAVE\n", me);
		if
		:: owner[source] == me -> marker[source] = ABSENT
		:: else
		fi };
	d_step {
		printf("U7   move %d: ARRIVE\n", me);
		if
		:: owner[target] == me ->
			marker[target] = NONE;
			owner[target] = 0
		:: else
		fi };
	goto finish;
roll_back:
	skip;
	d_step {
		printf("U8   move %d: ABORT and CANCEL\n", me);
		if
		:: owner[source] == me ->
			REACHED(changed_acl_thaws, acl != checked);
			marker[source] = NONE;
			owner[source] = 0
		:: else
		fi };
finish:
	skip;
	d_step { clean(source) };
	d_step { clean(target); ended++ }
}

init
{
	atomic {
		run move(1);
		run move(2)
	}
}
