/*
 * The passes of reparse.h, over one group or mailbox at a time:
 *
 *   rest -> find and parse on a worker -> propose a full batch -> rest ...
 *
 * Users may move a message behind a pass, so only a pass that finds no lacking
 * parts marks the group as finished. Fields that it has missed are added when
 * their mailbox is used. A pass that cannot read a message is repeated later.
 */
#include "upgrade/structures/reparse.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup_structures.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "io/clock.h"
#include "io/crash/crashes.h"
#include "mail/listed_fields.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/ops/op_read.h"
#include "upgrade/defaults/created.h"

#define ROUND_MS 60000   /* between rounds over the groups */
#define RETRY_MS 3600000 /* the same after a failure; it doubles */
#define RETRY_MAX_MS (UINT64_C(30) * 24 * RETRY_MS)
#define REST_FACTOR 3 /* times as long as the work before it */
#define REST_MAX_MS 1000
#define FILL_PERCENT_MAX 70           /* of the map; the rest is left to mail */
#define BATCH_BYTES (COMMAND_MAX / 4) /* of structures; one more must fit */
#define PROGRESS_MESSAGES 100000      /* between log lines */

/* What a cached structure needs. */
enum repair_kind {
	REPAIR_NONE,
	REPAIR_PARTS,
	REPAIR_FIELDS,
};

struct pass {
	struct node_group *group; /* NULL: none is under way */
	struct mailgroup_structure at;
	enum repair_kind repair; /* of `at` */
	struct buf old;          /* its structure */
	uint64_t mailbox;        /* 0: the whole group */
	bool may_fetch; /* its body is placed, and was not fetched yet */
	bool must_fetch;
	bool adds_fields;
	bool ended;
	enum err err;    /* the first failure */
	uint64_t unread; /* messages that were skipped */
	struct mailgroup_structure first_unread;
	bool parsed; /* a structure may have lacked parts */
	uint64_t updated;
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
	struct courier_fetch fetch;
	bool busy;
	bool stopped;
	bool failed;           /* in this round */
	unsigned place;        /* of the round's last group in node->groups */
	unsigned slot;         /* the next one in mail_service.outdated */
	uint64_t groups_at_ms; /* when the next round over them may begin */
	uint64_t slots_at_ms;  /* likewise */
	uint64_t retry_ms;
	uint64_t warns_at_ms; /* of the next mailbox that fails */
	struct pass of_group; /* waits for the other */
	struct pass of_mailbox;
	struct pass *pass; /* the one that is at work */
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

/* Longer rows split their pages, which only a compaction fills again. */
static bool has_room(const struct node_group *group)
{
	struct store_env *env =
		is_whole(group) ? replica_env(group->replica) : NULL;
	struct replica_status status;
	uint64_t used;
	uint64_t size;

	if (!env)
		return false;
	replica_get_status(group->replica, &status);
	store_env_fill(env, &used, &size);
	return !status.full &&
	       used <= size / 100 *
			       TUNED(reparse_fill_percent, FILL_PERCENT_MAX);
}

/* Any replica may have served the client, so it need not lead. */
static bool may_continue(const struct pass *pass)
{
	if (pass->adds_fields && !has_room(pass->group))
		return false;
	return pass->mailbox ? is_whole(pass->group) : is_led_here(pass->group);
}

static bool batch_is_ready(const struct pass *pass)
{
	return pass->ended || pass->count == MAILGROUP_STRUCTURES_MAX ||
	       pass->bytes >= BATCH_BYTES;
}

static void note_failure(struct pass *pass, enum err err)
{
	if (!pass->err)
		pass->err = err;
}

/* ---- on a worker ---- */

static bool needs_header(const struct pass *pass, struct slice structure)
{
	return pass->adds_fields && mail_structure_lacks_fields(structure);
}

static enum repair_kind repair_of(const struct pass *pass)
{
	enum repair_kind repair = REPAIR_NONE;
	struct arena arena = { 0 };
	const struct mime_part *root;

