/*
 * Removed accounts and parked rights in the directory. In every test, ann is
 * denied a right that everyone else has in bob's folder.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/feature/feature.h"
#include "cluster/access/user_rename.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/scripts.h"
#include "cluster/directory/undo/undo.h"
#include "../dir.h"

#define FOLDER "user.bob.Open"
#define KEEP_MS 1000
#define CLUSTER SLICE_LIT("c1")

#define APPLY(...) DIR_APPLY(&d, __VA_ARGS__)
#define GIVES(want, call) gives(want, call, __LINE__)
#define OK(call) GIVES(ERR_NONE, call)

static struct dir d;
static uint64_t ann;

static void gives(enum err want, enum err err, int line)
{
	cr_assert_eq(err, want, "line %d: %s", line, err_text(err));
	dir_verify(&d);
}

static uint64_t add_user(const char *name)
{
	OK(dir_user(&d, name, 0));
	return dir_user_of(&d, name).id;
}

static void begin(void)
{
	dir_open(&d);
	dir_raise_level(&d, feature_level(FEATURE_UNDO));
	ann = add_user("ann");
	add_user("bob");
	OK(dir_create(&d, FOLDER));
	OK(dir_set_acl(&d, FOLDER, "anyone", "lr", ACL_REPLACE));
	OK(dir_set_acl(&d, FOLDER, "-ann", "r", ACL_REPLACE));
}

static void end(void)
{
	dir_close(&d);
}

TestSuite(undo, .init = begin, .fini = end);

/* The id of the newest intent of a deleted mailbox or a removed user. */
static uint64_t intent_of(const char *name)
{
	struct directory_intent intent;
	struct directory_walk walk;
	uint64_t id = 0;

	directory_intent_walk(&walk, machine_ask(&d.m), 0);
	while (directory_intent_next(&walk, &intent))
		if (slice_eq(intent.name, slice_str(name)))
			id = intent.id;
	directory_walk_end(&walk);
	return id;
}

static void end_intent(const char *name)
{
	OK(APPLY(INTENT_STEP, intent_step, .id = intent_of(name), .end = true));
}

/* The whole removal of a user whom ACLs call `spelling`. */
static void remove_user(const char *name, const char *spelling)
{
	uint64_t id = dir_user_of(&d, name).id;

	OK(APPLY(USER_REMOVE, user_remove, .name = slice_str(name),
		 .keep_ms = KEEP_MS));
	OK(APPLY(RIGHTS_PARK, rights_park, slice_str(spelling), id));
	end_intent(name);
}

static enum err undelete_user(const char *inbox)
{
	return APPLY(USER_UNDELETE, user_undelete, .intent = intent_of(inbox));
}

static enum err restore_user(const char *name, uint64_t id)
{
	const struct directory_user_add add = { .name = slice_str(name) };
	struct buf body = { 0 };
	enum err err;

	OK(directory_user_add_encode(&add, &body));
	err = APPLY(USER_RESTORE, user_restore, .cluster = CLUSTER,
		    .backup_id = 77, .id = id, .inbox = true,
		    .add = buf_slice(&body));
	buf_fini(&body);
	return err;
}

static void rename_user(const char *from, const char *to)
{
	const struct directory_user_rename rename = {
		.from = slice_str(from),
		.to = slice_str(to),
		.id = dir_user_of(&d, from).id,
	};

	OK(user_rename_encode(d.m.env, &rename, SLICE_NONE, &d.m.body));
	OK(machine_apply(&d.m, DIRECTORY_USER_RENAME, 1));
}

static void delete_folder(void)
{
	OK(APPLY(DELETE, delete, slice_str(FOLDER), dir_id(&d, FOLDER), KEEP_MS,
		 false, SLICE_NONE));
}

static void undelete(const char *name)
{
	OK(APPLY(UNDELETE, undelete, intent_of(name), slice_str(name)));
	end_intent(name);
}

static bool reads(const char *user)
{
	const struct identity who = { .user = slice_str(user) };
	struct directory_mailbox folder = dir_mailbox(&d, FOLDER);

	return (acl_user_rights(machine_ask(&d.m), &folder, &who, SLICE_NONE) &
		RIGHT_READ) != 0;
}

