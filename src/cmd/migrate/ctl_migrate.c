/*
 * murderctl migrate user and migrate shared: a list of trees, and some of them
 * under way at a time, each on its own connection
 * (server/admin/backends/admin_pull.c).
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/text/letter_case.h"
#include "base/slice_set.h"
#include "base/text/unicode.h"
#include "base/text/units.h"
#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "cmd/ctl_listing.h"
#include "cmd/migrate/collections.h"
#include "cmd/migrate/passwords.h"
#include "cmd/migrate/summary.h"

#define JOBS_DEFAULT 4
#define JOBS_MAX 32 /* half of ADMIN_CONNECTIONS_MAX */
#define NAME_LINE_MAX 1024

struct tree_job {
	struct admin_client client;
	json_t *entry;    /* its part of the result; NULL: the job is free */
	json_t *progress; /* the newest; may be NULL */
};

enum mode {
	MODE_USERS,
	MODE_SHARED,
	MODE_ASSIGN,
	MODE_VERIFY,
	MODE_LATE /* fetches late mail */
};

struct run {
	enum mode mode;
	struct ctl *ctl;
	const struct ctl_invocation *line;
	json_t *users; /* names in the order given, each under a unique key */
	json_t *shared;
	json_t *entries;
	json_t *passwords;             /* may be NULL */
	const struct migrate_dav *dav; /* NULL: the command has no --dav */
	struct migrate_collections collections;
	json_t *await_dav; /* entries whose mail is done */
	struct tree_job jobs[JOBS_MAX];
	size_t job_count;
	size_t running;
	size_t finished;
	size_t failed;
	size_t unknown;
	size_t absent; /* verify: users whom the old server lacks */
	size_t assigned;
	uint64_t fetched; /* messages */
	struct migrate_summary summary;
	struct slice_set warnings; /* that warn_once has printed */
	bool lost; /* murderd cannot be reached: start no more */
};

static bool has(const struct run *run, enum ctl_option_id id)
{
	return run->line->options[id] != NULL;
}

static size_t total_of(const struct run *run)
{
	return json_object_size(run->users) + json_object_size(run->shared);
}

/* ---- output ---- */

static void warn_once(struct run *run, const char *subject, const char *text)
{
	struct buf line = { 0 };

	buf_printf(&line, "%s: warning: %s", subject, text);
	if (slice_set_add(&run->warnings, buf_slice(&line)))
		ctl_put_line(stderr, "%s", buf_cstr(&line));
	buf_fini(&line);
}

static void print_findings(struct run *run, const json_t *entry, size_t first)
{
	const json_t *findings = json_object_get(entry, "findings");

	for (size_t i = first; i < json_array_size(findings); i++) {
		const json_t *finding = json_array_get(findings, i);
		const char *folder = ctl_text(finding, "folder");

		if (json_object_get(finding, "site_wide"))
			warn_once(run, ctl_text(entry, "from"),
				  ctl_text(finding, "text"));
		else
			ctl_put_line(stderr, "%s: %s: %s",
				     *folder ? folder : ctl_text(entry, "name"),
				     field_flag(finding, "loss") ? "error"
								 : "warning",
				     ctl_text(finding, "text"));
	}
}

static const char migrated[] =
	"{name}: "
	"{if outcome=local}already in this cluster"
	"{elif outcome=assigned}served by {from}"
	"{else}{if outcome=switched}migrated{else}would migrate{end} "
	"{#messages|message|messages} ({size:bytes}) in "
	"{#folders|folder|folders} from {from}"
	"{if outcome=switched}; held for {#held_ms} ms{end}{end}\n";

static const char verified[] =
	"{name}: {if outcome=absent}"
	"not compared; {from} refuses the login or has no such user"
	"{else}{if outcome=same}the same as on{else}differs from{end} {from} "
	"({#messages|message|messages} in {#folders|folder|folders}){end}\n";

