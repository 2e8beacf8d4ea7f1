/*
 * murderctl and the daemon: a request, lines of progress, the answer.
 *
 * Some commands tell lines about names as they go, which are printed and
 * acknowledged, so that a long list waits for whoever reads it; a question
 * waits for a person. Failures: no answer is a no.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl.h"
#include "cmd/ctl_printable.h"
#include "server/admin/admin_command.h"

#define ANSWER_MAX 16
#define SILENCE_MS 3000 /* until a terminal shows that the command waits */

/* ---- reading answers ---- */

const char *ctl_text(const json_t *object, const char *key)
{
	return field_string(object, key);
}

uint64_t ctl_number(const json_t *object, const char *key)
{
	return field_number(object, key);
}

static void print_failure_text(const json_t *answer)
{
	(void)tell("%s", ctl_text(answer, "text"));
}

/* Standard output takes one JSON object: the result, or else this. */
/* tidy: allow globals: a handler of atexit has no argument */
static json_t *held_failure;

/* tidy: allow globals: standard output belongs to the process */
static bool has_printed_json;

static void release_failure(void)
{
	if (held_failure)
		print_failure_text(held_failure);
	json_decref(held_failure);
	held_failure = NULL;
}

void ctl_print_json(const json_t *object)
{
	release_failure();
	has_printed_json = true;
	(void)ctl_printable_json(object, stdout);
}

void ctl_print_marked(const struct ctl *ctl, const json_t *result)
{
	json_t *marked;

	if (ctl->shortfall == CTL_DONE) {
		ctl_print_json(result);
		return;
	}
	marked = json_deep_copy(result);
	field_set(marked, "complete", json_false());
	field_set(marked, "shortfall", buf_slice(&ctl->shortfall_text));
	ctl_print_json(marked);
	json_decref(marked);
}

void ctl_print_result(const struct ctl *ctl, const json_t *result,
		      ctl_printer *print)
{
	if (ctl->json)
		ctl_print_marked(ctl, result);
	else
		print(result);
}

void ctl_show_result(const struct ctl *ctl, const json_t *result,
		     const char *form)
{
	if (ctl->json)
		ctl_print_marked(ctl, result);
	else
		ctl_show(result, form);
}

void ctl_print_warning(const json_t *result)
{
	const char *warning = ctl_text(result, "warning");

	if (*warning)
		(void)tell("warning: %s", warning);
}

bool ctl_flush_output(void)
{
	return (fflush(stdout) == 0 && !ferror(stdout)) ||
	       tell("cannot write to standard output, so the output is "
		    "incomplete; check the disk or the pipe");
}

/* ---- shortfalls ---- */

void ctl_shortfall(struct ctl *ctl, const char *fmt, ...)
{
	struct buf *all = &ctl->shortfall_text;
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	/* Each batch of a command may have the same one. */
	if (!strstr(buf_cstr(all), buf_cstr(&text)))
		buf_printf(all, "%s%s", all->len > 0 ? "; " : "",
			   buf_cstr(&text));
	buf_fini(&text);
	if (ctl->shortfall == CTL_DONE)
		ctl->shortfall = CTL_NOT_DONE;
}

void ctl_take_shortfall(struct ctl *ctl, const json_t *result)
{
	if (!json_is_false(json_object_get(result, "complete")))
		return;
	ctl_shortfall(ctl, "%s", ctl_text(result, "shortfall"));
	if (ctl_failure_status(result) == CTL_UNKNOWN)
		ctl->shortfall = CTL_UNKNOWN;
}

void ctl_doubt_silence(struct ctl *ctl)
{
	json_t *answer = NULL;

	if (ctl->shortfall == CTL_DONE &&
	    !admin_client_request(&ctl->client, "shortfalls", NULL) &&
	    !admin_client_read(&ctl->client, true, &answer) &&
	    field_is(answer, "error", err_name(ERR_NOTFOUND))) {
		ctl_shortfall(ctl,
			      "murderd is of an older release, and does "
			      "not report whether this result is complete; "
			      "restart it, or use its own murderctl");
		ctl->shortfall = CTL_UNKNOWN;
	}
	json_decref(answer);
}

