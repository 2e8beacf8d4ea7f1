/*
 * `murderctl --help` and `murderctl help COMMAND`.
 */
#include "cmd/ctl_help.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_suggest.h"

#define USAGE "usage: murderctl [OPTION...] COMMAND [ARGUMENT...]\n"

#define HELP_WIDTH 79
#define SUMMARY_COLUMN 33
#define OPTION_COLUMN 24
#define USAGE_COLUMN 17 /* after "usage: murderctl " */

/* The commands that the overview describes. */
static const char *const common[] = {
	"setup",    "status",       "join",           "node.leave", "node.list",
	"user.add", "mailbox.list", "message.search", "backup",     "restore",
};

/* `help all`: a heading, or NULL for the next row of ctl_commands. */
static const char *const outline[] = {
#define SECTION(title) title,
#define CLIENT(...) NULL,
#include "server/admin/admin_commands.def"
};

/* ---- layout ---- */

/* The length of the first word; "[--zone ZONE]" is one word. */
static size_t word_length(const char *text)
{
	size_t len = 0;
	int depth = 0;

	for (; text[len] && (text[len] != ' ' || depth > 0); len++)
		depth += (text[len] == '[') - (text[len] == ']');
	return len;
}

/* Prints `text` from column `indent`, where the cursor is, as wrapped lines. */
static void print_wrapped(FILE *to, size_t indent, const char *text)
{
	size_t column = indent;

	while (*text) {
		size_t len = word_length(text);

		if (column > indent && column + 1 + len > HELP_WIDTH) {
			fprintf(to, "\n%*s", (int)indent, "");
			column = indent;
		} else if (column > indent) {
			fputc(' ', to);
			column++;
		}
		fprintf(to, "%.*s", (int)len, text);
		column += len;
		text += len + strspn(text + len, " ");
	}
	fputc('\n', to);
}

/* Prints a term, and its description from `column` on. */
static void print_entry(FILE *to, const char *term, size_t column,
			const char *description)
{
	if (strlen(term) + 4 > column)
		fprintf(to, "  %s\n%*s", term, (int)column, "");
	else
		fprintf(to, "  %-*s", (int)column - 2, term);
	print_wrapped(to, column, description);
}

static void print_option(FILE *to, const struct ctl_option *option,
			 const char *help)
{
	struct buf term = { 0 };

	for (const char *letter = option->letters; *letter; letter++)
		buf_printf(&term, "-%c, ", *letter);
	buf_printf(&term, "--%s", option->name);
	if (option->value)
		buf_printf(&term, " %s", option->value);
	print_entry(to, buf_cstr(&term), OPTION_COLUMN, help);
	buf_fini(&term);
}

/* Only the first form of a command has a summary. */
static void print_summary(FILE *to, const struct ctl_command *command)
{
	struct buf term = { 0 };

	ctl_command_synopsis(command, &term);
	if (command->summary)
		print_entry(to, buf_cstr(&term), SUMMARY_COLUMN,
			    command->summary);
	else
		fprintf(to, "  %s\n", buf_cstr(&term));
	buf_fini(&term);
}

/* ---- pages ---- */

static void print_common(FILE *to, const char *name)
{
	const struct ctl_command *command = ctl_commands;
	struct ctl_command shown;

	while (strcmp(command->name, name) != 0)
		command++;
	shown = *command;
	if (shown.short_name)
		shown.name = shown.short_name;
	print_summary(to, &shown);
}

static bool is_first_of_noun(const struct ctl_command *command)
{
	const struct ctl_command *row = ctl_commands;

	while (!slice_eq(ctl_command_noun(row), ctl_command_noun(command)))
		row++;
	return row == command;
}

static int by_noun(const void *left, const void *right)
{
	return slice_cmp(*(const struct slice *)left,
			 *(const struct slice *)right);
}

