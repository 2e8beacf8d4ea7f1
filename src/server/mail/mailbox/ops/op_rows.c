/*
 * Rows of messages for FETCH, in slices.
 *
 * A few on the loop, many on a worker; either way one short transaction that
 * copies what it gives. With CHANGEDSINCE, the MODSEQ index names the rows
 * unless there are so many changes that a scan is cheaper.
 */
#include "base/compare.h"
#include "base/fault.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "node/objects/object_heads.h"
#include "server/mail/mailbox/cold_reads.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/mailbox_view.h"
#include "node/core/node.h"

#define ROWS_ON_LOOP 64 /* messages (architecture.md 3) */
#define ROWS_NEARBY 8   /* UIDs that are taken to share their pages */

/* Rows looked at for one answer: a transaction pins what is freed meanwhile. */
#define ROWS_SCAN_MAX TUNED(scan_max, MAILGROUP_SCAN_MAX)

/* Index entries that cost little beside the rows of one answer. */
#define ROWS_INDEX_PROBE 64

struct rows_op {
	struct imap_op op;
	size_t octets; /* of structures so far */
	uint64_t left; /* rows that it may still look at, wanted or not */
};

static struct imap_ask_rows *rows_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_rows, ask);
}

static size_t rows_max(const struct imap_ask_rows *ask)
{
	return ask->wide ? IMAP_ROWS_WIDE_CHUNK : IMAP_ROWS_CHUNK;
}

static bool is_full(const struct rows_op *op, const struct imap_ask_rows *ask)
{
	return ask->count == rows_max(ask) || op->left == 0 ||
	       op->octets >= IMAP_ROWS_OCTETS_MAX;
}

/* The first UID of the set at or above `from`; 0: none. */
static uint32_t next_uid(const struct uidset *uids, uint32_t from)
{
	size_t at = uidset_find(uids, 0, from);

	return at < uids->count ? max_u32(uids->ranges[at].first, from) : 0;
}

/* Reads `uids` from ask->next on, and advances that. */
static void fill_set(struct rows_op *op, struct store_txn *txn,
		     const struct uidset *uids)
{
	struct imap_ask_rows *ask = rows_ask(&op->op);
	unsigned parts =
		MAILGROUP_STATE | (ask->want ? (unsigned)MAILGROUP_FIXED : 0u);
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	struct buf previewed = { 0 };

	op->left = ROWS_SCAN_MAX;
	mailgroup_walk_begin_set(&walk, txn, ask->mailbox_id,
				 op->op.access->user.id, uids, ask->next,
				 parts);
	while (!is_full(op, ask) && mailgroup_walk_next(&walk, &row)) {
		op->left--;
		ask->next = row.uid + 1;
		if (row.modseq <= ask->changed_since)
			continue;
		if (!(ask->want & IMAP_ROWS_STRUCTURE))
			row.structure = SLICE_NONE;
		mail_service_note_structure(op->op.access->loop->node,
					    ask->mailbox_id, row.structure);
		if (ask->want & IMAP_ROWS_PREVIEW)
			row.structure = object_heads_add_preview(
				txn, &row.hash, row.structure, &previewed);
		op->octets += row.structure.len;
		mailbox_row_copy(&row, ask->ask.arena,
				 &ask->rows[ask->count++]);
	}
	mailgroup_walk_end(&walk);
	buf_fini(&previewed);
	ask->next = is_full(op, ask) ? next_uid(uids, ask->next) : 0;
}

/* The size of the set, but at most `limit`. */
static uint64_t size_up_to(const struct uidset *uids, uint64_t limit)
{
	return uids->count < limit ? min_u64(uidset_size(uids), limit) : limit;
}

/* False: there are more changes than `limit`, or than messages to scan. */
static bool fill_changed(struct rows_op *op, struct store_txn *txn,
			 uint64_t limit)
{
	const struct imap_ask_rows *ask = rows_ask(&op->op);
	struct uidset changed = { 0 };

	if (ask->changed_since == 0)
		return false;
	if (!mailgroup_try_changed(txn, ask->mailbox_id, ask->changed_since,
				   size_up_to(ask->uids, limit), &changed))
		return false;
	uidset_intersect(&changed, ask->uids);
	fill_set(op, txn, &changed);
	uidset_fini(&changed);
	return true;
}

/*
 * The index is not ordered by UID, so each answer would read all of it again.
 * Later answers do that only after a long scan has found little.
 */
static void fill(struct rows_op *op, struct store_txn *txn)
{
	struct imap_ask_rows *ask = rows_ask(&op->op);
	bool is_first = ask->from <= 1;

	ask->rows =
		arena_zalloc(ask->ask.arena, rows_max(ask), sizeof(*ask->rows));
	ask->next = ask->from;
	if (fill_changed(op, txn, is_first ? ROWS_SCAN_MAX : ROWS_INDEX_PROBE))
		return;
	fill_set(op, txn, ask->uids);
	if (!is_first && ask->next != 0 && op->left == 0)
		(void)fill_changed(op, txn, ROWS_SCAN_MAX);
}

/*
 * A number of a keyword means nothing beyond this transaction: the session may
 * not know the name yet.
 */
static void fill_keywords(struct rows_op *op, struct store_txn *txn)
{
	struct imap_ask_rows *ask = rows_ask(&op->op);
	uint64_t used = 0;

	for (size_t i = 0; i < ask->count; i++)
		used |= ask->rows[i].keywords[0] | ask->rows[i].keywords[1] |
			(ask->rows[i].more_keywords != NULL);
	if (used)
		mailbox_keywords_copy(txn, ask->mailbox_id, ask->ask.arena,
				      &ask->keywords, &ask->keyword_count);
}

static enum err copy_rows(struct flow *flow, struct store_txn *txn)
{
	struct rows_op *op = flow->owner;

	fill(op, txn);
	fill_keywords(op, txn);
	if (store_txn_error(txn))
		rows_ask(&op->op)->count = 0;
	return ERR_NONE;
}

static enum err rows_work(struct flow *flow)
{
	return imap_op_read_mailbox(flow, copy_rows);
}

static uint64_t rows_key(const struct imap_ask_rows *ask)
{
	uint64_t key = cold_reads_key(
		0, (ask->want != 0) | (ask->want & IMAP_ROWS_PREVIEW));

	for (size_t i = 0; i < ask->uids->count; i++) {
		key = cold_reads_key(key,
				     ask->uids->ranges[i].first / ROWS_NEARBY);
		key = cold_reads_key(key,
				     ask->uids->ranges[i].last / ROWS_NEARBY);
	}
	return key;
}

static struct flow_next read_rows(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	rows_ask(flow->owner)->count = 0; /* of an earlier attempt */
	if (size_up_to(rows_ask(op)->uids, ROWS_ON_LOOP + 1) > ROWS_ON_LOOP)
		return imap_op_on_worker(flow, rows_work, FLOW_DONE);
	op->rows_key = rows_key(rows_ask(op));
	return imap_op_read_small(flow, copy_rows, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "read the rows", read_rows, THEN_END },
};

const struct imap_op_type op_rows =
	IMAP_OP("FETCH", steps, struct rows_op, NULL);
