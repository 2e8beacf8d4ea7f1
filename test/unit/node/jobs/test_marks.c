/*
 * Mark and sweep must never miss a row: what the scan has not seen, because it
 * came later or stood elsewhere, is found when it is asked for.
 */
#include <criterion/criterion.h>
#include <unistd.h>

#include "../../cluster/group.h"
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/mailgroup/move/mailgroup_move_row.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "raft/apply/meta.h"
#include "raft/replica/replica_impl.h"
#include "node/jobs/upkeep/marks.h"
#include "node/core/node.h"
#include "node/jobs/upkeep/row_walk.h"
#include "store/bodies/body_watch.h"
#include "store/tables/env_impl.h"
#include "store/tables/flush.h"

#define FROM 7
#define TO 3 /* the scan comes here first */

struct bench {
	struct group g;
	struct node node;
	struct settings settings;
	struct node_group groups[2];
	struct replica replica; /* nothing of it is used but the environment */
	struct marks *marks;
	struct buf candidates;
};

static struct bench *bench_new(void)
{
	struct bench *b = mem_zalloc(1, sizeof(*b));

	group_open(&b->g);
	b->settings.data = b->g.m.dir;
	b->node.settings = &b->settings;
	b->node.groups[0] = &b->groups[0];
	b->node.groups[1] = &b->groups[1];
	b->node.group_count = 2;
	b->groups[1].number = 1;
	b->groups[1].replica = &b->replica;
	atomic_store(&b->replica.published.env, b->g.m.env);
	b->groups[1].fsm.mail.watch = b->g.fsm.watch;
	b->marks = marks_new(&b->node, &(struct marks_options){ 0 });
	return b;
}

static void bench_free(struct bench *b)
{
	marks_free(&b->marks);
	buf_fini(&b->candidates);
	group_close(&b->g);
	mem_free(b);
}

/* What the applier does: the applied index stands in the transaction. */
static void commit(struct bench *b)
{
	struct meta meta = { .applied_index = b->g.m.index };
	struct store_txn *txn;

	machine_commit(&b->g.m);
	cr_assert_eq(store_write_begin(b->g.m.env, &txn), ERR_NONE);
	meta_put(txn, &meta);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
}

static void append(struct bench *b, uint64_t mailbox, unsigned n)
{
	struct mailgroup_message message = group_message(n, 0);
	struct mailgroup_append command = {
		.target = group_target(mailbox),
		.user = 1,
		.messages = &message,
		.count = 1,
	};

	cr_assert_eq(
		group_apply(&b->g,
			    mailgroup_append_encode(&command, &b->g.m.body),
			    MAILGROUP_APPEND),
		ERR_NONE);
	commit(b);
}

static void copy(struct bench *b, const char *uids)
{
	struct mailgroup_copy_result result;

	cr_assert_eq(group_copy(&b->g, FROM, TO, uids, false, &result),
		     ERR_NONE);
	uidset_fini(&result.copied);
	commit(b);
}

static void expunge(struct bench *b, const char *uids)
{
	struct uidset expunged;

	cr_assert_eq(group_expunge(&b->g, FROM, uids, false, &expunged),
		     ERR_NONE);
	uidset_fini(&expunged);
	commit(b);
}

static enum err marks_scan(struct marks *marks)
{
	enum err err = ERR_NONE;

	for (bool more = true; more;)
		err = marks_step(marks, &more);
	return err;
}

static bool has(struct bench *b, unsigned n)
{
	struct sha256 hash = group_hash(n);

	return marks_has(b->marks, &hash);
}

Test(marks, what_rows_name_and_nothing_else)
{
	struct bench *b = bench_new();

	for (unsigned i = 0; i < 300; i++)
		append(b, i % 5 + 1, i);
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	for (unsigned i = 0; i < 300; i++)
		cr_assert(has(b, i));
	for (unsigned i = 300; i < 600; i++)
		cr_assert(!has(b, i));
	bench_free(b);
}

Test(marks, see_what_comes_after_the_scan)
{
	struct bench *b = bench_new();

	append(b, FROM, 1);
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	cr_assert(!has(b, 2));
	append(b, FROM, 2);
	cr_assert(has(b, 2));
	append(b, 99, 3); /* a new mailbox */
	cr_assert(has(b, 3));
	append(b, TO, 4);
	cr_assert(has(b, 4));
	cr_assert(!has(b, 5));
	bench_free(b);
}

