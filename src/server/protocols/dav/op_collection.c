/*
 * CREATE, DESTROY, RENAME and SET_PROPERTIES. Each is one command of the
 * directory, which its first step encodes.
 */
#include "base/text/printable.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "node/core/account_bounds.h"
#include "server/mail/query/query_usage.h"
#include "server/protocols/dav/op.h"
#include "server/protocols/dav/schedule/op_schedule.h"
#include "server/mail/mailbox/mail_log.h"

struct change_op {
	struct dav_op op;
	uint16_t command;
	struct slice timezone; /* to validate first */
	bool is_held; /* DELETE: the hold must have room for the items */
	struct usage_sum hold;
};

static enum err explain(struct dav_op *op, enum err err, const char *why)
{
	return dav_op_refuse(op, err, DAV_REFUSED_NONE, why);
}

enum err dav_check_timezone(struct dav_op *op, struct slice text)
{
	struct calendar_call call = { .request.op = CALENDAR_CHECK_ZONE,
				      .arena = op->arena };
	struct calendar_item item = { .text = text };
	enum err err = calendar_run(&call, &item);

	if (!err)
		return ERR_NONE;
	return dav_op_refuse(
		op, err,
		err == ERR_INVALID ? DAV_REFUSED_TIMEZONE : DAV_REFUSED_NONE,
		arena_printf(op->arena, "%s", item.result.problem.text));
}

enum {
	WEIGH,
	VALIDATE,
	PROPOSE,
	REPORT
};

static enum err check_timezone(struct flow *flow)
{
	struct change_op *change = flow->owner;

	return dav_check_timezone(&change->op, change->timezone);
}

static struct flow_next weigh(struct flow *flow)
{
	struct change_op *change = flow->owner;
	const struct dav_found *found = &change->op.found;

	if (!change->is_held)
		return flow_go(flow, VALIDATE);
	return usage_sum_await_hold(flow, &change->hold, found->group,
				    found->target.root, found->target.mailbox,
				    VALIDATE);
}

static struct flow_next validate(struct flow *flow)
{
	struct change_op *change = flow->owner;
	struct mailgroup_hold hold;
	enum err err = change->is_held ? usage_sum_hold(&change->hold, &hold)
				       : ERR_NONE;

	if (err)
		return flow_end(flow, err);
	if (change->op.schedules)
		return dav_schedule_destroy(&change->op, PROPOSE);
	if (change->timezone.len == 0)
		return flow_go(flow, PROPOSE);
	return dav_op_on_worker(&change->op, check_timezone, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	const struct change_op *change = flow->owner;

	return flow_propose(flow, 0, change->command, ERR_NONE, REPORT);
}

const struct client *dav_op_client(const struct dav_op *op)
{
	return op->caller->link ? &op->caller->link->client : NULL;
}

static struct flow_next report(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	uint16_t command = ((struct change_op *)op)->command;
	enum err err = flow->err;

	if (command == DIRECTORY_DELETE)
		mail_log_folder(op->node, dav_op_client(op), op->found.name,
				SLICE_NONE, err);
	if (!err && command == DIRECTORY_DELETE)
		node_run_intents(op->node);
	if (err == ERR_LIMIT && command != DIRECTORY_RENAME)
		op->ask->why = arena_printf(
			op->arena,
			"The limits are %d collections in a home set, and %d "
			"properties of each.",
			COLLECTIONS_MAX, ANNOTATION_SCOPE_COUNT_MAX);
	if (err == ERR_LIMIT)
		op->ask->why =
			tree_bounds_refusal(flow_result(flow), op->ask->why);
	if (err == ERR_OVERQUOTA)
		op->ask->why = "The user's properties and annotations have "
			       "reached their total limit.";
	return flow_end(flow,
			err == ERR_NONEXISTENT_PARENT ? ERR_NOTFOUND : err);
}

static const struct flow_step change_steps[] = {
	[WEIGH] = { "read the hold", weigh, THEN(VALIDATE) },
	[VALIDATE] = { "prepare", validate, THEN(PROPOSE) },
	[PROPOSE] = { "commit", propose, THEN(REPORT) },
	[REPORT] = { "read the result", report, THEN_END, TAKES_ERRORS },
};

static const struct flow_table change_table =
	FLOW_TABLE("a change of a DAV collection", change_steps);

static void change_fini(struct dav_op *op)
{
	usage_sum_fini(&((struct change_op *)op)->hold);
}

/* Returns the buffer for the command's body. */
static struct buf *body_of(struct dav_op *op, uint16_t command)
{
	((struct change_op *)op)->command = command;
	return flow_command(&op->flow);
}

#define CHANGE_OP(name)                            \
	const struct dav_op_kind dav_op_##name = { \
		.size = sizeof(struct change_op),  \
		.look = name##_look,               \
		.table = &change_table,            \
		.fini = change_fini,               \
	}

