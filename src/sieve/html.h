/*
 * The text of an HTML part, for body :text.
 */
#ifndef SIEVE_HTML_H
#define SIEVE_HTML_H

#include "base/buf.h"

/*
 * Appends the text without comments, scripts and styles, and with character
 * references decoded. A tag separates words, as it does in Pigeonhole.
 */
void sieve_html_text(struct slice html, struct buf *out);

#endif
