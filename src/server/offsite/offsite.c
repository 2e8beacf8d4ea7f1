/*
 * This node's part in the continuous backup (offsite.h). Each tick:
 *
 *   read the children's output -> find the own state -> compare the reports
 *   -> start or kill the child -> report
 *
 * Two nodes that cannot hear each other both run. That costs only work, as a
 * bucket takes several writers.
 */
#include "server/offsite/offsite.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/time_units.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/erasure.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/core/trust/copy_settings.h"
#include "node/settings/backup_marks.h"
#include "server/core/json/json_fields.h"
#include "server/offsite/changes.h"
#include "server/offsite/offsite_impl.h"

/* A child that owes a line for so long is replaced by another node's. */
#define STALL_MS TUNED(offsite_stall_ms, 20000)
#define HANG_MS TUNED(offsite_hang_ms, 300000) /* then it is killed */

/* After failures, a child must store a snapshot or advance for so long. */
#define PROOF_MS 60000

#define BACKOFF_MIN_MS 1000
#define BACKOFF_MAX_MS TUNED(offsite_backoff_ms, 30000)

#define PRUNE_FIRST_MS TUNED(offsite_prune_ms, 600000)
#define PRUNE_MS TUNED(offsite_prune_ms, 6 * HOUR_MS)
#define PRUNE_DENIED_MS TUNED(offsite_prune_ms, 24 * HOUR_MS)
#define PRUNE_HANG_MS (48 * HOUR_MS)
#define PRUNE_REST 10 /* times as long as the last prune took */

#define ERASURES_PER_TICK 256

#define PROBE_MS TUNED(offsite_probe_ms, HOUR_MS)

/* What the directory says. */
struct facts {
	bool is_backend;
	bool is_copy;
	uint64_t last_ms;
	bool has_other_address; /* the last snapshot */
};

static void set_problem(struct offsite *offsite, struct slice text)
{
	buf_set(&offsite->problem, text);
}

/* ---- the time of the last snapshot ---- */

static uint64_t address_hash(const struct offsite *offsite)
{
	struct slice url = slice_str(offsite->settings->bucket.url);

	(void)slice_cut_end(&url, '/');
	return xxh3(url);
}

/* A date in the future is ignored: it would hide a delay until then. */
static void read_last(const struct offsite *offsite, struct store_txn *txn,
		      struct facts *facts)
{
	uint64_t latest_ms =
		node_time_ms(offsite->job.node) + TIME_TOLERANCE_MS;
	struct slice value;
	uint64_t last_ms;
	uint64_t hash;

	if (!directory_setting_find(txn, SLICE_LIT(BACKUP_SETTING_OFFSITE),
				    &value) ||
	    !slice_to_u64(slice_cut(&value, ' '), latest_ms, &last_ms) ||
	    !slice_to_u64(value, UINT64_MAX, &hash))
		return;
	facts->has_other_address = hash != address_hash(offsite);
	facts->last_ms = facts->has_other_address ? 0 : last_ms;
}

/* Frees `value`. */
static struct flow_next store(struct flow *flow, const char *name,
			      struct buf *value)
{
	struct directory_setting_put put = { slice_str(name),
					     buf_slice(value) };
	enum err err = directory_setting_put_encode(&put, flow_command(flow));

	buf_fini(value);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, FLOW_DONE);
}

static struct flow_next store_last(struct flow *flow)
{
	const struct offsite *offsite = flow->owner;
	struct buf value = { 0 };

	buf_printf(&value, "%" PRIu64 " %" PRIu64, offsite->taken_ms,
		   address_hash(offsite));
	return store(flow, BACKUP_SETTING_OFFSITE, &value);
}

static const struct flow_step store_steps[] = {
	{ "store the time", store_last, THEN_END },
};

static const struct flow_table store_table =
	FLOW_TABLE("an off-site snapshot", store_steps);

/* After a failure the reports have the time, until the next snapshot. */
static void last_stored(struct flow *flow unused_arg)
{
}

static void start_storing(struct offsite *offsite)
{
	if (!flow_is_active(&offsite->flow))
		flow_start(&offsite->flow, &store_table, last_stored);
}

