/*
 * unexpunge: lists, brings back or destroys kept messages (mailgroup_kept.h).
 *
 *   MAILBOXES (worker) -> read index of their group -> CHOOSE a batch (worker)
 *     -> MOVE it back, or EXPUNGE it for good -> CHOOSE ... -> the answer
 *
 * A message leaves the kept mailbox in the command that brings it back, so an
 * interrupted request can be repeated without making duplicates.
 */
#include <inttypes.h>

#include "base/mem.h"
#include "base/printable.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_move.h"
#include "mail/structure.h"
#include "mail/word.h"
#include "server/admin/admin_call.h"
#include "server/admin/mailboxes/admin_folder.h"

#define UNEXPUNGE_TEXT_MAX 500    /* bytes of a listed subject or address */
#define UNEXPUNGE_RANGES_MAX 1000 /* of --id */

enum action {
	ACTION_RESTORE,
	ACTION_LIST,
	ACTION_PURGE,
};

struct box {
	struct slice name;
	uint64_t id;
	uint64_t root;
	uint32_t last;     /* later expunges are left alone; 0: not yet known */
	uint64_t messages; /* done */
};

struct job {
	enum action action;
	uint64_t since_ms;
	struct uidset ids; /* empty: all */

	struct arena arena;
	struct buf boxes; /* struct box */
	uint32_t group;
	enum err err; /* of a worker */

	size_t at;    /* the box in hand */
	uint32_t uid; /* the last one seen there */
	struct uidset batch;
	bool without_keywords; /* the mailbox has no room for them */
	bool lost_keywords;
	uint64_t messages; /* done, in all boxes */
	json_t *listed;
	struct mail_charsets charsets;
};

static void choose(struct admin_call *call);

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	uidset_fini(&job->ids);
	uidset_fini(&job->batch);
	arena_fini(&job->arena);
	buf_fini(&job->boxes);
	json_decref(job->listed);
	mail_charsets_fini(&job->charsets);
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

static void finish(struct admin_call *call)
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

static void fail(struct admin_call *call, enum err err)
{
	const struct job *job = call->state;

	admin_fail(call, err,
		   "unexpunge stopped after %" PRIu64
		   " messages: %s; it is safe to run the command again",
		   job->messages,
		   err == ERR_MOVED ? "the user is being moved to another group"
		   : err == ERR_GONE ? "the mailbox has just been deleted"
				     : err_text(err));
}

/* ---- MOVE, or EXPUNGE ---- */

static void propose(struct admin_call *call);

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

static void answered(struct proposal *proposal)
{
	struct admin_call *call = proposal->owner;
	struct job *job = call->state;
	enum err err = proposal->err;
	uint64_t count = 0;

	if (err == ERR_LIMIT && !job->without_keywords) {
		job->without_keywords = true;
		propose(call);
		return;
	}
	if (!err)
		err = count_done(job, buf_slice(&proposal->result), &count);
	if (err) {
		fail(call, err);
		return;
	}
	job->lost_keywords |= job->without_keywords;
	job->without_keywords = false;
	job->messages += count;
	box_at(job, job->at)->messages += count;
	admin_progress_step(call, SLICE_LIT("messages"), job->messages, 0);
	choose(call);
}

/* No quota applies: the administrator wants this mail back. */
static void propose(struct admin_call *call)
{
	const struct job *job = call->state;
	const struct box *box = box_at(job, job->at);
	const struct mailgroup_expunge purge = {
		.mailbox = mailgroup_kept_id(box->id),
		.uids = job->batch,
	};
	const struct mailgroup_copy move = {
		.source = purge.mailbox,
		.target = { .mailbox = box->id, .root = box->root },
		.move = true,
		.uids = job->batch,
		.left_out = { .flags = MAILGROUP_DELETED,
			      .keywords = job->without_keywords },
	};
	struct proposer *proposer = node_proposer(call->node, job->group);
	bool purges = job->action == ACTION_PURGE;
	enum err err =
		purges ? mailgroup_expunge_encode(&purge, admin_body(call))
		       : mailgroup_copy_encode(&move, admin_body(call));

	if (err || !proposer) {
		fail(call, err ? err : ERR_UNAVAILABLE);
		return;
	}
	call->proposal.kind = purges ? MAILGROUP_EXPUNGE : MAILGROUP_COPY;
	call->proposal.version = MAILGROUP_COMMAND_VERSION;
	proposer_propose(proposer, &call->proposal, answered);
}

/* ---- CHOOSE, on a worker ---- */

/* Headers may have any bytes, and JSON needs UTF-8. Clears `text`. */
static void set_text(json_t *item, const char *key, struct buf *text)
{
	size_t len =
		text->len < UNEXPUNGE_TEXT_MAX ? text->len : UNEXPUNGE_TEXT_MAX;
	struct buf shown = { 0 };

	printable_add(slice_first(buf_slice(text), len), &shown);
	json_object_set_new(item, key, admin_string(buf_slice(&shown)));
	buf_fini(&shown);
	buf_clear(text);
}

/* A message whose structure is too large to be cached has neither key. */
static void add_envelope(struct job *job, struct slice structure, json_t *item)
{
	const struct mail_envelope *envelope;
	const struct mime_part *root;
	struct arena arena = { 0 };
	struct buf text = { 0 };

	if (structure.len > 0 &&
	    !mail_structure_decode(structure, &arena, &root)) {
		envelope = root->envelope;
		if (envelope->from) {
			buf_add_slice(&text, envelope->from->mailbox);
			buf_add_octet(&text, '@');
			buf_add_slice(&text, envelope->from->host);
		}
		set_text(item, "from", &text);
		mail_word_decode(envelope->subject, &job->charsets, &text);
		set_text(item, "subject", &text);
	}
	buf_fini(&text);
	arena_fini(&arena);
}

