/*
 * A page for people: the verdict, and tables whose cells are collected and then
 * written in columns.
 */
#include "cluster/plan/overview.h"

#include <inttypes.h>
#include <string.h>

#include "base/fault.h"
#include "base/panic.h"
#include "base/text/table.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/links/link_safety.h"
#include "cluster/plan/needs.h"
#include "cluster/plan/node_safety.h"
#include "cluster/plan/plan_move.h"

/* ---- the verdict ---- */

static bool has_majority(const struct plan_cluster *cluster,
			 const struct plan_group *group)
{
	unsigned voters = 0;
	unsigned healthy = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		if (group->replicas[i].vote != PLAN_VOTE_VOTER)
			continue;
		voters++;
		healthy += plan_is_healthy(cluster, &group->replicas[i]);
	}
	return group->leader != 0 && healthy * 2 > voters;
}

/* A mail group gets users only once one of its replicas serves. */
static bool is_being_created(const struct plan_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		if (plan_is_serving(&group->replicas[i]))
			return false;
	return group->group != 0 && group->homes == 0;
}

/* Witnesses alone can elect a leader, but cannot serve mail. */
static bool has_full_replica(const struct plan_cluster *cluster,
			     const struct plan_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		if (plan_is_healthy(cluster, &group->replicas[i]) &&
		    !plan_on_witness(cluster, &group->replicas[i]))
			return true;
	return false;
}

static bool is_served(const struct plan_cluster *cluster,
		      const struct plan_group *group)
{
	return has_majority(cluster, group) &&
	       (group->group == 0 || has_full_replica(cluster, group));
}

/* Who leaves may be silent: it is got rid of. */
static bool is_missed(const struct plan_cluster *cluster,
		      const struct plan_member *member)
{
	if (!(member->roles & DIRECTORY_ROLE_BACKEND) &&
	    MUTANT("frontend_unmissed"))
		return false;
	return (member->state == DIRECTORY_MEMBER_ACTIVE ||
		member->state == DIRECTORY_MEMBER_DRAINING) &&
	       !plan_is_heard(cluster, member->node);
}

static bool has_trouble(const struct plan_cluster *cluster)
{
	for (unsigned i = 0; i < cluster->member_count; i++)
		if (is_missed(cluster, &cluster->members[i]))
			return true;
	for (unsigned i = 0; i < cluster->group_count; i++)
		for (unsigned j = 0; j < cluster->groups[i].replica_count; j++)
			if (cluster->groups[i].replicas[j].parked)
				return true;
	return overview_states_differ(cluster);
}

/* It joins, or lacks bodies from before the last change of its group. */
static bool is_brought_up(const struct plan_cluster *cluster,
			  const struct plan_group *group,
			  const struct plan_replica *replica)
{
	return replica->recorded && plan_is_heard(cluster, replica->node) &&
	       (replica->state == DIRECTORY_REPLICA_JOINING ||
		plan_lacks_old_bodies(group, replica));
}

bool overview_is_changing(const struct plan_cluster *cluster,
			  const struct plan *plan)
{
	for (unsigned i = 0; i < plan->count; i++)
		if (plan->steps[i].kind != PLAN_NOTHING)
			return true;
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (plan_move_is_valid(cluster, group))
			return true;
		for (unsigned j = 0; j < group->replica_count; j++)
			if (is_brought_up(cluster, group, &group->replicas[j]))
				return true;
	}
	return false;
}

/* The only replica of a mail group has not confirmed that it has its bodies. */
static bool is_checking(const struct plan_cluster *cluster)
{
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (group->group != 0 && group->replica_count == 1 &&
		    group->replicas[0].frontier == 0)
			return true;
	}
	return false;
}

