/*
 * Annotations: atomic changes, limits, and how they follow mailboxes and users.
 * dir_close verifies the totals and the index after each test.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "../dir.h"
#include "cluster/directory/annotation/annotation.h"

static struct dir d;
static struct buf changes;
static const uint8_t zeroes[ANNOTATION_VALUE_MAX + 1];

static void begin(void)
{
	dir_open(&d);
	cr_assert_eq(dir_user(&d, "jane", 1), ERR_NONE);
	cr_assert_eq(dir_user(&d, "john", 1), ERR_NONE);
	cr_assert_eq(dir_create(&d, "user.jane.a"), ERR_NONE);
}

static void end(void)
{
	dir_close(&d);
	buf_fini(&changes);
}

TestSuite(annotation, .init = begin, .fini = end);

static void add_bytes(bool is_private, const char *name, struct slice value)
{
	const struct annotation_change change = { is_private, !value.data,
						  slice_str(name), value };

	cr_assert_eq(annotation_change_add(&change, &changes), ERR_NONE);
}

/* A value of NULL removes. */
static void add(bool is_private, const char *name, const char *value)
{
	add_bytes(is_private, name, value ? slice_str(value) : SLICE_NONE);
}

static enum err propose(struct directory_annotate command, const char *user)
{
	command.user = slice_str(user);
	command.user_id = dir_user_of(&d, user).id;
	command.changes = buf_slice(&changes);
	cr_assert_eq(directory_annotate_encode(&command, &d.m.body), ERR_NONE);
	buf_clear(&changes);
	return machine_apply(&d.m, DIRECTORY_ANNOTATE, 1);
}

static enum err annotate(const char *mailbox, const char *user)
{
	uint64_t id = *mailbox ? dir_id(&d, mailbox) : ANNOTATION_SERVER;

	return propose((struct directory_annotate){ .mailbox = id }, user);
}

/* All entries of the mailbox as "name=value ", private ones after a "+". */
static void expect_entries(uint64_t mailbox, const char *want)
{
	struct directory_walk walk;
	struct annotation entry;
	struct buf text = { 0 };

	annotation_walk_mailbox(&walk, machine_ask(&d.m), mailbox);
	while (annotation_next(&walk, &entry))
		buf_printf(&text, "%s%.*s=%.*s ", entry.user ? "+" : "",
			   SLICE_FMT(entry.name), SLICE_FMT(entry.value));
	directory_walk_end(&walk);
	cr_expect(slice_eq(buf_slice(&text), slice_str(want)), "%.*s",
		  SLICE_FMT(buf_slice(&text)));
	buf_fini(&text);
}

static void add_many(bool is_private, unsigned from, unsigned count,
		     size_t size)
{
	for (unsigned i = from; i < from + count; i++) {
		char name[16];

		(void)snprintf(name, sizeof(name), "n%u", i);
		add_bytes(is_private, name, slice_of(zeroes, size));
	}
}

/* Deletes the mailbox, and returns the intent that keeps it. */
static uint64_t delete_kept(const char *name)
{
	const struct directory_delete command = { .name = slice_str(name),
						  .keep_ms = 60000 };
	struct directory_delete_result result;

	cr_assert_eq(directory_delete_encode(&command, &d.m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d.m, DIRECTORY_DELETE, 1), ERR_NONE);
	cr_assert_eq(directory_delete_result(machine_payload(&d.m), &result),
		     ERR_NONE);
	return result.intent;
}

Test(annotation, names_are_case_sensitive_and_the_last_change_counts)
{
	add(false, "a", "1");
	add(false, "A", "2");
	add(true, "a", "");
	add(false, "b", "3");
	add(false, "b", NULL);
	add(false, "a", "4");
	cr_assert_eq(annotate("user.jane.a", "jane"), ERR_NONE);
	expect_entries(dir_id(&d, "user.jane.a"), "A=2 a=4 +a= ");
	expect_entries(ANNOTATION_SERVER, "");
}

Test(annotation, bad_changes_are_not_encoded)
{
	struct annotation_change change = { .name = SLICE_LIT("a\0b") };

	cr_expect_eq(annotation_change_add(&change, &changes), ERR_INVALID);
	change.name = SLICE_LIT("a");
	change.value = slice_of(zeroes, sizeof(zeroes));
	cr_expect_eq(annotation_change_add(&change, &changes), ERR_TOO_BIG);
	cr_expect_eq(changes.len, 0);
}

