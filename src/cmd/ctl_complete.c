/*
 * Shell completion: the commands, options and fixed values that fit at the end
 * of a partly typed command line.
 */
#include "cmd/ctl_help.h"

#include <string.h>

#include "cmd/ctl_command.h"

#define NAME_WORDS_MAX 3 /* "help user add" */

/* What the words before the cursor mean. */
struct context {
	char *words[NAME_WORDS_MAX];    /* the first ones that are no options */
	int count;                      /* all that are no options */
	struct ctl_known_options known; /* for those words */
	const struct ctl_option *pending; /* its value comes next; or NULL */
	bool options_ended;               /* by "--" */
};

/* The option that `word` ends with, if its value is the next word. */
static const struct ctl_option *
option_with_value(const struct ctl_known_options *known, const char *word)
{
	for (int i = 0; i < known->count; i++) {
		const struct ctl_option *option = &known->at[i];

		if (!option->value)
			continue;
		if (word[1] == '-'
			    ? strcmp(word + 2, option->name) == 0
			    : !word[2] && strchr(option->letters, word[1]))
			return option;
	}
	return NULL;
}

/* Bash splits "--zone=a", "host:3905" and "jane@example.org" into three. */
static bool is_separator(const char *word)
{
	return *word && strspn(word, "=:@") == strlen(word);
}

static void read_context(struct context *context, int count, char *const *words)
{
	ctl_options_collect(0, NULL, &context->known);
	for (int i = 0; i < count; i++) {
		char *word = words[i];

		if (is_separator(word)) {
			if (!context->pending)
				i++; /* the rest of the previous word */
		} else if (context->pending) {
			context->pending = NULL;
		} else if (!context->options_ended && strcmp(word, "--") == 0) {
			context->options_ended = true;
		} else if (!context->options_ended && word[0] == '-' &&
			   word[1]) {
			context->pending =
				option_with_value(&context->known, word);
		} else if (context->count++ < NAME_WORDS_MAX) {
			context->words[context->count - 1] = word;
			ctl_options_collect(context->count, context->words,
					    &context->known);
		}
	}
}

static void offer(const char *typed, struct slice word)
{
	if (word.len > 0 && slice_has_prefix(word, slice_str(typed)))
		printf("%.*s\n", SLICE_FMT(word));
}

static void offer_choices(const char *typed, const char *choices)
{
	struct slice rest = slice_str(choices ? choices : "");

	while (rest.len > 0)
		offer(typed, slice_cut(&rest, ' '));
}

static void offer_options(const char *typed, const struct context *context,
			  const struct ctl_command *command)
{
	struct buf word = { 0 };

	for (int i = 0; i < context->known.count; i++) {
		const struct ctl_option *option = &context->known.at[i];

		if (!option->name ||
		    !(command ? ctl_command_has_option(command, option)
			      : option->general != NULL))
			continue;
		buf_clear(&word);
		buf_printf(&word, "--%s", option->name);
		offer(typed, buf_slice(&word));
	}
	buf_fini(&word);
}

/* Offers the next word of a command's name. Bash drops the duplicates. */
static void offer_names(const char *typed, int count, char *const *words)
{
	for (const struct ctl_command *row = ctl_commands; row->name; row++) {
		struct slice noun = ctl_command_noun(row);

		if (count == 0 && row->short_name)
			offer(typed, slice_str(row->short_name));
		if (count == 0)
			offer(typed, noun);
		else if (count == 1 && slice_eq(noun, slice_str(words[0])))
			offer(typed, ctl_command_verb(row));
	}
}

static void offer_arguments(const char *typed, const struct context *context,
			    const struct ctl_command *command)
{
	const struct admin_arg *word;
	int position;

	offer_names(typed, context->count, context->words);
	if (!command)
		return;
	position = context->count -
		   ctl_command_match(command, context->count, context->words);
	if (command->run == ctl_run_help)
		offer_names(typed, position, context->words + 1);
	word = ctl_command_word(command, position);
	if (word && word - command->args == position)
		offer_choices(typed, word->choices);
}

void ctl_complete(int count, char *const *words)
{
	const char *typed = count > 0 ? words[count - 1] : "";
	struct context context = { 0 };
	const struct ctl_command *command;

	read_context(&context, count - 1, words);
	command = ctl_command_find(context.count, context.words);
	if (context.pending) {
		puts(context.pending->file ? "files" : "words");
		offer_choices(strcmp(typed, "=") == 0 ? "" : typed,
			      context.pending->choices);
	} else if (typed[0] == '-' && !context.options_ended) {
		puts("words");
		offer_options(typed, &context, command);
	} else if (command && command->files) {
		puts("files");
	} else {
		puts("words");
		offer_arguments(typed, &context, command);
	}
}
