/*
 * murderctl: sets up and administers a node, over the daemon's admin socket.
 *
 * Each command is a row of a table: its words, its arguments, how they become
 * a request, how its result is shown.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cmd/config.h"
#include "cmd/ctl.h"
#include "cmd/ctl_deleted.h"
#include "cmd/ctl_suggest.h"

#define DEFAULT_CONFIG "/etc/murder/murderd.conf"

/* For a daemon that is starting; scripts run init and join right after it. */
#define WAIT_MS 1000
#define WAIT_FIRST_MS 10000

/* The request is called like the words: "user.add". */
struct command {
	const char *noun; /* "user", or the whole command */
	const char *verb; /* "add", or NULL */
	int min;          /* arguments */
	int max;
	const char *args[3]; /* their names in the request */
	bool password;       /* asked for, or read from standard input */
	void (*print)(const json_t *result);
	const char *usage;
};

static const struct command commands[] = {
	{ "init",
	  NULL,
	  0,
	  1,
	  { "name" },
	  false,
	  NULL,
	  "[NAME] [--replicas 1|3|5|all]" },
	{ "join", NULL, 1, 1, { "token" }, false, ctl_print_joined, "TOKEN" },
	{ "join",
	  NULL,
	  2,
	  2,
	  { "address", "token" },
	  false,
	  ctl_print_joined,
	  "ADDRESS TOKEN" },
	{ "verify", NULL, 0, 0, { 0 }, false, ctl_print_verify, "" },
	{ "sweep", NULL, 0, 0, { 0 }, false, ctl_print_sweep, "" },
	{ "scrub", NULL, 0, 1, { "group" }, false, ctl_print_scrub, "[GROUP]" },
	{ "routes", NULL, 0, 0, { 0 }, false, ctl_print_routes, "" },
	{ "stop", NULL, 0, 0, { 0 }, false, NULL, "" },
	{ "token",
	  "create",
	  1,
	  1,
	  { "name" },
	  false,
	  ctl_print_token,
	  "NAME [--roles R] [--zone Z] [--weight N] [--life TIME]" },
	{ "token", "list", 0, 0, { 0 }, false, ctl_print_tokens, "" },
	{ "node",
	  "set",
	  1,
	  1,
	  { "name" },
	  false,
	  NULL,
	  "NAME [--roles R] [--zone Z] [--weight N] [--address HOST:PORT]" },
	{ "node",
	  "set-roles",
	  2,
	  2,
	  { "name", "roles" },
	  false,
	  NULL,
	  "NAME ROLES" },
	{ "group",
	  "set",
	  1,
	  1,
	  { "group" },
	  false,
	  NULL,
	  "GROUP|all|new [--replicas 1|3|5|all] [--zones Z,..] [--weight N]" },
	{ "promote", NULL, 1, 1, { "name" }, false, NULL, "NAME" },
	{ "demote", NULL, 1, 1, { "name" }, false, NULL, "NAME" },
	{ "drain",
	  NULL,
	  0,
	  1,
	  { "name" },
	  false,
	  ctl_print_emptied,
	  "[NAME] [--no-wait]" },
	{ "undrain", NULL, 0, 1, { "name" }, false, NULL, "[NAME]" },
	{ "leave",
	  NULL,
	  0,
	  1,
	  { "name" },
	  false,
	  ctl_print_emptied,
	  "[NAME] [--no-wait]" },
	{ "replace",
	  NULL,
	  2,
	  2,
	  { "name", "by" },
	  false,
	  ctl_print_emptied,
	  "OLD NEW [--no-wait]" },
	{ "key", "rotate", 0, 0, { 0 }, false, NULL, "" },
	{ "user", "add", 1, 1, { "name" }, true, NULL, "NAME [--no-mailbox]" },
	{ "user", "passwd", 1, 1, { "name" }, true, NULL, "NAME" },
	{ "user", "list", 0, 0, { 0 }, false, ctl_print_users, "" },
	{ "user", "remove", 1, 1, { "name" }, false, NULL, "NAME" },
	{ "mailbox",
	  "list",
	  0,
	  1,
	  { "prefix" },
	  false,
	  ctl_print_mailboxes,
	  "[PREFIX]" },
	{ "mailbox", "create", 1, 1, { "name" }, false, NULL, "NAME" },
	{ "mailbox", "delete", 1, 1, { "name" }, false, NULL, "NAME" },
	{ "mailbox",
	  "deleted",
	  0,
	  1,
	  { "prefix" },
	  false,
	  ctl_print_deleted,
	  "[PREFIX]" },
	{ "mailbox",
	  "undelete",
	  0,
	  2,
	  { "name", "to" },
	  false,
	  ctl_print_undeleted,
	  "[--id N] [NAME [NEW-NAME]]" },
	{ "mailbox",
	  "purge",
	  0,
	  1,
	  { "name" },
	  false,
	  ctl_print_purged,
	  "NAME | --id N | --all" },
	{ "mailbox",
	  "rename",
	  2,
	  2,
	  { "name", "to" },
	  false,
	  NULL,
	  "NAME NEW-NAME" },
	{ "mailbox",
	  "acl",
	  1,
	  3,
	  { "name", "identifier", "rights" },
	  false,
	  ctl_print_acl,
	  "NAME [IDENTIFIER [RIGHTS]]" },
	{ "mailbox", "quarantine", 1, 1, { "name" }, false, NULL, "NAME" },
	{ "mailbox", "restore", 1, 1, { "name" }, false, NULL, "NAME" },
	{ "mupdate",
	  "allow",
	  1,
	  2,
	  { "name", "servers" },
	  false,
	  NULL,
	  "USER [SERVER,...] [--authoritative]" },
	{ "mupdate", "deny", 1, 1, { "name" }, false, NULL, "USER" },
	{ "mupdate", "list", 0, 0, { 0 }, false, ctl_print_grants, "" },
	{ "migrate",
	  "from-mupdate",
	  1,
	  2,
	  { "address", "user" },
	  true,
	  ctl_print_loaded,
	  "MASTER [USER] [--dry-run] [--follow] [--drop] [--tls]" },
	{ "migrate",
	  "to-mupdate",
	  1,
	  2,
	  { "address", "user" },
	  true,
	  ctl_print_loaded,
	  "MASTER [USER] [--dry-run] [--drop] [--tls]" },
};

