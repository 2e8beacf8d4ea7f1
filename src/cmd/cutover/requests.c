/*
 * How the steps reach murderd: by a request, or by another run of murderctl for
 * the commands that work on many connections. Neither prints a result.
 */
#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cmd/cutover/cutover.h"

#define THIS_PROGRAM "/proc/self/exe"

/* ---- requests ---- */

static json_t *take_answer(struct cutover *run, json_t *answer)
{
	json_t *result = NULL;

	if (field_flag(answer, "ok")) {
		result = json_incref(json_object_get(answer, "result"));
	} else {
		run->error = arena_printf(&run->arena, "%s",
					  ctl_text(answer, "text"));
		run->has_unknown |= ctl_failure_status(answer) == CTL_UNKNOWN;
	}
	json_decref(answer);
	return result;
}

/* A new connection: murderd closes one after a refusal. */
json_t *cutover_request(struct cutover *run, const char *command, json_t *args)
{
	struct admin_client *client = &run->ctl->client;
	const json_t *progress;
	json_t *line = NULL;
	enum err err = ctl_reconnect(run->ctl);

	if (err) {
		json_decref(args);
		run->error = "cannot connect to murderd";
		return NULL;
	}
	err = admin_client_request(client, command, args);
	while (!err && !(err = admin_client_read(client, true, &line)) &&
	       (progress = json_object_get(line, "progress"))) {
		ctl_draw_progress(run->ctl, ctl_number(progress, "done"),
				  ctl_number(progress, "of"),
				  ctl_text(progress, "step"));
		json_decref(line);
	}
	ctl_end_progress(run->ctl);
	if (!err)
		return take_answer(run, line);
	run->error = "lost the connection to murderd";
	run->has_unknown = true;
	return NULL;
}

bool cutover_do(struct cutover *run, const char *command, json_t *args)
{
	json_t *result = cutover_request(run, command, args);

	json_decref(result);
	return result != NULL;
}

bool cutover_refresh(struct cutover *run)
{
	json_t *state = cutover_request(run, "cutover.state", NULL);
	json_t *list =
		state ? cutover_request(run, "backend.list", NULL) : NULL;

	if (!list) {
		json_decref(state);
		return false;
	}
	json_decref(run->state);
	json_decref(run->backends);
	run->state = state;
	run->backends = json_incref(json_object_get(list, "backends"));
	json_decref(list);
	return true;
}

const char *cutover_note(const struct cutover *run, const char *name)
{
	return ctl_text(json_object_get(run->state, "notes"), name);
}

bool cutover_set_note(struct cutover *run, const char *name, const char *value)
{
	if (strcmp(cutover_note(run, name), value) == 0)
		return true;
	if (!cutover_is_dry(run) &&
	    !cutover_do(run, "cutover.note",
			FIELDS("name", name, "value", value)))
		return false;
	field_set(json_object_get(run->state, "notes"), name, value);
	return true;
}

/* ---- commands ---- */

/* A file in memory with these lines, to be read from its start; or -1. */
static int open_lines(const json_t *lines)
{
	int fd = memfd_create("cutover", MFD_CLOEXEC);
	struct buf text = { 0 };
	const json_t *line;

	FIELD_EACH (lines, line)
		buf_printf(&text, "%s\n", json_string_value(line));
	if (fd >= 0 && text.len > 0 &&
	    pwrite(fd, text.data, text.len, 0) != (ssize_t)text.len) {
		(void)close(fd);
		fd = -1;
	}
	buf_fini(&text);
	return fd;
}

static char **make_argv(struct cutover *run, const json_t *words)
{
	const char *const first[] = { "murderctl", "--json", "--socket",
				      run->ctl->socket };
	size_t count = ARRAY_LEN(first) + json_array_size(words);
	char **argv = arena_zalloc(&run->arena, count + 1, sizeof(*argv));

	for (size_t i = 0; i < count; i++) {
		const char *word =
			i < ARRAY_LEN(first)
				? first[i]
				: json_string_value(json_array_get(
					  words, i - ARRAY_LEN(first)));

		argv[i] = arena_dup(&run->arena, word, strlen(word));
	}
	return argv;
}

/* Returns 0 or an errno. */
static int run_program(char *const *argv, int in, int out, int *status_r)
{
	posix_spawn_file_actions_t actions;
	int error = posix_spawn_file_actions_init(&actions);
	pid_t pid = 0;

	if (error)
		return error;
	error = posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO);
	if (!error)
		error = posix_spawn_file_actions_adddup2(&actions, out,
							 STDOUT_FILENO);
	if (!error)
		error = posix_spawn(&pid, THIS_PROGRAM, &actions, NULL, argv,
				    environ);
	(void)posix_spawn_file_actions_destroy(&actions);
	while (!error && waitpid(pid, status_r, 0) < 0)
		error = errno == EINTR ? 0 : errno;
	return error;
}

static json_t *read_result(struct cutover *run, int out, int status)
{
	json_t *result =
		lseek(out, 0, SEEK_SET) == 0 ? json_loadfd(out, 0, NULL) : NULL;

	run->has_unknown |=
		!WIFEXITED(status) || WEXITSTATUS(status) == CTL_UNKNOWN;
	if (json_is_false(json_object_get(result, "ok")))
		return take_answer(run, result);
	if (!result)
		run->error = "a command has ended without a result; see its "
			     "message above";
	return result;
}

json_t *cutover_run_command(struct cutover *run, json_t *words,
			    const json_t *names)
{
	int in = open_lines(names);
	int out = in < 0 ? -1 : open_lines(NULL);
	int error = out < 0 ? errno : 0;
	json_t *result = NULL;
	int status = 0;

	if (!error)
		error = run_program(make_argv(run, words), in, out, &status);
	ctl_end_progress(run->ctl);
	if (error)
		run->error = arena_printf(&run->arena, "cannot run %s: %s",
					  THIS_PROGRAM, strerror(error));
	else
		result = read_result(run, out, status);
	if (in >= 0)
		(void)close(in);
	if (out >= 0)
		(void)close(out);
	json_decref(words);
	return result;
}
