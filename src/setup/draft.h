/*
 * A murderd.conf that is being put together, with the steps that the
 * administrator has to take besides. Pure.
 */
#ifndef SETUP_DRAFT_H
#define SETUP_DRAFT_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"

struct draft_setting {
	struct draft_setting *next;
	const char *key;
	const char *comment; /* or NULL */
	const char *open;    /* "[ " or "( " for a list; NULL: one value */
	struct buf value;
	struct buf items; /* of a list: the parts of `value`, a line each */
	unsigned line;    /* in the last draft_write */
	bool withdrawn;   /* written as a comment */
};

struct draft_step {
	struct draft_step *next;
	const char *text; /* printable */
};

/* Zeroed, it is empty. Keys and comments are borrowed, values are copied. */
struct draft {
	struct arena arena;
	struct draft_setting *settings;
	struct draft_step *steps;
};

/* Frees all settings and steps. */
void draft_fini(struct draft *draft);

/* The setting with this key, or NULL. */
struct draft_setting *draft_find(const struct draft *draft, const char *key);

/* Puts a comment above a setting, if the draft has it. */
void draft_comment(struct draft *draft, const char *key, const char *comment);

/* These replace an earlier value. */
void draft_set(struct draft *draft, const char *key, struct slice text);
void draft_set_bool(struct draft *draft, const char *key, bool value);
void draft_set_number(struct draft *draft, const char *key, uint64_t value);

/* Adds to a list, unless it has that text. */
void draft_add(struct draft *draft, const char *key, struct slice text);

/* Adds each word of a list with spaces or commas. */
void draft_add_words(struct draft *draft, const char *key, struct slice words);

/* Adds a listen address; `host` may be an IPv6 address without brackets. */
void draft_add_address(struct draft *draft, const char *key, struct slice host,
		       const char *port, const char *options);

/* Sets tls.certificate and tls.key, or adds to tls.certificates. */
void draft_add_certificate(struct draft *draft, struct slice certificate,
			   struct slice key);

/* Adds a sentence to the steps, unless they have it. */
void draft_step(struct draft *draft, const char *fmt, ...) printf_like(2, 3);

/* Replaces the items of a list by some of those that it had. */
void draft_set_items(struct draft_setting *setting, struct slice items);

/* Adds or replaces a setting with one of another draft. */
void draft_copy(struct draft *draft, const struct draft_setting *from);

/* The word as a shell needs it; it lives as long as the draft. */
const char *draft_shell_word(struct draft *draft, struct slice word);

/* Appends the word in a shell's single quotes. */
void draft_add_shell_quoted(struct slice word, struct buf *out);

/* Appends the settings to the text in `out`, each on one line. */
void draft_write(struct draft *draft, struct buf *out);

#endif
