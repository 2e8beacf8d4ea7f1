/*
 * mailbox undelete and purge.
 *
 * A deleted mailbox is a PURGE intent of the directory.
 *
 * The work belongs to the cluster once it is proposed: a caller that hangs up
 * only misses the answer.
 */
#include "cluster/access/access.h"
#include "cluster/access/actor.h"
#include "cluster/directory/xref.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_call.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/resource/resource_kept.h"
#include "dav/port.h"
#include "node/core/node_peers.h"
#include "node/settings/user_names.h"
#include "node/jobs/upkeep/upkeep.h"
#include "server/admin/admin_preview.h"
#include "server/admin/admin_wipe.h"
#include "server/admin/dav/twins.h"
#include "server/admin/deleted/deleted_job.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/accounts/login/login_bind.h"

#define WAIT_LOOK_MS 100
#define WAIT_IDLE_MS 60000 /* without progress: the caller gets a warning */

enum {
	CHOOSE,
	CHECK,
	OWNER,
	OWNER_ADDED,
	ACCOUNT,
	ACCOUNT_BACK,
	BIND,
	OWNER_BOUND,
	PROPOSE,
	NOTE,
	SUBSCRIBED,
	MOVE,
	MOVED,
	COUNT,
	AWAIT,
	TWINS,
	TWINS_DONE,
	SWEEP
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	json_decref(job->freed);
	buf_fini(&job->name);
	buf_fini(&job->to);
	buf_fini(&job->target);
	buf_fini(&job->owner);
	buf_fini(&job->removed);
	buf_fini(&job->subscriber);
	json_decref(job->account);
	mem_free(job->chosen);
	folder_move_wait_fini(&job->move);
}

/* ---- CHOOSE ---- */

static enum err read_choice(struct flow *flow, struct store_txn *txn)
{
	deleted_choose(admin_state(flow), txn);
	return ERR_NONE;
}

static struct flow_next choose(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_choice, CHECK);
}

/* In a URL, '~' marks another user's collection. */
static bool keeps_its_kind(const struct job *job)
{
	struct slice from = job->chosen[0].name;
	struct slice to = buf_slice(&job->to);
	struct slice last = slice_from(to, slice_find(to, '/'));

	return to.len == 0 ||
	       (names_collection_of(from) == names_collection_of(to) &&
		slice_has_suffix(from, SLICE_LIT("/")) == (last.len == 1) &&
		slice_find(last, DAV_SHARED_MARK) == last.len);
}

static struct flow_next check(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (job->uncertain)
		return admin_refuse(
			flow, ERR_CANNOT,
			"this node cannot tell whether the deleted mailbox "
			"%" PRIu64 " belonged to another user of that name; "
			"use a node with a replica of its group",
			job->uncertain);
	if (job->takes_address)
		return admin_refuse(flow, ERR_INUSE,
				    "the user's address now belongs to an "
				    "alias or an administrator, whose mail the "
				    "user would get; remove the alias first");
	if (job->count == 0 && job->removed.len)
		return admin_refuse(
			flow, ERR_NOTFOUND,
			"no removed user \"%s\" is kept; see `murderctl "
			"mailbox deleted --removed-users`",
			field_string(job->call->args, "removed_user"));
	if (job->count == 0 && !job->namesake &&
	    json_array_size(job->losses) > 0)
		return flow_end(flow, ERR_NONE);
	if (job->count == 0 && job->namesake && (job->id || job->name.len))
		return admin_refuse(
			flow, ERR_EXISTS,
			"the deleted mailbox %" PRIu64
			" belonged to an earlier user of that name; %s",
			job->namesake,
			job->purges ? "to purge it, leave out --user"
				    : "rename the present user first; or leave "
				      "out --user and give a new name");
	if (job->count == 0 && job->id)
		return admin_refuse(
			flow, ERR_NOTFOUND,
			"no such deleted mailbox has the id %" PRIu64
			"; see `murderctl mailbox deleted`",
			job->id);
	if (job->count == 0 && job->name.len)
		return admin_refuse(
			flow, ERR_NOTFOUND,
			"no deleted mailbox \"%s\" is kept; see `murderctl "
			"mailbox deleted`",
			buf_cstr(&job->name));
	if (job->count == 0 || admin_is_preview(job->call))
		return flow_end(flow, ERR_NONE);
	if (!job->purges && !keeps_its_kind(job))
		return admin_refuse(
			flow, ERR_CANNOT,
			"a mail folder, calendar or address book needs a "
			"new name of its own kind, such as "
			"user.jane.#calendars/Old, without '~'");
	return job->purges ? admin_wipe_before(flow, PROPOSE)
			   : flow_go(flow, OWNER);
}

