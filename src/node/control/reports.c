/*
 * Reports: this node's own, and those of the others.
 *
 * Happy path: the job runs, the state of each replica here is put together
 * (of those that lead with the configuration of their group), encoded into as
 * many messages as it takes, told to all from the log loop; what comes is kept
 * by node and group, with the time at which it came.
 *
 * Failures: none that matter. What is lost comes again half a second later,
 * and what is old is not believed.
 */
#include "node/control/reports.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/version.h"
#include "cluster/directory/directory.h"
#include "cluster/plan/report.h"
#include "node/control/file_watch.h"
#include "node/flow/job.h"
#include "raft/replica/replica_member.h"
#include "raft/replica/replica_report.h"
#include "raft/apply/scrub.h"
#include "raft/apply/slots.h"
#include "node/control/damage_watch.h"
#include "raft/replica/divergence/divergence.h"
#include "raft/replica/replica_import.h"
#include "node/core/node_peers.h"
#include "node/control/manager.h"
#include "node/jobs/upkeep/body_audit.h"
#include "node/control/topology.h"
#include "node/core/node_read.h"

/* A leader that said nothing for so long is not known to lead. */
#define LEADER_BELIEVED_MS REPORTS_BELIEVED_MS

/* The reports of the old and the new leader are at most so far apart. */
#define HAND_OVER_MS (UINT64_C(3) * REPORTS_MS)

/*
 * The least time between two reports that changes cause. A report lists all
 * replicas of the node, so each of them adds a millisecond.
 */
#define REPORTS_GAP_MS 10

/* Nodes of which something is kept: more than can have links. */
#define NODES_MAX (2 * PEERS_MAX)

struct kept_group {
	struct report_group report; /* its servers are owned */
	uint64_t at_ms;
	uint64_t resigned_ms; /* its first report after leading; 0: none */
};

struct kept_node {
	uint32_t node;
	uint32_t feature_level;
	char version[VERSION_TEXT_MAX + 1];
	uint64_t at_ms; /* monotonic; the newest message */
	struct kept_group *groups;
	size_t count;
};

struct reports {
	struct job job;
	reports_hold *holds; /* may be NULL */
	bool has_news;       /* that the next report carries */
	uint64_t sent_ms;
	uint64_t began_ms;
	struct kept_node *nodes;
	size_t count;
};

/* ---- keeping ---- */

static struct kept_node *node_find(const struct reports *reports, uint32_t node)
{
	for (size_t i = 0; i < reports->count; i++)
		if (reports->nodes[i].node == node)
			return &reports->nodes[i];
	return NULL;
}

static struct kept_node *node_get(struct reports *reports, uint32_t node)
{
	struct kept_node *kept = node_find(reports, node);

	if (kept)
		return kept;
	if (reports->count == NODES_MAX)
		return NULL;
	reports->nodes = mem_realloc(reports->nodes,
				     (reports->count + 1) * sizeof(*kept));
	kept = &reports->nodes[reports->count++];
	*kept = (struct kept_node){ .node = node };
	return kept;
}

static struct kept_group *group_get(struct kept_node *node, uint32_t group)
{
	struct kept_group *kept;

	for (size_t i = 0; i < node->count; i++)
		if (node->groups[i].report.group == group)
			return &node->groups[i];
	node->groups =
		mem_realloc(node->groups, (node->count + 1) * sizeof(*kept));
	kept = &node->groups[node->count++];
	*kept = (struct kept_group){ .report.group = group };
	return kept;
}

/* Indexes move with every write, so they are no news. */
static bool is_news(const struct report_group *before,
		    const struct report_group *now)
{
	return before->raft_id != now->raft_id || before->flags != now->flags ||
	       before->config_index != now->config_index ||
	       before->feature_level != now->feature_level ||
	       (before->missing_bodies > 0 && now->missing_bodies == 0);
}

static void keep(struct reports *reports, const struct report *report)
{
	struct kept_node *node = node_get(reports, report->node);
	uint64_t now = job_now_ms(&reports->job);
	bool news = false;

	if (!node)
		return;
	node->at_ms = now;
	if (node->feature_level != report->feature_level)
		node->version[0] = '\0';
	node->feature_level = report->feature_level;
	for (size_t i = 0; i < report->group_count; i++) {
		const struct report_group *from = &report->groups[i];
		struct kept_group *kept = group_get(node, from->group);
		size_t octets = from->server_count * sizeof(*from->servers);

		news |= is_news(&kept->report, from);
		if (kept->report.flags & ~from->flags & REPORT_LEADS)
			kept->resigned_ms = now;
		mem_free(kept->report.servers);
		kept->report = *from;
		kept->report.servers = mem_alloc(octets + 1);
		if (octets)
			memcpy(kept->report.servers, from->servers, octets);
		kept->at_ms = now;
	}
	manager_notify(reports->job.node->manager, news);
}