/* Options that go into the request as they are. */
#define WORDS_MAX 16
static const char *const word_names[WORDS_MAX] = {
	"roles",   "zone",    "weight", "life", "wait",     "authoritative",
	"follow",  "drop",    "tls",    "dry",  "replicas", "zones",
	"mailbox", "address", "id",     "all",
};

#define OPTIONS_MAX 64 /* different ones */

struct options {
	const char *given[OPTIONS_MAX]; /* long names; NULL: not given */
	const char *config;
	const char *data;
	const char *socket;
	const char *words[WORDS_MAX]; /* NULL: not given */
	struct ctl_import_options import;
	struct ctl_remove_options remove;
	const char *user;
	const char *server;
	const char *imap_port;
	bool text;
	bool json;
	bool yes; /* nothing is asked */
	bool no_quarantine;
	bool interactive;
	bool watch;
};

static void usage(FILE *to)
{
	fputs("usage: murderctl [--config FILE] [--data DIR] [--socket PATH] "
	      "[--json] COMMAND\n\n",
	      to);
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		fprintf(to, "  %s%s%s %s\n", commands[i].noun,
			commands[i].verb ? " " : "",
			commands[i].verb ? commands[i].verb : "",
			commands[i].usage);
	fputs("  status [--watch]\n"
	      "  import --user NAME [--folder FOLDER] [--dry-run] [--owner "
	      "NAME] "
	      "[--format F] [--no-folders] PATH...\n"
	      "  import [--dry-run] [--owner NAME] [--format "
	      "message|mbox|maildir|tar] [--no-folders] MAILBOX PATH...\n"
	      "  mupdate import [--server NAME] FILE\n"
	      "  mupdate export [--text]\n"
	      "  mupdate [--user NAME] [--tls] MASTER [find NAME | "
	      "list [PREFIX] | follow]\n"
	      "  reconcile [-n|-w|--dry-run] [-i|--interactive] "
	      "[-a|--authoritative] [-y|--yes] [--no-quarantine] [--tls] "
	      "[--imap-port N] [MASTER [USER]]\n"
	      "  log dump\n"
	      "  remove [--list] [--lose-bodies [--yes]] NAME\n"
	      "  recover [--yes]\n"
	      "  recover bodies [--yes]\n"
	      "\nMASTER is HOST, HOST:PORT or mupdate://USER@HOST:PORT/.\n"
	      "With --user NAME, mailboxes are named as that user's clients "
	      "show them:\nINBOX, Lists/Debian. Without it they have internal "
	      "names: user.john.Sent,\nshared.news.\n",
	      to);
}

