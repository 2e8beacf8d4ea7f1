/*
 * What murderctl takes from the table server/admin/admin_commands.def: the
 * commands, their options and their help.
 */
#ifndef CMD_CTL_COMMAND_H
#define CMD_CTL_COMMAND_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"
#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"
#include "server/admin/admin_arg.h"

#define CTL_DEFAULT_CONFIG "/etc/murder/murderd.conf"

#define CTL_EXCLUDES_MAX 64 /* times that --exclude may be given */
#define CTL_LETTERS_MAX 2   /* short spellings of one option */

/* Those of options.def, and those in the rows of one noun. */
#define CTL_OPTIONS_MAX (OPT_COUNT + 64)

/* A row of options.def. */
struct ctl_option {
	const char *name; /* without "--" */
	/*
	 * Only commands whose `name` starts so know it; NULL: all. For them it
	 * replaces another option of the same name.
	 */
	const char *noun;
	char letters[CTL_LETTERS_MAX + 1];
	const char *value;   /* the name of its value; NULL: it takes none */
	const char *choices; /* values to complete, separated by spaces */
	bool file;           /* its value is a path */
	const char *general; /* its help, if every command has the option */
	const char *key;     /* its name in the request; NULL: it is not sent */
	bool negative;       /* without a value it is sent as "no", not "yes" */
};

/*
 * The options that a command line with one noun can have. Those of options.def
 * have their id as index, and no name if they are not among them.
 */
struct ctl_known_options {
	struct ctl_option at[CTL_OPTIONS_MAX];
	int count;
};

/* The column `undo` of the table, which explains these. */
struct ctl_undo_rule {
	enum ctl_undo {
		CTL_REVERSIBLE,
		CTL_FINAL,
		CTL_ALWAYS_ASKS,
		CTL_NEEDS_YES,
		CTL_ASKS_ITSELF,
	} kind;
	enum ctl_option_id only_with[3]; /* one of these; none: always */
};

struct ctl_command;

/* A parsed command line. */
struct ctl_invocation {
	const struct ctl_command *command;
	const struct ctl_known_options *known;
	/* For each of those: its value, "yes" or "no"; NULL: not given. */
	const char *options[CTL_OPTIONS_MAX];
	const char *excludes[CTL_EXCLUDES_MAX]; /* each value of --exclude */
	size_t exclude_count;
	const char *repeated; /* an option that has lost a value, or NULL */
	char *const *args;    /* after the command's name */
	int count;
	struct buf *password; /* keeps it for a second run; may be NULL */
};

typedef enum ctl_status ctl_runner(struct ctl *ctl,
				   const struct ctl_invocation *line);

struct ctl_command {
	const char *name; /* "user.add" */
	ctl_runner *run;
	struct ctl_undo_rule undo;
	const char *summary; /* a line for the list of commands */
	const char *help;    /* a paragraph */
	const struct admin_arg *args;
	unsigned flags; /* enum admin_flag */

	/* ctl_run_request prints the result with one of these. */
	const char *show; /* a template (ctl_show.h) */
	const struct ctl_listing *listing;
	ctl_printer *print;

	const char *short_name; /* "leave" for "node.leave"; mostly NULL */
	const char *usage;      /* in place of the one that its words make */
	bool files;             /* its arguments are paths */
	bool names_from_stdin; /* the argument "-" stands for a list of names */
	bool password;         /* the request needs one */
	bool needs_user;       /* this form is the one for --user */
	bool in_part;          /* the daemon may report a shortfall */
	bool local;            /* it needs no daemon */
	bool may_connect;  /* yet it gets the socket's path, if it is known */
	bool awaits_start; /* scripts run it right after starting murderd */
	/* With no options but these, `in_part` does not hold; may be NULL. */
	const char *whole_with;
};

/* Indexed by enum ctl_option_id, from OPT_NONE + 1. */
extern const struct ctl_option ctl_options[OPT_COUNT];

/* The last row has no name. */
extern const struct ctl_command ctl_commands[];

/* The runners that the table names. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls" /* rows may share one */
#define CLIENT(name, runner, ...) ctl_runner runner;
#include "server/admin/admin_commands.def"
#pragma GCC diagnostic pop

/* The request for the arguments and options. NULL: the error was printed. */
json_t *ctl_request_args(const struct ctl_invocation *line);

/* Sends the command's request, and prints the result. Takes over `args`. */
enum ctl_status ctl_send(struct ctl *ctl, const struct ctl_command *command,
			 json_t *args);

/* The words that are shown for it: "user" and "add". The verb may be empty. */
struct slice ctl_command_noun(const struct ctl_command *command);
struct slice ctl_command_verb(const struct ctl_command *command);

/* The number of those words: 1 or 2. */
int ctl_command_length(const struct ctl_command *command);

/*
 * How many of the first `words` name the command; 0: none do.
 * The verbs "remove" and "delete" stand for each other.
 */
int ctl_command_match(const struct ctl_command *command, int count,
		      char *const *words);

/*
 * The first form of the command with the longest name that `words` start with;
 * NULL if there is none.
 */
const struct ctl_command *ctl_command_find(int count, char *const *words);

/* The first and the next form of the same command; NULL after the last. */
const struct ctl_command *
ctl_command_first_form(const struct ctl_command *form);
const struct ctl_command *ctl_command_next_form(const struct ctl_command *form);

/* Its word at this position; NULL: it has none there. */
const struct admin_arg *ctl_command_word(const struct ctl_command *command,
					 int position);

/* The number of words that it needs. */
int ctl_command_least(const struct ctl_command *command);

/*
 * The options of `command`, a first form: those of its row, and then those that
 * its column `undo` adds. NULL after the last.
 */
const struct admin_arg *ctl_command_option_at(const struct ctl_command *command,
					      unsigned index);

/* Such an option, wherever it is declared. */
struct ctl_option ctl_option_of(const struct admin_arg *arg);

/* Whether a row of this command lists the option. */
bool ctl_command_lists_option(const struct ctl_command *command,
			      enum ctl_option_id id);

/* Whether the option is general or belongs to `command`, a first form. */
bool ctl_command_has_option(const struct ctl_command *command,
			    const struct ctl_option *option);

/* Those for a command line that starts with `words`. */
void ctl_options_collect(int count, char *const *words,
			 struct ctl_known_options *known_r);

/* The index of the option with this name; OPT_NONE if there is none. */
int ctl_options_find(const struct ctl_known_options *known, const char *name);

/* Appends the name and arguments: "user add NAME". */
void ctl_command_synopsis(const struct ctl_command *command, struct buf *out);

/* Appends the same with the options: "user add NAME [--no-mailbox]". */
void ctl_command_usage(const struct ctl_command *command, struct buf *out);

/* Reads the value of --format; NULL is CTL_FORMAT_AUTO. False: unknown. */
must_use bool ctl_format_parse(const char *text, enum ctl_format *format_r);

/* The other values of --format: those for calendars and address books. */
bool ctl_format_is_dav(const char *text);

#endif
