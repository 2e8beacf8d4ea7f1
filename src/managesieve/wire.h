/*
 * The strings and replies of ManageSieve (RFC 5804 section 4), for a server and
 * for a client.
 */
#ifndef MANAGESIEVE_WIRE_H
#define MANAGESIEVE_WIRE_H

#include "base/arena.h"
#include "base/text/literal.h"

/* Bytes of a script that is read at all: Dovecot's default limit. */
#define MANAGESIEVE_SCRIPT_MAX (1024 * 1024)
#define MANAGESIEVE_TEXT_MAX (MANAGESIEVE_SCRIPT_MAX + 16384) /* a command */

/*
 * Each takes a word or a string, and the spaces after it, off the text of a
 * literal_frame. A word is empty if there is none. A string borrows from the
 * text or the arena; false: there is none, or it is malformed.
 */
struct slice managesieve_take_word(struct slice *text);
bool managesieve_take_string(struct slice *text, struct arena *arena,
			     struct slice *string_r);

/* Appends a quoted string if possible, and otherwise a literal. */
void managesieve_add_string(struct buf *out, struct slice string, bool client);

/* Does this line, or its start, end a reply: OK, NO or BYE? */
bool managesieve_is_status(struct slice line);

/* Zeroed: at the start of a reply. */
struct managesieve_scanner {
	uint64_t left; /* bytes of a literal */
	uint8_t start[4];
	size_t column;
	struct literal_tail tail;
};

/* Takes bytes off `*in` up to the end of the reply; true there. */
bool managesieve_scan(struct managesieve_scanner *scanner, struct slice *in);

#endif
