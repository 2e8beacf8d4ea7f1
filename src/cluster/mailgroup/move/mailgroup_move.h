/*
 * A mail group's part in moving a user to another group: two commands, and the
 * markers that they leave on mailboxes (docs/design/user-move.md).
 *
 * A move is named by the id of its directory intent. Its runner has an attempt
 * number, and a group refuses older attempts with ERR_STALE. "Model step" is a
 * step of test/model/user_move.pml.
 */
#ifndef CLUSTER_MAILGROUP_MOVE_H
#define CLUSTER_MAILGROUP_MOVE_H

#include "cluster/mailgroup/mailgroup_record.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"

#define MAILGROUP_MOVE_MAILBOXES_MAX 25000 /* of a move, deleted ones too */
#define MAILGROUP_MOVE_RESET_MAX 400       /* mailboxes of one RESET */

/* ---- markers ---- */

/* Stored in rows. */
enum mailgroup_marker_state {
	MAILGROUP_MARKER_NONE = 0,
	MAILGROUP_MARKER_CLOSING = 1,  /* source: takes no new claims */
	MAILGROUP_MARKER_FROZEN = 2,   /* source: takes no commands */
	MAILGROUP_MARKER_LEFT = 3,     /* lives elsewhere; rows are garbage */
	MAILGROUP_MARKER_INCOMING = 4, /* target: a partial copy */
	MAILGROUP_MARKER_COMPLETE = 5, /* target: equal to a source snapshot */
};

struct mailgroup_marker {
	enum mailgroup_marker_state state;
	uint64_t move;
	uint32_t attempt;
	uint32_t messages; /* target: rows received */
};

/* All zeroes for a mailbox without a marker. */
struct mailgroup_marker mailgroup_marker_get(struct store_txn *txn,
					     uint64_t mailbox);

/* Commands on such a mailbox are refused with ERR_MOVED. */
static inline bool mailgroup_is_blocked(struct store_txn *txn, uint64_t mailbox)
{
	return mailgroup_marker_get(txn, mailbox).state >=
	       MAILGROUP_MARKER_FROZEN;
}

/* Such a mailbox must not be read either: its rows need not fit together. */
static inline bool mailgroup_is_absent(struct store_txn *txn, uint64_t mailbox)
{
	return mailgroup_marker_get(txn, mailbox).state >=
	       MAILGROUP_MARKER_LEFT;
}

/* A purge is deleting its rows, table by table. */
static inline bool mailgroup_is_purging(struct store_txn *txn, uint64_t mailbox)
{
	struct mailgroup_sealed sealed;

	return mailgroup_sealed_get(txn, mailbox, &sealed) && sealed.purging;
}

/* Its rows and counters fit together. */
static inline bool mailgroup_is_consistent(struct store_txn *txn,
					   uint64_t mailbox)
{
	return !mailgroup_is_purging(txn, mailbox) &&
	       !mailgroup_is_absent(txn, mailbox);
}

/* Counts the MOVE_ROWS commands that have added messages to this group. */
uint64_t mailgroup_move_arrivals(struct store_txn *txn);

/* Whether this attempt was opened here, and is neither replaced nor ended. */
bool mailgroup_move_is_open(struct store_txn *txn, uint64_t move,
			    uint32_t attempt);

/*
 * Whether a move may still carry one of this group's objects to its target:
 * from OPEN until CLEAN. Moves below `first` are over, although a recovered
 * group may have missed their end.
 */
bool mailgroup_has_unfinished_move(struct store_txn *txn, uint64_t first);

/* ---- MOVE_STEP ---- */

