/*
 * The steps that move mail, by the commands of `murderctl migrate`, and the end
 * of the move. Only failures and findings are printed, not each user.
 */
#include "base/digest.h"
#include "base/fault.h"
#include "cmd/cutover/cutover.h"
#include "server/migration/migrate/migration_dial.h"

#define BATCH_USERS 1000 /* of one command */

/* Its value has a public folder's name and some who see it, on a line each. */
#define NOTE_SHARED "shared."
#define READERS_MAX 12

/* How often users who were created during the last steps are moved. */
#define LAST_ROUNDS_MAX 3

/* ---- findings ---- */

static unsigned count_lines(const char *text)
{
	unsigned count = 0;

	for (; *text; text++)
		count += *text == '\n';
	return count;
}

/* `readers` has a first line that is no reader. */
static void add_reader(struct buf *readers, const char *name)
{
	struct buf line = { 0 };

	buf_printf(&line, "\n%s\n", name);
	if (count_lines(buf_cstr(readers)) <= READERS_MAX &&
	    !strstr(buf_cstr(readers), buf_cstr(&line)))
		buf_add_slice(readers, slice_from(buf_slice(&line), 1));
	buf_fini(&line);
}

/* IMAP lists a public folder only to its readers, so each user may add one. */
static bool note_shared(struct cutover *run, const json_t *finding)
{
	const char *root = ctl_text(finding, "folder");
	struct buf value = { 0 };
	struct buf name = { 0 };
	bool ok;

	buf_printf(&name, NOTE_SHARED "%016llx",
		   (unsigned long long)xxh3(slice_str(root)));
	buf_add_str(&value, cutover_note(run, buf_cstr(&name)));
	if (value.len == 0)
		buf_printf(&value, "%s\n", root);
	add_reader(&value, ctl_text(finding, "user"));
	ok = cutover_set_note(run, buf_cstr(&name), buf_cstr(&value));
	buf_fini(&value);
	buf_fini(&name);
	return ok;
}

static bool names_public_folder(const json_t *finding)
{
	return field_is(finding, "kind", "sharing") &&
	       strstr(ctl_text(finding, "cure"), "migrate shared");
}

/* Its remedy is to move the other users and folders too. */
static bool is_passing(const json_t *finding)
{
	return field_is(finding, "kind", "sharing") &&
	       !field_flag(finding, "loss") && *ctl_text(finding, "cure");
}

static void print_finding(struct cutover *run, const json_t *entry,
			  const json_t *finding)
{
	const char *folder = ctl_text(finding, "folder");

	if (json_object_get(finding, "site_wide"))
		cutover_warn(run, "%s: %s", ctl_text(finding, "text"),
			     ctl_text(finding, "cure"));
	else
		cutover_progress(run, "%s: %s: %s",
				 *folder ? folder : ctl_text(entry, "name"),
				 field_flag(finding, "loss") ? "error"
							     : "warning",
				 ctl_text(finding, "text"));
}

/* The warnings of `verify` are what users have done since they moved. */
static bool take_findings(struct cutover *run, json_t *entry, bool verifies)
{
	json_t *findings = json_object_get(entry, "findings");
	json_t *kept = json_array();
	json_t *finding;
	bool ok = true;

	FIELD_EACH (findings, finding) {
		if (ok && names_public_folder(finding))
			ok = note_shared(run, finding);
		if (is_passing(finding) ||
		    (verifies && !field_flag(finding, "loss")))
			continue;
		print_finding(run, entry, finding);
		json_array_append(kept, finding);
	}
	field_set(entry, "findings", kept);
	return ok;
}

static bool has_errors(const json_t *entry)
{
	const json_t *findings = json_object_get(entry, "findings");
	const json_t *finding;

	FIELD_EACH (findings, finding)
		if (field_flag(finding, "loss"))
			return true;
	return false;
}

static bool has_failed(const struct cutover *run, const json_t *entry)
{
	if (json_object_get(entry, "text"))
		return true;
	return (field_is(entry, "outcome", "absent") ||
		(field_is(entry, "outcome", "differs") && has_errors(entry))) &&
	       !cutover_option(run, OPT_ACCEPT_LOSS);
}