void ctl_forget_shortfall(struct ctl *ctl)
{
	ctl->shortfall = CTL_DONE;
	buf_fini(&ctl->shortfall_text);
}

enum ctl_status ctl_conclude(struct ctl *ctl, enum ctl_status status)
{
	if (ctl->shortfall == CTL_DONE)
		return status;
	(void)fflush(stdout);
	(void)tell("%s", buf_cstr(&ctl->shortfall_text));
	if (status == CTL_DONE || ctl->shortfall == CTL_UNKNOWN)
		status = ctl->shortfall;
	ctl_forget_shortfall(ctl);
	return status;
}

/* ---- calls ---- */

void ctl_print_failure(const struct ctl *ctl, const json_t *answer)
{
	if (ctl->json)
		ctl_print_json(answer);
	else
		print_failure_text(answer);
}

static void print_held_failure(void)
{
	if (held_failure)
		(void)ctl_printable_json(held_failure, stdout);
}

void ctl_note_failure(const struct ctl *ctl, const json_t *answer)
{
	if (!ctl->json || has_printed_json ||
	    (!held_failure && atexit(print_held_failure) != 0)) {
		print_failure_text(answer);
		return;
	}
	release_failure();
	held_failure = json_deep_copy(answer);
}

enum ctl_status ctl_failure_status(const json_t *answer)
{
	return field_is(answer, "outcome", "unknown") ? CTL_UNKNOWN
						      : CTL_NOT_DONE;
}

enum err ctl_reconnect(struct ctl *ctl)
{
	admin_client_close(&ctl->client);
	return admin_client_open(&ctl->client, ctl->socket);
}

static void end_bar(const char *what)
{
	ctl_printable_put(slice_str(what), stderr);
	fputs("\033[K", stderr);
	fflush(stderr);
}

void ctl_draw_progress(const struct ctl *ctl, uint64_t done, uint64_t all,
		       const char *what)
{
	unsigned percent = all ? (unsigned)(done * 100 / all) : 0;
	char bar[41];

	if (!ctl->terminal)
		return;
	if (all == 0) {
		fputc('\r', stderr);
		end_bar(what);
		return;
	}
	if (percent > 100)
		percent = 100;
	for (unsigned i = 0; i < sizeof(bar) - 1; i++)
		bar[i] = i * 100 / (sizeof(bar) - 1) < percent ? '#' : '.';
	bar[sizeof(bar) - 1] = '\0';
	fprintf(stderr, "\r[%s] %3u %%  ", bar, percent);
	end_bar(what);
}

void ctl_end_progress(const struct ctl *ctl)
{
	if (ctl->terminal)
		fprintf(stderr, "\r\033[K");
}

static void show_step(const struct ctl *ctl, const json_t *progress)
{
	ctl_draw_progress(ctl, ctl_number(progress, "done"),
			  ctl_number(progress, "of"),
			  ctl_text(progress, "step"));
}

/* `told`: where JSON is printed, the lines so far; else NULL. */
static void print_lines(const struct ctl *ctl, const char *text, json_t *told)
{
	struct slice rest = slice_str(text);

	ctl_end_progress(ctl);
	if (!told) {
		fputs(text, stdout);
		fflush(stdout);
		return;
	}
	while (rest.len > 0) {
		struct slice line = slice_cut(&rest, '\n');

		field_append(told,
			     json_stringn((const char *)line.data, line.len));
	}
}

bool ctl_ask(const struct ctl *ctl, const char *question)
{
	char answer[ANSWER_MAX] = "";

	ctl_end_progress(ctl);
	ctl_printable_put(slice_str(question), stderr);
	fputs("? [y/N] ", stderr);
	if (!fgets(answer, sizeof(answer), stdin))
		return false;
	answer[strcspn(answer, "\r\n")] = '\0';
	return strcmp(answer, "y") == 0 || strcmp(answer, "yes") == 0;
}

