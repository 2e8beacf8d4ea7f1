/*
 * `murderctl backup`: adds a snapshot of the running cluster. A round is
 *
 *   ask the cluster -> open the archive -> passes -> add the snapshot
 *
 * With --every the rounds repeat until a signal ends them. The archive stays
 * open in between.
 */
#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/text/units.h"
#include "backup/bucket/read_back.h"
#include "backup/dates.h"
#include "cmd/backup/findings.h"
#include "backup/heal.h"
#include "backup/moment.h"
#include "backup/owner.h"
#include "cmd/backup/take/take_pass.h"
#include "cmd/ctl_command.h"
#include "io/clock.h"
#include "io/s3/s3.h"
#include "node/core/trust/copy_settings.h"

#define PERIOD_MIN_MS 1000
#define PERIOD_MAX_MS (24 * HOUR_MS)
#define RETRY_MAX_MS 60000 /* after a round without a snapshot */
#define DONE_MS HOUR_MS    /* "backup.done" goes into the audit log */
#define STOP_GRACE_S 10    /* for a request that hangs */
#define ELECTION_MS 3000   /* --every waits so long for a group's leader */
#define SLEEP_SLICE_MS 500 /* a signal may come just before poll */

struct command {
	struct backup backup;
	struct ctl *ctl;
	const struct ctl_invocation *line;
	uint64_t period_ms; /* 0: one round */
	bool json;
	bool takes_over; /* until the first snapshot */
	bool is_refused; /* the archive cannot be opened, or is not ours */
	bool is_open;
	bool has_noted_secrets;
	uint64_t done_ms;  /* by the monotonic clock: "backup.done" is due */
	json_t *last_info; /* of the cluster that `backup` has read */
	json_t *down;      /* groups that it has stopped waiting for */
	json_t *finding;   /* of `verify`, that the archive has been told */
	json_t *damage;    /* the last line of report_damage */
	struct read_back read_back;

	/* of this round */
	bool starts_again;  /* without a group that has turned out to be down */
	bool is_in_use;     /* the archive */
	bool continues;     /* it builds on what the last round has in memory */
	bool was_not_added; /* the archive has refused the snapshot */
	json_t *info;
	json_t *owner; /* the keys of owner_admit */
	uint64_t began_ms;
	json_t *summary; /* NULL: no snapshot was added */
};

static uint64_t now_ms(void)
{
	return clock_mono_ms(io_clock());
}

/* ---- the archive ---- */

/*
 * Finds what the new snapshot can build on. A copy that was made during a
 * backup can have the last snapshot without all its packs; its inventory then
 * has neither. False: the bucket has failed.
 */
static bool read_last(struct backup *backup, const json_t *info, bool resumes)
{
	struct archive *archive = &backup->archive;
	size_t count = json_array_size(archive->snapshots);
	struct tree_list trees = { 0 };
	json_t *summary;
	json_t *root;

	if (count == 0) {
		backup_forget(backup);
		return true;
	}
	summary = archive_peek(archive, archive_name(archive, count - 1));
	root = archive_root(archive, archive_name(archive, count - 1), &trees);
	if (!root && archive->ledger && archive->storage->failed) {
		json_decref(summary);
		return false;
	}
	backup_build_on(backup, root, &trees);
	if (summary && !root)
		archive->complete = false;
	if (!archive->complete)
		(void)tell("warning: the backup is incomplete; this run stores "
			   "again what the cluster still has");
	if (!archive->complete || !archive->last_listed ||
	    !json_equal(json_object_get(root, "cluster"),
			json_object_get(info, "cluster")) ||
	    field_number(summary, "era") != field_number(info, "era"))
		backup_forget(backup);
	else if (resumes)
		backup_resume(backup, root, summary, info);
	json_decref(summary);
	json_decref(root);
	return true;
}

/* `info` may be NULL. */
static bool is_same_cluster(const json_t *info, const json_t *other)
{
	return json_equal(json_object_get(info, "cluster"),
			  json_object_get(other, "cluster")) &&
	       field_number(info, "era") == field_number(other, "era");
}

/* murderd must not go on claiming a snapshot that has been lost. */
static void report_restorable(const struct command *command, uint64_t time_ms)
{
	if (command->period_ms == 0 || !command->json)
		return;
	printf("{\"restorable_ms\":%" PRIu64 "}\n", time_ms);
	(void)fflush(stdout);
}

