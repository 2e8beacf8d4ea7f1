/*
 * `murderctl restore`: brings back a cluster, a user or a mailbox.
 *
 *   choose -> check all that is needed -> settings -> users -> mail -> the rest
 *
 * All users come before any mail, so that aliases are whole and each reader's
 * \Seen has an owner.
 */
#include "cmd/backup/restore/restore.h"

#include <inttypes.h>

#include "base/digest.h"
#include "base/fault.h"
#include "base/text/units.h"
#include "backup/dates.h"
#include "backup/moment.h"
#include "cmd/backup/restore/restore_choice.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "io/clock.h"
#include "node/core/trust/copy_settings.h"
#include "node/settings/expire_settings.h"

/* Of the records in one request; far below ADMIN_LINE_MAX. */
#define REQUEST_BYTES (256 * 1024)

static enum archive_use use_of(const struct choice *choice, bool dry)
{
	if (choice_is_partial(choice))
		return ARCHIVE_PICK;
	return choice->merge || dry ? ARCHIVE_READ : ARCHIVE_RESTORE;
}

/* ---- is the cluster ready? ---- */

static bool knows_kinds(const struct restore *restore, const json_t *info)
{
	FIELD_EACH_KEY (json_object_get(restore->root, "kinds"), it)
		if (!field_lists(info, "kinds", json_object_iter_key(it)))
			return tell("the snapshot has records of the kind "
				    "\"%s\", which this release does not know; "
				    "nothing was changed",
				    json_object_iter_key(it));
	return true;
}

static bool cluster_is_ready(struct restore *restore)
{
	const json_t *info = restore->info;
	bool good = true;
	const char *restoring = field_string(info, "restoring");

	if (restore->whole && *restoring &&
	    strcmp(restoring, restore->snapshot) != 0)
		good = tell("the restore of snapshot %s has not finished; "
			    "continue it with --at %s, or add this one with "
			    "--merge",
			    restoring, restoring);
	else if (restore->whole && !*restoring && field_flag(info, "has_users"))
		good = tell("the cluster has users; nothing was changed. "
			    "Restore one with --user, or add all that is "
			    "missing with --merge");
	restore->began_ms = dates_now_ms(info);
	return good && knows_kinds(restore, info);
}

/* ---- records ---- */

bool restore_is_refusal(enum err err)
{
	return err == ERR_EXISTS || err == ERR_NOTFOUND || err == ERR_INVALID ||
	       err == ERR_LIMIT || err == ERR_CANNOT || err == ERR_GONE ||
	       err == ERR_NONEXISTENT_PARENT;
}

/* One user or mailbox that the cluster refuses must not keep the others away.
 */
enum err restore_pass_refusal(struct restore *restore, enum err err)
{
	if (!restore_is_refusal(err))
		return err;
	restore->refused++;
	return ERR_NONE;
}

void restore_note_loss(struct restore *restore, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	ctl_end_progress(restore->ctl);
	(void)tell("not restored: %s", buf_cstr(&text));
	field_append(restore->losses, json_string(buf_cstr(&text)));
	buf_fini(&text);
}

void restore_note_plan(struct restore *restore, json_t *item)
{
	ctl_end_progress(restore->ctl);
	if (restore->ctl->json)
		json_array_append(restore->plan, item);
	else
		ctl_show(item, "would {if has:user}add the user {user}"
			       "{elif exists}add {#messages|message|messages} "
			       "to {mailbox}"
			       "{else}create {mailbox} with "
			       "{#messages|message|messages}{end}\n");
	json_decref(item);
}

/* A merge may also be the restore of a lost site, or complete one. */
static bool restores_site(const struct restore *restore)
{
	return restore->everybody && restore_is_foreign(restore) &&
	       (!json_object_get(restore->info, "origin") ||
		field_is(restore->site, "lacks", "mail"));
}

