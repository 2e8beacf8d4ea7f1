/*
 * Structures from before feature level 12 may lack parts (mail/structure.h).
 * The leader of each mail group replaces them. Until then, each reader of such
 * a message parses its body.
 *
 * Structures from before level 24 lack the listed fields
 * (mail/listed_fields.h). The same pass adds them. Any node with a replica adds
 * them sooner to a mailbox that clients use, and so also to old mail that
 * reaches a finished group.
 *
 * A pass is over one group or mailbox:
 *
 *   rest -> find and parse on a worker -> propose a full batch -> rest ...
 *
 * Users may move a message behind a pass, so only a pass that finds no lacking
 * parts marks the group as finished. Fields that it has missed are added when
 * their mailbox is used. A pass that cannot read a message is repeated later.
 */
#include <inttypes.h>

#include "base/backoff.h"
#include "base/fault.h"
#include "base/log.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup_structures.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "io/clock.h"
#include "io/crash/crashes.h"
#include "mail/listed_fields.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/ops/op_read.h"
#include "upgrade/defaults/created.h"

#define ROUND_MS 60000   /* between rounds over the groups */
#define RETRY_MS 3600000 /* the same after a failure; it doubles */
#define RETRY_MAX_MS (UINT64_C(30) * 24 * RETRY_MS)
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

	struct mailgroup_structure batch[MAILGROUP_STRUCTURES_MAX];
	size_t count;
	size_t bytes;
	struct arena arena; /* of the batch */
};

struct reparse {
	struct job job;
	struct courier_fetch fetch;
	bool failed;           /* in this round */
	unsigned place;        /* of the round's last group in node->groups */
	unsigned slot;         /* the next one in mail_service.outdated */
	uint64_t groups_at_ms; /* when the next round over them may begin */
	uint64_t slots_at_ms;  /* likewise */
	unsigned failures;     /* rounds over the groups, in a row */
	uint64_t warns_at_ms;  /* of the next mailbox that fails */
	struct pass of_group;  /* waits for the other */
	struct pass of_mailbox;
	struct pass *pass; /* the one that is at work */
};

static bool is_whole(const struct node_group *group)
{
	return group->replica && replica_is_whole(group->replica) &&
	       !group->node->is_witness;
}

