/*
 * Moving mailboxes between two mail groups: the copy, and the markers.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "../group.h"
#include "cluster/mailgroup/move/mailgroup_export.h"
#include "cluster/mailgroup/resource/resource.h"
#include "store/tables/checkpoint.h"

#define BOXES 4
#define CALENDAR 4

static const uint64_t all_boxes[BOXES] = { 1, 2, 3, CALENDAR };

struct moving {
	struct group *source;
	struct group *target;
	uint64_t move;
	uint32_t attempt;
	struct mailgroup_export *export;
	uint64_t random;
	unsigned changes; /* that the source may still get during passes */
};

static uint32_t level_8(void *arg unused_arg)
{
	return 8;
}

static void open_groups(struct group *a, struct group *b)
{
	group_open(a);
	group_open(b);
	a->fsm.cluster_level = level_8;
	b->fsm.cluster_level = level_8;
	a->m.commits = true;
	b->m.commits = true;
}

static unsigned draw(struct moving *m, unsigned below)
{
	m->random = m->random * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)(m->random >> 33) % below;
}

static bool has_more(const struct group *g)
{
	struct mailgroup_more_result result;

	cr_assert_eq(mailgroup_more_result(machine_payload(&g->m), &result),
		     ERR_NONE);
	return result.more;
}

static enum err step(const struct moving *m, struct group *g,
		     enum mailgroup_move_action action, const uint64_t *ids,
		     size_t count)
{
	const struct mailgroup_move_step command = {
		.move = m->move,
		.attempt = m->attempt,
		.action = action,
		.expected = (uint32_t)count,
		.mailboxes = ids,
		.count = count,
	};

	return group_apply(g, mailgroup_move_step_encode(&command, &g->m.body),
			   MAILGROUP_MOVE_STEP);
}

static void repeat(const struct moving *m, struct group *g,
		   enum mailgroup_move_action action, const uint64_t *ids,
		   size_t count)
{
	do
		cr_assert_eq(step(m, g, action, ids, count), ERR_NONE);
	while (has_more(g));
}

static enum err store(struct group *g, uint64_t box, uint64_t user,
		      const char *uids, enum mailgroup_store_mode mode,
		      const char *keyword)
{
	struct mailgroup_store_result result = { 0 };
	enum err err = group_store(g, box, user, uids, mode, MAILGROUP_SEEN,
				   keyword, &result);

	group_store_done(&result);
	return err;
}

static void change_resource(struct moving *m)
{
	const uint8_t letter = (uint8_t)('a' + draw(m, 5));
	const struct slice name = slice_of(&letter, 1);
	const struct mailgroup_resource_delete remove = { .mailbox = CALENDAR,
							  .name = name };
	const struct mailgroup_resource_put put = {
		.target = { .mailbox = group_target(CALENDAR),
			    .may_add = true,
			    .may_replace = true,
			    .kinds = 1 },
		.record = { .name = name,
			    .uid = name,
			    .end_s = draw(m, 99999) },
	};
	struct group *g = m->source;

	if (draw(m, 2))
		cr_assert_eq(group_apply(g,
					 mailgroup_resource_put_encode(
						 &put, &g->m.body),
					 MAILGROUP_RESOURCE_PUT),
			     ERR_NONE);
	else
		(void)group_apply(
			g,
			mailgroup_resource_delete_encode(&remove, &g->m.body),
			MAILGROUP_RESOURCE_DELETE);
}