bool restore_is_only_data(const struct restore *restore)
{
	return !restore->whole && !restore->with_credentials &&
	       (restore->was_removed || !restores_site(restore));
}

/* Takes over the records. */
static enum err send_records(struct restore *restore, json_t *records,
			     bool overwrite)
{
	json_t *args = json_pack(
		"{s:o, s:b, s:s, s:O*}", "records", records, "overwrite",
		overwrite, "cluster", field_string(restore->root, "cluster"),
		"index", json_object_get(restore->summary, "index"));
	uint64_t time_ms;
	json_t *losses;
	json_t *result;
	enum err err;

	if (moment_of_name(restore->snapshot, &time_ms))
		field_set_number(args, "time_ms", time_ms);
	field_mark(args, "with_credentials", restore->with_credentials);
	field_mark(args, "only_data", restore_is_only_data(restore));
	err = request(restore->ctl, "restore.records", args, &result);
	losses = json_object_get(result, "not_restored");
	FIELD_EACH_KEY (losses, it)
		restore_note_loss(restore, "%s", json_object_iter_key(it));
	json_decref(result);
	return err;
}

/* The flag marks a folder's approval. The server's entry needs none. */
static bool starts_expiry(const json_t *record)
{
	uint64_t age_ms;

	return field_flag(record, "starts_expiry") ||
	       (strcmp(field_string(record, "kind"), "annotation") == 0 &&
		strcmp(field_string(record, "name"), EXPIRE_ENTRY) == 0 &&
		!json_object_get(record, "mailbox") &&
		expire_parse_entry(slice_str(field_string(record, "value")),
				   &age_ms) &&
		age_ms != 0);
}

/* In a cluster that is in use, it would also remove mail that is there. */
static bool skips_expiry(const struct restore *restore, const json_t *record)
{
	if (restore->whole || !starts_expiry(record))
		return false;
	(void)tell("warning: the expiry of %s is left as it is; to apply the "
		   "snapshot's, set the annotation expire to %s",
		   json_object_get(record, "mailbox")
			   ? field_string(record, "mailbox")
			   : "the server",
		   field_string(record, "value"));
	return true;
}

enum err restore_records(struct restore *restore, json_t *records,
			 bool overwrite)
{
	size_t count = restore->dry ? 0 : json_array_size(records);
	enum err err = ERR_NONE;

	for (size_t at = 0; !err && at < count;) {
		json_t *part = json_array();

		for (size_t bytes = 0; at < count && bytes < REQUEST_BYTES;) {
			json_t *record = json_array_get(records, at++);

			if (skips_expiry(restore, record))
				continue;
			bytes += json_dumpb(record, NULL, 0, JSON_COMPACT);
			json_array_append(part, record);
		}
		if (json_array_size(part) > 0)
			err = send_records(restore, part, overwrite);
		else
			json_decref(part);
	}
	json_decref(records);
	return err;
}

enum err restore_setting(struct restore *restore, const char *name,
			 const char *value)
{
	return restore_records(restore,
			       json_pack("[{s:s, s:s, s:s}]", "kind", "setting",
					 "name", name, "value", value),
			       true);
}

/* "before" or "after". */
static enum err restore_part(struct restore *restore, const char *part)
{
	const json_t *hash;

	FIELD_EACH (json_object_get(restore->root, part), hash) {
		json_t *records = blobs_get(&restore->archive.blobs, hash);
		enum err err;

		restore->lacks_records |= !records;
		err = restore_records(restore, records, restore->whole);
		if (restore_pass_refusal(restore, err))
			return err;
	}
	return ERR_NONE;
}

/* ---- trees ---- */

static enum err restore_tree(struct restore *restore,
			     const struct choice *choice, const json_t *tree)
{
	json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		enum err err;

		if (!choice_includes(choice, record))
			continue;
		restore_fill_unread(restore, tree, record);
		if (json_object_get(record, "held"))
			err = restore_held(restore, tree, record);
		else if (restore->to)
			err = restore_to_target(restore, tree, record,
						choice->mailbox);
		else
			err = restore_mailbox(restore, tree, record);
		if (restore_pass_refusal(restore, err))
			return err;
	}
	return ERR_NONE;
}