/* Of many trees, only those that had late mail are listed. */
static void print_fetched(const struct run *run, const json_t *entry)
{
	if (ctl_number(entry, "messages") > 0)
		ctl_show(entry, "{name}: fetched {#messages|message|messages} "
				"({size:bytes}) in {#folders|folder|folders} "
				"from {from}\n");
	else if (total_of(run) == 1 && !json_object_get(entry, "text"))
		ctl_show(entry, "{name}: no late mail on {from}\n");
}

/* They follow the name. */
static const char *failure_words(const struct run *run, const json_t *entry)
{
	bool is_unknown = field_is(entry, "outcome", "unknown");

	if (run->mode == MODE_LATE)
		return ": cannot fetch all late mail";
	if (run->mode == MODE_ASSIGN)
		return is_unknown ? " may or may not be assigned; run the "
				    "command again"
				  : " is not assigned";
	if (is_unknown)
		return " may or may not be migrated; run the command again";
	if (run->mode == MODE_VERIFY)
		return " is not verified";
	return has(run, OPT_DRY_RUN) ? " would not be migrated"
				     : " is not migrated";
}

static void print_entry(struct run *run, const json_t *entry)
{
	ctl_end_progress(run->ctl);
	print_findings(run, entry, 0);
	if (json_object_get(entry, "skips_scripts"))
		warn_once(run, "murderctl",
			  "Sieve scripts are not copied without `murderctl "
			  "backend set --sieve`");
	if (json_object_get(entry, "skips_uidls"))
		warn_once(run, "murderctl",
			  "POP3 UIDLs are not copied without `murderctl "
			  "backend set --pop3`");
	if (json_object_get(entry, "may_hide_folders"))
		warn_once(run, ctl_text(entry, "from"),
			  FINDING_HIDDEN_TEXT ": " FINDING_HIDDEN_CURE);
	if (run->mode == MODE_LATE)
		print_fetched(run, entry);
	if (json_object_get(entry, "text") == NULL) {
		if (run->mode != MODE_LATE)
			ctl_show(entry, run->mode == MODE_VERIFY ? verified
								 : migrated);
		(void)fflush(stdout);
		return;
	}
	(void)tell("%s%s: %s", ctl_text(entry, "name"),
		   failure_words(run, entry), ctl_text(entry, "text"));
}

/* Each tree has an equal share of the bar. */
static void draw(const struct run *run)
{
	const uint64_t share = 1000;
	uint64_t done = run->finished * share;
	const struct tree_job *shown = NULL;
	struct buf text = { 0 };

	for (size_t i = 0; i < run->job_count; i++) {
		const struct tree_job *job = &run->jobs[i];
		uint64_t listed = ctl_number(job->progress, "listed");
		uint64_t checked = ctl_number(job->progress, "checked");

		if (job->progress == NULL)
			continue;
		if (ctl_number(job->progress, "pass") > 1 || checked > listed)
			done += share - 1;
		else if (listed > 0)
			done += (share - 1) * checked / listed;
		shown = shown ? shown : job;
	}
	if (shown == NULL)
		return;
	buf_printf(&text, "%.14s, pass %llu, ", ctl_text(shown->entry, "name"),
		   (unsigned long long)ctl_number(shown->progress, "pass"));
	units_format_size(ctl_number(shown->progress, "bytes"), &text);
	ctl_draw_progress(run->ctl, done, total_of(run) * share,
			  buf_cstr(&text));
	buf_fini(&text);
}

/* ---- jobs ---- */

static bool has_outcome(const json_t *entry, const char *outcome)
{
	return field_is(entry, "outcome", outcome);
}

static void count_entry(struct run *run, json_t *entry)
{
	const json_t *dav = json_object_get(entry, "dav");

	migrate_summary_add(&run->summary, entry);
	run->failed +=
		has_outcome(entry, "failed") || has_outcome(entry, "differs") ||
		has_outcome(dav, "incomplete") || has_outcome(dav, "differs");
	run->assigned += has_outcome(entry, "assigned");
	run->fetched += ctl_number(entry, "messages");
	run->absent += has_outcome(entry, "absent");
	run->unknown +=
		has_outcome(entry, "unknown") || has_outcome(dav, "unknown");
	if (run->ctl->json)
		json_array_append(run->entries, entry);
}

