/*
 * A flow runs one request as a table of named steps, on one loop.
 *
 * A step starts at most one thing, and returns which step follows it. A step
 * that need not wait is followed at once. If what it waited for has failed, the
 * flow ends with that error, unless the next step is marked TAKES_ERRORS.
 *
 * A wait cannot be cancelled, but all waits end. CONTRIBUTING.md has an
 * example.
 */
#ifndef NODE_FLOW_FLOW_H
#define NODE_FLOW_FLOW_H

#include "base/timer.h"
#include "raft/replica/requests/proposer.h"
#include "raft/replica/requests/reader.h"

#define FLOW_STEPS_MAX 32 /* in one table */
#define FLOW_DEPTH_MAX 4  /* tables within each other: flow_call */

/* A longer wait is logged, at most once in this time on each node. */
#define FLOW_SLOW_MS 5000

/* Delays while a user is moved: the first, the longest, and all together. */
#define NODE_MOVED_AGAIN_MS 20
#define NODE_MOVED_AGAIN_MAX_MS 100
#define NODE_MOVED_WAIT_MS 30000

struct flow;
struct io_loop;
struct node;
struct replica;
struct store_txn;

/* What a step returns. Only the functions below make one. */
struct flow_next {
	enum {
		FLOW_GO,
		FLOW_WAIT,
		FLOW_CALL
	} how;
	unsigned step;
	const struct flow_table *table; /* of FLOW_CALL */
};

struct flow_step {
	const char *name; /* for the log: "find the mailbox" */
	struct flow_next (*run)(struct flow *flow);
	uint32_t then;
	unsigned if_moved;
	bool takes_errors;
	bool waits_long;
};

/* In place of the next step: the table ends with the result of the wait. */
#define FLOW_DONE FLOW_STEPS_MAX

/* The steps that may follow, up to six. Any step may also end the flow. */
#define THEN(...) .then = FLOW_BITS(__VA_ARGS__, 32, 32, 32, 32, 32, 32)
#define THEN_END .then = 0
#define FLOW_BITS(a, b, c, d, e, f, ...)                                   \
	(uint32_t)(1ull << (a) | 1ull << (b) | 1ull << (c) | 1ull << (d) | \
		   1ull << (e) | 1ull << (f))

/* If the step or its wait fails with ERR_MOVED: flow_await_move(flow, step). */
#define IF_MOVED(step) .if_moved = ((step) + 1)

/* The step also runs after a failure, which it finds in `flow->err`. */
#define TAKES_ERRORS .takes_errors = true

/* The step waits for a client or a long job, so it is not logged as slow. */
#define WAITS_LONG .waits_long = true

/* It begins at steps[0]. */
struct flow_table {
	const char *name; /* for the log: "APPEND" */
	const struct flow_step *steps;
	unsigned count;
};

#define FLOW_TABLE(name, steps)               \
	{                                     \
		name, steps, ARRAY_LEN(steps) \
	}

/* The result is in `flow->err`. It may free the flow, or start it again. */
typedef void flow_done(struct flow *flow);

typedef enum err flow_work(struct flow *flow);
typedef enum err flow_reader(struct flow *flow, struct store_txn *txn);

struct flow {
	struct node *node;
	struct io_loop *loop;
	struct executor *home; /* of `loop` */
	void *owner;
	uint32_t read_deadline_ms; /* of read indexes; 0: REPLICA_READ_MS */

	/* Each wait ends with ERR_CANCELLED, unless TAKES_ERRORS follows. */
	bool is_cancelled;

	enum err err; /* of the last wait; in `done`, of the flow */

	/*
	 * The error of a command whose outcome is unknown. If the flow fails,
	 * it fails with this, so the client gets no refusal (invariant 3). A
	 * step clears it if that command was no part of the client's request.
	 */
	enum err unknown;

	struct proposal proposal; /* the last one; freed before `done` */
	struct read_index read;   /* the last one */

	/* private */
	struct flow_frame {
		const struct flow_table *table;
		unsigned step;
		unsigned next;
		void *owner; /* during flow_call_for */
	} frames[FLOW_DEPTH_MAX];
	unsigned depth;
	const char *last_step;
	enum {
		FLOW_IDLE,
		FLOW_RUNNING,
		FLOW_RESUMED,
		FLOW_WAITING
	} state;
	flow_done *done;
	flow_work *work;
	flow_reader *reader;
	uint32_t read_group;
	struct task task;
	struct timer timer;
	uint64_t waits_since_ms;
	uint64_t moved_until_ms;
	unsigned moved_delay_ms;
};

/* An idle flow owns nothing, so there is nothing to free. */
void flow_init(struct flow *flow, struct node *node, struct io_loop *loop,
	       void *owner);

/* Runs the first steps. `done` runs once, and never inside this call. */
void flow_start(struct flow *flow, const struct flow_table *table,
		flow_done *done);

/* From flow_start until `done` is called. */
static inline bool flow_is_active(const struct flow *flow)
{
	return flow->state != FLOW_IDLE;
}

