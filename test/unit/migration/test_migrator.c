/*
 * The migration of a user from a scripted old server.
 */
#include <criterion/criterion.h>
#include <string.h>

#include "base/fault.h"
#include "server/migration/migrate/migrator_impl.h"
#include "site.h"

#define FETCH_BODIES "BODY.PEEK[]"
#define LARGE_BYTES 900000

/* Failures that are tried again, and the first one. */
#define LOSSES 6
#define REFUSALS 9

static bool begins_pass(const char *command)
{
	return strcmp(command, "LIST \"\" \"*\"") == 0;
}

static void expect_switch(struct site *site)
{
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_SWITCHED, "");
	site_expect_copy(site);
}

/* The old server still serves the user, and the next run succeeds. */
static void expect_failure(struct site *site, const char *why)
{
	site_expect(site, MIGRATOR_FAILED, why);
	cr_assert(!site_user_is_local(site) && !site_user_is_held(site),
		  "mishap at %u", site->mishap_at);
	site->hook = NULL;
	expect_switch(site);
}

/* ---- a mishap at each command ---- */

static void migrate_once(struct site *site)
{
	bool stopped = site->mishap->stops && site->mishap_at > 0;

	site_next_user(site);
	if (site_run_with_mishap(site, JOB_MIGRATE) == MIGRATOR_SWITCHED &&
	    !stopped)
		site_expect_copy(site);
	else
		expect_failure(site, stopped ? SITE_STOPPED : "");
}

static void sweep(const struct mishap *mishap)
{
	struct site *site = site_new();

	site_sweep(site, mishap, migrate_once);
	site_free(&site);
}

SITE_SWEEPS(migration_survives, sweep)

/* ---- the copy ---- */

Test(migrator, copies_mail_flags_and_scripts)
{
	struct site *site = site_new();
	struct talk reader;

	expect_switch(site);
	cr_assert_eq(site->result.copied, 5);
	cr_assert_eq(site->result.totals.folders, 2);
	cr_assert_eq(site->result.totals.losses, 0);
	reader = talk_imap(site->rig, SCRIPTED_READER);
	talk_say(&reader, "e EXAMINE \"Other Users/user1/Sent\"\r\n");
	talk_until(&reader, "e OK", NULL);
	talk_say(&reader, "s UID SEARCH SEEN\r\n");
	cr_assert(talk_until(&reader, "s OK", "* SEARCH 4\r"));
	talk_logout(&reader);
	site_free(&site);
}

Test(migrator, logs_in_as_the_proxy_user)
{
	struct site *site = site_new();

	site->request.password = SLICE_NONE;
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_FAILED, "the user has no password here");
	site->request.no_password = true;
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_SWITCHED, "");
	cr_assert_eq(site->result.totals.messages, 5);
	cr_assert_eq(site->result.copied, 0, "the first run has staged them");
	site_free(&site);
}

Test(migrator, a_dry_run_stores_nothing)
{
	struct site *site = site_new();

	site->request.dry_run = true;
	(void)site_run(site, JOB_MIGRATE);
	site_expect(site, MIGRATOR_WOULD_SWITCH, "");
	cr_assert_eq(site->result.totals.messages, 5);
	site->request.dry_run = false;
	expect_switch(site);
	cr_assert_eq(site->result.copied, 5);
	site_free(&site);
}

static enum reply cut_first_fetch(struct site *site, const char *command)
{
	return strstr(command, FETCH_BODIES) && site->count++ == 0
		       ? REPLY_HALF
		       : REPLY_NORMAL;
}

Test(migrator, drops_a_large_literal_that_is_cut_off)
{
	struct site *site = site_new();
	struct buf text = { 0 };

	buf_add_str(&text, "Subject: large\r\n\r\n");
	while (text.len < LARGE_BYTES)
		buf_printf(&text, "%0900zu\r\n", text.len);
	scripted_deliver(&site->server.folders[0], buf_cstr(&text));
	site->hook = cut_first_fetch;
	expect_switch(site);
	buf_fini(&text);
	site_free(&site);
}

/* ---- the old server changes ---- */

static enum reply deliver_under_hold(struct site *site, const char *command)
{
	if (begins_pass(command) && site_user_is_held(site) &&
	    site->count++ == 0)
		scripted_deliver(&site->server.folders[0], "A: late\r\n\r\n");
	return REPLY_NORMAL;
}

Test(migrator, copies_mail_that_arrives_before_the_last_pass)
{
	struct site *site = site_new();

	site->hook = deliver_under_hold;
	expect_switch(site);
	cr_assert_eq(site->result.copied, 6);
	site_free(&site);
}

/* The UIDs and sizes stay, so only the UIDVALIDITY shows the change. */
static enum reply replace_inbox(struct site *site, const char *command)
{
	struct scripted_folder *inbox = &site->server.folders[0];

	if (site->commands >= site->count && inbox->uidvalidity == 100 &&
	    !strstr(command, "FETCH") &&
	    (!site_user_is_held(site) || begins_pass(command))) {
		inbox->uidvalidity++;
		inbox->messages[0].text = "Subject: new\r\n\r\nother\r\n";
	}
	return REPLY_NORMAL;
}

Test(migrator, follows_a_new_uidvalidity_at_each_command)
{
	struct site *site = site_new();
	unsigned at = 0;

	expect_switch(site);
	do {
		site_next_user(site);
		site->hook = replace_inbox;
		site->count = ++at;
		expect_switch(site);
	} while (site->server.folders[0].uidvalidity != 100);
	cr_assert_gt(at, 20);
	site_free(&site);
}

static enum reply keep_changing(struct site *site, const char *command)
{
	struct scripted_message *message = site->server.folders[0].messages;

