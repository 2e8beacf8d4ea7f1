/*
 * Opening the mailbox of an import (import_target.h).
 *
 * NAME -> FIND -> WAIT for other imports -> INVENTORY -> UIDs -> ready
 *          '- SUBSCRIBE or CREATE, then FIND again
 *
 * A folder is subscribed before it is made, so that an interruption between the
 * two leaves nothing for the next run to miss.
 */
#include "server/admin/import/import_target.h"

#include "base/base64.h"
#include "base/unicode.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/name_rules.h"
#include "node/core/inheritance.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/admin/import/import_uids.h"
#include "server/admin/import/inventory.h"
#include "server/admin/import/maildir_name.h"

#define WAIT_MS 50 /* between looks at another import into the mailbox */

bool import_target_is_dry(const struct admin_call *call)
{
	return admin_text_or_none(call, "dry").len > 0;
}

static void fail(struct admin_call *call, enum err err, const char *why)
{
	struct import_target *target = call->state;

	admin_fail(call, err, "cannot import into %s: %s",
		   buf_cstr(&target->name), why);
}

static void refuse_name(struct admin_call *call, enum err err,
			struct slice name, struct buf *why)
{
	admin_fail(call, err, "\"%.*s\" is not a valid mailbox name: it %s",
		   SLICE_FMT(name), buf_cstr(why));
}

/* ---- INVENTORY ---- */

static void tell_ready(struct admin_call *call)
{
	struct import_target *target = call->state;
	json_t *line;

	if (target->repeatable)
		line = json_pack(
			"{s:b, s:o, s:I, s:b, s:O}", "ready", 1, "name",
			admin_string(buf_slice(&target->name)), "message_max",
			(json_int_t)call->node->settings->message_max, "hidden",
			target->hidden, "keywords", target->keywords);
	else
		line = json_pack("{s:b}", "ready", 1);
	import_uids_tell(target, line);
	admin_progress(call, line);
	if (import_target_is_dry(call))
		admin_ok(call, NULL);
	else
		target->next(call);
}

static void ready(struct admin_call *call)
{
	import_uids_open(call->state, tell_ready);
}

static void send_hashes(void *owner, struct slice hashes,
			const struct uidset *uids)
{
	struct buf text = { 0 };
	struct buf set = { 0 };

	base64_encode(hashes, &text);
	uidset_format(uids, &set);
	admin_progress(owner, json_pack("{s:s, s:s}", "held", buf_cstr(&text),
					"held_uids", buf_cstr(&set)));
	buf_fini(&text);
	buf_fini(&set);
}

static void add_keyword(void *owner, struct slice name)
{
	struct import_target *target = ((struct admin_call *)owner)->state;

	json_object_setn_new(target->keywords, (const char *)name.data,
			     name.len, json_true());
}

static void listed(void *owner, enum err err)
{
	if (err == ERR_DENIED)
		fail(owner, err,
		     "this node has no replica of it, and can read it only for "
		     "a user with the right \"r\"; grant that with `mailbox "
		     "acl`, or import on a node with a replica");
	else if (err == ERR_MOVED)
		fail(owner, err, "its owner is being moved to another group");
	else if (err)
		fail(owner, err, "its group does not answer");
	else
		ready(owner);
}

/* ---- WAIT ---- */

static bool fills_same_mailbox(const struct admin_call *call,
			       const struct admin_call *other)
{
	const struct import_target *ours = call->state;
	const struct import_target *theirs = other->state;

	return other->fini == call->fini && theirs->busy &&
	       slice_eq(buf_slice(&theirs->name), buf_slice(&ours->name));
}

static void find_again(struct admin_call *call);

/* The last batch of an interrupted import may still be on its way. */
static void take_turn(struct timer *timer)
{
	static const struct inventory_ops ops = {
		.hashes = send_hashes,
		.keyword = add_keyword,
		.done = listed,
	};
	struct import_target *target =
		container_of(timer, struct import_target, again);
	struct admin_call *call = target->call;

	if (admin_is_gone(call)) {
		fail(call, ERR_CLOSED, err_text(ERR_CLOSED));
	} else if (!import_target_is_dry(call) &&
		   admin_find_call(call, fills_same_mailbox)) {
		if (!target->waited)
			admin_progress(call, json_pack("{s:b}", "waiting", 1));
		target->waited = true;
		target->outdated = true;
		timer_set(io_loop_timers(call->node->main), timer, WAIT_MS);
	} else if (target->outdated) {
		target->outdated = false;
		find_again(call);
	} else if ((target->created && !target->waited) ||
		   json_is_false(json_object_get(call->args, "list"))) {
		target->busy = true;
		ready(call);
	} else {
		target->busy = !import_target_is_dry(call);
		inventory_start(call->node, target->mailbox.group,
				target->mailbox.id, &ops, call);
	}
}

