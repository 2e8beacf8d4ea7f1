/*
 * Limits as administrators write them, and default folders in USER_ADD.
 */
#include <criterion/criterion.h>

#include "../dir.h"
#include "base/feature/feature.h"
#include "cluster/directory/accounts/quota.h"

Test(quota, sizes)
{
	static const struct {
		const char *text;
		enum err err;
		uint64_t stored;
	} cases[] = {
		{ "5G", ERR_NONE, 5ull << 30 },
		{ " 1.5 gb ", ERR_NONE, 3ull << 29 },
		{ "0.25MiB", ERR_NONE, 1u << 18 },
		{ "100B", ERR_NONE, 100 },
		{ "4096", ERR_NONE, 4096 },
		{ "0", ERR_NONE, QUOTA_UNLIMITED },
		{ "None", ERR_NONE, QUOTA_UNLIMITED },
		{ "default", ERR_NONE, QUOTA_DEFAULT },
		{ "1048576T", ERR_NONE, QUOTA_MAX },
		{ "1048576.5T", ERR_LIMIT, 0 },
		{ "99999999999999999999999", ERR_LIMIT, 0 },
		{ "", ERR_SYNTAX, 0 },
		{ "G", ERR_SYNTAX, 0 },
		{ "1.G", ERR_SYNTAX, 0 },
		{ "1.5", ERR_SYNTAX, 0 },
		{ "1,5G", ERR_SYNTAX, 0 },
		{ "-1", ERR_SYNTAX, 0 },
		{ "5Gs", ERR_SYNTAX, 0 },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		uint64_t stored = 0;

		cr_expect_eq(
			quota_parse_bytes(slice_str(cases[i].text), &stored),
			cases[i].err, "%s", cases[i].text);
		cr_expect_eq(stored, cases[i].stored, "%s", cases[i].text);
	}
}

static enum err add_with_trash(struct dir *d, const char *trash)
{
	struct directory_user_add add = { .name = SLICE_LIT("john") };
	enum err err;

	add.folders.names[__builtin_ctz(DIRECTORY_USE_TRASH)] =
		slice_str(trash);
	err = directory_user_add_encode(&add, &d->m.body);
	return err ? err : machine_apply(&d->m, DIRECTORY_USER_ADD, 1);
}

Test(quota, default_folders_wait_for_their_level)
{
	struct dir d;

	dir_open(&d);
	cr_assert_eq(add_with_trash(&d, "Bin"), ERR_SYNTAX);
	dir_raise_level(&d, feature_level(FEATURE_DEFAULT_FOLDERS));
	cr_assert_eq(add_with_trash(&d, "a.b"), ERR_INVALID);
	cr_assert_eq(add_with_trash(&d, "inbox"), ERR_INVALID);
	cr_assert_eq(add_with_trash(&d, "Bin"), ERR_NONE);
	dir_expect_names(&d, "user.john user.john.Bin ");
	cr_assert_eq(dir_mailbox(&d, "user.john.Bin").special_use,
		     DIRECTORY_USE_TRASH);
	cr_assert_eq(dir_user_of(&d, "john").subscriptions, 2);
	dir_close(&d);
}
