/*
 * Each command gets a distance from the words that were typed, and those
 * with the smallest are shown.
 */
#include "cmd/ctl_suggest.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/text/printable.h"
#include "cmd/ctl_command.h"
#include "cmd/edit_distance.h"

#define FAR 8u /* a distance at which a word resembles nothing */

/* What other tools call our verbs. */
static const char *const synonyms[][2] = {
	{ "ls", "list" },         { "show", "list" },
	{ "rm", "remove" },       { "rm", "delete" },
	{ "del", "remove" },      { "delete", "remove" },
	{ "remove", "delete" },   { "create", "add" },
	{ "add", "create" },      { "password", "passwd" },
	{ "move", "rename" },     { "mv", "rename" },
	{ "restore", "release" }, { "restore", "undelete" },
};

/* 0 only for the word itself. */
static unsigned word_distance(const char *text, struct slice word)
{
	struct slice typed = slice_str(text);
	unsigned count = edit_distance(typed, word);

	if (slice_eq(typed, word))
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(synonyms); i++)
		if (strcmp(text, synonyms[i][0]) == 0 &&
		    slice_eq(word, slice_str(synonyms[i][1])))
			return 1;
	if (count == 0 || (typed.len >= 3 && slice_has_prefix(word, typed)))
		return 1;
	return count <= 2 && count < word.len / 2 + word.len % 2 ? count : FAR;
}

static bool is_noun(const char *word)
{
	for (const struct ctl_command *row = ctl_commands; row->name; row++)
		if (slice_eq(ctl_command_noun(row), slice_str(word)))
			return true;
	return false;
}

/* UINT_MAX: not worth showing. */
static unsigned distance(const struct ctl_command *command, int count,
			 char *const *words)
{
	struct slice first = ctl_command_noun(command);
	struct slice verb = ctl_command_verb(command);
	unsigned noun = word_distance(words[0], first);
	unsigned as_verb = word_distance(words[0], verb);
	bool is_reversed = count > 1 && word_distance(words[1], first) < FAR;

	if (verb.len == 0)
		return noun < FAR ? noun : UINT_MAX;
	/* "drain n3": a verb without its noun is no typo for another noun. */
	if (as_verb == 0 && !is_noun(words[0]))
		return is_reversed ? 0 : 1;
	if (noun < FAR)
		return noun + (count > 1 ? word_distance(words[1], verb) : FAR);
	/* "create user" */
	if (is_reversed && as_verb < FAR)
		return FAR - 1;
	/* "password jane" */
	return as_verb < FAR ? 2 * FAR + as_verb : UINT_MAX;
}

static void add_usage(const struct ctl_command *command, struct buf *out)
{
	buf_add_str(out, "  murderctl ");
	ctl_command_usage(command, out);
	buf_add_octet(out, '\n');
}

static void add_nearest(int count, char *const *words, struct buf *out)
{
	unsigned best = UINT_MAX;

	for (const struct ctl_command *row = ctl_commands; row->name; row++)
		best = min_u32(best, distance(row, count, words));
	buf_add_str(out, "unknown command \"");
	printable_add(slice_str(words[0]), out);
	if (count > 1 && is_noun(words[0])) {
		buf_add_octet(out, ' ');
		printable_add(slice_str(words[1]), out);
	}
	buf_add_str(out, best == UINT_MAX ? "\"\n" : "\"; did you mean:\n");
	for (const struct ctl_command *row = ctl_commands; row->name; row++)
		if (best != UINT_MAX && distance(row, count, words) == best)
			add_usage(row, out);
	buf_add_str(out, "run `murderctl help all` for a list of commands\n");
}

enum ctl_status ctl_suggest(int count, char *const *words)
{
	const struct ctl_command *command = ctl_command_find(count, words);
	struct buf text = { 0 };

	if (command) {
		buf_add_str(&text, "wrong arguments; usage:\n");
		/* `recover bodys` also shows `recover bodies`. */
		for (const struct ctl_command *row = ctl_commands; row->name;
		     row++)
			if (strcmp(row->name, command->name) == 0 ||
			    (ctl_command_length(command) == 1 &&
			     slice_eq(ctl_command_noun(row),
				      slice_str(command->name))))
				add_usage(row, &text);
	} else {
		add_nearest(count, words, &text);
	}
	fprintf(stderr, "murderctl: %s", buf_cstr(&text));
	buf_fini(&text);
	return CTL_USAGE;
}
