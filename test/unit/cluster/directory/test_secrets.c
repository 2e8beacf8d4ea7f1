/*
 * Sealed values, and SECRETS_EDIT.
 */
#include <criterion/criterion.h>

#include "../dir.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/secrets/secrets.h"

#define FACTOR SLICE_LIT("12345678901234567890")
#define OTHER_FACTOR SLICE_LIT("09876543210987654321")
#define KEY SLICE_LIT("an example of a key of 32 bytes.")

static struct dir d;
static struct sealer sealer;

static void begin(void)
{
	dir_open(&d);
	dir_raise_level(&d, DIRECTORY_FEATURE_LEVEL);
	(void)dir_group(&d, 1);
	sealer_set(&sealer, KEY);
}

static void end(void)
{
	sealer_fini(&sealer);
	dir_close(&d);
}

TestSuite(secrets, .init = begin, .fini = end);

static enum err edit(enum secrets_action action, uint32_t node)
{
	return DIR_APPLY(&d, SECRETS_EDIT, secrets_edit, action, node,
			 .digest = sealer_key(&sealer)->digest);
}

static struct secrets_key key(void)
{
	struct secrets_key found;

	secrets_key_read(machine_ask(&d.m), &found);
	return found;
}

static bool is_safe(void)
{
	struct secrets_key found = key();

	return secrets_key_is_safe(&found);
}

static enum err edit_factor(const char *user, enum profile_action action,
			    struct slice secret)
{
	uint64_t id = dir_user_of(&d, user).id;

	return DIR_APPLY(&d, PROFILE_EDIT, profile_edit,
			 .owner = { slice_str(user), id }, .action = action,
			 .factor.secret = secret);
}

static bool add_if_clear(void *list, const struct secret *secret)
{
	struct secret sealed = *secret;
	struct buf value = { 0 };

	if (sealed_is(secret->value))
		return true;
	sealer_seal(sealer_key(&sealer), random_secure(), secret->value,
		    &value);
	sealed.value = buf_slice(&value);
	cr_assert_eq(secrets_list_add(sealed, list), ERR_NONE);
	buf_fini(&value);
	return true;
}

static bool describe(void *text, const struct secret *secret)
{
	buf_printf(text, "%d %s ", secret->kind,
		   sealed_is(secret->value) ? "sealed" : "clear");
	cr_assert(sealer_open(&sealer, secret->value, text));
	buf_add_octet(text, ';');
	return true;
}

Test(secrets, a_sealed_value_opens_only_whole_and_with_its_key)
{
	struct sealer other = { NULL };
	struct buf sealed = { 0 };
	struct buf plain = { 0 };

	sealer_seal(sealer_key(&sealer), random_secure(), FACTOR, &sealed);
	cr_assert_eq(sealed.len, FACTOR.len + SEALED_OVERHEAD);
	cr_assert_not(sealer_open(&other, buf_slice(&sealed), &plain));
	sealer_set(&other, SLICE_LIT("another example, of 32 bytes too"));
	cr_assert_not(sealer_open(&other, buf_slice(&sealed), &plain));
	cr_assert(sealer_open(&sealer, buf_slice(&sealed), &plain));
	cr_assert(slice_eq(buf_slice(&plain), FACTOR));
	sealed.data[sealed.len - 1] ^= 1;
	cr_assert_not(sealer_open(&sealer, buf_slice(&sealed), &plain));
	buf_clear(&sealed);
	sealed_add_lost(&sealed);
	cr_assert_not(sealer_open(&sealer, buf_slice(&sealed), &plain));
	sealer_fini(&other);
	buf_fini(&sealed);
	buf_fini(&plain);
}

