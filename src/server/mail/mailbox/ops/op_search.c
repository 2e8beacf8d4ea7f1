/*
 * SEARCH over candidates, in slices on workers.
 *
 * Each slice is one task of about WORKER_SLICE_MS; between two slices other
 * work has its turn. A slice reads rows in a transaction. Messages that their
 * rows do not decide make a batch, which the sandbox matches after the
 * transaction. A body that is not here ends the slice and is fetched; then the
 * batch goes on.
 *
 * The search ends if its client has left, also inside a message. One with a
 * great many text keys waits for one of the user's shares (memory_shares.h).
 *
 * The first slices decide what they can by sets of UIDs (search_sets.h), and
 * then rule out candidates by the search index (narrowing.h).
 */
#include <stdatomic.h>

#include "base/compare.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "imap/jobs/search_job.h"
#include "imap/search_sets.h"
#include "io/clock.h"
#include "mail/documents/documents.h"
#include "server/core/conn/capacity.h"
#include "server/mail/mailbox/flag_sets.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/mailbox_view.h"
#include "node/core/node.h"
#include "server/mail/mailbox/ops/op_read.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/recent_marks.h"
#include "server/mail/search/document_text.h"
#include "server/mail/search/narrowing.h"
#include "server/core/conn/memory_shares.h"
#include "server/mail/mailbox/imap_lookup.h"
#include "server/mail/search/search_index.h"

#define SLICE_ROWS 2048

#define BATCH_WORK ((uint64_t)2 << 20) /* bytes to match, for all keys */
#define BATCH_MEMORY ((size_t)128 * 1024)
#define READ_AHEAD ((size_t)32 * 1024) /* all text of most messages */
#define WATCH_MS 100

/* The text of documents is not known yet when a batch is made. */
#define DOCUMENTS_WORK (BATCH_WORK / 8)

/* A seek costs about as much as reading so many rows in order. */
#define ROWS_PER_SEEK 8

/* The sets of so many messages cost about as much as one row. */
#define MESSAGES_PER_ROW 32

/* If the newest changes have all of \Deleted, it needs no flag_sets. */
#define DELETED_PROBE 256

struct search_op {
	struct imap_op op;
	struct imap_view *view; /* SEARCH_IN, with `uids` */
	struct uidset uids;
	struct uidset recent;
	struct uidset sure;          /* matches that the sets have found */
	struct uidset possible;      /* what they leave undecided */
	struct flag_sets *flag_sets; /* while they are being made */
	struct narrowing *narrowing;
	const struct uidset *candidates; /* NULL: still being narrowed */
	struct imap_search_run *run;
	uint64_t end_ms; /* of the slice */
	struct inspection batch;
	struct buf common;   /* of the batch, as are the next five */
	struct buf messages; /* struct inspected */
	struct buf modseqs;
	struct buf detail;
	struct arena arena;
	uint64_t work;
	size_t passes;
	struct buf verdicts; /* of its last message, if that is undecided */
	size_t jobs;         /* that have left it so */
	struct timer watch;  /* during a slice */
	atomic_bool is_deserted;
	struct memory_ticket share;
	bool many_keys;   /* it keeps a share to its end */
	bool needs_share; /* none was free */
	uint32_t from;    /* UID to go on from; 0: the end */
	struct courier_fetch fetch;
	bool missing; /* fetch.hash has to be fetched */
	bool tried;   /* it was */
};

static struct imap_ask_search *search_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_search, ask);
}

static struct memory_shares *shares_of(const struct search_op *op)
{
	return op->op.access->loop->capacity->memory;
}

/* False: the slice must end, and is tried again later. */
static bool take_share(struct search_op *op)
{
	op->needs_share = !memory_shares_take_structure(
		shares_of(op), &op->share, op->op.access->user.id);
	return !op->needs_share;
}

static void add_match(struct imap_ask_search *ask, uint32_t uid,
		      uint64_t modseq)
{
	struct uidset *matches = &ask->matches;

	uidset_add(matches, uid, uid);
	if (uid == matches->ranges[0].first)
		ask->first_modseq = modseq;
	if (uid == matches->ranges[matches->count - 1].last)
		ask->last_modseq = modseq;
	if (modseq > ask->max_modseq)
		ask->max_modseq = modseq;
}

static bool is_slice_over(const struct search_op *op)
{
	return clock_mono_ms(io_clock()) >= op->end_ms;
}

/* ---- the batch ---- */

