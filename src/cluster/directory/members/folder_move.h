/*
 * The directory's part in moves that take only some mailboxes of a tree to
 * another group (docs/design/user-move.md#folders). MOVE_FOLDERS begins one,
 * and MOVE_USER carries it on. "Model step" is a step of test/model/rename.pml.
 */
#ifndef CLUSTER_DIRECTORY_FOLDER_MOVE_H
#define CLUSTER_DIRECTORY_FOLDER_MOVE_H

#include "cluster/directory/members/directory_move.h"

/* At one time, and one for each user: half of DIRECTORY_MOVES_MAX. */
#define FOLDER_MOVES_MAX 8

/* The mailboxes below `name`. End it with directory_walk_end. */
void folder_move_walk_below(struct directory_walk *walk, struct store_txn *txn,
			    struct slice name);

/* The record of `name` or, where it has none, the first one below it. */
bool folder_move_top(struct store_txn *txn, struct slice name,
		     struct directory_mailbox *mailbox_r);

/*
 * Appends the ids that move, as uint64_t. NOTFOUND: they, their ACLs or the
 * place of the new name have changed since the move began. INUSE: other work
 * in the source group comes first.
 */
must_use enum err folder_move_mailboxes(struct store_txn *txn,
					const struct directory_move *move,
					struct buf *ids);

/* Does such a move take mailboxes from this quota root, or bring some? */
bool folder_move_touches(struct store_txn *txn, uint64_t root);

/* For SWITCH. NOTFOUND: the RENAME is refused now, and nothing was written. */
must_use enum err folder_move_switch(struct directory_apply *a,
				     const struct directory_move *move);

#endif