/* ---- the commands ---- */

/* The name of `target` in messages. It lasts as long as the call. */
static const char *target_label(const struct job *job)
{
	struct buf *label = admin_buf(job->call);

	admin_folder_add_label(job->call, buf_slice(&job->target), label);
	return buf_cstr(label);
}

static struct flow_next refuse(struct flow *flow, enum err err)
{
	static const struct {
		enum err err;
		const char *text;
	} reasons[] = {
		{ ERR_EXISTS, "a mailbox of that name exists; rename it, or "
			      "give a new name" },
		{ ERR_NONEXISTENT_PARENT,
		  "its user does not exist; undelete the "
		  "user's INBOX first, or give a new name" },
		{ ERR_CANNOT,
		  "that name belongs to another server; give a new shared "
		  "name, such as \"restored\"" },
		{ ERR_NOTFOUND, "it has just been undeleted or purged" },
		{ ERR_EXPIRED, "it is no longer kept" },
		{ ERR_HELD, ADMIN_ON_HOLD },
	};
	struct job *job = admin_state(flow);
	const char *text = err_text(err);

	for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
		if (reasons[i].err == err)
			text = reasons[i].text;
	return admin_refuse(flow, err, "cannot %s \"%s\": %s (%zu of %zu done)",
			    job->purges ? "purge" : "undelete",
			    target_label(job), text, job->at, job->count);
}

static void note_losses(struct job *job, struct slice payload)
{
	struct buf text = { 0 };
	size_t start;

	admin_folder_add_label(job->call, buf_slice(&job->target), &text);
	buf_add_str(&text, ": ");
	for (start = text.len; undo_loss_next(&payload, &text);
	     text.len = start)
		field_append(job->losses, buf_slice(&text));
	buf_fini(&text);
}

static enum err find_removed_owner(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);
	struct slice name = job->chosen[0].name;
	struct directory_user user;

	if (job->to.len || !names_is_root(name) ||
	    !names_add_owner(name, &job->owner) ||
	    directory_user_find(txn, buf_slice(&job->owner), &user))
		buf_clear(&job->owner);
	return ERR_NONE;
}

static bool returns_access(const struct job *job)
{
	return admin_is(job->call, "with_credentials", "yes") &&
	       !admin_filled(job->call, "no-password");
}

/* The INBOX of a removed user brings the user back. */
static struct flow_next add_owner(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct directory_user_add command = {
		.enabled = true,
		.dormant = !returns_access(job) &&
			   node_has(flow->node, FEATURE_DORMANT),
		.group = job->chosen[0].group,
	};
	enum err err = flow_read(flow, 0, find_removed_owner);

	if (err || job->owner.len == 0)
		return flow_check(flow, err, PROPOSE);
	if (job->chosen[0].has_account)
		return flow_go(flow, ACCOUNT);
	field_append(job->losses,
		     "the account's password, settings, scripts, "
		     "aliases, groups and rights, which were not kept "
		     "with this INBOX; `murderctl restore --user` "
		     "brings them back for a removed user");
	command.name = buf_slice(&job->owner);
	err = directory_user_add_encode(&command, flow_command(flow));
	return flow_propose(flow, 0, DIRECTORY_LOGIN_ADD, err, OWNER_ADDED);
}

static enum err describe_account(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);
	struct slice name = buf_slice(&job->owner);
	struct directory_user user;

	if (directory_user_find(txn, name, &user))
		job->account = FIELDS(
			"enabled", user.enabled, "dormant",
			account_is_dormant(txn, &user), "password",
			json_boolean(user.keys.iterations > 0 ||
				     user.keys.hash.len > 0),
			"administrator", account_is_administrator(txn, name));
	return ERR_NONE;
}

