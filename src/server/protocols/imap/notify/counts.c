/*
 * The query of counts.h. The asking node has checked the user's rights.
 */
#include "server/protocols/imap/notify/counts.h"

#include "cluster/mailgroup/mailgroup.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "server/mail/mailbox/memo.h"

#define RECORD_SIZE 21

static enum err read_counts(struct memo *memo, struct store_txn *txn,
			    struct buf *out)
{
	struct unpack in = unpack_of(memo->input);
	uint64_t user = unpack_u64(&in);

	if (!unpack_ok(&in) || in.rest.len % 8 != 0 ||
	    in.rest.len / 8 > NOTIFY_WATCHED_MAX)
		return ERR_SYNTAX;
	while (in.rest.len > 0) {
		uint64_t mailbox = unpack_u64(&in);
		struct mailgroup_status status;

		mailgroup_status_get(txn, mailbox, user, &status);
		pack_u8(out,
			!status.sealed && !mailgroup_is_absent(txn, mailbox));
		pack_u32(out, status.uidnext);
		pack_u32(out, status.exists);
		pack_u32(out, status.unseen);
		pack_u64(out, status.highestmodseq);
	}
	return ERR_NONE;
}

/* A request for a few mailboxes must not displace the one for all. */
static enum err run_counts(struct query_run *run)
{
	struct unpack in = unpack_of(run->request);
	struct memo memo = { .node = run->node,
			     .group = run->group,
			     .kind = MEMO_COUNTS,
			     .user = unpack_u64(&in),
			     .subject = (uint64_t)run->group << 32 |
					run->request.len,
			     .read = read_counts,
			     .input = run->request };

	return memo_read(&memo, run->txn, run->answer);
}

const struct query_handler notify_counts_query = {
	.kind = QUERY_COUNTS,
	.answer_max = (size_t)NOTIFY_WATCHED_MAX * RECORD_SIZE,
	.run = run_counts,
};

bool notify_counts_unpack(struct unpack *in, struct notify_counts *counts_r)
{
	bool present = unpack_u8(in) != 0;

	*counts_r = (struct notify_counts){ .uidnext = unpack_u32(in) };
	counts_r->messages = unpack_u32(in);
	counts_r->unseen = unpack_u32(in);
	counts_r->modseq = unpack_u64(in);
	return present && unpack_ok(in);
}