struct overview_health overview_health_of(const struct plan_cluster *cluster,
					  const struct plan *plan)
{
	struct overview_health health = {
		.may_fail = node_safety_may_fail(cluster),
	};
	bool links_work = link_safety_may_fail(cluster) == UINT32_MAX;
	bool awaits_leader = false;

	for (unsigned i = 0; i < cluster->group_count; i++) {
		if (is_being_created(&cluster->groups[i]) ||
		    (cluster->groups[i].hands_over && !has_trouble(cluster)))
			awaits_leader = true;
		else if (!is_served(cluster, &cluster->groups[i]))
			health.stopped++;
	}
	if (cluster->group_count == 0)
		health = (struct overview_health){ .stopped = 1 };
	if (health.stopped > 0 || cluster->awaits_upgrade)
		health.may_fail = 0;
	if (health.stopped > 0 || cluster->awaits_upgrade ||
	    need_find_unserved(cluster) != NEED_COUNT)
		health.state = OVERVIEW_STOPPED;
	else if (has_trouble(cluster))
		health.state = OVERVIEW_TROUBLE;
	else if (awaits_leader || !links_work ||
		 overview_is_changing(cluster, plan))
		health.state = OVERVIEW_CHANGING;
	else
		health.checking = is_checking(cluster);
	if (health.checking)
		health.state = OVERVIEW_CHANGING;
	return health;
}

void overview_add_unreconciled(struct overview_health *health)
{
	if (health->state < OVERVIEW_TROUBLE)
		health->state = OVERVIEW_TROUBLE;
}

void overview_add_trouble(struct overview_health *health, const char *summary,
			  bool is_consequence)
{
	health->trouble = summary;
	health->is_consequence = is_consequence;
	if (health->state < OVERVIEW_TROUBLE)
		health->state = OVERVIEW_TROUBLE;
}

const char *overview_state_name(enum overview_state state)
{
	switch (state) {
	case OVERVIEW_WELL:
		return "well";
	case OVERVIEW_CHANGING:
		return "changing";
	case OVERVIEW_TROUBLE:
		return "trouble";
	case OVERVIEW_STOPPED:
		break;
	}
	return "stopped";
}

/* Appends `prefix` and the names, if any node is unreachable. */
static bool say_missed(const struct plan_cluster *cluster, const char *prefix,
		       struct buf *out)
{
	unsigned missed = 0;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (is_missed(cluster, member))
			buf_printf(out, "%s%.*s", missed++ ? ", " : prefix,
				   SLICE_FMT(member->name));
	}
	if (missed)
		buf_printf(out, " %s unreachable", missed == 1 ? "is" : "are");
	return missed > 0;
}

/* An unreachable node comes first, and what follows from it is left out. */
static void say_cause(const struct plan_cluster *cluster,
		      const struct overview_health *health, const char *prefix,
		      struct buf *out)
{
	bool missed = say_missed(cluster, prefix, out);

	if (health->trouble && !(missed && health->is_consequence))
		buf_printf(out, "%s%s", missed ? ", and " : prefix,
			   health->trouble);
}

static void say_trouble(const struct plan_cluster *cluster, struct buf *out)
{
	if (say_missed(cluster, "", out))
		return;
	if (overview_states_differ(cluster))
		buf_add_str(out, "replicas of a group differ");
	else if (has_trouble(cluster))
		buf_add_str(out, "a replica is parked");
	else
		buf_add_str(
			out,
			"the MUPDATE master is out of sync with this cluster");
}

static bool has_only_witnesses(const struct plan_cluster *cluster)
{
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (group->group != 0 && group->leader != 0 &&
		    !has_full_replica(cluster, group))
			return true;
	}
	return false;
}

static void say_state(const struct plan_cluster *cluster,
		      const struct overview_health *health, struct buf *out)
{
	switch (health->state) {
	case OVERVIEW_WELL:
		buf_add_str(out, "all is well");
		return;
	case OVERVIEW_CHANGING:
		buf_add_str(out,
			    health->checking
				    ? "stored mail is still being checked"
				    : "all is served, changes are under way");
		return;
	case OVERVIEW_TROUBLE:
		if (health->trouble) {
			say_cause(cluster, health, "trouble: ", out);
			return;
		}
		buf_add_str(out, "all is served, but ");
		say_trouble(cluster, out);
		return;
	case OVERVIEW_STOPPED:
		buf_add_str(out, "NOT ALL IS SERVED: ");
		if (cluster->awaits_upgrade)
			buf_add_str(
				out,
				"this node waits for the end of the upgrade");
		else if (cluster->group_count == 0)
			buf_add_str(out, "this node cannot read the directory");
		else if (health->stopped == 0)
			buf_printf(out, "no %s is running",
				   need_name(need_find_unserved(cluster)));
		else
			buf_printf(out, "%u group%s without a leader",
				   health->stopped,
				   health->stopped == 1 ? "" : "s");
		if (has_only_witnesses(cluster))
			buf_add_str(out, ", or with only a witness");
		say_cause(cluster, health, ": ", out);
		return;
	}
}

