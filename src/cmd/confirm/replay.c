/*
 * Copies of inputs that can be read only once (replay.h).
 */
#include "cmd/confirm/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHUNK_BYTES 65536

/* Returns 0 or an errno. */
static int copy_all(int from, int to)
{
	char chunk[CHUNK_BYTES];
	uint64_t total = 0;
	ssize_t len;

	while ((len = read(from, chunk, sizeof(chunk))) > 0) {
		total += (uint64_t)len;
		if (total > REPLAY_BYTES_MAX)
			return EFBIG;
		if (write(to, chunk, (size_t)len) != len)
			return ENOMEM;
	}
	return len < 0 ? errno : 0;
}

/* -1: the error was printed. `from` may be the result of a failed open. */
static int copy_of(int from, const char *name)
{
	int copy = from < 0 ? -1 : memfd_create("input", MFD_CLOEXEC);
	int error = copy < 0 ? errno : copy_all(from, copy);

	if (error == 0)
		return copy;
	(void)tell("cannot keep %s for a second reading: %s; give a file, or "
		   "use --yes",
		   name, strerror(error));
	if (copy >= 0)
		(void)close(copy);
	return -1;
}

/* The path to use instead. NULL: the error was printed. */
static char *record_path(struct replay *replay, const char *path)
{
	struct stat status;
	int from;
	int copy;

	if (stat(path, &status) != 0 ||
	    !(S_ISFIFO(status.st_mode) || S_ISCHR(status.st_mode)))
		return arena_printf(&replay->arena, "%s", path);
	from = open(path, O_RDONLY | O_CLOEXEC);
	copy = copy_of(from, path);
	if (from >= 0)
		(void)close(from);
	return copy < 0 ? NULL
			: arena_printf(&replay->arena, "/dev/fd/%d", copy);
}

static bool record_input(struct replay *replay)
{
	if (replay->input >= 0)
		return true;
	replay->terminal = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
	replay->input = copy_of(replay->terminal, "standard input");
	return replay->input >= 0;
}

static bool record_args(struct replay *replay, struct ctl_invocation *line)
{
	const struct ctl_command *command = line->command;
	char **args = arena_zalloc(&replay->arena, (size_t)line->count + 1,
				   sizeof(*args));

	for (int i = 0; i < line->count; i++) {
		/* Names come before the files. */
		bool is_file =
			command->files && i >= ctl_command_least(command) - 1;

		args[i] = line->args[i];
		if (strcmp(args[i], "-") != 0 && is_file)
			args[i] = record_path(replay, args[i]);
		else if (strcmp(args[i], "-") == 0 &&
			 (is_file || command->names_from_stdin) &&
			 !record_input(replay))
			return false;
		if (!args[i])
			return false;
	}
	line->args = args;
	return true;
}

bool replay_record(struct replay *replay, struct ctl_invocation *line)
{
	*replay = (struct replay){ .input = -1, .terminal = -1 };
	for (enum ctl_option_id id = OPT_NONE + 1; id < OPT_COUNT; id++) {
		if (!line->options[id] || !ctl_options[id].file ||
		    ctl_options[id].general)
			continue;
		line->options[id] =
			strcmp(line->options[id], "-") == 0 &&
					!record_input(replay)
				? NULL
				: record_path(replay, line->options[id]);
		if (!line->options[id])
			return false;
	}
	return record_args(replay, line);
}

static void set_stdin(int fd)
{
	(void)dup2(fd, STDIN_FILENO);
	clearerr(stdin);
}

void replay_begin(const struct replay *replay)
{
	if (replay->input < 0)
		return;
	(void)lseek(replay->input, 0, SEEK_SET);
	set_stdin(replay->input);
}

void replay_end(const struct replay *replay)
{
	if (replay->input >= 0)
		set_stdin(replay->terminal);
}

void replay_fini(struct replay *replay)
{
	if (replay->input >= 0)
		(void)close(replay->input);
	if (replay->terminal >= 0)
		(void)close(replay->terminal);
	arena_fini(&replay->arena);
}