/* The monotonic time of its loop. */
uint64_t flow_now_ms(const struct flow *flow);

/* The name of the step that has run last. */
static inline const char *flow_last_step(const struct flow *flow)
{
	return flow->last_step;
}

/* ---- what a step returns ---- */

must_use struct flow_next flow_go(struct flow *flow, unsigned next);

/* As if a wait had ended at once with `err`. */
must_use struct flow_next flow_check(struct flow *flow, enum err err,
				     unsigned next);

/* Ends the flow, or the table that flow_call has begun. */
must_use struct flow_next flow_end(struct flow *flow, enum err err);

/* Runs another table in this flow, and waits for its result. */
must_use struct flow_next
flow_call(struct flow *flow, const struct flow_table *table, unsigned next);

/* The same for a table whose steps have another `flow->owner`. */
must_use struct flow_next flow_call_for(struct flow *flow,
					const struct flow_table *table,
					void *owner, unsigned next);

/*
 * Waits for something that the step has started itself. Its callback calls
 * flow_resume once, on the loop; it may do so before the step has returned.
 * The flow may have been freed when flow_resume returns to any other caller.
 */
must_use struct flow_next flow_wait(unsigned next);
void flow_resume(struct flow *flow, enum err err);

/* flow_resume with the outcome of a command: see `flow->unknown`. */
void flow_resume_written(struct flow *flow, enum err err);

/* Lets the loop run its other tasks first. */
must_use struct flow_next flow_yield(struct flow *flow, unsigned next);

must_use struct flow_next flow_delay(struct flow *flow, uint64_t ms,
				     unsigned next);

/*
 * Waits a moment after a refusal such as ERR_MOVED; `next` then looks the
 * mailbox up again. ERR_UNAVAILABLE once the flow has done this for
 * NODE_MOVED_WAIT_MS, or if the node is stopping.
 */
must_use struct flow_next flow_await_move(struct flow *flow, unsigned next);

/* A long flow has made progress: a later move gets the whole time again. */
static inline void flow_forget_move(struct flow *flow)
{
	flow->moved_delay_ms = 0;
}

/* Runs `work` on a worker, within the share of the user with this id. */
must_use struct flow_next flow_on_worker(struct flow *flow, uint64_t user,
					 flow_work *work, unsigned next);

/* The same for the node's own work, and for a password check (io/pool.h). */
must_use struct flow_next flow_on_pool(struct flow *flow, flow_work *work,
				       unsigned next);
must_use struct flow_next flow_on_login_worker(struct flow *flow,
					       uint64_t client, flow_work *work,
					       unsigned next);

/* The same on another executor, such as the log loop. */
must_use struct flow_next flow_on(struct flow *flow, struct executor *executor,
				  flow_work *work, unsigned next);

/* Waits for a checkpoint of the body index. */
must_use struct flow_next flow_checkpoint_bodies(struct flow *flow,
						 unsigned next);

/* ---- Raft groups; the directory is group 0 ---- */

/*
 * Waits until the local replica has all that was acknowledged before.
 * ERR_UNAVAILABLE: there is no such replica, or no majority.
 */
must_use struct flow_next flow_read_index(struct flow *flow, uint32_t group,
					  unsigned next);

/* The same for this very replica, even if it is provisional. */
must_use struct flow_next
flow_read_index_of(struct flow *flow, struct replica *replica, unsigned next);

/*
 * Calls `reader` in a transaction of the local replica, and returns its result.
 * ERR_UNAVAILABLE if storage has failed, whatever `reader` concluded. This is
 * no wait: call it in a step or on a worker.
 */
must_use enum err flow_read(struct flow *flow, uint32_t group,
			    flow_reader *reader);

/* flow_read on the pool. */
must_use struct flow_next flow_read_on_pool(struct flow *flow, uint32_t group,
					    flow_reader *reader, unsigned next);

/* flow_read_index and then flow_read, of the directory. */
must_use struct flow_next
flow_read_directory(struct flow *flow, flow_reader *reader, unsigned next);

/* A whole flow: it succeeds if a read index of the directory does. */
extern const struct flow_table flow_majority_probe;

/* Resets `flow->proposal`, and returns the buffer for its command. */
struct buf *flow_command(struct flow *flow);

/*
 * Proposes that command, wherever the group is. `encoded` is the result of its
 * encoder: an error there is the result of the wait.
 */
must_use struct flow_next flow_propose(struct flow *flow, uint32_t group,
				       uint16_t kind, enum err encoded,
				       unsigned next);

/*
 * The same through a local replica, for the node's own work, which a witness
 * may do too (trust.h). ERR_UNAVAILABLE if `replica` is NULL.
 */
must_use struct flow_next flow_propose_at(struct flow *flow,
					  struct replica *replica,
					  uint16_t kind, enum err encoded,
					  unsigned next);

/* What the state machine has answered to it. */
static inline struct slice flow_result(const struct flow *flow)
{
	return buf_slice(&flow->proposal.result);
}

#endif