/* The old server answers, but not for this user, who may be deleted there. */
static bool is_refused(const json_t *entry)
{
	return !field_flag(entry, "shared") && !has_errors(entry) &&
	       (field_is(entry, "outcome", "absent") ||
		field_is(entry, "error", "AUTH") ||
		strstr(ctl_text(entry, "text"), MIGRATION_DIAL_LIMITS));
}

static bool take_entry(struct cutover *run, json_t *entry, const char *verb,
		       size_t *failed)
{
	bool ok = take_findings(run, entry, strcmp(verb, "verify") == 0);
	bool fails = has_failed(run, entry);
	const char *why = ctl_text(entry, "text");

	if (fails && is_refused(entry) &&
	    (strcmp(verb, "late") == 0 || strcmp(verb, "verify") == 0)) {
		fails = !cutover_option(run, OPT_ACCEPT_UNCHECKED);
		run->has_refused_users |= fails;
	}
	if (field_is(entry, "outcome", "absent"))
		why = "the old server refuses the login";
	if (*why)
		cutover_progress(run, "murderctl: migrate %s %s: %s", verb,
				 ctl_text(entry, "name"), why);
	migrate_summary_add(&run->summary, entry);
	if (run->ctl->json && (fails || field_length(entry, "findings") > 0))
		json_array_append(run->migrations, entry);
	*failed += fails;
	return ok;
}

/* ---- commands ---- */

/*
 * `shared` would accept a reader who sees only some of the folders, and `late`
 * the mailbox of another person. Both need a command of their own.
 */
static bool is_withheld(enum ctl_option_id id, const char *verb)
{
	return (id == OPT_ACCEPT_LOSS && strcmp(verb, "shared") == 0) ||
	       (id == OPT_MIGRATE_MERGE && strcmp(verb, "late") == 0);
}

/* Those that this run has, and that `migrate VERB` takes. */
static void add_options(const struct cutover *run, const char *verb,
			json_t *words)
{
	static const enum ctl_option_id passed[] = {
		OPT_JOBS,          OPT_PASSWORDS,    OPT_NO_PASSWORD,
		OPT_MIGRATE_MERGE, OPT_SHARED_SEEN,  OPT_ACCEPT_UNCHECKED,
		OPT_ACCEPT_LOSS,   OPT_ACCEPT_WIDER,
	};
	const struct ctl_command *command = ctl_commands;
	struct buf name = { 0 };

	buf_printf(&name, "migrate.%s", verb);
	while (command->name && strcmp(command->name, buf_cstr(&name)) != 0)
		command++;
	buf_fini(&name);
	for (size_t i = 0; i < ARRAY_LEN(passed); i++) {
		const struct ctl_option *option = &ctl_options[passed[i]];
		const char *value = cutover_option(run, passed[i]);

		if (!value || !ctl_command_has_option(command, option) ||
		    is_withheld(passed[i], verb))
			continue;
		field_append(words, json_sprintf("--%s", option->name));
		if (option->value)
			field_append(words, value);
	}
	for (size_t i = 0; i < run->line->exclude_count &&
			   ctl_command_lists_option(command, OPT_EXCLUDE);
	     i++) {
		field_append(words, "--exclude");
		field_append(words, run->line->excludes[i]);
	}
}

static json_t *words_of(const struct cutover *run, const char *verb, bool dry)
{
	json_t *words = json_pack("[s, s, s]", "migrate", verb, "-");

	add_options(run, verb, words);
	if (dry)
		field_append(words, "--dry-run");
	return words;
}

static bool migrate_batch(struct cutover *run, const char *verb,
			  const json_t *names, size_t *failed)
{
	json_t *result = cutover_run_command(
		run, words_of(run, verb, cutover_is_dry(run)), names);
	json_t *entries = json_object_get(result, "migrations");
	bool ok = result != NULL;
	json_t *entry;

	FIELD_EACH (entries, entry)
		ok &= take_entry(run, entry, verb, failed);
	if (ok && json_array_size(entries) < json_array_size(names)) {
		run->error = arena_printf(
			&run->arena,
			"`migrate %s` has stopped after %zu "
			"of %zu users; see `murderctl status`",
			verb, json_array_size(entries), json_array_size(names));
		ok = false;
	}
	json_decref(result);
	return ok;
}