void reports_take(struct reports *reports, uint32_t node, struct slice octets)
{
	struct arena arena = { 0 };
	struct report report;
	enum err err = report_decode(octets, &arena, &report);

	if (!err && report.node == node)
		keep(reports, &report);
	else
		LOG_WARN("cannot decode a status report from node %u", node);
	arena_fini(&arena);
}

void reports_take_version(struct node *node, uint32_t from, struct slice text)
{
	struct kept_node *kept = node_find(node->reports, from);

	if (!kept || text.len == 0 || text.len > VERSION_TEXT_MAX)
		return;
	memcpy(kept->version, text.data, text.len);
	kept->version[text.len] = '\0';
}

/* ---- this node's own ---- */

static void add_configuration(struct replica *replica, struct report_group *out,
			      struct arena *arena)
{
	struct replica_conf *conf = arena_alloc(arena, sizeof(*conf));

	replica_get_conf(replica, conf);
	out->config_index = conf->index;
	out->voters_index = conf->index; /* at the latest */
	if (conf->committed)
		out->flags |= REPORT_CONFIG_COMMITTED;
	out->servers =
		arena_zalloc(arena, conf->count + 1, sizeof(*out->servers));
	out->server_count = conf->count;
	for (unsigned i = 0; i < conf->count; i++) {
		enum replica_role role = conf->servers[i].role;

		out->servers[i].raft_id = conf->servers[i].raft_id;
		out->servers[i].vote = role == REPLICA_VOTER ? REPORT_VOTE_VOTER
				       : role == REPLICA_STANDBY
					       ? REPORT_VOTE_STANDBY
					       : REPORT_VOTE_SPARE;
	}
}

/* What the replica's own report says, which the group's leader gets too. */
static void add_health(struct replica *replica, uint64_t raft_id,
		       struct report_group *out, struct arena *arena)
{
	struct replica_health *health =
		arena_zalloc(arena, COMPAT_SERVERS_MAX, sizeof(*health));
	unsigned count =
		replica_get_health(replica, health, COMPAT_SERVERS_MAX);

	for (unsigned i = 0; i < count; i++) {
		const struct replica_report *report = &health[i].report;

		if (health[i].raft_id != raft_id)
			continue;
		out->applied_index = report->applied;
		out->frontier = report->frontier;
		out->missing_bodies = report->missing;
		if (report->importing)
			out->flags |= REPORT_IMPORTING;
		if (report->full)
			out->flags |= REPORT_FULL;
		if (report->stalls)
			out->flags |= REPORT_STALLS;
		if (report->importing && report->import_total)
			out->permille = (uint32_t)(report->import_done * 1000 /
						   report->import_total);
	}
}

/* What stands in the group's state. */
static void add_state(struct replica *replica, struct report_group *out)
{
	struct store_txn *txn;
	struct scrub scrub;
	bool good;

	if (!node_read_replica(replica, &txn))
		return;
	out->feature_level = slots_feature_level(txn);
	scrub_get(txn, &scrub);
	good = node_read_end(&txn);
	if (!good || scrub.last.index == 0)
		return;
	out->flags |= REPORT_SCRUBBED;
	out->scrub_index = scrub.last.index;
	out->scrub_hash = scrub.last.hash;
}

/*
 * The planner replaces a parked replica. A diverged one needs its log until it
 * is saved, and the directory keeps its raft id for the next start.
 */
static bool must_stay(const struct node_group *group)
{
	enum divergence divergence = replica_divergence(group->replica);

	return divergence == DIVERGENCE_SAVING ||
	       (divergence == DIVERGENCE_SAVED && group->number == 0);
}

void reports_set_hold(struct reports *reports, reports_hold *holds)
{
	reports->holds = holds;
}

static void add_group(const struct reports *reports,
		      const struct node_group *group, struct report *report,
		      struct arena *arena)
{
	struct replica *replica = atomic_load(&group->replica);
	struct report_group *out = &report->groups[report->group_count];
	struct replica_status status;

	if (!replica)
		return;
	report->group_count++;
	replica_get_status(replica, &status);
	out->group = group->number;
	out->raft_id = group->raft_id;
	out->applied_index = status.applied_index;
	if (status.parked) {
		out->flags |=
			must_stay(group) ? REPORT_IMPORTING : REPORT_PARKED;
		return;
	}
	out->term = status.term;
	/* Without tables, nothing can go on from its log (survey.h). */
	if (!replica_is_rebuilding(replica)) {
		out->last_index = status.last_index;
		out->last_term = status.last_term;
	}
	add_health(replica, group->raft_id, out, arena);
	add_state(replica, out);
	if (!(out->flags & REPORT_IMPORTING) &&
	    body_audit_is_checking(group->node->audit, group, &out->permille))
		out->permille++;
	if (damage_watch_suspects(group) ||
	    file_watch_problem(group->node).len > 0)
		out->frontier = 0; /* it is no complete copy */
	if (!status.leader || (reports->holds && reports->holds(group)))
		return;
	out->flags |= REPORT_LEADS;
	add_configuration(replica, out, arena);
}

