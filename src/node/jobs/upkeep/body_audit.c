/*
 * The audit of a node's bodies (body_audit.h). This file watches the store, and
 * gives each group (group_audit.h) its work.
 *
 * The job advances the groups. A flow beside it looks at the store, which may
 * take long: at the start, after news, and every PROBE_MS.
 *
 * SURVEY runs if a file has changed, and CHECKPOINT if a body is damaged: the
 * index must still know that after a crash. A step that fails is repeated after
 * the next probe.
 *
 * A disk may accept a new copy and fail to read that too. After read errors the
 * node therefore stays unverified until PROBE has read some of the new copies.
 */
#include "node/jobs/upkeep/body_audit.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "node/core/body_volume.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/audit_file.h"
#include "node/jobs/upkeep/group_audit.h"
#include "node/jobs/upkeep/read_check.h"
#include "raft/replica/replica_report.h"
#include "raft/replica/replica_witness.h"
#include "store/bodies/body_damage.h"
#include "store/bodies/index_rebuild.h"

#define TICK_MS 250
#define PROBE_MS 5000

/* Sets the tokens of this file apart from those of the planner. */
#define OWN_TOKEN (1ull << 63)

struct body_audit {
	struct job job;
	struct list groups; /* struct group_audit, of retired replicas too */
	struct audit_turn turn;
	struct flow flow; /* looks at the store */
	bool loaded;
	bool suspicious; /* of all groups, until the steps have ended */
	bool survey_due;
	bool checkpoint_due;
	bool reads_unproven;
	bool reads_fail;
	uint64_t probe_at_ms;

	/* A worker's during LOAD and PROBE. */
	struct audit_file file;
	bool saves;
	bool files_changed;
	struct body_damage damage;
	struct body_sample sample; /* bodies that had read errors */
	bool sample_repaired;      /* before this probe began */
	bool sample_fails;

	struct body_survey survey;
};

enum {
	READ,
	LOADED,
	PROBED,
	SURVEY,
	CHECKPOINT,
	CHECKPOINTED
};

static void advance(struct body_audit *audit);

/* ---- the groups ---- */

static struct group_audit *audit_of(struct body_audit *audit,
				    struct node_group *group)
{
	if (!group->audit) {
		group->audit = group_audit_new(group, &audit->turn);
		list_append(&audit->groups, &group->audit->link);
	}
	return group->audit;
}

static struct group_audit *audit_at(struct body_audit *audit, unsigned place)
{
	return audit_of(audit, node_group(audit->job.node, place));
}

static bool store_is_suspect(const struct body_audit *audit)
{
	struct body_stats stats;

	if (MUTANT("damage_unrecorded"))
		return false;
	body_store_get_stats(audit->job.node->bodies, &stats);
	return audit->suspicious || stats.parked ||
	       body_damage_is_pending(audit->job.node->bodies);
}

/* One of two voters reads its bodies (replica_report.h). */
static void check_for_replica(struct body_audit *audit,
			      struct group_audit *group)
{
	uint64_t due = replica_read_check_due(group->replica);

	if (due && read_check_ask(group->group, due | OWN_TOKEN) &&
	    !store_is_suspect(audit) && !group_audit_suspects(group))
		replica_read_check_done(group->replica, due);
}

static void advance_groups(struct body_audit *audit)
{
	bool suspect = body_census_is_pending(audit->job.node->bodies) ||
		       store_is_suspect(audit) || audit->reads_unproven;

	for (unsigned i = 1; i < audit->job.node->group_count; i++) {
		struct group_audit *group = audit_at(audit, i);

		if (!index_is_absent(audit->job.node->bodies))
			group_audit_advance(group);
		replica_set_unverified(group->replica,
				       suspect || group_audit_suspects(group));
		check_for_replica(audit, group);
	}
}

static void turn_ended(struct audit_turn *turn)
{
	advance(container_of(turn, struct body_audit, turn));
}

void body_audit_reads_ended(struct node_group *group, bool lacks)
{
	struct body_audit *audit = group->node->audit;

	if (lacks)
		group_audit_add_all(audit_of(audit, group));
	advance(audit);
}

