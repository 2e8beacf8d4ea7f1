/*
 * The choice among the servers of an account source, and ids with a time zone.
 */
#include <criterion/criterion.h>

#include "server/accounts/external/account_id.h"
#include "server/accounts/external/source_servers.h"

#define NONE 99

static struct source_servers servers = { .count = 2 };
static uint64_t now_ms = 1000;

static void tear_down(void)
{
	source_servers_fini(&servers);
}

TestSuite(sources, .fini = tear_down);

static unsigned choose(unsigned tried)
{
	unsigned server;

	return source_servers_choose(&servers, now_ms, 0, &tried, &server)
		       ? server
		       : NONE;
}

static bool note(unsigned server, enum source_result result)
{
	return source_server_note(&servers.at[server], now_ms, result, "why");
}

Test(sources, one_job_tries_a_failed_server_after_a_while)
{
	cr_assert_eq(choose(0), 0);
	cr_assert(note(0, SOURCE_TIMED_OUT));
	cr_assert_not(note(0, SOURCE_TIMED_OUT));
	cr_assert_eq(choose(0), 1);
	cr_assert_eq(choose(1 << 1), 0);
	cr_assert_eq(choose(3), NONE);
	now_ms += SOURCE_RETURN_MS;
	cr_assert_eq(choose(0), 0);
	cr_assert_eq(choose(0), 1);
	cr_assert(note(0, SOURCE_ANSWERED));
	cr_assert_eq(choose(0), 0);
}

Test(sources, all_fail_until_one_answers)
{
	for (unsigned i = 0; i < 2 * SOURCE_FAILURES_MAX; i++) {
		cr_assert_not(
			source_servers_all_fail(&servers, SOURCE_FAILURES_MAX));
		(void)note(i % 2, SOURCE_FAILED);
	}
	cr_assert(source_servers_all_fail(&servers, SOURCE_FAILURES_MAX));
	cr_assert_eq(choose(0), 0);
	(void)note(1, SOURCE_ANSWERED);
	cr_assert_not(source_servers_all_fail(&servers, 1));
}

/* MariaDB blocks a host after 100 of them. */
Test(sources, broken_handshakes_stay_few_for_twelve_hours)
{
	unsigned tries = 0;

	for (; now_ms < 12 * 3600000ull; now_ms += 100)
		if (choose(1 << 1) == 0) {
			tries++;
			for (unsigned lane = 0; lane < 8; lane++)
				(void)note(0, SOURCE_PENALISED);
			(void)note(0, SOURCE_ANSWERED); /* an open connection */
		}
	cr_assert(tries > 48 && tries < 64, "%u", tries);
	cr_assert(source_servers_choose(&servers, now_ms, 1, &(unsigned){ 2 },
					&tries));
	source_server_end_pause(&servers.at[0]);
	cr_assert_eq(choose(0), 0);
}

static bool respells(const char *shown, const char *bound)
{
	struct buf id = { 0 };
	bool found = account_id_respell(
		slice_str(shown), external_identity(slice_str(bound)), &id);

	cr_assert(!found || slice_eq(buf_slice(&id), slice_str(bound)));
	buf_fini(&id);
	return found;
}

Test(sources, only_the_same_instant_is_the_same_id)
{
	const char *utc = "2024-02-29 23:30:00+00";

	cr_assert(respells("2024-03-01 00:30:00+01", utc));
	cr_assert(respells(utc, "2024-02-29 20:00:00-03:30"));
	cr_assert(respells(utc, "2024-03-01 13:30:00+14"));
	cr_assert_not(respells("2024-02-29 23:30:00+01", utc));
	cr_assert_not(respells("2024-03-01 00:30:00.5+01", utc));
	cr_assert_not(respells("2024-03-01 00:30:00", "2024-02-29 23:30:00"));
	cr_assert_not(respells("2024-03-01 00:30:00+01 x", utc));
	cr_assert_not(respells("", utc));
}

Test(sources, an_id_matches_what_another_session_has_printed)
{
	const char *id = "2024-05-06 07:08:09.25+00";

	cr_assert(respells(id, "2024-05-06 09:08:09.25"));
	cr_assert(respells(id, "06.05.2024 09:08:09.25 CEST"));
	cr_assert(respells(id, "05/06/2024 12:53:09.25 +0545"));
	cr_assert(respells(id, "Mon May 06 03:08:09.25 2024 EDT"));
	cr_assert(respells("2024-05-06 07:08:09", "06/05/2024 07:08:09"));
	cr_assert(respells("2024-05-06", "05-06-2024"));
	cr_assert_not(respells(id, "06.05.2024 09:08:09.25 CET"));
	cr_assert_not(respells("2024-05-06 07:08:09", "06.05.2024 08:08:09"));
}
