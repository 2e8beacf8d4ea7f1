/*
 * The configuration files of Dovecot and Cyrus, as a tree of entries. Pure.
 */
#ifndef SETUP_CONF_H
#define SETUP_CONF_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#define CONF_FILE_MAX (1u << 20) /* bytes */
#define CONF_ENTRIES_MAX 20000   /* of all files together */
#define CONF_DEPTH_MAX 8         /* sections within sections */

enum conf_server {
	CONF_NONE,
	CONF_DOVECOT, /* doveconf -n, dovecot-ldap.conf.ext */
	CONF_CYRUS,   /* imapd.conf, cyrus.conf, saslauthd.conf */
};

/*
 * A setting, or a section: `service auth {` has the key "service" and the value
 * "auth". A line of cyrus.conf is a section with the key "entry".
 */
struct conf_entry {
	struct conf_entry *next; /* in the same section */
	struct conf_entry *parent;
	struct conf_entry *first; /* of a section */
	struct conf_entry *last;
	const char *file;
	unsigned line;
	bool is_section;
	const char *key;
	const char *value;

	/* What an import has made of it */
	bool mapped;
	const char *reason; /* why it is not mapped; NULL: not decided yet */
	bool harmless;      /* with `reason`: nothing is lost */
};

/* Zeroed, it is empty. The entries of all files are in `top`. */
struct conf {
	struct arena arena;
	struct conf_entry top;
	enum conf_server server;
	unsigned count;
};

#define CONF_FOREACH(entry, section)                             \
	for (struct conf_entry *entry = (section)->first; entry; \
	     entry = entry->next)

/* Frees all entries. */
void conf_fini(struct conf *conf);

/*
 * Adds a file, whose format is recognised by its first setting. On an error
 * "file:line: text" is appended to `why`; it never quotes the file.
 */
must_use enum err conf_parse(struct conf *conf, const char *file,
			     struct slice text, struct buf *why);

/*
 * Rewrites Dovecot's entries into one form: repeated sections are merged, the
 * boolean lists of 2.4 become values, and keys lose their section's prefix.
 */
void conf_normalize(struct conf *conf);

/* Whether `entry` is a section with this key. */
bool conf_is_section(const struct conf_entry *entry, const char *key);

/* Whether `word` is one of `words`, which are separated by spaces. */
bool conf_is_one_of(struct slice word, const char *words);

/* The last setting of `section` with one of `keys`; or NULL. */
struct conf_entry *conf_find(const struct conf_entry *section,
			     const char *keys);

/* Its value, or `otherwise`; marks the setting as mapped. */
const char *conf_take(const struct conf_entry *section, const char *keys,
		      const char *otherwise);

/* Cuts off a word of a list with spaces or commas; empty at the end. */
struct slice conf_next_word(struct slice *list);

/* Whether a value is one of the spellings of true. */
bool conf_is_true(const char *value);

#endif
