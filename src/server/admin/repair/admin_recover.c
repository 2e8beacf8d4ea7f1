/*
 * `murderctl recover`: what is left is shown first (recover.look), then it is
 * done (recover), if the caller has seen the same.
 */
#include "base/mem.h"
#include "node/control/reports.h"
#include "node/core/node_read.h"
#include "server/admin/admin_call.h"
#include "node/control/recover.h"
#include "node/control/survey.h"

/* ---- recover.look ---- */

static const char *verdict_text(enum survey_verdict verdict)
{
	switch (verdict) {
	case SURVEY_SERVES:
		return "serves";
	case SURVEY_WAITS:
		return "waits";
	case SURVEY_LOST:
		return "lost";
	case SURVEY_ELSEWHERE:
		return "elsewhere";
	case SURVEY_BROKEN:
		return "broken";
	}
	return "";
}

static json_t *server_json(const struct survey_server *server)
{
	json_t *item =
		FIELDS("node", survey_node(server), "name", server->name,
		       "voter", json_boolean(server->role == REPLICA_VOTER),
		       "alive", server->alive);

	if (server->alive)
		field_set(item, "silent_ms", server->silent_ms);
	if (server->votes || server->is_behind) {
		field_set(item, "last_term", server->last_term);
		field_set(item, "last_index", server->last_index);
	}
	return item;
}

static json_t *survey_json(const struct survey *survey)
{
	json_t *servers = json_array();
	json_t *item;

	for (unsigned i = 0; i < survey->count; i++)
		field_append(servers, server_json(&survey->servers[i]));
	item = FIELDS("group", survey->group, "state",
		      verdict_text(survey->verdict), "last_term",
		      survey->last_term, "last_index", survey->last_index,
		      "replicas", servers);
	if (survey->verdict == SURVEY_LOST && survey_goes_back(survey))
		field_set(item, "goes_back", json_true());
	if (survey->verdict == SURVEY_ELSEWHERE)
		field_set(item, "newest", survey->best->name);
	return item;
}

/* The lowest number above `after` of a group that has a replica here. */
static bool next_group(const struct node *node, int64_t after, uint32_t *next_r)
{
	unsigned count = atomic_load(&node->group_count);
	bool found = false;

	for (unsigned i = 0; i < count; i++) {
		uint32_t number = node_group(node, i)->number;

		if (number <= after || (found && number >= *next_r))
			continue;
		*next_r = number;
		found = true;
	}
	return found;
}

static json_t *surveys_json(const struct node *node)
{
	struct survey *survey = mem_zalloc(1, sizeof(*survey));
	json_t *items = json_array();
	uint32_t group = 0;

	for (int64_t after = -1; next_group(node, after, &group); after = group)
		if (survey_group(node, group, survey))
			field_append(items, survey_json(survey));
	mem_free(survey);
	return items;
}

/* As survey_json, of a group that has no replica on this node. */
static json_t *remote_json(const struct node *node, struct store_txn *txn,
			   const struct directory_group *group)
{
	struct directory_member member;
	struct report_group report;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct directory_replica *replica = &group->replicas[i];

		if (reports_find(node->reports, group->group, replica->raft_id,
				 &report) &&
		    directory_member_find(txn, replica->node, &member))
			return FIELDS("group", group->group, "state",
				      "elsewhere", "newest", member.name);
	}
	return FIELDS("group", group->group, "state", "gone");
}

/* The groups without a leader among those. NULL: the directory is unreadable.
 */
static json_t *remotes_json(const struct node *node)
{
	struct directory_group group;
	struct directory_walk walk;
	struct store_txn *txn;
	json_t *items;

	if (!node_read_begin(node, 0, &txn))
		return NULL;
	items = json_array();
	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group))
		if (!node_replica(node, group.group) &&
		    reports_leader(node->reports, group.group) == 0)
			field_append(items, remote_json(node, txn, &group));
	directory_walk_end(&walk);
	if (store_txn_error(txn)) {
		json_decref(items);
		items = NULL;
	}
	store_end(&txn);
	return items;
}

static json_t *lost_json(const struct recover_plan *plan)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < plan->count; i++)
		field_append(items, FIELDS("node", plan->lost[i].node, "name",
					   plan->lost[i].name));
	return items;
}

void admin_recover_look(struct admin_call *call)
{
	struct recover_plan *plan = mem_zalloc(1, sizeof(*plan));
	const struct node *node = call->node;
	struct buf *why = admin_buf(call);
	enum err err = recover_look(node, plan, why);

	admin_ok(call,
		 json_pack("{s:s, s:b, s:o, s:o, s:o, s:o?, s:b}", "cluster",
			   node->identity.cluster, "possible", (int)!err, "why",
			   admin_string(slice_str(buf_cstr(why))), "groups",
			   surveys_json(node), "lost", lost_json(plan),
			   "remote", remotes_json(node), "witness",
			   (int)node->is_witness));
	mem_free(plan);
}

/* ---- recover ---- */

static void recovered(void *arg, enum err err, const char *why)
{
	struct admin_call *call = arg;

	if (err)
		admin_fail(call, err, "recover: %s: %s", why, err_text(err));
	else
		admin_ok(call, NULL);
}

/* Is it what the caller has been shown? Nodes come back, and die. */
static bool is_as_shown(const json_t *shown, const struct recover_plan *plan)
{
	if (json_array_size(shown) != plan->count)
		return false;
	for (unsigned i = 0; i < plan->count; i++)
		if (json_integer_value(json_array_get(shown, i)) !=
		    (json_int_t)plan->lost[i].node)
			return false;
	return true;
}

void admin_recover(struct admin_call *call)
{
	struct recover_plan *plan = mem_zalloc(1, sizeof(*plan));
	const json_t *shown = json_object_get(call->args, "lost");
	struct buf *why = admin_buf(call);
	enum err err = recover_look(call->node, plan, why);

	if (err)
		admin_fail(call, err, "recover: %s", buf_cstr(why));
	else if (!is_as_shown(shown, plan))
		admin_fail(call, ERR_STALE,
			   "recover: the set of unreachable nodes has changed; "
			   "run the command again");
	else
		recover_begin(call->node, plan, recovered, call);
	mem_free(plan);
}
