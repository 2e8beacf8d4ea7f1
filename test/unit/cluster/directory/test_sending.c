/*
 * SENDING: the counts of each hour, and the SMTP clients of a user.
 */
#include <criterion/criterion.h>

#include "../dir.h"
#include "cluster/directory/accounts/sending.h"

#define JANE SLICE_LIT("jane")
#define HOUR 1000

static struct dir d;

static void begin(void)
{
	dir_open(&d);
	(void)dir_group(&d, 1);
	dir_raise_level(&d, 27);
	cr_assert_eq(dir_user(&d, "jane", 0), ERR_NONE);
	d.m.now_ms = HOUR * SENDING_HOUR_MS;
}

static void end(void)
{
	dir_verify(&d);
	dir_close(&d);
}

TestSuite(sending, .init = begin, .fini = end);

static enum err apply(const struct directory_sending *command)
{
	cr_assert_eq(directory_sending_encode(command, &d.m.body), ERR_NONE);
	return machine_apply(&d.m, DIRECTORY_SENDING, 1);
}

static enum err count(enum sending_class class)
{
	return apply(&(struct directory_sending){ .action = SENDING_COUNT,
						  .name = JANE,
						  .class = class,
						  .limit = 2 });
}

static enum err log_in(uint8_t number, uint32_t key_version)
{
	return apply(
		&(struct directory_sending){ .action = SENDING_LOGIN,
					     .name = JANE,
					     .id = dir_user_of(&d, "jane").id,
					     .key_version = key_version,
					     .client = { { number } } });
}

static bool is_fenced(uint8_t number, uint64_t later_s)
{
	uint64_t id = dir_user_of(&d, "jane").id;

	return sending_is_fenced(machine_ask(&d.m), id,
				 (struct smtp_client){ { number } },
				 d.m.now_ms / 1000 + later_s);
}

static void set(uint8_t fields, bool locked)
{
	const struct directory_user_set command = { .name = JANE,
						    .fields = fields,
						    .locked = locked };

	cr_assert_eq(directory_user_set_encode(&command, &d.m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d.m, DIRECTORY_USER_SET, 1), ERR_NONE);
}

Test(sending, each_hour_counts_anew_and_old_ones_go)
{
	cr_assert_eq(count(SENDING_OWN), ERR_NONE);
	cr_assert_not(sending_has_reached(machine_payload(&d.m)));
	cr_assert_eq(count(SENDING_OWN), ERR_NONE);
	cr_assert(sending_has_reached(machine_payload(&d.m)));
	cr_assert_eq(count(SENDING_OWN), ERR_LIMIT);
	cr_assert_eq(count(SENDING_AUTOMATIC), ERR_NONE);
	d.m.now_ms += SENDING_HOUR_MS;
	cr_assert_eq(count(SENDING_OWN), ERR_NONE);
	cr_assert_eq(sending_count_rows(machine_ask(&d.m)), 3);
	d.m.now_ms += 2 * SENDING_HOUR_MS;
	cr_assert_eq(count(SENDING_OWN), ERR_NONE);
	cr_assert_eq(sending_count_rows(machine_ask(&d.m)), 1);
}

Test(sending, only_a_current_login_admits_a_client)
{
	uint32_t version;

	cr_assert_not(is_fenced(0, 0));
	set(DIRECTORY_USER_KEYS, false);
	version = dir_user_of(&d, "jane").keys.version;
	set(DIRECTORY_USER_KEYS, false);
	cr_assert_eq(log_in(0, version), ERR_STALE);
	cr_assert(is_fenced(0, 0) && !is_fenced(0, SMTP_FENCE_S + 1));
	for (uint8_t i = 0; i <= SMTP_CLIENTS_MAX; i++)
		cr_assert_eq(log_in(i, version + 1), ERR_NONE);
	cr_assert(is_fenced(0, 0) && !is_fenced(1, 0));
	set(DIRECTORY_USER_LOCKED, true);
	cr_assert_eq(log_in(1, version + 1), ERR_STALE);
	cr_assert(is_fenced(1, 0));
}
