/*
 * The checks of storage_checks.h.
 */
#include "server/health/storage_checks.h"

#include <inttypes.h>

#include "base/mem.h"
#include "base/text/units.h"
#include "node/control/damage_watch.h"
#include "node/control/file_watch.h"
#include "node/control/reports.h"
#include "node/control/survey.h"
#include "node/core/health/disk_health.h"
#include "node/core/health/disk_score.h"
#include "node/core/log_end.h"
#include "node/core/node.h"
#include "node/core/remotes.h"
#include "node/jobs/fill_watch.h"
#include "node/jobs/quarantine_watch.h"
#include "node/jobs/upkeep/body_audit.h"
#include "raft/replica/divergence/divergence.h"
#include "raft/replica/replica_report.h"
#include "raft/replica/skip/skip.h"
#include "store/bodies/index_rebuild.h"

/* Groups that one text names; the rest is counted. */
#define GROUPS_NAMED_MAX 8

/* ---- lists of groups ---- */

struct group_list {
	uint32_t named[GROUPS_NAMED_MAX];
	unsigned count;
};

static void group_list_add(struct group_list *list, uint32_t group)
{
	if (list->count < GROUPS_NAMED_MAX)
		list->named[list->count] = group;
	list->count++;
}

/* "the directory, group 2 and 3 more" */
static void group_list_print(const struct group_list *list, struct buf *out)
{
	for (unsigned i = 0; i < list->count && i < GROUPS_NAMED_MAX; i++) {
		if (i > 0)
			buf_add_str(out, ", ");
		if (list->named[i] == 0)
			buf_add_str(out, "the directory");
		else
			buf_printf(out, "group %u", list->named[i]);
	}
	if (list->count > GROUPS_NAMED_MAX)
		buf_printf(out, " and %u more", list->count - GROUPS_NAMED_MAX);
}

typedef bool replica_test(const struct node *node, struct replica *replica,
			  const struct replica_status *status);

static struct group_list groups_where(const struct node *node,
				      replica_test *test)
{
	struct group_list list = { 0 };

	for (unsigned i = 0; i < node->group_count; i++) {
		struct replica *replica = node_group(node, i)->replica;
		struct replica_status status;

		if (!replica)
			continue;
		replica_get_status(replica, &status);
		if (test(node, replica, &status))
			group_list_add(&list, status.group);
	}
	return list;
}

/* Appends `lead` and the groups that pass the test. False: none does. */
static bool name_groups(const struct node *node, replica_test *test,
			const char *lead, struct buf *out)
{
	struct group_list list = groups_where(node, test);

	if (list.count > 0)
		buf_add_str(out, lead);
	group_list_print(&list, out);
	return list.count > 0;
}

/* ---- storage ---- */

static bool map_is_full(const struct node *node, struct replica *replica,
			const struct replica_status *status unused_arg)
{
	struct store_env *env = replica_env(replica);
	uint64_t used;
	uint64_t size;

	if (!env)
		return false;
	store_env_fill(env, &used, &size);
	return used > size / 100 * node->settings->fill_limit;
}

static bool lacks_disk(const struct node *node, struct replica *replica,
		       const struct replica_status *status)
{
	return status->full && !map_is_full(node, replica, status);
}

bool trouble_disk_is_full(const struct node *node)
{
	struct body_stats stats;

	body_store_get_stats(node->bodies, &stats);
	return stats.full || groups_where(node, lacks_disk).count > 0;
}

void check_disk_full(const struct node *node, struct buf *out)
{
	bool of_bodies =
		node->settings->bodies && body_store_is_full(node->bodies);
	uint64_t bytes = of_bodies ? trouble_facts(node)->disk_free.bodies
				   : trouble_facts(node)->disk_free.data;

	if (!trouble_disk_is_full(node))
		return;
	buf_printf(out,
		   "the disk is full, so this node stores no new mail (%s: ",
		   of_bodies ? node->settings->bodies : node->settings->data);
	if (body_store_is_denied(node->bodies)) {
		buf_add_str(out,
			    "no inodes are left, or a disk quota is reached)");
		return;
	}
	if (bytes != UINT64_MAX) {
		units_format_size(bytes, out);
		buf_add_str(out, " free, ");
	}
	buf_add_str(out, "store.space_min is ");
	units_format_size(node->settings->space_min, out);
	buf_add_str(out, ")");
}

