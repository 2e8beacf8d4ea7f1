/*
 * Takes the email indexes of a root along when it moves to another group
 * (docs/design/user-move.md). A part of the runner, on the main loop.
 */
#ifndef NODE_JOBS_USER_MOVE_EMAILS_H
#define NODE_JOBS_USER_MOVE_EMAILS_H

#include "cluster/directory/members/directory_move.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "node/flow/flow.h"

/* It may run inside the call that it ends, and may free the struct. */
typedef void user_move_emails_done(void *arg, enum err err);

/* It owns nothing between calls. */
struct user_move_emails {
	bool stopped; /* may be set at any time: a copy ends early */
	/* private */
	struct flow flow;
	const struct directory_move *move;
	user_move_emails_done *done;
	void *arg;
	bool may_have_any;
	uint64_t token;
	struct emails_key key; /* the current index */
	uint64_t version;      /* 0: it has no header */
	uint64_t anchor;       /* one of its folders that has moved; 0: none */
	struct emails_export export;
	struct buf rows;
};

void user_move_emails_init(struct user_move_emails *emails, struct node *node,
			   const struct directory_move *move,
			   user_move_emails_done *done, void *arg);

/*
 * Between LEAVE, which has this log index, and ARRIVE: makes JMAP at the target
 * wait for the indexes. It proposes at most one command, and never fails.
 */
void user_move_emails_announce(struct user_move_emails *emails,
			       uint64_t leave_index);

/* After ARRIVE. If it fails, the move must go through both calls again. */
void user_move_emails_copy(struct user_move_emails *emails);

#endif