static void usage_text(struct buf *text)
{
	char *data = NULL;
	size_t len = 0;
	FILE *to = open_memstream(&data, &len);

	MUST(to);
	usage(to);
	MUST(fclose(to) == 0);
	buf_add(text, data, len);
	free(data); /* tidy: allow free: the C library's memory */
}

static bool is_command(int argc, char **argv)
{
	struct buf help = { 0 };
	bool known;

	usage_text(&help);
	known = ctl_is_command(buf_slice(&help), argc, argv);
	buf_fini(&help);
	return known;
}

static enum ctl_status misused(int argc, char **argv)
{
	struct buf help = { 0 };
	struct buf text = { 0 };

	usage_text(&help);
	ctl_suggest(buf_slice(&help), argc, argv, &text);
	fprintf(stderr, "murderctl: %s", buf_cstr(&text));
	buf_fini(&help);
	buf_fini(&text);
	return CTL_USAGE;
}

static bool is_one_of(const char *name, const char *const *names)
{
	for (; *names; names++)
		if (strcmp(name, *names) == 0)
			return true;
	return false;
}

/*
 * An option that the command does not have gets a warning. One that asks to
 * hold back is refused: without it the command would do what was not wanted.
 */
static bool options_fit(const struct options *options, int argc, char **argv)
{
	static const char *const general[] = { "config", "data", "socket",
					       "json", NULL };
	static const char *const holding[] = { "dry-run", "interactive", "list",
					       NULL };
	bool mailbox = strcmp(argv[0], "mailbox") == 0;
	struct buf help = { 0 };
	bool fit = true;

	usage_text(&help);
	for (size_t i = 0; i < OPTIONS_MAX; i++) {
		const char *name = options->given[i];
		bool refused;

		if (!name || is_one_of(name, general) ||
		    (mailbox && strcmp(name, "user") == 0) ||
		    ctl_has_option(buf_slice(&help), argc, argv, name))
			continue;
		refused = is_one_of(name, holding);
		fprintf(stderr,
			"murderctl: %sthis command has no option --%s%s\n",
			refused ? "" : "warning: ", name,
			refused ? "; nothing was done" : "");
		fit &= !refused;
	}
	buf_fini(&help);
	return fit;
}

/* ---- commands ---- */

static bool add_password(json_t *args)
{
	char password[CTL_PASSWORD_SIZE];
	/* That of another master is known: a wrong one does no harm. */
	bool is_new = !json_object_get(args, "address");
	bool ok = ctl_read_password(password, is_new);

	if (ok && is_new &&
	    (password[0] == ' ' || password[strlen(password) - 1] == ' '))
		fputs("murderctl: warning: the password begins or ends with a "
		      "space, which is part of it\n",
		      stderr);
	if (ok)
		json_object_set_new(args, "password", json_string(password));
	secret_wipe(password, sizeof(password));
	return ok;
}

static bool add_arg(json_t *args, const char *name, const char *text)
{
	json_t *value = json_string(text);

	if (!value) {
		fprintf(stderr, "murderctl: \"%s\" is not UTF-8\n", text);
		return false;
	}
	json_object_set_new(args, name, value);
	return true;
}

/* With --user the name is a folder's (server/admin/admin_folder.h). */
static bool add_user(json_t *args, const char *user)
{
	json_t *name = json_object_get(args, "name");

	if (name) {
		json_object_set(args, "folder", name);
		json_object_del(args, "name");
	}
	return add_arg(args, "user", user);
}

static bool add_args(json_t *args, const struct options *options,
		     const struct command *command, int argc, char **argv)
{
	for (int i = 0; i < argc; i++)
		if (!add_arg(args, command->args[i], argv[i]))
			return false;
	for (size_t i = 0; i < WORDS_MAX; i++)
		if (options->words[i] &&
		    !add_arg(args, word_names[i], options->words[i]))
			return false;
	if (options->user && command->noun &&
	    strcmp(command->noun, "mailbox") == 0)
		return add_user(args, options->user);
	return true;
}

static void print_result(const struct command *command, const json_t *result)
{
	const char *warning = ctl_text(result, "warning");

	if (*warning)
		fprintf(stderr, "murderctl: warning: %s\n", warning);
	if (command->print)
		command->print(result);
}

