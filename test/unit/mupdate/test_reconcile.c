/*
 * Reconciliation of one name: a table of all cases, and the ways that they go.
 */
#include "mupdate/reconcile.h"

#include <criterion/criterion.h>

#include "base/attr.h"

static const struct slice be1[] = { { (const uint8_t *)"be1", 3 },
				    { (const uint8_t *)"old1", 4 } };

static struct reconcile_side side_of(enum reconcile_mode mode)
{
	return (struct reconcile_side){ .mode = mode,
					.servers = be1,
					.server_count = 2 };
}

/* "active be1!p a lr", with SP for TAB in the rights; "" is gone. */
static struct mupdate_record record_of(struct arena *arena, const char *name,
				       const char *text)
{
	struct slice rest = arena_slice(arena, slice_str(text));
	struct slice state = slice_cut(&rest, ' ');
	struct mupdate_record record = { .name = slice_str(name) };
	char *acl;

	if (state.len == 0)
		return record;
	record.state = slice_eq(state, SLICE_LIT("active")) ? MUPDATE_ACTIVE
							    : MUPDATE_RESERVED;
	record.location = slice_cut(&rest, ' ');
	acl = arena_dup(arena, rest.data, rest.len);
	for (size_t i = 0; i < rest.len; i++)
		if (acl[i] == ' ')
			acl[i] = '\t';
	record.acl = slice_str(acl);
	return record;
}

/* ---- one name ---- */

static void expect(enum reconcile_mode mode, const char *here,
		   const char *master, const char *want)
{
	const struct reconcile_side side = side_of(mode);
	struct arena arena = { 0 };
	struct mupdate_record one = record_of(&arena, "a", here);
	struct mupdate_record two = record_of(&arena, "a", master);
	struct reconcile_step step = reconcile_name(&side, &one, &two);
	struct buf got = { 0 };

	reconcile_tell(&step, &got);
	cr_expect_str_eq(buf_cstr(&got), want, "%s | %s: %s", here, master,
			 buf_cstr(&got));
	buf_fini(&got);
	arena_fini(&arena);
}

Test(mupdate_reconcile, the_three_rules)
{
	expect(RECONCILE_NORMAL, "active be1!p a lr", "",
	       "a: activate, the master does not list it");
	expect(RECONCILE_NORMAL, "active be1!p a lr", "active be2!p a lr",
	       "a: check, another server has it (be2!p)");
	expect(RECONCILE_NORMAL, "", "active be1!p a lr",
	       "a: delete from the master, it is not in this cluster (be1!p)");
}

Test(mupdate_reconcile, what_is_in_both)
{
	expect(RECONCILE_NORMAL, "active be1!p a lr ", "active be1!p a lr ",
	       "a: keep, both sides agree (be1!p)");
	expect(RECONCILE_NORMAL, "active be1!p a lr ", "active be1!q a lr ",
	       "a: activate, the master lists it at another location (be1!q)");
	/* A server that has got another name. */
	expect(RECONCILE_NORMAL, "active be1!p a lr ", "active old1!p a lr ",
	       "a: activate, the master lists it at another location (old1!p)");
	expect(RECONCILE_NORMAL, "active be1!p a lr ", "reserved be1!p",
	       "a: activate, the master lists it only as reserved (be1!p)");
	expect(RECONCILE_NORMAL, "active be1!p a lr ", "reserved be2!p",
	       "a: leave, another server has reserved it (be2!p)");
	/* Only a whole name is one: be1 is not be10. */
	expect(RECONCILE_NORMAL, "", "active be10!p a lr ",
	       "a: keep, both sides agree (be10!p)");
	expect(RECONCILE_NORMAL, "", "reserved be1",
	       "a: delete from the master, it is not in this cluster (be1)");
}

Test(mupdate_reconcile, rights_are_sets)
{
	expect(RECONCILE_NORMAL, "active be1!p a lrs b l ",
	       "active be1!p b l a srl ", "a: keep, both sides agree (be1!p)");
	expect(RECONCILE_NORMAL, "active be1!p a lrs b l ",
	       "active be1!p b s a srl ",
	       "a: activate, the master lists different rights (be1!p)");
	expect(RECONCILE_NORMAL, "active be1!p a lrs b l ",
	       "active be1!p a lrs c l ",
	       "a: activate, the master lists different rights (be1!p)");
	expect(RECONCILE_NORMAL, "active be1!p a lrs ", "active be1!p ",
	       "a: activate, the master lists different rights (be1!p)");
}

