/*
 * The jobs that look at the old server for a user who lives here: the claim of
 * a migration, `migrate verify`, and the search before `backend remove`.
 *
 * The old server has mail that is not here. Whatever goes wrong, no job may
 * conclude that it has none.
 */
#include <criterion/criterion.h>
#include <string.h>

#include "site.h"

#define LATE "Subject: late\r\n\r\n"

static void migrate(struct site *site)
{
	site_next_user(site);
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_SWITCHED, "");
}

/* A user who was added here, and whose old INBOX is empty. */
static void add_namesake(struct site *site)
{
	site_next_user(site);
	site_add_user(site);
	site->server.folders[0].count = 0;
}

static void expect_alarm(struct site *site, enum site_job job)
{
	enum migrator_outcome outcome = site_run_with_mishap(site, job);

	cr_assert(outcome == MIGRATOR_DIFFERS || outcome == MIGRATOR_FAILED,
		  "mishap at %u: outcome %d", site->mishap_at, outcome);
}

/* ---- a mishap at each command ---- */

static void verify_once(struct site *site)
{
	expect_alarm(site, JOB_VERIFY);
}

static void search_once(struct site *site)
{
	expect_alarm(site, JOB_SEARCH);
}

static void migrate_again(struct site *site)
{
	expect_alarm(site, JOB_MIGRATE);
}

static void sweep_late_mail(const struct mishap *mishap)
{
	struct site *site = site_new();

	migrate(site);
	scripted_deliver(&site->server.folders[1], LATE);
	site_sweep(site, mishap, verify_once);
	site_sweep(site, mishap, search_once);
	site_sweep(site, mishap, migrate_again);
	site_free(&site);
}

SITE_SWEEPS(late_mail_survives, sweep_late_mail)

/* A plain NO to STATUS INBOX is how servers say that there is no such user. */
static void search_account(struct site *site)
{
	if (site->mishap->reply == REPLY_NO && site->mishap_at == 4)
		cr_assert_eq(site_run_with_mishap(site, JOB_SEARCH),
			     MIGRATOR_SAME);
	else
		expect_alarm(site, JOB_SEARCH);
}

static void sweep_account(const struct mishap *mishap)
{
	struct site *site = site_new();

	add_namesake(site);
	site_sweep(site, mishap, search_account);
	site_free(&site);
}

SITE_SWEEPS(old_account_survives, sweep_account)

/* ---- without mishaps ---- */

Test(old_copy, is_quiet_if_nothing_has_changed)
{
	struct site *site = site_new();

	migrate(site);
	(void)site_run(site, JOB_VERIFY);
	site_expect(site, MIGRATOR_SAME, "");
	cr_assert_eq(site->result.totals.messages, 5);
	(void)site_run(site, JOB_SEARCH);
	site_expect(site, MIGRATOR_SAME, "");
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_ALREADY_LOCAL, "");
	site_free(&site);
}

Test(old_copy, reports_late_mail)
{
	struct site *site = site_new();

	migrate(site);
	scripted_deliver(&site->server.folders[1], LATE);
	(void)site_run(site, JOB_VERIFY);
	site_expect(site, MIGRATOR_DIFFERS,
		    "UID 5: only on the old server, and never copied");
	(void)site_run(site, JOB_SEARCH);
	site_expect(site, MIGRATOR_DIFFERS, "");
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_FAILED, "has received mail on old");
	site_free(&site);
}

Test(old_copy, reports_a_new_uidvalidity)
{
	struct site *site = site_new();

	migrate(site);
	site->server.folders[1].uidvalidity++;
	(void)site_run(site, JOB_VERIFY);
	site_expect(site, MIGRATOR_DIFFERS, "UIDVALIDITY");
	(void)site_run(site, JOB_SEARCH);
	site_expect(site, MIGRATOR_DIFFERS, "");
	site_free(&site);
}

Test(old_copy, reports_a_changed_script)
{
	struct site *site = site_new();

	migrate(site);
	site->server.script = "discard;\r\n";
	(void)site_run(site, JOB_VERIFY);
	site_expect(site, MIGRATOR_DIFFERS, "Sieve scripts were changed");
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_FAILED, "its old copy has changed");
	site_free(&site);
}

Test(old_account, is_empty_only_if_all_folders_are)
{
	struct site *site = site_new();

	add_namesake(site);
	(void)site_run(site, JOB_SEARCH);
	site_expect(site, MIGRATOR_DIFFERS, "");
	site->server.folders[1].count = 0;
	(void)site_run(site, JOB_SEARCH);
	site_expect(site, MIGRATOR_SAME, "");
	site_free(&site);
}

static enum reply refuse_logins(struct site *site, const char *command)
{
	return strstr(command, "AUTHENTICATE") && site->count-- > 0
		       ? REPLY_NO
		       : REPLY_NORMAL;
}

Test(old_account, tells_an_unknown_user_from_a_wrong_proxy_password)
{
	struct site *site = site_new();

	add_namesake(site);
	(void)site_run(site, JOB_SEARCH);
	site->hook = refuse_logins;
	site->count = 1;
	(void)site_run(site, JOB_SEARCH);
	cr_assert_eq(site->search.refused, 1);
	cr_assert_eq(site->search.why.len, 0);
	site->count = 2;
	(void)site_run(site, JOB_SEARCH);
	site_expect(site, MIGRATOR_FAILED, OLD_ACCOUNT_PROXY_REFUSED);
	cr_assert_eq(site->search.refused, 0);
	site_free(&site);
}

Test(old_account, is_migrated_although_the_user_was_added_here)
{
	struct site *site = site_new();

	site_add_user(site);
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_SWITCHED, "");
	site_expect_copy(site);
	site_free(&site);
}

Test(old_account, is_merged_with_mail_here_only_on_request)
{
	struct site *site = site_new();

	site_add_user(site);
	rig_fill(site->rig, "user.user1", 1);
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_FAILED, "--merge");
	cr_assert(site_user_is_local(site));
	site->request.merge = true;
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_SWITCHED, "");
	cr_assert_eq(site->result.copied, 5);
	site_free(&site);
}

Test(old_account, is_only_assigned_on_request)
{
	struct site *site = site_new();

	site_add_user(site);
	site->request.assign_only = true;
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_ASSIGNED, "");
	cr_assert(!site_user_is_local(site));
	cr_assert_eq(site->result.copied, 0);
	site_free(&site);
}
