/*
 * objects.inspect reads the next object in use, for `murderctl objects verify`
 * and `repair`. The request is {} at first, and then the answer's "next".
 *
 * The answer is a document with "group", "object", "bytes", "bodies", "lost"
 * and "messages". With "failure", the object or the group was not checked.
 * After the last object it is {}. "stamp" has the object's counts in the group.
 *
 * With "group" and "object", only that one is read. With "list", none is:
 * "stamps" has a page of one group's objects, in use or not. "moves" has
 * the lowest move that is open or still to come, and "is_moving" says which.
 */
#include "cluster/directory/members/directory_move.h"
#include "server/admin/objects/admin_objects.h"
#include "server/objects/inspection.h"
#include "server/objects/standing.h"

#define PAGE_OBJECTS 64

struct inspect {
	struct group_numbers groups;
	size_t at; /* in `groups` */
	struct object_id after;
	struct mailgroup_object only; /* its id, if the request names one */
	struct object_query page;
	struct object_inspection inspection;
	json_t *result;
};

enum {
	BEGIN,
	LIST,
	CHOOSE,
	REPORT
};

static enum err read_groups(struct flow *flow, struct store_txn *txn)
{
	const struct admin_call *call = flow->owner;
	struct inspect *inspect = call->state;
	const struct group_numbers *groups = &inspect->groups;
	const uint64_t first = field_number(call->args, "group");

	group_numbers_read(&inspect->groups, txn);
	while (inspect->at < groups->count && groups->at[inspect->at] < first)
		inspect->at++;
	if (inspect->at == groups->count || groups->at[inspect->at] != first ||
	    !object_name_parse(admin_text_or_none(call, "after"),
			       &inspect->after))
		inspect->after = (struct object_id){ 0 };
	if (!object_name_parse(admin_text_or_none(call, "object"),
			       &inspect->only.id))
		inspect->only.id = (struct object_id){ 0 };
	if (field_flag(call->args, "list")) {
		const uint64_t id = directory_first_open_move(txn);
		struct directory_move move;

		field_set(inspect->result, "moves", id);
		field_mark(inspect->result, "is_moving",
			   directory_move_find(txn, id, &move));
	}
	return ERR_NONE;
}

static bool only_lists(const struct flow *flow)
{
	const struct admin_call *call = flow->owner;

	return field_flag(call->args, "list");
}

static json_t *stamp_of(const struct mailgroup_object *object)
{
	return json_sprintf("%llu %llu %llu",
			    (unsigned long long)object->live_bodies,
			    (unsigned long long)object->live_bytes,
			    (unsigned long long)object->dead_since_ms);
}

static struct flow_next begin(struct flow *flow)
{
	return flow_read_directory(flow, read_groups, LIST);
}

static struct flow_next list(struct flow *flow)
{
	struct inspect *inspect = admin_state(flow);

	if (inspect->at == inspect->groups.count)
		return flow_end(flow, ERR_NONE);
	inspect->inspection.group = inspect->groups.at[inspect->at];
	if (!object_id_is_none(&inspect->only.id))
		return object_query_find(flow, &inspect->page,
					 inspect->inspection.group,
					 &inspect->only, 1, CHOOSE);
	return object_query_list(
		flow, &inspect->page, inspect->inspection.group,
		&inspect->after,
		only_lists(flow) ? OBJECT_QUERY_ROWS : PAGE_OBJECTS, CHOOSE);
}

static void report_stamps(struct inspect *inspect)
{
	const struct object_query *page = &inspect->page;
	const uint32_t group = inspect->inspection.group;
	struct object_name name = { 0 };
	json_t *stamps = json_object();

	for (size_t i = 0; i < page->object_count; i++) {
		name = object_name_of(&page->objects[i].id);
		json_object_set_new(stamps, name.text,
				    stamp_of(&page->objects[i]));
	}
	field_set(inspect->result, "group", group);
	field_set(inspect->result, "stamps", stamps);
	field_set(inspect->result, "next",
		  page->more ? FIELDS("group", group, "after", name.text)
			     : FIELDS("group", group + 1));
}

