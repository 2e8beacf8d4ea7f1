/*
 * Backups and prunes in a bucket, without locks
 * (docs/design/buckets/backups.md).
 *
 * There is one blob, and every pack is a copy of it. A snapshot needs it or
 * not. One that does not still names it, in a lower layer of its root that a
 * later layer overrides. Snapshots are numbered in the order of their names.
 * Any process may stop for good between two requests.
 *
 * The steps; the code that carries one out names it ("model step K4"):
 *
 *   K1  survey: list notices, snapshots, announcements (only a prune), packs,
 *       and begin again if there is a new notice
 *   K2  a backup inherits the blob from the newest snapshot, its base, unless
 *       a pack is lost that the base did not know to be. Or it finds the blob
 *       in a pack that is not condemned, or writes it
 *   K3  it announces the snapshot, and then checks that the base still exists
 *   K4  it copies what it has found out of condemned packs, until it knows all
 *       notices
 *   K5  it stores the snapshot, which counts if the announcement is still young
 *   K6  a prune deletes snapshots, never the newest, then their announcements
 *   K7  it copies what stays, and publishes a notice that condemns packs
 *   K8  it deletes the announcements of the other snapshots that it knew, and
 *       those that are abandoned
 *   K9  it surveys, and copies what any snapshot or announcement needs
 *   K10 it deletes the condemned packs, and then the earlier notices
 *
 * Properties:
 *   WHOLE    a snapshot that was reported as good has its blob until it is
 *            deleted
 *   NOTICED  a backup that surveys after the loss of a pack is whole
 */
#include "words.pml"

#ifndef ROUNDS /* of the first writer */
#define ROUNDS 1
#endif
#ifndef WRITERS
#define WRITERS 1
#endif
#ifndef PRUNES
#define PRUNES 1
#endif

/* Sets are bits. Packs have no limit in practice; 8 are never reached. */
byte packs = 1;
byte snapshots = 1;
byte pending;
byte notices;
byte condemns[2];  /* by notice */
byte needs;        /* snapshots that need the blob */
byte good = 1;     /* snapshots that were reported so */
byte late;         /* announcements that a prune has taken for abandoned */
byte knows_loss;   /* snapshots that record the loss of pack 0 */
bool is_lost;
bool planned;      /* a prune has chosen what to delete */
byte next_pack = 2;
byte next_snapshot = 2;

#define NEWEST(set) ((set) >= 8 -> 8 : ((set) >= 4 -> 4 : ((set) >= 2 -> 2 : 1)))
#define FIRST(set) ((set) & -(set))
#define CONDEMNED(set) \
	((HAS(set, 0) -> condemns[0] : 0) | (HAS(set, 1) -> condemns[1] : 0))
#define KNOWS_NOTICES ((notices & ~seen_notices) == 0)
#define IS_WHOLE (is_lost || (snapshots & needs & good) == 0 || packs != 0)

#ifdef TWIN_ANY_LOSS_COUNTS
#define BASE_KNOWS_LOSS (knows_loss & seen_snapshots)
#else
#define BASE_KNOWS_LOSS (knows_loss & base)
#endif
#ifdef TWIN_LAYER_REVIVED
#define MAY_INHERIT (needs & (base | 1))
#else
#define MAY_INHERIT (needs & base)
#endif

inline write_pack() {
	assert(next_pack != 0);
	packs = packs | next_pack;
	seen_packs = seen_packs | next_pack;
	own = own | next_pack;
	next_pack = next_pack << 1
}

/* An own copy is not read again. */
inline rescue() {
	if
	:: (held & (condemned | ~seen_packs)) == 0
	:: else ->
		if
		:: seen_packs & ~condemned & (packs | own)
		:: else ->
			if
			:: seen_packs & packs ->
				printf("%c copies the blob\n", who);
				write_pack()
			:: else -> failed = true
			fi
		fi
	fi
}

inline list_notices() {
	seen_notices = notices;
	condemned = CONDEMNED(notices);
	seen_snapshots = 0;
	seen_packs = 0
}