/* ---- properties ---- */

static enum err add_changes(struct dav_op *op, struct buf *changes)
{
	const struct dav_ask_properties *ask = DAV_ASK_OF(op, properties);

	for (size_t i = 0; i < ask->count; i++) {
		const struct dav_property *property = &ask->properties[i];
		struct annotation_change change = {
			.is_private = ask->personal,
			.removes = property->remove,
			.name = property->name,
			.value = property->value,
		};

		if (annotation_change_add(&change, changes))
			return explain(
				op, ERR_LIMIT,
				arena_printf(op->arena,
					     "A property's name may have %d "
					     "bytes, and its value %d.",
					     ANNOTATION_NAME_MAX,
					     ANNOTATION_VALUE_MAX));
	}
	((struct change_op *)op)->timezone = ask->timezone;
	return ERR_NONE;
}

/* `mailbox` is 0 for a new collection. */
static enum err check_total(struct dav_op *op, struct store_txn *txn,
			    uint64_t mailbox, uint64_t user)
{
	const struct dav_ask_properties *ask = DAV_ASK_OF(op, properties);
	struct directory_walk walk;
	struct annotation entry;
	size_t added = 0;
	size_t removed = 0;
	size_t stored = 0;

	for (size_t i = 0; i < ask->count; i++) {
		const struct dav_property *property = &ask->properties[i];
		struct slice old;

		if (!property->remove)
			added += property->name.len + property->value.len;
		if (mailbox != 0 &&
		    annotation_find(txn, mailbox, user, property->name, &old))
			removed += property->name.len + old.len;
	}
	if (mailbox != 0) {
		annotation_walk(&walk, txn, mailbox, user, SLICE_NONE);
		while (annotation_next(&walk, &entry))
			stored += entry.name.len + entry.value.len;
		directory_walk_end(&walk);
	}
	if (added <= removed || stored + added - removed <= DAV_PROPERTIES_MAX)
		return ERR_NONE;
	return explain(
		op, ERR_LIMIT,
		arena_printf(op->arena,
			     "The properties of a collection may have %d "
			     "bytes.",
			     DAV_PROPERTIES_MAX));
}

static enum err set_properties_look(struct dav_op *op, struct store_txn *txn)
{
	const struct dav_caller *caller = op->caller;
	bool personal = DAV_ASK_OF(op, properties)->personal;
	struct directory_annotate command = { 0 };
	struct buf changes = { 0 };
	const struct dav_place *place = &op->ask->place;
	const struct dav_place home = { place->kind, place->owner, SLICE_NONE };
	enum err err = dav_find(
		op, txn, personal && dav_is_users_book(place) ? &home : place,
		personal ? ACTION_LIST : ACTION_WRITE, &op->found);

