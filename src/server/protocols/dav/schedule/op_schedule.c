/*
 * A client's PUT or DELETE as an edit, which adds the duty to deliver its
 * messages (op_schedule.h).
 */
#include "server/protocols/dav/schedule/op_schedule.h"

#include "base/fault.h"
#include "base/mem.h"
#include "io/pool.h"
#include "node/core/node_read.h"
#include "server/protocols/dav/schedule/edit.h"
#include "server/protocols/dav/schedule/schedule.h"
#include "server/protocols/dav/schedule/scheduler.h"
#include "server/accounts/login/login_address.h"

struct request {
	struct flow flow;
	struct dav_op *op;
	struct edit *edit;
	struct mailgroup_resource_put *put; /* NULL: DELETE */
	struct slice name;                  /* of the resource */
	struct itip_change change;
	struct resource_condition condition;
	struct slice schedule_tag; /* of If-Schedule-Tag-Match */
	bool drops_record;         /* there is no space for it */
};

bool dav_schedules(const struct dav_op *op, struct store_txn *txn)
{
	return !op->caller->admin && !op->caller->copies &&
	       op->ask->place.kind == DAV_CALENDAR &&
	       !dav_is_inbox(&op->ask->place) && schedule_is_on(op->node) &&
	       collection_may_exist(txn, op->found.owner);
}

/* If LDAP may have another address of the owner, each reader decides. */
uint8_t dav_busy_of(struct dav_op *op, struct slice text)
{
	const struct settings *settings = op->node->settings;
	struct address_owners owners = { .open = NULL };
	struct schedule_scope scope = {
		.settings = settings,
		.user = op->found.owner,
		.owners =
			login_addresses_are_in_ldap(settings) ? &owners : NULL,
	};
	struct itip_context context = { op->arena, 0, op->found.owner_id,
					schedule_look_up, &scope };
	struct calendar_call call = { .request.op = CALENDAR_BUSY_OF,
				      .arena = op->arena,
				      .context = &context };
	struct calendar_item item = { .text = text,
				      .mailbox = op->found.target.mailbox };
	enum itip_busy busy;

	if (op->ask->place.kind != DAV_CALENDAR ||
	    !node_read_begin(op->node, 0, &scope.txn))
		return ITIP_BUSY_UNKNOWN;
	busy = calendar_run(&call, &item) ? ITIP_BUSY_UNKNOWN
					  : item.result.busy;
	if (!node_read_end(&scope.txn) || address_owners_are_open(&owners))
		busy = ITIP_BUSY_UNKNOWN;
	address_owners_fini(&owners);
	return (uint8_t)busy;
}

/* ---- planning, on a worker ---- */

static enum err refuse(struct dav_op *op, const char *precondition,
		       const char *why)
{
	op->ask->precondition = arena_printf(op->arena, "%s", precondition);
	return dav_op_refuse(op, ERR_INVALID, DAV_REFUSED_SCHEDULING,
			     arena_printf(op->arena, "%s", why));
}

enum err dav_refuse_meeting_copy(struct dav_op *op)
{
	return refuse(
		op, "unique-scheduling-object-resource",
		"A meeting must stay in exactly one calendar of its owner.");
}

/* The refusals of the command, which itself only tests for a change. */
static enum err check_conditions(struct request *r, const struct copy *copy)
{
	const struct resource *old = copy->mailbox ? &copy->resource : NULL;
	struct dav_op *op = r->op;

	if (!r->put && !old)
		return dav_op_refuse(op, ERR_NOTFOUND, DAV_REFUSED_NO_RESOURCE,
				     NULL);
	if (r->put &&
	    !(old ? r->put->target.may_replace : r->put->target.may_add))
		return ERR_DENIED;
	if (!resource_condition_holds(&r->condition, old ? &old->hash : NULL) ||
	    !dav_schedule_tag_holds(r->schedule_tag,
				    copy->resource.record.schedule_tag))
		return dav_op_refuse(op, ERR_CANNOT, DAV_REFUSED_CONDITION,
				     NULL);
	return ERR_NONE;
}

/* Whether the client's own condition admits only the version that was read. */
static bool is_pinned(const struct request *r)
{
	const struct resource_condition *condition = &r->condition;

	return !r->change.merge &&
	       ((condition->none_match.given && condition->none_match.any) ||
		(condition->match.given && !condition->match.any &&
		 condition->match.tags.len == RESOURCE_TAG_SIZE));
}