static void change(struct moving *m)
{
	static const char *const keywords[] = { NULL, "a", "b", "c" };
	uint64_t box = 1 + draw(m, BOXES);
	uint32_t uidnext = group_status(m->source, box, 1).uidnext;
	uint32_t uid = uidnext > 30 && draw(m, 2) ? uidnext - 1 - draw(m, 30)
						  : 1 + draw(m, uidnext);
	struct uidset gone = { 0 };
	char uids[32];

	if (box == CALENDAR) {
		change_resource(m);
		return;
	}
	(void)snprintf(uids, sizeof(uids), "%u:%u", uid, uid + draw(m, 5));
	switch (draw(m, 4)) {
	case 0:
		group_append(m->source, box, 1 + draw(m, 9),
			     (uint8_t)draw(m, 32));
		break;
	case 1:
		cr_assert_eq(group_expunge(m->source, box, uids, false, &gone),
			     ERR_NONE);
		uidset_fini(&gone);
		break;
	default:
		cr_assert_eq(store(m->source, box, draw(m, 3), uids,
				   1 + draw(m, 3), keywords[draw(m, 4)]),
			     ERR_NONE);
	}
}

static enum err send(const struct moving *m,
		     const struct mailgroup_batch *batch)
{
	const struct mailgroup_move_rows command = {
		.move = m->move,
		.attempt = m->attempt,
		.items = buf_slice(&batch->items),
	};
	struct group *g = m->target;

	return group_apply(g, mailgroup_move_rows_encode(&command, &g->m.body),
			   MAILGROUP_MOVE_ROWS);
}

/* Pages are reused only after a checkpoint. */
static void checkpoint(struct group *g)
{
	(void)machine_ask(&g->m);
	cr_assert_eq(store_checkpoint_begin(g->m.env, g->m.index, 1), ERR_NONE);
	cr_assert_eq(store_checkpoint_sync(g->m.env), ERR_NONE);
}

/* The source changes between the batches, and some batches are lost. */
static void pass(struct moving *m, const uint64_t *ids, size_t count)
{
	uint64_t resets[MAILGROUP_MOVE_RESET_MAX];
	struct mailgroup_batch batch = { 0 };
	size_t n;

	mailgroup_export_set_mailboxes(m->export, ids, count);
	while ((n = mailgroup_export_next_reset(m->export, resets)) > 0) {
		repeat(m, m->target, MAILGROUP_MOVE_RESET, resets, n);
		mailgroup_export_reset_done(m->export);
	}
	mailgroup_export_begin_pass(m->export);
	do {
		for (n = draw(m, 3); n > 0 && m->changes > 0; n--, m->changes--)
			change(m);
		mailgroup_export_read(m->export, machine_ask(&m->source->m),
				      &batch);
		if (draw(m, 5) == 0) {
			batch.last = false;
			continue;
		}
		cr_assert_eq(send(m, &batch), ERR_NONE);
		cr_assert_not(has_more(m->target));
		mailgroup_export_commit(m->export);
	} while (!batch.last);
	mailgroup_batch_fini(&batch);
	checkpoint(m->source);
	checkpoint(m->target);
}

static void begin(struct moving *m, unsigned batch_items)
{
	if (m->export)
		mailgroup_export_free(&m->export);
	m->export = mailgroup_export_new(batch_items);
	m->attempt++;
	repeat(m, m->source, MAILGROUP_MOVE_OPEN, NULL, 0);
	repeat(m, m->target, MAILGROUP_MOVE_OPEN, NULL, 0);
}

/* All rows that belong to mailboxes, as bytes. */
static struct sha256 digest(struct group *g)
{
	struct store_txn *txn = machine_ask(&g->m);
	struct sha256_state *state = sha256_new();
	struct sha256 hash;

	for (unsigned table = MAILGROUP_TABLE_FIXED;
	     table <= MAILGROUP_TABLE_RESOURCE; table++) {
		struct store_cursor cursor;

		if (table > MAILGROUP_TABLE_QUOTA &&
		    table < MAILGROUP_TABLE_RESOURCE)
			continue;
		store_cursor_init(&cursor, txn, table);
		for (bool on = store_cursor_seek(&cursor, SLICE_NONE); on;
		     on = store_cursor_next(&cursor)) {
			sha256_add(state, cursor.key);
			sha256_add(state, cursor.value.fields);
		}
		store_cursor_fini(&cursor);
	}
	sha256_finish(&state, &hash);
	return hash;
}

