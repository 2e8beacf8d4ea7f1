/*
 * PUT, DELETE and COPY of resources.
 *
 * A COPY between groups is a PUT of the source's row, whose replicas fetch the
 * body. A move then deletes the version that was copied.
 */
#include "base/fault.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "server/protocols/dav/schedule/op_schedule.h"
#include "server/mail/mailbox/mail_save.h"

struct write_op {
	struct dav_op op;
	struct mailgroup_resource_put put;
	uint32_t group; /* of the target */
	struct save *save;

	/* PUT */
	bool repaired; /* the client then gets no ETag: RFC 4791 5.3.4 */
	struct save_body *body;
	struct slice rest; /* of the data, still to be added */
};

static void write_fini(struct dav_op *op)
{
	save_free(&((struct write_op *)op)->save);
}

/* ---- commands ---- */

static void set_target(struct write_op *write, struct store_txn *txn,
		       const struct dav_found *found)
{
	write->group = found->group;
	write->put.target = (struct resource_target){
		.mailbox = found->target,
		.may_add = permit_allows(&found->permit, ACTION_INSERT),
		.may_replace = permit_allows(&found->permit, ACTION_WRITE),
		.kinds = dav_kinds_of(txn, found->target.mailbox),
	};
}

static enum err refuse_as(struct dav_op *op, enum resource_outcome outcome)
{
	static const enum dav_refusal refusals[] = {
		[RESOURCE_MISSING] = DAV_REFUSED_NO_RESOURCE,
		[RESOURCE_CONDITION_FAILED] = DAV_REFUSED_CONDITION,
		[RESOURCE_UID_CONFLICT] = DAV_REFUSED_UID,
		[RESOURCE_WRONG_KIND] = DAV_REFUSED_COMPONENT,
	};

	return dav_op_refuse(
		op, outcome == RESOURCE_MISSING ? ERR_NOTFOUND : ERR_CANNOT,
		refusals[outcome], NULL);
}

/* What became of the command that the flow has waited for. */
static enum err outcome_of(struct dav_op *op, struct slice payload,
			   bool *created_r)
{
	struct mailgroup_resource_result result;
	enum err err = op->flow.err;

	if (err && err != ERR_CANNOT)
		return err;
	if (mailgroup_resource_result(payload, &result))
		return err ? err : command_payload_err(ERR_SYNTAX);
	if (created_r)
		*created_r = result.outcome == RESOURCE_CREATED;
	op->ask->conflict = arena_slice(op->arena, result.conflict);
	return err ? refuse_as(op, result.outcome) : ERR_NONE;
}

static enum err encode_put(void *owner, struct save_command *command)
{
	struct write_op *write = owner;

	write->put.holders = command->holders;
	command->kind = MAILGROUP_RESOURCE_PUT;
	return mailgroup_resource_put_encode(&write->put, command->out);
}

struct flow_next dav_op_read_row(struct dav_op *op, struct slice name,
				 bool with_data, unsigned step)
{
	struct store_request request = {
		.what = STORE_GET,
		.changes.mailbox = op->found.target.mailbox,
		.scope.complete = true,
		.with_data = with_data,
		.max = 1,
		.viewer = op->found.view.user,
	};
	struct buf list = { 0 };
	struct flow_next next;

	pack_bytes(&list, name);
	request.list = buf_slice(&list);
	next = dav_op_query(op, op->found.group, &request, step);
	buf_fini(&list);
	return next;
}

enum err dav_op_decode_row(const struct dav_op *op, struct store_item *item_r)
{
	struct store_page page;

	if (store_page_decode(buf_slice(&op->query.answer), &page) ||
	    store_item_next(&page.items, item_r))
		return ERR_UNAVAILABLE;
	return ERR_NONE;
}

enum err dav_check_name(struct dav_op *op, struct slice name)
{
	if (name.len > 0 && name.len <= DAV_NAME_MAX)
		return ERR_NONE;
	return dav_op_refuse(
		op, ERR_INVALID, DAV_REFUSED_NONE,
		arena_printf(op->arena, "A resource's name has 1 to %d bytes.",
			     DAV_NAME_MAX));
}

/* ---- PUT ---- */

