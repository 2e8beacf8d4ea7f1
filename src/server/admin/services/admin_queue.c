/*
 * queue.list, queue.flush and queue.remove (admin_queue.h). They work on any
 * node. The first two visit each mail group in turn, and go on after a group
 * that is unavailable.
 */
#include "server/admin/services/admin_queue.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_outbox.h"
#include "node/core/node_peers.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_mail.h"
#include "server/admin/admin_preview.h"
#include "server/admin/group_probe.h"
#include "server/core/conn/server.h"
#include "server/mail/sieve/sender.h"

#define ANSWER_MAX                                                 \
	(32 * 1024 * 1024) /* bytes; enough for the longest fields \
			    */

struct visit {
	uint32_t group;
	uint64_t id; /* of the message to remove, or the last one listed */
	struct admin_mail mail;
	struct group_probe probe;
	json_t *groups;     /* those that are left */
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
	field_set(replica, "outgoing", outbox_totals(txn).messages);
	store_end(&txn);
}

static json_t *entry_json(uint32_t group, const struct outbox_entry *entry)
{
	return FIELDS(
		"id", json_sprintf("%" PRIu32 "-%" PRIu64, group, entry->id),
		"kind", outbox_kind_name(entry->mail.kind), "user",
		entry->owner.name, "from", entry->mail.sender, "to",
		entry->mail.recipient, "bytes", entry->size, "queued_ms",
		entry->queued_ms, "due_ms", entry->due_ms, "attempts",
		entry->attempts, "sending", entry->taken, "error", entry->error,
		"offered", (bool)(entry->version > entry->attempts));
}

/* The request is empty, or [ID] to list only the messages after it. */
static enum err list_group(struct query_run *run)
{
	json_t *request = json_loadb((const char *)run->request.data,
				     run->request.len, 0, NULL);
	struct outbox_entry entry = { .id = 0 };
	json_t *messages = json_array();
	json_t *answer;

	entry.id = (uint64_t)json_integer_value(json_array_get(request, 0));
	json_decref(request);
	while (json_array_size(messages) < QUEUE_LIST_MAX &&
	       outbox_next(run->txn, entry.id, &entry))
		field_append(messages, entry_json(run->group, &entry));
	answer = FIELDS("total", outbox_totals(run->txn).messages, "messages",
			messages);
	admin_mail_encode(answer, run->answer);
	return ERR_NONE;
}

const struct query_handler queue_query = {
	.kind = QUERY_DELIVERY,
	.answer_max = ANSWER_MAX,
	.run = list_group,
};

/* ---- visiting the groups ---- */

enum {
	PROBE,
	LIST,
	LIST_MORE,
	NOTE,
	FLUSH,
	FLUSHED
};

static struct flow_next probe(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	visit->probe_err =
		group_probe_ask_all(flow, &visit->probe, visit->groups);
	return group_probe_await(flow, &visit->probe, LIST);
}

static struct flow_next list_next(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	visit->group =
		(uint32_t)json_integer_value(json_array_get(visit->groups, 0));
	json_array_remove(visit->groups, 0);
	visit->id = 0;
	if (visit->probe_err)
		return admin_refuse(
			flow, visit->probe_err,
			"cannot read the directory; see `murderctl status`");
	if (visit->group == 0)
		return flow_end(flow, ERR_NONE);
	if (id_set_has(&visit->probe.unavailable, visit->group))
		return flow_check(flow, ERR_UNAVAILABLE, NOTE);
	return admin_mail_read(flow, &visit->mail, visit->group, NULL, NOTE);
}

static struct flow_next list_more(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	return admin_mail_read(flow, &visit->mail, visit->group,
			       json_pack("[I]", (json_int_t)visit->id), NOTE);
}

/* "GROUP-ID" */
static bool parse_id(struct slice text, uint64_t *group_r, uint64_t *id_r)
{
	return slice_to_u64(slice_cut(&text, '-'), UINT32_MAX, group_r) &&
	       *group_r != 0 && slice_to_u64(text, INT64_MAX, id_r);
}

static struct flow_next skip_group(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	field_append(visit->unavailable, json_integer(visit->group));
	return flow_go(flow, LIST);
}

static struct flow_next note(struct flow *flow)
{
	struct visit *visit = admin_state(flow);
	const json_t *answer = visit->mail.answer;
	json_int_t count = json_integer_value(json_object_get(answer, "total"));
	json_t *page = json_object_get(answer, "messages");
	const json_t *last = json_array_get(page, QUEUE_LIST_MAX - 1);
	unsigned next = LIST;
	uint64_t group;