static void join_staff(struct slice users)
{
	OK(APPLY(ROSTER_EDIT, roster_edit, ROSTER_GROUP, SLICE_LIT("staff"),
		 true, users));
}

static bool is_staff(const char *user)
{
	return roster_sources(machine_ask(&d.m), ROSTER_GROUP,
			      SLICE_LIT("staff"), slice_str(user)) != 0;
}

static enum err rejoin_staff(const char *user)
{
	const struct roster_entry entry = { ROSTER_GROUP, SLICE_LIT("staff"),
					    slice_str(user), ROSTER_BY_HAND };

	return APPLY(ROSTER_REJOIN, roster_rejoin, entry);
}

Test(undo, an_account_returns_with_its_id_and_rows)
{
	struct script script;

	join_staff(SLICE_LIT("ann\0"));
	OK(dir_subscribe(&d, "ann", FOLDER, true));
	OK(APPLY(SCRIPT_PUT, script_put, { SLICE_LIT("ann"), ann },
		 SLICE_LIT("a"), SLICE_LIT("keep;"), true, false));
	remove_user("ann", "ann");
	OK(undelete_user("user.ann"));
	cr_assert_eq(machine_payload(&d.m).len, 0, "nothing is lost");
	GIVES(ERR_NOTFOUND, undelete_user("user.ann"));
	undelete("user.ann");
	cr_assert_eq(dir_user_of(&d, "ann").id, ann);
	cr_assert_eq(dir_user_of(&d, "ann").subscriptions, 1);
	cr_assert(script_find_active(machine_ask(&d.m), ann, &script));
	cr_assert(is_staff("ann"));
	cr_assert_not(reads("ann"));
}

Test(undo, an_undelete_waits_for_the_removal_and_a_free_name)
{
	OK(APPLY(USER_REMOVE, user_remove, .name = SLICE_LIT("ann"),
		 .keep_ms = KEEP_MS));
	GIVES(ERR_INUSE, undelete_user("user.ann"));
	add_user("ann");
	end_intent("ann");
	GIVES(ERR_EXISTS, undelete_user("user.ann"));
	rename_user("ann", "eve");
	OK(undelete_user("user.ann"));
	cr_assert(reads("eve"));
	cr_assert_not(reads("ann"));
}

Test(undo, a_restore_under_another_name_waits_for_the_removal)
{
	GIVES(ERR_STALE, restore_user("anna", ann));
	OK(dir_remove(&d, "ann"));
	GIVES(ERR_INUSE, restore_user("anna", ann));
	OK(APPLY(RIGHTS_PARK, rights_park, SLICE_LIT("ann"), ann));
	end_intent("ann");
	OK(restore_user("anna", ann));
	cr_assert_eq(undo_origin_find(machine_ask(&d.m), CLUSTER, 77), ann);
	cr_assert_not(reads("anna"));
}

Test(undo, a_purge_leaves_only_the_mark_of_the_removal)
{
	remove_user("ann", "ann");
	delete_folder();
	end_intent("user.ann");
	end_intent(FOLDER);
	cr_assert_eq(store_count(machine_ask(&d.m), DIRECTORY_TABLE_UNDO), 1);
	cr_assert(undo_user_is_removed(machine_ask(&d.m), ann));
}

Test(undo, a_new_group_of_the_old_name_is_reported_and_not_joined)
{
	struct buf text = { 0 };
	struct slice losses;

	join_staff(SLICE_LIT("ann\0"));
	remove_user("ann", "ann");
	join_staff(SLICE_LIT("bob\0"));
	OK(undelete_user("user.ann"));
	losses = machine_payload(&d.m);
	cr_assert(undo_loss_next(&losses, &text));
	cr_assert(strstr(buf_cstr(&text), "group staff"));
	cr_assert_not(undo_loss_next(&losses, &text));
	cr_assert_not(is_staff("ann"));
	buf_fini(&text);
}

