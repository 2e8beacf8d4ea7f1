/*
 * The job of the wipe (wipe.h).
 *
 *   READ the request -> each stage, in order -> REPORT
 *
 * Every stage rewrites files by a mechanism that is safe against crashes. The
 * report is the only record of progress, so a crash starts the wipe again.
 */
#include "server/wipe/wipe_impl.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/panic.h"
#include "base/time_units.h"
#include "cluster/directory/xref.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/core/quarantine.h"
#include "raft/apply/meta.h"

#define FIRST_MS 10000 /* after the start */
#define RETRY_MS 60000
#define CHEAP_RETRY_MAX_MS HOUR_MS /* other retries back off to a day */

#define POLL_MS 20
#define WAIT_MAX_MS TUNED(wipe_wait_ms, 600000)
#define PURGE_POLL_MS 250
#define PURGE_WAIT_MS TUNED(wipe_purge_wait_ms, 60000)

#define ATTEMPTS_MAX 3 /* of a wipe during which the groups change */

extern const struct job_type wipe_job;

/* ---- for the stages ---- */

void wipe_begin_wait(struct wipe *wipe)
{
	wipe->waits_since_ms = job_now_ms(&wipe->job);
}

bool wipe_has_waited(const struct wipe *wipe, uint64_t ms)
{
	return job_now_ms(&wipe->job) - wipe->waits_since_ms >= ms;
}

struct flow_next wipe_wait(struct flow *flow, unsigned next)
{
	const struct wipe *wipe = flow->owner;

	if (wipe->job.is_stopped)
		return flow_check(flow, ERR_CANCELLED, next);
	if (wipe_has_waited(wipe, WAIT_MAX_MS))
		return flow_check(flow, ERR_BUSY, next);
	return job_pause(flow, POLL_MS, next);
}

static void fall_short(struct wipe *wipe, enum wipe_reason reason)
{
	if (wipe->reason == WIPE_COMPLETE)
		wipe->reason = reason;
}

enum err wipe_find_replica(struct wipe *wipe)
{
	const struct node *node = wipe->job.node;

	if (wipe->place >= node->group_count)
		return ERR_END;
	wipe->replica =
		node_replica(node, node_group(node, wipe->place)->number);
	return wipe->replica ? ERR_NONE : ERR_UNAVAILABLE;
}

/* ---- the stage that waits for purges ---- */

enum {
	FIND_PURGE,
	AWAIT_PURGE
};

static enum err want_no_purge(struct flow *flow, struct store_txn *txn)
{
	const struct wipe *wipe = flow->owner;
	struct intent_search search = { .txn = txn, .all = true };
	struct directory_intent intent;

	while (intent_search_next(&search, &intent))
		if (intent.kind == DIRECTORY_INTENT_PURGE &&
		    intent.not_before_ms == 0 &&
		    intent.since_index <= wipe->index)
			return ERR_INUSE;
	return ERR_NONE;
}

static struct flow_next find_purge(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, want_no_purge, AWAIT_PURGE);
}

static struct flow_next await_purge(struct flow *flow)
{
	if (flow->err != ERR_INUSE ||
	    wipe_has_waited(flow->owner, PURGE_WAIT_MS))
		return flow_end(flow, flow->err);
	return job_pause(flow, PURGE_POLL_MS, FIND_PURGE);
}

static const struct flow_step purge_steps[] = {
	[FIND_PURGE] = { "look for purges", find_purge, THEN(AWAIT_PURGE) },
	[AWAIT_PURGE] = { "wait for a purge", await_purge, THEN(FIND_PURGE),
			  TAKES_ERRORS },
};

static const struct flow_table purge_table = FLOW_TABLE("a wipe", purge_steps);

/* ---- the stages of one step ---- */

static enum err refuse_entry(void *arg unused_arg,
			     const struct quarantine_entry *entry unused_arg)
{
	return ERR_EXISTS;
}

static enum err want_no_quarantine(struct flow *flow)
{
	return quarantine_list(flow->node->settings->data, refuse_entry, NULL);
}

