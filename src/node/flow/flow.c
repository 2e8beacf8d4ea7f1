/*
 * The runner of flows (flow.h), and their waits for time and for workers.
 */
#include "node/flow/flow.h"

#include "base/crash/in_hand.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/core/node.h"
#include "node/flow/flow_fault.h"

uint64_t flow_now_ms(const struct flow *flow)
{
	return clock_mono_ms(io_loop_clock(flow->loop));
}

static struct flow_frame *top(struct flow *flow)
{
	return &flow->frames[flow->depth - 1];
}

static const struct flow_step *current_step(struct flow *flow)
{
	return &top(flow)->table->steps[top(flow)->step];
}

/* Returns what was in hand before. */
static struct in_hand take_in_hand(struct flow *flow)
{
	return in_hand_set(
		(struct in_hand){ .task = top(flow)->table->name,
				  .step = current_step(flow)->name });
}

/* ---- the runner ---- */

static struct flow_next run_step(struct flow *flow, unsigned number)
{
	const struct flow_table *table = top(flow)->table;
	const struct flow_step *step = &table->steps[number];
	struct flow_next next;
	struct in_hand outer;

	top(flow)->step = number;
	flow->last_step = step->name;
	outer = take_in_hand(flow);
	next = step->run(flow);
	(void)in_hand_set(outer);
	if (next.step != FLOW_DONE &&
	    (next.step >= table->count || !(step->then & 1u << next.step)))
		PANIC("%s: step %u may not follow \"%s\"", table->name,
		      next.step, step->name);
	MUST(flow->state == FLOW_RUNNING || next.how == FLOW_WAIT);
	return next;
}

static struct flow_next enter(struct flow *flow, const struct flow_table *table)
{
	MUST(table && table->count <= FLOW_STEPS_MAX);
	MUST(flow->depth < FLOW_DEPTH_MAX);
	flow->frames[flow->depth++] = (struct flow_frame){ .table = table };
	return run_step(flow, 0);
}

static struct flow_next return_to_caller(struct flow *flow)
{
	if (top(flow)->owner)
		flow->owner = top(flow)->owner;
	top(flow)->owner = NULL;
	return flow_check(flow, flow->err, top(flow)->next);
}

/* Runs steps until one has to wait (false) or the flow has ended (true). */
static bool advance(struct flow *flow, struct flow_next next)
{
	for (;;) {
		struct flow_frame *frame = top(flow);
		unsigned if_moved = current_step(flow)->if_moved;

		frame->next = next.step;
		if (next.how == FLOW_WAIT && flow->state != FLOW_RESUMED) {
			flow->state = FLOW_WAITING;
			flow->waits_since_ms = flow_now_ms(flow);
			return false;
		}
		flow->state = FLOW_RUNNING;
		if (next.how == FLOW_CALL)
			next = enter(flow, next.table);
		else if (flow->err == ERR_MOVED && if_moved)
			next = flow_await_move(flow, if_moved - 1);
		else if (next.step != FLOW_DONE &&
			 (!flow->err ||
			  frame->table->steps[next.step].takes_errors))
			next = run_step(flow, next.step);
		else if (--flow->depth > 0)
			next = return_to_caller(flow);
		else
			return true;
	}
}

static void finish(struct task *task)
{
	struct flow *flow = container_of(task, struct flow, task);

	if (flow->err && flow->unknown)
		flow->err = flow->unknown;
	proposal_fini(&flow->proposal);
	flow->state = FLOW_IDLE;
	flow->done(flow);
}

void flow_init(struct flow *flow, struct node *node, struct io_loop *loop,
	       void *owner)
{
	*flow = (struct flow){ .node = node,
			       .loop = loop,
			       .home = io_loop_executor(loop),
			       .owner = owner };
}

void flow_start(struct flow *flow, const struct flow_table *table,
		flow_done *done)
{
	MUST(flow->state == FLOW_IDLE);
	flow->state = FLOW_RUNNING;
	flow->done = done;
	flow->err = ERR_NONE;
	flow->unknown = ERR_NONE;
	flow->moved_delay_ms = 0;
	if (advance(flow, enter(flow, table)))
		task_post(flow->home, &flow->task, finish);
}

static void log_if_slow(struct flow *flow)
{
	_Atomic uint64_t *quiet_until_ms = &flow->node->slow_log_until_ms;
	uint64_t now = flow_now_ms(flow);
	uint64_t waited_ms = now - flow->waits_since_ms;

	if (waited_ms < FLOW_SLOW_MS || current_step(flow)->waits_long ||
	    now < atomic_load(quiet_until_ms))
		return;
	atomic_store(quiet_until_ms, now + FLOW_SLOW_MS);
	LOG_INFO("slow request: %s took %llu ms to %s", top(flow)->table->name,
		 (unsigned long long)waited_ms, current_step(flow)->name);
}

static bool is_cancelled(struct flow *flow)
{
	const struct flow_frame *frame = top(flow);

	return flow->is_cancelled && frame->next != FLOW_DONE &&
	       !frame->table->steps[frame->next].takes_errors;
}