static bool is_led_here(const struct node_group *group)
{
	return is_whole(group) && replica_leads(group->replica);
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

	if (!node_read_replica(pass->group->replica, &txn)) {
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
	buf_set(&pass->old, pass->at.structure);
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

static enum err work(struct flow *flow)
{
	const struct reparse *reparse = flow->owner;
	struct pass *pass = reparse->pass;
	uint64_t end_ms = clock_mono_ms(io_clock()) + WORKER_SLICE_MS;

	do {
		if (pass->repair != REPAIR_NONE)
			repair_message(pass, flow->node->bodies);
		else
			find(pass, end_ms);
	} while (!batch_is_ready(pass) && !pass->must_fetch &&
		 clock_mono_ms(io_clock()) < end_ms);
	return ERR_NONE;
}

/* ---- on the main loop ---- */

enum {
	WORK,
	WORKED,
	END_BATCH
};

static void pass_end(struct pass *pass)
{
	arena_fini(&pass->arena);
	buf_fini(&pass->old);
	*pass = (struct pass){ .group = NULL };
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
	if (pass->mailbox && job_now_ms(&reparse->job) < reparse->warns_at_ms)
		return;
	if (pass->mailbox)
		reparse->warns_at_ms = job_now_ms(&reparse->job) + RETRY_MS;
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

static struct flow_next end_batch(struct flow *flow)
{
	struct reparse *reparse = flow->owner;
	struct pass *pass = reparse->pass;
	enum err err = flow->err;

	note_failure(pass, err);
	reparse->failed |= pass->err && !pass->mailbox;
	if (pass->err && (err || pass->ended)) {
		report_failure(reparse, pass);
		job_fail(&reparse->job, pass->err, "group %u: %s",
			 pass->group->number, err_text(pass->err));
	}
	if (pass->mailbox && pass->ended && !pass->err && pass->updated > 0)
		LOG_INFO("group %u: cached the header fields of mailbox "
			 "%" PRIu64,
			 pass->group->number, pass->mailbox);
	if (reached(pass) != MAILGROUP_STRUCTURES_UNKNOWN) {
		LOG_INFO("group %u: all MIME structures are up to date",
			 pass->group->number);
		reparse->failures = 0;
	}
	if (err || pass->ended)
		pass_end(pass);
	return job_rest(flow, WORK);
}

static struct flow_next propose(struct flow *flow, struct pass *pass)
{
	const struct mailgroup_structures command = { pass->batch, pass->count,
						      (uint8_t)reached(pass) };
	enum err err =
		mailgroup_structures_encode(&command, flow_command(flow));

	arena_clear(&pass->arena);
	pass->count = pass->bytes = 0;
	return flow_propose(flow, pass->group->number, MAILGROUP_STRUCTURES,
			    err, END_BATCH);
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
	flow_resume(&reparse->job.flow, ERR_NONE);
}

static struct flow_next fetch_body(struct reparse *reparse)
{
	reparse->fetch = (struct courier_fetch){
		.home = reparse->job.flow.home,
		.owner = reparse,
		.hash = reparse->pass->at.hash,
		.group = reparse->pass->group->number,
		.to_read = true,
	};
	courier_fetch(reparse->job.node->courier, &reparse->fetch, fetched);
	return flow_wait(WORKED);
}

static struct flow_next worked(struct flow *flow)
{
	struct reparse *reparse = flow->owner;
	struct pass *pass = reparse->pass;

	if (!may_continue(pass))
		pass_end(pass);
	if (pass->must_fetch)
		return fetch_body(reparse);
	if (!batch_is_ready(pass))
		return job_rest(flow, WORK);
	if (pass->count > 0 || reached(pass) != MAILGROUP_STRUCTURES_UNKNOWN)
		return propose(flow, pass);
	return flow_go(flow, END_BATCH);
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
	const struct node *node = reparse->job.node;
	bool wants_parts = is_upgraded_to(
		node, mailgroup_command_level(MAILGROUP_STRUCTURES));
	bool wants_fields =
		is_upgraded_to(node, feature_level(FEATURE_LISTED_FIELDS));
	struct pass *pass = &reparse->of_group;

	while ((wants_parts || wants_fields) && !pass->group &&
	       ++reparse->place < node->group_count) {
		struct node_group *group =
			node_group(reparse->job.node, reparse->place);
		enum mailgroup_structures_state state;
		struct store_txn *txn;

		if (!is_led_here(group) ||
		    !node_read_replica(group->replica, &txn))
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

	if (!node_read_replica(node_directory(node), &txn))
		return NULL;
	if (directory_mailbox_find_id(txn, id, &mailbox))
		group = node_group_find(node, mailbox.group);
	store_end(&txn);
	return group && has_room(group) ? group : NULL;
}

/* Each slot has its turn once a round, also during a long pass over a group. */
static void begin_next_mailbox(struct reparse *reparse)
{
	struct mail_service *mail = reparse->job.node->server->mail;
	struct pass *pass = &reparse->of_mailbox;

	if (reparse->slot == MAIL_OUTDATED_MAX &&
	    job_now_ms(&reparse->job) >= reparse->slots_at_ms)
		reparse->slot = 0;
	if (reparse->slot == 0)
		reparse->slots_at_ms = job_now_ms(&reparse->job) +
				       TUNED(reparse_round_ms, ROUND_MS);
	while (!pass->group && reparse->slot < MAIL_OUTDATED_MAX) {
		uint64_t id =
			atomic_exchange(&mail->outdated[reparse->slot++], 0);

		pass->group = id ? group_of(reparse->job.node, id) : NULL;
		pass->mailbox = pass->at.mailbox = id;
		pass->adds_fields = true;
	}
}

static struct flow_next work_on_next(struct flow *flow)
{
	struct reparse *reparse = flow->owner;

	if (!reparse->of_mailbox.group)
		begin_next_mailbox(reparse);
	if (!reparse->of_group.group &&
	    job_now_ms(&reparse->job) >= reparse->groups_at_ms)
		begin_next_group(reparse);
	reparse->pass = reparse->of_mailbox.group ? &reparse->of_mailbox
						  : &reparse->of_group;
	return reparse->pass->group ? flow_on_pool(flow, work, WORKED)
				    : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[WORK] = { "parse some messages", work_on_next, THEN(WORKED) },
	[WORKED] = { "fetch a body or store a batch", worked,
		     THEN(WORK, WORKED, END_BATCH), WAITS_LONG },
	[END_BATCH] = { "rest", end_batch, THEN(WORK), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("MIME structures", steps);

static void end_round(struct job *job)
{
	struct reparse *reparse = job->state;

	if (reparse->failed)
		reparse->groups_at_ms =
			job_now_ms(job) +
			backoff_ms(++reparse->failures, RETRY_MS, RETRY_MAX_MS);
	pass_end(&reparse->of_group);
	pass_end(&reparse->of_mailbox);
	reparse->place = 0; /* the directory */
	reparse->slot = 0;
	reparse->failed = false;
}

static void init(struct job *job)
{
	struct reparse *reparse = job->state;

	reparse->groups_at_ms = TUNED(reparse_groups_at_ms, 0);
}

const struct job_type reparse_job = {
	.name = "mime-structures",
	JOB_STATE(struct reparse),
	.table = &table,
	.every_ms = ROUND_MS,
	.knob = "reparse_round_ms",
	.duty_percent = 25,
	.longest_ms = 1000,
	.init = init,
	.end = end_round,
};
