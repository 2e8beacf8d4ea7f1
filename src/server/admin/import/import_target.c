/*
 * Opening the mailbox of an import (import_target.h).
 *
 * A folder is subscribed before it is made, so that an interruption between the
 * two leaves nothing for the next run to miss.
 */
#include "server/admin/import/import_target.h"

#include "base/text/unicode.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "node/settings/inheritance.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/accounts/login/login_bind.h"

#define WAIT_MS 50 /* between looks at another import into the mailbox */

enum {
	NAME,
	BIND,
	BOUND,
	FIND,
	SUBSCRIBE,
	CREATE,
	FIND_AGAIN,
	TURN
};

bool import_target_is_dry(const struct admin_call *call)
{
	return admin_text_or_none(call, "dry").len > 0;
}

struct flow_next import_target_refuse(struct flow *flow, enum err err,
				      const char *why)
{
	struct import_target *target = admin_state(flow);

	return admin_refuse(flow, err, "cannot import into %.*s: %s",
			    SLICE_FMT(target->ingest.name), why);
}

static struct flow_next refuse_name(struct flow *flow, enum err err,
				    struct slice name)
{
	struct import_target *target = admin_state(flow);

	return admin_refuse(flow, err,
			    "\"%.*s\" is not a valid mailbox name: it %s",
			    SLICE_FMT(name), buf_cstr(&target->name_fault));
}

static struct flow_next take_name(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	const struct admin_call *call = flow->owner;
	struct slice top = admin_text_or_none(call, "name");
	struct buf *fault = &target->name_fault;
	struct buf text = { 0 };
	struct flow_next next;
	enum err err;

	if (top.len == 0)
		return admin_refuse(flow, ERR_INVALID,
				    "argument \"name\" is missing");
	target->keywords = json_object();
	err = admin_folder_below(top, json_object_get(call->args, "path"),
				 &text);
	if (!err)
		err = unicode_nfc(buf_slice(&text), &target->name);
	target->ingest.name = buf_slice(&target->name);
	if (err)
		buf_add_str(fault, "has a level that is empty or not valid");
	else
		err = names_explain(buf_slice(&target->name), fault);
	if (err)
		next = refuse_name(flow, ERR_INVALID,
				   text.len ? buf_slice(&text) : top);
	else /* admin_folder_resolve has read the index */
		next = flow_go(flow, BIND);
	buf_fini(&text);
	return next;
}

static struct flow_next bind_owner(struct flow *flow)
{
	const struct import_target *target = admin_state(flow);
	struct buf owner = { 0 };
	struct flow_next next;

	if (import_target_is_dry(flow->owner) ||
	    !names_add_owner(buf_slice(&target->name), &owner))
		next = flow_go(flow, FIND);
	else
		next = login_bind_await(flow, buf_slice(&owner), true, NULL,
					BOUND);
	buf_fini(&owner);
	return next;
}

static struct flow_next bound(struct flow *flow)
{
	if (flow->err)
		return import_target_refuse(flow, flow->err, LOGIN_BIND_FAILED);
	return flow_go(flow, FIND);
}

void import_target_place(struct import_target *target)
{
	target->ingest.place.target = (struct mailgroup_adopt_target){
		.mailbox = target->mailbox.id,
		.root = target->mailbox.root,
	};
}

static enum err look_up(struct flow *flow, struct store_txn *txn)
{
	struct import_target *target = admin_state(flow);
	struct slice name = buf_slice(&target->name);
	bool found = directory_mailbox_find(txn, name, &target->mailbox);
	struct directory_user user = { 0 };
	struct buf owner = { 0 };

	if (names_add_owner(name, &owner) &&
	    directory_user_find(txn, buf_slice(&owner), &user)) {
		target->user_id = user.id;
		target->subscribed |=
			directory_is_subscribed(txn, user.id, name);
	}
	if (!found)
		target->mailbox = (struct directory_mailbox){ 0 };
	target->hidden =
		found && !names_is_personal(name) && !target->mailbox.acl.len;
	buf_fini(&owner);
	target->privacy = inheritance_privacy(flow->node->settings, name,
					      INHERITANCE_SIDE_EFFECT);
	target->found = found;
	target->ingest.place.group = target->mailbox.group;
	target->ingest.place.user = target->user_id;
	import_target_place(target);
	if (!found)
		target->name_err =
			name_rules_mailbox(txn, name, &target->name_fault);
	return ERR_NONE;
}

/* A shared mailbox is never subscribed for others. */
static bool must_subscribe(const struct admin_call *call, bool found)
{
	const struct import_target *target = call->state;
	const json_t *wish = json_object_get(call->args, "subscribe");

	if (target->subscribed || !target->user_id ||
	    import_target_is_dry(call))
		return false;
	return wish ? json_is_true(wish)
		    : !found && !names_is_root(buf_slice(&target->name));
}

