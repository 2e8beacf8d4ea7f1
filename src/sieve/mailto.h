/*
 * mailto: URIs (RFC 6068), as methods of notification (RFC 5436).
 */
#ifndef SIEVE_MAILTO_H
#define SIEVE_MAILTO_H

#include "sieve/sieve.h"

#define SIEVE_MAILTO_FIELDS_MAX 16

/* Bytes of a notification's text that are sent. Encoding may triple them. */
#define SIEVE_NOTIFY_TEXT_MAX (12 * 1024)

struct sieve_mailto {
	struct {
		struct slice address; /* safe between < and > */
		bool copy;            /* Cc, not To */
	} recipients[SIEVE_NOTIFICATIONS_MAX];
	size_t recipient_count;
	struct slice subject; /* the data is NULL if there is none */
	struct slice body;    /* likewise */
	/* Other fields, without those that a script may not set. */
	struct {
		struct slice name;
		struct slice value;
	} fields[SIEVE_MAILTO_FIELDS_MAX];
	size_t field_count;
};

/* False: it is no such URI, exceeds a limit, or has no recipient. */
bool sieve_mailto_parse(struct slice uri, struct arena *arena,
			struct sieve_mailto *mailto_r);
bool sieve_mailto_valid(struct slice uri);

/* A :method of the old "notify" that means mail to its :options. */
bool sieve_mailto_is_named(struct slice method);

#endif