/* With a node or the old server down, each further user would only fail. */
static bool may_go_on(struct cutover *run, size_t failed, size_t count)
{
	json_t *result;
	bool answers;

	if (failed < count)
		return true;
	result = cutover_request(run, "backend.check", NULL);
	answers = result && ctl_number(result, "failed") == 0;
	json_decref(result);
	if (answers && cutover_refresh(run) &&
	    cutover_check_nodes(run) == CUTOVER_DONE)
		return true;
	run->error = "stopped after many failures; see `murderctl status` and "
		     "`murderctl backend check`";
	return false;
}

bool cutover_migrate(struct cutover *run, const char *verb, const json_t *names,
		     size_t *failed_r)
{
	size_t count = json_array_size(names);
	bool ok = true;

	*failed_r = 0;
	for (size_t at = 0; ok && at < count;) {
		json_t *batch = json_array();
		size_t failed = 0;

		while (at < count && json_array_size(batch) < BATCH_USERS)
			json_array_append(batch, json_array_get(names, at++));
		ok = migrate_batch(run, verb, batch, &failed) &&
		     (at == count || may_go_on(run, failed, BATCH_USERS));
		*failed_r += failed;
		if (ok)
			cutover_progress(run,
					 "migrate %s: %zu of %zu, %zu failed",
					 verb, at, count, *failed_r);
		json_decref(batch);
	}
	return ok;
}

/* ---- users ---- */

static const char *options_of_this_run(const struct cutover *run)
{
	return cutover_option(run, OPT_CUTOVER_FINISH) ? "--finish" : "--move";
}

static enum cutover_state report_unmoved(struct cutover *run,
					 const json_t *names)
{
	cutover_instruct(run, "Repair what is reported above. If a user has no "
			      "mail on the old server, run these; the first "
			      "only if `murderctl migrate list` has the user:");
	cutover_add_line(run, "murderctl migrate abort USER");
	cutover_add_line(run, "murderctl user set USER --local");
	run->next = options_of_this_run(run);
	return cutover_say(run, CUTOVER_FAILED,
			   "%zu of %zu have not moved, such as %s",
			   json_array_size(names), json_object_size(run->users),
			   json_string_value(json_array_get(names, 0)));
}

/* The directory decides whether they have moved, not the command's result. */
static enum cutover_state move_users(struct cutover *run, const json_t *names)
{
	enum cutover_state state = CUTOVER_DONE;
	size_t failed;
	json_t *left;

	if (cutover_check_nodes(run) != CUTOVER_DONE)
		return CUTOVER_FAILED;
	if (!cutover_is_dry(run))
		cutover_record_users(run);
	if (!cutover_migrate(run, "user", names, &failed) ||
	    !cutover_locate(run, names, false, run->users))
		return cutover_fail(run);
	if (cutover_is_dry(run)) {
		run->next = "--move";
		return cutover_say(run, failed ? CUTOVER_FAILED : CUTOVER_TO_DO,
				   "%zu of %zu can move",
				   json_array_size(names) - failed,
				   json_array_size(names));
	}
	left = cutover_names_at(run->users, "old", "unsettled");
	if (json_array_size(left) > 0)
		state = report_unmoved(run, left);
	json_decref(left);
	return state;
}

enum cutover_state cutover_move_users(struct cutover *run)
{
	enum cutover_state state = CUTOVER_DONE;
	json_t *names;

