/*
 * murderctl cutover: runs the steps of a move in order, up to the first that is
 * not done, and prints their states. Each step looks at the cluster again, so a
 * run can be repeated anywhere (docs/design/migration.md).
 */
#include <stdarg.h>
#include <stdio.h>

#include "cmd/ctl_printable.h"
#include "cmd/cutover/cutover.h"

static const struct {
	const char *name;
	const char *title;
	cutover_step *run;
} steps[] = {
	{ "nodes", "Nodes", cutover_check_nodes },
	{ "old_server", "Old server", cutover_add_old_server },
	{ "accounts", "Accounts", cutover_assign_users },
	{ "mail", "Incoming mail", cutover_probe_mail },
	{ "clients", "Clients", cutover_confirm_clients },
	{ "users", "Users", cutover_move_users },
	{ "shared", "Public folders", cutover_move_shared },
	{ "late", "Late mail", cutover_fetch_late_mail },
	{ "verify", "Comparison", cutover_verify },
	{ "remove", "Removal", cutover_remove_backends },
};

static const struct {
	const char *name;
	const char *title;
} states[] = {
	[CUTOVER_LATER] = { "later", "-" },
	[CUTOVER_DONE] = { "done", "done" },
	[CUTOVER_WARNING] = { "warning", "warning" },
	[CUTOVER_TO_DO] = { "to_do", "TO DO" },
	[CUTOVER_FAILED] = { "failed", "FAILED" },
};

struct step_results {
	enum cutover_state states[ARRAY_LEN(steps)];
	const char *texts[ARRAY_LEN(steps)];
	bool is_finished;
	bool has_failed;
};

/* ---- for the steps ---- */

enum cutover_state cutover_say(struct cutover *run, enum cutover_state state,
			       const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	run->text = arena_printf(&run->arena, "%s", buf_cstr(&text));
	buf_fini(&text);
	return state;
}

enum cutover_state cutover_fail(struct cutover *run)
{
	return cutover_say(run, CUTOVER_FAILED, "%s", run->error);
}

void cutover_warn(struct cutover *run, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	if (!json_object_get(run->reported, buf_cstr(&text))) {
		field_set(run->reported, buf_cstr(&text), json_true());
		field_append(run->warnings, buf_slice(&text));
	}
	buf_fini(&text);
}

void cutover_progress(const struct cutover *run, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	if (run->ctl->json)
		return;
	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	ctl_end_progress(run->ctl);
	ctl_put_line(stderr, "%s", buf_cstr(&text));
	buf_fini(&text);
}

/* ---- the result ---- */

/* The next run must get the same users and folders. */
static void complete_next(struct cutover *run)
{
	static const enum ctl_option_id kept[] = { OPT_CUTOVER_USERS,
						   OPT_PASSWORDS };
	struct buf next = { 0 };

	if (!run->next)
		return;
	buf_printf(&next, "murderctl cutover%s%s", *run->next ? " " : "",
		   run->next);
	for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
		const char *value = cutover_option(run, kept[i]);

		if (value)
			buf_printf(&next, " --%s %s", ctl_options[kept[i]].name,
				   cutover_shell_word(run, slice_str(value)));
	}
	for (size_t i = 0; i < run->line->exclude_count; i++)
		buf_printf(&next, " --exclude %s",
			   cutover_shell_word(
				   run, slice_str(run->line->excludes[i])));
	run->next = arena_printf(&run->arena, "%s", buf_cstr(&next));
	buf_fini(&next);
}

static void print_text(const struct cutover *run,
		       const struct step_results *results, const json_t *kinds)
{
	const json_t *warning, *instruction;

	migrate_summary_print(kinds);
	FIELD_EACH (run->warnings, warning)
		cutover_progress(run, "murderctl: warning: %s",
				 json_string_value(warning));
	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		const char *text = results->texts[i];

		printf("%2zu. %-15s %-*s", i + 1, steps[i].title, *text ? 9 : 0,
		       states[results->states[i]].title);
		ctl_put_line(stdout, "%s", text);
	}
	FIELD_EACH (run->instructions, instruction)
		ctl_show(instruction,
			 "\n{text}\n{each lines}    {value}\n{end}");
	if (results->is_finished)
		puts("\nThe move is finished. The cluster uses no old server.");
	if (run->next) {
		puts("\nThen run:");
		ctl_put_line(stdout, "    %s", run->next);
	}
}

static void print_json(struct cutover *run, const struct step_results *results,
		       json_t *kinds)
{
	json_t *items = json_array();
	json_t *result;

	for (size_t i = 0; i < ARRAY_LEN(steps); i++)
		field_append(items, FIELDS("name", steps[i].name, "state",
					   states[results->states[i]].name,
					   "text", results->texts[i]));
	result = FIELDS("finished", results->is_finished, "steps", items,
			"instructions", json_incref(run->instructions), "next",
			run->next, "warnings", json_incref(run->warnings),
			"migrations", json_incref(run->migrations), "kinds",
			json_incref(kinds));
	ctl_print_json(result);
	json_decref(result);
}

