/*
 * The query of counts.h. The asking node has checked the user's rights.
 */
#include "server/protocols/imap/notify/counts.h"

#include "cluster/mailgroup/mailgroup.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

#define RECORD_SIZE 21

static enum err run_counts(struct query_run *run)
{
	struct unpack in = unpack_of(run->request);
	uint64_t user = unpack_u64(&in);

	if (!unpack_ok(&in) || in.rest.len % 8 != 0 ||
	    in.rest.len / 8 > NOTIFY_WATCHED_MAX)
		return ERR_SYNTAX;
	while (in.rest.len > 0) {
		uint64_t mailbox = unpack_u64(&in);
		struct mailgroup_status status;

		mailgroup_status_get(run->txn, mailbox, user, &status);
		pack_u8(run->answer,
			!status.sealed &&
				!mailgroup_is_absent(run->txn, mailbox));
		pack_u32(run->answer, status.uidnext);
		pack_u32(run->answer, status.exists);
		pack_u32(run->answer, status.unseen);
		pack_u64(run->answer, status.highestmodseq);
	}
	return ERR_NONE;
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
