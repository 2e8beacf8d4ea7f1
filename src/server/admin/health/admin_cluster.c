/*
 * The part of `status` that concerns the whole cluster: its members, where
 * each group's replicas are and how they stand, links, and what the managers
 * want and why.
 *
 * LOOK: the directory's rows (worker) -> what is reported -> the plan -> the
 * state of the links -> the answer
 */
#include <string.h>

#include "base/panic.h"
#include "cluster/plan/needs.h"
#include "cluster/plan/node_safety.h"
#include "cluster/plan/overview.h"
#include "cluster/plan/plan_rules.h"
#include "cluster/plan/sameness.h"
#include "node/core/node_read.h"
#include "server/admin/admin_call.h"
#include "server/admin/health/admin_troubles.h"
#include "server/health/troubles.h"
#include "server/core/conn/server.h"
#include "server/admin/placement/placement_status.h"
#include "node/control/reports.h"
#include "node/control/topology.h"

struct cluster_state {
	json_t *result; /* of the whole command */
	struct admin_view view;
	struct peers_status links;
};

/* ---- LOOK ---- */

static void view_load(struct admin_call *call)
{
	struct admin_view *view = call->view;
	struct store_txn *txn;

	view->err = ERR_UNAVAILABLE;
	if (!node_read_begin(call->node, 0, &txn))
		return;
	view->switches = placement_read_switches(txn);
	view->err = plan_load(&view->cluster, txn, &view->arena);
	store_end(&txn);
}

static void view_loaded(struct admin_call *call)
{
	struct reports *reports = call->node->reports;
	struct admin_view *view = call->view;

	if (view->err)
		view->cluster = (struct plan_cluster){ 0 };
	view->cluster.awaits_upgrade = call->node->awaits_upgrade;
	reports_now(reports);
	(void)placement_fill(call->node, &view->cluster, &view->arena);
	troubles_fill(call->node->server->troubles, &view->cluster);
	plan_make(&view->cluster, &view->plan, &view->arena);
	view->next(call);
}

void admin_look(struct admin_call *call, struct admin_view *view,
		admin_step *next)
{
	MUST(!call->view || call->view == view);
	arena_clear(&view->arena);
	call->view = view;
	view->next = next;
	admin_on_status_thread(call, view_load, view_loaded);
}

/* ---- members ---- */

static json_t *member_json(const struct node *node,
			   const struct plan_cluster *cluster,
			   const struct plan_member *member)
{
	uint64_t age = reports_age_ms(node->reports, member->node);
	json_t *item = FIELDS("node", member->node, "name", member->name,
			      "state", overview_member_state(member->state),
			      "roles", admin_roles_json(member->roles), "zone",
			      member->zone, "weight", member->weight);

	field_set(item, "address", member->address);
	field_set(item, "reachable", plan_is_heard(cluster, member->node));
	field_set(item, "caught_up", node_safety_is_caught_up(cluster, member));
	if (member->version.len > 0)
		field_set(item, "version", member->version);
	if (member->supported_level > 0)
		field_set(item, "feature_level",
			  json_integer(member->supported_level));
	if (age != UINT64_MAX)
		field_set(item, "heard_ms", age);
	return item;
}

static json_t *members_json(const struct node *node,
			    const struct plan_cluster *cluster)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->state != DIRECTORY_MEMBER_REMOVED)
			field_append(items, member_json(node, cluster, member));
	}
	return items;
}

/* ---- groups ---- */

static const char *vote_text(enum plan_vote vote)
{
	switch (vote) {
	case PLAN_VOTE_NONE:
		return "none";
	case PLAN_VOTE_SPARE:
		return "spare";
	case PLAN_VOTE_STANDBY:
		return "standby";
	case PLAN_VOTE_VOTER:
		return "voter";
	}
	return "";
}

static json_t *replica_json(const struct plan_group *group,
			    const struct plan_replica *replica)
{
	uint64_t lag = group->last_index > replica->applied_index
			       ? group->last_index - replica->applied_index
			       : 0;
	json_t *item =
		FIELDS("node", replica->node, "wanted",
		       !replica->recorded                         ? "gone"
		       : replica->role == DIRECTORY_REPLICA_VOTER ? "voter"
								  : "standby",
		       "is", vote_text(replica->vote), "leader",
		       json_boolean(replica->raft_id == group->leader), "open",
		       replica->open, "parked", replica->parked);

	field_set(item, "serving",
		  json_boolean(replica->state == DIRECTORY_REPLICA_SERVING));
	field_mark(item, "full", replica->full);
	field_mark(item, "stalls", replica->stalls);
	if (!replica->open)
		return item;
	field_set(item, "applied_index", replica->applied_index);
	if (group->leader)
		field_set(item, "lag", lag);
	field_set(item, "state", sameness_name(sameness_of(group, replica)));
	field_set(item, "scrub_index", replica->scrub_index);
	field_set(item, "missing_bodies", replica->missing_bodies);
	if (replica->importing)
		field_set(item, "import_permille",
			  json_integer(replica->import_permille));
	if (replica->checking)
		field_set(item, "check_permille",
			  json_integer(replica->check_permille));
	return item;
}

