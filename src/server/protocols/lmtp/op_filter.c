/*
 * The delivery of a message that has a recipient with Sieve scripts. All its
 * recipients go this way, MAILGROUP_OUTCOMES_MAX at a time.
 *
 * server/mail/sieve/filing.h decides on each recipient's steps. As in
 * op_deliver.c, an unknown outcome ends the request, and the MTA's retry finds
 * what was done.
 */
#include "base/crash/in_hand.h"
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "node/flow/flow_directory.h"
#include "server/protocols/lmtp/body_spool.h"
#include "server/protocols/lmtp/deliver_imip.h"
#include "server/protocols/lmtp/edited_body.h"
#include "server/protocols/lmtp/filter_log.h"
#include "server/protocols/lmtp/lmtp_service.h"
#include "server/accounts/login/login_groups.h"
#include "server/accounts/login/login_recipient.h"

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
	bool too_large; /* the batch's only outcome fits no command */

	struct body_spool *spool; /* or NULL */
	struct edited_body edit;  /* of this step, if its header is edited */
	struct login_groups groups;
};

enum {
	BEGIN,
	CHOOSE,
	FETCH,
	RUN,
	PLAN,
	GROUPS,
	SENDER,
	CREATE,
	SUBSCRIBE,
	REFRESH,
	EDIT,
	COMMIT,
	RESULT,
	FOLLOW
};

static struct filter_op *op_of(const struct flow *flow)
{
	return ((const struct deliver *)flow->owner)->filter;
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
		.default_mailbox = target->to.mailbox,
		.body = &deliver->body.hash,
		.message = { .header = buf_slice(&deliver->text),
			     .size = deliver->body.size,
			     .sender = deliver->ask->mail_from,
			     .recipient = delivery->address,
			     .original = delivery->original },
	};
	filing->has_scripts = target->has_scripts;
	filing->forward_to = target->forward_to;
	filing->is_for_list = target->bucket != 0;
	filing->group = target->group;
	filing->is_member = target->is_member;
	filing->return_path = target->return_path;
	filing->target = target->to;
	filing->step = target->has_scripts ? FILING_RUN : FILING_HOME;
	filing->run.message_key = in_hand_key(&deliver->received_hash);
	deliver_key(deliver, target, &filing->key);
	return recipient;
}