static struct flow_next owner_added(struct flow *flow)
{
	struct admin_call *call = flow->owner;

	call->what = "cannot add the mailbox's user again";
	if (flow->err)
		return admin_refuse_command(flow);
	return flow_check(flow, flow_read(flow, 0, describe_account), BIND);
}

static enum err choose_steps(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);

	job->in_steps = undo_may_return_in_steps(
		txn, buf_slice(&job->owner),
		user_names_default_domain(flow->node->settings));
	return ERR_NONE;
}

static struct flow_next undelete_account(struct flow *flow)
{
	struct job *job = admin_state(flow);
	enum err err = flow_read(flow, 0, choose_steps);
	const struct directory_user_undelete command = {
		.intent = job->chosen[0].intent,
		.no_password = !returns_access(job),
		.in_steps = job->in_steps,
	};

	if (!err)
		err = directory_user_undelete_encode(&command,
						     flow_command(flow));
	deleted_set_target(job);
	return flow_propose(flow, 0, DIRECTORY_USER_UNDELETE, err,
			    ACCOUNT_BACK);
}

static struct flow_next account_back(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (!flow->err && slice_eq(flow_result(flow), UNDO_RESULT_MORE)) {
		CRASH_POINT("user_undelete_step");
		return flow_go(flow, ACCOUNT);
	}
	job->idle_ms += WAIT_LOOK_MS;
	if (flow->err == ERR_INUSE && job->idle_ms < WAIT_IDLE_MS &&
	    !flow->node->stopping) /* the removal is still under way */
		return flow_delay(flow, WAIT_LOOK_MS, ACCOUNT);
	if (flow->err)
		return refuse(flow, flow->err);
	note_losses(job, flow_result(flow));
	return flow_check(flow, flow_read(flow, 0, describe_account), BIND);
}

static struct flow_next bind_owner(struct flow *flow)
{
	const struct job *job = admin_state(flow);

	return login_bind_await(flow, buf_slice(&job->owner), true, NULL,
				OWNER_BOUND);
}

/* After a failure, the account is bound when its source is back. */
static struct flow_next owner_bound(struct flow *flow)
{
	return flow_go(flow, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct directory_purge purge = { .intent =
						 job->chosen[job->at].intent };
	struct directory_undelete undelete = { .intent = purge.intent };
	struct buf *out = flow_command(flow);

	deleted_set_target(job);
	if (job->purges)
		return flow_propose(flow, 0, DIRECTORY_PURGE,
				    directory_purge_encode(&purge, out), NOTE);
	undelete.name = buf_slice(&job->target);
	return flow_propose(flow, 0, DIRECTORY_UNDELETE,
			    directory_undelete_encode(&undelete, out), NOTE);
}

static struct flow_next next_mailbox(struct flow *flow)
{
	struct job *job = admin_state(flow);

	return flow_go(flow, ++job->at < job->count ? PROPOSE : COUNT);
}

/* Clients unsubscribe what they delete. A returning user has the old list. */
static struct flow_next subscribe(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct directory_subscribe command = { .name = buf_slice(&job->target),
					       .subscribed = true };

	buf_clear(&job->subscriber);
	if (job->purges || job->owner.len > 0 ||
	    names_is_collection(command.name) ||
	    !names_add_owner(command.name, &job->subscriber))
		return next_mailbox(flow);
	command.user = buf_slice(&job->subscriber);
	return flow_propose(
		flow, 0, DIRECTORY_SUBSCRIBE,
		directory_subscribe_encode(&command, flow_command(flow)),
		SUBSCRIBED);
}

static struct flow_next subscribed(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (flow->err)
		field_append(job->losses,
			     json_sprintf("%s: its subscription (%s)",
					  target_label(job),
					  err_text(flow->err)));
	return next_mailbox(flow);
}

static struct flow_next note(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (flow->err == ERR_CANNOT && !job->purges && !job->has_moved)
		return flow_go(flow, MOVE);
	if (flow->err)
		return refuse(flow, flow->err);
	job->has_moved = false;
	if (job->first_index == 0)
		job->first_index = flow->proposal.index;
	job->last_index = flow->proposal.index;
	note_losses(job, flow_result(flow));
	field_append(job->done, buf_slice(&job->target));
	return subscribe(flow);
}

/* UNDELETE works within one group, and the new name may be in another. */
static struct flow_next move(struct flow *flow)
{
	struct job *job = admin_state(flow);
	const struct directory_move_folders command = {
		.deleted = job->chosen[job->at].intent,
		.rename = { .from = job->chosen[job->at].name,
			    .to = buf_slice(&job->target) },
	};