Test(annotation, a_full_scope_refuses_everything_and_leaves_others_room)
{
	add_many(true, 0, ANNOTATION_SCOPE_COUNT_MAX, 1);
	cr_assert_eq(annotate("user.jane.a", "john"), ERR_NONE);
	add(false, "shared", "x");
	add(true, "more", "x");
	cr_expect_eq(annotate("user.jane.a", "john"), ERR_LIMIT);
	cr_expect_not(annotation_find(
		machine_ask(&d.m), dir_id(&d, "user.jane.a"), ANNOTATION_SHARED,
		SLICE_LIT("shared"), &(struct slice){ 0 }));
	add(true, "n0", NULL);
	add(true, "more", "x");
	cr_expect_eq(annotate("user.jane.a", "john"), ERR_NONE);
	for (unsigned i = 0; i < 8; i++) {
		add_many(true, i, 1, ANNOTATION_VALUE_MAX);
		cr_expect_eq(annotate("user.jane.a", "jane"),
			     i < 7 ? ERR_NONE : ERR_LIMIT);
	}
}

Test(annotation, a_writer_has_a_total)
{
	enum err err = ERR_NONE;
	unsigned count = 0;
	char name[32];

	for (; !err; count++) {
		(void)snprintf(name, sizeof(name), "user.jane.m%u", count);
		cr_assert_eq(dir_create(&d, name), ERR_NONE);
		add_many(count % 2, 0, 3, ANNOTATION_VALUE_MAX);
		err = annotate(name, "john");
	}
	cr_expect_eq(err, ERR_OVERQUOTA);
	cr_expect_eq(count, 43);
	add_many(false, 0, 3, ANNOTATION_VALUE_MAX);
	cr_expect_eq(annotate(name, "jane"), ERR_NONE);
}

Test(annotation, a_refused_special_use_changes_nothing)
{
	struct directory_annotate command = {
		.mailbox = dir_id(&d, "user.jane.a"),
		.sets_use = true,
		.special_use = DIRECTORY_USE_SENT,
	};

	cr_assert_eq(dir_create_use(&d, "user.jane.s", DIRECTORY_USE_SENT),
		     ERR_NONE);
	add(true, "a", "1");
	cr_expect_eq(propose(command, "jane"), ERR_CANNOT);
	expect_entries(command.mailbox, "");
	command.special_use = DIRECTORY_USE_JUNK;
	cr_expect_eq(propose(command, "jane"), ERR_NONE);
	cr_expect_eq(dir_mailbox(&d, "user.jane.a").special_use,
		     DIRECTORY_USE_JUNK);
}

Test(annotation, a_renamed_inbox_keeps_them)
{
	add(false, "a", "1");
	cr_assert_eq(annotate("user.jane", "jane"), ERR_NONE);
	add(true, "b", "2");
	cr_assert_eq(annotate("user.jane", "john"), ERR_NONE);
	cr_assert_eq(dir_rename(&d, "user.jane", "user.jane.old", 0), ERR_NONE);
	expect_entries(dir_id(&d, "user.jane"), "a=1 +b=2 ");
	expect_entries(dir_id(&d, "user.jane.old"), "a=1 ");
}

Test(annotation, they_survive_undelete_and_go_with_the_purge)
{
	struct directory_undelete undelete = { 0, SLICE_LIT("user.jane.b") };
	struct directory_intent_step step = { .end = true };
	uint64_t id = dir_id(&d, "user.jane.a");

	add(false, "a", "1");
	add(true, "b", "2");
	cr_assert_eq(annotate("user.jane.a", "jane"), ERR_NONE);
	undelete.intent = delete_kept("user.jane.a");
	cr_expect_eq(
		propose((struct directory_annotate){ .mailbox = id }, "jane"),
		ERR_NOTFOUND);
	cr_assert_eq(directory_undelete_encode(&undelete, &d.m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d.m, DIRECTORY_UNDELETE, 1), ERR_NONE);
	expect_entries(id, "");
	id = dir_id(&d, "user.jane.b");
	expect_entries(id, "a=1 +b=2 ");
	step.id = delete_kept("user.jane.b");
	cr_assert_eq(directory_intent_step_encode(&step, &d.m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d.m, DIRECTORY_INTENT_STEP, 1), ERR_NONE);
	expect_entries(id, "");
}

Test(annotation, a_removed_user_leaves_only_shared_entries)
{
	uint64_t john = dir_user_of(&d, "john").id;

	add(false, "a", "1");
	add(true, "b", "2");
	cr_assert_eq(annotate("user.jane.a", "john"), ERR_NONE);
	add(true, "c", "3");
	cr_assert_eq(annotate("", "john"), ERR_NONE);
	cr_assert_eq(dir_remove(&d, "john"), ERR_NONE);
	expect_entries(dir_id(&d, "user.jane.a"), "a=1 ");
	expect_entries(ANNOTATION_SERVER, "");
	cr_expect_eq(annotation_written(machine_ask(&d.m), john), 0);
}
