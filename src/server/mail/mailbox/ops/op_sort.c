/*
 * SORT and THREAD, in slices on workers.
 *
 * COPY (imap_copy.h) -> NAME of the table -> PREPARE: one of the user's shares,
 * the table (sort_cache.h) -> (LOAD it, sort_file.h) -> the steps of the job,
 * with extracts from the sandbox -> (SAVE the table) -> done
 *
 * A body that is not here is fetched. If that fails, so does the request:
 * the order would be a guess.
 */
#include "base/pack.h"
#include "base/panic.h"
#include "imap/sort/extract.h"
#include "imap/sort/job.h"
#include "io/clock.h"
#include "node/bodies/inspection.h"
#include "node/core/node.h"
#include "server/core/conn/capacity.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/ops/op_read.h"
#include "server/mail/mailbox/sort_file.h"
#include "server/core/conn/memory_shares.h"

#define RETRY_MS 5
#define BATCH_MEMORY ((size_t)128 * 1024)

/* After so many tries it makes a table of its own, rather than starve. */
#define TAKE_TRIES_MAX 400

/* Keys of expunged messages stay until they outnumber the rest by so many. */
#define EXPUNGED_SLACK 1024

struct sort_op {
	struct imap_op op;
	struct sort_cache_name name;
	struct memory_ticket share;
	unsigned tries;
	bool taken;     /* from the cache */
	bool inherited; /* the table has keys of earlier commands */
	struct sort_keys *keys;
	struct uidset uids; /* those of the request that still exist */
	struct sort_job *job;
	struct sort_file *file; /* being loaded or saved */
	bool prepared;
	bool done;
	enum err err;

	struct mailgroup_walk walk; /* within a slice */
	bool walking;
	struct mailgroup_row row;
	struct courier_fetch fetch;
	bool missing; /* fetch.hash has to be fetched */
	bool tried;   /* it was */
};

static struct imap_ask_sort *sort_ask(const struct sort_op *op)
{
	return container_of(op->op.ask, struct imap_ask_sort, ask);
}

static struct node *node_of(const struct sort_op *op)
{
	return op->op.access->loop->node;
}

static struct sort_cache *cache_of(const struct sort_op *op)
{
	return node_of(op)->server->mail->sort_cache;
}

static struct memory_shares *shares_of(const struct sort_op *op)
{
	return op->op.access->loop->capacity->memory;
}

/* ---- on a worker ---- */

static void begin_job(struct sort_op *op, bool afresh)
{
	sort_job_free(&op->job);
	if (afresh)
		sort_keys_free(&op->keys);
	op->inherited = op->keys != NULL;
	if (!op->keys) {
		struct random *random = random_secure();
		struct sort_secret secret;

		random->fill(random, &secret, sizeof(secret));
		op->keys = sort_keys_new(&secret);
	}
	op->job = sort_job_new(op->keys, &sort_ask(op)->order, &op->uids);
}

/* If it is not prepared afterwards, it has to wait. */
static void prepare(struct sort_op *op)
{
	void *keys;

	if (!memory_shares_take_structure(shares_of(op), &op->share,
					  op->op.access->user.id))
		return;
	op->taken = sort_cache_take(cache_of(op), op->name, &keys);
	op->keys = keys;
	if (!op->taken && ++op->tries < TAKE_TRIES_MAX) {
		memory_shares_drop_structure(shares_of(op), &op->share);
		return;
	}
	op->prepared = true;
	if (!op->keys)
		op->file = sort_file_load(node_of(op), op->name);
}

static void begin(struct sort_op *op, struct store_txn *txn)
{
	uint64_t exists;

	mailgroup_uids(txn, op->name.mailbox, &op->uids);
	exists = uidset_size(&op->uids);
	uidset_intersect(&op->uids, sort_ask(op)->uids);
	begin_job(op, op->keys && op->keys->uids.count >
					  2 * exists + EXPUNGED_SLACK);
}

static void end_walk(struct sort_op *op)
{
	if (op->walking)
		mailgroup_walk_end(&op->walk);
	op->walking = false;
}

