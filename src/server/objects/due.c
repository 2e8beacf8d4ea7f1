/*
 * The scan of due.h. In each mailbox it reads on from the first young message
 * until one is still young, and then jumps to the messages that are new.
 */
#include "server/objects/due.h"

#include "cluster/mailgroup/mailgroup_outbox.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "cluster/mailgroup/resource/resource.h"

#define SPREAD 0x9e3779b97f4a7c15ull /* 2^64 by the golden ratio */

#define STEP_ROWS 4096
#define SHARED_FROM 16    /* messages of a body that is judged only once */
#define SHARED_MAX 100000 /* such bodies that are remembered */

static bool is_old(uint64_t cutoff_ms, const struct mailgroup_row *row)
{
	return row->saved_ms <= cutoff_ms ||
	       row->date_s < (int64_t)(cutoff_ms / 1000);
}

static uint64_t mailbox_cutoff(const struct due_scan *scan)
{
	const uint64_t phase = (scan->mark.mailbox * SPREAD) >> 16;

	if (scan->stride_ms == 0 || scan->cutoff_ms < scan->stride_ms)
		return scan->cutoff_ms;
	return scan->cutoff_ms - (scan->cutoff_ms + phase) % scan->stride_ms;
}

static bool is_resource(const struct mailgroup_row *row)
{
	struct resource_record record;

	return resource_record_decode(row->structure, &record);
}

struct judging {
	uint64_t cutoff_ms;
	struct store_txn *txn;
	bool is_due;
};

static void judge_message(void *arg, const struct sha256 *hash unused_arg,
			  uint64_t mailbox, uint32_t uid)
{
	struct judging *judging = arg;
	struct mailgroup_row row;

	judging->is_due = judging->is_due && mailbox != OUTBOX_MAILBOX &&
			  mailgroup_row_find(judging->txn, mailbox, 0, uid,
					     MAILGROUP_FIXED, &row) &&
			  is_old(judging->cutoff_ms, &row) &&
			  !is_resource(&row);
}

bool due_body_must_stay(struct store_txn *txn, uint64_t cutoff_ms,
			const struct sha256 *hash)
{
	struct judging judging = { cutoff_ms, txn, true };

	mailgroup_body_messages(txn, hash, SIZE_MAX, judge_message, &judging);
	return !judging.is_due;
}

static bool is_due(struct due_scan *scan, struct store_txn *txn,
		   const struct sha256 *hash)
{
	struct judging judging = { scan->cutoff_ms, txn, true };
	struct mailgroup_place place;

	if (mailgroup_place_find(txn, hash, &place) ||
	    slice_set_has(&scan->shared, sha256_slice(hash)))
		return false;
	if (mailgroup_body_messages(txn, hash, SIZE_MAX, judge_message,
				    &judging) >= SHARED_FROM &&
	    slice_set_count(&scan->shared) < SHARED_MAX)
		slice_set_add(&scan->shared, sha256_slice(hash));
	return judging.is_due;
}

static struct due_mark old_mark(struct due_scan *scan, uint64_t mailbox)
{
	struct due_mark mark;

	while (scan->old_marks.len >= sizeof(mark)) {
		memcpy(&mark, scan->old_marks.data, sizeof(mark));
		if (mark.mailbox > mailbox)
			break;
		scan->old_marks = slice_from(scan->old_marks, sizeof(mark));
		if (mark.mailbox == mailbox)
			return mark;
	}
	return (struct due_mark){ .mailbox = mailbox };
}

static void begin_mailbox(struct due_scan *scan, struct store_txn *txn)
{
	uint64_t mailbox = mailgroup_mailbox_next(txn, scan->mark.mailbox);
	struct mailgroup_status status;
	struct due_mark *mark = &scan->mark;

	scan->is_done = mailbox == 0;
	*mark = old_mark(scan, mailbox);
	if (scan->is_done || mailbox == OUTBOX_MAILBOX ||
	    !mailgroup_is_consistent(txn, mailbox))
		return;
	mailgroup_status_get(txn, mailbox, 0, &status);
	if (status.exists == 0)
		return;
	scan->last_uid = status.uidnext - 1;
	scan->next_uid = mark->young ? mark->young : mark->seen + 1;
	mark->young = 0;
}

static void end_mailbox(struct due_scan *scan)
{
	scan->next_uid = 0;
	if (scan->marks.len < DUE_MAILBOXES_MAX * sizeof(scan->mark))
		buf_add(&scan->marks, &scan->mark, sizeof(scan->mark));
}

/* False: the walk must begin again at `next_uid`. */
static bool take_row(struct due_scan *scan, struct store_txn *txn,
		     const struct mailgroup_row *row)
{
	struct due_mark *mark = &scan->mark;
	bool old = is_old(mailbox_cutoff(scan), row);

	scan->next_uid = row->uid + 1;
	if (!old && mark->young == 0)
		mark->young = row->uid;
	if (!old && row->uid < mark->seen) {
		scan->next_uid = mark->seen + 1;
		return false;
	}
	if (row->uid > mark->seen)
		mark->seen = row->uid;
	if (old && !is_resource(row) && is_due(scan, txn, &row->hash))
		scan->bodies[scan->count++] =
			(struct due_body){ row->hash, row->size, mark->mailbox,
					   row->uid };
	return scan->count < DUE_BATCH_MAX;
}

/* Returns how many rows it has read. */
static unsigned read_messages(struct due_scan *scan, struct store_txn *txn)
{
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	unsigned rows = 0;
	bool found = scan->next_uid <= scan->last_uid;

	if (found) {
		mailgroup_walk_begin(&walk, txn, scan->mark.mailbox, 0,
				     scan->next_uid, scan->last_uid,
				     MAILGROUP_FIXED);
		while ((found = mailgroup_walk_next(&walk, &row)) &&
		       take_row(scan, txn, &row) && rows < STEP_ROWS)
			rows++;
		mailgroup_walk_end(&walk);
	}
	if (!found)
		end_mailbox(scan);
	return rows;
}

void due_scan_step(struct due_scan *scan, struct store_txn *txn)
{
	scan->count = 0;
	for (unsigned rows = 0;
	     rows < STEP_ROWS && !scan->is_done && scan->count < DUE_BATCH_MAX;
	     rows++)
		if (scan->next_uid == 0)
			begin_mailbox(scan, txn);
		else
			rows += read_messages(scan, txn);
}

void due_scan_init(struct due_scan *scan, uint64_t cutoff_ms,
		   uint64_t stride_ms, struct slice marks)
{
	*scan = (struct due_scan){ .cutoff_ms = cutoff_ms,
				   .stride_ms = stride_ms,
				   .old_marks = marks };
}

void due_scan_take_marks(struct due_scan *scan, struct buf *marks)
{
	buf_fini(marks);
	*marks = scan->marks;
	scan->marks = (struct buf){ 0 };
	scan->old_marks = SLICE_NONE;
}

void due_scan_fini(struct due_scan *scan)
{
	buf_fini(&scan->marks);
	slice_set_fini(&scan->shared);
}
