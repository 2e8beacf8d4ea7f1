/*
 * The text that HTML shows, from input that comes in pieces: without tags,
 * comments, scripts and style sheets, with its entities decoded, and with the
 * alt text of its images.
 */
#ifndef MAIL_HTML_TEXT_H
#define MAIL_HTML_TEXT_H

#include "base/buf.h"
#include "mail/entities.h"

struct mail_html_name {
	size_t len;
	uint8_t bytes[MAIL_ENTITY_NAME_MAX]; /* its start, if it is longer */
};

/* Zeroed at the start of a text. Private. */
struct mail_html_text {
	unsigned state;
	uint8_t quote;    /* that an attribute's value began with */
	bool in_alt;      /* that value is shown */
	uint8_t previous; /* in a tag, outside values */
	bool closes;      /* the tag is an end tag */
	size_t matched; /* bytes of the end of a comment or a hidden element */
	struct mail_html_name tag;
	struct mail_html_name word; /* of an attribute or an entity */
};

/* Both append UTF-8, if the input is that. */
void mail_html_text_feed(struct mail_html_text *html, struct slice in,
			 struct buf *out);
void mail_html_text_finish(struct mail_html_text *html, struct buf *out);

#endif