static bool take_verdict(void *arg, size_t index, struct slice result)
{
	struct search_op *op = arg;
	const uint64_t *modseqs = (const void *)op->modseqs.data;

	if (result.len != 1 &&
	    (result.len != 1 + op->passes || index + 1 != op->batch.count ||
	     op->jobs == op->passes))
		return false;
	if (result.len > 1)
		buf_add_slice(&op->verdicts, slice_from(result, 1));
	else if (result.data[0] & SEARCH_JOB_HIT)
		add_match(search_ask(&op->op), op->batch.messages[index].uid,
			  modseqs[index]);
	return true;
}

static bool is_unwanted(void *arg)
{
	return atomic_load(&((struct search_op *)arg)->is_deserted);
}

static enum err get_documents(const struct inspection *how,
			      const struct inspected *message, struct buf *text)
{
	const struct search_op *op = how->arg;

	return document_text_get(search_index_of(op->op.access->loop->node),
				 how, message, text);
}

static void clear_batch(struct search_op *op)
{
	op->batch.done = op->batch.count = 0;
	op->work = op->jobs = 0;
	buf_clear(&op->common);
	buf_clear(&op->messages);
	buf_clear(&op->modseqs);
	arena_clear(&op->arena);
}

static void repeat_last(struct search_op *op)
{
	struct inspected *messages = (void *)op->messages.data;

	if (op->jobs++ > 0)
		op->detail.len -= op->passes;
	buf_add_slice(&op->detail, buf_slice(&op->verdicts));
	buf_clear(&op->verdicts);
	messages[--op->batch.done].detail = buf_slice(&op->detail);
}

static bool is_finished(const struct search_op *op)
{
	return op->from == 0 && op->batch.count == 0;
}

/* A message that cannot be read fails the search, because it might match. */
static enum err run_batch(struct search_op *op)
{
	const struct inspected *failed;
	enum err err;

	op->batch.common = buf_slice(&op->common);
	op->batch.messages = (const void *)op->messages.data;
	err = inspection_run(&op->batch);
	if (!err) {
		if (op->verdicts.len > 0)
			repeat_last(op);
		else
			clear_batch(op);
		return ERR_NONE;
	}
	failed = &op->batch.messages[op->batch.done];
	op->missing = courier_can_fetch(err) &&
		      !(op->tried && sha256_eq(&op->fetch.hash, &failed->hash));
	op->fetch.hash = failed->hash;
	return op->missing ? ERR_NONE : courier_reread_err(&op->fetch, err);
}

/* False: the batch is full. */
static bool add_to_batch(struct search_op *op, const struct imap_row *row,
			 struct slice structure)
{
	struct inspected message = {
		.hash = row->body,
		.size = row->size,
		.structure = arena_slice(&op->arena, structure),
		.mailbox = search_ask(&op->op)->view->mailbox_id,
		.uid = row->uid,
		.has_documents = op->batch.documents &&
				 mail_may_have_documents(structure),
	};
	uint64_t work = search_job_work(search_ask(&op->op)->program, row->size,
					structure);

	if (message.has_documents)
		work += DOCUMENTS_WORK;
	mail_service_note_structure(op->op.access->loop->node, message.mailbox,
				    structure);
	buf_clear(&op->detail);
	search_job_detail(row, (size_t)(BATCH_WORK / work) + 1, &op->detail);
	message.detail = arena_slice(&op->arena, buf_slice(&op->detail));
	buf_add(&op->messages, &message, sizeof(message));
	buf_add(&op->modseqs, &row->modseq, sizeof(row->modseq));
	op->work += op->passes * work;
	return ++op->batch.count < INSPECT_MESSAGES_MAX &&
	       op->work < BATCH_WORK && arena_used(&op->arena) < BATCH_MEMORY;
}

/* ---- rows ---- */

/* False: the transaction ends here. */
static bool judge(struct search_op *op, struct mailgroup_row *stored)
{
	struct slice structure = stored->structure;
	struct imap_row row;
	bool is_hit;

	stored->structure = SLICE_NONE;
	mailbox_row_copy(stored, &op->arena, &row);
	op->from = row.uid + 1;
	if (!imap_search_match_row(op->run, &row, &is_hit))
		return add_to_batch(op, &row, structure);
	if (is_hit)
		add_match(search_ask(&op->op), row.uid, row.modseq);
	return true;
}

