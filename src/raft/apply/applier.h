/*
 * Committed entries on their way into the state: one LMDB transaction for all
 * that waits, with the index of the last one in it (R10).
 *
 * The log loop pushes entries in order and hears when a drain is over; the
 * applier, an executor that may block, does the rest.
 */
#ifndef RAFT_APPLIER_H
#define RAFT_APPLIER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/list.h"
#include "base/task.h"
#include "base/timer.h"
#include "raft/apply/fsm.h"
#include "raft/apply/history.h"
#include "raft/apply/inline_body.h"
#include "raft/apply/meta.h"
#include "raft/apply/missing.h"
#include "raft/apply/skips.h"
#include "raft/apply/slots.h"
#include "store/tables/deaths.h"
#include "store/tables/env.h"

/* Octets of entries in one transaction: bounds the pages that it dirties. */
#define APPLIER_DRAIN_MAX (4u * 1024 * 1024)

/* Octets that wait before a leader stops proposing. */
#define APPLIER_BACKLOG_MAX (8u * 1024 * 1024)

/*
 * Where nobody waits for them, entries wait for each other: a transaction of
 * many writes few pages more than that of one. Until the clock's next multiple
 * of `late_ms`, so that all groups share a wake-up, or until they are so many
 * octets.
 */
#define APPLIER_LATE_MS 50
#define APPLIER_LATE_DIRECTORY_MS 10
#define APPLIER_LATE_OCTETS (256u * 1024)

/* So long after a command or a read somebody waits. */
#define APPLIER_HURRY_MS 1000

/*
 * So long after a start that follows a crash, each transaction and entry is
 * noted in the files that count crashes (store/tables/deaths.h).
 */
#define APPLIER_WATCH_MS 600000

/* What the state says to a proposer, on its way to the loop. */
struct applier_answer {
	struct list link;
	struct slots_answer answer;
	uint64_t index;
};

/* With its payload. */
void applier_answer_free(struct applier_answer *answer);

struct applier;

/*
 * On the loop, after each drain: `applier->answers` may be taken, and
 * `applier->err` says whether the state can go on (ERR_NONE).
 */
typedef void applier_drained(struct applier *applier);

/* Is this body here? Cheap; on the applier and on workers. */
typedef bool applier_have(void *arg, const struct sha256 *hash);

struct applier {
	/* set once */
	struct executor *loop;
	struct timers *timers; /* the loop's */
	struct executor *executor;
	struct store_env *env;
	struct replica_fsm *fsm;
	struct disk *disk;
	const char *path;        /* the replica's directory */
	struct deaths *applying; /* one entry */
	struct deaths *draining; /* one transaction */
	applier_have *have;      /* NULL: no body is */
	void *have_arg;
	uint64_t holder; /* its raft id in lists of holders; 0: not compared */
	unsigned fill_percent; /* of the map: above it `is_full` [F9] */
	uint64_t map_extra;    /* bytes that missing_open_env has added */
	unsigned late_ms;
	applier_drained *drained;

	/* the loop's */
	struct list queue;
	uint64_t queued_octets; /* waiting or under way */
	uint64_t handed;        /* index of the last entry pushed */
	uint64_t done;          /* index of the last entry committed */
	uint64_t import;        /* marker for the next transaction */
	struct history history; /* up to `done`; constant while `busy` */
	struct skips skips;
	bool busy;
	bool held;      /* nothing is to be written */
	unsigned rests; /* ticks until it tries again to find room */
	bool kicked;
	unsigned retry_ticks; /* since spilled bodies were last tried */
	struct task kick_task;
	uint64_t hurry_until_ms; /* nothing waits for more */
	uint64_t watch_until_ms; /* see APPLIER_WATCH_MS */
	struct timer late;       /* what waits has waited long enough */

	/* out while `busy` */
	struct task task;
	struct list items;
	struct list answers;
	struct history changed;  /* the records that this drain writes */
	uint64_t import_pending; /* `import` as of its beginning */
	bool watched;            /* it began before `watch_until_ms` */
	enum err err;

	/* the applier's; others read the atomics */
	struct meta meta; /* as of the last commit */
	struct inline_bodies bodies;
	struct missing_body rechecked; /* the next recheck begins after it */
	_Atomic uint64_t applied;
	_Atomic bool is_full;            /* above the fill limit */
	_Atomic uint64_t missing_count;  /* bodies that are not here */
	_Atomic uint64_t missing_lowest; /* index; MISSING_NONE */
	atomic_uint damage_queued;       /* lists that are not committed */

	/* A map without free pages. The loop owns these three, */
	bool awaits_checkpoint;   /* the owner must begin one */
	bool drains_singly;       /* one entry in a transaction */
	unsigned map_checkpoints; /* since an entry last fitted */
	/* and the drain these. */
	bool map_was_full;
	bool is_last_try;
};

/* `meta` is what the environment says. */
void applier_init(struct applier *applier, const struct meta *meta);
void applier_fini(struct applier *applier);

/*
 * `env` is set, to the first environment or another one: reads what it says of
 * itself. The applier runs no transaction; what waits stays, and is skipped if
 * the new state has it.
 */
must_use enum err applier_reopen(struct applier *applier);

/* No transaction begins while it is held; one may still be under way. */
void applier_hold(struct applier *applier, bool hold);

/*
 * Entry `index`, checked (R9); the octets are copied. Without octets: only
 * the index is to be noted, for entries that are not the machine's.
 */
void applier_push(struct applier *applier, uint64_t index, uint64_t term,
		  struct slice octets);

/* Somebody here waits for what is applied, or soon will. */
void applier_hurry(struct applier *applier);

/*
 * From the next transaction on the state is one that an import brings up to
 * `marker`, though the log has not got it (meta.h); 0: not any more.
 */
void applier_set_import(struct applier *applier, uint64_t marker);

/* Runs a transaction, so that `drained` hears if the state is damaged. */
void applier_probe(struct applier *applier);

/* This body is here now; or: no row of a state up to `index` names it. */
void applier_push_came(struct applier *applier, const struct sha256 *hash,
		       uint64_t index);

/* Drops some rows of missing bodies that `have` no longer misses. */
void applier_push_recheck(struct applier *applier);

/* The node has lost these bodies: an array of struct sha256, which is copied.
 */
void applier_push_damaged(struct applier *applier, struct slice hashes);

/* Each REPLICA_TICK_MS. */
void applier_tick(struct applier *applier);

/* A checkpoint has ended, or failed: see `awaits_checkpoint`. */
void applier_checkpointed(struct applier *applier);

/* Everything that was pushed is committed, or finds no room on the disk. */
bool applier_is_idle(const struct applier *applier);

#endif
