/*
 * Reads thread ids from the user's email index, a page at a time. An id never
 * changes, so a FETCH syncs the index only if that lacks one of its messages,
 * or if other readers have added to it: the user may have lost a folder since.
 *
 * Without a majority it reads a replica as it is, and cannot sync.
 *
 *   request  is_stale u8, root var, reader var, mailbox var, first UID var,
 *            UIDs, threads (u64 each, ascending; none: all)
 *   answer   enum coverage u8, next UID var (0: none), last UID var,
 *            (UID u32, thread u64)...
 */
#include "server/protocols/imap/op_thread_ids.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "imap/request/thread_ids.h"
#include "imap/search.h"
#include "server/mail/emails/sync.h"
#include "server/mail/mailbox/imap_lookup.h"

#define PAGE_COPIES_MAX 4096 /* that one query reads */
#define ANSWER_MAX (16 + 12 * (size_t)PAGE_COPIES_MAX)

enum coverage {
	COVERS_NOTHING, /* there is no index, or it is being built */
	COVERS_OTHERS,  /* it lacks the mailbox */
	COVERS_MAILBOX,
	COVERS_UNCHECKED, /* a common index that is ahead of the reader's */
};

/* ---- at the replica ---- */

struct page {
	struct store_txn *txn;
	struct emails_key key;
	uint64_t mailbox;
	uint32_t from;
	struct uidset uids;
	uint64_t *threads;
	size_t thread_count;

	unsigned reads;
	uint32_t next;
	uint32_t last;
	struct buf found;
};

static bool decode_request(struct slice bytes, struct page *page)
{
	struct unpack in = unpack_of(bytes);

	(void)unpack_u8(&in); /* for skips_index */
	page->key.root = unpack_var(&in, UINT64_MAX);
	page->key.reader = unpack_var(&in, UINT64_MAX);
	page->mailbox = unpack_var(&in, UINT64_MAX);
	page->from = (uint32_t)unpack_var(&in, UINT32_MAX);
	if (uidset_unpack(&page->uids, unpack_bytes(&in, QUERY_REQUEST_MAX),
			  IMAP_ROWS_WIDE_CHUNK))
		return false;
	page->thread_count = (size_t)unpack_var(&in, IMAP_SEARCH_KEYS_MAX);
	page->threads = mem_zalloc(page->thread_count + 1, sizeof(uint64_t));
	for (size_t i = 0; i < page->thread_count; i++)
		page->threads[i] = unpack_u64(&in);
	return unpack_end(&in) && page->from > 0;
}

static bool has_followed(struct store_txn *txn, struct emails_key reader,
			 struct emails_key common)
{
	struct emails_sharing thin;
	struct emails_header header;

	return emails_sharing_get(txn, reader, &thin) &&
	       emails_header_get(txn, common, &header) &&
	       thin.followed == header.states[EMAILS_OF_MAILBOX];
}

/* Sets `page->key` to the index that has the emails. */
static enum coverage coverage_of(struct page *page)
{
	const struct emails_key reader = page->key;
	struct emails_source source;
	struct emails_folder folder;
	bool may_read = emails_source_get(page->txn, page->key, &source);

	if (source.header.version == 0 || source.header.building)
		return COVERS_NOTHING;
	if (!may_read)
		return COVERS_OTHERS;
	page->key = source.key;
	(void)emails_folder_get(page->txn, page->key, page->mailbox, &folder);
	if (!(folder.traits & EMAILS_READ))
		return COVERS_OTHERS;
	return !emails_is_common(source.key) ||
			       has_followed(page->txn, reader, source.key)
		       ? COVERS_MAILBOX
		       : COVERS_UNCHECKED;
}

static enum err add_copy(struct page *page, uint32_t uid)
{
	struct emails_email email;
	struct emails_copy copy;

	if (!emails_copy_get(page->txn, page->key, page->mailbox, uid, &copy) ||
	    !emails_email_get(page->txn, page->key, copy.id, &email))
		return ERR_UNAVAILABLE;
	page->last = uid;
	if (page->thread_count == 0 ||
	    bsearch(&email.thread, page->threads, page->thread_count,
		    sizeof(uint64_t), compare_u64)) {
		pack_u32(&page->found, uid);
		pack_u64(&page->found, email.thread);
	}
	return ERR_NONE;
}

