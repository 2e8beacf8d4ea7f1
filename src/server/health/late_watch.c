/*
 * Each run searches the next old copy, and a round is one run for each.
 *
 * The round stops at the first tree with late mail, and goes on from there when
 * its marks change, as `migrate late` has then run. Servers punish failed
 * logins, so any failure causes a long pause, and a refused user is not tried
 * again while others are accepted.
 */
#include "server/health/late_watch.h"

#include "base/digest.h"
#include "base/fault.h"
#include "base/slice_set.h"
#include "base/text/printable.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/migration/migrate/late_mail.h"

#define ROUND_MS 600000 /* between two rounds */
#define STEP_MS 1000    /* between two trees */
#define VISITS_MAX 1000 /* records that one step passes over */
#define FAILURES_MAX 3  /* in a row: more than a disabled user or a restart */

struct late_watch {
	struct job job;
	bool backs_off;           /* after this run */
	struct slice_set refused; /* roots */
	bool has_searched;        /* a tree, in this round */
	unsigned failures;        /* in a row */
	struct buf why;           /* of the last */

	/* The old copy that is searched, or was last. */
	uint64_t root;  /* 0: a round begins */
	uint64_t marks; /* their hash when the search began */
	struct buf name;
	struct buf backend;
	struct late_mail *search;
	struct finding_set findings;
	struct late_mail_limits limits;
	bool has_late_mail;
	uint64_t found_ms; /* monotonic */
};

static uint64_t round_ms(void)
{
	return TUNED(late_round_ms, ROUND_MS);
}

static bool may_search(const struct node *node)
{
	return node_leads(node, 0) && !node->outbound_off;
}

static struct slice key_of(const uint64_t *root)
{
	return slice_of(root, sizeof(*root));
}

static uint64_t hash_marks(struct store_txn *txn, const struct old_copy *copy)
{
	uint64_t hash = 0;

	for (uint32_t part = 0; part < copy->parts; part++)
		hash += xxh3(old_copy_part(txn, copy->root, part));
	return hash;
}

static void searched(void *owner, enum err err, const char *why)
{
	struct late_watch *watch = owner;

	watch->search = NULL;
	watch->has_late_mail =
		watch->findings.counts[FINDING_MAIL_LEFT][PULL_LOSS] > 0;
	watch->found_ms = job_now_ms(&watch->job);
	finding_set_fini(&watch->findings);
	watch->has_searched |= !err;
	watch->failures = err ? watch->failures + 1 : 0;
	buf_clear(&watch->why);
	if (err)
		printable_add(slice_str(why ? why : err_text(err)),
			      &watch->why);
	if (watch->limits.was_refused)
		(void)slice_set_add(&watch->refused, key_of(&watch->root));
	watch->backs_off =
		(err || watch->limits.was_refused) && !watch->has_late_mail;
	flow_resume(&watch->job.flow, err);
}

static void start_search(struct late_watch *watch, struct store_txn *txn,
			 const struct old_copy *copy)
{
	const struct late_mail_request request = {
		.node = watch->job.node,
		.copy = copy,
		.findings = &watch->findings,
		.limits_r = &watch->limits,
		.only_mail = true,
		.done = searched,
		.owner = watch,
	};

	watch->marks = hash_marks(txn, copy);
	buf_clear(&watch->name);
	printable_add(names_is_personal(copy->top) ? copy->login : copy->top,
		      &watch->name);
	buf_printf(&watch->name, " on %.*s", SLICE_FMT(copy->backend));
	buf_set(&watch->backend, copy->backend);
	watch->search = late_mail_start(txn, &request);
}

static bool can_search(const struct late_watch *watch, struct store_txn *txn,
		       const struct old_copy *copy)
{
	struct directory_backend backend;

	return old_copy_is_current(txn, copy) &&
	       directory_backend_find(txn, copy->backend, &backend) &&
	       backend.user.len > 0 &&
	       !slice_set_has(&watch->refused, key_of(&copy->root));
}

static void end_round(struct late_watch *watch)
{
	if (!watch->has_searched)
		slice_set_fini(&watch->refused);
	watch->has_searched = false;
}

