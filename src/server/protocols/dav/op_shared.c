/*
 * PUT, DELETE and COPY in another user's calendar (op_view.h).
 *
 * The client's data and ETags are those of its view. This flow reads the stored
 * event, decides the request against the view, and then sends an inner request
 * on the condition that the event is unchanged. If it has changed, the flow
 * starts again. The user's alarms are written last, to their personal row.
 */
#include "base/mem.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "server/protocols/dav/op.h"
#include "server/protocols/dav/schedule/op_schedule.h"
#include "server/mail/mailbox/mail_save.h"
#include "vobject/personal.h"

/* Times that a request may lose against other writers of its event. */
#define ATTEMPTS_MAX 100

#define IS_PRIVATE \
	"This event is private. Only its owner can change or copy it."
#define IS_REDACTED                                                            \
	"This is the redacted form of a private event. It cannot replace the " \
	"event."

enum {
	READ,
	EXAMINE,
	WRITE,
	WRITTEN,
	PUT_COPY,
	DELETE_SOURCE,
	SOURCE_DELETED,
	SAVE,
	UPLOAD,
	COMMIT,
	SAVED
};

struct dav_shared {
	struct slice name;
	const struct dav_condition *condition;
	unsigned attempts;

	struct store_item stored; /* borrows from the query */
	struct slice stored_etag; /* empty if it is missing */
	struct store_item seen;
	struct arena texts; /* of this attempt */
	bool redacted;

	struct dav_caller caller; /* of the inner request */
	union {
		struct dav_ask head;
		struct dav_ask_put put;
		struct dav_ask_delete delete;
		struct dav_ask_copy copy;
	} inner;
	bool needs_inner; /* false: a PUT of personal data alone */
	bool refused;     /* the last inner request failed on a condition */

	/* COPY */
	struct dav_found to;
	bool copies_view; /* the stored bytes have personal data */

	/* PUT */
	struct {
		enum vobject_change change;
		struct slice stored, personal;
		bool personal_changed;
	} edit;            /* see vobject_edit */
	struct slice etag; /* empty: the view will differ from what was sent */
	struct resource_personal_name row;
	struct save *save;
	struct save_body *body;
	struct slice rest; /* of the personal data, still to be added */
};

bool dav_shared_is_needed(struct dav_op *op, struct store_txn *txn)
{
	enum dav_ask_kind kind = op->ask->kind;
	struct dav_found to;

	if (op->shared)
		return true;
	if ((kind != DAV_ASK_PUT && kind != DAV_ASK_DELETE &&
	     kind != DAV_ASK_COPY) ||
	    op->ask->place.kind != DAV_CALENDAR ||
	    op->caller->sight == DAV_AS_STORED || op->partly_done)
		return false;
	if (dav_view_of(op, op->found.owner_id).applies)
		return true;
	if (kind == DAV_ASK_PUT)
		return vobject_is_redacted(DAV_ASK_OF(op, put)->data);
	return kind == DAV_ASK_COPY &&
	       !dav_find_owner(op, txn, &DAV_ASK_OF(op, copy)->to, &to) &&
	       dav_view_of(op, to.owner_id).applies;
}

enum err dav_shared_look(struct dav_op *op, struct store_txn *txn)
{
	struct dav_shared *s;
	enum err err;

	if (!op->shared)
		op->shared = mem_zalloc(1, sizeof(*op->shared));
	s = op->shared;
	if (op->ask->kind == DAV_ASK_PUT) {
		s->name = DAV_ASK_OF(op, put)->name;
		s->condition = &DAV_ASK_OF(op, put)->condition;
		err = dav_op_find(op, txn, ACTION_SET_OWN_ALARMS);
		return err ? err : dav_check_name(op, s->name);
	}
	err = op->kind->look(op, txn);
	if (op->ask->kind == DAV_ASK_DELETE) {
		s->name = DAV_ASK_OF(op, delete)->name;
		s->condition = &DAV_ASK_OF(op, delete)->condition;
		return err ? err : dav_check_name(op, s->name);
	}
	s->name = DAV_ASK_OF(op, copy)->name;
	s->condition = &DAV_ASK_OF(op, copy)->condition;
	return err ? err
		   : dav_find(op, txn, &DAV_ASK_OF(op, copy)->to,
			      ACTION_PUT_ITEM, &s->to);
}

void dav_shared_fini(struct dav_op *op)
{
	struct dav_shared *s = op->shared;

	if (!s)
		return;
	save_free(&s->save);
	arena_fini(&s->texts);
	mem_free(s);
}

