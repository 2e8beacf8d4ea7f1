/*
 * Guessers and rightful users at the throttle, on a clock of their own.
 */
#include "auth/throttle.h"

#include <stdio.h>

#include <criterion/criterion.h>

#define PER_USER 10
#define PER_ADDRESS 30
#define START_MS 1000

static struct throttle *given(unsigned per_user, unsigned per_address)
{
	const struct throttle_config config = { per_user, per_address };

	return throttle_new(&config, SLICE_LIT("secret"));
}

static uint64_t wait_ms(struct throttle *throttle, uint64_t now_ms,
			const char *address, const char *user)
{
	const struct throttle_attempt attempt = { slice_str(address),
						  slice_str(user), NULL };

	return throttle_wait_ms(throttle, now_ms, &attempt);
}

/* A wrong password; 1 if the client learns that, now or at its turn. */
static unsigned guess(struct throttle *throttle, uint64_t now_ms,
		      const char *address, const char *user)
{
	const struct throttle_attempt attempt = { slice_str(address),
						  slice_str(user), NULL };

	if (throttle_wait_ms(throttle, now_ms, &attempt) == THROTTLE_REFUSED)
		return 0;
	(void)throttle_failed(throttle, now_ms, &attempt);
	return 1;
}

static void log_in(struct throttle *throttle, uint64_t now_ms,
		   const char *address, const char *user)
{
	const struct throttle_attempt attempt = { slice_str(address),
						  slice_str(user), NULL };

	cr_assert_eq(throttle_wait_ms(throttle, now_ms, &attempt), 0);
	throttle_succeeded(throttle, now_ms, &attempt);
}

Test(throttle, a_login_on_any_node_makes_its_address_known)
{
	struct throttle *here = given(PER_USER, PER_ADDRESS);
	struct throttle *there = given(PER_USER, PER_ADDRESS);
	struct buf notes;

	log_in(there, START_MS, "a", "jane");
	guess(there, START_MS, "b", "jane");
	notes = throttle_take_notes(there);
	throttle_merge(here, START_MS, buf_slice(&notes));
	cr_expect(throttle_knows_address(here, START_MS, SLICE_LIT("a")));
	cr_expect_not(throttle_knows_address(here, START_MS, SLICE_LIT("b")));
	cr_expect_not(throttle_knows_address(here, START_MS + THROTTLE_KNOWN_MS,
					     SLICE_LIT("a")));
	buf_fini(&notes);
	throttle_free(&here);
	throttle_free(&there);
}

Test(throttle, attempts_above_the_limit_take_turns_and_then_are_refused)
{
	struct throttle *throttle = given(PER_USER, PER_ADDRESS);

	for (unsigned i = 0; i < PER_USER; i++) {
		cr_assert_eq(wait_ms(throttle, START_MS, "a", "jane"), 0);
		guess(throttle, START_MS, "a", i % 2 ? "jane" : "JANE");
	}
	for (unsigned i = 1; i <= 3; i++)
		cr_assert_eq(wait_ms(throttle, START_MS, "a", "jane"),
			     i * THROTTLE_USER_MS);
	cr_assert_eq(wait_ms(throttle, START_MS, "a", "jane"),
		     THROTTLE_REFUSED);
	log_in(throttle, START_MS, "a", "john");
	log_in(throttle, START_MS, "b", "jane");
	log_in(throttle, START_MS + 60000, "a", "jane");
	throttle_free(&throttle);
}

Test(throttle, an_hour_of_guessing_gives_about_one_guess_a_minute)
{
	struct throttle *throttle = given(PER_USER, PER_ADDRESS);
	unsigned guesses = 0;

	for (uint64_t ms = 0; ms < 3600 * 1000; ms += 500)
		guesses += guess(throttle, START_MS + ms, "a", "jane");
	cr_assert_gt(guesses, 60);
	cr_assert_lt(guesses, 110);
	throttle_free(&throttle);
}

Test(throttle, an_address_that_tries_many_users_is_slowed_except_known_users)
{
	struct throttle *throttle = given(PER_USER, PER_ADDRESS);
	unsigned guesses = 0;
	char user[16];

	log_in(throttle, START_MS, "office", "jane");
	for (unsigned i = 0; i < 1000; i++) {
		snprintf(user, sizeof(user), "u%u", i);
		guesses += guess(throttle, START_MS, "office", user);
	}
	cr_assert_eq(guesses,
		     PER_ADDRESS + THROTTLE_WAIT_MAX_MS / THROTTLE_ADDRESS_MS);
	log_in(throttle, START_MS, "office", "jane");
	log_in(throttle, START_MS, "home", "u1");
	throttle_free(&throttle);
}

