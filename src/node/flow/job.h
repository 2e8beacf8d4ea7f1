/*
 * A job is work that a node does by itself, again and again, on the main loop.
 * It is a `struct job_type` and a row in server/daemon/services.def. The runner
 * owns its timer, its wake-ups, its back-off, its pace and its stopping.
 *
 * A run begins when the job's period has passed, when the job is woken, or when
 * it has asked for one. Runs never overlap: a job that is woken during a run
 * gets another. CONTRIBUTING.md has an example.
 */
#ifndef NODE_FLOW_JOB_H
#define NODE_FLOW_JOB_H

#include "node/core/node.h"
#include "node/flow/flow.h"

#define JOB_NEVER UINT64_MAX /* as first_ms: only when it is woken */
#define JOB_RETRY_MS 1000    /* default of retry_ms without a period */
#define JOB_LONGEST_MS                                        \
	60000 /* default of longest_ms, or the period if more \
	       */

/*
 * Jobs with a period up to this run at its multiples, and so share wake-ups.
 * The time between two runs is then half a period at least.
 */
#define JOB_ALIGNED_MAX_MS 10000

struct job;

/*
 * For what a run does its work. After a failure it goes on with the next group.
 * A witness whose peers would refuse its work runs only JOB_ONCE, and also
 * JOB_ON_DIRECTORY_LEADER if no other master is left.
 */
enum job_scope {
	JOB_ONCE,
	JOB_ON_DIRECTORY_LEADER, /* once, if this node leads the directory */
	JOB_FOR_MAIL_GROUPS,     /* for each one that has a replica here */
	JOB_FOR_LED_MAIL_GROUPS,
};

#define JOB_ON(kind) (1U << NODE_EVENT_##kind)

/* The job's state. Its first member is a `struct job`. */
#define JOB_STATE(type) .state_size = sizeof(type)

/* Only `name`, and `table` or `run`, are required. */
struct job_type {
	const char *name; /* in `murderctl job list`: "reference-index" */
	size_t state_size;

	/*
	 * The work: steps, whose `flow->owner` is the state, or one function if
	 * nothing is waited for. ERR_END counts as success.
	 */
	const struct flow_table *table;
	enum err (*run)(struct job *job);
	enum job_scope scope;
	bool rotates; /* each run begins with another group, for fairness */

	/*
	 * False: the run is left out, and the job sleeps until it is woken or
	 * the settings change. So does one that needs a lead and has none.
	 */
	bool (*is_wanted)(struct job *job);
	uint32_t rouses; /* further events that wake it only from that sleep */

	uint64_t first_ms; /* from the start to the first run; 0: one period */
	uint64_t every_ms; /* 0: only at the start, and when it is woken */
	const char *knob;  /* in MURDER_TUNE: every_ms, or else gather_ms */

	/*
	 * In place of every_ms. It is asked before `init`, and after each run.
	 * To follow a setting at once, put JOB_ON(RELOADED) into `wakes`.
	 */
	uint64_t (*period_ms)(struct job *job);

	uint32_t wakes;     /* JOB_ON(LEADING) | ... */
	uint64_t gather_ms; /* from a wake to its run; more wakes share that */

	/* After a failure; doubled after each further one. 0: one period. */
	uint64_t retry_ms;

	/* The job rests so that it takes at most this share of the time. */
	unsigned duty_percent;
	uint64_t longest_ms; /* of a back-off or a rest */

	bool is_basic; /* it also runs while the node awaits an upgrade */

	/*
	 * By default a stop ends a run when its wait ends, with ERR_CANCELLED,
	 * unless the next step TAKES_ERRORS. This lets the steps decide.
	 */
	bool finishes_run;

	void (*init)(struct job *job);  /* the state is zeroed */
	void (*begin)(struct job *job); /* before each run */
	void (*end)(struct job *job);   /* after it; `job->err` is its result */
	void (*stop)(struct job *job);  /* cancel what the run waits for */
	bool (*is_busy)(struct job *job); /* with work that outlives a run */
	void (*fini)(struct job *job);    /* after the loops have ended */
};

enum job_phase {
	JOB_ASLEEP,  /* until it is woken */
	JOB_WAITING, /* for its timer */
	JOB_RUNNING,
};

enum job_wake {
	JOB_CALM,
	JOB_WAKE_POSTED,
	JOB_WAKE_NOTED, /* the run that is due will serve further wakes */
};

struct job {
	const struct job_type *type;
	struct node *node;
	void *state; /* the struct that begins with this one */
	struct flow flow;
	struct node_group *group; /* being worked on, by the scope; or NULL */
	bool is_stopped;

	/* Of the current run; between runs, of the last one */
	uint64_t began_ms; /* monotonic */
	bool was_woken;    /* by an event or job_wake */
	enum err err;      /* the first failure */
	struct buf why;    /* what job_fail has said about it */

	/* For `job list` */
	enum job_phase phase;
	uint64_t runs;
	unsigned failures; /* in a row */
	uint64_t ended_ms; /* monotonic; 0: no run has ended */
	uint64_t took_ms;
	struct buf error; /* of the last run that has ended */
	struct job *_Atomic next;

	/* private */
	struct timer timer;  /* of the next run, or of job_pause */
	uint64_t asked_ms;   /* a run is wanted by then; UINT64_MAX: none */
	uint64_t working_ms; /* since then it has not rested */
	unsigned place;      /* in node->groups, of the next group */
	atomic_bool is_unwanted;
	_Atomic enum job_wake wake;
	struct task wake_task;
};

/* ---- for steps and hooks ---- */

static inline struct job *job_of(struct flow *flow)
{
	return container_of(flow, struct job, flow);
}

/* The main loop's monotonic time. */
uint64_t job_now_ms(const struct job *job);

/* The run goes on, but will count as failed. */
void job_fail(struct job *job, enum err err, const char *format, ...)
	printf_like(3, 4);

/* Waits like flow_delay, but a stop ends the wait with ERR_CANCELLED. */
must_use struct flow_next job_pause(struct flow *flow, uint64_t ms,
				    unsigned next);

/* job_pause for as long as `duty_percent` demands after the work so far. */
must_use struct flow_next job_rest(struct flow *flow, unsigned next);

/* ---- for anyone ---- */

/*
 * Asks for a run within `ms`, even during a back-off. If a run is under way,
 * this is for the next one. On the main loop.
 */
void job_run_within(struct job *job, uint64_t ms);

/* Asks for a run within `gather_ms`. Any thread, until the node ends. */
void job_wake(struct job *job);

/* NULL: it has not started. Any thread. */
struct job *job_find(const struct node *node, const struct job_type *type);

/* Its state, likewise. */
void *job_state(const struct node *node, const struct job_type *type);

/* ---- for services.c ---- */

struct job *job_start(struct node *node, const struct job_type *type);
void job_stop(struct job *job);
bool job_is_busy(struct job *job);
void job_free(struct job *job); /* after the loops have ended */

#endif
