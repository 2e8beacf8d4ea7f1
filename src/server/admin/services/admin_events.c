/*
 * events.list and events.drop. They visit the directory and each mail group in
 * turn, and go on after a group that is unavailable.
 */
#include "server/admin/services/admin_events.h"

#include "server/admin/admin_list.h"
#include "server/admin/admin_mail.h"
#include "server/admin/admin_preview.h"
#include "server/admin/group_probe.h"
#include "server/mail/events/event_sender.h"

#define ANSWER_MAX 8192 /* bytes */

struct visit {
	struct events_command drop; /* no name: events.list */
	json_int_t drops_left;      /* commands for this group */
	json_t *groups; /* those that are left, the present one first */
	enum err groups_err;
	struct admin_mail mail;
	struct group_probe probe;
	json_t *receivers; /* by name */
	json_t *unavailable;
	uint64_t sending; /* groups whose events were on their way */
};

static json_t *queues_json(uint32_t group, struct store_txn *txn)
{
	const struct event_table table = event_table_of(group, txn);
	struct event_queue queues[EVENT_QUEUES_MAX];
	size_t count = event_queues_get(&table, queues);
	json_t *answer = json_object();

	for (size_t i = 0; i < count; i++) {
		const struct event_queue *queue = &queues[i];
		struct queued_event first;

		(void)event_next(&table, queue->wants.name, 0, &first);
		field_set(answer, queue->wants.name,
			  json_pack("{s:s, s:i, s:I, s:I, s:I}", "name",
				    queue->wants.name, "groups", 1, "queued",
				    (json_int_t)queue->load.events, "dropped",
				    (json_int_t)queue->dropped, "oldest_ms",
				    (json_int_t)first.time_ms));
	}
	return answer;
}

static enum err list_group(struct query_run *run)
{
	admin_mail_encode(queues_json(run->group, run->txn), run->answer);
	return ERR_NONE;
}

const struct query_handler events_query = {
	.kind = QUERY_EVENTS,
	.answer_max = ANSWER_MAX,
	.run = list_group,
};

enum {
	PROBE,
	READ,
	NOTE,
	DROP,
	RELEASED
};

static json_int_t number(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static uint32_t present_group(const struct visit *visit)
{
	return (uint32_t)json_integer_value(json_array_get(visit->groups, 0));
}

static struct flow_next probe(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	visit->groups_err =
		group_probe_ask_all(flow, &visit->probe, visit->groups);
	return group_probe_await(flow, &visit->probe, READ);
}

static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct visit *visit = admin_state(flow);

	visit->mail.answer = queues_json(0, txn);
	return ERR_NONE;
}

static struct flow_next read_group(struct flow *flow)
{
	struct visit *visit = admin_state(flow);
	uint32_t group = present_group(visit);

	if (visit->groups_err || json_array_size(visit->groups) == 0)
		return flow_end(flow, visit->groups_err);
	if (group == 0)
		return flow_read_directory(flow, read_directory, NOTE);
	if (id_set_has(&visit->probe.unavailable, group))
		return flow_check(flow, ERR_UNAVAILABLE, NOTE);
	return admin_mail_read(flow, &visit->mail, group, NULL, NOTE);
}

static struct flow_next next_group(struct flow *flow, bool failed)
{
	struct visit *visit = admin_state(flow);

	if (failed)
		json_array_append(visit->unavailable,
				  json_array_get(visit->groups, 0));
	json_array_remove(visit->groups, 0);
	return flow_go(flow, READ);
}

static void add_up(json_t *sum, const json_t *queue)
{
	static const char *const keys[] = { "groups", "queued", "dropped" };
	json_int_t oldest = number(queue, "oldest_ms");

	if (number(sum, "queued") == 0 ||
	    (oldest > 0 && oldest < number(sum, "oldest_ms")))
		field_set(sum, "oldest_ms", json_integer(oldest));
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		field_set(sum, keys[i],
			  json_integer(number(sum, keys[i]) +
				       number(queue, keys[i])));
}

static struct flow_next note(struct flow *flow)
{
	struct visit *visit = admin_state(flow);
	const char *wanted = visit->drop.queue.name;
	const char *name;
	json_t *queue;

