/*
 * A node (rig.h) whose backend "old" is a scripted server. Each job runs on the
 * node's main loop, while the test's thread is the old server.
 */
#ifndef TEST_MIGRATION_SITE_H
#define TEST_MIGRATION_SITE_H

#include "../server/rig.h"
#include "scripted.h"
#include "server/migration/migrate/compare/verifier.h"
#include "server/migration/migrate/left_behind.h"

#define SITE_STOPPED "the test stops it"

enum site_job {
	JOB_MIGRATE,
	JOB_VERIFY,
	JOB_SEARCH, /* left_behind.h */
};

/* What goes wrong, once, at one command of a job. */
struct mishap {
	const char *name;
	enum reply reply;
	bool stops; /* the job is stopped before the reply */
};

struct site {
	struct scripted server;
	struct rig *rig;
	char user[SCRIPTED_NAME_MAX];

	/* For the next job. site_next_user resets them. */
	struct migrator_request request;
	const struct mishap *mishap;
	unsigned mishap_at; /* the number of its command, from 1 */
	enum reply (*hook)(struct site *site, const char *command);
	void (*watch)(struct site *site); /* runs often during a job */
	unsigned count;                   /* for those two */

	/* Of the last job. */
	void *running; /* NULL: it has ended; only on the main loop */
	unsigned commands;
	struct migrator_result result; /* without its slices */
	struct buf why;
	struct buf findings; /* their texts, a line each */
	struct left_behind search;

	/* private */
	unsigned users;
	enum site_job job;
	struct task start;
	struct task task;
	void (*call)(struct site *site);
	sem_t called;
	_Atomic bool done;
};

struct site *site_new(void);
void site_free(struct site **sitep);

/* Chooses a name that is new to the node, and resets the old server. */
void site_next_user(struct site *site);

/* Creates the user here, with the password that `request` has. */
void site_add_user(struct site *site);

/* Returns when the job has ended, and has closed all of its connections. */
enum migrator_outcome site_run(struct site *site, enum site_job job);

/* For a hook. They return when the main loop has called, or stopped the job. */
void site_call(struct site *site, void (*call)(struct site *site));
void site_stop(struct site *site);

/*
 * Calls `attempt` without a mishap, and then with this one at each command of
 * that run. `attempt` runs one job with site_run_with_mishap.
 */
void site_sweep(struct site *site, const struct mishap *mishap,
		void (*attempt)(struct site *site));
enum migrator_outcome site_run_with_mishap(struct site *site,
					   enum site_job job);

bool site_user_is_held(struct site *site);
bool site_user_is_local(struct site *site);

/* The user lives here, with the old server's messages, flags and script. */
void site_expect_copy(struct site *site);

/* The last job has ended with this outcome; `text` is in `why` or a finding. */
void site_expect(struct site *site, enum migrator_outcome outcome,
		 const char *text);

/* A test for each kind of mishap, which calls `sweep` with it. */
#define SITE_SWEEP(suite, sweep, name, reply, stops)                  \
	Test(suite, name)                                             \
	{                                                             \
		sweep(&(const struct mishap){ #name, reply, stops }); \
	}
#define SITE_SWEEPS(suite, sweep)                                        \
	SITE_SWEEP(suite, sweep, hang_up, REPLY_HANG_UP, false)          \
	SITE_SWEEP(suite, sweep, half_a_reply, REPLY_HALF, false)        \
	SITE_SWEEP(suite, sweep, hang_up_later, REPLY_LAST, false)       \
	SITE_SWEEP(suite, sweep, no, REPLY_NO, false)                    \
	SITE_SWEEP(suite, sweep, bad, REPLY_BAD, false)                  \
	SITE_SWEEP(suite, sweep, busy, REPLY_BUSY, false)                \
	SITE_SWEEP(suite, sweep, bye, REPLY_BYE, false)                  \
	SITE_SWEEP(suite, sweep, garbage, REPLY_GARBAGE, false)          \
	SITE_SWEEP(suite, sweep, garbage_later, REPLY_TRAILING, false)   \
	SITE_SWEEP(suite, sweep, stop_without_a_reply, REPLY_NONE, true) \
	SITE_SWEEP(suite, sweep, stop_before_a_reply, REPLY_NORMAL, true)

#endif