enum {
	PUT_VALIDATE,
	PUT_SCHEDULE,
	PUT_BEGIN,
	PUT_UPLOAD,
	PUT_UPLOADED,
	PUT_COMMIT,
	PUT_REPORT
};

static enum err put_look(struct dav_op *op, struct store_txn *txn)
{
	struct write_op *write = (struct write_op *)op;
	const struct dav_ask_put *ask = DAV_ASK_OF(op, put);
	enum err err = dav_op_find(op, txn, ACTION_PUT_ITEM);

	if (err)
		return err;
	op->schedules = dav_schedules(op, txn);
	set_target(write, txn, &op->found);
	write->put.target.condition =
		dav_condition_of(op->arena, &ask->condition);
	return ask->data.len > DAV_RESOURCE_MAX ? ERR_TOO_BIG
						: dav_check_name(op, ask->name);
}

static enum err refuse_data(struct dav_op *op,
			    const struct vobject_problem *problem)
{
	static const struct {
		const char *precondition;
		enum dav_refusal refusal;
	} known[] = {
		{ "valid-calendar-object-resource", DAV_REFUSED_OBJECT },
		{ "supported-calendar-data", DAV_REFUSED_VERSION },
		{ "supported-address-data", DAV_REFUSED_VERSION },
		{ "supported-calendar-component", DAV_REFUSED_COMPONENT },
		{ "max-instances", DAV_REFUSED_INSTANCES },
	};
	enum dav_refusal refusal = DAV_REFUSED_DATA;
	const char *why =
		problem->line ? arena_printf(op->arena, "Line %u: %s",
					     problem->line, problem->text)
			      : arena_printf(op->arena, "%s", problem->text);

	if (strcmp(problem->precondition, "max-resource-size") == 0)
		return dav_op_refuse(op, ERR_TOO_BIG, DAV_REFUSED_NONE, why);
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (strcmp(problem->precondition, known[i].precondition) == 0)
			refusal = known[i].refusal;
	return dav_op_refuse(op, ERR_INVALID, refusal, why);
}

enum err dav_check_data(struct dav_op *op, struct slice *data,
			struct calendar_summary *summary_r)
{
	struct calendar_call call = {
		.request = { .op = CALENDAR_ACCEPT,
			     .is_card =
				     op->ask->place.kind == DAV_ADDRESSBOOK },
		.arena = op->arena,
	};
	struct calendar_item item = { .text = *data,
				      .mailbox = op->found.target.mailbox,
				      .name = DAV_ASK_OF(op, put)->name };
	enum err err = calendar_run(&call, &item);

	if (err == ERR_INVALID)
		return refuse_data(op, &item.result.problem);
	if (err)
		return dav_op_refuse(op, err, DAV_REFUSED_NONE,
				     CALENDAR_FAILED);
	*data = item.result.text;
	*summary_r = item.result.summary;
	return data->len > DAV_RESOURCE_MAX ? ERR_TOO_BIG : ERR_NONE;
}

static enum err check_data(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct dav_op *op = &write->op;
	struct dav_ask_put *ask = DAV_ASK_OF(op, put);
	const uint8_t *sent = ask->data.data;
	struct calendar_summary summary;
	enum err err = dav_check_data(op, &ask->data, &summary);

	if (err)
		return err;
	write->repaired |= ask->data.data != sent;
	MUST(ask->data.len > 0);
	dav_record_summary(&summary, &write->put.record);
	write->put.record.name = ask->name;
	write->put.record.busy = dav_busy_of(op, ask->data);
	op->may_be_meeting = itip_may_schedule(ask->data);
	return ERR_NONE;
}

/* A PUT that follows a moved user has its body already. */
static struct flow_next put_validate(struct flow *flow)
{
	struct write_op *write = flow->owner;

	if (write->save)
		return flow_check(flow, save_err(write->save), PUT_UPLOADED);
	return dav_op_on_worker(&write->op, check_data, PUT_SCHEDULE);
}

static struct flow_next put_schedule(struct flow *flow)
{
	struct write_op *write = flow->owner;

	return dav_schedule_write(&write->op, &write->put, PUT_BEGIN);
}

static struct flow_next put_begin(struct flow *flow)
{
	struct write_op *write = flow->owner;