static struct flow_next find(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct import_target *target = admin_state(flow);
	struct slice name = buf_slice(&target->name);
	enum err err = flow_read(flow, 0, look_up);
	uint64_t id = field_number(call->args, "owner_id");
	bool found = target->found;

	if (err)
		return flow_end(flow, err);
	if (target->name_err)
		return refuse_name(flow, target->name_err, name);
	if (found && names_is_collection(name))
		return import_target_refuse(
			flow, ERR_CANNOT,
			"it is a calendar or an address book");
	if (found && !directory_is_served(&target->mailbox))
		return import_target_refuse(
			flow, ERR_CANNOT,
			target->mailbox.group == 0 ? "it is on a foreign server"
						   : "it is in quarantine");
	if (names_is_personal(name) && !target->user_id)
		return import_target_refuse(
			flow, ERR_NONEXISTENT_PARENT,
			"there is no such user; see `user add` and --user");
	if (id != 0 && id != target->user_id)
		return import_target_refuse(flow, ERR_NOTFOUND,
					    ADMIN_OTHER_USER);
	if (admin_is(call, "dry", "check"))
		return flow_end(flow, ERR_NONE);
	if (must_subscribe(call, found))
		return flow_go(flow, SUBSCRIBE);
	if (found)
		return flow_go(flow, TURN);
	if (import_target_is_dry(call))
		return flow_end(flow, ERR_NONE);
	if (target->created)
		return import_target_refuse(flow, ERR_NOTFOUND,
					    "it was deleted meanwhile");
	return flow_go(flow, CREATE);
}

static struct flow_next subscribe(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct import_target *target = admin_state(flow);
	struct buf owner = { 0 };
	struct directory_subscribe command = {
		.name = buf_slice(&target->name),
		.subscribed = true,
	};
	enum err err;

	names_add_owner(command.name, &owner);
	command.user = buf_slice(&owner);
	err = directory_subscribe_encode(&command, flow_command(flow));
	buf_fini(&owner);
	target->subscribed = true;
	call->what = "the mailbox cannot be subscribed";
	return flow_propose(flow, 0, DIRECTORY_SUBSCRIBE, err, FIND_AGAIN);
}

static struct flow_next create(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct import_target *target = admin_state(flow);
	struct directory_create command = { .name = buf_slice(&target->name),
					    .privacy = target->privacy };
	enum err err = directory_create_encode(&command, flow_command(flow));

	target->created = true;
	call->what = "the mailbox cannot be created";
	return flow_propose(flow, 0, DIRECTORY_CREATE, err, FIND_AGAIN);
}

static struct flow_next find_again(struct flow *flow)
{
	if (flow->err)
		return admin_refuse_command(flow);
	return flow_read_index(flow, 0, FIND);
}

static bool fills_same_mailbox(const struct admin_call *call,
			       const struct admin_call *other)
{
	const struct import_target *ours = call->state;
	const struct import_target *theirs = other->state;

	return other->fini == call->fini && theirs->turn == TURN_TAKEN &&
	       slice_eq(buf_slice(&theirs->name), buf_slice(&ours->name));
}

/* The last batch of an interrupted import may still be on its way. */
static struct flow_next take_turn(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct import_target *target = admin_state(flow);
	bool is_new = target->created && target->turn == TURN_NONE;

	if (admin_is_gone(call))
		return flow_end(flow, ERR_CLOSED);
	if (!import_target_is_dry(call) &&
	    admin_find_call(call, fills_same_mailbox)) {
		if (target->turn == TURN_NONE)
			admin_progress(call, FIELDS("waiting", json_true()));
		target->turn = TURN_WAITING;
		return flow_delay(flow, WAIT_MS, TURN);
	}
	if (target->turn == TURN_WAITING) { /* it may have been replaced */
		target->turn = TURN_WAITED;
		return flow_go(flow, FIND_AGAIN);
	}
	if (!import_target_is_dry(call))
		target->turn = TURN_TAKEN;
	if (is_new || json_is_false(json_object_get(call->args, "list")))
		return flow_end(flow, ERR_NONE);
	return flow_call(flow, &inventory_table, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[NAME] = { "check the name", take_name, THEN(BIND) },
	[BIND] = { "bind the account", bind_owner, THEN(BOUND, FIND),
		   WAITS_LONG },
	[BOUND] = { "check the binding", bound, THEN(FIND), TAKES_ERRORS },
	[FIND] = { "find the mailbox", find, THEN(SUBSCRIBE, CREATE, TURN) },
	[SUBSCRIBE] = { "subscribe the mailbox", subscribe, THEN(FIND_AGAIN) },
	[CREATE] = { "create the mailbox", create, THEN(FIND_AGAIN) },
	[FIND_AGAIN] = { "get a read index", find_again, THEN(FIND),
			 TAKES_ERRORS },
	[TURN] = { "list it after other imports", take_turn,
		   THEN(TURN, FIND_AGAIN) },
};

const struct flow_table import_target_table = FLOW_TABLE("import", steps);

void import_target_fini(struct admin_call *call)
{
	struct import_target *target = call->state;

	ingest_fini(call);
	buf_fini(&target->name);
	buf_fini(&target->name_fault);
	admin_mail_fini(&target->inventory.mail);
	json_decref(target->keywords);
}