/* An empty text ends the daemon's trouble. */
static void report_damage(struct command *command)
{
	struct archive *archive = &command->backup.archive;
	struct buf text = { 0 };
	json_t *line;

	if (command->period_ms == 0 || !command->json || !archive->ledger)
		return;
	archive_describe_damage(archive, &text);
	line = FIELDS("damage", buf_slice(&text));
	if (!json_equal(line, command->damage)) {
		ctl_print_json(line);
		(void)fflush(stdout);
	}
	json_decref(command->damage);
	command->damage = line;
	buf_fini(&text);
}

/* That `verify` may have had no right to mark the packs. */
static void heed_finding(struct command *command)
{
	struct archive *archive = &command->backup.archive;
	json_t *finding = json_object_get(command->info, "damaged");
	const json_t *item;
	bool good = true;

	if (!finding || json_equal(finding, command->finding))
		return;
	FIELD_EACH (json_object_get(finding, "packs"), item)
		if (json_is_string(item) &&
		    !strchr(json_string_value(item), '/'))
			good = good &&
			       heal_set_mark(archive, json_string_value(item),
					     true);
	json_decref(command->finding);
	command->finding = good ? json_incref(finding) : NULL;
	archive_distrust(archive);
}

/* Mail that is not in the base is read again, and the backup may have it. */
static bool needs_all_indexes(struct backup *backup)
{
	struct archive *archive = &backup->archive;
	size_t count = json_array_size(archive->snapshots);
	json_t *summary;
	bool needs;

	if (count == 0 || backup->trees.count == 0)
		return true;
	summary = archive_peek(archive, archive_name(archive, count - 1));
	needs = field_number(summary, "lost") > 0 ||
		field_number(summary, "deferred") > 0 ||
		field_number(summary, "unread") > 0;
	json_decref(summary);
	return needs;
}

static bool use_archive(struct command *command)
{
	struct archive *archive = &command->backup.archive;
	const struct ctl_invocation *line = command->line;
	bool is_first = !command->is_open;
	bool same = false;
	bool is_ready;

	if (command->is_open) {
		heed_finding(command);
		is_ready = archive_resume(archive, &same);
	} else {
		is_ready = command->is_open =
			archive_open(archive, command->ctl, line->args[0], line,
				     ARCHIVE_ADD);
	}
	if (!is_ready) {
		if (archive->is_absent)
			report_restorable(command, 0);
		if (!command->is_open)
			archive_close(archive);
		return false;
	}
	command->is_in_use = true;
	if (is_first) {
		heed_finding(command);
		archive->is_distrusted = false; /* it has just been read */
	}
	command->backup.stores_feed =
		command->period_ms > 0 && archive->is_layered;
	if (!is_same_cluster(command->last_info, command->info)) {
		backup_forget(&command->backup);
		same = false;
	}
	command->continues = same;
	json_decref(command->last_info);
	command->last_info = json_incref(command->info);
	archive->lists_documents = true;
	if (!owner_admit(archive, command->info, command->takes_over,
			 &command->owner))
		return false;
	if (!command->continues) {
		heal_begin(command->ctl, archive);
		if (!read_last(&command->backup, command->info, is_first))
			return false;
		report_restorable(command, archive_restorable_ms(archive));
	}
	report_damage(command);
	return !archive->ledger || !needs_all_indexes(&command->backup) ||
	       archive_read_all(archive);
}

static bool leaves_secrets_out(const struct backup *backup)
{
	return !backup->archive.cipher &&
	       (backup->cluster_has_secrets ||
		json_object_get(backup->kinds, "two_factor"));
}

static json_t *summary_of(struct command *command)
{
	struct backup *backup = &command->backup;
	struct blobs *blobs = backup->taker.blobs;
	json_t *summary = json_pack("{s:o}", "root",
				    backup_store_root(backup, command->info));

	json_object_set(summary, "index",
			json_object_get(command->info, "index"));
	json_object_update(summary, command->owner);
	field_set(summary, "feed", backup_feed(backup, command->info));
	field_set_number(summary, "users", backup->users);
	field_set_number(summary, "mailboxes", backup->mailboxes);
	field_set_number(summary, "messages", backup->messages);
	field_set_number(summary, "lost", backup->lost);
	field_mark(summary, "has_erasures",
		   json_object_get(backup->kinds, "erasure") != NULL);
	field_set(summary, "settled",
		  json_boolean(!backup->missed && backup->unread == 0 &&
			       backup->deferred == 0));
	if (command->period_ms > 0)
		field_set_number(summary, "listed", backup->listings);
	if (backup->deferred > 0)
		field_set_number(summary, "deferred", backup->deferred);
	if (backup->unread > 0)
		field_set_number(summary, "unread", backup->unread);
	field_mark(summary, "without_secrets", leaves_secrets_out(backup));
	if (blobs_seal(blobs))
		field_set_number(summary, "written", blobs->written);
	return summary;
}

