/*
 * Binds the accounts that nothing else has bound (login_bind.h): those of
 * earlier releases and settings, and those whose source was down or did not
 * have the user yet. It never looks at a bound account's source.
 *
 * A round takes one account at a time: first the users who have changed, and
 * then, in a scan, all others. A scan follows the start and each reload, and is
 * repeated with a growing pause while an account is left unbound.
 *
 * While this node's sources are new and others lack them, only new accounts are
 * taken: a node whose source shows no id refuses the logins of a bound account.
 */
#include "base/backoff.h"
#include "base/mem.h"
#include "cluster/directory/directory_fsm.h"
#include "cluster/directory/accounts/scripts.h"
#include "cluster/directory/accounts/people.h"
#include "node/flow/job.h"
#include "node/settings/login_settings.h"
#include "node/core/node_read.h"
#include "node/flow/flow_directory.h"
#include "server/accounts/login/login_bind.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_owner.h"
#include "server/mail/query/query_usage.h"

#define START_MS 100    /* between looks whether the node serves */
#define CHANGED_MS 1000 /* whatever has changed a user binds it first */
#define RETRY_MIN_MS 2000
#define RETRY_MAX_MS 300000
#define CHANGED_MAX 65536 /* bytes of names; a scan finds the others */
#define VISITS_MAX 256    /* accounts in one turn of the loop */
#define FAILURES_MAX 3    /* in a row: the source is down */
#define NO_IDS_MAX 100    /* in a row: the sources have no ids */

struct binder {
	struct job job;
	struct buf changed;  /* a list of people.h, for the next round */
	uint64_t scan_at_ms; /* JOB_NEVER: none is needed */
	unsigned retries;    /* rounds in a row that left an account unbound */
	unsigned no_ids;
	uint64_t first_new_id; /* of accounts since the reload; or 0 */

	/* of the round */
	struct buf names;
	struct slice rest; /* of those */
	bool scans;
	struct buf after; /* the scan's last account */
	unsigned failures;
	bool is_incomplete;
	enum identity_accord accord;

	/* of the account */
	struct buf name;
	uint64_t id;
	uint32_t group;
	bool has_data;
	enum binding binding;
	struct usage_sum usage;
};

/* Changed users, on their way from the applier to the main loop. */
struct changes {
	struct task task;
	struct binder *binder;
	struct buf names; /* a list of people.h */
	bool is_incomplete;
};

/* ---- a round ---- */

enum {
	REFRESH,
	NEXT,
	BOUND,
	COUNTED
};

static bool is_new(const struct binder *binder,
		   const struct directory_user *user)
{
	return binder->first_new_id != 0 && user->id >= binder->first_new_id;
}

static bool take_if_unbound(struct binder *binder, struct store_txn *txn,
			    const struct directory_user *user)
{
	struct directory_history history;
	struct script script;

	if (!login_identity_is_missing(binder->job.node, txn, user->name) ||
	    !login_is_judged_by_source(binder->job.node, txn, user))
		return false;
	if (binder->accord == IDENTITY_CHANGED_HERE && !is_new(binder, user)) {
		binder->is_incomplete = true;
		return false;
	}
	directory_history_get(txn, user->id, &history);
	buf_add_slice(&binder->name, user->name);
	binder->id = user->id;
	binder->group = user->group;
	binder->has_data = history.login_s > 0 ||
			   script_find_active(txn, user->id, &script);
	return true;
}

static void scan_on(struct binder *binder, struct store_txn *txn)
{
	struct directory_walk walk;
	struct directory_user user;
	struct slice last = SLICE_NONE;

	directory_user_walk(&walk, txn, buf_slice(&binder->after));
	for (unsigned i = 0; i < VISITS_MAX; i++) {
		binder->scans = directory_user_next(&walk, &user);
		if (!binder->scans)
			break;
		last = user.name;
		if (take_if_unbound(binder, txn, &user))
			break;
	}
	directory_walk_end(&walk);
	buf_clear(&binder->after);
	if (binder->scans)
		buf_add_slice(&binder->after, last);
}

