/*
 * What happened in the selected mailbox since the session's view, and what
 * vanished since a MODSEQ (QRESYNC, CHANGEDSINCE with VANISHED).
 *
 * A SYNC that is to see everything and cannot ends with ERR_UNAVAILABLE; the
 * session then asks for what the copy has.
 */
#include "cluster/mailgroup/mailgroup_changes.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/mailbox_view.h"
#include "node/core/node.h"

/* Changed rows that are read on the loop: some 100 us of work. */
#define SYNC_ON_LOOP 128

struct sync_op {
	struct imap_op op;
	struct uidset changed; /* UIDs whose rows are wanted */
	bool too_many;         /* to find them on the loop */
};

static struct imap_ask_sync *sync_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_sync, ask);
}

static void sync_fini(struct imap_op *base)
{
	uidset_fini(&((struct sync_op *)base)->changed);
}

/* The rows of op->changed. */
static void sync_fill(struct sync_op *op, struct store_txn *txn)
{
	struct imap_ask_sync *ask = sync_ask(&op->op);
	uint64_t count = uidset_size(&op->changed);
	struct mailgroup_walk walk;
	struct mailgroup_row row;

	ask->changed = arena_zalloc(ask->ask.arena, (size_t)count + 1,
				    sizeof(*ask->changed));
	if (count == 0)
		return;
	mailgroup_walk_begin_set(&walk, txn, ask->view->mailbox_id,
				 op->op.access->user.id, &op->changed, 1,
				 MAILGROUP_STATE);
	while (mailgroup_walk_next(&walk, &row))
		mailbox_row_copy(&row, ask->ask.arena,
				 &ask->changed[ask->changed_count++]);
	mailgroup_walk_end(&walk);
}

/* UIDs in both views whose flags may have changed for the user. */
static void sync_changed(struct sync_op *op, struct store_txn *txn,
			 uint64_t limit)
{
	const struct imap_ask_sync *ask = sync_ask(&op->op);

	op->too_many = !mailgroup_try_changed_for(
		txn, ask->view->mailbox_id, op->op.access->user.id,
		ask->view->modseq, limit, &op->changed);
	uidset_intersect(&op->changed, &ask->view->uids);
	uidset_intersect(&op->changed, &ask->now->uids);
}

/* Many rows would take 100 bytes each: the session reads them in slices. */
static void sync_leave_rows(struct sync_op *op)
{
	struct imap_ask_sync *ask = sync_ask(&op->op);

	if (uidset_size(&op->changed) <= IMAP_ROWS_CHUNK)
		return;
	ask->changed_uids = imap_uids_in_arena(ask->ask.arena, &op->changed);
	uidset_clear(&op->changed);
}

static void copy_keywords(struct flow *flow, struct store_txn *txn)
{
	struct imap_ask_sync *ask = sync_ask(flow->owner);

	mailbox_keywords_copy(txn, ask->view->mailbox_id, ask->ask.arena,
			      &ask->keywords, &ask->keyword_count);
}

/* The changed rows are left out: the applier has had them in memory. */
static enum err touch_rows(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	const struct imap_view *view = sync_ask(op)->view;
	struct mailgroup_status status;

	mailgroup_status_get(txn, view->mailbox_id, op->access->user.id,
			     &status);
	if (status.highestmodseq != view->modseq)
		mailbox_view_preload(txn, view->mailbox_id);
	return ERR_NONE;
}

static enum err take_snapshot(struct flow *flow, struct store_txn *txn)
{
	struct sync_op *op = flow->owner;
	struct imap_ask_sync *ask = sync_ask(&op->op);
	uint64_t mailbox = ask->view->mailbox_id;
	struct mailgroup_status status;

	mailgroup_status_get(txn, mailbox, op->op.access->user.id, &status);
	if (store_txn_error(txn))
		return ERR_UNAVAILABLE;
	if (status.sealed)
		return ERR_GONE;
	ask->now = mailbox_view_get(op->op.access->loop, txn, mailbox, &status);
	if (ask->now->modseq != ask->view->modseq) {
		ask->recent = status.recent;
		copy_keywords(flow, txn);
		sync_changed(op, txn, SYNC_ON_LOOP);
	}
	if (!op->too_many)
		sync_fill(op, txn);
	return ERR_NONE;
}

/* Numbers of keywords are good for one transaction only. */
static enum err read_rows(struct flow *flow, struct store_txn *txn)
{
	copy_keywords(flow, txn);
	sync_changed(flow->owner, txn, UINT64_MAX);
	sync_leave_rows(flow->owner);
	sync_fill(flow->owner, txn);
	return ERR_NONE;
}

