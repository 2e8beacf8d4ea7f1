/*
 * SEARCH over candidates, in slices on workers.
 *
 * Each slice is one task with a transaction of its own of at most SLICE_ROWS
 * rows or WORKER_SLICE_MS; between two slices other work has its turn, and the
 * search ends if its client has left. A slice can end inside a message: the
 * next one finishes that from a copy of its row. A body that is not here ends a
 * slice, is fetched, and its row is judged again. A structure that must be made
 * from its body waits for one of the user's shares (memory_shares.h), and so
 * does a search with a great many text keys.
 *
 * The first slices rule out candidates: by the MODSEQ index and the \Seen
 * bitmap, and then by the search index (narrowing.h).
 */
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "imap/search.h"
#include "io/clock.h"
#include "io/crash/crashes.h"
#include "mail/structure.h"
#include "server/conn/capacity.h"
#include "server/mailbox/imap_copy.h"
#include "server/mailbox/mailbox_view.h"
#include "node/core/node.h"
#include "server/mailbox/op_read.h"
#include "server/mailbox/mail_service.h"
#include "server/search/narrowing.h"
#include "server/conn/memory_shares.h"
#include "server/mailbox/imap_lookup.h"

#define SLICE_ROWS 2048

/* A seek costs about as much as reading so many rows in order. */
#define ROWS_PER_SEEK 8

struct search_op {
	struct imap_op op;
	struct imap_view *view; /* SEARCH_IN, with `uids` */
	struct uidset uids;
	struct uidset possible; /* what the mail group's indexes leave */
	struct narrowing *narrowing;
	const struct uidset *candidates; /* NULL: still being narrowed */
	struct imap_search_run *run;
	struct imap_search_reader reader;
	struct arena arena;  /* of one row */
	struct imap_row row; /* being judged */
	struct in_hand work;
	bool is_set_aside;
	bool paused;     /* inside it */
	uint64_t end_ms; /* of the slice */
	struct structure_maker maker;
	struct buf structure;       /* made from a body */
	struct memory_ticket share; /* for that */
	bool many_keys;             /* it keeps the share to its end */
	bool needs_share;           /* none was free */
	uint32_t from;              /* UID to go on from; 0: the end */
	enum err err;
	struct courier_fetch fetch;
	bool missing; /* fetch.hash has to be fetched */
	bool tried;   /* it was */
};

static struct imap_ask_search *search_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_search, ask);
}

