/*
 * The settings of wiped.h, and the check of all groups.
 *
 * A move can carry records of an old object to a group that has had its pass.
 * The source still lists that object, so the check finds it there, and the
 * target then gets another pass.
 */
#include "server/objects/wiped.h"

#include "base/compare.h"
#include "cluster/directory/members/directory_move.h"
#include "node/core/cluster_clock.h"
#include "node/jobs/upkeep/wipe_state.h"
#include "raft/apply/meta.h"
#include "server/objects/mover.h"
#include "server/objects/standing.h"

/* ---- settings ---- */

static struct standing_name pass_name(uint32_t group)
{
	struct standing_name name;

	(void)snprintf(name.text, sizeof(name.text), STANDING_WIPED, group);
	return name;
}

static struct wiped_pass pass_get(struct store_txn *directory, uint32_t group)
{
	struct standing_list list;

	standing_list_read(directory, pass_name(group).text, &list);
	if (list.count != 3)
		return (struct wiped_pass){ 0 };
	return (struct wiped_pass){ list.at[0], list.at[1], list.at[2] };
}

bool wiped_pass_is_due(struct store_txn *directory, uint32_t group,
		       struct wiped_pass *pass_r)
{
	struct slice token;
	struct meta meta;

	if (!wipe_wanted(directory, &token))
		return false;
	meta_get(directory, &meta);
	*pass_r = (struct wiped_pass){ xxh3(token), meta.applied_index, 0 };
	return pass_get(directory, group).token != pass_r->token;
}

struct flow_next wiped_pass_put(struct flow *flow, uint32_t group,
				struct wiped_pass pass, unsigned next)
{
	const struct standing_list list = {
		{ pass.token, pass.index, node_time_ms(flow->node) }, 3
	};

	return standing_propose(flow, pass_name(group).text, &list, next);
}

struct wiped_collection wiped_collection_get(struct store_txn *directory)
{
	struct standing_list list;

	standing_list_read(directory, STANDING_COLLECTED, &list);
	if (list.count != 2)
		return (struct wiped_collection){ 0 };
	return (struct wiped_collection){ list.at[0], list.at[1] != 0 };
}

struct flow_next wiped_collection_put(struct flow *flow,
				      struct wiped_collection run,
				      unsigned next)
{
	const struct standing_list list = { { run.began_ms, run.is_versioned },
					    2 };

	return standing_propose(flow, STANDING_COLLECTED, &list, next);
}

bool wiped_has_written(struct store_txn *directory)
{
	struct slice value;

	return directory_setting_find(directory, SLICE_LIT(STANDING_PREFIXES),
				      &value);
}

bool wiped_has_bucket(struct store_txn *directory)
{
	struct standing_list keys = { .count = 0 };
	struct directory_member member;
	struct directory_walk walk;

	directory_member_walk(&walk, directory);
	while (keys.count == 0 && directory_member_next(&walk, &member))
		if (standing_needs_keys(&member))
			standing_keys(directory, member.node, &keys);
	directory_walk_end(&walk);
	return keys.count > 0;
}

void wiped_describe_obstacle(const struct node *node,
			     struct store_txn *directory, struct buf *out)
{
	const struct standing_losses losses = standing_losses(directory);
	struct standing standing;

	standing_read(node, directory, &standing);
	if (standing_refusal(&standing))
		buf_add_str(out, standing_refusal(&standing));
	else if (standing_has_twin(&standing))
		buf_add_str(out, STANDING_TWIN_TEXT);
	else if (!wiped_has_bucket(directory))
		buf_add_str(out, "no node has the setting `objects` and a key");
	else if (!standing_awaits_lost(node, &losses, out) &&
		 !standing_may_have_diverged(node, directory, out))
		buf_add_slice(out, standing.is_recalled
					   ? SLICE_LIT(STANDING_RECALLED_TEXT)
					   : mover_problem(node));
}

/* ---- the check ---- */

enum {
	BEGIN,
	FIND_PASS,
	COUNTED,
	LIST,
	SELECT,
	ASK_OTHER,
	COMPARE
};

static enum err read_groups(struct flow *flow, struct store_txn *txn)
{
	struct wiped_check *check = flow->owner;
	struct slice value;

	group_numbers_read(&check->groups, txn);
	check->has_rounds = wiped_has_bucket(txn) &&
			    !directory_setting_find(
				    txn, SLICE_LIT(STANDING_RECALLED), &value);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	struct wiped_check *check = flow->owner;

	check->due_ms = check->last_ms = 0;
	check->at = 0;
	return flow_read_directory(flow, read_groups, FIND_PASS);
}