/* Goes on with the candidates, until the slice is used up. */
static void search_slice_rows(struct search_op *op, struct store_txn *txn)
{
	struct imap_ask_search *ask = search_ask(&op->op);
	unsigned parts = MAILGROUP_STATE | (imap_search_wants(ask->program)
						    ? (unsigned)MAILGROUP_FIXED
						    : 0u);
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	unsigned left = SLICE_ROWS;
	bool more = true;

	mailgroup_walk_begin_set(&walk, txn, ask->view->mailbox_id,
				 op->op.access->user.id, op->candidates,
				 op->from, parts);
	while (more && mailgroup_walk_next(&walk, &row))
		more = judge(op, &row) && --left > 0 && !is_slice_over(op);
	mailgroup_walk_end(&walk);
	if (more)
		op->from = 0;
}

/* The sets of the flags that have no bitmap. False: they are not ready yet. */
static bool read_flags(struct search_op *op, struct store_txn *txn,
		       bool is_large, uint32_t wanted,
		       struct imap_search_sets *sets)
{
	const struct node *node = op->op.access->loop->node;
	uint64_t mailbox = search_ask(&op->op)->view->mailbox_id;

	if (!op->flag_sets && wanted == IMAP_FLAG_DELETED &&
	    mailgroup_try_deleted(txn, mailbox, DELETED_PROBE,
				  imap_search_flag_set(sets, wanted)))
		sets->flags |= wanted;
	else if (!op->flag_sets && wanted != 0 && is_large)
		op->flag_sets = flag_sets_take(node, op->op.group, mailbox);
	if (op->flag_sets && !flag_sets_read(op->flag_sets, txn, wanted, sets))
		return false;
	flag_sets_put(node, &op->flag_sets);
	return true;
}

/* Fills the sets that cost less than the rows of `size` candidates. */
static void read_indexes(struct search_op *op, struct store_txn *txn,
			 uint64_t size, const struct imap_search_sets *named,
			 struct imap_search_sets *sets)
{
	uint64_t mailbox = search_ask(&op->op)->view->mailbox_id;
	uint64_t limit = min_u64(size / ROWS_PER_SEEK, MAILGROUP_SCAN_MAX);

	if (named->flags & IMAP_FLAG_SEEN) {
		mailgroup_seen(txn, mailbox, op->op.access->user.id,
			       imap_search_flag_set(sets, IMAP_FLAG_SEEN));
		sets->flags |= IMAP_FLAG_SEEN;
	}
	if ((named->flags & ~sets->flags & IMAP_FLAG_DELETED) &&
	    mailgroup_try_deleted(
		    txn, mailbox, limit,
		    imap_search_flag_set(sets, IMAP_FLAG_DELETED)))
		sets->flags |= IMAP_FLAG_DELETED;
	if (named->modseq > 0 &&
	    mailgroup_try_changed(txn, mailbox, named->modseq - 1, limit,
				  &sets->changed))
		sets->modseq = named->modseq;
}

/* False: call it again in another transaction. */
static bool find_possible(struct search_op *op, struct store_txn *txn)
{
	const struct imap_ask_search *ask = search_ask(&op->op);
	struct imap_search_sets named = imap_search_sets_of(ask->program);
	struct imap_search_sets sets = { 0 };
	uint64_t mailbox = ask->view->mailbox_id;
	uint64_t size = uidset_size(ask->uids);
	struct mailgroup_status status;
	struct uidset exists = { 0 };

	uidset_copy(&op->possible, ask->uids);
	if (size < ROWS_PER_SEEK)
		return true;
	mailgroup_status_get(txn, mailbox, op->op.access->user.id, &status);
	if (size < status.exists / MESSAGES_PER_ROW)
		return true;
	if (!read_flags(
		    op, txn,
		    size >= max_u64(FLAG_SETS_MESSAGES_MIN, status.exists / 2),
		    named.flags & ~(uint32_t)IMAP_FLAG_SEEN, &sets))
		return false;
	read_indexes(op, txn, size, &named, &sets);
	/* With MODSEQ, the answer needs the row of each match. */
	imap_search_decide(ask->program, &sets, &op->possible,
			   imap_search_has_modseq(ask->program) ? NULL
								: &op->sure);
	if (op->sure.count > 0) /* the view may have expunged messages */
		mailgroup_uids(txn, mailbox, &exists);
	uidset_intersect(&op->sure, &exists);
	uidset_fini(&exists);
	imap_search_sets_fini(&sets);
	return true;
}

/* False: the slice has ended first. */
static bool narrow(struct search_op *op, struct store_txn *txn)
{
	const struct imap_ask_search *ask = search_ask(&op->op);
	const struct node *node = op->op.access->loop->node;

	if (!op->narrowing) {
		if (!find_possible(op, txn))
			return false;
		op->narrowing = narrowing_new(search_index_of(node),
					      ask->view->mailbox_id,
					      ask->program, &op->possible);
	}
	do
		op->candidates = op->narrowing
					 ? narrowing_step(op->narrowing, txn)
					 : &op->possible;
	while (!op->candidates && !is_slice_over(op));
	return op->candidates != NULL;
}

