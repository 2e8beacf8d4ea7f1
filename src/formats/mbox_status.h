/*
 * Header fields in which mail programs keep the state of a message: Status,
 * X-Status and X-Keywords (Dovecot, UW-IMAP, mutt), X-Mozilla-* (Thunderbird),
 * X-Evolution, and X-Gmail-Labels (Google Takeout).
 */
#ifndef FORMATS_MBOX_STATUS_H
#define FORMATS_MBOX_STATUS_H

#include <stdbool.h>

#include "formats/flags.h"
#include "mail/header.h"

struct mbox_status {
	bool expunged;    /* deleted, but the file was not compacted yet */
	bool from_server; /* Dovecot or UW-IMAP keeps the file */
};

/* Reads the header at the front of `message`, and adds to `flags`. */
void mbox_status_read(struct slice message, bool from_server,
		      struct format_flags *flags, struct mbox_status *status_r);

/*
 * Is the field bookkeeping of the mbox, and no part of the message? Such fields
 * change with the flags, and IMAP servers do not show them.
 */
bool mbox_status_is_private(const struct mail_header_field *field,
			    const struct mbox_status *status);

#endif
