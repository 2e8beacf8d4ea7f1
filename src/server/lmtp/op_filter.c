/*
 * The delivery of a message that has a recipient with Sieve scripts. All its
 * recipients go this way, MAILGROUP_OUTCOMES_MAX at a time:
 *
 *   RUN each one's scripts on a worker -> PLAN -> CREATE a folder, or OFFER the
 *   outcomes for one group -> PLAN ...
 *
 * server/sieve/filing.h decides on each recipient's steps. As in op_deliver.c,
 * an unknown outcome ends the request, and the MTA's retry finds what was done.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "node/core/cluster_clock.h"
#include "node/jobs/user_moves.h"
#include "server/lmtp/body_spool.h"
#include "server/lmtp/edited_body.h"
#include "server/lmtp/filter_log.h"
#include "server/login/login_groups.h"

/* Copies, sends and records of one command; each writes a few rows. */
#define BATCH_ACTIONS_MAX 200

struct recipient {
	size_t n; /* in the request */
	struct filing filing;
	bool has_read_groups;
};

struct filter_op {
	struct deliver *deliver;
	struct node *node;
	size_t begun; /* recipients of the request */
	struct recipient *active[MAILGROUP_OUTCOMES_MAX];
	size_t active_count;
	struct recipient *batch[MAILGROUP_OUTCOMES_MAX]; /* of this step */
	size_t batch_count;
	bool too_large;   /* the batch's only outcome fits no command */
	bool ran_briefly; /* only one run may skip the worker */

	struct task task;
	struct proposal proposal; /* for the directory */
	struct read_index read;
	struct body_spool *spool; /* or NULL */
	struct edited_body edit;  /* of this step, if its header is edited */
	struct login_groups groups;
	struct timer moved;
	uint64_t moved_until_ms;
};

static void advance(struct filter_op *op);

static void end_batch(struct filter_op *op, enum err err)
{
	for (size_t i = 0; i < op->batch_count; i++)
		filing_end(&op->batch[i]->filing, err);
	advance(op);
}

/* ---- recipients ---- */

static struct recipient *recipient_new(struct filter_op *op, size_t n)
{
	const struct deliver *deliver = op->deliver;
	const struct lmtp_delivery *delivery = &deliver->ask->deliveries[n];
	const struct deliver_target *target = delivery->target;
	struct recipient *recipient = mem_zalloc(1, sizeof(*recipient));
	struct filing *filing = &recipient->filing;

	recipient->n = n;
	filing->run = (struct user_run){
		.node = op->node,
		.user = target->user,
		.user_id = target->user_id,
		.default_mailbox = target->mailbox,
		.body = &deliver->body.hash,
		.message = { .header = buf_slice(&deliver->text),
			     .size = deliver->body.size,
			     .sender = deliver->ask->mail_from,
			     .recipient = delivery->address },
	};
	filing->has_scripts = target->has_scripts;
	filing->forward_to = target->forward_to;
	filing->is_member = target->is_member;
	filing->return_path = target->return_path;
	filing->target =
		(struct mailgroup_target){ target->mailbox, target->root,
					   target->quota_octets,
					   target->quota_messages };
	filing->step = target->has_scripts ? FILING_RUN : FILING_HOME;
	deliver_key(deliver, target, &filing->key);
	return recipient;
}

static void recipient_end(struct filter_op *op, struct recipient *recipient)
{
	struct lmtp_ask_deliver *ask = op->deliver->ask;
	struct lmtp_delivery *delivery = &ask->deliveries[recipient->n];
	struct filing *filing = &recipient->filing;

	delivery->err = filing->refusal ? ERR_DENIED : filing->err;
	delivery->stored = filing->step == FILING_DONE && !delivery->err;
	if (filing->refusal)
		delivery->reply =
			arena_printf(ask->ask.arena, "%s", filing->refusal);
	filing_fini(filing);
	mem_free(recipient);
}

/* Answers the recipients that are done, and begins others in their place. */
static void refill(struct filter_op *op)
{
	size_t kept = 0;

	for (size_t i = 0; i < op->active_count; i++) {
		if (op->active[i]->filing.step == FILING_DONE)
			recipient_end(op, op->active[i]);
		else
			op->active[kept++] = op->active[i];
	}
	for (; kept < MAILGROUP_OUTCOMES_MAX &&
	       op->begun < op->deliver->ask->count;
	     op->begun++)
		if (!op->deliver->ask->deliveries[op->begun].skipped)
			op->active[kept++] = recipient_new(op, op->begun);
	op->active_count = kept;
}

