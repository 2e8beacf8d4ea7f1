/*
 * The rows that a user's move keeps in a mail group. For the mail group's own
 * files; others use mailgroup_move.h.
 *
 * They share the table SEALED, whose own keys are a mailbox id alone:
 *
 *   mailbox, 'm'            its marker
 *   0, 'M', move            the newest attempt, and whether the move has ended
 *   0, 'N', move, mailbox   the move has marked the mailbox
 *   0, 'C', move            it has ended, and objects wait for its CLEAN
 *   0, 'A'                  mailgroup_move_arrivals
 */
#ifndef CLUSTER_MAILGROUP_MOVE_ROW_H
#define CLUSTER_MAILGROUP_MOVE_ROW_H

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

struct mailgroup_move_row {
	uint32_t attempt;
	bool ended;
};

/* All zeroes for a move that the group does not know. */
struct mailgroup_move_row mailgroup_move_row_get(struct store_txn *txn,
						 uint64_t move);
void mailgroup_move_row_put(struct mailgroup_apply *a, uint64_t move,
			    struct mailgroup_move_row row);

/* Adds or deletes the row 'C'. */
void mailgroup_move_set_unclean(struct store_txn *txn, uint64_t move,
				bool unclean);

/* MAILGROUP_MARKER_NONE deletes it. */
void mailgroup_marker_put(struct mailgroup_apply *a, uint64_t mailbox,
			  struct mailgroup_marker marker);

/* The next mailbox above `after` that the move has marked; 0: none. */
uint64_t mailgroup_member_next(struct store_txn *txn, uint64_t move,
			       uint64_t after);

/* Appends all of them, as uint64_t. */
void mailgroup_members(struct store_txn *txn, uint64_t move, struct buf *ids);

void mailgroup_member_add(struct store_txn *txn, uint64_t move,
			  uint64_t mailbox);
void mailgroup_member_remove(struct store_txn *txn, uint64_t move,
			     uint64_t mailbox);

void mailgroup_move_count_arrival(struct mailgroup_apply *a);

#endif
