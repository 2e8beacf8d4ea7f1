/*
 * queue.list, queue.flush and queue.remove (admin_queue.h). They work on any
 * node. The first two visit each mail group in turn, and go on after a group
 * that is unavailable.
 */
#include "server/admin/queue/admin_queue.h"

#include <inttypes.h>

#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "server/admin/admin_call.h"

#define ANSWER_MAX                                                 \
	(32 * 1024 * 1024) /* bytes; enough for the longest fields \
			    */

struct visit {
	admin_step *each; /* calls next_group when it is done */
	uint32_t group;
	struct query query;
	json_t *messages;
	json_t *unavailable;
	json_int_t total; /* of the groups so far */
	json_int_t here;  /* of this one */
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

static int add_text(const char *text, size_t len, void *out)
{
	buf_add(out, text, len);
	return 0;
}

static enum err list_group(struct query_run *run)
{
	struct outbox_entry entry = { .id = 0 };
	json_t *messages = json_array();
	json_t *answer;
	int failed;

	while (json_array_size(messages) < QUEUE_LIST_MAX &&
	       outbox_next(run->txn, entry.id, &entry))
		json_array_append_new(messages, entry_json(run->group, &entry));
	answer = json_pack("{s:I, s:o}", "total",
			   (json_int_t)outbox_totals(run->txn).messages,
			   "messages", messages);
	failed =
		json_dump_callback(answer, add_text, run->answer, JSON_COMPACT);
	json_decref(answer);
	return failed ? ERR_INVALID : ERR_NONE;
}

const struct query_handler queue_query = {
	.kind = QUERY_DELIVERY,
	.level = QUERY_LEVEL,
	.answer_max = ANSWER_MAX,
	.run = list_group,
};

/* ---- visiting the groups ---- */

static void visit_fini(struct admin_call *call)
{
	struct visit *visit = call->state;

	buf_fini(&visit->query.answer);
	json_decref(visit->messages);
	json_decref(visit->unavailable);
	mem_free(visit);
}

static void next_group(struct admin_call *call);

static void skip_group(struct admin_call *call)
{
	struct visit *visit = call->state;

	json_array_append_new(visit->unavailable, json_integer(visit->group));
	next_group(call);
}

static void listed(struct query *query)
{
	struct admin_call *call = query->owner;
	struct visit *visit = call->state;
	json_t *answer = query->err
				 ? NULL
				 : json_loadb((const char *)query->answer.data,
					      query->answer.len, 0, NULL);

	if (!answer) {
		skip_group(call);
		return;
	}
	visit->here = json_integer_value(json_object_get(answer, "total"));
	visit->total += visit->here;
	if (visit->messages)
		json_array_extend(visit->messages,
				  json_object_get(answer, "messages"));
	json_decref(answer);
	visit->each(call);
}

static void finish(struct admin_call *call)
{
	struct visit *visit = call->state;

	admin_ok(call,
		 json_pack("{s:I, s:O*, s:I, s:O}", "total", visit->total,
			   "messages", visit->messages, "failed",
			   (json_int_t)json_array_size(visit->unavailable),
			   "unavailable_groups", visit->unavailable));
}

static void next_group(struct admin_call *call)
{
	struct visit *visit = call->state;
	struct directory_group group;
	struct directory_walk walk;
	struct store_txn *txn;
	bool found = false;

	if (!admin_read(call, 0, &txn))
		return;
	directory_group_walk(&walk, txn);
	while (!found && directory_group_next(&walk, &group))
		found = group.group > visit->group;
	directory_walk_end(&walk);
	if (!admin_read_end(call, &txn))
		return;
	if (!found || node_feature_level(call->node) < QUERY_LEVEL) {
		finish(call);
		return;
	}
	visit->group = group.group;
	buf_fini(&visit->query.answer);
	visit->query = (struct query){
		.node = call->node,
		.home = io_loop_executor(call->node->main),
		.owner = call,
		.handler = &queue_query,
		.group = group.group,
	};
	query_start(&visit->query, listed);
}

static void visit_groups(struct admin_call *call, admin_step *each,
			 json_t *messages)
{
	struct visit *visit = mem_zalloc(1, sizeof(*visit));

	visit->each = each;
	visit->messages = messages;
	visit->unavailable = json_array();
	call->state = visit;
	call->fini = visit_fini;
	next_group(call);
}

void admin_queue_list(struct admin_call *call)
{
	visit_groups(call, next_group, json_array());
}

/* ---- changes ---- */

static void propose(struct admin_call *call, uint32_t group,
		    const struct mailgroup_outbox *command, admin_step *next)
{
	admin_try_propose(call, group, MAILGROUP_OUTBOX,
			  mailgroup_outbox_encode(command, admin_body(call)),
			  next);
}

static void flush_group(struct admin_call *call);

static void flushed(struct admin_call *call)
{
	struct mailgroup_more_result result;

	if (call->flow.err ||
	    mailgroup_more_result(buf_slice(&call->proposal.result), &result))
		skip_group(call);
	else if (result.more)
		flush_group(call);
	else
		next_group(call);
}

static void flush_group(struct admin_call *call)
{
	const struct mailgroup_outbox command = { .action = OUTBOX_FLUSH };
	const struct visit *visit = call->state;

	if (visit->here == 0)
		next_group(call);
	else
		propose(call, visit->group, &command, flushed);
}

void admin_queue_flush(struct admin_call *call)
{
	visit_groups(call, flush_group, NULL);
}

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
	    node_feature_level(call->node) < QUERY_LEVEL ||
	    !node_proposer(call->node, (uint32_t)group))
		fail_unknown_id(call);
	else
		propose(call, (uint32_t)group, &command, removed);
}