static void fetch_failed(void *arg, const struct courier_fetch *fetch,
			 bool scrub)
{
	struct body_audit *audit = arg;
	struct node_group *group =
		node_group_find(audit->job.node, fetch->group);

	if (!group)
		return;
	if (scrub || fetch->err == ERR_MISSING_BODY)
		group_audit_add(audit_of(audit, group), &fetch->hash,
				AUDIT_NOT_FOUND);
	else if (fetch->err == ERR_UNAVAILABLE)
		group_audit_add(audit_of(audit, group), &fetch->hash,
				AUDIT_UNREACHABLE);
}

/* ---- the steps ---- */

static bool is_repaired(struct body_audit *audit)
{
	for (unsigned i = 1; i < audit->job.node->group_count; i++)
		if (group_audit_suspects(audit_at(audit, i)) ||
		    replica_has_damage(audit_at(audit, i)->replica))
			return false;
	return !store_is_suspect(audit);
}

static void sample_prepare(struct body_audit *audit)
{
	const struct body_sample *news = &audit->damage.unreadable;
	struct body_sample *sample = &audit->sample;

	if (!audit->reads_unproven)
		sample->count = 0;
	for (unsigned i = 0; i < news->count && sample->count < BODY_SAMPLE_MAX;
	     i++)
		sample->hashes[sample->count++] = news->hashes[i];
	audit->reads_unproven = sample->count > 0;
	audit->sample_repaired = news->count == 0 && is_repaired(audit);
}

static bool sample_fails(const struct body_audit *audit)
{
	for (unsigned i = 0; i < audit->sample.count; i++)
		if (body_read_fails(audit->job.node->bodies,
				    &audit->sample.hashes[i]))
			return true;
	return false;
}

static struct flow_next probed(struct flow *flow)
{
	struct body_audit *audit = flow->owner;
	const struct body_damage *damage = &audit->damage;

	for (unsigned i = 1; i < audit->job.node->group_count; i++) {
		struct group_audit *group = audit_at(audit, i);

		if (damage->widespread)
			group_audit_add_all(group);
		for (unsigned n = 0; n < damage->count; n++)
			group_audit_add(group, &damage->suspects[n],
					AUDIT_DAMAGED);
	}
	audit->reads_fail = audit->sample_fails;
	if (audit->sample_repaired && !audit->sample_fails)
		audit->reads_unproven = false;
	audit->survey_due |= audit->files_changed;
	audit->checkpoint_due |= damage->widespread || damage->count > 0;
	return flow_go(flow, SURVEY);
}

/* A suspect may have been fetched since, or its read error has passed. */
static enum err probe(struct flow *flow)
{
	struct body_audit *audit = flow->owner;
	struct body_store *store = audit->job.node->bodies;
	struct body_damage *damage = &audit->damage;
	unsigned kept = 0;

	for (unsigned i = 0; i < damage->count; i++)
		if (body_check(store, &damage->suspects[i]) != ERR_NONE)
			damage->suspects[kept++] = damage->suspects[i];
	damage->count = kept;
	audit->sample_fails = sample_fails(audit);
	audit->files_changed = body_damage_probe(store);
	if (audit->saves)
		audit_file_write(audit->job.node, &audit->file);
	return ERR_NONE;
}

/* Until the file says so, each start as a witness counts as the first. */
static bool was_witness(struct body_audit *audit)
{
	bool any = false;

	for (unsigned i = 1; i < audit->job.node->group_count; i++) {
		if (audit_at(audit, i)->unread)
			return false;
		any |= audit_at(audit, i)->was_witness;
	}
	return any;
}

static bool probe_is_due(struct body_audit *audit)
{
	return job_now_ms(&audit->job) >= audit->probe_at_ms ||
	       (audit->reads_unproven && !audit->reads_fail &&
		is_repaired(audit)) ||
	       audit->file.was_witness != was_witness(audit) ||
	       body_damage_is_pending(audit->job.node->bodies);
}

static enum err load(struct flow *flow)
{
	struct body_audit *audit = flow->owner;

	audit_file_read(flow->node, &audit->file);
	return ERR_NONE;
}

static struct flow_next load_or_probe(struct flow *flow)
{
	struct body_audit *audit = flow->owner;
	struct node *node = flow->node;
	const struct audit_file before = audit->file;