static enum err restore_trees(struct restore *restore,
			      const struct choice *choice, bool mail)
{
	for (size_t i = 0; i < choice->count; i++) {
		json_t *tree;
		enum err err;

		if (restore_is_erased(restore, choice->trees[i].id)) {
			if (!mail)
				restore_tell_erased(restore, &choice->trees[i],
						    "left out");
			continue;
		}
		tree = archive_tree(&restore->archive, &choice->trees[i]);
		err = restore_follow_user(restore, tree,
					  !mail && !choice_is_partial(choice));
		restore->lacks_records |= !tree;
		/* Whoever names a folder gets it under that name. */
		if (!err && mail && !restore->whole && !restore->to &&
		    !choice->mailbox)
			err = restore_follow_folders(restore, tree);
		if (!err && mail)
			err = restore_tree(restore, choice, tree);
		else if (!err && json_object_get(tree, "user"))
			err = restore_account(restore, tree,
					      choice->mailbox || restore->to);
		restore_twins_forget(restore);
		restore->was_removed = false;
		json_decref(tree);
		if (choice_is_partial(choice)
			    ? err
			    : restore_pass_refusal(restore, err))
			return err;
		err = mail ? restore_await_after(restore, &choice->trees[i])
			   : ERR_NONE;
		if (err)
			return err;
		if (mail)
			CRASH_POINT("restore_tree_done");
		else
			CRASH_POINT("restore_user_done");
	}
	return ERR_NONE;
}

/* ---- the command ---- */

/* Before anything that could be sent has arrived. */
static enum err begin_drill(struct restore *restore)
{
	enum err err = restore_setting(restore, COPY_SETTING_OUTBOUND,
				       COPY_OUTBOUND_OFF);

	return err ? err
		   : restore_setting(restore, COPY_SETTING_OF,
				     field_string(restore->root, "cluster"));
}

static enum err restore_chosen(struct restore *restore,
			       const struct choice *choice)
{
	bool all = !choice_is_partial(choice);
	enum err err = ERR_NONE;

	if (restore->drill)
		err = begin_drill(restore);
	if (!err)
		err = restore_pass_refusal(restore,
					   restore_send_erasures(restore));
	if (!err)
		err = restore_site_begin(restore);
	if (!err && restore->whole)
		err = restore_setting(restore, BACKUP_SETTING_RESTORING,
				      restore->snapshot);
	if (!err)
		err = restore_await_all(restore);
	/* The site keeps its defaults, also if it recorded no level. */
	if (!err && restore->whole)
		err = restore_setting(restore, BACKUP_SETTING_CREATED, "");
	if (!err && all)
		err = restore_part(restore, "before");
	if (!err)
		err = restore_trees(restore, choice, false);
	if (!err)
		err = restore_await_mail(restore);
	if (!err)
		err = restore_trees(restore, choice, true);
	if (err || !all)
		return err;
	err = restore_part(restore, "after");
	if (!err)
		err = restore_site_end(restore, choice->damaged);
	if (!err)
		err = restore_await_end(restore);
	return err ? err
		   : restore_setting(restore, BACKUP_SETTING_RESTORING, "");
}

/*
 * Status reports the restore until one of the same user and mailbox has ended.
 * That of a whole cluster has its own setting, and so has that of a user who
 * is awaited.
 */