void check_map_full(const struct node *node, struct buf *out)
{
	if (!name_groups(node, map_is_full, "the map of ", out))
		return;
	buf_printf(out, " is full, so additions are refused (above %u%% of ",
		   node->settings->fill_limit);
	units_format_size(node->settings->map_size, out);
	buf_add_str(out, ")");
}

static bool map_is_filling(const struct node *node, struct replica *replica,
			   const struct replica_status *status)
{
	return fill_watch_is_near(node, replica) &&
	       !map_is_full(node, replica, status);
}

void check_map_filling(const struct node *node, struct buf *out)
{
	if (!name_groups(node, map_is_filling, "the map of ", out))
		return;
	buf_printf(out, " nears its size limit (above %u%% of ",
		   FILL_CLOSE_PERCENT);
	units_format_size(node->settings->map_size / 100 *
				  node->settings->fill_limit,
			  out);
	buf_add_str(out, ")");
}

static bool stalls(const struct node *node unused_arg,
		   struct replica *replica unused_arg,
		   const struct replica_status *status)
{
	return status->stalls;
}

void check_disk_stalled(const struct node *node, struct buf *out)
{
	if (disk_health_is_stalled(node->disk_health))
		buf_printf(out,
			   "the disk does not respond (a read or write in %s "
			   "has taken more than %u s)",
			   node->settings->data, DISK_STALL_MS / 1000);
	else if (groups_where(node, stalls).count > 0)
		buf_printf(out,
			   "the disk does not respond (a write to %s/wal has "
			   "taken more than %u s)",
			   node->settings->data, REPLICA_DISK_MS / 1000);
}

void check_disk_errors(const struct node *node, struct buf *out)
{
	disk_health_describe_errors(node->disk_health, out);
}

void check_disk_slow(const struct node *node, struct buf *out)
{
	if (!disk_health_is_stalled(node->disk_health))
		disk_health_describe(node->disk_health, out);
}

void check_body_index(const struct node *node, struct buf *out)
{
	struct body_stats stats;

	body_store_get_stats(node->bodies, &stats);
	if (stats.parked)
		buf_printf(out,
			   "the index of message bodies is damaged, so "
			   "this node stores no new mail (it is being rebuilt: "
			   "%u%% of the files are read)",
			   index_rebuild_percent(node->bodies));
}

void check_bodies(const struct node *node, struct buf *out)
{
	body_audit_describe(node->audit, out);
}

static bool has_fatal_entry(const struct node *node unused_arg,
			    struct replica *replica,
			    const struct replica_status *status unused_arg)
{
	return replica_fatal_entry(replica) != NULL;
}

void check_fatal_entry(const struct node *node, struct buf *out)
{
	struct group_list list = groups_where(node, has_fatal_entry);

	if (list.count == 0)
		return;
	buf_add_str(out, "a log entry of ");
	group_list_print(&list, out);
	buf_add_str(out, " crashes murderd (the replica is stopped");
	for (unsigned i = 0; i < list.count && i < GROUPS_NAMED_MAX; i++) {
		struct replica *replica =
			node_group_find(node, list.named[i])->replica;
		const struct fatal_entry *fatal = replica_fatal_entry(replica);

		if (fatal)
			buf_printf(out, "; group %u, index %" PRIu64 "%s",
				   list.named[i], fatal->id.index,
				   replica_will_skip(replica)
					   ? ": restart murderd to skip it"
					   : "");
	}
	buf_add_str(out, ")");
}

static bool is_parked(const struct node *node unused_arg,
		      struct replica *replica,
		      const struct replica_status *status)
{
	return status->parked && !replica_fatal_entry(replica) &&
	       replica_divergence(replica) == DIVERGENCE_NONE;
}

void check_parked(const struct node *node, struct buf *out)
{
	struct group_list list = groups_where(node, is_parked);
	struct replica_status first;

	if (list.count == 0)
		return;
	replica_get_status(node_group_find(node, list.named[0])->replica,
			   &first);
	buf_add_str(out, "a replica is parked (");
	group_list_print(&list, out);
	buf_printf(out, ": %s)", first.parked_why);
}

void check_measurement(const struct node *node, struct buf *out)
{
	const struct trouble_facts *facts = trouble_facts(node);

	if (facts->overdue_ms == 0)
		return;
	buf_printf(out,
		   "the worker threads or the disk do not respond (a check of "
		   "%s has waited for ",
		   node->settings->data);
	units_format_duration(facts->overdue_ms, out);
	buf_add_str(out, ")");
}

