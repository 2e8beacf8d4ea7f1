/*
 * The text that a reader sees of a text part, from UTF-8 that comes in pieces:
 * HTML without its markup, and lines that were broken for transport joined.
 */
#ifndef MAIL_VISIBLE_H
#define MAIL_VISIBLE_H

#include "mail/html_text.h"
#include "mail/mime.h"

enum mail_visible_form {
	MAIL_VISIBLE_AS_IS,
	MAIL_VISIBLE_HTML,
	MAIL_VISIBLE_FLOWED, /* RFC 3676 */
	MAIL_VISIBLE_DELSP,  /* the same, and lines may break within words */
	MAIL_VISIBLE_FOLDED, /* iCalendar and vCard */
};

enum mail_visible_form mail_visible_form_of(const struct mime_part *part);

/* At the start of a text, `form` is set and the rest is zero. */
struct mail_visible {
	enum mail_visible_form form;
	struct mail_html_text html;
	struct mail_visible_line {
		bool has_begun; /* its quote marks have been read */
		size_t depth;   /* their number */
		size_t len;     /* of its text, without `held` */
		size_t dashes;  /* in its text */
	} line;
	bool continues;        /* the line that has just ended may go on */
	size_t previous_depth; /* of that line */
	uint8_t held;          /* its meaning depends on the next byte; or 0 */
};

/* Returns the visible text, which is either `in` or in `scratch`. */
struct slice mail_visible_feed(struct mail_visible *visible, struct slice in,
			       bool is_last, struct buf *scratch);

#endif