void overview_verdict(const struct plan_cluster *cluster,
		      const struct overview_health *health, struct buf *out)
{
	say_state(cluster, health, out);
	if (health->may_fail > 1)
		buf_printf(out, "; any %u nodes may fail", health->may_fail);
	else if (health->may_fail == 1)
		buf_add_str(out, "; any one node may fail");
	else
		buf_add_str(out, "; no node may fail (no failover)");
	if (health->may_fail > 0)
		zone_safety_summary(&health->zones, out);
	buf_add_octet(out, '\n');
}

/* ---- tables ---- */

static struct table table_begin(const char *const *heads, unsigned columns)
{
	struct table table = { .if_empty = "-" };

	for (unsigned i = 0; i < columns; i++)
		table_add_column(&table, heads[i], 0, TABLE_FIT_ALL);
	return table;
}

/* ---- nodes ---- */

const char *overview_member_state(enum directory_member_state state)
{
	switch (state) {
	case DIRECTORY_MEMBER_ACTIVE:
		return "active";
	case DIRECTORY_MEMBER_DRAINING:
		return "draining";
	case DIRECTORY_MEMBER_LEAVING:
		return "leaving";
	case DIRECTORY_MEMBER_REMOVED:
		break;
	}
	return "removed";
}

static void roles_cell(struct table *table, uint8_t roles)
{
	static const char *const names[] = { "master", "frontend", "backend",
					     "witness" };
	struct buf *text = table_cell(table);
	size_t from = text->len;

	for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
		if ((roles_shown(roles) >> i & 1) == 0)
			continue;
		if (text->len > from)
			buf_add_octet(text, ',');
		buf_add_str(text, names[i]);
	}
}

/* Whole seconds up to two minutes, then minutes, hours, days. */
static void heard_cell(struct table *table, uint64_t ms, uint64_t healthy_ms)
{
	uint64_t s = ms / 1000;
	struct buf *text = table_cell(table);

	if (ms == PLAN_NEVER)
		buf_add_str(text, "never");
	else if (ms <= healthy_ms)
		buf_add_str(text, "now");
	else if (s < 120)
		buf_printf(text, "%" PRIu64 " s ago", s);
	else if (s < 120ull * 60)
		buf_printf(text, "%" PRIu64 " min ago", s / 60);
	else if (s < 48ull * 3600)
		buf_printf(text, "%" PRIu64 " h ago", s / 3600);
	else
		buf_printf(text, "%" PRIu64 " d ago", s / 86400);
}

/* Of mail groups: replicas that it has by the record, and those it leads. */
static void count_of(const struct plan_cluster *cluster, uint32_t node,
		     unsigned *replicas_r, unsigned *leads_r)
{
	*replicas_r = 0;
	*leads_r = 0;
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		for (unsigned j = 0; group->group && j < group->replica_count;
		     j++) {
			const struct plan_replica *replica =
				&group->replicas[j];

			if (replica->node != node)
				continue;
			*replicas_r += replica->recorded ? 1 : 0;
			*leads_r += replica->raft_id == group->leader ? 1 : 0;
		}
	}
}

