/*
 * The passes of reparse.h, over one group or mailbox at a time:
 *
 *   rest -> find and parse on a worker -> propose a full batch -> rest ...
 *
 * Users may move a message behind a pass, so only a pass that finds nothing
 * marks the group as finished.
 */
#include "server/protocols/imap/reparse.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup_structures.h"
#include "io/clock.h"
#include "mail/structure.h"
#include "node/bodies/inspection.h"
#include "node/settings/new_defaults.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/ops/op_read.h"

#define ROUND_MS 60000   /* between rounds over the groups */
#define RETRY_MS 3600000 /* the same after a failure */
#define REST_FACTOR 3    /* times as long as the work before it */
#define REST_MAX_MS 1000
#define BATCH_BYTES (COMMAND_MAX / 4) /* of structures; one more must fit */
#define PROGRESS_MESSAGES 100000      /* between log lines */

/* What a cached structure needs. */
enum repair_kind {
	REPAIR_NONE,
	REPAIR_PARTS,
	REPAIR_ID_FORM,
};

struct pass {
	struct node_group *group; /* NULL: none is under way */
	struct mailgroup_structure at;
	enum repair_kind repair; /* of `at` */
	struct buf old;          /* its structure */
	uint64_t mailbox; /* that gets id forms; 0: the group gets parts */
	bool ended;
	bool failed; /* a row or a body could not be read */
	uint64_t parsed;
	uint64_t worked_ms; /* in the last slice */

	struct mailgroup_structure batch[MAILGROUP_STRUCTURES_MAX];
	size_t count;
	size_t bytes;
	struct arena arena; /* of the batch */
};

struct reparse {
	struct node *node;
	struct timer timer;
	struct task task;
	struct proposal proposal;
	bool busy;
	bool stopped;
	bool failed;    /* in this round */
	unsigned place; /* of the round's last group in node->groups */
	unsigned slot;  /* the next one in mail_service.lacking_ids */
	struct pass pass;
};

static bool read_begin(struct replica *replica, struct store_txn **txn_r)
{
	struct store_env *env = replica ? replica_env(replica) : NULL;

	return env && !store_read_begin(env, txn_r);
}

static bool is_whole(const struct node_group *group)
{
	return group->replica && replica_is_whole(group->replica) &&
	       !group->node->is_witness;
}

static bool is_led_here(const struct node_group *group)
{
	struct replica_status status;

	if (!is_whole(group))
		return false;
	replica_get_status(group->replica, &status);
	return status.leader;
}

/* Any replica may have served the search, so it need not lead. */
static bool may_continue(const struct pass *pass)
{
	return pass->mailbox ? is_whole(pass->group) : is_led_here(pass->group);
}

static bool batch_is_ready(const struct pass *pass)
{
	return pass->ended || pass->count == MAILGROUP_STRUCTURES_MAX ||
	       pass->bytes >= BATCH_BYTES;
}

/* ---- on a worker ---- */

static enum repair_kind repair_of(const struct pass *pass)
{
	enum repair_kind repair = REPAIR_NONE;
	struct arena arena = { 0 };
	const struct mime_part *root;

	if (!mail_structure_decode(pass->at.structure, &arena, &root)) {
		if (mail_structure_may_lack_parts(root))
			repair = REPAIR_PARTS;
		else if (root->envelope->id_form == MAIL_ID_UNKNOWN &&
			 pass->mailbox)
			repair = REPAIR_ID_FORM;
	}
	arena_fini(&arena);
	return repair;
}

static void find(struct pass *pass, uint64_t end_ms)
{
	struct store_txn *txn;

	if (!read_begin(pass->group->replica, &txn)) {
		pass->ended = pass->failed = true;
		return;
	}
	do {
		pass->ended =
			!mailgroup_structure_next(txn, &pass->at) ||
			(pass->mailbox && pass->at.mailbox != pass->mailbox);
		pass->repair = pass->ended ? REPAIR_NONE : repair_of(pass);
	} while (!pass->ended && pass->repair == REPAIR_NONE &&
		 clock_mono_ms(io_clock()) < end_ms);
	buf_clear(&pass->old);
	buf_add_slice(&pass->old, pass->at.structure);
	pass->at.structure = SLICE_NONE;
	pass->failed |= store_txn_error(txn) != ERR_NONE;
	store_end(&txn);
}

static void add_to_batch(struct pass *pass, struct slice structure)
{
	struct mailgroup_structure item = pass->at;

	if (structure.len <= MAILGROUP_STRUCTURE_MAX)
		item.structure = arena_slice(&pass->arena, structure);
	pass->batch[pass->count++] = item;
	pass->bytes += item.structure.len;
	if (++pass->parsed % PROGRESS_MESSAGES == 0)
		LOG_INFO("group %u: parsed %" PRIu64 " older messages so far",
			 pass->group->number, pass->parsed);
}