/* A node that kept its own time would go on claiming it after a loss. */
static uint64_t find_last_ms(struct offsite *offsite, uint64_t stored_ms)
{
	if (offsite->is_lowered && stored_ms > offsite->taken_ms) {
		start_storing(offsite);
		return offsite->taken_ms;
	}
	if (flow_is_active(&offsite->flow) || stored_ms < offsite->taken_ms)
		return stored_ms > offsite->taken_ms ? stored_ms
						     : offsite->taken_ms;
	offsite->is_lowered = false;
	offsite->taken_ms = 0;
	return stored_ms;
}

/* The child has listed the bucket. It cannot know of later snapshots. */
static void note_restorable(struct offsite *offsite, uint64_t began_ms)
{
	const char *problem = "the bucket has lost the last snapshot, or files "
			      "that it may need";

	if (began_ms >= offsite->claimed_ms)
		return;
	LOG_WARN("off-site backup: %s", problem);
	set_problem(offsite, slice_str(problem));
	offsite->own.last_ms = offsite->claimed_ms = offsite->taken_ms =
		began_ms;
	offsite->is_lowered = true;
}

/* ---- pruning ---- */

static void on_prune_result(struct offsite_child *child, const json_t *result)
{
	struct offsite *offsite = container_of(child, struct offsite, prune);

	if (!field_flag(result, "denied"))
		return;
	offsite->own.pruning = OFFSITE_PRUNING_DENIED;
	offsite->prune_due_ms = job_now_ms(&offsite->job) + PRUNE_DENIED_MS;
	offsite_child_kill(child);
}

static uint64_t keep_hours(const struct offsite *offsite)
{
	return (offsite->job.node->settings->backup.keep_ms + HOUR_MS - 1) /
	       HOUR_MS;
}

/* Finds the last erasure whose user is in no snapshot that a prune keeps. */
static void read_erasures(struct offsite *offsite, struct store_txn *txn)
{
	const uint64_t age_ms =
		TUNED(offsite_erased_ms, (keep_hours(offsite) + 1) * HOUR_MS);
	struct erasure erasure;
	struct slice value;

	if (!directory_setting_find(txn, SLICE_LIT(BACKUP_SETTING_COMPACTED),
				    &value) ||
	    !slice_to_u64(value, UINT64_MAX, &offsite->compacted_ms))
		offsite->compacted_ms = 0;
	for (unsigned i = 0; i < ERASURES_PER_TICK; i++) {
		if (!erasure_next(txn, offsite->erasure_at, false, &erasure)) {
			offsite->erasure_at = 0;
			return;
		}
		offsite->erasure_at = erasure.id;
		if (erasure.deleted_ms > offsite->erased_ms &&
		    erasure.deleted_ms + age_ms <
			    node_time_ms(offsite->job.node))
			offsite->erased_ms = erasure.deleted_ms;
	}
}

static struct flow_next store_compacted(struct flow *flow)
{
	const struct offsite *offsite = flow->owner;
	struct buf value = { 0 };

	buf_add_u64(&value, offsite->compacting_ms);
	return store(flow, BACKUP_SETTING_COMPACTED, &value);
}

static const struct flow_step compacted_steps[] = {
	{ "store the time", store_compacted, THEN_END },
};

static const struct flow_table compacted_table =
	FLOW_TABLE("an off-site compaction", compacted_steps);

/*
 * Only after a complete snapshot, which proves that the bucket is its own.
 * Without --compact, an erased user's mail could stay in packs for good.
 */
static void prune_if_due(struct offsite *offsite)
{
	const bool compacts = offsite->erased_ms > offsite->compacted_ms;
	char keep[sizeof("18446744073709551615h")];
	const char *const command[] = { "backup", "prune",
					"--thin", keep,
					"--yes",  compacts ? "--compact" : NULL,
					NULL };

	if (offsite_child_is_active(&offsite->prune) ||
	    flow_is_active(&offsite->compaction) ||
	    job_now_ms(&offsite->job) < offsite->prune_due_ms)
		return;
	(void)snprintf(keep, sizeof(keep), "%" PRIu64 "h", keep_hours(offsite));
	offsite->compacting_ms = compacts ? offsite->erased_ms : 0;
	offsite->prune_began_ms = job_now_ms(&offsite->job);
	offsite_child_start(&offsite->prune, command);
}