	if (flow->err != ERR_END)
		return flow_check(flow, flow->err, PUT_REPORT);
	write->rest = DAV_ASK_OF(&write->op, put)->data;
	write->save = mail_save_new(flow->node, flow->loop);
	save_set_user(write->save, write->op.caller->user_id);
	save_add_group(write->save, write->group);
	write->body = save_begin(write->save, write->rest.len);
	return flow_go(flow, PUT_UPLOAD);
}

static struct flow_next put_upload(struct flow *flow)
{
	struct write_op *write = flow->owner;

	save_add_some(write->body, &write->rest);
	if (write->rest.len > 0)
		return mail_save_await_room(flow, write->save, PUT_UPLOAD);
	save_end(write->body);
	return mail_save_await_ready(flow, write->save, PUT_UPLOADED);
}

static struct flow_next put_uploaded(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct mailgroup_message body = save_message(write->body);

	CRASH_POINT("dav_put_uploaded");
	write->put.hash = body.hash;
	write->put.size = body.size;
	if (MUTANT("M62"))
		return dav_op_read_row(&write->op, write->put.record.name,
				       false, PUT_COMMIT);
	return flow_go(flow, PUT_COMMIT);
}

/* Mutant M62 tests the condition on the frontend, and not in the command. */
static struct flow_next put_commit(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct resource_condition *condition = &write->put.target.condition;
	struct store_item item;

	if (MUTANT("M62") && !dav_op_decode_row(&write->op, &item) &&
	    resource_condition_holds(condition,
				     item.missing ? NULL : &item.resource.hash))
		*condition = (struct resource_condition){ 0 };
	return mail_save_commit(flow, write->save, write->group, encode_put,
				PUT_REPORT);
}

static struct flow_next put_report(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct dav_op *op = &write->op;
	struct dav_ask_put *ask = DAV_ASK_OF(op, put);

	CRASH_POINT("dav_put_applied");
	ask->etag = dav_etag_of(op->arena, &write->put.hash);
	if (op->is_altered || write->repaired)
		ask->etag = SLICE_NONE;
	ask->schedule_tag =
		dav_schedule_tag_of(op->arena, write->put.record.schedule_tag);
	if (write->save)
		op->written = mail_save_result(write->save);
	return flow_end(flow, outcome_of(op, op->written, &ask->created));
}

static const struct flow_step put_steps[] = {
	[PUT_VALIDATE] = { "validate the data", put_validate,
			   THEN(PUT_SCHEDULE, PUT_UPLOADED) },
	[PUT_SCHEDULE] = { "schedule", put_schedule, THEN(PUT_BEGIN) },
	[PUT_BEGIN] = { "begin the save", put_begin,
			THEN(PUT_UPLOAD, PUT_REPORT), TAKES_ERRORS },
	[PUT_UPLOAD] = { "store the data", put_upload,
			 THEN(PUT_UPLOAD, PUT_UPLOADED) },
	[PUT_UPLOADED] = { "take its hash", put_uploaded, THEN(PUT_COMMIT) },
	[PUT_COMMIT] = { "commit", put_commit, THEN(PUT_REPORT) },
	[PUT_REPORT] = { "read the result", put_report, THEN_END,
			 TAKES_ERRORS },
};

static const struct flow_table put_table = FLOW_TABLE("DAV PUT", put_steps);

const struct dav_op_kind dav_op_put = {
	.size = sizeof(struct write_op),
	.look = put_look,
	.table = &put_table,
	.fini = write_fini,
};

/* ---- DELETE ---- */

enum {
	DELETE_SCHEDULE,
	DELETE_COMMIT,
	DELETE_REPORT
};

static enum err delete_look(struct dav_op *op, struct store_txn *txn)
{
	op->schedules = dav_schedules(op, txn);
	return dav_op_find(op, txn, ACTION_DELETE_ITEM);
}

static struct flow_next propose_delete(struct dav_op *op, struct slice name,
				       struct resource_condition condition,
				       unsigned next)
{
	struct mailgroup_resource_delete command = { op->found.target.mailbox,
						     name, condition,
						     dav_keeps_deleted(op) };
	struct flow *flow = &op->flow;

	if (mailgroup_resource_delete_encode(&command, flow_command(flow)))
		return flow_end(flow, refuse_as(op, RESOURCE_MISSING));
	return flow_propose(flow, op->found.group, MAILGROUP_RESOURCE_DELETE,
			    ERR_NONE, next);
}

