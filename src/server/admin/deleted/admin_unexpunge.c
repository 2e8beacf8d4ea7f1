/*
 * unexpunge: lists, brings back or destroys kept messages (mailgroup_kept.h).
 *
 * A message leaves the kept mailbox in the command that brings it back, so an
 * interrupted request can be repeated without making duplicates.
 */
#include <inttypes.h>

#include "base/mem.h"
#include "cluster/directory/renames/domain_overlap.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "node/core/cluster_clock.h"
#include "server/admin/admin_mail.h"
#include "server/admin/admin_preview.h"
#include "server/admin/deleted/admin_query.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/mailbox/mail_find.h"

#define UNEXPUNGE_RANGES_MAX 1000 /* of --id */

enum action {
	ACTION_RESTORE,
	ACTION_LIST,
	ACTION_PURGE,
};

struct box {
	struct slice name;
	uint64_t id;
	struct mailgroup_target target;
	uint32_t last;     /* later expunges are left alone; 0: not yet known */
	uint64_t messages; /* done */
	uint64_t bytes;    /* of a preview */
};

struct job {
	enum action action;
	uint64_t since_ms;
	uint64_t until_ms;
	struct uidset ids; /* empty: all */
	/* Who asks on the account page; empty for an administrator. */
	struct slice owner;

	struct arena arena;
	struct buf boxes; /* struct box */
	uint32_t group;
	struct admin_mail mail;

	size_t at;    /* the box in hand */
	uint32_t uid; /* the last one seen there */
	struct uidset batch;
	bool without_keywords; /* the mailbox has no room for them */
	bool lost_keywords;
	uint64_t messages; /* done, in all boxes */
	json_t *listed;
};

enum {
	FIND,
	CHECK,
	READ,
	CHOOSE,
	PROPOSE,
	COUNT,
	ADVANCE,
	FOLLOW
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	uidset_fini(&job->ids);
	uidset_fini(&job->batch);
	arena_fini(&job->arena);
	buf_fini(&job->boxes);
	json_decref(job->listed);
	admin_mail_fini(&job->mail);
	mem_free(job);
}

static size_t box_count(const struct job *job)
{
	return job->boxes.len / sizeof(struct box);
}

static struct box *box_at(const struct job *job, size_t n)
{
	return (struct box *)(void *)job->boxes.data + n;
}

/* An object with the mailbox's internal name and, with --user, its folder. */
static json_t *box_json(const struct admin_call *call, const struct box *box)
{
	json_t *item = json_pack("{s:o}", "name", admin_string(box->name));

	(void)admin_folder_describe(call, box->name, item);
	return item;
}

/* ---- the mailboxes ---- */

static bool is_for_owner(const struct job *job,
			 const struct directory_mailbox *mailbox)
{
	return names_is_owner(mailbox->name, job->owner) &&
	       directory_is_served(mailbox);
}

/* No quota applies if the administrator wants this mail back. */
static void add_box(struct job *job, const struct settings *settings,
		    struct store_txn *txn,
		    const struct directory_mailbox *mailbox)
{
	struct box box = {
		.id = mailbox->id,
		.target = { .mailbox = mailbox->id, .root = mailbox->root },
	};

	if (mailbox->group == 0 ||
	    (job->owner.len > 0 && !is_for_owner(job, mailbox)))
		return;
	if (job->owner.len > 0)
		box.target = mail_target(settings, txn, mailbox);
	box.name = arena_slice(&job->arena, mailbox->name);
	job->group = mailbox->group;
	buf_add(&job->boxes, &box, sizeof(box));
}

static void add_tree(struct job *job, const struct settings *settings,
		     struct store_txn *txn, struct slice user)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };

	names_add_inbox(user, &name);
	if (directory_mailbox_find(txn, buf_slice(&name), &mailbox))
		add_box(job, settings, txn, &mailbox);
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&name), SLICE_NONE);
	while (directory_subtree_next(&walk, &mailbox))
		if (!names_is_collection(mailbox.name))
			add_box(job, settings, txn, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&name);
}

static enum err read_boxes(struct flow *flow, struct store_txn *txn)
{
	struct admin_call *call = flow->owner;
	struct slice name = admin_text_or_none(call, "name");
	struct directory_mailbox mailbox;

