/*
 * Senders and subjects in the administrator's listings of messages.
 */
#ifndef SERVER_ADMIN_DELETED_ENVELOPES_H
#define SERVER_ADMIN_DELETED_ENVELOPES_H

#include <jansson.h>

#include "mail/excerpt.h"

extern const struct job_kind admin_subject_job;

/* The subjects that are still to be decoded. Zero it. */
struct admin_envelopes {
	struct buf excerpts;
	json_t *items;
	struct arena arena;
};

/*
 * Sets "from", "subject" and "message_id". `message.bytes` is the structure. A
 * message whose structure is too large to be cached gets none of them.
 */
void admin_envelopes_add(struct admin_envelopes *all, struct excerpt message,
			 json_t *item);

/* Sets only "subject", from the value of that field in `subject.bytes`. */
void admin_envelopes_add_subject(struct admin_envelopes *all,
				 struct excerpt subject, json_t *item);

/*
 * Blocks while the sandbox decodes the subjects, and frees `all`. Where that
 * fails, the subject stays as it is in the message.
 */
void admin_envelopes_finish(struct admin_envelopes *all);

#endif
