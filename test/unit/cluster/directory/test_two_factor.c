/*
 * The actions of PROFILE_EDIT for a second factor.
 */
#include <criterion/criterion.h>

#include "base/feature/feature.h"
#include "cluster/directory/accounts/profile.h"
#include "../dir.h"

#define SECRET SLICE_LIT("12345678901234567890")
#define FIRST_STEP 100
#define NOW_S 3000

static const struct sha256 recovery[2] = { { { 1 } }, { { 2 } } };

static struct dir d;
static struct script_owner jane;
static uint8_t sessions;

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

TestSuite(two_factor, .init = begin, .fini = end);

static enum err apply(struct directory_profile_edit edit)
{
	edit.owner = jane;
	cr_assert_eq(directory_profile_edit_encode(&edit, &d.m.body), ERR_NONE);
	return machine_apply(&d.m, DIRECTORY_PROFILE_EDIT, 1);
}

static struct credential new_session(void)
{
	return (struct credential){
		.hash = { { ++sessions } },
		.protocols = PROTOCOL_ACCOUNT,
		.key_version = dir_user_of(&d, "jane").keys.version,
	};
}

static uint64_t id_of(uint8_t number)
{
	return credential_id(&(struct sha256){ { number } });
}

static bool has_session(uint8_t number)
{
	struct credential row;

	return credential_find(machine_ask(&d.m), jane.id, id_of(number), &row);
}

static bool is_on(void)
{
	return two_factor_is_on(machine_ask(&d.m), jane.id);
}

static enum err add_session(void)
{
	return apply((struct directory_profile_edit){
		.action = PROFILE_ADD, .credential = new_session() });
}

static enum err turn_on(uint64_t session)
{
	return apply((struct directory_profile_edit){
		.action = PROFILE_FACTOR_ON,
		.session = session,
		.factor = { .secret = SECRET,
			    .recovery = slice_of(recovery, sizeof(recovery)),
			    .last_step = FIRST_STEP } });
}

static void enrol(void)
{
	dir_raise_level(&d, feature_level(FEATURE_TWO_FACTOR));
	cr_assert_eq(turn_on(0), ERR_NONE);
}

static enum err use(enum profile_action action, struct two_factor_code code)
{
	sha256(SECRET, &code.secret_hash);
	return apply((struct directory_profile_edit){
		.action = action, .code = code, .credential = new_session() });
}

/* The step 0 is a wrong code. */
static enum err log_in(uint64_t step, uint64_t now_s)
{
	return use(PROFILE_FACTOR_LOGIN,
		   (struct two_factor_code){ .verdict = step ? TWO_FACTOR_STEP
							     : TWO_FACTOR_WRONG,
					     .step = step,
					     .now_s = now_s });
}

static enum err recover(enum profile_action action, unsigned n)
{
	return use(action,
		   (struct two_factor_code){ .verdict = TWO_FACTOR_RECOVERY,
					     .recovery = recovery[n],
					     .now_s = NOW_S });
}

Test(two_factor, it_waits_for_its_level)
{
	dir_raise_level(&d, feature_level(FEATURE_TWO_FACTOR) - 1);
	cr_assert_eq(turn_on(0), ERR_CANNOT);
	cr_assert_not(is_on());
	cr_assert_eq(add_session(), ERR_NONE);
}

Test(two_factor, it_ends_other_sessions_and_refuses_one_under_way)
{
	dir_raise_level(&d, feature_level(FEATURE_TWO_FACTOR));
	cr_assert_eq(add_session(), ERR_NONE);
	cr_assert_eq(add_session(), ERR_NONE);
	cr_assert_eq(turn_on(id_of(2)), ERR_NONE);
	cr_assert(!has_session(1) && has_session(2));
	cr_assert_eq(add_session(), ERR_STALE);
	cr_assert_eq(turn_on(id_of(2)), ERR_EXISTS);
	cr_assert_eq(apply((struct directory_profile_edit){
			     .action = PROFILE_FACTOR_RESET }),
		     ERR_NONE);
	cr_assert(!is_on() && !has_session(2));
}