	if (name.len == 0)
		add_tree(call->state, flow->node->settings, txn,
			 admin_text_or_none(call, "user"));
	else if (directory_mailbox_find(txn, name, &mailbox))
		add_box(call->state, flow->node->settings, txn, &mailbox);
	return ERR_NONE;
}

static enum err find_boxes(struct flow *flow)
{
	return flow_read(flow, 0, read_boxes);
}

static struct flow_next find(struct flow *flow)
{
	return flow_on_pool(flow, find_boxes, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct slice name = admin_text_or_none(flow->owner, "name");

	if (box_count(admin_state(flow)) > 0)
		return flow_go(flow, READ);
	if (name.len == 0)
		return admin_refuse(
			flow, ERR_NOTFOUND,
			"the user has no mailboxes in this cluster");
	return admin_refuse(flow, ERR_NOTFOUND,
			    "no mailbox \"%.*s\" in this cluster; if it was "
			    "deleted, run `murderctl mailbox undelete` first",
			    SLICE_FMT(name));
}

/* ---- a page of kept messages ---- */

static struct flow_next read_page(struct flow *flow)
{
	struct job *job = admin_state(flow);
	const struct box *box = box_at(job, job->at);
	bool envelopes = job->listed && job->messages < UNEXPUNGE_LIST_MAX;
	json_t *request = json_pack(
		"{s:I, s:I, s:I, s:I, s:b}", "kept", (json_int_t)box->id,
		"after", (json_int_t)job->uid, "last", (json_int_t)box->last,
		"since_ms", (json_int_t)job->since_ms, "envelopes", envelopes);

	return admin_mail_read(flow, &job->mail, job->group, request, CHOOSE);
}

static uint64_t number_in(const json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(object, key));
}

static uint32_t uid_in(const json_t *object, const char *key)
{
	return (uint32_t)number_in(object, key);
}

static void list_message(struct admin_call *call, struct box *box,
			 json_t *message)
{
	struct job *job = call->state;
	json_t *item;

	box->messages++;
	if (job->messages++ >= UNEXPUNGE_LIST_MAX)
		return;
	item = box_json(call, box);
	json_object_update(item, message);
	json_array_append_new(job->listed, item);
}

static struct flow_next choose(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct box *box = box_at(job, job->at);
	const json_t *messages = json_object_get(job->mail.answer, "messages");

	box->last = uid_in(job->mail.answer, "last");
	job->without_keywords = false;
	uidset_clear(&job->batch);
	for (size_t i = 0; i < json_array_size(messages); i++) {
		json_t *message = json_array_get(messages, i);
		uint32_t uid = uid_in(message, "id");

		if (uid == 0)
			return flow_end(flow, ERR_SYNTAX);
		if (job->ids.count > 0 && !uidset_has(&job->ids, uid))
			continue;
		if (number_in(message, "expunged_ms") > job->until_ms)
			continue;
		if (admin_is_preview(flow->owner)) {
			box->messages++;
			box->bytes += number_in(message, "bytes");
		} else if (job->action == ACTION_LIST) {
			list_message(flow->owner, box, message);
		} else {
			uidset_add(&job->batch, uid, uid);
		}
	}
	return flow_go(flow, job->batch.count > 0 ? PROPOSE : ADVANCE);
}

static struct flow_next propose(struct flow *flow)
{
	const struct job *job = admin_state(flow);
	const struct box *box = box_at(job, job->at);
	const struct mailgroup_expunge purge = {
		.mailbox = mailgroup_kept_id(box->id),
		.uids = job->batch,
	};
	const struct mailgroup_copy move = {
		.source = purge.mailbox,
		.target = box->target,
		.move = true,
		.uids = job->batch,
		.left_out = { .flags = MAILGROUP_DELETED,
			      .keywords = job->without_keywords },
	};
	struct buf *out = flow_command(flow);

	if (job->action == ACTION_PURGE)
		return flow_propose(flow, job->group, MAILGROUP_EXPUNGE,
				    mailgroup_expunge_encode(&purge, out),
				    COUNT);
	return flow_propose(flow, job->group, MAILGROUP_COPY,
			    mailgroup_copy_encode(&move, out), COUNT);
}

