/*
 * Fuzzy search: text as its reader sees it. Accents, invisible characters and
 * the kind and amount of white space do not count.
 */
#ifndef MAIL_FUZZY_H
#define MAIL_FUZZY_H

#include "base/arena.h"
#include "base/buf.h"

/*
 * Appends the fuzzy form of text that unicode_casemap has folded. `after_space`
 * says whether the output so far ends with one, or is empty.
 */
void mail_fuzzy_add(struct slice folded, bool *after_space, struct buf *out);

/*
 * Takes the next word or quoted phrase off a query, without a "*" at either
 * end. It may be empty. False: there is none.
 */
bool mail_fuzzy_next_term(struct slice *query, struct arena *arena,
			  struct slice *term_r);

#endif
