/*
 * The commands of `murderctl queue` (admin_queue.h). They work on any node.
 * Without an id they visit each mail group in turn, and go on after a group
 * that is unavailable. A group has no index by user, so the caller chooses.
 */
#include "server/admin/services/admin_queue.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/panic.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "mail/header.h"
#include "node/core/node_peers.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/admin/deleted/envelopes.h"
#include "server/core/conn/server.h"
#include "server/mail/sieve/sender.h"

#define ANSWER_MAX                                                 \
	(32 * 1024 * 1024) /* bytes; enough for the longest fields \
			    */

#define HEADER_MAX (64 * 1024) /* bytes in which a subject is sought */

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
	struct buf to = { 0 };
	json_t *item;

	outbox_describe_recipient(&entry->mail, &to);
	item = FIELDS(
		"id", json_sprintf("%" PRIu32 "-%" PRIu64, group, entry->id),
		"kind", outbox_kind_name(entry->mail.kind), "user",
		entry->owner.name, "from", entry->mail.sender, "to",
		buf_slice(&to), "bytes", entry->size, "queued_ms",
		entry->queued_ms, "due_ms", entry->due_ms, "attempts",
		entry->attempts, "sending", entry->taken, "error", entry->error,
		"offered",
		(bool)(entry->version > entry->attempts + entry->returns));

	field_set(item, "user_id", entry->owner.id);
	field_mark(item, "only_copy", outbox_is_only_copy(entry));
	field_mark(item, "of_site", entry->mail.of_site);
	field_mark(item, "returns", entry->returns);
	field_mark(item, "waits",
		   entry->due_ms != 0 && entry->due_ms == entry->wait_end_ms);
	buf_fini(&to);
	return item;
}

static enum err add_subject(struct query_run *run,
			    const struct outbox_entry *entry, json_t *item)
{
	struct admin_envelopes subjects = { 0 };
	struct mailgroup_row row = { .size = 0 };
	struct mail_header_field field;
	struct buf header = { 0 };
	enum err err = ERR_NONE;

	buf_add_slice(&header, entry->mail.text);
	if (entry->uid != 0 &&
	    mailgroup_row_find(run->txn, OUTBOX_MAILBOX, 0, entry->uid,
			       MAILGROUP_FIXED, &row))
		err = query_read_body(
			run, &row.hash, 0,
			row.size < HEADER_MAX ? row.size : HEADER_MAX, &header);
	if (!err &&
	    mail_header_find(buf_slice(&header), SLICE_LIT("Subject"), &field))
		admin_envelopes_add_subject(
			&subjects,
			(struct excerpt){ .bytes = slice_trim(field.value),
					  .hash = row.hash,
					  .mailbox = OUTBOX_MAILBOX },
			item);
	admin_envelopes_finish(&subjects);
	buf_fini(&header);
	return err;
}

/*
 * The request is empty, or [ID] to list only the messages after it. With
 * [ID, true] it lists only the first of them, and with its subject.
 */
static enum err list_group(struct query_run *run)
{
	json_t *request = json_loadb((const char *)run->request.data,
				     run->request.len, 0, NULL);
	bool shows = json_is_true(json_array_get(request, 1));
	struct outbox_entry entry = { .id = 0 };
	json_t *messages = json_array();
	enum err err = ERR_NONE;
	json_t *answer;

	entry.id = (uint64_t)json_integer_value(json_array_get(request, 0));
	json_decref(request);
	while (json_array_size(messages) < (shows ? 1 : QUEUE_LIST_MAX) &&
	       outbox_next(run->txn, entry.id, &entry))
		field_append(messages, entry_json(run->group, &entry));
	if (shows && json_array_size(messages) > 0)
		err = add_subject(run, &entry, json_array_get(messages, 0));
	answer = FIELDS("total", outbox_totals(run->txn).messages, "messages",
			messages);
	admin_mail_encode(answer, run->answer);
	return err;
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
	CHANGE,
	CHANGED,
	FLUSH,
	FLUSHED
};

/* "GROUP-ID" */
static bool parse_id(struct slice text, uint64_t *group_r, uint64_t *id_r)
{
	return slice_to_u64(slice_cut(&text, '-'), UINT32_MAX, group_r) &&
	       *group_r != 0 && slice_to_u64(text, INT64_MAX, id_r);
}

static uint64_t id_of(const json_t *message)
{
	uint64_t group, id;

	return parse_id(slice_str(field_string(message, "id")), &group, &id)
		       ? id
		       : 0;
}