static void finish(struct moving *m, const uint64_t *ids, size_t count)
{
	m->changes = 0;
	repeat(m, m->source, MAILGROUP_MOVE_FREEZE, ids, count);
	pass(m, ids, count);
	cr_assert(mailgroup_export_is_exact(m->export));
	repeat(m, m->source, MAILGROUP_MOVE_LEAVE, NULL, 0);
	repeat(m, m->target, MAILGROUP_MOVE_ARRIVE, ids, count);
	repeat(m, m->source, MAILGROUP_MOVE_CLEAN, NULL, 0);
	repeat(m, m->target, MAILGROUP_MOVE_CLEAN, NULL, 0);
	mailgroup_export_free(&m->export);
}

static void move_while_changing(struct moving *m)
{
	struct sha256 before;
	struct sha256 after;

	for (unsigned tries = 1 + draw(m, 2); tries > 0; tries--) {
		begin(m, 2 + draw(m, draw(m, 2) ? 10 : 500));
		for (unsigned passes = 1 + draw(m, 3); passes > 0; passes--) {
			m->changes = draw(m, 40);
			pass(m, all_boxes, passes == 1 ? BOXES : draw(m, 4));
			group_verify(m->target);
		}
	}
	before = digest(m->source);
	finish(m, all_boxes, BOXES);
	after = digest(m->target);
	cr_assert(sha256_eq(&before, &after));
	cr_assert_eq(
		store_count(machine_ask(&m->source->m), MAILGROUP_TABLE_FIXED),
		0);
	group_verify(m->source);
	group_verify(m->target);
}

Test(user_move, the_copy_of_changing_mailboxes_has_the_same_bytes)
{
	struct uidset gone = { 0 };
	struct group groups[2];

	open_groups(&groups[0], &groups[1]);
	/* Later UIDs cross into the second chunk of the bitmaps. */
	for (unsigned i = 0; i < 4; i++) {
		char uids[32];

		group_append(&groups[0], 1, 1000, 0);
		(void)snprintf(uids, sizeof(uids), "%u:%u", i * 1000 + 3,
			       i * 1000 + 1000);
		cr_assert_eq(group_expunge(&groups[0], 1, uids, false, &gone),
			     ERR_NONE);
		uidset_fini(&gone);
	}
	for (unsigned i = 0; i < 30; i++) {
		struct moving m = {
			.source = &groups[i % 2],
			.target = &groups[1 - i % 2],
			.move = 1 + i,
			.random = i,
		};

		move_while_changing(&m);
	}
	cr_assert_gt(group_status(&groups[0], 1, 1).uidnext, 4200);
	group_close(&groups[0]);
	group_close(&groups[1]);
}

Test(user_move, a_frozen_or_departed_mailbox_refuses_commands)
{
	struct group a;
	struct group b;
	struct moving m = { .source = &a, .target = &b, .move = 1 };

	open_groups(&a, &b);
	group_append(&a, 1, 1000, 0);
	group_append(&a, 1, 1000, 0);
	begin(&m, 500);
	pass(&m, all_boxes, 1);
	cr_expect_eq(store(&b, 1, 1, "1", MAILGROUP_STORE_ADD, NULL),
		     ERR_MOVED);
	repeat(&m, &a, MAILGROUP_MOVE_FREEZE, all_boxes, 1);
	cr_expect_eq(store(&a, 1, 1, "1", MAILGROUP_STORE_ADD, NULL),
		     ERR_MOVED);
	cr_expect_eq(group_seal(&a, 1), ERR_MOVED);
	cr_expect_eq(group_status(&a, 1, 1).exists, 2000);
	repeat(&m, &a, MAILGROUP_MOVE_OPEN, NULL, 0);
	cr_expect_eq(store(&a, 1, 1, "1", MAILGROUP_STORE_ADD, NULL), ERR_NONE);
	finish(&m, all_boxes, 1);
	cr_expect_eq(store(&a, 1, 1, "2", MAILGROUP_STORE_ADD, NULL),
		     ERR_MOVED);
	cr_expect_eq(store(&b, 1, 1, "2", MAILGROUP_STORE_ADD, NULL), ERR_NONE);
	cr_expect_eq(group_status(&b, 1, 1).unseen, 1998);
	group_close(&a);
	group_close(&b);
}

