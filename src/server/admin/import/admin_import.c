/*
 * import: messages into one mailbox, in batches of one command each.
 *
 *   request  {"cmd":"import","args":{"name":"user.john","folder":".Sent"}}
 *   answer   {"progress":{"ready":true}}
 *   then, as often as wanted, a line {"size":n,"flags":["\\Seen","$Junk"],
 *   "date":seconds} and n octets; {"end":true} ends it
 *   answer   {"ok":true,"result":{"messages":m,"empty":e}}
 *
 * A progress line follows each batch that is durable. Line ends are made CRLF
 * on the way (mail/strip.h). "import.folder", which murderctl uses, differs
 * only before "ready": import_target.h has the arguments of both.
 * Messages that keep their UIDs are handed to import_uids.h instead.
 */
#include <string.h>

#include "cluster/mailgroup/mailgroup_command.h"
#include "imap/scan.h"
#include "mail/strip.h"
#include "node/core/cluster_clock.h"
#include "node/jobs/adopt.h"
#include "server/admin/admin_call.h"
#include "server/admin/import/import_target.h"
#include "server/admin/import/import_uids.h"
#include "server/mail/mailbox/mail_save.h"

#define BATCH_MESSAGES 100             /* one command of the log */
#define BATCH_OCTETS (4 * 1024 * 1024) /* on their way to disk */

struct message {
	struct save_body *body;
	uint32_t flags; /* enum mailgroup_flag */
	struct slice *keywords;
	size_t keyword_count;
	int64_t date_s;
	uint32_t uid; /* 0: none was given */
};

struct import {
	struct import_target target; /* first: see import_target.h */
	const char *what;            /* the subject of an error */
	bool end;                    /* {"end":true} was seen */
	uint64_t empty;              /* messages that were left out */

	/* The batch. With given UIDs it has only the arriving message. */
	struct save *save;
	struct arena arena;
	struct message messages[BATCH_MESSAGES];
	size_t count; /* complete ones */
	uint64_t octets;

	/* The arriving message */
	uint64_t left; /* octets still to come */
	struct mail_strip strip;
	struct buf chunk;
};

enum {
	OPEN,
	INPUT,
	HEAD,
	BODY,
	COMMIT,
	FOLLOW,
	REPORT
};

static struct flow_next open_mailbox(struct flow *flow)
{
	return flow_call(flow, &import_target_table,
			 import_target_is_dry(flow->owner) ? FLOW_DONE : INPUT);
}

/* ---- a message ---- */

static struct flow_next await_input(struct flow *flow)
{
	const struct import *import = admin_state(flow);
	const struct import_uids *uids = import->target.uids;
	enum err err = ERR_NONE;
	bool has_room = true;

	if (uids) {
		err = import_uids_err(uids);
		has_room = import_uids_has_room(uids);
	} else if (import->save) {
		err = save_err(import->save);
		has_room = import->left == 0 || save_has_room(import->save);
	}
	if (err)
		return flow_end(flow, err);
	if (!has_room)
		return admin_await_event(flow, INPUT);
	if (import->left > 0)
		return admin_await_bytes(flow, import->left, BODY);
	return admin_await_line(flow, HEAD);
}

static bool is_keyword(struct slice name)
{
	for (size_t i = 0; i < name.len; i++)
		if (!imap_octet_is(name.data[i], IMAP_OCTET_ATOM))
			return false;
	return name.len > 0 && name.len <= MAILGROUP_KEYWORD_NAME_MAX;
}

/* False: no keyword can be called so. One that is there already is left out. */
static bool add_keyword(struct import *import, struct slice name,
			struct message *message)
{
	if (!is_keyword(name))
		return false;
	for (size_t i = 0; i < message->keyword_count; i++)
		if (slice_eq_nocase(message->keywords[i], name))
			return true;
	message->keywords[message->keyword_count++] =
		arena_slice(&import->arena, name);
	return true;
}

static bool take_flags(struct import *import, const json_t *flags,
		       struct message *message)
{
	static const struct {
		const char *name;
		uint32_t flag;
	} known[] = {
		{ "\\Seen", MAILGROUP_SEEN },
		{ "\\Answered", MAILGROUP_ANSWERED },
		{ "\\Flagged", MAILGROUP_FLAGGED },
		{ "\\Deleted", MAILGROUP_DELETED },
		{ "\\Draft", MAILGROUP_DRAFT },
	};
	size_t count = json_array_size(flags);

