/*
 * The handler of message_query.h.
 */
#include "server/migration/migrate/compare/message_query.h"

#include "base/pack.h"
#include "cluster/mailgroup/mailgroup.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "server/migration/migrate/compare/old_view.h"

_Static_assert(16 + MESSAGE_QUERY_MAX * OLD_MESSAGE_BYTES <= QUERY_REQUEST_MAX,
	       "a request must fit a frame");

uint64_t message_fingerprint(const struct sha256 *hash, int64_t date_s)
{
	struct unpack in = unpack_of(sha256_slice(hash));

	return unpack_u64(&in) ^ (uint64_t)date_s;
}

static enum err list_messages(struct query_run *run, uint64_t mailbox,
			      struct unpack in)
{
	uint64_t before_ms = unpack_u64(&in);
	uint32_t first = unpack_u32(&in);
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	uint32_t next = 0;

	if (!unpack_ok(&in) || first == 0)
		return ERR_SYNTAX;
	if (mailgroup_is_absent(run->txn, mailbox))
		return ERR_GONE;
	mailgroup_walk_begin(&walk, run->txn, mailbox, 0, first, UINT32_MAX,
			     MAILGROUP_FIXED);
	for (unsigned n = 0; next == 0 && mailgroup_walk_next(&walk, &row); n++)
		if (n == MESSAGE_QUERY_MAX)
			next = row.uid;
		else if (row.saved_ms < before_ms)
			pack_u64(run->answer,
				 message_fingerprint(&row.hash, row.date_s));
	mailgroup_walk_end(&walk);
	pack_u32(run->answer, next);
	return ERR_NONE;
}

static enum err compare_messages(struct query_run *run)
{
	struct unpack in = unpack_of(run->request);
	uint64_t mailbox = unpack_u64(&in);
	uint64_t user = unpack_u64(&in);
	struct mailgroup_status status;

	if (mailbox == 0)
		return list_messages(run, user, in);
	if (!unpack_ok(&in) || in.rest.len % OLD_MESSAGE_BYTES != 0 ||
	    in.rest.len / OLD_MESSAGE_BYTES > MESSAGE_QUERY_MAX)
		return ERR_SYNTAX;
	mailgroup_status_get(run->txn, mailbox, user, &status);
	if (status.sealed || mailgroup_is_absent(run->txn, mailbox))
		return ERR_GONE;
	while (in.rest.len > 0) {
		uint32_t uid = unpack_u32(&in);
		int64_t date_s = (int64_t)unpack_u64(&in);
		uint64_t size = unpack_u64(&in);
		bool seen = unpack_u8(&in) != 0;
		enum message_match match = MATCH_SAME;
		struct mailgroup_row row;

		if (!mailgroup_row_find(run->txn, mailbox, user, uid,
					MAILGROUP_STATE | MAILGROUP_FIXED,
					&row))
			match = uid < status.uidnext ? MATCH_ABSENT
						     : MATCH_NEVER_HERE;
		else if (row.date_s != date_s)
			match = MATCH_NEVER_HERE;
		else if (row.size != size)
			match = MATCH_OTHER_SIZE;
		else if (seen != ((row.flags & MAILGROUP_SEEN) != 0))
			match = seen ? MATCH_SEEN_THERE : MATCH_SEEN_HERE;
		pack_u8(run->answer, (uint8_t)match);
	}
	return ERR_NONE;
}

const struct query_handler message_query = {
	.kind = QUERY_COMPARE,
	.answer_max = MESSAGE_QUERY_MAX * sizeof(uint64_t) + sizeof(uint32_t),
	.run = compare_messages,
};
