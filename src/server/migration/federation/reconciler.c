/*
 * PASSWORD (worker) -> RUN (reconciling.h) -> NOTE (a command)
 *
 * Failures: a run that failed is repeated soon, unless people have to look at
 * it. Removals above the limit are never done by this node's own will.
 */
#include "server/migration/federation/reconciler.h"

#include <string.h>

#include "base/digest.h"
#include "base/log.h"
#include "cluster/directory/directory_command.h"
#include "io/text_file.h"
#include "node/core/admin_string.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/core/conn/server.h"
#include "server/core/outbound/master_place.h"

#define RETRY_MS 60000 /* after a failure */
#define WHY_MAX 300    /* octets: the row has 4,096 */

/* The directory's setting that has the last result. */
#define SETTING SLICE_LIT("reconcile")

struct reconciler {
	struct job job;
	uint64_t term;    /* of the directory at the last run; or 0 */
	uint64_t next_ms; /* monotonic: the next run */

	struct buf password;
	struct reconciling *run; /* NULL: none is under way */

	struct flow note;
	json_t *result; /* that it stores */
};

/* ---- NOTE ---- */

json_t *reconciler_tally_json(const struct reconciling_tally *tally)
{
	return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:b}", "names",
			 (json_int_t)tally->names, "activated",
			 (json_int_t)tally->activated, "deleted",
			 (json_int_t)tally->deleted, "quarantined",
			 (json_int_t)tally->quarantined, "left",
			 (json_int_t)tally->left, "refused",
			 (json_int_t)tally->refused, "much", (int)tally->much);
}

static struct flow_next store_result(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;
	char *text = json_dumps(reconciler->result, JSON_COMPACT);
	const struct directory_setting_put command = {
		.name = SETTING,
		.value = slice_str(text),
	};
	enum err err =
		directory_setting_put_encode(&command, flow_command(flow));

	free(text); /* tidy: allow free: jansson's memory */
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, FLOW_DONE);
}

static const struct flow_step note_steps[] = {
	{ "store its result", store_result, THEN_END },
};

static const struct flow_table note_table =
	FLOW_TABLE("reconciliation", note_steps);

static void noted(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;

	if (flow->err)
		LOG_WARN("cannot store the result of reconciliation: %s",
			 err_text(flow->err));
	json_decref(reconciler->result);
}

void reconciler_note(struct reconciler *reconciler,
		     const struct reconciling *run, enum err err,
		     const char *why)
{
	struct node *node = reconciler->job.node;
	json_t *json;

	if (flow_is_active(&reconciler->note) || reconciler->job.is_stopped)
		return;
	json = reconciler_tally_json(reconciling_tally(run));
	json_object_set_new(json, "at_ms",
			    json_integer((json_int_t)clock_wall_ms(
				    io_loop_clock(node->main))));
	json_object_set_new(json, "node", json_string(node->identity.name));
	if (err) {
		json_object_set_new(json, "error", json_string(err_name(err)));
		json_object_set_new(
			json, "text",
			admin_string(slice_first(slice_str(why), WHY_MAX)));
	}
	reconciler->result = json;
	flow_start(&reconciler->note, &note_table, noted);
}

json_t *reconciler_last(const struct reconciler *reconciler)
{
	struct store_txn *txn;
	struct slice value;
	json_t *json = NULL;

	if (!node_read_begin(reconciler->job.node, 0, &txn))
		return NULL;
	if (directory_setting_find(txn, SETTING, &value))
		json = json_loadb((const char *)value.data, value.len, 0, NULL);
	store_end(&txn);
	return json;
}

/* ---- RUN ---- */

/* There may be a million names that the master does not know yet. */
static void tell(void *owner unused_arg, enum reconcile_action action,
		 struct slice sentence)
{
	if (action == RECONCILE_ACTIVATE)
		LOG_DEBUG("reconcile: %.*s", SLICE_FMT(sentence));
	else
		LOG_INFO("reconcile: %.*s", SLICE_FMT(sentence));
}

static void ask(void *owner unused_arg, struct slice sentence unused_arg)
{
	/* It was not ordered to ask. */
}

static void moved(void *owner unused_arg)
{
}

