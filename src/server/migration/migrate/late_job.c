/*
 * Finds the old copy that a name means, fetches its late mail, and reports as a
 * migration does (late_job.h).
 */
#include "server/migration/migrate/late_job.h"

#include "base/mem.h"
#include "node/flow/flow_directory.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/migration/migrate/late_mail.h"

struct late_job {
	struct flow flow;
	struct arena arena;
	struct migrator_request request;
	const struct migrator_events *events;
	void *owner;
	struct migrator_result result;
	struct finding_set findings;
	struct late_mail_fetch fetch;
	struct late_mail *search;
	bool stopped;
};

static enum err fail(struct late_job *job, enum err err, const char *why)
{
	job->result.why = arena_slice(&job->arena, slice_str(why));
	return err;
}

/* ---- the old copy ---- */

/* A name that a user has now comes before one that a user had there. */
static bool find_copy(const struct late_job *job, struct store_txn *txn,
		      struct old_copy *copy_r)
{
	const struct settings *settings = job->flow.node->settings;
	struct slice name = job->request.name;
	struct slice from = job->request.from;
	struct directory_user user;

	if (!job->request.shared &&
	    ((user_names_resolve(settings, txn, name, &user) &&
	      old_copy_find(txn, user.id, copy_r)) ||
	     (foreign_route_migrated(settings, txn, from, name, &user) &&
	      old_copy_find(txn, user.id, copy_r))))
		return from.len == 0 || slice_eq_nocase(from, copy_r->backend);
	return !names_is_personal(name) &&
	       old_copy_find_top(txn, from, name, copy_r);
}

static enum err explain_absence(struct late_job *job, struct store_txn *txn)
{
	struct directory_backend backend;
	struct buf user = { 0 };
	enum directory_home home =
		foreign_route_user(job->flow.node->settings, txn,
				   job->request.name, &user, &backend);

	buf_fini(&user);
	if (directory_home_has_backend(home))
		return fail(job, ERR_NOTFOUND,
			    "it is not migrated yet; `murderctl migrate user` "
			    "or `migrate shared` brings all of its mail");
	if (home == DIRECTORY_HOME_LOCAL)
		return fail(job, ERR_NOTFOUND,
			    "no migration of this user from that server is "
			    "recorded; `murderctl migrate user` looks for mail "
			    "there");
	return fail(job, ERR_NOTFOUND,
		    "no user or shared folder of this name was migrated from a "
		    "backend that still exists");
}

/* ---- the steps ---- */

enum {
	READ_INDEX,
	FETCH
};

static void show_progress(void *owner)
{
	const struct late_job *job = owner;
	const struct migrator_progress progress = {
		.pass = 1,
		.counts.listed = job->fetch.listed,
		.counts.checked = job->fetch.checked,
		.counts.copied_bytes = job->fetch.stored.bytes,
	};

	job->events->progress(job->owner, &progress);
}

static void fetched(void *owner, enum err err, const char *why)
{
	struct late_job *job = owner;

	job->search = NULL;
	flow_resume(&job->flow, fail(job, err, why));
}

static enum err start_search(struct flow *flow, struct store_txn *txn)
{
	struct late_job *job = flow->owner;
	struct old_copy copy;
	const struct late_mail_request request = {
		.node = flow->node,
		.copy = &copy,
		.password = job->request.password,
		.findings = &job->findings,
		.fetch = &job->fetch,
		.done = fetched,
		.owner = job,
	};

	if (!find_copy(job, txn, &copy))
		return explain_absence(job, txn);
	if (!names_is_personal(copy.top) && job->request.reader.len > 0)
		copy.login = job->request.reader;
	job->result.backend = arena_slice(&job->arena, copy.backend);
	job->search = late_mail_start(txn, &request);
	return ERR_NONE;
}

static struct flow_next fetch(struct flow *flow)
{
	struct late_job *job = flow->owner;
	enum err err =
		job->stopped ? ERR_CANCELLED : flow_read(flow, 0, start_search);

	if (err)
		late_mail_stop(job->search);
	return job->search ? flow_wait(FLOW_DONE) : flow_end(flow, err);
}

static const struct flow_step steps[] = {
	[READ_INDEX] = { "reach a majority", flow_refresh, THEN(FETCH) },
	[FETCH] = { "fetch late mail", fetch, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("migrate late", steps);

/* ---- life ---- */

static void finish(struct flow *flow)
{
	struct late_job *job = flow->owner;
	struct migrator_result *result = &job->result;

	result->totals = job->fetch.stored;
	result->copied = result->totals.messages;
	result->totals.losses = finding_set_report(
		&job->findings, job->events->finding, job->owner);
	result->err = flow->err;
	if (!result->err && result->totals.losses > 0)
		result->err = fail(job, ERR_CANNOT,
				   "repair what is reported, and run "
				   "`murderctl migrate late` again");
	else if (result->err && job->stopped)
		(void)fail(job, result->err, "the command was interrupted");
	else if (result->err && result->why.len == 0)
		(void)fail(job, result->err,
			   "cannot read the directory; see `murderctl status`");
	if (!result->err)
		result->outcome = MIGRATOR_FETCHED;
	else if (err_outcome(result->err) == OUTCOME_UNKNOWN)
		result->outcome = MIGRATOR_UNKNOWN;
	job->events->done(job->owner, result);
	finding_set_fini(&job->findings);
	arena_fini(&job->arena);
	mem_free(job);
}

struct late_job *late_job_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner)
{
	struct late_job *job = mem_zalloc(1, sizeof(*job));
	struct arena *arena = &job->arena;

	job->events = events;
	job->owner = owner;
	job->request = (struct migrator_request){
		.name = arena_slice(arena, request->name),
		.shared = request->shared,
		.from = arena_slice(arena, request->from),
		.reader = arena_slice(arena, request->reader),
		.password = arena_slice(arena, request->password),
	};
	job->fetch.any_inbox = request->merge;
	job->fetch.progress = show_progress;
	job->result.name = job->request.name;
	job->result.outcome = MIGRATOR_FAILED;
	flow_init(&job->flow, node, node->main, job);
	flow_start(&job->flow, &table, finish);
	return job;
}

void late_job_stop(struct late_job *job)
{
	job->stopped = true;
	late_mail_stop(job->search);
}