	admin_progress_step(job->call, SLICE_LIT("mailboxes"), job->at,
			    job->count);
	return folder_move_await(flow, &job->move, &command, MOVED);
}

static struct flow_next moved(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (flow->err && flow->err != ERR_STALE)
		return refuse(flow, flow->err);
	flow_forget_move(flow);
	job->has_moved = true;
	return flow_go(flow, PROPOSE);
}

/* ---- waiting for the mail groups ---- */

/* Counts the intents that our commands have made. */
static enum err count_pending(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);
	struct directory_intent intent;
	struct intent_search search = { .txn = txn,
					.other_work = true,
					.all = job->purges };

	while (intent_search_next(&search, &intent))
		job->pending +=
			intent.since_index >= job->first_index &&
			intent.since_index <= job->last_index &&
			intent.not_before_ms == 0 &&
			intent.kind == (job->purges ? DIRECTORY_INTENT_PURGE
						    : DIRECTORY_INTENT_RESTORE);
	return ERR_NONE;
}

static struct flow_next count(struct flow *flow)
{
	struct job *job = admin_state(flow);

	job->pending = 0;
	return flow_read_on_pool(flow, 0, count_pending, AWAIT);
}

static bool restores_calendar(const struct job *job)
{
	for (size_t i = 0; !job->purges && i < job->count; i++) {
		if (names_collection_of(job->chosen[i].name) == NAMES_CALENDAR)
			return true;
	}
	return false;
}

static struct flow_next await_groups(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct job *job = admin_state(flow);
	uint64_t total = json_array_size(job->done);

	job->err = flow->err;
	if (!job->err && job->pending == 0) {
		job->at = 0;
		return flow_go(flow, TWINS);
	}
	if (job->pending != job->pending_before) {
		job->pending_before = job->pending;
		job->idle_ms = 0;
		if (job->pending < total)
			admin_progress_step(call, SLICE_LIT("mailboxes"),
					    total - job->pending, total);
	}
	job->idle_ms += WAIT_LOOK_MS;
	if (job->idle_ms < WAIT_IDLE_MS && !call->node->stopping &&
	    !admin_is_gone(call))
		return flow_delay(flow, WAIT_LOOK_MS, COUNT);
	job->warning =
		restores_calendar(job)
			? "not finished yet; the cluster continues in "
			  "the background, and the calendar may then "
			  "repeat meetings of the user's other calendars, "
			  "and announces none"
			: "not finished yet; the cluster continues in "
			  "the background";
	return flow_end(flow, ERR_NONE);
}

static void note_meeting(struct flow *flow, struct slice name,
			 enum twins_finding finding)
{
	static const char *const texts[] = {
		[TWINS_REMOVED] =
			", because another calendar has this meeting; "
			"`murderctl calendar deleted` lists it",
		[TWINS_LEFT] =
			" is also in another calendar; delete one of the "
			"two",
		[TWINS_UNTOLD] = TWINS_UNTOLD_TEXT,
	};
	struct job *job = admin_state(flow);
	struct buf text = { 0 };

	buf_printf(&text, "%s: ", target_label(job));
	printable_add(name, &text);
	buf_add_str(&text, texts[finding]);
	field_append(job->losses, buf_slice(&text));
	job->twins += finding == TWINS_REMOVED;
	buf_fini(&text);
}

/*
 * The command brings back a whole calendar, so its second meetings are removed
 * afterwards. A removed user's calendars return together, as they were.
 */
static struct flow_next settle_meetings(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct twins_return calendar = { .removes = job->count == 1,
					 .found = note_meeting };

	while (!job->purges && job->settled < json_array_size(job->done)) {
		calendar.mailbox = slice_str(json_string_value(
			json_array_get(job->done, job->settled++)));
		if (names_collection_of(calendar.mailbox) != NAMES_CALENDAR ||
		    slice_has_suffix(calendar.mailbox, SLICE_LIT("/")))
			continue;
		buf_set(&job->target, calendar.mailbox);
		return twins_settle(flow, &calendar, TWINS_DONE);
	}
	return flow_go(flow, SWEEP);
}