static enum ctl_status run_row(struct ctl *ctl, const struct options *options,
			       const struct command *command, int argc,
			       char **argv)
{
	json_t *args = json_object();
	struct buf request = { 0 };
	enum ctl_status status;
	json_t *result;

	if (!add_args(args, options, command, argc, argv)) {
		json_decref(args);
		return CTL_USAGE;
	}
	if (command->password && !add_password(args)) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	buf_add_str(&request, command->noun);
	if (command->verb)
		buf_printf(&request, ".%s", command->verb);
	status = ctl_call(ctl, buf_cstr(&request), args, &result);
	buf_fini(&request);
	if (status != CTL_DONE)
		return status;
	if (ctl->json)
		ctl_print_json(result);
	else
		print_result(command, result);
	if (command->print == ctl_print_verify &&
	    json_integer_value(json_object_get(result, "findings")))
		status = CTL_NOT_DONE;
	json_decref(result);
	return status;
}

/* Without a master the settings name it, and who logs in. */
static enum ctl_status run_reconcile(struct ctl *ctl,
				     const struct options *options, int argc,
				     char **argv)
{
	const struct command command = { .args = { "address", "user" } };
	json_t *args = json_object();

	if (!add_args(args, options, &command, argc, argv)) {
		json_decref(args);
		return CTL_USAGE;
	}
	if (argc > 0 && !add_password(args)) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	if (json_object_get(args, "authoritative"))
		json_object_set_new(args, "mode", json_string("authoritative"));
	else if (options->no_quarantine)
		json_object_set_new(args, "mode", json_string("warn"));
	if (options->interactive)
		json_object_set_new(args, "ask", json_string("yes"));
	if (options->yes)
		json_object_set_new(args, "much", json_string("yes"));
	if (options->imap_port)
		json_object_set_new(args, "imap-port",
				    json_string(options->imap_port));
	return ctl_reconcile(ctl, args);
}

/* The row of the words; *used_r: how many words they are. */
static const struct command *find(int argc, char **argv, int *used_r)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
		const struct command *command = &commands[i];

		*used_r = command->verb ? 2 : 1;
		if (argc < *used_r || strcmp(argv[0], command->noun) != 0 ||
		    (command->verb && strcmp(argv[1], command->verb) != 0))
			continue;
		if (argc - *used_r >= command->min &&
		    argc - *used_r <= command->max)
			return command;
	}
	return NULL;
}

static enum ctl_status run(struct ctl *ctl, const struct options *options,
			   int argc, char **argv)
{
	const struct command *command;
	int used;

	if (argc >= 2 && strcmp(argv[0], "import") == 0 && options->user)
		return ctl_import(ctl, NULL, &options->import, argv + 1,
				  argc - 1);
	if (argc >= 3 && strcmp(argv[0], "import") == 0)
		return ctl_import(ctl, argv[1], &options->import, argv + 2,
				  argc - 2);
	if (argc == 1 && strcmp(argv[0], "status") == 0)
		return ctl_status(ctl, options->watch);
	if (argc == 3 && strcmp(argv[0], "mupdate") == 0 &&
	    strcmp(argv[1], "import") == 0)
		return ctl_mupdate_import(ctl, argv[2], options->server);
	if (argc == 2 && strcmp(argv[0], "mupdate") == 0 &&
	    strcmp(argv[1], "export") == 0)
		return ctl_mupdate_export(ctl, options->text);
	if (argc <= 3 && strcmp(argv[0], "reconcile") == 0)
		return run_reconcile(ctl, options, argc - 1, argv + 1);
	if (argc == 2 && strcmp(argv[0], "log") == 0 &&
	    strcmp(argv[1], "dump") == 0)
		return ctl_log_dump(ctl);
	if (argc == 2 && strcmp(argv[0], "remove") == 0)
		return ctl_remove(ctl, argv[1], &options->remove, options->yes);
	if (argc == 1 && strcmp(argv[0], "recover") == 0)
		return ctl_recover(ctl, options->yes);
	if (argc == 2 && strcmp(argv[0], "recover") == 0 &&
	    strcmp(argv[1], "bodies") == 0)
		return ctl_recover_bodies(ctl, options->yes);
	command = find(argc, argv, &used);
	if (command)
		return run_row(ctl, options, command, argc - used, argv + used);
	return misused(argc, argv);
}

/* ---- options ---- */