/* ---- the run ---- */

static bool is_over(const struct cutover *run)
{
	return cutover_option(run, OPT_CUTOVER_NONE) ||
	       (field_flag(run->state, "ended") &&
		json_array_size(run->backends) == 0 &&
		!cutover_option(run, OPT_IMAP));
}

/* False: no step could run, and `run->error` says why. */
static bool run_steps(struct cutover *run, struct step_results *results)
{
	bool goes_on = true;
	bool is_ended;

	if (!cutover_refresh(run))
		return false;
	is_ended = is_over(run);
	/* That also deletes the notes that `backend remove` has left. */
	if (is_ended && !cutover_is_dry(run) &&
	    !cutover_do(run, "cutover.end", NULL))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		enum cutover_state state = CUTOVER_LATER;

		run->text = "";
		if (goes_on)
			state = is_ended ? CUTOVER_DONE : steps[i].run(run);
		results->states[i] = state;
		results->texts[i] = run->text;
		results->has_failed |= state == CUTOVER_FAILED;
		goes_on = state == CUTOVER_DONE || state == CUTOVER_WARNING;
	}
	results->is_finished = goes_on;
	return true;
}

static enum cutover_state state_of(const struct step_results *results,
				   cutover_step *step)
{
	size_t i = 0;

	while (steps[i].run != step)
		i++;
	return results->states[i];
}

/* 0 only if all that the options ask for is done. */
static enum ctl_status status_of(const struct cutover *run,
				 const struct step_results *results)
{
	bool is_short = false;

	if (run->has_unknown)
		return CTL_UNKNOWN;
	if (cutover_is_dry(run))
		is_short =
			cutover_may_move(run) &&
			state_of(results, cutover_move_users) == CUTOVER_LATER;
	else if (cutover_option(run, OPT_CUTOVER_FINISH))
		is_short = !results->is_finished;
	else if (cutover_option(run, OPT_CUTOVER_MOVE))
		is_short =
			state_of(results, cutover_move_shared) != CUTOVER_DONE;
	else if (cutover_option(run, OPT_CUTOVER_MTA))
		is_short = state_of(results, cutover_confirm_clients) ==
			   CUTOVER_LATER;
	return results->has_failed || is_short ? CTL_NOT_DONE : CTL_DONE;
}

static enum ctl_status run_and_print(struct cutover *run)
{
	struct step_results results = { 0 };
	json_t *value;

	if (!run_steps(run, &results)) {
		value = FIELDS("ok", json_false(), "text", run->error);
		ctl_print_failure(run->ctl, value);
		json_decref(value);
		return run->has_unknown ? CTL_UNKNOWN : CTL_NOT_DONE;
	}
	complete_next(run);
	value = migrate_summary_end(&run->summary);
	if (run->ctl->json)
		print_json(run, &results, value);
	else
		print_text(run, &results, value);
	json_decref(value);
	return ctl_flush_output() ? status_of(run, &results) : CTL_NOT_DONE;
}

static bool options_agree(const struct ctl_invocation *line)
{
	const char *const *options = line->options;
	const char *users = options[OPT_CUTOVER_USERS];
	const char *fault = NULL;

	if (options[OPT_CUTOVER_NONE] &&
	    (options[OPT_IMAP] || options[OPT_CUTOVER_MOVE] ||
	     options[OPT_CUTOVER_FINISH] || options[OPT_DRY_RUN]))
		fault = "--no-old-server cannot be combined with --imap, "
			"--move, --finish or --dry-run";
	else if (users && strcmp(users, "-") == 0 && options[OPT_USER])
		fault = "--user reads the password from standard input; give "
			"--users a file, or give it in the next run";
	return !fault || tell("%s", fault);
}

enum ctl_status ctl_run_cutover(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	struct cutover run = {
		.ctl = ctl,
		.line = line,
		.instructions = json_array(),
		.warnings = json_array(),
		.migrations = json_array(),
		.reported = json_object(),
		.unrecorded = json_object(),
	};
	enum ctl_status status = CTL_USAGE;

	if (options_agree(line) && cutover_read_users(&run))
		status = run_and_print(&run);
	json_decref(run.state);
	json_decref(run.backends);
	json_decref(run.given);
	json_decref(run.users);
	json_decref(run.unrecorded);
	json_decref(run.located);
	json_decref(run.instructions);
	json_decref(run.warnings);
	json_decref(run.migrations);
	json_decref(run.reported);
	arena_fini(&run.arena);
	return status;
}