static enum err read_slice(struct flow *flow, struct store_txn *txn)
{
	struct search_op *op = flow->owner;
	const struct imap_ask_search *ask = search_ask(&op->op);
	struct arena arena = { 0 };
	struct slice *names;
	size_t count = mailbox_keywords_of_search(txn, ask->view->mailbox_id,
						  ask->program, &arena, &names);

	imap_search_run_keywords(op->run, names, count);
	if (op->candidates || narrow(op, txn))
		search_slice_rows(op, txn);
	if (op->batch.count > 0)
		search_job_common(ask->program, names, count, &op->common);
	arena_fini(&arena);
	return ERR_NONE;
}

static enum err slice_work(struct flow *flow)
{
	struct search_op *op = flow->owner;
	enum err err = ERR_NONE;

	if (op->many_keys && !take_share(op))
		return ERR_NONE;
	op->end_ms = clock_mono_ms(io_clock()) + WORKER_SLICE_MS;
	do {
		if (op->batch.count == 0)
			err = imap_op_read_mailbox(flow, read_slice);
		if (!err)
			err = run_batch(op);
	} while (!err && !op->missing && !is_finished(op) &&
		 !is_slice_over(op));
	return err;
}

static void search_fini(struct imap_op *base)
{
	struct search_op *op = (struct search_op *)base;

	imap_search_run_free(&op->run);
	flag_sets_put(base->access->loop->node, &op->flag_sets);
	narrowing_free(&op->narrowing);
	imap_view_unref(&op->view);
	if (base->ask->err) /* another replica may answer it anew */
		uidset_clear(&search_ask(base)->matches);
	uidset_fini(&op->uids);
	uidset_fini(&op->recent);
	uidset_fini(&op->sure);
	uidset_fini(&op->possible);
	arena_fini(&op->arena);
	buf_fini(&op->common);
	buf_fini(&op->messages);
	buf_fini(&op->modseqs);
	buf_fini(&op->detail);
	buf_fini(&op->verdicts);
	memory_shares_drop_structure(shares_of(op), &op->share);
}

/* ---- the mailbox and program of SEARCH_IN ---- */

static enum err find_mailbox(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_search *ask = search_ask(op);
	struct imap_found found;
	enum err err = imap_find_readable(op, txn, ask->name, &found);

	op->group = found.group;
	op->mailbox = found.id;
	ask->uidvalidity = found.uidvalidity;
	ask->excepted = !err && found.id == ask->except_id;
	return err;
}

static enum err read_view(struct flow *flow, struct store_txn *txn)
{
	struct search_op *op = flow->owner;
	struct mailgroup_status status;

	mailgroup_status_get(txn, op->op.mailbox, op->op.access->user.id,
			     &status);
	recent_marks_examine(flow->node->server->mail->recent, op->op.mailbox,
			     status.recent, &op->recent);
	mailgroup_uids(txn, op->op.mailbox, &op->uids);
	op->view = imap_view_new(op->op.mailbox, 0, 0, &op->uids);
	return ERR_NONE;
}

static enum err bind_text(struct search_op *op)
{
	struct imap_ask_search *ask = search_ask(&op->op);
	struct imap_search_bind binding = { .view = &op->view->uids,
					    .recent = &op->recent,
					    .now_s = ask->now_s };
	struct imap_search *program;
	enum err err = imap_search_parse(&ask->text, ask->ask.arena, &program);

	if (!err)
		err = imap_search_bind(program, ask->ask.arena, &binding);
	if (err)
		return err;
	uidset_copy(&op->uids, &op->view->uids);
	if (ask->within)
		uidset_intersect(&op->uids, ask->within);
	imap_search_narrow(program, &op->uids);
	ask->program = program;
	ask->view = op->view;
	ask->uids = &op->uids;
	return ERR_NONE;
}

/* ---- the steps ---- */

enum {
	REFRESH,
	FIND,
	VIEW,
	PREPARE,
	SLICE,
	CONTINUE,
};

static struct flow_next refresh(struct flow *flow)
{
	struct search_op *op = flow->owner;
	struct imap_ask_search *ask = search_ask(&op->op);