static bool read_format(const char *text, enum ctl_format *format)
{
	static const struct {
		const char *name;
		enum ctl_format format;
	} known[] = {
		{ "message", CTL_FORMAT_MESSAGE },
		{ "mbox", CTL_FORMAT_MBOX },
		{ "maildir", CTL_FORMAT_MAILDIR },
		{ "tar", CTL_FORMAT_TAR },
	};

	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (strcmp(text, known[i].name) == 0) {
			*format = known[i].format;
			return true;
		}
	fprintf(stderr, "murderctl: unknown format \"%s\"\n", text);
	return false;
}

/* Those that go into the request as they are; false: it is none. */
static bool take_word(struct options *options, int option)
{
	static const char letters[] = "RZWLNaFDTnrzMAEK";
	/* Cyrus's ctl_mboxlist says -w for a dry run. */
	const char *letter = strchr(letters, option == 'w' ? 'n' : option);

	if (!letter)
		return false;
	options->words[letter - letters] = optarg                 ? optarg
					   : strchr("NM", option) ? "no"
								  : "yes";
	return true;
}

/* False: it is no option of `import` alone. */
static bool take_import_option(struct ctl_import_options *import, int option)
{
	import->dry_run |= option == 'n' || option == 'w';
	if (option == 'O')
		import->no_folders = true;
	else if (option == 'G')
		import->folder = optarg;
	else if (option == 'o')
		import->owner = optarg;
	else
		return false;
	return true;
}

/* Exit status, or -1: go on. */
static int take_option(struct options *options, int option)
{
	switch (option) {
	case 'c':
		options->config = optarg;
		break;
	case 'd':
		options->data = optarg;
		break;
	case 's':
		options->socket = optarg;
		break;
	case 'f':
		if (!read_format(optarg, &options->import.format))
			return CTL_USAGE;
		break;
	case 'u':
		options->user = optarg;
		options->import.user = optarg;
		break;
	case 'S':
		options->server = optarg;
		break;
	case 't':
		options->text = true;
		break;
	case 'P':
		options->watch = true;
		break;
	case 'Q':
		options->no_quarantine = true;
		break;
	case 'i':
		options->interactive = true;
		break;
	case 'I':
		options->imap_port = optarg;
		break;
	case 'j':
		options->json = true;
		break;
	case 'B':
		options->remove.lose_bodies = true;
		break;
	case 'l':
		options->remove.list = true;
		break;
	case 'y':
		options->yes = true;
		break;
	case 'V':
		printf("murderctl %s\n", PACKAGE_VERSION);
		return CTL_DONE;
	case 'h':
		usage(stdout);
		return CTL_DONE;
	default:
		if (take_import_option(&options->import, option) ||
		    take_word(options, option))
			break;
		fputs("full usage: murderctl --help\n", stderr);
		return CTL_USAGE;
	}
	return -1;
}

/* Exit status, or -1: go on. */
static int read_options(int argc, char **argv, struct options *options)
{
	static const struct option known[] = {
		{ "config", required_argument, NULL, 'c' },
		{ "data", required_argument, NULL, 'd' },
		{ "socket", required_argument, NULL, 's' },
		{ "format", required_argument, NULL, 'f' },
		{ "no-folders", no_argument, NULL, 'O' },
		{ "folder", required_argument, NULL, 'G' },
		{ "owner", required_argument, NULL, 'o' },
		{ "roles", required_argument, NULL, 'R' },
		{ "zone", required_argument, NULL, 'Z' },
		{ "weight", required_argument, NULL, 'W' },
		{ "address", required_argument, NULL, 'A' },
		{ "replicas", required_argument, NULL, 'r' },
		{ "zones", required_argument, NULL, 'z' },
		{ "life", required_argument, NULL, 'L' },
		{ "id", required_argument, NULL, 'E' },
		{ "all", no_argument, NULL, 'K' },
		{ "no-wait", no_argument, NULL, 'N' },
		{ "no-mailbox", no_argument, NULL, 'M' },
		{ "authoritative", no_argument, NULL, 'a' },
		{ "follow", no_argument, NULL, 'F' },
		{ "drop", no_argument, NULL, 'D' },
		{ "tls", no_argument, NULL, 'T' },
		{ "dry-run", no_argument, NULL, 'n' },
		{ "server", required_argument, NULL, 'S' },
		{ "user", required_argument, NULL, 'u' },
		{ "text", no_argument, NULL, 't' },
		{ "lose-bodies", no_argument, NULL, 'B' },
		{ "list", no_argument, NULL, 'l' },
		{ "watch", no_argument, NULL, 'P' },
		{ "no-quarantine", no_argument, NULL, 'Q' },
		{ "interactive", no_argument, NULL, 'i' },
		{ "imap-port", required_argument, NULL, 'I' },
		{ "json", no_argument, NULL, 'j' },
		{ "yes", no_argument, NULL, 'y' },
		{ "version", no_argument, NULL, 'V' },
		{ "help", no_argument, NULL, 'h' },
		{ NULL, 0, NULL, 0 },
	};
	int option;

	_Static_assert(ARRAY_LEN(known) <= OPTIONS_MAX, "see struct options");
	while ((option = getopt_long(argc, argv, "c:d:s:f:jhnwiay", known,
				     NULL)) != -1) {
		int status = take_option(options, option);

		if (status >= 0)
			return status;
		for (size_t i = 0; known[i].name; i++)
			if (known[i].val == (option == 'w' ? 'n' : option))
				options->given[i] = known[i].name;
	}
	if (optind < argc && strcmp(argv[optind], "help") == 0)
		return take_option(options, 'h');
	if (optind < argc)
		return -1;
	usage(stderr);
	return CTL_USAGE;
}

