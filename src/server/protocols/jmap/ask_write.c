/*
 * The port's requests that write to a mail group: STAGE, EDIT, UPLOAD, SUBMIT
 * and FORGET.
 */
#include "node/core/account_bounds.h"
#include "node/core/node.h"
#include "server/protocols/jmap/index_query.h"
#include "server/protocols/jmap/request.h"
#include "server/mail/mailbox/mail_log.h"
#include "server/mail/mailbox/mail_save.h"

#define STALE_TRIES_MAX \
	20 /* then other clients change the same mail too fast */

/* ---- permits ---- */

enum err jmap_permit_account(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	const struct actor *actor = &request->link->access.user.actor;

	request->permit = permit_for_account(txn, actor, actor->name);
	return actor_is_current(txn, actor) ? ERR_NONE : ERR_UNAVAILABLE;
}

struct flow_next jmap_propose(struct flow *flow, const struct permit *permit,
			      enum action action, uint32_t group, uint16_t kind,
			      enum err encoded, unsigned next)
{
	return flow_propose(flow, group, kind,
			    encoded ? encoded : permit_needs(permit, action),
			    next);
}

/* The same for a command with the staged bodies. */
static struct flow_next commit_save(struct flow *flow,
				    const struct permit *permit,
				    enum action action, uint32_t group,
				    save_encoder *encode, unsigned next)
{
	struct jmap_request *request = flow->owner;
	enum err err = permit_needs(permit, action);

	if (!err)
		return mail_save_commit(flow, request->save, group, encode,
					next);
	save_free(&request->save);
	return flow_end(flow, err);
}

/* ---- STAGE ---- */

void jmap_begin_body(struct jmap_request *request, uint32_t group,
		     uint64_t size)
{
	if (!request->save) {
		request->save =
			mail_save_new(request->flow.node, request->flow.loop);
		save_set_user(request->save, request->context.user_id);
		save_add_group(request->save, group);
	}
	request->staged = save_begin(request->save, size);
}

enum {
	BEGIN,
	ADD,
	STAGED
};

static struct flow_next begin_body(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_ask_stage *ask = &request->ask->stage;

	if (ask->bytes.len > request->context.message_max)
		return flow_end(flow, ERR_TOO_BIG);
	if (ask->is_first)
		save_free(&request->save);
	jmap_begin_body(request,
			ask->open ? ask->open->group
				  : request->link->access.user.group,
			ask->bytes.len);
	request->rest = ask->bytes;
	return flow_check(flow, save_err(request->save), ADD);
}

static struct flow_next add_bytes(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	save_add_some(request->staged, &request->rest);
	if (request->rest.len > 0)
		return mail_save_await_room(flow, request->save, ADD);
	save_end(request->staged);
	return mail_save_await_ready(flow, request->save, STAGED);
}