static bool add_snapshot(struct command *command)
{
	struct archive *archive = &command->backup.archive;
	json_t *summary = summary_of(command);
	struct buf name = { 0 };
	bool good;

	moment_name(dates_of_new(archive, command->info, command->began_ms,
				 summary),
		    &name);
	good = archive_add(archive, buf_cstr(&name), summary);
	/* The file is only a hint, and has an entry for every blob. */
	if (good && !command->continues)
		archive_update_lookup(archive, true);
	if (good) {
		command->summary = json_copy(summary);
		field_set(command->summary, "snapshot", buf_cstr(&name));
		json_object_del(command->summary, "root");
		json_object_del(command->summary, "index");
		json_object_del(command->summary, "feed");
	}
	command->was_not_added = !good;
	json_decref(summary);
	buf_fini(&name);
	return good;
}

/* ---- a round ---- */

static bool has_group(const json_t *groups, const json_t *group)
{
	const json_t *other;

	FIELD_EACH (groups, other)
		if (json_equal(other, group))
			return true;
	return false;
}

/* For requests_escape: is the failure that of a group without a leader? */
static bool finds_group_down(void *arg)
{
	struct command *command = arg;
	json_t *group;
	json_t *info;

	if (request(command->ctl, "backup.info", json_object(), &info))
		return false;
	FIELD_EACH (json_object_get(info, "leaderless"), group)
		if (!has_group(command->down, group)) {
			json_array_append(command->down, group);
			command->starts_again = true;
		}
	json_decref(info);
	return command->starts_again;
}

/* They count as halted for as long as they have no leader. */
static void pass_over_down_groups(struct command *command)
{
	const json_t *leaderless = json_object_get(command->info, "leaderless");
	json_t *down = command->down;

	for (size_t n = json_array_size(down); n-- > 0;)
		if (!has_group(leaderless, json_array_get(down, n)))
			json_array_remove(down, n);
	json_array_extend(json_object_get(command->info, "halted"), down);
}

static bool ask_cluster(struct command *command)
{
	if (!request_info(
		    command->ctl,
		    FIELDS("address", findings_address(command->line->args[0])),
		    &command->info))
		return false;
	pass_over_down_groups(command);
	command->began_ms = dates_now_ms(command->info);
	if (json_object_get(command->info, "restoring"))
		return tell("the restore of snapshot %s has not finished; run "
			    "`murderctl restore` again first",
			    field_string(command->info, "restoring"));
	return true;
}

static bool read_cluster(struct command *command)
{
	bool is_sealed;
	enum err err;

	requests_escape =
		(struct requests_escape){ finds_group_down, command,
					  command->period_ms > 0 ? ELECTION_MS
								 : UINT64_MAX };
	err = backup_take(&command->backup, command->info);
	requests_escape.fn = NULL;
	command->starts_again &= err != ERR_NONE;
	if (!err)
		return true;
	is_sealed = blobs_seal(command->backup.taker.blobs);
	if (requests_stopped || command->starts_again)
		return false;
	/* A refusal, as on a witness, has the advice. */
	if (err == ERR_DENIED || command->period_ms > 0)
		return tell("no snapshot was made");
	return tell("the backup is incomplete; run it again to %s",
		    is_sealed ? "continue"
			      : "continue, once the files can be written");
}

/* A drill that takes the backups over has become the real cluster. */
static bool end_drill(struct command *command)
{
	if (command->takes_over && json_object_get(command->info, "copy_of") &&
	    request(command->ctl, "restore.records",
		    json_pack("{s:[{s:s, s:s, s:s}], s:b}", "records", "kind",
			      "setting", "name", COPY_SETTING_OF, "value", "",
			      "overwrite", 1),
		    NULL))
		return false;
	command->takes_over = false;
	return true;
}