static json_t *page_of(const struct queue_visit *visit)
{
	return json_object_get(visit->mail.answer, "messages");
}

/* A node of an older release sends no "user_id". */
static bool is_chosen(const struct queue_visit *visit, const json_t *message)
{
	const json_t *id = json_object_get(message, "user_id");

	if (visit->user.len == 0)
		return true;
	if (id && (visit->user_id != 0 || json_integer_value(id) == 0))
		return visit->user_id != 0 &&
		       visit->user_id == (uint64_t)json_integer_value(id);
	return slice_eq(slice_str(field_string(message, "user")), visit->user);
}

static struct flow_next probe(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);

	visit->probe_err =
		group_probe_ask_all(flow, &visit->probe, visit->groups);
	return group_probe_await(flow, &visit->probe, LIST);
}

static struct flow_next list_next(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);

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

/* A message may have become a bounce, with a new id, before it was dropped. */
static bool may_have_more(const struct queue_visit *visit)
{
	const json_t *page = page_of(visit);

	for (size_t i = 0;
	     visit->task == QUEUE_DROP && i < json_array_size(page); i++)
		if (is_chosen(visit, json_array_get(page, i)))
			return true;
	return json_array_size(page) == QUEUE_LIST_MAX;
}

static struct flow_next list_more(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);
	const json_t *page = page_of(visit);

	if (!may_have_more(visit))
		return flow_go(flow, LIST);
	visit->id = id_of(json_array_get(page, json_array_size(page) - 1));
	return admin_mail_read(flow, &visit->mail, visit->group,
			       json_pack("[I]", (json_int_t)visit->id), NOTE);
}

static struct flow_next skip_group(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);

	field_append(visit->unavailable, json_integer(visit->group));
	return flow_go(flow, LIST);
}

static void note_message(struct queue_visit *visit, json_t *message)
{
	bool is_of_site = field_flag(message, "of_site");

	visit->total++;
	visit->of_site += is_of_site;
	visit->sending += !is_of_site && field_flag(message, "sending");
	visit->only_copies += !is_of_site && field_flag(message, "only_copy");
	if (visit->task != QUEUE_LIST)
		return;
	if (visit->user.len > 0)
		field_set(message, "user", visit->user);
	field_set(message, "order",
		  json_sprintf("%012" PRIx64 "%08" PRIx32 "%016" PRIx64,
			       field_number(message, "queued_ms"), visit->group,
			       id_of(message)));
	json_array_append(visit->messages, message);
}

static struct flow_next note(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);
	json_t *page = page_of(visit);

	if (flow->err)
		return skip_group(flow);
	if (visit->task == QUEUE_FLUSH && visit->user.len == 0 &&
	    !node_has(flow->node, FEATURE_LOCKS)) {
		visit->total += field_number(visit->mail.answer, "total");
		return flow_go(flow, json_array_size(page) > 0 ? FLUSH : LIST);
	}
	for (size_t i = 0; i < json_array_size(page); i++)
		if (is_chosen(visit, json_array_get(page, i)))
			note_message(visit, json_array_get(page, i));
	visit->done = 0;
	if (visit->task == QUEUE_FLUSH || visit->task == QUEUE_DROP)
		return flow_go(flow, CHANGE);
	if (json_array_size(visit->messages) < ADMIN_PAGE_ROWS)
		return flow_go(flow, LIST_MORE);
	return admin_send_items(flow, "messages", visit->messages, LIST_MORE);
}

/* Chooses the next messages of the page that one command can change. */
static bool find_batch(struct queue_visit *visit,
		       struct mailgroup_outbox *command)
{
	const json_t *page = page_of(visit);
	size_t end = json_array_size(page);

	for (; visit->done < end; visit->done++) {
		const json_t *message = json_array_get(page, visit->done);
		uint64_t user = visit->user.len > 0
					? field_number(message, "user_id")
					: 0;

		if (!is_chosen(visit, message) ||
		    (visit->task == QUEUE_FLUSH &&
		     !field_number(message, "due_ms")))
			continue;
		if (command->id == 0) {
			command->id = id_of(message);
			command->user = user;
			if (end > visit->done + OUTBOX_BATCH_MAX)
				end = visit->done + OUTBOX_BATCH_MAX;
		} else if (user != command->user) {
			break;
		}
		command->last_id = id_of(message);
	}
	return command->id != 0;
}

