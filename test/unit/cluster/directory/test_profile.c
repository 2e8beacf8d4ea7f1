/*
 * PROFILE_EDIT: what a session of the account page may still do.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/feature/feature.h"
#include "cluster/directory/accounts/password_index.h"
#include "cluster/directory/accounts/people.h"
#include "../dir.h"

static struct dir d;
static struct script_owner jane;

static void begin(void)
{
	dir_open(&d);
	(void)dir_group(&d, 1);
	cr_assert_eq(dir_user(&d, "jane", 0), ERR_NONE);
	jane.name = SLICE_LIT("jane");
	jane.id = dir_user_of(&d, "jane").id;
}

static void end(void)
{
	dir_verify(&d);
	dir_close(&d);
}

TestSuite(profile, .init = begin, .fini = end);

static uint64_t id_of(uint8_t number)
{
	const struct sha256 hash = { { number } };

	return credential_id(&hash);
}

/* Without a name it is a session. */
static enum err add(uint8_t number, const char *name, uint64_t session)
{
	struct directory_profile_edit edit = { .owner = jane,
					       .session = session,
					       .action = PROFILE_ADD };

	edit.credential = (struct credential){
		.hash = { { number } },
		.name = slice_str(name),
		.protocols = *name ? PROTOCOL_IMAP : PROTOCOL_ACCOUNT,
		.key_version = dir_user_of(&d, "jane").keys.version,
		.created_s = number,
	};
	cr_assert_eq(directory_profile_edit_encode(&edit, &d.m.body), ERR_NONE);
	return machine_apply(&d.m, DIRECTORY_PROFILE_EDIT, 1);
}

Test(profile, a_reset_of_the_password_refuses_an_edit_that_is_under_way)
{
	const struct directory_user_set reset = { .name = jane.name,
						  .fields =
							  DIRECTORY_USER_KEYS };

	cr_assert_eq(add(1, "", 0), ERR_NONE);
	cr_assert_eq(add(2, "phone", id_of(1)), ERR_NONE);
	cr_assert_eq(add(3, "laptop", id_of(2)), ERR_DENIED);
	cr_assert_eq(directory_user_set_encode(&reset, &d.m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d.m, DIRECTORY_USER_SET, 1), ERR_NONE);
	cr_assert_eq(add(3, "laptop", id_of(1)), ERR_DENIED);
}

Test(profile, a_session_too_many_ends_the_oldest_and_no_password)
{
	cr_assert_eq(add(1, "phone", 0), ERR_NONE);
	for (uint8_t i = 2; i <= 2 + PAGE_SESSIONS_MAX; i++)
		cr_assert_eq(add(i, "", 0), ERR_NONE);
	cr_assert_eq(add(99, "phone", id_of(2)), ERR_DENIED);
	cr_assert_eq(add(99, "phone", id_of(3)), ERR_EXISTS);
}

Test(profile, no_application_password_is_for_the_page)
{
	const struct directory_profile_edit edit = {
		.owner = jane,
		.action = PROFILE_ADD,
		.credential.name = SLICE_LIT("phone"),
		.credential.protocols = PROTOCOLS_ALL,
	};

	cr_assert_eq(directory_profile_edit_encode(&edit, &d.m.body),
		     ERR_INVALID);
}

/* ---- the index of passwords ---- */

/* So many with all their passwords need three steps. */
#define USERS                                                         \
	(2 * PASSWORD_INDEX_STEP /                                    \
		 (APP_PASSWORDS_MAX * PASSWORD_INDEX_PASSWORD_COST) + \
	 5)

static void add_user_with_passwords(uint8_t number)
{
	char name[8], label[8];

	snprintf(name, sizeof(name), "u%03u", number);
	cr_assert_eq(dir_user(&d, name, 0), ERR_NONE);
	for (uint8_t i = 0; i < APP_PASSWORDS_MAX; i++) {
		snprintf(label, sizeof(label), "%u", i);
		cr_assert_eq(
			DIR_APPLY(&d, PROFILE_EDIT, profile_edit,
				  .owner = { .name = slice_str(name),
					     .id = dir_user_of(&d, name).id },
				  .action = PROFILE_ADD,
				  .credential = { .hash = { { number, i } },
						  .name = slice_str(label),
						  .protocols = PROTOCOL_IMAP }),
			ERR_NONE);
	}
}

