/*
 * Both ends of shared_bodies.h. A query goes on from a position.
 *
 *   request  root, position, sorted hashes
 *   answer   position (mailbox 0: the end), and then
 *            without hashes: those of some of the root's messages
 *            with hashes: a byte for each, 1 if another root has that body
 */
#include "server/erasure/shared_bodies.h"

#include <stdlib.h>

#include "base/pack.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_refs.h"

#define BATCH_HASHES 4096 /* of a request or an answer */
#define SCAN_ROWS 32768   /* of one request, in a group without the index */
#define FIRST_COPIES 8    /* of a body, which mostly decide */

static int compare_hashes(const void *a, const void *b)
{
	return memcmp(a, b, SHA256_SIZE);
}

static void pack_position(struct buf *out, struct mailgroup_body_position at)
{
	pack_u64(out, at.mailbox);
	pack_u32(out, at.uid);
}

static struct mailgroup_body_position unpack_position(struct unpack *in)
{
	struct mailgroup_body_position at = { .mailbox = unpack_u64(in) };

	at.uid = unpack_u32(in);
	return at;
}

/* ---- at a replica ---- */

struct search {
	struct store_txn *txn;
	uint64_t root;
	struct mailgroup_body_position at;
	struct slice hashes;
	struct buf found;
};

static bool is_own(const struct search *search, uint64_t mailbox)
{
	struct mailgroup_mailbox row;

	return mailgroup_mailbox_get(search->txn, mailbox & ~MAILGROUP_KEPT_BIT,
				     &row) &&
	       row.root == search->root;
}

static void add_if_own(void *arg, const struct sha256 *hash, uint64_t mailbox,
		       uint32_t uid unused_arg)
{
	struct search *search = arg;

	if (is_own(search, mailbox))
		buf_add_slice(&search->found, sha256_slice(hash));
}

/* True, here and below: there is more. */
static bool list_own(struct search *search)
{
	struct mailgroup_body_position *at = &search->at;

	for (unsigned i = 0; i < BATCH_HASHES; i++) {
		if (is_own(search, at->mailbox))
			return mailgroup_bodies(search->txn, at, BATCH_HASHES,
						add_if_own, search);
		*at = (struct mailgroup_body_position){
			mailgroup_mailbox_next(search->txn, at->mailbox), 0
		};
		if (at->mailbox == 0)
			return false;
	}
	return true;
}

static void mark_if_other(void *arg, const struct sha256 *hash,
			  uint64_t mailbox, uint32_t uid unused_arg)
{
	struct search *search = arg;
	const uint8_t *hit =
		bsearch(hash, search->hashes.data, search->found.len,
			SHA256_SIZE, compare_hashes);

	if (hit && !is_own(search, mailbox))
		search->found.data[(hit - search->hashes.data) / SHA256_SIZE] =
			1;
}

static bool mark_shared(struct search *search)
{
	while (search->found.len < search->hashes.len / SHA256_SIZE)
		buf_add_octet(&search->found, 0);
	if (!mailgroup_refs_status(search->txn).usable)
		return mailgroup_bodies(search->txn, &search->at, SCAN_ROWS,
					mark_if_other, search);
	for (size_t i = 0; i < search->found.len; i++) {
		struct sha256 hash;

		memcpy(&hash, search->hashes.data + i * SHA256_SIZE,
		       SHA256_SIZE);
		if (mailgroup_body_messages(search->txn, &hash, FIRST_COPIES,
					    mark_if_other,
					    search) == FIRST_COPIES &&
		    !search->found.data[i])
			(void)mailgroup_body_messages(search->txn, &hash,
						      SIZE_MAX, mark_if_other,
						      search);
	}
	return false;
}

static enum err answer(struct query_run *run)
{
	struct unpack in = unpack_of(run->request);
	struct search search = { .txn = run->txn, .root = unpack_u64(&in) };

	search.at = unpack_position(&in);
	search.hashes = in.rest;
	if (!unpack_ok(&in) || search.hashes.len % SHA256_SIZE != 0)
		return ERR_SYNTAX;
	if (!(search.hashes.len > 0 ? mark_shared : list_own)(&search))
		search.at = (struct mailgroup_body_position){ 0 };
	pack_position(run->answer, search.at);
	buf_add_slice(run->answer, buf_slice(&search.found));
	buf_fini(&search.found);
	return ERR_NONE;
}

const struct query_handler shared_bodies_query = {
	.kind = QUERY_SHARED_BODIES,
	.answer_max = (size_t)(BATCH_HASHES + 1) * SHA256_SIZE,
	.run = answer,
};