Test(user_move, an_old_attempt_has_no_effect)
{
	const struct mailgroup_batch empty = { 0 };
	struct group a;
	struct group b;
	struct moving m = { .source = &a, .target = &b, .move = 1 };

	open_groups(&a, &b);
	group_append(&a, 1, 3, 0);
	group_append(&b, 2, 3, 0);
	begin(&m, 500);
	begin(&m, 500);
	cr_expect_eq(step(&m, &b, MAILGROUP_MOVE_RESET, all_boxes, 2),
		     ERR_EXISTS);
	cr_expect_eq(step(&m, &b, MAILGROUP_MOVE_ARRIVE, all_boxes, 1),
		     ERR_STALE);
	m.attempt--;
	cr_expect_eq(step(&m, &a, MAILGROUP_MOVE_OPEN, NULL, 0), ERR_STALE);
	cr_expect_eq(step(&m, &a, MAILGROUP_MOVE_FREEZE, all_boxes, 1),
		     ERR_STALE);
	cr_expect_eq(send(&m, &empty), ERR_DENIED);
	m.attempt++;
	repeat(&m, &a, MAILGROUP_MOVE_FREEZE, all_boxes, 1);
	repeat(&m, &a, MAILGROUP_MOVE_CANCEL, NULL, 0);
	cr_expect_eq(step(&m, &a, MAILGROUP_MOVE_FREEZE, all_boxes, 1),
		     ERR_STALE);
	repeat(&m, &a, MAILGROUP_MOVE_CLEAN, NULL, 0);
	cr_expect_eq(group_append(&a, 1, 1, 0), 4);
	mailgroup_export_free(&m.export);
	group_close(&a);
	group_close(&b);
}

static enum err claim(struct group *g, const char *uids)
{
	struct mailgroup_claim command = {
		.source = 1,
		.group = 9,
		.target = group_target(9),
		.uids = group_uids(uids),
	};
	enum err err = mailgroup_claim_encode(&command, &g->m.body);

	uidset_fini(&command.uids);
	return group_apply(g, err, MAILGROUP_CLAIM);
}

Test(user_move, the_freeze_waits_for_an_open_claim_and_admits_no_new_one)
{
	const struct mailgroup_claim_end end = {
		.group = 9,
		.turn = 1,
		.first_uid = 1,
	};
	struct group a;
	struct group b;
	struct moving m = { .source = &a, .target = &b, .move = 1 };

	open_groups(&a, &b);
	group_append(&a, 1, 3, 0);
	cr_assert_eq(claim(&a, "1"), ERR_NONE);
	begin(&m, 500);
	pass(&m, all_boxes, 1);
	cr_assert_eq(step(&m, &a, MAILGROUP_MOVE_FREEZE, all_boxes, 1),
		     ERR_NONE);
	cr_expect(has_more(&a));
	cr_expect_eq(claim(&a, "2"), ERR_MOVED);
	cr_expect_eq(store(&a, 1, 1, "3", MAILGROUP_STORE_ADD, NULL), ERR_NONE);
	cr_assert_eq(group_apply(&a,
				 mailgroup_claim_end_encode(&end, &a.m.body),
				 MAILGROUP_CLAIM_END),
		     ERR_NONE);
	finish(&m, all_boxes, 1);
	group_expect_uids(&b, 1, "2:3");
	group_close(&a);
	group_close(&b);
}