	if (!cutover_list_users(run))
		return cutover_fail(run);
	if (run->unlisted) {
		state = cutover_ask_for_users(run);
		run->next = arena_printf(&run->arena, "%s%s%s",
					 options_of_this_run(run),
					 *run->next ? " " : "", run->next);
		return state;
	}
	names = cutover_names_at(run->users, "old", "unsettled");
	if (json_array_size(names) > 0 && cutover_may_move(run)) {
		state = move_users(run, names);
	} else if (json_array_size(names) > 0) {
		run->next = "--move";
		state = cutover_say(
			run, CUTOVER_TO_DO, "%zu of %zu have not moved",
			json_array_size(names), json_object_size(run->users));
	}
	json_decref(names);
	if (state != CUTOVER_DONE)
		return state;
	return cutover_say(run, state, "all %zu are in this cluster",
			   json_object_size(run->users));
}

/* ---- public folders ---- */

/* The readers of each known folder, a line each, by its name. */
static json_t *list_shared(const struct cutover *run)
{
	json_t *notes = json_object_get(run->state, "notes");
	json_t *folders = json_object();
	struct buf root = { 0 };
	const json_t *name;

	FIELD_EACH (run->located, name)
		field_set(folders, json_string_value(name), "");
	FIELD_EACH_KEY (notes, it) {
		struct slice lines = field_slice(json_object_iter_value(it));

		if (!slice_has_prefix(slice_str(json_object_iter_key(it)),
				      SLICE_LIT(NOTE_SHARED)))
			continue;
		buf_clear(&root);
		buf_add_slice(&root, slice_cut(&lines, '\n'));
		field_set(folders, buf_cstr(&root), lines);
	}
	buf_fini(&root);
	return folders;
}

/* An empty reader is the proxy user. */
static json_t *migrate_shared(struct cutover *run, const char *root,
			      struct slice reader, bool dry)
{
	json_t *words = words_of(run, "shared", dry);
	json_t *names = json_pack("[s]", root);
	json_t *result;
	json_t *entry;

	if (reader.len > 0) {
		field_append(words, "--user");
		field_append(words, reader);
	}
	result = cutover_run_command(run, words, names);
	entry = json_incref(
		json_array_get(json_object_get(result, "migrations"), 0));
	json_decref(result);
	json_decref(names);
	return entry;
}

/*
 * Those who were seen to have access come first, then those of an ACL that
 * MUPDATE lists. Any user may have access through a group. The proxy user,
 * an empty line, is the last.
 */
static struct slice list_readers(struct cutover *run, const char *root,
				 const char *noted)
{
	json_t *result = cutover_request(
		run, "cutover.locate",
		FIELDS("names", json_pack("[s]", root), "shared", json_true()));
	const json_t *named = json_object_get(
		json_array_get(json_object_get(result, "items"), 0), "readers");
	struct buf readers = { 0 };
	const json_t *name;
	struct slice lines;

	buf_printf(&readers, "\n%s", noted);
	FIELD_EACH (named, name)
		add_reader(&readers, json_string_value(name));
	FIELD_EACH_KEY (run->users, it)
		if (!*noted)
			add_reader(&readers, json_object_iter_key(it));
	buf_add_octet(&readers, '\n');
	lines = arena_slice(&run->arena, slice_from(buf_slice(&readers), 1));
	buf_fini(&readers);
	json_decref(result);
	return lines;
}

/*
 * A dry run shows whether a reader sees the whole tree and its ACLs. If none
 * does, the one who sees the most folders gives the most useful errors.
 */
static bool find_reader(struct cutover *run, const char *root,
			struct slice readers, struct slice *reader_r)
{
	uint64_t most = 0;
	bool fits = false;

	while (!fits && readers.len > 0) {
		struct slice reader = slice_cut(&readers, '\n');
		json_t *entry = migrate_shared(run, root, reader, true);
		uint64_t rank = 1 + ctl_number(entry, "folders");

		if (!entry)
			return false;
		fits = !json_object_get(entry, "text");
		if (fits || rank > most) {
			most = rank;
			*reader_r = reader;
		}
		json_decref(entry);
	}
	return true;
}

static bool move_shared(struct cutover *run, const char *root,
			const char *noted)
{
	struct slice readers = list_readers(run, root, noted);
	struct slice reader = SLICE_NONE;
	json_t *entry = NULL;
	size_t failed = 0;
	bool ok;

	if (find_reader(run, root, readers, &reader))
		entry = migrate_shared(run, root, reader, false);
	ok = entry && take_entry(run, entry, "shared", &failed);
	json_decref(entry);
	return ok;
}