	message->keywords = arena_zalloc(&import->arena, count + 1,
					 sizeof(*message->keywords));
	for (size_t i = 0; i < count; i++) {
		const char *name = json_string_value(json_array_get(flags, i));
		bool system = false;

		for (size_t j = 0; name && j < ARRAY_LEN(known); j++)
			if (strcmp(name, known[j].name) == 0) {
				message->flags |= known[j].flag;
				system = true;
			}
		if (!system &&
		    (!name || !add_keyword(import, slice_str(name), message)))
			return false;
	}
	return true;
}

static uint32_t uid_of(const json_t *head)
{
	json_int_t uid = json_integer_value(json_object_get(head, "uid"));

	return uid > 0 && uid <= MAILGROUP_ADOPT_UID_MAX ? (uint32_t)uid : 0;
}

static void save_changed(struct save *save, void *call)
{
	admin_wake(call, save_err(save));
}

static enum err begin_message(struct flow *flow, const json_t *head)
{
	struct import *import = admin_state(flow);
	struct message *message = &import->messages[import->count];
	json_int_t size = json_integer_value(json_object_get(head, "size"));
	const json_t *date = json_object_get(head, "date");

	if (!json_is_object(head) || size < 0)
		return ERR_SYNTAX;
	if ((uint64_t)size > flow->node->settings->message_max)
		return ERR_TOO_BIG;
	if (size == 0) {
		import->empty++;
		return ERR_NONE;
	}
	*message = (struct message){ .date_s = json_integer_value(date),
				     .uid = uid_of(head) };
	if (!json_is_integer(date))
		message->date_s = (int64_t)(node_time_ms(flow->node) / 1000);
	if (!take_flags(import, json_object_get(head, "flags"), message)) {
		import->what = "flag";
		return ERR_INVALID;
	}
	import->strip = (struct mail_strip){ 0 };
	import->left = (uint64_t)size;
	if (import->target.uids) {
		import_uids_begin(import->target.uids);
		return ERR_NONE;
	}
	if (!import->save) {
		import->save = mail_save_new(flow->node, flow->loop);
		save_add_group(import->save, import->target.mailbox.group);
		save_listen(import->save, save_changed, flow->owner);
	}
	message->body = save_begin(import->save, SAVE_UPLOAD);
	return ERR_NONE;
}

static struct flow_next take_head(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct import *import = admin_state(flow);
	json_t *head =
		json_loadb((const char *)call->input.data, call->input.len,
			   JSON_REJECT_DUPLICATES, NULL);
	enum err err;

	import->end = field_flag(head, "end");
	err = import->end ? ERR_NONE : begin_message(flow, head);
	json_decref(head);
	if (!import->end)
		return flow_check(flow, err, INPUT);
	if (import->target.uids)
		return flow_call(flow, &import_uids_finish, FLOW_DONE);
	return flow_go(flow, import->count > 0 ? COMMIT : FLOW_DONE);
}

static void add_numbered(struct import *import, const struct message *message)
{
	const struct adopt_message whole = {
		.uid = message->uid,
		.date_s = message->date_s,
		.flags = (uint8_t)message->flags,
		.keywords = { message->keywords, message->keyword_count },
	};

	import_uids_add(import->target.uids, buf_slice(&import->chunk));
	if (import->left > 0)
		return;
	import_uids_end(import->target.uids, &whole);
	arena_clear(&import->arena);
}

static struct flow_next take_body(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct import *import = admin_state(flow);
	const struct message *message = &import->messages[import->count];

	buf_clear(&import->chunk);
	mail_strip_feed(&import->strip, call->input, &import->chunk);
	import->left -= call->input.len;
	if (import->target.uids) {
		add_numbered(import, message);
		return flow_go(flow, INPUT);
	}
	import->octets += import->chunk.len;
	(void)save_add(message->body, buf_slice(&import->chunk));
	if (import->left > 0)
		return flow_go(flow, INPUT);
	save_end(message->body);
	if (++import->count < BATCH_MESSAGES && import->octets < BATCH_OCTETS)
		return flow_go(flow, INPUT);
	return flow_go(flow, COMMIT);
}

/* ---- a batch ---- */

