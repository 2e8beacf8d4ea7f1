/*
 * Bodies in objects: the commands, the live bytes, what the sweep is told, and
 * moves between groups. group_close verifies all rows.
 */
#include <criterion/criterion.h>

#include "../group.h"
#include "base/fault.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/move/mailgroup_export.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "raft/apply/meta.h"
#include "raft/apply/missing.h"
#include "store/bodies/body_watch.h"

#define RECORD 50 /* bytes of each; body n is at offset n * RECORD */
#define SIZE (MAILGROUP_ROWS_MAX * RECORD)
#define GRACE_MS 1000
#define MOVE 7

#define HEAD SLICE_LIT("\2\0\r\n") /* an empty line, and no preview */

#define APPLY(g, kind, x, ...)                                            \
	group_apply((g),                                                  \
		    mailgroup_##x##_encode(                               \
			    &(const struct mailgroup_##x){ __VA_ARGS__ }, \
			    &(g)->m.body),                                \
		    MAILGROUP_##kind)

static uint32_t level_26(void *arg unused_arg)
{
	return 26;
}

static bool has_more(const struct group *g)
{
	struct mailgroup_more_result result;

	cr_assert_eq(mailgroup_more_result(machine_payload(&g->m), &result),
		     ERR_NONE);
	return result.more;
}

static void prepare(struct group *g)
{
	do
		cr_assert_eq(APPLY(g, OBJECT_PREPARE, object_prepare, 300),
			     ERR_NONE);
	while (has_more(g));
}

static void open_unprepared(struct group *g)
{
	group_open(g);
	g->fsm.cluster_level = level_26;
	g->m.commits = true;
}

/* Mailbox 1 gets the bodies 0 to count - 1. */
static void open_with(struct group *g, unsigned count)
{
	open_unprepared(g);
	group_append(g, 1, count, 0);
	prepare(g);
}

/* Number 0 is no object. */
static struct object_id id_of(uint8_t n)
{
	return (struct object_id){ .owner = n ? 9 : 0, .random = { n } };
}

static enum err reserve(struct group *g, uint8_t n)
{
	return APPLY(g, OBJECT_RESERVE, object_reserve, id_of(n), 77);
}

/* Returns how many of the bodies 0 to count - 1 it has placed; -1: refused. */
static int place(struct group *g, uint8_t n, unsigned count, uint8_t from)
{
	static struct mailgroup_placing bodies[MAILGROUP_ROWS_MAX];
	struct mailgroup_object_place_result result;

	for (unsigned i = 0; i < count; i++)
		bodies[i] =
			(struct mailgroup_placing){ group_hash(i), i * RECORD,
						    RECORD, id_of(from),
						    from ? SLICE_NONE : HEAD };
	if (APPLY(g, OBJECT_PLACE, object_place, id_of(n), SIZE, bodies, count))
		return -1;
	cr_assert_eq(
		mailgroup_object_place_result(machine_payload(&g->m), &result),
		ERR_NONE);
	return (int)result.placed;
}

static void store_in(struct group *g, uint8_t n, unsigned count)
{
	cr_assert_eq(reserve(g, n), ERR_NONE);
	cr_assert_eq(place(g, n, count, 0), (int)count);
}

static struct mailgroup_object_forget_result forget(struct group *g)
{
	struct mailgroup_object_forget_result result;

	cr_assert_eq(APPLY(g, OBJECT_FORGET, object_forget, GRACE_MS, 0),
		     ERR_NONE);
	cr_assert_eq(
		mailgroup_object_forget_result(machine_payload(&g->m), &result),
		ERR_NONE);
	return result;
}

static void recall(struct group *g, unsigned body)
{
	struct sha256 hash = group_hash(body);

	cr_assert_eq(APPLY(g, OBJECT_RECALL, object_recall, .hashes = &hash,
			   .count = 1),
		     ERR_NONE);
	cr_assert(g->m.holders.needed);
}

static void expunge(struct group *g, uint64_t mailbox, const char *uids)
{
	struct uidset gone = { 0 };

	cr_assert_eq(group_expunge(g, mailbox, uids, false, &gone), ERR_NONE);
	uidset_fini(&gone);
}

static void copy(struct group *g, uint64_t target, const char *uids, bool move)
{
	struct mailgroup_copy_result result;

	cr_assert_eq(group_copy(g, 1, target, uids, move, &result), ERR_NONE);
	uidset_fini(&result.copied);
}

/* The number of the object that has the body; 0: it is local. */
static uint8_t object_of(struct group *g, unsigned body)
{
	struct store_txn *txn = machine_ask(&g->m);
	struct sha256 hash = group_hash(body);
	struct mailgroup_place found;

	cr_assert_eq(mailgroup_place_find(txn, &hash, &found),
		     mailgroup_is_placed(txn, &hash));
	return found.object.random[0];
}

/* -1: the object is not listed. */
static int live_of(struct group *g, uint8_t n)
{
	const struct object_id id = id_of(n);
	struct mailgroup_object object;

	group_verify(g);
	if (!mailgroup_object_find(machine_ask(&g->m), &id, &object))
		return -1;
	cr_assert_eq(object.live_bytes, object.live_bodies * RECORD);
	return (int)object.live_bodies;
}

Test(objects, an_object_is_listed_once_and_only_with_the_reference_index)
{
	struct group g;

	open_unprepared(&g);
	group_append(&g, 1, 400, 0);
	cr_assert_eq(reserve(&g, 1), ERR_END);
	cr_assert_eq(APPLY(&g, OBJECT_PREPARE, object_prepare, 300), ERR_NONE);
	cr_assert(has_more(&g));
	cr_assert_eq(reserve(&g, 1), ERR_END);
	prepare(&g);
	cr_assert_eq(place(&g, 1, 1, 0), -1);
	cr_assert_eq(reserve(&g, 0), ERR_INVALID);
	cr_assert_eq(reserve(&g, 1), ERR_NONE);
	cr_assert_eq(reserve(&g, 1), ERR_EXISTS);
	cr_assert_eq(live_of(&g, 1), 0);
	group_close(&g);
}

Test(objects, a_record_must_lie_within_its_object)
{
	const struct mailgroup_placing body = { group_hash(0), 60, 41, id_of(0),
						HEAD };
	struct group g;

	open_with(&g, 1);
	cr_assert_eq(reserve(&g, 1), ERR_NONE);
	cr_assert_eq(
		APPLY(&g, OBJECT_PLACE, object_place, id_of(1), 100, &body, 1),
		ERR_INVALID);
	cr_assert_eq(
		APPLY(&g, OBJECT_PLACE, object_place, id_of(1), 101, &body, 1),
		ERR_NONE);
	cr_assert_eq(place(&g, 1, 1, 0), -1, "another size");
	group_close(&g);
}

Test(objects, place_skips_bodies_that_have_changed)
{
	struct group g;

	open_with(&g, 4);
	store_in(&g, 1, 1);
	expunge(&g, 1, "2");
	cr_assert_eq(reserve(&g, 2), ERR_NONE);
	cr_assert_eq(place(&g, 2, 4, 0), 2);
	cr_assert_eq(object_of(&g, 0), 1);
	cr_assert_eq(object_of(&g, 1), 0);
	recall(&g, 2);
	cr_assert_eq(reserve(&g, 3), ERR_NONE);
	cr_assert_eq(place(&g, 3, 4, 2), 1, "a repack undoes no recall");
	cr_assert_eq(object_of(&g, 2), 0);
	cr_assert_eq(object_of(&g, 3), 3);
	cr_assert_eq(live_of(&g, 2), 0);
	group_close(&g);
}

Test(objects, a_body_is_live_until_its_last_message_goes)
{
	struct group g;

	open_with(&g, 3);
	store_in(&g, 1, 3);
	copy(&g, 2, "1", false);
	copy(&g, 2, "2", true);
	cr_assert_eq(live_of(&g, 1), 3);
	expunge(&g, 1, "1:3");
	cr_assert_eq(live_of(&g, 1), 2);
	expunge(&g, 2, "1:2");
	cr_assert_eq(live_of(&g, 1), 0);
	cr_assert_eq(object_of(&g, 0), 1);
	group_close(&g);
}

Test(objects, new_mail_with_a_placed_body_makes_it_local)
{
	const struct mailgroup_message message = group_message(1, 0);
	struct group g;

	open_with(&g, 3);
	store_in(&g, 1, 3);
	cr_assert_eq(group_seal(&g, 3), ERR_NONE);
	cr_assert_eq(APPLY(&g, APPEND, append, .target = group_target(3),
			   .messages = &message, .count = 1),
		     ERR_GONE);
	cr_assert_eq(object_of(&g, 1), 1, "a refused command recalls nothing");
	expunge(&g, 1, "1");
	group_append(&g, 2, 2, 0);
	cr_assert_eq(object_of(&g, 0), 0);
	cr_assert_eq(object_of(&g, 1), 0);
	cr_assert_eq(live_of(&g, 1), 1);
	group_close(&g);
}

Test(objects, a_placed_body_is_neither_missing_nor_lost)
{
	const struct sha256 hashes[] = { group_hash(0), group_hash(1) };
	struct group g;

	open_with(&g, 2);
	machine_begin(&g.m);
	missing_damaged(g.m.write, &hashes[0], 1);
	missing_lost(g.m.write, &hashes[1], 1);
	store_in(&g, 1, 2);
	cr_assert_eq(missing_count(machine_ask(&g.m)), 0);
	cr_assert_not(meta_is_lost(machine_ask(&g.m), &hashes[1]));
	group_close(&g);
}

Test(objects, forget_waits_for_the_grace_period_and_takes_bounded_steps)
{
	struct mailgroup_object_forget_result result;
	struct group g;

	open_with(&g, MAILGROUP_ROWS_MAX);
	store_in(&g, 1, MAILGROUP_ROWS_MAX);
	g.m.now_ms += 10 * GRACE_MS;
	cr_assert_eq(forget(&g).forgets, 0);
	expunge(&g, 1, "1:1000");
	g.m.now_ms += GRACE_MS / 2;
	cr_assert_not(forget(&g).more);
	g.m.now_ms += GRACE_MS;
	result = forget(&g);
	cr_assert(result.more && result.forgets == 0);
	cr_assert_eq(live_of(&g, 1), 0);
	result = forget(&g);
	cr_assert(!result.more && result.forgets == 1);
	cr_assert_eq(live_of(&g, 1), -1);
	group_close(&g);
}

Test(objects, an_upload_that_outlasts_the_grace_period_is_refused)
{
	struct group g;

	open_with(&g, 1);
	cr_assert_eq(reserve(&g, 1), ERR_NONE);
	g.m.now_ms += GRACE_MS;
	cr_assert_eq(forget(&g).forgets, 1);
	cr_assert_eq(place(&g, 1, 1, 0), -1);
	group_close(&g);
}

static void count_row(void *count, const struct sha256 *hash unused_arg,
		      uint64_t mailbox unused_arg, uint32_t uid unused_arg)
{
	++*(unsigned *)count;
}

/* How many of the bodies 0 to 2 a sweep keeps. Both kinds must agree. */
static unsigned kept_by_sweep(struct group *g)
{
	struct mailgroup_body_position at = { 0 };
	struct store_txn *txn = machine_ask(&g->m);
	unsigned looked_up = 0;
	unsigned scanned = 0;

	cr_assert_not(mailgroup_refs_scan(txn, &at, 99, count_row, &scanned));
	for (unsigned i = 0; i < 3; i++) {
		struct sha256 hash = group_hash(i);

		looked_up += mailgroup_refs_has(txn, body_prefix(&hash));
	}
	cr_assert_eq(store_txn_error(txn), ERR_NONE);
	cr_assert_eq(scanned, looked_up);
	return scanned;
}

static bool only_placed_bodies_are_swept(void)
{
	struct group g;
	bool holds;

	open_with(&g, 3);
	cr_assert_eq(reserve(&g, 1), ERR_NONE);
	holds = kept_by_sweep(&g) == 3;
	cr_assert_eq(place(&g, 1, 2, 0), 2);
	holds &= kept_by_sweep(&g) == 1;
	cr_assert_eq(body_watch_queued(g.fsm.watch), 2);
	recall(&g, 0);
	holds &= kept_by_sweep(&g) == 2;
	group_close(&g);
	return holds;
}

static bool a_running_sweep_keeps_a_recalled_body(void)
{
	struct body_filter *marks = body_filter_new(100, 1);
	struct sha256 hash = group_hash(0);
	struct group g;
	bool holds;

	open_with(&g, 1);
	store_in(&g, 1, 1);
	machine_commit(&g.m);
	body_watch_attach(g.fsm.watch, marks);
	recall(&g, 0);
	holds = body_filter_has(marks, body_prefix(&hash));
	body_watch_attach(g.fsm.watch, NULL);
	body_filter_free(&marks);
	group_close(&g);
	return holds;
}

static void expect_only_without(const char *mutant, bool (*holds)(void))
{
	cr_assert(holds());
#ifdef ENABLE_FAULTS
	fault_set_mutant(mutant);
	cr_assert_not(holds());
	fault_set_mutant(NULL);
#else
	(void)mutant;
#endif
}

Test(objects, drop_when_reserved__only_placed_bodies_are_swept)
{
	expect_only_without("drop_when_reserved", only_placed_bodies_are_swept);
}

Test(objects, recall_unmarked__a_running_sweep_keeps_a_recalled_body)
{
	expect_only_without("recall_unmarked",
			    a_running_sweep_keeps_a_recalled_body);
}

static bool has_head(struct group *g, unsigned body)
{
	struct sha256 hash = group_hash(body);
	struct buf head = { 0 };
	bool has = slice_eq(
		mailgroup_head_read(machine_ask(&g->m), &hash, &head), HEAD);

	buf_fini(&head);
	return has;
}

Test(objects, a_head_goes_with_its_place_or_its_last_message)
{
	struct group g;

	open_with(&g, 3);
	store_in(&g, 1, 3);
	recall(&g, 2);
	cr_assert_not(has_head(&g, 2));
	cr_assert(has_head(&g, 1));
	expunge(&g, 1, "2");
	cr_assert_not(has_head(&g, 1), "although its object is in use");
	cr_assert_eq(reserve(&g, 2), ERR_NONE);
	cr_assert_eq(place(&g, 2, 3, 1), 1);
	g.m.now_ms += GRACE_MS;
	cr_assert_eq(forget(&g).forgets, 1);
	cr_assert(has_head(&g, 0), "repacked");
	group_close(&g);
}

static void ignore_finding(void *arg unused_arg, const char *text unused_arg)
{
}

Test(objects, verify_misses_a_row_of_each_table)
{
	struct group g;

	open_with(&g, 2);
	store_in(&g, 1, 2);
	cr_assert_eq(reserve(&g, 2), ERR_NONE);
	for (unsigned table = MAILGROUP_TABLE_OBJECT;
	     table <= MAILGROUP_TABLE_HEAD; table++) {
		struct store_cursor cursor;

		machine_begin(&g.m);
		store_cursor_init(&cursor, g.m.write, table);
		cr_assert(store_cursor_seek(&cursor, SLICE_NONE));
		store_cursor_del(&cursor);
		store_cursor_fini(&cursor);
		cr_assert_gt(mailgroup_verify(g.m.write, ignore_finding, NULL),
			     0, "table %u", table);
		store_end(&g.m.write);
	}
	group_close(&g);
}

Test(objects, verify_finds_a_malformed_head)
{
	const struct mailgroup_placing body = { group_hash(0), 0, RECORD,
						id_of(0),
						SLICE_LIT("\7\0junk") };
	struct group g;

	open_with(&g, 1);
	cr_assert_eq(reserve(&g, 1), ERR_NONE);
	cr_assert_eq(
		APPLY(&g, OBJECT_PLACE, object_place, id_of(1), SIZE, &body, 1),
		ERR_NONE);
	cr_assert_eq(mailgroup_verify(machine_ask(&g.m), ignore_finding, NULL),
		     1);
	recall(&g, 0);
	group_close(&g);
}

/* ---- moving mailbox 1 to another group ---- */

static const uint64_t moved = 1;

static void step(struct group *g, enum mailgroup_move_action action)
{
	do
		cr_assert_eq(APPLY(g, MOVE_STEP, move_step, MOVE, 1, action, 1,
				   &moved, 1, false),
			     ERR_NONE);
	while (has_more(g));
}

/* Opens the move, and reads its only batch. */
static void read_rows(struct group *source, struct group *target,
		      struct mailgroup_batch *batch)
{
	struct mailgroup_export *export = mailgroup_export_new(100);

	step(source, MAILGROUP_MOVE_OPEN);
	step(target, MAILGROUP_MOVE_OPEN);
	mailgroup_export_set_mailboxes(export, &moved, 1);
	step(target, MAILGROUP_MOVE_RESET);
	mailgroup_export_reset_done(export);
	mailgroup_export_begin_pass(export);
	mailgroup_export_read(export, machine_ask(&source->m), batch);
	cr_assert(batch->last);
	mailgroup_export_free(&export);
}

static enum err send_rows(struct group *g, const struct mailgroup_batch *batch)
{
	return APPLY(g, MOVE_ROWS, move_rows, .move = MOVE, .attempt = 1,
		     .items = buf_slice(&batch->items));
}

static void finish(struct group *source, struct group *target)
{
	step(source, MAILGROUP_MOVE_FREEZE);
	step(source, MAILGROUP_MOVE_LEAVE);
	step(target, MAILGROUP_MOVE_ARRIVE);
	step(source, MAILGROUP_MOVE_CLEAN);
	step(target, MAILGROUP_MOVE_CLEAN);
}

Test(objects, a_move_carries_places_instead_of_bodies)
{
	struct mailgroup_batch batch = { 0 };
	struct group source;
	struct group target;

	open_with(&source, 3);
	open_unprepared(&target);
	store_in(&source, 1, 2);
	read_rows(&source, &target, &batch);
	cr_assert_eq(batch.messages, 3);
	cr_assert_eq(batch.hashes.len, SHA256_SIZE);
	cr_assert_eq(send_rows(&target, &batch), ERR_END);
	prepare(&target);
	cr_assert_eq(send_rows(&target, &batch), ERR_NONE);
	cr_assert_eq(send_rows(&target, &batch), ERR_NONE, "repeated");
	finish(&source, &target);
	cr_assert_eq(live_of(&source, 1), 0);
	cr_assert_eq(live_of(&target, 1), 2);
	cr_assert_eq(object_of(&target, 2), 0);
	cr_assert(has_head(&target, 1) && !has_head(&target, 2));
	source.m.now_ms += GRACE_MS;
	cr_assert_eq(forget(&source).forgets, 1);
	mailgroup_batch_fini(&batch);
	group_close(&source);
	group_close(&target);
}

Test(objects, the_target_of_a_move_keeps_the_live_bodies_that_it_has)
{
	struct mailgroup_batch batch = { 0 };
	struct group source;
	struct group target;

	open_with(&source, 3);
	store_in(&source, 1, 3);
	open_unprepared(&target);
	group_append(&target, 2, 3, 0);
	prepare(&target);
	store_in(&target, 2, 2);
	expunge(&target, 2, "2");
	read_rows(&source, &target, &batch);
	cr_assert_eq(send_rows(&target, &batch), ERR_NONE);
	cr_assert_not(target.m.holders.needed);
	finish(&source, &target);
	cr_assert_eq(object_of(&target, 0), 2, "placed there");
	cr_assert_eq(object_of(&target, 1), 1, "its place was dead");
	cr_assert_eq(object_of(&target, 2), 0, "local there");
	mailgroup_batch_fini(&batch);
	group_close(&source);
	group_close(&target);
}

/* The source repacks, and is rolled back, while the rows are under way. */
static bool the_source_lists_an_object_until_clean(void)
{
	struct mailgroup_batch batch = { 0 };
	struct group source;
	struct group target;
	bool holds;

	open_with(&source, 2);
	open_unprepared(&target);
	prepare(&target);
	store_in(&source, 1, 2);
	read_rows(&source, &target, &batch);
	cr_assert_eq(reserve(&source, 2), ERR_NONE);
	cr_assert_eq(place(&source, 2, 2, 1), 2);
	source.m.now_ms += GRACE_MS;
	holds = forget(&source).waits_for_move;
	step(&source, MAILGROUP_MOVE_CANCEL);
	holds &= forget(&source).waits_for_move;
	cr_assert_eq(send_rows(&target, &batch), ERR_NONE);
	holds &= live_of(&source, 1) == 0;
	step(&target, MAILGROUP_MOVE_CANCEL);
	step(&source, MAILGROUP_MOVE_CLEAN);
	step(&target, MAILGROUP_MOVE_CLEAN);
	cr_assert_eq(forget(&source).forgets, 1);
	cr_assert_eq(live_of(&source, 2), 2);
	cr_assert_eq(live_of(&target, 1), 0);
	mailgroup_batch_fini(&batch);
	group_close(&source);
	group_close(&target);
	return holds;
}

static void forget_from(struct group *g, uint64_t first_move)
{
	cr_assert_eq(
		APPLY(g, OBJECT_FORGET, object_forget, GRACE_MS, first_move),
		ERR_NONE);
}

/* A recovered group may never hear of its CANCEL, or of its CLEAN. */
Test(objects, forget_waits_for_no_move_that_the_directory_has_ended)
{
	for (int cancelled = 0; cancelled <= 1; cancelled++) {
		struct group g;

		open_with(&g, 1);
		cr_assert_eq(reserve(&g, 1), ERR_NONE);
		step(&g, MAILGROUP_MOVE_OPEN);
		if (cancelled)
			step(&g, MAILGROUP_MOVE_CANCEL);
		g.m.now_ms += GRACE_MS;
		forget_from(&g, MOVE);
		cr_assert_eq(live_of(&g, 1), 0);
		forget_from(&g, MOVE + 1);
		cr_assert_eq(live_of(&g, 1), -1);
		group_close(&g);
	}
}

Test(objects, forget_during_move__the_source_lists_an_object_until_clean)
{
	expect_only_without("forget_during_move",
			    the_source_lists_an_object_until_clean);
}
