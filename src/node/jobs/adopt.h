/*
 * The steps of a migration, from any node (docs/design/adoption.md).
 *
 * Each call proposes one command of migration.h or mailgroup_adopt.h and
 * decodes its result. No step reads a mail group, so the node needs no replica.
 * Message bodies go through adopt_writer.h.
 *
 *   adopt_begin
 *   each pass, each mailbox:  adopt_stage, adopt_sync for the source's list,
 *                             the writer for what is missing
 *   adopt_hold, wait for the gates, one more pass
 *   each mailbox:             adopt_mark, and compare its result
 *   adopt_switch
 *
 * Arguments are encoded before a call returns. `done` runs once, from a later
 * turn on `home`; until then the op must not be freed or used again. Any number
 * of ops may be under way.
 */
#ifndef NODE_ADOPT_H
#define NODE_ADOPT_H

#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/old_copy.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "raft/replica/requests/proposer.h"

struct node;
struct adopt_op;

typedef void adopt_done(struct adopt_op *op);

struct adopt_op {
	void *owner;

	/*
	 * Valid in `done`, and until the next call. `err` is as of
	 * proposer_submit.
	 */
	enum err err;
	uint64_t index; /* in the group's log */
	struct directory_migration_result directory;
	struct mailgroup_adopt_result mail; /* `missing` stays the op's */

	/* private */
	struct node *node;
	struct executor *home;
	struct proposal proposal;
	struct task task;
	adopt_done *done;
	uint32_t group;
	uint32_t changed;
};

void adopt_op_init(struct adopt_op *op, struct node *node,
		   struct executor *home, void *owner);
void adopt_op_fini(struct adopt_op *op);

/* ---- the directory; the result is in op->directory ---- */

void adopt_begin(struct adopt_op *op,
		 const struct directory_migration_begin *command,
		 adopt_done *done);

/*
 * ERR_EXISTS: a local mailbox of this name has messages, which the switch would
 * add to the staged ones. If it is empty, op->mail describes it.
 */
void adopt_stage(struct adopt_op *op,
		 const struct directory_migration_stage *command,
		 adopt_done *done);

/* op->index is what every member must have applied before the last pass. */
void adopt_hold(struct adopt_op *op,
		const struct directory_migration_hold *command,
		adopt_done *done);
void adopt_switch(struct adopt_op *op,
		  const struct directory_migration_switch *command,
		  adopt_done *done);
void adopt_abort(struct adopt_op *op,
		 const struct directory_migration_abort *command,
		 adopt_done *done);

/* These have no result. */
void adopt_set_user(struct adopt_op *op,
		    const struct directory_user_set *command, adopt_done *done);
void adopt_account(struct adopt_op *op,
		   const struct directory_account_set *command,
		   adopt_done *done);
void adopt_old_copy(struct adopt_op *op,
		    const struct directory_old_copy_put *command,
		    adopt_done *done);
void adopt_annotate(struct adopt_op *op,
		    const struct directory_annotate *command, adopt_done *done);

/* ---- a mail group; the result is in op->mail ---- */

/* The target for the mailbox that adopt_stage has reported. */
static inline struct mailgroup_adopt_target
adopt_target_of(const struct directory_migration_result *staged)
{
	return (struct mailgroup_adopt_target){
		.mailbox = staged->mailbox,
		.root = staged->root,
		.token = staged->token,
	};
}

/*
 * Repeats the command while there is more to expunge. ERR_LIMIT also if the
 * keywords make it larger than COMMAND_MAX: send fewer messages.
 */
void adopt_sync(struct adopt_op *op, uint32_t group,
		const struct mailgroup_adopt_sync *command, adopt_done *done);
void adopt_mark(struct adopt_op *op, uint32_t group,
		const struct mailgroup_adopt_mark *command, adopt_done *done);

/* What an error of these calls or of the writer means, for people. */
const char *adopt_err_text(enum err err);

#endif