static unsigned count_indexed(void)
{
	struct directory_user user;
	unsigned count = 0;

	for (unsigned i = 0; i < USERS; i++)
		count += password_index_find(machine_ask(&d.m),
					     &(struct sha256){ { (uint8_t)i } },
					     &user);
	return count;
}

static enum err raise_again(void)
{
	return DIR_APPLY(&d, FEATURE_RAISE, feature_raise,
			 feature_level(FEATURE_PASSWORD_INDEX));
}

Test(profile, the_index_is_filled_in_steps_and_misses_no_renamed_user)
{
	char last[8];

	for (unsigned i = 0; i < USERS; i++)
		add_user_with_passwords((uint8_t)i);
	dir_raise_level(&d, feature_level(FEATURE_PASSWORD_INDEX));
	cr_assert_gt(count_indexed(), 0);
	cr_assert_lt(count_indexed(), USERS / 2);
	dir_verify(&d);
	snprintf(last, sizeof(last), "u%03u", USERS - 1);
	cr_assert_eq(DIR_APPLY(&d, USER_RENAME, user_rename,
			       .from = slice_str(last), .to = SLICE_LIT("ann"),
			       .id = dir_user_of(&d, last).id),
		     ERR_NONE);
	cr_assert_eq(raise_again(), ERR_NONE);
	dir_verify(&d);
	cr_assert_eq(raise_again(), ERR_NONE);
	cr_assert_eq(count_indexed(), USERS);
	cr_assert_eq(raise_again(), ERR_STALE);
}

/* ---- standing ---- */

static enum err stand(bool binds, struct standing standing)
{
	return DIR_APPLY(&d, PROFILE_EDIT, profile_edit, .owner = jane,
			 .action = PROFILE_STANDING, .sets_identity = binds,
			 .standing = standing);
}

static unsigned holders(uint64_t identity, uint32_t stamp)
{
	struct directory_user user;

	return standing_holders(machine_ask(&d.m), identity, stamp, &user);
}

static void rename_jane(const char *to)
{
	cr_assert_eq(DIR_APPLY(&d, USER_RENAME, user_rename, .from = jane.name,
			       .to = slice_str(to), .id = jane.id),
		     ERR_NONE);
	jane.name = slice_str(to);
	dir_verify(&d);
}

static bool was_shown(void)
{
	struct standing standing;

	cr_assert(standing_find(machine_ask(&d.m), jane.id, &standing));
	return standing.was_shown;
}

Test(profile, a_standing_needs_its_level_and_the_bound_id)
{
	const struct standing seven = { .identity = 7, .stamp = 1 };

	cr_assert_eq(stand(true, seven), ERR_CANNOT);
	dir_raise_level(&d, feature_level(FEATURE_STANDINGS));
	cr_assert_eq(stand(false, seven), ERR_STALE);
	cr_assert_eq(stand(true, seven), ERR_NONE);
	cr_assert_eq(stand(true, (struct standing){ .identity = 9 }),
		     ERR_EXISTS);
	cr_assert(holders(7, 0) == 1 && holders(7, 1) == 1);
	cr_assert(holders(7, 2) == 0 && holders(9, 0) == 0);
	cr_assert_eq(DIR_APPLY(&d, PROFILE_EDIT, profile_edit, .owner = jane,
			       .action = PROFILE_SET, .sets_identity = true),
		     ERR_NONE);
	cr_assert_eq(holders(7, 0), 0);
	cr_assert_eq(stand(false, seven), ERR_STALE);
}

Test(profile, only_a_rename_to_the_successor_counts_as_shown)
{
	dir_raise_level(&d, feature_level(FEATURE_STANDINGS));
	cr_assert_eq(stand(true,
			   (struct standing){
				   .identity = 7,
				   .state = STANDING_RENAMED,
				   .was_shown = true,
				   .successor = SLICE_LIT("janet"),
			   }),
		     ERR_NONE);
	rename_jane("janet");
	cr_assert(was_shown());
	rename_jane("aside");
	cr_assert(!was_shown() && holders(7, 0) == 1);
}
