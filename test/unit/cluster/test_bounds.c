/*
 * What one account can store, and how many rows one command writes.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/fault.h"
#include "base/feature/feature.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/mailboxes/collection.h"
#include "dir.h"
#include "group.h"
#include "raft/apply/meta.h"
#include "store/tables/env_impl.h"

#define TOP "user.john.top"
#define COMMAND_WRITES_MAX 20000
#define ROOT 7

static const char *folder(unsigned number)
{
	static char name[32];

	(void)snprintf(name, sizeof(name), TOP ".%u", number);
	return name;
}

/* TOP gets a nearly full ACL, whose identifiers have this length. */
static void given(struct dir *d, int length)
{
	struct buf acl = { 0 };

	dir_open(d);
	dir_raise_level(d, feature_level(FEATURE_ACCOUNT_BOUNDS));
	cr_assert_eq(dir_user(d, "john", 1), ERR_NONE);
	cr_assert_eq(dir_create(d, TOP), ERR_NONE);
	for (unsigned i = 0; length > 0 && acl.len < ACL_MAX - 256; i++)
		buf_printf(&acl, "%0*u\tl\t", length, i);
	cr_assert_eq(DIR_APPLY(d, ACL_PUT, acl_put, .id = dir_id(d, TOP),
			       .acl = buf_slice(&acl)),
		     ERR_NONE);
	buf_fini(&acl);
}

static enum err create(struct dir *d, const char *name)
{
	return DIR_APPLY(d, CREATE, create, .name = slice_str(name),
			 .privacy = DIRECTORY_BOUNDED);
}

static enum err move(struct dir *d, const char *from, const char *to)
{
	return DIR_APPLY(d, RENAME, rename, .from = slice_str(from),
			 .to = slice_str(to), .privacy = DIRECTORY_BOUNDED);
}

static void refused(struct dir *d, enum err err, const char *why)
{
	cr_assert_eq(err, ERR_LIMIT, "%s", why);
	cr_assert(strstr(tree_bounds_refusal(machine_payload(&d->m), ""), why),
		  "%s", why);
}

Test(bounds, a_tree_and_its_deleted_folders_have_a_weight)
{
	unsigned count = 0;
	struct dir d;

	given(&d, 200);
	while (create(&d, folder(count)) == ERR_NONE)
		cr_assert_lt(++count, TREE_WEIGHT_MAX / ACL_MAX);
	refused(&d, create(&d, folder(count)), "8 MiB");
	refused(&d, move(&d, TOP, TOP "-with-a-longer-name"), "8 MiB");
	/* An administrator is not bounded, and the user can still revoke. */
	cr_assert_eq(dir_create(&d, folder(count++)), ERR_NONE);
	cr_assert_eq(dir_create(&d, folder(count++)), ERR_NONE);
	refused(&d,
		DIR_APPLY(&d, ACL_PUT, acl_put, .id = dir_id(&d, "user.john"),
			  .acl = dir_mailbox(&d, TOP).acl, .bounded = true),
		"8 MiB");
	cr_assert_eq(DIR_APPLY(&d, ACL_PUT, acl_put, .id = dir_id(&d, TOP),
			       .bounded = true),
		     ERR_NONE);

	while (count-- > 0)
		cr_assert_eq(dir_delete(&d, folder(count), 0), ERR_NONE);
	refused(&d, create(&d, folder(0)), "deleted folders");
	refused(&d, move(&d, "user.john", folder(0)), "deleted folders");
	for (uint64_t id = 1; id <= 2; id++)
		cr_assert_eq(DIR_APPLY(&d, INTENT_STEP, intent_step, .id = id,
				       .end = true),
			     ERR_NONE);
	cr_assert_eq(create(&d, folder(0)), ERR_NONE);
	dir_close(&d);
}

Test(bounds, one_create_copies_few_long_acls)
{
	struct dir d;

	given(&d, 4);
	refused(&d, create(&d, TOP ".a.b.c.d.e.f.g.h"), "missing parents");
	cr_assert_eq(create(&d, TOP ".a"), ERR_NONE);
	dir_close(&d);
}

