/*
 * Collections in the directory: their names, and what keeps them from mail.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "../dir.h"
#include "base/feature/feature.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/mailboxes/namespace.h"

#define WORK "user.jane.#calendars/Work"

static struct dir d;

static void begin(void)
{
	dir_open(&d);
	dir_raise_level(&d, feature_level(FEATURE_COLLECTIONS));
	cr_assert_eq(dir_user(&d, "jane", 1), ERR_NONE);
}

static void end(void)
{
	dir_close(&d);
}

TestSuite(collection, .init = begin, .fini = end);

static enum err create(const char *name)
{
	struct directory_collection_create command = { .name = slice_str(
							       name) };
	enum err err = directory_collection_create_encode(&command, &d.m.body);

	return err ? err : machine_apply(&d.m, DIRECTORY_COLLECTION_CREATE, 1);
}

Test(collection, a_name_comes_back_as_it_was)
{
	static const char *const names[] = { "",    "Work", "a.b",
					     "^!%", "%5E",  "é *" };
	struct buf mailbox = { 0 };
	struct buf name = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		buf_clear(&mailbox);
		buf_clear(&name);
		collection_add_mailbox(SLICE_LIT("j.doe@example.org"),
				       NAMES_ADDRESSBOOK, slice_str(names[i]),
				       &mailbox);
		cr_assert_eq(names_check(buf_slice(&mailbox)), ERR_NONE);
		cr_assert_eq(names_collection_of(buf_slice(&mailbox)),
			     NAMES_ADDRESSBOOK);
		collection_add_name(buf_slice(&mailbox), &name);
		cr_assert_str_eq(buf_cstr(&name), names[i]);
	}
	buf_fini(&mailbox);
	buf_fini(&name);
}

Test(collection, no_other_name_has_a_slash)
{
	static const char *const names[] = {
		"user.jane.#calendars/a.b", "user.jane.#calendars/a/b",
		"user.jane.x.#calendars/a", "shared.#calendars/a",
		"user.j/.#calendars/a",     "user.#calendars/a",
		"a/b!user.j.#calendars/a",
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		cr_assert_eq(names_check(slice_str(names[i])), ERR_INVALID,
			     "%s", names[i]);
	cr_assert_eq(create("user.jane.#calendars"), ERR_INVALID);
}

Test(collection, mail_neither_sees_it_nor_becomes_one)
{
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct buf text = { 0 };

	cr_assert_eq(dir_set_acl(&d, "user.jane", "anyone", "lr", ACL_REPLACE),
		     ERR_NONE);
	cr_assert_eq(dir_create(&d, WORK), ERR_NONE); /* as a restore does */
	cr_assert_eq(create(WORK), ERR_EXISTS);
	mailbox = dir_mailbox(&d, WORK);
	cr_assert(slice_eq(mailbox.acl, SLICE_LIT("jane\tlrswipkxtena\t")));
	cr_assert_not(directory_is_served(&mailbox));
	cr_assert_not(directory_has_children(machine_ask(&d.m),
					     SLICE_LIT("user.jane")));
	namespace_init(&view, SLICE_LIT("jane"));
	cr_assert_not(namespace_to_client(&view, SLICE_LIT(WORK), &text));
	cr_assert_eq(name_rules_mailbox(machine_ask(&d.m), SLICE_LIT(WORK "2"),
					&text),
		     ERR_INVALID);
	cr_assert_eq(dir_rename(&d, WORK, "user.jane.Work", dir_id(&d, WORK)),
		     ERR_CANNOT);
	cr_assert_eq(dir_create(&d, "user.jane.#calendars.Work"), ERR_NONE);
	cr_assert(directory_has_children(machine_ask(&d.m),
					 SLICE_LIT("user.jane")));
	buf_fini(&text);
}

Test(collection, its_owner_needs_an_inbox)
{
	cr_assert_eq(dir_delete(&d, "user.jane", 0), ERR_NONE);
	cr_assert_eq(create(WORK), ERR_CANNOT);
}

Test(collection, a_home_set_has_a_limit)
{
	char name[64];

	for (unsigned i = 0; i <= COLLECTIONS_MAX; i++) {
		(void)snprintf(name, sizeof(name), WORK "%u", i);
		cr_assert_eq(create(name),
			     i < COLLECTIONS_MAX ? ERR_NONE : ERR_LIMIT);
	}
	cr_assert_eq(create("user.jane.#calendars/"), ERR_NONE);
	cr_assert_eq(create("user.jane.#addressbooks/Work"), ERR_NONE);
}