/* The rows THREAD would miss the emails whose copies all have \Deleted. */
static enum err add_range(struct page *page, struct uid_range range)
{
	struct store_key after = { .len = 0 };
	struct emails_walk walk;
	enum err err = ERR_NONE;
	uint32_t uid;

	store_key_u32(&after,
		      (range.first > page->from ? range.first : page->from) -
			      1);
	emails_walk_begin(
		&walk, page->txn,
		emails_number_key(page->key, EMAILS_ROW_COPY, page->mailbox),
		store_key_slice(&after));
	while (!err && !page->next && emails_walk_next(&walk) &&
	       store_key_take_u32(&walk.rest, &uid) && uid <= range.last) {
		if (page->reads++ == TUNED(thread_id_page, PAGE_COPIES_MAX))
			page->next = uid;
		else
			err = add_copy(page, uid);
	}
	emails_walk_end(&walk);
	return err;
}

static enum err read_page(struct page *page, struct buf *answer)
{
	enum coverage coverage = coverage_of(page);
	size_t ranges = coverage >= COVERS_MAILBOX ? page->uids.count : 0;
	enum err err = ERR_NONE;

	if (mailgroup_is_absent(page->txn, page->mailbox) ||
	    (coverage == COVERS_NOTHING &&
	     emails_incoming(page->txn, page->key.root)))
		return ERR_MOVED;
	for (size_t i = 0; i < ranges && !err && !page->next; i++)
		err = add_range(page, page->uids.ranges[i]);
	pack_u8(answer, (uint8_t)coverage);
	pack_var(answer, page->next);
	pack_var(answer, page->last);
	buf_add_slice(answer, buf_slice(&page->found));
	return err;
}

static enum err run_query(struct query_run *run)
{
	struct page page = { .txn = run->txn };
	enum err err = decode_request(run->request, &page)
			       ? read_page(&page, run->answer)
			       : ERR_SYNTAX;

	uidset_fini(&page.uids);
	mem_free(page.threads);
	buf_fini(&page.found);
	return err;
}

static bool skips_index(struct slice request)
{
	return request.len > 0 && request.data[0] != 0;
}

const struct query_handler thread_ids_query = {
	.kind = QUERY_THREAD_IDS,
	.answer_max = ANSWER_MAX,
	.run = run_query,
	.skips_index = skips_index,
};

/* ---- the operation ---- */

struct thread_ids_op {
	struct imap_op op;
	struct emails_sync sync;
	struct arena folders; /* of the sync */
	bool is_synced;
	bool is_stale; /* the group has given no read index */
	uint32_t from; /* the first UID of the next page */
	struct query query;
	struct buf found; /* struct imap_thread_id */
};

enum {
	REFRESH,
	FIND,
	READ,
	TAKE,
	SYNCED
};

static struct imap_ask_thread_ids *ask_of(const struct thread_ids_op *op)
{
	return container_of(op->op.ask, struct imap_ask_thread_ids, ask);
}

static void fini(struct imap_op *base)
{
	struct thread_ids_op *op = (struct thread_ids_op *)base;

	arena_fini(&op->folders);
	query_fini(&op->query);
	buf_fini(&op->found);
}

static struct flow_next refresh(struct flow *flow)
{
	return ask_of(flow->owner)->name.len > 0 ? imap_op_refresh(flow, FIND)
						 : flow_go(flow, FIND);
}

static enum err find_mailbox(struct flow *flow, struct store_txn *txn)
{
	struct thread_ids_op *op = flow->owner;
	struct imap_ask_thread_ids *ask = ask_of(op);
	const struct mail_user *user = &op->op.access->user;
	struct imap_found found = { .id = op->op.mailbox };
	struct directory_mailbox mailbox;
	enum err err = ask->name.len > 0 ? imap_find_readable(&op->op, txn,
							      ask->name, &found)
					 : ERR_NONE;

	if (err)
		return err;
	if (!directory_mailbox_find_id(txn, found.id, &mailbox) ||
	    !directory_is_served(&mailbox))
		return ERR_GONE;
	ask->mailbox_id = mailbox.id;
	op->query.group = mailbox.group;
	op->sync.reader = (struct emails_reader){
		.key = { mailbox.root, user->id },
		.user = buf_slice(&user->name),
		.root = arena_slice(ask->ask.arena, names_root(mailbox.name)),
	};
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	struct thread_ids_op *op = flow->owner;

	op->from = 1;
	ask_of(op)->last_uid = 0;
	buf_clear(&op->found);
	return flow_check(flow, imap_op_read_names(flow, find_mailbox), READ);
}