/* ---- deciding, on a worker ---- */

static struct calendar_result interpret(struct dav_op *op,
					struct calendar_request request,
					const struct store_item *stored)
{
	struct calendar_call call = { .request = request,
				      .arena = &op->shared->texts };
	struct calendar_item item = { .text = stored->data,
				      .other = stored->personal,
				      .mailbox = op->found.target.mailbox,
				      .name = op->shared->name };

	(void)dav_op_explain_job(op, calendar_run(&call, &item));
	return item.result;
}

/* Returns true if details were left out. */
static bool apply_view(struct dav_op *op, const struct dav_view *view,
		       struct store_item *item)
{
	const struct calendar_request request = {
		.op = CALENDAR_READ,
		.has_view = true,
	};
	struct calendar_result result;

	if (!view->applies || item->missing || item->data_err)
		return false;
	result = interpret(op, request, item);
	item->data_err = result.err;
	dav_view_take(item, &result);
	return result.redacted;
}

static enum err check_condition(struct dav_op *op)
{
	const struct store_item *seen = &op->shared->seen;
	struct resource_condition condition =
		dav_condition_of(op->arena, op->shared->condition);

	if (resource_condition_holds(
		    &condition, seen->missing ? NULL : &seen->resource.hash) &&
	    dav_schedule_tag_holds(op->shared->condition->schedule_tag,
				   seen->resource.record.schedule_tag))
		return ERR_NONE;
	return dav_op_refuse(op, ERR_CANNOT, DAV_REFUSED_CONDITION, NULL);
}

/* RFC 4791 5.3.4: only a client that has the exact bytes gets their ETag. */
static void predict_etag(struct dav_op *op, struct slice sent)
{
	struct dav_shared *s = op->shared;
	struct store_item after = {
		.data = s->needs_inner ? s->edit.stored : s->stored.data,
		.personal = s->edit.personal,
	};
	struct sha256 hash;

	(void)apply_view(op, &op->found.view, &after);
	sha256(sent, &hash);
	s->etag = slice_eq(after.data, sent) ? dav_etag_of(op->arena, &hash)
					     : SLICE_NONE;
}

/* Takes the user's personal data out of a valid text. */
static enum err split(struct dav_op *op, struct slice text)
{
	struct dav_shared *s = op->shared;
	const struct calendar_request request = {
		.op = CALENDAR_EDIT,
		.sent = text,
	};
	struct calendar_result result = { .text = text,
					  .change = VOBJECT_CHANGED };

	if (op->found.view.applies)
		result = interpret(op, request, &s->stored);
	s->edit.change = result.change;
	s->edit.stored = result.text;
	s->edit.personal = result.other;
	s->edit.personal_changed = result.yes;
	if (result.err != ERR_TOO_BIG)
		return result.err;
	return dav_op_refuse(
		op, ERR_TOO_BIG, DAV_REFUSED_NONE,
		arena_printf(
			op->arena,
			"Your alarms for a shared event may take %u bytes, "
			"and %u more for each changed instance.",
			VOBJECT_PERSONAL_BYTES,
			VOBJECT_PERSONAL_OVERRIDE_BYTES));
}

static enum err decide_put(struct dav_op *op)
{
	struct dav_shared *s = op->shared;
	struct slice sent = DAV_ASK_OF(op, put)->data;
	enum action action = s->stored.missing ? ACTION_INSERT : ACTION_WRITE;
	bool may_write =
		permit_allows(&op->found.permit, action) && !s->redacted;
	struct calendar_summary summary;
	struct slice text = sent;
	enum err err;

	if (!may_write && (s->stored.missing ||
			   !permit_allows(&op->found.permit, ACTION_READ)))
		return ERR_DENIED;
	err = dav_check_data(op, &text, &summary);
	if (!err)
		err = check_condition(op);
	if (!err)
		err = split(op, text);
	if (err)
		return err;
	if (!may_write && s->edit.change == VOBJECT_CHANGED)
		return dav_op_refuse(op, ERR_DENIED, DAV_REFUSED_NONE,
				     s->redacted ? IS_PRIVATE : NULL);
	s->needs_inner = may_write && (s->edit.change != VOBJECT_SAME ||
				       !s->edit.personal_changed);
	if (s->needs_inner && !s->stored.missing && vobject_is_redacted(text) &&
	    !vobject_is_redacted(s->stored.data))
		return dav_op_refuse(op, ERR_INVALID, DAV_REFUSED_OBJECT,
				     IS_REDACTED);
	s->row = resource_personal_name(
		s->needs_inner ? summary.uid : s->stored.resource.record.uid,
		op->found.view.user);
	predict_etag(op, sent);
	return ERR_NONE;
}