static struct flow_next delete_schedule(struct flow *flow)
{
	return dav_schedule_write(flow->owner, NULL, DELETE_COMMIT);
}

static struct flow_next delete_commit(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	const struct dav_ask_delete *ask = DAV_ASK_OF(op, delete);

	if (flow->err != ERR_END)
		return flow_end(flow, outcome_of(op, op->written, NULL));
	return propose_delete(op, ask->name,
			      dav_condition_of(op->arena, &ask->condition),
			      DELETE_REPORT);
}

static struct flow_next delete_report(struct flow *flow)
{
	return flow_end(flow, outcome_of(flow->owner, flow_result(flow), NULL));
}

static const struct flow_step delete_steps[] = {
	[DELETE_SCHEDULE] = { "schedule", delete_schedule,
			      THEN(DELETE_COMMIT) },
	[DELETE_COMMIT] = { "commit", delete_commit, THEN(DELETE_REPORT),
			    TAKES_ERRORS },
	[DELETE_REPORT] = { "read the result", delete_report, THEN_END,
			    TAKES_ERRORS },
};

static const struct flow_table delete_table =
	FLOW_TABLE("DAV DELETE", delete_steps);

const struct dav_op_kind dav_op_delete = {
	.size = sizeof(struct dav_op),
	.look = delete_look,
	.table = &delete_table,
};

/* ---- COPY ---- */

enum {
	COPY_BEGIN,
	COPY_WITHIN,
	COPY_REPORT,
	COPY_ACROSS,
	COPY_STORED,
	COPY_DELETE,
	COPY_DELETED
};

static enum err copy_look(struct dav_op *op, struct store_txn *txn)
{
	struct write_op *write = (struct write_op *)op;
	const struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	struct dav_found to;
	enum err err = dav_op_find(op, txn, ACTION_READ);

	if (!err && ask->move &&
	    !permit_allows(&op->found.permit, ACTION_DELETE_ITEM))
		err = ERR_DENIED;
	if (err || op->partly_done)
		return err;
	if (ask->to.kind != op->ask->place.kind || ask->to.name.len == 0)
		return ERR_DENIED;
	err = dav_find(op, txn, &ask->to, ACTION_PUT_ITEM, &to);
	if (err == ERR_NOTFOUND)
		op->ask->refusal = DAV_REFUSED_NO_TARGET;
	if (err)
		return err;
	set_target(write, txn, &to);
	/* RFC 6638 3.2.3.3 and 3.2.3.4: a meeting stays one object of its
	 * owner. */
	op->schedules = dav_schedules(op, txn) &&
			to.target.mailbox != op->found.target.mailbox &&
			ask->move != (to.owner_id == op->found.owner_id);
	write->put.target.condition.none_match =
		(struct resource_tags){ .given = !ask->overwrite, .any = true };
	err = dav_check_name(op, ask->name);
	return err ? err : dav_check_name(op, ask->to_name);
}

static struct flow_next copy_begin(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct dav_op *op = &write->op;

	if (op->partly_done)
		return flow_go(flow, COPY_DELETE);
	if (write->group == op->found.group && !op->schedules &&
	    !DAV_ASK_OF(op, copy)->condition.schedule_tag.data)
		return flow_go(flow, COPY_WITHIN);
	return dav_op_read_row(op, DAV_ASK_OF(op, copy)->name, false,
			       COPY_ACROSS);
}

static struct flow_next copy_within(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct dav_op *op = &write->op;
	const struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	struct mailgroup_resource_copy command = {
		.source = { .mailbox = op->found.target.mailbox,
			    .name = ask->name,
			    .condition = dav_condition_of(op->arena,
							  &ask->condition) },
		.target = write->put.target,
		.name = ask->to_name,
		.move = ask->move,
	};

	if (ask->condition.schedule_tag.data)
		command.source.condition = dav_condition_same(&write->put.hash);
	return flow_propose(
		flow, write->group, MAILGROUP_RESOURCE_COPY,
		mailgroup_resource_copy_encode(&command, flow_command(flow)),
		COPY_REPORT);
}