static void ended(void *owner, enum err err, const char *why)
{
	struct reconciler *reconciler = owner;
	const struct reconciling_tally *tally =
		reconciling_tally(reconciler->run);

	if (err && !reconciler->job.is_stopped)
		LOG_WARN("reconcile: %s", why);
	if (tally->activated)
		LOG_INFO("reconcile: %llu names were activated at the master",
			 (unsigned long long)tally->activated);
	if (tally->left || tally->refused)
		LOG_WARN("reconcile: %llu names were left unresolved, %llu "
			 "were refused: review them with `murderctl reconcile "
			 "--dry-run`",
			 (unsigned long long)tally->left,
			 (unsigned long long)tally->refused);
	reconciler_note(reconciler, reconciler->run, err, why);
	job_fail(&reconciler->job, err, "%s", why);
	reconciling_free(&reconciler->run);
	flow_resume(&reconciler->job.flow, ERR_NONE);
}

static const struct reconciling_ops ops = {
	.tell = tell,
	.ask = ask,
	.moved = moved,
	.ended = ended,
};

/* ---- PASSWORD ---- */

enum err reconciler_password(const char *path, struct buf *out)
{
	struct text_fault fault;

	buf_clear(out);
	fault = text_file_read_secret(path, out);
	return text_fault_err(&fault);
}

static enum err read_file(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;

	return reconciler_password(flow->node->settings->master_password_file,
				   &reconciler->password);
}

/* ---- the job ---- */

enum {
	PASSWORD,
	RUN
};

static struct flow_next read_password(struct flow *flow)
{
	return flow_on_pool(flow, read_file, RUN);
}

static struct flow_next reconcile(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;
	const struct settings *settings = flow->node->settings;
	struct reconciling_order order = {
		.user = slice_str(settings->master_user),
		.password = buf_slice(&reconciler->password),
		.tls = settings->master_tls,
		.imap_port = (uint16_t)settings->master_imap_port,
	};

	if (flow->err)
		LOG_ERROR("master.password_file: %s: %s",
			  settings->master_password_file, err_text(flow->err));
	else if (!reconciler->job.is_stopped &&
		 !master_place_parse(slice_str(settings->master_address),
				     &order.master))
		reconciler->run =
			reconciling_new(flow->node, &order, &ops, reconciler);
	secret_fini(&reconciler->password);
	return reconciler->run
		       ? flow_wait(FLOW_DONE)
		       : flow_end(flow, flow->err ? flow->err : ERR_INVALID);
}

static const struct flow_step steps[] = {
	[PASSWORD] = { "read master.password_file", read_password, THEN(RUN) },
	[RUN] = { "log in at the master", reconcile, THEN_END, TAKES_ERRORS,
		  WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("reconciliation", steps);

/* A new leader does not wait, nor one that may send again. */
static bool is_due(struct job *job)
{
	const struct settings *settings = job->node->settings;
	struct reconciler *reconciler = job->state;
	struct replica_status status;

	if (!settings->master_address || settings->master_interval_ms == 0 ||
	    job->node->outbound_off) {
		reconciler->term = 0;
		return false;
	}
	replica_get_status(node_directory(job->node), &status);
	if (status.term == reconciler->term &&
	    job_now_ms(job) < reconciler->next_ms) {
		job_run_within(job, reconciler->next_ms - job_now_ms(job));
		return false;
	}
	reconciler->term = status.term;
	return true;
}

/* What people have to look at is no better in a minute. */
static void plan_next(struct job *job)
{
	struct reconciler *reconciler = job->state;
	uint64_t ms = job->node->settings->master_interval_ms;

	if (job->err && job->err != ERR_LIMIT && ms > RETRY_MS)
		ms = RETRY_MS;
	reconciler->next_ms = job_now_ms(job) + ms;
	job_run_within(job, ms);
}

static void init(struct job *job)
{
	struct reconciler *reconciler = job->state;

	flow_init(&reconciler->note, job->node, job->node->main, reconciler);
	job->node->server->reconciler = reconciler;
}

static void stop(struct job *job)
{
	struct reconciler *reconciler = job->state;

	if (reconciler->run)
		reconciling_stop(reconciler->run);
}

static bool is_noting(struct job *job)
{
	const struct reconciler *reconciler = job->state;

	return flow_is_active(&reconciler->note);
}

const struct job_type reconciler_job = {
	.name = "reconcile",
	JOB_STATE(struct reconciler),
	.table = &table,
	.scope = JOB_ON_DIRECTORY_LEADER,
	.is_wanted = is_due,
	.first_ms = 500,
	.wakes = JOB_ON(LEADING) | JOB_ON(OUTBOUND_CHANGED),
	.gather_ms = 250,
	.retry_ms = RETRY_MS,
	.init = init,
	.end = plan_next,
	.stop = stop,
	.is_busy = is_noting,
};