/* An event that stays with its owner keeps the personal data of all users. */
static enum err decide_copy(struct dav_op *op)
{
	struct dav_shared *s = op->shared;
	const struct dav_view without_alarms = { .applies = true };
	struct store_item bare = s->stored;

	if (s->to.target.mailbox == op->found.target.mailbox ||
	    (s->to.owner_id == op->found.owner_id &&
	     DAV_ASK_OF(op, copy)->move))
		return check_condition(op);
	(void)apply_view(op, &without_alarms, &bare);
	if (bare.data_err == ERR_UNAVAILABLE || bare.data_err == ERR_CORRUPT)
		return bare.data_err;
	s->copies_view =
		bare.has_personal || !slice_eq(bare.data, s->stored.data);
	return check_condition(op);
}

static enum err decide(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct dav_shared *s = op->shared;

	arena_clear(&s->texts);
	s->seen = s->stored;
	s->redacted = apply_view(op, &op->found.view, &s->seen);
	if (s->seen.data_err == ERR_CORRUPT)
		return ERR_CORRUPT;
	if (s->seen.data_err)
		return dav_op_refuse(op, ERR_UNAVAILABLE, DAV_REFUSED_NONE,
				     "The stored event cannot be read. Its "
				     "owner can replace or delete it.");
	if (op->ask->kind == DAV_ASK_PUT)
		return decide_put(op);
	if (s->stored.missing)
		return dav_op_refuse(op, ERR_NOTFOUND, DAV_REFUSED_NO_RESOURCE,
				     NULL);
	if (s->redacted)
		return dav_op_refuse(op, ERR_DENIED, DAV_REFUSED_NONE,
				     IS_PRIVATE);
	if (op->ask->kind == DAV_ASK_COPY && op->schedules &&
	    s->stored.resource.record.schedule_tag != 0)
		return dav_refuse_meeting_copy(op);
	s->needs_inner = true;
	s->copies_view = false;
	return op->ask->kind == DAV_ASK_COPY ? decide_copy(op)
					     : check_condition(op);
}

/* ---- inner requests ---- */

static void inner_done(void *owner)
{
	struct dav_op *op = owner;

	flow_resume(&op->flow, op->shared->inner.head.err);
}

static struct flow_next send_inner(struct dav_op *op, enum dav_sight sight,
				   unsigned next)
{
	struct dav_shared *s = op->shared;

	s->caller = *op->caller;
	s->caller.sight = sight;
	s->caller.is_refreshed = true;
	s->caller.copies |= op->ask->kind == DAV_ASK_COPY;
	dav_op_begin(&s->caller, &s->inner.head, inner_done, op);
	return flow_wait(next);
}

/* Ends the flow with the inner request's error, if any. */
static struct flow_next end_as_inner(struct dav_op *op)
{
	struct dav_ask head = op->shared->inner.head;

	head.kind = op->ask->kind;
	head.place = op->ask->place;
	*op->ask = head;
	return flow_end(&op->flow, head.err);
}

static void require_unchanged(const struct dav_shared *s,
			      struct dav_condition *condition)
{
	condition->match = (struct dav_etags){ 0 };
	condition->none_match = (struct dav_etags){ .any = s->stored.missing };
	if (!s->stored.missing)
		condition->match = (struct dav_etags){ .etags = &s->stored_etag,
						       .count = 1 };
}

/*
 * Only a PUT examines the event that it replaces, which may be private. Within
 * a collection the rule for UIDs lets a COPY replace no other event.
 */
static bool replaces_by_put(const struct dav_op *op)
{
	const struct dav_found *to = &op->shared->to;

	return op->ask->kind == DAV_ASK_COPY &&
	       DAV_ASK_OF(op, copy)->overwrite && to->view.applies &&
	       to->target.mailbox != op->found.target.mailbox;
}

/* ---- steps ---- */

static struct flow_next read_stored(struct flow *flow)
{
	struct dav_op *op = flow->owner;

	if (op->partly_done) /* the owner was moved before the last write */
		return flow_go(flow, SAVE);
	return dav_op_read_row(op, op->shared->name, true, EXAMINE);
}

