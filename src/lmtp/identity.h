/*
 * Finds out whether a message can be told from another one with the same
 * content, while its bytes pass by.
 *
 * A message with a Message-ID or a Received field is unique: if the same bytes
 * come again, the sender is retrying. Without either, equal bytes may be two
 * messages, such as two alarms from a script.
 */
#ifndef LMTP_IDENTITY_H
#define LMTP_IDENTITY_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"
#include "mail/header.h"

/* Bytes of a field that are kept: a line has 998 (RFC 5322 section 2.1.1). */
#define LMTP_IDENTITY_FIELD_MAX 1024

/* The start of the first field with one name. */
struct lmtp_identity_field {
	struct mail_header_filter filter;
	struct buf text;
};

struct lmtp_identity {
	struct lmtp_identity_field message_id;
	struct lmtp_identity_field received;
};

/* At the start of a message. fini is also safe on a zeroed one. */
void lmtp_identity_init(struct lmtp_identity *identity);
void lmtp_identity_fini(struct lmtp_identity *identity);

/* Takes the bytes of the message, in any split. */
void lmtp_identity_feed(struct lmtp_identity *identity, struct slice in);

/*
 * True if the header has a Message-ID or Received field that is not empty.
 * `message_id_r` gets the unfolded Message-ID, in `arena`; it may be empty.
 */
bool lmtp_identity_get(const struct lmtp_identity *identity,
		       struct arena *arena, struct slice *message_id_r);

#endif