/* Where the socket is: option, else settings. */
static bool load(const struct options *options, struct settings *settings)
{
	const char *path = options->config ? options->config : DEFAULT_CONFIG;
	struct buf problems = { 0 };
	enum err err = config_file_read(path, settings, &problems);

	if (err == ERR_NOTFOUND && !options->config)
		err = ERR_NONE;
	if (err)
		fputs(buf_cstr(&problems), stderr);
	buf_fini(&problems);
	if (options->data) {
		mem_free(settings->data);
		settings->data = mem_dup(options->data, strlen(options->data));
	}
	settings_complete(settings);
	return err == ERR_NONE;
}

static enum ctl_status connect_and_run(const struct options *options,
				       const char *socket, int argc,
				       char **argv)
{
	struct ctl ctl = { .socket = socket,
			   .json = options->json,
			   .terminal = isatty(STDERR_FILENO) };
	bool first =
		strcmp(argv[0], "init") == 0 || strcmp(argv[0], "join") == 0;
	enum err err = admin_client_await(&ctl.client, socket,
					  first ? WAIT_FIRST_MS : WAIT_MS);
	enum ctl_status status;

	if (err) {
		fprintf(stderr, "murderctl: %s: %s\n", socket,
			err == ERR_UNAVAILABLE ? "no murderd answers there"
					       : err_text(err));
		admin_client_close(&ctl.client);
		return CTL_NOT_DONE;
	}
	status = run(&ctl, options, argc, argv);
	admin_client_close(&ctl.client);
	return status;
}

static bool has_word(const struct options *options, const char *name)
{
	for (size_t i = 0; i < WORDS_MAX; i++)
		if (strcmp(word_names[i], name) == 0)
			return options->words[i] != NULL;
	return false;
}

static enum ctl_status visit(const struct options *options, int argc,
			     char **argv)
{
	const struct ctl_visit_options how = {
		.user = options->user,
		.tls = has_word(options, "tls"),
		.json = options->json,
	};

	return ctl_visit(&how, argc, argv);
}

/* The program's name, without its folder. */
static bool is_called(const char *path, const char *name)
{
	const char *last = strrchr(path, '/');

	return strcmp(last ? last + 1 : path, name) == 0;
}

int main(int argc, char **argv)
{
	struct options options = { 0 };
	struct ctl_words words;
	struct settings settings;
	int status;

	if (argc > 0 && is_called(argv[0], "ctl_mboxlist")) {
		if (!ctl_mboxlist_words(argc, argv, &words))
			return CTL_USAGE;
		argc = words.count;
		argv = words.words;
	}
	status = read_options(argc, argv, &options);
	if (status >= 0)
		return status;
	if (!is_command(argc - optind, argv + optind))
		return (int)misused(argc - optind, argv + optind);
	if (!options_fit(&options, argc - optind, argv + optind))
		return CTL_USAGE;
	if (ctl_is_visit(argc - optind, argv + optind))
		return (int)visit(&options, argc - optind, argv + optind);
	settings_init(&settings);
	if (!options.socket && !load(&options, &settings))
		status = CTL_NOT_DONE;
	else
		status = (int)connect_and_run(
			&options,
			options.socket ? options.socket : settings.admin_socket,
			argc - optind, argv + optind);
	settings_fini(&settings);
	return status;
}