proctype writer(byte who; byte rounds)
{
	byte seen_notices, seen_snapshots, seen_packs, condemned;
	byte name, base, held, own;
	bool failed, saw_loss;

survey: /* K1 */
	atomic { list_notices() };
	atomic {
		seen_snapshots = snapshots;
		printf("%c lists the snapshots: %d\n", who, snapshots)
	};
	atomic {
		seen_packs = packs;
		if
		:: !KNOWS_NOTICES -> goto survey
		:: else
		fi;
		if
		:: name != 0 ->
			failed = !(seen_snapshots & base) || saw_loss != is_lost;
			seen_snapshots = 0;
			goto secure
		:: else
		fi;

		/* K2 */
		name = next_snapshot;
		next_snapshot = next_snapshot << 1;
		base = NEWEST(seen_snapshots);
		if
		:: saw_loss = is_lost
		:: is_lost /* with --every, most rounds do not list the packs */
		fi;
		if
		:: printf("%c: snapshot %d overrides the blob\n", who, name)
		:: MAY_INHERIT && (!saw_loss || BASE_KNOWS_LOSS) ->
			printf("%c: snapshot %d inherits from %d\n", who, name, base);
			needs = needs | name
		:: true ->
			printf("%c: snapshot %d looks the blob up\n", who, name);
			needs = needs | name;
			if
			:: seen_packs & ~condemned
			:: else -> write_pack()
			fi;
			held = FIRST(seen_packs & ~condemned)
		fi;
		seen_snapshots = 0
	};

	/* K3 */
#ifndef TWIN_UNANNOUNCED
	atomic { pending = pending | name; printf("%c announces\n", who) };
#endif
#ifndef TWIN_BASE_UNCHECKED
	failed = !(snapshots & base);
#endif

secure: /* K4 */
#ifndef TWIN_WRITER_COPIES_NOTHING
	atomic { rescue() };
#endif
	atomic {
		if
		:: failed || (late & name) -> printf("%c gives up\n", who); goto done
		:: else
		fi;
		if
		:: !KNOWS_NOTICES -> goto survey
		:: else -> printf("%c knows all notices\n", who)
		fi;
		REACHED(writer_beside_prune, condemned & packs);
		seen_notices = 0; seen_packs = 0; condemned = 0;
		base = 0; held = 0; own = 0
	};

	/* K5 */
	atomic {
		printf("%c stores snapshot %d\n", who, name);
		snapshots = snapshots | name;
		knows_loss = knows_loss | (saw_loss -> name : 0);
#ifdef TWIN_LATE_COUNTS
		good = good | name;
#else
		good = good | (name & ~late);
#endif
		REACHED(stored_late, late & name);
		REACHED(stored_after_loss, saw_loss && (needs & name));
		PROPERTY(WHOLE, IS_WHOLE);
		PROPERTY(NOTICED, !saw_loss || !(needs & name) || packs != 0);
done:
		seen_notices = 0; seen_packs = 0; condemned = 0;
		name = 0; base = 0; held = 0; own = 0;
		failed = false; saw_loss = false;
		rounds--;
		if
		:: rounds > 0 -> goto survey
		:: else
		fi
	}
}

