/*
 * Search in messages (RFC 9051 section 6.4.4): in their decoded text, by the
 * rules of match.h.
 *
 * Bodies are read by a callback in pieces, so that none is ever held whole; a
 * search ends at the first hit. A search is begun and then stepped: each step
 * is short whatever the message, so the caller can pause between any two.
 *
 * A fuzzy needle is looked for in what a reader sees of a message: the subject
 * and the addresses instead of a header, the names of parts, their visible text
 * (visible.h), and the text of attached documents.
 */
#ifndef MAIL_TEXT_H
#define MAIL_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "mail/address.h"
#include "mail/charset.h"
#include "mail/decode.h"
#include "mail/match.h"
#include "mail/mime.h"
#include "mail/visible.h"

/* What the next step of a search does. */
enum mail_text_stage {
	MAIL_TEXT_END,       /* nothing: no text is left */
	MAIL_TEXT_ADDRESSES, /* decodes the next address */
	MAIL_TEXT_FIELDS,    /* decodes the next field of `header` */
	MAIL_TEXT_HEADER,    /* reads the header of `part` */
	MAIL_TEXT_ENVELOPE,  /* decodes the next value of its envelope */
	MAIL_TEXT_NAME,      /* decodes its name */
	MAIL_TEXT_PART,      /* begins the body of `part` */
	MAIL_TEXT_BODY,      /* reads and matches a piece of it */
	MAIL_TEXT_DOCUMENTS, /* begins their text */
};

/* Where a search stands. */
struct mail_text_cursor {
	enum mail_text_stage stage;
	const struct mail_needle *needle;
	bool in_value;      /* `value` is matched before the stage goes on */
	struct slice value; /* UTF-8: the rest of it */
	struct slice whole; /* all of it */
	const struct mail_address *address;
	struct slice header;          /* the rest of it */
	struct slice name;            /* of the fields, if there is no `part` */
	const struct mime_part *part; /* in a search of a message */
	bool all_headers;
	uint64_t offset; /* of the next piece of the body */
	struct mail_converter *converter;
	unsigned lists; /* of the envelope's addresses, that have begun */
	struct mail_visible visible;
};

/* One search at a time; it keeps its memory for the next. Zeroed: empty. */
struct mail_text {
	struct slice documents; /* the caller's: the text of attached ones */
	struct mail_text_cursor at;
	struct mail_charsets charsets;
	struct mail_matcher matcher;
	struct mail_decoder decoder;
	struct buf read;    /* octets of the message */
	struct buf decoded; /* without transfer encoding, or unfolded */
	struct buf utf8;
	struct buf shown; /* a value in a form in which mail programs show it */
};

void mail_text_fini(struct mail_text *text);

/* Octets of one read: few reads, little memory. */
#define MAIL_TEXT_READ (64 * 1024)

/*
 * Appends octets `offset` to `offset` + `len` of the message to `out`; len is
 * at most MAIL_TEXT_READ. An error ends the search and is its result.
 */
typedef enum err mail_text_read(void *arg, uint64_t offset, size_t len,
				struct buf *out);

/*
 * Each of these begins a search and abandons the one before. What they are
 * given is borrowed until the last step.
 */

/*
 * SEARCH BODY: the text of all text/ and message/ leaves, decoded, and the
 * headers of embedded messages. Text in an unknown charset or transfer
 * encoding is searched as it stands.
 */
void mail_text_begin_body(struct mail_text *text, const struct mime_part *root,
			  const struct mail_needle *needle);

/*
 * SEARCH TEXT: that, and the headers of the message and of all its parts, each
 * field as "Name: value" with its encoded words decoded. Of a header the first
 * MIME_HEADER_MAX octets are searched.
 */
void mail_text_begin_all(struct mail_text *text, const struct mime_part *root,
			 const struct mail_needle *needle);

/*
 * SEARCH HEADER: the value of any field `name` of the header block holds the
 * needle. An empty needle is in any field that exists.
 */
void mail_text_begin_header(struct mail_text *text, struct slice header,
			    struct slice name,
			    const struct mail_needle *needle);

/* One value, as it stands in a header or an envelope: Subject, Message-ID. */
void mail_text_begin_value(struct mail_text *text, struct slice value,
			   const struct mail_needle *needle);

/*
 * SEARCH FROM, TO, CC, BCC on an envelope: each address is searched as
 * `name <mailbox@host>`, the begin of a group as its name.
 */
void mail_text_begin_addresses(struct mail_text *text,
			       const struct mail_address *list,
			       const struct mail_needle *needle);

enum mail_text_result {
	MAIL_TEXT_MORE, /* not decided yet: step again */
	MAIL_TEXT_HIT,
	MAIL_TEXT_MISS,
};

/*
 * One step: at most one header is read, one field decoded or one piece matched.
 * `read` is called only in a search of a message; its error ends the search.
 */
must_use enum err mail_text_step(struct mail_text *text, mail_text_read *read,
				 void *arg, enum mail_text_result *result_r);

#endif