static enum err rows_work(struct flow *flow)
{
	return imap_op_read_mailbox(flow, read_rows);
}

enum {
	CHOOSE,
	PRELOAD,
	READ,
	FINISH,
};

static struct flow_next choose(struct flow *flow)
{
	struct imap_ask_sync *ask = sync_ask(flow->owner);

	if (!ask->read_index)
		return flow_go(flow, PRELOAD);
	return flow_call(flow, &imap_choose_copy, PRELOAD);
}

static struct flow_next preload(struct flow *flow)
{
	struct sync_op *op = flow->owner;

	if (op->op.elsewhere)
		return flow_end(flow, ERR_NONE);
	if (op->op.stale)
		return flow_end(flow, ERR_UNAVAILABLE);
	return imap_op_preload(flow, touch_rows, READ);
}

static struct flow_next read_changes(struct flow *flow)
{
	struct sync_op *op = flow->owner;
	enum err err = imap_op_read_timed(flow, take_snapshot);

	if (err || !op->too_many)
		return flow_check(flow, err, FINISH);
	return imap_op_on_worker(flow, rows_work, FINISH);
}

static struct flow_next finish(struct flow *flow)
{
	struct imap_ask_sync *ask = sync_ask(flow->owner);

	if (flow->err) {
		imap_view_unref(&ask->now);
		ask->changed_count = 0;
		ask->changed_uids = (struct uidset){ 0 };
	}
	return flow_end(flow, flow->err);
}

static const struct flow_step sync_steps[] = {
	[CHOOSE] = { "choose a replica", choose, THEN(PRELOAD) },
	[PRELOAD] = { "load a cold mailbox", preload, THEN(READ) },
	[READ] = { "read the changes", read_changes, THEN(FINISH) },
	[FINISH] = { "finish the answer", finish, THEN_END, TAKES_ERRORS },
};

const struct imap_op_type op_sync =
	IMAP_OP("SYNC", sync_steps, struct sync_op, sync_fini);

/* ---- CHANGES ---- */

/*
 * The table may not reach back far enough: then every UID that was given and
 * does not exist counts as vanished (RFC 7162 section 3.2.7 allows more than
 * asked for).
 */
static void add_all_missing(struct store_txn *txn, uint64_t mailbox,
			    uint64_t user, struct uidset *vanished)
{
	struct mailgroup_status status;
	struct uidset exists = { 0 };

	mailgroup_status_get(txn, mailbox, user, &status);
	if (status.uidnext > 1)
		uidset_add(vanished, 1, status.uidnext - 1);
	mailgroup_uids(txn, mailbox, &exists);
	uidset_remove_set(vanished, &exists);
	uidset_fini(&exists);
}

static enum err find_vanished(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_changes *changes =
		container_of(op->ask, struct imap_ask_changes, ask);

	if (!mailgroup_vanished(txn, changes->mailbox_id, changes->since,
				&changes->vanished))
		add_all_missing(txn, changes->mailbox_id, op->access->user.id,
				&changes->vanished);
	if (changes->within)
		uidset_intersect(&changes->vanished, changes->within);
	if (store_txn_error(txn))
		uidset_clear(&changes->vanished);
	return ERR_NONE;
}

/* ERR_LIMIT: too much has happened since. Each MODSEQ has at most one row. */
static enum err find_few_vanished(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	const struct imap_ask_changes *changes =
		container_of(op->ask, struct imap_ask_changes, ask);
	struct mailgroup_status status;

	mailgroup_status_get(txn, changes->mailbox_id, op->access->user.id,
			     &status);
	if (status.highestmodseq > changes->since + SYNC_ON_LOOP)
		return ERR_LIMIT;
	return find_vanished(flow, txn);
}

static enum err vanished_work(struct flow *flow)
{
	return imap_op_read_mailbox(flow, find_vanished);
}

enum {
	READ_FEW,
	READ_MANY,
};

static struct flow_next read_few(struct flow *flow)
{
	return imap_op_read_small(flow, find_few_vanished, READ_MANY);
}

static struct flow_next read_many(struct flow *flow)
{
	if (flow->err != ERR_LIMIT)
		return flow_end(flow, flow->err);
	return imap_op_on_worker(flow, vanished_work, FLOW_DONE);
}

static const struct flow_step changes_steps[] = {
	[READ_FEW] = { "read recent expunges", read_few, THEN(READ_MANY) },
	[READ_MANY] = { "read older expunges", read_many, THEN_END,
			TAKES_ERRORS },
};

const struct imap_op_type op_changes =
	IMAP_OP("CHANGES", changes_steps, struct imap_op, NULL);