Test(undo, a_restored_member_continues_the_group)
{
	join_staff(SLICE_LIT("ann\0"));
	remove_user("ann", "ann");
	GIVES(ERR_NOTFOUND, rejoin_staff("ann"));
	OK(rejoin_staff("bob"));
	OK(undelete_user("user.ann"));
	cr_assert(is_staff("ann") && is_staff("bob"));
}

Test(undo, a_restored_denial_applies_before_or_after_the_return)
{
	uint64_t folder = dir_id(&d, FOLDER);
	uint64_t eve = add_user("eve");

	remove_user("eve", "eve");
	GIVES(ERR_NOTFOUND,
	      APPLY(DENIAL_PARK, denial_park, folder, 999, RIGHT_READ));
	GIVES(ERR_NOTFOUND,
	      APPLY(DENIAL_PARK, denial_park, 999, eve, RIGHT_READ));
	OK(APPLY(DENIAL_PARK, denial_park, folder, eve, RIGHT_READ));
	OK(undelete_user("user.eve"));
	cr_assert_not(reads("eve"));
	OK(dir_set_acl(&d, FOLDER, "-eve", "", ACL_REPLACE));
	cr_assert(reads("eve"));
	OK(APPLY(DENIAL_PARK, denial_park, folder, eve, RIGHT_READ));
	cr_assert_not(reads("eve"));
}

Test(undo, a_denial_in_another_case_follows_a_rename)
{
	OK(dir_set_acl(&d, FOLDER, "-ÄNN", "r", ACL_REPLACE));
	add_user("änn");
	add_user("önn");
	delete_folder();
	rename_user("änn", "eve");
	rename_user("önn", "kim");
	rename_user("eve", "eva");
	undelete(FOLDER);
	cr_assert_not(reads("eva"));
	cr_assert(reads("kim"));
}

Test(undo, a_denial_in_another_case_outlasts_a_removal)
{
	OK(dir_set_acl(&d, FOLDER, "-ÄNN", "r", ACL_REPLACE));
	add_user("änn");
	remove_user("änn", "ÄNN");
	OK(undelete_user("user.änn"));
	cr_assert_not(reads("änn"));
}

Test(undo, a_denial_in_another_case_follows_a_restore_under_another_name)
{
	uint64_t denied = add_user("änn");
	uint64_t other = add_user("änne");

	OK(dir_set_acl(&d, FOLDER, "-ÄNN", "r", ACL_REPLACE));
	delete_folder();
	remove_user("änn", "änn");
	remove_user("änne", "änne");
	OK(restore_user("eve", denied));
	OK(restore_user("kim", other));
	undelete(FOLDER);
	cr_assert_not(reads("eve"));
	cr_assert(reads("kim"));
}

static uint64_t delete_as_empty(void)
{
	dir_raise_level(&d, feature_level(FEATURE_LATE_MAIL));
	OK(APPLY(DELETE, delete, slice_str(FOLDER), dir_id(&d, FOLDER), KEEP_MS,
		 true, SLICE_NONE));
	return intent_of(FOLDER);
}

Test(undo, late_mail_returns_once_with_its_rights)
{
	uint64_t intent = delete_as_empty();

	OK(APPLY(UNDELETE, undelete, .intent = intent));
	GIVES(ERR_NOTFOUND, APPLY(UNDELETE, undelete, .intent = intent));
	cr_assert(reads("eve"));
	cr_assert_not(reads("ann"));
}

Test(undo, a_mailbox_whose_mail_is_on_its_way_is_not_empty)
{
	uint64_t intent = delete_as_empty();

	OK(APPLY(UNDELETE, undelete, .intent = intent));
	GIVES(ERR_INUSE, APPLY(DELETE, delete, slice_str(FOLDER), 0, KEEP_MS,
			       true, SLICE_NONE));
	end_intent(FOLDER);
	OK(APPLY(DELETE, delete, slice_str(FOLDER), 0, KEEP_MS, true,
		 SLICE_NONE));
}

Test(undo, late_mail_returns_with_its_undeleted_owner)
{
	uint64_t intent = delete_as_empty();

	remove_user("bob", "bob");
	OK(undelete_user("user.bob"));
	OK(APPLY(UNDELETE, undelete, .intent = intent));
	cr_assert(reads("bob"));
}

