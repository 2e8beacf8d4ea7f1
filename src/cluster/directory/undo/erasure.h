/*
 * Erasures of users (docs/design/buckets/erasure.md). The row of an erasure
 * says how far it has come, and stays for ever, so that no restore brings the
 * user back. Conventions of the command are those of directory_command.h.
 */
#ifndef CLUSTER_DIRECTORY_UNDO_ERASURE_H
#define CLUSTER_DIRECTORY_UNDO_ERASURE_H

#include "cluster/directory/undo/undo.h"

#define ERASURES_MAX 100000 /* each snapshot has them all */
#define ERASURE_IDENTITIES_BYTES 8192
#define ERASURE_NAMES_BYTES (110 * 1024) /* ROSTERS_OF_USER_MAX aliases fit */

/* Stored in rows and logs, in this order. */
enum erasure_step {
	ERASURE_COUNTING = 1, /* the bodies that others have too */
	ERASURE_DELETING = 2, /* the account and its rows */
	ERASURE_WIPING = 3,   /* the nodes' files */
	ERASURE_EXPIRING = 4, /* the bucket's objects */
	ERASURE_DONE = 5,
};

struct erasure {
	uint64_t id; /* the user's; a new one if it is recorded */
	struct slice name;
	uint64_t time_ms; /* of its start */
	enum erasure_step step;
	bool is_recorded;  /* it came from a snapshot */
	bool has_old_copy; /* the user was migrated from another server */
	struct slice identities;
	/* A list: the names and own aliases. Empty after WIPING. */
	struct slice addresses;

	/* From DELETING on */
	uint64_t shared; /* bodies that others have too */
	/* From WIPING on */
	uint64_t deleted_ms;
	uint64_t wipe_index;
	/* From EXPIRING on; 0: not all objects are rewritten yet */
	uint64_t bucket_due_ms;
};

/* Who the user is in the snapshots of a cluster. With id 0: none of them. */
struct erasure_identity {
	struct slice cluster;
	uint64_t id;
};

void erasure_identity_add(struct buf *identities,
			  struct erasure_identity identity);

/* Takes the first one off `identities`; false: none is left. */
bool erasure_identity_next(struct slice *identities,
			   struct erasure_identity *identity_r);

/* Is the user with this id erased, or being erased? `erasure_r` may be NULL. */
bool erasure_find(struct store_txn *txn, uint64_t id,
		  struct erasure *erasure_r);

/* The same for a user of a snapshot. */
bool erasure_has_identity(struct store_txn *txn,
			  struct erasure_identity identity);

/* The one with the lowest id above `after`; with `only_open`, none that ended.
 */
bool erasure_next(struct store_txn *txn, uint64_t after, bool only_open,
		  struct erasure *erasure_r);

/* Stored in logs. */
enum erasure_action {
	ERASURE_BEGIN = 1,
	ERASURE_STEP = 2,
	ERASURE_RECORD = 3,
	ERASURE_SCRUB = 4,
};

/*
 * BEGIN takes id, name, identities, addresses and has_old_copy, and disables
 * the user, who may also be removed already. NOTFOUND; EXISTS: it has begun;
 * HELD; CANNOT: the mail is on another server; INUSE: it is being migrated.
 *
 * STEP takes id, step, shared, wipe_index and bucket_due_ms. NOTFOUND; STALE:
 * it is not at the step `from`, or awaits a later wipe; INUSE: the account is
 * still there, or kept. With aliases, the first step beyond WIPING only drops
 * them and requests another wipe.
 *
 * RECORD takes name, time_ms and identities, and changes no user. EXISTS: all
 * of these identities are erased already.
 *
 * SCRUB takes id and `traces` (erasure_traces.h), and removes those. NOTFOUND.
 */
struct directory_user_erase {
	enum erasure_action action;
	enum erasure_step from;
	struct erasure erasure;
	struct slice traces;
};

#endif