/* Leaves `name` empty if this turn has found none. ERR_END: the round ends. */
static enum err find_unbound(struct flow *flow, struct store_txn *txn)
{
	struct binder *binder = flow->owner;
	struct directory_user user;
	struct slice name;

	buf_clear(&binder->name);
	if (!login_identity_is_possible(flow->node))
		return ERR_END;
	binder->accord = login_identity_accord(flow->node, txn);
	if (people_list_next(&binder->rest, &name)) {
		if (directory_user_find(txn, name, &user))
			(void)take_if_unbound(binder, txn, &user);
	} else if (binder->scans) {
		scan_on(binder, txn);
	} else {
		return ERR_END;
	}
	if (binder->name.len > 0 && login_identity_is_outvoted(flow->node, txn))
		return ERR_UNAVAILABLE;
	return ERR_NONE;
}

/* A user whom this node's source lacks may be in another node's. */
static bool may_reserve(const struct binder *binder)
{
	return binder->accord == IDENTITY_ALIKE;
}

static struct flow_next bind_account(struct flow *flow)
{
	struct binder *binder = flow->owner;

	return login_bind_await(flow, buf_slice(&binder->name),
				binder->has_data && may_reserve(binder),
				&binder->binding, BOUND);
}

static struct flow_next next(struct flow *flow)
{
	struct binder *binder = flow->owner;
	enum err err;

	if (binder->job.is_stopped || binder->no_ids >= NO_IDS_MAX ||
	    binder->failures >= FAILURES_MAX)
		return flow_end(flow, ERR_NONE);
	err = flow_read(flow, 0, find_unbound);
	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	return binder->name.len > 0 ? bind_account(flow)
				    : flow_yield(flow, NEXT);
}

static struct flow_next bound(struct flow *flow)
{
	struct binder *binder = flow->owner;
	const struct mailgroup_read_usage root = { &binder->id, 1 };
	bool is_absent = !flow->err && binder->binding == BINDING_ABSENT;

	if (is_absent && may_reserve(binder) && !binder->has_data &&
	    !binder->job.is_stopped)
		return usage_sum_await(flow, &binder->usage, binder->group,
				       &root, COUNTED);
	binder->failures = flow->err ? binder->failures + 1 : 0;
	binder->is_incomplete |= flow->err || is_absent;
	if (!flow->err && binder->binding == BINDING_DONE)
		binder->no_ids = 0;
	else if (!flow->err && binder->binding == BINDING_NO_ID)
		binder->no_ids++;
	return flow_go(flow, NEXT);
}

/* An empty account may be waiting for a user whom the source gets later. */
static struct flow_next counted(struct flow *flow)
{
	struct binder *binder = flow->owner;
	struct mailgroup_usage usage;