	if (!audit->loaded)
		return flow_on_pool(flow, load, LOADED);
	audit->probe_at_ms =
		job_now_ms(&audit->job) + TUNED(body_probe_ms, PROBE_MS);
	body_damage_take(node->bodies, &audit->damage);
	audit->suspicious |=
		audit->damage.widespread || audit->damage.count > 0;
	sample_prepare(audit);
	audit->file.scrub = repair_scrub_progress(node->repair);
	audit->file.was_witness = was_witness(audit);
	audit->saves = audit->file.was_witness != before.was_witness ||
		       (!node->awaits_upgrade &&
			audit->file.scrub.checked != before.scrub.checked);
	return flow_on_pool(flow, probe, PROBED);
}

static struct flow_next loaded(struct flow *flow)
{
	struct body_audit *audit = flow->owner;
	struct node *node = flow->node;
	struct audit_file *file = &audit->file;

	audit->loaded = true;
	audit->suspicious =
		file->clean_start == 0 ||
		file->clean_start + 1 != node_start_count(node) ||
		file->fingerprint != body_fingerprint_at_open(node->bodies);
	file->clean_start = 0;
	if (audit->suspicious && node->identity.ready && !node->is_witness)
		LOG_INFO("checking that each message has its body");
	else if (!audit->suspicious)
		LOG_INFO("the body index is as the last stop left it");
	for (unsigned i = 1; i < node->group_count; i++) {
		struct group_audit *group = audit_at(audit, i);

		group->was_witness |= file->was_witness;
		group->unread &= !file->was_witness;
		if (audit->suspicious && group->group->reopened)
			group_audit_add_all(group);
	}
	repair_scrub_resume(node->repair, &file->scrub);
	return flow_go(flow, SURVEY);
}

static void surveyed(struct body_survey *survey)
{
	struct body_audit *audit = survey->owner;

	audit->survey_due = survey->err != ERR_NONE;
	if (audit->files_changed) /* a file may also have come back */
		repair_wake(audit->job.node->repair);
	flow_resume(&audit->flow, ERR_NONE);
}

static struct flow_next survey(struct flow *flow)
{
	struct body_audit *audit = flow->owner;

	if (!audit->survey_due || audit->job.is_stopped)
		return flow_go(flow, CHECKPOINT);
	audit->survey = (struct body_survey){
		.home = flow->home,
		.owner = audit,
		.sample = !audit->survey.owner, /* the first since the start */
	};
	body_survey(flow->node->bodies, &audit->survey, surveyed);
	return flow_wait(CHECKPOINT);
}

static struct flow_next checkpoint(struct flow *flow)
{
	const struct body_audit *audit = flow->owner;

	if (!audit->checkpoint_due || audit->job.is_stopped)
		return flow_end(flow, ERR_NONE);
	return flow_checkpoint_bodies(flow, CHECKPOINTED);
}

static struct flow_next checkpointed(struct flow *flow)
{
	struct body_audit *audit = flow->owner;