static void finish(struct filter_op *op, enum err err)
{
	struct deliver *deliver = op->deliver;

	for (size_t i = 0; i < op->active_count; i++)
		recipient_end(op, op->active[i]);
	proposal_fini(&op->proposal);
	body_spool_free(&op->spool);
	mem_free(op);
	deliver_end(deliver, err);
}

/* Makes a batch of the first recipient at this step; false: there is none. */
static bool select_one(struct filter_op *op, enum filing_step step)
{
	for (size_t i = 0; i < op->active_count; i++) {
		if (op->active[i]->filing.step == step) {
			op->batch[0] = op->active[i];
			op->batch_count = 1;
			return true;
		}
	}
	return false;
}

/* ---- RUN ---- */

static void ran(struct task *task)
{
	advance(container_of(task, struct filter_op, task));
}

static void run(struct task *task)
{
	struct filter_op *op = container_of(task, struct filter_op, task);

	filing_run(&op->batch[0]->filing, false);
	task_post(op->deliver->link->loop->executor, task, ran);
}

static void spooled(struct deliver *deliver)
{
	advance(deliver->filter);
}

/* The first recipient that needs the body has it copied. False: no waiting. */
static bool fetch_body(struct filter_op *op)
{
	struct filing *filing = &op->batch[0]->filing;

	if (!op->spool) {
		op->spool = body_spool_new(op->deliver, spooled);
		return true;
	}
	filing->step = FILING_RUN;
	filing->run.file = body_spool_file(op->spool);
	if (!filing->run.file)
		filing_end(filing, ERR_UNAVAILABLE);
	return false;
}

/* ---- waiting for the directory ---- */

static void directory_is_current(struct read_index *read)
{
	if (read->err)
		end_batch(read->owner, ERR_UNAVAILABLE);
	else
		advance(read->owner);
}

static void read_directory(struct filter_op *op)
{
	op->read = (struct read_index){
		.home = op->deliver->link->loop->executor,
		.owner = op,
	};
	replica_read_index(node_directory(op->node), &op->read,
			   directory_is_current);
}

static void moved_fired(struct timer *timer)
{
	read_directory(container_of(timer, struct filter_op, moved));
}

/* The batch's mailboxes are moving to another group. */
static void await_move(struct filter_op *op)
{
	struct server_loop *loop = op->deliver->link->loop;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(loop->io));

	if (op->moved_until_ms == 0)
		op->moved_until_ms = now_ms + NODE_MOVED_WAIT_MS;
	if (now_ms >= op->moved_until_ms || loop->stop) {
		end_batch(op, ERR_UNAVAILABLE);
		return;
	}
	timer_init(&op->moved, moved_fired);
	timer_set(io_loop_timers(loop->io), &op->moved, NODE_MOVED_AGAIN_MS);
}

/* ---- CREATE ---- */

static struct buf *directory_body(struct filter_op *op, uint16_t kind)
{
	proposal_fini(&op->proposal);
	proposal_init(&op->proposal, op->deliver->link->loop->executor, op);
	op->proposal.kind = kind;
	op->proposal.version = DIRECTORY_COMMAND_VERSION;
	return &op->proposal.body;
}

/* A folder without a subscription still takes the message. */
static void subscribed(struct proposal *proposal)
{
	read_directory(proposal->owner);
}

static void created(struct proposal *proposal)
{
	struct filter_op *op = proposal->owner;
	struct filing *filing = &op->batch[0]->filing;
	const struct directory_subscribe command = { filing->run.user,
						     filing->create_name,
						     true };
	enum err err = proposal->err;

	if (err && !proposal->recorded) {
		end_batch(op, ERR_UNAVAILABLE);
		return;
	}
	CRASH_POINT("sieve_folder_created");
	filing_created(filing, err);
	if (err || !op->node->settings->sieve.subscribe_folders ||
	    directory_subscribe_encode(&command,
				       directory_body(op, DIRECTORY_SUBSCRIBE)))
		read_directory(op);
	else
		proposer_propose(node_proposer(op->node, 0), &op->proposal,
				 subscribed);
}