/*
 * Whether the meeting is an object of another calendar, so that changes of this
 * one send nothing. Of two that were imported, only their owner may choose.
 */
static bool is_duplicate(const struct request *r, const struct copy *copy)
{
	if (!copy->has_twin || copy->mailbox == 0)
		return false;
	if (copy->resource.record.schedule_tag != 0)
		return !r->put && copy->twin_has_tag;
	return !r->put || copy->twin_has_tag || !r->op->found.is_own;
}

/* A meeting that cannot be read is deleted without its messages. */
static enum err job_error(const struct request *r, const struct edit_item *item,
			  enum err err)
{
	if (r->put || err != ERR_CORRUPT)
		return err;
	edit_log_unsent(item, ITIP_FAILED, CALENDAR_FAILED);
	return ERR_NONE;
}

static enum err mark_unsent(const struct request *r,
			    const struct edit_item *item,
			    struct calendar_result *plan)
{
	const struct calendar_request request = {
		.op = CALENDAR_MARK_UNSENT,
		.writer = r->op->caller->user_id,
		.is_duplicate = is_duplicate(r, &item->copy),
	};
	struct calendar_result result;

	if ((plan->role != ITIP_NO_ROLE && r->change.before.len > 0) ||
	    !r->op->may_be_meeting)
		return ERR_NONE;
	result = edit_interpret(r->edit, &request, plan->text, SLICE_NONE);
	plan->text = result.text;
	return result.err;
}

/* The meeting has been scheduled under an address that its owner has lost. */
static enum err mark_orphan(const struct request *r,
			    const struct edit_item *item,
			    struct calendar_result *plan)
{
	const struct calendar_request request = { .op = CALENDAR_MARK_ORPHAN };
	struct calendar_result result;

	if (plan->role != ITIP_NO_ROLE || plan->count > 0 ||
	    r->change.before.len == 0 ||
	    item->copy.resource.record.schedule_tag == 0)
		return ERR_NONE;
	result =
		edit_interpret(r->edit, &request, plan->text, r->change.before);
	if (result.yes && !address_owners_are_open(&r->edit->owners))
		edit_log_unsent(item, ITIP_NO_PRIVILEGE,
				"none of its addresses is this user's now");
	plan->text = result.text;
	return result.err;
}

static enum err plan_put(struct request *r, struct edit_item *item,
			 const struct calendar_result *plan)
{
	const struct calendar_request busy = { .op = CALENDAR_BUSY_OF };
	struct mailgroup_resource_put put = *r->put;
	struct edit *edit = r->edit;
	enum err err = ERR_NONE;

	if (plan->role != ITIP_NO_ROLE && item->copy.has_twin &&
	    item->copy.mailbox == 0)
		return refuse(r->op, "unique-scheduling-object-resource",
			      "Another calendar has an event with this UID.");
	if (plan->text.data != r->change.after.data)
		err = edit_summarize(edit, plan->text, &put.record);
	else if (plan->role != ITIP_NO_ROLE) /* dav_busy_of asks no source */
		put.record.busy = (uint8_t)edit_interpret(
					  edit, &busy, plan->text, SLICE_NONE)
					  .busy;
	put.record.schedule_tag =
		plan->role != ITIP_NO_ROLE ? edit_new_tag() : 0;
	put.target.condition = edit_unchanged(item);
	if (!err)
		err = edit_encode_put(edit, &put, plan->text,
				      &item->change.write);
	r->put->hash = put.hash;
	r->put->record.schedule_tag = put.record.schedule_tag;
	r->op->is_altered =
		plan->count > 0 || !slice_eq(plan->text, r->change.after);
	if (err)
		return err;
	return edit_send(edit, item, &put.record, plan->messages);
}

uint32_t schedule_delete_limit(const struct settings *settings, size_t messages)
{
	uint32_t limit =
		settings->scheduling.per_day * SCHEDULE_DELETE_ALLOWANCE;

	return limit > 0 && messages > limit ? (uint32_t)messages : limit;
}

