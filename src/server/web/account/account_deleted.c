/*
 * A user lists and brings back expunged messages and deleted folders. Unlike an
 * administrator, the user must stay within the quota.
 */
#include <inttypes.h>

#include "cluster/directory/mailboxes/quota_roots.h"
#include "node/core/cluster_clock.h"
#include "node/settings/user_names.h"
#include "server/web/account/account_call.h"
#include "server/admin/backup/fields.h"
#include "server/admin/deleted/admin_query.h"

#define LISTED_MAX 500           /* messages, and deleted folders */
#define LISTED_IN_MAILBOX_MAX 50 /* the newest messages of one mailbox */

#define GONE "This can no longer be restored. Reload the page."
#define NO_ROOM "There is not enough free storage. Delete other mail first."

/* ---- the lists ---- */

enum {
	LIST_FOLDERS,
	LIST_MESSAGES,
	REPORT_LISTS
};

static struct flow_next list_folders(struct flow *flow)
{
	return account_admin(flow, "mailbox.deleted", "user", json_object(),
			     LIST_MESSAGES);
}

/* Without "within_ms", all that is kept is listed. */
static struct flow_next list_messages(struct flow *flow)
{
	static const char *const keys[] = { "id", "folder", "messages",
					    "deleted_ms", NULL };
	struct account_call *call = flow->owner;
	const json_t *all = json_object_get(call->answer, "mailboxes");
	uint64_t within_ms = field_number(call->input, "within_ms");
	uint64_t now_ms = node_time_ms(flow->node);
	uint64_t since_ms =
		within_ms > 0 && within_ms < now_ms ? now_ms - within_ms : 0;
	json_t *args = json_pack("{s:s, s:b, s:I}", "list", "yes", "as_owner",
				 true, "since_ms", (json_int_t)since_ms);
	json_t *folders = json_array();
	json_int_t count = 0;

	for (size_t n = json_array_size(all); n-- > 0;) {
		const json_t *folder = json_array_get(all, n);

		if (field_number(folder, "deleted_ms") >= since_ms &&
		    count++ < LISTED_MAX)
			json_array_append_new(folders,
					      account_pick(folder, keys));
	}
	call->result = json_pack("{s:o, s:I, s:I, s:[]}", "folders", folders,
				 "folder_count", count, "since_ms",
				 (json_int_t)since_ms, "mailboxes");
	return account_admin(flow, "message.unexpunge", "user", args,
			     REPORT_LISTS);
}

/* The answer's messages are in the order of its mailboxes, the oldest first. */
static struct flow_next report_lists(struct flow *flow)
{
	static const char *const keys[] = { "id", "from", "subject",
					    "expunged_ms", NULL };
	struct account_call *call = flow->owner;
	const json_t *messages = json_object_get(call->answer, "messages");
	size_t total = json_array_size(messages);
	size_t room = LISTED_MAX;
	size_t first = 0;
	json_t *mailbox;

