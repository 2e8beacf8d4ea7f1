/*
 * A job works through one lane of duties, on the main loop of any node. Several
 * jobs may run for the same lane: receipts make that harmless. Private to this
 * folder.
 */
#ifndef SERVER_DAV_SCHEDULE_JOB_H
#define SERVER_DAV_SCHEDULE_JOB_H

#include "server/protocols/dav/schedule/duty_query.h"
#include "server/protocols/dav/schedule/edit.h"

/* A message that cannot be delivered for so long has failed. */
#define DUTY_LIFETIME_MS (7ULL * 24 * 3600 * 1000)

#define JOB_BATCHES_MAX 16 /* edits of one job at once */

struct scheduler;

/* The messages of a duty that one edit delivers. */
struct job_batch {
	struct job *job;
	struct edit *edit;
	uint32_t group; /* of the recipients; 0: they get mail, or are gone */
	bool is_single; /* it takes no further messages */
	struct slice states; /* that it records early */
};

struct job {
	struct scheduler *scheduler;
	uint32_t group;
	struct duty_id at; /* it goes on from here */
	uint32_t own;      /* the parcel of a new duty; 0: the whole lane */
	bool helps;        /* also runs the duties that hold up `own` */
	bool progressed;

	struct flow flow;
	struct query query;
	struct buf request;

	/* The present duty */
	struct arena arena;
	struct duty_work work;
	struct parcel parcel; /* without messages if it is lost */
	uint8_t *states;      /* with what this job has achieved */
	uint32_t *groups;     /* of each message's recipient */
	bool *singles;        /* it needs a batch of its own */
	struct job_batch batches[JOB_BATCHES_MAX];
	size_t batch_count;
	size_t running;
	struct edit *edit;
};

/* ---- job.c ---- */

void schedule_job_start(struct job *job, struct node *node, flow_done *done);
void job_fini(struct job *job);

/* An edit in the duty's group, whose items are the sender's. */
struct edit *job_edit_new(const struct job *job, size_t max, edit_planner *plan,
			  void *owner);

/* Spares the edit the questions that the sender's node has asked already. */
void job_tell_owners(const struct job *job, struct edit *edit);

struct schedule_progress job_progress(const struct job *job,
				      enum schedule_step step);
bool job_is_older(const struct job *job, uint64_t ms);

/* Records and logs what has become of a message. */
void job_settle(struct job *job, size_t index, enum duty_state state,
		const char *reason);

/* ---- job_send.c ---- */

/* Delivers the messages that are ready, to all groups at once. */
extern const struct flow_table job_send_table;

/* ---- job_cancel.c ---- */

/* Cancels the next meeting of a deleted calendar. */
extern const struct flow_table job_cancel_table;

/* ---- scheduler.c ---- */

bool scheduler_is_stopped(const struct scheduler *scheduler);

/* Starts a job for a new duty, or leaves that to the group's leader. */
void scheduler_run(struct scheduler *scheduler, uint32_t group,
		   struct duty_id id);

/* Jobs leave out a group that has just failed, but for an occasional probe. */
bool scheduler_may_try(const struct job *job, uint32_t group);
void scheduler_note_group(struct scheduler *scheduler, uint32_t group,
			  enum err err);

void scheduler_count(struct scheduler *scheduler, bool delivered);

#endif
