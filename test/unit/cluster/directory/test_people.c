/*
 * Rosters, domains and the renaming of users in the directory.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/random.h"
#include "cluster/access/permit.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/people.h"
#include "../dir.h"
#include "../../../support/drivers.h"

/* `words` are separated by spaces. */
static struct slice list_of(const char *words, struct buf *out)
{
	for (struct slice rest = slice_str(words); rest.len > 0;)
		people_list_add(out, slice_cut(&rest, ' '));
	return buf_slice(out);
}

static enum err edit(struct dir *d, enum roster_kind kind, const char *name,
		     bool add, const char *users)
{
	struct buf list = { 0 };
	const struct directory_roster_edit command = { kind, slice_str(name),
						       add,
						       list_of(users, &list) };

	cr_assert_eq(directory_roster_edit_encode(&command, &d->m.body),
		     ERR_NONE);
	buf_fini(&list);
	return machine_apply(&d->m, DIRECTORY_ROSTER_EDIT, 1);
}

static enum err sync_names(struct dir *d, enum roster_kind kind,
			   const char *user, const char *names)
{
	struct buf list = { 0 };
	const struct directory_roster_sync command = { kind, slice_str(user),
						       list_of(names, &list) };

	cr_assert_eq(directory_roster_sync_encode(&command, &d->m.body),
		     ERR_NONE);
	buf_fini(&list);
	return machine_apply(&d->m, DIRECTORY_ROSTER_SYNC, 1);
}

static enum err set_domain(struct dir *d, const char *name, bool add)
{
	const struct directory_domain_set command = { slice_str(name), add };

	cr_assert_eq(directory_domain_set_encode(&command, &d->m.body),
		     ERR_NONE);
	return machine_apply(&d->m, DIRECTORY_DOMAIN_SET, 1);
}

static enum err rename_user(struct dir *d, const char *from, const char *to)
{
	const struct directory_user_rename command = {
		.from = slice_str(from),
		.to = slice_str(to),
		.id = dir_user_of(d, from).id,
	};

	cr_assert_eq(directory_user_rename_encode(&command, &d->m.body),
		     ERR_NONE);
	return machine_apply(&d->m, DIRECTORY_USER_RENAME, 1);
}

static enum err note_logins(struct dir *d, const char *users, uint64_t at_s)
{
	struct buf list = { 0 };
	const struct directory_logins_note command = { at_s,
						       list_of(users, &list) };

	cr_assert_eq(directory_logins_note_encode(&command, &d->m.body),
		     ERR_NONE);
	buf_fini(&list);
	return machine_apply(&d->m, DIRECTORY_LOGINS_NOTE, 1);
}

static void expect_rosters(struct dir *d, enum roster_kind kind,
			   const char *user, const char *want)
{
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf names = { 0 };

	roster_walk_user(&walk, machine_ask(&d->m), kind, slice_str(user));
	while (roster_next(&walk, &entry))
		buf_printf(&names, "%.*s ", SLICE_FMT(entry.name));
	directory_walk_end(&walk);
	cr_expect_str_eq(buf_cstr(&names), want);
	buf_fini(&names);
}

static void given(struct dir *d)
{
	dir_open(d);
	cr_assert_eq(dir_user(d, "jane", 0), ERR_NONE);
	cr_assert_eq(dir_user(d, "bob", 0), ERR_NONE);
}

Test(people, a_sync_replaces_only_what_a_sync_has_made)
{
	struct dir d;

	given(&d);
	cr_assert_eq(edit(&d, ROSTER_GROUP, "a", true, "jane"), ERR_NONE);
	cr_assert_eq(sync_names(&d, ROSTER_GROUP, "jane", "c a b c"), ERR_NONE);
	expect_rosters(&d, ROSTER_GROUP, "jane", "a b c ");
	cr_assert_eq(sync_names(&d, ROSTER_GROUP, "jane", "a b c"), ERR_NONE);
	cr_assert_eq(sync_names(&d, ROSTER_GROUP, "jane", "c"), ERR_NONE);
	expect_rosters(&d, ROSTER_GROUP, "jane", "a c ");
	expect_rosters(&d, ROSTER_ALIAS, "jane", "");
	cr_assert_eq(sync_names(&d, ROSTER_GROUP, "kim", "a"), ERR_NOTFOUND);
	dir_close(&d);
}