static void end_job(struct run *run, struct tree_job *job)
{
	run->finished++;
	run->running--;
	if (!run->ctl->json)
		print_entry(run, job->entry);
	if (run->dav && has(run, OPT_DAV) &&
	    !json_object_get(job->entry, "text") &&
	    !has_outcome(job->entry, "absent") &&
	    !field_flag(job->entry, "shared"))
		json_array_append(run->await_dav, job->entry);
	else
		count_entry(run, job->entry);
	json_decref(job->entry);
	json_decref(job->progress);
	admin_client_close(&job->client);
	*job = (struct tree_job){ 0 };
}

/* After all mail, so that the users with whom they are shared exist here. */
static void run_collections(struct run *run)
{
	for (size_t i = 0; i < json_array_size(run->await_dav); i++) {
		json_t *entry = json_array_get(run->await_dav, i);
		size_t printed = field_length(entry, "findings");

		run->dav->run(&run->collections, entry);
		count_entry(run, entry);
		if (run->ctl->json)
			continue;
		ctl_end_progress(run->ctl);
		print_findings(run, entry, printed);
		run->dav->print(entry);
		(void)fflush(stdout);
	}
}

static void lose_job(struct run *run, struct tree_job *job, const char *outcome)
{
	field_set(job->entry, "outcome", json_string(outcome));
	field_set(job->entry, "text", "lost the connection to murderd");
	run->lost = true;
	end_job(run, job);
}

static void add_source_args(const struct run *run, const char *user,
			    json_t *args)
{
	json_t *password = migrate_password_of(run->passwords, user);
	struct buf patterns = { 0 };

	if (password)
		json_object_set(args, "password", password);
	for (size_t i = 0; i < run->line->exclude_count; i++)
		buf_printf(&patterns, "%s\n", run->line->excludes[i]);
	if (patterns.len > 0)
		field_set(args, "exclude", json_string(buf_cstr(&patterns)));
	buf_fini(&patterns);
}

static json_t *make_args(const struct run *run, const char *name, bool shared)
{
	static const enum ctl_option_id sent[] = {
		OPT_FROM,          OPT_DRY_RUN,       OPT_ACCEPT_LOSS,
		OPT_NO_PASSWORD,   OPT_MIGRATE_REUSE, OPT_ACCEPT_WIDER,
		OPT_MIGRATE_MERGE, OPT_SHARED_SEEN,   OPT_ACCEPT_UNCHECKED,
	};
	const char *const *options = run->line->options;
	json_t *args = json_pack("{s:s}", "name", name);

	for (size_t i = 0; i < ARRAY_LEN(sent); i++) {
		if (options[sent[i]])
			field_set(args, ctl_options[sent[i]].key,
				  json_string(options[sent[i]]));
	}
	if (shared)
		field_set(args, "shared", "yes");
	if ((shared || run->mode == MODE_LATE) && options[OPT_USER])
		field_set(args, "user", json_string(options[OPT_USER]));
	if (run->mode == MODE_LATE && options[OPT_USER] &&
	    !migrate_password_of(run->passwords, name))
		shared = true; /* NAME may be either */
	add_source_args(run, shared ? options[OPT_USER] : name, args);
	return args;
}

static const char *request_name(const struct run *run)
{
	if (run->mode == MODE_LATE)
		return "migrate.fetch";
	if (run->mode == MODE_ASSIGN)
		return "migrate.claim";
	return run->mode == MODE_VERIFY ? "migrate.compare" : "migrate.tree";
}

