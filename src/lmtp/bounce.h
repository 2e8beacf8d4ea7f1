/*
 * The reasons to refuse mail for good. An `enum err` is never one: whatever has
 * failed, the MTA keeps the message and tries again.
 *
 * Only the recipient lookup, the limits and Sieve's reject make a bounce, and
 * test/tidy has the list of their files.
 */
#ifndef LMTP_BOUNCE_H
#define LMTP_BOUNCE_H

#include <stdbool.h>

#include "base/err.h"

enum bounce {
	BOUNCE_NONE,
	BOUNCE_UNKNOWN_USER,
	BOUNCE_DISABLED, /* or it is a group without a user */
	BOUNCE_TOO_MANY_MEMBERS,
	BOUNCE_TOO_BIG,
	BOUNCE_OVER_QUOTA, /* only with lmtp_config.bounce_over_quota */
	BOUNCE_NO_POSTER,  /* a list takes no mail from the sender */
	BOUNCE_REJECTED,   /* by Sieve or by a foreign backend */
};

/*
 * The reply for a failure `err`. It is permanent only with a `bounce`. `text`
 * is a whole reply to use instead of the usual one, or NULL; it is ignored if
 * it is not of that class.
 */
const char *lmtp_refusal_text(enum err err, enum bounce bounce,
			      const char *text);

/* For the reply of a foreign backend that is passed on. */
enum bounce bounce_of_backend(const char *reply);

#endif
