/*
 * queue.list, queue.flush and queue.remove (admin_queue.h). They work on any
 * node. The first two visit each mail group in turn, and go on after a group
 * that is unavailable.
 */
#include "server/admin/queue/admin_queue.h"

#include <inttypes.h>

#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_mail.h"
#include "server/admin/group_probe.h"

#define ANSWER_MAX                                                 \
	(32 * 1024 * 1024) /* bytes; enough for the longest fields \
			    */

struct visit {
	uint32_t group;
	struct admin_mail mail;
	struct group_probe probe;
	enum err probe_err; /* of reading the groups to ask */
	json_t *messages;   /* NULL: queue.flush */
	json_t *unavailable;
	json_int_t total; /* of the groups so far */
};

/* ---- at a replica ---- */

void admin_queue_add_status(json_t *replica, struct store_env *env)
{
	struct store_txn *txn;

	if (store_read_begin(env, &txn))
		return;
	json_object_set_new(
		replica, "outgoing",
		json_integer((json_int_t)outbox_totals(txn).messages));
	store_end(&txn);
}

static json_t *entry_json(uint32_t group, const struct outbox_entry *entry)
{
	return json_pack(
		"{s:o, s:s, s:o, s:o, s:o, s:I, s:I, s:I, s:I, s:b, s:o}", "id",
		json_sprintf("%" PRIu32 "-%" PRIu64, group, entry->id), "kind",
		outbox_kind_name(entry->mail.kind), "user",
		admin_string(entry->owner.name), "from",
		admin_string(entry->mail.sender), "to",
		admin_string(entry->mail.recipient), "bytes",
		(json_int_t)entry->size, "queued_ms",
		(json_int_t)entry->queued_ms, "due_ms",
		(json_int_t)entry->due_ms, "attempts",
		(json_int_t)entry->attempts, "sending", (int)entry->taken,
		"error", admin_string(entry->error));
}

static enum err list_group(struct query_run *run)
{
	struct outbox_entry entry = { .id = 0 };
	json_t *messages = json_array();
	json_t *answer;

	while (json_array_size(messages) < QUEUE_LIST_MAX &&
	       outbox_next(run->txn, entry.id, &entry))
		json_array_append_new(messages, entry_json(run->group, &entry));
	answer = json_pack("{s:I, s:o}", "total",
			   (json_int_t)outbox_totals(run->txn).messages,
			   "messages", messages);
	admin_mail_encode(answer, run->answer);
	return ERR_NONE;
}

const struct query_handler queue_query = {
	.kind = QUERY_DELIVERY,
	.feature = FEATURE_QUERIES,
	.answer_max = ANSWER_MAX,
	.run = list_group,
};

/* ---- visiting the groups ---- */

enum {
	PROBE,
	LIST,
	NOTE,
	FLUSH,
	FLUSHED
};

static enum err ask_groups(struct flow *flow, struct store_txn *txn)
{
	struct visit *visit = admin_state(flow);
	struct directory_group group;
	struct directory_walk walk;

	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group))
		group_probe_ask(flow, &visit->probe, group.group);
	directory_walk_end(&walk);
	return ERR_NONE;
}

static struct flow_next probe(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	visit->probe_err = flow_read(flow, 0, ask_groups);
	return group_probe_await(flow, &visit->probe, LIST);
}

static enum err find_next_group(struct flow *flow, struct store_txn *txn)
{
	struct visit *visit = admin_state(flow);
	struct directory_group group;
	struct directory_walk walk;
	bool found = false;

	directory_group_walk(&walk, txn);
	while (!found && directory_group_next(&walk, &group))
		found = group.group > visit->group;
	directory_walk_end(&walk);
	visit->group = found ? group.group : 0;
	return ERR_NONE;
}

static struct flow_next list_next(struct flow *flow)
{
	struct visit *visit = admin_state(flow);
	enum err err = visit->probe_err ? visit->probe_err
					: flow_read(flow, 0, find_next_group);

	if (err)
		return admin_refuse(
			flow, err,
			"cannot read the directory; see `murderctl status`");
	if (visit->group == 0 || !node_has(flow->node, FEATURE_QUERIES))
		return flow_end(flow, ERR_NONE);
	if (id_set_has(&visit->probe.unavailable, visit->group))
		return flow_check(flow, ERR_UNAVAILABLE, NOTE);
	return admin_mail_read(flow, &visit->mail, visit->group, NULL, NOTE);
}

