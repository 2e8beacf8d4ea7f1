/*
 * The query of query_deleted.h.
 *
 *   request  mailbox (u64), from (u32)
 *   answer   applied (u64), next (u32), the packed UIDs
 */
#include "server/mail/query/query_deleted.h"

#include "base/fault.h"
#include "base/pack.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

#define ANSWER_MAX ((size_t)MAILGROUP_SCAN_MAX * 16)

void deleted_query_request(uint64_t mailbox, uint32_t from, struct buf *out)
{
	pack_u64(out, mailbox);
	pack_u32(out, from);
}

enum err deleted_query_page(struct slice answer, struct deleted_page *page_r)
{
	struct unpack in = unpack_of(answer);

	*page_r = (struct deleted_page){ .applied = unpack_u64(&in) };
	page_r->next = unpack_u32(&in);
	if (!unpack_ok(&in))
		return ERR_CORRUPT;
	return uidset_unpack(&page_r->uids, in.rest, MAILGROUP_SCAN_MAX);
}

/* Returns where the next page begins. */
static uint32_t find_deleted(struct store_txn *txn, uint64_t mailbox,
			     uint32_t from, struct uidset *uids)
{
	uint64_t left = TUNED(scan_max, MAILGROUP_SCAN_MAX);
	struct mailgroup_row row = { 0 };
	struct mailgroup_walk walk;

	if (from == 1 && mailgroup_try_deleted(txn, mailbox, left, uids))
		return 0;
	mailgroup_walk_begin(&walk, txn, mailbox, 0, from, UINT32_MAX,
			     MAILGROUP_STATE);
	for (; left > 0 && mailgroup_walk_next(&walk, &row); left--)
		if (row.flags & MAILGROUP_DELETED)
			uidset_add(uids, row.uid, row.uid);
	mailgroup_walk_end(&walk);
	return left > 0 ? 0 : row.uid + 1;
}

static enum err answer_page(struct query_run *run)
{
	struct replica *replica = node_replica(run->node, run->group);
	struct unpack in = unpack_of(run->request);
	uint64_t mailbox = unpack_u64(&in);
	uint32_t from = unpack_u32(&in);
	struct mailgroup_status status;
	struct uidset uids = { 0 };

	if (!unpack_end(&in))
		return ERR_INVALID;
	if (!replica)
		return ERR_UNAVAILABLE;
	if (mailgroup_is_blocked(run->txn, mailbox))
		return ERR_MOVED;
	mailgroup_status_get(run->txn, mailbox, 0, &status);
	if (status.sealed)
		return ERR_GONE;
	pack_u64(run->answer, replica_applied(replica));
	pack_u32(run->answer, find_deleted(run->txn, mailbox, from, &uids));
	uidset_pack(&uids, run->answer);
	uidset_fini(&uids);
	return ERR_NONE;
}

const struct query_handler deleted_query = {
	.kind = QUERY_DELETED,
	.answer_max = ANSWER_MAX,
	.run = answer_page,
};