static struct flow_next examine(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct dav_shared *s = op->shared;
	struct slice before = s->stored_etag;

	if (dav_op_decode_row(op, &s->stored))
		return flow_end(flow, ERR_UNAVAILABLE);
	s->stored_etag =
		s->stored.missing
			? SLICE_NONE
			: dav_etag_of(op->arena, &s->stored.resource.hash);
	if (!slice_eq(before, s->stored_etag))
		s->refused = false;
	return dav_op_on_worker(op, decide, WRITE);
}

static struct flow_next start_again(struct dav_op *op)
{
	if (++op->shared->attempts < ATTEMPTS_MAX)
		return flow_go(&op->flow, READ);
	return flow_end(&op->flow,
			dav_op_refuse(op, ERR_UNAVAILABLE, DAV_REFUSED_NONE,
				      "Other clients keep changing this event; "
				      "try again."));
}

/* If an unchanged event was refused, then by a condition other than ours. */
static struct flow_next write_event(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct dav_shared *s = op->shared;

	if (s->copies_view || (s->refused && replaces_by_put(op)))
		return flow_go(flow, PUT_COPY);
	if (s->refused)
		return end_as_inner(op);
	if (op->ask->kind == DAV_ASK_PUT) {
		DAV_ASK_OF(op, put)->etag = s->etag;
		DAV_ASK_OF(op, put)->schedule_tag = dav_schedule_tag_of(
			op->arena, s->stored.resource.record.schedule_tag);
		if (!s->needs_inner)
			return flow_go(flow, SAVE);
		s->inner.put = *DAV_ASK_OF(op, put);
		s->inner.put.data = s->edit.stored;
		s->inner.put.etag = SLICE_NONE;
		require_unchanged(s, &s->inner.put.condition);
	} else if (op->ask->kind == DAV_ASK_DELETE) {
		s->inner.delete = *DAV_ASK_OF(op, delete);
		require_unchanged(s, &s->inner.delete.condition);
	} else {
		s->inner.copy = *DAV_ASK_OF(op, copy);
		s->inner.copy.overwrite &= !replaces_by_put(op);
		require_unchanged(s, &s->inner.copy.condition);
	}
	return send_inner(op, DAV_AS_STORED, WRITTEN);
}

static struct flow_next written(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct dav_shared *s = op->shared;
	struct dav_ask_put *put;

	s->refused = flow->err == ERR_CANNOT &&
		     s->inner.head.refusal == DAV_REFUSED_CONDITION;
	if (s->refused)
		return start_again(op);
	if (op->ask->kind == DAV_ASK_COPY) {
		DAV_ASK_OF(op, copy)->created = s->inner.copy.created;
		DAV_ASK_OF(op, copy)->schedule_tag = s->inner.copy.schedule_tag;
	}
	if (flow->err || op->ask->kind != DAV_ASK_PUT)
		return end_as_inner(op);
	put = DAV_ASK_OF(op, put);
	put->created = s->inner.put.created;
	put->schedule_tag = s->inner.put.schedule_tag;
	if (s->inner.put.etag.len == 0) /* the server has changed the event */
		put->etag = SLICE_NONE;
	op->partly_done = true;
	return flow_go(flow, SAVE);
}

/* ---- COPY as a PUT of the view, and MOVE with a DELETE after it ---- */

static struct flow_next put_copy(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	const struct dav_ask_copy *copy = DAV_ASK_OF(op, copy);

	op->shared->inner.put = (struct dav_ask_put){
		.ask = { .kind = DAV_ASK_PUT,
			 .arena = op->arena,
			 .place = copy->to },
		.name = copy->to_name,
		.data = op->shared->seen.data,
		.condition.none_match.any = !copy->overwrite,
	};
	return send_inner(op, DAV_AS_USER, DELETE_SOURCE);
}

static struct flow_next delete_source(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct dav_shared *s = op->shared;
	struct dav_ask_copy *copy = DAV_ASK_OF(op, copy);

	copy->created = s->inner.put.created;
	if (flow->err || !copy->move)
		return end_as_inner(op);
	op->partly_done = true;
	s->inner.delete =
		(struct dav_ask_delete){ .ask = copy->ask, .name = s->name };
	s->inner.head.kind = DAV_ASK_DELETE;
	require_unchanged(s, &s->inner.delete.condition);
	return send_inner(op, DAV_AS_STORED, SOURCE_DELETED);
}