static void parse(struct pass *pass, struct body_store *bodies)
{
	struct buf made = { 0 };

	if (structure_make(bodies, &pass->at.hash, pass->at.mailbox,
			   pass->at.uid, &made))
		pass->failed = true;
	else
		add_to_batch(pass, buf_slice(&made));
	pass->repair = REPAIR_NONE;
	buf_fini(&made);
}

/* MAIL_ID_UNKNOWN: the header cannot be read. */
static enum mail_id_form read_id_form(const struct pass *pass,
				      struct body_store *bodies,
				      struct arena *arena)
{
	const struct inspection how = { .bodies = bodies };
	struct inspected header = { .hash = pass->at.hash,
				    .detail = INSPECT_ID_FORM,
				    .mailbox = pass->at.mailbox,
				    .uid = pass->at.uid };
	const struct mime_part *root, *parsed;
	struct buf made = { 0 };
	enum err err;

	if (mail_structure_decode(buf_slice(&pass->old), arena, &root))
		return MAIL_ID_UNKNOWN;
	if (root->body_begin == 0 || root->body_begin > MIME_HEADER_MAX)
		return MAIL_ID_IRREGULAR;
	header.size = root->body_begin;
	err = inspection_parse(&how, &header, &made);
	if (err)
		return err == ERR_CANNOT ? MAIL_ID_IRREGULAR : MAIL_ID_UNKNOWN;
	arena_adopt(arena, made.data, made.len);
	return !mail_structure_decode(buf_slice(&made), arena, &parsed) &&
			       slice_eq(parsed->envelope->message_id,
					root->envelope->message_id)
		       ? parsed->envelope->id_form
		       : MAIL_ID_IRREGULAR;
}

static void add_id_form(struct pass *pass, struct body_store *bodies)
{
	struct arena arena = { 0 };
	enum mail_id_form form = read_id_form(pass, bodies, &arena);

	arena_fini(&arena);
	pass->repair = REPAIR_NONE;
	if (form == MAIL_ID_UNKNOWN) {
		pass->failed = true;
		return;
	}
	mail_structure_set_id_form(&pass->old, form);
	add_to_batch(pass, buf_slice(&pass->old));
}

static void worked(struct task *task);

static void work(struct task *task)
{
	struct reparse *reparse = container_of(task, struct reparse, task);
	struct pass *pass = &reparse->pass;
	uint64_t start_ms = clock_mono_ms(io_clock());
	uint64_t end_ms = start_ms + WORKER_SLICE_MS;

	do {
		if (pass->repair == REPAIR_PARTS)
			parse(pass, reparse->node->bodies);
		else if (pass->repair == REPAIR_ID_FORM)
			add_id_form(pass, reparse->node->bodies);
		else
			find(pass, end_ms);
		pass->worked_ms = clock_mono_ms(io_clock()) - start_ms;
	} while (!batch_is_ready(pass) && pass->worked_ms < WORKER_SLICE_MS);
	task_post(io_loop_executor(reparse->node->main), task, worked);
}

/* ---- on the main loop ---- */

static void rest(struct reparse *reparse)
{
	uint64_t ms = REST_FACTOR * reparse->pass.worked_ms;

	reparse->busy = false;
	if (!reparse->stopped)
		timer_set(io_loop_timers(reparse->node->main), &reparse->timer,
			  ms < REST_MAX_MS ? ms : REST_MAX_MS);
}

static void pass_end(struct pass *pass)
{
	arena_fini(&pass->arena);
	buf_fini(&pass->old);
	*pass = (struct pass){ .group = NULL };
}

static bool found_nothing(const struct pass *pass)
{
	return pass->ended && !pass->failed && !pass->mailbox &&
	       pass->parsed == 0;
}

static void proposed(struct proposal *proposal)
{
	struct reparse *reparse = proposal->owner;
	struct pass *pass = &reparse->pass;

	pass->failed |= proposal->err != ERR_NONE;
	reparse->failed |= pass->failed && !pass->mailbox;
	if (pass->mailbox && pass->ended && !pass->failed)
		LOG_INFO("group %u: cached the Message-IDs of mailbox %" PRIu64,
			 pass->group->number, pass->mailbox);
	if (found_nothing(pass))
		LOG_INFO("group %u: all MIME structures are up to date",
			 pass->group->number);
	if (proposal->err || pass->ended)
		pass_end(pass);
	proposal_fini(proposal);
	rest(reparse);
}