static void watch_prune(struct offsite *offsite)
{
	enum offsite_outcome outcome = offsite_child_poll(&offsite->prune);
	uint64_t now_ms = job_now_ms(&offsite->job);
	uint64_t took_ms = now_ms - offsite->prune_began_ms;

	if (outcome == OFFSITE_SUCCEEDED && offsite->compacting_ms != 0)
		flow_start(&offsite->compaction, &compacted_table, last_stored);
	if (outcome == OFFSITE_SUCCEEDED || outcome == OFFSITE_FAILED) {
		offsite->own.pruning = outcome == OFFSITE_SUCCEEDED
					       ? OFFSITE_PRUNING_WORKS
					       : OFFSITE_PRUNING_FAILS;
		offsite->prune_due_ms =
			now_ms + (took_ms * PRUNE_REST > PRUNE_MS
					  ? took_ms * PRUNE_REST
					  : PRUNE_MS);
	} else if (offsite_child_is_active(&offsite->prune) &&
		   took_ms > PRUNE_HANG_MS) {
		offsite->own.pruning = OFFSITE_PRUNING_FAILS;
		offsite_child_kill(&offsite->prune);
	}
}

/* ---- probing ---- */

/* While another node succeeds, the store works and the bucket is our own. */
static bool may_probe(const struct offsite *offsite)
{
	const struct offsite_report *best = offsite_best(offsite);

	if (offsite->own.node && offsite->is_elsewhere)
		return true;
	return offsite->own.node && offsite->own.state > OFFSITE_BLOCKED &&
	       offsite->own.last_ms > 0 && best != &offsite->own &&
	       best->state == OFFSITE_RUNNING;
}

static void end_probe(struct offsite *offsite, struct slice failure)
{
	buf_set(&offsite->unfit, failure);
	offsite->probe_due_ms = job_now_ms(&offsite->job) +
				(failure.len > 0 ? BACKOFF_MAX_MS : PROBE_MS);
}

static void forget_probe(struct offsite *offsite)
{
	offsite_child_kill(&offsite->probe);
	buf_clear(&offsite->unfit);
	offsite->probe_due_ms = 0;
}

static void watch_probe(struct offsite *offsite)
{
	static const char *const command[] = { "backup", "--probe", NULL };
	struct offsite_child *probe = &offsite->probe;
	enum offsite_outcome outcome = offsite_child_poll(probe);
	uint64_t now_ms = job_now_ms(&offsite->job);

	if (!may_probe(offsite)) {
		forget_probe(offsite);
	} else if (outcome == OFFSITE_SUCCEEDED) {
		offsite->has_found = true;
		end_probe(offsite, SLICE_LIT(""));
	} else if (outcome == OFFSITE_FAILED) {
		end_probe(offsite, buf_slice(&probe->errors));
	} else if (!offsite_child_is_active(probe)) {
		offsite->probe_began_ms = now_ms;
		if (now_ms >= offsite->probe_due_ms)
			offsite_child_start(probe, command);
	} else if (!probe->is_killed &&
		   now_ms - offsite->probe_began_ms > HANG_MS) {
		offsite_child_kill(probe);
		end_probe(offsite, SLICE_LIT("the store does not answer"));
	}
}

/* ---- the child that takes snapshots ---- */

static bool has_child(const struct offsite *offsite)
{
	return offsite_child_is_active(&offsite->backup) &&
	       !offsite->backup.is_killed;
}

static void start_child(struct offsite *offsite)
{
	char every[sizeof("18446744073709551615s")];
	const char *const command[] = { "backup", "--every", every, NULL };

	(void)snprintf(every, sizeof(every), "%" PRIu64 "s",
		       offsite->settings->every_ms / 1000);
	if (offsite->own.failures == 0)
		LOG_INFO("this node now takes the off-site backups");
	offsite->has_reported = offsite->has_failed = false;
	offsite->due_ms = offsite->started_ms = job_now_ms(&offsite->job);
	offsite->claimed_ms = offsite->own.last_ms;
	offsite_child_start(&offsite->backup, command);
}

static void kill_children(struct offsite *offsite)
{
	offsite_child_kill(&offsite->backup);
	offsite_child_kill(&offsite->prune);
}