/* Before the sync, a search only asks whether there is an index. */
static struct flow_next read_index(struct flow *flow)
{
	struct thread_ids_op *op = flow->owner;
	const struct imap_ask_thread_ids *ask = ask_of(op);
	struct uid_range every = { 1, UINT32_MAX };
	const struct uidset all = { .ranges = &every, .count = op->is_synced };
	struct buf uids = { 0 };

	buf_clear(&op->query.request);
	buf_clear(&op->query.answer);
	pack_u8(&op->query.request, op->is_stale);
	pack_var(&op->query.request, op->sync.reader.key.root);
	pack_var(&op->query.request, op->sync.reader.key.reader);
	pack_var(&op->query.request, ask->mailbox_id);
	pack_var(&op->query.request, op->from);
	uidset_pack(ask->uids ? ask->uids : &all, &uids);
	pack_bytes(&op->query.request, buf_slice(&uids));
	buf_fini(&uids);
	pack_var(&op->query.request, ask->thread_count);
	for (size_t i = 0; i < ask->thread_count; i++)
		pack_u64(&op->query.request, ask->threads[i]);
	op->query.handler = &thread_ids_query;
	op->query.user = op->sync.reader.key.reader;
	return query_await(flow, &op->query, TAKE);
}

static struct flow_next report(struct flow *flow)
{
	struct thread_ids_op *op = flow->owner;
	struct imap_ask_thread_ids *ask = ask_of(op);
	void *found = arena_alloc(ask->ask.arena, op->found.len + 1);

	if (op->found.len > 0)
		memcpy(found, op->found.data, op->found.len);
	ask->indexed = true;
	ask->found = found;
	ask->count = op->found.len / sizeof(*ask->found);
	return flow_end(flow, ERR_NONE);
}

static struct flow_next take(struct flow *flow)
{
	struct thread_ids_op *op = flow->owner;
	struct imap_ask_thread_ids *ask = ask_of(op);
	struct unpack in = unpack_of(buf_slice(&op->query.answer));
	uint8_t coverage = unpack_u8(&in);
	bool is_checked = coverage != COVERS_UNCHECKED || op->is_synced;
	struct imap_thread_id id = { 0 };
	uint32_t last;

	if (flow->err == ERR_UNAVAILABLE && !op->is_stale && !op->is_synced) {
		op->is_stale = true;
		return flow_go(flow, READ);
	}
	if (flow->err)
		return flow_end(flow, flow->err);
	op->from = (uint32_t)unpack_var(&in, UINT32_MAX);
	last = (uint32_t)unpack_var(&in, UINT32_MAX);
	if (last > ask->last_uid)
		ask->last_uid = last;
	while (unpack_ok(&in) && in.rest.len > 0) {
		id.uid = unpack_u32(&in);
		id.thread = unpack_u64(&in);
		buf_add(&op->found, &id, sizeof(id));
	}
	if (!unpack_ok(&in))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (coverage == COVERS_NOTHING ||
	    (coverage == COVERS_OTHERS && op->is_synced))
		return flow_end(flow, ERR_NONE);
	if (op->from && is_checked)
		return flow_go(flow, READ);
	if (op->is_synced ||
	    (is_checked && ask->uids &&
	     op->found.len / sizeof(id) == uidset_size(ask->uids)))
		return report(flow);
	if (op->is_stale)
		return flow_end(flow, ERR_UNAVAILABLE);
	op->sync.arena = &op->folders;
	op->sync.only_if_any = true;
	return emails_sync_await(flow, &op->sync, SYNCED);
}

/* An index has only the folders that the user may list. */
static struct flow_next synced(struct flow *flow)
{
	struct thread_ids_op *op = flow->owner;

	if (flow->err == ERR_NOTFOUND)
		return flow_end(flow, ERR_NONE);
	op->is_synced = true;
	return flow_check(flow, flow->err, FIND);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(FIND) },
	[FIND] = { "find the mailbox", find, THEN(READ) },
	[READ] = { "read the email index", read_index, THEN(TAKE),
		   IF_MOVED(FIND) },
	[TAKE] = { "sync the email index", take, THEN(READ, SYNCED),
		   TAKES_ERRORS, WAITS_LONG },
	[SYNCED] = { "check the sync", synced, THEN(FIND), TAKES_ERRORS },
};

const struct imap_op_type op_thread_ids =
	IMAP_OP("THREADID", steps, struct thread_ids_op, fini);
