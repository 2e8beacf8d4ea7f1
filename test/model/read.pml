/*
 * A follower's read index from the log ends of two voters (replica_read.c).
 *
 * The log is Raft's: one entry is in flight, it commits when a majority of the
 * newest configuration has it, and a new leader may replace it until then. An
 * entry may add or remove one voter. Replicas learn of entries and commits at
 * any later time. Server 0 reads once. The reply comes from server 1, a voter
 * at first and symmetric to server 2, or from server 3.
 *
 *   Q1  the read begins
 *   Q2  a server that does not abstain replies with its last index
 *   Q3  the reader accepts its commit index as the read index if it does not
 *       abstain, both are voters among at most three, and neither log goes
 *       beyond that index
 *
 * FRESH: the read index covers every entry that was committed at Q1.
 */
#include "words.pml"

#define SERVERS 4
#ifndef ENTRIES
#define ENTRIES 2
#endif
#define NONE 255

/* With LOSS, one log loses its end; otherwise the voters change. */
#ifdef LOSS
#define MAY_LOSE true
#else
#define MAY_LOSE false
#endif

#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3))
#define STORES(s) (last[s] == tip && !HAS(stale, s) -> BIT(s) : 0)
#define STORED (STORES(0) | STORES(1) | STORES(2) | STORES(3))

byte voters[ENTRIES + 1]; /* the configuration as of each entry */
byte tip;                 /* the leader's last index */
byte committed;
byte last[SERVERS];
byte stale;      /* servers whose last entry has been replaced */
byte own_voters; /* the newest configuration in the reader's log */
byte known;      /* the reader's commit index */
byte abstains;   /* servers that have lost entries and not caught up */
bool has_lost;

byte floor = NONE; /* `committed` at Q1 */
byte peer = NONE;
byte peer_last;

#ifdef TWIN_ABSTAINER_COUNTS
#define IS_WHOLE(s) true
#else
#define IS_WHOLE(s) (!HAS(abstains, s))
#endif

#ifdef TWIN_STANDBY_COUNTS
#define ARE_VOTERS true
#else
#define ARE_VOTERS (HAS(own_voters, 0) && HAS(own_voters, peer))
#endif

#ifdef TWIN_ANY_SIZE
#define ARE_FEW true
#else
#define ARE_FEW (COUNT(own_voters) <= 3)
#endif

#ifdef TWIN_OWN_END_IGNORED
#define OWN_END_KNOWN true
#else
#define OWN_END_KNOWN (last[0] <= known)
#endif

#ifdef TWIN_PEER_END_IGNORED
#define PEER_END_KNOWN true
#else
#define PEER_END_KNOWN (peer_last <= known)
#endif

proctype server(byte s)
{
	do
	:: atomic { !MAY_LOSE && tip == committed && tip < ENTRIES &&
		    voters[tip] != BIT(s) ->
		tip++;
		voters[tip] = voters[tip - 1] ^ BIT(s);
		printf("     entry %d adds or removes voter %d\n", tip, s)
	   }
	:: atomic { HAS(stale, s) ->
		stale = stale & ~BIT(s);
		last[s]--;
		own_voters = (s == 0 -> voters[last[0]] : own_voters);
		printf("     server %d drops its replaced entry\n", s)
	   }
	:: atomic { !HAS(stale, s) && last[s] < tip ->
		last[s]++;
		own_voters = (s == 0 -> voters[last[0]] : own_voters);
		abstains = (last[s] == tip -> abstains & ~BIT(s) : abstains);
		printf("     server %d stores entry %d\n", s, last[s])
	   }
	:: atomic { MAY_LOSE && !has_lost && !HAS(stale, s) && last[s] > 0 ->
		has_lost = true;
		last[s]--;
		abstains = BIT(s);
		own_voters = (s == 0 -> voters[last[0]] : own_voters);
		known = (s == 0 -> 0 : known);
		printf("     server %d loses its last entry\n", s)
	   }
	:: atomic { s % 2 == 1 && floor != NONE && peer == NONE && IS_WHOLE(s) ->
		peer = s;
		peer_last = last[s];
		printf("Q2   server %d replies: %d\n", s, peer_last)
	   }
	od
}

proctype leader()
{
	do
	:: atomic { tip == committed && tip < ENTRIES ->
		tip++;
		voters[tip] = voters[tip - 1];
		printf("     entry %d is a command\n", tip)
	   }
	:: atomic { tip > committed &&
		    2 * COUNT(STORED & voters[tip]) > COUNT(voters[tip]) ->
		committed = tip;
		printf("     entry %d commits\n", tip)
	   }
	:: atomic { tip > committed ->
		stale = stale | STORED;
		voters[tip] = 0;
		tip--;
		printf("     a new leader lacks entry %d\n", tip + 1)
	   }
	od
}

proctype reader()
{
	do
	:: atomic { known < committed && known + HAS(stale, 0) < last[0] ->
		known++;
		printf("     the reader learns that %d is committed\n", known)
	   }
	:: atomic { floor == NONE ->
		floor = committed;
		printf("Q1   the read begins\n")
	   }
	:: atomic { peer != NONE && IS_WHOLE(0) && ARE_VOTERS && ARE_FEW &&
		    OWN_END_KNOWN && PEER_END_KNOWN ->
		printf("Q3   the read index is %d\n", known);
		REACHED(after_a_change, floor > 0 && own_voters != voters[0]);
		REACHED(behind_a_later_commit, committed > known);
		PROPERTY(FRESH, known >= floor)
	   }
	od
}

init {
	atomic {
		voters[0] = BIT(0) | BIT(1) | BIT(2);
		own_voters = voters[0];
		run server(0);
		run server(1);
		run server(2);
		run server(3);
		run leader();
		run reader()
	}
}
