/*
 * A cluster forms itself (cluster/plan/bootstrap/decide.c).
 *
 * Nodes 0 to 2 are listed, and node 3 is a later one. A node is blank, joining
 * or a member. Any node may restart or lose its disk at any time. No step has
 * to happen, which covers partitions and every order of starting. A survey
 * reads the nodes one after the other.
 *
 *   S1  the first listed node asks another, which replies that it is blank
 *   S2  all have replied so: it asks them again
 *   S3  the same processes have replied so again: it creates a cluster
 *   S4  a blank node begins to join; a later one must have seen two members
 *   S5  a member admits it
 *   S6  the reply arrives, and the node becomes a member
 *
 * ONE: no two disks belong to different clusters.
 */
#include "words.pml"

#define LISTED 3
#ifdef LATER
#define NODES 4
#else
#define NODES 3
#endif
#ifndef LOSSES
#define LOSSES 4
#endif

#define ALL (BIT(LISTED) - 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define FITS(n, id) (cluster[n] == 0 || cluster[n] == id)
#define ONLY(id) (FITS(0, id) && FITS(1, id) && FITS(2, id) && FITS(3, id))

byte cluster[4]; /* on its disk; 0: none */
byte welcome[4]; /* the cluster of a reply that is on its way to it */
byte joining;
byte created;
byte losses;

/* The surveys of a listed node */
byte blank[LISTED];     /* nodes that have replied so */
bool second[LISTED];
byte restarted[LISTED]; /* nodes with another key than in the first survey */

byte seen; /* the members that the later node has found */

#ifdef TWIN_ANY_CREATES
#define MAY_CREATE(n) (n < LISTED)
#else
#define MAY_CREATE(n) (n == 0)
#endif

#ifdef TWIN_MAJORITY_SUFFICES
#define ENOUGH(n) (COUNT(blank[n]) >= 1)
#else
#define ENOUGH(n) ((blank[n] | BIT(n)) == ALL)
#endif

#ifdef TWIN_ONE_SURVEY
#define IS_LAST(n) true
#else
#define IS_LAST(n) second[n]
#endif

#ifdef TWIN_KEYS_IGNORED
#define SAME_KEY(n, m) true
#else
#define SAME_KEY(n, m) (!HAS(restarted[n], m))
#endif

#ifdef TWIN_JOINING_IS_BLANK
#define SAYS_BLANK(m) (cluster[m] == 0)
#else
#define SAYS_BLANK(m) IS_BLANK(m)
#endif

#ifdef TWIN_ONE_MEMBER_SUFFICES
#define MEMBERS_MIN 1
#else
#define MEMBERS_MIN 2
#endif

#define IS_BLANK(m) (cluster[m] == 0 && !HAS(joining, m))
#define SURVEYS(n) (MAY_CREATE(n) && IS_BLANK(n))

inline forget_surveys(n)
{
	if
	:: n < LISTED ->
		blank[n] = 0;
		second[n] = false;
		restarted[n] = 0
	:: else -> seen = 0
	fi
}

inline note_restart(by, n)
{
	if
	:: n < LISTED && (second[by] || HAS(blank[by], n)) ->
		restarted[by] = restarted[by] | BIT(n)
	:: else
	fi
}

/* A blank node makes a new key at each start. */
inline restart(n)
{
	joining = joining & ~BIT(n);
	welcome[n] = 0;
	note_restart(0, n);
	note_restart(1, n);
	note_restart(2, n);
	forget_surveys(n)
}

/* What node n does with listed node m. */
proctype pair(byte n; byte m)
{
	do
	:: atomic { SURVEYS(n) && !HAS(blank[n], m) && SAYS_BLANK(m) &&
		    SAME_KEY(n, m) ->
		blank[n] = blank[n] | BIT(m);
		printf("S1   node %d finds node %d blank\n", n, m)
	   }
	:: atomic { n == LISTED && IS_BLANK(n) && cluster[m] != 0 &&
		    !HAS(seen, m) ->
		seen = seen | BIT(m);
		printf("     the later node finds that node %d is a member\n", m)
	   }
	:: atomic { HAS(joining, n) && welcome[n] == 0 && cluster[m] != 0 ->
		welcome[n] = cluster[m];
		printf("S5   node %d admits node %d\n", m, n)
	   }
	od
}

proctype node(byte n)
{
	do
	:: atomic { SURVEYS(n) && ENOUGH(n) && !IS_LAST(n) ->
		second[n] = true;
		blank[n] = 0;
		printf("S2   node %d asks again\n", n)
	   }
	:: atomic { SURVEYS(n) && ENOUGH(n) && IS_LAST(n) ->
		created++;
		cluster[n] = created;
		forget_surveys(n);
		printf("S3   node %d creates cluster %d\n", n, created);
		REACHED(created_again, created > 1);
		PROPERTY(ONE, ONLY(created))
	   }
	:: atomic { IS_BLANK(n) && (n < LISTED || COUNT(seen) >= MEMBERS_MIN) ->
		joining = joining | BIT(n);
		forget_surveys(n);
		printf("S4   node %d begins to join\n", n)
	   }
	:: atomic { welcome[n] != 0 ->
		cluster[n] = welcome[n];
		welcome[n] = 0;
		joining = joining & ~BIT(n);
		printf("S6   node %d is a member of cluster %d\n", n, cluster[n]);
		REACHED(first_node_rejoins, n == 0);
		REACHED(later_node_joins, n == LISTED);
		PROPERTY(ONE, ONLY(cluster[n]))
	   }
	:: atomic { HAS(joining, n) ->
		joining = joining & ~BIT(n);
		welcome[n] = 0;
		printf("     the join of node %d fails\n", n)
	   }
	:: atomic { cluster[n] == 0 ->
		restart(n);
		printf("     node %d restarts\n", n)
	   }
	:: atomic { cluster[n] != 0 && losses < LOSSES ->
		losses++;
		cluster[n] = 0;
		restart(n);
		printf("     node %d loses its disk\n", n)
	   }
	od
}

init {
	byte n, m;

	atomic {
		for (n : 0 .. NODES - 1) {
			run node(n);
			for (m : 0 .. LISTED - 1) {
				if
				:: n != m -> run pair(n, m)
				:: else
				fi
			}
		}
	}
}