static void propose(struct reparse *reparse)
{
	struct proposal *proposal = &reparse->proposal;
	struct pass *pass = &reparse->pass;
	const struct mailgroup_structures command = { pass->batch, pass->count,
						      found_nothing(pass) };
	enum err err;

	proposal_init(proposal, io_loop_executor(reparse->node->main), reparse);
	proposal->kind = MAILGROUP_STRUCTURES;
	proposal->version = MAILGROUP_COMMAND_VERSION;
	err = mailgroup_structures_encode(&command, &proposal->body);
	MUST(!err);
	arena_clear(&pass->arena);
	pass->count = pass->bytes = 0;
	replica_propose(pass->group->replica, proposal, proposed);
}

static void worked(struct task *task)
{
	struct reparse *reparse = container_of(task, struct reparse, task);

	if (reparse->stopped || !may_continue(&reparse->pass))
		pass_end(&reparse->pass);
	if (batch_is_ready(&reparse->pass))
		propose(reparse);
	else
		rest(reparse);
}

static bool is_upgraded(const struct node *node)
{
	uint32_t level = mailgroup_command_level(MAILGROUP_STRUCTURES);
	struct store_txn *txn;
	bool is_new;

	if (node_feature_level(node) < level || !node_read_begin(node, 0, &txn))
		return false;
	is_new = new_defaults_apply(txn, level);
	return node_read_end(&txn) && !is_new;
}

/* NULL: this round has no further group. */
static struct node_group *next_group(struct reparse *reparse)
{
	while (++reparse->place < reparse->node->group_count) {
		struct node_group *group =
			node_group(reparse->node, reparse->place);
		struct store_txn *txn;
		bool is_current;

		if (!is_led_here(group) || !read_begin(group->replica, &txn))
			continue;
		is_current = mailgroup_structures_are_current(txn);
		store_end(&txn);
		if (!is_current)
			return group;
	}
	return NULL;
}

/* NULL: the mailbox is deleted, or has no replica here. */
static struct node_group *group_of(struct node *node, uint64_t id)
{
	struct directory_mailbox mailbox;
	struct node_group *group = NULL;
	struct store_txn *txn;

	if (!read_begin(node_directory(node), &txn))
		return NULL;
	if (directory_mailbox_find_id(txn, id, &mailbox))
		group = node_group_find(node, mailbox.group);
	store_end(&txn);
	return group && is_whole(group) ? group : NULL;
}

static void begin_next_mailbox(struct reparse *reparse)
{
	struct mail_service *mail = reparse->node->server->mail;
	struct pass *pass = &reparse->pass;

	while (!pass->group && reparse->slot < MAIL_LACKING_IDS_MAX) {
		uint64_t id =
			atomic_exchange(&mail->lacking_ids[reparse->slot++], 0);

		pass->group = id ? group_of(reparse->node, id) : NULL;
		if (pass->group)
			pass->mailbox = pass->at.mailbox = id;
	}
}

static void await_round(struct reparse *reparse)
{
	timer_set(io_loop_timers(reparse->node->main), &reparse->timer,
		  reparse->failed ? RETRY_MS
				  : TUNED(reparse_round_ms, ROUND_MS));
	reparse->place = 0; /* the directory */
	reparse->slot = 0;
	reparse->failed = false;
}

static void fired(struct timer *timer)
{
	struct reparse *reparse = container_of(timer, struct reparse, timer);

	if (!reparse->pass.group && is_upgraded(reparse->node))
		reparse->pass.group = next_group(reparse);
	if (!reparse->pass.group && node_has(reparse->node, FEATURE_ID_FORM))
		begin_next_mailbox(reparse);
	reparse->busy = reparse->pass.group != NULL;
	if (reparse->busy)
		task_post(io_pool_executor(reparse->node->pool), &reparse->task,
			  work);
	else
		await_round(reparse);
}

struct reparse *reparse_new(struct node *node)
{
	struct reparse *reparse = mem_zalloc(1, sizeof(*reparse));

	reparse->node = node;
	timer_init(&reparse->timer, fired);
	await_round(reparse);
	return reparse;
}

void reparse_stop(struct reparse *reparse)
{
	reparse->stopped = true;
	timer_stop(io_loop_timers(reparse->node->main), &reparse->timer);
}

bool reparse_is_busy(const struct reparse *reparse)
{
	return reparse->busy;
}

void reparse_free(struct reparse **reparsep)
{
	reparse_stop(*reparsep);
	pass_end(&(*reparsep)->pass);
	mem_free(*reparsep);
	*reparsep = NULL;
}