static json_t *group_json(const struct plan_group *group)
{
	json_t *wanted = group->wanted == DIRECTORY_WANTED_ALL
				 ? json_string("all")
				 : json_integer(group->wanted);
	json_t *replicas = json_array();

	for (unsigned i = 0; i < group->replica_count; i++)
		field_append(replicas,
			     replica_json(group, &group->replicas[i]));
	return FIELDS("group", group->group, "wanted", wanted, "zones",
		      group->zone, "weight", group->weight, "leader",
		      group->leader >> 32, "homes", group->homes, "replicas",
		      replicas);
}

static json_t *groups_json(const struct plan_cluster *cluster)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < cluster->group_count; i++)
		field_append(items, group_json(&cluster->groups[i]));
	return items;
}

/* ---- links ---- */

static json_t *link_json(const struct peers_link_status *link)
{
	return FIELDS("node", link->node, "kind",
		      link->kind == PEER_LOG ? "log" : "bulk", "up", link->up,
		      "dials", link->dials, "feature_level",
		      link->feature_level, "since_ms", link->since_ms,
		      "octets_in", link->octets_in, "octets_out",
		      link->octets_out, "address", link->address, "software",
		      link->software, "error", link->up ? "" : link->error);
}

static void add_verdict(json_t *item, const struct node *node,
			const struct peers_link_status *link)
{
	uint32_t via;
	enum link_state state =
		topology_link_state(node->topology, link->node, &via);

	field_set(item, "state", link_state_name(state));
	field_set(item, "redials", json_integer(link->redials));
	if (via)
		field_set(item, "via", json_integer(via));
}

static void linked(struct peers_status *status)
{
	struct admin_call *call = status->owner;
	struct cluster_state *state = call->state;
	json_t *items = json_array();

	for (unsigned i = 0; i < status->count; i++) {
		json_t *item = link_json(&status->links[i]);

		add_verdict(item, call->node, &status->links[i]);
		field_append(items, item);
	}
	field_set(state->result, "links", items);
	admin_ok(call, json_incref(state->result));
}

/* ---- the managers ---- */

/* What is not as it shall be, and what is being done about it. */
static json_t *plan_json(const struct plan *plan)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < plan->count; i++) {
		const struct plan_step *step = &plan->steps[i];

		if (step->kind == PLAN_NOTHING && !step->wanting)
			continue;
		field_append(items, FIELDS("group", step->group, "step",
					   plan_kind_name(step->kind), "why",
					   step->why));
	}
	return items;
}

static void add_placement_notes(const struct admin_view *view,
				const struct zone_safety *safety,
				const json_t *placement, struct buf *out)
{
	const char *text =
		json_string_value(json_object_get(placement, "text"));

	for (unsigned i = 0; i < safety->count; i++) {
		zone_verdict_describe(&safety->zones[i], out);
		buf_add_octet(out, '\n');
	}
	if (view->cluster.leader_zone.len > 0)
		buf_printf(out, "leaders prefer zone %.*s\n",
			   SLICE_FMT(view->cluster.leader_zone));
	if (text && *text)
		buf_printf(out, "placement: %s\n", text);
}

/* For people: overview.h. */
static json_t *page_json(const struct admin_view *view,
			 const struct overview_health *health,
			 const json_t *troubles, const json_t *placement,
			 const json_t *result)
{
	const char *warning = json_string_value(
		json_object_get(result, "certificate_warning"));
	const json_t *note;
	struct buf page = { 0 };
	struct buf notes = { 0 };
	json_t *text;

	overview_verdict(&view->cluster, health, &page);
	buf_add_octet(&page, '\n');
	admin_troubles_print(troubles, &page);
	if (json_array_size(troubles) > 0)
		buf_add_octet(&page, '\n');
	overview_nodes(&view->cluster, &page);
	buf_add_octet(&page, '\n');
	overview_groups(&view->cluster, &view->plan, &page);
	admin_checks_print(json_object_get(result, "checks"), &page);
	add_placement_notes(view, &health->zones, placement, &notes);
	overview_advice(&view->cluster, &notes);
	if (warning)
		buf_printf(&notes, "%s\n", warning);
	FIELD_EACH (json_object_get(result, "notes"), note)
		buf_printf(&notes, "note: %s\n", field_string(note, "text"));
	overview_states(&view->cluster, &notes);
	overview_work(&view->cluster, &view->plan, &notes);
	if (notes.len > 0)
		buf_add_octet(&page, '\n');
	buf_add_slice(&page, buf_slice(&notes));
	text = admin_string(buf_slice(&page));
	buf_fini(&notes);
	buf_fini(&page);
	return text;
}

/* Who set the master wants to know; who stopped a run himself knows. */
static bool is_unreconciled(const struct node *node, const json_t *last)
{
	const char *error = json_string_value(json_object_get(last, "error"));

	return node->settings->master_address && last &&
	       ((error && strcmp(error, err_name(ERR_CANCELLED)) != 0) ||
		json_integer_value(json_object_get(last, "left")) > 0 ||
		json_integer_value(json_object_get(last, "refused")) > 0);
}

