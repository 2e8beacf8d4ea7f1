/*
 * murderctl: sets up and administers a node, over the daemon's admin socket.
 *
 * This file reads the command line. The commands and options are rows of
 * server/admin/admin_commands.def.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/config.h"
#include "cmd/confirm/ctl_confirm.h"
#include "cmd/cluster/ctl_check.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_help.h"
#include "cmd/ctl_suggest.h"
#include "io/child.h"

/* For a daemon that is starting; scripts run init and join right after it. */
#define WAIT_MS 1000
#define WAIT_FIRST_MS 10000

/* getopt_long returns this plus the id for a long option. */
#define LONG_OPTION_BASE 256

/* ---- options ---- */

/* The options in the form that getopt_long takes. */
struct getopt_table {
	struct option names[CTL_OPTIONS_MAX];
	char letters[OPT_COUNT * CTL_LETTERS_MAX * 2];
};

static void getopt_table_init(struct getopt_table *table,
			      const struct ctl_known_options *known)
{
	struct option *name = table->names;
	char *out = table->letters;

	memset(table, 0, sizeof(*table));
	for (int id = 0; id < known->count; id++) {
		const struct ctl_option *option = &known->at[id];

		if (!option->name)
			continue;
		name->name = option->name;
		name->has_arg = option->value ? required_argument : no_argument;
		name->val = LONG_OPTION_BASE + id;
		name++;
		for (const char *letter = option->letters; *letter; letter++) {
			*out++ = *letter;
			if (option->value)
				*out++ = ':';
		}
	}
}

/* The first words that are neither options nor their values. */
struct first_words {
	char *at[2];
	int count;
};

static struct first_words find_first_words(int argc, char **argv)
{
	struct ctl_known_options known;
	struct getopt_table table;
	char letters[sizeof(table.letters) + 2];
	struct first_words words = { 0 };

	ctl_options_collect(0, NULL, &known);
	getopt_table_init(&table, &known);
	/* Stop at each word, and print no errors. */
	(void)snprintf(letters, sizeof(letters), "+:%s", table.letters);
	while (words.count < (int)ARRAY_LEN(words.at) && optind < argc)
		if (getopt_long(argc, argv, letters, table.names, NULL) == -1 &&
		    optind < argc)
			words.at[words.count++] = argv[optind++];
	optind = 0; /* makes getopt_long start again */
	return words;
}

/* The option that getopt_long has found; OPT_NONE for an error. */
static int option_id(int found)
{
	if (found >= LONG_OPTION_BASE)
		return found - LONG_OPTION_BASE;
	for (int id = OPT_NONE + 1; id < OPT_COUNT; id++)
		if (strchr(ctl_options[id].letters, found))
			return id;
	return OPT_NONE;
}

static void note_repeated(struct ctl_invocation *line,
			  const struct ctl_option *option)
{
	line->repeated = option->name;
	(void)tell("warning: a second --%s replaces the first", option->name);
}

/* Exit status, or -1: go on. */
static int take_option(struct ctl_invocation *line, int id)
{
	const struct ctl_option *option = &line->known->at[id];
	enum ctl_format format;

	if (id == OPT_NONE) {
		fputs("usage: see `murderctl help COMMAND`\n", stderr);
		return CTL_USAGE;
	}
	if (id == OPT_VERSION) {
		printf("murderctl %s\n", PACKAGE_VERSION);
		return CTL_DONE;
	}
	if (id == OPT_FORMAT && !ctl_format_parse(optarg, &format) &&
	    !ctl_format_is_dav(optarg))
		return ctl_misuse("unknown format \"%s\"; use one of: %s",
				  optarg, option->choices);
	if (id == OPT_EXCLUDE && line->exclude_count == CTL_EXCLUDES_MAX)
		return ctl_misuse("give --exclude at most %d times",
				  CTL_EXCLUDES_MAX);
	if (id == OPT_EXCLUDE)
		line->excludes[line->exclude_count++] = optarg;
	else if (option->value && !option->general && line->options[id] &&
		 strcmp(line->options[id], optarg) != 0)
		note_repeated(line, option);
	if (option->value)
		line->options[id] = optarg;
	else
		line->options[id] = option->negative ? "no" : "yes";
	return -1;
}

/* Exit status, or -1: go on. */
static int read_options(int argc, char **argv, struct ctl_known_options *known,
			struct ctl_invocation *line)
{
	const struct first_words words = find_first_words(argc, argv);
	struct getopt_table table;
	int found;

	ctl_options_collect(words.count, words.at, known);
	getopt_table_init(&table, known);
	while ((found = getopt_long(argc, argv, table.letters, table.names,
				    NULL)) != -1) {
		int status;

		/* After --help, only the name of the command matters. */
		if (line->options[OPT_HELP])
			continue;
		/* The option may be right, and the command's name wrong. */
		if (option_id(found) == OPT_NONE && words.count > 0 &&
		    !ctl_command_find(words.count, words.at))
			return (int)ctl_suggest(words.count, words.at);
		status = take_option(line, option_id(found));
		if (status >= 0)
			return status;
		opterr = !line->options[OPT_HELP];
	}
	return -1;
}

static bool options_fit(const struct ctl_command *command,
			const struct ctl_invocation *line)
{
	for (int id = 0; id < line->known->count; id++) {
		const struct ctl_option *option = &line->known->at[id];

		if (!line->options[id] ||
		    ctl_command_has_option(command, option))
			continue;
		return tell("this command has no option --%s; nothing was done",
			    option->name);
	}
	return true;
}