static struct flow_next twins_done(struct flow *flow)
{
	struct job *job = admin_state(flow);

	job->err = flow->err;
	if (job->err)
		job->warning = "the calendar is back, but its mail group did "
			       "not answer; it may repeat meetings of the "
			       "user's other calendars, or have some that were "
			       "not announced";
	return flow_go(flow, job->err ? SWEEP : TWINS);
}

static void swept(void *flow, const struct upkeep_result *result)
{
	struct job *job = admin_state(flow);

	if (!result->err)
		job->warning = NULL;
	job->freed = json_integer((json_int_t)result->octets);
	flow_resume(flow, ERR_NONE);
}

/* Another node may have done the purge: our replicas catch up first. */
static struct flow_next sweep(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct node *node = flow->node;

	if (job->purges)
		job->warning = "the disk space is not free yet; the next sweep "
			       "frees it";
	if (flow->err) /* the mailboxes are done all the same */
		return flow_end(flow, ERR_NONE);
	while (job->at < job->count) {
		uint32_t group = job->chosen[job->at++].group;
		struct replica *replica = node_replica(node, group);

		if (replica && replica_is_whole(replica))
			return flow_read_index(flow, group, SWEEP);
	}
	if (job->purges && !node->stopping) {
		node_peers_tell(node, 0, TOLD_SWEEP, UPKEEP_SWEEP_ONLY);
		if (upkeep_sweep(node->upkeep, swept, flow) == ERR_NONE)
			return flow_wait(FLOW_DONE);
		upkeep_sweep_soon(node->upkeep);
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[CHOOSE] = { "choose deleted mailboxes", choose, THEN(CHECK) },
	[CHECK] = { "check the choice", check, THEN(OWNER, PROPOSE) },
	[OWNER] = { "add a removed owner", add_owner,
		    THEN(OWNER_ADDED, ACCOUNT, PROPOSE) },
	[OWNER_ADDED] = { "check the owner", owner_added, THEN(BIND),
			  TAKES_ERRORS },
	[ACCOUNT] = { "undelete the account", undelete_account,
		      THEN(ACCOUNT_BACK) },
	[ACCOUNT_BACK] = { "check the account", account_back,
			   THEN(ACCOUNT, BIND), TAKES_ERRORS },
	[BIND] = { "bind the account", bind_owner, THEN(OWNER_BOUND),
		   WAITS_LONG },
	[OWNER_BOUND] = { "go on after the binding", owner_bound, THEN(PROPOSE),
			  TAKES_ERRORS },
	[PROPOSE] = { "undelete or purge a mailbox", propose, THEN(NOTE) },
	[NOTE] = { "note the result", note,
		   THEN(PROPOSE, SUBSCRIBED, MOVE, COUNT), TAKES_ERRORS },
	[SUBSCRIBED] = { "check the subscription", subscribed,
			 THEN(PROPOSE, COUNT), TAKES_ERRORS },
	[MOVE] = { "move it to another group", move, THEN(MOVED),
		   IF_MOVED(MOVE), WAITS_LONG },
	[MOVED] = { "check the move", moved, THEN(PROPOSE), TAKES_ERRORS },
	[COUNT] = { "count unfinished work", count, THEN(AWAIT) },
	[AWAIT] = { "wait for the groups", await_groups, THEN(COUNT, TWINS),
		    TAKES_ERRORS },
	[TWINS] = { "settle the meetings", settle_meetings,
		    THEN(TWINS_DONE, SWEEP), WAITS_LONG },
	[TWINS_DONE] = { "note the result", twins_done, THEN(TWINS, SWEEP),
			 TAKES_ERRORS },
	[SWEEP] = { "free the disk space", sweep, THEN(SWEEP), WAITS_LONG,
		    TAKES_ERRORS },
};

/* ---- the answer ---- */

static json_t *result_of(struct admin_call *call)
{
	struct job *job = call->state;
	const char *warning = job->warning;
	json_t *result = FIELDS(job->purges ? "purged" : "undeleted",
				json_incref(job->done));
	size_t losses = json_array_size(job->losses) - job->twins;
	bool incomplete = losses > 0 || job->leaves_collections ||
			  job->pending > 0 || job->err;

	admin_shortfall(call, "incomplete", incomplete, "not everything is %s",
			job->purges ? "purged" : "restored");
	field_set(result, "incomplete", json_integer(incomplete));
	if (job->owner.len)
		field_set(result, "user_added", buf_slice(&job->owner));
	json_object_set(result, "account", job->account);
	if (!job->purges || losses > 0)
		json_object_set(result,
				job->purges ? "on_hold" : "not_restored",
				job->losses);
	if (job->purges && losses > 0)
		warning = "the mailboxes of users on hold are not purged";
	if (!warning && job->leaves_collections)
		warning = "calendars and address books cannot become mail "
			  "folders and are still deleted; see `murderctl "
			  "mailbox deleted`";
	if (!warning && losses > 0 && job->count == 0)
		warning = "nothing was undeleted; see what is listed as not "
			  "restored";
	if (!warning && losses > 0)
		warning = "the mail is back, but what is listed as not "
			  "restored must be set up again";
	if (!warning && job->purges)
		warning = admin_wipe_warning(call);
	if (!warning && job->owner.len > 0)
		warning = admin_user_name_warning(call->node,
						  buf_slice(&job->owner));
	field_set(result, "warning", warning);
	json_object_set(result, "octets", job->freed);
	return result;
}

static void end_preview(struct admin_call *call)
{
	const struct job *job = call->state;
	uint64_t last = 1;

	for (size_t i = 0; i < job->count; i++)
		if (job->chosen[i].since_index > last)
			last = job->chosen[i].since_index;
	admin_would(call, job->count > 0 ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "destroy %zu deleted mailbox%s", job->count,
		    job->count == 1 ? "" : "es");
	admin_preview_limit(call, "last_shown", last);
	admin_preview_end(call);
}

static void finish(struct admin_call *call)
{
	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot read the directory or a mail group; see "
			   "`murderctl status`");
	else if (admin_is_preview(call))
		end_preview(call);
	else
		admin_ok(call, result_of(call));
}