static json_t *zones_json(const struct zone_safety *safety)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < safety->count; i++)
		field_append(items,
			     FIELDS("zone", safety->zones[i].zone, "may_fail",
				    safety->zones[i].may_fail, "why",
				    safety->zones[i].why));
	return items;
}

/* What the cluster was built without a spare of. */
static json_t *no_spare_json(const struct plan_cluster *cluster)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (!node_safety_is_single(cluster, group))
			continue;
		field_append(items, group->group == 0
					    ? "voter of the directory"
					    : "voter of a mail group");
		if (group->group != 0)
			break;
	}
	for (enum need need = 0; need < NEED_COUNT; need++)
		if (need_exists(cluster, need) &&
		    need_providers(cluster, need, 0, NULL).active <= 1)
			field_append(items, need_name(need));
	return items;
}

static json_t *health_json(const struct plan_cluster *cluster,
			   const struct overview_health *health)
{
	struct buf line = { 0 };
	struct slice verdict;
	json_t *json;

	overview_verdict(cluster, health, &line);
	verdict = buf_slice(&line);
	(void)slice_cut_end(&verdict, '\n');
	json = FIELDS("state", overview_state_name(health->state), "may_fail",
		      health->may_fail, "verdict", verdict);
	field_set(json, "zones", zones_json(&health->zones));
	field_set(json, "no_spare", no_spare_json(cluster));
	buf_clear(&line);
	overview_remedy(cluster, &line);
	if (line.len > 0)
		field_set(json, "remedy", buf_slice(&line));
	buf_fini(&line);
	return json;
}

/* After a start, a member counts as reachable until it has had time to report.
 */
static bool awaits_reports(const struct node *node,
			   const struct plan_cluster *cluster)
{
	for (unsigned i = 0; i < cluster->member_count; i++)
		if (cluster->members[i].state != DIRECTORY_MEMBER_REMOVED &&
		    reports_age_ms(node->reports, cluster->members[i].node) ==
			    UINT64_MAX)
			return true;
	return false;
}

static void add_health(const struct admin_call *call,
		       struct cluster_state *state)
{
	const struct admin_view *view = &state->view;
	struct overview_health health =
		overview_health_of(&view->cluster, &view->plan);
	json_t *troubles = admin_troubles_json(call->node, &view->cluster);
	json_t *placement =
		placement_json(call->node, &view->cluster, view->switches);
	struct placement_progress progress = placement_progress(call->node);
	struct buf summary = { 0 };

	field_set(state->result, "weaker_defaults", json_array());
	field_set(state->result, "placement", placement);
	health.zones = zone_safety_of(&view->cluster, &state->view.arena);
	if (health.state == OVERVIEW_WELL &&
	    (awaits_reports(call->node, &view->cluster) ||
	     (progress.state == PLACEMENT_MOVING && progress.moves > 0)))
		health.state = OVERVIEW_CHANGING;
	field_set(state->result, "troubles", troubles);
	field_set(state->result, "checks",
		  admin_checks_json(call->node, &view->cluster));
	field_set(state->result, "notes",
		  admin_notes_json(call->node, &view->cluster));
	if (json_array_size(troubles) > 0) {
		bool follows = admin_troubles_summary(troubles, &summary);

		overview_add_trouble(&health, buf_cstr(&summary), follows);
	}
	if (is_unreconciled(call->node,
			    json_object_get(state->result, "reconcile")))
		overview_add_unreconciled(&health);
	field_set(state->result, "health",
		  health_json(&view->cluster, &health));
	if (field_flag(call->args, "page"))
		field_set(state->result, "page",
			  page_json(view, &health, troubles, placement,
				    state->result));
	buf_fini(&summary);
}

static void looked(struct admin_call *call)
{
	struct cluster_state *state = call->state;
	const struct admin_view *view = &state->view;
	struct node *node = call->node;

	if (!view->err) {
		field_set(state->result, "members",
			  members_json(node, &view->cluster));
		field_set(state->result, "cluster_groups",
			  groups_json(&view->cluster));
		field_set(state->result, "feature_level",
			  view->cluster.feature_level);
		field_set(state->result, "upgrade_held",
			  view->cluster.level_held);
		field_set(state->result, "roles_enforced",
			  view->cluster.roles_enforced);
		field_set(state->result, "roles_strict",
			  view->cluster.roles_strict);
		field_set(state->result, "managers", plan_json(&view->plan));
	}
	add_health(call, state);
	state->links.home = io_loop_executor(node->main);
	state->links.owner = call;
	peers_get_status(node->peers, &state->links, linked);
}

void admin_cluster(struct admin_call *call, json_t *result)
{
	struct cluster_state *state =
		admin_new_state(call, sizeof(*state), NULL);

	state->result = admin_keep(call, result);
	admin_look(call, &state->view, looked);
}