static void note_shortfall(struct ctl *ctl, const struct backup *backup)
{
	if (backup->unread > 0)
		ctl_shortfall(ctl,
			      "the snapshot is incomplete: %" PRIu64
			      " mailbox(es) "
			      "are in a group that is down, and have "
			      "at most the mail of the last snapshot; see "
			      "`murderctl status`",
			      backup->unread);
	if (backup->lost > 0)
		ctl_shortfall(ctl,
			      "the snapshot lacks %" PRIu64 " unreadable "
			      "message(s); see `murderctl status`",
			      backup->lost);
	if (backup->deferred > 0)
		ctl_shortfall(ctl,
			      "the snapshot lacks %" PRIu64 " old message(s), "
			      "as the object store does not answer; a later "
			      "one will add them",
			      backup->deferred);
	if (backup->missed)
		ctl_shortfall(
			ctl,
			"the snapshot may be incomplete: messages were being "
			"moved all the time, and one that was moved during "
			"each of %d passes is missing; run the backup again",
			BACKUP_PASSES_MAX);
}

/* That is the content of such a backup, and so no shortfall. */
static void note_secrets(struct command *command)
{
	if (command->has_noted_secrets ||
	    !field_flag(command->summary, "without_secrets"))
		return;
	command->has_noted_secrets = true;
	ctl_end_progress(command->ctl);
	(void)tell("note: a backup without a key leaves out the secrets of "
		   "two-factor login, the passwords of foreign backends and "
		   "DKIM keys, so a restore returns those locked or replaced; "
		   "to keep them, begin a new backup with --key-file");
}

static void note_done(struct command *command)
{
	if (json_equal(command->finding,
		       json_object_get(command->info, "damaged")) &&
	    !field_flag(command->finding, "is_partial") &&
	    !request(
		    command->ctl, "backup.verified",
		    FIELDS("address", findings_address(command->line->args[0])),
		    NULL)) {
		json_decref(command->finding);
		command->finding = NULL;
	}
	if (now_ms() < command->done_ms)
		return;
	if (request(command->ctl, "backup.done",
		    FIELDS("time", command->began_ms / 1000), NULL))
		(void)tell("warning: the snapshot is complete, but monitoring "
			   "does not know of it");
	else
		command->done_ms = now_ms() + DONE_MS;
}

static void report(const struct command *command, const json_t *summary)
{
	ctl_end_progress(command->ctl);
	if (command->json)
		ctl_print_marked(command->ctl, summary);
	else if (json_object_get(summary, "snapshot"))
		ctl_show(summary, "snapshot {snapshot}: " TELL_COUNTS
				  "; wrote {size:written}\n");
}

/* True: it has added a complete snapshot. */
static bool try_round(struct command *command)
{
	bool is_complete;

	command->starts_again = false;
	if (!ask_cluster(command))
		return false;
	command->is_refused = !use_archive(command);
	if (command->is_refused || !read_cluster(command) ||
	    !add_snapshot(command))
		return false;
	note_secrets(command);
	note_shortfall(command->ctl, &command->backup);
	if (command->period_ms == 0)
		report(command, command->summary);
	is_complete = ctl_conclude(command->ctl, CTL_DONE) == CTL_DONE;
	if (!end_drill(command) || !is_complete)
		return false;
	note_done(command);
	return true;
}

static void end_round(struct command *command, bool complete)
{
	struct archive *archive = &command->backup.archive;

	if (complete && !command->continues)
		heal_finish(command->ctl, archive);
	if (command->is_in_use && command->period_ms > 0)
		archive_rest(archive);
	command->is_in_use = command->was_not_added = false;
	json_decref(command->info);
	json_decref(command->owner);
	json_decref(command->summary);
	command->info = command->owner = command->summary = NULL;
	command->began_ms = 0;
}

static bool take_round(struct command *command)
{
	bool complete = try_round(command);

	while (command->starts_again) {
		end_round(command, false);
		complete = try_round(command);
	}
	return complete;
}

/* ---- --every ---- */

static void on_signal(int number unused_arg)
{
	requests_stopped = 1;
	alarm(STOP_GRACE_S);
}

static void catch_signals(void)
{
	const struct sigaction action = { .sa_handler = on_signal,
					  .sa_flags = SA_RESTART };

	(void)sigaction(SIGTERM, &action, NULL);
	(void)sigaction(SIGINT, &action, NULL);
}