static void print_nouns(FILE *to)
{
	struct slice nouns[ARRAY_LEN(outline)];
	struct buf text = { 0 };
	size_t count = 0;

	for (const struct ctl_command *row = ctl_commands; row->name; row++)
		if (is_first_of_noun(row))
			nouns[count++] = ctl_command_noun(row);
	qsort(nouns, count, sizeof(*nouns), by_noun);
	for (size_t i = 0; i < count; i++)
		buf_printf(&text, "%.*s ", SLICE_FMT(nouns[i]));
	fputs("  ", to);
	print_wrapped(to, 2, buf_cstr(&text));
	buf_fini(&text);
}

void ctl_help_overview(FILE *to)
{
	fputs(USAGE "\n", to);
	for (size_t i = 0; i < ARRAY_LEN(common); i++)
		print_common(to, common[i]);
	fputs("\n`murderctl help WORD` describes the commands that start with "
	      "one of these:\n",
	      to);
	print_nouns(to);
	fputs("\n`murderctl help all` lists all commands, and the options that "
	      "they share.\n",
	      to);
}

static void print_all(FILE *to)
{
	const struct ctl_command *command = ctl_commands;

	fputs(USAGE, to);
	for (size_t i = 0; i < ARRAY_LEN(outline); i++) {
		if (outline[i])
			fprintf(to, "\n%s:\n", outline[i]);
		else
			print_summary(to, command++);
	}
	fputs("\nOptions of every command:\n", to);
	for (enum ctl_option_id id = OPT_NONE + 1; id < OPT_COUNT; id++)
		if (ctl_options[id].general)
			print_option(to, &ctl_options[id],
				     ctl_options[id].general);
	fputs("\nRun `murderctl help COMMAND` for the options of a command, "
	      "or see murderctl(8).\n",
	      to);
}

static void print_command(const struct ctl_command *command)
{
	const struct admin_arg *arg;
	struct buf usage = { 0 };

	for (const struct ctl_command *form = command; form;
	     form = ctl_command_next_form(form)) {
		buf_clear(&usage);
		ctl_command_usage(form, &usage);
		printf("%s murderctl ", form == command ? "usage:" : "   or:");
		print_wrapped(stdout, USAGE_COLUMN, buf_cstr(&usage));
	}
	buf_fini(&usage);
	printf("\n%s.\n\n", command->summary);
	print_wrapped(stdout, 0, command->help);
	if (ctl_command_option_at(command, 0))
		printf("\nOptions:\n");
	for (unsigned i = 0; (arg = ctl_command_option_at(command, i)); i++) {
		struct ctl_option option = ctl_option_of(arg);

		print_option(stdout, &option, arg->help);
	}
}

/* Lists the two-word commands that start with `noun`. False: there are none. */
static bool print_family(const char *noun, const char *heading)
{
	bool found = false;

	for (const struct ctl_command *row = ctl_commands; row->name; row++) {
		if (ctl_command_length(row) == 1 ||
		    !slice_eq(ctl_command_noun(row), slice_str(noun)))
			continue;
		if (!found)
			fputs(heading, stdout);
		found = true;
		print_summary(stdout, row);
	}
	return found;
}

enum ctl_status ctl_help(int count, char *const *words)
{
	const struct ctl_command *command = ctl_command_find(count, words);

	if (count == 0) {
		ctl_help_overview(stdout);
	} else if (count == 1 && strcmp(words[0], "all") == 0) {
		print_all(stdout);
	} else if (command) {
		print_command(command);
		if (ctl_command_length(command) == 1)
			(void)print_family(words[0], "\nRelated commands:\n");
	} else if (count > 1 || !print_family(words[0], "Commands:\n")) {
		return ctl_suggest(count, words);
	}
	return CTL_DONE;
}

enum ctl_status ctl_run_help(struct ctl *ctl unused_arg,
			     const struct ctl_invocation *line)
{
	return ctl_help(line->count, line->args);
}
