/*
 * What user_move_run.c and user_move_end.c share. A request continues at `next`
 * from a later turn of the loop, with its outcome in `err`.
 */
#ifndef NODE_USER_MOVE_RUNNER_H
#define NODE_USER_MOVE_RUNNER_H

#include "cluster/mailgroup/move/mailgroup_export.h"
#include "node/core/node.h"
#include "node/jobs/user_move/user_move_emails.h"
#include "node/jobs/user_move/user_move_run.h"

#define RETRY_FIRST_MS 50 /* doubles */

typedef void run_step(struct user_move_run *run);

struct user_move_run {
	struct node *node;
	struct executor *home;
	struct replica *source;
	struct directory_move move;
	user_move_run_ended *ended;
	void *arg;
	bool stopped;

	/* The one request of the main flow. */
	run_step *next;
	run_step *work;
	enum err err;
	bool more; /* of a mail group's result */
	struct proposal proposal;
	struct read_index read;
	struct save *save;
	struct task task;
	struct timer timer;
	uint64_t retry_ms;
	uint64_t stuck_since_ms; /* 0: nothing has failed lately */
	uint64_t reported_ms;
	run_step *after_report;

	/* Copying. */
	struct directory_move_set set; /* the kept mailboxes are appended */
	size_t named;   /* of the set: those that the directory knows */
	bool last_pass; /* `frozen` when the batch was asked for */
	struct mailgroup_export *export;
	struct mailgroup_batch batch;
	unsigned batches; /* of this pass */
	unsigned passes;  /* since the last freeze */

	/* The freeze. A thaw runs beside the main flow, which may be stuck. */
	bool frozen;
	bool thawing;
	uint64_t freeze_ms;
	uint64_t frozen_since_ms;
	struct timer watchdog;
	struct proposal thaw;

	size_t ending; /* commands after the decision that are done */
	struct user_move_emails emails;
};

/* ---- user_move_run.c ---- */

uint64_t move_run_now_ms(const struct user_move_run *run);
void move_run_wait(struct user_move_run *run, uint64_t ms, run_step *next);

/* Waits twice as long as the last time. */
void move_run_back_off(struct user_move_run *run, run_step *step);

/* Empties `proposal` for an encoder. */
struct buf *move_run_new_body(struct user_move_run *run,
			      struct proposal *proposal);

/* `err` is that of the encoder. */
void move_run_propose(struct user_move_run *run, uint32_t group, uint16_t kind,
		      enum err err, run_step *next);
void move_run_tell_group(struct user_move_run *run, uint32_t group,
			 struct mailgroup_move_step command, run_step *next);

/* Frees the runner, after it has thawed the source. */
void move_run_finish(struct user_move_run *run);

/* ---- user_move_end.c ---- */

/* The next step after the decision. */
void move_run_end_next(struct user_move_run *run);
user_move_emails_done move_run_emails_done;

#endif