#ifdef ENABLE_FAULTS
Test(marks, apply_unmarked__misses_what_comes_after_the_scan)
{
	struct bench *b = bench_new();

	fault_set_mutant("apply_unmarked");
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	append(b, FROM, 2);
	cr_assert(!has(b, 2));
	bench_free(b);
}
#endif

Test(marks, see_a_copy_whose_original_went)
{
	struct bench *b = bench_new();

	append(b, TO, 1);
	append(b, FROM, 2);
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	append(b, FROM, 3);
	copy(b, "1:2");
	expunge(b, "1:2");
	cr_assert(has(b, 2));
	cr_assert(has(b, 3), "seen nowhere but in the copy");
	bench_free(b);
}

Test(marks, see_a_copy_in_the_making_and_when_it_is_shown)
{
	struct bench *b = bench_new();
	struct mailgroup_copy_stage stage = {
		.source = FROM,
		.target = group_target(TO),
		.uids = group_uids("1:2"),
	};
	struct mailgroup_copy_reveal reveal = {
		.target = group_target(TO),
		.staged = 2,
	};

	append(b, TO, 1);
	append(b, FROM, 2);
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	append(b, FROM, 3);
	cr_assert_eq(
		group_apply(&b->g,
			    mailgroup_copy_stage_encode(&stage, &b->g.m.body),
			    MAILGROUP_COPY_STAGE),
		ERR_NONE);
	reveal.copy = b->g.m.op;
	commit(b);
	expunge(b, "1:2");
	cr_assert(has(b, 3), "staged");
	append(b, TO, 4); /* UIDNEXT grows, the copies stand ahead of it */
	cr_assert(has(b, 4));
	cr_assert_eq(
		group_apply(&b->g,
			    mailgroup_copy_reveal_encode(&reveal, &b->g.m.body),
			    MAILGROUP_COPY_REVEAL),
		ERR_NONE);
	commit(b);
	cr_assert(has(b, 3), "shown");
	uidset_fini(&stage.uids);
	bench_free(b);
}

Test(marks, of_a_group_that_cannot_be_read_keep_all)
{
	struct bench *b = bench_new();

	append(b, FROM, 1);
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	cr_assert(!has(b, 2));
	atomic_store(&b->replica.published.env, NULL);
	cr_assert(has(b, 2));
	cr_assert_eq(marks_scan(b->marks), ERR_UNAVAILABLE);
	bench_free(b);
}

Test(marks, of_replaced_tables_keep_all)
{
	struct bench *b = bench_new();
	struct group snapshot;

	group_open(&snapshot);
	cr_assert(has(b, 2), "before the scan");
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	atomic_store(&b->replica.published.env, snapshot.m.env);
	cr_assert(has(b, 2));
	cr_assert(marks_status(b->marks).spoiled);
	group_close(&snapshot);
	bench_free(b);
}

Test(marks, see_a_transaction_that_was_open_before_the_scan)
{
	struct bench *b = bench_new();
	struct sha256 hash = group_hash(1);

	body_watch_add(b->g.fsm.watch, &hash);
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	cr_assert(has(b, 1));
	bench_free(b);
}

/* Of bodies 1 to 50, 1 and 2 are released, but 2 has a copy. */
static struct bench *bench_with_candidates(uint32_t indexed)
{
	struct bench *b = bench_new();
	const struct marks_options options = { .candidates = &b->candidates };

	for (unsigned i = 1; i <= 50; i++)
		append(b, FROM, i);
	copy(b, "2");
	group_index_bodies(&b->g, indexed);
	(void)body_watch_take(b->g.fsm.watch, &b->candidates);
	expunge(b, "1:2");
	cr_assert(body_watch_take(b->g.fsm.watch, &b->candidates));
	marks_free(&b->marks);
	b->marks = marks_new(&b->node, &options);
	return b;
}

static void expect_only_the_first_unmarked(struct bench *b, uint64_t reads)
{
	cr_assert_eq(marks_scan(b->marks), ERR_NONE);
	for (unsigned i = 1; i <= 50; i++)
		cr_assert_eq(has(b, i), i != 1);
	cr_assert_eq(marks_status(b->marks).read, reads);
}

Test(marks, with_an_index_read_only_the_candidates)
{
	struct bench *b = bench_with_candidates(100);

	expect_only_the_first_unmarked(b, 2);
	append(b, TO, 1);
	cr_assert(has(b, 1));
	bench_free(b);
}

Test(marks, distrust_an_unfinished_index)
{
	struct bench *b = bench_with_candidates(0);

	expect_only_the_first_unmarked(b, 49);
	bench_free(b);
}