static void purged(struct admin_call *call)
{
	admin_wipe_after(call, finish);
}

/* ---- arguments ---- */

/* Returns what is wrong with them, or NULL. */
static const char *take_arguments(struct admin_call *call, struct job *job)
{
	bool all = admin_filled(call, "all");
	bool named;

	if (unicode_nfc(admin_name(call), &job->name) ||
	    unicode_nfc(admin_text_or_none(call, "to"), &job->to))
		return "a name is not valid UTF-8";
	if (job->to.len && names_check(buf_slice(&job->to)))
		return "the new name is not a valid mailbox name";
	job->id = admin_number(call, "id", 0);
	if (!job->purges && admin_filled(call, "removed_user"))
		user_names_add_key(call->node->settings,
				   admin_text_or_none(call, "removed_user"),
				   &job->removed);
	named = job->name.len || job->id || job->removed.len;
	if (all && (named || !job->purges))
		return "--all is for `mailbox purge`, without a name or --id";
	if (!named && !all)
		return job->purges ? "give a mailbox name, --id or --all"
				   : "give a mailbox name or --id";
	return NULL;
}

static void begin(struct admin_call *call, bool purges)
{
	struct job *job = admin_new_state(call, sizeof(*job), job_fini);
	const char *fault;

	job->call = call;
	job->purges = purges;
	job->last_shown = field_number(call->args, "last_shown");
	job->done = admin_keep(call, json_array());
	job->losses = admin_keep(call, json_array());
	fault = take_arguments(call, job);
	if (fault)
		admin_fail(call, ERR_INVALID, "%s", fault);
	else if (purges && !admin_is_preview(call))
		admin_start(call, steps, ARRAY_LEN(steps), purged);
	else /* admin_folder_resolve has made the directory current */
		admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_mailbox_undelete(struct admin_call *call)
{
	begin(call, false);
}

void admin_mailbox_purge(struct admin_call *call)
{
	begin(call, true);
}