static void start_job(struct run *run, const char *name, bool shared)
{
	struct tree_job *job = run->jobs;

	while (job->entry)
		job++;
	job->entry = json_pack("{s:s, s:b, s:s, s:[]}", "name", name, "shared",
			       shared, "outcome", "failed", "findings");
	run->running++;
	if (admin_client_open(&job->client, run->ctl->socket) ||
	    admin_client_request(&job->client, request_name(run),
				 make_args(run, name, shared)))
		lose_job(run, job, "failed");
}

static void take_line(struct run *run, struct tree_job *job, json_t *line)
{
	json_t *progress = json_object_get(line, "progress");
	json_t *finding = json_object_get(progress, "finding");
	json_t *summary = json_object_get(progress, "summary");

	if (has(run, OPT_DAV) &&
	    field_is(finding, "text", PULL_COLLECTION_NOTE)) {
		field_set(job->entry, "has_collections", json_true());
	} else if (finding) {
		json_array_append(json_object_get(job->entry, "findings"),
				  finding);
	} else if (summary) {
		json_object_update(job->entry, summary);
	} else if (progress) {
		json_decref(job->progress);
		job->progress = json_incref(progress);
		draw(run);
	} else if (field_flag(line, "ok")) {
		json_object_update(job->entry, json_object_get(line, "result"));
		end_job(run, job);
	} else {
		field_set(job->entry, "error",
			  json_string(ctl_text(line, "error")));
		field_set(job->entry, "text",
			  json_string(ctl_text(line, "text")));
		end_job(run, job);
	}
}

static void read_job(struct run *run, struct tree_job *job)
{
	while (job->entry) {
		json_t *line = NULL;
		enum err err = admin_client_read(&job->client, false, &line);

		if (err == ERR_END)
			return;
		if (err)
			lose_job(run, job,
				 run->mode == MODE_VERIFY ||
						 has(run, OPT_DRY_RUN)
					 ? "failed"
					 : "unknown");
		else
			take_line(run, job, line);
		json_decref(line);
	}
}

static void await_jobs(struct run *run, size_t most)
{
	while (run->running > most) {
		struct pollfd fds[JOBS_MAX];

		for (size_t i = 0; i < run->job_count; i++)
			fds[i] = (struct pollfd){
				.fd = run->jobs[i].entry
					      ? run->jobs[i].client.fd
					      : -1,
				.events = POLLIN,
			};
		if (poll(fds, run->job_count, -1) < 0)
			continue; /* a signal */
		for (size_t i = 0; i < run->job_count; i++) {
			if (fds[i].revents != 0)
				read_job(run, &run->jobs[i]);
		}
	}
}

static void run_jobs(struct run *run, json_t *names, bool shared)
{
	FIELD_EACH_KEY (names, it) {
		await_jobs(run, run->job_count - 1);
		if (!run->lost)
			start_job(run,
				  json_string_value(json_object_iter_value(it)),
				  shared);
	}
	await_jobs(run, 0);
}

/* ---- which trees ---- */

/* Two jobs for "John" and "john" would take the migration from each other. */
static bool add_name(struct run *run, bool shared, const char *name)
{
	json_t *value = json_string(name);
	struct buf key = { 0 };

	if (value == NULL)
		return tell("the name \"%s\" is not UTF-8", name);
	if (shared)
		buf_add_str(&key, name);
	else
		letter_case_fold(slice_str(name), &key);
	field_set(shared ? run->shared : run->users, buf_cstr(&key), value);
	buf_fini(&key);
	return true;
}

static bool read_names(struct run *run, bool shared)
{
	struct buf text = { 0 }, name = { 0 };
	struct text_fault unread;
	const char *why = ctl_read_user_file("-", &text, &unread);
	struct slice rest = buf_slice(&text);
	bool good = !why;

	if (why)
		(void)tell("cannot read standard input: %s", why);
	for (size_t number = 1; good && rest.len > 0; number++) {
		struct slice line = slice_cut(&rest, '\n');

		buf_clear(&name);
		buf_add_slice(&name, utf8_skip_bom(slice_trim(line)));
		good = line.len < NAME_LINE_MAX &&
		       slice_find(line, 0) == line.len;
		if (!good)
			(void)tell("line %zu of standard input is not a name",
				   number);
		else if (name.len > 0)
			good = add_name(run, shared, buf_cstr(&name));
	}
	buf_fini(&text);
	buf_fini(&name);
	return good;
}