/* The names of those that have not moved; NULL after a failure. */
static json_t *find_unmoved_shared(struct cutover *run, json_t *folders)
{
	json_t *places = json_object();
	json_t *names = json_array();
	json_t *unmoved = NULL;

	FIELD_EACH_KEY (folders, it)
		field_append(names, json_object_iter_key(it));
	if (cutover_locate(run, names, true, places))
		unmoved = cutover_names_at(places, "old", "old");
	json_decref(places);
	json_decref(names);
	return unmoved;
}

static enum cutover_state report_shared(struct cutover *run,
					const json_t *unmoved, size_t count)
{
	bool has_tried = cutover_may_move(run) && !cutover_is_dry(run);
	const json_t *root;

	if (json_array_size(unmoved) == 0)
		return cutover_say(run, CUTOVER_DONE, "%zu found and moved",
				   count);
	if (has_tried) {
		cutover_instruct(run, "Repair what is reported above, or name "
				      "a user who has the rights l, r and a "
				      "in all subfolders:");
		FIELD_EACH (unmoved, root)
			cutover_add_line(
				run, "murderctl migrate shared %s --user USER",
				cutover_shell_word(run, field_slice(root)));
	}
	run->next = options_of_this_run(run);
	return cutover_say(run, has_tried ? CUTOVER_FAILED : CUTOVER_TO_DO,
			   "%zu of %zu have not moved",
			   json_array_size(unmoved), count);
}

enum cutover_state cutover_move_shared(struct cutover *run)
{
	json_t *folders = list_shared(run);
	json_t *unmoved = find_unmoved_shared(run, folders);
	bool ok = unmoved != NULL;
	enum cutover_state state;
	const json_t *name;

	if (ok && cutover_may_move(run) && !cutover_is_dry(run)) {
		FIELD_EACH (unmoved, name) {
			const char *root = json_string_value(name);

			ok = ok &&
			     move_shared(run, root, ctl_text(folders, root));
		}
		json_decref(unmoved);
		unmoved = ok ? find_unmoved_shared(run, folders) : NULL;
	}
	state = unmoved ? report_shared(run, unmoved, json_object_size(folders))
			: cutover_fail(run);
	json_decref(unmoved);
	json_decref(folders);
	return state;
}

/* ---- the end ---- */

static void instruct_refused(struct cutover *run)
{
	if (run->has_refused_users)
		cutover_instruct(run,
				 "If the users whom the old server refuses "
				 "were deleted there, add "
				 "--accept-unchecked.");
}

enum cutover_state cutover_fetch_late_mail(struct cutover *run)
{
	const json_t *entries;
	json_t *words;
	json_t *result;
	json_t *entry;
	uint64_t copied = 0;
	size_t failed = 0;
	bool ok;

	run->next = "--finish";
	if (!cutover_option(run, OPT_CUTOVER_FINISH) || cutover_is_dry(run)) {
		cutover_instruct(run, "Keep the old server running, and use "
				      "the cluster until you trust it.");
		return cutover_say(run, CUTOVER_TO_DO,
				   "the last steps need --finish");
	}
	words = json_pack("[s, s, s]", "migrate", "late", "--all");
	add_options(run, "late", words);
	result = cutover_run_command(run, words, NULL);
	entries = json_object_get(result, "migrations");
	ok = result != NULL;
	FIELD_EACH (entries, entry) {
		copied += ctl_number(entry, "messages");
		ok &= take_entry(run, entry, "late", &failed);
	}
	json_decref(result);
	if (!ok)
		return cutover_fail(run);
	instruct_refused(run);
	if (failed > 0)
		return cutover_say(run, CUTOVER_FAILED,
				   "that of %zu users or folders cannot be "
				   "fetched",
				   failed);
	if (copied > 0)
		cutover_warn(run, "mail has reached the old server past the "
				  "cluster; its Received fields show how");
	return cutover_say(run, CUTOVER_DONE, "%llu fetched",
			   (unsigned long long)copied);
}