static void create(struct filter_op *op)
{
	struct filing *filing = &op->batch[0]->filing;
	const struct directory_create command = {
		.name = filing->create_name,
		.special_use = filing->create_use,
		.privacy = filing->create_privacy,
	};
	enum err err = directory_create_encode(
		&command, directory_body(op, DIRECTORY_CREATE));

	if (!err) {
		proposer_propose(node_proposer(op->node, 0), &op->proposal,
				 created);
		return;
	}
	filing_created(filing, err);
	read_directory(op);
}

/* ---- OFFER ---- */

/* Recipients that do not fit are left to the next command. */
static enum err encode(struct offer *offer, struct buf *out)
{
	struct deliver *deliver = offer->owner;
	struct filter_op *op = deliver->filter;
	const struct node *node = deliver->link->loop->node;
	const struct upload_result *body =
		op->edit.deliver ? &op->edit.body : &deliver->body;
	struct mailgroup_outcome outcomes[MAILGROUP_OUTCOMES_MAX];
	struct mailgroup_filter command = {
		.window_ms = deliver_window_ms(deliver),
		.holders = { offer->holders.raft_ids, offer->holders.count },
		.message = { .hash = body->hash,
			     .size = body->size,
			     .date_s = (int64_t)(node_time_ms(node) / 1000),
			     .structure = body->structure },
		.outcomes = outcomes,
		.count = op->batch_count,
		.guarded_ms = deliver_guarded_ms(deliver),
	};
	enum err err;

	for (size_t i = 0; i < op->batch_count; i++)
		outcomes[i] = op->batch[i]->filing.outcome;
	while ((err = mailgroup_filter_encode(&command, out)) != ERR_NONE) {
		if (command.count > 1)
			command.count /= 2;
		else if (command.message.structure.len > 0)
			command.message.structure = SLICE_NONE;
		else
			break;
	}
	op->batch_count = command.count;
	op->too_large = err != ERR_NONE;
	return err;
}

static void take_results(struct filter_op *op,
			 const struct mailgroup_filter_result *result)
{
	size_t moving = 0;

	for (size_t i = 0; i < op->batch_count; i++) {
		struct recipient *recipient = op->batch[i];

		if (recipient->filing.step == FILING_SHARED)
			CRASH_POINT("sieve_shared_stored");
		if (recipient->filing.step == FILING_HOME)
			CRASH_POINT("sieve_outcome_stored");
		filter_log(op->deliver->link, op->deliver->ask, recipient->n,
			   &recipient->filing, &result->outcomes[i]);
		if (!filing_take(&recipient->filing, &result->outcomes[i]))
			op->batch[moving++] = recipient;
	}
	op->batch_count = moving;
	if (moving > 0)
		await_move(op);
	else
		advance(op);
}

static void answered(struct offer *offer)
{
	struct filter_op *op = ((struct deliver *)offer->owner)->filter;
	struct mailgroup_filter_result result;
	enum err err = offer->err;

	if (!err)
		err = command_payload_err(mailgroup_filter_result(
			buf_slice(&offer->proposal->result), &result));
	edited_body_fini(&op->edit);
	if (op->too_large) {
		op->too_large = false;
		filing_simplify(&op->batch[0]->filing);
		advance(op);
	} else if (err_outcome(err) == OUTCOME_UNKNOWN) {
		finish(op, err);
	} else if (err) {
		end_batch(op, err);
	} else {
		take_results(op, &result);
	}
}

static void reserved(struct proposal *proposal)
{
	struct deliver *deliver = proposal->owner;

	deliver->reserving = false;
	deliver->reserved = !proposal->err;
	if (proposal->err)
		end_batch(deliver->filter, ERR_UNAVAILABLE);
	else
		deliver_offer(deliver, false, MAILGROUP_FILTER, encode,
			      answered);
}

/* The outcomes of one command share its body, and so its header. */
static void select_group(struct filter_op *op, uint32_t group,
			 struct slice header)
{
	size_t actions = 0;

	op->batch_count = 0;
	for (size_t i = 0; i < op->active_count; i++) {
		const struct filing *filing = &op->active[i]->filing;

		if (filing->group != group ||
		    !slice_eq(filing->header, header) ||
		    actions >= BATCH_ACTIONS_MAX)
			continue;
		op->batch[op->batch_count++] = op->active[i];
		actions += filing->outcome.copy_count +
			   filing->outcome.send_count +
			   filing->outcome.tracked_count;
	}
}