Test(two_factor, a_step_and_a_recovery_code_work_once)
{
	enrol();
	cr_assert_eq(log_in(FIRST_STEP, NOW_S), ERR_INUSE);
	cr_assert_eq(log_in(FIRST_STEP + 2, NOW_S), ERR_NONE);
	cr_assert(has_session(sessions));
	cr_assert_eq(log_in(FIRST_STEP + 2, NOW_S), ERR_INUSE);
	cr_assert_eq(log_in(FIRST_STEP + 1, NOW_S), ERR_INUSE);
	cr_assert_eq(recover(PROFILE_FACTOR_LOGIN, 0), ERR_NONE);
	cr_assert_eq(recover(PROFILE_FACTOR_LOGIN, 0), ERR_INUSE);
	cr_assert_not(has_session(sessions));
	cr_assert_eq(recover(PROFILE_FACTOR_OFF, 1), ERR_NONE);
	cr_assert_not(is_on());
	cr_assert_eq(log_in(FIRST_STEP + 3, NOW_S), ERR_NOTFOUND);
}

Test(two_factor, a_wrong_code_changes_nothing_but_the_count)
{
	const struct two_factor_code wrong = { .now_s = NOW_S };

	enrol();
	cr_assert_eq(use(PROFILE_FACTOR_LOGIN, wrong), ERR_NONE);
	cr_assert_not(has_session(sessions));
	cr_assert_eq(use(PROFILE_FACTOR_OFF, wrong), ERR_NONE);
	cr_assert_eq(use(PROFILE_FACTOR_RENEW, wrong), ERR_NONE);
	cr_assert_eq(recover(PROFILE_FACTOR_RENEW, 0), ERR_NONE);
	cr_assert_eq(recover(PROFILE_FACTOR_LOGIN, 1), ERR_INUSE);
}

Test(two_factor, a_verdict_for_another_secret_is_refused)
{
	enrol();
	cr_assert_eq(apply((struct directory_profile_edit){
			     .action = PROFILE_FACTOR_OFF,
			     .code = { .verdict = TWO_FACTOR_STEP,
				       .step = FIRST_STEP + 1 } }),
		     ERR_STALE);
}

Test(two_factor, wrong_codes_make_the_next_wait_ever_longer)
{
	uint64_t wait_s = TWO_FACTOR_WAIT_MIN_S;
	uint64_t now_s = NOW_S;

	enrol();
	for (unsigned i = 0; i < TWO_FACTOR_FREE_FAILURES; i++)
		cr_assert_eq(log_in(0, now_s), ERR_NONE);
	for (unsigned i = 0; i < 70; i++) {
		now_s += wait_s;
		cr_assert_eq(log_in(FIRST_STEP + 1, now_s - 1), ERR_LOCKED);
		cr_assert_eq(log_in(0, now_s - 1), ERR_LOCKED);
		cr_assert_eq(log_in(0, now_s), ERR_NONE);
		wait_s *= 2;
		if (wait_s > TWO_FACTOR_WAIT_MAX_S)
			wait_s = TWO_FACTOR_WAIT_MAX_S;
	}
	cr_assert_eq(recover(PROFILE_FACTOR_LOGIN, 0), ERR_NONE);
	cr_assert_eq(log_in(FIRST_STEP + 1, now_s), ERR_NONE);
}

Test(two_factor, it_outlasts_the_credentials_but_not_the_user)
{
	enrol();
	cr_assert_eq(apply((struct directory_profile_edit){
			     .action = PROFILE_REVOKE_ALL }),
		     ERR_NONE);
	cr_assert(is_on());
	dir_verify(&d);
	cr_assert_eq(DIR_APPLY(&d, USER_REMOVE, user_remove, .name = jane.name),
		     ERR_NONE);
	cr_assert_not(is_on());
}