/* It also shows the public folders of users who were migrated by hand. */
enum cutover_state cutover_verify(struct cutover *run)
{
	json_t *names = cutover_names_at(run->users, "moved", "moved");
	size_t count = json_array_size(names);
	enum cutover_state state;
	size_t failed;
	bool ok = cutover_migrate(run, "verify", names, &failed);

	json_decref(names);
	if (!ok)
		return cutover_fail(run);
	state = cutover_move_shared(run);
	if (state != CUTOVER_DONE)
		return cutover_say(run, state, "public folders: %s", run->text);
	if (failed == 0)
		return cutover_say(run, CUTOVER_DONE, "%zu users compared",
				   count);
	cutover_instruct(run, "Repair the errors above. If they are changes "
			      "that were made here on purpose, add "
			      "--accept-loss.");
	instruct_refused(run);
	return cutover_say(run, CUTOVER_FAILED,
			   "%zu of %zu users differ or cannot be compared",
			   failed, count);
}

/* The comparison takes long, and the site's panel may have added users. */
static enum cutover_state move_newest_users(struct cutover *run)
{
	enum cutover_state state = CUTOVER_DONE;
	size_t known = 0;

	for (unsigned i = 0; i < LAST_ROUNDS_MAX && state == CUTOVER_DONE &&
			     json_object_size(run->users) != known;
	     i++) {
		known = json_object_size(run->users);
		run->has_listed_users = false;
		state = cutover_move_users(run);
	}
	return state;
}

static bool remove_backend(struct cutover *run, const json_t *backend)
{
	json_t *result = cutover_request(
		run, "backend.remove",
		FIELDS("name", ctl_text(backend, "name"), "accept-unchecked",
		       cutover_option(run, OPT_ACCEPT_UNCHECKED), "all-moved",
		       "yes"));

	if (*ctl_text(result, "warning"))
		cutover_warn(run, "%s: %s", ctl_text(backend, "name"),
			     ctl_text(result, "warning"));
	json_decref(result);
	return result != NULL;
}

/* A removal searches each old copy, while new users' mail is still relayed. */
static enum cutover_state check_no_user_was_added(struct cutover *run)
{
	const char *added = NULL;
	json_t *known;
	bool is_listed;

	if (!field_flag(cutover_settings(run), "lists_users")) {
		if (cutover_has_default_backend(run))
			cutover_warn(run,
				     "no account source lists its users, so "
				     "those added after --users was made "
				     "were not looked for; list the old "
				     "server's users again and compare");
		return CUTOVER_DONE;
	}
	known = json_incref(run->users);
	run->has_listed_users = false;
	is_listed = cutover_list_users(run) && !run->unlisted;
	FIELD_EACH_KEY (run->users, it)
		if (!json_object_get(known, json_object_iter_key(it)))
			added = json_object_iter_key(it);
	json_decref(known);
	if (is_listed && !added)
		return CUTOVER_DONE;
	cutover_instruct(run, "Keep the old server running, and give all of "
			      "its options again, as in the first run.");
	run->next = "--imap HOST:PORT ... --finish";
	return cutover_say(run, CUTOVER_FAILED,
			   "%s may have got mail on the old server while the "
			   "backend was removed",
			   added ? added : "a new user");
}

enum cutover_state cutover_remove_backends(struct cutover *run)
{
	enum cutover_state state = move_newest_users(run);
	const json_t *backend;

	if (state != CUTOVER_DONE)
		return cutover_say(run, state, "users: %s", run->text);
	CRASH_POINT("cutover_removes");
	FIELD_EACH (run->backends, backend)
		if (!remove_backend(run, backend))
			return cutover_fail(run);
	state = check_no_user_was_added(run);
	if (state != CUTOVER_DONE)
		return state;
	if (!cutover_do(run, "cutover.end", NULL))
		return cutover_fail(run);
	run->next = NULL;
	cutover_instruct(run, "Stop the old server. Keep its disks until the "
			      "cluster has a backup.");
	return cutover_say(run, CUTOVER_DONE, "the cluster has no backend");
}