/* The slot of the upload is used first. False: the group is not known here. */
static bool offer_batch(struct filter_op *op)
{
	struct deliver *deliver = op->deliver;
	const struct filing *first = &op->active[0]->filing;
	uint32_t group = first->group;

	if (deliver->reserved) {
		select_group(op, deliver->first_group, SLICE_NONE);
		if (op->batch_count > 0) {
			deliver_offer(deliver, true, MAILGROUP_FILTER, encode,
				      answered);
			return true;
		}
		proposer_release(deliver->proposer, &deliver->proposal);
		deliver->reserved = false;
	}
	select_group(op, group, first->header);
	if (!node_proposer(op->node, group))
		return false;
	if (first->header.len == 0) {
		deliver_reserve(deliver, group, reserved);
		return true;
	}
	op->edit = (struct edited_body){
		.deliver = deliver,
		.group = group,
		.header = first->header,
		.offset = first->run.result.header_size,
		.encode = encode,
		.done = answered,
	};
	edited_body_offer(&op->edit);
	return true;
}

/* ---- LDAP groups ---- */

static void groups_read(void *owner)
{
	struct filter_op *op = owner;
	struct filing *filing = &op->batch[0]->filing;

	filing->step = FILING_RUN;
	if (op->groups.stale) {
		filter_log_stale_groups(op->deliver->link, filing,
					op->groups.stale);
		filing_end(filing, ERR_UNAVAILABLE);
	}
	login_groups_fini(&op->groups);
	advance(op);
}

/*
 * Scripts that have relied on the stored groups run again with those in LDAP.
 * False: none has.
 */
static bool read_groups(struct filter_op *op)
{
	if (!login_settings_have_groups(op->node->settings))
		return false;
	for (size_t i = 0; i < op->active_count; i++) {
		struct recipient *recipient = op->active[i];
		const struct user_run *run = &recipient->filing.run;

		if (!run->uses_groups || recipient->has_read_groups)
			continue;
		recipient->has_read_groups = true;
		op->batch[0] = recipient;
		op->batch_count = 1;
		op->groups = (struct login_groups){ .stale = NULL };
		login_groups_read(&op->groups, op->deliver->link->loop,
				  run->user, groups_read, op);
		return true;
	}
	return false;
}

/* ---- PLAN ---- */

static void plan(struct filter_op *op)
{
	struct store_env *env = replica_env(node_directory(op->node));
	struct store_txn *txn;

	if (!env || store_read_begin(env, &txn)) {
		for (size_t i = 0; i < op->active_count; i++)
			filing_end(&op->active[i]->filing, ERR_UNAVAILABLE);
		return;
	}
	for (size_t i = 0; i < op->active_count; i++)
		filing_plan(&op->active[i]->filing, txn);
	store_end(&txn);
}

/* False: nothing is under way; call it again. */
static bool start_step(struct filter_op *op)
{
	if (select_one(op, FILING_FETCH))
		return fetch_body(op);
	if (select_one(op, FILING_RUN)) {
		struct filing *filing = &op->batch[0]->filing;

		if (op->deliver->link->loop->stop) {
			filing_end(filing, ERR_UNAVAILABLE);
			return false;
		}
		if (!op->ran_briefly) {
			op->ran_briefly = true;
			filing_run(filing, true);
			return false;
		}
		io_pool_post_bulk(op->node->pool, filing->run.user_id,
				  &op->task, run);
		return true;
	}
	plan(op);
	if (select_one(op, FILING_DONE))
		return false;
	if (read_groups(op))
		return true;
	if (select_one(op, FILING_CREATE)) {
		create(op);
		return true;
	}
	if (offer_batch(op))
		return true;
	for (size_t i = 0; i < op->batch_count; i++)
		filing_end(&op->batch[i]->filing, ERR_UNAVAILABLE);
	return false;
}

static void advance(struct filter_op *op)
{
	do {
		refill(op);
		if (op->active_count == 0) {
			finish(op, ERR_NONE);
			return;
		}
	} while (!start_step(op));
}

void filter_begin(struct deliver *deliver)
{
	struct filter_op *op = mem_zalloc(1, sizeof(*op));

	op->deliver = deliver;
	op->node = deliver->link->loop->node;
	proposal_init(&op->proposal, deliver->link->loop->executor, op);
	deliver->filter = op;
	advance(op);
}
