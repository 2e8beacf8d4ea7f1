/*
 * Faults: drawn by the seed as a list, before anything happens, so that a part
 * of the list can be run as well, and a list can be kept when its seed means
 * something else.
 *
 * In a script a fault is a line: "1200 kill n2 800 0": after 1200 ms, for 800
 * ms; the last number is for some kinds: other nodes as bits, or a time. "g1"
 * instead of a node is the one that leads group 1 at that moment. A line "tune
 * sweep_ms=500" is for TUNED (base/fault.h), "with sieve" for feature.h, and
 * one with '#' for people.
 */
#ifndef TEST_SIM_NEMESIS_H
#define TEST_SIM_NEMESIS_H

#include "base/buf.h"
#include "world.h"

#define NEMESIS_MAX 64
#define NEMESIS_TUNE "tune "

enum fault_kind {
	FAULT_KILL,  /* kill -9, and a start later */
	FAULT_DARK,  /* the power fails: what was not synced is lost */
	FAULT_TORN,  /* likewise, but some of it is there */
	FAULT_NIGHT, /* of all nodes at once */
	FAULT_DISK,  /* it is slow */
	FAULT_STOP,  /* a regular stop, and a start later */
	FAULT_PAUSE, /* SIGSTOP, SIGCONT */
	FAULT_CUT,   /* the ways of a node to some others, and back */
	FAULT_MUTE,  /* nobody hears the node, but it hears all */
	FAULT_DEAF,  /* the node hears nobody */
	FAULT_RESET, /* all its connections to other nodes */
	FAULT_SLOW,  /* its ways take long */
	FAULT_JUMP,  /* its wall clock is wrong */
	FAULT_FULL,  /* its disk has no room */
	FAULT_FAIL,  /* from some change on, its disk fails */
	FAULT_SYNC,  /* one fsync fails, and later its power */
	FAULT_DRAWN, /* those above are drawn, of the others one at most */
	FAULT_DRAIN = FAULT_DRAWN, /* its replicas are to go to others, and may
				      come back */
	FAULT_DEMOTE, /* it shall not vote in the directory, and shall again */
	FAULT_KEY,    /* it gets another key for its links */
	FAULT_LEAVE,  /* it is to leave, and joins anew; see steward.h */
	FAULT_LOST,   /* likewise, because its disk is gone */
	FAULT_BANISH, /* likewise: nobody hears it, so it is removed */
	FAULT_ROT,    /* a bit of its bodies changes, or of its log */
	FAULT_OUTAGE, /* the power of its zone fails */
	FAULT_ISLAND, /* its zone is cut off from the others */
	FAULT_ROLE, /* the witness becomes a full node; with detail 0, and back
		     */
	FAULT_NARROW, /* as FAULT_CUT, for large packets only */
	FAULT_KINDS,
};

struct fault {
	uint32_t at_ms;
	uint32_t for_ms;
	enum fault_kind kind;
	bool leads;     /* who leads `group` then; else `node` */
	unsigned group; /* 0: the directory */
	unsigned node;
	uint32_t detail; /* see the script */
};

struct nemesis;

/* Draws faults for `ms` of time. */
struct nemesis *nemesis_new(struct world *world, uint32_t ms);

/* Those of a script instead; false: it is none. */
bool nemesis_read(struct nemesis *nemesis, struct slice script);
void nemesis_write(const struct nemesis *nemesis, struct buf *script);

/* Disks that none of them darkens need not note their changes. */
void nemesis_spare_disks(const struct nemesis *nemesis);

/* From now on they happen. */
void nemesis_begin(struct nemesis *nemesis);

/* Ends all that are there, and no others come; all nodes are started. */
void nemesis_end(struct nemesis *nemesis);

unsigned nemesis_count(const struct nemesis *nemesis);

#endif