static enum err find_key(struct flow *flow, struct store_txn *txn)
{
	struct inspect *inspect = admin_state(flow);
	struct object_inspection *inspection = &inspect->inspection;

	inspection->is_key_lost =
		!standing_any_has_key(txn, inspection->object.key);
	return ERR_NONE;
}

static struct flow_next choose(struct flow *flow)
{
	struct inspect *inspect = admin_state(flow);
	struct object_inspection *inspection = &inspect->inspection;
	const struct object_query *page = &inspect->page;

	if (flow->err) {
		field_set(inspect->result, "group", inspection->group);
		field_set(inspect->result, "failure", err_text(flow->err));
		field_set(inspect->result, "next",
			  FIELDS("group", inspection->group + 1));
		return flow_end(flow, ERR_NONE);
	}
	if (only_lists(flow)) {
		report_stamps(inspect);
		return flow_end(flow, ERR_NONE);
	}
	for (size_t i = 0; i < page->object_count; i++) {
		inspection->object = page->objects[i];
		inspect->after = page->objects[i].id;
		if (page->objects[i].live_bodies == 0)
			continue;
		if (flow_read(flow, 0, find_key))
			inspection->is_key_lost = false;
		return object_inspection_run(flow, inspection, REPORT);
	}
	if (!object_id_is_none(&inspect->only.id))
		return flow_end(flow, ERR_NONE);
	if (!page->more) {
		inspect->at++;
		inspect->after = (struct object_id){ 0 };
	}
	return flow_go(flow, LIST);
}

static struct flow_next report(struct flow *flow)
{
	struct inspect *inspect = admin_state(flow);
	struct object_inspection *inspection = &inspect->inspection;
	struct object_name name = object_name_of(&inspection->object.id);
	json_t *result = inspect->result;

	field_set(result, "group", inspection->group);
	field_set(result, "object", name.text);
	field_set(result, "stamp", stamp_of(&inspection->object));
	field_set(result, "bytes", inspection->object.live_bytes);
	field_set(result, "bodies", inspection->bodies);
	field_set(result, "lost", slice_set_count(&inspection->lost));
	field_set(result, "messages", json_incref(inspection->messages));
	field_set(result, "next",
		  FIELDS("group", inspection->group, "after", name.text));
	if (flow->err)
		field_set(result, "failure", bucket_job_why(&inspection->job));
	else if (inspection->is_cut)
		field_set(result, "failure",
			  "too many of its messages are lost to list them at "
			  "once; each repair restores some");
	field_mark(result, "down", flow->err == ERR_IO);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "list the groups", begin, THEN(LIST) },
	[LIST] = { "list objects", list, THEN(CHOOSE) },
	[CHOOSE] = { "read one", choose, THEN(LIST, REPORT), TAKES_ERRORS,
		     WAITS_LONG },
	[REPORT] = { "report", report, THEN_END, TAKES_ERRORS },
};

static void finish(struct admin_call *call)
{
	const struct inspect *inspect = call->state;
	struct buf *document = admin_buf(call);

	if (call->flow.err) {
		admin_fail(call, call->flow.err,
			   "cannot read the directory: %s",
			   err_text(call->flow.err));
		return;
	}
	field_dump(inspect->result, document);
	admin_ok_data(call, document);
}

static void inspect_fini(struct admin_call *call)
{
	struct inspect *inspect = call->state;

	group_numbers_fini(&inspect->groups);
	object_query_fini(&inspect->page);
	object_inspection_fini(&inspect->inspection);
}

void admin_objects_inspect(struct admin_call *call)
{
	struct inspect *inspect;

	if (!admin_needs_bucket(call))
		return;
	inspect = admin_new_state(call, sizeof(*inspect), inspect_fini);
	inspect->result = admin_keep(call, json_object());
	inspect->inspection.messages = admin_keep(call, json_array());
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}