static enum err take_progress(struct ctl *ctl, const json_t *progress,
			      json_t *told)
{
	const char *answer = NULL;

	if (json_object_get(progress, "step")) {
		show_step(ctl, progress);
	} else if (json_object_get(progress, "text")) {
		print_lines(ctl, ctl_text(progress, "text"), told);
		answer = "more\n";
	} else if (json_object_get(progress, "question")) {
		answer = ctl_ask(ctl, ctl_text(progress, "question")) ? "yes\n"
								      : "no\n";
	} else {
		print_lines(ctl, ctl_text(progress, "rest"), told);
	}
	return answer ? admin_client_send(&ctl->client, slice_str(answer))
		      : ERR_NONE;
}

/* Up to the answer. */
static enum err read_answer(struct ctl *ctl, json_t *told, json_t **answer_r)
{
	const json_t *progress;
	enum err err;

	if (ctl->terminal && ctl->client.in.len == 0 &&
	    !admin_client_is_readable(&ctl->client, SILENCE_MS))
		ctl_draw_progress(ctl, 0, 0,
				  "waiting for murderd; if this lasts, see "
				  "`murderctl status`");
	do {
		err = admin_client_read(&ctl->client, true, answer_r);
		if (err)
			return err;
		progress = json_object_get(*answer_r, "progress");
		if (progress) {
			err = take_progress(ctl, progress, told);
			json_decref(*answer_r);
		}
	} while (!err && progress);
	return err;
}

/* A daemon without previews refuses their names, where it ignores arguments. */
static enum err send_request(struct ctl *ctl, const char *command, json_t *args)
{
	struct buf name = { 0 };
	enum err err;

	buf_printf(&name, "%s%s", command,
		   ctl->dry.sends_previews ? ADMIN_PREVIEW_SUFFIX : "");
	if (args && ctl->dry.limits)
		json_object_update(args, ctl->dry.limits);
	err = admin_client_request(&ctl->client, buf_cstr(&name), args);
	buf_fini(&name);
	return err;
}

enum ctl_status ctl_call(struct ctl *ctl, const char *command, json_t *args,
			 json_t **result_r)
{
	json_t *told = ctl->json ? json_array() : NULL;
	enum err err = send_request(ctl, command, args);
	enum ctl_status failure;
	json_t *answer = NULL;
	json_t *result;

	*result_r = NULL;
	if (!err)
		err = read_answer(ctl, told, &answer);
	ctl_end_progress(ctl);
	if (err) {
		(void)tell("lost the connection to murderd; the outcome of the "
			   "command is unknown");
		json_decref(told);
		return CTL_UNKNOWN;
	}
	result = json_object_get(answer, "result");
	if (json_array_size(told) > 0) /* also of what failed: it was done */
		json_object_set(result ? result : answer, "told", told);
	if (field_flag(answer, "ok"))
		*result_r = ctl->json ? json_incref(result)
				      : ctl_printable_copy(result);
	else if (!ctl->dry.sends_previews || !ctl_lacks_preview(ctl, answer))
		ctl_print_failure(ctl, answer);
	ctl_take_shortfall(ctl, result);
	if (*result_r && ctl->dry.sends_previews)
		ctl_take_preview(ctl, *result_r);
	failure = ctl_failure_status(answer);
	json_decref(answer);
	json_decref(told);
	return *result_r ? CTL_DONE : failure;
}

enum ctl_status ctl_stream(struct ctl *ctl, const char *command, json_t *args,
			   bool (*print)(const json_t *progress),
			   const char *what, json_t **answer_r)
{
	enum err err = admin_client_request(&ctl->client, command, args);
	json_t *line;

	*answer_r = NULL;
	while (!err && !admin_client_read(&ctl->client, true, &line)) {
		const json_t *progress = json_object_get(line, "progress");
		bool goes_on = progress && print(progress);

		if (field_flag(line, "ok")) {
			ctl_take_shortfall(ctl,
					   json_object_get(line, "result"));
			*answer_r = line;
			return CTL_DONE;
		}
		if (!progress)
			ctl_print_failure(ctl, line);
		json_decref(line);
		if (!goes_on)
			return CTL_NOT_DONE;
		err = admin_client_send(&ctl->client, SLICE_LIT("more\n"));
	}
	(void)tell("lost the connection to murderd; the %s is incomplete",
		   what);
	return CTL_UNKNOWN;
}