Test(people, rosters_have_limits)
{
	char name[16];
	struct dir d;

	given(&d);
	for (unsigned i = 0; i < ROSTER_MEMBERS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "u%u", i);
		cr_assert_eq(dir_user(&d, name, 0), ERR_NONE);
		cr_assert_eq(edit(&d, ROSTER_ALIAS, "a", true, name), ERR_NONE);
	}
	cr_assert_eq(edit(&d, ROSTER_ALIAS, "a", true, "u0"), ERR_NONE);
	cr_assert_eq(edit(&d, ROSTER_ALIAS, "a", true, "bob"), ERR_LIMIT);
	cr_assert_eq(sync_names(&d, ROSTER_ALIAS, "bob", "a b"), ERR_NONE);
	expect_rosters(&d, ROSTER_ALIAS, "bob", "b ");
	for (unsigned i = 0; i < ROSTERS_OF_USER_MAX; i++) {
		(void)snprintf(name, sizeof(name), "g%u", i);
		cr_assert_eq(edit(&d, ROSTER_GROUP, name, true, "jane"),
			     ERR_NONE);
	}
	cr_assert_eq(edit(&d, ROSTER_GROUP, "x", true, "bob jane"), ERR_LIMIT);
	expect_rosters(&d, ROSTER_GROUP, "bob", "");
	dir_close(&d);
}

Test(people, a_walk_goes_on_after_an_entry)
{
	const struct roster_entry after = { ROSTER_ALIAS, SLICE_LIT("z"),
					    SLICE_LIT("bob"), 0 };
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf seen = { 0 };
	struct dir d;

	given(&d);
	cr_assert_eq(edit(&d, ROSTER_ALIAS, "a@d", true, "bob"), ERR_NONE);
	cr_assert_eq(edit(&d, ROSTER_ALIAS, "z", true, "bob jane"), ERR_NONE);
	cr_assert_eq(edit(&d, ROSTER_GROUP, "g", true, "bob"), ERR_NONE);
	roster_walk(&walk, machine_ask(&d.m), ROSTER_ALIAS, &after);
	while (roster_next(&walk, &entry))
		buf_printf(&seen, "%.*s=%.*s ", SLICE_FMT(entry.name),
			   SLICE_FMT(entry.user));
	directory_walk_end(&walk);
	cr_expect_str_eq(buf_cstr(&seen), "z=jane a@d=bob ");
	buf_fini(&seen);
	dir_close(&d);
}

Test(people, a_rename_merges_what_the_new_name_had)
{
	struct dir d;

	given(&d);
	cr_assert_eq(dir_set_acl(&d, "user.bob", "kim", "l", ACL_ADD),
		     ERR_NONE);
	cr_assert_eq(dir_set_acl(&d, "user.bob", "jane", "r", ACL_ADD),
		     ERR_NONE);
	cr_assert_eq(dir_subscribe(&d, "bob", "user.jane", true), ERR_NONE);
	cr_assert_eq(dir_subscribe(&d, "bob", "user.janet", true), ERR_NONE);
	cr_assert_eq(dir_subscribe(&d, "bob", "user.kim", true), ERR_NONE);
	cr_assert_eq(rename_user(&d, "jane", "kim"), ERR_NONE);
	dir_expect_names(&d, "user.bob user.kim ");
	cr_expect(slice_eq(dir_mailbox(&d, "user.bob").acl,
			   SLICE_LIT("bob\tlrswipkxtena\tkim\tlr\t")));
	cr_expect_eq(dir_user_of(&d, "bob").subscriptions, 2);
	dir_close(&d);
}

Test(people, a_rename_does_not_inherit_the_rights_of_a_removed_user)
{
	struct dir d;

	given(&d);
	cr_assert_eq(dir_user(&d, "kim", 0), ERR_NONE);
	cr_assert_eq(dir_set_acl(&d, "user.bob", "kim", "r", ACL_ADD),
		     ERR_NONE);
	cr_assert_eq(dir_remove(&d, "kim"), ERR_NONE);
	cr_assert_eq(rename_user(&d, "jane", "kim"), ERR_NONE);
	cr_expect(slice_eq(dir_mailbox(&d, "user.bob").acl,
			   SLICE_LIT("bob\tlrswipkxtena\t")));
	dir_close(&d);
}