static enum ctl_status find_all(struct run *run, bool only_shared)
{
	const char *from = run->line->options[OPT_FROM];
	bool only_users = run->mode == MODE_VERIFY || run->mode == MODE_ASSIGN;
	const json_t *tree;
	json_t *result;
	enum ctl_status status = ctl_call(
		run->ctl, "migrate.candidates",
		json_pack("{s:s*, s:s*, s:s*}", "from", from, "copies",
			  run->mode == MODE_LATE ? "yes" : NULL, "local",
			  only_users || has(run, OPT_DAV) ? "yes" : NULL),
		&result);

	if (status != CTL_DONE)
		return status;
	FIELD_EACH (json_object_get(result, "trees"), tree) {
		if (field_flag(tree, "shared"))
			(void)add_name(run, true, ctl_text(tree, "name"));
		else if (!only_shared)
			(void)add_name(run, false, ctl_text(tree, "name"));
	}
	if (only_users)
		json_object_clear(run->shared);
	json_decref(result);
	return CTL_DONE;
}

/* With --all, the users of the file of passwords are meant too. */
static enum ctl_status read_source_options(struct run *run, bool shared)
{
	const struct ctl_invocation *line = run->line;

	for (size_t i = 0; i < line->exclude_count; i++) {
		const char *pattern = line->excludes[i];

		if (!*pattern || strchr(pattern, '\n') ||
		    !utf8_valid(slice_str(pattern)))
			return ctl_misuse(
				"--exclude takes a folder name in UTF-8");
	}
	if (!has(run, OPT_PASSWORDS))
		return CTL_DONE;
	run->passwords = migrate_passwords_read(line->options[OPT_PASSWORDS]);
	FIELD_EACH_KEY (run->passwords, it)
		if (!shared && run->mode != MODE_LATE && has(run, OPT_ALL))
			(void)add_name(
				run, false,
				ctl_text(json_object_iter_value(it), "name"));
	return run->passwords ? CTL_DONE : CTL_USAGE;
}

static enum ctl_status plan(struct run *run, bool shared)
{
	const struct ctl_invocation *line = run->line;
	const char *const *options = line->options;
	uint64_t jobs = JOBS_DEFAULT;

	if (options[OPT_JOBS] &&
	    (!slice_to_u64(slice_str(options[OPT_JOBS]), JOBS_MAX, &jobs) ||
	     jobs == 0))
		return ctl_misuse("--jobs takes a number from 1 to 32");
	run->job_count = (size_t)jobs;
	if ((options[OPT_FROM] && !utf8_valid(slice_str(options[OPT_FROM]))) ||
	    (options[OPT_USER] && !utf8_valid(slice_str(options[OPT_USER]))))
		return ctl_misuse("the value of an option is not UTF-8");
	if (has(run, OPT_ALL) == (line->count > 0))
		return ctl_misuse("give either names or --all");
	if (read_source_options(run, shared) != CTL_DONE)
		return CTL_USAGE;
	run->collections = (struct migrate_collections){
		.ctl = run->ctl,
		.line = line,
		.passwords = run->passwords,
		.verifies = run->mode == MODE_VERIFY,
	};
	if (run->dav && !run->dav->prepare(&run->collections))
		return CTL_USAGE;
	if (has(run, OPT_ALL))
		return find_all(run, shared);
	for (int i = 0; i < line->count; i++) {
		if (strcmp(line->args[i], "-") == 0
			    ? !read_names(run, shared)
			    : !add_name(run, shared, line->args[i]))
			return CTL_USAGE;
	}
	return CTL_DONE;
}