static void back_off(struct offsite *offsite)
{
	offsite->resume_ms = job_now_ms(&offsite->job) +
			     backoff_ms(++offsite->own.failures, BACKOFF_MIN_MS,
					BACKOFF_MAX_MS);
}

static void note_complete(struct offsite *offsite, uint64_t began_ms)
{
	offsite->claimed_ms = offsite->taken_ms = began_ms;
	buf_clear(&offsite->problem);
	start_storing(offsite);
	prune_if_due(offsite);
}

/* An incomplete snapshot is no failure: another node's would be the same. */
static void on_backup_result(struct offsite_child *child, const json_t *result)
{
	struct offsite *offsite = container_of(child, struct offsite, backup);
	uint64_t began_ms = field_number(result, "began_ms");
	uint64_t next_ms = began_ms + offsite->settings->every_ms;
	uint64_t time_ms = node_time_ms(offsite->job.node);

	if (json_object_get(result, "damage")) {
		buf_clear(&offsite->damage);
		buf_add_str(&offsite->damage, field_string(result, "damage"));
		return;
	}
	if (json_object_get(result, "restorable_ms")) {
		note_restorable(offsite, field_number(result, "restorable_ms"));
		return;
	}
	offsite->has_reported = true;
	/* A child also reports progress while it waits for its next round. */
	if (!json_object_get(result, "complete")) {
		if (offsite->due_ms < job_now_ms(&offsite->job))
			offsite->due_ms = job_now_ms(&offsite->job);
		return;
	}
	offsite->due_ms = job_now_ms(&offsite->job);
	if (offsite->claimed_ms < offsite->own.last_ms)
		offsite->claimed_ms = offsite->own.last_ms;
	if (began_ms > time_ms)
		offsite->due_ms += offsite->settings->every_ms;
	else if (next_ms > time_ms)
		offsite->due_ms += next_ms - time_ms;
	offsite->has_failed = !json_object_get(result, "snapshot");
	if (!offsite->has_failed && offsite->own.failures > 0)
		LOG_INFO("this node takes the off-site backups again");
	offsite->own.failures =
		offsite->has_failed ? offsite->own.failures + 1 : 0;
	if (field_flag(result, "complete"))
		note_complete(offsite, began_ms);
	else if (child->errors.len > 0)
		set_problem(offsite, buf_slice(&child->errors));
	else
		set_problem(offsite, SLICE_LIT("the snapshot is incomplete"));
	buf_clear(&child->errors);
}

static uint64_t silence_ms(const struct offsite *offsite)
{
	uint64_t now_ms = job_now_ms(&offsite->job);

	return now_ms > offsite->due_ms ? now_ms - offsite->due_ms : 0;
}

static void watch_child(struct offsite *offsite)
{
	enum offsite_outcome outcome = offsite_child_poll(&offsite->backup);

	if (outcome == OFFSITE_SUCCEEDED || outcome == OFFSITE_FAILED) {
		/* A failed round has given the reason already. */
		if (!offsite->has_failed)
			set_problem(offsite,
				    buf_slice(&offsite->backup.errors));
		back_off(offsite);
	} else if (has_child(offsite) && silence_ms(offsite) > HANG_MS) {
		LOG_WARN("off-site backup: murderctl hangs, and is killed");
		offsite_child_kill(&offsite->backup);
		back_off(offsite);
	}
}

/* ---- the tick ---- */

static bool read_facts(struct offsite *offsite, struct facts *facts_r)
{
	const struct node *node = offsite->job.node;
	struct store_txn *txn;
	struct slice value;

	if (!node_read_begin(node, 0, &txn))
		return false;
	*facts_r = (struct facts){
		.is_backend = offsite_is_backend(txn, node->identity.node),
		.is_copy = node->identity.copy_of[0] ||
			   directory_setting_find(
				   txn, SLICE_LIT(COPY_SETTING_OF), &value),
	};
	read_last(offsite, txn, facts_r);
	read_erasures(offsite, txn);
	return node_read_end(&txn);
}

/* Else nodes that can read but not write would replace each other for ever. */
static bool has_proof(const struct offsite *offsite)
{
	return offsite->has_reported &&
	       (offsite->own.failures == 0 ||
		job_now_ms(&offsite->job) - offsite->started_ms >= PROOF_MS);
}