/* A source that has changed or gone since it was copied is left as it is. */
static struct flow_next source_deleted(struct flow *flow)
{
	const struct dav_op *op = flow->owner;
	enum dav_refusal refusal = op->shared->inner.head.refusal;
	bool has_changed = refusal == DAV_REFUSED_CONDITION ||
			   refusal == DAV_REFUSED_NO_RESOURCE;

	return flow_end(flow, has_changed ? ERR_NONE : flow->err);
}

/* ---- the personal row ---- */

static struct flow_next begin_save(struct flow *flow)
{
	const struct dav_op *op = flow->owner;
	struct dav_shared *s = op->shared;

	if (!s->edit.personal_changed)
		return flow_end(flow, ERR_NONE);
	s->rest = s->edit.personal;
	save_free(&s->save);
	s->save = mail_save_new(flow->node, flow->loop);
	save_set_user(s->save, op->caller->user_id);
	save_add_group(s->save, op->found.group);
	s->body = save_begin(s->save, s->rest.len);
	return flow_go(flow, UPLOAD);
}

static struct flow_next upload(struct flow *flow)
{
	struct dav_shared *s = ((struct dav_op *)flow->owner)->shared;

	save_add_some(s->body, &s->rest);
	if (s->rest.len > 0)
		return mail_save_await_room(flow, s->save, UPLOAD);
	save_end(s->body);
	return mail_save_await_ready(flow, s->save, COMMIT);
}

/* Once the event is written, neither a condition nor the quota may refuse. */
static enum err encode_row(void *owner, struct save_command *command)
{
	const struct dav_op *op = owner;
	const struct dav_shared *s = op->shared;
	struct mailgroup_message body = save_message(s->body);
	struct mailgroup_resource_put put = {
		.target = { .mailbox = op->found.target,
			    .may_add = true,
			    .may_replace = true,
			    .kinds = 1u << RESOURCE_PERSONAL_KIND },
		.holders = command->holders,
		.record = resource_personal_record(&s->row),
		.hash = body.hash,
		.size = body.size,
	};

	if (op->partly_done)
		put.target.mailbox = (struct mailgroup_target){
			.mailbox = op->found.target.mailbox,
			.root = op->found.target.root,
		};
	else if (s->stored.has_personal)
		put.target.condition.match = (struct resource_tags){
			.given = true,
			.tags = slice_of(s->stored.personal_hash.octets,
					 RESOURCE_TAG_SIZE),
		};
	else
		put.target.condition.none_match =
			(struct resource_tags){ .given = true, .any = true };
	command->kind = MAILGROUP_RESOURCE_PUT;
	return mailgroup_resource_put_encode(&put, command->out);
}

static struct flow_next commit(struct flow *flow)
{
	const struct dav_op *op = flow->owner;

	return mail_save_commit(flow, op->shared->save, op->found.group,
				encode_row, SAVED);
}

/* ERR_CANNOT: the row has changed, or the event was deleted. */
static struct flow_next saved(struct flow *flow)
{
	struct dav_op *op = flow->owner;

	if (flow->err != ERR_CANNOT)
		return flow_end(flow, flow->err);
	return op->partly_done ? flow_end(flow, ERR_NONE) : start_again(op);
}

static const struct flow_step steps[] = {
	[READ] = { "read the event", read_stored, THEN(EXAMINE, SAVE) },
	[EXAMINE] = { "decide the request", examine, THEN(WRITE) },
	[WRITE] = { "write the event", write_event,
		    THEN(WRITTEN, PUT_COPY, SAVE) },
	[WRITTEN] = { "read the result", written, THEN(READ, SAVE),
		      TAKES_ERRORS },
	[PUT_COPY] = { "store the copy", put_copy, THEN(DELETE_SOURCE) },
	[DELETE_SOURCE] = { "delete the source", delete_source,
			    THEN(SOURCE_DELETED), TAKES_ERRORS },
	[SOURCE_DELETED] = { "read the result", source_deleted, THEN_END,
			     TAKES_ERRORS },
	[SAVE] = { "begin to save the alarms", begin_save, THEN(UPLOAD) },
	[UPLOAD] = { "store the alarms", upload, THEN(UPLOAD, COMMIT) },
	[COMMIT] = { "commit", commit, THEN(SAVED) },
	[SAVED] = { "read the result", saved, THEN(READ), TAKES_ERRORS },
};

const struct flow_table dav_shared_table =
	FLOW_TABLE("a write to a shared calendar", steps);