#ifdef ENABLE_FAULTS
Test(bounds, purged_folders_still_count_as_deletions)
{
	struct dir d;

	fault_set_tune("tree_deletions=3");
	given(&d, 0);
	for (uint64_t id = 1; id <= 3; id++) {
		cr_assert_eq(create(&d, folder(0)), ERR_NONE);
		cr_assert_eq(dir_delete(&d, folder(0), 0), ERR_NONE);
		cr_assert_eq(DIR_APPLY(&d, INTENT_STEP, intent_step, .id = id,
				       .end = true),
			     ERR_NONE);
	}
	refused(&d, create(&d, folder(0)), "were deleted");
	cr_assert_eq(dir_create(&d, folder(0)), ERR_NONE);
	dir_close(&d);
}
#endif

static unsigned remove_in_steps(struct dir *d, uint32_t mailboxes,
				uint64_t keep_ms)
{
	struct directory_user_remove_result result = { .more = true };
	unsigned steps = 0;

	for (; result.more; steps++) {
		uint64_t writes = 0;

		dir_verify(d);
		cr_assert_eq(DIR_APPLY(d, USER_REMOVE, user_remove,
				       .name = SLICE_LIT("john"),
				       .keep_ms = keep_ms, .in_steps = true,
				       .id = result.id),
			     ERR_NONE);
		for (unsigned i = 0; i < STORE_TABLES_MAX; i++)
			writes += d->m.write->writes[i];
		cr_assert_lt(writes, COMMAND_WRITES_MAX);
		cr_assert_eq(directory_user_remove_result(
				     machine_payload(&d->m), &result),
			     ERR_NONE);
	}
	cr_assert_eq(result.mailboxes, mailboxes);
	dir_expect_names(d, "");
	return steps;
}

Test(bounds, a_large_tree_is_renamed_in_parts_and_removed_in_steps)
{
	struct dir d;

	given(&d, 0);
	for (unsigned i = 0; i < RENAME_MAILBOXES_MAX; i++)
		cr_assert_eq(create(&d, folder(i)), ERR_NONE);
	refused(&d, move(&d, TOP, "user.john.b"), "at once");
	cr_assert_eq(move(&d, folder(0), "user.john.a"), ERR_NONE);
	cr_assert_eq(move(&d, TOP, "user.john.b"), ERR_NONE);
	/* A late step of a removal that was undone. */
	cr_assert_eq(DIR_APPLY(&d, USER_REMOVE, user_remove,
			       .name = SLICE_LIT("john"), .in_steps = true,
			       .id = dir_user_of(&d, "john").id),
		     ERR_NOTFOUND);
	cr_assert_gt(remove_in_steps(&d, RENAME_MAILBOXES_MAX + 2, 1), 1);
	dir_close(&d);
}

/* More than two steps' worth. */
static uint64_t given_annotations(struct dir *d)
{
	struct buf changes = { 0 };
	char name[32];
	uint64_t john;

	given(d, 0);
	john = dir_user_of(d, "john").id;
	for (unsigned i = 0; i < 125; i++) {
		struct annotation_change change = { .value = SLICE_LIT("v") };

		(void)snprintf(name, sizeof(name), "/a%u", i);
		change.name = slice_str(name);
		cr_assert_eq(annotation_change_add(&change, &changes),
			     ERR_NONE);
	}
	for (unsigned i = 0; i < 20; i++) {
		cr_assert_eq(create(d, folder(i)), ERR_NONE);
		cr_assert_eq(DIR_APPLY(d, ANNOTATE, annotate,
				       .mailbox = dir_id(d, folder(i)),
				       SLICE_LIT("john"), john,
				       buf_slice(&changes)),
			     ERR_NONE);
	}
	buf_fini(&changes);
	return john;
}