	/* ERR_NOTFOUND: the user has no mailboxes. */
	if (flow->err && flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	FIELD_EACH (json_object_get(call->answer, "mailboxes"), mailbox) {
		size_t end = first + field_number(mailbox, "messages");
		size_t n = end < total ? end : total;
		json_t *listed = json_array();

		for (; n > first && room > 0 &&
		       json_array_size(listed) < LISTED_IN_MAILBOX_MAX;
		     room--)
			json_array_append_new(
				listed,
				account_pick(json_array_get(messages, --n),
					     keys));
		json_object_set_new(mailbox, "listed", listed);
		json_array_append(json_object_get(call->result, "mailboxes"),
				  mailbox);
		first = end;
	}
	field_mark(call->result, "incomplete",
		   !flow->err && account_answer_is_partial(call));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step list_steps[] = {
	[LIST_FOLDERS] = { "list deleted folders", list_folders,
			   THEN(LIST_MESSAGES) },
	[LIST_MESSAGES] = { "list kept messages", list_messages,
			    THEN(REPORT_LISTS) },
	[REPORT_LISTS] = { "shorten the lists", report_lists, THEN_END,
			   TAKES_ERRORS },
};

const struct flow_table account_deleted =
	FLOW_TABLE("the account page", list_steps);

/* ---- messages ---- */

enum {
	UNEXPUNGE,
	REPORT_MESSAGES
};

static json_t *id_text(const struct account_call *call)
{
	return json_string(id_key_of(field_number(call->input, "id")).text);
}

/* The message "id" of the "mailbox", or those from "since_ms" to "until_ms". */
static struct flow_next unexpunge(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	struct slice mailbox = account_text(call, "mailbox");
	json_t *args;

	if (names_check(mailbox))
		return account_refuse(flow, 404, GONE);
	args = json_pack("{s:o, s:b}", "name", admin_string(mailbox),
			 "as_owner", true);
	field_set_number(args, "since_ms",
			 field_number(call->input, "since_ms"));
	if (json_object_get(call->input, "until_ms"))
		field_set_number(args, "until_ms",
				 field_number(call->input, "until_ms"));
	if (json_object_get(call->input, "id"))
		json_object_set_new(args, "id", id_text(call));
	return account_admin(flow, "message.unexpunge", "user", args,
			     REPORT_MESSAGES);
}

static struct flow_next report_messages(struct flow *flow)
{
	static const char *const keys[] = { "count", "warning", NULL };
	struct account_call *call = flow->owner;

	if (flow->err == ERR_OVERQUOTA)
		return account_refuse(flow, 507,
				      "Not all was restored. " NO_ROOM);
	if (flow->err == ERR_NOTFOUND ||
	    (!flow->err && field_number(call->answer, "count") == 0 &&
	     !account_answer_is_partial(call)))
		return account_refuse(flow, 404, GONE);
	call->result = account_pick(call->answer, keys);
	field_mark(call->result, "incomplete", account_answer_is_partial(call));
	return flow_end(flow, flow->err);
}

static const struct flow_step message_steps[] = {
	[UNEXPUNGE] = { "restore messages", unexpunge, THEN(REPORT_MESSAGES),
			WAITS_LONG },
	[REPORT_MESSAGES] = { "count them", report_messages, THEN_END,
			      TAKES_ERRORS },
};

static const struct flow_table messages_table =
	FLOW_TABLE("the account page", message_steps);

/* ---- a folder ---- */

enum {
	FIND,
	READ_USAGE,
	UNDELETE,
	REPORT_FOLDER
};

static struct flow_next find(struct flow *flow)
{
	return account_admin(flow, "mailbox.deleted", "user", json_object(),
			     READ_USAGE);
}

/* Notes the sizes of the folder's tree, with the last deletion of each name. */
static void add_up_tree(json_t *top, const json_t *all)
{
	struct slice name = slice_str(field_string(top, "name"));
	json_t *tree =
		FIELDS("octets", json_integer(0), "messages", json_integer(0));
	json_t *seen = json_object();

	for (size_t n = json_array_size(all); n-- > 0;) {
		const json_t *one = json_array_get(all, n);
		const char *other = field_string(one, "name");

		if (one != top && (!names_is_below(slice_str(other), name) ||
				   json_object_get(seen, other)))
			continue;
		field_set(seen, other, json_true());
		admin_query_add_size(tree, "octets",
				     json_object_get(one, "octets"));
		admin_query_add_size(tree, "messages",
				     json_object_get(one, "messages"));
	}
	field_set(tree, "subfolders", json_object_size(seen) - 1);
	field_set(tree, "last_id",
		  field_number(json_array_get(all, json_array_size(all) - 1),
			       "id"));
	field_set(top, "tree", tree);
	json_decref(seen);
}

static struct flow_next read_usage(struct flow *flow)
{
	struct account_call *call = flow->owner;
	json_t *folder;

	FIELD_EACH (json_object_get(call->answer, "mailboxes"), folder) {
		if (field_number(folder, "id") !=
		    field_number(call->input, "id"))
			continue;
		call->chosen = json_incref(folder);
		add_up_tree(folder, json_object_get(call->answer, "mailboxes"));
		return account_admin(flow, "user.show", "name", json_object(),
				     UNDELETE);
	}
	return account_refuse(flow, 404, GONE);
}

static bool fits(const json_t *user, const char *used, const char *limit,
		 uint64_t more)
{
	return json_is_null(json_object_get(user, limit)) ||
	       field_number(user, used) + more <= field_number(user, limit);
}

static bool has_room(const json_t *user, const json_t *sizes)
{
	return fits(user, "bytes", "limit_bytes",
		    field_number(sizes, "octets")) &&
	       fits(user, "messages", "limit_messages",
		    field_number(sizes, "messages"));
}

static enum err check_place(struct flow *flow, struct store_txn *txn)
{
	const struct account_call *call = flow->owner;
	struct slice name = slice_str(field_string(call->chosen, "name"));
	struct slice domain = names_domain(name);
	struct directory_mailbox mailbox;

	if (domain.len == 0)
		domain = user_names_default_domain(flow->node->settings);
	if (domain_quota_refuses(txn, domain))
		return ERR_OVERQUOTA;
	return directory_mailbox_find(txn, name, &mailbox) ? ERR_EXISTS
							   : ERR_NONE;
}

static struct flow_next undelete(struct flow *flow)
{
	struct account_call *call = flow->owner;
	const json_t *folder = call->chosen;
	const char *name = field_string(folder, "folder");
	const json_t *tree = json_object_get(folder, "tree");
	const json_t *user = call->answer;
	enum err err = flow_read(flow, 0, check_place);
	json_t *args;

	if (err == ERR_UNAVAILABLE || !json_object_get(tree, "octets") ||
	    !json_is_integer(json_object_get(user, "bytes")))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (err == ERR_OVERQUOTA || !has_room(user, folder))
		return account_refuse(flow, 507, NO_ROOM);
	args = json_pack("{s:o}", "id", id_text(call));
	if (err == ERR_EXISTS) {
		json_object_set_new(args, "to",
				    json_sprintf("%s (restored %" PRIu64 ")",
						 name,
						 field_number(folder, "id")));
		name = field_string(args, "to");
	}
	call->result = json_pack("{s:s}", "folder", name);
	if (field_number(tree, "subfolders") > 0 && has_room(user, tree))
		json_object_update_new(args,
				       FIELDS("subfolders", "yes", "last_id",
					      field_number(tree, "last_id")));
	else
		field_mark(call->result, "subfolders_left",
			   field_number(tree, "subfolders") > 0);
	return account_admin(flow, "mailbox.undelete", "user", args,
			     REPORT_FOLDER);
}

static struct flow_next report_folder(struct flow *flow)
{
	struct account_call *call = flow->owner;

	if (flow->err == ERR_NOTFOUND || flow->err == ERR_EXPIRED)
		return account_refuse(flow, 404, GONE);
	if (field_length(call->answer, "undeleted") > 1)
		field_set(call->result, "subfolders",
			  field_length(call->answer, "undeleted") - 1);
	json_object_set_new(call->result, "incomplete",
			    json_boolean(account_answer_is_partial(call)));
	return flow_end(flow, flow->err);
}

static const struct flow_step folder_steps[] = {
	[FIND] = { "find the folder", find, THEN(READ_USAGE) },
	[READ_USAGE] = { "read the usage", read_usage, THEN(UNDELETE) },
	[UNDELETE] = { "restore the folder", undelete, THEN(REPORT_FOLDER),
		       WAITS_LONG },
	[REPORT_FOLDER] = { "report it", report_folder, THEN_END,
			    TAKES_ERRORS },
};

static const struct flow_table folder_table =
	FLOW_TABLE("the account page", folder_steps);

/* ---- one restore at a time, or each would count on the same free space ----
 */

enum {
	BEGIN,
	RESTORE,
	END,
	REPORT
};

static struct flow_next begin(struct flow *flow)
{
	struct account_call *call = flow->owner;
	const struct directory_profile_edit edit = {
		.action = PROFILE_RESTORE_BEGIN,
		.used_s = node_time_ms(flow->node) / 1000,
	};

	call->restore.began_s = edit.used_s;
	return account_propose(flow, edit, RESTORE);
}

static struct flow_next restore(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	bool is_folder = call->action->table == &account_restore_folder;

	if (flow->err == ERR_INUSE)
		return account_refuse(flow, 409,
				      "Another restore is still running. Try "
				      "again in a few minutes.");
	if (flow->err)
		return flow_end(flow, flow->err);
	return flow_call(flow, is_folder ? &folder_table : &messages_table,
			 END);
}

/* Work that may go on in the background keeps others out for PAGE_RESTORE_S. */
static struct flow_next end(struct flow *flow)
{
	struct account_call *call = flow->owner;
	const struct directory_profile_edit edit = {
		.action = PROFILE_RESTORE_END,
		.used_s = call->restore.began_s,
	};

	if (flow->unknown || field_flag(call->result, "incomplete"))
		return flow_end(flow, flow->err);
	call->restore.err = flow->err;
	call->session = 0; /* it may have ended meanwhile */
	return account_propose(flow, edit, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	const struct account_call *call = flow->owner;

	flow->unknown = ERR_NONE; /* the restore's own outcome is known */
	return flow_end(flow, call->restore.err);
}

static const struct flow_step restore_steps[] = {
	[BEGIN] = { "keep other restores out", begin, THEN(RESTORE) },
	[RESTORE] = { "restore", restore, THEN(END), TAKES_ERRORS },
	[END] = { "let them in again", end, THEN(REPORT), TAKES_ERRORS },
	[REPORT] = { "report the restore", report, THEN_END, TAKES_ERRORS },
};

const struct flow_table account_restore_messages =
	FLOW_TABLE("a restore of messages", restore_steps);

const struct flow_table account_restore_folder =
	FLOW_TABLE("a restore of a folder", restore_steps);