void flow_resume(struct flow *flow, enum err err)
{
	err = flow_fault(flow, err);
	if (flow->state == FLOW_RUNNING) {
		flow->state = FLOW_RESUMED;
		flow->err = err;
		return;
	}
	MUST(flow->state == FLOW_WAITING);
	log_if_slow(flow);
	if (!err && is_cancelled(flow))
		err = ERR_CANCELLED;
	if (advance(flow, flow_check(flow, err, top(flow)->next)))
		finish(&flow->task);
}

void flow_resume_written(struct flow *flow, enum err err)
{
	if (err_outcome(err) == OUTCOME_UNKNOWN)
		flow->unknown = err;
	flow_resume(flow, err);
}

/* ---- what a step returns ---- */

struct flow_next flow_check(struct flow *flow, enum err err, unsigned next)
{
	flow->err = err;
	return (struct flow_next){ .how = FLOW_GO, .step = next };
}

struct flow_next flow_go(struct flow *flow, unsigned next)
{
	return flow_check(flow, ERR_NONE, next);
}

struct flow_next flow_end(struct flow *flow, enum err err)
{
	return flow_check(flow, err, FLOW_DONE);
}

struct flow_next flow_call(struct flow *flow, const struct flow_table *table,
			   unsigned next)
{
	flow->err = ERR_NONE;
	return (struct flow_next){ FLOW_CALL, next, table };
}

struct flow_next flow_call_for(struct flow *flow,
			       const struct flow_table *table, void *owner,
			       unsigned next)
{
	MUST(flow->owner);
	top(flow)->owner = flow->owner;
	flow->owner = owner;
	return flow_call(flow, table, next);
}

struct flow_next flow_wait(unsigned next)
{
	return (struct flow_next){ .how = FLOW_WAIT, .step = next };
}

/* ---- time ---- */

static void turn_came(struct task *task)
{
	flow_resume(container_of(task, struct flow, task), ERR_NONE);
}

struct flow_next flow_yield(struct flow *flow, unsigned next)
{
	task_post(flow->home, &flow->task, turn_came);
	return flow_wait(next);
}

static void delay_ended(struct timer *timer)
{
	struct flow *flow = container_of(timer, struct flow, timer);

	flow->waits_since_ms =
		flow_now_ms(flow); /* it was meant to take so long */
	flow_resume(flow, ERR_NONE);
}

struct flow_next flow_delay(struct flow *flow, uint64_t ms, unsigned next)
{
	timer_init(&flow->timer, delay_ended);
	timer_set(io_loop_timers(flow->loop), &flow->timer, ms);
	return flow_wait(next);
}

struct flow_next flow_await_move(struct flow *flow, unsigned next)
{
	if (flow->moved_delay_ms == 0)
		flow->moved_until_ms = flow_now_ms(flow) + NODE_MOVED_WAIT_MS;
	if (flow_now_ms(flow) >= flow->moved_until_ms || flow->node->stopping)
		return flow_check(flow, ERR_UNAVAILABLE, next);
	if (flow->moved_delay_ms < NODE_MOVED_AGAIN_MAX_MS)
		flow->moved_delay_ms += NODE_MOVED_AGAIN_MS;
	return flow_delay(flow, flow->moved_delay_ms, next);
}

/* ---- workers ---- */

static void work_ended(struct task *task)
{
	struct flow *flow = container_of(task, struct flow, task);

	flow_resume(flow, flow->err);
}

static void work_run(struct task *task)
{
	struct flow *flow = container_of(task, struct flow, task);
	struct in_hand outer = take_in_hand(flow);

	flow->err = flow->work(flow);
	(void)in_hand_set(outer);
	task_post(flow->home, task, work_ended);
}

struct flow_next flow_on_worker(struct flow *flow, uint64_t user,
				flow_work *work, unsigned next)
{
	flow->work = work;
	io_pool_post_bulk(flow->node->pool, user, &flow->task, work_run);
	return flow_wait(next);
}

struct flow_next flow_on(struct flow *flow, struct executor *executor,
			 flow_work *work, unsigned next)
{
	flow->work = work;
	task_post(executor, &flow->task, work_run);
	return flow_wait(next);
}

struct flow_next flow_on_pool(struct flow *flow, flow_work *work, unsigned next)
{
	return flow_on(flow, io_pool_executor(flow->node->pool), work, next);
}

struct flow_next flow_on_login_worker(struct flow *flow, uint64_t client,
				      flow_work *work, unsigned next)
{
	flow->work = work;
	io_pool_post_login(flow->node->pool, client, &flow->task, work_run);
	return flow_wait(next);
}

static void checkpointed(struct body_checkpoint *checkpoint)
{
	struct flow *flow = checkpoint->owner;
	enum err err = checkpoint->err;

	mem_free(checkpoint);
	flow_resume(flow, err);
}

struct flow_next flow_checkpoint_bodies(struct flow *flow, unsigned next)
{
	struct body_checkpoint *checkpoint = mem_zalloc(1, sizeof(*checkpoint));

	checkpoint->home = flow->home;
	checkpoint->owner = flow;
	body_store_checkpoint(flow->node->bodies, checkpoint, checkpointed);
	return flow_wait(next);
}