static struct store_key index_key(unsigned body, uint64_t mailbox, uint32_t uid)
{
	struct sha256 hash = group_hash(body);
	struct store_key key = mailgroup_hash_key(&hash);

	store_key_u64(&key, mailbox);
	store_key_u32(&key, uid);
	return key;
}

Test(marks, distrust_an_index_that_lacks_a_row)
{
	struct bench *b = bench_with_candidates(100);
	struct store_key key = index_key(2, TO, 1);
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(b->g.m.env, &txn), ERR_NONE);
	cr_assert(
		store_del(txn, MAILGROUP_TABLE_BY_BODY, store_key_slice(&key)));
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	expect_only_the_first_unmarked(b, 49);
	cr_assert_eq(store_write_begin(b->g.m.env, &txn), ERR_NONE);
	mailgroup_mark(txn, MAILGROUP_TABLE_BY_BODY, &key);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	bench_free(b);
}

Test(marks, distrust_an_index_that_is_found_damaged_meanwhile)
{
	struct bench *b = bench_with_candidates(100);

	expect_only_the_first_unmarked(b, 2);
	atomic_store(&b->g.m.env->damaged, true);
	cr_assert(has(b, 1));
	atomic_store(&b->g.m.env->damaged, false);
	bench_free(b);
}

#define MANY 600

struct lmdb_page {
	uint64_t number;
	uint16_t unused;
	uint16_t flags;
	uint16_t free_from; /* 16, and 2 for each row */
	uint8_t rest[4082];
};

/* Writes the page, and marks. Returns whether that succeeded. */
static bool expect_all_marked(struct bench *b, bool partial, int fd,
			      const struct lmdb_page *page)
{
	const struct marks_options options = {
		.candidates = partial ? &b->candidates : NULL,
	};
	enum err err;

	cr_assert_eq(pwrite(fd, page, sizeof(*page),
			    (off_t)(page->number * sizeof(*page))),
		     sizeof(*page));
	atomic_store(&b->g.m.env->damaged, false);
	marks_free(&b->marks);
	b->marks = marks_new(&b->node, &options);
	err = marks_scan(b->marks);
	for (unsigned i = 0; i < MANY; i++)
		if (!has(b, i))
			cr_assert_fail("body %u would be dropped", i);
	return !err;
}

/* Each large leaf loses rows, or has those of another, as after a lost write.
 */
static void damage_each_leaf(bool partial, bool truncate)
{
	struct bench *b = bench_new();
	struct lmdb_page other = { 0 };
	struct lmdb_page page;
	unsigned noticed = 0;
	int fd;

	if (b->g.m.env->page_size != sizeof(page)) {
		bench_free(b);
		cr_skip_test("needs pages of 4 KiB");
	}
	group_index_bodies(&b->g, 1);
	for (unsigned i = 0; i < 2 * MANY; i++) {
		struct sha256 hash = group_hash(i);
		uint64_t prefix = body_prefix(&hash);

		buf_add(&b->candidates, &prefix, sizeof(prefix));
		if (i < MANY)
			append(b, FROM, i);
	}
	cr_assert_eq(store_env_flush(b->g.m.env), ERR_NONE);
	cr_assert_eq(mdb_env_get_fd(b->g.m.env->mdb, &fd), 0);
	for (off_t at = 0; pread(fd, &page, sizeof(page), at) == sizeof(page);
	     at += (off_t)sizeof(page)) {
		struct lmdb_page damaged = truncate ? page : other;

		if (page.flags != 2 || page.free_from < 16 + 2 * 30)
			continue;
		damaged.number = page.number;
		if (truncate)
			damaged.free_from -= 8;
		noticed += !expect_all_marked(b, partial, fd, &damaged);
		cr_assert(expect_all_marked(b, partial, fd, &page));
		other = page;
	}
	cr_assert_gt(noticed, 3);
	bench_free(b);
}

Test(marks, notice_a_lost_write_in_the_index)
{
	damage_each_leaf(true, false);
}

Test(marks, notice_vanished_rows_in_the_index)
{
	damage_each_leaf(true, true);
}

Test(marks, notice_a_lost_write_in_the_messages)
{
	damage_each_leaf(false, false);
}

Test(marks, notice_vanished_rows_in_the_messages)
{
	damage_each_leaf(false, true);
}

static void set_marker(struct store_txn *txn, enum mailgroup_marker_state state)
{
	struct buf scratch = { 0 };
	struct mailgroup_apply apply = { .txn = txn, .scratch = &scratch };

	mailgroup_marker_put(&apply, TO,
			     (struct mailgroup_marker){ .state = state });
	buf_fini(&scratch);
}