	audit->checkpoint_due = false;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the store", load_or_probe, THEN(LOADED, PROBED),
		   WAITS_LONG },
	[LOADED] = { "judge the last stop", loaded, THEN(SURVEY) },
	[PROBED] = { "hand out the damage", probed, THEN(SURVEY) },
	[SURVEY] = { "survey the files", survey, THEN(CHECKPOINT), WAITS_LONG },
	[CHECKPOINT] = { "checkpoint the index", checkpoint, THEN(CHECKPOINTED),
			 WAITS_LONG },
	[CHECKPOINTED] = { "note that", checkpointed, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the body audit", steps);

static void steps_ended(struct flow *flow)
{
	struct body_audit *audit = flow->owner;

	audit->suspicious = audit->survey_due;
	advance(audit);
}

static void advance(struct body_audit *audit)
{
	if (audit->turn.stopped)
		return;
	if (!flow_is_active(&audit->flow) &&
	    (!audit->loaded || probe_is_due(audit)))
		flow_start(&audit->flow, &table, steps_ended);
	advance_groups(audit);
}

/* ---- for other services ---- */

void body_audit_request(struct body_audit *audit, uint32_t group)
{
	struct node_group *found = node_group_find(audit->job.node, group);

	if (found)
		group_audit_add_all(audit_of(audit, found));
	advance(audit);
}

uint64_t body_audit_read_index(struct body_audit *audit, uint32_t group,
			       uint64_t token)
{
	struct node_group *found = node_group_find(audit->job.node, group);
	struct group_audit *own;
	uint64_t index;

	if (!found || group == 0)
		return 0;
	own = audit_of(audit, found);
	if (own->was_witness || audit->job.node->is_witness)
		return 0;
	index = read_check_ask(found, token);
	if (store_is_suspect(audit) || group_audit_suspects(own) ||
	    replica_has_damage(own->replica))
		return 0;
	return index;
}

bool body_audit_is_checking(const struct body_audit *audit,
			    const struct node_group *group,
			    unsigned *permille_r)
{
	if (group->number != 0 && audit->job.node->is_witness)
		return group->audit ? group->audit->unread : group->reopened;
	return read_check_progress(group, permille_r);
}

bool body_audit_is_settled(struct body_audit *audit)
{
	advance(audit);
	for (unsigned i = 1; i < audit->job.node->group_count; i++)
		if (group_audit_suspects(audit_at(audit, i)))
			return false;
	return !store_is_suspect(audit);
}

bool body_audit_has_damage(struct body_audit *audit)
{
	advance(audit);
	return !is_repaired(audit) || audit->reads_unproven;
}

bool body_audit_is_working(const struct body_audit *audit)
{
	return flow_is_active(&audit->flow) || audit->turn.taken;
}

uint64_t body_audit_count(const struct body_audit *audit)
{
	const struct node *node = audit->job.node;
	struct repair_status repair;
	uint64_t count = 0;

	repair_get_status(node->repair, &repair);
	for (unsigned i = 1; i < node->group_count; i++) {
		const struct group_audit *group = node_group(node, i)->audit;

		/* A former witness lacks bodies without being damaged. */
		if (group && group->was_witness && !repair.failing)
			continue;
		if (group && group->found_damage &&
		    replica_has_damage(group->replica))
			count += replica_missing(group->replica);
	}
	return count;
}

void body_audit_describe(const struct body_audit *audit, struct buf *out)
{
	uint64_t count = body_audit_count(audit);
	struct buf path = { 0 };

	body_volume_path(audit->job.node->settings, &path);
	if (count > 0)
		buf_printf(out,
			   "message bodies are missing or damaged (%" PRIu64
			   " in %s)",
			   count, buf_cstr(&path));
	else if (audit->reads_fail)
		buf_printf(out,
			   "the disk fails to read message bodies, even new "
			   "copies (I/O errors in %s)",
			   buf_cstr(&path));
	buf_fini(&path);
}

/* ---- the job ---- */

static enum err tick(struct job *job)
{
	advance(job->state);
	return ERR_NONE;
}

static void init(struct job *job)
{
	struct body_audit *audit = job->state;
	struct node *node = job->node;

	node->audit = audit;
	audit->suspicious = true;
	audit->survey_due = true;
	audit->turn.ended = turn_ended;
	list_init(&audit->groups);
	flow_init(&audit->flow, node, node->main, audit);
	repair_on_failure(node->repair, fetch_failed, audit);
	job_run_within(job, 0);
}

static void stop(struct job *job)
{
	struct body_audit *audit = job->state;

	audit->turn.stopped = true;
	audit->survey.stop = true;
}

static bool is_busy(struct job *job)
{
	const struct body_audit *audit = job->state;

	return flow_is_active(&audit->flow) || audit->turn.active > 0;
}

/* The node may be a full one at its next start, and must then be audited. */
static bool has_witness_replica(const struct node *node)
{
	for (unsigned i = 1; i < node->group_count; i++)
		if (replica_is_witness(node_group(node, i)->replica))
			return true;
	return false;
}

static void save(struct body_audit *audit)
{
	struct node *node = audit->job.node;
	struct audit_file *file = &audit->file;

	if (node->awaits_upgrade)
		return;
	file->scrub = repair_scrub_progress(node->repair);
	if (!body_fingerprint_at_close(node->bodies, &file->fingerprint) &&
	    !body_audit_has_damage(audit) && !has_witness_replica(node))
		file->clean_start = node_start_count(node);
	audit_file_write(node, file);
}

static void fini(struct job *job)
{
	struct body_audit *audit = job->state;
	struct list *link;

	if (audit->loaded && audit->job.node->stopped)
		save(audit);
	while ((link = list_take(&audit->groups)))
		group_audit_free(LIST_ENTRY(link, struct group_audit, link));
}

const struct job_type body_audit_job = {
	.name = "body-audit",
	JOB_STATE(struct body_audit),
	.run = tick,
	.every_ms = TICK_MS,
	.is_basic = true,
	.init = init,
	.stop = stop,
	.is_busy = is_busy,
	.fini = fini,
};
