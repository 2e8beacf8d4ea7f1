/*
 * APPEND and REPLACE, in the order in which they run:
 *
 *   1. append_upload_begin checks the target in the local directory, so that a
 *      client need not send a message in vain.
 *   2. The bytes go into a save (node/jobs/save.h). UPLOAD waits for room, and
 *      for the end of each message.
 *   3. APPEND looks the target up again after a read index, and commits one
 *      command for all the messages.
 */
#include "server/mail/mailbox/ops/op_append.h"

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_replace.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/imap_reroute.h"
#include "server/mail/mailbox/mail_save.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/mail_log.h"

/* A struct imap_upload is only the requests' name for a body of the save. */
static struct save_body *body_of(struct imap_upload *upload)
{
	return (struct save_body *)upload;
}

/* ---- 1. before the bytes ---- */

/* From the local copy: may this name take this message? */
static enum err look(struct mail_handle *handle, struct slice name,
		     uint64_t by_id, struct imap_found *found_r)
{
	struct arena arena = { 0 };
	struct store_txn *txn;
	enum err err;

	if (!node_read_begin(handle->access->loop->node, 0, &txn))
		return ERR_UNAVAILABLE;
	err = imap_find_target(handle->access, txn, name, by_id, &arena,
			       found_r);
	arena_fini(&arena);
	return node_read_end(&txn) ? err : ERR_UNAVAILABLE;
}

/* Nobody would take the command: the client need not send the message. */
static bool is_leaderless(const struct node *node, uint32_t group)
{
	struct replica *replica = node_replica(node, group);

	return replica && replica_is_leaderless(replica);
}

enum err append_upload_begin(struct mail_handle *handle, struct slice name,
			     uint64_t by_id, uint64_t size,
			     struct imap_upload **upload_r)
{
	struct mail_access *access = handle->access;
	struct node *node = access->loop->node;
	struct imap_upload *upload;
	struct imap_found found;
	enum err err;

	if (size > node->settings->message_max)
		return ERR_TOO_BIG;
	err = look(handle, name, by_id, &found);
	if (is_leaderless(node, 0)) /* it may only be missing here */
		return ERR_UNAVAILABLE;
	if (err)
		return err;
	if (is_leaderless(node, found.group))
		return ERR_UNAVAILABLE;
	if (!handle->save) {
		if (access->hooks->upload_begin &&
		    !access->hooks->upload_begin(access))
			return ERR_LIMIT;
		handle->save = mail_save_new(node, access->loop->io);
		handle->save_began =
			shared_reads_mark(&access->loop->directory_reads);
		handle->save_arrivals = handle->indexes.arrivals;
		save_set_user(handle->save, access->user.id);
		save_keep_structures(handle->save,
				     &node->server->mail->late_bytes);
		save_add_group(handle->save, found.group);
	}
	upload = (struct imap_upload *)save_begin(handle->save, size);
	err = save_err(handle->save);
	if (err)
		append_upload_abort(handle, upload);
	else
		*upload_r = upload;
	return err;
}

/* ---- 2. the bytes ---- */

bool append_upload_add(struct imap_upload *upload, struct slice octets)
{
	return save_add(body_of(upload), octets);
}

static struct flow_next await_upload(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_upload *ask =
		container_of(op->ask, struct imap_ask_upload, ask);

	MUST(op->handle->save);
	if (!ask->finish)
		return mail_save_await_room(flow, op->handle->save, FLOW_DONE);
	save_end(body_of(ask->upload));
	if (ask->more &&
	    save_runs_ahead(body_of(ask->upload),
			    &flow->node->server->mail->bodies_ahead))
		return flow_end(flow, save_err(op->handle->save));
	return mail_save_await_ready(flow, op->handle->save, FLOW_DONE);
}

static const struct flow_step upload_steps[] = {
	{ "store the body", await_upload, THEN_END },
};

const struct imap_op_type op_upload =
	IMAP_OP("APPEND", upload_steps, struct imap_op, NULL);

static void end_uploading(struct mail_access *access)
{
	if (access->hooks->upload_end)
		access->hooks->upload_end(access);
}

void append_abandon(struct mail_handle *handle)
{
	end_uploading(handle->access);
	save_free(&handle->save);
}

