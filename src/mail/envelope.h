/*
 * The envelope of a message (RFC 9051 section 7.5.2), made from the fields of
 * its header.
 *
 * Strings are as in the message, unfolded and not decoded, without NUL (it
 * becomes U+FFFD) and line ends. Of a field that occurs twice the addresses
 * are joined (or a reader sees others than a filter did), of Date, Subject,
 * In-Reply-To and Message-ID the first one counts.
 */
#ifndef MAIL_ENVELOPE_H
#define MAIL_ENVELOPE_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/slice.h"
#include "mail/address.h"
#include "mail/header.h"

/*
 * How the header spells Message-ID: what precedes the envelope's string in the
 * field's value. The numbers are stored (structure.c).
 */
enum mail_id_form {
	MAIL_ID_UNKNOWN = 0, /* the cached structure does not say */
	MAIL_ID_ABSENT = 1,
	MAIL_ID_BARE = 2,
	MAIL_ID_SPACE = 3,
	MAIL_ID_FOLD_SPACE = 4,
	MAIL_ID_FOLD_TAB = 5,
	MAIL_ID_SPACE_FOLD_SPACE = 6,
	MAIL_ID_SPACE_FOLD_TAB = 7,
	MAIL_ID_IRREGULAR = 8, /* anything else, such as a repeated field */
};

/* A slice with data == NULL and an address list of NULL are NIL. */
struct mail_envelope {
	struct slice date;
	struct slice subject;
	struct mail_address *from;
	struct mail_address *sender;   /* `from` itself if there is none */
	struct mail_address *reply_to; /* likewise */
	struct mail_address *to;
	struct mail_address *cc;
	struct mail_address *bcc;
	struct slice in_reply_to;
	struct slice message_id;
	enum mail_id_form id_form;
	struct slice listed_fields; /* of a decoded root: listed_fields.h */
	bool has_preview;           /* likewise: mail_structure_add_preview */
	struct slice preview;
};

/* From, Sender, Reply-To, To, Cc, Bcc. */
#define MAIL_ENVELOPE_LISTS 6

/*
 * The address fields of a message that are left to the sandbox: the first that
 * is not plain (mail/addresses/plain.h), and all after it. Zeroed: there is
 * none.
 */
struct mail_deferred {
	struct mail_deferred_field {
		struct mail_deferred_field *next;
		struct mail_envelope *env;
		unsigned which; /* of its lists */
		struct slice value;
		struct mail_address *list; /* for mail_deferred_finish */
	} * first, *last;
};

/* An envelope in the making. */
struct mail_envelope_maker {
	struct mail_envelope *env;
	struct arena *arena;
	struct mail_address **tail[MAIL_ENVELOPE_LISTS];
};

/* The envelope and its strings go into `arena`. */
void mail_envelope_begin(struct mail_envelope_maker *maker,
			 struct arena *arena);

/* A field of that name has a place in an envelope. */
bool mail_envelope_wants(struct slice name);

/* Takes a field into account, if it is wanted. */
void mail_envelope_add(struct mail_envelope_maker *maker,
		       const struct mail_header_field *field);

/* The same for the node, which does not run mail_address_parse. */
void mail_envelope_add_or_defer(struct mail_envelope_maker *maker,
				const struct mail_header_field *field,
				struct mail_deferred *deferred);

/* Adds the fields' lists to their finished envelopes. */
void mail_deferred_finish(const struct mail_deferred *deferred);

/* After the last field: sender and reply_to default to from. */
struct mail_envelope *mail_envelope_finish(struct mail_envelope_maker *maker);

/*
 * Appends a header with the message's Message-ID field, if it has one. The
 * value is exact. False: only the message itself has all such fields.
 */
bool mail_envelope_id_header(const struct mail_envelope *env, struct buf *out);

#endif