static bool is_damaged(const struct node *node, struct replica *replica,
		       const struct replica_status *status)
{
	return !status->parked && !replica_fatal_entry(replica) &&
	       damage_watch_suspects(node_group_find(node, status->group));
}

void check_files(const struct node *node, struct buf *out)
{
	buf_add_slice(out, file_watch_problem(node));
}

void check_state_damaged(const struct node *node, struct buf *out)
{
	if (name_groups(node, is_damaged, "the database file of ", out))
		buf_add_str(out,
			    " is damaged, so some reads on this node fail");
}

static bool holds_writes(const struct node *node unused_arg,
			 struct replica *replica,
			 const struct replica_status *status)
{
	return !status->parked && replica_holds_writes(replica);
}

void check_writes_held(const struct node *node, struct buf *out)
{
	if (name_groups(node, holds_writes, "writes to ", out))
		buf_add_str(out, " wait until a damaged replica is rebuilt");
}

static bool is_stranded(const struct node *node, struct replica *replica,
			const struct replica_status *status)
{
	return status->stuck && !status->parked &&
	       !replica_fatal_entry(replica) &&
	       reports_leader(node->reports, status->group) == 0;
}

void check_stranded(const struct node *node, struct buf *out)
{
	struct group_list list = groups_where(node, is_stranded);
	struct survey *survey;

	if (list.count == 0)
		return;
	buf_add_str(out, "no leader in ");
	group_list_print(&list, out);
	buf_add_str(out, ", and no node has sent the current tables");
	survey = mem_zalloc(1, sizeof(*survey));
	if (survey_group(node, list.named[0], survey) && survey->best)
		buf_printf(out, "; %s has the newest that are left",
			   survey->best->name);
	mem_free(survey);
}

void check_diverged(const struct node *node, struct buf *out)
{
	quarantine_describe(node->quarantine, out);
}

/* ---- the end of the log ---- */

static bool abstains(const struct node *node unused_arg,
		     struct replica *replica unused_arg,
		     const struct replica_status *status)
{
	return status->abstains && !status->parked;
}

bool trouble_some_abstain(const struct node *node)
{
	return groups_where(node, abstains).count > 0;
}

void check_log_damaged(const struct node *node, struct buf *out)
{
	struct group_list list = groups_where(node, abstains);

	if (list.count == 0 ||
	    log_end_found(node->log_end) != REPLICA_LOG_DAMAGED)
		return;
	buf_printf(out, "the end of the log is damaged (%s); no votes in ",
		   log_end_place(node->log_end));
	group_list_print(&list, out);
	buf_add_str(out, " until it has caught up");
}

static bool is_reverted(const struct node *node, struct replica *replica,
			const struct replica_status *status)
{
	return abstains(node, replica, status) && replica_was_reverted(replica);
}

void check_reverted(const struct node *node, struct buf *out)
{
	if (groups_where(node, is_reverted).count > 0)
		buf_printf(out,
			   "%s is an older copy of the node's data, so the "
			   "node does not vote until it has caught up",
			   node->settings->data);
}

static bool lost_alone(const struct node *node unused_arg,
		       struct replica *replica unused_arg,
		       const struct replica_status *status)
{
	return status->lost_alone;
}

void check_log_lost(const struct node *node, struct buf *out)
{
	struct group_list list = groups_where(node, lost_alone);

	if (list.count == 0 || !log_end_may_lack_mail(node->log_end))
		return;
	buf_printf(out,
		   "the end of the log is damaged (%s); the last "
		   "acknowledged writes to ",
		   log_end_place(node->log_end));
	group_list_print(&list, out);
	buf_add_str(out, " may be lost, as there is no other voter");
}

/* ---- proposals ---- */

static void add_if_exhausted(struct group_list *list, struct proposer *proposer)
{
	if (proposer && atomic_load(&proposer->slots_taken) >= COMMAND_SLOTS)
		group_list_add(list, proposer->options.group);
}

void check_slots(const struct node *node, struct buf *out)
{
	struct group_list list = { 0 };
	struct proposer *proposer;

	add_if_exhausted(&list, node_proposer(node, 0));
	for (unsigned i = 0; (proposer = remotes_proposer_at(node->remotes, i));
	     i++)
		add_if_exhausted(&list, proposer);
	if (list.count == 0)
		return;
	buf_add_str(out, "no proposal slots are free in ");
	group_list_print(&list, out);
	buf_printf(out, ", so writes are refused as too busy (%u in progress)",
		   (unsigned)COMMAND_SLOTS);
}