/* A XFER or a CREATE is under way. */
Test(mupdate_reconcile, what_moves_is_let_alone)
{
	static const char *const masters[] = { "", "active be1!p",
					       "active be2!p",
					       "reserved be2!p" };

	for (size_t i = 0; i < ARRAY_LEN(masters); i++) {
		struct buf want = { 0 };

		buf_add_str(&want, "a: keep, both sides agree");
		if (strchr(masters[i], ' '))
			buf_printf(&want, " (%s)", strchr(masters[i], ' ') + 1);
		expect(RECONCILE_NORMAL, "reserved be1!p", masters[i],
		       buf_cstr(&want));
		buf_fini(&want);
	}
}

Test(mupdate_reconcile, who_is_authoritative_asks_nobody)
{
	expect(RECONCILE_AUTHORITATIVE, "active be1!p", "active be2!p",
	       "a: activate, the master lists it on another server (be2!p)");
	expect(RECONCILE_AUTHORITATIVE, "active be1!p", "reserved be2!p",
	       "a: activate, the master lists it on another server (be2!p)");
	expect(RECONCILE_AUTHORITATIVE, "", "active be1!p",
	       "a: delete from the master, it is not in this cluster (be1!p)");
}

/* ---- ways ---- */

struct trip {
	struct arena arena;
	struct reconcile_side side;
	struct reconcile_way way;
};

static void trip_begin(struct trip *t, enum reconcile_mode mode)
{
	*t = (struct trip){ .side = side_of(mode) };
	reconcile_begin(&t->way, &t->side);
}

static void look(struct trip *t, const char *here, const char *master)
{
	struct mupdate_record one = record_of(&t->arena, "a", here);
	struct mupdate_record two = record_of(&t->arena, "a", master);

	cr_assert_eq(t->way.todo, RECONCILE_TO_LOOK);
	reconcile_looked(&t->way, one.state, &one, &two);
}

static void done(struct trip *t, enum reconcile_todo todo, enum err err)
{
	cr_assert_eq(t->way.todo, todo, "%d", (int)t->way.todo);
	reconcile_done(&t->way, err);
}

static void prove(struct trip *t, enum reconcile_proof proof)
{
	cr_assert_eq(t->way.todo, RECONCILE_TO_PROVE);
	reconcile_proved(&t->way, proof);
}

static void confirm(struct trip *t, bool yes)
{
	cr_assert_eq(t->way.todo, RECONCILE_TO_CONFIRM);
	reconcile_confirmed(&t->way, yes);
}

static void trip_end(struct trip *t, const char *want)
{
	struct buf got = { 0 };

	cr_assert_eq(t->way.todo, RECONCILE_TO_END, "%d", (int)t->way.todo);
	reconcile_tell(&t->way.step, &got);
	cr_expect_str_eq(buf_cstr(&got), want, "%s", buf_cstr(&got));
	buf_fini(&got);
	arena_fini(&t->arena);
}

Test(mupdate_reconcile, a_name_is_reserved_before_it_is_activated)
{
	struct trip t;

	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "");
	done(&t, RECONCILE_TO_RESERVE, ERR_NONE);
	done(&t, RECONCILE_TO_ACTIVATE, ERR_NONE);
	trip_end(&t, "a: activate, the master does not list it");
	/* Somebody was faster. */
	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "");
	done(&t, RECONCILE_TO_RESERVE, ERR_DENIED);
	cr_assert_eq(t.way.err, ERR_DENIED);
	trip_end(&t, "a: activate, the master does not list it");
}