void append_upload_abort(struct mail_handle *handle, struct imap_upload *upload)
{
	save_drop(body_of(upload));
	if (save_is_empty(handle->save))
		append_abandon(handle);
}

/* ---- 3. the command ---- */

struct append_op {
	struct imap_op op;
	struct flow *flow;
	struct shared_read directory;
	struct imap_found found;
	uint64_t source; /* REPLACE within the group: the selected mailbox */
	/* The messages with their structures, if those did not fit. */
	const struct mailgroup_message *whole;
	struct slice lost_keyword; /* one that its message has no room for */
};

static struct imap_ask_append *append_ask(struct append_op *op)
{
	return container_of(op->op.ask, struct imap_ask_append, ask);
}

static void append_fini(struct imap_op *op)
{
	save_free(&op->handle->save);
}

enum {
	REFRESH,
	STORED,
	FIND,
	COMMIT,
	REPORT,
	STRUCTURES,
};

/* A shared read index may be older than input that came after save_began. */
static void directory_is_current(struct task *task)
{
	struct append_op *op =
		container_of(task, struct append_op, directory.task);

	if (!op->directory.err &&
	    op->op.handle->indexes.arrivals == op->op.handle->save_arrivals)
		index_reuse_record(&op->op.handle->indexes, op->flow->node, 0);
	flow_resume(op->flow, op->directory.err ? ERR_UNAVAILABLE : ERR_NONE);
}

/* Any read index since the first upload began will do (shared_reads.h). */
static struct flow_next refresh(struct flow *flow)
{
	struct append_op *op = flow->owner;

	MUST(op->op.handle->save);
	end_uploading(op->op.access);
	op->flow = flow;
	if (index_reuse_covers(&op->op.handle->indexes, flow->node, 0))
		return flow_go(flow, STORED);
	shared_reads_await(&op->op.access->loop->directory_reads,
			   op->op.handle->save_began, &op->directory,
			   directory_is_current);
	return flow_wait(STORED);
}

static struct flow_next await_bodies(struct flow *flow)
{
	struct append_op *op = flow->owner;

	return mail_save_await_ready(flow, op->op.handle->save, FIND);
}

/* REPLACE: is the selected mailbox in the group of the new message? */
static enum err find_source(struct append_op *op, struct store_txn *txn)
{
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find_id(txn, op->op.handle->watcher.mailbox->id,
				       &mailbox))
		return ERR_EXPUNGED;
	mail_access_saw_mailbox(op->op.access, &mailbox);
	op->source = mailbox.group == op->found.group ? mailbox.id : 0;
	return ERR_NONE;
}

static enum err find_target(struct flow *flow, struct store_txn *txn)
{
	struct append_op *op = flow->owner;
	const struct imap_ask_append *ask = append_ask(op);
	enum err err =
		imap_find_target(op->op.access, txn, ask->name, ask->ask.by_id,
				 ask->ask.arena, &op->found);

	if (!err && ask->replaced)
		err = find_source(op, txn);
	return err;
}

static struct flow_next find(struct flow *flow)
{
	struct append_op *op = flow->owner;
	enum err err = imap_op_read_names(flow, find_target);

	if (!err && append_ask(op)->replaced)
		err = open_name_confirm(op->op.handle);
	return flow_check(flow, err, COMMIT);
}

/* Flags that the user may not set are left out (RFC 4314 section 4). */
static struct mailgroup_message
message_of(const struct imap_append_message *from, const struct permit *permit)
{
	struct mailgroup_message message = save_message(body_of(from->upload));

	if (from->has_date) {
		message.date_s = from->internal_date_s;
		message.zone_min = (int16_t)from->internal_zone_min;
	}
	message.flags = imap_flags_to(from->flags) & mail_flags_allowed(permit);
	message.keywords.names = from->keywords;
	message.keywords.count =
		permit_allows(permit, ACTION_WRITE) ? from->keyword_count : 0;
	return message;
}

/* Another server may allow a message more keywords, or longer ones. */
static void trim_keywords(struct append_op *op,
			  struct mailgroup_keyword_list *list)
{
	struct slice *names = arena_zalloc(op->op.ask->arena, list->count + 1,
					   sizeof(*names));
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++) {
		if (count < MAILGROUP_KEYWORDS_MAX &&
		    list->names[i].len <= MAILGROUP_KEYWORD_NAME_MAX)
			names[count++] = list->names[i];
		else
			op->lost_keyword = list->names[i];
	}
	list->names = names;
	list->count = count;
}