/* Stored in logs. */
enum mailgroup_move_action {
	/* Fences older attempts, and thaws what the move has frozen. */
	MAILGROUP_MOVE_OPEN = 1,
	/*
	 * Target: makes `mailboxes` empty and INCOMING. Repeat while there is
	 * `more`. EXISTS: one lives here. INUSE: another move has one.
	 */
	MAILGROUP_MOVE_RESET = 2,
	/*
	 * Source: freezes `mailboxes`. While one has an open claim they are
	 * only CLOSING, and there is `more`. INUSE: a large COPY into one is
	 * under way, or another move has one.
	 */
	MAILGROUP_MOVE_FREEZE = 3,
	/* Source, after the switch: what is frozen has left. */
	MAILGROUP_MOVE_LEAVE = 4,
	/*
	 * Target, after LEAVE: the attempt's complete copies live here. STALE:
	 * there are not `expected` of them, kept mailboxes aside.
	 */
	MAILGROUP_MOVE_ARRIVE = 5,
	/* After a rollback: thaws, and refuses every attempt. */
	MAILGROUP_MOVE_CANCEL = 6,
	/*
	 * After one of the last three: deletes the rows of absent mailboxes.
	 * Repeat while there is `more`.
	 */
	MAILGROUP_MOVE_CLEAN = 7,
};

/* Its result is a mailgroup_more_result. */
struct mailgroup_move_step {
	uint64_t move;
	uint32_t attempt;
	enum mailgroup_move_action action;
	uint32_t expected;
	const uint64_t *mailboxes; /* ascending */
	size_t count;
	bool leaves_user; /* FREEZE: their owner stays; FEATURE_FOLDER_MOVES */
};

/* ---- MOVE_ROWS ---- */

/* Stored in logs. */
enum mailgroup_item_kind {
	MAILGROUP_ITEM_MESSAGE = 1,    /* uid, state, fixed */
	MAILGROUP_ITEM_STATE = 2,      /* uid, state */
	MAILGROUP_ITEM_EXPUNGED = 3,   /* uid */
	MAILGROUP_ITEM_SEEN = 4,       /* user, number: chunk, bytes */
	MAILGROUP_ITEM_SEEN_COUNT = 5, /* user, number */
	MAILGROUP_ITEM_VANISHED = 6,   /* modseq, bytes */
	MAILGROUP_ITEM_KEYWORDS = 7,   /* bytes */
	MAILGROUP_ITEM_DELIVERED = 8,  /* key, uid */
	MAILGROUP_ITEM_HEADER = 9,     /* row, sealed, sealed_ms, exact */
	MAILGROUP_ITEM_RECORD = 10,    /* record; from feature level 8 */
	MAILGROUP_ITEM_HEADER_SEEN =
		11, /* HEADER with row.shared_seen; level 12 */
	/* From level 23: */
	MAILGROUP_ITEM_HEADER_RECENT = 12, /* with row.recent too */
	MAILGROUP_ITEM_MORE_KEYWORDS = 13, /* number: the page, bytes */
	/* From level 26. Its body is not brought: */
	MAILGROUP_ITEM_PLACED = 14, /* MESSAGE with object and place */
};

/* One row for the target. `bytes` are a row's fields as the source has them. */
struct mailgroup_item {
	enum mailgroup_item_kind kind;
	uint64_t mailbox;
	uint32_t uid;
	struct mailgroup_state state;
	struct mailgroup_fixed fixed;
	struct mailgroup_object object; /* id, key and size */
	struct mailgroup_place place;
	struct slice head; /* of that place; may be empty */
	uint64_t user;
	uint32_t number;
	uint64_t modseq;
	struct slice bytes;
	struct sha256 key;
	struct mailgroup_record record;
	struct mailgroup_mailbox row;
	bool sealed;
	uint64_t sealed_ms;
	bool exact; /* the source did not change while its rows were read */
};

/* Appends to the `items` of a command. */
must_use enum err mailgroup_item_encode(const struct mailgroup_item *item,
					struct buf *items);

/* Takes the next one off `items`; false: none is left, or it is malformed. */
bool mailgroup_item_next(struct slice *items, struct mailgroup_item *item_r);

/*
 * Writes up to MAILGROUP_ROWS_MAX items into mailboxes that the attempt has
 * reset. Its result is a mailgroup_more_result, in which `more` means that a
 * copy does not have the messages that its exact header counts. An older
 * attempt gets ERR_DENIED, because an offer repeats itself after ERR_STALE.
 * ERR_END: an item is PLACED, and the group needs OBJECT_PREPARE first.
 */
struct mailgroup_move_rows {
	uint64_t move;
	uint32_t attempt;
	struct mailgroup_holders holders; /* if it has a MESSAGE */
	struct slice items;
};

#endif
