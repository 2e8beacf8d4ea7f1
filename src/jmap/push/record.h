/*
 * How push subscriptions are stored: as notes of their user (port.h).
 */
#ifndef JMAP_PUSH_RECORD_H
#define JMAP_PUSH_RECORD_H

#include "jmap/ids.h"

/* All notes about push. Backups leave them out. */
#define JMAP_PUSH_NOTES "push/"

/*
 * A subscription is the note with its id. The value is a JSON object with the
 * properties of RFC 8620, and with
 *
 *   user    the user's name
 *   login   as in struct jmap_ask_push
 *   code    the verification code that is expected
 */
#define JMAP_PUSH_LETTER 'P'

/* When the user may create a whole burst again, in seconds since 1970. */
#define JMAP_PUSH_RATE_NOTE "rate"

/* The ids whose PushVerification was sent. Only the pusher writes it. */
#define JMAP_PUSH_SENT_NOTE "sent"

#define JMAP_PUSH_MAX 16          /* subscriptions of a user */
#define JMAP_PUSH_RECORD_MAX 4096 /* bytes of one */
#define JMAP_PUSH_LIFE_S (7 * 86400)
#define JMAP_PUSH_BURST 32      /* creations at once */
#define JMAP_PUSH_INTERVAL_S 60 /* between creations after those */

/* The subscription in a note, even if it has expired; or NULL. */
json_t *jmap_push_record(struct slice name, struct slice value);

/* 0 if the record has no date. */
int64_t jmap_push_expiry_s(const json_t *record);

/* Whether its client has returned the code. */
bool jmap_push_is_verified(const json_t *record);

/* Whether `types` has this one, or is null. */
bool jmap_push_wants(const json_t *record, const char *type);

/* Appends a member of `keys`, decoded. False: it is not URL-safe base64. */
must_use bool jmap_push_key(const json_t *record, const char *name,
			    struct buf *out);

#endif