/* ---- SUBSCRIBE, CREATE ---- */

static void find(struct admin_call *call);

static void find_again(struct admin_call *call)
{
	admin_read_index(call, 0, find);
}

static void subscribe(struct admin_call *call)
{
	struct import_target *target = call->state;
	struct buf owner = { 0 };
	struct directory_subscribe command = {
		.name = buf_slice(&target->name),
		.subscribed = true,
	};
	enum err err;

	names_add_owner(command.name, &owner);
	command.user = buf_slice(&owner);
	err = directory_subscribe_encode(&command, admin_body(call));
	buf_fini(&owner);
	target->subscribed = true;
	admin_propose(call, 0, DIRECTORY_SUBSCRIBE, err,
		      "the mailbox cannot be subscribed", find_again);
}

static void create(struct admin_call *call, uint8_t privacy)
{
	struct import_target *target = call->state;
	struct directory_create command = { .name = buf_slice(&target->name),
					    .privacy = privacy };
	enum err err = directory_create_encode(&command, admin_body(call));

	target->created = true;
	admin_propose(call, 0, DIRECTORY_CREATE, err,
		      "the mailbox cannot be created", find_again);
}

/* ---- FIND ---- */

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

static bool look_up(struct import_target *target, struct store_txn *txn)
{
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
	return found;
}

static void find(struct admin_call *call)
{
	struct import_target *target = call->state;
	struct buf why = { 0 };
	enum err err = ERR_NONE;
	struct store_txn *txn;
	uint8_t privacy;
	bool found;

	if (!admin_read(call, 0, &txn))
		return;
	found = look_up(target, txn);
	privacy = inheritance_privacy(call->node->settings, txn,
				      buf_slice(&target->name),
				      INHERITANCE_SIDE_EFFECT);
	if (!found)
		err = name_rules_mailbox(txn, buf_slice(&target->name), &why);
	if (!admin_read_end(call, &txn)) {
		buf_fini(&why);
		return;
	}
	if (err)
		refuse_name(call, err, buf_slice(&target->name), &why);
	else if (found && names_is_collection(buf_slice(&target->name)))
		fail(call, ERR_CANNOT, "it is a calendar or an address book");
	else if (found && !directory_is_served(&target->mailbox))
		fail(call, ERR_CANNOT,
		     target->mailbox.group == 0 ? "it is on a foreign server"
						: "it is in quarantine");
	else if (names_is_personal(buf_slice(&target->name)) &&
		 !target->user_id)
		fail(call, ERR_NONEXISTENT_PARENT,
		     "there is no such user; see `user add` and --user");
	else if (slice_eq(admin_text_or_none(call, "dry"), SLICE_LIT("check")))
		admin_ok(call, NULL);
	else if (must_subscribe(call, found))
		subscribe(call);
	else if (found && target->repeatable)
		take_turn(&target->again);
	else if (found || import_target_is_dry(call))
		ready(call);
	else if (target->created)
		fail(call, ERR_NOTFOUND, "it was deleted meanwhile");
	else
		create(call, privacy);
	buf_fini(&why);
}

/* ---- NAME ---- */

static enum err add_name(const struct admin_call *call, struct slice top,
			 struct buf *out)
{
	const struct import_target *target = call->state;
	struct slice folder = admin_text_or_none(call, "folder");

	if (target->repeatable)
		return admin_folder_below(
			top, json_object_get(call->args, "path"), out);
	buf_add_slice(out, top);
	return !folder.len || maildir_name_add(folder, out) ? ERR_NONE
							    : ERR_INVALID;
}

void import_target_open(struct admin_call *call, bool repeatable,
			admin_step *next)
{
	struct import_target *target = call->state;
	struct buf text = { 0 };
	struct buf why = { 0 };
	struct slice top;
	enum err err;

	target->call = call;
	target->next = next;
	target->repeatable = repeatable;
	target->keywords = json_object();
	timer_init(&target->again, take_turn);
	if (!admin_text(call, "name", &top))
		return;
	err = add_name(call, top, &text);
	if (!err)
		err = unicode_nfc(buf_slice(&text), &target->name);
	if (err)
		buf_add_str(&why, "has a level that is empty or not valid");
	else
		err = names_explain(buf_slice(&target->name), &why);
	if (err)
		refuse_name(call, ERR_INVALID,
			    text.len ? buf_slice(&text) : top, &why);
	else
		find(call); /* admin_folder_resolve has read the index */
	buf_fini(&text);
	buf_fini(&why);
}

void import_target_fini(struct import_target *target)
{
	import_uids_free(&target->uids);
	buf_fini(&target->name);
	json_decref(target->keywords);
}