static void search_next(struct late_watch *watch, struct store_txn *txn)
{
	struct directory_walk walk;
	struct old_copy copy;
	bool more = true;

	old_copy_walk_after(&walk, txn, watch->root);
	for (unsigned i = 0; i < VISITS_MAX && more && !watch->search; i++) {
		more = directory_has_backends(txn) &&
		       old_copy_next(&walk, &copy);
		watch->root = more ? copy.root : 0;
		if (more && can_search(watch, txn, &copy))
			start_search(watch, txn, &copy);
	}
	directory_walk_end(&walk);
	if (!more)
		end_round(watch);
}

/* The mail may also have been expunged there, so it is checked now and then. */
static enum err choose(struct flow *flow, struct store_txn *txn)
{
	struct late_watch *watch = flow->owner;
	struct old_copy copy;

	if (!watch->has_late_mail || !old_copy_find(txn, watch->root, &copy)) {
		watch->has_late_mail = false;
		search_next(watch, txn);
	} else if (hash_marks(txn, &copy) != watch->marks ||
		   job_now_ms(&watch->job) - watch->found_ms >= round_ms()) {
		start_search(watch, txn, &copy);
	}
	return ERR_NONE;
}

static struct flow_next search(struct flow *flow)
{
	struct late_watch *watch = flow->owner;
	enum err err = flow_read(flow, 0, choose);

	watch->backs_off = false;
	return watch->search ? flow_wait(FLOW_DONE) : flow_end(flow, err);
}

static const struct flow_step steps[] = {
	{ "search an old copy", search, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("late mail", steps);

void late_watch_check(const struct node *node, struct buf *out)
{
	const struct late_watch *watch = job_state(node, &late_watch_job);

	if (watch && watch->has_late_mail)
		buf_printf(out,
			   "mail has reached the old server after the switch, "
			   "such as that of %.*s",
			   SLICE_FMT(buf_slice(&watch->name)));
}

/* Not once that backend is removed, or has no proxy user any more. */
static bool is_blind(const struct late_watch *watch)
{
	struct directory_backend backend;
	struct store_txn *txn;
	bool is_watched;

	if (watch->failures < FAILURES_MAX || !may_search(watch->job.node) ||
	    !node_read_begin(watch->job.node, 0, &txn))
		return false;
	is_watched = directory_backend_find(txn, buf_slice(&watch->backend),
					    &backend) &&
		     backend.user.len > 0;
	store_end(&txn);
	return is_watched;
}

void late_watch_check_searches(const struct node *node, struct buf *out)
{
	const struct late_watch *watch = job_state(node, &late_watch_job);

	if (watch && is_blind(watch))
		buf_printf(out,
			   "the old server cannot be searched for late mail "
			   "(%.*s: %.*s)",
			   SLICE_FMT(buf_slice(&watch->name)),
			   SLICE_FMT(buf_slice(&watch->why)));
}

static enum err find_backends(struct flow *flow unused_arg,
			      struct store_txn *txn)
{
	return directory_has_backends(txn) ? ERR_NONE : ERR_END;
}

static bool is_wanted(struct job *job)
{
	struct late_watch *watch = job->state;

	if (may_search(job->node) &&
	    (watch->has_late_mail ||
	     flow_read(&job->flow, 0, find_backends) != ERR_END))
		return true;
	watch->has_late_mail = false;
	watch->failures = 0;
	watch->root = 0;
	return false;
}

static uint64_t pause_ms(struct job *job)
{
	const struct late_watch *watch = job->state;

	return watch->backs_off || watch->root == 0 ? round_ms() : STEP_MS;
}

static void stop_search(struct job *job)
{
	const struct late_watch *watch = job->state;

	late_mail_stop(watch->search);
}

static void late_watch_fini(struct job *job)
{
	struct late_watch *watch = job->state;

	slice_set_fini(&watch->refused);
	buf_fini(&watch->name);
	buf_fini(&watch->backend);
	buf_fini(&watch->why);
}

const struct job_type late_watch_job = {
	.name = "late-mail",
	JOB_STATE(struct late_watch),
	.table = &table,
	.is_wanted = is_wanted,
	.rouses = JOB_ON(DIRECTORY_ADVANCED) | JOB_ON(OUTBOUND_CHANGED),
	.period_ms = pause_ms,
	.gather_ms = ROUND_MS,
	.knob = "late_round_ms",
	.stop = stop_search,
	.fini = late_watch_fini,
};
