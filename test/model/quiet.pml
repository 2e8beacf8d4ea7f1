/*
 * Quiet groups (replica_quiet.c): a leader, two followers and one entry.
 *
 * At first anything happens in any order. So frames are lost or late, processes
 * pause and restart, and clocks run at any speed. Then the faults end, or the
 * leader stays deaf or mute, and all replicas tick in turn for ROUNDS rounds.
 * A round is one heartbeat between nodes.
 *
 *   H1  a leader goes quiet when each follower has acknowledged its last entry
 *   H2  a quiet replica names its last index to the other side at each tick
 *   H3  a follower of that leader with that index goes quiet; any other
 *       replies WAKE. A message of Raft wakes it
 *   H4  a quiet leader notes a follower that names its index, and wakes at WAKE
 *   H5  a replica wakes when its log or role changes
 *   H6  a leader wakes when a follower is silent, and goes on counting from
 *       that follower's last item
 *   H7  a follower does the same when its leader is silent
 *
 * FRESH: no read is confirmed that began after a later term had committed.
 * FAILOVER: both followers give up a leader that is deaf, mute or deposed.
 * SPREAD: otherwise both know the leader and have its log.
 * REST: and then all three are quiet.
 */
#include "words.pml"

#define ROUNDS 8
#define SILENT 2  /* ticks */
#define TIMEOUT 3

#define NOTHING 0
#define APPEND 1 /* to a follower; also Raft's heartbeat */
#define LEADS 2
#define ACK 3 /* to the leader */
#define FOLLOWS 4
#define WAKE 5

typedef frame {
	byte kind;
	bit index
};

typedef follower {
	bool knows; /* its leader */
	bool quiet;
	bit last;
	byte age; /* of the leader's last frame */
	frame down;
	frame up;
	bit acked;     /* as the leader knows */
	byte lead_age; /* of its last frame at the leader */
};

follower f[2];
bool leads = true;
bool quiet;
bit last;
bit named; /* the index at which the leader went quiet */
bool replaced;
bool deaf;
bool mute;
byte round;

#ifdef TWIN_NODE_SUFFICES
#define SENDS_ITEMS (quiet || !leads)
#else
#define SENDS_ITEMS quiet
#endif

#ifdef TWIN_FOLLOWS_ANY
#define FOLLOWS_IT(i) true
#else
#define FOLLOWS_IT(i) (f[i].knows && f[i].last == f[i].down.index)
#endif

#ifdef TWIN_LEADER_STAYS
#define MISSES_ONE false
#else
#define MISSES_ONE (f[0].lead_age >= SILENT || f[1].lead_age >= SILENT)
#endif

#ifdef TWIN_FOLLOWER_STAYS
#define MISSES_LEADER(i) false
#else
#define MISSES_LEADER(i) (f[i].age >= SILENT)
#endif

#ifdef TWIN_CHANGE_IGNORED
#define STAYS_QUIET quiet
#else
#define STAYS_QUIET false
#endif

/* A PONG: the follower is still in the leader's term. */
#ifdef TWIN_ITEMS_CONFIRM
#define CONFIRMS(i) (quiet && f[i].lead_age < SILENT)
#else
#define CONFIRMS(i) (f[i].knows && !replaced)
#endif

#define OLDER(age) age = (age < TIMEOUT -> age + 1 : age)
#define ALL_ACKED (f[0].acked == last && f[1].acked == last)
#define ALL_REPLIED (f[0].lead_age == 0 && f[1].lead_age == 0)
#define HAS_LOG(i) (f[i].knows && f[i].last == last)

inline put(place, what, at)
{
	place.kind = what;
	place.index = at
}

inline leader_ticks()
{
	if
	:: leads && !quiet && ALL_ACKED && ALL_REPLIED ->
		quiet = true;
		named = last;
		printf("H1   the leader goes quiet\n")
	:: else
	fi;
	OLDER(f[0].lead_age);
	OLDER(f[1].lead_age);
	if
	:: quiet && MISSES_ONE ->
		quiet = false;
		printf("H6   the leader misses a follower\n")
	:: else
	fi;
	if
	:: leads && !quiet && f[0].lead_age == TIMEOUT &&
	   f[1].lead_age == TIMEOUT ->
		leads = false;
		printf("     the leader steps down\n")
	:: else
	fi;
	if
	:: SENDS_ITEMS ->
		put(f[0].down, LEADS, named);
		put(f[1].down, LEADS, named)
	:: leads && !quiet ->
		put(f[0].down, APPEND, last);
		put(f[1].down, APPEND, last)
	:: else
	fi
}