	if (!mail_structure_decode(pass->at.structure, &arena, &root)) {
		if (mail_structure_may_lack_parts(root))
			repair = REPAIR_PARTS;
		else if (needs_header(pass, pass->at.structure))
			repair = REPAIR_FIELDS;
	}
	arena_fini(&arena);
	return repair;
}

static void find(struct pass *pass, uint64_t end_ms)
{
	struct store_txn *txn;

	if (!read_begin(pass->group->replica, &txn)) {
		pass->ended = true;
		note_failure(pass, ERR_UNAVAILABLE);
		return;
	}
	do {
		pass->ended =
			!mailgroup_structure_next(txn, &pass->at) ||
			(pass->mailbox && pass->at.mailbox != pass->mailbox);
		pass->repair = pass->ended ? REPAIR_NONE : repair_of(pass);
	} while (!pass->ended && pass->repair == REPAIR_NONE &&
		 clock_mono_ms(io_clock()) < end_ms);
	pass->may_fetch = pass->repair != REPAIR_NONE &&
			  mailgroup_is_placed(txn, &pass->at.hash);
	buf_clear(&pass->old);
	buf_add_slice(&pass->old, pass->at.structure);
	pass->at.structure = SLICE_NONE;
	note_failure(pass, store_txn_error(txn));
	store_end(&txn);
}

static void add_to_batch(struct pass *pass, struct slice structure)
{
	struct mailgroup_structure item = pass->at;

	if (structure.len <= MAILGROUP_STRUCTURE_MAX)
		item.structure = arena_slice(&pass->arena, structure);
	pass->batch[pass->count++] = item;
	pass->bytes += item.structure.len;
	if (++pass->updated % PROGRESS_MESSAGES == 0)
		LOG_INFO("group %u: updated %" PRIu64 " older messages so far",
			 pass->group->number, pass->updated);
}

static void skip_message(struct pass *pass, enum err err)
{
	note_failure(pass, err);
	if (pass->unread++ == 0)
		pass->first_unread = pass->at;
}

/*
 * Completes `structure`, which is that of `at`. This only cuts and copies, so
 * it needs no sandbox, where another message could falsify the result.
 */
static enum err complete(const struct pass *pass, struct body_store *bodies,
			 struct buf *structure)
{
	const struct in_hand work = {
		.task = "listing header fields",
		.subject = { .key = in_hand_key(&pass->at.hash),
			     .mailbox = pass->at.mailbox,
			     .uid = pass->at.uid },
	};
	struct in_hand outer = in_hand_set(work);
	const struct mime_part *root;
	struct arena arena = { 0 };
	struct buf header = { 0 };
	enum err err =
		mail_structure_decode(buf_slice(structure), &arena, &root);