static enum err restore_marked(struct restore *restore,
			       const struct choice *choice)
{
	struct restore_user_setting user =
		restore_user_setting_of(buf_slice(&restore->owner));
	struct buf name = { 0 };
	struct buf text = { 0 };
	enum err err;

	if (restore->whole)
		return restore_chosen(restore, choice);
	buf_add_str(&text, restore->snapshot);
	if (choice->user)
		buf_printf(&text, " --user %s", choice->user);
	if (choice->folder)
		buf_printf(&text, " --mailbox %s", choice->folder);
	if (choice->subfolders)
		buf_add_str(&text, " --subfolders");
	if (restore->to)
		buf_printf(&text, " --to %s", restore->to);
	if (!choice_is_partial(choice))
		buf_add_str(&text, " --merge");
	buf_printf(
		&name, BACKUP_SETTING_RESTORING ".%016" PRIx64,
		xxh3(slice_from(buf_slice(&text), strlen(restore->snapshot))));
	err = restore_setting(restore,
			      restore->adds_owner ? user.name : buf_cstr(&name),
			      buf_cstr(&text));
	if (!err)
		err = restore_chosen(restore, choice);
	if (!err && restore->owner.len > 0)
		err = restore_setting(restore, user.name, "");
	if (!err)
		err = restore_setting(restore, buf_cstr(&name), "");
	buf_fini(&name);
	buf_fini(&text);
	return err;
}

static uint64_t snapshot_ms(const struct restore *restore)
{
	uint64_t time_ms = 0;

	(void)moment_of_name(restore->snapshot, &time_ms);
	return time_ms;
}

static const char restored[] =
	" from snapshot {snapshot}: " TELL_COUNTS
	"{if new_uids} ({#new_uids} with new UIDs){end}"
	"{if repaired}; repaired {#repaired|damaged message|damaged messages}"
	"{end}\n";

static const char unchanged[] = "nothing of snapshot {snapshot} is missing; "
				"--at chooses an earlier one\n";

static void report(const struct restore *restore)
{
	uint64_t changes = restore->users + restore->mailboxes +
			   restore->repaired + restore->refused;
	json_t *result = FIELDS(
		"snapshot", restore->snapshot, "time",
		snapshot_ms(restore) / 1000, "users", restore->users,
		"mailboxes", restore->mailboxes, "messages", restore->messages,
		"repaired", restore->repaired, "new_uids", restore->renumbered,
		"new_uidvalidity", restore->renewed, "refused",
		restore->refused, "not_restored", json_incref(restore->losses));

	if (restore->dry)
		json_object_set(result, "plan", restore->plan);
	ctl_end_progress(restore->ctl);
	if (!restore->ctl->json && changes > 0)
		fputs(restore->dry ? "would restore" : "restored", stdout);
	ctl_show_result(restore->ctl, result,
			changes > 0 ? restored : unchanged);
	json_decref(result);
}

/* A restore that is refused here does not count as unfinished. */
static bool owner_is_ready(struct restore *restore, const struct choice *choice)
{
	json_t *tree = archive_tree(&restore->archive, choice->trees);
	json_t *person = NULL;
	enum err err;

	/* The chosen mailbox gets today's name with its tree. */
	json_array_append(json_object_get(tree, "mailboxes"), choice->mailbox);
	err = restore_follow_user(restore, tree, true);
	if (!err && json_object_get(tree, "user"))
		err = choice->mailbox || restore->to
			      ? restore_account(restore, tree,
						true) /* checks */
			      : restore_person(restore,
					       field_number(tree, "id"),
					       &person);
	if (person) {
		buf_add_str(&restore->owner, field_string(person, "name"));
		restore->adds_owner = !field_flag(person, "exists");
	}
	if (!err && restore->to)
		err = restore_find_target(restore, tree,
					  choice->mailbox != NULL);
	json_decref(tree);
	return !err;
}

static bool end_dry_run(const struct restore *restore,
			const struct choice *choice)
{
	if (choice->err)
		return tell("the dry run is incomplete; nothing was changed");
	if (restore->refused > 0 || choice->damaged ||
	    json_array_size(restore->losses) > restore->harmless ||
	    json_is_false(json_object_get(restore->summary, "settled")))
		ctl_shortfall(
			restore->ctl,
			"the restore would be incomplete, as shown above; "
			"nothing was changed");
	report(restore);
	return true;
}