/* Usually it is the row after the last one. */
static bool find_row(struct sort_op *op, struct store_txn *txn, uint32_t uid)
{
	if (op->walking && mailgroup_walk_next(&op->walk, &op->row) &&
	    op->row.uid == uid)
		return true;
	end_walk(op);
	mailgroup_walk_begin(&op->walk, txn, op->name.mailbox,
			     op->op.access->user.id, uid, UINT32_MAX,
			     MAILGROUP_FIXED);
	op->walking = true;
	return mailgroup_walk_next(&op->walk, &op->row) && op->row.uid == uid;
}

struct batch {
	struct sort_job *job;
	struct inspected messages[INSPECT_MESSAGES_MAX];
	int64_t arrivals_s[INSPECT_MESSAGES_MAX];
	size_t count;
	struct arena arena;
	struct buf detail;
};

static bool give(void *arg, size_t index, struct slice extract)
{
	struct batch *batch = arg;
	const struct sort_row row = { .arrival_s = batch->arrivals_s[index],
				      .size = batch->messages[index].size };

	return sort_job_give(batch->job, batch->messages[index].uid, &row,
			     extract);
}

static void add_row(struct batch *batch, const struct sort_op *op,
		    unsigned fields)
{
	struct inspected *message = &batch->messages[batch->count];

	*message = (struct inspected){ .hash = op->row.hash,
				       .size = op->row.size,
				       .mailbox = op->name.mailbox,
				       .uid = op->row.uid };
	batch->arrivals_s[batch->count] = op->row.date_s;
	if (!(fields & ~SORT_ROW_FIELDS)) {
		MUST(give(batch, batch->count, SLICE_NONE));
		return;
	}
	buf_clear(&batch->detail);
	pack_u16(&batch->detail, (uint16_t)fields);
	message->detail = arena_slice(&batch->arena, buf_slice(&batch->detail));
	message->structure = arena_slice(&batch->arena, op->row.structure);
	batch->count++;
}

/* The wanted message, and those soon after it that lack keys too. */
static void gather(struct sort_op *op, struct store_txn *txn,
		   struct batch *batch)
{
	uint32_t uids[INSPECT_MESSAGES_MAX];
	size_t count = sort_job_upcoming(op->job, uids, ARRAY_LEN(uids));

	for (size_t i = 0;
	     i < count && arena_used(&batch->arena) < BATCH_MEMORY; i++) {
		unsigned fields = sort_job_lacks(op->job, uids[i]);

		if (fields && find_row(op, txn, uids[i])) {
			add_row(batch, op, fields);
		} else if (i == 0) {
			sort_job_skip(op->job);
			return;
		}
	}
}

static void give_rows(struct sort_op *op, struct store_txn *txn)
{
	struct batch batch = { .job = op->job };
	struct inspection run = {
		.kind = &sort_extract_job,
		.messages = batch.messages,
		.result_max = SORT_EXTRACT_MAX,
		.bodies = node_of(op)->bodies,
		.take = give,
		.arg = &batch,
	};
	enum err err;

	gather(op, txn, &batch);
	run.count = batch.count;
	err = inspection_run(&run);
	if (!courier_can_fetch(err) ||
	    (op->tried &&
	     sha256_eq(&op->fetch.hash, &batch.messages[run.done].hash))) {
		op->err = courier_reread_err(&op->fetch, err);
	} else {
		op->missing = true;
		op->fetch.hash = batch.messages[run.done].hash;
	}
	arena_fini(&batch.arena);
	buf_fini(&batch.detail);
}

static void step_job(struct sort_op *op, struct store_txn *txn)
{
	switch (sort_job_step(op->job)) {
	case SORT_WORKING:
		break;
	case SORT_NEEDS_ROW:
		give_rows(op, txn);
		break;
	case SORT_DONE:
		sort_ask(op)->result =
			sort_job_result(op->job, op->op.ask->arena);
		sort_job_free(&op->job);
		op->done = true;
		if (op->taken && sort_file_is_due(op->keys))
			op->file =
				sort_file_save(node_of(op), op->name, op->keys);
		break;
	case SORT_TOO_LARGE:
		if (op->inherited)
			begin_job(op, true);
		else
			op->err = ERR_LIMIT;
		break;
	}
}