void overview_nodes(const struct plan_cluster *cluster, struct buf *out)
{
	static const char *const heads[] = { "NODE",     "NAME",  "STATE",
					     "ROLES",    "ZONE",  "HEARD",
					     "REPLICAS", "LEADS", "VERSION" };
	struct table table = table_begin(heads, ARRAY_LEN(heads));

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];
		unsigned replicas;
		unsigned leads;

		if (member->state == DIRECTORY_MEMBER_REMOVED)
			continue;
		count_of(cluster, member->node, &replicas, &leads);
		buf_add_u64(table_cell(&table), member->node);
		buf_add_slice(table_cell(&table), member->name);
		buf_add_str(table_cell(&table),
			    overview_member_state(member->state));
		roles_cell(&table, member->roles);
		buf_add_slice(table_cell(&table), member->zone);
		heard_cell(&table, member->silent_ms,
			   cluster->limits.healthy_ms);
		buf_add_u64(table_cell(&table), replicas);
		buf_add_u64(table_cell(&table), leads);
		buf_add_slice(table_cell(&table), member->version);
	}
	table_flush(&table, out);
}

/* ---- groups ---- */

static void add_name(struct buf *text, const struct plan_cluster *cluster,
		     uint32_t node)
{
	const struct plan_member *member = plan_member_find(cluster, node);

	if (member)
		buf_add_slice(text, member->name);
	else
		buf_printf(text, "#%" PRIu32, node);
}

static bool is_reported(const struct plan_cluster *cluster,
			const struct plan_replica *replica)
{
	const struct plan_member *member =
		plan_member_find(cluster, replica->node);

	return replica->open && member &&
	       member->silent_ms <= cluster->limits.healthy_ms;
}

static void add_marks(struct buf *text, const struct plan_cluster *cluster,
		      const struct plan_group *group,
		      const struct plan_replica *replica)
{
	size_t unmarked = text->len;

	if (!is_reported(cluster, replica))
		buf_add_octet(text, '?');
	else if (replica->parked)
		buf_add_octet(text, '!');
	if (!replica->recorded)
		buf_add_octet(text, '-');
	else if (replica->state == DIRECTORY_REPLICA_JOINING)
		buf_add_octet(text, '+');
	else if (group->leader != 0 && /* only a leader reports the votes */
		 plan_is_recorded_voter(replica) !=
			 (replica->vote == PLAN_VOTE_VOTER))
		buf_add_octet(text, '*');
	/* Without a mark, the number would run into a name such as n1. */
	if (replica->importing)
		buf_printf(text, "%s%u.%u%%", text->len == unmarked ? ":" : "",
			   replica->import_permille / 10,
			   replica->import_permille % 10);
}

/* Those on the way out stand where their vote still puts them. */
static void replicas_cell(struct table *table,
			  const struct plan_cluster *cluster,
			  const struct plan_group *group, bool voters)
{
	struct buf *text = table_cell(table);
	size_t from = text->len;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		bool votes = replica->recorded
				     ? plan_is_recorded_voter(replica)
				     : replica->vote == PLAN_VOTE_VOTER;

		if (votes != voters ||
		    (!replica->recorded && replica->vote == PLAN_VOTE_NONE))
			continue;
		if (text->len > from)
			buf_add_octet(text, ' ');
		add_name(text, cluster, replica->node);
		add_marks(text, cluster, group, replica);
	}
}

static void leader_cell(struct table *table, const struct plan_cluster *cluster,
			const struct plan_group *group)
{
	struct buf *text = table_cell(table);

	if (group->leader != 0)
		add_name(text, cluster, (uint32_t)(group->leader >> 32));
}

/* "3", or "all in a,b, weight 2". */
static void wants_cell(struct table *table, const struct plan_group *group)
{
	struct buf *text = table_cell(table);

	if (group->wanted == DIRECTORY_WANTED_ALL)
		buf_add_str(text, "all");
	else
		buf_add_u64(text, group->wanted);
	if (group->zone.len > 0)
		buf_printf(text, " in %.*s", SLICE_FMT(group->zone));
	if (group->weight != 1)
		buf_printf(text, ", weight %" PRIu32, group->weight);
}

/* How far the slowest of those that report is behind. */
static uint64_t lag_of(const struct plan_cluster *cluster,
		       const struct plan_group *group)
{
	uint64_t lag = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		if (replica->recorded && is_reported(cluster, replica) &&
		    !replica->importing && !replica->parked &&
		    replica->applied_index < group->last_index &&
		    group->last_index - replica->applied_index > lag)
			lag = group->last_index - replica->applied_index;
	}
	return lag;
}

