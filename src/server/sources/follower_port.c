/*
 * Serves login_follower.h. A caller that waits gets a flow of its own, and the
 * job takes the accounts that were only queued.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/people.h"
#include "node/flow/flow_directory.h"
#include "node/flow/job.h"
#include "server/accounts/login/login_follower.h"
#include "server/core/conn/server.h"
#include "server/sources/account_check.h"
#include "server/sources/follower.h"

#define QUEUE_MAX 1024 /* accounts; the next pass finds the others */

struct account_checks {
	struct job job;
	struct follower_port port;
	struct name_searcher searcher;
	unsigned inquiries; /* under way */
	struct slice_set queued;
	struct buf queue; /* the same as a list (people.h) */
	struct buf batch;
	struct slice rest; /* of that */
	struct account_check check;
};

/* ---- callers that wait ---- */

struct inquiry {
	struct account_checks *checks;
	follower_done *done;
	void *owner;

	/* A user without an account */
	uint64_t identity; /* which may have come from a cache */
	struct succession succession;

	/* An account whose user had left */
	struct slice name;
	struct flow flow;
	struct account_check check;
};

/* NULL: the node is stopping, and `done` has run. */
static struct inquiry *inquiry_new(struct follower_port *port,
				   follower_done *done, void *owner)
{
	struct account_checks *checks =
		container_of(port, struct account_checks, port);
	struct inquiry *inquiry;

	if (checks->job.is_stopped) {
		done(owner, ERR_UNAVAILABLE);
		return NULL;
	}
	inquiry = mem_alloc(sizeof(*inquiry));
	*inquiry = (struct inquiry){ .checks = checks,
				     .done = done,
				     .owner = owner };
	checks->inquiries++;
	return inquiry;
}

static void inquiry_end(struct inquiry *inquiry, enum err err)
{
	MUST(inquiry->checks->inquiries > 0);
	inquiry->checks->inquiries--;
	inquiry->done(inquiry->owner, err);
	mem_free(inquiry);
}

static void decided(void *owner, enum err err)
{
	struct inquiry *inquiry = owner;

	if (!err &&
	    inquiry->succession.found.user.identity != inquiry->identity)
		err = ERR_STALE;
	inquiry_end(inquiry, err);
}

static void follow(struct follower_port *port, const struct external_user *user,
		   follower_done *done, void *owner)
{
	struct inquiry *inquiry = inquiry_new(port, done, owner);

	if (!inquiry)
		return;
	inquiry->identity = user->identity;
	succession_start(&inquiry->succession, inquiry->checks->job.node,
			 user->name, NULL, decided, inquiry);
}

enum {
	REFRESH,
	CHECK
};

static struct flow_next compare(struct flow *flow)
{
	struct inquiry *inquiry = flow->owner;

	return account_check_await(&inquiry->check, flow, inquiry->name,
				   (struct check_rules){ .any_time = true },
				   FLOW_DONE);
}

static const struct flow_step inquiry_steps[] = {
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(CHECK) },
	[CHECK] = { "check the account", compare, THEN_END, WAITS_LONG },
};

static const struct flow_table inquiry_table =
	FLOW_TABLE("checking a user who is back", inquiry_steps);

static void compared(struct flow *flow)
{
	inquiry_end(flow->owner, flow->err);
}

static void judge(struct follower_port *port, struct slice account,
		  follower_done *done, void *owner)
{
	struct inquiry *inquiry = inquiry_new(port, done, owner);
	struct node *node = inquiry ? inquiry->checks->job.node : NULL;

	if (!inquiry)
		return;
	inquiry->name = account;
	flow_init(&inquiry->flow, node, node->main, inquiry);
	flow_start(&inquiry->flow, &inquiry_table, compared);
}

struct name_searcher *follower_searcher(const struct node *node)
{
	struct account_checks *checks = job_state(node, &account_checks_job);

	return &checks->searcher;
}

/* ---- queued accounts ---- */

static void enqueue(struct follower_port *port, struct slice account)
{
	struct account_checks *checks =
		container_of(port, struct account_checks, port);

	if (slice_set_count(&checks->queued) < QUEUE_MAX &&
	    slice_set_add(&checks->queued, account))
		people_list_add(&checks->queue, account);
	job_run_within(&checks->job, 0);
}

static bool take_queue(struct job *job)
{
	struct account_checks *checks = job->state;

	buf_fini(&checks->batch);
	checks->batch = checks->queue;
	checks->rest = buf_slice(&checks->batch);
	checks->queue = (struct buf){ 0 };
	slice_set_fini(&checks->queued);
	return checks->batch.len > 0;
}

/* After a failure, the next login, delivery or pass tries again. */
static struct flow_next check_next(struct flow *flow)
{
	struct account_checks *checks = flow->owner;
	struct slice name;

	if (checks->job.is_stopped || !people_list_next(&checks->rest, &name))
		return flow_end(flow, ERR_NONE);
	return account_check_await(&checks->check, flow, name,
				   (struct check_rules){ .any_time = true },
				   CHECK);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(CHECK) },
	[CHECK] = { "check the next account", check_next, THEN(CHECK),
		    TAKES_ERRORS, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("checking accounts", steps);

static void open_port(struct job *job)
{
	struct account_checks *checks = job->state;

	checks->port = (struct follower_port){ follow, judge, enqueue };
	job->node->server->follower_port = &checks->port;
	name_searcher_init(&checks->searcher, job->node);
}

static bool has_callers(struct job *job)
{
	const struct account_checks *checks = job->state;

	return checks->inquiries > 0 || flow_is_active(&checks->searcher.flow);
}

static void checks_fini(struct job *job)
{
	struct account_checks *checks = job->state;

	buf_fini(&checks->queue);
	buf_fini(&checks->batch);
	slice_set_fini(&checks->queued);
}

const struct job_type account_checks_job = {
	.name = "account-checks",
	JOB_STATE(struct account_checks),
	.table = &table,
	.is_wanted = take_queue,
	.init = open_port,
	.is_busy = has_callers,
	.fini = checks_fini,
};
