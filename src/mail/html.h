/*
 * The scanning of HTML, for previews, searches and Sieve's body test. Each has
 * its own rules for which text counts: Sieve's follow Pigeonhole.
 */
#ifndef MAIL_HTML_H
#define MAIL_HTML_H

#include "base/slice.h"

/* What follows the first `end`, in any case. `end` starts with no letter. */
struct slice mail_html_after(struct slice html, const char *end);

/*
 * What follows the ">" of a tag. A quoted attribute value may contain one.
 * With `allows_blanks`, white space may separate the "=" from the quote.
 */
struct slice mail_html_after_tag(struct slice html, bool allows_blanks);

/*
 * Takes "#65" or "#x41", of any length, off the text. Without digits it is 0.
 * False: the number is not a character.
 */
bool mail_html_take_number(struct slice *html, uint32_t *c_r);

#define MAIL_HTML_ENTITY_MAX 12 /* bytes between "&" and ";" */

/* The character that these bytes stand for; 0: none. */
uint32_t mail_html_entity(struct slice name);

/* Whether an element's content is not shown; whether it can be within a word.
 */
bool mail_html_is_hidden(struct slice element);
bool mail_html_is_inline(struct slice element);

#endif