static enum err plan_delete(struct request *r, struct edit_item *item,
			    const struct calendar_result *plan)
{
	const struct mailgroup_resource_delete command = {
		.mailbox = item->copy.mailbox,
		.name = item->request.name,
		.condition = edit_unchanged(item),
		.keeps = dav_keeps_deleted(r->op),
	};
	struct buf out = { 0 };
	enum err err = mailgroup_resource_delete_encode(&command, &out);

	item->change.write = arena_take(&r->edit->arena, &out);
	item->change.deletes = true;
	item->change.per_day =
		schedule_delete_limit(r->edit->scope.settings, plan->count);
	if (!err && plan->other.len > 0 && item->has_records &&
	    !r->drops_record)
		err = edit_hold(r->edit, item, item->copy.resource.record.uid,
				plan->other);
	if (err)
		return err;
	return edit_send(r->edit, item, &item->copy.resource.record,
			 plan->messages);
}

/* No source is asked: the plan looks the address up if it needs it. */
static struct slice main_address(struct edit *edit)
{
	struct schedule_scope scope = edit->scope;
	struct directory_user owner;
	const struct slice *list;

	scope.owners = NULL;
	return directory_user_find(scope.txn, scope.user, &owner) &&
			       schedule_addresses(&scope, &owner, SLICE_NONE, 1,
						  &edit->arena, &list) > 0
		       ? *list
		       : SLICE_NONE;
}

static enum err plan_write(struct edit *edit, struct edit_item *item)
{
	const struct settings *settings = edit->scope.settings;
	struct request *r = edit->owner;
	struct calendar_result plan = { .text = r->change.after };
	const struct calendar_request request = {
		.op = CALENDAR_PLAN,
		.merge = r->change.merge,
		.no_reply = r->change.no_reply,
		.attendees_max = settings->scheduling.max_attendees,
		.writer = r->op->caller->user_id,
		.owner_address = main_address(edit),
		.held = item->held.text,
	};
	enum err err = check_conditions(r, &item->copy);

	if (err)
		return err;
	/* A PUT with another UID goes on to the refusal of its command. */
	r->change.before = item->copy.text;
	if (r->put &&
	    !slice_eq(r->put->record.uid, item->copy.resource.record.uid))
		r->change.before = SLICE_NONE;
	io_pool_step_aside_for(r->change.before.len);
	if (r->op->schedules && !is_duplicate(r, &item->copy) &&
	    (r->op->may_be_meeting || itip_may_schedule(r->change.before)))
		plan = edit_interpret(edit, &request, r->change.after,
				      r->change.before);
	else if (is_pinned(r) && !(r->op->schedules && r->op->may_be_meeting))
		return ERR_END;
	if (address_owners_are_open(&edit->owners))
		return ERR_STALE;
	err = plan.err;
	if (err == ERR_INVALID)
		return refuse(r->op, plan.problem.precondition,
			      plan.problem.text);
	if (!err && r->op->schedules)
		err = mark_unsent(r, item, &plan);
	if (!err && r->op->schedules)
		err = mark_orphan(r, item, &plan);
	err = job_error(r, item, err);
	if (err)
		return err;
	item->change.calendar = item->request.mailbox;
	item->change.per_day = settings->scheduling.per_day;
	return r->put ? plan_put(r, item, &plan) : plan_delete(r, item, &plan);
}

static enum err plan_destroy(struct edit *edit unused_arg,
			     struct edit_item *item)
{
	item->change = (struct schedule_change){
		.adds_duty = true,
		.duty = { .id = { item->user.who.id, item->request.mailbox, 0 },
			  .sender = item->user.who,
			  .nonce = edit_new_tag() },
		.calendar = item->request.mailbox,
	};
	return ERR_NONE;
}

/* ---- the flow ---- */

enum {
	COMMIT,
	DELIVER
};

static struct edit *new_edit(struct request *r)
{
	const struct dav_op *op = r->op;
	const struct outbox_owner owner = { .id = op->found.owner_id,
					    .inbox = op->found.target.mailbox,
					    .name = op->found.owner };
	bool destroys = op->ask->kind == DAV_ASK_DESTROY;
	struct edit *edit =
		edit_new(1, destroys ? plan_destroy : plan_write, r);

	edit->share = op->caller->user_id;
	edit->skips_copies = destroys;
	edit->is_current = true;
	edit->reads_record = op->may_be_meeting;
	if (r->put)
		edit->event = r->put->record;
	edit_add(edit, owner)->request =
		(struct copy_request){ .lookup = COPY_BY_NAME,
				       .mailbox = op->found.target.mailbox,
				       .name = r->name };
	return edit;
}

