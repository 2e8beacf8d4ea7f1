/*
 * What handlers work with (admin_call.h): arguments, waits and reads.
 */
#include "server/admin/admin_call.h"

#include "cluster/directory/directory_command.h"
#include "node/core/node_read.h"
#include "node/flow/user_removal.h"
#include "server/admin/admin_command.h"
#include "server/admin/admin_preview.h"
#include "server/health/troubles.h"
#include "server/core/conn/server.h"

/* ---- arguments ---- */

struct slice admin_text_or_none(const struct admin_call *call, const char *name)
{
	return field_slice(json_object_get(call->args, name));
}

struct slice admin_name(const struct admin_call *call)
{
	return admin_text_or_none(call, "name");
}

uint64_t admin_number(const struct admin_call *call, const char *name,
		      uint64_t otherwise)
{
	struct slice text = admin_text_or_none(call, name);
	uint64_t number;

	return slice_to_u64(text, UINT64_MAX, &number) ? number : otherwise;
}

bool admin_given(const struct admin_call *call, const char *name)
{
	return json_is_string(json_object_get(call->args, name));
}

bool admin_filled(const struct admin_call *call, const char *name)
{
	return json_string_length(json_object_get(call->args, name)) > 0;
}

bool admin_is(const struct admin_call *call, const char *name, const char *word)
{
	return slice_eq(admin_text_or_none(call, name), slice_str(word));
}

bool admin_text(struct admin_call *call, const char *name, struct slice *text_r)
{
	*text_r = admin_text_or_none(call, name);
	if (text_r->len)
		return true;
	return admin_fail(call, ERR_INVALID, "argument \"%s\" is missing",
			  name);
}

/* ---- reading the directory ---- */

#define READ_FAILED "cannot read on this node: %s; see `murderctl status`"

void admin_read(struct admin_call *call, admin_step *step)
{
	struct store_txn *txn;

	if (!admin_read_end(call))
		return;
	if (!node_read_begin(call->node, 0, &txn)) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "cannot read group 0 on this node; see `murderctl "
			   "status`");
		return;
	}
	call->txn = txn;
	call->txnp = &txn;
	step(call);
	/* Ending the call clears `txn`, so the call still exists. */
	if (txn)
		(void)admin_end_txn(call);
}

enum err admin_end_txn(struct admin_call *call)
{
	enum err err;

	if (!call->txn)
		return ERR_NONE;
	err = store_txn_error(call->txn);
	store_end(call->txnp);
	call->txn = NULL;
	call->txnp = NULL;
	return err;
}

bool admin_read_end(struct admin_call *call)
{
	enum err err = admin_end_txn(call);

	return !err ||
	       admin_fail(call, ERR_UNAVAILABLE, READ_FAILED, err_text(err));
}

static void read_indexed(struct admin_call *call)
{
	admin_read(call, call->reading);
}

void admin_read_directory(struct admin_call *call, admin_step *step)
{
	call->reading = step;
	admin_read_index(call, read_indexed);
}

/* ---- tables ---- */

static void table_ended(struct flow *flow)
{
	struct admin_call *call = flow->owner;

	if (flow->err && call->why.len > 0)
		admin_fail(call, flow->err, "%s", buf_cstr(&call->why));
	else
		call->done(call);
}

static struct flow_next refuse_read(struct flow *flow)
{
	return flow_end(flow, ERR_UNAVAILABLE);
}

void admin_start(struct admin_call *call, const struct flow_step *steps,
		 unsigned count, admin_step *done)
{
	static const struct flow_step refusal = { "report a failed read",
						  refuse_read, THEN_END };
	enum err err = admin_end_txn(call);

	/* In a step, because the call never ends inside this function. */
	if (err) {
		buf_clear(&call->why);
		buf_printf(&call->why, READ_FAILED, err_text(err));
		steps = &refusal;
		count = 1;
	}
	call->table = (struct flow_table){ call->command->name, steps, count };
	call->done = done;
	flow_start(&call->flow, &call->table, table_ended);
}

struct flow_next admin_refuse(struct flow *flow, enum err err, const char *fmt,
			      ...)
{
	struct admin_call *call = flow->owner;
	va_list args;

	buf_clear(&call->why);
	va_start(args, fmt);
	buf_vprintf(&call->why, fmt, args);
	va_end(args);
	return flow_end(flow, err);
}

/* mailbox rename "a" "b": already exists */
struct flow_next admin_refuse_command(struct flow *flow)
{
	static const char *const objects[] = { "name", "to" };
	struct admin_call *call = flow->owner;
	enum err err = flow->err;
	const char *reason = call->explain ? call->explain(err) : NULL;
	struct buf *text = &call->why;

	buf_add_str(text, call->what);
	for (size_t i = 0; i < ARRAY_LEN(objects); i++) {
		struct slice name = admin_text_or_none(call, objects[i]);

		if (name.len > 0)
			buf_printf(text, " \"%.*s\"", SLICE_FMT(name));
	}
	if (!reason && err == ERR_HELD)
		reason = ADMIN_ON_HOLD;
	buf_printf(text, ": %s", reason ? reason : err_text(err));
	if (err_outcome(err) == OUTCOME_UNKNOWN)
		buf_add_str(text, "; whether it was done is unknown");
	else if (err == ERR_FULL || err == ERR_UNAVAILABLE || err == ERR_BUSY)
		buf_add_str(text, "; see `murderctl status`");
	return flow_end(flow, err);
}

/* ---- a single read index ---- */

static struct flow_next read_index(struct flow *flow)
{
	const struct admin_call *call = flow->owner;