Test(mupdate_reconcile, a_copy_leaves_if_the_other_is_seen_twice)
{
	struct trip t;

	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	done(&t, RECONCILE_TO_HIDE, ERR_NONE);
	look(&t, "", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	done(&t, RECONCILE_TO_KEEP, ERR_NONE);
	trip_end(&t, "a: quarantine the local copy, another server has it "
		     "(be2!p)");
}

Test(mupdate_reconcile, a_copy_comes_back_if_the_other_has_gone)
{
	static const char *const masters[] = { "", "active be1!p",
					       "reserved be2!p" };
	struct trip t;

	for (size_t i = 0; i <= ARRAY_LEN(masters); i++) {
		trip_begin(&t, RECONCILE_NORMAL);
		look(&t, "active be1!p", "active be2!p");
		prove(&t, RECONCILE_HAS_IT);
		done(&t, RECONCILE_TO_HIDE, ERR_NONE);
		if (i < ARRAY_LEN(masters)) {
			look(&t, "", masters[i]);
		} else {
			look(&t, "", "active be2!p");
			prove(&t, RECONCILE_NO_ANSWER);
		}
		done(&t, RECONCILE_TO_SHOW, ERR_NONE);
		t.way.step.master.state = MUPDATE_GONE;
		trip_end(&t, "a: leave, the other copy was not found on the "
			     "second check");
	}
}

/* The server has died after it had hidden the copy: nobody has looked twice. */
Test(mupdate_reconcile, the_next_run_looks_again)
{
	static const struct {
		enum reconcile_mode mode;
		const char *master;
		bool comes_back;
	} cases[] = {
		{ RECONCILE_NORMAL, "active be2!p", false },
		{ RECONCILE_NORMAL, "active be1!p", true },
		{ RECONCILE_NORMAL, "", true },
		{ RECONCILE_WARN, "active be2!p", true },
	};
	struct trip t;

	for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
		trip_begin(&t, cases[i / 2].mode);
		t.side.dry = i % 2;
		reconcile_resume(&t.way);
		look(&t, "", cases[i / 2].master);
		if (!cases[i / 2].comes_back)
			prove(&t, RECONCILE_HAS_IT);
		if (!t.side.dry)
			done(&t,
			     cases[i / 2].comes_back ? RECONCILE_TO_SHOW
						     : RECONCILE_TO_KEEP,
			     ERR_NONE);
		cr_assert_eq(t.way.todo, RECONCILE_TO_END);
		cr_assert_eq(t.way.step.action, cases[i / 2].comes_back
							? RECONCILE_LEAVE
							: RECONCILE_QUARANTINE);
		arena_fini(&t.arena);
	}
}

/* Its command got no answer: it may have left, and nobody has looked twice. */
Test(mupdate_reconcile, a_copy_that_may_have_left_comes_back)
{
	struct trip t;

	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	done(&t, RECONCILE_TO_HIDE, ERR_CLOSED);
	done(&t, RECONCILE_TO_SHOW, ERR_NONE);
	trip_end(&t,
		 "a: leave, the other copy was not found on the second check "
		 "(be2!p)");
	/* A refusal is none of that. */
	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	done(&t, RECONCILE_TO_HIDE, ERR_INUSE);
	cr_assert_eq(t.way.err, ERR_INUSE);
	trip_end(&t, "a: quarantine the local copy, another server has it "
		     "(be2!p)");
}

Test(mupdate_reconcile, a_copy_that_cannot_come_back_is_told)
{
	struct trip t;

	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	done(&t, RECONCILE_TO_HIDE, ERR_NONE);
	look(&t, "", "active be2!p");
	prove(&t, RECONCILE_HAS_NOT);
	done(&t, RECONCILE_TO_SHOW, ERR_CLOSED);
	cr_assert_eq(t.way.err, ERR_NONE, "as if nothing had been done");
	trip_end(&t, "a: leave, it is in quarantine and may be the only copy: "
		     "restore it (be2!p)");
}

Test(mupdate_reconcile, a_copy_stays_where_nothing_is_proved)
{
	static const struct {
		enum reconcile_mode mode;
		enum reconcile_proof proof;
		const char *want;
	} cases[] = {
		{ RECONCILE_WARN, RECONCILE_HAS_IT,
		  "a: leave, another server has it (be2!p)" },
		{ RECONCILE_NORMAL, RECONCILE_NO_ANSWER,
		  "a: leave, the server that the master lists does not answer "
		  "(be2!p)" },
	};
	struct trip t;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		trip_begin(&t, cases[i].mode);
		look(&t, "active be1!p", "active be2!p");
		prove(&t, cases[i].proof);
		trip_end(&t, cases[i].want);
	}
}

Test(mupdate_reconcile, a_wrong_master_is_looked_at_again)
{
	struct trip t;

	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_NOT);
	look(&t, "active be1!p", "active be2!p");
	done(&t, RECONCILE_TO_ACTIVATE, ERR_NONE);
	trip_end(&t, "a: activate, the server that the master lists does not "
		     "have it "
		     "(be2!p)");
	/* It has moved on while be2 was asked, and is where the master says. */
	trip_begin(&t, RECONCILE_NORMAL);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_NOT);
	look(&t, "active be1!p", "active be3!p");
	prove(&t, RECONCILE_NO_ANSWER);
	trip_end(&t, "a: leave, the server that the master lists does not "
		     "answer (be3!p)");
}