static enum err count_done(const struct job *job, struct slice payload,
			   uint64_t *count_r)
{
	struct mailgroup_expunge_result purged = { 0 };
	struct mailgroup_copy_result moved = { 0 };
	enum err err = job->action == ACTION_PURGE
			       ? mailgroup_expunge_result(payload, &purged)
			       : mailgroup_copy_result(payload, &moved);

	*count_r = uidset_size(&purged.expunged) + uidset_size(&moved.copied);
	uidset_fini(&purged.expunged);
	uidset_fini(&moved.copied);
	return err;
}

static struct flow_next count(struct flow *flow)
{
	struct job *job = admin_state(flow);
	enum err err = flow->err;
	uint64_t done = 0;

	if (err == ERR_LIMIT && !job->without_keywords) {
		job->without_keywords = true;
		return flow_go(flow, PROPOSE);
	}
	if (!err)
		err = count_done(job, flow_result(flow), &done);
	if (err)
		return flow_end(flow, err);
	job->lost_keywords |= job->without_keywords;
	job->messages += done;
	box_at(job, job->at)->messages += done;
	admin_progress_step(flow->owner, SLICE_LIT("messages"), job->messages,
			    0);
	return flow_go(flow, ADVANCE);
}

static struct flow_next advance(struct flow *flow)
{
	struct job *job = admin_state(flow);

	flow_forget_move(flow);
	job->uid = uid_in(job->mail.answer, "reached");
	if (job->uid >= box_at(job, job->at)->last) {
		job->at++;
		job->uid = 0;
	}
	return flow_go(flow, job->at < box_count(job) ? READ : FLOW_DONE);
}

static enum err locate(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);

	return admin_mail_locate(txn, box_at(job, job->at)->id, &job->group);
}

static struct flow_next follow(struct flow *flow)
{
	return flow_read_directory(flow, locate, READ);
}

static const struct flow_step steps[] = {
	[FIND] = { "find the mailboxes", find, THEN(CHECK) },
	[CHECK] = { "check that there are some", check, THEN(READ) },
	[READ] = { "read kept messages", read_page, THEN(CHOOSE),
		   IF_MOVED(FOLLOW) },
	[CHOOSE] = { "choose among them", choose, THEN(PROPOSE, ADVANCE) },
	[PROPOSE] = { "move or destroy them", propose, THEN(COUNT),
		      IF_MOVED(FOLLOW) },
	[COUNT] = { "count them", count, THEN(PROPOSE, ADVANCE), TAKES_ERRORS },
	[ADVANCE] = { "go to the next page", advance, THEN(READ) },
	[FOLLOW] = { "follow the user", follow, THEN(READ) },
};

/* ---- the answer ---- */

static const char *warning_of(const struct admin_call *call)
{
	const struct job *job = call->state;

	if (job->lost_keywords)
		return "some messages are back without their keywords, because "
		       "the mailbox has too many others";
	if (job->action == ACTION_LIST && job->messages > UNEXPUNGE_LIST_MAX)
		return "not all messages are listed; choose fewer with "
		       "--mailbox or --since";
	if (job->messages == 0 && call->node->settings->keep_expunged_ms == 0)
		return "this node does not keep expunged mail; see "
		       "store.keep_expunged in murderd.conf(5)";
	return NULL;
}

static void report(struct admin_call *call)
{
	static const char *const actions[] = { "restore", "list", "purge" };
	const struct job *job = call->state;
	json_t *mailboxes = json_array();

	for (size_t i = 0; i < box_count(job); i++) {
		const struct box *box = box_at(job, i);
		json_t *item;

		if (box->messages == 0)
			continue;
		item = box_json(call, box);
		json_object_set_new(item, "messages",
				    json_integer((json_int_t)box->messages));
		json_array_append_new(mailboxes, item);
	}
	admin_ok(call, json_pack("{s:s, s:I, s:o, s:O*, s:s*}", "action",
				 actions[job->action], "count",
				 (json_int_t)job->messages, "mailboxes",
				 mailboxes, "messages", job->listed, "warning",
				 warning_of(call)));
}

static void end_preview(struct admin_call *call)
{
	const struct job *job = call->state;
	bool purges = job->action == ACTION_PURGE;
	uint64_t messages = 0;

	for (size_t i = 0; i < box_count(job); i++) {
		const struct box *box = box_at(job, i);

		if (box->messages == 0)
			continue;
		messages += box->messages;
		json_object_update_new(
			admin_preview_object(call, box->name, NULL),
			json_pack("{s:I, s:I}", "messages",
				  (json_int_t)box->messages, "bytes",
				  (json_int_t)box->bytes));
	}
	admin_would(call, purges && messages ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "%s %" PRIu64 " expunged message%s",
		    purges ? "destroy" : "bring back", messages,
		    messages == 1 ? "" : "s");
	admin_preview_limit(call, "until_ms", job->until_ms);
	admin_preview_end(call);
}