static void list_message(struct admin_call *call, struct box *box,
			 const struct mailgroup_row *row)
{
	struct job *job = call->state;
	json_t *item;

	box->messages++;
	if (job->messages++ >= UNEXPUNGE_LIST_MAX)
		return;
	item = box_json(call, box);
	json_object_set_new(item, "id", json_integer(row->uid));
	json_object_set_new(item, "expunged_ms",
			    json_integer((json_int_t)row->saved_ms));
	json_object_set_new(item, "bytes", json_integer((json_int_t)row->size));
	add_envelope(job, row->structure, item);
	json_array_append_new(job->listed, item);
}

/* Looks at up to MAILGROUP_ROWS_MAX messages. False: none was left. */
static bool choose_in_box(struct admin_call *call, struct store_txn *txn,
			  struct box *box)
{
	struct job *job = call->state;
	uint64_t kept = mailgroup_kept_id(box->id);
	struct mailgroup_status status;
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	unsigned rows = 0;

	mailgroup_status_get(txn, kept, 0, &status);
	if (box->last == 0)
		box->last = status.uidnext - 1;
	if (status.exists == 0 || job->uid >= box->last)
		return false;
	mailgroup_walk_begin(&walk, txn, kept, 0, job->uid + 1, box->last,
			     MAILGROUP_FIXED);
	for (; rows < MAILGROUP_ROWS_MAX && mailgroup_walk_next(&walk, &row);
	     rows++) {
		job->uid = row.uid;
		if (row.saved_ms < job->since_ms ||
		    (job->ids.count > 0 && !uidset_has(&job->ids, row.uid)))
			continue;
		if (job->action == ACTION_LIST)
			list_message(call, box, &row);
		else
			uidset_add(&job->batch, row.uid, row.uid);
	}
	mailgroup_walk_end(&walk);
	return rows > 0;
}

static void choose_batch(struct admin_call *call)
{
	struct job *job = call->state;
	struct replica *replica = node_replica(call->node, job->group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct store_txn *txn;

	uidset_clear(&job->batch);
	job->err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;
	if (job->err)
		return;
	for (; job->at < box_count(job); job->at++, job->uid = 0) {
		struct box *box = box_at(job, job->at);

		if (mailgroup_is_absent(txn, box->id))
			job->err = ERR_MOVED;
		if (job->err || choose_in_box(call, txn, box))
			break;
	}
	if (!job->err)
		job->err = store_txn_error(txn);
	store_end(&txn);
}

static void chosen(struct admin_call *call)
{
	const struct job *job = call->state;

	if (job->err)
		fail(call, job->err);
	else if (job->at == box_count(job))
		finish(call);
	else if (job->batch.count > 0)
		propose(call);
	else
		choose(call);
}

static void choose(struct admin_call *call)
{
	if (call->node->stopping || admin_is_gone(call))
		fail(call, ERR_UNAVAILABLE);
	else
		admin_on_pool(call, choose_batch, chosen);
}

/* ---- MAILBOXES ---- */

static void add_box(struct job *job, const struct directory_mailbox *mailbox)
{
	struct box box = { .id = mailbox->id, .root = mailbox->root };

	if (mailbox->group == 0)
		return;
	box.name = arena_slice(&job->arena, mailbox->name);
	job->group = mailbox->group;
	buf_add(&job->boxes, &box, sizeof(box));
}

static void add_tree(struct job *job, struct store_txn *txn, struct slice user)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };

	names_add_inbox(user, &name);
	if (directory_mailbox_find(txn, buf_slice(&name), &mailbox))
		add_box(job, &mailbox);
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&name), SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		if (!names_is_collection(mailbox.name))
			add_box(job, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&name);
}

/* On a worker. */
static void find_boxes(struct admin_call *call)
{
	struct job *job = call->state;
	struct store_env *env = replica_env(node_directory(call->node));
	struct slice name = admin_text_or_none(call, "name");
	struct directory_mailbox mailbox;
	struct store_txn *txn;

	job->err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;
	if (job->err)
		return;
	if (name.len == 0)
		add_tree(job, txn, admin_text_or_none(call, "user"));
	else if (directory_mailbox_find(txn, name, &mailbox))
		add_box(job, &mailbox);
	job->err = store_txn_error(txn);
	store_end(&txn);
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

static void boxes_found(struct admin_call *call)
{
	const struct job *job = call->state;
	struct slice name = admin_text_or_none(call, "name");
	struct replica *replica = node_replica(call->node, job->group);

	if (job->err)
		fail(call, job->err);
	else if (box_count(job) == 0 && name.len > 0)
		admin_fail(call, ERR_NOTFOUND,
			   "no mailbox \"%.*s\" in this cluster; if it was "
			   "deleted, run `murderctl mailbox undelete` first",
			   SLICE_FMT(name));
	else if (box_count(job) == 0)
		admin_fail(call, ERR_NOTFOUND,
			   "the user has no mailboxes in this cluster");
	else if (!replica || !replica_is_whole(replica))
		name_other_nodes(call, job->group);
	else
		admin_read_index(call, job->group, choose);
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
	job->since_ms = (uint64_t)json_integer_value(since);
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

	call->state = job;
	call->fini = job_fini;
	if (fault)
		admin_fail(call, ERR_INVALID, "%s", fault);
	else
		admin_on_pool(call, find_boxes, boxes_found);
}