static struct flow_next staged(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	request->ask->stage.hash = save_message(request->staged).hash;
	request->ask->stage.body = request->staged;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step stage_steps[] = {
	[BEGIN] = { "begin the body", begin_body, THEN(ADD) },
	[ADD] = { "store the body", add_bytes, THEN(ADD, STAGED) },
	[STAGED] = { "report it", staged, THEN_END },
};

const struct flow_table jmap_port_stage =
	FLOW_TABLE("a JMAP message", stage_steps);

/* ---- what the commands on an index share ---- */

enum {
	COMMIT,
	CHECK,
	SYNC,
	SYNCED
};

static struct jmap_open *open_of(const struct jmap_ask *ask)
{
	if (ask->kind == JMAP_ASK_EDIT)
		return ask->edit.open;
	return ask->kind == JMAP_ASK_SUBMIT ? ask->submit.open
					    : ask->forget.open;
}

static struct slice result_of(struct jmap_request *request)
{
	return request->save ? mail_save_result(request->save)
			     : flow_result(&request->flow);
}

/* After a refusal. The save gives up its slot, as the sync needs one too. */
static struct flow_next retry_or_fail(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	enum err err = flow->err;

	if (err == ERR_MOVED ||
	    (err == ERR_STALE && ++request->tries < STALE_TRIES_MAX)) {
		if (request->save)
			save_release(request->save);
		return err == ERR_MOVED ? flow_await_move(flow, SYNC)
					: flow_go(flow, SYNC);
	}
	save_free(&request->save);
	return flow_end(flow, err == ERR_STALE ? ERR_INUSE : err);
}

static struct flow_next sync_again(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	return jmap_await_sync(flow, open_of(request->ask), SYNCED);
}

static struct flow_next synced(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	jmap_take_sync(request, open_of(request->ask));
	return flow_go(flow, COMMIT);
}

#define INDEX_STEPS(commit, check)                                     \
	{                                                              \
		[COMMIT] = { "commit it", commit, THEN(CHECK, SYNC) }, \
		[CHECK] = { "check the result", check, THEN(SYNC),     \
			    TAKES_ERRORS },                            \
		[SYNC] = { "sync the index", sync_again, THEN(SYNCED), \
			   WAITS_LONG },                               \
		[SYNCED] = { "take the index", synced, THEN(COMMIT) }, \
	}

/* ---- EDIT ---- */

static struct emails_edit edit_of(const struct jmap_edit *from)
{
	struct emails_edit edit = {
		.kind = (enum emails_edit_kind)from->kind,
		.id = slice_of(from->id, sizeof(from->id)),
		.links = from->links,
		.replaces_keywords = from->replaces_keywords,
		.set = from->set,
		.clear = from->clear,
		.replaces_mailboxes = from->replaces_mailboxes,
		.add = { from->add.ids, from->add.count },
		.remove = { from->remove.ids, from->remove.count },
	};

	if (from->kind == JMAP_EDIT_CREATE) {
		edit.message = save_message(from->body);
		edit.message.date_s = from->date_s;
		edit.message.zone_min = 0;
	}
	return edit;
}

static bool may_expunge(const struct emails_edit *edit)
{
	return edit->kind == EMAILS_DESTROY ||
	       (edit->kind == EMAILS_UPDATE &&
		(edit->replaces_mailboxes || edit->remove.count > 0));
}

static struct slice deleter_of(struct jmap_request *request,
			       const struct mailgroup_edit_emails *command)
{
	struct buf text = { 0 };
	bool expunges = false;

	for (size_t i = 0; i < command->count; i++)
		expunges |= may_expunge(&command->edits[i]);
	if (!expunges || command->keep_ms == 0)
		return SLICE_NONE;
	mail_log_deleter(&request->link->access, &text);
	return arena_take(&request->scratch, &text);
}

static enum err encode_edits(void *owner, struct save_command *out)
{
	struct jmap_request *request = owner;
	const struct jmap_ask_edit *ask = &request->ask->edit;
	const struct opened *opened = opened_of(ask->open);
	struct emails_edit *edits =
		arena_zalloc(&request->scratch, ask->count, sizeof(*edits));
	struct mailgroup_edit_emails command = {
		.key = key_of(request, ask->open),
		.epoch = opened->header.epoch,
		.conditional = ask->conditional,
		.state = ask->states.numbers[JMAP_TYPE_EMAIL],
		.quota_octets = opened->quota.quota_octets,
		.quota_messages = opened->quota.quota_messages,
		.keep_ms = request->flow.node->settings->keep_expunged_ms,
		.holders = out->holders,
		.edits = edits,
		.count = ask->count,
		.bounded = true,
	};

	for (size_t i = 0; i < ask->count; i++)
		edits[i] = edit_of(&ask->edits[i]);
	command.deleter = deleter_of(request, &command);
	out->kind = MAILGROUP_ADD_EMAILS;
	return mailgroup_edit_emails_encode(&command, out->out);
}

/* The index has what each folder's permit allows, and judges each edit by it.
 */
static struct flow_next commit_edits(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_edit *ask = &request->ask->edit;
	struct save_command plain = { .out = flow_command(flow) };
	const struct permit *permit;

	if (ask->open->folder_count == 0)
		return flow_go(flow, SYNC);
	ask->mismatch = ask->conditional &&
			ask->states.epoch != ask->open->states.epoch;
	if (ask->edits[0].kind != JMAP_EDIT_CREATE || ask->mismatch)
		save_free(&request->save);
	if (ask->mismatch)
		return flow_end(flow, ERR_NONE);
	permit = &opened_of(ask->open)->permit;
	if (request->save)
		return commit_save(flow, permit, ACTION_LIST, ask->open->group,
				   encode_edits, CHECK);
	return jmap_propose(flow, permit, ACTION_LIST, ask->open->group,
			    MAILGROUP_EDIT_EMAILS,
			    encode_edits(request, &plain), CHECK);
}

/* One line for each run of emails that left one mailbox for the same place. */
static void log_removals(struct jmap_request *request,
			 const struct emails_outcome *outcomes, size_t count)
{
	struct uidset *uids = &request->uids;

	for (size_t i = 0; i < count; i++) {
		const struct emails_outcome *o = &outcomes[i];

		if (o->left == 0)
			continue;
		uidset_add(uids, o->left_uid, o->left_uid);
		if (i + 1 < count && o[1].left == o->left &&
		    o[1].entered == o->entered)
			continue;
		if (o->entered == 0)
			mail_log_expunge(&request->link->access, o->left, uids,
					 ERR_NONE);
		else
			mail_log_move_by_id(&request->link->access, o->left,
					    uids, o->entered);
		uidset_clear(uids);
	}
}

static struct flow_next check_edits(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_edit *ask = &request->ask->edit;
	struct mailgroup_edit_emails_result *result = ARENA_NEW(
		&request->scratch, struct mailgroup_edit_emails_result);
	enum err err;

	if (flow->err)
		return retry_or_fail(flow);
	err = mailgroup_edit_emails_result(result_of(request), result);
	save_free(&request->save);
	if (err || (!result->mismatch && result->count != ask->count))
		return flow_end(flow, ERR_IO);
	ask->mismatch = result->mismatch;
	ask->old_state = result->old_state;
	jmap_take_header(ask->open, &result->header);
	for (size_t i = 0; i < result->count; i++) {
		ask->edits[i].err = result->outcomes[i].err;
		ask->edits[i].altered = result->outcomes[i].altered;
		ask->edits[i].thread = result->outcomes[i].thread;
	}
	log_removals(request, result->outcomes, result->count);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step edit_steps[] =
	INDEX_STEPS(commit_edits, check_edits);

const struct flow_table jmap_port_edit = FLOW_TABLE("Email/set", edit_steps);

/* ---- SUBMIT ---- */

static enum err encode_submit(void *owner, struct save_command *out)
{
	struct jmap_request *request = owner;
	const struct jmap_ask_submit *ask = &request->ask->submit;
	struct mailgroup_message message = save_message(request->staged);
	struct mailgroup_submit command = {
		.key = key_of(request, ask->open),
		.owner = { request->context.user_id,
			   opened_of(ask->open)->anchor,
			   request->context.user },
		.holders = out->holders,
		.hash = message.hash,
		.size = message.size,
		.sender = ask->sender,
		.recipients = ask->recipients,
		.count = ask->count,
		.record = ask->record,
	};

	for (size_t i = 0; i < ask->open->folder_count; i++)
		if (ask->open->folders[i].role == JMAP_ROLE_INBOX)
			command.owner.inbox = ask->open->folders[i].id;
	out->kind = MAILGROUP_SUBMIT;
	return mailgroup_submit_encode(&command, out->out);
}

static struct flow_next commit_submit(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_open *open = request->ask->submit.open;

	return open->folder_count == 0
		       ? flow_go(flow, SYNC)
		       : commit_save(flow, &opened_of(open)->permit,
				     ACTION_SERVE_ONESELF, open->group,
				     encode_submit, CHECK);
}

static void log_submission(const struct jmap_request *request)
{
	const struct jmap_ask_submit *ask = &request->ask->submit;
	struct log_event event;

	client_event(client_of(request), "submission", &event);
	client_add_user(client_of(request), &event);
	log_event_text(&event, "from", ask->sender);
	log_event_number(&event, "recipients", ask->count);
	log_event_number(&event, "size", save_message(request->staged).size);
	log_event_text(&event, "message_id", ask->message_id);
	log_event_write(&event, LOG_LEVEL_INFO);
}

static struct flow_next check_submit(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct mailgroup_submit_result result;
	enum err err;

	if (flow->err)
		return retry_or_fail(flow);
	log_submission(request);
	err = command_payload_err(
		mailgroup_submit_result(result_of(request), &result));
	save_free(&request->save);
	request->ask->submit.number = result.number;
	if (!err)
		jmap_take_header(request->ask->submit.open, &result.header);
	return flow_end(flow, err);
}

static const struct flow_step submit_steps[] =
	INDEX_STEPS(commit_submit, check_submit);

const struct flow_table jmap_port_submit =
	FLOW_TABLE("a submission", submit_steps);

/* ---- FORGET ---- */

static struct flow_next commit_forget(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_ask_forget *ask = &request->ask->forget;
	struct mailgroup_emails_step command = { .action = EMAILS_FORGET,
						 .key = key_of(request,
							       ask->open),
						 .number = ask->number };

	save_free(&request->save);
	if (ask->open->folder_count == 0)
		return flow_go(flow, SYNC);
	command.anchor = opened_of(ask->open)->anchor;
	return jmap_propose(
		flow, &opened_of(ask->open)->permit, ACTION_SERVE_ONESELF,
		ask->open->group, MAILGROUP_EMAILS_STEP,
		mailgroup_emails_step_encode(&command, flow_command(flow)),
		CHECK);
}

static struct flow_next check_forget(struct flow *flow)
{
	return flow->err ? retry_or_fail(flow) : flow_end(flow, ERR_NONE);
}

static const struct flow_step forget_steps[] =
	INDEX_STEPS(commit_forget, check_forget);

const struct flow_table jmap_port_forget =
	FLOW_TABLE("a submission's record", forget_steps);

/* ---- UPLOAD; it stays in this group if the user moves ---- */

static enum err encode_upload(void *owner, struct save_command *out)
{
	struct jmap_request *request = owner;
	const struct mailgroup_upload command = {
		.user = request->context.user_id,
		.quota = request->context.upload_quota,
		.holders = out->holders,
		.hash = request->ask->upload.hash,
		.size = request->ask->upload.size,
	};

	out->kind = MAILGROUP_UPLOAD;
	return mailgroup_upload_encode(&command, out->out);
}

static enum err check_uploader(struct flow *flow, struct store_txn *txn)
{
	const struct jmap_request *request = flow->owner;
	struct slice local;
	struct slice domain;

	names_split_user(request->context.user, &local, &domain);
	return domain_has_excess(flow->node->settings, txn, domain,
				 DOMAIN_EXCESS_UPLOADS)
		       ? ERR_OVERQUOTA
		       : jmap_permit_account(flow, txn);
}

static struct flow_next commit_upload(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct mailgroup_message message = save_message(request->staged);
	enum err err = flow_read(flow, 0, check_uploader);

	if (err)
		return flow_check(flow, err, CHECK);
	request->ask->upload =
		(struct jmap_ask_upload){ request->link->access.user.group,
					  message.hash, message.size };
	return commit_save(flow, &request->permit, ACTION_SERVE_ONESELF,
			   request->ask->upload.group, encode_upload, CHECK);
}

static struct flow_next check_upload(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	save_free(&request->save);
	return flow_end(flow, flow->err);
}

static const struct flow_step upload_steps[] = {
	[COMMIT] = { "commit it", commit_upload, THEN(CHECK) },
	[CHECK] = { "check the result", check_upload, THEN_END, TAKES_ERRORS },
};

const struct flow_table jmap_port_upload =
	FLOW_TABLE("a JMAP upload", upload_steps);