/*
 * An older version of a page is well formed and may have as many rows. This one
 * lacks the row `live`, and has `old` instead unless that is empty.
 */
static void expect_a_stale_row_noticed(unsigned table, struct store_key live,
				       struct store_key old,
				       enum mailgroup_marker_state marker)
{
	struct bench *b = bench_with_candidates(
		table == MAILGROUP_TABLE_BY_BODY ? 100 : 0);
	struct store_value value;
	struct store_txn *txn;
	struct buf fields = { 0 };

	cr_assert_eq(store_write_begin(b->g.m.env, &txn), ERR_NONE);
	cr_assert(store_get(txn, table, store_key_slice(&live), &value));
	buf_add(&fields, value.fields.data, value.fields.len);
	store_del(txn, table, store_key_slice(&live));
	if (old.len)
		mailgroup_mark(txn, table, &old);
	set_marker(txn, marker);
	cr_assert_eq(store_commit(&txn), ERR_NONE);

	cr_assert_eq(marks_scan(b->marks), ERR_UNAVAILABLE);
	for (unsigned i = 2; i <= 50; i++)
		cr_assert(has(b, i));

	cr_assert_eq(store_write_begin(b->g.m.env, &txn), ERR_NONE);
	if (old.len)
		store_del(txn, table, store_key_slice(&old));
	store_put(txn, table, store_key_slice(&live), value.version,
		  buf_slice(&fields));
	set_marker(txn, MAILGROUP_MARKER_NONE);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	buf_fini(&fields);
	bench_free(b);
}

Test(marks, notice_an_older_version_of_an_index_page)
{
	expect_a_stale_row_noticed(MAILGROUP_TABLE_BY_BODY, index_key(2, TO, 1),
				   index_key(1, FROM, 1),
				   MAILGROUP_MARKER_NONE);
}

Test(marks, notice_an_older_version_of_a_page_of_messages)
{
	const struct store_key rows[] = {
		mailgroup_message_key(TO, 1),
		mailgroup_message_key(FROM, 20),
		mailgroup_message_key(FROM, 50),
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		expect_a_stale_row_noticed(MAILGROUP_TABLE_FIXED, rows[i],
					   (struct store_key){ 0 },
					   MAILGROUP_MARKER_NONE);
}

Test(marks, notice_an_older_page_in_the_target_of_a_user_move)
{
	const struct store_key row = mailgroup_message_key(TO, 1);
	const struct store_key none = { 0 };

	expect_a_stale_row_noticed(MAILGROUP_TABLE_FIXED, row, none,
				   MAILGROUP_MARKER_INCOMING);
	expect_a_stale_row_noticed(MAILGROUP_TABLE_FIXED, row, none,
				   MAILGROUP_MARKER_COMPLETE);
}

Test(marks, accept_a_mailbox_that_is_half_purged)
{
	struct bench *b = bench_new();
	const struct mailgroup_seal seal = { .mailbox = TO };
	const struct mailgroup_purge purge = { .mailbox = TO };

	for (unsigned i = 0; i < MAILGROUP_ROWS_MAX / 10 + 1; i++)
		group_append(&b->g, TO, 10, 0);
	append(b, FROM, 1);
	cr_assert_eq(group_apply(&b->g,
				 mailgroup_seal_encode(&seal, &b->g.m.body),
				 MAILGROUP_SEAL),
		     ERR_NONE);
	for (unsigned i = 0; i < 3; i++) {
		cr_assert_eq(group_apply(&b->g,
					 mailgroup_purge_encode(&purge,
								&b->g.m.body),
					 MAILGROUP_PURGE),
			     ERR_NONE);
		commit(b);
		cr_assert_eq(marks_scan(b->marks), ERR_NONE);
		cr_assert(has(b, 1));
		marks_free(&b->marks);
		b->marks = marks_new(&b->node, &(struct marks_options){ 0 });
	}
	bench_free(b);
}

Test(marks, a_walk_by_the_index_gives_moved_bodies_once)
{
	struct bench *b = bench_with_candidates(100);
	struct row_walk *walk = row_walk_new(&b->groups[1]);
	struct walked_rows rows;
	size_t count;

	cr_assert_eq(row_walk_step(walk, 7, &rows), ERR_NONE);
	copy(b, "3:50");
	expunge(b, "3:30");
	for (count = rows.count; rows.more; count += rows.count)
		cr_assert_eq(row_walk_step(walk, 7, &rows), ERR_NONE);
	cr_assert_eq(count, 49);
	row_walk_free(&walk);
	bench_free(b);
}