static void print_total(const struct run *run)
{
	size_t total = total_of(run);

	if (run->mode == MODE_LATE && total != 1)
		printf("fetched %llu late message%s; %zu of %zu users and "
		       "shared folders are complete\n",
		       (unsigned long long)run->fetched,
		       run->fetched == 1 ? "" : "s",
		       run->finished - run->failed - run->unknown, total);
	else if (run->mode == MODE_VERIFY)
		printf("%zu of %zu are the same as on the old server\n",
		       run->finished - run->failed - run->absent, total);
	else if (run->mode == MODE_ASSIGN)
		printf("%zu of %zu are served by a backend\n", run->assigned,
		       total);
	else if (total == 0)
		printf("nothing to migrate%s\n",
		       has(run, OPT_ALL) ? "; --all does not know the users of "
					   "a default backend, so name them"
					 : "");
	else if (total > 1)
		printf("%zu of %zu %s\n",
		       run->finished - run->failed - run->unknown, total,
		       has(run, OPT_DRY_RUN) ? "can be migrated"
					     : "are in this cluster");
}

/* With --all, users who never lived on the old server are no failure. */
static bool lacks_users(const struct run *run)
{
	return run->mode == MODE_VERIFY &&
	       (has(run, OPT_ALL) ? run->absent == total_of(run)
				  : run->absent > 0);
}

static void print_end(struct run *run)
{
	json_t *result = json_pack("{s:O, s:o}", "migrations", run->entries,
				   "kinds", migrate_summary_end(&run->summary));

	if (run->ctl->json) {
		ctl_print_marked(run->ctl, result);
	} else {
		migrate_summary_print(json_object_get(result, "kinds"));
		print_total(run);
	}
	json_decref(result);
}

static enum ctl_status migrate(struct ctl *ctl,
			       const struct ctl_invocation *line,
			       enum mode mode, const struct migrate_dav *dav)
{
	struct run run = {
		.ctl = ctl,
		.line = line,
		.mode = mode,
		.users = json_object(),
		.shared = json_object(),
		.entries = json_array(),
		.dav = dav,
		.await_dav = json_array(),
	};
	enum ctl_status status = plan(&run, mode == MODE_SHARED);

	if (status == CTL_DONE) {
		/* Users first: their \Seen flags need their records. */
		run_jobs(&run, run.users, false);
		run_jobs(&run, run.shared, true);
		run_collections(&run);
		if (run.unknown > 0)
			status = CTL_UNKNOWN;
		if (run.unknown > 0 || run.failed > 0 || lacks_users(&run))
			ctl_shortfall(ctl, "not all of them are %s",
				      run.mode == MODE_VERIFY ? "the same"
							      : "done");
		print_end(&run);
		ctl_would(ctl, "migrate, and replace for good the events, "
			       "contacts and shares that have changed here");
	}
	slice_set_fini(&run.warnings);
	json_decref(run.passwords);
	json_decref(run.users);
	json_decref(run.shared);
	json_decref(run.entries);
	json_decref(run.await_dav);
	json_decref(run.collections.proxy);
	return status;
}

enum ctl_status ctl_migrate_users(struct ctl *ctl,
				  const struct ctl_invocation *line,
				  bool verifies, const struct migrate_dav *dav)
{
	return migrate(ctl, line, verifies ? MODE_VERIFY : MODE_USERS, dav);
}

enum ctl_status ctl_run_migrate_shared(struct ctl *ctl,
				       const struct ctl_invocation *line)
{
	return migrate(ctl, line, MODE_SHARED, NULL);
}

enum ctl_status ctl_run_migrate_assign(struct ctl *ctl,
				       const struct ctl_invocation *line)
{
	return migrate(ctl, line, MODE_ASSIGN, NULL);
}

enum ctl_status ctl_run_migrate_late(struct ctl *ctl,
				     const struct ctl_invocation *line)
{
	return migrate(ctl, line, MODE_LATE, NULL);
}