	return flow_read_index(flow, call->group, FLOW_DONE);
}

void admin_try_read_index(struct admin_call *call, uint32_t group,
			  admin_step *next)
{
	static const struct flow_step step = { "get a read index", read_index,
					       THEN_END };

	call->group = group;
	admin_start(call, &step, 1, next);
}

static void check_read_index(struct admin_call *call)
{
	if (!call->flow.err)
		call->next(call);
	else if (!node_replica(call->node, 0))
		admin_fail(call, ERR_UNAVAILABLE,
			   "this node has no replica of group 0");
	else
		admin_fail(call, ERR_UNAVAILABLE,
			   "the group is unavailable: it has no leader or no "
			   "majority; see `murderctl status`");
}

void admin_read_index(struct admin_call *call, admin_step *next)
{
	call->next = next;
	admin_try_read_index(call, 0, check_read_index);
}

/* ---- a single piece of work ---- */

static void worked(struct task *task)
{
	flow_resume(&container_of(task, struct admin_call, task)->flow,
		    ERR_NONE);
}

static void work(struct task *task)
{
	struct admin_call *call = container_of(task, struct admin_call, task);

	call->work(call);
	task_post(call->flow.home, &call->task, worked);
}

static struct flow_next post_work(struct flow *flow)
{
	struct admin_call *call = flow->owner;

	task_post(call->worker, &call->task, work);
	return flow_wait(FLOW_DONE);
}

static void work_on(struct admin_call *call, struct executor *worker,
		    admin_step *run, admin_step *next)
{
	static const struct flow_step step = { "do its work", post_work,
					       WAITS_LONG };

	call->worker = worker;
	call->work = run;
	admin_start(call, &step, 1, next);
}

void admin_on_pool(struct admin_call *call, admin_step *run, admin_step *next)
{
	work_on(call, io_pool_executor(call->node->pool), run, next);
}

void admin_on_status_thread(struct admin_call *call, admin_step *run,
			    admin_step *next)
{
	work_on(call, troubles_executor(call->node->server->troubles), run,
		next);
}

enum err admin_run_reader(struct admin_call *call, admin_reader *reader)
{
	struct store_env *env = replica_env(node_directory(call->node));
	struct store_txn *txn;
	enum err err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;

	if (err)
		return err;
	err = reader(call, txn);
	if (store_txn_error(txn))
		err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

static enum err run_reader(struct flow *flow)
{
	struct admin_call *call = flow->owner;

	return admin_run_reader(call, call->reader);
}

static struct flow_next post_reader(struct flow *flow)
{
	return flow_on_pool(flow, run_reader, FLOW_DONE);
}

static void start_reader(struct admin_call *call)
{
	static const struct flow_step step = { "read the directory",
					       post_reader, WAITS_LONG };

	admin_start(call, &step, 1, call->reading);
}

void admin_read_on_pool(struct admin_call *call, admin_reader *reader,
			admin_step *next)
{
	call->reader = reader;
	call->reading = next;
	admin_read_index(call, start_reader);
}

/* ---- a single command ---- */

enum {
	PROPOSE,
	KEEP_RESULT
};

struct buf *admin_body(struct admin_call *call)
{
	buf_clear(&call->proposal.body);
	call->proposal.time_ms = 0;
	return &call->proposal.body;
}

static struct flow_next propose(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct admin_proposal *proposal = &call->proposal;

	if (call->preview) {
		flow->err = proposal->encoded;
		return flow->err ? admin_refuse_command(flow)
				 : flow_end(flow, ERR_NONE);
	}
	*flow_command(flow) = proposal->body;
	proposal->body = (struct buf){ 0 };
	flow->proposal.time_ms = proposal->time_ms;
	return flow_propose(flow, call->group, proposal->kind,
			    proposal->encoded, KEEP_RESULT);
}

static struct flow_next keep_result(struct flow *flow)
{
	struct admin_call *call = flow->owner;

	if (user_removal_has_more(flow))
		return user_removal_continue(flow, KEEP_RESULT);
	buf_set(&call->proposal.result, flow_result(flow));
	if (flow->err && call->proposal.must_succeed)
		return admin_refuse_command(flow);
	return flow_end(flow, flow->err);
}

static void start_proposal(struct admin_call *call, uint32_t group,
			   uint16_t kind, enum err err, admin_step *next)
{
	static const struct flow_step steps[] = {
		[PROPOSE] = { "commit a command", propose, THEN(KEEP_RESULT) },
		[KEEP_RESULT] = { "keep the result", keep_result,
				  THEN(KEEP_RESULT), TAKES_ERRORS },
	};

	call->group = group;
	call->proposal.kind = kind;
	call->proposal.encoded = err;
	admin_start(call, steps, ARRAY_LEN(steps),
		    call->preview ? admin_preview_end : next);
}

void admin_try_propose(struct admin_call *call, uint32_t group, uint16_t kind,
		       enum err err, admin_step *next)
{
	call->proposal.must_succeed = false;
	start_proposal(call, group, kind, err, next);
}

void admin_propose(struct admin_call *call, uint32_t group, uint16_t kind,
		   enum err err, const char *what, admin_step *next)
{
	call->what = what;
	call->proposal.must_succeed = true;
	start_proposal(call, group, kind, err, next);
}

void admin_put_setting(struct admin_call *call, const char *name,
		       struct slice value, const char *what, admin_step *next)
{
	const struct directory_setting_put put = { .name = slice_str(name),
						   .value = value };

	ADMIN_PROPOSE(call, SETTING_PUT, setting_put, &put, what, next);
}