Test(throttle, many_addresses_get_few_guesses_each_and_lock_no_user_out)
{
	struct throttle *throttle = given(PER_USER, PER_ADDRESS);
	unsigned guesses = 0;
	char address[16];

	log_in(throttle, START_MS, "home", "jane");
	for (unsigned i = 0; i < 200; i++) {
		snprintf(address, sizeof(address), "bot%u", i);
		for (unsigned k = 0; k < 20; k++)
			guesses += guess(throttle, START_MS, address, "jane");
	}
	cr_assert_lt(guesses, 200 * 2 + 40);
	log_in(throttle, START_MS, "hotel", "jane");
	guess(throttle, START_MS, "home", "jane"); /* a typing error */
	log_in(throttle, START_MS, "home", "jane");
	throttle_free(&throttle);
}

Test(throttle, a_trusted_address_never_waits_but_its_failures_get_slow)
{
	const struct throttle_attempt webmail = { .user = SLICE_LIT("jane") };
	struct throttle *throttle = given(PER_USER, PER_ADDRESS);

	for (unsigned i = 0; i < PER_USER * THROTTLE_ATTACK_FACTOR; i++)
		cr_assert_eq(throttle_failed(throttle, START_MS, &webmail), 0);
	cr_assert_eq(throttle_failed(throttle, START_MS, &webmail),
		     THROTTLE_USER_MS);
	log_in(throttle, START_MS, "", "jane");
	throttle_free(&throttle);
}

Test(throttle, limits_of_zero_turn_it_off)
{
	struct throttle *throttle = given(0, 0);

	for (unsigned i = 0; i < 100; i++)
		guess(throttle, START_MS, "a", "jane");
	log_in(throttle, START_MS, "a", "jane");
	throttle_free(&throttle);
}

/* As guess(), from the address "a". Returns the wait. */
static uint64_t offer(struct throttle *throttle, uint64_t now_ms,
		      const struct throttle_password *password)
{
	const struct throttle_attempt attempt = { SLICE_LIT("a"),
						  password->user, password };
	uint64_t ms = throttle_wait_ms(throttle, now_ms, &attempt);

	if (ms != THROTTLE_REFUSED)
		(void)throttle_failed(throttle, now_ms, &attempt);
	return ms;
}

static bool is_repeat(struct throttle *throttle, uint64_t now_ms,
		      const struct throttle_password *password)
{
	const struct throttle_attempt attempt = { .password = password };

	return throttle_is_repeat(throttle, now_ms, &attempt);
}

static struct throttle_password old_password(void)
{
	return (struct throttle_password){ .user = SLICE_LIT("jane"),
					   .text = SLICE_LIT("old") };
}

Test(throttle, a_repeat_is_of_one_user_and_version_and_for_a_limited_time)
{
	struct throttle *throttle = given(PER_USER, PER_ADDRESS);
	struct throttle_password old = old_password();
	struct throttle_password other = old;
	uint64_t now_ms = START_MS;

	for (unsigned i = 0; i < 100; i++)
		cr_assert_eq(offer(throttle, now_ms, &old), 0);
	other.user = SLICE_LIT("john");
	cr_assert_not(is_repeat(throttle, now_ms, &other));
	other = old;
	other.version++;
	cr_assert_not(is_repeat(throttle, now_ms, &other));
	for (unsigned i = 0; i < 10; i++) {
		now_ms += THROTTLE_WRONG_MS / 2;
		throttle_rekey(throttle, now_ms, random_secure());
		cr_assert(is_repeat(throttle, now_ms, &old));
		cr_assert_eq(offer(throttle, now_ms, &old), 0);
	}
	cr_assert_not(is_repeat(throttle, now_ms + THROTTLE_WRONG_MS, &old));
	throttle_free(&throttle);
}

Test(throttle, a_throttled_client_cannot_tell_a_repeat_from_a_guess)
{
	struct throttle *throttle = given(PER_USER, PER_ADDRESS);
	struct throttle_password old = old_password();

	cr_assert_eq(offer(throttle, START_MS, &old), 0);
	while (guess(throttle, START_MS, "a", "jane"))
		continue;
	cr_assert_eq(offer(throttle, START_MS, &old), THROTTLE_REFUSED);
	throttle_free(&throttle);
}

Test(throttle, costly_repeats_hold_back_only_each_other_at_all_nodes)
{
	struct throttle *here = given(PER_USER, PER_ADDRESS);
	struct throttle *there = given(PER_USER, PER_ADDRESS);
	struct throttle_password old = old_password();
	unsigned checked = 0;
	struct buf notes;

	throttle_rekey(here, START_MS, random_secure());
	throttle_rekey(there, START_MS, random_secure());
	old.is_costly = true;
	for (unsigned i = 0; i < 100; i++)
		checked += offer(there, START_MS, &old) != THROTTLE_REFUSED;
	cr_assert_leq(checked,
		      1 + PER_USER + THROTTLE_WAIT_MAX_MS / THROTTLE_USER_MS);
	notes = throttle_take_notes(there);
	throttle_merge(here, START_MS, buf_slice(&notes));
	cr_assert_eq(offer(here, START_MS, &old), THROTTLE_REFUSED);
	log_in(here, START_MS, "a", "jane");
	log_in(there, START_MS, "a", "jane");
	buf_fini(&notes);
	throttle_free(&here);
	throttle_free(&there);
}
