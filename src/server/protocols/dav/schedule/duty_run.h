/*
 * A run works through one lane of duties, on the main loop of any node. Several
 * runs may run for the same lane: receipts make that harmless. Private to this
 * folder.
 */
#ifndef SERVER_DAV_SCHEDULE_DUTY_RUN_H
#define SERVER_DAV_SCHEDULE_DUTY_RUN_H

#include "server/protocols/dav/schedule/duty_query.h"
#include "server/protocols/dav/schedule/edit.h"

/* A message that cannot be delivered for so long has failed. */
#define DUTY_LIFETIME_MS (7ULL * 24 * 3600 * 1000)

#define DUTY_BATCHES_MAX 16 /* edits of one run at once */

struct scheduler;

/* The messages of a duty that one edit delivers. */
struct duty_batch {
	struct duty_run *run;
	struct edit *edit;
	uint32_t group; /* of the recipients; 0: they get mail, or are gone */
	bool is_single; /* it takes no further messages */
	struct slice states; /* that it records early */
};

struct duty_run {
	struct scheduler *scheduler;
	uint32_t group;
	struct duty_id at; /* it goes on from here */
	uint32_t own;      /* the parcel of a new duty; 0: the whole lane */
	bool helps;        /* also runs the duties that hold up `own` */
	bool progressed;

	struct flow flow;
	struct query query;

	/* The present duty */
	struct arena arena;
	struct duty_work work;
	struct parcel parcel; /* without messages if it is lost */
	uint8_t *states;      /* with what this run has achieved */
	uint32_t *groups;     /* of each message's recipient */
	bool *singles;        /* it needs a batch of its own */
	struct duty_batch batches[DUTY_BATCHES_MAX];
	size_t batch_count;
	size_t running;
	struct edit *edit;
};

/* ---- duty_run.c ---- */

void schedule_job_start(struct duty_run *run, struct node *node,
			flow_done *done);
void duty_run_fini(struct duty_run *run);

/* An edit in the duty's group, whose items are the sender's. */
struct edit *duty_run_edit_new(const struct duty_run *run, size_t max,
			       edit_planner *plan, void *owner);

/* Spares the edit the questions that the sender's node has asked already. */
void duty_run_tell_owners(const struct duty_run *run, struct edit *edit);

struct schedule_progress duty_run_progress(const struct duty_run *run,
					   enum schedule_step step);
bool duty_run_is_older(const struct duty_run *run, uint64_t ms);

/* Records and logs what has become of a message. */
void duty_run_settle(struct duty_run *run, size_t index, enum duty_state state,
		     const char *reason);

/* ---- duty_send.c ---- */

/* Delivers the messages that are ready, to all groups at once. */
extern const struct flow_table duty_send_table;

/* ---- duty_cancel.c ---- */

/* Cancels the next meeting of a deleted calendar. */
extern const struct flow_table duty_cancel_table;

/* ---- scheduler.c ---- */

bool scheduler_is_stopped(const struct scheduler *scheduler);

/* Starts a run for a new duty, or leaves that to the group's leader. */
void scheduler_run(struct scheduler *scheduler, uint32_t group,
		   struct duty_id id);

/* Runs leave out a group that has just failed, but for an occasional probe. */
bool scheduler_may_try(const struct duty_run *run, uint32_t group);
void scheduler_note_group(struct scheduler *scheduler, uint32_t group,
			  enum err err);

void scheduler_count(struct scheduler *scheduler, bool delivered);

#endif