Test(mupdate_reconcile, people_are_asked_before_something_leaves)
{
	struct trip t;

	trip_begin(&t, RECONCILE_NORMAL);
	t.side.asks = true;
	look(&t, "", "active be1!p");
	confirm(&t, false);
	trip_end(&t, "a: leave, as requested (be1!p)");
	/* Who takes his time finds another world. */
	trip_begin(&t, RECONCILE_NORMAL);
	t.side.asks = true;
	look(&t, "", "active be1!p");
	confirm(&t, true);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	confirm(&t, true);
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	done(&t, RECONCILE_TO_HIDE, ERR_NONE);
	look(&t, "", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	done(&t, RECONCILE_TO_KEEP, ERR_NONE);
	trip_end(&t, "a: quarantine the local copy, another server has it "
		     "(be2!p)");
	trip_begin(&t, RECONCILE_NORMAL);
	t.side.asks = true;
	look(&t, "active be1!p", "");
	done(&t, RECONCILE_TO_RESERVE, ERR_NONE);
	done(&t, RECONCILE_TO_ACTIVATE, ERR_NONE);
	trip_end(&t, "a: activate, the master does not list it");
}

Test(mupdate_reconcile, a_dry_run_asks_but_does_nothing)
{
	static const char *const cases[][2] = {
		{ "active be1!p", "" },
		{ "active be1!p", "reserved be1!p" },
		{ "", "active be1!p" },
	};
	struct trip t;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		trip_begin(&t, RECONCILE_NORMAL);
		t.side.dry = true;
		look(&t, cases[i][0], cases[i][1]);
		cr_assert_eq(t.way.todo, RECONCILE_TO_END);
		arena_fini(&t.arena);
	}
	trip_begin(&t, RECONCILE_NORMAL);
	t.side.dry = true;
	look(&t, "active be1!p", "active be2!p");
	prove(&t, RECONCILE_HAS_IT);
	trip_end(&t, "a: quarantine the local copy, another server has it "
		     "(be2!p)");
}

/* It was made or deleted while the master was asked. */
Test(mupdate_reconcile, what_changes_just_now_is_let_alone)
{
	struct trip t;
	struct mupdate_record here;
	struct mupdate_record master;

	trip_begin(&t, RECONCILE_NORMAL);
	here = record_of(&t.arena, "a", "");
	master = record_of(&t.arena, "a", "active be1!p");
	reconcile_looked(&t.way, MUPDATE_ACTIVE, &here, &master);
	trip_end(&t, "a: keep, both sides agree (be1!p)");
}

/* ---- how much, and whose word ---- */

Test(mupdate_reconcile, many_removals_are_much)
{
	static const struct {
		struct reconcile_count count;
		bool much;
	} cases[] = {
		{ { 10, 1 }, false },      { { 10, 2 }, true },
		{ { 1000, 10 }, false },   { { 1000, 11 }, true },
		{ { 50000, 100 }, false }, { { 50000, 101 }, true },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		cr_expect_eq(reconcile_is_much(&cases[i].count), cases[i].much);
}

Test(mupdate_reconcile, a_server_is_believed_if_it_sees_all_and_only_its_own)
{
	static const struct {
		struct reconcile_word word;
		enum reconcile_proof proof;
	} cases[] = {
		{ { .has_it = true }, RECONCILE_HAS_IT },
		{ { .has_it = true, .shows_hidden = true }, RECONCILE_HAS_IT },
		{ { .shows_hidden = true }, RECONCILE_HAS_NOT },
		{ { .has_it = false }, RECONCILE_NO_ANSWER },
		{ { .has_it = true, .shows_ours = true }, RECONCILE_NO_ANSWER },
		{ { .shows_hidden = true, .shows_ours = true },
		  RECONCILE_NO_ANSWER },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		cr_expect_eq(reconcile_weigh(&cases[i].word), cases[i].proof);
}

Test(mupdate_reconcile, only_an_administrator_sees_what_is_hidden)
{
	static const struct {
		const char *name;
		const char *record;
		bool hidden;
	} cases[] = {
		{ "a", "active be2!p jane lrs ", true },
		{ "a", "active be2!p ", true },
		{ "a", "active be2!p jane lrs murder l ", false },
		{ "a", "active be2!p anyone p ", false },
		{ "a", "active be2!p group:staff l ", false },
		{ "a", "reserved be2!p", false },
		{ "a", "", false },
		{ "a*", "active be2!p jane lrs ", false },
		{ "user.jane", "active be2!p jane lrs ", true },
		{ "user.murder.x", "active be2!p jane lrs ", false },
		{ "a.org!user.murder", "active be2!p jane lrs ", false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct arena arena = { 0 };
		struct mupdate_record record =
			record_of(&arena, cases[i].name, cases[i].record);

		cr_expect_eq(reconcile_is_hidden(&record, SLICE_LIT("murder")),
			     cases[i].hidden, "%s", cases[i].record);
		arena_fini(&arena);
	}
}