static struct flow_next skip_group(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	json_array_append_new(visit->unavailable, json_integer(visit->group));
	return flow_go(flow, LIST);
}

static struct flow_next note(struct flow *flow)
{
	struct visit *visit = admin_state(flow);
	const json_t *answer = visit->mail.answer;
	json_int_t count = json_integer_value(json_object_get(answer, "total"));

	if (flow->err)
		return skip_group(flow);
	visit->total += count;
	if (!visit->messages)
		return flow_go(flow, count > 0 ? FLUSH : LIST);
	json_array_extend(visit->messages, json_object_get(answer, "messages"));
	if (json_array_size(visit->messages) < ADMIN_PAGE_ROWS)
		return flow_go(flow, LIST);
	return admin_send_items(flow, "messages", visit->messages, LIST);
}

static struct flow_next flush(struct flow *flow)
{
	const struct mailgroup_outbox command = { .action = OUTBOX_FLUSH };
	const struct visit *visit = admin_state(flow);
	enum err err = mailgroup_outbox_encode(&command, flow_command(flow));

	return flow_propose(flow, visit->group, MAILGROUP_OUTBOX, err, FLUSHED);
}

static struct flow_next flushed(struct flow *flow)
{
	struct mailgroup_more_result result;

	if (flow->err || mailgroup_more_result(flow_result(flow), &result))
		return skip_group(flow);
	return flow_go(flow, result.more ? FLUSH : LIST);
}

static const struct flow_step steps[] = {
	[PROBE] = { "probe the groups", probe, THEN(LIST) },
	[LIST] = { "list a group's queue", list_next, THEN(NOTE) },
	[NOTE] = { "note its messages", note, THEN(LIST, FLUSH), TAKES_ERRORS,
		   WAITS_LONG },
	[FLUSH] = { "make them due", flush, THEN(FLUSHED) },
	[FLUSHED] = { "check for more", flushed, THEN(LIST, FLUSH),
		      TAKES_ERRORS },
};

static void finish(struct admin_call *call)
{
	struct visit *visit = call->state;

	if (call->flow.err) {
		admin_list_fail(call);
		return;
	}
	admin_ok(call,
		 json_pack("{s:I, s:O*, s:I, s:O}", "total", visit->total,
			   "messages", visit->messages, "failed",
			   (json_int_t)json_array_size(visit->unavailable),
			   "unavailable_groups", visit->unavailable));
}

static void visit_fini(struct admin_call *call)
{
	struct visit *visit = call->state;

	group_probe_fini(&visit->probe);
	admin_mail_fini(&visit->mail);
	json_decref(visit->messages);
	json_decref(visit->unavailable);
	mem_free(visit);
}

static void visit_groups(struct admin_call *call, json_t *messages)
{
	struct visit *visit = mem_zalloc(1, sizeof(*visit));

	visit->mail.query.handler = &queue_query;
	visit->messages = messages;
	visit->unavailable = json_array();
	call->state = visit;
	call->fini = visit_fini;
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_queue_list(struct admin_call *call)
{
	visit_groups(call, json_array());
}

void admin_queue_flush(struct admin_call *call)
{
	visit_groups(call, NULL);
}

/* ---- queue.remove ---- */

static void fail_unknown_id(struct admin_call *call)
{
	admin_fail(call, ERR_NOTFOUND,
		   "the queue has no message \"%.*s\"; see `murderctl queue "
		   "list`",
		   SLICE_FMT(admin_text_or_none(call, "id")));
}

static void removed(struct admin_call *call)
{
	if (call->flow.err == ERR_NOTFOUND)
		fail_unknown_id(call);
	else if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot remove the message: %s",
			   err_text(call->flow.err));
	else
		admin_ok(call, NULL);
}

void admin_queue_remove(struct admin_call *call)
{
	struct mailgroup_outbox command = { .action = OUTBOX_REMOVE };
	struct slice id;
	uint64_t group;

	if (!admin_text(call, "id", &id))
		return;
	if (!slice_to_u64(slice_cut(&id, '-'), UINT32_MAX, &group) ||
	    group == 0 || !slice_to_u64(id, UINT64_MAX, &command.id) ||
	    !node_has(call->node, FEATURE_QUERIES) ||
	    !node_proposer(call->node, (uint32_t)group))
		fail_unknown_id(call);
	else
		admin_try_propose(
			call, (uint32_t)group, MAILGROUP_OUTBOX,
			mailgroup_outbox_encode(&command, admin_body(call)),
			removed);
}
