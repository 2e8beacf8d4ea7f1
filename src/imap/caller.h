/*
 * IMAP for a caller (auth/caller.h; RFC 9051; Cyrus speaks RFC 3501).
 *
 * It logs in and then asks which mailboxes there are, many questions at a time.
 * The names are those that the server shows to the user as whom it logs in, so
 * it asks for its namespaces first (RFC 2342).
 *
 *   greeting -> CAPABILITY -> STARTTLS -> CAPABILITY -> AUTHENTICATE or LOGIN
 *   -> NAMESPACE -> ready
 */
#ifndef IMAP_CALLER_H
#define IMAP_CALLER_H

#include "auth/caller.h"

extern const struct caller_protocol imap_caller_protocol;

/* A question. One without an answer must never be taken for a no. */
struct imap_call {
	struct caller_call head;
	struct slice name;
	bool found; /* there is such a mailbox, and the user may know of it */
};

/* What stands before others' mailboxes and before shared ones, in UTF-8. */
struct imap_caller_space {
	char separator;
	struct slice others; /* "user/", with the separator; empty: unseen */
	struct slice shared;
};

/* When it is ready; lives as long as the caller. */
const struct imap_caller_space *imap_caller_space(struct caller *caller);

/*
 * Is there a mailbox of this name? As the server shows it, but in UTF-8;
 * without '%' and '*'; borrowed until the answer.
 */
void imap_caller_look(struct caller *caller, uint64_t now_ms,
		      struct imap_call *call, struct slice name);

#endif
