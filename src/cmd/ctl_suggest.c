/*
 * Each command of the help text gets a distance from the words that were typed,
 * and those with the smallest are shown.
 */
#include "cmd/ctl_suggest.h"

#include <limits.h>
#include <string.h>

#include "base/mem.h"
#include "base/printable.h"
#include "cmd/edit_distance.h"

#define FAR 8u /* a distance at which a word resembles nothing */

/* A line of the help text. */
struct entry {
	struct slice line;
	struct slice noun;
	struct slice verb; /* may be empty */
};

/* What other tools call our verbs. */
static const char *const synonyms[][2] = {
	{ "ls", "list" },         { "show", "list" },   { "rm", "remove" },
	{ "rm", "delete" },       { "del", "remove" },  { "delete", "remove" },
	{ "remove", "delete" },   { "create", "add" },  { "add", "create" },
	{ "password", "passwd" }, { "move", "rename" }, { "mv", "rename" },
};

static bool next_entry(struct slice *help, struct entry *entry_r)
{
	while (help->len > 0) {
		struct slice line = slice_cut(help, '\n');
		struct slice words;

		if (line.len < 3 || !slice_has_prefix(line, SLICE_LIT("  ")) ||
		    line.data[2] < 'a' || line.data[2] > 'z')
			continue;
		words = entry_r->line = slice_trim(line);
		entry_r->noun = slice_cut(&words, ' ');
		entry_r->verb = SLICE_NONE;
		if (words.len > 0 && words.data[0] >= 'a' &&
		    words.data[0] <= 'z')
			entry_r->verb = slice_cut(&words, ' ');
		return true;
	}
	return false;
}

static unsigned least(unsigned a, unsigned b)
{
	return a < b ? a : b;
}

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

/* UINT_MAX: not worth showing. */
static unsigned distance(const struct entry *entry, int count,
			 char *const *words)
{
	unsigned noun = word_distance(words[0], entry->noun);

	if (entry->verb.len == 0)
		return noun < FAR ? noun : UINT_MAX;
	if (noun < FAR)
		return noun +
		       (count > 1 ? word_distance(words[1], entry->verb) : FAR);
	/* "add user" */
	if (count > 1 && word_distance(words[1], entry->noun) < FAR &&
	    word_distance(words[0], entry->verb) < FAR)
		return FAR - 1;
	/* "passwd jane" */
	return word_distance(words[0], entry->verb) == 0 ? 2 * FAR : UINT_MAX;
}

static unsigned nearest(struct slice help, int count, char *const *words)
{
	unsigned best = UINT_MAX;
	struct entry entry;

	while (next_entry(&help, &entry))
		best = least(best, distance(&entry, count, words));
	return best;
}

bool ctl_is_command(struct slice help, int count, char *const *words)
{
	return nearest(help, count, words) == 0;
}

static bool shows_option(struct slice line, const char *name)
{
	size_t len = strlen(name);

	for (; line.len > 0; line = slice_from(line, 1))
		if (slice_has_prefix(line, SLICE_LIT("--")) &&
		    slice_has_prefix(slice_from(line, 2), slice_str(name)) &&
		    (line.len == len + 2 || strchr(" ]", line.data[len + 2])))
			return true;
	return false;
}

bool ctl_has_option(struct slice help, int count, char *const *words,
		    const char *name)
{
	struct entry entry;

	while (next_entry(&help, &entry))
		if (distance(&entry, count, words) == 0 &&
		    shows_option(entry.line, name))
			return true;
	return false;
}

/* The first word is right, so the second is the unknown one. */
static bool is_noun(struct slice help, const char *word)
{
	struct entry entry;

	while (next_entry(&help, &entry))
		if (slice_eq(entry.noun, slice_str(word)))
			return true;
	return false;
}

void ctl_suggest(struct slice help, int count, char *const *words,
		 struct buf *out)
{
	unsigned best = nearest(help, count, words);
	struct entry entry;

	if (best == 0) {
		buf_add_str(out, "wrong arguments; usage:\n");
	} else {
		buf_add_str(out, "unknown command \"");
		printable_add(slice_str(words[0]), out);
		if (count > 1 && is_noun(help, words[0])) {
			buf_add_octet(out, ' ');
			printable_add(slice_str(words[1]), out);
		}
		buf_add_str(out,
			    best == UINT_MAX ? "\"\n" : "\"; did you mean:\n");
	}
	while (best != UINT_MAX && next_entry(&help, &entry))
		if (distance(&entry, count, words) == best)
			buf_printf(out, "  murderctl %.*s\n",
				   (int)entry.line.len,
				   (const char *)entry.line.data);
	if (best != 0)
		buf_add_str(out, "full usage: murderctl --help\n");
}