proctype prune(byte who; byte number)
{
	byte seen_notices, seen_snapshots, seen_packs, condemned;
	byte seen_pending, old_notices, dropped, kept, held, own;
	bool failed;

	/* K1. Nothing is decided on the announcements yet. */
	atomic { list_notices() };
	seen_snapshots = snapshots;
	atomic {
		KNOWS_NOTICES;
		seen_packs = packs;
		old_notices = seen_notices;
		kept = NEWEST(seen_snapshots);
		if
		:: skip
		:: kept != seen_snapshots -> kept = seen_snapshots
		fi;
		dropped = seen_snapshots & ~kept;
		printf("%c will keep %d and drop %d\n", who, kept, dropped);
		held = ((kept & needs) -> FIRST(seen_packs) : 0);
		failed = (kept & needs) && !held;
		if
		:: condemned = condemned | seen_packs
		:: seen_packs != FIRST(seen_packs) ->
			condemned = condemned | FIRST(seen_packs)
		:: seen_packs != FIRST(seen_packs) ->
			condemned = condemned | (seen_packs & ~FIRST(seen_packs))
		fi;
		seen_snapshots = 0; seen_notices = 0;
		planned = true;
		!failed
	};

	/* K6 */
	if
	:: atomic {
		dropped != 0;
		snapshots = snapshots & ~dropped;
		printf("%c deletes the snapshots %d\n", who, dropped)
	};
		atomic { pending = pending & ~dropped; dropped = 0 }
	:: else
	fi;
#ifdef TWIN_TIDY_EARLY
	pending = pending & ~kept;
#endif

	/* K7 */
	atomic { rescue(); !failed };
	atomic {
		condemns[number] = condemned & seen_packs;
		notices = notices | BIT(number);
		printf("%c condemns the packs %d\n", who, condemns[number])
	};

	/* K8. An abandoned one is much older than a snapshot. */
	atomic {
		pending = pending & ~kept;
#ifdef STALLS
		if
		:: skip
		:: late = late | (pending & ~snapshots & (NEWEST(kept) - 1));
			pending = pending & ~late;
			printf("%c deletes abandoned announcements\n", who)
		fi
#endif
	};

survey: /* K9 */
	atomic { list_notices(); seen_pending = 0 };
	atomic {
		seen_snapshots = snapshots & needs;
		printf("%c lists the snapshots: %d\n", who, snapshots)
	};
	atomic { seen_pending = pending; printf("%c lists announcements\n", who) };
	atomic {
		seen_packs = packs;
		if
		:: !KNOWS_NOTICES -> goto survey
		:: else
		fi;
#ifdef TWIN_OWN_NOTICE_ONLY
		condemned = condemns[number];
#endif
		REACHED(two_notices, seen_notices == 3);
		REACHED(saves_announced, !held && !seen_snapshots &&
					 (seen_pending & needs));
		if
		:: (seen_snapshots | seen_pending) & needs & ~kept ->
			held = held | FIRST(seen_packs)
		:: else
		fi;
		failed = !HAS(seen_notices, number) ||
			 ((seen_snapshots & ~kept) && !seen_packs);
		seen_notices = 0; seen_snapshots = 0; seen_pending = 0; kept = 0;
		!failed
	};
	atomic {
		rescue();
		condemned = condemned & seen_packs;
		seen_packs = 0; held = 0; own = 0;
		!failed
	};

	/* K10 */
	atomic {
		packs = packs & ~condemned;
		printf("%c deletes the packs %d\n", who, condemned);
		condemned = 0;
		PROPERTY(WHOLE, IS_WHOLE)
	};
#ifdef TWIN_NO_NOTICE_STAYS
	old_notices = old_notices | BIT(number);
#endif
	atomic { notices = notices & ~old_notices; old_notices = 0 }
}

/* K1 to K5 with nothing in between. */
inline back_up_at_once(needs_blob) {
	printf("V adds snapshot %d\n", next_snapshot);
	if
	:: needs_blob ->
		needs = needs | next_snapshot;
		if
		:: packs & ~CONDEMNED(notices)
		:: else -> packs = packs | next_pack; next_pack = next_pack << 1
		fi
	:: else
	fi;
	snapshots = snapshots | next_snapshot;
	pending = pending | next_snapshot;
	good = good | next_snapshot;
	next_snapshot = next_snapshot << 1
}

init
{
	atomic {
		if
#ifndef STAGED
		:: needs = 1
#endif
#ifndef LOSS
		:: skip
#endif
		fi;
#ifdef STAGED /* a base comes and goes during a prune */
		run prune('P', 0);
		planned
	};
	atomic { back_up_at_once(true); run writer('W', 1) };
	atomic {
		back_up_at_once(false);
		run prune('Q', 1)
#else
		run writer('W', ROUNDS);
#if WRITERS > 1
		run writer('V', 1);
#endif
#if PRUNES > 0
		run prune('P', 0);
#endif
#if PRUNES > 1
		run prune('Q', 1);
#endif
#endif
	};
#ifdef LOSS
	atomic {
		packs = packs & ~1;
		is_lost = true;
		printf("S loses the first pack\n")
	}
#endif
}