static enum err encode(void *arg, struct save_command *command)
{
	struct append_op *op = arg;
	const struct imap_ask_append *ask = append_ask(op);
	struct mailgroup_message *messages =
		arena_zalloc(ask->ask.arena, ask->count, sizeof(*messages));
	const struct mailgroup_append append = {
		.target = op->found.target,
		.user = op->op.access->user.id,
		.holders = command->holders,
		.messages = messages,
		.count = ask->count,
		/* A foreign source has no id, and no tree here loses mail. */
		.source = ask->is_copy ? op->found.target.mailbox : 0,
	};
	const struct mailgroup_replace replace = {
		.source = op->source,
		.uid = ask->replaced,
		.keep_ms = op->flow->node->settings->keep_expunged_ms,
		.append = append,
	};
	enum err err;

	for (size_t i = 0; i < ask->count; i++) {
		messages[i] = message_of(&ask->messages[i], &op->found.permit);
		if (ask->is_copy)
			trim_keywords(op, &messages[i].keywords);
	}
	command->kind = op->source ? MAILGROUP_REPLACE : MAILGROUP_APPEND;
	err = op->source ? mailgroup_replace_encode(&replace, command->out)
			 : mailgroup_append_encode(&append, command->out);
	if (err == ERR_LIMIT)
		op->whole = messages;
	return err;
}

static struct flow_next commit(struct flow *flow)
{
	struct append_op *op = flow->owner;

	return imap_op_insert(flow, &op->found.permit, op->op.handle->save,
			      op->found.group, encode, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct append_op *op = flow->owner;
	struct imap_ask_append *ask = append_ask(op);
	const struct save *save = op->op.handle->save;
	struct mailgroup_append_result result;
	enum err err = flow->err;

	if (err == ERR_MOVED)
		return flow_call(flow, &imap_reroute, FIND);
	mail_access_wrote(op->op.access, op->found.group,
			  save_proposal(save)->index);
	if (!err)
		err = command_payload_err(mailgroup_append_result(
			mail_save_result(save), &result));
	if (op->source != 0) {
		struct uid_range range = { ask->replaced, ask->replaced };
		const struct uidset uids = { .ranges = &range, .count = 1 };

		mail_log_expunge(op->op.access, op->source, &uids, err);
	}
	if (err) /* ERR_GONE: it was deleted after it was found */
		return flow_end(flow, err == ERR_GONE ? ERR_NOTFOUND : err);
	if (op->lost_keyword.len > 0)
		mail_save_log_lost_keyword(buf_slice(&op->op.access->user.name),
					   op->lost_keyword);
	ask->has_replaced = op->source != 0;
	if (permit_allows(&op->found.permit,
			  ACTION_READ)) /* RFC 4315 section 5 */
		ask->uidvalidity = op->found.uidvalidity;
	uidset_add(&ask->uids, result.first_uid,
		   result.first_uid + result.count - 1);
	return op->whole ? flow_go(flow, STRUCTURES) : flow_end(flow, ERR_NONE);
}

static struct flow_next add_structures(struct flow *flow)
{
	struct append_op *op = flow->owner;
	const struct imap_ask_append *ask = append_ask(op);
	const struct late_structures late = {
		.group = op->found.group,
		.mailbox = op->found.target.mailbox,
		.first_uid = ask->uids.ranges[0].first,
		.messages = op->whole,
		.count = ask->count,
	};

	return mail_save_structures(flow, late, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(STORED) },
	[STORED] = { "store the last bodies", await_bodies, THEN(FIND) },
	[FIND] = { "find the mailbox", find, THEN(COMMIT) },
	[COMMIT] = { "commit the messages", commit, THEN(REPORT) },
	[REPORT] = { "report the UIDs", report, THEN(FIND, STRUCTURES),
		     TAKES_ERRORS },
	[STRUCTURES] = { "add the MIME structures", add_structures, THEN_END },
};

const struct imap_op_type op_append =
	IMAP_OP("APPEND", steps, struct append_op, append_fini);