/* ---- at the caller ---- */

enum {
	LIST,
	LISTED,
	LOOK_UP,
	MARK
};

static struct flow_next ask(struct flow *flow, struct slice hashes,
			    unsigned next)
{
	struct shared_bodies *shared = flow->owner;
	struct query *query = &shared->query;

	query->handler = &shared_bodies_query;
	query->group = shared->groups->at[shared->group];
	buf_clear(&query->request);
	pack_u64(&query->request, shared->root);
	pack_position(&query->request, shared->position);
	buf_add_slice(&query->request, hashes);
	return query_await(flow, query, next);
}

/* Takes the position off the answer, and goes to the next group at its end. */
static bool take_answer(struct shared_bodies *shared, struct slice *rest_r)
{
	struct unpack in = unpack_of(buf_slice(&shared->query.answer));

	shared->position = unpack_position(&in);
	shared->group += shared->position.mailbox == 0;
	*rest_r = in.rest;
	return unpack_ok(&in);
}

static enum err sort_hashes(struct flow *flow)
{
	struct shared_bodies *shared = flow->owner;
	struct sha256 *all = (void *)shared->hashes.data;
	size_t count = shared->hashes.len / sizeof(*all);

	if (count > 0)
		qsort(all, count, sizeof(*all), compare_hashes);
	for (size_t i = 0; i < count; i++) {
		if (i > 0 && sha256_eq(&all[i], &all[shared->marks.len - 1]))
			continue;
		all[shared->marks.len] = all[i];
		buf_add_octet(&shared->marks, 0);
	}
	shared->hashes.len = shared->marks.len * sizeof(*all);
	return ERR_NONE;
}

static struct flow_next list(struct flow *flow)
{
	struct shared_bodies *shared = flow->owner;

	if (shared->group < shared->groups->count)
		return ask(flow, SLICE_NONE, LISTED);
	shared->group = 0;
	return flow_on_pool(flow, sort_hashes, LOOK_UP);
}

static struct flow_next listed(struct flow *flow)
{
	struct shared_bodies *shared = flow->owner;
	struct slice hashes;

	if (!take_answer(shared, &hashes) || hashes.len % SHA256_SIZE != 0)
		return flow_end(flow, ERR_SYNTAX);
	buf_add_slice(&shared->hashes, hashes);
	return flow_go(flow, LIST);
}

static struct slice batch_of(const struct shared_bodies *shared)
{
	return slice_first(slice_from(buf_slice(&shared->hashes),
				      shared->first * SHA256_SIZE),
			   (size_t)BATCH_HASHES * SHA256_SIZE);
}

static struct flow_next look_up(struct flow *flow)
{
	struct shared_bodies *shared = flow->owner;

	if (shared->group == shared->groups->count) {
		shared->group = 0;
		shared->first += BATCH_HASHES;
	}
	if (shared->first < shared->marks.len)
		return ask(flow, batch_of(shared), MARK);
	shared_bodies_fini(shared);
	return flow_end(flow, ERR_NONE);
}

static struct flow_next mark(struct flow *flow)
{
	struct shared_bodies *shared = flow->owner;
	uint8_t *known = shared->marks.data + shared->first;
	struct slice marks;

	if (!take_answer(shared, &marks) ||
	    marks.len != batch_of(shared).len / SHA256_SIZE)
		return flow_end(flow, ERR_SYNTAX);
	for (size_t i = 0; i < marks.len; i++) {
		shared->count += marks.data[i] && !known[i];
		known[i] |= marks.data[i];
	}
	return flow_go(flow, LOOK_UP);
}

static const struct flow_step steps[] = {
	[LIST] = { "list the user's bodies", list, THEN(LISTED, LOOK_UP) },
	[LISTED] = { "note them", listed, THEN(LIST) },
	[LOOK_UP] = { "look for other owners", look_up, THEN(MARK) },
	[MARK] = { "count them", mark, THEN(LOOK_UP) },
};

static const struct flow_table table =
	FLOW_TABLE("counting shared bodies", steps);

struct flow_next shared_bodies_count(struct flow *flow,
				     struct shared_bodies *shared,
				     unsigned next)
{
	shared_bodies_fini(shared);
	*shared = (struct shared_bodies){ .root = shared->root,
					  .groups = shared->groups };
	return flow_call_for(flow, &table, shared, next);
}

void shared_bodies_fini(struct shared_bodies *shared)
{
	query_fini(&shared->query);
	buf_fini(&shared->hashes);
	buf_fini(&shared->marks);
}