/* A replica there may have the only copy of other mail, so it stays. */
static struct flow_next check_quarantine(struct flow *flow)
{
	return flow_on_pool(flow, want_no_quarantine, FLOW_DONE);
}

static struct flow_next forget(struct flow *flow)
{
	const struct wipe *wipe = flow->owner;

	return wipe->forget ? wipe->forget(flow, FLOW_DONE)
			    : flow_end(flow, ERR_NONE);
}

static const struct flow_step quarantine_steps[] = {
	{ "list the quarantine", check_quarantine, THEN_END },
};

static const struct flow_step history_steps[] = {
	{ "rewrite the history", forget, THEN_END, WAITS_LONG },
};

static const struct flow_table quarantine_table =
	FLOW_TABLE("a wipe", quarantine_steps);
static const struct flow_table history_table =
	FLOW_TABLE("a wipe", history_steps);

/* ---- the order of the stages ---- */

enum {
	STAGE_PURGES,
	STAGE_CATCH_UP,
	STAGE_CUT,
	STAGE_QUARANTINE,
	STAGE_BODIES,
	STAGE_TABLES,
	STAGE_INDEX,
	STAGE_SORT,
	STAGE_HISTORY,
	STAGE_WAL,
	STAGES
};

/* The later stages would be in vain without those up to this one. */
#define STAGE_LAST_NEEDED STAGE_CUT

/* The cut comes before the sweep: a replay would put inline bodies back. */
static const struct wipe_stage {
	const char *activity;
	const struct flow_table *table;
	enum wipe_reason reason; /* if it fails; but see reason_for */
} stages[STAGES] = {
	[STAGE_PURGES] = { "waiting for purges", &purge_table, WIPE_PURGING },
	[STAGE_CATCH_UP] = { "catching up", &wipe_catch_up_table, WIPE_GROUP },
	[STAGE_CUT] = { "cutting the logs", &wipe_cut_table, WIPE_GROUP },
	[STAGE_QUARANTINE] = { "checking the quarantine", &quarantine_table,
			       WIPE_QUARANTINE },
	[STAGE_BODIES] = { "wiping the bodies", &wipe_bodies_table,
			   WIPE_DAMAGE },
	[STAGE_TABLES] = { "wiping the databases", &wipe_tables_table,
			   WIPE_DAMAGE },
	[STAGE_INDEX] = { "wiping the search index", &wipe_index_table,
			  WIPE_INDEX },
	[STAGE_SORT] = { "wiping the sort keys", &wipe_sort_table,
			 WIPE_DAMAGE },
	[STAGE_HISTORY] = { "wiping the history", &history_table,
			    WIPE_HISTORY },
	[STAGE_WAL] = { "wiping the log", &wipe_wal_table, WIPE_LOG },
};

static enum wipe_reason reason_for(const struct wipe_stage *stage, enum err err)
{
	if (err == ERR_FULL)
		return WIPE_NO_SPACE;
	if (err == ERR_INUSE && stage == &stages[STAGE_BODIES])
		return WIPE_UPLOADS;
	return err == ERR_UNAVAILABLE ? WIPE_GROUP : stage->reason;
}

/* ---- the steps ---- */

enum {
	READ,
	DECIDE,
	BEGIN_STAGE,
	END_STAGE,
	REPORT,
	REPORTED
};

static struct flow_next read_directory(struct flow *flow)
{
	return flow_read_index(flow, 0, DECIDE);
}

static enum err read_request(struct flow *flow, struct store_txn *txn)
{
	struct wipe *wipe = flow->owner;
	struct slice token;
	struct meta meta;

	wipe->is_due = wipe_wanted(txn, &token) &&
		       wipe_is_due(txn, flow->node->identity.node);
	if (!wipe->is_due)
		return ERR_NONE;
	if (!slice_eq(token, buf_slice(&wipe->token)) ||
	    wipe->group_changes != flow->node->group_changes)
		wipe->stages_done = 0;
	buf_set(&wipe->token, token);
	buf_set(&wipe->owed, wipe_owed(txn, flow->node->identity.node));
	wipe->group_changes = flow->node->group_changes;
	meta_get(txn, &meta);
	wipe->index = meta.applied_index;
	return ERR_NONE;
}