/* ERR_NOTFOUND: the group `at` owes its pass. ERR_BUSY: a move is open. */
static enum err read_passes(struct flow *flow, struct store_txn *txn)
{
	struct wiped_check *check = flow->owner;
	struct directory_move move;

	for (; check->at < check->groups.count; check->at++) {
		struct wiped_pass pass =
			pass_get(txn, check->groups.at[check->at]);

		if (pass.index < check->index)
			return ERR_NOTFOUND;
		check->last_ms = max_u64(check->last_ms, pass.end_ms);
	}
	return directory_move_find(txn, directory_first_open_move(txn), &move)
		       ? ERR_BUSY
		       : ERR_NONE;
}

static struct flow_next find_pass(struct flow *flow)
{
	struct wiped_check *check = flow->owner;
	enum err err = flow_read(flow, 0, read_passes);

	if (err == ERR_NOTFOUND && !check->has_rounds)
		return object_query_list(flow, &check->page,
					 check->groups.at[check->at], NULL, 0,
					 COUNTED);
	if (err == ERR_NOTFOUND || err == ERR_BUSY)
		return flow_end(flow, ERR_NONE);
	check->at = check->groups.count > 1 ? 0 : check->groups.count;
	check->after = (struct object_id){ 0 };
	return flow_check(flow, err, LIST);
}

/* While nothing is uploaded, a group without live objects needs no pass. */
static struct flow_next counted(struct flow *flow)
{
	struct wiped_check *check = flow->owner;

	if (check->page.totals.live_bodies > 0)
		return flow_end(flow, ERR_NONE);
	check->last_ms = node_time_ms(flow->node);
	check->at++;
	return flow_go(flow, FIND_PASS);
}

static struct flow_next list(struct flow *flow)
{
	struct wiped_check *check = flow->owner;

	if (check->at < check->groups.count)
		return object_query_list(
			flow, &check->page, check->groups.at[check->at],
			&check->after, OBJECT_QUERY_ROWS, SELECT);
	check->due_ms = check->last_ms + standing_grace_ms();
	return flow_end(flow, ERR_NONE);
}

static struct flow_next select_dead(struct flow *flow)
{
	struct wiped_check *check = flow->owner;
	struct object_query *page = &check->page;
	size_t count = 0;

	for (size_t i = 0; i < page->object_count; i++) {
		check->after = page->objects[i].id;
		if (page->objects[i].live_bodies == 0)
			page->objects[count++] = page->objects[i];
	}
	page->object_count = count;
	check->other = 0;
	return flow_go(flow, ASK_OTHER);
}

static struct flow_next ask_other(struct flow *flow)
{
	struct wiped_check *check = flow->owner;
	const struct object_query *page = &check->page;

	check->other += check->other == check->at;
	if (page->object_count > 0 && check->other < check->groups.count)
		return object_query_find(
			flow, &check->found, check->groups.at[check->other],
			page->objects, page->object_count, COMPARE);
	if (!page->more) {
		check->at++;
		check->after = (struct object_id){ 0 };
	}
	return flow_go(flow, LIST);
}

static struct flow_next compare(struct flow *flow)
{
	struct wiped_check *check = flow->owner;
	const uint32_t group = check->groups.at[check->other++];
	const struct standing_list none = { .count = 0 };

	for (size_t i = 0; i < check->found.object_count; i++) {
		const struct mailgroup_object *object =
			&check->found.objects[i];

		if (object->live_bodies > 0 &&
		    object->live_bytes < object->size)
			return standing_propose(flow, pass_name(group).text,
						&none, FLOW_DONE);
	}
	return flow_go(flow, ASK_OTHER);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "list the groups", begin, THEN(FIND_PASS) },
	[FIND_PASS] = { "read their passes", find_pass, THEN(COUNTED, LIST) },
	[COUNTED] = { "judge a group without one", counted, THEN(FIND_PASS) },
	[LIST] = { "list a group's objects", list, THEN(SELECT) },
	[SELECT] = { "select the dead ones", select_dead, THEN(ASK_OTHER) },
	[ASK_OTHER] = { "ask another group", ask_other, THEN(LIST, COMPARE) },
	[COMPARE] = { "look for live records", compare, THEN(ASK_OTHER) },
};

static const struct flow_table table =
	FLOW_TABLE("checking the bucket's wipe", steps);

struct flow_next wiped_check_run(struct flow *flow, struct wiped_check *check,
				 unsigned next)
{
	return flow_call_for(flow, &table, check, next);
}

void wiped_check_fini(struct wiped_check *check)
{
	group_numbers_fini(&check->groups);
	object_query_fini(&check->page);
	object_query_fini(&check->found);
}
