/*
 * MUPDATE commands from octets (RFC 3656 sections 2 and 5).
 *
 * A command is a tag, a word and strings. Its text is collected first, with
 * the literals that its lines announce among it (literal_frame_feed), and then
 * read in one go. What the words mean and how many strings they take, the
 * session knows.
 */
#ifndef MUPDATE_COMMAND_H
#define MUPDATE_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/text/literal.h"
#include "base/slice.h"

/* Octets of a command with its literals: an access list has up to 128 KiB. */
#define MUPDATE_COMMAND_MAX (256 * 1024)

/* The same before authentication: SASL is short. */
#define MUPDATE_NONAUTH_MAX (16 * 1024)

/* Of one command: UPDATE may name 30 servers, as Cyrus's does. */
#define MUPDATE_STRINGS_MAX 30

/* Octets of a tag; RFC 3656 section 2.1 allows less than 15. */
#define MUPDATE_TAG_MAX 63

struct mupdate_command {
	struct slice tag;      /* empty: there is none that can be repeated */
	struct slice word;     /* in any case of letters; may be empty */
	struct slice *strings; /* those that are well formed */
	unsigned count;
	bool atom;   /* the first has no quotes: only the name of a mechanism */
	bool broken; /* behind them stands something else */
};

/*
 * Reads what it can. The tag lives in `arena`, the other slices may borrow from
 * `text`. A line of one word has neither tag nor word.
 */
void mupdate_command_read(struct slice text, struct arena *arena,
			  struct mupdate_command *command_r);

/*
 * One string that stands alone: the answer to a challenge may be quoted, a
 * literal, or the bare line (RFC 3656 section 4.2 wants that one).
 */
struct slice mupdate_answer_read(struct slice text, struct arena *arena);

#endif