static enum offsite_state find_state(struct offsite *offsite,
				     const struct facts *facts,
				     const char **problem_r)
{
	*problem_r = NULL;
	offsite->is_elsewhere = false;
	if (facts->is_copy)
		return OFFSITE_COPY;
	if (offsite->job.node->outbound_off) {
		*problem_r = "outbound connections are off; see `murderctl "
			     "outbound enable`";
		return OFFSITE_BLOCKED;
	}
	/* After a typo, it would begin a second backup that no restore finds.
	 */
	offsite->is_elsewhere = !offsite->has_found && !has_child(offsite) &&
				offsite_others_have_snapshot(offsite) &&
				facts->has_other_address;
	if (offsite->is_elsewhere) {
		*problem_r =
			"backup.url differs from that of the last snapshot, "
			"and has no backup";
		return OFFSITE_BLOCKED;
	}
	if (!has_child(offsite))
		return offsite_child_is_active(&offsite->backup) ||
				       job_now_ms(&offsite->job) <
					       offsite->resume_ms
			       ? OFFSITE_FAILING
			       : OFFSITE_STANDBY;
	if (offsite->has_failed)
		return OFFSITE_FAILING;
	if (silence_ms(offsite) > STALL_MS) {
		*problem_r = "the snapshot makes no progress; the store or a "
			     "mail group does not answer";
		return OFFSITE_FAILING;
	}
	return has_proof(offsite) ? OFFSITE_RUNNING : OFFSITE_STARTING;
}

static void update_report(struct offsite *offsite, const struct facts *facts)
{
	struct offsite_report *own = &offsite->own;
	const char *problem;

	/* The clock was ahead then. */
	if (offsite->taken_ms >
	    node_time_ms(offsite->job.node) + TIME_TOLERANCE_MS)
		offsite->taken_ms = offsite->claimed_ms = 0;
	/* Another node has succeeded since. */
	if (facts->last_ms > own->last_ms && !offsite->is_lowered)
		buf_clear(&offsite->problem);
	own->node = offsite->job.node->identity.node;
	own->state = find_state(offsite, facts, &problem);
	own->every_ms = offsite->settings->every_ms;
	own->last_ms = find_last_ms(offsite, facts->last_ms);
	(void)snprintf(own->name, sizeof(own->name), "%s",
		       offsite->job.node->identity.name);
	(void)snprintf(own->problem, sizeof(own->problem), "%s",
		       problem ? problem : buf_cstr(&offsite->problem));
}

/*
 * A child that fails keeps what it has read of the bucket until another node's
 * has shown progress. A node listens before it starts its first.
 */
static void take_turn(struct offsite *offsite)
{
	const struct offsite_report *best = offsite_best(offsite);
	struct offsite_report *own = &offsite->own;

	if (own->state <= OFFSITE_BLOCKED) {
		kill_children(offsite);
	} else if (best != own && best->state == OFFSITE_RUNNING) {
		if (has_child(offsite))
			LOG_INFO("%s now takes the off-site backups",
				 best->name);
		if (has_child(offsite) && own->state == OFFSITE_FAILING)
			back_off(offsite);
		kill_children(offsite);
		buf_clear(&offsite->damage); /* that node reports it now */
	} else if (best == own && own->state == OFFSITE_STANDBY &&
		   job_now_ms(&offsite->job) - offsite->enabled_ms >=
			   OFFSITE_BELIEVED_MS / 2) {
		start_child(offsite);
		own->state = OFFSITE_STARTING;
	}
}

/* A child that takes over asks what has changed since the newest snapshot. */
static void keep_journals(const struct offsite *offsite)
{
	const struct node *node = offsite->job.node;
	struct store_txn *txn;

	for (unsigned i = 0; i < node->group_count; i++) {
		uint32_t group = node_group(node, i)->number;

		if (!node_read_begin(node, group, &txn))
			continue;
		changes_keep(txn, group, offsite->settings != NULL);
		store_end(&txn);
	}
}

static enum err tick(struct job *job)
{
	struct offsite *offsite = job->state;
	struct facts facts;

	keep_journals(offsite);
	watch_child(offsite);
	watch_prune(offsite);
	if (offsite->settings && read_facts(offsite, &facts) &&
	    facts.is_backend) {
		update_report(offsite, &facts);
		take_turn(offsite);
		offsite_send_report(offsite);
	} else {
		offsite->own.node = 0;
		kill_children(offsite);
	}
	watch_probe(offsite);
	return ERR_NONE;
}