inline follower_ticks(i)
{
	OLDER(f[i].age);
	if
	:: f[i].quiet && MISSES_LEADER(i) ->
		f[i].quiet = false;
		printf("H7   follower %d misses the leader\n", i)
	:: else
	fi;
	if
	:: f[i].quiet -> put(f[i].up, FOLLOWS, f[i].last)
	:: !f[i].quiet && f[i].knows && f[i].age == TIMEOUT ->
		f[i].knows = false;
		printf("     follower %d times out\n", i)
	:: else
	fi
}

inline follower_receives(i)
{
	if
	:: mute || replaced || f[i].down.kind == NOTHING
	:: else ->
		if
		:: f[i].down.kind == APPEND ->
			f[i].quiet = false;
			f[i].knows = true;
			f[i].age = 0;
			f[i].last = f[i].last | f[i].down.index;
			put(f[i].up, ACK, f[i].last)
		:: f[i].down.kind == LEADS && FOLLOWS_IT(i) ->
			f[i].quiet = true;
			f[i].age = 0;
			put(f[i].up, FOLLOWS, f[i].last);
			printf("H3   follower %d is quiet\n", i)
		:: else ->
			f[i].quiet = false;
			put(f[i].up, WAKE, 0);
			printf("H3   follower %d replies WAKE\n", i)
		fi
	fi;
	put(f[i].down, NOTHING, 0)
}

inline leader_receives(i)
{
	if
	:: !deaf && f[i].up.kind == ACK ->
		f[i].acked = f[i].acked | f[i].up.index;
		f[i].lead_age = 0
	:: !deaf && f[i].up.kind == FOLLOWS && quiet && f[i].up.index == named ->
		f[i].lead_age = 0
	:: !deaf && f[i].up.kind == WAKE && quiet ->
		quiet = false;
		REACHED(woken_by_a_follower, true);
		printf("H4   follower %d wakes the leader\n", i)
	:: else
	fi;
	put(f[i].up, NOTHING, 0)
}

inline restart(i)
{
	f[i].knows = false;
	f[i].quiet = false;
	printf("     follower %d restarts\n", i)
}

inline judge()
{
	if
	:: deaf || mute || !leads || replaced ->
		REACHED(deaf_leader_replaced, deaf && !leads);
		PROPERTY(FAILOVER, !f[0].knows && !f[1].knows)
	:: else ->
		REACHED(quiet_after_a_write, last == 1 && quiet);
		PROPERTY(SPREAD, HAS_LOG(0) && HAS_LOG(1));
		PROPERTY(REST, quiet && f[0].quiet && f[1].quiet)
	fi
}

inline calm()
{
	do
	:: d_step { round < ROUNDS ->
		round++;
		leader_ticks();
		follower_ticks(0);
		follower_ticks(1);
		follower_receives(0);
		follower_receives(1);
		leader_receives(0);
		leader_receives(1)
	   }
	:: atomic { round == ROUNDS -> judge(); break }
	od
}

init {
	do
	:: d_step { true -> leader_ticks() }
	:: d_step { true -> follower_ticks(0) }
	:: d_step { true -> follower_receives(0) }
	:: d_step { true -> leader_receives(0) }
	:: d_step { put(f[0].down, NOTHING, 0) }
	:: d_step { put(f[0].up, NOTHING, 0) }
	:: d_step { restart(0) }
	/* The second follower has fewer faults, which keeps the model small. */
	:: d_step { true -> follower_ticks(1); leader_receives(1) }
	:: d_step { true -> follower_receives(1); leader_receives(1) }
	:: d_step { put(f[1].down, NOTHING, 0) }
	:: atomic { leads && last == 0 ->
		last = 1;
		quiet = STAYS_QUIET;
		printf("H5   the leader appends an entry\n")
	   }
	:: atomic { leads ->
		leads = false;
		quiet = false;
		printf("     the leader restarts\n")
	   }
	:: atomic { !replaced && !f[0].knows && !f[1].knows ->
		replaced = true;
		printf("     the followers commit in a later term\n")
	   }
	:: atomic { leads && (CONFIRMS(0) || CONFIRMS(1)) ->
		printf("     the leader confirms a read\n");
		REACHED(read_while_quiet, quiet);
		PROPERTY(FRESH, !replaced)
	   }
	:: atomic {
		if
		:: printf("     the faults end\n")
		:: deaf = true; printf("     the leader stays deaf\n")
		:: mute = true; printf("     the leader stays mute\n")
		fi;
		break
	   }
	od;
	calm()
}