static struct flow_next change(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);
	struct mailgroup_outbox command = {
		.action = visit->task == QUEUE_DROP ? OUTBOX_DROP : OUTBOX_WAKE,
	};
	enum err err;

	if (!find_batch(visit, &command))
		return flow_go(flow, LIST_MORE);
	CRASH_POINT("queue_listed");
	MUST(command.action != OUTBOX_DROP || command.user != 0);
	err = mailgroup_outbox_encode(&command, flow_command(flow));
	return flow_propose(flow, visit->group, MAILGROUP_OUTBOX, err, CHANGED);
}

static struct flow_next changed(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);
	struct mailgroup_more_result result;

	if (flow->err || mailgroup_more_result(flow_result(flow), &result))
		return skip_group(flow);
	/* An attempt may have taken one since it was listed. */
	if (result.more && visit->sending == 0)
		visit->sending = 1;
	return flow_go(flow, CHANGE);
}

/* Before FEATURE_LOCKS. */
static struct flow_next flush(struct flow *flow)
{
	const struct mailgroup_outbox command = { .action = OUTBOX_FLUSH };
	const struct queue_visit *visit = admin_state(flow);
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
	[LIST_MORE] = { "list the next page", list_more, THEN(LIST, NOTE) },
	[NOTE] = { "note its messages", note,
		   THEN(LIST, LIST_MORE, CHANGE, FLUSH), TAKES_ERRORS,
		   WAITS_LONG },
	[CHANGE] = { "change some of them", change, THEN(LIST_MORE, CHANGED) },
	[CHANGED] = { "read the result", changed, THEN(LIST, CHANGE),
		      TAKES_ERRORS },
	[FLUSH] = { "make them due", flush, THEN(FLUSHED) },
	[FLUSHED] = { "check for more", flushed, THEN(LIST, FLUSH),
		      TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the outgoing queues", steps);

static struct queue_visit *begin_visit(struct admin_call *call,
				       enum queue_task task)
{
	struct queue_visit *visit = call->state;

	group_probe_fini(&visit->probe);
	admin_mail_fini(&visit->mail);
	*visit = (struct queue_visit){
		.user = visit->user,
		.user_id = visit->user_id,
		.unavailable = admin_keep(call, json_array()),
		.task = task,
		.mail.query.handler = &queue_query,
		.groups = admin_keep(call, json_array()),
		.messages = task == QUEUE_LIST ? admin_keep(call, json_array())
					       : NULL,
	};
	return visit;
}

struct flow_next admin_queue_visit(struct flow *flow, enum queue_task task,
				   unsigned next)
{
	(void)begin_visit(flow->owner, task);
	return flow_call(flow, &table, next);
}

void admin_queue_visit_fini(struct admin_call *call)
{
	struct queue_visit *visit = call->state;

	group_probe_fini(&visit->probe);
	admin_mail_fini(&visit->mail);
}

void admin_queue_note_unavailable(struct admin_call *call)
{
	const struct queue_visit *visit = call->state;

	admin_shortfall(call, "failed", json_array_size(visit->unavailable),
			"the queues of some mail groups cannot be reached");
}

/* ---- all messages, or those of a user ---- */

/* Each leader has its own pause for a relay that was down. */
static void wake_senders(struct admin_call *call)
{
	const struct queue_visit *visit = call->state;
	struct node *node = call->node;

	node_peers_tell(node, 0, TOLD_SEND_NOW, SLICE_NONE);
	if (node->server->sender)
		sender_try_now(node->server->sender);
	if (node->outbound_off)
		admin_shortfall(
			call, "pending", visit->total,
			"nothing is sent before `murderctl outbound enable`");
}

static void describe_drop(struct admin_call *call)
{
	const struct queue_visit *visit = call->state;
	uint64_t count = visit->total - visit->of_site;

	admin_would(call,
		    count > visit->only_copies ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "remove %" PRIu64 " unsent message%s of %.*s", count,
		    count == 1 ? "" : "s", SLICE_FMT(visit->user));
	if (visit->only_copies > 0)
		admin_preview_note(call, "a forwarded message without another "
					 "copy is stored in the user's INBOX");
}

static void finish(struct admin_call *call)
{
	struct queue_visit *visit = call->state;
	json_t *result;

	if (call->flow.err) {
		admin_list_fail(call);
		return;
	}
	if (visit->user.len > 0 && visit->user_id == 0 && visit->total == 0 &&
	    json_array_size(visit->unavailable) == 0) {
		admin_fail(
			call, ERR_NOTFOUND,
			"user \"%.*s\" does not exist, and has no queued mail",
			SLICE_FMT(visit->user));
		return;
	}
	admin_queue_note_unavailable(call);
	if (admin_is_preview(call)) {
		describe_drop(call);
		admin_preview_end(call);
		return;
	}
	result = FIELDS("total", visit->total, "messages",
			json_incref(visit->messages), "failed",
			json_array_size(visit->unavailable),
			"unavailable_groups", json_incref(visit->unavailable));
	if (visit->task == QUEUE_FLUSH)
		wake_senders(call);
	if (visit->task == QUEUE_DROP) {
		admin_shortfall(call, "pending", visit->sending,
				QUEUE_TOO_LATE);
		field_set(result, "removed",
			  visit->total - visit->of_site - visit->sending);
		field_set(result, "returned", visit->only_copies);
	}
	admin_ok(call, result);
}

static void visit_groups(struct admin_call *call)
{
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

static void visit_for_user(struct admin_call *call)
{
	struct queue_visit *visit = call->state;

	visit->user = call->user.name;
	visit->user_id = call->user.id;
	visit_groups(call);
}

/* What a removed user has left is for the cluster's operators. */
static void find_user(struct admin_call *call)
{
	struct queue_visit *visit = call->state;
	struct directory_user user;

	visit->user = admin_text_or_none(call, "user");
	if (visit->user.len > 0 &&
	    !user_names_resolve(call->node->settings, call->txn, visit->user,
				&user) &&
	    permit_allows(&call->caller.permit, ACTION_OPERATE)) {
		visit_groups(call);
		return;
	}
	field_set(call->args, "name", visit->user);
	admin_user_name_find_account(call, visit_for_user);
}

static struct queue_visit *visit_new(struct admin_call *call,
				     enum queue_task task)
{
	(void)admin_new_state(call, sizeof(struct queue_visit),
			      admin_queue_visit_fini);
	return begin_visit(call, task);
}

static void start(struct admin_call *call, enum queue_task task)
{
	(void)visit_new(call, task);
	if (admin_given(call, "user"))
		admin_read_directory(call, find_user);
	else
		visit_groups(call);
}

void admin_queue_list(struct admin_call *call)
{
	start(call, QUEUE_LIST);
}

/* ---- one message ---- */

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
		admin_fail(call, ERR_INUSE, QUEUE_TOO_LATE);
	else if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot remove the message: %s",
			   err_text(call->flow.err));
	else
		admin_ok(call, NULL);
}

static struct flow_next read_entry(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);