	if (flow->err)
		return next_group(flow, true);
	/* Bounded, because a node that has the receiver creates the queue anew.
	 */
	queue = json_object_get(visit->mail.answer, wanted);
	visit->drops_left =
		queue && !admin_is_preview(flow->owner)
			? number(queue, "queued") / EVENT_BATCH_MAX + 2
			: 0;
	json_object_foreach(visit->mail.answer, name, queue)
	{
		json_t *sum = json_object_get(visit->receivers, name);

		if (sum)
			add_up(sum, queue);
		else if (!wanted[0] || strcmp(name, wanted) == 0)
			json_object_set(visit->receivers, name, queue);
	}
	return visit->drops_left > 0 ? flow_go(flow, DROP)
				     : next_group(flow, false);
}

static struct flow_next drop(struct flow *flow)
{
	struct visit *visit = admin_state(flow);
	const struct events_command release = { .action = EVENTS_RELEASE,
						.queue = visit->drop.queue };

	if (flow->err && flow->err != ERR_NOTFOUND)
		return next_group(flow, true);
	if (!flow->err && visit->drops_left-- > 0)
		return events_propose(flow, present_group(visit), &visit->drop,
				      DROP);
	if (!node_has(flow->node, FEATURE_EVENTS_TAKE))
		return next_group(flow, false);
	return events_propose(flow, present_group(visit), &release, RELEASED);
}

static struct flow_next released(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	visit->sending += !flow->err;
	return next_group(flow, flow->err && flow->err != ERR_NOTFOUND);
}

static const struct flow_step steps[] = {
	[PROBE] = { "probe the groups", probe, THEN(READ) },
	[READ] = { "read a group's queues", read_group, THEN(NOTE) },
	[NOTE] = { "add them up", note, THEN(READ, DROP), TAKES_ERRORS },
	[DROP] = { "delete the queue", drop, THEN(READ, DROP, RELEASED),
		   TAKES_ERRORS },
	[RELEASED] = { "check for a request", released, THEN(READ),
		       TAKES_ERRORS },
};

static void end_preview(struct admin_call *call)
{
	const struct visit *visit = call->state;
	const char *name = visit->drop.queue.name;
	json_int_t queued =
		number(json_object_get(visit->receivers, name), "queued");

	admin_would(call, ADMIN_FINAL,
		    "delete the queue \"%s\" with %lld event%s", name,
		    (long long)queued, queued == 1 ? "" : "s");
	if (json_array_size(visit->unavailable) > 0)
		admin_preview_note(call, "unavailable groups are not counted");
	admin_preview_end(call);
}

static void finish(struct admin_call *call)
{
	struct visit *visit = call->state;
	size_t failed = json_array_size(visit->unavailable);
	json_t *receivers = admin_keep(call, json_array());
	const char *name;
	json_t *sum;

	json_object_foreach(visit->receivers, name, sum)
		json_array_append(receivers, sum);
	admin_shortfall(call, "failed", failed,
			"the queues of some mail groups cannot be reached");
	admin_shortfall(call, "pending", visit->sending,
			"some events were being sent, and may still arrive");
	if (failed)
		admin_warn(call, "unavailable groups were left out; see "
				 "`murderctl status`");
	if (call->flow.err)
		admin_list_fail(call);
	else if (visit->drop.queue.name[0] &&
		 json_array_size(receivers) + failed == 0)
		admin_fail(
			call, ERR_NOTFOUND,
			"there is no queue \"%s\"; see `murderctl events list`",
			visit->drop.queue.name);
	else if (admin_is_preview(call))
		end_preview(call);
	else
		admin_ok(call, FIELDS("receivers", json_incref(receivers),
				      "failed", failed, "unavailable_groups",
				      json_incref(visit->unavailable)));
}

static void visit_fini(struct admin_call *call)
{
	struct visit *visit = call->state;

	group_probe_fini(&visit->probe);
	admin_mail_fini(&visit->mail);
}

static void visit_groups(struct admin_call *call, struct slice to_drop)
{
	struct visit *visit = admin_new_state(call, sizeof(*visit), visit_fini);

	visit->drop.action = EVENTS_DELETE;
	memcpy(visit->drop.queue.name, to_drop.data, to_drop.len);
	visit->mail.query.handler = &events_query;
	visit->groups = admin_keep(call, json_pack("[i]", 0));
	visit->receivers = admin_keep(call, json_object());
	visit->unavailable = admin_keep(call, json_array());
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_events_list(struct admin_call *call)
{
	visit_groups(call, SLICE_LIT(""));
}

void admin_events_drop(struct admin_call *call)
{
	struct slice name = admin_name(call);

	if (event_name_is_valid(name))
		visit_groups(call, name);
	else
		admin_fail(
			call, ERR_INVALID,
			"\"%.*s\" is not the name of a queue; see `murderctl "
			"events list`",
			SLICE_FMT(name));
}