Test(secrets, a_key_is_replaced_only_when_no_member_holds_it)
{
	struct directory_member second = dir_new_member("n2", 2);

	second.feature_level = DIRECTORY_FEATURE_LEVEL;
	cr_assert_eq(dir_member_add(&d, &second), ERR_NONE);
	cr_assert_eq(edit(SECRETS_HOLD, 1), ERR_STALE);
	cr_assert_eq(edit(SECRETS_NEW_KEY, 1), ERR_NONE);
	cr_assert_eq(edit(SECRETS_NEW_KEY, 2), ERR_EXISTS);
	cr_assert_not(is_safe());
	cr_assert_eq(edit(SECRETS_HOLD, 2), ERR_NONE);
	cr_assert(is_safe());
	cr_assert_eq(edit(SECRETS_LOSE, 1), ERR_NONE);
	cr_assert_eq(edit(SECRETS_NEW_KEY, 1), ERR_EXISTS);
	cr_assert_eq(edit(SECRETS_LOSE, 2), ERR_NONE);
	cr_assert_eq(key().holders, 0);
	cr_assert_eq(edit(SECRETS_NEW_KEY, 1), ERR_NONE);
}

Test(secrets, sealing_skips_what_has_changed)
{
	struct buf list = { 0 };
	struct buf text = { 0 };
	const char *users[] = { "changes", "leaves", "stays" };

	for (size_t i = 0; i < ARRAY_LEN(users); i++) {
		cr_assert_eq(dir_user(&d, users[i], 0), ERR_NONE);
		cr_assert_eq(edit_factor(users[i], PROFILE_FACTOR_ON, FACTOR),
			     ERR_NONE);
	}
	cr_assert_eq(DIR_APPLY(&d, USER_REMOVE, user_remove,
			       .name = SLICE_LIT("leaves"), .keep_ms = 60000),
		     ERR_NONE);
	cr_assert_eq(DIR_APPLY(&d, BACKEND_PUT, backend_put,
			       { .name = SLICE_LIT("old"),
				 .imap = SLICE_LIT("old:143"),
				 .user = SLICE_LIT("proxy"),
				 .password = SLICE_LIT("word") }),
		     ERR_NONE);
	(void)secrets_visit(machine_ask(&d.m), add_if_clear, &list);
	cr_assert_eq(edit_factor("changes", PROFILE_FACTOR_RESET, SLICE_NONE),
		     ERR_NONE);
	cr_assert_eq(edit_factor("changes", PROFILE_FACTOR_ON, OTHER_FACTOR),
		     ERR_NONE);
	cr_assert_eq(DIR_APPLY(&d, SECRETS_EDIT, secrets_edit, SECRETS_SEAL,
			       .sealed = buf_slice(&list)),
		     ERR_NONE);
	(void)secrets_visit(machine_ask(&d.m), describe, &text);
	cr_assert_str_eq(buf_cstr(&text), "3 sealed word;"
					  "1 clear 09876543210987654321;"
					  "1 sealed 12345678901234567890;"
					  "2 sealed 12345678901234567890;");
	buf_fini(&list);
	buf_fini(&text);
}

Test(secrets, only_a_lost_factor_is_replaced)
{
	struct buf sealed = { 0 };
	uint64_t id;

	sealer_seal(sealer_key(&sealer), random_secure(), FACTOR, &sealed);
	cr_assert_eq(dir_user(&d, "jane", 0), ERR_NONE);
	cr_assert_eq(edit(SECRETS_NEW_KEY, 1), ERR_NONE);
	cr_assert_eq(edit_factor("jane", PROFILE_FACTOR_ON, buf_slice(&sealed)),
		     ERR_NONE);
	cr_assert_eq(edit_factor("jane", PROFILE_FACTOR_ON, FACTOR),
		     ERR_EXISTS);
	cr_assert_eq(edit(SECRETS_LOSE, 1), ERR_NONE);
	id = dir_user_of(&d, "jane").id;
	cr_assert(two_factor_is_on(machine_ask(&d.m), id));
	cr_assert_eq(edit_factor("jane", PROFILE_FACTOR_ON, FACTOR), ERR_NONE);
	buf_fini(&sealed);
}