static void recipient_end(struct filter_op *op, struct recipient *recipient)
{
	struct lmtp_ask_deliver *ask = op->deliver->ask;
	struct lmtp_delivery *delivery = &ask->deliveries[recipient->n];
	struct filing *filing = &recipient->filing;

	delivery->err = filing->refusal ? ERR_DENIED : filing->err;
	delivery->bounce = filing->refusal ? BOUNCE_REJECTED : filing->bounce;
	delivery->stored = filing->step == FILING_DONE && !delivery->err;
	if (filing->refusal)
		delivery->reply =
			arena_printf(ask->ask.arena, "%s", filing->refusal);
	if (filing->run.is_junk && op->deliver->imip)
		deliver_imip_skip(op->deliver, recipient->n);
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

void filter_free(struct deliver *deliver)
{
	struct filter_op *op = deliver->filter;

	if (!op)
		return;
	for (size_t i = 0; i < op->active_count; i++)
		recipient_end(op, op->active[i]);
	body_spool_free(&op->spool);
	mem_free(op);
	deliver->filter = NULL;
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

/* Scripts that have relied on stored groups run again with those in LDAP. */
static bool select_for_groups(struct filter_op *op)
{
	if (!login_settings_have_groups(op->node->settings))
		return false;
	for (size_t i = 0; i < op->active_count; i++) {
		struct recipient *recipient = op->active[i];

		if (recipient->filing.run.uses_groups &&
		    !recipient->has_read_groups) {
			op->batch[0] = recipient;
			op->batch_count = 1;
			return true;
		}
	}
	return false;
}

static bool select_for_sender(struct filter_op *op)
{
	for (size_t i = 0; i < op->active_count; i++) {
		if (op->active[i]->filing.senders.question.len > 0) {
			op->batch[0] = op->active[i];
			op->batch_count = 1;
			return true;
		}
	}
	return false;
}

/* ---- running the scripts ---- */

static struct flow_next begin(struct flow *flow)
{
	struct filter_op *op = mem_zalloc(1, sizeof(*op));

	op->deliver = flow->owner;
	op->node = flow->node;
	op->deliver->filter = op;
	return flow_go(flow, CHOOSE);
}

/* A failure is the answer for the recipients of the last batch. */
static struct flow_next choose(struct flow *flow)
{
	struct filter_op *op = op_of(flow);

	if (err_outcome(flow->err) == OUTCOME_UNKNOWN)
		return flow_end(flow, flow->err);
	for (size_t i = 0; flow->err && i < op->batch_count; i++)
		filing_end(&op->batch[i]->filing, flow->err);
	refill(op);
	if (op->active_count == 0)
		return flow_end(flow, ERR_NONE);
	if (select_one(op, FILING_FETCH))
		return flow_go(flow, FETCH);
	return flow_go(flow, select_one(op, FILING_RUN) ? RUN : PLAN);
}

static void spooled(struct deliver *deliver)
{
	flow_resume(&deliver->flow, ERR_NONE);
}

/* The first recipient that needs the body has it copied. */
static struct flow_next fetch(struct flow *flow)
{
	struct filter_op *op = op_of(flow);
	struct filing *filing = &op->batch[0]->filing;

	if (!op->spool) {
		op->spool = body_spool_new(op->deliver, spooled);
		return flow_wait(CHOOSE);
	}
	filing->step = FILING_RUN;
	filing->run.file = body_spool_file(op->spool);
	return flow_check(flow, filing->run.file ? ERR_NONE : ERR_UNAVAILABLE,
			  CHOOSE);
}

static enum err run_on_worker(struct flow *flow)
{
	filing_run(&op_of(flow)->batch[0]->filing);
	return ERR_NONE;
}

static struct flow_next run(struct flow *flow)
{
	struct filter_op *op = op_of(flow);
	struct filing *filing = &op->batch[0]->filing;

	if (op->deliver->link->loop->stop)
		return flow_check(flow, ERR_UNAVAILABLE, CHOOSE);
	return flow_on_worker(flow, deliver_share_of(filing->run.user_id),
			      run_on_worker, CHOOSE);
}

static enum err plan_all(struct flow *flow, struct store_txn *txn)
{
	struct filter_op *op = op_of(flow);

	for (size_t i = 0; i < op->active_count; i++)
		filing_plan(&op->active[i]->filing, txn);
	return ERR_NONE;
}

/* The group that has taken the upload goes first, as in op_deliver.c. */
static struct flow_next plan(struct flow *flow)
{
	struct filter_op *op = op_of(flow);
	const struct filing *first = &op->active[0]->filing;

	if (flow_read(flow, 0, plan_all))
		for (size_t i = 0; i < op->active_count; i++)
			filing_end(&op->active[i]->filing, ERR_UNAVAILABLE);
	if (select_one(op, FILING_DONE) || select_one(op, FILING_RUN))
		return flow_go(flow, CHOOSE);
	if (select_for_groups(op))
		return flow_go(flow, GROUPS);
	if (select_for_sender(op))
		return flow_go(flow, SENDER);
	if (select_one(op, FILING_CREATE))
		return flow_go(flow, CREATE);
	select_group(op, save_source(op->deliver->save), SLICE_NONE);
	if (op->batch_count == 0)
		select_group(op, first->group, first->header);
	return flow_go(flow,
		       op->batch[0]->filing.header.len > 0 ? EDIT : COMMIT);
}

static void groups_read(void *flow)
{
	struct filter_op *op = op_of(flow);
	struct filing *filing = &op->batch[0]->filing;
	enum err err = op->groups.stale ? ERR_UNAVAILABLE : ERR_NONE;

	filing->step = FILING_RUN;
	if (err)
		filter_log_stale_groups(op->deliver->link, filing,
					op->groups.stale);
	login_groups_fini(&op->groups);
	flow_resume(flow, err);
}

static struct flow_next read_groups(struct flow *flow)
{
	struct filter_op *op = op_of(flow);

	op->batch[0]->has_read_groups = true;
	op->groups = (struct login_groups){ .stale = NULL };
	login_groups_read(&op->groups, op->deliver->link->loop,
			  op->batch[0]->filing.run.user, groups_read, flow);
	return flow_wait(CHOOSE);
}

static void senders_found(void *flow, enum err err,
			  enum bounce bounce unused_arg, struct slice users)
{
	struct filing *filing = &op_of(flow)->batch[0]->filing;

	authors_take_answer(&filing->senders, filing->run.user, err, users);
	flow_resume(flow, ERR_NONE);
}

static struct flow_next find_senders(struct flow *flow)
{
	struct filter_op *op = op_of(flow);
	const struct filing *filing = &op->batch[0]->filing;

	login_recipient_ask(op->deliver->link->loop, RECIPIENT_SENDERS,
			    buf_slice(&filing->senders.question), senders_found,
			    flow);
	return flow_wait(CHOOSE);
}

/* ---- new folders ---- */

static struct flow_next create(struct flow *flow)
{
	struct filing *filing = &op_of(flow)->batch[0]->filing;
	const struct directory_create command = {
		.name = filing->create_name,
		.special_use = filing->create_use,
		.privacy = filing->create_privacy | DIRECTORY_BOUNDED,
	};
	enum err err = directory_create_encode(&command, flow_command(flow));

	if (!err)
		return flow_propose(flow, 0, DIRECTORY_CREATE, err, SUBSCRIBE);
	filing_created(filing, err);
	return flow_read_index(flow, 0, CHOOSE);
}

/* The folder may be created at the MTA's next attempt. */
static bool is_temporary(enum err err)
{
	return err == ERR_CANCELLED || err == ERR_FULL || err == ERR_BUSY ||
	       err == ERR_UNAVAILABLE || err == ERR_NOT_LEADER ||
	       err == ERR_INUSE;
}

static struct flow_next subscribe(struct flow *flow)
{
	struct filing *filing = &op_of(flow)->batch[0]->filing;
	const struct directory_subscribe command = { filing->run.user,
						     filing->create_name,
						     true };

	if (flow->err && (!flow->proposal.recorded || is_temporary(flow->err)))
		return flow_check(flow, ERR_UNAVAILABLE, CHOOSE);
	CRASH_POINT("sieve_folder_created");
	filing_created(filing, flow->err);
	if (flow->err || !flow->node->settings->sieve.subscribe_folders)
		return flow_read_index(flow, 0, CHOOSE);
	return flow_propose(
		flow, 0, DIRECTORY_SUBSCRIBE,
		directory_subscribe_encode(&command, flow_command(flow)),
		REFRESH);
}

/* ---- storing the outcomes ---- */

static struct flow_next edit(struct flow *flow)
{
	struct filter_op *op = op_of(flow);
	const struct filing *first = &op->batch[0]->filing;

	save_release(op->deliver->save);
	op->edit = (struct edited_body){
		.deliver = op->deliver,
		.group = first->group,
		.header = first->header,
		.offset = first->run.result.header_size,
	};
	return edited_body_upload(&op->edit, COMMIT);
}

static struct save *batch_save(const struct filter_op *op)
{
	return op->edit.save ? op->edit.save : op->deliver->save;
}

/* Recipients that do not fit are left to the next command. */
static enum err encode(void *owner, struct save_command *command)
{
	const struct deliver *deliver = owner;
	struct filter_op *op = deliver->filter;
	struct mailgroup_outcome outcomes[MAILGROUP_OUTCOMES_MAX];
	struct mailgroup_filter filter = {
		.window_ms = deliver_window_ms(deliver),
		.holders = command->holders,
		.message = save_message(op->edit.save ? op->edit.body
						      : deliver->upload),
		.outcomes = outcomes,
		.count = op->batch_count,
		.guarded_ms = deliver_guarded_ms(deliver),
	};
	enum err err;

	for (size_t i = 0; i < op->batch_count; i++)
		outcomes[i] = op->batch[i]->filing.outcome;
	while ((err = mailgroup_filter_encode(&filter, command->out)) &&
	       filter.count > 1)
		filter.count /= 2;
	command->kind = MAILGROUP_FILTER;
	op->batch_count = filter.count;
	op->too_large = err != ERR_NONE;
	return err ? ERR_LIMIT : ERR_NONE;
}

static struct flow_next commit(struct flow *flow)
{
	struct filter_op *op = op_of(flow);

	if (flow->err)
		return flow_check(flow, flow->err, RESULT);
	return mail_save_commit(flow, batch_save(op),
				op->batch[0]->filing.group, encode, RESULT);
}

static void note_result(const struct deliver *deliver,
			const struct recipient *recipient,
			const struct mailgroup_outcome_result *result)
{
	const struct lmtp_delivery *delivery =
		&deliver->ask->deliveries[recipient->n];

	if (recipient->filing.step == FILING_HOME &&
	    recipient->filing.outcome.copy_count > 0 &&
	    (result->verdict == MAILGROUP_OUTCOME_DONE ||
	     result->verdict == MAILGROUP_OUTCOME_COPY_FAILED))
		lmtp_service_note_result(deliver->link->loop, delivery->target,
					 delivery->address, result->err);
}

/* Leaves in the batch the recipients whose mailboxes are moving or gone. */
static void take_outcomes(struct filter_op *op,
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
		note_result(op->deliver, recipient, &result->outcomes[i]);
		if (!filing_take(&recipient->filing, &result->outcomes[i]))
			op->batch[moving++] = recipient;
	}
	op->batch_count = moving;
}

static struct flow_next take_result(struct flow *flow)
{
	struct filter_op *op = op_of(flow);
	struct mailgroup_filter_result result;
	enum err err = flow->err;

	if (!err)
		err = command_payload_err(mailgroup_filter_result(
			mail_save_result(batch_save(op)), &result));
	edited_body_fini(&op->edit);
	if (op->too_large) {
		op->too_large = false;
		filing_simplify(&op->batch[0]->filing);
		return flow_go(flow, CHOOSE);
	}
	if (err)
		return flow_check(flow, err, CHOOSE);
	take_outcomes(op, &result);
	return op->batch_count > 0 ? flow_await_move(flow, FOLLOW)
				   : flow_go(flow, CHOOSE);
}

static struct flow_next follow(struct flow *flow)
{
	if (flow->err)
		return flow_check(flow, flow->err, CHOOSE);
	return flow_read_index(flow, 0, CHOOSE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "begin", begin, THEN(CHOOSE) },
	[CHOOSE] = { "choose recipients", choose, THEN(FETCH, RUN, PLAN),
		     TAKES_ERRORS },
	[FETCH] = { "fetch the body", fetch, THEN(CHOOSE) },
	[RUN] = { "run the scripts", run, THEN(CHOOSE) },
	[PLAN] = { "find the folders", plan,
		   THEN(CHOOSE, GROUPS, SENDER, CREATE, EDIT, COMMIT) },
	[GROUPS] = { "read LDAP groups", read_groups, THEN(CHOOSE) },
	[SENDER] = { "find who may send as an address", find_senders,
		     THEN(CHOOSE) },
	[CREATE] = { "create a folder", create, THEN(SUBSCRIBE, CHOOSE) },
	[SUBSCRIBE] = { "subscribe to it", subscribe, THEN(REFRESH, CHOOSE),
			TAKES_ERRORS },
	/* A folder without a subscription still takes the message. */
	[REFRESH] = { "read the directory", flow_refresh, THEN(CHOOSE),
		      TAKES_ERRORS },
	[EDIT] = { "store the edited message", edit, THEN(COMMIT) },
	[COMMIT] = { "commit", commit, THEN(RESULT), TAKES_ERRORS },
	[RESULT] = { "read the result", take_result, THEN(CHOOSE, FOLLOW),
		     TAKES_ERRORS },
	[FOLLOW] = { "follow moved users", follow, THEN(CHOOSE), TAKES_ERRORS },
};

const struct flow_table filter_table = FLOW_TABLE("a filtered delivery", steps);
