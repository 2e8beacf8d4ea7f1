/*
 * The grammar of commands: from the text of one command to its structure.
 *
 * Used by parser.c only, which puts the text together. Functions return false
 * with scan->error set if the text is not of the grammar.
 */
#ifndef IMAP_GRAMMAR_H
#define IMAP_GRAMMAR_H

#include <stdbool.h>

#include "base/text/literal.h"
#include "imap/command.h"
#include "imap/scan.h"

/* The tag alone; empty if the text does not begin with one. */
struct slice imap_grammar_tag(struct slice text);

/* Tag, UID and name: `tag`, `uid` and `kind` of the command. */
bool imap_grammar_head(struct imap_scan *scan, struct imap_command *command);

/* All that follows the head of any command but APPEND. */
bool imap_grammar_args(struct imap_scan *scan, struct imap_command *command);

/* What an APPEND waits for behind a piece of its text. */
enum imap_append_piece {
	IMAP_PIECE_BAD,
	IMAP_PIECE_ARGUMENT, /* the literal is a mailbox name or a URL */
	IMAP_PIECE_MESSAGE,  /* the literal is a message: `last` is its item */
	IMAP_PIECE_DONE,     /* the command has ended */
};

/*
 * The arguments of APPEND come in pieces, cut where a message stood: the first
 * one begins behind the head, others behind a message.
 *
 *   marker  the literal that ends the piece (not part of the text), or NULL at
 *           the end of the command
 *
 * A piece that waits for an argument leaves nothing in `command`: it is given
 * again with the literal in it.
 */
enum imap_append_piece imap_grammar_append(struct imap_scan *scan,
					   struct imap_command *command,
					   const struct literal *marker);

/* ---- one function a command, by file ---- */

/* grammar_mailbox.c */
bool imap_grammar_create(struct imap_scan *scan, struct imap_command *command);
bool imap_grammar_list(struct imap_scan *scan, struct imap_command *command);
bool imap_grammar_lsub(struct imap_scan *scan, struct imap_command *command);
bool imap_grammar_select(struct imap_scan *scan, struct imap_command *command);
bool imap_grammar_setquota(struct imap_scan *scan,
			   struct imap_command *command);
bool imap_grammar_status(struct imap_scan *scan, struct imap_command *command);

/* metadata/grammar_metadata.c */
bool imap_grammar_getmetadata(struct imap_scan *scan,
			      struct imap_command *command);
bool imap_grammar_setmetadata(struct imap_scan *scan,
			      struct imap_command *command);

/* One entry name, or a list of them. */
bool imap_grammar_metadata_names(struct imap_scan *scan,
				 struct imap_metadata *args);

/* grammar_fetch.c */
bool imap_grammar_fetch(struct imap_scan *scan, struct imap_command *command);
bool imap_grammar_store(struct imap_scan *scan, struct imap_command *command);

/* What follows the set of a FETCH, without modifiers. */
bool imap_grammar_fetch_items(struct imap_scan *scan,
			      const struct imap_fetch_item **items_r,
			      size_t *count_r);

/* A section with its brackets, as behind BODY. */
bool imap_grammar_section(struct imap_scan *scan,
			  struct imap_section *section_r);

/* grammar_search.c */
bool imap_grammar_search(struct imap_scan *scan, struct imap_command *command);

/* "RETURN (MIN MAX) ", if it is there. */
bool imap_grammar_returns(struct imap_scan *scan,
			  struct imap_search_args *args);

/* The charset and the keys. `bare`: the charset has no "CHARSET" before it. */
bool imap_grammar_keys(struct imap_scan *scan, bool bare,
		       struct imap_search_args *args);

/* grammar_sort.c */
bool imap_grammar_cancelupdate(struct imap_scan *scan,
			       struct imap_command *command);
bool imap_grammar_esearch(struct imap_scan *scan, struct imap_command *command);
bool imap_grammar_sort(struct imap_scan *scan, struct imap_command *command);
bool imap_grammar_thread(struct imap_scan *scan, struct imap_command *command);

#endif