	return admin_mail_read(flow, &visit->mail, visit->group,
			       json_pack("[I]", (json_int_t)(visit->id - 1)),
			       FLOW_DONE);
}

static void remove_entry(struct admin_call *call, const json_t *message)
{
	const struct queue_visit *visit = call->state;
	bool cancels = node_has(call->node, FEATURE_OUTBOX_CANCEL);
	const struct mailgroup_outbox command = {
		.action = cancels ? OUTBOX_CANCEL : OUTBOX_REMOVE,
		.id = visit->id,
	};

	if (field_flag(message, "sending")) {
		admin_fail(call, ERR_INUSE, QUEUE_TOO_LATE);
		return;
	}
	admin_would(call, ADMIN_FINAL,
		    "delete the unsent message %s (%s of %s to %s)",
		    field_string(message, "id"), field_string(message, "kind"),
		    field_string(message, "user"), field_string(message, "to"));
	if (field_flag(message, "only_copy"))
		admin_preview_note(call, "it is the only copy of a message "
					 "that the user has received");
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

static void flushed_one(struct admin_call *call)
{
	struct queue_visit *visit = call->state;

	visit->total = 1;
	finish(call);
}

static void flush_entry(struct admin_call *call)
{
	const struct queue_visit *visit = call->state;
	const struct mailgroup_outbox command = {
		.action = OUTBOX_WAKE,
		.id = visit->id,
		.last_id = visit->id,
	};

	admin_propose(call, visit->group, MAILGROUP_OUTBOX,
		      mailgroup_outbox_encode(&command, admin_body(call)),
		      "queue flush", flushed_one);
}

/* The message that was asked for; NULL: it has left the queue. */
static json_t *one_message(const struct queue_visit *visit)
{
	json_t *first = json_array_get(page_of(visit), 0);

	return first && id_of(first) == visit->id ? first : NULL;
}

static void fail_read(struct admin_call *call)
{
	admin_fail(call, call->flow.err,
		   "cannot read the queue: %s; see `murderctl status`",
		   err_text(call->flow.err));
}

static void entry_read(struct admin_call *call)
{
	const struct queue_visit *visit = call->state;

	if (call->flow.err)
		fail_read(call);
	else if (!one_message(visit))
		fail_unknown_id(call);
	else if (visit->task == QUEUE_FLUSH)
		flush_entry(call);
	else
		remove_entry(call, one_message(visit));
}

/* False: no group can have such a message. */
static bool take_id(struct admin_call *call, struct slice text)
{
	struct queue_visit *visit = call->state;
	uint64_t group;

	if (!parse_id(text, &group, &visit->id) ||
	    !node_proposer(call->node, (uint32_t)group))
		return false;
	visit->group = (uint32_t)group;
	return true;
}

static void start_one(struct admin_call *call, enum queue_task task)
{
	static const struct flow_step step = { "find the message", read_entry,
					       THEN_END };

	(void)visit_new(call, task);
	if (take_id(call, admin_text_or_none(call, "id")))
		admin_start(call, &step, 1, entry_read);
	else
		fail_unknown_id(call);
}

/* False: the call has failed. */
static bool may_choose(struct admin_call *call, bool is_new)
{
	if (admin_given(call, "id") && admin_given(call, "user"))
		return admin_fail(call, ERR_INVALID,
				  "give either an ID or --user, not both");
	if (is_new && !node_has(call->node, FEATURE_LOCKS))
		return admin_fail(call, ERR_CANNOT,
				  "this needs feature level %u; see `murderctl "
				  "status`",
				  feature_level(FEATURE_LOCKS));
	return true;
}

void admin_queue_flush(struct admin_call *call)
{
	if (!may_choose(call,
			admin_given(call, "id") || admin_given(call, "user")))
		return;
	if (admin_given(call, "id"))
		start_one(call, QUEUE_FLUSH);
	else
		start(call, QUEUE_FLUSH);
}

void admin_queue_remove(struct admin_call *call)
{
	if (!may_choose(call, admin_given(call, "user")))
		return;
	if (admin_given(call, "id"))
		start_one(call, QUEUE_DROP);
	else if (admin_given(call, "user"))
		start(call, admin_is_preview(call) ? QUEUE_COUNT : QUEUE_DROP);
	else
		admin_fail(call, ERR_INVALID,
			   "give the ID of a message, or --user");
}

/* ---- queue.show ---- */

enum {
	ASK,
	TAKE
};

static struct flow_next ask_next(struct flow *flow)
{
	struct queue_visit *visit = admin_state(flow);

	while (visit->ids.len > 0)
		if (take_id(flow->owner, slice_cut(&visit->ids, ',')))
			return admin_mail_read(
				flow, &visit->mail, visit->group,
				json_pack("[Ib]", (json_int_t)(visit->id - 1),
					  1),
				TAKE);
	return flow_end(flow, ERR_NONE);
}

/* A message that is out of the caller's reach does not seem to exist. */
static enum err keep_if_reached(struct flow *flow, struct store_txn *txn)
{
	const struct admin_call *call = flow->owner;
	struct queue_visit *visit = call->state;
	json_t *message = one_message(visit);
	uint64_t id = field_number(message, "user_id");
	struct permit permit = permit_for_cluster(txn, &call->caller.actor);
	struct directory_user user;
	bool has_owner = (directory_user_find(
				  txn, slice_str(field_string(message, "user")),
				  &user) &&
			  user.id == id) ||
			 undo_user_find(txn, id, &user);

	if (has_owner ? admin_is_within(call, user.name) &&
				admin_may_reach(&call->caller, txn, user.name)
		      : permit_allows(&permit, call->caller.action))
		json_array_append(visit->messages, message);
	return ERR_NONE;
}

static struct flow_next take_message(struct flow *flow)
{
	if (!one_message(admin_state(flow)))
		return flow_go(flow, ASK);
	return flow_read_directory(flow, keep_if_reached, ASK);
}

static void shown(struct admin_call *call)
{
	const struct queue_visit *visit = call->state;

	if (call->flow.err)
		fail_read(call);
	else if (json_array_size(visit->messages) == 0 &&
		 !admin_given(call, "may_be_gone"))
		fail_unknown_id(call);
	else
		admin_ok(call,
			 FIELDS("messages", json_incref(visit->messages)));
}

void admin_queue_show(struct admin_call *call)
{
	static const struct flow_step show_steps[] = {
		[ASK] = { "read a message", ask_next, THEN(TAKE) },
		[TAKE] = { "check its owner", take_message, THEN(ASK) },
	};

	visit_new(call, QUEUE_LIST)->ids = admin_text_or_none(call, "id");
	admin_start(call, show_steps, ARRAY_LEN(show_steps), shown);
}
