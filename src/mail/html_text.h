/*
 * The text that HTML shows, from input that comes in pieces: without tags,
 * comments, scripts and style sheets, and with its entities decoded.
 */
#ifndef MAIL_HTML_TEXT_H
#define MAIL_HTML_TEXT_H

#include "base/buf.h"
#include "mail/html.h"

/* Zeroed at the start of a text. Private. */
struct mail_html_text {
	unsigned state;
	uint8_t quote;    /* that an attribute's value began with */
	uint8_t previous; /* in a tag, not counting blanks */
	bool closes;      /* the tag is an end tag */
	size_t matched; /* bytes of the end of a comment or a hidden element */
	size_t len;
	uint8_t name[MAIL_HTML_ENTITY_MAX + 1]; /* of the tag or the entity */
};

/* Both append UTF-8, if the input is that. */
void mail_html_text_feed(struct mail_html_text *html, struct slice in,
			 struct buf *out);
void mail_html_text_finish(struct mail_html_text *html, struct buf *out);

#endif