static enum err encode(void *call, struct save_command *command)
{
	struct import *import = ((struct admin_call *)call)->state;
	struct mailgroup_message messages[BATCH_MESSAGES];
	const struct mailgroup_append append = {
		.target = { .mailbox = import->target.mailbox.id,
			    .root = import->target.mailbox.root },
		.user = import->target.user_id,
		.holders = command->holders,
		.messages = messages,
		.count = import->count,
	};

	for (size_t i = 0; i < import->count; i++) {
		const struct message *from = &import->messages[i];

		messages[i] = save_message(from->body);
		messages[i].date_s = from->date_s;
		messages[i].flags = (uint8_t)from->flags;
		messages[i].keywords.names = from->keywords;
		messages[i].keywords.count = from->keyword_count;
	}
	command->kind = MAILGROUP_APPEND;
	return mailgroup_append_encode(&append, command->out);
}

static struct flow_next commit(struct flow *flow)
{
	struct import *import = admin_state(flow);

	if (save_err(import->save))
		return flow_end(flow, save_err(import->save));
	if (!save_is_ready(import->save))
		return admin_await_event(flow, COMMIT);
	/* A new run on another node would not know of a delayed batch. */
	if (admin_poll_gone(flow->owner))
		return flow_end(flow, ERR_CLOSED);
	import->what = "append";
	return mail_save_commit(flow, import->save,
				import->target.mailbox.group, encode, REPORT);
}

static struct flow_next follow(struct flow *flow)
{
	return flow_read_directory(flow, import_target_locate, COMMIT);
}

static struct flow_next report(struct flow *flow)
{
	struct import *import = admin_state(flow);

	import->target.imported += import->count;
	admin_progress(flow->owner,
		       FIELDS("messages", import->target.imported));
	save_free(&import->save);
	arena_clear(&import->arena);
	import->count = 0;
	import->octets = 0;
	import->what = "message";
	flow_forget_move(flow);
	return flow_go(flow, import->end ? FLOW_DONE : INPUT);
}

static const struct flow_step steps[] = {
	[OPEN] = { "open the mailbox", open_mailbox, THEN(INPUT) },
	[INPUT] = { "wait for room and input", await_input,
		    THEN(INPUT, HEAD, BODY), WAITS_LONG },
	[HEAD] = { "begin a message", take_head, THEN(INPUT, COMMIT) },
	[BODY] = { "take its bytes", take_body, THEN(INPUT, COMMIT) },
	[COMMIT] = { "store a batch", commit, THEN(COMMIT, REPORT),
		     IF_MOVED(FOLLOW) },
	[FOLLOW] = { "follow the user", follow, THEN(COMMIT) },
	[REPORT] = { "report the count", report, THEN(INPUT) },
};

/* ---- the call ---- */

static void fail(struct admin_call *call, enum err err)
{
	struct import *import = call->state;
	struct import_target *target = &import->target;
	const char *doubt =
		err_outcome(err) == OUTCOME_UNKNOWN
			? "; whether the last step was done is unknown"
			: "";
	const char *why = target->uids ? adopt_err_text(err) : err_text(err);

	if (*doubt)
		admin_outcome_unknown(call);
	if (target->uids && err == ERR_EXISTS)
		why = "new mail has taken one of its UIDs";
	if (target->uids || !target->ready)
		admin_fail(call, err, "cannot import into %s: %s%s",
			   buf_cstr(&target->name), why, doubt);
	else
		admin_fail(
			call, err, "%s: %s; %llu %s already imported%s",
			import->what, why, (unsigned long long)target->imported,
			target->imported == 1 ? "message was" : "messages were",
			doubt);
}

static void finish(struct admin_call *call)
{
	const struct import *import = call->state;

	if (call->flow.err)
		fail(call, call->flow.err);
	else if (import_target_is_dry(call))
		admin_ok(call, FIELDS("owner_id", import->target.user_id));
	else
		admin_ok(call, FIELDS("messages", import->target.imported,
				      "empty", import->empty));
}

static void import_fini(struct admin_call *call)
{
	struct import *import = call->state;

	save_free(&import->save);
	arena_fini(&import->arena);
	import_target_fini(&import->target);
	buf_fini(&import->chunk);
}

static void start(struct admin_call *call, bool repeatable)
{
	struct import *import =
		admin_new_state(call, sizeof(*import), import_fini);

	import->target.repeatable = repeatable;
	import->what = "message";
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_import(struct admin_call *call)
{
	start(call, false);
}

void admin_import_folder(struct admin_call *call)
{
	start(call, true);
}
