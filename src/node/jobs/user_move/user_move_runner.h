/*
 * What the flows of a user's move share. Their owner is the runner.
 */
#ifndef NODE_USER_MOVE_RUNNER_H
#define NODE_USER_MOVE_RUNNER_H

#include "cluster/mailgroup/move/mailgroup_export.h"
#include "node/core/node.h"
#include "node/jobs/user_move/user_move_emails.h"
#include "node/jobs/user_move/user_move_run.h"

#define RETRY_FIRST_MS 50 /* doubles */
#define CLOSING_MS 10     /* between two looks at an open claim or a thaw */

struct user_move_run {
	struct flow flow;
	struct replica *source;
	struct directory_move move;
	user_move_run_ended *ended;
	void *arg;
	bool stopped;

	struct timer pause;
	uint64_t retry_ms;
	uint64_t stuck_since_ms; /* 0: nothing has failed lately */
	uint64_t reported_ms;

	/* Copying. */
	unsigned again_at; /* the step at which it goes on after a failure */
	enum directory_move_reason cause; /* of that; FINE: its error tells */
	struct directory_move_set set;    /* the kept mailboxes are appended */
	size_t named;   /* of the set: those that the directory knows */
	bool last_pass; /* `frozen` when the batch was asked for */
	struct mailgroup_export *export;
	struct mailgroup_batch batch;
	struct save *save;
	unsigned batches; /* of this pass */
	unsigned passes;  /* since the last freeze */

	/* The freeze. A thaw runs beside the flow, which may be stuck. */
	bool frozen;
	bool thawing;
	uint64_t freeze_ms;
	uint64_t frozen_since_ms;
	struct timer watchdog;
	struct proposal thaw;

	size_t ending; /* commands after the decision that are done */
	struct user_move_emails emails;
};

/* Up to and including the switch. It begins at `again_at`. */
extern const struct flow_table move_run_copying;

/* After the switch or the rollback. */
extern const struct flow_table move_run_ending;

/* Tells operators how far the move is, now and then. ERR_STALE: it is over. */
extern const struct flow_table move_run_reporting;

/* Thaws the source in `ms`, unless `frozen` ends first. */
void move_run_limit_freeze(struct user_move_run *run, uint64_t ms);

/* The freeze lasts until the outcome of SWITCH is known. */
void move_run_keep_freeze(struct user_move_run *run);

/* Whether a mail group's result says that the command must be repeated. */
must_use enum err move_run_has_more(const struct proposal *proposal,
				    bool *more_r);

/* ---- what a step returns ---- */

/* ERR_STALE: the runner has been stopped. */
must_use struct flow_next move_run_pause(struct flow *flow, uint64_t ms,
					 unsigned next);

/* A pause that is twice as long as the last one. */
must_use struct flow_next move_run_back_off(struct flow *flow, unsigned next);

must_use struct flow_next
move_run_tell_group(struct flow *flow, uint32_t group,
		    struct mailgroup_move_step command, unsigned next);

/* ERR_STALE also if the runner has been stopped. */
must_use struct flow_next
move_run_tell_directory(struct flow *flow, enum directory_move_action action,
			unsigned next);

#endif