Test(people, what_a_rename_refuses)
{
	char longest[NAMES_MAILBOX_MAX + 1];
	struct dir d;

	given(&d);
	(void)snprintf(longest, sizeof(longest), "user.jane.%0480d", 0);
	cr_assert_eq(dir_create(&d, longest), ERR_NONE);
	cr_expect_eq(rename_user(&d, "jane", "janet"), ERR_LIMIT);
	cr_expect_eq(rename_user(&d, "jane", "BOB"), ERR_EXISTS);
	cr_expect_eq(rename_user(&d, "bob", "owner"), ERR_INVALID);
	cr_expect_eq(rename_user(&d, "kim", "lee"), ERR_NOTFOUND);
	dir_foreign(&d, "user.kim.Sent", "be1!default");
	cr_expect_eq(rename_user(&d, "jane", "kim"), ERR_EXISTS);
	dir_foreign(&d, "user.bob.Old", "be1!default");
	cr_expect_eq(rename_user(&d, "bob", "lee"), ERR_CANNOT);
	dir_close(&d);
}

static enum err random_command(struct dir *d, struct random *random)
{
	static const char *const users[] = { "a", "a.b", "ab", "a@d", "b@d" };
	const char *user = users[random_range(random, 0, 4)];
	const char *other = users[random_range(random, 0, 4)];
	bool add = random_range(random, 0, 3) > 0;
	struct buf name = { 0 };
	char folder[32];

	names_add_inbox(slice_str(other), &name);
	(void)snprintf(folder, sizeof(folder), "%s.x", buf_cstr(&name));
	buf_fini(&name);
	switch (random_range(random, 0, 9)) {
	case 0:
		return add ? dir_user(d, user, 0) : dir_remove(d, user);
	case 1:
		return add ? dir_create(d, folder) : dir_delete(d, folder, 0);
	case 2:
		return dir_id(d, folder) == 0
			       ? ERR_NOTFOUND
			       : dir_set_acl(d, folder, user, "l", ACL_ADD);
	case 3:
		return dir_subscribe(d, user, folder, add);
	case 4:
		return edit(d, ROSTER_ALIAS, other, add, user);
	case 5:
		return edit(d, ROSTER_DOMAIN, "d", add, user);
	case 6:
		return sync_names(d, ROSTER_ALIAS, user, other);
	case 7:
		return set_domain(d, "d", add);
	case 8:
		return note_logins(d, user, random_range(random, 0, 9));
	default:
		return rename_user(d, user, other);
	}
}

Test(people, random_commands_keep_the_tables_in_agreement)
{
	struct random_seeded random;
	struct dir d;

	random_seeded_init(&random, 7);
	dir_open(&d);
	for (unsigned i = 0; i < 600; i++) {
		uint64_t before = machine_hash(&d.m);

		if (random_command(&d, &random.random))
			cr_assert_eq(machine_hash(&d.m), before, "step %u", i);
		dir_verify(&d);
	}
	dir_close(&d);
}

static bool may_search(struct dir *d, const struct actor *actor)
{
	struct permit permit = permit_for_realm(machine_ask(&d->m), actor);

	return permit_allows(&permit, ACTION_SEARCH_MAIL);
}

static void add_token(struct dir *d, const struct api_token *token)
{
	cr_assert_eq(api_token_add_encode(token, &d->m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d->m, DIRECTORY_SETTING_PUT, 1), ERR_NONE);
}

/* As for a command that is still running. */
Test(people, an_actor_ends_with_its_token_or_its_domain)
{
	const struct access_site site = { 0 };
	struct api_token token = { .name = SLICE_LIT("desk"),
				   .created_ms = 1,
				   .grants = API_GRANT_HELPDESK };
	struct actor desk = actor_token(site, &token);
	struct actor jane;
	struct dir d;
	uint64_t id;

	given(&d);
	add_token(&d, &token);
	cr_assert(may_search(&d, &desk));
	cr_assert_eq(api_token_remove_encode(token.name, &d.m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d.m, DIRECTORY_SETTING_PUT, 1), ERR_NONE);
	cr_assert_not(may_search(&d, &desk));
	token.created_ms++;
	add_token(&d, &token);
	cr_assert_not(may_search(&d, &desk));

	cr_assert_eq(set_domain(&d, "a.test", true), ERR_NONE);
	cr_assert_eq(edit(&d, ROSTER_DOMAIN, "a.test", true, "jane"), ERR_NONE);
	id = dir_user_of(&d, "jane").id;
	jane = actor_within(actor_user(machine_ask(&d.m), site,
				       SLICE_LIT("jane"), id, PROOF_LOGIN),
			    SLICE_LIT("a.test"));
	cr_assert(may_search(&d, &jane));
	cr_assert_eq(edit(&d, ROSTER_DOMAIN, "a.test", false, "jane"),
		     ERR_NONE);
	cr_assert_not(may_search(&d, &jane));
	dir_close(&d);
}