static void sleep_until(uint64_t due_ms)
{
	for (uint64_t at_ms = now_ms(); !requests_stopped && at_ms < due_ms;
	     at_ms = now_ms())
		(void)poll(NULL, 0,
			   due_ms - at_ms < SLEEP_SLICE_MS
				   ? (int)(due_ms - at_ms)
				   : SLEEP_SLICE_MS);
}

/* It reads some even if the next round is due, or it might never finish. */
static void read_indexes_until(struct command *command, uint64_t due_ms)
{
	while (command->is_open && !requests_stopped &&
	       archive_read_more(&command->backup.archive) && now_ms() < due_ms)
		continue;
}

/* Likewise. */
static void read_back_until(struct command *command, uint64_t due_ms)
{
	while (command->is_open && !requests_stopped &&
	       read_back_one(&command->read_back, &command->backup.archive) &&
	       now_ms() < due_ms)
		continue;
}

static void report_round(const struct command *command, bool complete)
{
	json_t *line = FIELDS("complete", complete);

	field_set_number(line, "began_ms", command->began_ms);
	json_object_update(line, command->summary);
	report(command, line);
	json_decref(line);
}

/* An archive that cannot be used in the first round is a wrong argument. */
static bool repeat_rounds(struct command *command)
{
	uint64_t pause_before_ms = command->period_ms;

	catch_signals();
	command->ctl->json = false; /* failures go to standard error */
	if (command->json)
		tell_start_beats();
	for (bool first = true; !requests_stopped; first = false) {
		uint64_t start_ms = now_ms();
		uint64_t pause_ms = command->period_ms;
		bool complete = take_round(command);

		if (!command->summary && pause_ms > RETRY_MAX_MS)
			pause_ms = RETRY_MAX_MS;
		/* A prune may have interfered. */
		if (command->was_not_added && pause_before_ms > 0)
			pause_ms = 0;
		pause_before_ms = pause_ms;
		if (command->summary || !requests_stopped)
			report_round(command, complete);
		(void)fflush(stdout);
		end_round(command, complete);
		if (first && command->is_refused)
			return false;
		if (TUNED(backup_reads_indexes, 1))
			read_indexes_until(command, start_ms + pause_ms);
		read_back_until(command, start_ms + pause_ms);
		sleep_until(start_ms + pause_ms);
		/* The daemon may have restarted. The next request finds out. */
		if (ctl_reconnect(command->ctl))
			admin_client_close(&command->ctl->client);
	}
	return true;
}

static bool read_period(struct command *command)
{
	const char *text = command->line->options[OPT_EVERY];

	if (text &&
	    (units_duration(slice_str(text), &command->period_ms) ||
	     command->period_ms < TUNED(backup_period_min_ms, PERIOD_MIN_MS) ||
	     command->period_ms > PERIOD_MAX_MS))
		return tell("--every \"%s\": give a time from 1s to 1d, such "
			    "as 60s",
			    text);
	return true;
}

static enum ctl_status probe(struct ctl *ctl, const struct ctl_invocation *line)
{
	struct archive archive;
	bool good;

	if (!s3_is_url(line->args[0]) || line->options[OPT_EVERY] ||
	    line->options[OPT_TAKE_OVER])
		return ctl_misuse(
			"--probe needs a bucket's address, and excludes "
			"--every and --take-over");
	good = archive_open(&archive, ctl, line->args[0], line, ARCHIVE_PROBE);
	archive_close(&archive);
	if (good)
		puts(ctl->json ? "{}" : "the backup can be read and written");
	return good ? CTL_DONE : CTL_NOT_DONE;
}

enum ctl_status ctl_run_backup(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	struct command command = {
		.ctl = ctl,
		.line = line,
		.json = ctl->json,
		.takes_over = line->options[OPT_TAKE_OVER] != NULL,
	};
	bool good;

	if (line->options[OPT_PROBE])
		return probe(ctl, line);
	if (!read_period(&command))
		return CTL_USAGE;
	backup_init(&command.backup, ctl);
	command.down = json_array();
	command.backup.recheck.period_ms = command.period_ms;
	command.backup.taker.may_defer = command.period_ms > 0;
	if (command.period_ms > 0) {
		good = repeat_rounds(&command);
	} else {
		good = take_round(&command);
		end_round(&command, good);
	}
	if (command.is_open)
		archive_close(&command.backup.archive);
	backup_fini(&command.backup);
	read_back_fini(&command.read_back);
	json_decref(command.down);
	json_decref(command.damage);
	json_decref(command.finding);
	json_decref(command.last_info);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