static uint64_t tick_ms(struct job *job)
{
	const struct offsite *offsite = job->state;
	bool is_on = offsite->settings ||
		     offsite_child_is_active(&offsite->backup) ||
		     offsite_child_is_active(&offsite->prune) ||
		     offsite_child_is_active(&offsite->probe);

	return is_on ? OFFSITE_TICK_MS : 0;
}

/* ---- life ---- */

static bool is_same(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

/* A new child reads the bucket's indexes again, so most reloads keep it. */
static bool has_changed(const struct settings_backup *before,
			const struct settings_backup *now)
{
	const struct settings_bucket *a = &before->bucket;
	const struct settings_bucket *b = &now->bucket;

	return before->every_ms != now->every_ms || !is_same(a->url, b->url) ||
	       !is_same(a->credentials_file, b->credentials_file) ||
	       !is_same(a->key_file, b->key_file) ||
	       !is_same(a->ca_file, b->ca_file);
}

/* `event` is NULL at the start. */
static void load_settings(void *arg, const struct node_event *event unused_arg)
{
	struct offsite *offsite = arg;
	const struct settings_backup *before = offsite->settings;
	const struct settings_backup *now =
		&offsite->job.node->settings->backup;

	if (offsite->job.node->stopping || (!before && !now->bucket.url))
		return;
	if (!before || has_changed(before, now) ||
	    offsite->own.state == OFFSITE_FAILING)
		kill_children(offsite);
	offsite->settings = now->bucket.url ? now : NULL;
	offsite->resume_ms = 0;
	forget_probe(offsite);
	if (!before || !is_same(before->bucket.url, now->bucket.url)) {
		offsite->own = (struct offsite_report){ 0 };
		offsite->taken_ms = offsite->claimed_ms = 0;
		offsite->is_lowered = offsite->has_found = false;
		buf_clear(&offsite->damage);
		offsite->enabled_ms = job_now_ms(&offsite->job);
		offsite->prune_due_ms = offsite->enabled_ms + PRUNE_FIRST_MS;
		buf_clear(&offsite->problem);
	}
	job_run_within(&offsite->job, 0);
}

static void offsite_init(struct job *job)
{
	struct offsite *offsite = job->state;
	struct node *node = job->node;

	offsite->backup =
		(struct offsite_child){ .node = node,
					.name = "off-site backup",
					.on_result = on_backup_result };
	offsite->prune = (struct offsite_child){ .node = node,
						 .name = "off-site prune",
						 .on_result = on_prune_result };
	offsite->probe = (struct offsite_child){ .node = node,
						 .name = "off-site probe" };
	flow_init(&offsite->flow, node, node->main, offsite);
	flow_init(&offsite->compaction, node, node->main, offsite);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, load_settings,
		       offsite);
	load_settings(offsite, NULL);
}

static void stop_children(struct job *job)
{
	struct offsite *offsite = job->state;

	kill_children(offsite);
	forget_probe(offsite);
}

static bool offsite_is_busy(struct job *job)
{
	const struct offsite *offsite = job->state;

	return flow_is_active(&offsite->flow) ||
	       flow_is_active(&offsite->compaction) ||
	       offsite_child_is_busy(&offsite->backup) ||
	       offsite_child_is_busy(&offsite->prune) ||
	       offsite_child_is_busy(&offsite->probe);
}

static void offsite_fini(struct job *job)
{
	struct offsite *offsite = job->state;

	offsite_child_fini(&offsite->backup);
	offsite_child_fini(&offsite->prune);
	offsite_child_fini(&offsite->probe);
	buf_fini(&offsite->unfit);
	buf_fini(&offsite->damage);
	buf_fini(&offsite->problem);
	mem_free(offsite->others);
}

const struct job_type offsite_job = {
	.name = "offsite-backup",
	JOB_STATE(struct offsite),
	.run = tick,
	.first_ms = JOB_NEVER,
	.period_ms = tick_ms,
	.init = offsite_init,
	.stop = stop_children,
	.is_busy = offsite_is_busy,
	.fini = offsite_fini,
};
