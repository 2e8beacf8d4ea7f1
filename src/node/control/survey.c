/*
 * Looking at what is left of a group (survey.h).
 */
#include "node/control/survey.h"

#include <string.h>

#include "base/mem.h"
#include "cluster/directory/members/vacant_group.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/control/reports.h"

/* Who lives says so twice a second. */
#define SURVEY_ALIVE_MS 3000

/* Is a's log newer than b's? As voters compare them: the term first. */
static bool is_newer(const struct survey_server *a,
		     const struct survey_server *b)
{
	return a->last_term != b->last_term ? a->last_term > b->last_term
					    : a->last_index > b->last_index;
}

/* An address in a configuration is the node's name, often with "/raft id". */
static void take_name(char *to, const char *address)
{
	size_t len = strcspn(address, "/");

	memcpy(to, address, len);
	to[len] = '\0';
}

static void look_at_server(const struct node *node, uint32_t group,
			   const struct replica_server *from,
			   struct survey_server *to)
{
	struct report_group report;

	to->raft_id = from->raft_id;
	to->role = from->role;
	take_name(to->name, from->address);
	to->silent_ms = reports_age_ms(node->reports, survey_node(to));
	to->alive = to->silent_ms < SURVEY_ALIVE_MS;
	if (!reports_find(node->reports, group, from->raft_id, &report))
		return;
	to->votes = (report.flags & (REPORT_PARKED | REPORT_IMPORTING)) == 0;
	to->is_behind = !to->votes && report.last_index > 0;
	to->term = report.term;
	to->last_term = report.last_term;
	to->last_index = report.last_index;
	to->applied_index = report.applied_index;
}

static void look_at_servers(const struct node *node, struct replica *replica,
			    struct survey *survey)
{
	struct replica_conf *conf = mem_zalloc(1, sizeof(*conf));

	replica_get_conf(replica, conf);
	for (unsigned i = 0; i < conf->count; i++)
		look_at_server(node, survey->group, &conf->servers[i],
			       &survey->servers[survey->count++]);
	mem_free(conf);
}

static bool has_majority(const struct survey *survey)
{
	unsigned voters = 0;
	unsigned there = 0;

	for (unsigned i = 0; i < survey->count; i++) {
		if (survey->servers[i].role != REPLICA_VOTER)
			continue;
		voters++;
		there += survey->servers[i].votes;
	}
	return there > voters / 2;
}

/*
 * No replica is up to date, so the newest tables count. The local ones do only
 * if nobody is left to catch up from, or that has stood still.
 */
static const struct survey_server *last_resort(const struct node *node,
					       const struct survey *survey)
{
	struct replica *replica = node_replica(node, survey->group);
	const struct survey_server *other = NULL;
	const struct survey_server *own = NULL;
	bool alone = true;

	for (unsigned i = 0; i < survey->count; i++) {
		const struct survey_server *server = &survey->servers[i];

		if (server->raft_id == node_raft_id(node, survey->group)) {
			own = replica_env(replica) ? server : NULL;
			continue;
		}
		alone &= !server->alive;
		if (server->is_behind &&
		    (!other || server->applied_index > other->applied_index))
			other = server;
	}
	if (other && (!own || other->applied_index > own->applied_index))
		return other;
	return alone || survey->stuck ? own : NULL;
}

bool survey_goes_back(const struct survey *survey)
{
	const struct survey_server *best = survey->best;

	for (unsigned i = 0; best && !best->votes && i < survey->count; i++)
		if (&survey->servers[i] != best && survey->servers[i].alive)
			return true;
	return false;
}

static enum survey_verdict judge(const struct node *node, struct survey *survey)
{
	uint64_t own = node_raft_id(node, survey->group);
	const struct survey_server *best = NULL;

	if (reports_leader(node->reports, survey->group) != 0)
		return SURVEY_SERVES;
	if (has_majority(survey))
		return SURVEY_WAITS;
	for (unsigned i = 0; i < survey->count; i++) {
		const struct survey_server *server = &survey->servers[i];

		if (!server->votes)
			continue;
		/* Of equals, this one. */
		if (!best || is_newer(server, best) ||
		    (server->raft_id == own && !is_newer(best, server)))
			best = server;
	}
	if (!best)
		best = last_resort(node, survey);
	survey->best = best;
	if (!best)
		return SURVEY_BROKEN;
	return best->raft_id == own ? SURVEY_LOST : SURVEY_ELSEWHERE;
}

/* Its replica here is about to be deleted. */
static bool is_dissolved(const struct node *node, uint32_t group)
{
	struct store_txn *txn;
	bool dissolved;

	if (group == 0 || !node_read_begin(node, 0, &txn))
		return false;
	dissolved = group_was_dissolved(txn, group);
	store_end(&txn);
	return dissolved;
}

bool survey_group(const struct node *node, uint32_t group,
		  struct survey *survey_r)
{
	struct replica *replica = node_replica(node, group);
	struct replica_status status;

	*survey_r = (struct survey){ .group = group };
	if (!replica || is_dissolved(node, group))
		return false;
	replica_get_status(replica, &status);
	survey_r->stuck = status.stuck && !status.parked;
	survey_r->last_term = status.last_term;
	survey_r->last_index = status.last_index;
	look_at_servers(node, replica, survey_r);
	survey_r->verdict = judge(node, survey_r);
	survey_r->steps_down = reports_leader(node->reports, group) ==
				       node_raft_id(node, group) &&
			       !has_majority(survey_r);
	return true;
}

bool survey_lacks_voters(const struct directory_group *group,
			 const enum survey_state *states)
{
	unsigned voters = 0;
	unsigned running = 0;
	bool parked = false;

	for (unsigned i = 0; i < group->replica_count; i++) {
		if (group->replicas[i].role != DIRECTORY_REPLICA_VOTER)
			continue;
		voters++;
		running += states[i] == SURVEY_RUNNING;
		parked |= states[i] == SURVEY_PARKED;
	}
	return parked && running <= voters / 2;
}

bool survey_is_halted(const struct node *node,
		      const struct directory_group *group)
{
	enum survey_state states[DIRECTORY_REPLICAS_MAX] = { SURVEY_RUNNING };
	bool has_listened =
		reports_listened_ms(node->reports) >= SURVEY_ALIVE_MS;

	if (reports_leader(node->reports, group->group) != 0)
		return false;
	for (unsigned i = 0; i < group->replica_count; i++) {
		struct report_group report;

		if (!reports_find(node->reports, group->group,
				  group->replicas[i].raft_id, &report))
			states[i] =
				has_listened ? SURVEY_SILENT : SURVEY_RUNNING;
		else if (report.flags & REPORT_PARKED)
			states[i] = SURVEY_PARKED;
	}
	return survey_lacks_voters(group, states);
}
