/*
 * murderctl's view of the table of admin commands, and lookups in it.
 */
#include "cmd/ctl_command.h"

#include <string.h>

#include "base/panic.h"
#include "server/admin/admin_row.h"

/* Rows leave out the fields that they do not need. */
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"

const struct ctl_option ctl_options[OPT_COUNT] = {
#define OPTION(id, long_name, ...) \
	[OPT_##id] = { .name = (long_name), __VA_ARGS__ },
#include "server/admin/table/options.def"
};

/* A row without one of these in its column `undo` does not compile. */
#define UNDO_REVERSIBLE CTL_REVERSIBLE
#define UNDO_FINAL CTL_FINAL
#define UNDO_FINAL_WITH(...) CTL_FINAL, .only_with = { __VA_ARGS__ }
#define UNDO_ALWAYS_ASKS CTL_ALWAYS_ASKS
#define UNDO_NEEDS_YES CTL_NEEDS_YES
#define UNDO_ASKS_ITSELF CTL_ASKS_ITSELF

const struct ctl_command ctl_commands[] = {
#define CLIENT(name, runner, undo, summary, help, ...) \
	{ name, runner, { UNDO_##undo }, summary, help, __VA_ARGS__ },
#include "server/admin/admin_commands.def"
	{ .name = NULL },
};

static struct slice noun_of(const char *name)
{
	struct slice rest = slice_str(name);

	return slice_cut(&rest, '.');
}

static const char *verb_of(const char *name)
{
	const char *dot = strchr(name, '.');

	return dot ? dot + 1 : "";
}

struct slice ctl_command_noun(const struct ctl_command *command)
{
	return noun_of(command->name);
}

struct slice ctl_command_verb(const struct ctl_command *command)
{
	return slice_str(verb_of(command->name));
}

int ctl_command_length(const struct ctl_command *command)
{
	return strchr(command->name, '.') ? 2 : 1;
}

static bool removes(const char *verb)
{
	return strcmp(verb, "remove") == 0 || strcmp(verb, "delete") == 0;
}

static int match(const char *name, int count, char *const *words)
{
	const char *verb = verb_of(name);

	if (count == 0 || !slice_eq(noun_of(name), slice_str(words[0])))
		return 0;
	if (!*verb)
		return 1;
	return count > 1 && (strcmp(verb, words[1]) == 0 ||
			     (removes(verb) && removes(words[1])))
		       ? 2
		       : 0;
}

int ctl_command_match(const struct ctl_command *command, int count,
		      char *const *words)
{
	if (command->short_name && match(command->short_name, count, words))
		return 1;
	return match(command->name, count, words);
}

const struct ctl_command *ctl_command_find(int count, char *const *words)
{
	const struct ctl_command *found = NULL;
	int longest = 0;

	for (const struct ctl_command *row = ctl_commands; row->name; row++) {
		int length = ctl_command_match(row, count, words);

		if (length > longest) {
			found = row;
			longest = length;
		}
	}
	return found;
}

const struct ctl_command *ctl_command_next_form(const struct ctl_command *form)
{
	const struct ctl_command *next = form + 1;

	return next->name && strcmp(next->name, form->name) == 0 ? next : NULL;
}

const struct ctl_command *ctl_command_first_form(const struct ctl_command *form)
{
	while (form > ctl_commands && ctl_command_next_form(form - 1) == form)
		form--;
	return form;
}

/* ---- arguments ---- */

const struct admin_arg *ctl_command_word(const struct ctl_command *command,
					 int position)
{
	for (const struct admin_arg *arg = command->args; arg->kind == ARG_WORD;
	     arg++)
		if (position-- == 0 || (arg->flags & ARG_MANY))
			return arg;
	return NULL;
}

int ctl_command_least(const struct ctl_command *command)
{
	int count = 0;

	for (const struct admin_arg *arg = command->args; arg->kind == ARG_WORD;
	     arg++)
		count += !(arg->flags & ARG_OPTIONAL);
	return count;
}

bool ctl_command_lists_option(const struct ctl_command *command,
			      enum ctl_option_id id)
{
	command = ctl_command_first_form(command);
	for (const struct admin_arg *arg = command->args; arg->kind; arg++)
		if (arg->id == id)
			return true;
	return false;
}

const struct admin_arg *ctl_command_option_at(const struct ctl_command *command,
					      unsigned index)
{
	static const struct admin_arg implied[] = {
		USE(DRY_RUN, "Show what it would do, and change nothing."),
		USE(YES, "Do not ask for confirmation."),
	};

	for (const struct admin_arg *arg = command->args; arg->kind; arg++)
		if (arg->kind == ARG_OPTION && index-- == 0)
			return arg;
	if (command->undo.kind == CTL_REVERSIBLE || !command->summary)
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(implied); i++)
		if (!ctl_command_lists_option(command, implied[i].id) &&
		    index-- == 0)
			return &implied[i];
	return NULL;
}

struct ctl_option ctl_option_of(const struct admin_arg *arg)
{
	struct ctl_option option = {
		.name = arg->option,
		.value = arg->value,
		.choices = arg->choices,
		.negative = arg->flags & ARG_NEGATIVE,
	};

	MUST(arg->kind == ARG_OPTION);
	if (arg->id)
		option = ctl_options[arg->id];
	if (admin_arg_key(arg))
		option.key = admin_arg_key(arg);
	return option;
}

bool ctl_command_has_option(const struct ctl_command *command,
			    const struct ctl_option *option)
{
	const struct admin_arg *arg;

	for (unsigned i = 0; (arg = ctl_command_option_at(command, i)); i++)
		if (strcmp(ctl_option_of(arg).name, option->name) == 0)
			return true;
	return option->general != NULL;
}

/* ---- the options of a noun ---- */

/* `cutover` runs the commands of two other nouns, with their options. */
static bool belongs_to(struct slice owner, struct slice noun)
{
	return slice_eq(owner, noun) ||
	       (slice_eq(noun, SLICE_LIT("cutover")) &&
		admin_is_choice("backend migrate", owner));
}

int ctl_options_find(const struct ctl_known_options *known, const char *name)
{
	for (int i = OPT_NONE + 1; i < known->count; i++)
		if (known->at[i].name && strcmp(known->at[i].name, name) == 0)
			return i;
	return OPT_NONE;
}

static void collect_row(const struct ctl_command *row,
			struct ctl_known_options *known)
{
	for (const struct admin_arg *arg = row->args; arg->kind; arg++) {
		if (!arg->option || ctl_options_find(known, arg->option))
			continue;
		MUST(known->count < CTL_OPTIONS_MAX);
		known->at[known->count++] = ctl_option_of(arg);
	}
}

/* The noun's own options come first, as they replace others of their name. */
void ctl_options_collect(int count, char *const *words,
			 struct ctl_known_options *known_r)
{
	struct slice noun = slice_str(count > 0 ? words[0] : "");

	*known_r = (struct ctl_known_options){ .count = OPT_COUNT };
	for (int id = OPT_NONE + 1; id < OPT_COUNT; id++)
		if (ctl_options[id].noun &&
		    belongs_to(slice_str(ctl_options[id].noun), noun))
			known_r->at[id] = ctl_options[id];
	for (const struct ctl_command *row = ctl_commands; row->name; row++)
		if (belongs_to(ctl_command_noun(row), noun) ||
		    ctl_command_match(row, count, words))
			collect_row(row, known_r);
	for (int id = OPT_NONE + 1; id < OPT_COUNT; id++)
		if (!ctl_options[id].noun &&
		    !ctl_options_find(known_r, ctl_options[id].name))
			known_r->at[id] = ctl_options[id];
}

/* ---- usage ---- */

/* " USER [NAME [FILE...]]" */
static void add_words(const struct admin_arg *arg, struct buf *out)
{
	unsigned open = 0;

	for (; arg->kind == ARG_WORD; arg++) {
		open += (arg->flags & ARG_OPTIONAL) != 0;
		buf_printf(out, " %s%s%s", arg->flags & ARG_OPTIONAL ? "[" : "",
			   arg->value, arg->flags & ARG_MANY ? "..." : "");
	}
	while (open-- > 0)
		buf_add_octet(out, ']');
}

void ctl_command_synopsis(const struct ctl_command *command, struct buf *out)
{
	buf_add_slice(out, ctl_command_noun(command));
	if (ctl_command_length(command) == 2) {
		buf_add_octet(out, ' ');
		buf_add_slice(out, ctl_command_verb(command));
	}
	if (command->usage)
		buf_printf(out, " %s", command->usage);
	else
		add_words(command->args, out);
}

void ctl_command_usage(const struct ctl_command *command, struct buf *out)
{
	const struct admin_arg *arg;

	ctl_command_synopsis(command, out);
	for (unsigned i = 0; (arg = ctl_command_option_at(command, i)); i++) {
		struct ctl_option option = ctl_option_of(arg);

		if (arg->flags & ARG_IN_USAGE)
			continue;
		if (option.value)
			buf_printf(out, " [--%s %s]", option.name,
				   option.value);
		else
			buf_printf(out, " [--%s]", option.name);
	}
}

bool ctl_format_parse(const char *text, enum ctl_format *format_r)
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

	*format_r = CTL_FORMAT_AUTO;
	for (size_t i = 0; text && i < ARRAY_LEN(known); i++)
		if (strcmp(text, known[i].name) == 0)
			*format_r = known[i].format;
	return !text || *format_r != CTL_FORMAT_AUTO;
}

bool ctl_format_is_dav(const char *text)
{
	return strcmp(text, "ics") == 0 || strcmp(text, "vcf") == 0 ||
	       strcmp(text, "dav") == 0;
}