static void name_other_nodes(struct admin_call *call, uint32_t number)
{
	struct directory_member member;
	struct directory_group group;
	struct buf names = { 0 };
	struct store_txn *txn;

	if (!admin_read(call, 0, &txn))
		return;
	if (!directory_group_find(txn, number, &group))
		group.replica_count = 0;
	for (unsigned i = 0; i < group.replica_count; i++)
		if (group.replicas[i].node != call->node->identity.node &&
		    directory_member_find(txn, group.replicas[i].node, &member))
			buf_printf(&names, "%s%.*s", names.len ? ", " : "",
				   SLICE_FMT(member.name));
	store_end(&txn);
	admin_fail(call, ERR_UNAVAILABLE,
		   "this node has no usable replica of that mail (group %u); "
		   "run the command on one of: %s",
		   number, buf_cstr(&names));
	buf_fini(&names);
}

static void finish(struct admin_call *call)
{
	const struct job *job = call->state;
	struct replica *replica = node_replica(call->node, job->group);
	bool is_out_of_reach = !node_has(call->node, FEATURE_ADMIN_QUERY) &&
			       (!replica || !replica_is_whole(replica));
	enum err err = call->flow.err;
	const char *why = err_text(err);

	if (err == ERR_GONE)
		why = "the mailbox has just been deleted";
	else if (err == ERR_VERSION && is_out_of_reach)
		why = "the mail is no longer on this node";
	if (!err && admin_is_preview(call))
		end_preview(call);
	else if (!err)
		report(call);
	else if (is_out_of_reach && job->messages == 0)
		name_other_nodes(call, job->group);
	else
		admin_fail(call, err,
			   "unexpunge stopped after %" PRIu64
			   " messages: %s; it is safe to run the command again",
			   job->messages, why);
}

/* ---- arguments ---- */

/* Returns what is wrong with them, or NULL. */
static const char *take_arguments(const struct admin_call *call,
				  struct job *job)
{
	const json_t *since = json_object_get(call->args, "since_ms");
	struct slice name = admin_text_or_none(call, "name");
	struct slice ids = admin_text_or_none(call, "id");
	bool lists = admin_text_or_none(call, "list").len > 0;
	bool purges = admin_text_or_none(call, "purge").len > 0;

	if (name.len == 0 && admin_text_or_none(call, "user").len == 0)
		return "give --user NAME, or --mailbox with an internal name";
	if (lists && purges)
		return "give either --list or --purge, not both";
	if (since && (!json_is_integer(since) || json_integer_value(since) < 0))
		return "\"since_ms\" is not a time";
	if (ids.data && name.len == 0)
		return "--id needs --mailbox: each mailbox has its own ids";
	if (ids.data && (uidset_parse(&job->ids, ids, UNEXPUNGE_RANGES_MAX) ||
			 job->ids.count == 0))
		return "--id takes ids from --list, such as 7 or 3,10:20";
	if (json_is_true(json_object_get(call->args, "as_owner")))
		job->owner = admin_text_or_none(call, "user");
	job->since_ms = (uint64_t)json_integer_value(since);
	job->until_ms =
		admin_is_preview(call) ? node_time_ms(call->node) : UINT64_MAX;
	if (json_object_get(call->args, "until_ms"))
		job->until_ms = number_in(call->args, "until_ms");
	job->action = lists    ? ACTION_LIST
		      : purges ? ACTION_PURGE
			       : ACTION_RESTORE;
	job->listed = lists ? json_array() : NULL;
	return NULL;
}

/* admin_folder_resolve has made the directory current. */
void admin_unexpunge(struct admin_call *call)
{
	struct job *job = mem_zalloc(1, sizeof(*job));
	const char *fault = take_arguments(call, job);

	job->mail.query.handler = &admin_query;
	call->state = job;
	call->fini = job_fini;
	if (fault)
		admin_fail(call, ERR_INVALID, "%s", fault);
	else
		admin_start(call, steps, ARRAY_LEN(steps), finish);
}