	uidset_clear(&ask->matches); /* of an earlier attempt */
	if (ask->ask.kind == IMAP_ASK_SEARCH || op->op.access->serves_channel)
		return flow_call(flow, &imap_choose_copy, VIEW);
	op->op.stale = op->op.access->outage.directory;
	return op->op.stale ? flow_go(flow, FIND) : imap_op_refresh(flow, FIND);
}

static struct flow_next find(struct flow *flow)
{
	struct search_op *op = flow->owner;
	struct imap_ask_search *ask = search_ask(&op->op);
	enum err err = imap_op_read_names(flow, find_mailbox);

	op->op.access->outage.directory = op->op.stale;
	if (err || ask->excepted)
		return flow_end(flow, err);
	return flow_call(flow, &imap_choose_copy, VIEW);
}

static struct flow_next make_view(struct flow *flow)
{
	const struct imap_op *op = flow->owner;

	if (op->elsewhere)
		return flow_end(flow, ERR_NONE);
	if (op->ask->kind == IMAP_ASK_SEARCH)
		return flow_go(flow, PREPARE);
	return imap_op_read_small(flow, read_view, PREPARE);
}

static struct flow_next prepare(struct flow *flow)
{
	struct search_op *op = flow->owner;
	struct imap_ask_search *ask = search_ask(&op->op);

	if (ask->ask.kind == IMAP_ASK_SEARCH_IN) {
		enum err err = bind_text(op);

		if (err)
			return flow_end(flow, err);
	}
	op->from = 1;
	op->passes = search_job_passes(ask->program);
	op->run = imap_search_run_new(ask->program, NULL);
	op->batch = (struct inspection){
		.kind = &imap_search_job,
		.ahead = search_job_reads_all(ask->program) ? READ_AHEAD : 0,
		.result_max = INSPECT_MESSAGES_MAX + op->passes,
		/* A body that fails leaves the header searchable. */
		.user = 2 * op->op.access->user.id +
			search_job_reads_all(ask->program),
		.bodies = flow->node->bodies,
		.take = take_verdict,
		.is_unwanted = is_unwanted,
		.arg = op,
	};
	if (document_text_is_searched(search_index_of(flow->node)) &&
	    search_job_reads_documents(ask->program))
		op->batch.documents = get_documents;
	op->many_keys =
		imap_search_run_size_max(ask->program) > MEMORY_ALLOWANCE;
	return flow_go(flow, SLICE);
}

static void watch_client(struct timer *timer)
{
	struct search_op *op = container_of(timer, struct search_op, watch);

	atomic_store(&op->is_deserted, mail_access_is_deserted(op->op.access));
	timer_set(io_loop_timers(op->op.access->loop->io), timer, WATCH_MS);
}

static struct flow_next run_slice(struct flow *flow)
{
	struct search_op *op = flow->owner;

	timer_init(&op->watch, watch_client);
	watch_client(&op->watch);
	return imap_op_on_worker(flow, slice_work, CONTINUE);
}

static struct flow_next continue_search(struct flow *flow)
{
	struct search_op *op = flow->owner;

	timer_stop(io_loop_timers(flow->loop), &op->watch);
	if (mail_access_is_deserted(op->op.access) ||
	    (op->needs_share && op->op.access->loop->stop))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (flow->err == ERR_CANNOT) /* it would fail on another replica too */
		return flow_end(flow, flow->err);
	if (flow->err)
		return flow_end(flow, imap_op_unread(&op->op, flow->err));
	if (op->needs_share)
		return flow_delay(flow, IMAP_STRUCTURE_RETRY_MS, SLICE);
	if (op->missing) {
		op->missing = false;
		op->tried = true;
		return imap_op_await_body(flow, &op->fetch, SLICE);
	}
	if (is_finished(op)) {
		uidset_add_set(&search_ask(&op->op)->matches, &op->sure);
		return flow_end(flow, ERR_NONE);
	}
	if (imap_op_leaves(&op->op))
		return flow_end(flow, ERR_UNAVAILABLE);
	return flow_go(flow, SLICE);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(FIND, VIEW) },
	[FIND] = { "find the mailbox", find, THEN(VIEW) },
	[VIEW] = { "read its UIDs", make_view, THEN(PREPARE) },
	[PREPARE] = { "prepare the search", prepare, THEN(SLICE) },
	[SLICE] = { "search some messages", run_slice, THEN(CONTINUE) },
	[CONTINUE] = { "fetch a body", continue_search, THEN(SLICE),
		       TAKES_ERRORS },
};

const struct imap_op_type op_search =
	IMAP_OP("SEARCH", steps, struct search_op, search_fini);

const struct imap_op_type op_search_in =
	IMAP_OP("ESEARCH", steps, struct search_op, search_fini);