static void note_shortfall(const struct restore *restore,
			   const struct choice *choice)
{
	struct ctl *ctl = restore->ctl;

	if (restore->refused > 0)
		ctl_shortfall(
			ctl,
			"what is named above was not restored; remove the "
			"cause and repeat the command%s",
			restore->whole ? " with --merge" : "");
	if (restore->unreadable > 0)
		ctl_shortfall(ctl,
			      "the messages named above stay unreadable; try "
			      "`murderctl repair --from` with another backup");
	if (json_array_size(restore->losses) > restore->harmless)
		ctl_shortfall(ctl,
			      "the restore has ended without what is listed as "
			      "\"not restored\"; set that up again if needed");
	if (field_number(restore->summary, "unread") > 0)
		ctl_shortfall(
			ctl, "the snapshot is restored, but it lacks the newer "
			     "mail of a group that was down during the backup");
	else if (field_number(restore->summary, "deferred") > 0)
		ctl_shortfall(
			ctl,
			"the snapshot is restored, but it lacks old mail "
			"of an object store that was down during the backup");
	else if (json_is_false(json_object_get(restore->summary, "settled")))
		ctl_shortfall(
			ctl,
			"the snapshot is restored, but it may lack "
			"messages that were being moved during the backup");
	if (choice->damaged)
		ctl_shortfall(ctl, "what is damaged was left out");
}

/* The snapshots in between may have been pruned or lost. */
static void print_chosen_time(const struct restore *restore, const char *at)
{
	uint64_t time_ms = snapshot_ms(restore);
	struct buf text = { 0 };
	uint64_t asked_ms;

	moment_format(time_ms, &text);
	if (moment_parse(at, clock_wall_ms(io_clock()), &asked_ms) &&
	    asked_ms >= time_ms + 1000) {
		buf_add_str(&text, ", ");
		units_format_duration(asked_ms - time_ms, &text);
		buf_add_str(&text, " before the time given with --at");
	}
	printf("snapshot %s has the state of %s\n", restore->snapshot,
	       buf_cstr(&text));
	(void)fflush(stdout);
	buf_fini(&text);
}

static bool choose_snapshot(struct restore *restore, const char *at)
{
	if (!request_info(restore->ctl, json_object(), &restore->info))
		return false;
	restore->snapshot = restore_choose_snapshot(restore, at);
	if (!restore->snapshot)
		return false;
	if (at && !restore->ctl->json)
		print_chosen_time(restore, at);
	restore->summary = archive_peek(&restore->archive, restore->snapshot);
	if (archive_is_misdated(&restore->archive, restore->snapshot))
		(void)tell("warning: snapshot %s was stored at another time "
			   "than its name says; see `murderctl backup list`",
			   restore->snapshot);
	if (restore->whole && json_object_get(restore->summary, "follows"))
		(void)tell(
			"warning: snapshot %s is of a cluster that was itself "
			"restored or copied lately; if that was a test, "
			"choose an earlier one with --at",
			restore->snapshot);
	return true;
}