static uint64_t missing_of(const struct plan_group *group)
{
	uint64_t missing = 0;

	for (unsigned i = 0; i < group->replica_count; i++)
		missing += group->replicas[i].missing_bodies;
	return missing;
}

/* Nobody reads a thousand lines: then only those that need a look. */
static bool is_shown(const struct plan_cluster *cluster,
		     const struct plan_step *step)
{
	return cluster->group_count <= OVERVIEW_GROUPS_MAX || step->wanting ||
	       step->group == 0;
}

static void group_row(struct table *table, const struct plan_cluster *cluster,
		      const struct plan_group *group)
{
	if (group->group == 0)
		buf_add_str(table_cell(table), "directory");
	else
		buf_add_u64(table_cell(table), group->group);
	leader_cell(table, cluster, group);
	if (group->group == 0)
		buf_add_str(table_cell(table), "");
	else
		wants_cell(table, group);
	replicas_cell(table, cluster, group, true);
	replicas_cell(table, cluster, group, false);
	buf_add_u64(table_cell(table), group->last_index);
	buf_add_u64(table_cell(table), lag_of(cluster, group));
	buf_add_u64(table_cell(table), missing_of(group));
}

void overview_groups(const struct plan_cluster *cluster,
		     const struct plan *plan, struct buf *out)
{
	static const char *const heads[] = { "GROUP",  "LEADER",   "WANTS",
					     "VOTERS", "STANDBYS", "INDEX",
					     "LAG",    "MISSING" };
	struct table table = table_begin(heads, ARRAY_LEN(heads));
	unsigned hidden = 0;

	for (unsigned i = 0; i < plan->count && i < cluster->group_count; i++) {
		const struct plan_step *step = &plan->steps[i];
		const struct plan_group *group =
			plan_group_find(cluster, step->group);

		MUST(group);
		if (is_shown(cluster, step))
			group_row(&table, cluster, group);
		else
			hidden++;
	}
	table_flush(&table, out);
	if (hidden)
		buf_printf(out, "and %u groups that need no change\n", hidden);
}

/* Was it said with an earlier group? */
static bool is_said(const struct plan *plan, unsigned at)
{
	for (unsigned i = 0; i < at; i++)
		if (plan->steps[i].wanting &&
		    strcmp(plan->steps[i].why, plan->steps[at].why) == 0)
			return true;
	return false;
}

static unsigned count_alike(const struct plan *plan, unsigned first,
			    unsigned end)
{
	unsigned count = 0;

	for (unsigned i = first; i < end; i++)
		count +=
			plan->steps[i].wanting &&
			strcmp(plan->steps[i].why, plan->steps[first].why) == 0;
	return count;
}

/* "groups 1, 2 and 5 more: " of all that have the same to say. */
static void add_groups(const struct plan *plan, unsigned first, unsigned end,
		       struct buf *out)
{
	unsigned count = count_alike(plan, first, end);
	unsigned named = 0;

	buf_add_str(out, count > 1 ? "groups " : "group ");
	for (unsigned i = first; i < end && named < OVERVIEW_NAMED_MAX; i++) {
		if (!plan->steps[i].wanting ||
		    strcmp(plan->steps[i].why, plan->steps[first].why) != 0)
			continue;
		buf_printf(out, "%s%" PRIu32, named++ ? ", " : "",
			   plan->steps[i].group);
	}
	if (count > named)
		buf_printf(out, " and %u more", count - named);
	buf_add_str(out, ": ");
}

void overview_work(const struct plan_cluster *cluster, const struct plan *plan,
		   struct buf *out)
{
	unsigned lines = 0;

	for (unsigned i = 0; i < plan->count; i++) {
		const struct plan_step *step = &plan->steps[i];

		if (!step->wanting || (step->group != 0 && is_said(plan, i)))
			continue;
		if (lines++ == OVERVIEW_GROUPS_MAX) {
			buf_add_str(out, "...\n");
			return;
		}
		if (i < cluster->group_count && step->group == 0)
			buf_add_str(out, "directory: ");
		else if (i < cluster->group_count)
			add_groups(plan, i, cluster->group_count, out);
		buf_printf(out, "%s\n", step->why);
	}
}