static struct flow_next decide(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	enum err err = flow->err;

	wipe->is_due = false;
	if (flow->node->stopping)
		return flow_end(flow, ERR_NONE);
	if (flow_read(flow, 0, read_request) || err) {
		job_run_within(&wipe->job, TUNED(wipe_retry_ms, RETRY_MS));
		return flow_end(flow,
				wipe->is_due ? ERR_UNAVAILABLE : ERR_NONE);
	}
	wipe->reason = WIPE_COMPLETE;
	wipe->next_stage = 0;
	return wipe->is_due ? flow_go(flow, BEGIN_STAGE)
			    : flow_end(flow, ERR_NONE);
}

static struct flow_next begin_stage(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	while (wipe->next_stage < STAGES &&
	       (wipe->stages_done & 1u << wipe->next_stage))
		wipe->next_stage++;
	if (wipe->next_stage == STAGES)
		return flow_go(flow, REPORT);
	wipe->stage = &stages[wipe->next_stage];
	wipe->place = 0;
	wipe->sweeps = 0;
	buf_clear(&wipe->list);
	wipe_begin_wait(wipe);
	return flow_call(flow, wipe->stage->table, END_STAGE);
}

static struct flow_next end_stage(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	unsigned number = wipe->next_stage++;

	if (flow->node->stopping)
		return flow_end(flow, ERR_NONE);
	CRASH_POINT("wipe_after_stage");
	flow->unknown = ERR_NONE;
	if (flow->err) {
		LOG_WARN("wipe: %s has fallen short: %s", wipe->stage->activity,
			 err_text(flow->err));
		fall_short(wipe, reason_for(wipe->stage, flow->err));
		wipe->had_quarantine |= number == STAGE_QUARANTINE;
		return flow_go(flow, number <= STAGE_LAST_NEEDED ? REPORT
								 : BEGIN_STAGE);
	}
	/* The sweep has kept the bodies of the replicas that were there. */
	if (number == STAGE_QUARANTINE && wipe->had_quarantine) {
		wipe->had_quarantine = false;
		wipe->stages_done &= ~(1u << STAGE_BODIES);
	}
	wipe->stages_done |= 1u << number;
	return flow_go(flow, BEGIN_STAGE);
}

static struct flow_next report(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	struct wipe_report result = { .token = buf_slice(&wipe->token),
				      .index = wipe->index };

	if (wipe->group_changes != flow->node->group_changes) {
		if (++wipe->attempts < ATTEMPTS_MAX)
			return flow_go(flow, READ);
		fall_short(wipe, WIPE_GROUP);
	}
	/* Later requests must not make an old failure look new. */
	if (wipe->reason != WIPE_COMPLETE)
		result.token = buf_slice(&wipe->owed);
	result.reason = slice_str(wipe_reason_name(wipe->reason));
	return wipe_report_put(flow, result, REPORTED);
}

/* Then a retry reads all bodies or tables again. */
static bool has_failed_to_copy(const struct wipe *wipe)
{
	const uint32_t costly = 1u << STAGE_BODIES | 1u << STAGE_TABLES;

	return wipe->next_stage == STAGES &&
	       (wipe->stages_done & costly) != costly;
}