Test(undo, late_mail_returns_below_a_namesake)
{
	uint64_t id = dir_id(&d, FOLDER), intent = delete_as_empty();
	char name[64];

	OK(dir_create(&d, FOLDER));
	OK(APPLY(UNDELETE, undelete, .intent = intent));
	snprintf(name, sizeof(name), FOLDER ".recovered-%llu",
		 (unsigned long long)id);
	cr_assert_gt(dir_id(&d, name), id);
}

Test(undo, late_mail_does_not_go_to_another_user_of_that_name)
{
	uint64_t intent = delete_as_empty();

	remove_user("bob", "bob");
	GIVES(ERR_NONEXISTENT_PARENT,
	      APPLY(UNDELETE, undelete, .intent = intent));
	add_user("bob");
	GIVES(ERR_NONEXISTENT_PARENT,
	      APPLY(UNDELETE, undelete, .intent = intent));
}

Test(undo, late_mail_follows_its_renamed_owner)
{
	uint64_t intent = delete_as_empty();

	rename_user("bob", "kim");
	add_user("bob");
	OK(APPLY(UNDELETE, undelete, .intent = intent));
	cr_assert_eq(dir_mailbox(&d, "user.kim.Open").root,
		     dir_user_of(&d, "kim").id);
}

Test(undo, only_an_unchecked_mailbox_returns_by_itself)
{
	uint64_t intent = delete_as_empty();

	OK(APPLY(INTENT_STEP, intent_step, .id = intent,
		 .from = DIRECTORY_PURGE_CHECK, .to = DIRECTORY_PURGE_WAIT));
	GIVES(ERR_STALE, APPLY(UNDELETE, undelete, .intent = intent));
}

Test(undo, verify_notices_a_lost_row)
{
	static const char *const kinds[] = { "A", "F", "P", "Q", "R", "S" };

	delete_folder();
	OK(APPLY(USER_REMOVE, user_remove, .name = SLICE_LIT("ann"),
		 .keep_ms = KEEP_MS));
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
		dir_expect_rows_verified(&d, DIRECTORY_TABLE_UNDO, kinds[i]);
	dir_expect_rows_verified(&d, DIRECTORY_TABLE_INTENT, "");
}

/* ---- rights that return in steps ---- */

#define LAST_FOLDER FOLDER ".last"

static void remove_ann_with_many_rights(void)
{
	char name[32];

	OK(dir_set_acl(&d, FOLDER, "ann", "i", ACL_REPLACE));
	for (unsigned i = 0; i < 2 * UNDO_RETURN_ACLS_MAX; i++) {
		(void)snprintf(name, sizeof(name), FOLDER ".%u", i);
		cr_assert_eq(dir_create(&d, name), ERR_NONE);
	}
	OK(dir_create(&d, LAST_FOLDER));
	remove_user("ann", "ann");
	dir_raise_level(&d, feature_level(FEATURE_ACCOUNT_BOUNDS));
}

static bool undelete_step(void)
{
	OK(APPLY(USER_UNDELETE, user_undelete, .intent = intent_of("user.ann"),
		 .in_steps = true));
	return slice_eq(machine_payload(&d.m), UNDO_RESULT_MORE);
}

static bool lists_ann(const char *folder)
{
	return acl_has_identifier(dir_mailbox(&d, folder).acl,
				  SLICE_LIT("ann"));
}

Test(undo, an_account_returns_after_all_its_denials)
{
	remove_ann_with_many_rights();
	cr_assert(undelete_step());
	cr_assert(lists_ann(FOLDER) && !lists_ann(LAST_FOLDER));
	/* A late command of the removal parks some again. */
	OK(APPLY(RIGHTS_PARK, rights_park, SLICE_LIT("ann"), ann));
	cr_assert(undelete_step());
	cr_assert_eq(dir_user_of(&d, "ann").id, 0);
	cr_assert_not(undelete_step());
	cr_assert_eq(dir_user_of(&d, "ann").id, ann);
	cr_assert(!reads("ann") && lists_ann(LAST_FOLDER));
	cr_assert_eq(intent_of("ann"), 0);
}