typedef void tell_peers(struct node *node, uint32_t to, enum told_kind kind,
			struct slice octets);

static void send(struct reports *reports, const struct report *report,
		 tell_peers *tell)
{
	struct buf octets = { 0 };
	size_t first = 0;

	do {
		size_t count = report_encode(report, first, &octets);

		tell(reports->job.node, 0, TOLD_REPORT, buf_slice(&octets));
		buf_clear(&octets);
		first += count ? count : report->group_count;
	} while (first < report->group_count);
	buf_fini(&octets);
}

static void report_by(struct reports *reports, tell_peers *tell)
{
	struct node *node = reports->job.node;
	unsigned count = atomic_load(&node->group_count);
	struct arena arena = { 0 };
	struct report report = {
		.node = node->identity.node,
		.feature_level = own_feature_level(),
	};

	report.groups = arena_zalloc(&arena, count, sizeof(*report.groups));
	for (unsigned i = 0; i < count; i++)
		add_group(reports, node_group(node, i), &report, &arena);
	keep(reports, &report);
	send(reports, &report, tell);
	reports_take_version(node, report.node, SLICE_LIT(PACKAGE_VERSION));
	tell(node, 0, TOLD_VERSION, SLICE_LIT(PACKAGE_VERSION));
	arena_fini(&arena);
}

void reports_now(struct reports *reports)
{
	report_by(reports, node_peers_tell);
}

/* ---- asking ---- */

uint64_t reports_leader(const struct reports *reports, uint32_t group)
{
	uint64_t now = job_now_ms(&reports->job);
	uint64_t leader = 0;
	uint64_t term = 0;

	for (size_t n = 0; n < reports->count; n++) {
		const struct kept_node *node = &reports->nodes[n];

		for (size_t i = 0; i < node->count; i++) {
			const struct kept_group *kept = &node->groups[i];

			if (kept->report.group != group ||
			    !(kept->report.flags & REPORT_LEADS) ||
			    kept->report.term < term ||
			    now - kept->at_ms > LEADER_BELIEVED_MS)
				continue;
			leader = kept->report.raft_id;
			term = kept->report.term;
		}
	}
	return leader;
}

uint64_t reports_listened_ms(const struct reports *reports)
{
	return job_now_ms(&reports->job) - reports->began_ms;
}

uint64_t reports_age_ms(const struct reports *reports, uint32_t node)
{
	for (size_t i = 0; i < reports->count; i++)
		if (reports->nodes[i].node == node)
			return job_now_ms(&reports->job) -
			       reports->nodes[i].at_ms;
	return UINT64_MAX;
}

static void fill_replica(const struct kept_group *kept,
			 struct plan_replica *replica)
{
	const struct report_group *report = &kept->report;

	replica->open = true;
	replica->parked = (report->flags & REPORT_PARKED) != 0;
	replica->importing = (report->flags & REPORT_IMPORTING) != 0;
	replica->full = (report->flags & REPORT_FULL) != 0;
	replica->stalls = (report->flags & REPORT_STALLS) != 0;
	replica->import_permille = replica->importing ? report->permille : 0;
	replica->checking = !replica->importing && report->permille > 0;
	replica->check_permille = replica->checking ? report->permille - 1 : 0;
	replica->applied_index = report->applied_index;
	replica->frontier = report->frontier;
	replica->missing_bodies = report->missing_bodies;
	replica->scrub_index = report->scrub_index;
	replica->scrub_hash = report->scrub_hash;
}

static enum plan_vote plan_vote_of(enum report_vote vote)
{
	switch (vote) {
	case REPORT_VOTE_SPARE:
		return PLAN_VOTE_SPARE;
	case REPORT_VOTE_STANDBY:
		return PLAN_VOTE_STANDBY;
	case REPORT_VOTE_VOTER:
		return PLAN_VOTE_VOTER;
	}
	return PLAN_VOTE_NONE;
}