	if (begins_pass(command) && site_user_is_held(site))
		message->seen = !message->seen;
	return REPLY_NORMAL;
}

Test(migrator, gives_up_if_the_hold_stops_no_changes)
{
	struct site *site = site_new();

	site->hook = keep_changing;
	(void)site_run(site, JOB_MIGRATE);
	expect_failure(site, "keeps changing during the hold");
	site_free(&site);
}

/* ---- failures that last ---- */

static enum reply always_hang_up(struct site *site, const char *command)
{
	site->count += begins_pass(command);
	return begins_pass(command) ? REPLY_HANG_UP : REPLY_NORMAL;
}

Test(migrator, gives_up_a_server_that_always_hangs_up)
{
	struct site *site = site_new();

	site->hook = always_hang_up;
	(void)site_run(site, JOB_MIGRATE);
	cr_assert_eq(site->count, LOSSES);
	expect_failure(site, "lost the connection to old 6 times");
	site_free(&site);
}

static enum reply always_busy(struct site *site, const char *command)
{
	if (!strstr(command, FETCH_BODIES))
		return REPLY_NORMAL;
	site->count++;
	return REPLY_BUSY;
}

Test(migrator, accepts_no_loss_from_a_busy_server)
{
	struct site *site = site_new();

	site->hook = always_busy;
	site->request.accept_loss = true;
	(void)site_run(site, JOB_MIGRATE);
	cr_assert_eq(site->count, REFUSALS);
	expect_failure(site, "temporarily unavailable");
	site_free(&site);
}

static enum reply refuse_bodies(struct site *site unused_arg,
				const char *command)
{
	return strstr(command, FETCH_BODIES) ? REPLY_NO : REPLY_NORMAL;
}

Test(migrator, does_not_switch_without_a_message)
{
	struct site *site = site_new();

	site->hook = refuse_bodies;
	(void)site_run(site, JOB_MIGRATE);
	expect_failure(site, "not everything can be copied");
	site_free(&site);
}

static enum reply refuse_scripts(struct site *site unused_arg,
				 const char *command)
{
	return strstr(command, "LISTSCRIPTS") ? REPLY_NO : REPLY_NORMAL;
}

Test(migrator, does_not_switch_without_the_scripts)
{
	struct site *site = site_new();

	site->hook = refuse_scripts;
	(void)site_run(site, JOB_MIGRATE);
	expect_failure(site, "cannot read the Sieve scripts");
	site_free(&site);
}

#ifdef ENABLE_FAULTS
static enum reply fall_silent(struct site *site, const char *command)
{
	bool silent = strstr(command, FETCH_BODIES) && site->count++ == 0;

	/* The time is read when a command is sent, which follows this one. */
	if (strstr(command, "RFC822.SIZE") && site->count == 0)
		fault_set_tune("migrate_pause_ms=1,migrate_silence_ms=50");
	if (silent)
		fault_set_tune("migrate_pause_ms=1");
	return silent ? REPLY_NONE : REPLY_NORMAL;
}

Test(migrator, connects_again_after_silence)
{
	struct site *site = site_new();

	site->hook = fall_silent;
	expect_switch(site);
	site_free(&site);
}
#endif

/* ---- the cluster interferes ---- */

static enum reply abort_migration(struct site *site, const char *command)
{
	if (strstr(command, FETCH_BODIES) && site->count++ == 0)
		rig_admin(site->rig, "{\"v\":1,\"cmd\":\"migrate.abort\","
				     "\"args\":{\"name\":\"user1\"}}\n");
	return REPLY_NORMAL;
}

Test(migrator, ends_when_it_is_aborted)
{
	struct site *site = site_new();

	site->hook = abort_migration;
	(void)site_run(site, JOB_MIGRATE);
	expect_failure(site, "cannot store m");
	site_free(&site);
}

/* As the writer does, which exists together with the core. */
static void fail_to_store(struct site *site)
{
	struct migrator *migrator = site->running;

	if (migrator->pull)
		migrator_store_failed(migrator, ERR_UNAVAILABLE, "the test");
}

static enum reply lose_majority(struct site *site,
				const char *command unused_arg)
{
	if (site->commands == site->count)
		site_call(site, fail_to_store);
	return REPLY_NORMAL;
}

Test(migrator, begins_again_after_a_storage_failure_at_each_command)
{
	struct site *site = site_new();
	unsigned repeated = 0;
	unsigned commands;

	expect_switch(site);
	commands = site->commands;
	for (unsigned at = 1; at <= commands; at++) {
		site_next_user(site);
		site->hook = lose_majority;
		site->count = at;
		expect_switch(site);
		repeated += site->commands > commands;
	}
	cr_assert_gt(repeated, commands / 2);
	site_free(&site);
}

static struct stall wal_stall;

static void stop_once_proposed(struct site *site)
{
	if (!rig_has_proposed(site->rig))
		return;
	site->watch = NULL;
	site_stop(site);
	stall_end(&wal_stall);
}

static enum reply stall_wal(struct site *site, const char *command unused_arg)
{
	if (site->commands == site->count) {
		rig_stall_wal(site->rig, &wal_stall);
		site->watch = stop_once_proposed;
	}
	return REPLY_NORMAL;
}

Test(migrator, stops_during_the_proposal_after_each_command)
{
	struct site *site = site_new();
	unsigned commands;

	expect_switch(site);
	site_next_user(site);
	expect_switch(site);
	commands = site->commands;
	for (unsigned at = 1; at <= commands; at++) {
		site_next_user(site);
		site->hook = stall_wal;
		site->count = at;
		(void)site_run(site, JOB_MIGRATE);
		expect_failure(site, SITE_STOPPED);
	}
	site_free(&site);
}