static bool run(struct restore *restore, struct choice *choice, const char *at)
{
	if (!choose_snapshot(restore, at))
		return false;
	restore->root = archive_root(&restore->archive, restore->snapshot,
				     &restore->trees);
	if (!restore->root)
		return tell("the backup is damaged or incomplete; nothing was "
			    "changed. Use another copy, or an earlier snapshot "
			    "(--at)");
	tree_list_sort(&restore->trees);
	restore_people_init(restore);
	/* Reading the backup may take hours, so it looks again after that. */
	if (!cluster_is_ready(restore) || !restore_find_erased(restore) ||
	    !restore_old_site_is_silent(restore) ||
	    !choice_make(restore, choice) ||
	    !restore_old_site_is_silent(restore))
		return false;
	if (!archive_is_complete(&restore->archive, restore->snapshot))
		(void)tell("warning: snapshot %s may lack messages; --at "
			   "chooses an earlier one",
			   restore->snapshot);
	if (restore->to && restore_why_no_target(choice->mailbox))
		return tell("%s is %s; leave out --to", choice->folder,
			    restore_why_no_target(choice->mailbox));
	if (choice_is_partial(choice) && !owner_is_ready(restore, choice))
		return tell("nothing was changed");
	choice->err = restore_marked(restore, choice);
	if (restore->dry)
		return end_dry_run(restore, choice);
	if (restore_is_refusal(choice->err))
		return tell("the restore is incomplete; remove the cause above "
			    "and run it again");
	if (choice->err)
		return tell("the restore is incomplete; run it again to "
			    "continue");
	note_shortfall(restore, choice);
	report(restore);
	return true;
}

static bool options_agree(const struct restore *restore,
			  const struct choice *choice, const char *at)
{
	uint64_t time_ms;

	if (at && !moment_parse(at, 0, &time_ms))
		return tell("--at \"%s\": give a time such as 2026-12-24, "
			    "\"2026-12-24 18:00\" or 2d, or a snapshot's name",
			    at);
	if ((restore->into || restore->to) && !choice->user)
		return tell("%s needs --user",
			    restore->into ? "--into" : "--to");
	if (choice->subfolders && !choice->folder)
		return tell("--subfolders needs --mailbox");
	if (restore->drill && restore->takes_over)
		return tell("--drill excludes --take-over");
	if ((restore->drill || restore->takes_over) && !restore->whole)
		return tell("%s is for the restore of a whole, new cluster",
			    restore->drill ? "--drill" : "--take-over");
	return true;
}

enum ctl_status ctl_run_restore(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	struct choice choice = {
		.user = line->options[OPT_USER],
		.folder = line->options[OPT_RESTORE_MAILBOX],
		.subfolders = line->options[OPT_RESTORE_TREE] != NULL,
		.merge = line->options[OPT_MERGE] != NULL,
	};
	struct restore restore = {
		.ctl = ctl,
		.skips_damaged = line->options[OPT_SKIP_DAMAGED] != NULL,
		.with_credentials = line->options[OPT_WITH_CREDENTIALS] != NULL,
		.into = line->options[OPT_RESTORE_INTO],
		.to = line->options[OPT_RESTORE_TO],
		.erasures_from = line->options[OPT_ERASURES_FROM],
		.dry = line->options[OPT_DRY_RUN] != NULL,
		.drill = line->options[OPT_DRILL] != NULL,
		.takes_over = line->options[OPT_RESTORE_TAKE_OVER] != NULL,
		.everybody = !choice_is_partial(&choice),
		.whole = !choice_is_partial(&choice) && !choice.merge,
		.progress.ctl = ctl,
	};
	const char *at = line->options[OPT_AT];
	bool good;

	if (!options_agree(&restore, &choice, at))
		return CTL_USAGE;
	restore.losses = json_array();
	restore.plan = json_array();
	good = archive_open(&restore.archive, ctl, line->args[0], line,
			    use_of(&choice, restore.dry)) &&
	       run(&restore, &choice, at);
	archive_close(&restore.archive);
	tree_list_fini(&restore.trees);
	tree_list_fini(&restore.earlier_trees);
	json_decref(choice.mailbox);
	json_decref(restore.root);
	json_decref(restore.summary);
	json_decref(restore.info);
	json_decref(restore.site);
	buf_fini(&restore.owner);
	json_decref(restore.losses);
	json_decref(restore.plan);
	json_decref(restore.target);
	restore_people_fini(&restore);
	if (!restore.dry && err_outcome(choice.err) == OUTCOME_UNKNOWN)
		return CTL_UNKNOWN;
	return good ? CTL_DONE : CTL_NOT_DONE;
}
