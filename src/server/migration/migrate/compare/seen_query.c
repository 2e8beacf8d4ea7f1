/*
 * The handler of seen_query.h.
 */
#include "server/migration/migrate/compare/seen_query.h"

#include "base/digest.h"
#include "base/pack.h"
#include "cluster/mailgroup/mailgroup.h"

uint64_t seen_digest(const struct uidset *uids)
{
	struct buf packed = { 0 };
	uint64_t digest;

	uidset_pack(uids, &packed);
	digest = xxh3(buf_slice(&packed));
	buf_fini(&packed);
	return digest;
}

static enum err digest_mailboxes(struct query_run *run)
{
	struct unpack in = unpack_of(run->request);
	uint64_t user = unpack_u64(&in);
	struct uidset seen = { 0 };

	if (!unpack_ok(&in) || in.rest.len % sizeof(uint64_t) != 0 ||
	    in.rest.len / sizeof(uint64_t) > SEEN_QUERY_MAX)
		return ERR_SYNTAX;
	while (in.rest.len > 0) {
		uidset_clear(&seen);
		mailgroup_seen(run->txn, unpack_u64(&in), user, &seen);
		pack_u64(run->answer, seen_digest(&seen));
	}
	uidset_fini(&seen);
	return ERR_NONE;
}

const struct query_handler seen_query = {
	.kind = QUERY_SEEN,
	.answer_max = SEEN_QUERY_MAX * sizeof(uint64_t),
	.run = digest_mailboxes,
};