	command.mailbox = op->found.target.mailbox;
	command.user = caller->admin ? op->found.owner : caller->user;
	command.user_id = caller->admin ? op->found.owner_id : caller->user_id;
	if (!err)
		err = add_changes(op, &changes);
	if (!err)
		err = check_total(op, txn, command.mailbox,
				  personal ? command.user_id
					   : ANNOTATION_SHARED);
	command.changes = buf_slice(&changes);
	if (!err)
		err = directory_annotate_encode(
			&command, body_of(op, DIRECTORY_ANNOTATE));
	buf_fini(&changes);
	return err;
}

CHANGE_OP(set_properties);

/* ---- names ---- */

static enum err check_name(struct dav_op *op, struct slice name,
			   struct slice internal)
{
	if (name.len == 0 || name.len > DAV_COLLECTION_MAX ||
	    internal.len > NAMES_MAILBOX_MAX)
		return explain(op, ERR_INVALID,
			       "The collection's name is empty or too long.");
	if (slice_has(name, DAV_SHARED_MARK) ||
	    printable_span(name) < name.len || names_check(internal))
		return explain(op, ERR_INVALID,
			       "A collection's name cannot contain '~', '/' or "
			       "control characters.");
	return ERR_NONE;
}

static enum err create_look(struct dav_op *op, struct store_txn *txn)
{
	struct directory_collection_create command = { .name = op->found.name };
	struct buf changes = { 0 };
	enum err err = dav_found_needs(&op->found, ACTION_OWN_COLLECTIONS);

	if (!err && !collection_may_exist(txn, op->found.owner))
		err = explain(op, ERR_CANNOT,
			      "An account that has no INBOX in this cluster "
			      "cannot have calendars or address books.");
	if (!err)
		err = check_name(op, op->ask->place.name, command.name);
	if (!err)
		err = add_changes(op, &changes);
	if (!err)
		err = check_total(op, txn, 0, ANNOTATION_SHARED);
	command.bounded = true;
	command.properties = buf_slice(&changes);
	if (!err)
		err = directory_collection_create_encode(
			&command, body_of(op, DIRECTORY_COLLECTION_CREATE));
	buf_fini(&changes);
	return err;
}

CHANGE_OP(create);

static enum err destroy_look(struct dav_op *op, struct store_txn *txn)
{
	enum err err = dav_op_find(op, txn, ACTION_DELETE);
	struct directory_delete command = {
		.name = op->found.name,
		.id = op->found.target.mailbox,
		.keep_ms = op->node->settings->keep_deleted_ms,
	};
	struct buf deleter = { 0 };

	if (!err && domain_has_excess(op->node->settings, txn,
				      names_domain(command.name),
				      DOMAIN_EXCESS_DELETED))
		return explain(op, ERR_LIMIT, DOMAIN_DELETED_REFUSAL);
	op->schedules = dav_schedules(op, txn);
	((struct change_op *)op)->is_held =
		legal_hold_is_on(txn, op->found.target.root);
	if (err)
		return err;
	if (node_has(op->node, FEATURE_FOLDER_DELETERS))
		mail_log_client_deleter(op->node, dav_op_client(op), &deleter);
	command.deleter = buf_slice(&deleter);
	err = directory_delete_encode(&command, body_of(op, DIRECTORY_DELETE));
	buf_fini(&deleter);
	return err;
}

CHANGE_OP(destroy);

static enum err rename_look(struct dav_op *op, struct store_txn *txn)
{
	struct slice name = DAV_ASK_OF(op, rename)->name;
	enum err err = dav_op_find(op, txn, ACTION_DELETE);
	struct directory_rename command = {
		.from = op->found.name,
		.to = dav_mailbox_name(op, op->found.owner, op->ask->place.kind,
				       name),
		.id = op->found.target.mailbox,
	};

	if (!err)
		err = check_name(op, name, command.to);
	return err ? err
		   : directory_rename_encode(&command,
					     body_of(op, DIRECTORY_RENAME));
}

CHANGE_OP(rename);