static void step(struct sort_op *op, struct store_txn *txn)
{
	struct sort_keys *loaded;

	if (op->file && sort_file_step(op->file)) {
		loaded = sort_file_close(&op->file);
		op->keys = loaded ? loaded : op->keys;
	} else if (op->job) {
		step_job(op, txn);
	} else if (!op->file) {
		begin(op, txn);
	}
}

static bool is_finished(const struct sort_op *op)
{
	return op->done && !op->file;
}

static enum err sort_slice(struct flow *flow, struct store_txn *txn)
{
	struct sort_op *op = flow->owner;
	uint64_t end_ms = clock_mono_ms(io_clock()) + WORKER_SLICE_MS;

	if (!op->prepared)
		prepare(op);
	while (op->prepared && !is_finished(op) && !op->err && !op->missing) {
		step(op, txn);
		if (clock_mono_ms(io_clock()) >= end_ms)
			break;
	}
	end_walk(op);
	return op->err;
}

static enum err slice_work(struct flow *flow)
{
	return imap_op_read_mailbox(flow, sort_slice);
}

/* ---- on the loop ---- */

static enum err name_table(struct flow *flow, struct store_txn *txn)
{
	struct sort_op *op = flow->owner;
	struct directory_mailbox mailbox;

	op->name.mailbox = sort_ask(op)->mailbox_id;
	if (!directory_mailbox_find_id(txn, op->name.mailbox, &mailbox))
		return ERR_GONE;
	op->name.uidvalidity = mailbox.uidvalidity;
	return ERR_NONE;
}

static void free_keys(void *data)
{
	struct sort_keys *keys = data;

	sort_keys_free(&keys);
}

/* What an abandoned command has added to the table helps the next one. */
static void sort_fini(struct imap_op *base)
{
	struct sort_op *op = (struct sort_op *)base;

	(void)sort_file_close(&op->file); /* it has not ended */
	sort_job_free(&op->job);
	if (op->taken)
		sort_cache_put(cache_of(op), op->name,
			       (struct sort_cache_table){
				       op->keys,
				       op->keys ? sort_keys_bytes(op->keys) : 0,
				       free_keys });
	else
		sort_keys_free(&op->keys);
	uidset_fini(&op->uids);
	memory_shares_drop_structure(shares_of(op), &op->share);
}

enum {
	CHOOSE,
	FIND,
	SLICE,
	CONTINUE,
};

static struct flow_next choose(struct flow *flow)
{
	return flow_call(flow, &imap_choose_copy, FIND);
}

static struct flow_next find(struct flow *flow)
{
	struct sort_op *op = flow->owner;

	if (op->op.elsewhere)
		return flow_end(flow, ERR_NONE);
	return flow_check(flow, imap_op_read_names(flow, name_table), SLICE);
}

static struct flow_next run_slice(struct flow *flow)
{
	return imap_op_on_worker(flow, slice_work, CONTINUE);
}

static struct flow_next continue_sort(struct flow *flow)
{
	struct sort_op *op = flow->owner;

	if (flow->err == ERR_LIMIT || flow->err == ERR_CANNOT ||
	    (is_finished(op) && !flow->err))
		return flow_end(flow, flow->err);
	if (flow->err)
		return flow_end(flow, imap_op_unread(&op->op, flow->err));
	if (mail_access_is_deserted(op->op.access) ||
	    (!op->prepared && op->op.access->loop->stop))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (!op->prepared)
		return flow_delay(flow, RETRY_MS, SLICE);
	if (op->missing) {
		op->missing = false;
		op->tried = true;
		return imap_op_await_body(flow, &op->fetch, SLICE);
	}
	if (!op->done && imap_op_leaves(&op->op))
		return flow_end(flow, ERR_UNAVAILABLE);
	return flow_go(flow, SLICE);
}

static const struct flow_step steps[] = {
	[CHOOSE] = { "choose a replica", choose, THEN(FIND) },
	[FIND] = { "name the table of keys", find, THEN(SLICE) },
	[SLICE] = { "sort some messages", run_slice, THEN(CONTINUE) },
	[CONTINUE] = { "fetch a body", continue_sort, THEN(SLICE),
		       TAKES_ERRORS },
};

const struct imap_op_type op_sort =
	IMAP_OP("SORT", steps, struct sort_op, sort_fini);