/* ---- commands ---- */

/* Fills in the command and its arguments. False: the error was printed. */
static bool read_command(int count, char *const *words,
			 struct ctl_invocation *line)
{
	const struct ctl_command *command = ctl_command_find(count, words);

	if (command && !options_fit(command, line))
		return false;
	for (; command; command = ctl_command_next_form(command)) {
		int length = ctl_command_match(command, count, words);

		line->command = command;
		line->args = words + length;
		line->count = count - length;
		if (line->count >= ctl_command_least(command) &&
		    (line->count == 0 ||
		     ctl_command_word(command, line->count - 1)) &&
		    (!command->needs_user || line->options[OPT_USER]))
			return true;
	}
	(void)ctl_suggest(count, words);
	return false;
}

/* Where the socket is: option, else settings. */
static bool load(const struct ctl_invocation *line, struct settings *settings)
{
	const char *config = line->options[OPT_CONFIG];
	const char *data = line->options[OPT_DATA];
	const char *path = config ? config : CTL_DEFAULT_CONFIG;
	struct buf problems = { 0 };
	enum err err = config_file_read(path, !config, settings, &problems);

	if (err && !line->command->local)
		fputs(buf_cstr(&problems), stderr);
	buf_fini(&problems);
	if (data) {
		mem_free(settings->data);
		settings->data = mem_dup(data, strlen(data));
	}
	settings_complete(settings);
	return err == ERR_NONE;
}

static enum ctl_status connect_and_run(struct ctl *ctl,
				       const struct ctl_invocation *line)
{
	enum err err = admin_client_await(
		&ctl->client, ctl->socket,
		line->command->awaits_start ? WAIT_FIRST_MS : WAIT_MS);
	enum ctl_status status = CTL_NOT_DONE;

	if (err == ERR_UNAVAILABLE)
		(void)tell(
			"cannot connect to %s: no murderd answers there; start "
			"it, or name its configuration file with --config",
			ctl->socket);
	else if (err)
		(void)tell("cannot connect to %s: %s", ctl->socket,
			   err_text(err));
	else
		status = ctl_run_confirmed(ctl, line);
	admin_client_close(&ctl->client);
	return status;
}

static enum ctl_status run_locally(struct ctl *ctl,
				   const struct ctl_invocation *line)
{
	struct settings settings;
	enum ctl_status status;

	settings_init(&settings);
	if (line->command->may_connect && !ctl->socket && load(line, &settings))
		ctl->socket = settings.admin_socket;
	status = ctl_run_confirmed(ctl, line);
	settings_fini(&settings);
	return status;
}

static enum ctl_status run(const struct ctl_invocation *line)
{
	struct ctl ctl = { .socket = line->options[OPT_SOCKET],
			   .json = line->options[OPT_JSON] != NULL,
			   .terminal = isatty(STDERR_FILENO) };
	enum ctl_status status = CTL_NOT_DONE;
	struct settings settings;

	if (line->command->local)
		return run_locally(&ctl, line);
	if (ctl.socket)
		return connect_and_run(&ctl, line);
	settings_init(&settings);
	if (load(line, &settings)) {
		ctl.socket = settings.admin_socket;
		status = connect_and_run(&ctl, line);
	}
	settings_fini(&settings);
	return status;
}

/* A plugin has its own exit statuses, also when it cannot connect. */
static int run_check(int count, char *const *words, struct ctl_invocation *line)
{
	struct settings settings;
	int status;

	if (!read_command(count, words, line) || line->options[OPT_WATCH] ||
	    line->options[OPT_JSON])
		return ctl_check_unknown("--check takes no arguments, and "
					 "neither --watch nor --json");
	if (line->options[OPT_SOCKET])
		return ctl_check(line->options[OPT_SOCKET]);
	settings_init(&settings);
	status = load(line, &settings)
			 ? ctl_check(settings.admin_socket)
			 : ctl_check_unknown("cannot read the configuration");
	settings_fini(&settings);
	return status;
}

/* The program's name, without its folder. */
static bool is_called(const char *path, const char *name)
{
	const char *last = strrchr(path, '/');

	return strcmp(last ? last + 1 : path, name) == 0;
}

int main(int argc, char **argv)
{
	struct ctl_known_options known;
	struct ctl_invocation line = { .known = &known };
	struct ctl_words words;
	int status;

	if (!io_child_follow_parent())
		return CTL_NOT_DONE;
	if (argc > 0 && is_called(argv[0], "ctl_mboxlist")) {
		if (!ctl_mboxlist_words(argc, argv, &words))
			return CTL_USAGE;
		argc = words.count;
		argv = words.words;
	}
	if (argc > 1 && strcmp(argv[1], "--complete") == 0) {
		ctl_complete(argc - 2, argv + 2);
		return CTL_DONE;
	}
	status = read_options(argc, argv, &known, &line);
	if (status >= 0)
		return status;
	if (line.options[OPT_HELP]) {
		/* --help succeeds even with an unknown command. */
		(void)ctl_help(argc - optind, argv + optind);
		return CTL_DONE;
	}
	if (optind >= argc) {
		ctl_help_overview(stderr);
		return CTL_USAGE;
	}
	if (line.options[OPT_STATUS_CHECK])
		return run_check(argc - optind, argv + optind, &line);
	if (!read_command(argc - optind, argv + optind, &line))
		return CTL_USAGE;
	return (int)run(&line);
}
