/*
 * The flags and keywords of a message, as a file format records them.
 */
#ifndef FORMATS_FLAGS_H
#define FORMATS_FLAGS_H

#include "base/buf.h"
#include "base/slice.h"

/* What a mailbox can store. */
#define FORMAT_KEYWORDS_MAX 128
#define FORMAT_KEYWORD_NAME_MAX 100 /* bytes */

enum format_flag {
	FORMAT_SEEN = 1 << 0,
	FORMAT_ANSWERED = 1 << 1,
	FORMAT_FLAGGED = 1 << 2,
	FORMAT_DELETED = 1 << 3,
	FORMAT_DRAFT = 1 << 4,
};

/* Zeroed: none. */
struct format_flags {
	unsigned system;     /* enum format_flag */
	struct buf keywords; /* IMAP atoms, each followed by a space */
	unsigned count;      /* of keywords */
	unsigned lost;       /* keywords that cannot be stored */
};

/* Forgets all flags; _clear keeps the memory. */
void format_flags_clear(struct format_flags *flags);
void format_flags_fini(struct format_flags *flags);

/* Adds a keyword once. One that is no IMAP atom or too long counts as lost. */
void format_flags_add_keyword(struct format_flags *flags, struct slice name);

/*
 * Adds free UTF-8 text as a keyword: in modified UTF-7, with '_' for each
 * character that an atom cannot have.
 */
void format_flags_add_label(struct format_flags *flags, struct slice label);

#endif