Test(undo, no_namesake_gets_the_rights_of_an_interrupted_undelete)
{
	remove_ann_with_many_rights();
	cr_assert(undelete_step());
	GIVES(ERR_INUSE, dir_user(&d, "ann", 0));
	GIVES(ERR_INUSE, dir_user(&d, "ANN@default.test", 0));
	GIVES(ERR_INUSE,
	      APPLY(USER_RENAME, user_rename, SLICE_LIT("bob"),
		    SLICE_LIT("ann"), .id = dir_user_of(&d, "bob").id));
	GIVES(ERR_INUSE, restore_user("anna", ann));
	add_user("anne");

	OK(APPLY(INTENT_STEP, intent_step, .id = intent_of("ann"),
		 .from = UNDO_STEP_RETURNING));
	GIVES(ERR_INUSE, undelete_user("user.ann"));
	GIVES(ERR_INUSE, dir_user(&d, "Ann", 0));
	OK(APPLY(RIGHTS_PARK, rights_park, SLICE_LIT("ann"), ann));
	end_intent("ann");
	cr_assert_not(lists_ann(FOLDER));
	add_user("ann@default.test");
	cr_assert_not(undo_may_return_in_steps(machine_ask(&d.m),
					       SLICE_LIT("ann"),
					       SLICE_LIT("default.test")));
	OK(undelete_user("user.ann"));
	cr_assert_not(reads("ann"));
}

Test(undo, a_restore_returns_rights_in_steps)
{
	const struct directory_user_add add = { .name = SLICE_LIT("ann") };
	struct buf body = { 0 };

	remove_ann_with_many_rights();
	OK(directory_user_add_encode(&add, &body));
	for (unsigned i = 0; i < 3; i++) {
		cr_assert_eq(dir_user_of(&d, "ann").id, 0);
		OK(APPLY(USER_RESTORE, user_restore, .cluster = CLUSTER,
			 .id = ann, .add = buf_slice(&body), .in_steps = true));
	}
	cr_assert_eq(dir_user_of(&d, "ann").id, ann);
	cr_assert(!reads("ann") && lists_ann(LAST_FOLDER));
	cr_assert_eq(intent_of("ann"), 0);
	buf_fini(&body);
}

static bool lasts(const char *acl, const struct slice *default_domain)
{
	struct buf out = { 0 };
	bool is_kept;

	undo_add_lasting_acl(machine_ask(&d.m), slice_str(acl), default_domain,
			     &out);
	is_kept = out.len > 0;
	buf_fini(&out);
	return is_kept;
}

Test(undo, no_spelling_of_a_removed_user_keeps_a_grant_in_a_backup)
{
	const struct slice domain = SLICE_LIT("default.test");

	add_user("ann@other.test");
	remove_ann_with_many_rights();
	cr_assert(undelete_step());
	cr_assert_not(lasts("ann\tlr\t", &domain));
	cr_assert_not(lasts("Ann@default.test\tlr\t", &domain));
	cr_assert_not(lasts("ann@default.test\tlr\t", NULL));
	cr_assert(lasts("ann@third.test\tlr\t", &domain));
	cr_assert(lasts("ann@other.test\tlr\t", NULL));
	cr_assert(lasts("-ann\tlr\t", &domain));
}

Test(undo, a_successor_has_no_grant_that_is_still_to_be_parked)
{
	add_user("carl");
	OK(dir_set_acl(&d, FOLDER, "anyone", "", ACL_REPLACE));
	OK(dir_set_acl(&d, FOLDER, "CARL", "lr", ACL_REPLACE));
	cr_assert(reads("carl"));
	OK(dir_remove(&d, "carl"));
	add_user("carl");
	cr_assert_not(reads("carl"));
	cr_assert_not(lasts("CARL\tlr\t", NULL));
	OK(dir_set_acl(&d, FOLDER, "carl", "lr", ACL_REPLACE));
	cr_assert(reads("carl"));
	cr_assert(lasts("carl\tlr\t", NULL));
}