static struct flow_next copy_report(struct flow *flow)
{
	struct dav_op *op = flow->owner;

	return flow_end(flow, outcome_of(op, flow_result(flow),
					 &DAV_ASK_OF(op, copy)->created));
}

static enum err take_source(struct write_op *write)
{
	struct dav_op *op = &write->op;
	const struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	struct resource_condition condition =
		dav_condition_of(op->arena, &ask->condition);
	struct store_item item;

	if (dav_op_decode_row(op, &item))
		return ERR_UNAVAILABLE;
	if (item.missing)
		return refuse_as(op, RESOURCE_MISSING);
	if (!resource_condition_holds(&condition, &item.resource.hash) ||
	    !dav_schedule_tag_holds(ask->condition.schedule_tag,
				    item.resource.record.schedule_tag))
		return refuse_as(op, RESOURCE_CONDITION_FAILED);
	if (op->schedules && item.resource.record.schedule_tag != 0)
		return dav_refuse_meeting_copy(op);
	write->put.record = item.resource.record; /* borrows from the query */
	write->put.record.name = ask->to_name;
	write->put.record.schedule_tag = 0; /* the owner is another one */
	write->put.record.busy = 0;
	write->put.hash = item.resource.hash;
	write->put.size = item.resource.size;
	write->put.source = op->found.target.mailbox;
	return ERR_NONE;
}

static struct flow_next copy_across(struct flow *flow)
{
	struct write_op *write = flow->owner;
	enum err err = take_source(write);

	if (err)
		return flow_end(flow, err);
	if (write->group == write->op.found.group)
		return flow_go(flow, COPY_WITHIN);
	save_free(&write->save);
	write->save = mail_save_new(flow->node, flow->loop);
	save_add_stored(write->save, write->op.found.group, &write->put.hash);
	return mail_save_commit(flow, write->save, write->group, encode_put,
				COPY_STORED);
}

static struct flow_next copy_stored(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct dav_op *op = &write->op;
	struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	enum err err =
		outcome_of(op, mail_save_result(write->save), &ask->created);

	/* The source may have been replaced, and its body dropped. */
	if (err || !ask->move)
		return flow_end(flow,
				err == ERR_MISSING_BODY ? ERR_STALE : err);
	CRASH_POINT("dav_move_copied");
	op->partly_done = true;
	return flow_go(flow, COPY_DELETE);
}

static struct flow_next copy_delete(struct flow *flow)
{
	struct write_op *write = flow->owner;
	struct resource_condition same = dav_condition_same(&write->put.hash);

	return propose_delete(&write->op, DAV_ASK_OF(&write->op, copy)->name,
			      same, COPY_DELETED);
}

/* A source that has changed or gone since it was copied is left as it is. */
static struct flow_next copy_deleted(struct flow *flow)
{
	enum err err = flow->err;

	return flow_end(flow,
			err == ERR_CANNOT || err == ERR_GONE ? ERR_NONE : err);
}

static const struct flow_step copy_steps[] = {
	[COPY_BEGIN] = { "read the source", copy_begin,
			 THEN(COPY_WITHIN, COPY_ACROSS, COPY_DELETE) },
	[COPY_WITHIN] = { "commit", copy_within, THEN(COPY_REPORT) },
	[COPY_REPORT] = { "read the result", copy_report, THEN_END,
			  TAKES_ERRORS },
	[COPY_ACROSS] = { "store the copy", copy_across,
			  THEN(COPY_STORED, COPY_WITHIN) },
	[COPY_STORED] = { "read the result", copy_stored, THEN(COPY_DELETE),
			  TAKES_ERRORS },
	[COPY_DELETE] = { "delete the source", copy_delete,
			  THEN(COPY_DELETED) },
	[COPY_DELETED] = { "read the result", copy_deleted, THEN_END,
			   TAKES_ERRORS },
};

static const struct flow_table copy_table = FLOW_TABLE("DAV COPY", copy_steps);

const struct dav_op_kind dav_op_copy = {
	.size = sizeof(struct write_op),
	.look = copy_look,
	.table = &copy_table,
	.fini = write_fini,
};
