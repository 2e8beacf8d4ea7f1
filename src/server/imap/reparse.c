/*
 * The passes of reparse.h, over one group at a time:
 *
 *   rest -> find and parse on a worker -> propose a full batch -> rest ...
 *
 * Users may move a message behind a pass, so only a pass that finds nothing
 * marks the group as finished.
 */
#include "server/imap/reparse.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_structures.h"
#include "io/clock.h"
#include "mail/structure.h"
#include "node/core/new_defaults.h"
#include "node/core/node.h"
#include "server/mailbox/op_read.h"

#define ROUND_MS 60000   /* between rounds over the groups */
#define RETRY_MS 3600000 /* the same after a failure */
#define REST_FACTOR 3    /* times as long as the work before it */
#define REST_MAX_MS 1000
#define BATCH_BYTES (COMMAND_MAX / 4) /* of structures; one more must fit */
#define PROGRESS_MESSAGES 100000      /* between log lines */

struct pass {
	struct node_group *group; /* NULL: none is under way */
	struct mailgroup_structure at;
	bool parsing; /* the body of `at` */
	bool ended;
	bool failed; /* a row or a body could not be read */
	uint64_t parsed;
	uint64_t worked_ms; /* in the last slice */
	struct structure_maker maker;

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
	struct pass pass;
};

static bool read_begin(struct replica *replica, struct store_txn **txn_r)
{
	struct store_env *env = replica ? replica_env(replica) : NULL;

	return env && !store_read_begin(env, txn_r);
}

static bool is_led_here(const struct node_group *group)
{
	struct replica_status status;

	if (!group->replica || !replica_is_whole(group->replica))
		return false;
	replica_get_status(group->replica, &status);
	return status.leader;
}

static bool batch_is_ready(const struct pass *pass)
{
	return pass->ended || pass->count == MAILGROUP_STRUCTURES_MAX ||
	       pass->bytes >= BATCH_BYTES;
}

/* ---- on a worker ---- */

static bool is_old(struct slice structure)
{
	struct arena arena = { 0 };
	const struct mime_part *root;
	bool old = structure.len > 0 &&
		   !mail_structure_decode(structure, &arena, &root) &&
		   mail_structure_may_lack_parts(root);

	arena_fini(&arena);
	return old;
}

static void find(struct pass *pass, uint64_t end_ms)
{
	struct store_txn *txn;

	if (!read_begin(pass->group->replica, &txn)) {
		pass->ended = pass->failed = true;
		return;
	}
	do {
		pass->ended = !mailgroup_structure_next(txn, &pass->at);
		pass->parsing = !pass->ended && is_old(pass->at.structure);
	} while (!pass->ended && !pass->parsing &&
		 clock_mono_ms(io_clock()) < end_ms);
	pass->at.structure = SLICE_NONE;
	pass->failed |= store_txn_error(txn) != ERR_NONE;
	store_end(&txn);
}

static void parse(struct pass *pass, struct body_store *bodies, uint64_t end_ms)
{
	struct mailgroup_structure item = pass->at;
	struct buf made = { 0 };

	if (structure_maker_run(&pass->maker, bodies, &item.hash, end_ms,
				&made)) {
		pass->failed = true;
		pass->parsing = false;
	} else if (made.len > 0) {
		if (made.len <= MAILGROUP_STRUCTURE_MAX)
			item.structure =
				arena_slice(&pass->arena, buf_slice(&made));
		pass->batch[pass->count++] = item;
		pass->bytes += item.structure.len;
		pass->parsing = false;
		if (++pass->parsed % PROGRESS_MESSAGES == 0)
			LOG_INFO("group %u: parsed %" PRIu64
				 " older messages so far",
				 pass->group->number, pass->parsed);
	}
	buf_fini(&made);
}

static void worked(struct task *task);

static void work(struct task *task)
{
	struct reparse *reparse = container_of(task, struct reparse, task);
	struct pass *pass = &reparse->pass;
	uint64_t start_ms = clock_mono_ms(io_clock());
	uint64_t end_ms = start_ms + WORKER_SLICE_MS;

	do {
		if (pass->parsing)
			parse(pass, reparse->node->bodies, end_ms);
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
	structure_maker_reset(&pass->maker);
	arena_fini(&pass->arena);
	*pass = (struct pass){ .group = NULL };
}

static bool found_nothing(const struct pass *pass)
{
	return pass->ended && !pass->failed && pass->parsed == 0;
}

static void proposed(struct proposal *proposal)
{
	struct reparse *reparse = proposal->owner;
	struct pass *pass = &reparse->pass;

	pass->failed |= proposal->err != ERR_NONE;
	reparse->failed |= pass->failed;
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

	if (reparse->stopped || !is_led_here(reparse->pass.group))
		pass_end(&reparse->pass);
	if (batch_is_ready(&reparse->pass))
		propose(reparse);
	else
		rest(reparse);
}

static bool is_upgraded(const struct node *node)
{
	uint32_t level = mailgroup_command_level(MAILGROUP_STRUCTURES);

	return node_feature_level(node) >= level &&
	       !new_defaults_apply_to(node, level);
}

/* NULL: the round is over. */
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

static void await_round(struct reparse *reparse)
{
	timer_set(io_loop_timers(reparse->node->main), &reparse->timer,
		  reparse->failed ? RETRY_MS
				  : TUNED(reparse_round_ms, ROUND_MS));
	reparse->place = 0; /* the directory */
	reparse->failed = false;
}

static void fired(struct timer *timer)
{
	struct reparse *reparse = container_of(timer, struct reparse, timer);

	if (!reparse->pass.group && is_upgraded(reparse->node))
		reparse->pass.group = next_group(reparse);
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
