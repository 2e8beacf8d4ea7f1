/*
 * A command that asks runs twice: as a dry run, which is shown, and after a yes
 * for real (ctl_confirm.h). The dry run is the runner's own if the command
 * lists --dry-run. Otherwise each of its requests is sent as a preview.
 */
#include "cmd/confirm/ctl_confirm.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/slice.h"
#include "cmd/confirm/replay.h"

bool ctl_is_interactive(void)
{
	return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

/* ---- what a dry run finds ---- */

void ctl_would(struct ctl *ctl, const char *fmt, ...)
{
	va_list args;

	ctl->dry.finding = CTL_FINDS_LOSS;
	buf_clear(&ctl->dry.action);
	va_start(args, fmt);
	buf_vprintf(&ctl->dry.action, fmt, args);
	va_end(args);
}

void ctl_would_keep_all(struct ctl *ctl)
{
	ctl->dry.finding = CTL_FINDS_NO_LOSS;
}

static bool is_final(const json_t *preview)
{
	return field_flag(preview, "final");
}

/* A runner may send several requests. Their previews become one. */
void ctl_take_preview(struct ctl *ctl, const json_t *result)
{
	json_t *all = ctl->dry.preview;

	if (!all) {
		ctl->dry.preview = json_deep_copy(result);
		return;
	}
	field_mark(all, "final", is_final(result));
	json_array_extend(json_object_get(all, "actions"),
			  json_object_get(result, "actions"));
	json_array_extend(json_object_get(all, "objects"),
			  json_object_get(result, "objects"));
}

bool ctl_lacks_preview(struct ctl *ctl, const json_t *answer)
{
	static const char unknown[] = "unknown command";
	static const char text[] = "murderd is too old to show what this "
				   "command would do; nothing was changed";
	json_t *failure;

	if (strncmp(ctl_text(answer, "text"), unknown, strlen(unknown)) != 0)
		return false;
	if (ctl->dry.is_unavailable)
		return true;
	ctl->dry.is_unavailable = true;
	failure = json_pack("{s:b, s:s, s:s}", "ok", false, "error",
			    err_name(ERR_VERSION), "text", text);
	ctl_print_failure(ctl, failure);
	json_decref(failure);
	return true;
}

static const char preview_text[] =
	"{each actions}would {value}\n{end}"
	"{each objects}  {name}{if has:text}, {text}{end}"
	"{if has:messages}: {#messages|message|messages} ({size:bytes}){end}\n"
	"{end}"
	"{if unlisted}  and {#unlisted} more\n{end}"
	"{if has:note}{note}\n{end}"
	"{if final}this cannot be undone\n{end}";

/* ---- the dry run ---- */

static enum ctl_status run_dry(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	enum ctl_status status;

	ctl->dry.sends_previews =
		!ctl_command_lists_option(line->command, OPT_DRY_RUN);
	status = line->command->run(ctl, line);
	ctl->dry.sends_previews = false;
	return status;
}

/* For --dry-run. */
static enum ctl_status show(struct ctl *ctl, const struct ctl_invocation *line)
{
	enum ctl_status status = run_dry(ctl, line);

	if (!ctl->dry.preview)
		return status;
	if (!ctl->json)
		ctl_show(ctl->dry.preview, preview_text);
	else if (status == CTL_DONE)
		ctl_print_marked(ctl, ctl->dry.preview);
	return ctl_flush_output() ? status : CTL_NOT_DONE;
}

static void judge_preview(struct ctl *ctl, enum ctl_undo undo)
{
	json_t *preview = ctl->dry.preview;
	const json_t *actions = json_object_get(preview, "actions");

	ctl->dry.limits = json_incref(json_object_get(preview, "limits"));
	if (!is_final(preview) && undo != CTL_ALWAYS_ASKS) {
		ctl_would_keep_all(ctl);
		return;
	}
	ctl_show(preview, preview_text);
	ctl_would(ctl, "%s",
		  json_array_size(actions) == 1
			  ? json_string_value(json_array_get(actions, 0))
			  : "go on");
}

/*
 * The dry run before the question. It is text for the person who answers, so it
 * stays out of the output of the command, unless scripts have always seen it.
 */
static enum ctl_status rehearse(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	enum ctl_undo undo = line->command->undo.kind;
	int out = undo == CTL_NEEDS_YES && !ctl->json
			  ? -1
			  : fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
	struct ctl_invocation dry = *line;
	bool terminal = ctl->terminal;
	bool json = ctl->json;
	enum ctl_status status;

	dry.options[OPT_DRY_RUN] = "yes";
	dry.options[OPT_FOLLOW] = NULL;
	if (out >= 0)
		(void)dup2(STDERR_FILENO, STDOUT_FILENO);
	ctl->json = false;
	ctl->dry.precedes_question = true;
	status = run_dry(ctl, &dry);
	if (ctl->dry.is_unavailable)
		ctl_would(ctl, "run it all the same, which may not be undone");
	else if (ctl->dry.preview)
		judge_preview(ctl, undo);
	else if (status == CTL_DONE && ctl->dry.finding == CTL_FINDS_NOTHING)
		ctl_would(ctl, "go on, although this cannot be undone");
	ctl->dry.precedes_question = false;
	ctl->json = json;
	ctl->terminal = terminal;
	(void)fflush(stdout);
	if (out >= 0) {
		(void)dup2(out, STDOUT_FILENO);
		(void)close(out);
	}
	return status;
}

/* ---- the question ---- */

bool ctl_confirm(const struct ctl *ctl, const char *fmt, ...)
{
	struct buf question = { 0 };
	va_list args;
	bool agreed;

	va_start(args, fmt);
	buf_vprintf(&question, fmt, args);
	va_end(args);
	question.data[0] = (uint8_t)toupper(question.data[0]);
	(void)fflush(stdout);
	agreed = ctl_ask(ctl, buf_cstr(&question));
	if (!agreed)
		(void)tell("nothing was changed; answer yes, or use --yes");
	buf_fini(&question);
	return agreed;
}

static bool asks(const struct ctl_invocation *line)
{
	const struct ctl_undo_rule *undo = &line->command->undo;

	if (line->options[OPT_YES] ||
	    (undo->only_with[0] && !line->options[undo->only_with[0]] &&
	     !line->options[undo->only_with[1]] &&
	     !line->options[undo->only_with[2]]))
		return false;
	switch (undo->kind) {
	case CTL_REVERSIBLE:
	case CTL_ASKS_ITSELF:
		return false;
	case CTL_FINAL:
	case CTL_ALWAYS_ASKS:
		return ctl_is_interactive();
	case CTL_NEEDS_YES:
		break;
	}
	return true;
}

/* False: the command ends with *status_r. */
static bool may_go_on(struct ctl *ctl, enum ctl_status *status_r)
{
	switch (ctl->dry.finding) {
	case CTL_FINDS_NOTHING: /* it has failed, and said why */
		return false;
	case CTL_FINDS_NO_WORK:
		if (ctl->json)
			ctl_print_json(ctl->dry.result);
		return false;
	case CTL_FINDS_NO_LOSS:
		return true;
	case CTL_FINDS_LOSS:
		break;
	}
	*status_r = CTL_NOT_DONE;
	ctl->dry.is_confirmed =
		ctl_confirm(ctl, "%s", buf_cstr(&ctl->dry.action));
	return ctl->dry.is_confirmed;
}

static enum ctl_status run_for_real(struct ctl *ctl,
				    const struct ctl_invocation *line)
{
	ctl_forget_shortfall(ctl); /* of the dry run */
	/* The daemon closes the connection after a refusal. */
	if (line->command->local || ctl_reconnect(ctl) == ERR_NONE)
		return line->command->run(ctl, line);
	(void)tell("murderd has stopped; nothing was changed");
	return CTL_NOT_DONE;
}

static enum ctl_status run_twice(struct ctl *ctl,
				 const struct ctl_invocation *given)
{
	struct ctl_invocation line = *given;
	enum ctl_status status = CTL_NOT_DONE;
	struct buf password = { 0 };
	struct replay replay;

	line.password = &password;
	if (replay_record(&replay, &line)) {
		replay_begin(&replay);
		status = rehearse(ctl, &line);
		replay_end(&replay);
		if (may_go_on(ctl, &status)) {
			replay_begin(&replay);
			status = run_for_real(ctl, &line);
		}
	}
	replay_fini(&replay);
	secret_fini(&password);
	return status;
}

/* The daemon of the last release also ignores options that it does not know. */
static bool may_be_in_part(const struct ctl_invocation *line)
{
	const struct ctl_command *command = line->command;
	const struct admin_arg *arg;

	if (!command->whole_with)
		return command->in_part;
	for (unsigned i = 0; (arg = ctl_command_option_at(command, i)); i++) {
		const char *name = ctl_option_of(arg).name;

		if (line->options[ctl_options_find(line->known, name)] &&
		    !slice_has_word(slice_str(command->whole_with),
				    slice_str(name)))
			return true;
	}
	return false;
}

enum ctl_status ctl_run_confirmed(struct ctl *ctl,
				  const struct ctl_invocation *line)
{
	const struct ctl_command *command = line->command;
	enum ctl_status status;

	if (line->options[OPT_DRY_RUN] && command->undo.kind != CTL_REVERSIBLE)
		status = show(ctl, line);
	else if (asks(line))
		status = run_twice(ctl, line);
	else
		status = command->run(ctl, line);
	if (status == CTL_DONE && may_be_in_part(line))
		ctl_doubt_silence(ctl);
	buf_fini(&ctl->dry.action);
	json_decref(ctl->dry.preview);
	json_decref(ctl->dry.limits);
	json_decref(ctl->dry.result);
	return ctl_conclude(ctl, status);
}