	binder->has_data = !flow->err &&
			   !usage_sum_result(&binder->usage, &usage) &&
			   usage.messages > 0;
	if (binder->has_data)
		return bind_account(flow);
	binder->is_incomplete = true;
	return flow_go(flow, NEXT);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(NEXT) },
	[NEXT] = { "bind the next account", next, THEN(NEXT, BOUND),
		   WAITS_LONG },
	[BOUND] = { "note the result", bound, THEN(NEXT, COUNTED),
		    TAKES_ERRORS },
	[COUNTED] = { "reserve an account that has mail", counted,
		      THEN(NEXT, BOUND), TAKES_ERRORS, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("binding accounts", steps);

/* ---- the job ---- */

/* With JOB_NEVER, it only asks again for the scan that is due. */
static void scan_within(struct binder *binder, uint64_t ms)
{
	uint64_t now_ms = job_now_ms(&binder->job);

	if (ms != JOB_NEVER && binder->scan_at_ms > now_ms + ms)
		binder->scan_at_ms = now_ms + ms;
	if (binder->scan_at_ms != JOB_NEVER)
		job_run_within(&binder->job,
			       binder->scan_at_ms > now_ms
				       ? binder->scan_at_ms - now_ms
				       : 0);
}

static void end_round(struct job *job)
{
	struct binder *binder = job->state;
	uint64_t ms = job->err ? RETRY_MIN_MS : JOB_NEVER;

	if (!job->err && binder->is_incomplete && binder->no_ids < NO_IDS_MAX) {
		binder->retries =
			binder->names.len > 0 ? 1 : binder->retries + 1;
		ms = backoff_ms(binder->retries, RETRY_MIN_MS, RETRY_MAX_MS);
	}
	scan_within(binder, ms);
	buf_fini(&binder->names);
}

static uint64_t next_account_id(const struct node *node)
{
	struct directory_counters counters;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return 0;
	directory_counters_get(txn, &counters);
	return node_read_end(&txn) ? counters.next_id : 0;
}

static bool is_ready(struct job *job)
{
	struct binder *binder = job->state;
	const struct node *node = job->node;
	bool serves = node->serving && node->identity.ready;

	if (!login_settings_are_external(node->settings))
		return false;
	if (serves && binder->first_new_id == 0)
		binder->first_new_id = next_account_id(node);
	if (serves && binder->first_new_id != 0)
		return true;
	job_run_within(job, START_MS);
	return false;
}

static void begin_round(struct job *job)
{
	struct binder *binder = job->state;

	binder->names = binder->changed;
	binder->changed = (struct buf){ 0 };
	binder->rest = buf_slice(&binder->names);
	binder->scans = binder->scan_at_ms <= job_now_ms(job);
	if (binder->scans)
		binder->scan_at_ms = JOB_NEVER;
	binder->failures = 0;
	/* A scan that was cut short goes on, and the next has its start. */
	binder->is_incomplete = binder->after.len > 0;
}

static void take_changes(struct task *task)
{
	struct changes *changes = container_of(task, struct changes, task);
	struct binder *binder = changes->binder;

	if (login_settings_are_external(binder->job.node->settings)) {
		if (changes->is_incomplete ||
		    binder->changed.len >= CHANGED_MAX)
			scan_within(binder, CHANGED_MS);
		else
			buf_add_slice(&binder->changed,
				      buf_slice(&changes->names));
		job_run_within(&binder->job, CHANGED_MS);
	}
	buf_fini(&changes->names);
	mem_free(changes);
}

/* On the applier's thread, which must not touch the binder. */
static void directory_applied(void *arg, const struct node_event *event)
{
	struct binder *binder = arg;
	struct changes found = { .binder = binder };
	struct changes *changes;

	for (size_t i = 0; i < event->directory.count; i++) {
		const struct directory_event *one = &event->directory.events[i];
		bool is_user = one->kind == DIRECTORY_EVENT_USER;

		if (is_user && found.names.len < CHANGED_MAX)
			people_list_add(&found.names, one->name);
		else if (is_user || one->kind == DIRECTORY_EVENT_MANY)
			found.is_incomplete = true;
	}
	if (found.names.len == 0 && !found.is_incomplete)
		return;
	changes = mem_zalloc(1, sizeof(*changes));
	*changes = found;
	task_post(io_loop_executor(binder->job.node->main), &changes->task,
		  take_changes);
}

static void reloaded(void *arg, const struct node_event *event unused_arg)
{
	struct binder *binder = arg;

	binder->no_ids = 0;
	binder->first_new_id = 0;
	binder->retries = 0;
	scan_within(binder, 0);
}

static void subscribe(struct job *job)
{
	struct node_events *events = &job->node->events;

	node_subscribe(events, NODE_EVENT_RELOADED, reloaded, job->state);
	node_subscribe(events, NODE_EVENT_DIRECTORY_APPLIED, directory_applied,
		       job->state);
}

static void binder_fini(struct job *job)
{
	struct binder *binder = job->state;

	buf_fini(&binder->changed);
	buf_fini(&binder->after);
	buf_fini(&binder->name);
	usage_sum_fini(&binder->usage);
}

const struct job_type binder_job = {
	.name = "bind-accounts",
	JOB_STATE(struct binder),
	.table = &table,
	.is_wanted = is_ready,
	.retry_ms = RETRY_MIN_MS,
	.init = subscribe,
	.begin = begin_round,
	.end = end_round,
	.fini = binder_fini,
};