	if (!err && root->body_begin > 0 &&
	    root->body_begin <= MAIL_LISTED_HEADER_MAX &&
	    !crashes_set_aside(&work)) {
		size_t len = (size_t)root->body_begin;

		err = body_read(bodies, &pass->at.hash, 0,
				buf_reserve(&header, len), len, &header.len);
	}
	if (!err)
		mail_listed_add(structure, root, buf_slice(&header));
	buf_fini(&header);
	arena_fini(&arena);
	(void)in_hand_set(outer);
	return err;
}

/* The structure of `at` is in `old`. */
static void repair_message(struct pass *pass, struct body_store *bodies)
{
	enum err err = ERR_NONE;

	if (pass->repair == REPAIR_PARTS) {
		pass->parsed = true;
		buf_clear(&pass->old);
		err = structure_make(bodies, &pass->at.hash, pass->at.mailbox,
				     pass->at.uid, &pass->old);
	}
	if (!err && needs_header(pass, buf_slice(&pass->old)))
		err = complete(pass, bodies, &pass->old);
	pass->must_fetch = pass->may_fetch && courier_can_fetch(err);
	if (pass->must_fetch)
		return;
	if (err)
		skip_message(pass, err);
	else
		add_to_batch(pass, buf_slice(&pass->old));
	pass->repair = REPAIR_NONE;
}

static void worked(struct task *task);

static void work(struct task *task)
{
	struct reparse *reparse = container_of(task, struct reparse, task);
	struct pass *pass = reparse->pass;
	uint64_t start_ms = clock_mono_ms(io_clock());
	uint64_t end_ms = start_ms + WORKER_SLICE_MS;

	do {
		if (pass->repair != REPAIR_NONE)
			repair_message(pass, reparse->node->bodies);
		else
			find(pass, end_ms);
		pass->worked_ms = clock_mono_ms(io_clock()) - start_ms;
	} while (!batch_is_ready(pass) && !pass->must_fetch &&
		 pass->worked_ms < WORKER_SLICE_MS);
	task_post(io_loop_executor(reparse->node->main), task, worked);
}

/* ---- on the main loop ---- */

static void rest(struct reparse *reparse)
{
	uint64_t ms = REST_FACTOR * reparse->pass->worked_ms;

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

static uint64_t now_ms(const struct reparse *reparse)
{
	return clock_mono_ms(io_loop_clock(reparse->node->main));
}

static enum mailgroup_structures_state reached(const struct pass *pass)
{
	if (!pass->ended || pass->err || pass->mailbox || pass->parsed)
		return MAILGROUP_STRUCTURES_UNKNOWN;
	return pass->adds_fields ? MAILGROUP_STRUCTURES_FIELDS
				 : MAILGROUP_STRUCTURES_PARTS;
}

/* A mailbox fails again after each use, so few of those are reported. */
static void report_failure(struct reparse *reparse, const struct pass *pass)
{
	if (pass->mailbox && now_ms(reparse) < reparse->warns_at_ms)
		return;
	if (pass->mailbox)
		reparse->warns_at_ms = now_ms(reparse) + RETRY_MS;
	if (pass->unread > 0)
		LOG_WARN("group %u: cannot update the MIME structures of "
			 "%" PRIu64 " messages, such as UID %u of mailbox "
			 "%" PRIu64 ": %s; the node tries again later. If this "
			 "recurs, run `murderctl verify`",
			 pass->group->number, pass->unread,
			 pass->first_unread.uid, pass->first_unread.mailbox,
			 err_text(pass->err));
	else
		LOG_INFO("group %u: the update of MIME structures is "
			 "postponed: %s",
			 pass->group->number, err_text(pass->err));
}

static void end_batch(struct reparse *reparse, enum err err)
{
	struct pass *pass = reparse->pass;

	note_failure(pass, err);
	reparse->failed |= pass->err && !pass->mailbox;
	if (pass->err && (err || pass->ended))
		report_failure(reparse, pass);
	if (pass->mailbox && pass->ended && !pass->err && pass->updated > 0)
		LOG_INFO("group %u: cached the header fields of mailbox "
			 "%" PRIu64,
			 pass->group->number, pass->mailbox);
	if (reached(pass) != MAILGROUP_STRUCTURES_UNKNOWN) {
		LOG_INFO("group %u: all MIME structures are up to date",
			 pass->group->number);
		reparse->retry_ms = RETRY_MS;
	}
	if (err || pass->ended)
		pass_end(pass);
	rest(reparse);
}

static void proposed(struct proposal *proposal)
{
	enum err err = proposal->err;
	struct reparse *reparse = proposal->owner;

	proposal_fini(proposal);
	end_batch(reparse, err);
}

static void propose(struct reparse *reparse)
{
	struct proposal *proposal = &reparse->proposal;
	struct pass *pass = reparse->pass;
	const struct mailgroup_structures command = { pass->batch, pass->count,
						      (uint8_t)reached(pass) };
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

/* During an outage, each further message would only wait and fail too. */
static void fetched(struct courier_fetch *fetch)
{
	struct reparse *reparse = fetch->owner;
	struct pass *pass = reparse->pass;

	pass->may_fetch = pass->must_fetch = false;
	if (fetch->err && !courier_can_fetch(fetch->err)) {
		note_failure(pass, fetch->err);
		pass->ended = true;
	}
	worked(&reparse->task);
}

static void fetch_body(struct reparse *reparse)
{
	reparse->fetch = (struct courier_fetch){
		.home = io_loop_executor(reparse->node->main),
		.owner = reparse,
		.hash = reparse->pass->at.hash,
		.group = reparse->pass->group->number,
		.to_read = true,
	};
	courier_fetch(reparse->node->courier, &reparse->fetch, fetched);
}

static void worked(struct task *task)
{
	struct reparse *reparse = container_of(task, struct reparse, task);
	struct pass *pass = reparse->pass;

	if (reparse->stopped || !may_continue(pass))
		pass_end(pass);
	if (pass->must_fetch)
		fetch_body(reparse);
	else if (!batch_is_ready(pass))
		rest(reparse);
	else if (pass->count > 0 ||
		 reached(pass) != MAILGROUP_STRUCTURES_UNKNOWN)
		propose(reparse);
	else
		end_batch(reparse, ERR_NONE);
}

/* Whether the cluster was created below this level. */
static bool is_upgraded_to(const struct node *node, uint32_t level)
{
	struct store_txn *txn;
	bool is_new;

	if (!node_read_begin(node, 0, &txn))
		return false;
	is_new = upgrade_created_level(txn) >= level;
	return node_read_end(&txn) && !is_new;
}

static void begin_next_group(struct reparse *reparse)
{
	const struct node *node = reparse->node;
	bool wants_parts = is_upgraded_to(
		node, mailgroup_command_level(MAILGROUP_STRUCTURES));
	bool wants_fields =
		is_upgraded_to(node, feature_level(FEATURE_LISTED_FIELDS));
	struct pass *pass = &reparse->of_group;

	while ((wants_parts || wants_fields) && !pass->group &&
	       ++reparse->place < node->group_count) {
		struct node_group *group =
			node_group(reparse->node, reparse->place);
		enum mailgroup_structures_state state;
		struct store_txn *txn;

		if (!is_led_here(group) || !read_begin(group->replica, &txn))
			continue;
		state = mailgroup_structures_state(txn);
		store_end(&txn);
		pass->adds_fields = wants_fields &&
				    state < MAILGROUP_STRUCTURES_FIELDS &&
				    has_room(group);
		if (pass->adds_fields ||
		    (wants_parts && state < MAILGROUP_STRUCTURES_PARTS))
			pass->group = group;
	}
}

/* NULL: the mailbox is deleted, or has no replica with room here. */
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
	return group && has_room(group) ? group : NULL;
}

/* Each slot has its turn once a round, also during a long pass over a group. */
static void begin_next_mailbox(struct reparse *reparse)
{
	struct mail_service *mail = reparse->node->server->mail;
	struct pass *pass = &reparse->of_mailbox;

	if (reparse->slot == MAIL_OUTDATED_MAX &&
	    now_ms(reparse) >= reparse->slots_at_ms)
		reparse->slot = 0;
	if (reparse->slot == 0)
		reparse->slots_at_ms =
			now_ms(reparse) + TUNED(reparse_round_ms, ROUND_MS);
	while (!pass->group && reparse->slot < MAIL_OUTDATED_MAX) {
		uint64_t id =
			atomic_exchange(&mail->outdated[reparse->slot++], 0);

		pass->group = id ? group_of(reparse->node, id) : NULL;
		pass->mailbox = pass->at.mailbox = id;
		pass->adds_fields = true;
	}
}

static void await_round(struct reparse *reparse)
{
	timer_set(io_loop_timers(reparse->node->main), &reparse->timer,
		  TUNED(reparse_round_ms, ROUND_MS));
	if (reparse->failed) {
		reparse->groups_at_ms = now_ms(reparse) + reparse->retry_ms;
		reparse->retry_ms = reparse->retry_ms < RETRY_MAX_MS / 2
					    ? 2 * reparse->retry_ms
					    : RETRY_MAX_MS;
	}
	reparse->place = 0; /* the directory */
	reparse->slot = 0;
	reparse->failed = false;
}

static void fired(struct timer *timer)
{
	struct reparse *reparse = container_of(timer, struct reparse, timer);

	if (!reparse->of_mailbox.group)
		begin_next_mailbox(reparse);
	if (!reparse->of_group.group &&
	    now_ms(reparse) >= reparse->groups_at_ms)
		begin_next_group(reparse);
	reparse->pass = reparse->of_mailbox.group ? &reparse->of_mailbox
						  : &reparse->of_group;
	reparse->busy = reparse->pass->group != NULL;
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
	reparse->groups_at_ms = TUNED(reparse_groups_at_ms, 0);
	reparse->retry_ms = RETRY_MS;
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
	pass_end(&(*reparsep)->of_group);
	pass_end(&(*reparsep)->of_mailbox);
	mem_free(*reparsep);
	*reparsep = NULL;
}