static struct flow_next commit(struct flow *flow)
{
	return edit_await(flow, ((struct request *)flow->owner)->edit, DELIVER);
}

static struct flow_next deliver(struct flow *flow)
{
	struct request *r = flow->owner;
	const struct edit_item *item = r->edit->items;
	struct duty_id id;

	/* A user must be able to make room. */
	if (flow->err == ERR_FULL && item->change.receipt.inbox != 0 &&
	    !r->drops_record) {
		r->drops_record = true;
		edit_free(&r->edit);
		r->edit = new_edit(r);
		return flow_go(flow, COMMIT);
	}
	if (flow->err)
		return flow_end(flow, flow->err);
	CRASH_POINT("schedule_committed");
	if (r->drops_record || item->has_forgotten)
		edit_log_forgotten(
			item,
			r->put ? r->put->record.uid
			       : item->copy.resource.record.uid,
			r->drops_record ? "the mail group has no space for it"
					: EDIT_RECORD_FULL);
	if (MUTANT("stored_but_refused") && BUGGIFY(stored_but_refused))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (!edit_added_duty(item, &id))
		return flow_end(flow, ERR_NONE);
	return scheduler_await(flow, r->edit->group, id, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[COMMIT] = { "commit", commit, THEN(DELIVER) },
	[DELIVER] = { "deliver the messages", deliver, THEN(COMMIT),
		      TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a calendar change", steps);

static enum err explain(struct dav_op *op, const struct edit_item *item,
			enum err err)
{
	if (err == ERR_LIMIT && item->change.adds_duty)
		op->ask->why = arena_printf(
			op->arena,
			"A user may send %u invitations, updates and replies a "
			"day (dav.invitations_per_day).",
			op->node->settings->scheduling.per_day);
	if (err == ERR_BUSY && item->change.adds_duty)
		op->ask->why = "Too many of this user's invitations wait for "
			       "delivery; try again later.";
	if (err == ERR_NONEXISTENT_PARENT)
		return ERR_NOTFOUND;
	/* The calendar itself is not deleted yet. */
	if (op->ask->kind == DAV_ASK_DESTROY &&
	    err_outcome(err) == OUTCOME_UNKNOWN)
		return ERR_UNAVAILABLE;
	return dav_op_explain_job(op, err);
}

static void ended(struct flow *flow)
{
	struct request *r = flow->owner;
	struct dav_op *op = r->op;
	enum err err = explain(op, r->edit->items, flow->err);

	if (address_owners_are_open(&r->edit->owners))
		op->ask->why = ADDRESS_SOURCE_DOWN;
	op->written = arena_slice(op->arena, r->edit->items->outcome.written);
	edit_free(&r->edit);
	mem_free(r);
	flow_resume_written(&op->flow, err);
}

static struct flow_next start(const struct request *request, unsigned next)
{
	struct request *r = mem_zalloc(1, sizeof(*r));
	struct dav_op *op = request->op;

	*r = *request;
	r->edit = new_edit(r);
	flow_init(&r->flow, op->node, op->flow.loop, r);
	flow_start(&r->flow, &table, ended);
	return flow_wait(next);
}

struct flow_next dav_schedule_write(struct dav_op *op,
				    struct mailgroup_resource_put *put,
				    unsigned next)
{
	struct request r = { .op = op, .put = put };
	const struct dav_condition *condition;

	if (put) {
		condition = &DAV_ASK_OF(op, put)->condition;
		r.name = put->record.name;
		r.change.after = DAV_ASK_OF(op, put)->data;
	} else {
		condition = &DAV_ASK_OF(op, delete)->condition;
		r.name = DAV_ASK_OF(op, delete)->name;
		r.change.no_reply = DAV_ASK_OF(op, delete)->no_reply;
	}
	r.condition = dav_condition_of(op->arena, condition);
	r.schedule_tag = condition->schedule_tag;
	r.change.merge = r.schedule_tag.data != NULL;
	/* Events keep their tags when scheduling is turned off. */
	if (r.change.merge)
		return start(&r, next);
	if (!op->schedules ||
	    (condition->none_match.any && is_pinned(&r) && !op->may_be_meeting))
		return flow_check(&op->flow, ERR_END, next);
	return start(&r, next);
}

struct flow_next dav_schedule_destroy(struct dav_op *op, unsigned next)
{
	return start(&(struct request){ .op = op }, next);
}