	if (flow->err)
		return skip_group(flow);
	if (visit->id == 0)
		visit->total += count;
	if (!visit->messages)
		return flow_go(flow, count > 0 ? FLUSH : LIST);
	if (parse_id(slice_str(field_string(last, "id")), &group, &visit->id))
		next = LIST_MORE;
	json_array_extend(visit->messages, page);
	if (json_array_size(visit->messages) < ADMIN_PAGE_ROWS)
		return flow_go(flow, next);
	return admin_send_items(flow, "messages", visit->messages, next);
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
	[LIST_MORE] = { "list the next page", list_more, THEN(NOTE) },
	[NOTE] = { "note its messages", note, THEN(LIST, LIST_MORE, FLUSH),
		   TAKES_ERRORS, WAITS_LONG },
	[FLUSH] = { "make them due", flush, THEN(FLUSHED) },
	[FLUSHED] = { "check for more", flushed, THEN(LIST, FLUSH),
		      TAKES_ERRORS },
};

/* Each leader has its own pause for a relay that was down. */
static void wake_senders(struct admin_call *call)
{
	const struct visit *visit = call->state;
	struct node *node = call->node;

	node_peers_tell(node, 0, TOLD_SEND_NOW, SLICE_NONE);
	if (node->server->sender)
		sender_try_now(node->server->sender);
	if (node->outbound_off)
		admin_shortfall(
			call, "pending", (uint64_t)visit->total,
			"nothing is sent before `murderctl outbound enable`");
}

static void finish(struct admin_call *call)
{
	struct visit *visit = call->state;

	if (call->flow.err) {
		admin_list_fail(call);
		return;
	}
	if (!visit->messages)
		wake_senders(call);
	admin_shortfall(call, "failed", json_array_size(visit->unavailable),
			"the queues of some mail groups cannot be reached");
	admin_ok(call,
		 FIELDS("total", visit->total, "messages",
			json_incref(visit->messages), "failed",
			json_array_size(visit->unavailable),
			"unavailable_groups", json_incref(visit->unavailable)));
}

static void visit_fini(struct admin_call *call)
{
	struct visit *visit = call->state;

	group_probe_fini(&visit->probe);
	admin_mail_fini(&visit->mail);
	json_decref(visit->messages);
}

static struct visit *visit_new(struct admin_call *call)
{
	struct visit *visit = admin_new_state(call, sizeof(*visit), visit_fini);

	visit->mail.query.handler = &queue_query;
	visit->groups = admin_keep(call, json_array());
	visit->unavailable = admin_keep(call, json_array());
	return visit;
}

static void visit_groups(struct admin_call *call, json_t *messages)
{
	visit_new(call)->messages = messages;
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

#define TOO_LATE                                                              \
	"the message cannot be deleted: it is being sent, and the relay may " \
	"have it already"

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
	else if (call->flow.err == ERR_INUSE)
		admin_fail(call, ERR_INUSE, TOO_LATE);
	else if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot remove the message: %s",
			   err_text(call->flow.err));
	else
		admin_ok(call, NULL);
}

static struct flow_next read_entry(struct flow *flow)
{
	struct visit *visit = admin_state(flow);

	return admin_mail_read(flow, &visit->mail, visit->group,
			       json_pack("[I]", (json_int_t)(visit->id - 1)),
			       FLOW_DONE);
}

static void remove_entry(struct admin_call *call, const json_t *message)
{
	const struct visit *visit = call->state;
	bool cancels = node_has(call->node, FEATURE_OUTBOX_CANCEL);
	const struct mailgroup_outbox command = {
		.action = cancels ? OUTBOX_CANCEL : OUTBOX_REMOVE,
		.id = visit->id,
	};

	if (field_flag(message, "sending")) {
		admin_fail(call, ERR_INUSE, TOO_LATE);
		return;
	}
	admin_would(call, ADMIN_FINAL,
		    "delete the unsent message %s (%s of %s to %s)",
		    field_string(message, "id"), field_string(message, "kind"),
		    field_string(message, "user"), field_string(message, "to"));
	if (!cancels)
		admin_warn(call, "until the upgrade is finished, an attempt "
				 "that has begun is not stopped");
	else if (field_flag(message, "offered"))
		admin_warn(call, "an earlier attempt has sent the whole "
				 "message, so the relay may have a copy");
	admin_try_propose(call, visit->group, MAILGROUP_OUTBOX,
			  mailgroup_outbox_encode(&command, admin_body(call)),
			  removed);
}

static void entry_read(struct admin_call *call)
{
	const struct visit *visit = call->state;
	const json_t *first = json_array_get(
		json_object_get(visit->mail.answer, "messages"), 0);
	uint64_t group, id;

	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot read the queue: %s; see `murderctl status`",
			   err_text(call->flow.err));
	else if (parse_id(slice_str(field_string(first, "id")), &group, &id) &&
		 id == visit->id)
		remove_entry(call, first);
	else
		fail_unknown_id(call);
}

void admin_queue_remove(struct admin_call *call)
{
	static const struct flow_step step = { "find the message", read_entry,
					       THEN_END };
	struct visit *visit = visit_new(call);
	uint64_t group;

	if (!parse_id(admin_text_or_none(call, "id"), &group, &visit->id) ||
	    !node_proposer(call->node, (uint32_t)group)) {
		fail_unknown_id(call);
		return;
	}
	visit->group = (uint32_t)group;
	admin_start(call, &step, 1, entry_read);
}