Test(bounds, annotations_are_removed_in_steps)
{
	struct dir d;
	uint64_t john = given_annotations(&d);

	cr_assert_eq(remove_in_steps(&d, 22, 0), 3);
	machine_begin(&d.m);
	cr_assert_eq(annotation_written(d.m.write, john), 0);
	dir_close(&d);
}

Test(bounds, kept_annotations_are_purged_in_steps)
{
	struct dir d;
	uint64_t john = given_annotations(&d);

	cr_assert_eq(remove_in_steps(&d, 22, 1), 1);
	for (unsigned i = 0; i < 4; i++) {
		dir_verify(&d);
		cr_assert_eq(DIR_APPLY(&d, INTENT_STEP, intent_step, .id = 1,
				       .from = i ? DIRECTORY_PURGE_BEGUN : 0,
				       .end = true),
			     i < 3 ? ERR_NONE : ERR_NOTFOUND);
	}
	cr_assert_eq(annotation_written(d.m.write, john), 0);
	dir_close(&d);
}

/* ---- mail groups ---- */

static enum err append(struct group *g, uint64_t mailbox, uint64_t quota,
		       struct mailgroup_message message)
{
	const uint64_t holder = 1;
	const struct mailgroup_append command = {
		.target = { .mailbox = mailbox,
			    .root = ROOT,
			    .quota_octets = quota },
		.user = 1,
		.holders = { &holder, 1 },
		.messages = &message,
		.count = 1,
	};

	return group_apply(g, mailgroup_append_encode(&command, &g->m.body),
			   MAILGROUP_APPEND);
}

static void store_and_delete(struct group *g, uint64_t mailbox, uint64_t size,
			     uint64_t quota)
{
	const struct mailgroup_seal seal = { mailbox, true, { quota, 0 } };
	struct mailgroup_message message = group_message((unsigned)mailbox, 0);

	message.size = size;
	cr_assert_eq(append(g, mailbox, 0, message), ERR_NONE);
	for (unsigned nodes = 0; nodes < 2; nodes++)
		cr_assert_eq(
			group_apply(g, mailgroup_seal_encode(&seal, &g->m.body),
				    MAILGROUP_SEAL),
			ERR_NONE);
}

Test(bounds, cleaning_up_for_a_lower_quota_stops_no_mail)
{
	const struct mailgroup_message small = group_message(0, 0);
	const uint64_t quota = 1000000;
	struct group g;

	group_open(&g);
	store_and_delete(&g, 1, 50 * quota, quota);
	cr_assert_eq(append(&g, 9, quota, small), ERR_NONE);
	cr_assert_eq(append(&g, 9, quota / 10, small), ERR_NONE);
	store_and_delete(&g, 2, 2 * quota, quota);
	cr_assert_eq(append(&g, 9, quota, small), ERR_OVERQUOTA);
	cr_assert_eq(append(&g, 9, 2 * quota, small), ERR_NONE);
	group_close(&g);
}

Test(bounds, one_copy_takes_few_large_structures)
{
	static const uint8_t structure[MAILGROUP_STRUCTURE_MAX];
	struct mailgroup_message message = group_message(1, 0);
	struct mailgroup_copy_result result = { 0 };
	struct group g;

	group_open(&g);
	message.structure = slice_of(structure, sizeof(structure));
	for (unsigned i = 0; i < 70; i++)
		cr_assert_eq(append(&g, 1, 0, message), ERR_NONE);
	cr_assert_eq(group_copy(&g, 1, 2, "1:70", false, &result), ERR_NONE);
	uidset_fini(&result.copied);
	cr_assert_eq(group_row(&g, 2, 1, 70).structure.len, sizeof(structure));
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write,
			       feature_level(FEATURE_ACCOUNT_BOUNDS));
	cr_assert_eq(group_copy(&g, 1, 3, "1:70", false, &result), ERR_NONE);
	uidset_fini(&result.copied);
	cr_assert_eq(group_row(&g, 3, 1, 1).structure.len, sizeof(structure));
	cr_assert_eq(group_row(&g, 3, 1, 70).structure.len, 0);
	group_close(&g);
}