static struct flow_next reported(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	const char *remedy =
		wipe_remedy(slice_str(wipe_reason_name(wipe->reason)));

	if (wipe->reason == WIPE_COMPLETE) {
		wipe->stages_done = 0;
		LOG_INFO("wipe: no file of this node has destroyed mail");
		return flow_end(flow, ERR_NONE);
	}
	LOG_WARN("wipe: this node may still have destroyed mail: %s", remedy);
	job_fail(&wipe->job, ERR_BUSY, "%s", remedy);
	if (!has_failed_to_copy(wipe))
		job_run_within(&wipe->job, CHEAP_RETRY_MAX_MS);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the directory", read_directory, THEN(DECIDE),
		   WAITS_LONG },
	[DECIDE] = { "read the request", decide, THEN(BEGIN_STAGE),
		     TAKES_ERRORS },
	[BEGIN_STAGE] = { "begin a stage", begin_stage,
			  THEN(END_STAGE, REPORT) },
	[END_STAGE] = { "end a stage", end_stage, THEN(BEGIN_STAGE, REPORT),
			TAKES_ERRORS },
	[REPORT] = { "report the result", report, THEN(READ, REPORTED) },
	[REPORTED] = { "log the result", reported, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a wipe", steps);

/* ---- the job ---- */

static void end(struct job *job)
{
	struct wipe *wipe = job->state;

	wipe->attempts = 0;
	wipe->stage = NULL;
	buf_fini(&wipe->list);
}

static void fini(struct job *job)
{
	struct wipe *wipe = job->state;

	buf_fini(&wipe->token);
	buf_fini(&wipe->owed);
}

const struct job_type wipe_job = {
	.name = "wipe",
	JOB_STATE(struct wipe),
	.table = &table,
	.first_ms = FIRST_MS,
	.every_ms = DAY_MS,
	.knob = "wipe_ms",
	.retry_ms = RETRY_MS,
	.duty_percent = 50,
	.end = end,
	.fini = fini,
};

/* ---- for other services ---- */

uint64_t wipe_soon(struct node *node)
{
	struct job *job = job_find(node, &wipe_job);

	if (!job)
		return 0;
	job_run_within(job, 0);
	return job->runs + (job->phase == JOB_RUNNING ? 2 : 1);
}

bool wipe_has_run(const struct node *node, uint64_t ticket)
{
	const struct job *job = job_find(node, &wipe_job);

	return !job || job->is_stopped || job->runs >= ticket;
}

const char *wipe_activity(const struct node *node)
{
	const struct wipe *wipe = job_state(node, &wipe_job);

	return wipe && wipe->stage ? wipe->stage->activity : NULL;
}

struct wipe_totals wipe_get_totals(const struct node *node)
{
	const struct wipe *wipe = job_state(node, &wipe_job);

	return wipe ? wipe->totals : (struct wipe_totals){ 0 };
}

void wipe_set_forget(struct node *node, wipe_forget *hook)
{
	struct wipe *wipe = job_state(node, &wipe_job);

	MUST(wipe && !wipe->forget);
	wipe->forget = hook;
}

/* The members that owe a request from `until_ms` or earlier. */
static void list_owing(struct store_txn *directory, uint32_t except,
		       uint64_t until_ms, struct buf *out)
{
	struct directory_member member;
	struct directory_walk walk;
	const char *separator = "";

	directory_member_walk(&walk, directory);
	while (directory_member_next(&walk, &member)) {
		struct slice token = wipe_owed(directory, member.node);

		if (member.node == except ||
		    member.state == DIRECTORY_MEMBER_REMOVED ||
		    token.len == 0 || wipe_token_time_ms(token) > until_ms)
			continue;
		buf_printf(out, "%s%.*s", separator, SLICE_FMT(member.name));
		separator = ", ";
	}
	directory_walk_end(&walk);
}

void wipe_list_due(struct store_txn *directory, uint32_t except,
		   struct buf *out)
{
	list_owing(directory, except, UINT64_MAX, out);
}

void wipe_describe_overdue(const struct node *node, struct buf *out)
{
	const uint64_t age_ms = TUNED(wipe_overdue_ms, WIPE_OVERDUE_MS);
	const uint64_t now_ms = node_time_ms(node);
	struct buf names = { 0 };
	struct store_txn *txn;

	if (now_ms < age_ms || !node_read_begin(node, 0, &txn))
		return;
	list_owing(txn, 0, now_ms - age_ms, &names);
	if (node_read_end(&txn) && names.len > 0)
		buf_printf(out,
			   "mail that was destroyed over two days ago may "
			   "still be in the files of %s",
			   buf_cstr(&names));
	buf_fini(&names);
}