static enum err read_body(struct imap_search_reader *reader,
			  const struct imap_row *row, uint64_t offset,
			  size_t len, struct buf *out)
{
	struct search_op *op = container_of(reader, struct search_op, reader);
	uint8_t *to = buf_reserve(out, len);
	size_t got;
	enum err err;

	if (op->is_set_aside)
		return ERR_CANNOT;
	err = body_read(op->op.access->loop->node->bodies, &row->body, offset,
			to, len, &got);
	if (!err && got != len)
		err = ERR_CORRUPT;
	if (!err)
		out->len += len;
	return err;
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

static void release_share(struct search_op *op)
{
	if (!op->many_keys)
		memory_shares_drop_structure(shares_of(op), &op->share);
}

static enum err make_structure(struct imap_search_reader *reader,
			       const struct imap_row *row,
			       struct slice *structure_r)
{
	struct search_op *op = container_of(reader, struct search_op, reader);
	enum err err;

	buf_fini(&op->structure);
	*structure_r = SLICE_NONE;
	if (op->is_set_aside)
		return ERR_CANNOT;
	if (!take_share(op))
		return ERR_NONE;
	err = structure_maker_run(&op->maker, op->op.access->loop->node->bodies,
				  &row->body, op->end_ms, &op->structure);
	*structure_r = buf_slice(&op->structure);
	if (op->structure.len > 0 &&
	    op->structure.len <= MAIL_STRUCTURE_CACHED_MAX)
		release_share(op);
	return err;
}

static void add_match(struct imap_ask_search *ask, const struct imap_row *row)
{
	if (!ask->matches.count)
		ask->first_modseq = row->modseq;
	ask->last_modseq = row->modseq;
	if (row->modseq > ask->max_modseq)
		ask->max_modseq = row->modseq;
	uidset_add(&ask->matches, row->uid, row->uid);
}

/* The body of a row is wanted from elsewhere, if that was not tried yet. */
static bool is_worth_fetching(const struct search_op *op,
			      const struct imap_row *row, enum err err)
{
	return courier_can_fetch(err) &&
	       !(op->tried && sha256_eq(&op->fetch.hash, &row->body));
}

static bool is_slice_over(void *arg)
{
	const struct search_op *op = arg;

	return clock_mono_ms(io_clock()) >= op->end_ms;
}

/* Of a message that is set aside, only flags, dates and size can be tested. */
static void begin_row(struct search_op *op)
{
	const struct imap_ask_search *ask = search_ask(&op->op);

	op->work = (struct in_hand){ .task = "searching" };
	if (imap_search_wants(ask->program) & IMAP_ROWS_STRUCTURE)
		op->work.subject = (struct work_subject){
			.key = in_hand_key(&op->row.body),
			.mailbox = ask->view->mailbox_id,
			.uid = op->row.uid,
		};
	op->is_set_aside = crashes_set_aside(&op->work);
	if (op->is_set_aside)
		op->row.structure = SLICE_NONE;
	imap_search_begin(op->run, &op->row);
}

/*
 * Goes on with op->row; false: the slice ends here. A body that cannot be read
 * or is set aside fails the search, because it might match.
 */
static bool judge(struct search_op *op)
{
	const struct imap_row *row = &op->row;
	enum imap_search_result result;
	struct in_hand outer = in_hand_set(op->work);
	enum err err =
		imap_search_continue(op->run, is_slice_over, op, &result);

	(void)in_hand_set(outer);
	op->paused = result == IMAP_SEARCH_PAUSED;
	if (op->paused)
		return false;
	op->missing = is_worth_fetching(op, row, err);
	if (op->missing)
		op->fetch.hash = row->body;
	else
		op->err = err;
	if (!err && result == IMAP_SEARCH_HIT)
		add_match(search_ask(&op->op), row);
	op->from = op->missing ? row->uid : row->uid + 1;
	arena_clear(&op->arena);
	return !op->err && !op->missing && !is_slice_over(op);
}

/* Rows first..last, until the slice is used up: false. */
static bool search_range(struct search_op *op, struct store_txn *txn,
			 uint32_t first, uint32_t last, unsigned *left)
{
	struct imap_ask_search *ask = search_ask(&op->op);
	unsigned parts = MAILGROUP_STATE | (imap_search_wants(ask->program)
						    ? (unsigned)MAILGROUP_FIXED
						    : 0u);
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	bool more = true;

	mailgroup_walk_begin(&walk, txn, ask->view->mailbox_id,
			     op->op.access->user.id, first, last, parts);
	while (more && mailgroup_walk_next(&walk, &row)) {
		mailbox_row_copy(&row, &op->arena, &op->row);
		begin_row(op);
		buf_fini(&op->structure); /* of the row before */
		release_share(op);
		more = judge(op) && --*left > 0;
	}
	mailgroup_walk_end(&walk);
	return more;
}

static void name_keywords(struct search_op *op, struct store_txn *txn)
{
	struct mailgroup_keywords keywords;

	mailgroup_keywords_get(txn, search_ask(&op->op)->view->mailbox_id,
			       &keywords);
	imap_search_run_keywords(op->run, keywords.names, keywords.count);
}

static uint64_t scan_cost(const struct uidset *uids)
{
	return uidset_size(uids) + (uint64_t)uids->count * ROWS_PER_SEEK;
}

static void find_possible(struct search_op *op, struct store_txn *txn)
{
	const struct imap_ask_search *ask = search_ask(&op->op);
	struct imap_search_bounds bounds = imap_search_bounds(ask->program);
	uint64_t limit = uidset_size(ask->uids) / ROWS_PER_SEEK;
	uint64_t mailbox = ask->view->mailbox_id;
	struct uidset uids = { 0 };

	uidset_copy(&op->possible, ask->uids);
	if (limit == 0)
		return;
	if (limit > MAILGROUP_SCAN_MAX)
		limit = MAILGROUP_SCAN_MAX;
	if ((bounds.modseq > 0 &&
	     mailgroup_try_changed(txn, mailbox, bounds.modseq - 1, limit,
				   &uids)) ||
	    ((bounds.flags_set & IMAP_FLAG_DELETED) &&
	     mailgroup_try_deleted(txn, mailbox, limit, &uids))) {
		uidset_intersect(&op->possible, &uids);
	} else if (bounds.flags_clear & IMAP_FLAG_SEEN) {
		mailgroup_seen(txn, mailbox, op->op.access->user.id, &uids);
		uidset_remove_set(&op->possible, &uids);
	}
	uidset_fini(&uids);
	if (scan_cost(&op->possible) > scan_cost(ask->uids))
		uidset_copy(&op->possible, ask->uids);
}

/* False: the slice has ended first. */
static bool narrow(struct search_op *op, struct store_txn *txn)
{
	const struct imap_ask_search *ask = search_ask(&op->op);
	const struct node *node = op->op.access->loop->node;

	if (!op->narrowing) {
		find_possible(op, txn);
		op->narrowing = narrowing_new(node->server->mail->search_index,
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

static void search_slice_rows(struct search_op *op, struct store_txn *txn)
{
	const struct uidset *uids = op->candidates;
	unsigned left = SLICE_ROWS;

	for (size_t i = 0; i < uids->count; i++) {
		const struct uid_range *range = &uids->ranges[i];

		if (range->last < op->from)
			continue;
		if (!search_range(op, txn,
				  range->first > op->from ? range->first
							  : op->from,
				  range->last, &left))
			return;
	}
	op->from = 0;
}

static enum err read_slice(struct flow *flow, struct store_txn *txn)
{
	struct search_op *op = flow->owner;

	name_keywords(op, txn);
	if (op->candidates || narrow(op, txn))
		search_slice_rows(op, txn);
	return op->err;
}

static enum err slice_work(struct flow *flow)
{
	struct search_op *op = flow->owner;

	if (op->many_keys && !take_share(op))
		return ERR_NONE;
	if (!op->run)
		op->run = imap_search_run_new(search_ask(&op->op)->program,
					      &op->reader);
	op->end_ms = clock_mono_ms(io_clock()) + WORKER_SLICE_MS;
	if (op->paused && (!judge(op) || op->from == 0))
		return op->err;
	return imap_op_read_mailbox(flow, read_slice);
}

static void note_lacking_ids(const struct imap_op *op)
{
	struct mail_service *mail = op->access->loop->node->server->mail;

	mail->lacking_ids[op->mailbox % MAIL_LACKING_IDS_MAX] = op->mailbox;
}

static void search_fini(struct imap_op *base)
{
	struct search_op *op = (struct search_op *)base;

	if (op->run && imap_search_run_lacked_ids(op->run))
		note_lacking_ids(base);
	imap_search_run_free(&op->run);
	narrowing_free(&op->narrowing);
	imap_view_unref(&op->view);
	if (base->ask->err) /* another replica may answer it anew */
		uidset_clear(&search_ask(base)->matches);
	uidset_fini(&op->uids);
	uidset_fini(&op->possible);
	arena_fini(&op->arena);
	structure_maker_reset(&op->maker);
	buf_fini(&op->structure);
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

	mailgroup_uids(txn, op->op.mailbox, &op->uids);
	op->view = imap_view_new(op->op.mailbox, 0, 0, &op->uids);
	return ERR_NONE;
}

static enum err bind_text(struct search_op *op)
{
	struct imap_ask_search *ask = search_ask(&op->op);
	struct imap_search_bind binding = { .view = &op->view->uids,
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
	op->reader.read = read_body;
	op->reader.structure = make_structure;
	op->many_keys =
		imap_search_run_size_max(ask->program) > MEMORY_ALLOWANCE;
	return flow_go(flow, SLICE);
}

static struct flow_next run_slice(struct flow *flow)
{
	return imap_op_on_worker(flow, slice_work, CONTINUE);
}

static struct flow_next continue_search(struct flow *flow)
{
	struct search_op *op = flow->owner;

	if (mail_access_is_deserted(op->op.access) ||
	    (op->needs_share && op->op.access->loop->stop))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (flow->err == ERR_CANNOT) /* it would crash another replica too */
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
	if (op->from == 0)
		return flow_end(flow, ERR_NONE);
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