static void fill_leader(const struct report_group *report,
			struct plan_group *group, struct arena *arena)
{
	group->leader = report->raft_id;
	group->last_index = report->last_index;
	group->config_index = report->config_index;
	group->config_committed =
		(report->flags & REPORT_CONFIG_COMMITTED) != 0;
	group->voters_index = report->voters_index;
	group->feature_level = report->feature_level;
	for (size_t i = 0; i < report->server_count; i++) {
		const struct report_server *server = &report->servers[i];

		plan_replica_get(group, server->raft_id, arena)->vote =
			plan_vote_of(server->vote);
	}
}

/* The report of this very replica; NULL: none, or too old. */
static const struct kept_group *kept_find(const struct reports *reports,
					  uint32_t group, uint64_t raft_id)
{
	uint64_t now = job_now_ms(&reports->job);

	for (size_t n = 0; n < reports->count; n++) {
		const struct kept_node *node = &reports->nodes[n];

		for (size_t i = 0; i < node->count; i++) {
			const struct kept_group *kept = &node->groups[i];

			if (kept->report.group == group &&
			    kept->report.raft_id == raft_id &&
			    now - kept->at_ms < LEADER_BELIEVED_MS)
				return kept;
		}
	}
	return NULL;
}

bool reports_find(const struct reports *reports, uint32_t group,
		  uint64_t raft_id, struct report_group *report_r)
{
	const struct kept_group *kept = kept_find(reports, group, raft_id);

	if (!kept)
		return false;
	*report_r = kept->report;
	report_r->servers = NULL;
	report_r->server_count = 0;
	return true;
}

static void fill_group(const struct reports *reports, struct plan_group *group,
		       struct arena *arena)
{
	uint64_t leader = reports_leader(reports, group->group);
	const struct kept_group *kept =
		kept_find(reports, group->group, leader);

	if (kept)
		fill_leader(&kept->report, group, arena);
	for (unsigned i = 0; i < group->replica_count; i++) {
		kept = kept_find(reports, group->group,
				 group->replicas[i].raft_id);
		if (!kept)
			continue;
		fill_replica(kept, &group->replicas[i]);
		if (leader == 0 && kept->resigned_ms != 0 &&
		    !group->replicas[i].parked &&
		    job_now_ms(&reports->job) - kept->resigned_ms <
			    HAND_OVER_MS)
			group->hands_over = true;
	}
}

static void fill_release(const struct reports *reports,
			 struct plan_member *member, struct arena *arena)
{
	const struct kept_node *kept = node_find(reports, member->node);

	if (!kept)
		return;
	member->supported_level = kept->feature_level;
	if (kept->version[0])
		member->version = arena_slice(arena, slice_str(kept->version));
}

void reports_fill(const struct reports *reports, struct plan_cluster *cluster,
		  uint64_t since_ms, struct arena *arena)
{
	uint64_t watched = job_now_ms(&reports->job) - since_ms;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		struct plan_member *member = &cluster->members[i];
		uint64_t age = reports_age_ms(reports, member->node);

		member->silent_ms = age < watched ? age : watched;
		fill_release(reports, member, arena);
		member->links = topology_copy_report(
			reports->job.node->topology, member->node, arena);
	}
	for (unsigned i = 0; i < cluster->group_count; i++)
		fill_group(reports, &cluster->groups[i], arena);
}

/* ---- the job ---- */

static enum err report_if_due(struct job *job)
{
	struct reports *reports = job->state;
	uint64_t since = job->began_ms - reports->sent_ms;
	uint64_t gap = REPORTS_GAP_MS + atomic_load(&job->node->group_count);

	if (gap > REPORTS_MS)
		gap = REPORTS_MS;
	reports->has_news |= job->was_woken;
	if (reports->has_news && since < gap) {
		job_run_within(job, gap - since);
		return ERR_NONE;
	}
	reports->sent_ms = job->began_ms;
	report_by(reports,
		  reports->has_news ? node_peers_tell : node_peers_tell_later);
	reports->has_news = false;
	return ERR_NONE;
}

void reports_hurry(struct reports *reports)
{
	job_wake(&reports->job);
}

static void init(struct job *job)
{
	struct reports *reports = job->state;

	job->node->reports = reports;
	reports->began_ms = job_now_ms(job);
	job_run_within(job, 0);
}

static void fini(struct job *job)
{
	struct reports *reports = job->state;

	for (size_t n = 0; n < reports->count; n++) {
		for (size_t i = 0; i < reports->nodes[n].count; i++)
			mem_free(reports->nodes[n].groups[i].report.servers);
		mem_free(reports->nodes[n].groups);
	}
	mem_free(reports->nodes);
}

const struct job_type reports_job = {
	.name = "replica-reports",
	JOB_STATE(struct reports),
	.run = report_if_due,
	.every_ms = REPORTS_MS,
	.wakes = JOB_ON(REPORT_WANTED),
	.is_basic = true,
	.init = init,
	.fini = fini,
};
