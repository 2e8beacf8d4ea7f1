/*
 * The text of an HTML part, for body :text.
 */
#ifndef SIEVE_HTML_H
#define SIEVE_HTML_H

#include "base/buf.h"
#include "sieve/compare.h"

/* Browsers show an unknown reference or a stray "&". Pigeonhole drops it. */
struct sieve_html {
	struct sieve_work *work;
	bool drops_unknown;

	/* results */
	bool has_unknown;
	bool halted; /* `work` is used up */
};

/*
 * Appends the text without comments, scripts and styles, and with character
 * references decoded. A tag separates words, as it does in Pigeonhole.
 */
void sieve_html_text(struct sieve_html *reading, struct slice html,
		     struct buf *out);

#endif
