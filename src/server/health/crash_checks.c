/*
 * Describes crashes, with the name of the mailbox that was in hand.
 */
#include "server/health/crash_checks.h"

#include <inttypes.h>

#include "cluster/directory/directory.h"
#include "io/crash/crashes.h"
#include "io/sandbox/failures.h"
#include "node/core/node_read.h"

static bool add_mailbox_name(const struct node *node, uint64_t id,
			     struct buf *out)
{
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;

	if (!node_read_begin(node, 0, &txn))
		return false;
	found = directory_mailbox_find_id(txn, id, &mailbox);
	if (found)
		buf_add_slice(out, mailbox.name);
	store_end(&txn);
	return found;
}

static void add_subject(const struct node *node,
			const struct work_subject *subject, struct buf *out)
{
	if (subject->index != 0)
		buf_printf(out, ", entry %" PRIu64 " of group %" PRIu64,
			   subject->index, subject->group);
	if (subject->mailbox == 0)
		return;
	if (subject->uid != 0)
		buf_printf(out, ", UID %" PRIu64 " in ", subject->uid);
	else
		buf_add_str(out, ", a message for ");
	if (!add_mailbox_name(node, subject->mailbox, out))
		buf_printf(out, "mailbox %" PRIu64, subject->mailbox);
}

void check_crashed(const struct node *node, struct buf *out)
{
	const struct crash_record *last = crashes_last();
	unsigned count = crashes_count_recent();

	if (count == 0 || !last)
		return;
	buf_printf(out,
		   "murderd has crashed %u time%s in the last hour (last: "
		   "SIG%.*s",
		   count, count == 1 ? "" : "s", SLICE_FMT(last->signal));
	if (last->thread.len > 0)
		buf_printf(out, " in thread %.*s", SLICE_FMT(last->thread));
	if (last->task.len > 0)
		buf_printf(out, ", %.*s", SLICE_FMT(last->task));
	add_subject(node, &last->subject, out);
	buf_add_str(out, ")");
}

void check_set_aside(const struct node *node, struct buf *out)
{
	struct in_hand last;
	unsigned count = crashes_count_set_aside(&last);

	if (count == 0)
		return;
	buf_printf(out,
		   "%u task%s set aside, after crashing murderd %d times "
		   "(last: %s",
		   count, count == 1 ? " is" : "s are", CRASHES_TO_SET_ASIDE,
		   last.task);
	add_subject(node, &last.subject, out);
	buf_add_str(out, ")");
}

void check_jobs(const struct node *node, struct buf *out)
{
	const struct job_failures failures = job_failures_get();

	if (!failures.are_recent)
		return;
	buf_printf(out, "a job in the sandbox %s (last: %s", failures.reason,
		   failures.last.task);
	add_subject(node, &failures.last.subject, out);
	buf_add_str(out, ")");
}

void check_sandbox(const struct node *node unused_arg, struct buf *out)
{
	const struct job_failures failures = job_failures_get();

	if (failures.fault[0])
		buf_printf(out, "the sandbox is out of order: %s",
			   failures.fault);
}
